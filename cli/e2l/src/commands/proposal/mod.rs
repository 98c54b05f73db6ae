//! `e2l proposal`: how the actors change the network together.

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
    /// Propose a change of the network; that counts as the approval of the actor whose admin proposes
    ///
    /// It is in force from the next height on when as many actors have approved as the lifecycle policy demands.
    #[command(subcommand)]
    Create(CreateCommand),
    /// Approve a proposal in the name of the actor, signed by its admin
    ///
    /// What is signed is the digest of all that the proposal says: look at it first with `e2l proposal show`. Exit code 1
    /// if its validation code is not VALID, if this release could not execute what would come into force, or if the proposal
    /// has several changes (other than those of `e2l peer remove`) or could let somebody else sign in an actor's name.
    Approve(ApproveArgs),
    /// Reject a proposal in the name of the actor, signed by its admin
    ///
    /// A rejection by the proposing actor withdraws an open proposal. Otherwise
    /// it is closed when so many have rejected it that the policy cannot be met any more. This also stops an approved
    /// contract that is still being prepared, and removes what its preparation has written.
    Reject(DecideArgs),
    /// The open proposals and the last 10 closed ones; proven against the genesis
    List {
        /// Show the last 64 closed proposals
        #[arg(long)]
        all: bool,
    },
    /// One proposal: what it changes, who has decided what, and what became of it; proven against the genesis
    Show(ShowArgs),
}

/// Which proposal is decided.
#[derive(Debug, Clone, clap::Args)]
pub struct DecideArgs {
    /// Its whole id, as `e2l proposal show` prints it
    #[arg(value_name = "PROPOSAL", value_parser = whole_id)]
    pub proposal: Digest,
}

/// Which proposal is approved.
#[derive(Debug, Clone, clap::Args)]
pub struct ApproveArgs {
    #[command(flatten)]
    proposal: DecideArgs,
    /// Your own copy of a new certificate authority (PEM) that the proposal gives your actor
    #[arg(long, value_name = "FILE")]
    authority: Vec<PathBuf>,
    /// Build a contract's source first, and approve only if it gives the proposed component
    #[arg(long, value_name = "SOURCE_DIR")]
    rebuild: Option<PathBuf>,
    /// Approve even if a thief keeps rejecting in your actor's name. Let all other actors approve first
    #[arg(long)]
    override_rejections: bool,
}

/// A proposer can make two proposals whose ids start alike, and swap them after one was read. So a decision needs the whole id.
fn whole_id(text: &str) -> Result<Digest, &'static str> {
    text.parse().map_err(|_| {
        "give all 64 digits of the id, because two proposals can start alike. Read it first with `e2l proposal show`, which \
         prints the whole id"
    })
}

/// Which proposal is shown.
#[derive(Debug, Clone, clap::Args)]
pub struct ShowArgs {
    /// Its id, or the start of it
    #[arg(value_name = "PROPOSAL")]
    pub proposal: String,
}

impl ProposalCommand {
    /// The role in which it is run.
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
            let stance = match args.override_rejections {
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
