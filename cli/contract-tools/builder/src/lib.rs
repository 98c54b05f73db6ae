//! Builds a contract's source into a WebAssembly component, reproducibly.
//!
//! The same source gives the same bytes in any directory, so an actor can rebuild a proposed contract and
//! compare digests (docs/decisions/0006-reproducible-contracts.md).
//!
//! ```text
//! scaffold ──► crate ──► SourceTree ──► build_tree ──► Built
//!                            └────────► Package ◄────────┘
//! ```
//!
//! A [`SourceTree`] holds the source in memory. A build compiles a copy of it with cargo, at a fixed path and
//! with a pinned compiler. A [`Package`] is a tar file with the component and its source.
//!
//! Without the default feature `build`, the crate only reads and writes packages. The fuzzers use it so.
//!
//! ```
//! use e2l_chaincode_builder::{SourceTree, scaffold};
//!
//! let directory = tempfile::tempdir()?;
//! scaffold("counter", directory.path())?;
//! let source = SourceTree::read(directory.path())?;
//! assert!(source.crate_files("src").any(|(name, _)| name == "lib.rs"));
//! // `build_tree(&source, None)` would now compile it.
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
#![cfg_attr(not(feature = "build"), allow(dead_code))]
#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]

#[cfg(feature = "build")]
mod build;
mod built;
#[cfg(feature = "build")]
mod cached;
#[cfg(feature = "build")]
mod cargo;
mod error;
mod package;
#[cfg(feature = "build")]
mod scaffold;
mod source_tree;
mod tar;
mod toolchain;

#[cfg(feature = "build")]
pub use build::{build, build_tree, build_watched};
pub use built::Built;
#[cfg(feature = "build")]
pub use cached::build_once;
#[cfg(feature = "build")]
pub use cargo::BuildObserver;
pub use error::BuildError;
pub use package::{Described, Manifest, Package, PackageError, PackagedFunction};
#[cfg(feature = "build")]
pub use scaffold::{ScaffoldError, scaffold};
pub use source_tree::SourceTree;
pub use toolchain::Toolchain;
