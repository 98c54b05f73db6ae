//! Finding and repairing damage to a peer's data, and resuming a ledger.

mod audits;
mod checked_reads;
mod damage;
mod recovery;
mod resume;
