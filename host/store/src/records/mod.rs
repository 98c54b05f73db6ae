//! The stored forms of blocks and logs. Nothing here touches a database.
//!
//! ```text
//! block ─┬─ header
//!        ├─ skeleton      the block proposal without its calls
//!        └─ transactions  calls and results, several in a record
//! log ───┬─ runs          one block's entries, mostly references to its transactions
//!        └─ nodes         Merkle roots of subtrees
//! ```

pub(crate) mod log_node;
pub(crate) mod log_run;
pub(crate) mod skeleton;
pub(crate) mod tip;
pub(crate) mod transactions;
