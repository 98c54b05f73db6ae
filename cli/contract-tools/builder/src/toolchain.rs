//! Identifies the tools that built a contract.

use serde::{Deserialize, Serialize};

/// The versions of the compiler and the component encoder. Both affect a component's bytes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Toolchain {
    /// The compiler's version and commit, as `rustc --version` prints them.
    pub rustc: String,
    /// The compiler's host triple, such as `x86_64-unknown-linux-gnu`.
    pub host: String,
    /// The release of event2ledger that encoded the component.
    pub release: String,
}

impl Toolchain {
    /// Reads the output of `rustc -vV`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let rustc = text.lines().next().filter(|line| line.starts_with("rustc "))?;
        let host = text.lines().find_map(|line| line.strip_prefix("host: "))?;
        Some(Self {
            rustc: rustc.to_owned(),
            host: host.to_owned(),
            release: env!("CARGO_PKG_VERSION").to_owned(),
        })
    }
}
