//! Names of attributes that are a collector's own: no label can set them.

/// What an event's attributes claim and inspection denies.
pub const CONFLICT: &str = "event2ledger.conflict";

/// How many of the container's labels the event lacks.
pub const LABELS_LEFT_OUT: &str = "event2ledger.labels_left_out";

/// The height from which the list of labels is in force by which the event describes its container. It is omitted for the list of the
/// genesis, and on events of containers that are described already.
pub const LABELS_FROM: &str = "event2ledger.labels_from";

/// Present if the image's labels could not be read, so that the event may have some of them.
pub const IMAGE_LABELS: &str = "event2ledger.image_labels";

/// How many health probes of the container were only counted since its previous event.
pub const PROBES: &str = "event2ledger.probes";

/// What the kernel did for lack of memory, where that did not end the container.
pub const OOM: &str = "event2ledger.oom";

/// With which validation code the ledger did not execute the event before.
pub const REFUSED: &str = "event2ledger.refused";

/// Where the ledger first refused the event, as `HEIGHT:INDEX` of that transaction. Readers count the event at that place.
pub const REFUSED_AT: &str = "event2ledger.refused_at";

/// Marks an event of a throttled container. The value is the number of its events that were skipped just before this one.
pub const THROTTLED: &str = "event2ledger.throttled";

/// How often Kubernetes had restarted the container before this run.
pub const RESTART_COUNT: &str = "event2ledger.restart_count";

/// Present if the Kubernetes API server has not told the container's pod. The value says what the event lacks.
pub const MISSING: &str = "event2ledger.missing";
