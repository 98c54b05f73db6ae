//! Files that commands write and read: proofs, checkpoints, the cache and CSV.

pub(crate) mod checkpoint;
pub(crate) mod csv;
pub(crate) mod known_networks;
pub(crate) mod proof_output;
pub(crate) mod replace;
pub(crate) mod shelf;
pub(crate) mod user_dir;
