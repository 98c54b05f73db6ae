//! Executes one block proposal.
//!
//! [`proposal_check`] decides whether the proposal yields a block at all. [`BlockRun`](run::BlockRun) then
//! validates each envelope and runs its transactions. Last, [`activation`] puts approved governance proposals
//! in force, after their contracts' [`preparation`], [`trial`] and migration.

pub(crate) mod activation;
pub(crate) mod preparation;
pub(crate) mod proposal_check;
pub(crate) mod quota_reset;
pub(crate) mod run;
pub(crate) mod shares;
pub(crate) mod signatures;
pub(crate) mod trial;
