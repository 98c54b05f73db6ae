//! The file that says that a peer has never run.
//!
//! Without it, an empty data directory means that the peer has lost its disk, and may have signed blocks that it no longer knows.

use std::io::{self, ErrorKind};
use std::path::Path;

/// The file's name in a peer's data directory. The peer deletes it at its first start.
pub const NEW_PEER_FILE: &str = "new-peer";

/// The file is this text and a time in seconds since the Unix epoch. An operator's file is empty, and does not expire.
const PREFIX: &str = "version 1, expires ";
/// Seven days, in seconds. The file expires because operators keep the generated directory, and deploy it again after the loss of a disk.
const LIFETIME: i64 = 7 * 86_400;

/// Creates a data directory with a [`NEW_PEER_FILE`]. `now` is in seconds since the Unix epoch.
///
/// # Errors
/// The directory exists, or cannot be written.
pub fn mark_new_peer(data_dir: &Path, now: i64) -> io::Result<()> {
    std::fs::create_dir(data_dir)?;
    std::fs::write(
        data_dir.join(NEW_PEER_FILE),
        format!("{PREFIX}{}\n", now + LIFETIME),
    )
}

/// Whether a data directory has a [`NEW_PEER_FILE`] that has not expired. `now` is in seconds since the Unix epoch.
///
/// # Errors
/// The file exists and cannot be read.
pub fn is_new_peer(data_dir: &Path, now: i64) -> io::Result<bool> {
    let text = match std::fs::read_to_string(data_dir.join(NEW_PEER_FILE)) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
        text => text?,
    };
    let expires = text
        .trim()
        .strip_prefix(PREFIX)
        .and_then(|time| time.parse().ok());
    Ok(text.trim().is_empty() || Some(now) < expires)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_generated_file_expires_and_an_empty_one_does_not() {
        let home = tempfile::tempdir().unwrap();
        let data = home.path().join("data");
        assert!(!is_new_peer(&data, 0).unwrap());
        mark_new_peer(&data, 0).unwrap();
        assert!(is_new_peer(&data, LIFETIME - 1).unwrap());
        assert!(!is_new_peer(&data, LIFETIME).unwrap());
        for (text, counts) in [("", true), ("version 2", false)] {
            std::fs::write(data.join(NEW_PEER_FILE), text).unwrap();
            assert_eq!(is_new_peer(&data, LIFETIME).unwrap(), counts);
        }
    }
}
