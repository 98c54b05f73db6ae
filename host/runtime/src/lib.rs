//! The contracts' sandbox. This is the only crate that uses wasmtime.
//!
//! ```text
//! component ──► check_contract ──► Runtime::admit ──► Admitted ──► Session ──► Outcome
//!               static limits      compilation                        │
//!                                                                 HostState
//! ```
//!
//! A [`Session`] runs one contract's calls, preparation and migration. Each call has its own fuel and
//! [`CallLimits`], and reaches the ledger only through a [`HostState`]. Its [`Outcome`] is the same on every
//! peer with the same [`engine_profile`]. A [`RuntimeError`] is this machine's failure instead.
//!
//! The modules `admission` and `host` are independent, and `engine` uses both. All three build on `limits.rs`
//! and `profile.rs`.
//!
//! ```
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! use e2l_runtime::{Runtime, StaticLimits, check_contract};
//!
//! let component = std::fs::read("../../chaincode/eventdb.wasm")?;
//! check_contract(&component, &StaticLimits::default())?;
//! let contract = Runtime::new()?.admit(&component, &StaticLimits::default())?;
//! let functions = contract.describe()?.functions;
//! assert!(functions.iter().any(|function| function.name == "createEvent"));
//! # Ok(())
//! # }
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]

// For its features only: see Cargo.toml.
use regex_syntax as _;

mod admission;
mod engine;
mod error;
mod host;
mod limits;
mod profile;

pub use admission::anatomy::{Anatomy, Bounds};
pub use admission::error::AdmissionError;
pub use admission::{check as check_component, check_contract};
pub use engine::admitted::Admitted;
pub use engine::cached::CachedRuntime;
pub use engine::description::{ArgumentEncoding, Description, FunctionDescription, FunctionKind};
pub use engine::runtime::Runtime;
pub use engine::session::Session;
pub use engine::trial::{Trial, serve_trials};
pub use error::RuntimeError;
pub use host::outcome::{Failure, Outcome, RejectionKind};
pub use host::state::{CallContext, HostError, HostState, LogRecord, NoState, Pairs};
pub use limits::{CallLimits, StaticLimits};
pub use profile::{EngineDescription, REQUIRED_STACK_BYTES, engine_profile};
