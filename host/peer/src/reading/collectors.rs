//! Reads the collectors' state from the ledger.

use crate::chain::{Chain, Executed};
use e2l_ledger::event::Event;
use e2l_ledger::event::logs::{MAX_HEARTBEAT, Recording, heartbeat_key};
use e2l_ledger::event::report::Heartbeat;
use e2l_ledger::{Canonical, InvalidName, Member, Role, SenderHead, StateKey};
use e2l_store::{StoreError, View};
use std::collections::BTreeMap;
use std::time::Duration;

/// Most senders of one actor that are read. The limit is per actor, so that one actor's many senders cannot
/// crowd out another actor's collectors.
pub const MAX_SENDERS: usize = 10_000;
/// Keys read at a time.
const STRIDE: usize = 1000;
/// Most bytes of heartbeats that one reply reads for one actor's collectors.
const HEARTBEATS: usize = 8 << 20;

/// One collector's state on the ledger.
#[derive(Debug, Clone)]
pub struct CollectorState {
    /// The collector's member name.
    pub member: Member,
    /// The collector's last batch.
    pub head: SenderHead,
    /// The height of the last batch's block, and its time in nanoseconds since the Unix epoch.
    pub last: (u64, i64),
    /// The number of events that the collector has recorded about itself.
    pub statements: u64,
    /// The canonical encoding of the collector's newest heartbeat, and the time of its block.
    pub heartbeat: Option<(Vec<u8>, i64)>,
}

/// Returns `actor`'s collectors in the snapshot `at`, sorted by name. An empty `actor` means all actors.
///
/// # Errors
/// The store cannot be read, or a record is damaged.
pub fn collectors(chain: &Chain, at: &Executed, actor: &str) -> Result<Vec<CollectorState>, StoreError> {
    let (view, chaincodes) = (&at.view, chaincodes(chain));
    let mut heads = heads(view)?.collectors;
    heads.retain(|(member, _)| actor.is_empty() || member.actor == actor);
    let mut read: BTreeMap<String, usize> = BTreeMap::new();
    let seen = heads.into_iter().map(|(member, head)| {
        let read = read.entry(member.actor.clone()).or_default();
        let newest = match *read < HEARTBEATS {
            true => heartbeat(view, &chaincodes, &member)?,
            false => None,
        };
        // Keep the event encoded: decoded, it can take ten times as much memory.
        let newest = newest.map(|(event, time_nano)| (event.encode(), time_nano));
        *read += newest.as_ref().map_or(0, |(bytes, _)| bytes.len());
        let height = view
            .batch(&member, head.incarnation, head.sequence)?
            .map_or(0, |place| place.height);
        let time_nano = view.header(height)?.map_or(0, |header| header.time_nano);
        Ok(CollectorState {
            last: (height, time_nano),
            statements: statements(view, &chaincodes, &member)?,
            heartbeat: newest,
            member,
            head,
        })
    });
    seen.collect()
}

/// Returns the names of the active contracts. One of them has the collectors' events.
pub fn chaincodes(chain: &Chain) -> Vec<String> {
    let config = chain.config();
    config.chaincodes.iter().map(|one| one.name.clone()).collect()
}

/// The collectors' last batches.
#[derive(Default)]
pub struct Heads {
    /// Each collector with its last batch, sorted by name.
    pub collectors: Vec<(Member, SenderHead)>,
    /// The actors with more than [`MAX_SENDERS`] senders, whose further collectors are left out.
    pub cut: Vec<String>,
}

/// Reads the record of every collector's last batch.
///
/// # Errors
/// The store cannot be read, or a record is damaged.
pub fn heads(view: &View) -> Result<Heads, StoreError> {
    let mut heads = Heads::default();
    let (mut next, end) = (StateKey::senders(), StateKey::senders_end());
    let (mut actor, mut count) = (String::new(), 0);
    loop {
        let found = view.scan(&next, &end, STRIDE)?;
        if found.is_empty() {
            return Ok(heads);
        }
        for (key, value) in found {
            let (member, head) = head(&key, &value)?;
            if member.actor != actor {
                (actor, count) = (member.actor.clone(), 0);
            }
            count += 1;
            if count > MAX_SENDERS {
                heads.cut.push(actor.clone());
                next = after_actor(&actor);
                break;
            }
            next = StateKey::from_bytes([key.as_bytes(), &[0]].concat());
            if member.role == Role::Collector {
                heads.collectors.push((member, head));
            }
        }
    }
}

fn head(key: &StateKey, value: &[u8]) -> Result<(Member, SenderHead), StoreError> {
    let corrupt = |why: String| StoreError::corrupt_state(key, why);
    let text = String::from_utf8_lossy(key.local()).into_owned();
    let member = text
        .parse()
        .map_err(|error: InvalidName| corrupt(error.to_string()))?;
    let head = SenderHead::decode(value).map_err(|error| corrupt(error.to_string()))?;
    Ok((member, head))
}

/// Returns the first key after all senders of `actor`. Their keys start with the actor's name and `/`.
fn after_actor(actor: &str) -> StateKey {
    let past = [actor.as_bytes(), &[b'/' + 1]].concat();
    StateKey::from_bytes([StateKey::senders().as_bytes(), &past].concat())
}

/// Returns a collector's newest heartbeat (docs/spec/event.md), and the time of its block.
///
/// # Errors
/// The store cannot be read.
pub fn heartbeat(
    view: &View,
    chaincodes: &[String],
    member: &Member,
) -> Result<Option<(Event, i64)>, StoreError> {
    let mut newest: Option<(Event, i64)> = None;
    for chaincode in chaincodes {
        let key = StateKey::value(chaincode, &heartbeat_key(&member.actor, &member.name));
        let Some(kept) = view.get(&key)?.filter(|kept| kept.len() <= MAX_HEARTBEAT) else {
            continue;
        };
        // Another contract may use this key for something else.
        let Some((time, event)) = kept.split_first_chunk() else {
            continue;
        };
        let (time_nano, event) = (i64::from_be_bytes(*time), Event::decode(event));
        if let Ok(event) = event
            && newest.as_ref().is_none_or(|(_, newest)| *newest < time_nano)
        {
            newest = Some((event, time_nano));
        }
    }
    Ok(newest)
}

fn statements(view: &View, chaincodes: &[String], member: &Member) -> Result<u64, StoreError> {
    let mut count = 0;
    for chaincode in chaincodes {
        let own = Recording::Collector {
            actor: &member.actor,
            collector: &member.name,
        };
        count += view.log_head(&StateKey::log(chaincode, &own.log()))?.length;
    }
    Ok(count)
}

/// Returns the interval to the next heartbeat, if `heartbeat` announces one.
pub fn interval(heartbeat: &Event) -> Option<Duration> {
    let seconds = Heartbeat::from_attributes(&heartbeat.attributes).every_s?;
    (seconds > 0).then(|| Duration::from_secs(seconds))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn past_an_actors_senders_come_those_of_the_next() {
        let key = |actor: &str, name: &str| {
            StateKey::sender(&Member {
                actor: actor.to_owned(),
                role: Role::Collector,
                name: name.to_owned(),
            })
        };
        let past = after_actor("a");
        for (actor, name) in [("a", "a"), ("a", "zzz"), ("a-b", "z")] {
            assert!(key(actor, name) < past, "{actor}/{name}");
        }
        for (actor, name) in [("a0", "a"), ("aa", "a"), ("b", "a")] {
            assert!(key(actor, name) >= past, "{actor}/{name}");
        }
    }
}
