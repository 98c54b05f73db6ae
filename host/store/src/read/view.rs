//! A consistent view of the ledger as of one height.

use crate::disk::checksum::verify_checksum;
use crate::disk::columns::{
    BATCHES, BLOCKS, HEADERS, INDEXED_BYTES, TRANSACTIONS, TX_INDEX, batch_key, parse_transaction_key,
    short_id, transaction_key,
};
use crate::disk::database::Database;
use crate::disk::error::StoreError;
use crate::disk::snapshot::OwnedSnapshot;
use crate::read::caches::{PageCache, SkeletonCache};
use crate::records::skeleton::Skeleton;
use crate::records::tip::Tip;
use crate::records::transactions::{StoredTransaction, TransactionChunk, read_transactions};
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::{Block, Canonical, Digest, Header, Member, PageRef, SignedProposal};
use rocksdb::{DBPinnableSlice, DBRawIterator, ReadOptions};
use std::sync::Arc;

/// The position of an executed batch in the ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct BatchPosition {
    /// Height of the batch's block.
    pub height: u64,
    /// Index in the block of the batch's first transaction.
    pub first_index: u32,
    /// Digest of the batch's header.
    pub digest: Digest,
}

/// Most bytes of values that an incremental check of the state or of a log reads in one call. Limiting the
/// number of values is not enough, because a member can make values large.
pub(crate) const STEP_BYTES: usize = 1 << 20;

/// A snapshot of the ledger right after one block, unaffected by later writes. Cheap to clone.
///
/// While a view exists, the database stays open, and RocksDB cannot delete the data that the view sees.
#[derive(Clone)]
pub struct View(Arc<Inner>);

struct Inner {
    snapshot: OwnedSnapshot,
    tip: Option<Arc<Tip>>,
    skeletons: Arc<SkeletonCache>,
    pages: Arc<PageCache>,
    /// The root of the state's Merkle map, with all pages that the snapshot lacks.
    map: PageRef,
    /// How many blocks had been repaired when the snapshot was taken: see [`SkeletonCache::generation`].
    generation: u64,
}

impl View {
    pub(crate) fn take(
        database: Arc<Database>,
        tip: Option<Arc<Tip>>,
        skeletons: Arc<SkeletonCache>,
        pages: Arc<PageCache>,
        map: PageRef,
    ) -> Self {
        let generation = skeletons.generation();
        Self(Arc::new(Inner {
            generation,
            snapshot: OwnedSnapshot::take(database),
            tip,
            skeletons,
            pages,
            map,
        }))
    }

    /// Takes a new snapshot, with another tip or map.
    pub(crate) fn retake(&self, tip: Option<Arc<Tip>>, map: PageRef) -> Self {
        let Inner {
            snapshot,
            skeletons,
            pages,
            ..
        } = &*self.0;
        Self::take(
            Arc::clone(snapshot.database()),
            tip,
            skeletons.clone(),
            pages.clone(),
            map,
        )
    }

    pub(crate) fn map(&self) -> &PageRef {
        &self.0.map
    }

    pub(crate) fn pages(&self) -> &PageCache {
        &self.0.pages
    }

    pub(crate) fn tip(&self) -> Option<&Arc<Tip>> {
        self.0.tip.as_ref()
    }

    pub(crate) fn database(&self) -> &Database {
        self.0.snapshot.database()
    }

