//! Decoders of programs, without the programs: their modules, as they are. Linking the programs would build TLS and gRPC
//! here, to fuzz a few hundred lines.
#![allow(dead_code)]

#[path = "../../../collector/src/source/engine_event.rs"]
pub mod engine_event;
#[path = "../../../collector/src/spool/frame.rs"]
pub mod frame;
#[path = "../../../collector/src/gap.rs"]
pub mod gap;
#[path = "../../../collector/src/labels.rs"]
pub mod labels;
#[path = "../../../collector/src/recent.rs"]
pub mod recent;
#[path = "../../../collector/src/spool/record.rs"]
pub mod record;
#[path = "../../../chaincode/collector/src/rules.rs"]
pub mod rules;
#[path = "../../../collector/src/statement.rs"]
pub mod statement;
