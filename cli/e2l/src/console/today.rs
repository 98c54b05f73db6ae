//! Keeps today's usage ready, so that the overview shows it at once.
//!
//! Verifying a busy day takes a browser many seconds. This program verifies it ahead of time. The page shows that result without a green mark
//! until it has verified the day itself.

use super::Console;
use super::api::{Asked, Problem, no_answer, question, wrong};
use crate::error::CliResult;
use crate::shelf::CacheShelf;
use crate::unix_now_nano;
use axum::Json;
use axum::extract::State;
use axum::response::Response;
use e2l_reader::{
    DAY, EVENTS_CONTRACT, Gatherer, Interval, Key, Measured, Question, line_object, measured_fields, rfc3339,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use utoipa::{IntoParams, ToSchema};

/// Groups of an answer.
const LINES: usize = 20;
/// Nanoseconds of a minute.
const MINUTE: i64 = 60_000_000_000;
/// The pause between two readings is this many times the last reading's duration, within the bounds below.
const REST_FACTOR: u32 = 100;
const SHORTEST_REST: Duration = Duration::from_secs(10);
const LONGEST_REST: Duration = Duration::from_secs(480);
/// An older reading is not served, nanoseconds.
const OLDEST: i64 = 10 * MINUTE;

/// Usage from the beginning of the day.
#[derive(Clone, Serialize, ToSchema)]
pub(super) struct Today {
    /// When the day began, RFC 3339.
    since: String,
    /// Everything up to this block is included.
    height: u64,
    /// Time of that block, RFC 3339.
    time: String,
    /// `service`, or `image` if no container belongs to a service.
    by: String,
    /// The 20 largest groups, as `e2l usage -o json` has them.
    lines: Vec<Value>,
    /// The sum of all groups.
    total: Value,
}

/// The last reading of a day.
struct Reading {
    start: DayStart,
    /// When it was read, by the wall clock: that also runs while the machine sleeps.
    read_nano: i64,
    /// `None` if it failed.
    today: Option<Today>,
}

/// The last readings of the day in UTC, and in the other zone that was last asked for.
#[derive(Default)]
pub(super) struct TodayCache {
    utc: Mutex<Option<Reading>>,
    local: Mutex<Option<Reading>>,
    /// Held during a reading, so that a request waits for it instead of repeating it.
    reading: tokio::sync::Mutex<()>,
}

/// When the caller's days begin.
#[derive(Clone, Copy, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct DayStart {
    /// The day begins so many minutes after midnight UTC.
    #[serde(default)]
    #[param(minimum = 0, maximum = 1439)]
    offset: u16,
}

impl DayStart {
    fn nano(self) -> i64 {
        i64::from(self.offset) * MINUTE
    }

    fn until(self, now_nano: i64) -> Interval {
        Interval::new(now_nano - (now_nano - self.nano()).rem_euclid(DAY), now_nano)
    }
}

impl TodayCache {
    fn slot(&self, is_utc: bool) -> MutexGuard<'_, Option<Reading>> {
        let slot = if is_utc { &self.utc } else { &self.local };
        slot.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(&self, start: DayStart) -> Option<Today> {
        let (now, slot) = (unix_now_nano(), self.slot(start.offset == 0));
        let last = slot.as_ref().filter(|last| now - last.read_nano < OLDEST)?;
        last.today
            .clone()
            .filter(|today| today.since == rfc3339(start.until(now).from))
    }

    async fn refresh(&self, console: &Console, start: DayStart) -> CliResult<Today> {
        let read_nano = unix_now_nano();
        let read = read(console, start.until(read_nano)).await;
        let today = read.as_ref().ok().cloned();
        *self.slot(start.offset == 0) = Some(Reading {
            start,
            read_nano,
            today,
        });
        read
    }
}

/// Reads the days again and again, for as long as the page is served.
pub(super) async fn keep_fresh(console: Console) {
    let cache = &console.0.today;
    loop {
        let turn = cache.reading.lock().await;
        let (began, local) = (Instant::now(), cache.slot(false).as_ref().map(|last| last.start));
        for start in std::iter::once(DayStart::default()).chain(local) {
            if let Err(error) = cache.refresh(&console, start).await {
                tracing::info!(%error, "today's usage cannot be read");
            }
        }
        drop(turn);
        tokio::time::sleep((began.elapsed() * REST_FACTOR).clamp(SHORTEST_REST, LONGEST_REST)).await;
    }
}

/// Today's usage as the console has last read it, up to ten minutes ago. `usage` reads it anew.
#[utoipa::path(get, path = "/api/v1/today", tag = "usage", params(DayStart),
    responses((status = 200, body = Today), (status = 400, body = Problem), (status = 502, body = Problem)))]
pub(super) async fn today(
    State(console): State<Console>,
    asked: Asked<DayStart>,
) -> Result<Json<Today>, Response> {
    let (cache, start) = (&console.0.today, question(asked).map_err(wrong)?);
    if start.nano() >= DAY {
        return Err(wrong("the offset is 0 to 1439 minutes".to_owned()));
    }
    if let Some(today) = cache.get(start) {
        return Ok(Json(today));
    }
    let _turn = cache.reading.lock().await;
    match cache.get(start) {
        Some(today) => Ok(Json(today)),
        None => cache.refresh(&console, start).await.map(Json).map_err(no_answer),
    }
}

async fn read(console: &Console, period: Interval) -> CliResult<Today> {
    console.session().current_config().await?;
    let today = read_by(console, period, &Key::Service).await?;
    match today.lines.as_slice() {
        [only] if only["group"] == "-" => read_by(console, period, &Key::Image).await,
        _ => Ok(today),
    }
}

async fn read_by(console: &Console, period: Interval, by: &Key) -> CliResult<Today> {
    let session = console.session();
    let (verifier, shelf) = (
        session.verifier()?,
        CacheShelf::new(&session.network(), EVENTS_CONTRACT),
    );
    let question = Question {
        period,
        of: None,
        recorded_by: console.recorded_by(),
        sum_by: Some(by),
    };
    let gathered = Gatherer::new(&verifier, EVENTS_CONTRACT, Some(&shelf), &|_, _, _| {})
        .gather(question)
        .await?;
    let (height, time) = (gathered.height, rfc3339(gathered.time_nano));
    let lines = gathered.usage(by).lines();
    let mut total = Measured::default();
    lines.iter().for_each(|line| total += &line.measured);
    Ok(Today {
        since: rfc3339(period.from),
        height,
        time,
        by: by.to_string(),
        lines: lines.iter().take(LINES).map(line_object).collect(),
        total: measured_fields(&total).into(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_begins_at_the_last_local_midnight() {
        let (berlin, midnight) = (DayStart { offset: 23 * 60 }, 10 * DAY - 60 * MINUTE);
        assert_eq!(berlin.until(midnight + 1).from, midnight);
        assert_eq!(berlin.until(midnight - 1).from, midnight - DAY);
    }
}