    pub(crate) fn read(
        &self,
        column: &'static str,
        key: &[u8],
    ) -> Result<Option<DBPinnableSlice<'_>>, StoreError> {
        let database = self.database();
        self.0
            .snapshot
            .snapshot()
            .get_pinned_cf(database.column(column)?, key)
            .map_err(|error| database.read_error(column, error))
    }

    /// Reads a record, verifies its checksum, and decodes it. `name` identifies the record in errors.
    pub(crate) fn read_checksummed<T>(
        &self,
        column: &'static str,
        key: &[u8],
        name: impl Fn() -> String,
        decode: impl Fn(&[u8]) -> Result<T, String>,
    ) -> Result<Option<T>, StoreError> {
        let Some(record) = self.read(column, key)? else {
            return Ok(None);
        };
        let content = verify_checksum(column, key, &record).ok_or("its checksum does not hold".to_owned());
        content
            .and_then(decode)
            .map(Some)
            .map_err(|why| self.database().corrupt(column, name(), why))
    }

    /// Returns an iterator over the keys in `start..end`, positioned at the first.
    pub(crate) fn iterate(
        &self,
        column: &'static str,
        start: &[u8],
        end: &[u8],
    ) -> Result<DBRawIterator<'_>, StoreError> {
        let mut iterator = self.unpositioned(column, start, end)?;
        iterator.seek(start);
        Ok(iterator)
    }

    /// Like [`Self::iterate`], but the caller must position the iterator. That saves a seek, which reads
    /// files of every RocksDB level.
    pub(crate) fn unpositioned(
        &self,
        column: &'static str,
        start: &[u8],
        end: &[u8],
    ) -> Result<DBRawIterator<'_>, StoreError> {
        let mut options = ReadOptions::default();
        options.set_iterate_lower_bound(start);
        options.set_iterate_upper_bound(end);
        let column = self.database().column(column)?;
        Ok(self.0.snapshot.snapshot().raw_iterator_cf_opt(column, options))
    }

    pub(crate) fn finish(
        &self,
        column: &'static str,
        iterator: &DBRawIterator<'_>,
    ) -> Result<(), StoreError> {
        iterator
            .status()
            .map_err(|error| self.database().read_error(column, error))
    }

    pub(crate) fn missing(&self, column: &'static str, height: u64) -> StoreError {
        self.database()
            .corrupt(column, format!("height {height}"), "it is missing")
    }

    /// Returns the height of the view's newest block; 0 if the ledger is empty or has only the genesis.
    pub fn height(&self) -> u64 {
        self.tip().map_or(0, |tip| tip.height)
    }

    /// Header of a height; `None` above this view.
    ///
    /// # Errors
    /// A record is corrupt or cannot be read.
    pub fn header(&self, height: u64) -> Result<Option<Header>, StoreError> {
        if self.tip().is_none_or(|tip| height > tip.height) {
            return Ok(None);
        }
        let header = self.read_checksummed(
            HEADERS,
            &height.to_be_bytes(),
            || format!("height {height}"),
            |content| match Header::decode(content) {
                Ok(header) if header.height == height => Ok(header),
                Ok(header) => Err(format!("it is the header of block {}", header.height)),
                Err(error) => Err(error.to_string()),
            },
        )?;
        header.map(Some).ok_or_else(|| self.missing(HEADERS, height))
    }

    /// Returns the header at a height, after checking its digest against the next header. The newest header
    /// is checked against the digest in the [`Tip`].
    fn chained_header(&self, height: u64) -> Result<Option<Header>, StoreError> {
        let Some(header) = self.header(height)? else {
            return Ok(None);
        };
        let named = match self.header(height + 1)? {
            Some(above) => Some(above.previous),
            None => self.tip().map(|tip| tip.header_digest),
        };
        if named == Some(header.digest()) {
            return Ok(Some(header));
        }
        let why = "its digest is not the one that the chain above it names";
        Err(self.database().corrupt(HEADERS, format!("height {height}"), why))
    }

    pub(crate) fn has_cached_skeleton(&self, height: u64) -> bool {
        self.0.skeletons.get(height).is_some()
    }

    /// Returns a block's [`Skeleton`], checked against the block's header. The certificates are left out,
    /// because they would fill the cache.
    pub(crate) fn skeleton(&self, height: u64) -> Result<Arc<Skeleton>, StoreError> {
        if let Some(skeleton) = self.0.skeletons.get(height) {
            return Ok(skeleton);
        }
        let header = self
            .header(height)?
            .ok_or_else(|| self.missing(HEADERS, height))?;
        let skeleton = Arc::new(Skeleton {
            certificates: Vec::new(),
            ..self.read_skeleton(&header)?
        });
        self.0
            .skeletons
            .put(self.0.generation, height, Arc::clone(&skeleton));
        Ok(skeleton)
    }

    fn read_skeleton(&self, header: &Header) -> Result<Skeleton, StoreError> {
        let height = header.height;
        let decode = |content: &[u8]| {
            let skeleton = Skeleton::decode(content).map_err(|error| error.to_string())?;
            if skeleton.matches(header) {
                return Ok(skeleton);
            }
            Err("it is not the block that the header commits to".to_owned())
        };
        self.read_checksummed(
            BLOCKS,
            &height.to_be_bytes(),
            || format!("height {height}"),
            decode,
        )?
        .ok_or_else(|| self.missing(BLOCKS, height))
    }

    /// Returns the block at a height, byte for byte as it was written, with every hash verified up to the
    /// header chain. `None` above this view, and for the genesis, which has no block proposal.
    ///
    /// # Errors
    /// A record is corrupt or cannot be read.
    pub fn block(&self, height: u64) -> Result<Option<Block>, StoreError> {
        if height == 0 {
            return Ok(None);
        }
        let Some(header) = self.chained_header(height)? else {
            return Ok(None);
        };
        let skeleton = self.read_skeleton(&header)?;
        let transactions = self.transactions(height)?;
        let corrupt = |why| {
            self.database()
                .corrupt(TRANSACTIONS, format!("height {height}"), why)
        };
        let block = skeleton.assemble(header, transactions).map_err(corrupt)?;
        if block.is_consistent() {
            return Ok(Some(block));
        }
        Err(corrupt(
            "its results are not those that the header commits to".to_owned(),
        ))
    }

    /// Returns the digest of the certificate that a batch is signed with, without reading the calls in the
    /// batch's block.
    ///
    /// # Errors
    /// A record is damaged or cannot be read.
    pub fn batch_certificate(&self, place: &BatchPosition) -> Result<Option<Digest>, StoreError> {
        let skeleton = self.skeleton(place.height)?;
        let batch = skeleton
            .envelopes
            .iter()
            .find(|batch| batch.first == place.first_index);
        Ok(batch.map(|batch| batch.signature.certificate))
    }

    /// The proposal of a block with its signature and certificates, but without envelopes. `None` for the
    /// genesis and above the newest height.
    ///
    /// # Errors
    /// A record is damaged or cannot be read.
    pub fn proposal_statement(&self, height: u64) -> Result<Option<SignedProposal>, StoreError> {
        let Some(header) = self.header(height)?.filter(|_| height > 0) else {
            return Ok(None);
        };
        let skeleton = self.read_skeleton(&header)?;
        Ok(Some(SignedProposal {
            header: skeleton.proposal,
            certificates: skeleton.certificates,
            envelopes: Vec::new(),
            signature: skeleton.signature,
        }))
    }

    fn transactions(&self, height: u64) -> Result<Vec<StoredTransaction>, StoreError> {
        let corrupt = |index: usize, why: String| {
            self.database()
                .corrupt(TRANSACTIONS, format!("height {height} index {index}"), why)
        };
        let (start, end) = (transaction_key(height, 0), transaction_key(height + 1, 0));
        let mut iterator = self.iterate(TRANSACTIONS, &start, &end)?;
        let mut transactions = Vec::new();
        while let Some((key, record)) = iterator.item() {
            let index = transactions.len();
            if parse_transaction_key(key).is_none_or(|(_, found)| found as usize != index) {
                return Err(corrupt(index, "it is missing".to_owned()));
            }
            let content = verify_checksum(TRANSACTIONS, key, record)
                .ok_or_else(|| corrupt(index, "its checksum does not hold".to_owned()))?;
            transactions.extend(read_transactions(content).map_err(|why| corrupt(index, why))?);
            iterator.next();
        }
        self.finish(TRANSACTIONS, &iterator)?;
        Ok(transactions)
    }

    /// Reads the record that holds a transaction, and returns all transactions in that record.
    pub(crate) fn transaction_chunk(&self, height: u64, index: u32) -> Result<TransactionChunk, StoreError> {
        let corrupt = |why: &str| {
            let name = format!("height {height} index {index}");
            self.database().corrupt(TRANSACTIONS, name, why)
        };
        let (start, end) = (transaction_key(height, 0), transaction_key(height + 1, 0));
        let mut iterator = self.unpositioned(TRANSACTIONS, &start, &end)?;
        iterator.seek_for_prev(transaction_key(height, index));
        let Some((key, record)) = iterator.item() else {
            self.finish(TRANSACTIONS, &iterator)?;
            return Err(corrupt("it is missing"));
        };
        let first = parse_transaction_key(key)
            .map(|(_, first)| first)
            .filter(|first| *first <= index);
        let first = first.ok_or_else(|| corrupt("it is missing"))?;
        let content = verify_checksum(TRANSACTIONS, key, record)
            .ok_or_else(|| corrupt("its checksum does not hold"))?;
        let transactions = read_transactions(content).map_err(|why| corrupt(&why))?;
        let chunk = TransactionChunk::new(height, first, transactions);
        match chunk.get(height, index) {
            Some(_) => Ok(chunk),
            None => Err(corrupt("it is missing")),
        }
    }

    /// Returns the height and index of the transaction, or refused envelope, with this id. For an envelope
    /// that was refused several times, it returns the first refusal.
    ///
    /// # Errors
    /// A record is corrupt or cannot be read.
    pub fn transaction(&self, id: &Digest) -> Result<Option<(u64, u32)>, StoreError> {
        let Some(place) = self.read(TX_INDEX, &short_id(id))? else {
            return Ok(None);
        };
        let corrupt = |why: &str| self.database().corrupt(TX_INDEX, id, why);
        let (height, index) =
            parse_transaction_key(&place).ok_or_else(|| corrupt("it is not a height and an index"))?;
        let header = match height {
            0 => None,
            height => self.header(height)?,
        };
        if header.is_none_or(|header| index >= header.transactions) {
            return Err(corrupt("it points to a transaction that does not exist"));
        }
        let skeleton = self.skeleton(height)?;
        let stored = skeleton.envelope(index).map(|envelope| envelope.result_id(index));
        let stored = stored.ok_or_else(|| corrupt("it points to a transaction that does not exist"))?;
        if stored == *id {
            return Ok(Some((height, index)));
        }
        // This is not damage. The index is keyed by the first half of each id, and anyone can ask for an id
        // that differs only in the second half.
        if short_id(&stored) == short_id(id) {
            return Ok(None);
        }
        Err(corrupt("it points to a transaction with another id"))
    }

    /// Returns up to `limit` ids of transactions and refused envelopes that begin with the bytes `start`.
    ///
    /// # Errors
    /// A record is corrupt or cannot be read.
    pub fn transactions_beginning(&self, start: &[u8], limit: usize) -> Result<Vec<Digest>, StoreError> {
        let mut found = Vec::new();
        let key = &start[..start.len().min(INDEXED_BYTES)];
        // The upper bound sorts above every key.
        let mut iterator = self.iterate(TX_INDEX, key, &[u8::MAX; INDEXED_BYTES + 1])?;
        while found.len() < limit
            && let Some((id, place)) = iterator.item()
            && id.starts_with(key)
        {
            let corrupt = || {
                let id: String = id.iter().map(|byte| format!("{byte:02x}")).collect();
                self.database()
                    .corrupt(TX_INDEX, id, "it points to a transaction that does not exist")
            };
            let (height, index) = parse_transaction_key(place).ok_or_else(corrupt)?;
            let skeleton = self.skeleton(height)?;
            let id = skeleton.envelope(index).map(|envelope| envelope.result_id(index));
            found.extend(Some(id.ok_or_else(corrupt)?).filter(|id| id.0.starts_with(start)));
            iterator.next();
        }
        self.finish(TX_INDEX, &iterator)?;
        Ok(found)
    }

    /// Returns the position of an executed batch; `None` if it is not on the ledger.
    ///
    /// # Errors
    /// The record is corrupt or cannot be read.
    pub fn batch(
        &self,
        sender: &Member,
        incarnation: u64,
        sequence: u64,
    ) -> Result<Option<BatchPosition>, StoreError> {
        let key = batch_key(sender, incarnation, sequence);
        let name = || format!("{sender} incarnation {incarnation} sequence {sequence}");
        self.read_checksummed(BATCHES, &key, name, |content| {
            borsh::from_slice(content).map_err(|error| error.to_string())
        })
    }
}
