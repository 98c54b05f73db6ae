//! Verified histories and proofs.

mod checkpoints;
mod subjects;
mod verified_reads;
