//! Files that commands write and read: proofs, checkpoints, the cache and CSV.

pub(crate) mod cache_dir;
pub(crate) mod checkpoint;
pub(crate) mod csv;
pub(crate) mod proof_output;
pub(crate) mod replace;
pub(crate) mod shelf;
