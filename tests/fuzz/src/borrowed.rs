//! Includes the source files of the programs' decoders. Linking the programs themselves would build TLS and
//! gRPC here, to fuzz a few hundred lines.
#![allow(dead_code)]

/// The errors of the modules for packages.
pub mod error {
    pub use super::build_error::BuildError;
}

/// What the modules of packages need of those that build: how they fail.
#[path = "../../../cli/contract-tools/builder/src/error.rs"]
mod build_error;
#[path = "../../../cli/contract-tools/builder/src/built.rs"]
pub mod built;
#[path = "../../../cli/contract-tools/builder/src/package.rs"]
pub mod package;
#[path = "../../../cli/contract-tools/builder/src/source_tree.rs"]
pub mod source_tree;
#[path = "../../../cli/contract-tools/builder/src/tar.rs"]
pub mod tar;
#[path = "../../../cli/contract-tools/builder/src/toolchain.rs"]
pub mod toolchain;


#[path = "../../../collector/src/source/engine_event.rs"]
pub mod engine_event;
#[path = "../../../collector/src/spool/frame.rs"]
pub mod frame;
#[path = "../../../collector/src/events/labels.rs"]
pub mod labels;
#[path = "../../../collector/src/events/recent.rs"]
pub mod recent;
#[path = "../../../collector/src/spool/record.rs"]
pub mod record;
#[path = "../../../chaincode/collector/src/rules.rs"]
pub mod rules;
