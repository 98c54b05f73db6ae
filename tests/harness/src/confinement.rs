//! Runs a process with only the privileges that a collector needs.

use crate::engine_host::system;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::Path;
use std::process::Command;

/// The user id and group id of `nobody`.
const USER: u32 = 65534;
/// Makes every mount read-only except the directory `$1`, and checks that the directory `$3` cannot be
/// written. Then runs the remaining arguments as `nobody`, with the extra group `$2` and no way to regain
/// privileges.
const SCRIPT: &str = r#"
set -e
mount --make-rprivate /
mount --bind "$1" "$1"
while read -r _ place _; do
    [ "$place" = "$1" ] || mount -o remount,bind,ro "$place" 2>/dev/null || true
done </proc/self/mounts
if touch "$3/probe" 2>/dev/null; then
    echo "$3 can be written" >&2
    exit 1
fi
group=$2
shift 3
exec setpriv --reuid 65534 --regid 65534 --groups "$group" --no-new-privs --bounding-set=-all --inh-caps=-all "$@"
"#;

/// Returns a wrapper command, to which the caller appends a program and its arguments. The program runs as
/// `nobody`, who owns `home` and is in the group of `socket`. Only `spool` is writable. Needs root.
///
/// # Panics
/// The files' owner or permissions cannot be changed.
pub fn confined(home: &Path, spool: &Path, socket: &Path) -> Command {
    std::fs::create_dir_all(spool).expect("a spool");
    give_away(home, socket);
    let group = std::fs::metadata(socket).expect("a socket").gid();
    let mut command = system("unshare");
    command.args(["--mount", "sh", "-c", SCRIPT, "sh"]);
    command.arg(spool).arg(group.to_string()).arg(home);
    command
}

/// Makes `nobody` the owner of `home`, and lets that user traverse the directories above `home` and `socket`.
/// Needs root.
///
/// # Panics
/// The files' owner or permissions cannot be changed.
pub fn give_away(home: &Path, socket: &Path) {
    own(home);
    // Change only directories that tests have created, which are inside the temporary directory.
    let ours = |path: &&Path| path.starts_with(std::env::temp_dir()) && **path != std::env::temp_dir();
    for path in home.ancestors().chain(socket.ancestors().skip(1)).filter(ours) {
        let mode = std::fs::metadata(path).expect("it is there").permissions().mode();
        if mode & 0o001 == 0 {
            let reachable = PermissionsExt::from_mode(mode | 0o001);
            std::fs::set_permissions(path, reachable).expect("a way there");
        }
    }
}

fn own(path: &Path) {
    chown(path, Some(USER), Some(USER)).expect("an owner");
    if path.is_dir() {
        let entries = std::fs::read_dir(path).expect("a directory").flatten();
        entries.for_each(|entry| own(&entry.path()));
    }
}
