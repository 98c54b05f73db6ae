//! The ledger of a peer: blocks, state, indexes, votes.

use crate::columns::{BLOCKS, HEADERS, META, STATE};
use crate::database::Database;
use crate::error::StoreError;
use crate::options::{StoreOptions, column_names};
use crate::reason::Reason;
use crate::records::Skeleton;
use crate::seal::seal;
use crate::sizes::StoreSizes;
use crate::skeleton_cache::SkeletonCache;
use crate::state::{PageCache, put_pages};
use crate::totals::Totals;
use crate::view::View;
use crate::votes::{ActorVote, NewestVotes, votes_at};
use crate::write::BlockWrite;
use e2l_ledger::{Canonical, Digest, Genesis, Header, MerkleMap, StateMap};
use parking_lot::{Mutex, MutexGuard, RwLock};
use rocksdb::WriteBatch;
use rocksdb::checkpoint::Checkpoint;
use std::path::Path;
use std::sync::Arc;

const GENESIS: &str = "genesis";
const TIP: &str = "tip";
const FINAL: &str = "final height";
const SEALED: &str = "sealed height";
const RESTORING: &str = "restoring";

/// The newest block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tip {
    /// Its height; 0 after the genesis.
    pub height: u64,
    /// Its header.
    pub header: Header,
    /// Digest of its header: what the next header names.
    pub header_digest: Digest,
    /// Digest of its proposal, of the genesis at height 0: what the next proposal names.
    pub proposal_digest: Digest,
    /// Sums over all blocks up to it.
    pub totals: Totals,
}

impl Tip {
    fn of(header: Header, header_digest: Digest, totals: Totals) -> Self {
        Self {
            totals,
            height: header.height,
            header_digest,
            proposal_digest: header.proposal,
            header,
        }
    }

    fn record(&self) -> Vec<u8> {
        // Writing to memory cannot fail.
        borsh::to_vec(&(self.height, self.header_digest, &self.totals)).unwrap_or_default()
    }
}

/// A peer's ledger. A cheap handle; all clones share one database. Reads never wait for writes.
#[derive(Clone)]
pub struct LedgerStore(Arc<Inner>);

struct Inner {
    database: Arc<Database>,
    genesis: RwLock<Option<Genesis>>,
    /// The newest block with the view taken right after it.
    view: RwLock<View>,
    tip: RwLock<Option<Arc<Tip>>>,
    skeletons: Arc<SkeletonCache>,
    pages: Arc<PageCache>,
    newest_votes: NewestVotes,
    final_height: RwLock<u64>,
    sealed_height: RwLock<u64>,
    /// Held while a block is written.
    writing: Mutex<()>,
}

impl LedgerStore {
    /// Opens or creates the ledger in its own directory. The newest block must assemble and hash to the
    /// recorded digest.
    ///
    /// # Errors
    /// Does not open on corruption, naming record and remedy.
    pub fn open(dir: &Path, options: &StoreOptions) -> Result<Self, StoreError> {
        let database = Arc::new(Database::open(dir, &options.database(), options.columns())?);
        let skeletons = Arc::new(SkeletonCache::new(options.skeleton_cache_bytes));
        let genesis = database
            .get_named(META, GENESIS)?
            .map(|content| Genesis::decode(&content).map_err(|error| database.corrupt(META, GENESIS, error)))
            .transpose()?;
        let tip = load_tip(&database, genesis.as_ref())?;
        let pages = Arc::<PageCache>::default();
        let view = View::take(database.clone(), tip.clone(), skeletons.clone(), pages.clone());
        check_tip(&view, genesis.as_ref())?;
        Ok(Self(Arc::new(Inner {
            genesis: RwLock::new(genesis),
            view: RwLock::new(view),
            tip: RwLock::new(tip),
            newest_votes: NewestVotes::load(&database)?,
            final_height: RwLock::new(load_height(&database, FINAL)?),
            sealed_height: RwLock::new(load_height(&database, SEALED)?),
            writing: Mutex::new(()),
            skeletons,
            pages,
            database,
        })))
    }

