use std::process::Output;

/// All that a program has printed, standard output first.
pub fn said(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr[..]].concat()).into_owned()
}

/// Runs a program, and returns its standard output, trimmed.
///
/// # Panics
/// It does not succeed.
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
