//! `e2l peer replace`: checks and proposes the replacement of the actor's own peer.

use crate::commands::proposal::{Lifetime, propose};
use crate::error::{CliError, CliResult};
use crate::session::Session;
use crate::session::peer_name::check_peer_name;
use e2l_client::{LedgerClient, PeerAddress};
use e2l_devnet::write_signer_file;
use e2l_identity::{create_signing_key, read_signing_key};
use e2l_ledger::governance::Change;
use e2l_ledger::{Member, NewPeer, PublicKey};
use futures::future::join_all;
use std::io::Write;
use std::path::Path;

/// Replaces the actor's own peer.
///
/// # Errors
/// The new peer could not start under that name, at that address or with that key, or the proposal fails.
pub(super) async fn run(
    session: &Session,
    name: &str,
    address: &str,
    key_file: &Path,
    life: &Lifetime,
) -> CliResult<()> {
    let (actor, client) = (session.actor().to_owned(), session.current_client().await?);
    if session.config().voters().all(|(voter, _)| voter.name == actor) {
        return Err(CliError::usage(
            format!("{actor} is the only voter, so a new peer would have nobody to fetch the ledger from"),
            "keep the peer's name and data directory: `e2l peer move` changes its address, and `e2l network cert renew` its key",
        ));
    }
    check_peer_name(session, &Member::peer(&actor, name))?;
    if client
        .peers()
        .any(|old| old.actor == actor && old.address == address)
    {
        check_address_gets_free(&client, &actor).await?;
    }
    // Ask the old peer last: if it has halted, it will never deliver a proof of the replacement.
    let mut peers = Vec::from_iter(client.peers());
    peers.sort_by_key(|peer| peer.actor == actor);
    let session = &session.with_client(client.with_peers(peers)?);
    let peer = NewPeer {
        name: name.to_owned(),
        address: address.to_owned(),
        signing_key: new_signing_key(session, key_file)?,
    };
    propose(session, Change::ReplacePeer { actor, peer }, Vec::new(), life).await?;
    note_moved(session, &client)?;
    session.note("next: start the new peer, and let the old one end by itself. See docs/how-to/restore.md");
    Ok(())
}

/// Creates the new peer's signing key and signer file. An existing key is reused, because an interrupted run
/// may already have proposed it.
fn new_signing_key(session: &Session, path: &Path) -> CliResult<PublicKey> {
    let key = match path.exists() {
        true => read_signing_key(path).map(|key| key.public_key()),
        false => {
            write_signer_file(path.parent().unwrap_or(path))?;
            create_signing_key(path)
        }
    };
    let next = "name a file in the new peer's directory that does not exist yet";
    let key = key.map_err(|error| CliError::usage(error, next))?;
    let versions = session.anchor().versions();
    let actors = versions.iter().flat_map(|version| &version.config.actors);
    let mut peers = actors.filter_map(|actor| Some((actor, actor.peer.as_ref()?)));
    match peers.find(|(_, peer)| peer.signing_key == key) {
        None => Ok(key),
        Some((actor, peer)) => Err(CliError::usage(
            format!(
                "{} is the signing key of {}, and a new peer needs a new one",
                path.display(),
                Member::peer(&actor.name, &peer.name)
            ),
            next,
        )),
    }
}

/// Prints the `moved` setting, with which the new peer finds the other peers. The new peer starts from the
/// genesis, so it knows neither actors that joined later nor addresses that changed.
fn note_moved(session: &Session, client: &LedgerClient) -> CliResult<()> {
    let (own, founders) = (
        session.actor(),
        PeerAddress::voters(&session.anchor().config_at(0), None),
    );
    // Use the height of the newest configuration change, because that block is final. The next block may need
    // the new peer to become final.
    let height = session.anchor().newest_from().saturating_sub(1);
    let moved = client
        .peers()
        .filter(|peer| peer.actor != own && !founders.contains(peer))
        .map(|peer| {
            format!(
                "{{ actor = {:?}, name = {:?}, address = {:?}, until_height = {height} }}",
                peer.actor, peer.name, peer.address
            )
        });
    let moved = Vec::from_iter(moved).join(",\n  ");
    if !moved.is_empty() {
        session.note(
            "some peers are not where the genesis says. Put this at the top of the new peer's peer.toml, in place of any earlier `moved`:",
        );
        // Do not use `session.note`: it wraps lines, and TOML allows no line break inside braces.
        writeln!(std::io::stderr(), "moved = [\n  {moved},\n]")?;
    }
    Ok(())
}

/// Checks that the old peer will stop and release its address. If a voter is down, that voter may still need
/// the old peer's signature on the block with the replacement. So the old peer keeps running, unless two
/// other voters have that block.
async fn check_address_gets_free(client: &LedgerClient, actor: &str) -> CliResult<()> {
    let silent = join_all(client.peers().map(async |peer| {
        let status = client.only(&peer.actor)?.status().await;
        status.is_err().then_some(peer.actor)
    }));
    let silent: Vec<String> = silent.await.into_iter().flatten().collect();
    let is_running = !silent.iter().any(|name| name == actor);
    if is_running && !silent.is_empty() && client.peers().count() - silent.len() < 3 {
        return Err(CliError::usage(
            format!(
                "the old peer would keep this address until it reaches {}",
                silent.join(" or ")
            ),
            "give the new peer another port, or wait until `e2l status peers` shows every peer",
        ));
    }
    Ok(())
}
