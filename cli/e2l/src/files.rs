//! Files that commands write and read again: proofs, checkpoints and the cache.

pub(crate) mod cache_dir;
pub(crate) mod checkpoint;
pub(crate) mod proof_output;
pub(crate) mod replace;
pub(crate) mod shelf;
