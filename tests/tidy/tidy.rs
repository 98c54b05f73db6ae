//! Checks every file that git tracks or would track. Each test lists all offences at once.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

const MAX_FILE_BYTES: usize = 1 << 20;
/// Most words of all documents together, as `wc -w` counts them.
const MAX_WORDS: usize = 69_000;
/// Most words of single documents.
const MAX_WORDS_OF: [(&str, usize); 3] = [
    ("README.md", 800),
    ("THREAT_MODEL.md", 2_500),
    ("docs/reference/limitations.md", 1_500),
];

struct File {
    /// Relative to the root of the repository.
    path: String,
    bytes: Vec<u8>,
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

static FILES: LazyLock<Vec<File>> = LazyLock::new(|| {
    let listed = Command::new("git")
        .args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"])
        .current_dir(root())
        .output()
        .expect("git runs");
    assert!(
        listed.status.success(),
        "{}",
        String::from_utf8_lossy(&listed.stderr)
    );
    let paths = String::from_utf8(listed.stdout).unwrap();
    // git also lists files that are deleted but not yet staged.
    let paths = paths.split('\0').filter(|path| root().join(path).is_file());
    let read = |path: &str| File {
        path: path.to_owned(),
        bytes: std::fs::read(root().join(path)).unwrap(),
    };
    paths.map(read).collect()
});

/// Path and content of each text file. This file is left out, because it has examples of every offence.
fn texts() -> impl Iterator<Item = (&'static str, &'static str)> {
    let others = FILES.iter().filter(|file| file.path != file!());
    others.filter_map(|file| Some((file.path.as_str(), std::str::from_utf8(&file.bytes).ok()?)))
}

fn documents() -> impl Iterator<Item = (&'static str, &'static str)> {
    texts().filter(|(path, _)| path.ends_with(".md"))
}

fn text_of(path: &str) -> Option<&'static str> {
    texts().find(|(known, _)| *known == path).map(|(_, text)| text)
}

/// Fails with every line for which `offence` says what is wrong. It is given the file's path and the line.
fn check_lines(
    files: impl Iterator<Item = (&'static str, &'static str)>,
    offence: impl Fn(&str, &str) -> Option<String>,
) {
    let mut found = Vec::new();
    for (path, text) in files {
        for (line, number) in text.lines().zip(1..) {
            found.extend(offence(path, line).map(|what| format!("{path}:{number}: {what}")));
        }
    }
    assert!(found.is_empty(), "\n{}", found.join("\n"));
}

/// Recognises gzip, zip, xz, Zstandard, bzip2, 7z and tar by their magic numbers, whatever the file is called.
fn is_archive(bytes: &[u8]) -> bool {
    let magic: [&[u8]; 6] = [
        b"\x1f\x8b\x08",
        b"PK\x03\x04",
        b"\xfd7zXZ",
        b"\x28\xb5\x2f\xfd",
        b"BZh",
        b"7z\xbc\xaf",
    ];
    magic.iter().any(|magic| bytes.starts_with(magic)) || bytes.get(257..262) == Some(b"ustar")
}

#[test]
fn no_archives_and_no_large_files() {
    assert!(is_archive(b"\x1f\x8b\x08\0") && !is_archive(b"\0asm"));
    let files = FILES
        .iter()
        .filter(|file| file.bytes.len() > MAX_FILE_BYTES || is_archive(&file.bytes));
    let paths = Vec::from_iter(files.map(|file| &file.path));
    assert!(
        paths.is_empty(),
        "let the build make these, or leave them out: {paths:?}"
    );
}

/// The words with which a line refers to a numbered finding, issue or attack, or to a plan outside the repository.
fn history_in(line: &str) -> Option<String> {
    let words = line.split_whitespace();
    let words = Vec::from_iter(words.map(|word| word.trim_matches(|c: char| c.is_ascii_punctuation())));
    let is_number = |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit());
    let is_ordinal = |word: &str| {
        ["st", "nd", "rd", "th"]
            .iter()
            .any(|end| word.strip_suffix(end).is_some_and(is_number))
    };
    let is_noun =
        |word: &str| ["finding", "issue", "attack"].contains(&word.to_lowercase().trim_end_matches('s'));
    let numbered = words
        .windows(2)
        .find(|pair| is_noun(pair[0]) && is_number(pair[1]) || is_ordinal(pair[0]) && is_noun(pair[1]));
    let outside = ["DESIGN", "CORE.md", "HOUSE.md", "../shared"]
        .into_iter()
        .find(|name| line.contains(name));
    numbered.map(|pair| pair.join(" ")).or(outside.map(str::to_owned))
}

#[test]
fn no_references_to_findings_or_issues() {
    for line in [
        "a loop (finding 184).",
        "Issues 3 and 4",
        "see issue #23",
        "the 45th attack",
        "DESIGN section 5",
    ] {
        assert!(history_in(line).is_some(), "{line}");
    }
    assert_eq!(history_in("`e2l statement issue` issues a statement"), None);
    check_lines(texts(), |_, line| {
        history_in(line).map(|words| format!("`{words}`: describe the product, not its history"))
    });
}

