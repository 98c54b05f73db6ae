//! Verified reading. A peer's answers count only as far as they are proven from the genesis, and what is computed from them every actor
//! computes alike.
//!
//! - [`Source`]: who sends answers. The gRPC client is one, the proofs in an export are another.
//! - [`Verifier`]: reads from a source and believes nothing.
//! - [`Answers`]: what a source has sent, kept so that others can check it with no peer.
//! - [`EventRecord`]: an event of the ledger as every output shows it.
//! - [`Gatherer`]: reads what was recorded of the containers that somebody asks for.
//! - [`Lookup`]: the containers and services that a name or the start of an id stands for.
//! - [`SwarmCheck`]: whether containers are the Swarm tasks that their labels claim.
//! - [`Life`]: when a container ran. [`Usage`]: what that comes to within a period.
//!
//! Nothing here knows a clock, a disk or a network, so the same code runs in `e2l` and in a browser. All times are nanoseconds since the Unix
//! epoch, in UTC; all quantities are integers.

mod gather;
mod image_name;
mod member_name;
mod newest_gaps;
mod read_limit;
mod record;
mod rows;
mod shortened;
mod swarm;
mod usage;
mod verify;

pub use gather::{
    Container, DAY, EVENTS_CONTRACT, EventRef, Excluded, Filter, Gathered, Gatherer, Key, Lookup, Match,
    Meaning, Object, Objects, Question, RULES, Recorder, Running, RunningNow, SHORT_ID, compared_life,
    continued_life, label_days, time_of,
};
pub use image_name::is_image;
pub use member_name::{actor_of, is_by};
pub use newest_gaps::{GAPS_OF_ACTOR, NewestGaps};
pub use read_limit::{MemoryUse, decoded_size};
pub use record::{EVENT_FIELDS, Endorsers, EventRecord, Place, lateness, nano_of, rfc3339};
pub use rows::{
    CONTAINER_FIELDS, COUNT_FIELDS, QUANTITY_FIELDS, container_fields, decimal, line_object, measured_fields,
    paused, run_fields, run_object,
};
pub use shortened::brief_gap;
pub use swarm::{Histories, SwarmCheck, SwarmLog};
pub use usage::{
    End, Host, HostCap, HostGap, Interval, Life, LifeEvents, Line, Measured, Meter, OtherLimits, Range,
    Reading, Run, Share, Unknown, Usage, Used, Watch, Why, merged,
};
pub use verify::{
    Answers, Chained, Checkpoint, Heights, Keeping, LogPages, LogRead, Page, SenderPlace, SentBlock,
    SentCode, SentHead, Shelf, Source, Unproven, Verifier, actors_of, learn_changes, learn_changes_from,
};