    /// Writes a consistent copy of the ledger into a new directory, while blocks are written. Table files are hard links, if both are on
    /// one file system.
    ///
    /// # Errors
    /// The directory exists, or cannot be written.
    pub fn checkpoint(&self, into: &Path) -> Result<(), StoreError> {
        let written =
            Checkpoint::new(self.0.database.db()).and_then(|checkpoint| checkpoint.create_checkpoint(into));
        written.map_err(|error| StoreError::Open {
            dir: into.to_owned(),
            why: Reason::of_database(&error, into),
        })
    }

    /// Writes the genesis, its state and the header of block 0 into an empty ledger; durable on return. In
    /// any other it only compares.
    ///
    /// # Errors
    /// The ledger is another network's; a write that failed, now or before.
    pub fn initialize(&self, genesis: &Genesis) -> Result<(), StoreError> {
        let inner = &self.0;
        let _one_at_a_time = inner.writing.lock();
        if let Some(stored) = &*inner.genesis.read() {
            if stored.digest() == genesis.digest() {
                return Ok(());
            }
            return Err(StoreError::OtherGenesis {
                dir: inner.database.dir().to_owned(),
                stored: stored.digest(),
                given: genesis.digest(),
            });
        }
        let database = &inner.database;
        let header = genesis.header();
        let tip = Tip::of(header.clone(), header.digest(), Totals::default());
        let key = header.height.to_be_bytes();
        let mut batch = WriteBatch::default();
        database.put_named(&mut batch, META, GENESIS, &genesis.encode())?;
        database.put_named(&mut batch, META, TIP, &tip.record())?;
        batch.put_cf(
            database.column(HEADERS)?,
            key,
            seal(HEADERS, &key, &header.encode()),
        );
        for (key, value) in genesis.initial_state() {
            batch.put_cf(database.column(STATE)?, key.as_bytes(), value);
        }
        let Ok(map) = StateMap::default().updated(genesis.initial_leaves());
        put_pages(database, &mut batch, &map)?;
        database.write(batch, true)?;
        *inner.genesis.write() = Some(genesis.clone());
        self.publish(tip);
        Ok(())
    }

    pub(crate) fn publish(&self, tip: Tip) {
        let tip = Arc::new(tip);
        let inner = &self.0;
        let view = View::take(
            Arc::clone(&inner.database),
            Some(Arc::clone(&tip)),
            Arc::clone(&inner.skeletons),
            Arc::clone(&inner.pages),
        );
        *inner.view.write() = view;
        *inner.tip.write() = Some(tip);
    }

    fn current(&self) -> Result<Arc<Tip>, StoreError> {
        let tip = self.0.tip.read().clone();
        tip.ok_or_else(|| StoreError::NotInitialized(self.0.database.dir().to_owned()))
    }

    /// What the database takes now.
    ///
    /// # Errors
    /// The database cannot say.
    pub fn sizes(&self) -> Result<StoreSizes, StoreError> {
        StoreSizes::of(&self.0.database)
    }

    /// Writes all new records to files and merges those, as the database does by itself over time.
    ///
    /// # Errors
    /// A column is missing.
    pub fn compact(&self) -> Result<(), StoreError> {
        let database = &self.0.database;
        for name in column_names() {
            database
                .db()
                .compact_range_cf(database.column(name)?, None::<&[u8]>, None::<&[u8]>);
        }
        Ok(())
    }

    /// The genesis.
    ///
    /// # Errors
    /// The ledger has none yet.
    pub fn genesis(&self) -> Result<Genesis, StoreError> {
        let genesis = self.0.genesis.read().clone();
        genesis.ok_or_else(|| StoreError::NotInitialized(self.0.database.dir().to_owned()))
    }

    /// The newest block.
    ///
    /// # Errors
    /// The ledger has no genesis yet.
    pub fn tip(&self) -> Result<Tip, StoreError> {
        self.current().map(|tip| (*tip).clone())
    }

