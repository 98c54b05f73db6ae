//! `e2l network cert renew`: replaces certificates and keys in place.

use super::{CertificateTable, issuer};
use crate::error::{CliError, CliResult};
use crate::output::Style;
use crate::session::say_wrapped;
use crate::settings::Settings;
use e2l_identity::{Issued, Validity, addresses_in, read_certificate};
use e2l_ledger::{Certificate, Digest, Member};
use jiff::Timestamp;
use std::path::{Path, PathBuf};

/// Arguments of `e2l network cert renew`.
#[derive(Debug, Clone, clap::Args)]
pub struct RenewArgs {
    /// Certificate files (NAME.pem), each with its NAME.key beside it. Authorities are skipped
    #[arg(required = true, value_name = "CERTIFICATE")]
    pub certificates: Vec<PathBuf>,
    /// Days that the new certificates are valid [default: as long as the old ones]
    #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(i64).range(1..=3650))]
    pub days: Option<i64>,
    /// Directory with the issuing authority's ca.pem and ca.key [default: the only one in actors/NAME]
    #[arg(long, value_name = "DIR")]
    pub authority: Option<PathBuf>,
}

/// The warning to show if a new certificate is from a different authority than the old one. This command runs
/// offline, so it cannot check that the network trusts the new authority.
const NEW_ISSUER: &str = "the new certificates are from another authority than the old ones. They work only if the network \
    trusts that authority. If it does not, run this command again with the right --authority before you restart a daemon";

/// A new certificate that is not written yet.
struct Renewal<'a> {
    path: &'a Path,
    member: Member,
    old_key: Digest,
    days: i64,
    issued: Issued,
    changes_issuer: bool,
}

/// Replaces each certificate and its key. All certificates are issued before the first file is replaced.
pub(super) fn run(args: &RenewArgs, settings: &Settings) -> CliResult<()> {
    // Skip the authorities' certificates, which a shell pattern such as `actors/NAME/*/*.pem` also matches.
    let members = args
        .certificates
        .iter()
        .filter(|path| !path.ends_with("ca.pem") && !path.ends_with("enrolment.pem"));
    let renewals = members.map(|path| issue(path, args, settings));
    let renewals = renewals.collect::<CliResult<Vec<_>>>()?;
    if renewals.is_empty() {
        return Err(CliError::usage(
            "ca.pem is the certificate of an authority, which cannot be renewed",
            "name a member's certificate, or make a new authority with `e2l network cert authority`",
        ));
    }
    let mut table = CertificateTable::default();
    for renewal in &renewals {
        let (path, key) = (renewal.path, renewal.path.with_extension("key"));
        let replaced = renewal.issued.replace(path, &key);
        replaced.map_err(|error| super::refuse(error, path))?;
        table.push(&renewal.member, path.to_owned(), key, renewal.days);
    }
    table.print(settings.format)?;
    if let [only] = renewals.as_slice() {
        crate::say!("this does not revoke the old key, which is\nkey:{}", only.old_key);
    }
    if renewals.iter().any(|renewal| renewal.changes_issuer) {
        say_wrapped(Style::Warn, NEW_ISSUER);
    }
    Ok(())
}

/// Issues the certificate that will replace the one at `path`.
fn issue<'a>(path: &'a Path, args: &RenewArgs, settings: &Settings) -> CliResult<Renewal<'a>> {
    let old = read(path)?;
    let sibling = path.with_extension("pem");
    if sibling != path && sibling.exists() {
        return Err(CliError::usage(
            format!(
                "renewing {} would replace the key of {}",
                path.display(),
                sibling.display()
            ),
            "name the .pem file",
        ));
    }
    let member = old.member().clone();
    let authority = issuer::authority(settings, &member.actor, args.authority.as_deref(), Some(&old))?;
    let days = args.days.unwrap_or_else(|| days_of(&old));
    let validity = Validity::days(Timestamp::now(), days);
    let issued = authority
        .issue(old.network(), &member, validity, &addresses_in(old.der()))
        .map_err(|error| super::refuse(error, path))?;
    issuer::check(&issued, &authority, &member.actor)?;
    Ok(Renewal {
        path,
        member,
        old_key: old.key_digest(),
        days,
        issued,
        changes_issuer: !old.is_issued_by(authority.certificate_der()),
    })
}

/// Returns a certificate's total lifetime in whole days, from 1 to 3650.
fn days_of(certificate: &Certificate) -> i64 {
    certificate
        .not_after()
        .saturating_sub(certificate.not_before())
        .div_euclid(86_400)
        .clamp(1, 3650)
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
