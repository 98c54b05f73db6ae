//! The commands and options that the documents name exist. `tests/tidy` checks their links.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .canonicalize()
        .unwrap()
}

fn documents() -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    let mut directories = vec![root(), root().join("docs"), root().join("deploy")];
    while let Some(directory) = directories.pop() {
        for entry in std::fs::read_dir(&directory).unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_some_and(|extension| extension == "md") {
                found.push((path.clone(), std::fs::read_to_string(&path).unwrap()));
            } else if path.is_dir() && directory != root() {
                directories.push(path);
            }
        }
    }
    assert!(found.len() > 10, "{} documents", found.len());
    found
}

/// What stands between backticks on a line.
fn codes(text: &str) -> impl Iterator<Item = &str> {
    text.lines()
        .filter(|line| !line.starts_with("```"))
        .flat_map(|line| line.split('`').skip(1).step_by(2))
}

#[test]
fn commands_that_are_named_exist() {
    let mut named = BTreeSet::new();
    for (document, text) in documents() {
        for code in codes(&text).filter(|code| code.starts_with("e2l ")) {
            let words = code.split(' ').skip(1);
            let words = words.take_while(|word| word.bytes().all(|byte| byte.is_ascii_lowercase()));
            let flags = code
                .split([' ', '[', ']', '='])
                .filter(|word| word.starts_with("--"));
            named.insert((
                words.map(str::to_owned).collect::<Vec<_>>(),
                flags.map(str::to_owned).collect::<Vec<_>>(),
                document.clone(),
            ));
        }
    }
    assert!(named.len() > 15, "{named:?}");
    for (words, flags, document) in named {
        let output = Command::new(env!("CARGO_BIN_EXE_e2l"))
            .args(&words)
            .arg("--help")
            .output()
            .unwrap();
        let help = String::from_utf8_lossy(&output.stdout);
        assert!(
            output.status.success(),
            "{}: e2l {}",
            document.display(),
            words.join(" ")
        );
        for flag in flags {
            assert!(
                help.contains(&flag),
                "{}: e2l {} has no {flag}",
                document.display(),
                words.join(" ")
            );
        }
    }
}
