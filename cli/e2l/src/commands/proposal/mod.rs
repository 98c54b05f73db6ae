//! `e2l proposal`: governance proposals, with which the actors change the network's configuration.
//!
//! ```text
//! create ──► open ──► approve ... ──► (preparation) ──► in force
//! ```
//!
//! `create` and `decide` send calls; `read`, `list` and `show` read verified state. The other modules are
//! checks that run before an approval is signed, because a proposer may be careless or malicious.

mod authorities;
mod create;
mod decide;
mod executable;
mod holders;
mod labels;
mod list;
mod policies;
mod quorum;
mod read;
mod readable;
mod rebuild;
mod show;
mod trial;

pub(crate) use authorities::authority_digest;
pub use create::CreateCommand;
pub(crate) use create::{Lifetime, parse_finality, parse_policy, propose, propose_removal};
pub(crate) use decide::resolve;
pub(crate) use quorum::answers;
pub(crate) use read::record;
pub(crate) use readable::sole_change;
pub(crate) use show::{changed_limits, show};
pub(crate) use trial::check as try_contract;

use crate::error::CliResult;
use crate::session::Session;
use decide::{Stance, approve, reject};
use e2l_ledger::{Digest, Role};
use std::path::PathBuf;

/// Subcommands of `e2l proposal`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum ProposalCommand {
    /// Propose a change to the network; this counts as your actor's approval
    ///
    /// The change is in force from the next block on, once the lifecycle policy is met.
    #[command(subcommand)]
    Create(CreateCommand),
    /// Approve a proposal as your actor's administrator
    ///
    /// You sign the digest of the whole proposal, so read it first with `e2l proposal show`. Exit code 1 if
    /// the ledger refuses, if this release could not execute the result, if the proposal has several changes
    /// (except those of `e2l peer remove`), or if it could let somebody else sign in an actor's name.
    Approve(ApproveArgs),
    /// Reject a proposal as your actor's administrator
    ///
    /// A rejection by the proposing actor withdraws an open proposal. Otherwise the proposal is closed once
    /// the lifecycle policy can no longer be met. A rejection also stops an approved contract that is still
    /// being prepared, and removes what its preparation has written.
    Reject(DecideArgs),
    /// List the open proposals and the last 10 closed ones
    List {
        /// Show the last 64 closed proposals
        #[arg(long)]
        all: bool,
    },
    /// Show a proposal's changes, decisions and outcome
    Show(ShowArgs),
}

/// The argument that selects the governance proposal to approve or reject.
#[derive(Debug, Clone, clap::Args)]
pub struct DecideArgs {
    /// The proposal's full id, as `e2l proposal show` prints it
    #[arg(value_name = "PROPOSAL", value_parser = whole_id)]
    pub proposal: Digest,
}

/// Arguments of `e2l proposal approve`.
#[derive(Debug, Clone, clap::Args)]
pub struct ApproveArgs {
    #[command(flatten)]
    proposal: DecideArgs,
    /// Your own copy of a new certificate authority (PEM) that the proposal gives your actor
    #[arg(long, value_name = "FILE")]
    authority: Vec<PathBuf>,
    /// Build this contract source first, and approve only if it gives the proposed component
    #[arg(long, value_name = "SOURCE_DIR")]
    rebuild: Option<PathBuf>,
}

/// Parses a full proposal id. A prefix is not enough for a decision: a proposer can make two proposals whose
/// ids start alike, and swap them after the approver has read one.
fn whole_id(text: &str) -> Result<Digest, &'static str> {
    text.parse().map_err(|_| {
        "give all 64 digits of the id, because two proposals can start alike. Read it first with `e2l proposal show`, which \
         prints the whole id"
    })
}

/// Arguments of `e2l proposal show`.
#[derive(Debug, Clone, clap::Args)]
pub struct ShowArgs {
    /// The proposal's id, or a unique prefix of it
    #[arg(value_name = "PROPOSAL")]
    pub proposal: String,
}

impl ProposalCommand {
    /// Returns the role of the identity that the subcommand needs.
    pub fn role(&self) -> Role {
        match self {
            Self::Create(_) | Self::Approve(_) | Self::Reject(_) => Role::Admin,
            Self::List { .. } | Self::Show(_) => Role::Client,
        }
    }
}

/// Runs the command.
///
/// # Errors
/// No peer answers, what it sends is not proven, or the ledger refuses.
pub async fn run(session: &Session, command: &ProposalCommand) -> CliResult<()> {
    match command {
        ProposalCommand::Create(command) => create::run(session, command).await,
        ProposalCommand::Approve(args) => {
            let id = &args.proposal.proposal;
            if let Some(source) = &args.rebuild {
                rebuild::check(session, id, source).await?;
            }
            let stance = match session.allows(crate::Override::OwnRejections) {
                true => Stance::Override,
                false => Stance::Approve,
            };
            approve(session, id, &args.authority, stance).await
        }
        ProposalCommand::Reject(args) => reject(session, &args.proposal).await,
        ProposalCommand::List { all } => list::list(session, *all).await,
        ProposalCommand::Show(args) => {
            let id = resolve(session, &args.proposal).await?;
            show(session, &id).await
        }
    }
}
