//! One RocksDB database and its directory.
//!
//! A [`Database`](database::Database) writes atomic batches and refuses all writes after the first failure.
//! Records carry a [`checksum`], and the [`watermark`] detects lost write-ahead logs. Every failure gets a
//! [`Reason`](reason::Reason), which says whether the failure proves that the files are damaged.

pub(crate) mod checksum;
pub(crate) mod columns;
pub(crate) mod counters;
pub(crate) mod database;
pub(crate) mod directory;
pub(crate) mod error;
pub(crate) mod reason;
pub(crate) mod snapshot;
pub(crate) mod watermark;
