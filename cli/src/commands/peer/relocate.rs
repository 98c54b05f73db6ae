//! `e2l peer move`: announces a new address of the actor's own peer.

use super::own_actor;
use crate::commands::proposal::{Lifetime, propose};
use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_ledger::governance::Change;
use futures::future::join_all;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::timeout;

/// Longest wait for the new address, and for each other peer.
const TIMEOUT: Duration = Duration::from_secs(5);

pub async fn run(session: &Session, address: &str, force: bool, life: &Lifetime) -> CliResult<()> {
    let actor = own_actor(session);
    if !force && is_needed(session, &actor).await? && !listens(address).await {
        return Err(CliError::usage(
            format!(
                "nothing listens at {address}, and the other running peers are no majority: a wrong address would stop the \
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
    let asked = others.iter().map(async |peer| {
        timeout(TIMEOUT, client.only(&peer.actor)?.status())
            .await
            .ok()?
            .ok()
    });
    let answering = join_all(asked).await.into_iter().flatten().count();
    Ok(!own.is_empty() && 2 * answering <= others.len() + 1)
}

async fn listens(address: &str) -> bool {
    matches!(timeout(TIMEOUT, TcpStream::connect(address)).await, Ok(Ok(_)))
}
