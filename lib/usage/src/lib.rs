//! Runs and usage, computed from proven events with integers only. Every actor gets the same result.
//!
//! ```text
//! Question ─► Gatherer ─► Container ─► Life ─► Meter ─► Usage
//!             reads logs   its events   its runs         within a period
//! ```
//!
//! - [`Lookup`]: the containers and services that a name or the start of an id stands for.
//! - [`SwarmCheck`]: whether containers are the Swarm tasks that their labels claim.
//!
//! Nothing here knows a clock, a disk or a network, so the same code runs in `e2l` and in a browser. All times are nanoseconds since the Unix
//! epoch, in UTC.

mod gather;
mod image_name;
mod newest_gaps;
mod rows;
mod runs;
mod shortened;
mod swarm;

pub use gather::{
    Container, DAY, EVENTS_CONTRACT, EventRef, Excluded, Filter, Gathered, Gatherer, Key, Lookup, Match,
    Meaning, Object, Objects, Question, RULES, Recorder, Running, RunningNow, SHORT_ID, compared_life,
    continued_life, label_days, time_of,
};
pub use image_name::is_image;
pub use newest_gaps::{GAPS_OF_ACTOR, NewestGaps};
pub use rows::{
    CONTAINER_FIELDS, COUNT_FIELDS, QUANTITY_FIELDS, container_fields, decimal, line_object, measured_fields,
    paused, run_fields, run_object,
};
pub use runs::{
    End, Host, HostCap, HostGap, Interval, Life, LifeEvents, Line, Measured, Meter, OtherLimits, Range,
    Reading, Run, Share, Unknown, Usage, Used, Watch, Why, merged,
};
pub use shortened::brief_gap;
pub use swarm::{Histories, SwarmCheck, SwarmLog};
