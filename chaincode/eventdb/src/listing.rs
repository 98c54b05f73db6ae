//! The queries `getHistory` and `queryAllEvents`.

use crate::event2ledger::ledger::logs;
use crate::event2ledger::ledger::types::LogEntry;
use crate::{CallContext, Rejection, reject};
use e2l_event::logs::{ACTORS, Recording, days, of_day, recorded};
use e2l_event::{Day, Event, Facts, Subject};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// Maximum number of events in one page.
const MAX_LIMIT: u32 = 1000;
/// A page ends when its events have this many bytes. JSON escaping can make them six times as long, and the
/// page must still fit into the 4 MiB that a query may return.
const MAX_PAGE_BYTES: usize = 512 << 10;
/// Number of log entries that are read in one call to the peer.
const STRIDE: u32 = 50;
/// How many collectors an error message lists when several have recorded the same id.
const NAMED: u32 = 10;

/// An example argument of `getHistory`, for error messages.
const HISTORY_LIKE: &str = "{\"id\": \"...\", \"collector\": \"ACTOR/NAME\", \"from\": 0, \"limit\": 100}";
/// An example argument of `queryAllEvents`, for error messages.
const ALL_LIKE: &str = "{\"day\": \"2026-12-19\", \"actor\": \"provider\", \"from\": 0, \"limit\": 100}";

fn default_limit() -> u32 {
    100
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct HistoryArgument {
    id: String,
    collector: Option<String>,
    #[serde(default)]
    from: u64,
    #[serde(default = "default_limit")]
    limit: u32,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AllArgument {
    day: Option<String>,
    actor: Option<String>,
    #[serde(default)]
    from: u64,
    #[serde(default = "default_limit")]
    limit: u32,
}

#[derive(Serialize)]
struct Page<'a> {
    total: u64,
    from: u64,
    events: Vec<Row<'a>>,
}

/// A page of a day's events, and the days before and after it that have events.
#[derive(Serialize)]
struct DayPage<'a> {
    day: Option<String>,
    before: Option<String>,
    after: Option<String>,
    #[serde(flatten)]
    page: Page<'a>,
}

#[derive(Serialize)]
struct Row<'a> {
    tx_id: String,
    height: u64,
    index: u32,
    position: u64,
    r#type: &'a str,
    action: &'a str,
    actor_id: &'a str,
    attributes: &'a BTreeMap<String, String>,
    scope: &'a str,
    time: i64,
    time_nano: i64,
    received_nano: i64,
    block_time_nano: i64,
    sequence: u64,
    observed: &'a str,
    facts: Option<&'a Facts>,
    sender: &'a str,
    actor: &'a str,
    role: &'a str,
}

/// Returns a page of the history of a container, service or collector. The page is empty for an unknown id.
///
/// If several collectors have recorded the same id, the argument must name one of them.
pub fn get_history(argument: &[u8]) -> Result<Vec<u8>, Rejection> {
    let argument: HistoryArgument = parse(argument, HISTORY_LIKE)?;
    let subject = Subject::of(&argument.id).ok_or_else(|| {
        reject(format!(
            "`{}` is no whole id of a container, service or collector: `e2l history` finds whole ones by names and beginnings",
            argument.id
        ))
    })?;
    let log = match (&argument.collector, subject) {
        (_, Subject::Collector { actor, name }) => Some(Recording::by(actor, name, subject).log()),
        (Some(named), _) => {
            // A service's history belongs to an actor, so the collector's name may be omitted.
            let (actor, name) = named.split_once('/').unwrap_or((named, ""));
            let recording = Recording::by(actor, name, subject);
            let log = recording.log();
            if Recording::of_log(&log) != Some(recording) {
                return Err(reject(format!(
                    "`collector` is `{named}`; it must be like ACTOR/NAME"
                )));
            }
            Some(log)
        }
        (None, _) => only_recording(&argument.id, subject)?,
    };
    let entries = Entries::read(log.as_slice(), argument.from, argument.limit)?;
    json(&entries.page(argument.from))
}

