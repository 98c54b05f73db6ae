//! `e2l cert renew`.

use super::{MadeTable, issuer};
use crate::error::{CliError, CliResult};
use crate::settings::Settings;
use e2l_identity::{Authority, Validity, addresses_in, read_certificate};
use e2l_ledger::Certificate;
use std::path::{Path, PathBuf};
use time::OffsetDateTime;

/// Certificates that get a successor.
#[derive(Debug, Clone, clap::Args)]
pub struct RenewArgs {
    /// Certificates (PEM files), each with its key beside it under the same name, ending in `.key`. Files named ca.pem are skipped
    #[arg(required = true, value_name = "CERTIFICATE")]
    pub certificates: Vec<PathBuf>,
    /// How long they hold, days [default: as long as the old ones did]
    #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(i64).range(1..=3650))]
    pub days: Option<i64>,
    /// Directory of the authority that issues them: ca.pem and ca.key [default: the one in actors/NAME that has issued the old certificate]
    #[arg(long, value_name = "DIR")]
    pub authority: Option<PathBuf>,
}

/// Renews each certificate with a new key, in its place.
pub(super) fn run(args: &RenewArgs, settings: &Settings) -> CliResult<()> {
    // A pattern such as `actors/NAME/*/*.pem` also matches the authorities.
    let members = args.certificates.iter().filter(|path| !path.ends_with("ca.pem"));
    // Load everything before the first file is replaced.
    let mut old = Vec::new();
    for path in members {
        let certificate = read(path)?;
        let (actor, named) = (&certificate.member().actor, args.authority.as_deref());
        let authority = issuer::authority(settings, actor, named, Some(&certificate))?;
        old.push((path, certificate, authority));
    }
    if old.is_empty() {
        return Err(CliError::usage(
            "ca.pem is the certificate of an authority, which cannot be renewed",
            "name a member's certificate, or make a new authority with `e2l cert authority`",
        ));
    }
    let mut table = MadeTable::default();
    for (path, certificate, authority) in old {
        let days = args.days.unwrap_or_else(|| days_of(&certificate));
        renew(path, &certificate, &authority, days)?;
        table.push(
            certificate.member(),
            path.clone(),
            path.with_extension("key"),
            days,
        );
    }
    table.print(settings.format)
}

/// How long a certificate holds in all, whole days.
fn days_of(certificate: &Certificate) -> i64 {
    certificate
        .not_after()
        .saturating_sub(certificate.not_before())
        .div_euclid(86_400)
        .max(1)
}

/// Reads a member's certificate.
///
/// # Errors
/// The file cannot be read, or is not a member's certificate.
pub(super) fn read(path: &Path) -> CliResult<Certificate> {
    let next = "name a member's certificate file (PEM)";
    if path.extension().is_some_and(|ending| ending == "key") {
        return Err(CliError::usage(format!("{} is a key", path.display()), next));
    }
    let der = read_certificate(path).map_err(|error| CliError::usage(error, next))?;
    Certificate::parse(&der).map_err(|error| CliError::usage(format!("{}: {error}", path.display()), next))
}

fn renew(path: &Path, old: &Certificate, authority: &Authority, days: i64) -> CliResult<()> {
    let validity = Validity::days(OffsetDateTime::now_utc(), days);
    authority
        .issue(old.network(), old.member(), validity, &addresses_in(old.der()))
        .and_then(|issued| issued.replace(path, &path.with_extension("key")))
        .map_err(|error| super::refuse(error, path))
}
