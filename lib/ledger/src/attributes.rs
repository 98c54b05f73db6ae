//! Names of attributes that are a collector's own: no label can set them.

/// What an event's attributes claim and inspection denies.
pub const CONFLICT: &str = "event2ledger.conflict";

/// How many attributes are shorter than they were, or missing, because the ledger takes no more.
pub const SHORTENED: &str = "event2ledger.shortened";

/// What the kernel did for lack of memory, where that did not end the container.
pub const OOM: &str = "event2ledger.oom";

/// With which validation code the ledger did not execute the event before.
pub const REFUSED: &str = "event2ledger.refused";

/// Where the ledger first refused the event, as `HEIGHT:INDEX` of that transaction. Readers count the event at that place.
pub const REFUSED_AT: &str = "event2ledger.refused_at";

/// Marks an event of a throttled container. The value is the number of its events that were skipped just before this one.
pub const THROTTLED: &str = "event2ledger.throttled";
