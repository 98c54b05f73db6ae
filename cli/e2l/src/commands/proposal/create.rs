//! `e2l proposal create`.

use super::authorities::{self, check_cost, check_newcomer, read_certificate};
use super::decide::{Stance, conclude};
use super::holders::{Holders, other_holder};
use super::read::newest;
use super::readable::{only_removes, sole_change};
use super::{labels, quorum};
use crate::contracts::component::engine;
use crate::error::{CliError, CliResult};
use crate::session::Session;
use crate::values::collector_name::collector_name;
use crate::values::limits::{parse_setting, with_settings};
use e2l_export::file_digest;
use e2l_ledger::governance::{
    Change, GOVERNANCE, GovernanceProposal, MAX_NOTE, ProposalStatus, ProposedChange, Proposing, function,
};
use e2l_ledger::{Call, Canonical, Certificate, Digest, EngineProfile, Policy, StateKey};
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// Blocks that a proposal can be approved for, unless the user says otherwise: some days of a busy network. No limit makes it less.
const LIFETIME: u64 = 1_000_000;

/// Changes that can be proposed; contracts are proposed with `e2l chaincode propose`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum CreateCommand {
    /// Change limits
    Limits {
        /// The new value of a limit, as in actor_daily_bytes=2GiB; the names are those of `limits` in the genesis
        #[arg(required = true, value_name = "NAME=VALUE", value_parser = parse_setting)]
        set: Vec<(String, u64)>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Revoke the keys of certificates: what they signed before stays valid, what they sign later is refused
    ///
    /// A key stays revoked, whatever certificate it gets: whoever had it needs a certificate with a new key, as `e2l network cert
    /// renew` makes. A peer's signing key has no certificate: `e2l peer replace` retires it.
    Revoke {
        /// Certificates (PEM files), their digests if they are on the ledger, collectors as ACTOR/NAME, or the digest of a key as key:DIGEST
        #[arg(required = true, value_name = "CERTIFICATE")]
        certificates: Vec<String>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Set an actor's certificate authorities
    ///
    /// To rotate one, set the old and the new one together, renew the actor's certificates, and then set the new one
    /// alone: what only the old one has issued is not trusted any more from then on. The main authorities and
    /// the enrolment authorities each stay as they are, unless you name one of their kind.
    Authorities {
        /// The actor
        of: String,
        /// Certificates of its authorities (PEM files), the newest last
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Change how many actors must agree
    Policies {
        /// Voters whose signatures make a block final: two-thirds, majority or all
        #[arg(long, value_name = "POLICY", value_parser = parse_finality)]
        finality: Option<Policy>,
        /// Approvals that change contracts and configuration: all, two-thirds, majority, or a number of actors
        #[arg(long, value_name = "POLICY", value_parser = parse_policy, required_unless_present = "finality")]
        lifecycle: Option<Policy>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Give an actor a vote, as soon as its peer is ready, or take it
    Vote {
        /// The actor
        of: String,
        /// Whether it is to vote
        #[arg(value_enum)]
        votes: Votes,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Change the engine that executes contracts to that of this release
    ///
    /// Install the release that has it beside the old one on the peers' machines, and name its `e2l-peer` under `releases` in `peer.toml`. When
    /// most peers have said that they could execute with it, it can be proposed. At the height at which it comes into force that release
    /// takes over on each of them.
    Engine {
        /// `e2l-peer` of the release that has it; without it the engine of this release is meant
        #[arg(value_name = "PROGRAM")]
        program: Option<PathBuf>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Set which executables collectors may have; with none named, any
    ///
    /// A collector's batches name the BLAKE3 of its executable (`b3sum $(which e2l-collector)`); from then on peers take those
    /// alone that name one of the list. It is an honest host's word: whoever owns a host can make it say anything.
    Executables {
        /// Executables (files), or their digests: all that are allowed from then on
        #[arg(value_name = "EXECUTABLE")]
        executables: Vec<String>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Set the labels that collectors record, and that tariffs can select by. The list replaces the present one
    ///
    /// A new label counts from the day of the agreement, also for containers that already run. Every actor can read its values, and
    /// nobody can erase them.
    Labels {
        /// Keys such as `customer`, or prefixes such as `'com.example.*'`: all that hold from then on
        #[arg(value_name = "KEY")]
        keys: Vec<String>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// End a contract; its state stays on the ledger
    RemoveChaincode {
        /// Its name
        name: String,
        #[command(flatten)]
        life: Lifetime,
    },
}

/// How long a proposal is open, and why it is made.
#[derive(Debug, Clone, clap::Args)]
pub struct Lifetime {
    /// Blocks after which it can no longer be approved
    #[arg(long, value_name = "BLOCKS", default_value_t = LIFETIME)]
    pub expires_in: u64,
    /// Why, for those who are asked to approve
    #[arg(long, value_name = "TEXT", default_value = "")]
    pub note: String,
}

/// Whether an actor is to vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Votes {
    /// It gets a vote
    Yes,
    /// It loses its vote
    No,
}

/// Reads a policy.
///
/// # Errors
/// It is none of the words, and no number that actors can be counted by.
pub(crate) fn parse_policy(text: &str) -> Result<Policy, String> {
    match text {
        "all" => Ok(Policy::All),
        "two-thirds" => Ok(Policy::TwoThirds),
        "majority" => Ok(Policy::Majority),
        _ => {
            let count = text.parse().ok().filter(|count| *count > 0);
            let count =
                count.ok_or("it must be all, two-thirds, majority, or a number of actors from 1 on")?;
            Ok(Policy::AtLeast(count))
        }
    }
}

/// Reads a finality policy.
///
/// # Errors
/// It is none of the words.
pub(crate) fn parse_finality(text: &str) -> Result<Policy, &'static str> {
    match parse_policy(text) {
        Ok(Policy::AtLeast(_)) => Err(
            "it must be two-thirds, majority or all. With a fixed number, two quorums might have no voter in common",
        ),
        policy => policy.map_err(|_| "it must be two-thirds, majority or all"),
    }
}

pub(super) async fn run(session: &Session, command: &CreateCommand) -> CliResult<()> {
    let config = session.current_config().await?;
    let (change, life) = match command {
        CreateCommand::Limits { set, life } => (Change::Limits(with_settings(&config.limits, set)?), life),
        CreateCommand::Revoke { certificates, life } => {
            let (change, life) = revocation(session, certificates, life).await?;
            return propose(session, change, Vec::new(), &life).await;
        }
        CreateCommand::Authorities { of, files, life } => {
            let authorities = files
                .iter()
                .map(|file| read_certificate(file))
                .collect::<CliResult<Vec<_>>>()?;
            let authorities = authorities::with_other_kind(authorities, of, &config);
            authorities::note_changes(session, of, &authorities, &config);
            let actor = of.clone();
            (Change::Authorities { actor, authorities }, life)
        }
        CreateCommand::Policies {
            finality,
            lifecycle,
            life,
        } => {
            let (finality, lifecycle) = (
                finality.unwrap_or(config.finality),
                lifecycle.unwrap_or(config.lifecycle),
            );
            let change = Change::Policies { finality, lifecycle };
            quorum::check(session, [&change]).await?;
            (change, life)
        }
        CreateCommand::Vote { of, votes, life } => {
            let (actor, votes) = (of.clone(), *votes == Votes::Yes);
            let change = Change::Vote { actor, votes };
            quorum::check(session, [&change]).await?;
            (change, life)
        }
        CreateCommand::Engine { program, life } => {
            let engine = program.as_deref().map_or_else(|| Ok(engine()), engine_of)?;
            (Change::Engine(engine), life)
        }
        CreateCommand::Executables { executables, life } => {
            let executables = executables.iter().map(|text| executable(text));
            (Change::Executables(executables.collect::<CliResult<_>>()?), life)
        }
        CreateCommand::Labels { keys, life } => {
            let change = Change::Labels(keys.iter().cloned().collect());
            labels::check(session, &change).await?;
            session.note(&change.to_string());
            (change, life)
        }
        CreateCommand::RemoveChaincode { name, life } => (Change::RemoveChaincode(name.clone()), life),
    };
    propose(session, change, Vec::new(), life).await
}

/// Proposes a change of the configuration that is in force, and prints the proposal's id.
pub(crate) async fn propose(
    session: &Session,
    change: Change,
    components: Vec<Vec<u8>>,
    life: &Lifetime,
) -> CliResult<()> {
    propose_changes(session, vec![change], components, life).await
}

/// Proposes that these actors leave together, and prints the proposal's id. The same proposal revokes the keys of the certificates in `revoked`.
pub(crate) async fn propose_removal(
    session: &Session,
    actors: &[String],
    revoked: &[String],
    life: &Lifetime,
) -> CliResult<()> {
    let changes = BTreeSet::from_iter(actors)
        .into_iter()
        .cloned()
        .map(Change::RemoveActor);
    let mut changes = Vec::from_iter(changes);
    quorum::check(session, &changes).await?;
    if revoked.is_empty() {
        return propose_changes(session, changes, Vec::new(), life).await;
    }
    let (change, life) = revocation(session, revoked, life).await?;
    changes.push(change);
    propose_changes(session, changes, Vec::new(), &life).await
}

async fn propose_changes(
    session: &Session,
    changes: Vec<Change>,
    components: Vec<Vec<u8>>,
    life: &Lifetime,
) -> CliResult<()> {
    let config = session.current_config().await?;
    let height = session.status().await?.final_height;
    let mut proposal = GovernanceProposal {
        changes: changes
            .into_iter()
            .map(|change| ProposedChange::of(&config, change))
            .collect(),
        expires_at: height.saturating_add(life.expires_in.max(1)),
        note: life.note.clone(),
    };
    proposal
        .check_form()
        .map_err(|why| CliError::usage(why, "shorten it, or make several proposals"))?;
    // The ledger decides; this only says so before anything is sent.
    let after = proposal
        .apply(&config)
        .map_err(|why| CliError::usage(why, "correct the proposal"))?;
    if !only_removes(&proposal) {
        let change = sole_change(&proposal)?;
        check_newcomer(session, change).await?;
        check_cost(session, change).await?;
        if let Change::Engine(engine) = change {
            super::executable::check_engine(session, engine).await?;
        }
    }
    for warning in super::policies::warnings(&config, &after) {
        session.note(&warning);
    }
    avoid_used_id(session, &mut proposal).await;
    let id = proposal.id();
    let call = Call {
        chaincode: GOVERNANCE.to_owned(),
        function: function::PROPOSE.to_owned(),
        argument: Proposing { proposal, components }.encode(),
    };
    session.note(&format!("proposal {id}"));
    conclude(session, &id, call, Stance::Propose).await
}

/// Adds a random tag to the note if a closed proposal has this id. Another actor can foresee an id, and use it up.
async fn avoid_used_id(session: &Session, proposal: &mut GovernanceProposal) {
    if let Ok(Some((used, _))) = newest(session.client(), &proposal.id()).await
        && used.outcome != ProposalStatus::Open
    {
        let tag = format!(" #{:016x}", rand::random::<u64>());
        let note = &proposal.note[..proposal.note.floor_char_boundary(MAX_NOTE - tag.len())];
        proposal.note = format!("{note}{tag}").trim_start().to_owned();
    }
}

/// The ledger knows the holder of a key only once the key has signed something there. So the note names the holders, as far as it has room.
async fn revocation(session: &Session, named: &[String], life: &Lifetime) -> CliResult<(Change, Lifetime)> {
    let (mut keys, mut life) = (BTreeSet::new(), life.clone());
    let holders = Holders::read(session).await;
    for text in named {
        let (key, certificate) = key(session, text).await?;
        if let Some(certificate) = &certificate {
            check_holder(session, &holders, text, certificate).await?;
        }
        if let Some(warning) = holders.warning(&key) {
            session.note(&warning);
        }
        keys.insert(key);
        let note = certificate.map(|known| {
            format!(
                "{} ({} is said to be of {})",
                life.note,
                key.short(),
                known.member()
            )
        });
        if let Some(note) = note.filter(|note| note.len() <= MAX_NOTE) {
            note.trim_start().clone_into(&mut life.note);
        }
    }
    Ok((Change::Revoke(keys), life))
}

/// Refuses a certificate whose key belongs to another actor on the ledger. An attacker could use such a certificate to get that key revoked.
async fn check_holder(
    session: &Session,
    holders: &Holders<'_>,
    text: &str,
    certificate: &Certificate,
) -> CliResult<()> {
    let named = certificate.member();
    // A revocation is urgent. It goes ahead even if no peer can prove the key's holder now.
    let Ok(holders) = holders.of(&certificate.key_digest()).await else {
        session.note(&format!(
            "{text} names {named}. That could not be checked against the ledger"
        ));
        return Ok(());
    };
    let holders = Vec::from_iter(holders.iter().map(Certificate::member));
    let own = session.actor();
    let Some(holder) = other_holder(&holders, &named.actor, own) else {
        return Ok(());
    };
    Err(CliError::refused(
        format!("{text} names {named}, but on the ledger its key is that of {holder}; nothing was proposed"),
        format!(
            "to revoke that key anyway, name it as key:{}",
            certificate.key_digest()
        ),
    ))
}

/// Digest of the key that is meant, and its certificate if that is known.
async fn key(session: &Session, text: &str) -> CliResult<(Digest, Option<Certificate>)> {
    if let Some(Ok(key)) = text.strip_prefix("key:").map(str::parse) {
        return Ok((key, None));
    }
    let der = match text.parse().ok().or(last_certificate_of(session, text).await?) {
        None => read_certificate(Path::new(text))?,
        Some(digest) => {
            let known = session
                .verifier()?
                .state_value(&StateKey::certificate(&digest))
                .await?;
            known.0.ok_or_else(|| {
                CliError::refused(
                    format!(
                        "the ledger has no certificate {}, so its key is unknown; nothing was proposed",
                        digest.short()
                    ),
                    "name the certificate's file. If this is the digest of a key, write key:DIGEST",
                )
            })?
        }
    };
    let certificate = Certificate::parse(&der).map_err(|error| {
        CliError::usage(
            format!("{text} is not a member's certificate: {error}"),
            "name a certificate file (PEM), its digest, or a key as key:DIGEST",
        )
    })?;
    Ok((certificate.key_digest(), Some(certificate)))
}

/// The digest of the certificate with which the collector of this name has signed its last batch. `None` if the text names none, or a file.
async fn last_certificate_of(session: &Session, text: &str) -> CliResult<Option<Digest>> {
    let Ok(short) = collector_name(text);
    let Some((actor, name)) = short.split_once('/').filter(|_| !Path::new(text).exists()) else {
        return Ok(None);
    };
    let (member, listed) = (
        format!("{actor}/collector/{name}"),
        session.client().collectors().await?.collectors,
    );
    let Some(collector) = listed.iter().find(|collector| collector.member == member) else {
        return Ok(None);
    };
    let (block, _) = session.verifier()?.block(collector.last_height).await?;
    let mut envelopes = block.proposal.envelopes.iter();
    let last = envelopes.rfind(|envelope| envelope.sender().to_string() == member);
    Ok(last.map(|envelope| envelope.signature().certificate))
}

/// A program's digest, as `b3sum` prints it.
fn executable(text: &str) -> CliResult<Digest> {
    match text.parse() {
        Ok(digest) => Ok(digest),
        Err(_) => Ok(file_digest(Path::new(text))?),
    }
}

/// The engine that an `e2l-peer` has.
fn engine_of(program: &Path) -> CliResult<EngineProfile> {
    e2l_daemon::engine_of(program).map_err(|error| match error.kind() {
        // What it has printed is no engine, or nothing.
        ErrorKind::InvalidData | ErrorKind::UnexpectedEof | ErrorKind::TimedOut => CliError::usage(
            format!("{} does not say which engine it has", program.display()),
            "name the `e2l-peer` of the release that has it",
        ),
        _ => CliError::file("run", program, &error),
    })
}
