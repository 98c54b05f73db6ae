//! Decides how each event is recorded.

use super::component::{Component, NoAnswer};
use super::rules::redact_action;
use e2l_ledger::Digest;
use e2l_ledger::event::labels::RESERVED;
use e2l_ledger::event::{Event, EventKind};
use e2l_record::{apply, argument};

/// Attribute that says why the component gave no result for an event.
const FAILED: &str = "event2ledger.component";

/// The outcome of applying the recording rules to an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Recorded {
    /// The event is recorded, possibly with changes.
    Taken,
    /// The event is not recorded.
    LeftOut,
    /// The component failed. The event is recorded without its labels and command line.
    Bare {
        /// What went wrong, for the log.
        why: String,
    },
}

/// Applies the collector component, or the built-in rules, to events.
#[derive(Default)]
pub struct Recorder {
    component: Option<Component>,
}

impl Recorder {
    /// Uses this component, or the built-in rules for `None`.
    pub fn new(component: Option<Component>) -> Self {
        Self { component }
    }

    /// Digest of the component; `None` for the rules that are built in.
    pub fn component(&self) -> Option<Digest> {
        self.component.as_ref().map(Component::digest)
    }

    /// Resets the component's memory, so that earlier events cannot influence the results for the following
    /// ones.
    pub fn begin_round(&mut self) {
        if let Some(component) = &mut self.component {
            component.begin_anew();
        }
    }

    /// Rewrites an event from the source to the form that is recorded. The collector's own reports, such as
    /// gaps and inventories, pass unchanged.
    pub fn record(&mut self, event: &mut Event) -> Recorded {
        if event.kind == EventKind::Collector {
            return Recorded::Taken;
        }
        let Some(component) = &mut self.component else {
            event.action = redact_action(&event.action);
            return Recorded::Taken;
        };
        match ask(component, event) {
            Ok(true) => Recorded::Taken,
            Ok(false) => Recorded::LeftOut,
            Err(NoAnswer { kind, detail }) => {
                strip(event);
                event
                    .attributes
                    .insert(FAILED.to_owned(), format!("failed: {kind}"));
                Recorded::Bare {
                    why: format!("{kind}: {detail}"),
                }
            }
        }
    }
}

fn ask(component: &mut Component, event: &mut Event) -> Result<bool, NoAnswer> {
    let answer = component.ask(&argument(event))?;
    apply(&answer, event).map_err(|detail| NoAnswer {
        kind: "bad answer",
        detail,
    })
}

/// Removes an event's command line, and all attributes except the collector's own. No recording rule has
/// approved that data, and nothing can be erased from the ledger.
pub fn strip(event: &mut Event) {
    event.action = redact_action(&event.action);
    event.attributes.retain(|name, _| name.starts_with(RESERVED));
}
