//! Drops root privileges before any key or file is opened.

use crate::source::SourceSpec;
use nix::errno::Errno;
use nix::sys::prctl::set_no_new_privs;
use nix::unistd::{Gid, Uid, User, geteuid, getgrouplist, setgid, setgroups, setuid};
use std::ffi::CString;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Docker's usual socket.
const DOCKER: &str = "/var/run/docker.sock";

/// Why a collector does not become the user that its configuration names.
#[derive(Debug, thiserror::Error)]
pub enum PrivilegeError {
    /// The host has no user of this name.
    #[error(
        "`user` is `{0}`, and this host has no such user: `adduser --system {0}`, or correct the configuration"
    )]
    NoUser(String),
    /// The process is not root, so it cannot change its user.
    #[error(
        "`user` is `{name}`, and this program was started as user {found}, who cannot become another: start it as \
         `{name}`, or as root"
    )]
    NotRoot {
        /// The configured user.
        name: String,
        /// The user that runs the process.
        found: Uid,
    },
    /// A system call failed.
    #[error("this program cannot become user `{name}`: {what}: {source}")]
    System {
        /// The configured user.
        name: String,
        /// The step that failed.
        what: &'static str,
        /// The system call's error.
        source: Errno,
    },
}

/// Switches permanently to the named user, with that user's groups and the group of the container engine's
/// socket. Does nothing if the process already runs as that user.
///
/// Call it before other threads start, and before keys and files are opened.
///
/// # Errors
/// The user does not exist, the process is not root, or a system call fails.
pub fn become_user(name: &str, source: &SourceSpec) -> Result<(), PrivilegeError> {
    let failed = |what| {
        move |source| PrivilegeError::System {
            name: name.to_owned(),
            what,
            source,
        }
    };
    let found = User::from_name(name).map_err(failed("it cannot be looked up"))?;
    let user = found.ok_or_else(|| PrivilegeError::NoUser(name.to_owned()))?;
    let me = geteuid();
    if me == user.uid {
        return Ok(());
    }
    if !me.is_root() {
        return Err(PrivilegeError::NotRoot {
            name: name.to_owned(),
            found: me,
        });
    }
    let c_name = CString::new(name).map_err(|_| PrivilegeError::NoUser(name.to_owned()))?;
    let mut groups = getgrouplist(&c_name, user.gid).map_err(failed("its groups"))?;
    groups.extend(socket_group(source).filter(|group| !groups.contains(group)));
    setgroups(&groups).map_err(failed("its groups"))?;
    setgid(user.gid).map_err(failed("its group"))?;
    setuid(user.uid).map_err(failed("itself"))?;
    set_no_new_privs().map_err(failed("no new privileges"))
}

/// Returns whether this program runs as root.
pub fn is_root() -> bool {
    geteuid().is_root()
}

/// Returns the group that owns the container engine's socket. With Docker Desktop and containerd, root's
/// group owns the socket.
fn socket_group(source: &SourceSpec) -> Option<Gid> {
    let socket = match source {
        SourceSpec::Docker => Path::new(DOCKER),
        SourceSpec::Socket(socket)
        | SourceSpec::Podman(Some(socket))
        | SourceSpec::Containerd(Some(socket))
        | SourceSpec::Kubernetes(Some(socket)) => socket,
        _ => return None,
    };
    Some(Gid::from_raw(std::fs::metadata(socket).ok()?.gid()))
}
