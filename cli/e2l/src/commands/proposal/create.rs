//! `e2l proposal create`, and the submission of governance proposals for other commands.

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

/// Default number of blocks for which a governance proposal stays open. On a busy network that is a few days.
const LIFETIME: u64 = 1_000_000;

/// Subcommands of `e2l proposal create`. Contracts are proposed with `e2l chaincode propose`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum CreateCommand {
    /// Change the network's limits
    Limits {
        /// A limit's new value, such as actor_daily_bytes=2GiB; the names are those of `limits` in the
        /// genesis
        #[arg(required = true, value_name = "NAME=VALUE", value_parser = parse_setting)]
        set: Vec<(String, u64)>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Revoke the keys of certificates; what they have signed so far stays valid
    ///
    /// A revoked key is refused with any certificate, so its holder needs a new key: see `e2l network cert
    /// renew`. A peer's signing key has no certificate; `e2l peer replace` retires it.
    Revoke {
        /// A PEM file, the digest of a certificate on the ledger, a collector as ACTOR/NAME, or a key's
        /// digest as key:DIGEST
        #[arg(required = true, value_name = "CERTIFICATE")]
        certificates: Vec<String>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Set an actor's certificate authorities
    ///
    /// To rotate an authority: set the old and the new one together, renew the actor's certificates, and then
    /// set the new one alone. Certificates from the old authority then stop working. If you name only main
    /// authorities or only enrolment authorities, those of the other kind are kept.
    Authorities {
        /// The actor whose authorities are set
        of: String,
        /// The authorities' certificates (PEM files), the newest last
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Change how many voters must endorse a block or approve a proposal
    Policies {
        /// Voters that must endorse a block to make it final: two-thirds, majority or all [default:
        /// unchanged]
        #[arg(long, value_name = "POLICY", value_parser = parse_finality)]
        finality: Option<Policy>,
        /// Voters that must approve a governance proposal: all, two-thirds, majority or a number [default:
        /// unchanged]
        #[arg(long, value_name = "POLICY", value_parser = parse_policy, required_unless_present = "finality")]
        lifecycle: Option<Policy>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Give an actor a vote once its peer is ready, or take its vote away
    Vote {
        /// The actor whose vote changes
        of: String,
        /// Whether the actor votes from now on
        #[arg(value_enum)]
        votes: Votes,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Switch the network to another release's execution engine
    ///
    /// Install that release beside the old one on each peer's machine, and name its `e2l-peer` under
    /// `releases` in peer.toml. You can propose the switch once your peer and a quorum have declared the new
    /// engine. That release takes over on each peer at the height where the change comes into force.
    Engine {
        /// The `e2l-peer` program with the new execution engine [default: the engine of this release]
        #[arg(value_name = "PROGRAM")]
        program: Option<PathBuf>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Restrict which collector executables peers accept; name none to allow any
    ///
    /// Each batch names the BLAKE3 digest of its collector's executable (`b3sum $(which e2l-collector)`), and
    /// peers refuse digests that are not listed. This stops mistakes, not attacks: a host's owner can make a
    /// collector name any digest.
    Executables {
        /// All allowed executables, as files or digests
        #[arg(value_name = "EXECUTABLE")]
        executables: Vec<String>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Replace the list of labels that collectors record, and that tariffs can select by
    ///
    /// A new label counts from the day of the agreement, also for containers that already run. Every actor
    /// can read its values, and nobody can erase them.
    Labels {
        /// All labels to record: keys such as `customer`, or prefixes such as `'com.example.*'`
        #[arg(value_name = "KEY")]
        keys: Vec<String>,
        #[command(flatten)]
        life: Lifetime,
    },
    /// Deactivate a contract; its state stays on the ledger
    RemoveChaincode {
        /// The contract's name
        name: String,
        #[command(flatten)]
        life: Lifetime,
    },
}

/// Options of every new governance proposal: its lifetime and its note.
#[derive(Debug, Clone, clap::Args)]
pub struct Lifetime {
    /// Number of blocks after which the proposal expires
    #[arg(long, value_name = "BLOCKS", default_value_t = LIFETIME)]
    pub expires_in: u64,
    /// The reason for the proposal, shown to the other actors
    #[arg(long, value_name = "TEXT", default_value = "")]
    pub note: String,
}

/// Whether an actor is to vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Votes {
    /// The actor gets a vote
    Yes,
    /// The actor loses its vote
    No,
}

/// Parses a lifecycle policy.
///
/// # Errors
/// The text is not `all`, `two-thirds`, `majority` or a positive number.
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

/// Parses a finality policy.
///
/// # Errors
/// The text is not `all`, `two-thirds` or `majority`.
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

/// Proposes a change to the current configuration, and prints the proposal's id.
pub(crate) async fn propose(
    session: &Session,
    change: Change,
    components: Vec<Vec<u8>>,
    life: &Lifetime,
) -> CliResult<()> {
    propose_changes(session, vec![change], components, life).await
}

/// Proposes that these actors leave together, and prints the proposal's id. The same proposal revokes the
/// keys of the certificates in `revoked`.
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
    let height = session.client().final_height().await?;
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
    // The ledger makes the same check. Making it here reports the error before anything is sent.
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

/// If a closed governance proposal has the same id, changes the id by adding a random tag to the proposal's
/// note. Otherwise another actor could block a proposal by predicting its id and using that id first.
async fn avoid_used_id(session: &Session, proposal: &mut GovernanceProposal) {
    if let Ok(Some((used, _))) = newest(session.client(), &proposal.id()).await
        && used.outcome != ProposalStatus::Open
    {
        let tag = format!(" #{:016x}", rand::random::<u64>());
        let note = &proposal.note[..proposal.note.floor_char_boundary(MAX_NOTE - tag.len())];
        proposal.note = format!("{note}{tag}").trim_start().to_owned();
    }
}

/// Builds the change that revokes the named keys. The keys' holders are added to the proposal's note as far
/// as there is room, because the ledger knows a key's holder only after the key has signed something.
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

/// Refuses a certificate whose key, according to the ledger, belongs to a different actor than the
/// certificate names. An attacker could use such a certificate to get the other actor's key revoked.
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

/// Resolves an argument of `revoke` to a key's digest, and to its certificate if that is known.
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

/// Returns the digest of the certificate that signed the last batch of the collector `text`. Returns `None`
/// if `text` is a file, or no known collector.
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

/// Parses an executable's digest as `b3sum` prints it, or else hashes the file of that name.
fn executable(text: &str) -> CliResult<Digest> {
    match text.parse() {
        Ok(digest) => Ok(digest),
        Err(_) => Ok(file_digest(Path::new(text))?),
    }
}

/// Runs an `e2l-peer` program to learn its engine profile.
fn engine_of(program: &Path) -> CliResult<EngineProfile> {
    e2l_daemon::engine_of(program).map_err(|error| match error.kind() {
        // The program has printed nothing, or something other than an engine profile.
        ErrorKind::InvalidData | ErrorKind::UnexpectedEof | ErrorKind::TimedOut => CliError::usage(
            format!("{} does not report an execution engine", program.display()),
            "name the `e2l-peer` program of the release with the new execution engine",
        ),
        _ => CliError::file("run", program, &error),
    })
}
