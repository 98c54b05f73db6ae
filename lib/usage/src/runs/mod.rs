//! When containers ran, and what that comes to.

mod blocks;
mod bounds;
mod capacity;
mod compare;
mod fast_clock;
mod gaps;
mod interval;
mod life;
mod life_events;
mod limits;
mod lines;
mod losses;
mod measure;
mod meter;
mod steps;
mod used;
mod watch;

pub use compare::OtherLimits;
pub use interval::{Interval, merged};
pub use life::{End, HostCap, Life, Run, Unknown, Why};
pub use life_events::LifeEvents;
pub(crate) use life_events::TOLD_WITHIN;
pub(crate) use life_events::is_sign_of_life;
pub use lines::{Line, Usage};
pub(crate) use losses::LedgerPlace;
pub use measure::{Measured, Range, Share};
pub use meter::{Meter, Reading};
pub use used::Used;
pub use watch::{Host, HostGap, Watch};
