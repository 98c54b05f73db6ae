//! The demo's source: the events of a fictional shop or of hosted customers, starting on a given day.
//!
//! Past events are emitted at once, and later ones when they are due. The events depend only on the first
//! day, so a restarted collector can continue after the last event that it has consumed.

mod shop;

use crate::base::clock::now_nano;
use crate::events::own_event;
use crate::reconcile::is_restatement_due;
use crate::source::interface::{Resume, Source, SourceError, SourceItem, Sourced};
use crate::source::spec::{Sample, SourceSpec};
use e2l_ledger::event::report::Heartbeat;
use e2l_ledger::event::{Day, Event};
use futures::future::BoxFuture;
use shop::Shop;
use std::time::Duration;
use tokio::sync::mpsc;

/// Interval of heartbeats and inventories, once the sample has reached the present.
const REPORT_INTERVAL: Duration = Duration::from_secs(60);

/// The source that emits the demo's sample events.
pub struct SampleSource {
    sample: Sample,
    first_day: Day,
}

impl SampleSource {
    /// Creates a source whose events begin on `first_day`.
    pub fn new(sample: Sample, first_day: Day) -> Self {
        Self { sample, first_day }
    }

    /// Emits the shop's events. Returns `None` when `events` is closed.
    async fn play(&self, resume: Resume, events: mpsc::Sender<SourceItem>) -> Option<()> {
        let give = async |event: Event, line: u64| {
            let received_nano = now_nano();
            let sourced = Sourced::once(
                Event {
                    received_nano,
                    ..event
                },
                received_nano,
            );
            events.send(Sourced { line, ..sourced }.into()).await.ok()
        };
        let heartbeat = Heartbeat {
            every_s: Some(REPORT_INTERVAL.as_secs()),
            source: Some(self.name()),
            ..Heartbeat::default()
        };
        let (mut shop, mut position) = (Shop::new(self.sample, self.first_day, &resume.collector), 0);
        let mut restated_nano = 0;
        loop {
            let now = now_nano();
            while let Some(event) = shop.next_until(now) {
                position += 1;
                if position > resume.lines {
                    give(event, position).await?;
                }
            }
            if is_restatement_due(restated_nano, now) {
                restated_nano = now;
                for event in shop.restatements(now) {
                    give(event, 0).await?;
                }
            }
            give(shop.inventory(now), 0).await?;
            give(
                own_event(&resume.collector, Heartbeat::ACTION, heartbeat.attributes(), now),
                0,
            )
            .await?;
            tokio::time::timeout(REPORT_INTERVAL, events.closed())
                .await
                .err()?;
        }
    }
}

impl Source for SampleSource {
    fn name(&self) -> String {
        SourceSpec::Sample(self.sample, self.first_day).to_string()
    }

    fn repeats(&self) -> bool {
        false
    }

    fn waits(&self) -> bool {
        true
    }

    fn run(
        self: Box<Self>,
        resume: Resume,
        events: mpsc::Sender<SourceItem>,
    ) -> BoxFuture<'static, Result<(), SourceError>> {
        Box::pin(async move {
            self.play(resume, events).await;
            Ok(())
        })
    }
}