    /// The ledger right after the newest block.
    pub fn view(&self) -> View {
        self.0.view.read().clone()
    }

    /// Writes a block with everything that belongs to it: all of it or nothing, durable on return.
    ///
    /// # Errors
    /// The block is not the next one or is not consistent; a write that failed, now or before. Nothing is written then.
    pub fn write_block(&self, write: BlockWrite<'_>) -> Result<(), StoreError> {
        let inner = &self.0;
        let _one_at_a_time = inner.writing.lock();
        let database = &inner.database;
        database.check_writable()?;
        let height = write.block.header.height;
        let bad_block = |why| StoreError::BadBlock { height, why };
        let below = self.current()?;
        write.check(&below).map_err(bad_block)?;
        let skeleton = Skeleton::of(write.block).map_err(bad_block)?;
        let header = &write.block.header;
        let mut totals = below.totals.clone();
        totals.add(write.block);
        let tip = Tip::of(header.clone(), header.digest(), totals);
        let mut batch = WriteBatch::with_capacity_bytes(write.size());
        write.put(database, &mut batch, &skeleton)?;
        database.put_named(&mut batch, META, TIP, &tip.record())?;
        database.write(batch, true)?;
        inner.pages.keep(write.map);
        self.publish(tip);
        Ok(())
    }

    pub(crate) fn database(&self) -> &Database {
        &self.0.database
    }

    pub(crate) fn lock_writing(&self) -> MutexGuard<'_, ()> {
        self.0.writing.lock()
    }

    pub(crate) fn forget_skeleton(&self, height: u64) {
        self.0.skeletons.forget(height);
    }

    /// Keeps votes; not synced. Different statements of one actor about one height are all kept: they are
    /// evidence. The caller checks signatures, and bounds how many statements an actor may leave here.
    ///
    /// # Errors
    /// A write that failed, now or before.
    pub fn save_votes(&self, votes: &[ActorVote]) -> Result<(), StoreError> {
        let inner = &self.0;
        inner.newest_votes.write(&inner.database, votes)
    }

    /// The votes about a height, sorted by length and bytes of the actor's name.
    ///
    /// # Errors
    /// A vote is corrupt or cannot be read.
    pub fn votes(&self, height: u64) -> Result<Vec<ActorVote>, StoreError> {
        votes_at(&self.0.database, height)
    }

    /// The newest vote of every actor.
    pub fn newest_votes(&self) -> Vec<ActorVote> {
        self.0.newest_votes.all()
    }

    /// Height of the newest vote that is kept of an actor; votes are kept in any order.
    pub fn newest_vote_height(&self, actor: &str) -> Option<u64> {
        self.0.newest_votes.height(actor)
    }

    /// Why the ledger is being restored, as [`set_restoring`](Self::set_restoring) noted it.
    ///
    /// # Errors
    /// The record is corrupt or cannot be read.
    pub fn restoring(&self) -> Result<Option<String>, StoreError> {
        let why = self.0.database.get_named(META, RESTORING)?;
        Ok(why
            .filter(|why| !why.is_empty())
            .map(|why| String::from_utf8_lossy(&why).into_owned()))
    }

    /// Notes that the ledger must be restored before it is used, and why; `None` when it is. Durable on return.
    ///
    /// # Errors
    /// A write that failed, now or before.
    pub fn set_restoring(&self, why: Option<&str>) -> Result<(), StoreError> {
        let database = &self.0.database;
        let mut batch = WriteBatch::default();
        database.put_named(&mut batch, META, RESTORING, why.unwrap_or_default().as_bytes())?;
        database.write(batch, true)
    }

    /// Notes that this ledger's files are damaged and nothing of them is to be used again: when the peer starts, it
    /// sets them aside ([`condemned`](crate::condemned)). Durable on return.
    ///
    /// # Errors
    /// The note cannot be written.
    pub fn condemn(&self, why: &str) -> Result<(), StoreError> {
        crate::condemned::condemn(self.0.database.dir(), why)
    }

    /// The first damage that any read has found in the state. The ledger is [condemned](Self::condemn) then.
    pub fn state_damage(&self) -> Option<&str> {
        self.0.database.state_damage()
    }

    /// The final height as last saved; a crash may lose the newest ones. 0 at first.
    pub fn final_height(&self) -> u64 {
        *self.0.final_height.read()
    }

    /// Saves the final height; not synced, since votes prove it again.
    ///
    /// # Errors
    /// A write that failed, now or before.
    pub fn save_final_height(&self, height: u64) -> Result<(), StoreError> {
        self.save_height(FINAL, &self.0.final_height, height)
    }

    /// Makes the votes and heights durable that were saved so far.
    ///
    /// # Errors
    /// A write that failed, now or before.
    pub fn sync(&self) -> Result<(), StoreError> {
        self.0.database.sync()
    }

    /// The sealed height as last saved; a crash may lose the newest ones. 0 at first.
    pub fn sealed_height(&self) -> u64 {
        *self.0.sealed_height.read()
    }

    /// Saves the sealed height. The write is not synced.
    ///
    /// # Errors
    /// A write that failed, now or before.
    pub fn save_sealed_height(&self, height: u64) -> Result<(), StoreError> {
        self.save_height(SEALED, &self.0.sealed_height, height)
    }

    fn save_height(&self, name: &str, cached: &RwLock<u64>, height: u64) -> Result<(), StoreError> {
        let database = &self.0.database;
        let mut batch = WriteBatch::default();
        database.put_named(&mut batch, META, name, &height.to_be_bytes())?;
        let mut cached = cached.write();
        database.write(batch, false)?;
        *cached = height;
        Ok(())
    }
}