/// The anchors of a document's headings, as GitHub makes them.
fn anchors(text: &str) -> impl Iterator<Item = String> {
    let outside_code = text.split("```").step_by(2).flat_map(str::lines);
    outside_code.filter(|line| line.starts_with('#')).map(|line| {
        let title = line.trim_start_matches('#').trim().to_lowercase();
        let kept = title
            .chars()
            .filter(|c| c.is_alphanumeric() || " -_".contains(*c));
        kept.collect::<String>().replace(' ', "-")
    })
}

/// Whether a link in the document `from` leads to a file, and to a heading if it names one.
fn resolves(from: &str, link: &str) -> bool {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = match file {
        "" => root().join(from),
        file => root().join(from).with_file_name(file),
    };
    match anchor {
        "" => target.exists(),
        anchor => {
            std::fs::read_to_string(target).is_ok_and(|text| anchors(&text).any(|known| known == anchor))
        }
    }
}

#[test]
fn links_resolve() {
    assert!(!resolves("README.md", "nothing.md") && !resolves("README.md", "#nothing"));
    check_lines(documents(), |path, line| {
        let mut links = line.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        let broken = links.find(|link| !link.contains("://") && !resolves(path, link));
        broken.map(|link| format!("the link {link} is broken"))
    });
}

/// Comments and error messages name documents by their path from the root.
#[test]
fn documents_that_are_named_exist() {
    check_lines(texts(), |_, line| {
        let words = line.split(|c: char| !c.is_ascii_alphanumeric() && !"/._-".contains(c));
        let mut paths = words
            .map(|word| word.trim_end_matches('.'))
            .filter(|word| word.starts_with("docs/"));
        paths
            .find(|path| !root().join(path).exists())
            .map(|path| format!("{path} does not exist"))
    });
}

/// Documents name a test as `path/file.rs::function`.
#[test]
fn tests_that_are_named_exist() {
    let exists = |file: &str, name: &str| {
        let before = text_of(&format!("{file}.rs")).and_then(|text| text.split_once(&format!("fn {name}(")));
        before.is_some_and(|(before, _)| {
            before
                .trim_end()
                .trim_end_matches("async")
                .trim_end()
                .ends_with(']')
        })
    };
    check_lines(documents(), |_, line| {
        let mut named = line.split('`').filter_map(|code| code.split_once(".rs::"));
        named
            .find(|(file, name)| !exists(file, name))
            .map(|(file, name)| format!("{file}.rs has no test {name}"))
    });
}

#[test]
fn documents_are_short() {
    let words = |text: &str| text.split_whitespace().count();
    for (path, most) in MAX_WORDS_OF {
        let count = words(text_of(path).unwrap());
        assert!(count <= most, "{path} has {count} words, and may have {most}");
    }
    let count: usize = documents().map(|(_, text)| words(text)).sum();
    assert!(
        count <= MAX_WORDS,
        "the documents have {count} words, and may have {MAX_WORDS}"
    );
}

/// The peer's rooms have the order of their table in ARCHITECTURE.md, so their imports have no cycle.
#[test]
fn a_room_uses_only_the_rooms_above_it() {
    let (_, section) = text_of("ARCHITECTURE.md")
        .unwrap()
        .split_once("## The rooms of a peer")
        .unwrap();
    let rows = section.lines().take_while(|line| !line.starts_with("## "));
    let rooms = Vec::from_iter(rows.filter_map(|row| Some(row.strip_prefix("| `")?.split_once('`')?.0)));
    let room_of = |path: &str| Some(path.strip_prefix("host/peer/src/")?.split_once('/')?.0.to_owned());
    let rank = |room: &str| rooms.iter().position(|known| *known == room);
    check_lines(texts(), |path, line| {
        // The offline tools are no part of a running peer.
        let room = room_of(path).filter(|room| room != "offline")?;
        let mut used = line
            .split("crate::")
            .skip(1)
            .filter_map(|rest| rest.split("::").next());
        let below = used.find(|used| rank(used).is_none() || rank(used) > rank(&room))?;
        Some(format!("{room} uses {below}"))
    });
}

/// cargo turns them off by default, and a wrapped number could become a wrong bill.
#[test]
fn release_builds_have_overflow_checks() {
    let manifests = texts().filter(|(path, text)| {
        path.ends_with("Cargo.toml")
            && (*path == "Cargo.toml" || text.contains("cdylib") && text.contains("[workspace]"))
    });
    for (path, text) in manifests {
        let (_, profile) = text.split_once("[profile.release]\n").unwrap_or_default();
        let mut settings = profile.lines().take_while(|line| !line.starts_with('['));
        assert!(
            settings.any(|line| line == "overflow-checks = true"),
            "{path} lacks them in [profile.release]"
        );
    }
}