/// Returns the log name of an id's only history, or `None` if the id has no history. Rejects the query if the
/// id has several.
fn only_recording(id: &str, subject: Subject) -> Result<Option<Vec<u8>>, Rejection> {
    let by = logs::read(&recorded(id), 0, NAMED);
    let mut recordings = by
        .iter()
        .map(|entry| Recording::by(&entry.actor, &entry.sender, subject));
    if by.len() < 2 {
        return Ok(recordings.next().map(Recording::log));
    }
    let names: Vec<String> = recordings.map(Recording::recorder).collect();
    Err(reject(format!(
        "{} have recorded `{id}`, each for itself: name one as `collector`, such as {}",
        logs::length(&recorded(id)),
        names.join(", ")
    )))
}

/// Returns a page of the events of one UTC day, of one actor or of all.
///
/// The default day is the newest one that has events, up to the day of the newest block. A collector whose
/// clock runs ahead can have events on a later day; the answer's `after` names that day.
pub fn query_all_events(context: &CallContext, argument: &[u8]) -> Result<Vec<u8>, Rejection> {
    let argument = if argument.is_empty() { b"{}" } else { argument };
    let argument: AllArgument = parse(argument, ALL_LIKE)?;
    let wanted = argument.day.as_deref().map(|text| {
        Day::parse(text).ok_or_else(|| reject(format!("`day` is `{text}`; it must be a day like 2026-12-19")))
    });
    let actors = argument.actor.map_or_else(|| texts(ACTORS), |actor| vec![actor]);
    let days = actors.iter().flat_map(|actor| texts(&days(actor)));
    let days = BTreeSet::from_iter(days.filter_map(|day| Day::parse(&day)));
    let today = Day::of(context.block_time_nano);
    let newest = || days.iter().copied().filter(|day| *day <= today).max();
    let first = || days.iter().copied().min();
    let day = wanted.transpose()?.or_else(newest).or_else(first);
    let logs = Vec::from_iter(
        day.iter()
            .flat_map(|day| actors.iter().map(|actor| of_day(actor, *day))),
    );
    let entries = Entries::read(&logs, argument.from, argument.limit)?;
    let beside = |found: Option<&Day>| found.map(Day::to_string);
    json(&DayPage {
        before: beside(days.iter().filter(|other| Some(**other) < day).max()),
        after: beside(
            days.iter()
                .filter(|other| day.is_some_and(|day| **other > day))
                .min(),
        ),
        day: day.map(|day| day.to_string()),
        page: entries.page(argument.from),
    })
}

/// Reads all entries of a log as strings.
pub fn texts(log: &[u8]) -> Vec<String> {
    let pages = (0..logs::length(log)).step_by(MAX_LIMIT as usize);
    let entries = pages.flat_map(|from| logs::read(log, from, MAX_LIMIT));
    entries
        .map(|entry| String::from_utf8_lossy(&entry.value).into_owned())
        .collect()
}

pub fn parse<'a, T: Deserialize<'a>>(argument: &'a [u8], expected: &str) -> Result<T, Rejection> {
    serde_json::from_slice(argument)
        .map_err(|error| reject(format!("the argument must be JSON like {expected}: {error}")))
}

fn json(answer: &impl Serialize) -> Result<Vec<u8>, Rejection> {
    serde_json::to_vec(answer).map_err(|error| reject(error.to_string()))
}

/// A position in one log of a [`Merge`].
struct Cursor<'a> {
    log: &'a [u8],
    /// The positions that are not read yet.
    unread: std::ops::Range<u64>,
    /// Entries that were read ahead and not yet returned.
    buffer: VecDeque<LogEntry>,
}

/// A k-way merge of several logs into ledger order.
struct Merge<'a>(Vec<Cursor<'a>>);

impl<'a> Merge<'a> {
    fn of(logs: &'a [Vec<u8>]) -> Self {
        let cursors = logs.iter().map(|log| Cursor {
            log,
            unread: 0..logs::length(log),
            buffer: VecDeque::new(),
        });
        Self(cursors.collect())
    }

