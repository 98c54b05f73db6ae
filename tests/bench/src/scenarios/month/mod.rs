//! Writes a month of containers to the ledger, and times `e2l usage` and billing on it.

mod bill;
mod containers;
pub(super) mod reading;

use crate::stage::network::Stage;
use crate::stage::sampler::Sampler;
use crate::stage::signed_chain::SignedChain;
use crate::stage::simulated_collector::client_of;
use bill::{BillReport, bill};
use containers::{Containers, HOUR, SHOP};
use e2l_cli::error::{CliError, CliResult};
use e2l_cli::{say, unix_now_nano};
use e2l_client::{LedgerClient, Outcome};
use e2l_ledger::event::{Day, Event};
use e2l_ledger::{Digest, Signer};
use futures::future::try_join_all;
pub use reading::Reading;
use reading::read;
use serde::Serialize;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Collectors that write, one of each actor.
pub const COLLECTORS: u32 = 3;
/// Events of a batch.
const BATCH: usize = 500;
/// The most batches in flight.
const WINDOW: u64 = 4;
/// How often a writer retries after a failure, and the pause before each retry.
const MOST_FAILURES: u32 = 100;
const PAUSE: Duration = Duration::from_secs(2);
const DAY: i64 = 86_400_000_000_000;
const DAYS: i64 = 30;

/// The cost of reading a month's usage.
#[derive(Debug, Clone, Serialize)]
pub struct MonthReport {
    /// Events on the ledger.
    pub events: u64,
    /// Containers that they are about.
    pub containers: u64,
    /// Events a second while they were written.
    pub written_events_per_second: f64,
    /// Usage of one service with 1,000 containers, all proven.
    pub one_service: Reading,
    /// Usage of all services, with an empty cache.
    pub all_first: Reading,
    /// Usage of all services, with a warm cache.
    pub all_again: Reading,
    /// Usage by image, with a warm cache.
    pub by_image: Reading,
    /// A bill for one service of a thousand containers.
    pub bill: BillReport,
}

/// Writes so many events of thirty days, and asks for their usage.
///
/// # Errors
/// Something does not start, an event is refused, or what is read is not proven.
pub async fn month(stage: &mut Stage, events: u64) -> CliResult<MonthReport> {
    stage.start_peers().await?;
    let today = unix_now_nano() / DAY * DAY;
    let (from, to) = (today - DAYS * DAY, today);
    let count = (events / containers::EVENTS / u64::from(COLLECTORS)).max(1);
    let of_engine = |engine| Containers {
        engine,
        engines: COLLECTORS,
        count,
        from,
        to,
    };
    let containers = count * u64::from(COLLECTORS);
    let events = containers * containers::EVENTS;
    say!("Writing {events} events of {containers} containers...");
    let began = Instant::now();
    let stage_of = &*stage;
    // The writers differ in speed. They meet before the last hour, so that the ledger ends as a real one does.
    for until in [to - HOUR, i64::MAX] {
        try_join_all((0..COLLECTORS).map(|index| write(stage_of, index, of_engine(index), until))).await?;
    }
    let seconds = began.elapsed().as_secs_f64();
    Sampler::default().settle(stage, events).await;
    let period = [Day::of(from).to_string(), Day::of(to).to_string()];
    let usage = ["usage", "--since", &period[0], "--until", &period[1]];
    let with = async |more: &[&str]| read(stage, &[&usage, more].concat()).await;
    say!("Reading what ran...");
    Ok(MonthReport {
        events,
        containers,
        written_events_per_second: events as f64 / seconds,
        one_service: with(&["--of", &format!("service={SHOP}")]).await?,
        all_first: with(&[]).await?,
        all_again: with(&[]).await?,
        by_image: with(&["--by", "image"]).await?,
        bill: bill(stage, Day::of(from)).await?,
    })
}

/// Submits the batches that end before `until` and are not on the ledger yet. After a failure, it resumes
/// from the collector's last batch on the ledger.
async fn write(stage: &Stage, index: u32, containers: Containers, until: i64) -> CliResult<()> {
    let mut chain = SignedChain::of(&stage.network.dir, index)?;
    let client: LedgerClient = client_of(&stage.network.dir, index, &chain)?;
    let mut failures = 0;
    loop {
        let head = client.sender_head(None).await?;
        let digest = <[u8; 32]>::try_from(&*head.digest).map_or(Digest::ZERO, Digest);
        let written = head.sequence * BATCH as u64;
        chain.go_on_after(head.sequence, digest, written);
        match write_after(&client, &mut chain, (containers, written), until).await {
            Err(error) if failures < MOST_FAILURES => {
                say!("Collector {} goes on: {error}", index + 1);
                failures += 1;
                sleep(PAUSE).await;
            }
            done => return done,
        }
    }
}

async fn write_after(
    client: &LedgerClient,
    chain: &mut SignedChain,
    (containers, written): (Containers, u64),
    until: i64,
) -> CliResult<()> {
    let mut stream = client.submit_stream(WINDOW as usize * 2).await?;
    let collector = chain.identity().certificate().member().to_string();
    let events = containers.recorded_by(collector);
    let mut events = events.skip(usize::try_from(written).unwrap_or(usize::MAX));
    let mut under_way = 0;
    loop {
        let batch: Vec<Event> = events.by_ref().take(BATCH).collect();
        let is_last = batch.last().is_none_or(|last| last.time_nano >= until);
        if !is_last {
            let envelope = chain.next(batch);
            stream.send(chain.sequence(), envelope.into()).await?;
            under_way += 1;
        }
        while under_way >= WINDOW || is_last && under_way > 0 {
            match stream.recv().await? {
                Some((_, Outcome::Final(done))) if !done.has_failures() => under_way -= 1,
                Some((_, Outcome::Refusal(refusal))) => {
                    return Err(e2l_transport::ClientError::refused(&refusal).into());
                }
                _ => return Err(CliError::refused("a batch was not taken", "see the peers' logs")),
            }
        }
        if is_last {
            return Ok(());
        }
    }
}
