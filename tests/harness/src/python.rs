//! Runs the independent Python implementation of the specification, in `tests/conformance`.

use std::path::Path;
use std::process::Command;

/// Runs a script of `tests/conformance` with the packages that it needs. Returns its exit code and output.
///
/// # Panics
/// The packages cannot be installed, or Python does not run.
pub fn run_python(script: &str, arguments: &[&Path]) -> (Option<i32>, String) {
    let root = crate::repository();
    let named = std::env::var("E2L_PYTHON").ok().filter(|path| !path.is_empty());
    let python = named.unwrap_or_else(|| {
        let found = Command::new(root.join("scripts/python.sh"))
            .output()
            .expect("it runs");
        assert!(
            found.status.success(),
            "{}",
            String::from_utf8_lossy(&found.stderr)
        );
        String::from_utf8_lossy(&found.stdout).trim().to_owned()
    });
    let output = Command::new(python)
        .arg(root.join("tests/conformance").join(script))
        .args(arguments)
        .output()
        .expect("Python runs");
    let said = [output.stdout, output.stderr].concat();
    (output.status.code(), String::from_utf8_lossy(&said).into_owned())
}

/// Exports the provider's ledger, and runs the Python auditor on it.
///
/// # Panics
/// The auditor rejects the ledger, or skips a state root.
pub fn assert_python_audit(network: &crate::Network) {
    let export = tempfile::tempdir().expect("a temporary directory");
    let path = export.path().to_string_lossy();
    network.run(
        "provider",
        &["peer", "audit", "--of", "provider", "--export", &path],
    );
    let (code, said) = run_python("audit.py", &[export.path()]);
    assert_eq!(code, Some(0), "{said}");
}
