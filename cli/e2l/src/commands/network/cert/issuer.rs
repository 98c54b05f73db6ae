//! Chooses the certificate authority that signs a new certificate.
//!
//! An actor that has changed its authority may still have the retired one on disk. The `e2l network cert`
//! commands run offline, and cannot ask the network which authority it trusts. So they pick an authority only
//! if the choice is unambiguous.

use super::network;
use crate::error::{CliError, CliResult};
use crate::settings::Settings;
use e2l_identity::{Authority, Issued, read_certificate};
use e2l_ledger::Certificate;
use std::path::{Path, PathBuf};

/// Loads the authority in `directory`. Without a directory, it loads the actor's only authority, which must
/// have issued the certificate `in_use`.
///
/// # Errors
/// The choice is ambiguous, or the authority's key cannot be read.
pub(super) fn authority(
    settings: &Settings,
    actor: &str,
    directory: Option<&Path>,
    in_use: Option<&Certificate>,
) -> CliResult<Authority> {
    let directory = match directory {
        Some(file) if file.is_file() => {
            return Err(CliError::usage(
                format!("--authority: {} is a file", file.display()),
                "name the directory that holds ca.pem and ca.key",
            ));
        }
        Some(directory) => directory.to_owned(),
        None => {
            let network = network(settings)?;
            let home = network.actor_dir(network.actor(Some(actor))?);
            sole_authority(&home, in_use)?
        }
    };
    Authority::load(actor, &directory).map_err(|error| {
        CliError::usage(
            error,
            "run this where the actor keeps its ca.key; keep that key off other machines",
        )
    })
}

/// Checks that a new certificate verifies against its authority.
///
/// # Errors
/// The authority belongs to another actor, or was not created by `e2l`.
pub(super) fn check(issued: &Issued, authority: &Authority, actor: &str) -> CliResult<()> {
    let certificate = Certificate::parse(&issued.certificate_der);
    if certificate.is_ok_and(|certificate| certificate.is_issued_by(authority.certificate_der())) {
        return Ok(());
    }
    Err(CliError::usage(
        format!("that authority was not made for `{actor}` by `e2l`; nothing was written"),
        format!("name the directory of an authority of `{actor}`: --authority DIR"),
    ))
}

/// Returns the only subdirectory of `home` that has a `ca.pem`. That authority must have issued `in_use`.
fn sole_authority(home: &Path, in_use: Option<&Certificate>) -> CliResult<PathBuf> {
    let entries = std::fs::read_dir(home).map_err(|error| CliError::file("read", home, &error))?;
    let mut found = Vec::from_iter(entries.filter_map(|entry| Some(entry.ok()?.path())));
    found.retain(|directory| directory.join("ca.pem").is_file());
    let ambiguous = |why: String| {
        CliError::usage(
            format!("{why}; nothing was written"),
            "name the directory of an authority that the network trusts: --authority DIR",
        )
    };
    if found.is_empty() {
        let what = format!(
            "{} has no directory with ca.pem and ca.key; nothing was written",
            home.display()
        );
        return Err(CliError::usage(
            what,
            "bring `ca/` back from offline storage, and name it: --authority DIR",
        ));
    }
    let [directory] = found.as_slice() else {
        return Err(ambiguous(format!(
            "{} holds {} authorities",
            home.display(),
            found.len()
        )));
    };
    let der = read_certificate(&directory.join("ca.pem")).map_err(|error| ambiguous(error.to_string()))?;
    match in_use {
        Some(certificate) if !certificate.is_issued_by(&der) => Err(ambiguous(format!(
            "{} has not issued the certificate of {}, so it may be retired",
            directory.display(),
            certificate.member()
        ))),
        _ => Ok(directory.clone()),
    }
}
