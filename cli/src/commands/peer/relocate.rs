//! `e2l peer move`: announces a new address of the actor's own peer.

use super::own_actor;
use crate::commands::proposal::{Lifetime, propose};
use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_client::{LedgerClient, PeerAddress};
use e2l_ledger::governance::Change;
use futures::future::join_all;
use std::time::Duration;
use tokio::time::timeout;

/// Longest wait for the new address, and for each other peer.
const TIMEOUT: Duration = Duration::from_secs(5);

pub async fn run(session: &Session, address: &str, force: bool, life: &Lifetime) -> CliResult<()> {
    let actor = own_actor(session);
    if !force && is_needed(session, &actor).await? && !answers_at(session, &actor, address).await? {
        return Err(CliError::usage(
            format!(
                "your peer does not answer at {address}, and the other running peers are no majority: a wrong address would stop the \
                 ledger, and its correction too"
            ),
            "check the address, and add --force if it is right",
        ));
    }
    let change = Change::MovePeer {
        actor,
        address: address.to_owned(),
    };
    propose(session, change, Vec::new(), life).await?;
    session.note(&format!(
        "next: if your peer does not listen at {address} yet, set `listen` in its peer.toml and restart it. Check \
         it with `e2l peer status --all`. Then add the address to `contacts` in each collector.toml, so that your collectors depend on no other actor"
    ));
    Ok(())
}

/// Whether this actor votes, and the other voters that answer are too few to order blocks.
async fn is_needed(session: &Session, actor: &str) -> CliResult<bool> {
    let client = session.current_client().await?;
    let (own, others): (Vec<_>, Vec<_>) = client.peers().partition(|peer| peer.actor == actor);
    let asked = others.iter().map(|peer| answers(&client, &peer.actor));
    let answering = join_all(asked)
        .await
        .into_iter()
        .filter(|answers| *answers)
        .count();
    Ok(!own.is_empty() && 2 * answering <= others.len() + 1)
}

/// Whether this actor's peer answers at the address. TLS checks its name, so another peer or service does not count.
async fn answers_at(session: &Session, actor: &str, address: &str) -> CliResult<bool> {
    let client = session.current_client().await?;
    let moved = client
        .peers()
        .filter(|peer| peer.actor == actor)
        .map(|peer| PeerAddress {
            address: address.to_owned(),
            ..peer
        });
    Ok(answers(&client.with_peers(moved.collect())?, actor).await)
}

async fn answers(client: &LedgerClient, actor: &str) -> bool {
    match client.only(actor) {
        Some(peer) => matches!(timeout(TIMEOUT, peer.status()).await, Ok(Ok(_))),
        None => false,
    }
}