    /// Skips the first `count` entries, with a logarithmic number of reads.
    fn skip(&mut self, mut count: u64) {
        loop {
            self.0.retain(|cursor| !cursor.unread.is_empty());
            if let [only] = &mut self.0[..] {
                only.unread.start = only.unread.start.saturating_add(count);
                return;
            }
            // Divide `count` equally among the logs, and look at the last entry of each log's share. The
            // share whose last entry comes first in ledger order lies wholly within the first `count`
            // entries, so skip it.
            let share = (count / self.0.len().max(1) as u64).max(1);
            let end = |cursor: &Cursor| cursor.unread.end.min(cursor.unread.start.saturating_add(share));
            let place = |cursor: &&mut Cursor| logs::read(cursor.log, end(cursor) - 1, 1).first().map(place);
            let Some(first) = self.0.iter_mut().filter(|_| count > 0).min_by_key(place) else {
                return;
            };
            let skipped = end(first) - first.unread.start;
            first.unread.start += skipped;
            count -= skipped;
        }
    }

    /// Returns the next entry in ledger order. Reads ahead at most `stride` entries of each log.
    fn next(&mut self, stride: u32) -> Option<LogEntry> {
        for cursor in self
            .0
            .iter_mut()
            .filter(|cursor| cursor.buffer.is_empty() && !cursor.unread.is_empty())
        {
            cursor.buffer = logs::read(cursor.log, cursor.unread.start, stride).into();
            cursor.unread.start += cursor.buffer.len() as u64;
        }
        let waiting = self.0.iter_mut().filter(|cursor| !cursor.buffer.is_empty());
        waiting
            .min_by_key(|cursor| cursor.buffer.front().map(place))?
            .buffer
            .pop_front()
    }
}

fn place(entry: &LogEntry) -> (u64, u32) {
    (entry.height, entry.index)
}

/// One page of the events of some logs.
struct Entries {
    total: u64,
    found: Vec<(LogEntry, Event)>,
}

impl Entries {
    /// Reads one page. `from` and the returned positions count the entries of all logs together.
    fn read(logs: &[Vec<u8>], from: u64, limit: u32) -> Result<Self, Rejection> {
        check_limit(limit)?;
        let mut merge = Merge::of(logs);
        let total = merge.0.iter().map(|cursor| cursor.unread.end).sum();
        merge.skip(from);
        let stride = (STRIDE / merge.0.len().max(1) as u32).max(1);
        let (mut found, mut bytes) = (Vec::new(), 0);
        while let left @ 1.. = limit - found.len() as u32
            && let Some(entry) = merge.next(stride.min(left))
        {
            bytes += entry.value.len();
            if bytes > MAX_PAGE_BYTES && !found.is_empty() {
                break;
            }
            let position = from + found.len() as u64;
            let event = Event::decode(&entry.value).map_err(|error| {
                reject(format!("the entry at position {position} is unreadable: {error}"))
            })?;
            found.push((LogEntry { position, ..entry }, event));
        }
        Ok(Self { total, found })
    }

    fn page(&self, from: u64) -> Page<'_> {
        Page {
            total: self.total,
            from,
            events: self
                .found
                .iter()
                .map(|(entry, event)| row(entry, event))
                .collect(),
        }
    }
}

fn check_limit(limit: u32) -> Result<(), Rejection> {
    match limit {
        1..=MAX_LIMIT => Ok(()),
        _ => Err(reject(format!(
            "`limit` is {limit}; it must be from 1 to {MAX_LIMIT}"
        ))),
    }
}

fn row<'a>(entry: &'a LogEntry, event: &'a Event) -> Row<'a> {
    Row {
        tx_id: hex(&entry.transaction_id),
        height: entry.height,
        index: entry.index,
        position: entry.position,
        r#type: event.kind.as_str(),
        action: &event.action,
        actor_id: &event.actor_id,
        attributes: &event.attributes,
        scope: &event.scope,
        time: event.time,
        time_nano: event.time_nano,
        received_nano: event.received_nano,
        block_time_nano: entry.block_time_nano,
        sequence: event.sequence,
        observed: event.observation.as_str(),
        facts: event.facts.as_ref(),
        sender: &entry.sender,
        actor: &entry.actor,
        role: &entry.role,
    }
}

fn hex(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    let digits = bytes
        .iter()
        .flat_map(|byte| [DIGITS[usize::from(byte >> 4)], DIGITS[usize::from(byte & 15)]]);
    digits.map(char::from).collect()
}
