//! `e2l pin`: makes an actor's programs refuse a chain that the actors have abandoned.

mod bounds;

use crate::commands::events::moment;
use crate::commands::incidents;
use crate::error::{CliError, CliResult};
use crate::network_dir::write_pins;
use crate::output::{Column, Listing, Table, stamp};
use crate::session::Session;
use crate::settings::Place;
use bounds::Bounds;
use e2l_client::Verifier;
use e2l_identity::pin_file;
use e2l_ledger::Header;
use e2l_ledger::proof::{Anchor, Pin};
use e2l_reader::{Checkpoint, learn_changes};
use serde_json::json;
use std::ops::RangeInclusive;
use std::path::PathBuf;

/// Most blocks of one pin. Each takes about 75 bytes in a file that every command reads.
const MAX_BLOCKS: u64 = 200_000;

/// Where the abandoned chain begins and ends.
#[derive(Debug, Clone, clap::Args)]
pub struct PinArgs {
    /// The first height at which the two chains may differ. A lower height is safe [default: where your peer has accepted a loss]
    #[arg(long, value_name = "HEIGHT")]
    pub from: Option<u64>,
    /// When the abandoned chain ended, as "YYYY-MM-DD HH:MM" in UTC. A later moment is safe [default: when your peer has accepted a loss]
    #[arg(long, value_name = "MOMENT", value_parser = moment)]
    pub until: Option<i64>,
}

/// Runs the command.
///
/// # Errors
/// The caller's own peer does not prove the blocks, or a file cannot be written.
pub async fn run(session: &Session, place: &Place, args: &PinArgs) -> CliResult<()> {
    let actor = &session.signer().certificate().member().actor;
    let peer = own_peer(session, actor).await?;
    let (incidents, _) = incidents::read(peer.source(), 0).await?;
    let loss = Bounds::of_losses(&incidents, session.anchor().pins());
    let pin = read_pin(&peer, Bounds::of_arguments(args, loss)?).await?;
    let genesis_files = match place {
        Place::Network(network) => network.genesis_files(actor)?,
        Place::Profile(profile) => vec![profile.genesis.clone()],
    };
    // Pins of earlier recoveries stay, unless the new one covers them.
    let mut pins = session.anchor().pins().to_vec();
    pins.retain(|old| old.from < pin.from || old.last() > pin.last());
    pins.push(pin.clone());
    for genesis in &genesis_files {
        write_pins(genesis, &session.network(), &pins)?;
    }
    print(session, &pin, &genesis_files)?;
    check_complete(
        peer.anchor(),
        &pin,
        loss.filter(|loss| !loss.is_covered_by(&pins)),
    )
}

/// Fails if a loss is not covered, or if too few keys are revoked. The written pin is still valid then, but it is not enough.
fn check_complete(anchor: &Anchor, pin: &Pin, uncovered: Option<Bounds>) -> CliResult<()> {
    if let Some(Bounds { from, until_nano }) = uncovered {
        return Err(CliError::not_proven(
            format!(
                "lost blocks may still count: your peer has accepted their loss from height {from} on, at {} (UTC)",
                stamp(until_nano)
            ),
            "run `e2l pin` without arguments, or pin the next part",
        ));
    }
    let (before, after) = (anchor.config_at(pin.from), anchor.config_at(pin.last() + 1));
    let revoked = after.revocations.count.saturating_sub(before.revocations.count);
    // Each voter has a peer and at least one admin. This finds a forgotten step, but does not check whose keys they are.
    let needed = 2 * after.voters().count() as u64;
    if revoked < needed {
        return Err(CliError::not_proven(
            format!(
                "the pinned blocks revoke {revoked} of at least {needed} old keys, so the abandoned chain's proposals or requests still count"
            ),
            "replace and revoke the keys of all peers and admins, then run this command again. If you pin in parts, go on",
        ));
    }
    Ok(())
}

