//! Turns a statement's verdict into text and an exit code.

use crate::error::{CliError, CliResult};
use crate::output::quoted;
use crate::values::overrides::Override;
use clap::ValueEnum;
use e2l_query::{Outcome, ReasonKind, Verdict};

/// Waives the reasons that `--allow` names.
pub fn allow(verdict: &mut Verdict, allowed: &[Override]) {
    verdict.allow(|waiver| Override::from_str(waiver, false).is_ok_and(|value| allowed.contains(&value)));
}

/// Returns one line for each reason.
pub fn reasons(verdict: &Verdict) -> impl Iterator<Item = String> {
    verdict
        .reasons
        .iter()
        .map(|reason| format!("- {}", quoted(&reason.text)))
}

/// Returns the verdict on the statement `subject`, followed by its reasons.
pub fn in_words(verdict: &Verdict, subject: &str) -> String {
    let headline = format!("{subject} is {}", verdict.headline());
    Vec::from_iter(std::iter::once(headline).chain(reasons(verdict))).join("\n")
}

/// Fails with the verdict and its exit code, unless the statement is valid.
pub fn require_valid(verdict: &Verdict, subject: &str) -> CliResult<()> {
    fail_unless_valid(verdict, in_words(verdict, subject))
}

/// Fails only if the issuer has signed a statement that does not follow from the ledger.
pub fn refuse_false(verdict: &Verdict, subject: &str) -> CliResult<()> {
    match verdict.is_false() {
        true => require_valid(verdict, subject),
        false => Ok(()),
    }
}

/// Fails with `message` and the verdict's exit code, unless the statement is valid.
pub fn fail_unless_valid(verdict: &Verdict, message: String) -> CliResult<()> {
    let mut next = verdict.advice().unwrap_or_default().to_owned();
    if verdict
        .objections()
        .next()
        .is_some_and(|reason| reason.code == ReasonKind::UnknownNetwork)
    {
        next += ": add --fingerprint HASH or --previous FILE";
    }
    // The option is of use only if it waives every reason.
    let waivers: Option<Vec<_>> = verdict.objections().map(|reason| reason.code.waiver()).collect();
    if let Some(mut waivers) = waivers {
        waivers.dedup();
        next += &format!(
            ". To go on anyway, repeat this command with `--allow {}`",
            waivers.join(",")
        );
    }
    match verdict.outcome() {
        Outcome::Valid => Ok(()),
        Outcome::Undecided => Err(CliError::not_proven(message, next)),
        Outcome::Invalid => Err(CliError::refused(message, next)),
    }
}
