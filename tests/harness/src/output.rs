use std::process::Output;

/// Returns a program's standard output, followed by its standard error.
pub fn said(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr[..]].concat()).into_owned()
}

/// Runs a program, and returns its standard output, trimmed.
///
/// # Panics
/// The program fails.
pub fn succeed(command: &mut std::process::Command) -> String {
    let output = command
        .output()
        .unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let printed = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    assert!(
        output.status.success(),
        "{command:?}: {printed}\n{}",
        said(&output)
    );
    printed
}
