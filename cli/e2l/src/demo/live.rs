//! The running demo's output: events as they become final, and messages about the daemons.

use crate::demo::narrator::Narrator;
use crate::demo::start::Started;
use crate::demo::watch::watch;
use crate::error::{CliError, CliResult};
use crate::output::Terminal;
use crate::reading::event_sink::EventSink;
use crate::reading::event_view::{EventView, Lines};
use crate::say;
use crate::session::Session;
use e2l_daemon::CaughtSignal;
use e2l_reader::EventRecord;
use e2l_transport::wire;
use futures::StreamExt;
use std::io::Stdout;
use std::time::Duration;
use tokio::signal::unix::SignalKind;
use tokio::sync::{mpsc, watch as flag};

/// The delay before the event stream is reopened after all peers have failed.
const RETRY: Duration = Duration::from_secs(1);

/// A flag that is set by a termination signal or a timer.
#[derive(Clone)]
pub struct StopSignal(flag::Receiver<bool>);

impl StopSignal {
    /// Listens for Ctrl-C, SIGTERM and SIGHUP, unless they were ignored when this process began, and for the end of `duration`,
    /// counted from now.
    ///
    /// # Errors
    /// The signals cannot be caught.
    pub fn new(duration: Option<Duration>) -> CliResult<Self> {
        let catch = |kind| {
            CaughtSignal::new(kind)
                .map_err(|error| CliError::usage(format!("cannot catch signals: {error}"), "see `ulimit -a`"))
        };
        let (mut interrupt, mut terminate, mut hangup) = (
            catch(SignalKind::interrupt())?,
            catch(SignalKind::terminate())?,
            catch(SignalKind::hangup())?,
        );
        let (sender, receiver) = flag::channel(false);
        tokio::spawn(async move {
            let end = async {
                match duration {
                    Some(duration) => tokio::time::sleep(duration).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                () = interrupt.recv() => {}
                () = terminate.recv() => {}
                () = hangup.recv() => {}
                () = end => {}
            }
            sender.send_replace(true);
            // The signals stay caught: a second Ctrl-C must not leave processes behind.
            std::future::pending::<()>().await;
        });
        Ok(Self(receiver))
    }

    /// Whether a stop was requested.
    pub fn is_set(&self) -> bool {
        *self.0.borrow()
    }

    /// Waits until a stop is requested.
    pub async fn wait(&self) {
        // This cannot fail: the sender lives as long as the runtime.
        let _ = self.0.clone().wait_for(|stop| *stop).await;
    }
}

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
    let mut sights = watch(session.client().clone());
    let leader = Some(started.status.leader.clone()).filter(|leader| !leader.is_empty());
    let mut narrator = Narrator::new(Terminal::stderr(), leader);
    loop {
        tokio::select! {
            () = stop.wait() => return Ok(()),
            Some(records) = events.recv() => print(&mut sink, &records)?,
            happened = started.fleet.next() => {
                say!("{}", narrator.process(&happened?, &started.fleet));
            }
            Ok(()) = sights.changed() => {
                let sight = sights.borrow_and_update().clone();
                for line in narrator.sight(&sight) {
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

/// Streams events from a height on. Fails over to other peers, and retries while none answers.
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

/// Sends events to `sender` from height `next` on. Returns `Ok` when the receiver is dropped.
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
        // Of the collectors' own reports, only gaps are shown.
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
