//! A *segment*: one file of a spool. It has a header with a checksum salt, and then one frame for each
//! commit. Commits are numbered (`group` in the code), and the file is named `<number of its first
//! commit>.seg`.

use super::error::SpoolError;
use super::frame::{self, Salt};
use std::fs::{File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Starts every segment. The last two digits are the format version.
const MAGIC: [u8; 8] = *b"E2Lspl01";
/// Bytes before the first frame.
pub const HEADER: usize = 8 + 16;

/// An open segment file.
#[derive(Debug)]
pub struct Segment {
    /// Number of the first commit in the file.
    pub first_group: u64,
    /// The file's path.
    pub path: PathBuf,
    /// The salt of its frames' checksums.
    pub salt: Salt,
    /// Length of its valid content, in bytes.
    pub size: u64,
    /// Length of its header and of the spool state at its start, in bytes. The state grows with the number of
    /// containers.
    pub checkpoint_bytes: u64,
    /// Sequence number of its last event; 0 for none.
    pub last_event: u64,
    /// Number of its last batch; 0 for none.
    pub last_batch: u64,
    file: File,
}

/// The result of checking a segment's frames.
pub enum Content {
    /// The frames are valid up to this offset. Anything after it is an incomplete last write.
    Good(usize),
    /// A frame at this byte is damaged.
    Damaged(usize),
}

impl Segment {
    /// Creates an empty segment. If the collector crashes before the first frame is appended, recovery
    /// deletes the file.
    pub fn create(directory: &Path, first_group: u64) -> Result<Self, SpoolError> {
        let path = path_of(directory, first_group);
        let salt: Salt = rand::random();
        let mut file = OpenOptions::new()
            .read(true)
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&path)
            .map_err(SpoolError::writing("create", &path))?;
        let written = file
            .write_all(&[MAGIC.as_slice(), &salt].concat())
            .map_err(SpoolError::writing("write", &path))
            .and_then(|()| file.sync_all().map_err(SpoolError::writing("sync", &path)))
            .and_then(|()| sync_directory(directory));
        if let Err(error) = written {
            // Remove the partial file now, because a retry needs the same name.
            let _ = std::fs::remove_file(&path);
            return Err(error);
        }
        Ok(Self {
            first_group,
            path,
            salt,
            size: HEADER as u64,
            checkpoint_bytes: 0,
            last_event: 0,
            last_batch: 0,
            file,
        })
    }

    /// Opens a segment, and returns it with its whole content. Returns `None` if its header is incomplete.
    pub fn open(path: PathBuf, first_group: u64) -> Result<Option<(Self, Vec<u8>)>, SpoolError> {
        let opened = OpenOptions::new().read(true).write(true).open(&path);
        let file = opened.map_err(SpoolError::io("open", &path))?;
        let bytes = std::fs::read(&path).map_err(SpoolError::io("read", &path))?;
        if bytes.len() < HEADER {
            return Ok(None);
        }
        let is_read = bytes[..8] == MAGIC;
        if !is_read && bytes[..6] == MAGIC[..6] {
            return Err(SpoolError::Format {
                path,
                found: String::from_utf8_lossy(&bytes[6..8]).into_owned(),
                own: String::from_utf8_lossy(&MAGIC[6..]).into_owned(),
            });
        }
        if !is_read {
            let why = "it does not begin with the header of a spool segment".to_owned();
            return Err(SpoolError::Corrupt { path, offset: 0, why });
        }
        let mut salt = Salt::default();
        salt.copy_from_slice(&bytes[8..HEADER]);
        let size = bytes.len() as u64;
        Ok(Some((
            Self {
                first_group,
                path,
                salt,
                size,
                checkpoint_bytes: 0,
                last_event: 0,
                last_batch: 0,
                file,
            },
            bytes,
        )))
    }

    /// Calls `each` with the commit number, payload and payload offset of every valid frame.
    pub fn walk<'a>(
        &self,
        bytes: &'a [u8],
        mut each: impl FnMut(u64, &'a [u8], u64) -> Result<(), SpoolError>,
    ) -> Result<Content, SpoolError> {
        let mut at = HEADER;
        while at < bytes.len() {
            let Some(found) = frame::read(&bytes[at..], &self.salt) else {
                let damaged = frame::any_in(&bytes[at + 1..], &self.salt);
                return Ok(if damaged {
                    Content::Damaged(at)
                } else {
                    Content::Good(at)
                });
            };
            each(found.group, found.payload, (at + frame::HEADER) as u64)?;
            at += found.size;
        }
        Ok(Content::Good(at))
    }

    /// Truncates the file to `size` bytes, to remove an incomplete write.
    pub fn truncate(&mut self, size: u64) -> Result<(), SpoolError> {
        self.file
            .set_len(size)
            .map_err(SpoolError::io("truncate", &self.path))?;
        self.file.sync_all().map_err(SpoolError::io("sync", &self.path))?;
        self.size = size;
        Ok(())
    }

    /// Appends a complete frame with one write and one sync. If the disk is full, the partial write is
    /// removed, and the call can be repeated.
    pub fn append(&mut self, frame: &[u8]) -> Result<(), SpoolError> {
        if let Err(source) = self.file.write_all_at(frame, self.size) {
            let error = SpoolError::writing("write", &self.path)(source);
            if matches!(error, SpoolError::Full { .. }) {
                self.truncate(self.size)?;
            }
            return Err(error);
        }
        self.file
            .sync_data()
            .map_err(SpoolError::io("sync", &self.path))?;
        self.size += frame.len() as u64;
        Ok(())
    }

    /// Reads `length` bytes at `offset`.
    pub fn read(&self, offset: u64, length: u32) -> Result<Vec<u8>, SpoolError> {
        let mut bytes = vec![0; length as usize];
        self.file
            .read_exact_at(&mut bytes, offset)
            .map_err(SpoolError::io("read", &self.path))?;
        Ok(bytes)
    }

    /// Deletes the file.
    pub fn delete(self) -> Result<(), SpoolError> {
        std::fs::remove_file(&self.path).map_err(SpoolError::io("delete", &self.path))
    }

    /// Builds the error for damage at `offset`.
    pub fn corrupt(&self, offset: u64, why: impl Into<String>) -> SpoolError {
        SpoolError::Corrupt {
            path: self.path.clone(),
            offset,
            why: why.into(),
        }
    }
}

/// Returns the path of a spool file, which is named by the number of the first commit in it.
pub fn path_of(directory: &Path, first_group: u64) -> PathBuf {
    directory.join(format!("{first_group:020}.seg"))
}

/// Lists the numbers that name the `.seg` files in a directory, ascending.
pub fn list(directory: &Path) -> Result<Vec<u64>, SpoolError> {
    let entries = std::fs::read_dir(directory).map_err(SpoolError::io("read", directory))?;
    let mut found = Vec::new();
    for entry in entries {
        let name = entry.map_err(SpoolError::io("read", directory))?.file_name();
        if let Some(number) = name
            .to_str()
            .and_then(|name| name.strip_suffix(".seg")?.parse().ok())
        {
            found.push(number);
        }
    }
    found.sort_unstable();
    Ok(found)
}

/// Makes creations and deletions in a directory durable.
pub fn sync_directory(directory: &Path) -> Result<(), SpoolError> {
    File::open(directory)
        .and_then(|file| file.sync_all())
        .map_err(SpoolError::io("sync", directory))
}
