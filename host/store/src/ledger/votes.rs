//! Stores all actors' endorsements (votes). Lost endorsements can be requested again, so writes are not
//! synced.

use crate::disk::checksum::{verify_checksum, with_checksum};
use crate::disk::columns::{META, VOTES};
use crate::disk::database::Database;
use crate::disk::error::StoreError;
use e2l_ledger::{Canonical, SignedVote, Vote};
use parking_lot::{Mutex, RwLock};
use rocksdb::{DBRawIterator, ReadOptions, WriteBatch};
use std::collections::BTreeMap;

/// An endorsement, with the name of the actor whose peer signed it.
pub type ActorVote = (String, SignedVote);

const NEWEST: &str = "newest/";

/// Each actor's highest endorsement, cached in memory.
pub(crate) struct NewestVotes {
    newest: RwLock<BTreeMap<String, SignedVote>>,
    /// Held while votes are written, so that disk and memory agree on which is newest.
    writing: Mutex<()>,
}

/// Returns an endorsement's key. It includes the digest, so that an actor's conflicting endorsements for one
/// height are both kept as evidence.
fn key(actor: &str, vote: &Vote) -> Vec<u8> {
    let mut key = Vec::with_capacity(48);
    key.extend_from_slice(&vote.height.to_be_bytes());

    key.extend_from_slice(&(actor.len() as u32).to_be_bytes());
    key.extend_from_slice(actor.as_bytes());
    key.extend_from_slice(&vote.digest().0[..16]);
    key
}

fn actor_of(key: &[u8]) -> Option<String> {
    let (length, rest) = key.get(8..)?.split_first_chunk::<4>()?;
    let actor = rest.get(..usize::try_from(u32::from_be_bytes(*length)).ok()?)?;
    String::from_utf8(actor.to_vec()).ok()
}

impl NewestVotes {
    pub(crate) fn load(database: &Database) -> Result<Self, StoreError> {
        let mut options = ReadOptions::default();
        options.set_iterate_upper_bound("newest0");
        let mut iterator = database.db().raw_iterator_cf_opt(database.column(META)?, options);
        iterator.seek(NEWEST);
        let mut newest = BTreeMap::new();
        while let Some((key, record)) = iterator.item() {
            let name = String::from_utf8_lossy(key).into_owned();
            let vote = decode(database, META, &name, key, record)?;
            let actor = name.get(NEWEST.len()..).unwrap_or_default().to_owned();
            newest.insert(actor, vote);
            iterator.next();
        }
        finish(database, META, &iterator)?;
        Ok(Self {
            newest: RwLock::new(newest),
            writing: Mutex::new(()),
        })
    }

    pub(crate) fn all(&self) -> Vec<ActorVote> {
        let newest = self.newest.read();
        newest
            .iter()
            .map(|(actor, vote)| (actor.clone(), vote.clone()))
            .collect()
    }

    pub(crate) fn height(&self, actor: &str) -> Option<u64> {
        let newest = self.newest.read();
        let known = newest.get(actor);
        known.map(|known| known.vote.height)
    }

    /// Writes votes, without a sync.
    pub(crate) fn write(&self, database: &Database, votes: &[ActorVote]) -> Result<(), StoreError> {
        let (column, mut batch) = (database.column(VOTES)?, WriteBatch::default());
        let _in_order = self.writing.lock();
        let mut newer = BTreeMap::new();
        for (actor, vote) in votes {
            let key = key(actor, &vote.vote);
            let content = vote.encode();
            batch.put_cf(column, &key, with_checksum(VOTES, &key, &content));

            let known = newer.get(actor).map(|known: &SignedVote| known.vote.height);
            let known = known.or_else(|| self.newest.read().get(actor).map(|known| known.vote.height));
            if known.is_none_or(|height| height < vote.vote.height) {
                let name = format!("{NEWEST}{actor}");
                database.put_named(&mut batch, META, &name, &content)?;
                newer.insert(actor.clone(), vote.clone());
            }
        }
        database.write(batch, false)?;
        self.newest.write().extend(newer);
        Ok(())
    }
}

/// Reads all endorsements stored for a height.
pub(crate) fn votes_at(database: &Database, height: u64) -> Result<Vec<ActorVote>, StoreError> {
    let mut options = ReadOptions::default();
    options.set_iterate_upper_bound(height.saturating_add(1).to_be_bytes());
    let mut iterator = database
        .db()
        .raw_iterator_cf_opt(database.column(VOTES)?, options);
    iterator.seek(height.to_be_bytes());
    let mut votes = Vec::new();
    while let Some((place, record)) = iterator.item() {
        let name = format!("height {height}");
        let actor =
            actor_of(place).ok_or_else(|| database.corrupt(VOTES, &name, "its key names no actor"))?;
        let vote = decode(database, VOTES, &name, place, record)?;
        if key(&actor, &vote.vote) != place {
            return Err(database.corrupt(VOTES, &name, "a vote is stored under the wrong key"));
        }
        votes.push((actor, vote));
        iterator.next();
    }
    finish(database, VOTES, &iterator)?;
    Ok(votes)
}

/// Returns the keys of a height's endorsements that are malformed, or for which `holds` returns false.
pub(crate) fn votes_to_discard(
    database: &Database,
    height: u64,
    holds: impl Fn(&str, &SignedVote) -> Result<bool, StoreError>,
) -> Result<Vec<Vec<u8>>, StoreError> {
    let mut options = ReadOptions::default();
    options.set_iterate_upper_bound(height.saturating_add(1).to_be_bytes());
    let mut iterator = database
        .db()
        .raw_iterator_cf_opt(database.column(VOTES)?, options);
    iterator.seek(height.to_be_bytes());
    let mut found = Vec::new();
    while let Some((place, record)) = iterator.item() {
        let vote = decode(database, VOTES, "", place, record).ok();
        let stays = match actor_of(place).zip(vote) {
            Some((actor, vote)) => key(&actor, &vote.vote) == place && holds(&actor, &vote)?,
            None => false,
        };
        if !stays {
            found.push(place.to_vec());
        }
        iterator.next();
    }
    finish(database, VOTES, &iterator)?;
    Ok(found)
}

fn decode(
    database: &Database,
    column: &'static str,
    name: &str,
    key: &[u8],
    record: &[u8],
) -> Result<SignedVote, StoreError> {
    let content = verify_checksum(column, key, record)
        .ok_or_else(|| database.corrupt(column, name, "its checksum does not hold"))?;
    SignedVote::decode(content).map_err(|error| database.corrupt(column, name, error))
}

fn finish(database: &Database, column: &'static str, iterator: &DBRawIterator<'_>) -> Result<(), StoreError> {
    iterator
        .status()
        .map_err(|error| database.read_error(column, error))
}
