//! `e2l peer backup`. A backup has the layout of a peer's directory, and is created atomically.

use crate::commands::billing::accounts;
use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_billing::Details;
use e2l_customers::CustomerFile;
use e2l_devnet::Profile;
use futures::TryStreamExt;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

/// The directories of a backup, the inner ones first.
const DIRECTORIES: [&str; 4] = ["data/ledger", "data", "chaincode", ""];

/// A summary of a finished backup.
pub struct Written {
    /// The height of its ledger.
    pub height: u64,
    bytes: usize,
    has_customers: bool,
}

/// Writes a backup of the peer of the caller's actor into a new directory.
///
/// # Errors
/// The directory exists or cannot be written, or the peer does not send a whole backup.
pub async fn write(session: &Session, directory: &Path) -> CliResult<Written> {
    if directory.exists() {
        return Err(CliError::usage(
            format!("{} exists", directory.display()),
            "name a new directory",
        ));
    }
    let failed = |error: io::Error| CliError::file("write", directory, &error);
    let absolute = std::path::absolute(directory).map_err(failed)?;
    let parent = absolute.parent().unwrap_or(&absolute);
    std::fs::create_dir_all(parent).map_err(failed)?;
    let mut unfinished = tempfile::Builder::new()
        .prefix(".unfinished-backup-")
        .tempdir_in(parent)
        .map_err(failed)?;
    let root = unfinished.path();
    for name in DIRECTORIES {
        std::fs::create_dir_all(root.join(name)).map_err(failed)?;
    }
    let peer = session.own_peer().await?;
    let mut pieces = std::pin::pin!(peer.backup().await?);
    let (mut height, mut bytes, mut names) = (0, 0, Vec::new());
    while let Some(piece) = pieces.try_next().await? {
        if !is_in_backup(&piece.path) {
            return Err(CliError::refused(
                "the peer sent a file that does not belong in a backup",
                "compare the releases of e2l and the peer",
            ));
        }
        let file = File::options()
            .create(true)
            .append(true)
            .open(root.join(&piece.path));
        file.and_then(|mut file| file.write_all(&piece.piece))
            .map_err(failed)?;
        (height, bytes) = (piece.height, bytes + piece.piece.len());
        names.push(piece.path);
        names.dedup();
    }
    // After the ledger, so that the copy has all details that the ledger names.
    let has_customers = session.customers()?.copy_to(&root.join(Profile::CUSTOMERS))?;
    for name in names.iter().map(String::as_str).chain(DIRECTORIES) {
        File::open(root.join(name))
            .and_then(|file| file.sync_all())
            .map_err(failed)?;
    }
    std::fs::rename(root, directory).map_err(failed)?;
    unfinished.disable_cleanup(true);
    File::open(parent)
        .and_then(|parent| parent.sync_all())
        .map_err(failed)?;
    Ok(Written {
        height,
        bytes,
        has_customers,
    })
}

pub(super) async fn run(session: &Session, directory: &Path) -> CliResult<()> {
    let Written {
        height,
        bytes,
        has_customers,
    } = write(session, directory).await?;
    let (megabytes, customers) = (bytes as f64 / 1e6, session.customers()?);
    if let lacking @ 1.. = lacking_details(session, &customers).await? {
        return Err(CliError::refused(
            format!(
                "{} has the ledger, but NOT your customers' details: those of {lacking} are not in {}",
                directory.display(),
                customers.path().display()
            ),
            "back up with the profile that runs `e2l customer`, or name that file with E2L_CUSTOMERS",
        ));
    }
    Ok(writeln!(
        io::stdout(),
        "{}: the ledger up to height {height}, {megabytes:.1} MB{}",
        directory.display(),
        if has_customers {
            ", and your customers' details"
        } else {
            ""
        }
    )?)
}

/// Counts the actor's customers whose newest details `file` lacks, as far as the ledger can be read.
async fn lacking_details(session: &Session, file: &CustomerFile) -> CliResult<usize> {
    let (accounts, mut lacking) = (accounts::read(session, session.actor()).await, 0);
    for (handle, record) in accounts.iter().flat_map(|accounts| &accounts.records) {
        if let Some(digest) = record.terms_at(u32::MAX, i64::MAX).details {
            lacking += usize::from(file.get::<Details>(&digest)?.is_none() && !file.is_erased(handle)?);
        }
    }
    Ok(lacking)
}

/// Returns whether a backup may contain a file at this path. The check keeps a peer from writing outside the
/// backup.
fn is_in_backup(path: &str) -> bool {
    match path.rsplit_once('/') {
        Some((directory, name)) => {
            ["data/ledger", "chaincode"].contains(&directory) && !["", ".", ".."].contains(&name)
        }
        None => path == "genesis.json",
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_peer_cannot_write_outside_the_backup() {
        assert!(
            ["genesis.json", "data/ledger/000012.sst", "chaincode/a.wasm"]
                .into_iter()
                .all(super::is_in_backup)
        );
        let outside = [
            "/etc/passwd",
            "../a",
            "chaincode/../../a",
            "data/ledger/..",
            "data/signer",
            "peer.toml",
            "",
        ];
        assert!(!outside.into_iter().any(super::is_in_backup));
    }
}
