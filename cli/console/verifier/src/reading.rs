//! A minimal async executor. Each question runs as a future, called a *reading*, which is polled only when
//! the console's page calls `go-on`.

use crate::cache::MemoryCache;
use crate::page_source::{Failure, PageSource};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Digest, GenesisFile};
use e2l_query::{QueryError, Question, Reader, VerifiedAnswer};
use e2l_reader::{Checkpoint, Unproven, Verifier};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

type Answer = Pin<Box<dyn Future<Output = Result<VerifiedAnswer, QueryError<Failure>>>>>;

/// A question that is being answered.
struct Reading {
    source: PageSource,
    answer: Answer,
}

/// All readings in progress, and the state that they share.
#[derive(Default)]
pub struct Readings {
    trusted: Option<Verifier<PageSource>>,
    recorded_by: Option<String>,
    viewer: String,
    cache: Arc<MemoryCache>,
    readings: BTreeMap<u32, Reading>,
    last: u32,
}

/// A waker that only records that it was woken.
#[derive(Default)]
struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Readings {
    /// Sets the trusted genesis and checkpoint. `trust` in `wit/verifier.wit` describes the JSON.
    pub fn trust(&mut self, trusted: &str) -> Result<(), String> {
        let (genesis, checkpoint, read_limit, recorded_by, viewer): (
            GenesisFile,
            Option<(u64, Digest)>,
            u64,
            _,
            _,
        ) = serde_json::from_str(trusted).map_err(|error| error.to_string())?;
        let anchor = Anchor::new(&genesis).map_err(|error| error.to_string())?;
        let verifier = Verifier::new(PageSource::default(), Arc::new(anchor)).within(read_limit);
        (self.recorded_by, self.viewer) = (recorded_by, viewer);
        self.trusted = Some(match checkpoint {
            Some((height, header)) => verifier.since(Checkpoint { height, header }),
            None => verifier,
        });
        Ok(())
    }

    /// Starts a reading for a question in JSON, and returns the reading's number.
    pub fn begin(&mut self, question: &str) -> u32 {
        let source = PageSource::default();
        let question = serde_json::from_str::<Question>(question)
            .map_err(|error| Failure::NoAnswer(format!("this is not a question: {error}")));
        let verifier = self.trusted.as_ref().map(|trusted| trusted.of(source.clone()));
        let (cache, recorded_by, viewer) = (
            Arc::clone(&self.cache),
            self.recorded_by.clone(),
            self.viewer.clone(),
        );
        let answer: Answer = Box::pin(async move {
            let verifier =
                verifier.ok_or_else(|| Failure::NoAnswer("no genesis is trusted yet".to_owned()))?;
            let reader = Reader {
                verifier: &verifier,
                cache: Some(&*cache),
                recorded_by: recorded_by.as_deref(),
                viewer: &viewer,
            };
            question?.answer(&reader).await
        });
        self.last += 1;
        self.readings.insert(self.last, Reading { source, answer });
        self.last
    }

    /// Polls a reading until it finishes, or waits for the page to fetch something. `go-on` in
    /// `wit/verifier.wit` describes the result.
    pub fn go_on(&mut self, number: u32) -> Value {
        let Some(reading) = self.readings.get_mut(&number) else {
            return json!({ "failed": "there is no such reading" });
        };
        // A future that reads many things at once sometimes yields and wakes itself, so poll until it stays
        // idle.
        let woken = Arc::new(Woken::default());
        let waker = Waker::from(Arc::clone(&woken));
        let polled = loop {
            let polled = reading.answer.as_mut().poll(&mut Context::from_waker(&waker));
            if polled.is_ready() || !woken.0.swap(false, Ordering::Relaxed) {
                break polled;
            }
        };
        let done = match polled {
            Poll::Pending => {
                let needs = reading.source.needs().into_iter();
                let needs: Vec<Value> = needs
                    .map(|(id, path)| json!({ "id": id, "path": path }))
                    .collect();
                return json!({ "needs": needs });
            }
            Poll::Ready(Ok(answer)) => json!({ "done": answer }),
            Poll::Ready(Err(QueryError::Source(Failure::Unproven(why @ Unproven::TooLarge(_))))) => {
                json!({ "failed": format!("{why}: choose a shorter period, or start the console with --recorded-by ACTOR") })
            }
            Poll::Ready(Err(QueryError::Unsupported(why))) => {
                json!({ "failed": format!("{why}: upgrade e2l to a later release") })
            }
            Poll::Ready(Err(why @ QueryError::Source(Failure::Unproven(_)))) => {
                json!({ "failed": why.to_string(), "unproven": true })
            }
            Poll::Ready(Err(why)) => json!({ "failed": why.to_string() }),
        };
        self.readings.remove(&number);
        done
    }

    /// Delivers the page's response to request `id` of a reading.
    pub fn answer(&mut self, number: u32, id: u32, answer: Result<Vec<u8>, String>) {
        if let Some(reading) = self.readings.get(&number) {
            reading.source.answer(id, answer);
        }
    }
}
