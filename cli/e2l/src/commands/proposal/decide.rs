//! `e2l proposal approve` and `reject`.

use super::read::{arrived, listed, record};
use super::readable::{only_removes, sole_change};
use super::show::awaited;
use super::{authorities, executable, labels, quorum};
use crate::error::{CliError, CliResult};
use crate::session::Session;
use crate::session::request::postdated_request;
use e2l_ledger::governance::{Decision, GOVERNANCE, ProposalRecord, ProposalStatus, function};
use e2l_ledger::{Call, Canonical, Digest, TransactionResult, ValidationCode};
use std::io::Write;
use std::path::PathBuf;

/// For how many blocks an [overriding](Stance::Override) approval wins against rejections from the same
/// actor.
const OVERRIDE_BLOCKS: u64 = 2_000;

/// The kind of governance call that an administrator makes about a proposal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stance {
    /// Creates the proposal, which counts as an approval.
    Propose,
    /// Approves the proposal, unless the same actor rejects it while this call is under way.
    Approve,
    /// Approves the proposal even if the same actor rejects it meanwhile. A thief with a stolen key could
    /// send such a rejection in every block.
    Override,
    /// Rejects the proposal.
    Reject,
}

/// Resolves a governance proposal's id or id prefix. Use the result only for reading and never for approving,
/// because a prefix can later match another proposal.
pub(crate) async fn resolve(session: &Session, text: &str) -> CliResult<Digest> {
    if let Ok(id) = text.parse() {
        return Ok(id);
    }
    let (ids, _) = listed(session, usize::MAX).await?;
    let found: Vec<&Digest> = ids.iter().filter(|id| id.to_string().starts_with(text)).collect();
    match found.as_slice() {
        [only] if !text.is_empty() => Ok(**only),
        [] => Err(CliError::refused(
            format!("no proposal's id starts with `{text}`"),
            "name one that `e2l proposal list` shows",
        )),
        _ => Err(CliError::usage(
            format!("the ids of {} proposals start with `{text}`", found.len()),
            "give more digits: `e2l proposal list --all -o json` shows whole ids",
        )),
    }
}

/// Reads, checks and approves a governance proposal, and prints the outcome. `own_authorities` are the
/// certificate files of the new authorities that the caller's actor may get.
pub(crate) async fn approve(
    session: &Session,
    id: &Digest,
    own_authorities: &[PathBuf],
    stance: Stance,
) -> CliResult<()> {
    let named = own_authorities
        .iter()
        .map(|file| authorities::read_certificate(file));
    let named = named.collect::<CliResult<Vec<_>>>()?;
    let proposal = arrived(session, id).await?;
    if !only_removes(&proposal) {
        let change = sole_change(&proposal)?;
        authorities::check_newcomer(session, change).await?;
        authorities::check_cost(session, change).await?;
        authorities::check_own(session, change, &named).await?;
        labels::check(session, change).await?;
        executable::check(session, change).await?;
    }
    quorum::check(session, proposal.changes.iter().map(|proposed| &proposed.change)).await?;
    if proposal.revokes(&session.signer().certificate().key_digest()) {
        session.note(
            "this proposal revokes the key that you sign with. Once it is in force, peers refuse that key, even for this command's \
             answer: get a new one with `e2l network cert renew`",
        );
    }
    conclude(session, id, decision(function::APPROVE, id), stance).await
}

/// Rejects a governance proposal, and prints the outcome.
pub(crate) async fn reject(session: &Session, id: &Digest) -> CliResult<()> {
    conclude(session, id, decision(function::REJECT, id), Stance::Reject).await
}

fn decision(function: &str, id: &Digest) -> Call {
    Call {
        chaincode: GOVERNANCE.to_owned(),
        function: function.to_owned(),
        argument: Decision { proposal: *id }.encode(),
    }
}

/// Submits a governance call about the proposal `id`, and prints the outcome.
pub(super) async fn conclude(session: &Session, id: &Digest, call: Call, stance: Stance) -> CliResult<()> {
    let (word, approves, blocks) = match stance {
        Stance::Propose => ("proposed", true, 0),
        Stance::Approve => ("approved", true, 0),
        Stance::Override => ("approved", true, OVERRIDE_BLOCKS),
        Stance::Reject => ("rejected", false, 0),
    };
    let done = postdated_request(session, call, blocks).await?;
    let code = done.result.code;
    let refused = || refusal(id, &done.result);
    let decided_before = match code {
        ValidationCode::Valid => false,
        ValidationCode::AlreadyDecided | ValidationCode::ProposalClosed => true,
        _ => return Err(refused()),
    };
    let (record, block) = record(session, id).await?;
    let own = record.votes.get(session.actor());
    // Repeating a decision is not an error: the caller may have missed the first answer.
    if decided_before && own.is_none_or(|vote| vote.approves != approves) {
        return Err(refused());
    }
    let word = if decided_before {
        format!("{word} before, as seen")
    } else {
        word.to_owned()
    };
    writeln!(std::io::stdout(), "{id}")?;
    session.note(&format!(
        "{word} at height {}; {}",
        done.block.header.height,
        status_line(session, &record, block.header.height),
    ));
    advise(session, id, record, stance)
}

/// Returns the error for a governance call about the proposal `id` that the ledger has refused.
fn refusal(id: &Digest, result: &TransactionResult) -> CliError {
    let (code, why) = (result.code, String::from_utf8_lossy(&result.output));
    let next = match code {
        ValidationCode::DuplicateTxid => {
            format!("see `e2l proposal show {id}`; if it is closed, repeat this command")
        }
        ValidationCode::ProposalClosed => {
            "`e2l proposal show` says who decided it. If that was a thief, see docs/how-to/stolen-keys.md"
                .to_owned()
        }
        ValidationCode::RoleNotAllowed => "name another admin with --profile or --actor".to_owned(),
        _ => code.remedy().to_owned(),
    };
    CliError::refused(
        format!("the ledger refuses, {code}: {}", crate::output::sanitise(&why)),
        next,
    )
}

/// Prints the next step after an accepted governance call. Fails if the proposal could not be put in force.
fn advise(session: &Session, id: &Digest, record: ProposalRecord, stance: Stance) -> CliResult<()> {
    match record.outcome {
        ProposalStatus::Open if stance == Stance::Reject => {
            session.note(&format!(
                "the proposal is STILL OPEN, and any admin of your actor can replace this rejection. To close it, ask {} to reject it",
                record.proposer.actor
            ));
            Ok(())
        }
        ProposalStatus::Open if stance == Stance::Propose => {
            session.note(&format!(
                "the others read it with `e2l proposal show {}`, which prints the command to approve it",
                id.short()
            ));
            Ok(())
        }
        ProposalStatus::Failed { code, why, .. } => Err(CliError::refused(
            format!("the proposal could not be put in force, {code}: {why}"),
            code.remedy(),
        )),
        _ => Ok(()),
    }
}

fn status_line(session: &Session, record: &ProposalRecord, height: u64) -> String {
    let status = record.status_at(height);
    match awaited(session, record, height) {
        Some(actors) => format!("the proposal is {status} and waits for {actors}"),
        None if status == "failed" => "the proposal has failed".to_owned(),
        None => format!("the proposal is {status}"),
    }
}
