//! An index of each transaction's sender and id, which are needed to read a log entry.
//!
//! The block's [`Skeleton`] has this information too. But reading a skeleton of 1,000 envelopes takes 3 ms,
//! and contracts are not charged fuel for that time. So a large skeleton gets an index of small pages. The
//! pages are optional: where a page is missing or unreadable, the skeleton is read instead.

use crate::disk::checksum::{verify_checksum, with_checksum};
use crate::disk::columns::{BLOCKS, transaction_key};
use crate::disk::database::Database;
use crate::disk::error::StoreError;
use crate::read::view::View;
use crate::records::skeleton::{Skeleton, sender, transaction_id};
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::{Block, Canonical, Provenance, SignedHeader};
use rocksdb::WriteBatch;
use std::sync::Arc;

/// A block gets an index of senders if its [`Skeleton`] has more bytes than this, which is about 20
/// envelopes.
pub(crate) const LARGE_SKELETON: usize = 8 << 10;
/// Most envelopes in one [`OriginPage`].
const PAGE_ENVELOPES: usize = 16;

/// A page of the index of senders: the headers of consecutive executed envelopes of one block.
#[derive(BorshSerialize, BorshDeserialize)]
pub(crate) struct OriginPage {
    height: u64,
    block_time_nano: i64,
    origins: Vec<Origin>,
}

impl Canonical for OriginPage {
    const WHAT: &'static str = "page of origins";
}

/// An executed envelope.
#[derive(BorshSerialize, BorshDeserialize)]
struct Origin {
    statement: SignedHeader,
    /// Index in the block of the envelope's first transaction.
    first: u32,
    transactions: u32,
}

impl OriginPage {
    fn provenance(&self, height: u64, index: u32) -> Option<Provenance> {
        let holds = |origin: &&Origin| index >= origin.first && index - origin.first < origin.transactions;
        let origin = self
            .origins
            .iter()
            .find(holds)
            .filter(|_| height == self.height)?;
        Some(Provenance {
            transaction: transaction_id(&origin.statement, index - origin.first),
            sender: Arc::new(sender(&origin.statement).clone()),
            height,
            index,
            block_time_nano: self.block_time_nano,
        })
    }
}

/// Builds a skeleton's index pages, as keys and checksummed records in key order.
pub(crate) fn pages(skeleton: &Skeleton) -> Vec<([u8; 12], Vec<u8>)> {
    let envelopes = skeleton.envelopes.iter();
    let executed: Vec<_> = envelopes
        .filter(|envelope| !envelope.refused && envelope.results > 0)
        .collect();
    let pages = executed.chunks(PAGE_ENVELOPES).map(|envelopes| {
        let origins = envelopes.iter().map(|envelope| Origin {
            statement: envelope.statement.clone(),
            first: envelope.first,
            transactions: envelope.results,
        });
        let page = OriginPage {
            height: skeleton.proposal.height,
            block_time_nano: skeleton.proposal.time_nano,
            origins: origins.collect(),
        };
        let key = transaction_key(page.height, envelopes[0].first);
        (key, with_checksum(BLOCKS, &key, &page.encode()))
    });
    pages.collect()
}

/// Returns the key range of a block's index pages. The range lies between the key of this block's skeleton
/// and the key of the next block's skeleton.
fn key_range(height: u64) -> ([u8; 12], [u8; 8]) {
    (transaction_key(height, 0), (height + 1).to_be_bytes())
}

/// Removes a block's index pages, before a repair writes them again.
pub(crate) fn remove(database: &Database, batch: &mut WriteBatch, height: u64) -> Result<(), StoreError> {
    let (start, end) = key_range(height);
    batch.delete_range_cf(database.column(BLOCKS)?, &start[..], &end[..]);
    Ok(())
}

impl View {
    /// Returns the id, sender and block time of a transaction in a stored block. `None` if no executed
    /// transaction has this index. `page` caches the last index page for the next call.
    pub(crate) fn provenance(
        &self,
        height: u64,
        index: u32,
        page: &mut Option<OriginPage>,
    ) -> Result<Option<Provenance>, StoreError> {
        let look_up = |page: &Option<OriginPage>| page.as_ref()?.provenance(height, index);
        let mut found = look_up(page);
        if found.is_none() && !self.has_cached_skeleton(height) {
            *page = self.origin_page(height, index)?;
            found = look_up(page);
        }
        match found {
            Some(provenance) => Ok(Some(provenance)),
            None => Ok(self.skeleton(height)?.provenance(index)),
        }
    }

    /// Returns the last index page that starts at or before `index`. An unreadable page counts as missing
    /// here, and is left for the peer's background check to report.
    fn origin_page(&self, height: u64, index: u32) -> Result<Option<OriginPage>, StoreError> {
        let (start, end) = key_range(height);
        let mut iterator = self.unpositioned(BLOCKS, &start, &end)?;
        iterator.seek_for_prev(transaction_key(height, index));
        self.finish(BLOCKS, &iterator)?;
        let content = iterator
            .item()
            .and_then(|(key, record)| verify_checksum(BLOCKS, key, record));
        Ok(content.and_then(|content| OriginPage::decode(content).ok()))
    }

    /// Keys of the stored pages that do not match their block.
    pub(crate) fn wrong_origin_pages(&self, block: &Block) -> Result<Vec<Vec<u8>>, StoreError> {
        let height = block.header.height;
        let (start, end) = key_range(height);
        let expected = pages(&Skeleton::of(block).map_err(|why| StoreError::BadBlock { height, why })?);
        let mut keys = Vec::new();
        let mut iterator = self.iterate(BLOCKS, &start, &end)?;
        while let Some((key, record)) = iterator.item() {
            let found = expected.binary_search_by_key(&key, |(key, _)| key.as_slice());
            if !found.is_ok_and(|number| expected[number].1 == record) {
                keys.push(key.to_vec());
            }
            iterator.next();
        }
        self.finish(BLOCKS, &iterator)?;
        Ok(keys)
    }
}
