//! The errors of a build.

use std::io;
use std::path::PathBuf;

/// Why a contract could not be built.
#[derive(Debug, thiserror::Error)]
pub enum BuildError {
    /// The directory holds no crate.
    #[error("{0} holds no Cargo.toml: give the directory of a contract's crate")]
    NoCrate(PathBuf),
    /// A file or directory is not accessible.
    #[error("{path}: {source}")]
    File {
        /// The file or directory.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// A source file's name is not UTF-8.
    #[error("{0} is not named in UTF-8: rename it, or move it out of the crate")]
    Name(PathBuf),
    /// The source is larger than 64 MiB.
    #[error(
        "with {0} the source has more than 64 MiB: move other files out of the crate, or into its `target`"
    )]
    TooLarge(PathBuf),
    /// Cargo cannot be started.
    #[error("cannot run cargo: {0}; install Rust with rustup")]
    NoCargo(io::Error),
    /// `rustc -vV` printed no version. Holds its standard error.
    #[error("rustc does not report its version: {0}; run `rustup show` in the contract's directory")]
    NoCompiler(String),
    /// The standard library for WebAssembly is not installed.
    #[error(
        "the target wasm32-unknown-unknown is not installed for the toolchain that builds contracts: run `rustup toolchain install` \
         in this release's repository, or `rustup target add wasm32-unknown-unknown --toolchain VERSION`"
    )]
    NoTarget,
    /// The source does not compile. Holds cargo's standard error.
    #[error("the contract does not compile:\n{}", tail(.0))]
    Compile(String),
    /// The caller cancelled the build.
    #[error("the build was stopped")]
    Stopped,
    /// The build produced no `.wasm` file.
    #[error("the build gave no WebAssembly module: Cargo.toml needs `[lib] crate-type = [\"cdylib\"]`")]
    NoModule,
    /// The module cannot be encoded as a component of the contract interface.
    #[error("the module is not a contract of the package event2ledger:ledger: {0}")]
    NotAContract(String),
}

/// Most lines of compiler output in an error message.
const SHOWN_LINES: usize = 60;

/// Returns the last [`SHOWN_LINES`] lines of a text.
fn tail(text: &str) -> String {
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(SHOWN_LINES)..].join("\n")
}
