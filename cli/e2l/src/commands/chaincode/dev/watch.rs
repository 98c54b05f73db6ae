//! Detects changes of a contract's source by polling.

use crate::say;
use e2l_chaincode_builder::{BuildError, SourceTree};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// The shortest interval between two polls.
const EVERY: Duration = Duration::from_millis(250);
/// The pause after a poll is at least this many times as long as the poll took.
const SHARE: u32 = 20;

/// Polls the whole [`SourceTree`], so that a change counts only if the file is part of the build.
pub(super) struct SourceWatch {
    directory: PathBuf,
    debouncer: Debouncer,
}

impl SourceWatch {
    /// Watches the crate in `directory` for differences from `known`.
    pub fn new(directory: PathBuf, known: SourceTree) -> Self {
        let debouncer = Debouncer {
            known,
            before: None,
            unreadable: None,
        };
        Self { directory, debouncer }
    }

    /// Waits until the source has changed. Returns the new source and the names of the changed files.
    pub async fn changed(&mut self) -> (SourceTree, Vec<String>) {
        let mut pause = EVERY;
        loop {
            tokio::time::sleep(pause).await;
            let began = Instant::now();
            let seen = self.look().await.map_err(|error| error.to_string());
            pause = EVERY.max(began.elapsed() * SHARE);
            match self.debouncer.see(seen) {
                Poll::Nothing => {}
                Poll::Unreadable(why) => {
                    say!("the source cannot be read: {why}; it is built when it can be");
                }
                Poll::Changed(names) => return (self.debouncer.known.clone(), names),
            }
        }
    }

    async fn look(&self) -> Result<SourceTree, BuildError> {
        let directory = self.directory.clone();
        let read = tokio::task::spawn_blocking(move || SourceTree::read(&directory)).await;
        read.unwrap_or_else(|_| Err(BuildError::NoCrate(self.directory.clone())))
    }
}

/// The result of one poll.
#[derive(Debug, PartialEq, Eq)]
enum Poll {
    /// The source is unchanged, or is still being saved.
    Nothing,
    /// Two polls in a row failed for this reason. Reported once.
    Unreadable(String),
    /// These files have changed.
    Changed(Vec<String>),
}

/// Delays a change until the editor has finished saving, that is, until two polls in a row read the same
/// source.
struct Debouncer {
    /// The source that was last built.
    known: SourceTree,
    /// The changed source that the previous poll read. The next poll must read the same to confirm it.
    before: Option<SourceTree>,
    /// The previous poll's error, and whether it was reported.
    unreadable: Option<(String, bool)>,
}

impl Debouncer {
    fn see(&mut self, seen: Result<SourceTree, String>) -> Poll {
        let seen = match seen {
            Ok(seen) => seen,
            Err(why) => return self.fail(why),
        };
        self.unreadable = None;
        if seen == self.known {
            self.before = None;
            return Poll::Nothing;
        }
        if self.before.as_ref() != Some(&seen) {
            self.before = Some(seen);
            return Poll::Nothing;
        }
        self.before = None;
        let names = differing(&self.known, &seen);
        self.known = seen;
        Poll::Changed(names)
    }

    /// Notes a failed poll. A single failure is ignored, because a file is briefly missing while an editor
    /// replaces it.
    fn fail(&mut self, why: String) -> Poll {
        self.before = None;
        match &mut self.unreadable {
            Some((said, told)) if *said == why => {
                if std::mem::replace(told, true) {
                    return Poll::Nothing;
                }
                Poll::Unreadable(why)
            }
            _ => {
                self.unreadable = Some((why, false));
                Poll::Nothing
            }
        }
    }
}

/// Returns the files that were added, removed or changed. The crate's own files are named relative to the
/// crate.
fn differing(old: &SourceTree, new: &SourceTree) -> Vec<String> {
    let names: BTreeSet<&String> = old.files().keys().chain(new.files().keys()).collect();
    let own = format!("{}/", new.crate_dir());
    names
        .into_iter()
        .filter(|name| old.files().get(*name) != new.files().get(*name))
        .map(|name| name.strip_prefix(&own).unwrap_or(name).to_owned())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;
    use std::path::Path;

    fn save(place: &Path, files: &[(&str, &str)]) -> SourceTree {
        for (name, text) in files {
            fs::write(place.join(name), text).unwrap();
        }
        SourceTree::read(place).unwrap()
    }

    fn debouncer(known: SourceTree) -> Debouncer {
        SourceWatch::new(PathBuf::new(), known).debouncer
    }

    #[test]
    fn what_is_seen_twice_is_a_change_and_what_is_half_saved_is_none() {
        let place = tempfile::tempdir().unwrap();
        let known = save(place.path(), &[("Cargo.toml", "[package]"), ("lib.rs", "one")]);
        let mut debouncer = debouncer(known.clone());
        assert_eq!(debouncer.see(Ok(known)), Poll::Nothing);
        let half = save(place.path(), &[("lib.rs", "")]);
        assert_eq!(debouncer.see(Ok(half)), Poll::Nothing);
        let whole = save(place.path(), &[("lib.rs", "two"), ("new.rs", "new")]);
        assert_eq!(debouncer.see(Ok(whole.clone())), Poll::Nothing);
        let names = ["lib.rs", "new.rs"].map(str::to_owned).to_vec();
        assert_eq!(debouncer.see(Ok(whole.clone())), Poll::Changed(names));
        assert_eq!(debouncer.see(Ok(whole)), Poll::Nothing);
        fs::remove_file(place.path().join("new.rs")).unwrap();
        let fewer = SourceTree::read(place.path()).unwrap();
        assert_eq!(debouncer.see(Ok(fewer.clone())), Poll::Nothing);
        assert_eq!(debouncer.see(Ok(fewer)), Poll::Changed(vec!["new.rs".to_owned()]));
    }

    #[test]
    fn what_was_taken_back_is_no_change() {
        let place = tempfile::tempdir().unwrap();
        let known = save(place.path(), &[("Cargo.toml", "[package]")]);
        let other = save(place.path(), &[("Cargo.toml", "[package] # other")]);
        let mut debouncer = debouncer(known.clone());
        for seen in [other.clone(), known, other] {
            assert_eq!(debouncer.see(Ok(seen)), Poll::Nothing);
        }
    }

    #[test]
    fn a_source_that_stays_unreadable_is_told_once() {
        let place = tempfile::tempdir().unwrap();
        let known = save(place.path(), &[("Cargo.toml", "[package]")]);
        let mut debouncer = debouncer(known.clone());
        let gone = || Err("gone".to_owned());
        assert_eq!(debouncer.see(gone()), Poll::Nothing);
        assert_eq!(debouncer.see(gone()), Poll::Unreadable("gone".to_owned()));
        assert_eq!(debouncer.see(gone()), Poll::Nothing);
        assert_eq!(debouncer.see(Ok(known)), Poll::Nothing);
        assert_eq!(debouncer.see(gone()), Poll::Nothing, "it may be back in a moment");
    }

    #[tokio::test]
    async fn what_is_saved_in_a_directory_is_noticed() {
        let place = tempfile::tempdir().unwrap();
        let known = save(place.path(), &[("Cargo.toml", "[package]"), ("lib.rs", "one")]);
        let mut watch = SourceWatch::new(place.path().to_owned(), known);
        // What is built is no source.
        fs::create_dir(place.path().join("target")).unwrap();
        fs::write(place.path().join("target/lib.wasm"), "built").unwrap();
        let saved = save(place.path(), &[("lib.rs", "two")]);
        assert_eq!(watch.changed().await, (saved, vec!["lib.rs".to_owned()]));
    }
}
