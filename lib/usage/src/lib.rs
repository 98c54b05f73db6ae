//! Runs and usage, computed from proven events with integers only. Every actor gets the same result.
//!
//! ```text
//! Question ─► Gatherer ─┬─► Container ─┬─► Life ─► Integrator ─► Usage
//!             reads     │   its events │   its runs              totals of a period
//!             logs      └─► Watch ─────┘
//!                           its collector's reports
//! ```
//!
//! A *recording* is one collector's events of one container. Where usage is uncertain, a quantity is a
//! [`Range`], and an [`Uncertainty`] gives the reason. [`Lookup`] resolves names and id prefixes, and
//! [`SwarmCheck`] checks whether containers are the Swarm tasks that their labels claim.
//!
//! Usage is run time, and the amount of each [`Meter`] multiplied by run time. A [`SeriesHistory`] has the readings of what no
//! container engine reports.
//!
//! Each module uses only those before it: `collector`, `meters`, `runs`, `metering`, `readings`, `recording`,
//! `days`, `gather`, `swarm`.
//!
//! Nothing here uses a clock, a disk or a network, so the same code runs in `e2l` and in a browser. All times
//! are nanoseconds since the Unix epoch, in UTC.
//!
//! ```
//! use e2l_ledger::event::{Event, EventKind, Facts, Observation};
//! use e2l_usage::{Interval, Life, Watch};
//!
//! const SECOND: i64 = 1_000_000_000;
//! let die = Event {
//!     kind: EventKind::Container,
//!     action: "die".to_owned(),
//!     actor_id: "ab".repeat(32),
//!     attributes: Default::default(),
//!     scope: "local".to_owned(),
//!     time: 70,
//!     time_nano: 70 * SECOND,
//!     received_nano: 70 * SECOND,
//!     sequence: 1,
//!     observation: Observation::Observed,
//!     facts: Some(Facts {
//!         started_nano: Some(10 * SECOND),
//!         finished_nano: Some(70 * SECOND),
//!         ..Facts::default()
//!     }),
//! };
//! let watch = Watch::default();
//! let life = Life::of(&die.actor_id, [&die], &watch);
//!
//! // The run lasted from second 10 to second 70, so 50 seconds lie within the first minute.
//! let run_time = life.measure(Interval::new(0, 60 * SECOND), &watch).run;
//! assert_eq!((run_time.least, run_time.most), (50_000_000_000, 50_000_000_000));
//! ```

mod collector;
mod days;
mod gather;
mod image_name;
mod interval;
mod metering;
mod meters;
mod newest_gaps;
mod readings;
mod recording;
mod rows;
mod runs;
mod swarm;
mod text;

pub use collector::gaps::HostGap;
pub use collector::host::Host;
pub use collector::recorder::Recorder;
pub use collector::watch::Watch;
pub use gather::gatherer::{
    EVENTS_CONTRACT, ForeignTimes, Gathered, Gatherer, Question, Route, SharedHistories,
};
pub use gather::lookup::{Lookup, Match, Meaning};
pub use gather::running::{Running, RunningNow};
pub use gather::search::{Object, Objects};
pub use image_name::is_image;
pub use interval::{DAY, Interval, merged, time_of};
pub use metering::integrator::{Integrator, Reading};
pub use metering::measure::Measured;
pub use metering::usage::{Line, Usage};
pub use metering::used::{Range, Used};
pub use meters::{GPU, Meter, MeterDefinition, PerMeter};
pub use newest_gaps::{GAPS_OF_ACTOR, NewestGaps};
pub use readings::{RecordedReading, SeriesHistory};
pub use recording::combine::{compared_life, continued_life};
pub use recording::container::{Container, EventRef, Identity, SHORT_ID};
pub use recording::exclusions::Excluded;
pub use recording::key::{Filter, Key, label_days};
pub use rows::{
    CONTAINER_FIELDS, COUNT_FIELDS, container_fields, line_object, measured_fields, measured_fields_of,
    meter_objects, paused, quantity_fields, run_fields, run_object, run_row,
};
pub use runs::life::{ClockStep, End, HostCap, Life, OtherLimits, Run, Uncertainty, Unknown};
pub use runs::life_events::{LifeEvents, REPORT_DELAY};
pub use runs::share::Share;
pub use swarm::{Histories, SwarmCheck, SwarmLog};
pub use text::{brief_gap, decimal};