/// The highest of these blocks that revokes a key.
fn last_revocation(anchor: &Anchor, heights: RangeInclusive<u64>) -> Option<u64> {
    let versions = anchor.versions();
    let revoking = versions
        .windows(2)
        .filter(|pair| pair[1].config.revocations.count > pair[0].config.revocations.count);
    revoking
        .map(|pair| pair[1].from - 1)
        .rfind(|height| heights.contains(height))
}

/// Only the caller's own peer can say which chain goes on. Another one could prove the abandoned chain.
async fn own_peer(session: &Session, actor: &str) -> CliResult<Verifier> {
    let voters = session.current_client().await?;
    let peer = voters.only(actor).or_else(|| session.client().only(actor));
    let peer = peer.ok_or_else(|| {
        CliError::usage(
            format!("no peer of {actor} is known"),
            "copy pins.json from an actor whom you trust",
        )
    })?;
    // The session may have learned an abandoned change from another peer.
    let anchor = session.fresh_anchor();
    learn_changes(&peer, &anchor).await?;
    Ok(Verifier::new(peer, anchor))
}

async fn read_pin(peer: &Verifier, Bounds { from, until_nano }: Bounds) -> CliResult<Pin> {
    // A leader may have dated the abandoned blocks ahead by this much.
    let drift_ms = peer
        .anchor()
        .versions()
        .into_iter()
        .map(|version| version.config.limits.clock_drift_ms)
        .fold(0, u64::max);
    let until = until_nano.saturating_add_unsigned(drift_ms.saturating_mul(1_000_000));
    let mut last = first_after(peer, until).await?;
    if last.height < from {
        return Err(CliError::usage(
            format!("the abandoned chain cannot have ended before it began at height {from}"),
            "check --until and --from",
        ));
    }
    if last.height - from >= MAX_BLOCKS {
        return Err(CliError::usage(
            format!(
                "blocks {from} to {} are more than the {MAX_BLOCKS} that a pin can hold",
                last.height
            ),
            "pin them in parts: give an earlier --until first, and begin the next pin where that one ends",
        ));
    }
    // Peers ignore the proposals of a revoked key once its revocation is pinned.
    if let Some(height) = last_revocation(peer.anchor(), last.height..=from + MAX_BLOCKS - 1) {
        last = peer.block(height).await?.0.header;
    }
    let checkpoint = Checkpoint {
        height: last.height,
        header: last.digest(),
    };
    Ok(Pin {
        from,
        time_nano: last.time_nano,
        headers: peer.ancestors(from, checkpoint).await?,
    })
}

/// Finds the first final block that is dated after a moment, by binary search.
async fn first_after(peer: &Verifier, moment_nano: i64) -> CliResult<Header> {
    let (mut low, mut high) = (1, peer.source().status().await?.final_height);
    let mut found = None;
    while low <= high {
        let middle = low.midpoint(high);
        let header = peer.block(middle).await?.0.header;
        if header.time_nano > moment_nano {
            (high, found) = (middle - 1, Some(header));
        } else {
            low = middle + 1;
        }
    }
    found.ok_or_else(|| {
        CliError::usage(
            format!(
                "no final block is dated after {} (UTC), which is the abandoned chain's end plus the clock drift",
                stamp(moment_nano)
            ),
            "check that this time has passed. Revoke the old keys, or make any other proposal, and try again",
        )
    })
}

fn print(session: &Session, pin: &Pin, genesis_files: &[PathBuf]) -> CliResult<()> {
    let (mut table, mut items) = (Table::new([Column::new("WRITTEN")]), Vec::new());
    for genesis in genesis_files {
        let file = pin_file(genesis).display().to_string();
        items.push(json!({ "file": file, "from": pin.from, "to": pin.last() }));
        table.push(vec![file.into()]);
    }
    let listing = Listing {
        columns: &["file", "from", "to"],
        items: &items,
        table,
    };
    listing.print(session.format())?;
    session.note(&format!(
        "blocks {} to {} are pinned, ending in header {:.16}. Compare that with the other actors. Put pins.json beside each other copy of genesis.json. Peers and collectors read it when they start",
        pin.from,
        pin.last(),
        pin.headers.last().map(ToString::to_string).unwrap_or_default()
    ));
    Ok(())
}
