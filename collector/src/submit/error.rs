//! Why a collector cannot go on submitting.

/// The peers accept no batch from this collector. The spool is kept.
#[derive(Debug, thiserror::Error)]
pub enum SubmitError {
    /// The ledger holds other batches under this collector's numbers.
    #[error(
        "every peer knows other batches of this collector, {refusals}. Somebody else signs \
         with this key, or the spool was rolled back: find out which, then start the collector again: it begins another \
         incarnation"
    )]
    Conflict {
        /// Each peer and its reason.
        refusals: String,
    },
    /// Most peers refuse. The collector waits for the others, or for a new certificate.
    #[error("most peers refuse this collector, {refusals}")]
    RefusedByMost {
        /// Each peer and its reason.
        refusals: String,
    },
    /// All peers refuse.
    #[error(
        "every peer refuses this collector, {refusals}; the spool is kept, correct the cause \
         and start the collector again"
    )]
    Refused {
        /// Each peer and its reason.
        refusals: String,
    },
}
