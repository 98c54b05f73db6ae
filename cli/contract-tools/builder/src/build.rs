//! Compiles a contract's source reproducibly, and encodes the module as a component.

use crate::built::Built;
use crate::cargo::{BuildObserver, run};
use crate::error::BuildError;
use crate::package::Package;
use crate::source_tree::{SourceTree, fail};
use crate::toolchain::Toolchain;
use e2l_ledger::Domain;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use wit_component::ComponentEncoder;

/// The compilation target. It has no system interface, so a contract cannot import one.
const TARGET: &str = "wasm32-unknown-unknown";

/// The directory of every build, on every machine. It is fixed because cargo hashes the absolute paths of
/// crates outside a workspace into symbol names, which would change the component's bytes.
const BUILD_DIRECTORY: &str = "/tmp/event2ledger-chaincode-build";

/// This repository's `rust-toolchain.toml`. The compiler version affects the component's bytes.
pub(crate) const TOOLCHAIN_FILE: &str = include_str!("../../../../rust-toolchain.toml");

/// Builds the contract crate in `source` without a cache, in a copy at a fixed path.
///
/// A file lock lets one build run at a time on a machine.
///
/// # Errors
/// The source cannot be read or does not compile, or the Rust toolchain is missing.
pub fn build(source: &Path) -> Result<Built, BuildError> {
    build_tree(&SourceTree::read(source)?, None)
}

/// Builds a source tree that is already in memory.
///
/// `target` is cargo's target directory. Reusing one makes the next build fast, but the artefacts cached
/// there are not checked. With `None` everything is compiled anew.
///
/// # Errors
/// As for [`build`].
pub fn build_tree(source: &SourceTree, target: Option<&Path>) -> Result<Built, BuildError> {
    build_in(source, target, None)
}

/// Builds like [`build_tree`], but streams cargo's output to the caller and can be cancelled.
///
/// # Errors
/// As for [`build`]; [`BuildError::Stopped`] after a cancellation.
pub fn build_watched(
    source: &SourceTree,
    target: Option<&Path>,
    observer: &mut BuildObserver<'_>,
) -> Result<Built, BuildError> {
    build_in(source, target, Some(observer))
}

impl Package {
    /// Builds the package's source again, without a cache.
    ///
    /// This runs the build scripts and procedural macros of the source and of its dependencies, so read the
    /// source first.
    ///
    /// # Errors
    /// As for [`build`].
    pub fn rebuild(&self) -> Result<Built, BuildError> {
        build_tree(&self.source, None)
    }
}

fn build_in(
    source: &SourceTree,
    target: Option<&Path>,
    observer: Option<&mut BuildObserver<'_>>,
) -> Result<Built, BuildError> {
    let place = Path::new(BUILD_DIRECTORY);
    std::fs::create_dir_all(place).map_err(fail(place))?;
    let lock_path = place.join("lock");
    let lock = std::fs::File::create(&lock_path).map_err(fail(&lock_path))?;
    lock.lock().map_err(fail(&lock_path))?;
    let work = place.join("work");
    let target = match target {
        Some(target) => std::path::absolute(target).map_err(fail(target))?,
        None => work.join("target"),
    };
    let built = source
        .write_to(&work)
        .and_then(|staged| build_staged(source, &staged, &work, &target, observer));
    // A failure is harmless: the next build removes this directory too.
    let _ = std::fs::remove_dir_all(&work);
    built
}

/// Returns the toolchain that rustup selects for the crate in `directory`.
pub(crate) fn toolchain(source: &SourceTree, directory: &Path) -> Result<Toolchain, BuildError> {
    let mut command = Command::new("rustc");
    command.arg("-vV").current_dir(directory);
    choose_toolchain(&mut command, source);
    let output = command.output().map_err(BuildError::NoCargo)?;
    Toolchain::parse(&String::from_utf8_lossy(&output.stdout))
        .ok_or_else(|| BuildError::NoCompiler(String::from_utf8_lossy(&output.stderr).trim().to_owned()))
}

