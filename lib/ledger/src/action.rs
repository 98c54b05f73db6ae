//! The actions of events that rules depend on.

use e2l_event::labels::RELABEL_ACTION;
use e2l_event::report::{EngineReport, Gap, Inventory};

/// What an event reports. An event stores its action as text, because container engines have many more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// A container or a service was created.
    Create,
    /// A container's process started.
    Start,
    /// A container's process ended.
    Die,
    /// The collector read the exact times of a run whose end it had already recorded.
    Inspect,
    /// A container was removed.
    Destroy,
    /// A container was paused.
    Pause,
    /// A paused container continued.
    Unpause,
    /// A container's limits or a service changed.
    Update,
    /// A container got another name.
    Rename,
    /// A container was sent a signal.
    Kill,
    /// A container was stopped on request.
    Stop,
    /// A service was removed.
    Remove,
    /// The collector recorded a container's labels again.
    Relabel,
    /// A container still ran at the end of a replayed recording.
    Running,
    /// A [`Gap`].
    Gap,
    /// An [`Inventory`].
    Inventory,
    /// An [`EngineReport`].
    Engine,
    /// A clock jumped, or differs from another clock.
    Clock,
    /// Any other action, including those for which [`is_probe`](e2l_event::is_probe) holds.
    Other,
}

impl Action {
    /// The text of [`Action::Running`].
    pub const RUNNING: &str = "running";
    /// The text of [`Action::Clock`].
    pub const CLOCK: &str = "clock";

    /// Parses an event's `action`. The event's kind is not considered.
    #[inline]
    pub fn of(text: &str) -> Self {
        match text {
            "create" => Self::Create,
            "start" => Self::Start,
            "die" => Self::Die,
            "inspect" => Self::Inspect,
            "destroy" => Self::Destroy,
            "pause" => Self::Pause,
            "unpause" => Self::Unpause,
            "update" => Self::Update,
            "rename" => Self::Rename,
            "kill" => Self::Kill,
            "stop" => Self::Stop,
            "remove" => Self::Remove,
            RELABEL_ACTION => Self::Relabel,
            Self::RUNNING => Self::Running,
            Gap::ACTION => Self::Gap,
            Inventory::ACTION => Self::Inventory,
            EngineReport::ACTION => Self::Engine,
            Self::CLOCK => Self::Clock,
            _ => Self::Other,
        }
    }
}
