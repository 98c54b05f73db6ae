//! `e2l pin`: makes an actor's programs refuse a chain that the actors have abandoned.

use crate::commands::events::moment;
use crate::error::{CliError, CliResult};
use crate::network_dir::write_pins;
use crate::output::{Column, Listing, Table, stamp};
use crate::session::Session;
use crate::settings::Place;
use e2l_client::Verifier;
use e2l_identity::pin_file;
use e2l_ledger::Header;
use e2l_ledger::proof::Pin;
use e2l_reader::{Checkpoint, learn_changes};
use serde_json::json;
use std::path::PathBuf;
use std::sync::Arc;

/// Most blocks of one pin. Each takes about 75 bytes in a file that every command reads.
const MAX_BLOCKS: u64 = 200_000;

/// Where the abandoned chain begins and ends.
#[derive(Debug, Clone, clap::Args)]
pub struct PinArgs {
    /// The first height at which the two chains may differ. A lower height is safe
    #[arg(long, value_name = "HEIGHT", value_parser = clap::value_parser!(u64).range(1..))]
    pub from: u64,
    /// When the abandoned chain had ended and its keys were revoked, such as "2027-01-31 12:00" (UTC) or 10m (ago). A later moment is safe
    #[arg(long, value_name = "MOMENT", value_parser = moment)]
    pub until: i64,
}

/// Runs the command.
///
/// # Errors
/// The caller's own peer does not prove the blocks, or a file cannot be written.
pub async fn run(session: &Session, place: &Place, args: &PinArgs) -> CliResult<()> {
    let actor = &session.signer().certificate().member().actor;
    let pin = read_pin(&own_peer(session, actor).await?, args).await?;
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
    print(session, &pin, &genesis_files)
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
    let anchor = Arc::new(session.anchor().afresh());
    learn_changes(&peer, &anchor).await?;
    Ok(Verifier::new(peer, anchor))
}

async fn read_pin(peer: &Verifier, args: &PinArgs) -> CliResult<Pin> {
    // A leader may have dated the abandoned blocks ahead by this much.
    let drift_ms = peer
        .anchor()
        .epochs()
        .into_iter()
        .map(|epoch| epoch.config.limits.clock_drift_ms)
        .fold(0, u64::max);
    let until = args
        .until
        .saturating_add_unsigned(drift_ms.saturating_mul(1_000_000));
    let last = first_after(peer, until).await?;
    if last.height < args.from {
        return Err(CliError::usage(
            format!(
                "block {} is already dated after --until, so the chains cannot part at height {}",
                last.height, args.from
            ),
            "give a lower --from or a later --until",
        ));
    }
    if last.height - args.from >= MAX_BLOCKS {
        return Err(CliError::usage(
            format!(
                "blocks {} to {} are more than the {MAX_BLOCKS} that a pin can hold",
                args.from, last.height
            ),
            "pin them in parts: give an earlier --until first, and begin the next pin where that one ends",
        ));
    }
    let checkpoint = Checkpoint {
        height: last.height,
        header: last.digest(),
    };
    Ok(Pin {
        from: args.from,
        time_nano: last.time_nano,
        headers: peer.ancestors(args.from, checkpoint).await?,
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
                "no final block is dated after {} (UTC), which is --until plus the clock drift",
                stamp(moment_nano)
            ),
            "try again when a later event or proposal is final",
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
        "blocks {} to {} are pinned. Compare pins.json with the other actors, and put it beside each other copy of genesis.json. Peers and collectors read it when they start",
        pin.from,
        pin.last()
    ));
    Ok(())
}
