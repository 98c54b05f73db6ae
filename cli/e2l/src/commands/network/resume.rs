//! `e2l network resume`: the actors go on from a common block, with new signing keys
//! (docs/how-to/recovery.md).
//!
//! ```text
//!   report ──► exchange the reports ──► sign ──► exchange the signed files ──► finish
//! ```
//!
//! Each administrator runs the three commands beside its stopped peer. They call no peer. Only `e2l-peer`
//! opens the peer's files.

mod draft;
mod files;
mod signed;
mod summary;
#[cfg(test)]
mod tests;

use crate::error::{CliError, CliResult};
use crate::output::shell_quote;
use crate::session::Session;
use crate::settings::{IdentitySource, Settings};
use crate::values::peer_address::peer_address;
use crate::{say, unix_now_nano};
use draft::Draft;
use e2l_devnet::sibling;
use e2l_ledger::proof::Report;
use e2l_ledger::{Canonical, Certificate, Digest, Header};
use files::{Hex, ReportFile, VERSION};
use signed::{SignedFile, approve};
use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Arguments of `e2l network resume`.
#[derive(Debug, Clone, clap::Args)]
pub struct ResumeArgs {
    /// The peer.toml of your stopped peer [default: actors/NAME/peer/peer.toml in the network directory]
    #[arg(long, global = true, value_name = "FILE")]
    peer_config: Option<PathBuf>,
    #[command(subcommand)]
    step: Step,
}

