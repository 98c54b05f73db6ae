//! `e2l verify` for a statement's file: recomputes the statement from the file's proofs, and reports who has
//! signed those proofs.

use super::reconcile::{objects, show as show_comparison};
use super::show::text;
use crate::error::{CliError, CliResult};
use crate::files::checkpoint;
use crate::output::{Format, Terminal, quoted, sanitise, sanitise_json, short_stamp};
use crate::session::Session;
use e2l_billing::{InvalidStatement, StatementFile, Verified};
use e2l_ledger::proof::Anchor;
use e2l_reader::Checkpoint;
use e2l_reader::proof_file::difference;
use futures::executor::block_on;
use serde_json::json;
use std::io::Write;
use std::path::Path;
use std::sync::Arc;

/// Verifies a statement against a genesis, and prints the verdict.
///
/// `html` is the bill's text, if the statement came as a bill. `caller` is the user's session, if a network
/// or profile is named.
///
/// # Errors
/// The statement is false (exit 1), or nobody but its issuer vouches for it (exit 3).
pub fn verify_statement(
    (file, html): (&StatementFile, Option<&str>),
    anchor: Anchor,
    (checkpoint, caller): (Option<&Path>, Option<&Session>),
    format: Format,
) -> CliResult<()> {
    let (anchor, statement) = (Arc::new(anchor), &file.statement);
    let customer = caller.filter(|session| session.actor() == statement.customer);
    // Read the checkpoint first: it adds configurations to the anchor, which say who may sign at each height.
    let checkpoint = checkpoint
        .map(|path| checkpoint::require(path, &anchor))
        .transpose()?;
    let verified = match html {
        Some(html) => block_on(file.verify_html(html, Arc::clone(&anchor))),
        None => block_on(file.verify(Arc::clone(&anchor))),
    };
    let verified = verified.map_err(|error| not_valid(file, &error))?;
    if checkpoint
        .is_some_and(|known| known.height == verified.block.height && known.header != verified.block.digest())
    {
        return Err(not_valid(
            file,
            &InvalidStatement::Unproven("it is from a different chain than your checkpoint".to_owned()),
        ));
    }
    customer
        .map(|customer| check_agreements(&verified, &anchor, customer))
        .transpose()?;
    if verified.rests_on_issuer() {
        return Err(CliError::not_proven(
            format!(
                "the statement is NOT proven: only {}, who has issued it, has signed its ledger",
                statement.issuer
            ),
            "one actor can make up such a ledger alone: ask for a network in which you or a third actor run a peer",
        ));
    }
    let mut reservations = verified.reservations(statement);
    if let Some(caller) = caller.map(Session::actor).filter(|actor| {
        ![&statement.issuer, &statement.customer]
            .iter()
            .any(|party| party == actor)
    }) {
        reservations.push(format!(
            "NOT FOR YOU: {} has agreed to its tariff, and not {caller}",
            statement.customer
        ));
    }
    let mut out = std::io::stdout().lock();
    if format != Format::Table {
        let said =
            |said: &e2l_billing::TariffMessage| json!({ "by": said.by.to_string(), "height": said.height });
        let verdict = json!({
            "valid": true, "reservations": reservations, "kind": "statement", "statement": statement, "issued": verified.issued.as_ref().map(said),
            "height": verified.block.height, "signed_by": verified.signed_by, "is_own_agreement": customer.is_some(),
            "agreed": Vec::from_iter(verified.agreements.iter().map(|(agreement, _)| said(agreement))),
            "differences": verified.comparison.as_ref().map(|found| objects(&found.differences, &statement.currency)),
        });
        return Ok(writeln!(out, "{}", sanitise_json(&verdict.to_string()))?);
    }
    let verdict = match reservations.is_empty() {
        true => format!("valid: {}", Verified::VALID),
        false => format!("valid, but {}", sanitise(&reservations.join("; and "))),
    };
    let verdict = Terminal::stdout().wrap(&verdict, "       ");
    writeln!(out, "{verdict}\n\n{}", text(statement, Terminal::stdout()))?;
    for (what, fact) in facts(file, &verified, (checkpoint, customer.is_some())) {
        writeln!(out, "{what:<11} {}", sanitise(&fact))?;
    }
    writeln!(
        out,
        "\nA file cannot show a later cancellation or correction. `e2l statement list` can."
    )?;
    if let Some(comparison) = &verified.comparison {
        let verb = if comparison.differences.is_empty() {
            "agrees."
        } else {
            "differs:\n"
        };
        writeln!(out, "\nThe bill that came with it {verb}")?;
        drop(out);
        show_comparison(comparison, &statement.currency, format)?;
    }
    Ok(())
}

