//! Names of the event attributes that collectors add. No label can set them.

/// Attribute that lists where an event's attributes contradict the container's inspection.
pub const CONFLICT: &str = "event2ledger.conflict";

/// Attribute with the number of the container's labels that the event omits.
pub const LABELS_LEFT_OUT: &str = "event2ledger.labels_left_out";

/// Attribute that identifies the list of recorded labels which the event uses, by the height from which that
/// list applies. Omitted for the genesis's list, and for containers that are described already.
pub const LABELS_FROM: &str = "event2ledger.labels_from";

/// Attribute that is present if the image's labels could not be read. The event may then include labels that
/// the container has inherited from its image.
pub const IMAGE_LABELS: &str = "event2ledger.image_labels";

/// Attribute with the number of health probes that were counted, but not recorded, since the container's
/// previous event.
pub const PROBES: &str = "event2ledger.probes";

/// Attribute that describes an out-of-memory kill which did not end the container.
pub const OOM: &str = "event2ledger.oom";

/// Attribute of a resubmitted event: the validation code with which the ledger refused the event before.
pub const REFUSED: &str = "event2ledger.refused";

/// Attribute of a resubmitted event: `HEIGHT:INDEX` of the transaction in which the ledger first refused it.
/// Readers order the event at that position.
pub const REFUSED_AT: &str = "event2ledger.refused_at";

/// Attribute that marks an event of a throttled container. The value is the number of the container's events
/// that were skipped just before this one.
pub const THROTTLED: &str = "event2ledger.throttled";

/// Attribute with the number of times that Kubernetes had restarted the container before this run.
pub const RESTART_COUNT: &str = "event2ledger.restart_count";

/// Attribute that is present if the Kubernetes API server did not provide the container's pod. The value
/// names the missing information.
pub const MISSING: &str = "event2ledger.missing";
