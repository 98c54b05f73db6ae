//! Names of the event attributes that collectors add. No label can set them.

/// Attribute that lists where an event's attributes contradict the result of inspecting the container.
pub const CONFLICT: &str = "event2ledger.conflict";

/// Attribute with the number of the container's labels that the event omits.
pub const LABELS_LEFT_OUT: &str = "event2ledger.labels_left_out";

/// Attribute that says which version of the configuration's label list has selected the event's labels. The
/// value is the height from which that version applies. Omitted for the genesis's version, and if the
/// container's labels were recorded before.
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

/// Attribute that is present while the collector records only some of a container's events, to save quota or
/// spool space. The value is the number of the container's events that were skipped just before this one.
pub const THROTTLED: &str = "event2ledger.throttled";

/// Attribute with the number of times that Kubernetes had restarted the container before this run.
pub const RESTART_COUNT: &str = "event2ledger.restart_count";

/// Attribute that is present if the Kubernetes API server did not provide the container's pod. The value
/// names the missing information.
pub const MISSING: &str = "event2ledger.missing";
