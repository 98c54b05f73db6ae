//! Reads governance proposals and their components from the ledger.

use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_client::LedgerClient;
use e2l_ledger::governance::{GovernanceProposal, Preparations, ProposalIndex, ProposalRecord};
use e2l_ledger::proof::FinalHeader;
use e2l_ledger::{Canonical, DecodeError, Digest, Domain, StateKey};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use std::collections::BTreeSet;
use std::time::Duration;

/// How long to wait for a governance proposal or component that the first peer asked does not have.
const ARRIVAL: Duration = Duration::from_secs(15);
/// Pause between two requests to the same peer.
const ARRIVAL_PAUSE: Duration = Duration::from_millis(200);

pub(super) fn unreadable(error: &DecodeError) -> CliError {
    CliError::usage(error, "use the release of `e2l` that fits the network's")
}

/// Reads a state value and the block that proves it. An absent key gives the default value.
async fn value_or_default<T: Canonical + Default>(
    session: &Session,
    key: &StateKey,
) -> CliResult<(T, FinalHeader)> {
    let (value, block) = session.verifier()?.state_value(key).await?;
    let value = value.map(|bytes| T::decode(&bytes)).transpose();
    Ok((
        value.map_err(|error| unreadable(&error))?.unwrap_or_default(),
        block,
    ))
}

/// Lists the ids of governance proposals: the open ones, then those whose contract is in preparation, then at
/// most `most_closed` closed ones, newest first. Also returns the block that proves the index of proposals.
pub(super) async fn listed(session: &Session, most_closed: usize) -> CliResult<(Vec<Digest>, FinalHeader)> {
    // Read the proposals in preparation separately. The index lists them as closed, and it keeps only the
    // newest closed proposals.
    let (Preparations { queue }, _) = value_or_default(session, &StateKey::preparations()).await?;
    let (ProposalIndex { open, closed }, block) = value_or_default(session, &StateKey::proposals()).await?;
    let preparing = queue.iter().map(|preparation| preparation.proposal);
    let all = open
        .into_keys()
        .chain(preparing)
        .chain(closed.into_iter().rev().take(most_closed));
    let mut seen = BTreeSet::new();
    Ok((all.filter(|id| seen.insert(*id)).collect(), block))
}

/// Reads a governance proposal's verified record, and the block that proves it.
pub(crate) async fn record(session: &Session, id: &Digest) -> CliResult<(ProposalRecord, FinalHeader)> {
    let (value, block) = session.verifier()?.state_value(&StateKey::proposal(id)).await?;
    let Some(bytes) = value else {
        return Err(CliError::refused(
            format!(
                "there is no proposal {id} as of height {} (proven)",
                block.header.height
            ),
            "name one that `e2l proposal list` shows",
        ));
    };
    let record = ProposalRecord::decode(&bytes).map_err(|error| unreadable(&error))?;
    Ok((record, block))
}

/// Reads a governance proposal from one peer's newest state, which may not be final. Returns it with that
/// state's height, or `None` if the peer lacks it.
///
/// The peer cannot alter the proposal's content, because the id is its digest.
pub(super) async fn newest(client: &LedgerClient, id: &Digest) -> CliResult<Option<(ProposalRecord, u64)>> {
    let (value, height) = client.newest_state_value(&StateKey::proposal(id)).await?;
    let Some(bytes) = value else { return Ok(None) };
    let record = ProposalRecord::decode(&bytes).map_err(|error| unreadable(&error))?;
    if record.proposal.id() == *id {
        return Ok(Some((record, height)));
    }
    Err(CliError::not_proven(
        format!("the peer shows another proposal than {id}"),
        "ask another actor's peer with --actor",
    ))
}

/// Fetches a governance proposal from any peer that has it, because the caller's own peer may be behind.
pub(super) async fn arrived(session: &Session, id: &Digest) -> CliResult<GovernanceProposal> {
    let client = session.client();
    if let Some((record, _)) = newest(client, id).await? {
        return Ok(record.proposal);
    }
    let ask = async |peer: &LedgerClient| Some(newest(peer, id).await.ok()??.0.proposal);
    from_any_peer(client, ask).await.ok_or_else(|| {
        CliError::refused(
            format!("no peer has a proposal {id}; nothing was approved"),
            "name one that `e2l proposal list` shows",
        )
    })
}

/// Fetches a proposed component from any peer, even if its block is not final yet. The bytes are checked
/// against the digest.
pub(super) async fn arrived_component(session: &Session, digest: &Digest) -> Option<Vec<u8>> {
    let ask = async |peer: &LedgerClient| {
        let (bytes, _) = peer.newest_state_value(&StateKey::component(digest)).await.ok()?;
        Some(
            bytes
                .filter(|bytes| Domain::Chaincode.hash(bytes) == *digest)?
                .to_vec(),
        )
    };
    // A component can be large, so try one peer before downloading it from all at once.
    match ask(session.client()).await {
        Some(component) => Some(component),
        None => from_any_peer(session.client(), ask).await,
    }
}

/// Polls all peers until one has an answer, for at most [`ARRIVAL`].
async fn from_any_peer<T>(client: &LedgerClient, ask: impl AsyncFn(&LedgerClient) -> Option<T>) -> Option<T> {
    let wait_for = async |peer: LedgerClient| loop {
        if let Some(answer) = ask(&peer).await {
            return answer;
        }
        tokio::time::sleep(ARRIVAL_PAUSE).await;
    };
    let peers = client.peers().filter_map(|peer| client.only(&peer.actor));
    let mut asked: FuturesUnordered<_> = peers.map(&wait_for).collect();
    tokio::time::timeout(ARRIVAL, asked.next()).await.ok().flatten()
}
