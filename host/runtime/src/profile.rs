//! The engine profile: every setting of the execution engine that can change a result, and their digest.

use crate::limits::CallLimits;
use wasmparser::WasmFeatures;
use wasmtime::{Config, OperatorCost, OptLevel, Strategy};

/// Version of wasmtime, as pinned in the workspace.
const ENGINE: &str = "wasmtime 52.0.1";

/// Native stack that compiled code may use, in bytes. It is fixed, because the depth at which a recursion
/// overflows affects a transaction's result. That depth also depends on the processor architecture, so the
/// engine profile includes the architecture.
///
/// Keep the stack small. The engine does not check fuel when a function returns, so every function on the
/// stack can run to its end unchecked.
const MAX_WASM_STACK: usize = 512 << 10;

/// Stack that a thread needs to run contracts, bytes: what compiled code may use, and room for the host.
pub const REQUIRED_STACK_BYTES: usize = MAX_WASM_STACK + (8 << 20);

/// Version of the rules for admitting components and executing blocks. Raise it with every change that can
/// alter a result or the state.
const ADMISSION: u32 = 1;

/// Fuel per byte that a host call copies. Copying and hashing a byte costs about as much as one instruction.
pub(crate) const FUEL_PER_BYTE: u64 = 1;
/// Fuel per host call, which costs as much as some hundred instructions.
pub(crate) const FUEL_PER_HOST_CALL: u64 = 500;

/// Fuel per `scan`, for the database's iterator.
pub(crate) const FUEL_PER_SCAN: u64 = 15_000;
/// Extra fuel when a call must be repeated in a fresh instance. Creating an instance takes about 80
/// microseconds.
pub(crate) const FUEL_PER_REPETITION: u64 = 500_000;

/// Memory that an instance gets for free, in bytes. Each further byte costs [`FUEL_PER_BYTE`] once, because
/// the system has to map and clear it. Contracts written in Rust start with about 1 MiB.
pub(crate) const FREE_MEMORY_BYTES: usize = 2 << 20;

/// The compilation target: the baseline processor of the architecture. Stack frame sizes, and so the depth at
/// which recursion overflows, must not depend on this machine's processor features.
///
/// `None` on other platforms, where all peers must have the same processor.
const TARGET: Option<&str> = if cfg!(all(
    target_os = "linux",
    target_env = "gnu",
    target_arch = "x86_64"
)) {
    Some("x86_64-unknown-linux-gnu")
} else if cfg!(all(
    target_os = "linux",
    target_env = "gnu",
    target_arch = "aarch64"
)) {
    Some("aarch64-unknown-linux-gnu")
} else {
    None
};

/// The engine profile. The actors agree on it, and it is part of the network's configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EngineDescription {
    /// Name and version of the engine.
    pub engine: String,
    /// Processor architecture.
    pub architecture: String,
    /// Digest of every setting that can change a result.
    pub configuration_digest: [u8; 32],
}

/// Describes the settings of [`config`], as input to the engine profile's digest. Whoever changes `config`
/// must change this text too.
fn settings() -> String {
    let CallLimits {
        memory_bytes,
        output_bytes,
        writes,
        write_bytes,
        ..
    } = CallLimits::of_transaction(0);
    format!(
        "strategy=cranelift;nan_canonicalization;relaxed_simd=deterministic;fuel;max_wasm_stack={MAX_WASM_STACK};\
         fuel_per_byte={FUEL_PER_BYTE};fuel_per_host_call={FUEL_PER_HOST_CALL};fuel_per_scan={FUEL_PER_SCAN};\
         fuel_per_repetition={FUEL_PER_REPETITION};free_memory_bytes={FREE_MEMORY_BYTES};simd;bulk_memory;reference_types;\
         multi_value;no threads,tail_call,memory64,multi_memory,function_references,gc,exceptions,wide_arithmetic,\
         stack_switching,component_async;memory_init_cow;admission={ADMISSION};\
         memory_bytes={memory_bytes};output_bytes={output_bytes};writes={writes};write_bytes={write_bytes};target={}",
        TARGET.unwrap_or("of the machine")
    )
}

/// Returns the engine profile of this binary.
pub fn engine_profile() -> EngineDescription {
    let hasher = blake3::Hasher::new_derive_key("event2ledger v1 engine configuration");
    let digest = hasher.clone().update(settings().as_bytes()).finalize();
    EngineDescription {
        engine: ENGINE.to_owned(),
        architecture: std::env::consts::ARCH.to_owned(),
        configuration_digest: *digest.as_bytes(),
    }
}

/// Builds wasmtime's configuration.
pub(crate) fn config() -> Result<Config, wasmtime::Error> {
    let mut config = Config::new();
    if let Some(target) = TARGET {
        config.target(target)?;
    }
    // The host charges for memory itself.
    let mut cost = OperatorCost::new();
    cost.variable.memory_grow_per_page = 0;
    config
        .strategy(Strategy::Cranelift)
        .cranelift_opt_level(OptLevel::Speed)
        .cranelift_nan_canonicalization(true)
        .consume_fuel(true)
        .operator_cost(cost)
        .max_wasm_stack(MAX_WASM_STACK)
        // Async stacks are never used, but wasmtime requires this size to be at least `max_wasm_stack`.
        .async_stack_size(REQUIRED_STACK_BYTES)
        // Backtraces would carry native addresses into error texts.
        .wasm_backtrace_max_frames(None)
        .wasm_component_model(true)
        .wasm_simd(true)
        .wasm_relaxed_simd(true)
        .relaxed_simd_deterministic(true)
        .wasm_bulk_memory(true)
        .wasm_tail_call(false)
        .wasm_memory64(false)
        .wasm_multi_memory(false)
        .wasm_wide_arithmetic(false)
        .memory_init_cow(true)
        // Limit the prebuilt memory image. Otherwise two bytes of data at distant addresses could make it
        // megabytes large.
        .memory_guaranteed_dense_image_size(1 << 20)
        // Compile one function at a time, so that the compiler's memory use does not depend on the number of
        // processors.
        .parallel_compilation(false)
        // Reserve address space only for the memory that a contract may use, instead of 4 GiB for each.
        .memory_reservation(256 << 20)
        .memory_guard_size(64 << 10);
    Ok(config)
}

/// Returns the WebAssembly features of the engine profile. They are listed one by one, because wasmparser's
/// `MVP` set admits types that need a garbage collector.
pub(crate) fn features() -> WasmFeatures {
    WasmFeatures::MUTABLE_GLOBAL
        | WasmFeatures::SATURATING_FLOAT_TO_INT
        | WasmFeatures::SIGN_EXTENSION
        | WasmFeatures::REFERENCE_TYPES
        | WasmFeatures::MULTI_VALUE
        | WasmFeatures::BULK_MEMORY
        | WasmFeatures::SIMD
        | WasmFeatures::RELAXED_SIMD
        | WasmFeatures::EXTENDED_CONST
        | WasmFeatures::FLOATS
        | WasmFeatures::COMPONENT_MODEL
}
