//! Executes a contract's calls as a peer does, for tests of contracts.
//!
//! A [`TestLedger`] signs each [`TestCall`] into an envelope and a block proposal. The peers' own code then
//! checks, executes and stores the block, under the default limits. Only Raft and endorsement are left out.
//! Times and transaction ids are the same in every run.
//!
//! ```
//! use e2l_chaincode_tester::{Contract, TestCall, TestError, TestLedger, on_deep_stack};
//! use e2l_ledger::{Member, ValidationCode};
//! use std::time::Duration;
//!
//! let contract = Contract {
//!     name: "eventdb".into(),
//!     version: "1.0.0".into(),
//!     component: std::fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../chaincode/eventdb.wasm"))?,
//! };
//! let call = TestCall {
//!     caller: Member {
//!         actor: "provider".into(),
//!         role: e2l_ledger::Role::Collector,
//!         name: "collector-1".into(),
//!     },
//!     function: "createEvent".into(),
//!     argument: b"not an event".to_vec(),
//! };
//! let outcomes = on_deep_stack(|| -> Result<_, TestError> {
//!     let mut ledger = TestLedger::new(contract, &Default::default())?;
//!     ledger.invoke(&[call], Duration::from_secs(1))
//! })??;
//! assert_ne!(outcomes[0].code, ValidationCode::Valid);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]

mod call;
mod error;
mod ledger;
mod members;
mod orderer;
mod stack;

pub use call::{TestCall, TestOutcome};
pub use error::TestError;
pub use ledger::{Contract, TestLedger};
pub use stack::on_deep_stack;
