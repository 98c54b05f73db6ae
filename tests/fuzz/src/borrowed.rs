//! Includes the source files of the programs' decoders. Linking the programs themselves would build TLS and
//! gRPC here, to fuzz a few hundred lines.
#![allow(dead_code)]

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