/// Makes rustup use the toolchain that the contract's crate pins, or else the one that this repository pins.
/// Neither the machine's default toolchain nor one inherited from `cargo run` may affect the component's
/// bytes.
fn choose_toolchain(command: &mut Command, source: &SourceTree) {
    match channel(TOOLCHAIN_FILE) {
        Some(channel) if !source.names_toolchain() => command.env("RUSTUP_TOOLCHAIN", channel),
        _ => command.env_remove("RUSTUP_TOOLCHAIN"),
    };
}

fn channel(file: &str) -> Option<&str> {
    let mut values = file.lines().filter_map(|line| line.strip_prefix("channel = "));
    values.next().map(|value| value.trim_matches('"'))
}

fn build_staged(
    source: &SourceTree,
    staged: &Path,
    work: &Path,
    target: &Path,
    observer: Option<&mut BuildObserver<'_>>,
) -> Result<Built, BuildError> {
    let toolchain = toolchain(source, staged)?;
    let release = target.join(TARGET).join("release");
    // A reused target directory may hold another contract's module.
    for module in modules(&release) {
        std::fs::remove_file(&module).map_err(fail(&module))?;
    }
    compile(source, staged, work, target, observer)?;
    let module = modules(&release).next().ok_or(BuildError::NoModule)?;
    let module = std::fs::read(&module).map_err(fail(&module))?;
    let component = ComponentEncoder::default()
        .validate(true)
        .module(&module)
        .and_then(|encoder| encoder.encode())
        .map_err(|error| BuildError::NotAContract(format!("{error:#}")))?;
    let digest = Domain::Chaincode.hash(&component);
    Ok(Built {
        component,
        digest,
        toolchain,
    })
}

fn compile(
    source: &SourceTree,
    staged: &Path,
    work: &Path,
    target: &Path,
    observer: Option<&mut BuildObserver<'_>>,
) -> Result<(), BuildError> {
    // Not `$CARGO`, which belongs to one toolchain: rustup's proxy must select the toolchain.
    let mut command = Command::new("cargo");
    command
        .current_dir(staged)
        .args([
            "build",
            "--release",
            "--locked",
            "--target",
            TARGET,
            "--target-dir",
        ])
        .arg(target);
    // The caller's compiler settings must not affect the component's bytes.
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        let steers = [
            "CARGO_PROFILE_",
            "CARGO_BUILD_",
            "CARGO_TARGET_",
            "CARGO_ENCODED_",
            "RUSTC",
            "RUSTFLAGS",
        ];
        if steers.iter().any(|prefix| text.starts_with(prefix)) {
            command.env_remove(&name);
        }
    }
    choose_toolchain(&mut command, source);
    command
        .env("CARGO_INCREMENTAL", "0")
        .env("CARGO_ENCODED_RUSTFLAGS", remap_flags(work));
    let output = run(command, observer)?;
    if output.status.success() {
        return Ok(());
    }
    let lacks = |library: &str| output.text.contains(&format!("can't find crate for `{library}`"));
    if lacks("core") || lacks("std") {
        return Err(BuildError::NoTarget);
    }
    Err(BuildError::Compile(output.text))
}

/// Returns rustc flags that keep this machine's directories out of the paths in panic messages.
fn remap_flags(root: &Path) -> OsString {
    let home = std::env::var_os("HOME").map(PathBuf::from).unwrap_or_default();
    let cargo_home = std::env::var_os("CARGO_HOME").map_or_else(|| home.join(".cargo"), PathBuf::from);
    let mut flags = OsString::new();
    for (from, to) in [(cargo_home.as_path(), "/cargo"), (root, "/source")] {
        if !flags.is_empty() {
            flags.push("\u{1f}");
        }
        flags.push("--remap-path-prefix=");
        flags.push(from);
        flags.push("=");
        flags.push(to);
    }
    flags
}

/// Lists the `.wasm` files in a directory. A missing directory has none.
fn modules(directory: &Path) -> impl Iterator<Item = PathBuf> {
    let entries = std::fs::read_dir(directory).into_iter().flatten();
    entries
        .filter_map(Result::ok)
        .map(|entry| entry.path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "wasm"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_repository_names_one_toolchain_by_its_number() {
        let channel = channel(TOOLCHAIN_FILE).unwrap();
        let digits = channel.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        assert!(digits && channel.split('.').count() == 3, "{channel} may move");
    }
}
