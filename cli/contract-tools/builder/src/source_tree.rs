//! A contract's source files, read into memory once, so that the same bytes are built, hashed and packaged.

use crate::error::BuildError;
use e2l_ledger::{Digest, Domain};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// How many directories above a crate are searched for a shared `wit` directory.
const MAX_DEPTH: usize = 3;
/// How many directories deep a crate is placed in the tree if the crate has its own `wit` directory. The
/// value is arbitrary, but changing it changes the component's bytes.
const OWN_DEPTH: usize = 2;
/// Directories that are never part of a source.
const IGNORED: [&str; 2] = ["target", ".git"];
/// Largest source, in bytes. A larger one probably includes files by accident.
pub(crate) const MAX_SOURCE_BYTES: u64 = 64 << 20;
/// The files with which a crate pins its toolchain for rustup.
const TOOLCHAIN_FILES: [&str; 2] = ["rust-toolchain.toml", "rust-toolchain"];

/// The files of a contract's crate and the shared files that it needs, in the layout of the build.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SourceTree {
    /// Directory of the crate in the tree.
    crate_dir: String,
    /// Content by path; directories are separated by `/`.
    files: BTreeMap<String, Vec<u8>>,
}

impl SourceTree {
    /// Reads the crate in `source`, without its `target` and `.git` directories.
    ///
    /// A crate with its own `wit` directory is self-contained. Otherwise `wit` and, if present, `lib/event`
    /// are added from the nearest parent directory that has a `wit`, at most three levels up.
    ///
    /// # Errors
    /// There is no `Cargo.toml`, a file cannot be read or is not named in UTF-8, or the files exceed 64 MiB.
    pub fn read(source: &Path) -> Result<Self, BuildError> {
        if !source.join("Cargo.toml").is_file() {
            return Err(BuildError::NoCrate(source.to_owned()));
        }
        let directory = source.canonicalize().map_err(fail(source))?;
        let above = directory.ancestors().enumerate().skip(1).take(MAX_DEPTH);
        let shared = above
            .map(|(depth, root)| (depth, root.to_owned()))
            .find(|(_, root)| root.join("wit").is_dir())
            .filter(|_| !directory.join("wit").is_dir());
        let depth = shared.as_ref().map_or(OWN_DEPTH, |(depth, _)| *depth);
        // Directory names are fixed, because they affect the component's bytes.
        let mut tree = Self {
            crate_dir: "chaincode/".repeat(depth - 1) + "contract",
            files: BTreeMap::new(),
        };
        let mut bytes = 0;
        tree.add(&directory, &tree.crate_dir.clone(), &mut bytes)?;
        for name in ["wit", "lib/event"] {
            let shared = shared.as_ref().map(|(_, root)| root.join(name));
            if let Some(path) = shared.filter(|path| path.is_dir()) {
                tree.add(&path, name, &mut bytes)?;
            }
        }
        Ok(tree)
    }

    /// Creates a tree from paths as in [`SourceTree::files`]. Returns `None` if `crate_dir` has no
    /// `Cargo.toml`.
    pub(crate) fn from_parts(crate_dir: String, files: BTreeMap<String, Vec<u8>>) -> Option<Self> {
        let tree = Self { crate_dir, files };
        tree.own_file("Cargo.toml").is_some().then_some(tree)
    }

    /// Returns each file's content by its relative path, which is separated by `/`.
    pub fn files(&self) -> &BTreeMap<String, Vec<u8>> {
        &self.files
    }

    /// Returns the crate's directory within the tree.
    pub fn crate_dir(&self) -> &str {
        &self.crate_dir
    }

    /// Lists name and content of the files in one directory of the crate, without subdirectories.
    pub fn crate_files<'a>(&'a self, directory: &str) -> impl Iterator<Item = (&'a str, &'a [u8])> {
        let prefix = format!("{}/{directory}/", self.crate_dir);
        self.files.iter().filter_map(move |(path, content)| {
            let name = path.strip_prefix(&prefix)?;
            (!name.contains('/')).then_some((name, content.as_slice()))
        })
    }

    fn own_file(&self, name: &str) -> Option<&[u8]> {
        let path = format!("{}/{name}", self.crate_dir);
        self.files.get(&path).map(Vec::as_slice)
    }

    /// Returns whether the crate pins its own toolchain.
    pub(crate) fn names_toolchain(&self) -> bool {
        TOOLCHAIN_FILES.iter().any(|name| self.own_file(name).is_some())
    }

    /// Returns a digest of every file's path and content.
    pub(crate) fn digest(&self) -> Digest {
        let mut digests = Domain::Value.hash(self.crate_dir.as_bytes()).as_bytes().to_vec();
        for (path, content) in &self.files {
            digests.extend_from_slice(Domain::Value.hash(path.as_bytes()).as_bytes());
            digests.extend_from_slice(Domain::Value.hash(content).as_bytes());
        }
        Domain::Value.hash(&digests)
    }

    /// Replaces the directory `work` with this tree. Returns the path of the crate in it.
    pub(crate) fn write_to(&self, work: &Path) -> Result<PathBuf, BuildError> {
        if work.exists() {
            std::fs::remove_dir_all(work).map_err(fail(work))?;
        }
        for (path, content) in &self.files {
            let path = work.join(path);
            if let Some(parent) = path.parent() {
                std::fs::create_dir_all(parent).map_err(fail(parent))?;
            }
            std::fs::write(&path, content).map_err(fail(&path))?;
        }
        Ok(work.join(&self.crate_dir))
    }

    fn add(&mut self, directory: &Path, name: &str, bytes: &mut u64) -> Result<(), BuildError> {
        for entry in std::fs::read_dir(directory).map_err(fail(directory))? {
            let entry = entry.map_err(fail(directory))?;
            let path = entry.path();
            let Ok(own) = entry.file_name().into_string() else {
                return Err(BuildError::Name(path));
            };
            if IGNORED.contains(&own.as_str()) {
                continue;
            }
            let name = format!("{name}/{own}");
            if entry.file_type().map_err(fail(&path))?.is_dir() {
                self.add(&path, &name, bytes)?;
                continue;
            }
            *bytes += std::fs::metadata(&path).map_err(fail(&path))?.len();
            if *bytes > MAX_SOURCE_BYTES {
                return Err(BuildError::TooLarge(path));
            }
            let content = std::fs::read(&path).map_err(fail(&path))?;
            self.files.insert(name, content);
        }
        Ok(())
    }
}

pub(crate) fn fail(path: &Path) -> impl FnOnce(std::io::Error) -> BuildError {
    let path = path.to_owned();
    move |source| BuildError::File { path, source }
}