fn load_tip(database: &Database, genesis: Option<&Genesis>) -> Result<Option<Arc<Tip>>, StoreError> {
    let corrupt = |why: &str| database.corrupt(META, TIP, why);
    let record = match (database.get_named(META, TIP)?, genesis) {
        (None, None) => return Ok(None),
        (Some(record), Some(_)) => record,
        (None, Some(_)) => return Err(corrupt("it is missing although there is a genesis")),
        (Some(_), None) => return Err(corrupt("there is no genesis below it")),
    };
    let (height, digest, totals): (u64, Digest, Totals) =
        borsh::from_slice(&record).map_err(|error| corrupt(&error.to_string()))?;
    let key = height.to_be_bytes();
    let header = database
        .db()
        .get_pinned_cf(database.column(HEADERS)?, key)
        .map_err(|error| database.read_error(HEADERS, error))?;
    let header = header
        .as_deref()
        .and_then(|record| crate::seal::unseal(HEADERS, &key, record))
        .and_then(|content| Header::decode(content).ok())
        .filter(|header| header.height == height && header.digest() == digest)
        .ok_or_else(|| {
            let why = "it is missing or not the newest header that was written";
            database.corrupt(HEADERS, format!("height {height}"), why)
        })?;
    Ok(Some(Arc::new(Tip::of(header, digest, totals))))
}

/// The newest block must be whole, and the chain must start at the genesis.
fn check_tip(view: &View, genesis: Option<&Genesis>) -> Result<(), StoreError> {
    let (Some(tip), Some(genesis)) = (view.tip(), genesis) else {
        return Ok(());
    };
    let first = view.header(0)?;
    if first.as_ref() != Some(&genesis.header()) {
        return Err(view
            .database()
            .corrupt(HEADERS, "height 0", "it is not the genesis's header"));
    }
    if tip.height > 0 && view.block(tip.height)?.is_none() {
        return Err(view.missing(BLOCKS, tip.height));
    }
    Ok(())
}

fn load_height(database: &Database, name: &str) -> Result<u64, StoreError> {
    let content = database.get_named(META, name)?;
    content.map_or(Ok(0), |content| {
        <[u8; 8]>::try_from(content.as_slice())
            .map(u64::from_be_bytes)
            .map_err(|_| database.corrupt(META, name, "it is not a height"))
    })
}