/// Returns the labelled lines under the verdict: who has issued, agreed and signed, the checkpoint and the
/// genesis.
fn facts(
    file: &StatementFile,
    verified: &Verified,
    (checkpoint, is_own): (Option<Checkpoint>, bool),
) -> Vec<(&'static str, String)> {
    let said =
        |said: &e2l_billing::TariffMessage| format!("by {}, {} UTC", said.by, short_stamp(said.time_nano));
    let mut facts = vec![(
        "issued",
        verified
            .issued
            .as_ref()
            .map_or_else(|| "by nobody: it is a draft".to_owned(), said),
    )];
    facts.extend(
        verified
            .agreements
            .iter()
            .map(|(agreement, _)| ("agreed", said(agreement))),
    );
    facts.push((
        "",
        match is_own {
            true => "with a key of your own certificate authority".to_owned(),
            false => "(the customer checks that key by running this with its profile)".to_owned(),
        },
    ));
    facts.push((
        "signed",
        format!(
            "block {} by the peers of {}",
            verified.block.height,
            verified.signed_by.join(", ")
        ),
    ));
    facts.extend(checkpoint.map(|known| {
        (
            "checkpoint",
            format!(
                "block {}: the same network; only `statement show` compares chains",
                known.height
            ),
        )
    }));
    facts.push(("genesis", file.statement.network.to_string()));
    facts
}

/// Checks that each agreement to the tariff was signed with a key that the customer's own authority has
/// certified. An authority counts as the customer's own if it has issued the customer's certificate, or if
/// the customer's copy of the genesis names it.
fn check_agreements(verified: &Verified, anchor: &Anchor, customer: &Session) -> CliResult<()> {
    let own_genesis = &customer.genesis_file().genesis.config;
    let founded_with = Vec::from_iter(
        own_genesis
            .actor(customer.actor())
            .into_iter()
            .flat_map(|actor| actor.authorities.iter()),
    );
    let is_own = |authority: &&Vec<u8>| {
        founded_with.contains(authority) || customer.signer().certificate().is_issued_by(authority)
    };
    for (agreement, signer) in &verified.agreements {
        let config = anchor.config_at(agreement.height);
        let authorities = config
            .actor(customer.actor())
            .into_iter()
            .flat_map(|actor| actor.authorities.iter());
        if !authorities
            .filter(is_own)
            .any(|authority| signer.is_issued_by(authority))
        {
            return Err(CliError::refused(
                format!(
                    "the statement is NOT valid: {} has agreed to its tariff, with a key that your certificate authority has not certified",
                    agreement.by
                ),
                "do not pay it; keep the file, and ask whoever sent it. If you have replaced your authority since, check it with `e2l statement show`",
            ));
        }
    }
    Ok(())
}

fn not_valid(file: &StatementFile, error: &InvalidStatement) -> CliError {
    let why = match error {
        InvalidStatement::Version(_) => {
            return CliError::usage(
                error.to_string(),
                "use the release of e2l that has written it, or a later one",
            );
        }
        InvalidStatement::Other(recomputed) => match difference(&json!(file.statement), &json!(recomputed)) {
            Some((field, claimed, proven)) => format!(
                "it says that `{field}` is {}, but its proofs give {}",
                quoted(claimed),
                quoted(proven)
            ),
            None => error.to_string(),
        },
        InvalidStatement::Page { .. } | InvalidStatement::Unproven(_) => quoted(error),
    };
    CliError::refused(
        format!("the statement is NOT valid: {why}"),
        "do not pay it; keep the file, and ask whoever sent it",
    )
}
