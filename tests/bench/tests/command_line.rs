//! The built program: arguments and exit codes. Nothing here starts a network.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

use std::process::{Command, Output};

fn run(arguments: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_e2l-bench"))
        .args(arguments)
        .output()
        .unwrap()
}

#[test]
fn help_names_the_command_that_people_type() {
    let help = run(&["--help"]);
    assert!(help.status.success());
    let text = String::from_utf8(help.stdout).unwrap();
    assert!(
        text.contains("Usage: e2l bench") && text.contains("--rate"),
        "{text}"
    );
}

#[test]
fn loads_that_measure_nothing_are_usage() {
    for (arguments, named) in [
        (["--rate", "0", "--duration", "1"], "--rate"),
        (["--collectors", "4", "--events", "3"], "--events"),
    ] {
        let output = run(&arguments);
        let error = String::from_utf8(output.stderr).unwrap();
        assert_eq!(output.status.code(), Some(2), "{error}");
        assert!(error.contains(named), "{error}");
        assert!(output.stdout.is_empty(), "data only on standard output");
    }
}
