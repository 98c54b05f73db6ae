//! The checks before a statement is issued, which fixes what its period costs.

use crate::commands::billing::live_reader;
use crate::commands::tariff::some_of;
use crate::error::{CliError, CliResult};
use crate::output::{quoted, sanitise};
use crate::session::Session;
use crate::unix_now_nano;
use crate::values::overrides::Override;
use e2l_billing::{Pricing, Statement, Succession, UnconfirmedRuns};
use e2l_query::CheckedStatement;
use e2l_reader::rfc3339;

/// Checks that a draft, which `pricing` yields, is ready to be issued. Unless `is_issued` is set, it only warns.
///
/// # Errors
/// The draft is not ready, or no peer answers.
pub async fn check(
    session: &Session,
    draft: &CheckedStatement,
    pricing: &Pricing<'_>,
    is_issued: bool,
) -> CliResult<()> {
    let CheckedStatement {
        record,
        statement,
        evidence,
        ..
    } = draft;
    if is_issued {
        check_reported(statement, pricing)?;
        check_excluded(session, draft)?;
    }
    let refuse = |what: String, next: String| match is_issued {
        true => Err(CliError::refused(
            format!("{} is not issued: {what}", statement.name()),
            next,
        )),
        false => {
            session.warn(&format!("it cannot be issued like this: {what}"));
            Ok(())
        }
    };
    if let Some(Succession {
        role,
        before,
        after,
        from,
    }) = pricing.succession()
    {
        refuse(
            format!(
                "its {role} changes from {} to {} on {from}",
                sanitise(&before.name),
                sanitise(&after.name)
            ),
            format!("issue one statement with --until {from}, and then the next"),
        )?;
    }
    for (correction, buyer) in pricing.corrections_of_other_buyers() {
        session.warn(&format!(
            "the correction of statement {}, {} {}, is for the time of another buyer, {}: offset it with --add, and settle it with them",
            correction.statement, correction.amount, statement.currency, sanitise(&buyer.name)
        ));
    }
    // These pages prove nothing that the statement says, so they stay out of its file.
    let with_quiet = live_reader(session)?
        .of(&record.name)
        .with_quiet(record, evidence)
        .await?;
    if let Some(runs) = pricing.unconfirmed(statement, with_quiet.as_ref()) {
        let what = unconfirmed_in_words(&runs, statement);
        match runs.are_awaited && !session.allows(Override::Outage) {
            true => refuse(
                what,
                "`e2l status collectors` shows why. Once the runs are confirmed, the statement bills them in full. \
                 To give that amount up, add --allow outage"
                    .to_owned(),
            )?,
            false => session.warn(&what),
        }
    }
    if let Some(version) = record.unagreed_taxes() {
        session.warn(&format!(
            "version {} has other taxes from {} on, and waits for {}'s agreement; this statement has the agreed ones",
            version.version, version.from, statement.customer
        ));
    }
    Ok(())
}

fn unconfirmed_in_words(runs: &UnconfirmedRuns, statement: &Statement) -> String {
    let collectors = Vec::from_iter(runs.collectors.iter().map(ToString::to_string));
    format!(
        "{} {} before tax are at stake, because {} has not confirmed since {} that these containers still run: {}",
        runs.amount,
        statement.currency,
        some_of(collectors.iter()),
        quoted(statement.time_in_words(&rfc3339(runs.since))),
        some_of(runs.containers.values())
    )
}

/// Checks that all collectors and witnesses for which the statement must wait have reported up to the end of
/// its period.
fn check_reported(statement: &Statement, pricing: &Pricing<'_>) -> CliResult<()> {
    let awaited = pricing.awaited(statement, unix_now_nano());
    if awaited.is_empty() {
        return Ok(());
    }
    Err(CliError::refused(
        format!(
            "{}/{} cannot be issued up to {}: {} has not reported so far",
            statement.issuer,
            statement.tariff,
            quoted(statement.time_in_words(&statement.until)),
            awaited.join(", ")
        ),
        "wait for its next heartbeat, or omit --month and --until to bill what is reported. \
         If the collector is gone for good, try again a day after that end",
    ))
}

/// Refuses a statement that ignores the issuer's own exclusions, unless `--allow unexcluded` is given.
fn check_excluded(session: &Session, draft: &CheckedStatement) -> CliResult<()> {
    let unapplied = draft
        .record
        .unapplied_exclusions(session.actor(), &draft.statement);
    if unapplied.is_empty() || session.allows(Override::Unexcluded) {
        return Ok(());
    }
    let events = Vec::from_iter(unapplied.iter().map(ToString::to_string)).join(" and ");
    Err(CliError::refused(
        format!(
            "NOT EXCLUDED: this statement counts the events of {events}, which you have asked to exclude; nothing was sent"
        ),
        "`e2l tariff show` says who has agreed, and when. Issue the statement while both sides agree, or add --allow unexcluded",
    ))
}
