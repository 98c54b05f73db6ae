//! `e2l peer move`: announces a new address of the actor's own peer.

use crate::commands::proposal::{Lifetime, answers, propose};
use crate::error::{CliError, CliResult, Exit};
use crate::session::Session;
use crate::values::overrides::Override;
use e2l_client::{LedgerClient, PeerAddress};
use e2l_ledger::governance::Change;
use futures::future::join_all;
use std::time::Duration;
use tokio::time::timeout;

/// Longest wait for resolving a host name.
const TIMEOUT: Duration = Duration::from_secs(5);

pub async fn run(session: &Session, address: &str, life: &Lifetime) -> CliResult<()> {
    let actor = session.actor().to_owned();
    let unchecked = session.allows(Override::UncheckedAddress);
    if !unchecked {
        let client = session.current_client().await?;
        check(&client, session.config().quorum(), &actor, address).await?;
    }
    let restart = match unchecked {
        true => format!(
            "if {actor}'s peer does not listen at {address} yet, set `listen` in its peer.toml and restart it. Then "
        ),
        false => String::new(),
    };
    let change = Change::MovePeer {
        actor,
        address: address.to_owned(),
    };
    session.note(&change.to_string());
    let proposed = propose(session, change, Vec::new(), life).await;
    proposed.map_err(|error| match error.exit() {
        Exit::Refused => error,
        _ => error.and_next(&format!(
            "If the move was sent, it can still come into force. Watch `e2l proposal list`, and run the peer at {address} from then on"
        )),
    })?;
    session.note(&format!(
        "next: {restart}add the address to `contacts` in each collector.toml and to `joined` in each profile.toml: see \
         \"Moving a peer\" in docs/how-to/governance.md"
    ));
    Ok(())
}

/// Refuses a move that is probably a mistake, or that could stop the ledger.
async fn check(client: &LedgerClient, quorum: usize, actor: &str, address: &str) -> CliResult<()> {
    let (own, others): (Vec<_>, Vec<_>) = client.peers().partition(|peer| peer.actor == actor);
    if let Some(other) = others.iter().find(|peer| peer.address == address) {
        return Err(CliError::usage(
            format!("{address} is the address of {}'s peer", other.actor),
            "check the address, and add --allow unchecked-address if it is right",
        ));
    }
    let are_local = join_all(own.iter().chain(&others).map(|peer| is_loopback(&peer.address)));
    if is_loopback(address).await && are_local.await.contains(&false) {
        return Err(CliError::usage(
            format!("{address} is a loopback address here, which can be reached only from this machine"),
            "name the address at which the other actors' peers reach yours, and add --allow unchecked-address if it is this one",
        ));
    }
    // If the actor's peer has no vote, the ledger does not depend on it, and any address is harmless.
    let Some(old) = own.first() else {
        return Ok(());
    };
    let answering = join_all(others.iter().map(|peer| answers(client, &peer.actor))).await;
    let is_needed = answering.iter().filter(|answers| **answers).count() < quorum;
    if is_needed && !answers(client, actor).await {
        return Err(CliError::usage(
            format!(
                "{actor}'s peer does not answer at its announced address {}, and the other running peers cannot order the move alone",
                old.address
            ),
            "run the peer at that address until the move is final. If you cannot, have the other operators set `moved` in their \
             peer.toml (docs/how-to/governance.md), and repeat with --allow unchecked-address",
        ));
    }
    // Try the new address even if the other peers are a quorum now, because one of them may stop after the
    // move.
    if answers_at(client, old, address).await {
        return Ok(());
    }
    let found = join_all(others.iter().map(|peer| answers_at(client, peer, address))).await;
    if let Some((other, _)) = others.iter().zip(found).find(|(_, is_there)| *is_there) {
        return Err(CliError::usage(
            format!(
                "{}'s peer answers at {address}, but this command would move {actor}'s peer there",
                other.actor
            ),
            "check the address, and whether --actor or --profile names the right actor",
        ));
    }
    let next = match is_needed {
        true => {
            "the other running peers are no quorum, so leave yours running. Check the address, and repeat with --allow unchecked-address. Change \
                 `listen` only when the move is final"
        }
        false => {
            "check the address. The peer must run there already: set `listen` in its peer.toml, restart it, and wait until it is \
             ready. Add --allow unchecked-address only if this machine cannot reach that address"
        }
    };
    Err(CliError::usage(
        format!("{actor}'s peer does not answer at {address}, and a wrong address can stop the ledger"),
        next,
    ))
}

/// Whether `host:port` resolves to a loopback address. A machine's own host name often does.
async fn is_loopback(address: &str) -> bool {
    match timeout(TIMEOUT, tokio::net::lookup_host(address)).await {
        Ok(Ok(mut found)) => found.any(|found| found.ip().to_canonical().is_loopback()),
        _ => false,
    }
}

/// Returns whether `peer` answers at `address`. TLS checks the peer's name, so an answer from another peer or
/// service at that address does not count.
async fn answers_at(client: &LedgerClient, peer: &PeerAddress, address: &str) -> bool {
    let moved = PeerAddress {
        address: address.to_owned(),
        ..peer.clone()
    };
    match client.with_peers(vec![moved]) {
        Ok(client) => answers(&client, &peer.actor).await,
        Err(_) => false,
    }
}
