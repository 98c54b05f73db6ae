//! Chooses the certificate authority that signs.
//!
//! An actor that has changed its authority still has the retired one on disk. These commands run offline and cannot ask the
//! network which one it trusts. So they use the authority that has issued a certificate which the actor uses now.

use super::network;
use crate::error::{CliError, CliResult};
use crate::settings::Settings;
use e2l_identity::{Authority, read_certificate};
use e2l_ledger::Certificate;
use std::path::{Path, PathBuf};

/// Loads the authority in `directory`. Without one, it loads the authority in the actor's directory that has issued `in_use`.
///
/// # Errors
/// No such authority is here, or its key cannot be read.
pub(super) fn authority(
    settings: &Settings,
    actor: &str,
    directory: Option<&Path>,
    in_use: Option<&Certificate>,
) -> CliResult<Authority> {
    let directory = match directory {
        Some(directory) => directory.to_owned(),
        None => {
            let network = network(settings)?;
            let home = network.actor_dir(network.actor(Some(actor))?);
            in_use.map_or(Ok(home.join("ca")), |in_use| issuer_of(in_use, &home))?
        }
    };
    Authority::load(actor, &directory).map_err(|error| {
        CliError::usage(
            error,
            "run this where the actor keeps its ca.key; keep that key off other machines",
        )
    })
}

/// The subdirectory of `home` whose ca.pem has issued a certificate. One that also has the key comes first.
fn issuer_of(certificate: &Certificate, home: &Path) -> CliResult<PathBuf> {
    let entries = std::fs::read_dir(home).map_err(|error| CliError::file("read", home, &error))?;
    let directories = entries.filter_map(|entry| Some(entry.ok()?.path()));
    let issuers = directories.filter(|directory| {
        read_certificate(&directory.join("ca.pem")).is_ok_and(|der| certificate.is_issued_by(&der))
    });
    let found = issuers.max_by_key(|directory| directory.join("ca.key").is_file());
    found.ok_or_else(|| {
        CliError::usage(
            format!(
                "no authority in {} has issued the certificate of {}; nothing was written",
                home.display(),
                certificate.member()
            ),
            "name the directory of an authority that the network trusts: --authority DIR",
        )
    })
}
