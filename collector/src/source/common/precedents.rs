//! Keeps the [`Precedent`]s through restarts. Without the file, a label is at worst recorded as doubtful.

use crate::events::inheritance::Precedent;
use std::collections::HashSet;
use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The file's name. It is a sequence of digests.
const FILE: &str = "compose-labels";
/// Most precedents. With more, all are forgotten.
const MOST: usize = 65_536;

/// The labels that Compose is known to set.
#[derive(Default)]
pub struct Precedents {
    pub known: HashSet<Precedent>,
    file: Option<PathBuf>,
}

impl Precedents {
    /// Reads those that were kept in `directory`.
    pub fn load(directory: Option<&Path>) -> Self {
        let file = directory.map(|directory| directory.join(FILE));
        let bytes = file
            .as_ref()
            .and_then(|file| std::fs::read(file).ok())
            .unwrap_or_default();
        Self {
            known: bytes.as_chunks().0.iter().copied().collect(),
            file,
        }
    }

    /// Adds some, and appends them to the file.
    pub fn add(&mut self, new: &[Precedent]) {
        if new.is_empty() {
            return;
        }
        if self.known.len() >= MOST {
            self.known.clear();
        }
        if let Err(error) = self.append(new) {
            tracing::warn!(%error, "cannot keep the labels that Compose sets");
        }
        self.known.extend(new);
    }

    fn append(&self, new: &[Precedent]) -> io::Result<()> {
        let Some(path) = &self.file else { return Ok(()) };
        let mut file = File::options().create(true).append(true).open(path)?;
        // This also cuts off a digest that was written in part.
        file.set_len((self.known.len() * size_of::<Precedent>()) as u64)?;
        file.write_all(new.as_flattened())
    }
}
