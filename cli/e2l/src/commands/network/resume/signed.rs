//! Each administrator's signed resume, and the combination of all into an approved resume.

use super::draft::Draft;
use super::files::{Hex, VERSION, read};
use crate::error::{CliError, CliResult};
use crate::output::quoted;
use e2l_ledger::governance::{ApprovedResume, Resume};
use e2l_ledger::{Digest, Genesis, Header, NetworkConfig, SignedRequest, Signer};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;

/// The file that `e2l network resume sign` writes.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SignedFile {
    version: u32,
    resume: Hex<Resume>,
    /// The administrator's approval.
    request: Hex<SignedRequest>,
    /// The administrator's certificate: DER, in hexadecimal.
    certificate: String,
    /// The headers up to the base.
    headers: Vec<Hex<Header>>,
    /// The configuration in force after the base. The base's header holds its digest.
    config: Hex<NetworkConfig>,
    /// All keys that this configuration revokes, in order.
    revoked: Vec<Digest>,
}

impl SignedFile {
    /// Signs a draft. It refuses an administrator whose approval would not count.
    pub fn new(draft: &Draft, signer: &dyn Signer) -> CliResult<Self> {
        let (resume, certificate) = (&draft.resume, signer.certificate());
        let member = certificate.member();
        if !resume.signers.contains_key(&member.actor) {
            return Err(CliError::usage(
                format!("none of the reports is that of {}", member.actor),
                "name your own report too",
            ));
        }
        let checked = match resume.revoked.contains(&certificate.key_digest()) {
            true => Err("the resume revokes its key".to_owned()),
            false => [&draft.before, &draft.certified_config]
                .into_iter()
                .try_for_each(|config| certificate.check(config, resume.time_nano))
                .map_err(quoted),
        };
        checked.map_err(|why| {
            CliError::refused(
                format!("{member} cannot sign this resume: {why}"),
                "run `e2l network cert renew` with an authority that the base trusts, and make a new report",
            )
        })?;
        Ok(Self {
            version: VERSION,
            resume: Hex(resume.clone()),
            request: Hex(resume.sign(&draft.before, signer)),
            certificate: hex::encode(certificate.der()),
            headers: draft.headers.iter().cloned().map(Hex).collect(),
            config: Hex(draft.before.config().clone()),
            revoked: draft.before.revoked_since(0),
        })
    }

    pub fn read(path: &Path) -> CliResult<Self> {
        read(path, "sign")
    }

    /// Returns the resume's digest, which is the same for all signers.
    pub fn digest(&self) -> Digest {
        self.request.0.header.call
    }

    fn actor(&self) -> &str {
        &self.request.0.header.sender.actor
    }
}

/// Combines and verifies the signers' approvals. The resume and its headers are taken from the file of
/// `own_actor`.
pub fn approve(genesis: &Genesis, own_actor: &str, files: &[SignedFile]) -> CliResult<ApprovedResume> {
    let own = files.iter().find(|file| file.actor() == own_actor);
    let own = own.ok_or_else(|| missing(own_actor))?;
    let Hex(resume) = &own.resume;
    if let Some(other) = files.iter().find(|file| file.resume.0 != *resume) {
        return Err(CliError::refused(
            format!(
                "{} has signed a different resume from {own_actor}, probably with other reports or options",
                quoted(other.actor())
            ),
            "all run `e2l network resume sign` again, with the same reports, --drop and --revoke",
        ));
    }
    let by_actor = BTreeMap::from_iter(files.iter().map(|file| (file.actor(), file)));
    let signers = resume.signers.keys().map(String::as_str);
    let absent = Vec::from_iter(signers.filter(|actor| !by_actor.contains_key(actor)));
    if !absent.is_empty() {
        return Err(missing(&absent.join(" and ")));
    }
    let mut approvals = Vec::new();
    for file in by_actor.values() {
        approvals.push((
            file.request.0.clone(),
            hex::decode(&file.certificate).map_err(invalid)?,
        ));
    }
    if resume.base.network != genesis.digest() {
        return Err(invalid("it is for another network"));
    }
    let before = genesis.in_force().followed_by(own.config.0.clone(), &own.revoked);
    let before = before.ok_or_else(|| invalid("the list of revoked keys is altered"))?;
    let approved = ApprovedResume {
        proposal: resume.proposal(approvals).map_err(invalid)?,
        headers: own.headers.iter().map(|header| header.0.clone()).collect(),
    };
    approved.resume().map_err(invalid)?;
    Resume::verify(&approved.proposal, &before).map_err(invalid)?;
    Ok(approved)
}

fn missing(actors: &str) -> CliError {
    CliError::usage(
        format!("the signed file of {} is missing", quoted(actors)),
        "name the file of each signer. To go on without one, the others sign again without its report",
    )
}

fn invalid(why: impl std::fmt::Display) -> CliError {
    CliError::refused(
        format!("the signed files make no valid resume: {}", quoted(why)),
        "get the files again from their signers",
    )
}
