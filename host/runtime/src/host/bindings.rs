//! Bindings generated from `wit/`.

#![allow(
    missing_docs,
    clippy::all,
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic
)]

wasmtime::component::bindgen!({
    path: "../../wit",
    world: "contract",
    imports: { default: trappable },
});

/// Bindings for the world with `migrate`. It shares the imports and types of `contract`.
pub mod migrating {
    wasmtime::component::bindgen!({
        path: "../../wit",
        world: "migrating-contract",
        with: { "event2ledger:ledger": crate::host::bindings::event2ledger::ledger },
    });
}

/// Bindings for the world with `prepare`. It shares the imports and types of `contract`.
pub mod preparing {
    wasmtime::component::bindgen!({
        path: "../../wit",
        world: "preparing-contract",
        with: { "event2ledger:ledger": crate::host::bindings::event2ledger::ledger },
    });
}
