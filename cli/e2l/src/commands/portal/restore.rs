//! `e2l portal restore`: rebuilds a provider alone from its keys and its newest backup.

use super::installation::{Installation, copy, give_to_owner};
use crate::commands::network::resume::resume_alone;
use crate::error::{CliError, CliResult};
use crate::output::{Style, shell_quote, stamp};
use crate::session::{Session, say_wrapped};
use crate::settings::{INSTALLED_DIR, Settings};
use e2l_devnet::{NetworkDir, Profile, read_genesis};
use e2l_ledger::Role;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::{Path, PathBuf};

const GUIDE: &str = "deploy/provider/README.md";
/// Marks the peer's `data/` as an unfinished restore's, which a repeated one may replace.
const UNFINISHED: &str = "restoring";
const LEDGER: &str = "data/ledger";

/// Arguments of `e2l portal restore`.
#[derive(Debug, Clone, clap::Args)]
pub struct RestoreArgs {
    /// One backup, or a directory of the portal's backups, of which the newest is taken [default: the portal's own]
    #[arg(value_name = "BACKUP")]
    backup: Option<PathBuf>,
    /// The directory into which you have unpacked the archive of keys and settings
    #[arg(long, value_name = "DIR", default_value = INSTALLED_DIR)]
    dir: PathBuf,
}

/// Runs `e2l portal restore`. It can be repeated after an interruption.
///
/// # Errors
/// The keys or the backup are missing, damaged or of different networks, or the peer still has a ledger.
pub async fn run(args: &RestoreArgs) -> CliResult<()> {
    let home = Installation::at(&args.dir);
    if !NetworkDir::exists(&home.network()) {
        return Err(CliError::usage(
            format!("{} has no keys that you can read", args.dir.display()),
            format!("run it as root, after you have unpacked your archive of keys there: see {GUIDE}"),
        ));
    }
    let session = Session::open(Settings::of_network(&home.network())?, Role::Admin)?;
    let backups = e2l_portal::Settings::load(Some(&home.portal_settings()))
        .map_err(|why| CliError::usage(why, "correct the portal's settings"))?
        .backups;
    let backup = find_backup(args.backup.as_ref().unwrap_or(&backups))?;
    if read_genesis(&backup.join(NetworkDir::GENESIS))?.genesis.digest() != session.network() {
        return Err(CliError::usage(
            format!(
                "{} is a backup of another network than your keys'",
                backup.display()
            ),
            "name another backup, or unpack that network's keys",
        ));
    }
    let (data, marker) = (home.peer.join("data"), home.peer.join(UNFINISHED));
    let can_run = home.peer_can_run();
    let failed = |error: io::Error| CliError::file("restore", &backup, &error);
    let finish = || {
        give_to_owner(&home.peer)
            .and_then(|()| fs::remove_file(&marker))
            .map_err(failed)
    };
    if can_run && marker.exists() {
        finish()?;
    }
    if can_run || data.exists() && !marker.exists() {
        return Err(CliError::refused(
            format!("{} has a ledger or a signing key already", home.peer.display()),
            "start the units. To go back to the backup instead, and lose what is newer, stop them, and move `data` and `signing.key` out of that directory",
        ));
    }
    File::create(&marker).map_err(failed)?;
    if data.exists() {
        set_aside(&data).map_err(failed)?;
    }
    copy(&backup.join(LEDGER), &home.peer.join(LEDGER)).map_err(failed)?;
    let base = resume_alone(&session, &home.peer_settings(), |base| {
        check_is_newest(&backup, base.height, &backups)?;
        restore_customers(&backup, &home.portal).map_err(failed)
    })?;
    finish()?;
    let lines = [
        format!("Restored {}", shell_quote(&backup)),
        format!("The ledger goes on from block {} of {} UTC.", base.height, stamp(base.time_nano)),
        "Other hosts' collectors send their later events again. Enter again what you have changed since: customers, plans, readings, answers, revoked keys and links, and erasures.".to_owned(),
        "next: systemctl start e2l-peer e2l-collector e2l-portal".to_owned(),
    ];
    lines.iter().for_each(|line| say_wrapped(Style::Plain, line));
    Ok(())
}

fn find_backup(directory: &Path) -> CliResult<PathBuf> {
    if directory.join(LEDGER).is_dir() {
        return Ok(directory.to_owned());
    }
    let newest =
        e2l_portal::newest_backup(directory).map_err(|error| CliError::file("read", directory, &error))?;
    newest.map(|(path, _)| path).ok_or_else(|| {
        CliError::usage(
            format!("{} has no backup", directory.display()),
            "mount or copy your backups there, or name their directory",
        )
    })
}

/// Refuses a backup that ends at `height` if the portal has a newer one, whose bills customers may have received.
fn check_is_newest(backup: &Path, height: u64, backups: &Path) -> CliResult<()> {
    match e2l_portal::newest_backup(backups) {
        Ok(Some((newest, later))) if later > height && newest != backup => Err(CliError::refused(
            format!(
                "{} ends at block {height}, and {} at block {later}",
                backup.display(),
                newest.display()
            ),
            "restore the newer one. If that is damaged, move it elsewhere first: its last bills are then lost, and their numbers repeat",
        )),
        _ => Ok(()),
    }
}

/// Renames a file or directory that is in the way.
fn set_aside(path: &Path) -> io::Result<()> {
    let kept = path.with_added_extension(format!("before-{}", crate::unix_now_nano()));
    fs::rename(path, &kept)?;
    let note = format!(
        "What was in the way is now {}. Delete it when you need it no more.",
        kept.display()
    );
    say_wrapped(Style::Warn, &note);
    Ok(())
}

/// Installs the backup's customers' file. One that is there already is kept under another name, because its time stamps
/// and its outbox may be about blocks that the backup lacks.
fn restore_customers(backup: &Path, portal: &Path) -> io::Result<()> {
    let (saved, file) = (backup.join(Profile::CUSTOMERS), portal.join(Profile::CUSTOMERS));
    if !saved.exists() {
        say_wrapped(
            Style::Warn,
            &format!(
                "{} has no {}: no customers' details are restored.",
                backup.display(),
                Profile::CUSTOMERS
            ),
        );
        return Ok(());
    }
    let new = file.with_added_extension("new");
    copy(&saved, &new)?;
    if file.exists() && fs::read(&file)? != fs::read(&new)? {
        set_aside(&file)?;
    }
    let owner = portal.metadata()?;
    lchown(&new, Some(owner.uid()), Some(owner.gid()))?;
    fs::rename(new, file)?;
    File::open(portal)?.sync_all()?;
    // The portal's user may have another id on this machine, and mounted storage may refuse the change.
    if let Err(error) = give_to_owner(portal) {
        say_wrapped(
            Style::Warn,
            &format!(
                "Give all of {} to the portal's user yourself: {error}",
                portal.display()
            ),
        );
    }
    Ok(())
}
