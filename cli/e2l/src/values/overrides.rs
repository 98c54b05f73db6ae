//! The values of `--allow`. Each overrides a safety check that guards against a mistake which cannot be
//! undone.

/// A value of `--allow`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Override {
    /// Accept a statement that a witness contradicts
    Contradicted,
    /// Accept a statement with containers that no Swarm manager confirms as tasks
    Unconfirmed,
    /// Issue or accept a statement that counts events which you have asked to exclude
    Unexcluded,
    /// Make the quorum depend on peers that do not answer. If they are gone for good, the ledger stops for ever
    AbsentPeers,
    /// Move a peer without trying the address. A wrong one stops a ledger that needs this peer
    UncheckedAddress,
    /// Approve a proposal although a thief keeps rejecting in your actor's name. Let all other actors approve first
    OwnRejections,
    /// Stop recording labels. Tariffs that select by them then bill nothing
    DroppedLabels,
    /// Deploy an `eventdb` or `collector` without trying it with ordinary events
    UntriedContract,
    /// Prepare a contract's version again, which deletes all keys under `VERSION/`
    ReusedVersion,
}
