//! `e2l peer`: backups and audits of peers, and which peers the network has.

mod audit;
mod backup;
mod relocate;
mod replace;

pub(crate) use relocate::answers;

use crate::commands::proposal::{Lifetime, authority_digest, propose, propose_removal};
use crate::error::{CliError, CliResult};
use crate::session::Session;
use crate::settings::{Place, Settings};
use crate::values::peer_address::peer_address;
use e2l_devnet::ActorFile;
use e2l_ledger::Role;
use e2l_ledger::governance::{Change, NewActor};
use std::path::{Path, PathBuf};

/// Subcommands of `e2l peer`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum PeerCommand {
    /// Check and compare whole ledgers: hashes, signatures, certificates, sequences and endorsements
    ///
    /// With --checkpoint it also records the newest checked block in that file.
    Audit(audit::AuditArgs),
    /// Propose that an actor joins, with its peer: the file is what `e2l network prepare --genesis` made there
    ///
    /// Proposing counts as your approval, so take the file from the new actor itself, and not through another actor.
    Join {
        /// The new actor's ACTOR.actor.json
        #[arg(value_name = "FILE")]
        file: PathBuf,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Propose that an actor leaves, with its peer and all its certificates
    ///
    /// All the others must approve, or as many of them as the lifecycle policy demands, and never fewer than a majority of
    /// all. Its own approval is not needed.
    ///
    /// If several actors are gone, name them all at once. Otherwise the removal of one may wait for the approval of another.
    Remove {
        /// The actors that leave
        #[arg(value_name = "ACTOR", required = true)]
        leaving: Vec<String>,
        /// Also revoke this stolen key, which then cannot reject the removal: a PEM file, a certificate's digest, or key:DIGEST
        #[arg(long, value_name = "CERTIFICATE")]
        revoke: Vec<String>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Replace the actor's own peer by a new one with an empty disk and a new signing key; needs no other actor's approval
    ///
    /// First issue the new peer's certificate under another name: `e2l network cert issue --role peer`. If the old peer still runs, let it
    /// stop by itself. Revoke its key when the new peer has caught up. The steps are in docs/how-to/restore.md.
    Replace {
        /// Name in the new peer's certificate
        #[arg(long, value_name = "NAME")]
        name: String,
        /// Where it listens, host:port
        #[arg(long, value_name = "ADDRESS", value_parser = peer_address)]
        address: String,
        /// The new peer's signing.key. Unless it exists, it is created, with an empty data/signer beside it; never use the old peer's
        #[arg(long, value_name = "FILE")]
        signing_key: PathBuf,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Copy the ledger of the actor's own peer while it runs; see docs/how-to/back-up.md
    Backup {
        /// Directory to make
        dir: PathBuf,
    },
    /// Announce a new address of the actor's own peer; needs no other actor's approval
    Move {
        /// The address at which the other peers call it from now on, host:port
        #[arg(value_name = "ADDRESS", value_parser = peer_address)]
        address: String,
        #[command(flatten)]
        life: Lifetime,
    },
}

impl PeerCommand {
    /// Keeps a replacement, which cannot be undone, from hitting the default actor by mistake.
    ///
    /// # Errors
    /// The network's directory has several actors, and none is named.
    pub fn check_actor_is_named(&self, settings: &Settings) -> CliResult<()> {
        match (self, &settings.place, &settings.actor) {
            (Self::Replace { .. }, Place::Network(network), None) if network.actors().len() > 1 => {
                Err(CliError::usage(
                    "a replacement cannot be undone, and it is not clear whose peer is meant",
                    format!("add --actor with one of: {}", network.actors().join(", ")),
                ))
            }
            _ => Ok(()),
        }
    }

    /// The role in which it is run.
    pub fn role(&self) -> Role {
        match self {
            Self::Audit(_) | Self::Backup { .. } => Role::Client,
            _ => Role::Admin,
        }
    }
}

/// Runs the command.
///
/// # Errors
/// A peer does not answer, an audit fails, or the ledger refuses.
pub async fn run(session: &Session, command: &PeerCommand) -> CliResult<()> {
    match command {
        PeerCommand::Audit(args) => audit::run(session, args).await,
        PeerCommand::Join { file, life } => {
            let actor = new_actor(session, file)?;
            session.note(&actor.to_string());
            for der in actor.authorities.iter() {
                session.note(&format!("authority {}", authority_digest(der)));
            }
            if let Some(peer) = &actor.peer {
                session.note(&format!("signing key {}", peer.signing_key));
            }
            propose(session, Change::AddActor(actor), Vec::new(), life).await
        }
        PeerCommand::Remove {
            leaving,
            revoke,
            life,
        } => propose_removal(session, leaving, revoke, life).await,
        PeerCommand::Replace {
            name,
            address,
            signing_key,
            life,
        } => replace::run(session, name, address, signing_key, life).await,
        PeerCommand::Backup { dir } => backup::run(session, dir).await,
        PeerCommand::Move { address, life } => relocate::run(session, address, life).await,
    }
}

fn new_actor(session: &Session, path: &Path) -> CliResult<NewActor> {
    let (file, config) = (ActorFile::read(path)?, session.config());
    if file.network == config.network {
        return Ok(file.actor);
    }
    Err(CliError::usage(
        format!("{} is not for the network `{}`", path.display(), config.network),
        "have that actor run `e2l network prepare` with this network's --genesis",
    ))
}
