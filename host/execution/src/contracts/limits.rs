//! Derives the limits of each kind of contract call from the network's limits.

use e2l_ledger::Limits;
use e2l_ledger::governance::Written;
use e2l_runtime::CallLimits;

/// Fuel of a query, as a multiple of a transaction's. It can be higher because only one peer runs a query.
const QUERY_FUEL: u64 = 20;

/// Most bytes that a query may return.
const QUERY_OUTPUT_BYTES: usize = 4 << 20;

/// Write limits of one preparation step, in number and bytes, as a multiple of a transaction's.
const PREPARATION_WRITES: u32 = 4;

/// The limits of a transaction's call.
pub(crate) fn call_limits(limits: &Limits) -> CallLimits {
    CallLimits::of_transaction(limits.fuel_per_call)
}

/// The limits of a migration. A block's writes stay in memory until it is stored, so its `earlier` migrations
/// count too.
pub(crate) fn migration_limits(limits: &Limits, earlier: Written) -> CallLimits {
    CallLimits {
        fuel: limits.migration_fuel(),
        writes: u32::try_from(limits.migration_writes.saturating_sub(earlier.writes)).unwrap_or(u32::MAX),
        write_bytes: size(limits.migration_write_bytes().saturating_sub(earlier.bytes)),
        ..call_limits(limits)
    }
}

/// The limits of one preparation step, which runs at the end of a block and may write as much as a few
/// transactions.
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
