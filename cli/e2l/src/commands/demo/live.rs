//! The running demo's output: events as they become final, and messages about the daemons.

use crate::commands::demo::narrator::Narrator;
use crate::commands::demo::start::Started;
use crate::error::{CliError, CliResult};
use crate::output::Terminal;
use crate::reading::event_sink::EventSink;
use crate::reading::event_view::{EventView, Lines};
use crate::say;
use crate::session::Session;
use e2l_devnet::{StopSignal, Supervisor, watch_status};
use e2l_reader::EventRecord;
use e2l_transport::wire;
use futures::StreamExt;
use std::io::Stdout;
use std::time::Duration;
use tokio::sync::mpsc;

/// The delay before the event stream is reopened after all peers have failed.
const RETRY: Duration = Duration::from_secs(1);

/// Prints events and changes of the daemons until `stop` fires.
///
/// # Errors
/// Standard output cannot be written, or a collector has a permanent error.
pub async fn show(started: &mut Started, stop: &StopSignal) -> CliResult<()> {
    let session = &started.session;
    let terminal = Terminal::stdout();
    let view = EventView::new(Lines::Live, session.voters(), terminal);
    let mut sink = EventSink::new(std::io::stdout(), session.format(), view, terminal, true);
    let mut events = follow(session.clone(), started.status.final_height + 1);
    let mut statuses = watch_status(session.client().clone());
    let leader = Some(started.status.leader.clone()).filter(|leader| !leader.is_empty());
    let mut supervisor = Supervisor::default();
    let mut narrator = Narrator::new(Terminal::stderr(), leader);
    loop {
        tokio::select! {
            () = stop.wait() => return Ok(()),
            Some(records) = events.recv() => print(&mut sink, &records)?,
            happened = supervisor.next(&mut started.network) => {
                say!("{}", narrator.daemon_message(&happened?, &started.network));
            }
            Ok(()) = statuses.changed() => {
                let cluster = statuses.borrow_and_update().clone();
                for line in narrator.status_messages(&cluster) {
                    say!("{line}");
                }
            }
        }
    }
}

fn print(sink: &mut EventSink<Stdout>, records: &[EventRecord]) -> CliResult<()> {
    for record in records {
        sink.push(record)?;
    }
    sink.flush()
}

/// Streams events, starting at `from_height`. Fails over to other peers, and retries while none answers.
fn follow(session: Session, from_height: u64) -> mpsc::Receiver<Vec<EventRecord>> {
    let (sender, receiver) = mpsc::channel(64);
    tokio::spawn(async move {
        let mut next = from_height;
        while let Err(error) = forward(&session, &mut next, &sender).await {
            tracing::info!(%error, "lost the stream of events");
            tokio::time::sleep(RETRY).await;
        }
    });
    receiver
}

/// Sends events to `sender`, starting at height `next`. Returns `Ok` when the receiver is dropped.
async fn forward(
    session: &Session,
    next: &mut u64,
    sender: &mpsc::Sender<Vec<EventRecord>>,
) -> CliResult<()> {
    let request = wire::EventsRequest {
        from_height: *next,
        follow: true,
        ..wire::EventsRequest::default()
    };
    let mut stream = session.events(request, true).await?;
    while let Some(reply) = stream.next().await {
        let reply = reply?;
        let records: Result<Vec<_>, _> = reply.events.into_iter().map(EventRecord::try_from).collect();
        let mut records =
            records.map_err(|error| CliError::usage(error, "run the release of e2l that the peer runs"))?;
        // Hide the collectors' events about themselves, such as heartbeats, but show gaps.
        records.retain(|event| event.r#type != "collector" || event.observed == "gap");
        if !records.is_empty() && sender.send(records).await.is_err() {
            return Ok(());
        }
        *next = (*next).max(reply.as_of_height + 1);
    }
    Err(CliError::usage(
        "the stream of events ended",
        "see the peer's log",
    ))
}
