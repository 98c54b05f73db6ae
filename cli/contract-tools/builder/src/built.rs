//! The result of a build.

use crate::toolchain::Toolchain;
use e2l_ledger::Digest;

/// The result of a build: a contract's component.
#[derive(Debug, Clone)]
pub struct Built {
    /// The component's WebAssembly bytes.
    pub component: Vec<u8>,
    /// The digest that identifies the component on the ledger.
    pub digest: Digest,
    /// The toolchain that built the component.
    pub toolchain: Toolchain,
}