#[derive(Debug, Clone, clap::Subcommand)]
enum Step {
    /// Describe your peer's ledger for the other actors, and create its next signing key (step 1)
    Report {
        /// Your peer's address after the resume, as HOST:PORT [default: its present address]
        #[arg(long, value_name = "ADDRESS", value_parser = peer_address)]
        address: Option<String>,
        /// File to write the report to
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Sign the resume that follows from the reports; this retires your peer's signing key for good (step 2)
    ///
    /// All signers must give the same reports, and the same --drop and --revoke.
    Sign {
        /// The report of each actor that signs, including yours
        #[arg(required = true, value_name = "REPORT")]
        reports: Vec<PathBuf>,
        /// Remove this actor from the network; repeatable
        #[arg(long, value_name = "ACTOR")]
        drop: Vec<String>,
        /// Revoke the key of this certificate; repeatable
        #[arg(long, value_name = "FILE")]
        revoke: Vec<PathBuf>,
        /// File to write the signed resume to
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Check all signatures, and prepare your peer's next start (step 3)
    Finish {
        /// The signed file of each signer, including yours
        #[arg(required = true, value_name = "SIGNED")]
        signed: Vec<PathBuf>,
    },
}

impl ResumeArgs {
    /// Returns the path of the stopped peer's `peer.toml`.
    ///
    /// # Errors
    /// The options do not identify one peer.
    pub fn peer_config(&self, settings: &Settings) -> CliResult<PathBuf> {
        match (&settings.place, &self.peer_config) {
            (IdentitySource::Network(network), _)
                if matches!(self.step, Step::Sign { .. })
                    && settings.actor.is_none()
                    && network.actors().len() > 1 =>
            {
                Err(CliError::usage(
                    "signing a resume cannot be undone, and it is not clear whose peer is meant",
                    format!("add --actor with one of: {}", network.actors().join(", ")),
                ))
            }
            (_, Some(file)) => Ok(file.clone()),
            (IdentitySource::Network(network), None) => {
                let actor = network.actor(settings.actor.as_deref())?;
                Ok(network.actor_dir(actor).join("peer/peer.toml"))
            }
            (IdentitySource::Profile(_), None) => Err(CliError::usage(
                "a profile does not say where your peer's files are",
                "add --peer-config FILE",
            )),
        }
    }
}

/// Runs one step of the resume. `peer` is the path of the stopped peer's `peer.toml`.
///
/// # Errors
/// The peer is running, a file cannot be used, or the files make no valid resume.
pub fn run(session: &Session, args: &ResumeArgs, peer: &Path) -> CliResult<()> {
    match &args.step {
        Step::Report { address, out } => report(session, peer, address.clone(), out),
        Step::Sign {
            reports,
            drop,
            revoke,
            out,
        } => {
            let reports = read_all(reports, ReportFile::read)?;
            let revoked = BTreeSet::from_iter(read_all(revoke, key_of)?);
            let dropped = BTreeSet::from_iter(drop.iter().cloned());
            let draft = Draft::new(&session.genesis_file().genesis, &reports, dropped, revoked)?;
            sign(session, peer, &draft, out)
        }
        Step::Finish { signed } => finish(session, peer, &read_all(signed, SignedFile::read)?),
    }
}

/// Runs all steps for a network's only voter, and returns the base. The callback `before_installing` gets the base
/// after the resume is verified, and before any irreversible step.
///
/// # Errors
/// The peer runs, it has no readable final block, or the network has other voters.
pub fn resume_alone(
    session: &Session,
    peer: &Path,
    before_installing: impl FnOnce(&Header) -> CliResult<()>,
) -> CliResult<Header> {
    let (genesis, mut file) = (&session.genesis_file().genesis, own_report(session, peer, None)?);
    if file.report.0.finality.is_none() {
        return Err(CliError::refused(
            "the backup's ledger is damaged or empty, or the peer's `data_dir` is not the default",
            "name an older backup, or resume by hand (docs/how-to/recovery.md)",
        ));
    }
    // The lost disk may have had a later resume than the backup knows, and collectors follow only a higher epoch than theirs.
    // So the epoch is the highest allowed: the Unix time.
    let Hex(report) = &mut file.report;
    report.epoch = report.epoch.max(e2l_identity::unix_now().unsigned_abs() - 1);
    let draft = Draft::new(genesis, &[file], BTreeSet::new(), BTreeSet::new())?;
    draft.check_time(unix_now_nano())?;
    let approved = approve(
        genesis,
        session.actor(),
        &[SignedFile::new(&draft, session.signer())?],
    )?;
    before_installing(&draft.resume.base)?;
    run_peer("retire", peer, &draft.resume.encode())?;
    run_peer("install", peer, &approved.encode())?;
    Ok(draft.resume.base)
}

fn own_report(session: &Session, peer: &Path, address: Option<String>) -> CliResult<ReportFile> {
    let report = Report::decode(&run_peer("report", peer, &[])?)
        .map_err(|error| CliError::usage(error, "install e2l and e2l-peer of the same release"))?;
    let file = ReportFile {
        version: VERSION,
        actor: session.actor().to_owned(),
        address,
        report: Hex(report),
    };
    file.verify(session.anchor())
        .map_err(|why| CliError::usage(why, "check --peer-config and --actor"))?;
    Ok(file)
}

fn report(session: &Session, peer: &Path, address: Option<String>, out: &Path) -> CliResult<()> {
    let file = own_report(session, peer, address)?;
    files::write(out, &file)?;
    let Hex(report) = &file.report;
    let final_height = report.finality.as_ref().map_or(0, |proof| proof.header.height);
    let ledger = match report.headers.last() {
        Some(newest) => format!("newest height {}, final height {final_height}", newest.height),
        None => "its ledger is lost or empty".to_owned(),
    };
    writeln!(std::io::stdout(), "{}: {ledger}", file.actor)?;
    session.note(&format!("from {}", shell_quote(peer)));
    session.note("next: keep the peer stopped, and exchange the reports.");
    session.note("Then run `e2l network resume sign` with all of them.");
    Ok(())
}

fn sign(session: &Session, peer: &Path, draft: &Draft, out: &Path) -> CliResult<()> {
    draft.check_time(unix_now_nano())?;
    let file = SignedFile::new(draft, session.signer())?;
    let summary = summary::of(draft, file.digest());
    write!(std::io::stdout(), "{summary}")?;
    // Retire the old signing key first: the approval must not leave this process while that key can still
    // sign.
    run_peer("retire", peer, &draft.resume.encode())?;
    files::write(out, &file)?;
    session.note("next: compare the resume's digest with the other signers. If you agree with");
    session.note("all of it, exchange the signed files, and run `e2l network resume finish`.");
    Ok(())
}

fn finish(session: &Session, peer: &Path, signed: &[SignedFile]) -> CliResult<()> {
    let approved = approve(&session.genesis_file().genesis, session.actor(), signed)?;
    run_peer("install", peer, &approved.encode())?;
    say!("The resume is installed. It is in force when the signers' peers run.");
    say!("Start yours:\n  e2l-peer --config {}", shell_quote(peer));
    Ok(())
}

fn read_all<T>(paths: &[PathBuf], read: fn(&Path) -> CliResult<T>) -> CliResult<Vec<T>> {
    paths.iter().map(|path| read(path)).collect()
}

/// Digest of the key in a certificate file.
fn key_of(path: &Path) -> CliResult<Digest> {
    let next = "give --revoke a member's certificate, as a PEM file";
    let der = e2l_identity::read_certificate(path).map_err(|error| CliError::usage(error, next))?;
    let certificate = Certificate::parse(&der)
        .map_err(|error| CliError::usage(format!("{}: {error}", path.display()), next))?;
    Ok(certificate.key_digest())
}

/// Runs one step of `e2l-peer resume`, and returns its output.
fn run_peer(step: &str, config: &Path, input: &[u8]) -> CliResult<Vec<u8>> {
    let program = sibling("e2l-peer")?;
    let failed = |error: std::io::Error| CliError::file("run", &program, &error);
    let mut child = Command::new(&program)
        .args(["resume", step, "--config"])
        .arg(config)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(failed)?;
    if let Some(mut stdin) = child.stdin.take() {
        // The write fails if the process has already exited. Its standard error then has the reason.
        let _ = stdin.write_all(input);
    }
    let output = child.wait_with_output().map_err(failed)?;
    if output.status.success() {
        return Ok(output.stdout);
    }
    let said = String::from_utf8_lossy(&output.stderr);
    let why = match said.trim().trim_start_matches("error: ") {
        "" => format!("e2l-peer has ended with {}", output.status),
        why => why.to_owned(),
    };
    Err(CliError::refused(
        why,
        "correct that, and run this command again (docs/how-to/recovery.md)",
    ))
}
