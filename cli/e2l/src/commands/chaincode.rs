//! `e2l chaincode`: develops, deploys, lists and calls contracts.

mod build;
mod contract;
mod dev;
mod developer;
mod diff;
mod invoke;
mod list;
mod new;
mod package;
mod propose;
mod query;
mod test;

pub use dev::{DevArgs, dev};
pub use developer::DeveloperCommand;
pub use diff::{DiffArgs, diff_proposal};

use crate::commands::argument::{ArgumentArgs, Encoding};
use crate::commands::proposal::Lifetime;
use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_ledger::Role;
use e2l_transport::wire;
use invoke::invoke;
use list::{active, list};
use query::query;
use std::path::PathBuf;

/// Subcommands of `e2l chaincode`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum ChaincodeCommand {
    /// List the active contracts and their functions
    ///
    /// Names, versions and digests are verified against the approved configuration. The peer reads the
    /// functions from each component; they are not verified.
    List,
    /// Call a function that changes the ledger, and wait until the call is final
    ///
    /// Your actor's administrator signs the call. Exit code 1 if its validation code is not VALID.
    Invoke(CallArgs),
    /// Call a function that only reads, at the newest final height
    ///
    /// A quorum of peers is asked at the same height, and the answer is shown only if all agree byte for
    /// byte. Unlike `e2l history`, this is no proof: these actors could lie together. Exit code 1 if the
    /// answers differ, 3 if too few peers answer.
    Query(QueryArgs),
    /// Propose to deploy a contract; this counts as your actor's approval
    ///
    /// Peers refuse a component that is not a valid contract. It replaces the active contract of the same
    /// name when enough actors have approved and its preparation, if it has one, is done.
    Propose(ProposeArgs),
    /// Build, test and deploy a contract to a local network whenever its source is saved
    ///
    /// Without a network (--network, E2L_NETWORK or ./e2l-demo), a demo network is started in the crate's
    /// target/e2l-network, and stops with this command. An existing network must have all its peers on this
    /// machine: --actor proposes the contract, and every other actor approves it. A contract that is
    /// unchanged, does not compile or fails its tests is not deployed.
    Dev(DevArgs),
    /// The subcommands that need no network.
    #[command(flatten)]
    Developer(DeveloperCommand),
}

/// Arguments of a call to a contract function.
#[derive(Debug, Clone, clap::Args)]
pub struct CallArgs {
    /// The function to call; `e2l chaincode list` shows all
    pub function: String,
    #[command(flatten)]
    argument: ArgumentArgs,
    /// The contract to call [default: the only one that has the function]
    #[arg(long, value_name = "NAME")]
    pub chaincode: Option<String>,
}

/// Arguments of `e2l chaincode query`.
#[derive(Debug, Clone, clap::Args)]
pub struct QueryArgs {
    #[command(flatten)]
    call: CallArgs,
    /// Trust one peer's answer, instead of comparing the answers of a quorum
    #[arg(long)]
    no_verify: bool,
}

/// Arguments of `e2l chaincode propose`.
#[derive(Debug, Clone, clap::Args)]
pub struct ProposeArgs {
    /// A component (`e2l chaincode build`), a package (`e2l chaincode package`), or `billing` or `eventdb` for
    /// that contract of this release
    #[arg(value_name = "FILE")]
    pub component: PathBuf,
    /// Name to deploy the contract under [default: its own name]
    #[arg(long, value_name = "NAME")]
    pub name: Option<String>,
    #[command(flatten)]
    pub(crate) life: Lifetime,
}

impl ChaincodeCommand {
    /// Returns the role of the identity that the subcommand needs.
    pub fn role(&self) -> Role {
        match self {
            Self::Invoke(_) | Self::Propose(_) => Role::Admin,
            _ => Role::Client,
        }
    }
}

/// Runs a command that talks to a peer.
///
/// # Errors
/// No peer answers, there is no such function, or the call is refused.
pub async fn run(session: &Session, command: &ChaincodeCommand) -> CliResult<()> {
    match command {
        ChaincodeCommand::List => list(session).await,
        ChaincodeCommand::Invoke(args) => invoke(session, args).await,
        ChaincodeCommand::Query(args) => query(session, args).await,
        ChaincodeCommand::Propose(args) => propose::propose(session, args).await,
        ChaincodeCommand::Dev(_) => Err(CliError::usage(
            "`e2l chaincode dev` must not run in a session: it finds or starts its network itself",
            "report this as a defect",
        )),
        ChaincodeCommand::Developer(command) => command.run(session.format()),
    }
}

/// Finds the function that `args` names, which must be of this `kind` (`invoke` or `query`). Returns the name
/// of the function's contract, and the encoded argument.
async fn prepare(session: &Session, args: &CallArgs, kind: &str) -> CliResult<(String, Vec<u8>)> {
    let active = active(session).await?.chaincodes;
    let chaincode = choose(&active, args.chaincode.as_deref(), &args.function)?;
    let named = chaincode
        .functions
        .iter()
        .find(|function| function.name == args.function);
    let function = named.filter(|function| function.kind == kind).ok_or_else(|| {
        if named.is_some() {
            let other = if kind == "query" { "invoke" } else { "query" };
            return CliError::usage(
                format!("`{}` is not a function to {kind}", args.function),
                format!("use `e2l chaincode {other} {}`", args.function),
            );
        }
        let known = chaincode
            .functions
            .iter()
            .filter(|function| function.kind == kind);
        let known: Vec<&str> = known.map(|function| function.name.as_str()).collect();
        CliError::usage(
            format!(
                "contract `{}` has no function `{}`",
                chaincode.name, args.function
            ),
            format!("call one of: {}", known.join(", ")),
        )
    })?;
    let encoding = Encoding::parse(&function.argument)?;
    Ok((
        chaincode.name.clone(),
        args.argument.encode(encoding, &args.function)?,
    ))
}

/// Selects the contract `named`. Without a name, selects the only contract that has `function`, or else the
/// only active contract.
fn choose<'a>(
    active: &'a [wire::Chaincode],
    named: Option<&str>,
    function: &str,
) -> CliResult<&'a wire::Chaincode> {
    let has_it =
        |chaincode: &&wire::Chaincode| chaincode.functions.iter().any(|known| known.name == function);
    let having: Vec<&wire::Chaincode> = active.iter().filter(has_it).collect();
    if let (None, [only]) = (named, having.as_slice()) {
        return Ok(only);
    }
    let names = || {
        active
            .iter()
            .map(|chaincode| chaincode.name.as_str())
            .collect::<Vec<_>>()
            .join(", ")
    };
    match (named, active) {
        (None, [only]) => Ok(only),
        (None, _) => Err(CliError::usage(
            format!("{} contracts are active", active.len()),
            format!("name one with --chaincode: {}", names()),
        )),
        (Some(name), _) => active
            .iter()
            .find(|chaincode| chaincode.name == name)
            .ok_or_else(|| {
                CliError::usage(
                    format!("no contract `{name}` is active"),
                    format!("name one of: {}", names()),
                )
            }),
    }
}

/// Formats a call's output: UTF-8 as it is, and other bytes in hexadecimal.
fn shown(output: &[u8]) -> String {
    std::str::from_utf8(output).map_or_else(|_| hex::encode(output), str::to_owned)
}
