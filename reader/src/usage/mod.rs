//! When containers ran, and what that comes to.

mod compare;
mod interval;
mod life;
mod life_events;
mod limits;
mod lines;
mod measure;
mod watch;

pub use compare::OtherLimits;
pub use interval::{Interval, merged};
pub use life::{End, Life, Run, Unknown, Why};
pub use life_events::LifeEvents;
pub use lines::{Line, Usage};
pub use measure::{Measured, Range, Share};
pub use watch::{Host, Watch, inventory, inventory_with_starts};
