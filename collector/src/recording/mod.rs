//! Decides what is recorded of each event (docs/decisions/0016-collector-component.md).
//!
//! The [`Recorder`] calls the collector [`Component`] that the actors have approved, or applies the built-in
//! rules if there is none. The [`CodeFollower`] fetches each newly approved component, and the [`CodeStore`]
//! keeps and compiles it.

mod compiler;
mod component;
mod current;
mod executable;
mod follow;
mod recorder;
#[path = "../../../chaincode/collector/src/rules.rs"]
mod rules;
mod store;

pub use compiler::compile_into;
pub use component::Component;
pub use current::CurrentCode;
pub use e2l_record::verb;
pub use executable::executable_digest;
pub use follow::{CodeFollower, NewCode};
pub use recorder::{Recorded, Recorder, strip};
pub use rules::redact_action;
pub use store::{CodeError, CodeStore};

/// Names a component for logs and statistics: its digest, or `built in`.
pub fn code_name(component: Option<e2l_ledger::Digest>) -> String {
    component.map_or_else(|| "built in".to_owned(), |digest| digest.to_string())
}
