//! The programs under test.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// Returns the directory of the running test's profile, such as `target/debug`.
fn profile_directory() -> PathBuf {
    let test = std::env::current_exe().expect("a test has an executable");
    let mut above = test.ancestors();
    let directory = above.find(|directory| directory.join(".cargo-lock").exists());
    directory
        .expect("a test is in cargo's target directory")
        .to_owned()
}

/// Returns the path of a workspace binary that was built with the same profile as the running test.
///
/// # Panics
/// The binary has not been built.
pub fn binary(name: &str) -> PathBuf {
    let path = profile_directory().join(name);
    assert!(
        path.is_file(),
        "{} is missing: run `cargo build --workspace --bins`",
        path.display()
    );
    path
}

/// Returns the peer program for test networks: `e2l-test-peer` if `scripts/suites.sh` has set a cache
/// directory for compiled contracts, else `e2l-peer`.
pub(crate) fn peer_binary() -> PathBuf {
    match std::env::var_os("E2L_TEST_CODE_CACHE") {
        Some(_) => binary("e2l-test-peer"),
        None => binary("e2l-peer"),
    }
}

/// The root of the repository.
pub fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The events contract, built once for all test programs.
pub fn component() -> &'static Path {
    static BUILT: OnceLock<Component> = OnceLock::new();
    &BUILT.get_or_init(|| Component::built("chaincode/eventdb")).1
}

/// The billing contract, built once for all test programs.
pub fn billing_component() -> &'static Path {
    static BUILT: OnceLock<Component> = OnceLock::new();
    &BUILT.get_or_init(|| Component::built("chaincode/billing")).1
}

/// Version 2 of the events contract, for upgrade tests. It is built once for all test programs.
pub fn next_component() -> &'static Path {
    static BUILT: OnceLock<Component> = OnceLock::new();
    &BUILT
        .get_or_init(|| Component::built("chaincode/examples/eventdb-v2"))
        .1
}

/// A contract that never finishes building its state, and so never becomes active.
pub fn endless_component() -> &'static Path {
    static BUILT: OnceLock<Component> = OnceLock::new();
    &BUILT
        .get_or_init(|| Component::built("tests/contracts/endless"))
        .1
}

/// This repository's collector component, which decides what collectors record. It is built once for all test
/// programs.
pub fn collector_component() -> &'static Path {
    static BUILT: OnceLock<Component> = OnceLock::new();
    &BUILT.get_or_init(|| Component::built("chaincode/collector")).1
}

/// A collector component that omits `kill` events and the attribute `com.docker.swarm.task.id`.
pub fn strict_collector_component() -> &'static Path {
    static BUILT: OnceLock<Component> = OnceLock::new();
    &BUILT
        .get_or_init(|| Component::built("tests/contracts/collector-strict"))
        .1
}

/// A collector component that fails on most events.
pub fn failing_collector_component() -> &'static Path {
    static BUILT: OnceLock<Component> = OnceLock::new();
    &BUILT
        .get_or_init(|| Component::built("tests/contracts/collector-failing"))
        .1
}

/// The path of a built component, and the temporary directory that holds it.
struct Component(#[allow(dead_code)] tempfile::TempDir, PathBuf);

impl Component {
    fn built(source: &str) -> Self {
        let source = repository().join(source);
        let cache = profile_directory().with_file_name("tmp");
        let built = e2l_chaincode_builder::build_once(&source, &cache).expect("the contract builds");
        let directory = tempfile::tempdir().expect("a temporary directory");
        let name = source
            .file_name()
            .and_then(|name| name.to_str())
            .unwrap_or("contract");
        let path = directory.path().join(format!("{name}.wasm"));
        std::fs::write(&path, built.component).expect("the component is written");
        Self(directory, path)
    }
}
