//! Derives the limits of each kind of contract call from the network's limits.

use e2l_ledger::Limits;
use e2l_ledger::governance::Written;
use e2l_runtime::CallLimits;

/// Fuel of a query, as a multiple of a transaction's fuel. A query may use more because only one peer runs
/// it.
const QUERY_FUEL: u64 = 20;

/// Most bytes that a query may return.
const QUERY_OUTPUT_BYTES: usize = 4 << 20;

/// A call of a contract's `prepare` may write this many times as much as a transaction, in number and in
/// bytes.
const PREPARATION_WRITES: u32 = 4;

/// The limits of a transaction's call.
pub(crate) fn call_limits(limits: &Limits) -> CallLimits {
    CallLimits::of_transaction(limits.fuel_per_call)
}

/// The limits of a migration. `earlier` is what the block's earlier migrations have written. It counts
/// against the limits, because all of a block's writes stay in memory until the block is stored.
pub(crate) fn migration_limits(limits: &Limits, earlier: Written) -> CallLimits {
    CallLimits {
        fuel: limits.migration_fuel(),
        writes: u32::try_from(limits.migration_writes.saturating_sub(earlier.writes)).unwrap_or(u32::MAX),
        write_bytes: size(limits.migration_write_bytes().saturating_sub(earlier.bytes)),
        ..call_limits(limits)
    }
}

/// The limits of one call of a contract's `prepare`. The call runs at the end of a block, and may write as
/// much as a few transactions.
pub(crate) fn preparation_limits(limits: &Limits) -> CallLimits {
    let call = call_limits(limits);
    CallLimits {
        fuel: limits.preparation_fuel(),
        writes: call.writes.saturating_mul(PREPARATION_WRITES),
        write_bytes: call.write_bytes.saturating_mul(PREPARATION_WRITES as usize),
        ..call
    }
}

/// The limits of a query.
pub(crate) fn query_limits(limits: &Limits) -> CallLimits {
    CallLimits {
        fuel: limits.fuel_per_call.saturating_mul(QUERY_FUEL),
        output_bytes: QUERY_OUTPUT_BYTES,
        writes: 0,
        write_bytes: 0,
        ..call_limits(limits)
    }
}

fn size(limit: u64) -> usize {
    usize::try_from(limit).unwrap_or(usize::MAX)
}
