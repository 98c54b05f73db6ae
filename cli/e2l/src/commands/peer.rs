//! `e2l peer`: audits, backs up, moves and replaces peers; adds and removes actors.

mod audit;
pub mod backup;
mod relocate;
mod replace;

pub use audit::audit_files;

use crate::commands::proposal::{Lifetime, authority_digest, propose, propose_removal};
use crate::error::{CliError, CliResult};
use crate::session::Session;
use crate::settings::{IdentitySource, Settings};
use crate::values::peer_address::peer_address;
use e2l_devnet::ActorFile;
use e2l_ledger::Role;
use e2l_ledger::governance::{Change, NewActor};
use std::path::{Path, PathBuf};

/// Subcommands of `e2l peer`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum PeerCommand {
    /// Verify every block of the peers' ledgers, and compare the ledgers
    ///
    /// It checks hashes, signatures, certificates, batch numbers and endorsements. With --checkpoint it also
    /// records the newest verified block in that file. Exit code 1 if a ledger is false or two differ, 2 if a
    /// peer does not answer.
    Audit(audit::AuditArgs),
    /// Propose that a new actor joins, with its peer
    ///
    /// The new actor creates the file with `e2l network prepare --genesis`. Proposing counts as your
    /// approval, so take the file from the new actor itself, and not through another actor.
    Join {
        /// The new actor's ACTOR.actor.json
        #[arg(value_name = "FILE")]
        file: PathBuf,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Propose that an actor leaves, with its peer and all its certificates
    ///
    /// The other actors approve: as many as the lifecycle policy demands, and at least a majority of all. The
    /// leaving actor's approval is not needed.
    ///
    /// If several actors are gone, name them all at once. Otherwise the removal of one may wait for the
    /// approval of another.
    Remove {
        /// The actors that leave
        #[arg(value_name = "ACTOR", required = true)]
        leaving: Vec<String>,
        /// Also revoke a stolen key, so that it cannot reject the removal: a PEM file, a certificate's
        /// digest, or key:DIGEST
        #[arg(long, value_name = "CERTIFICATE")]
        revoke: Vec<String>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Replace your peer by a new one, with an empty disk and a new signing key
    ///
    /// This needs no other actor's approval. First issue the new peer's certificate under another name: `e2l
    /// network cert issue --role peer`. If the old peer still runs, let it stop by itself. Revoke its key
    /// when the new peer has caught up. The steps are in docs/how-to/restore.md.
    Replace {
        /// Name in the new peer's certificate
        #[arg(long, value_name = "NAME")]
        name: String,
        /// The new peer's address, as HOST:PORT
        #[arg(long, value_name = "ADDRESS", value_parser = peer_address)]
        address: String,
        /// The new peer's signing.key, never the old peer's. If it is missing it is created, with an empty
        /// data/signer beside it
        #[arg(long, value_name = "FILE")]
        signing_key: PathBuf,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Copy your peer's ledger while the peer runs, and your customers' details
    ///
    /// See docs/how-to/back-up.md.
    Backup {
        /// Directory to create for the backup
        dir: PathBuf,
    },
    /// Announce a new address for your peer
    ///
    /// This needs no other actor's approval.
    Move {
        /// The address at which the other peers reach yours from now on, as HOST:PORT
        #[arg(value_name = "ADDRESS", value_parser = peer_address)]
        address: String,
        #[command(flatten)]
        life: Lifetime,
    },
}

impl PeerCommand {
    /// Requires `--actor` for `e2l peer replace`. A replacement cannot be undone, so it must not hit the
    /// default actor by mistake.
    ///
    /// # Errors
    /// The network's directory has several actors, and none is named.
    pub fn check_actor_is_named(&self, settings: &Settings) -> CliResult<()> {
        match (self, &settings.place, &settings.actor) {
            (Self::Replace { .. }, IdentitySource::Network(network), None) if network.actors().len() > 1 => {
                Err(CliError::usage(
                    "a replacement cannot be undone, and it is not clear whose peer is meant",
                    format!("add --actor with one of: {}", network.actors().join(", ")),
                ))
            }
            _ => Ok(()),
        }
    }

    /// Returns the role of the identity that the subcommand needs.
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
