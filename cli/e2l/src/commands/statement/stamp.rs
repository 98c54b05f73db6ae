//! `e2l statement stamp`: has an authority stamp what the accounts' last days cost.

use super::file::FileReader;
use super::month_end::AT_ONCE;
use super::readiness::Concern;
use crate::commands::billing::accounts;
use crate::error::{Cause, CliError, CliResult};
use crate::output::progress::Progress;
use crate::output::{print_value, quoted};
use crate::session::Session;
use crate::unix_now_nano;
use crate::values::overrides::Override;
use e2l_billing::{DailyAmounts, Draft, Leaf, Pricing, Record, STAMP_REACH, Statement, Until};
use e2l_customers::{CustomerFile, TokenFacts};
use e2l_daemon::Checkup;
use e2l_reader::rfc3339;
use e2l_timestamp::{Roots, Token};
use futures::{StreamExt, TryStreamExt};

const NAME_ONE: &str = "name one as `stamp_authorities` in your profile, or in E2L_STAMP_AUTHORITIES";

pub(super) async fn run(session: &Session) -> CliResult<()> {
    let (token, count) = all_accounts(session).await?;
    session.note(&format!(
        "{} has stamped the last seven days of your accounts ({count})",
        quoted(&token.authority)
    ));
    print_value(session.format(), "time", &rfc3339(token.time_nano()))
}

/// Has all of the caller's accounts stamped. Returns the token, and the number of accounts.
///
/// # Errors
/// No authority is named, or none answers, or no peer does. If an account cannot be computed, the others are stamped first.
pub async fn all_accounts(session: &Session) -> CliResult<(Token, usize)> {
    if session.authorities().is_empty() {
        return Err(CliError::usage("no time-stamping authority is named", NAME_ONE));
    }
    let (accounts, now) = (accounts::read(session, session.actor()).await?, unix_now_nano());
    let is_current = |record: &&Record| {
        let exchange = &record.exchange;
        let since = exchange
            .billed_until()
            .or(exchange.account.as_ref().map(|account| account.since_nano));
        let has_days = |until: i64| {
            until >= now - STAMP_REACH
                && exchange
                    .account
                    .as_ref()
                    .is_some_and(|account| account.since_nano < until)
        };
        since < Some(now) && exchange.until_nano.is_none_or(has_days)
    };
    let (records, shared) = (
        Vec::from_iter(accounts.records.values().filter(is_current)),
        FileReader::new(session)?,
    );
    let count = records.len();
    let mut progress = Progress::new("computing", "account", count as u64);
    let each = futures::stream::iter(records).map(async |record| {
        let (source, draft) = (
            shared.another(),
            Draft::new(record, Until::Moment(now), Vec::new()),
        );
        match source
            .reader()
            .fetcher(&record.name)
            .draft(record, &draft)
            .await
            .map_err(CliError::from)
        {
            Ok(evidence) => Ok(Some((
                &*record.name.name,
                Pricing::of(&evidence).recent_amounts(now),
            ))),
            Err(error) if error.cause() == Cause::Network => Err(error),
            Err(error) => {
                session.warn(&format!("{} is not stamped: {error}", record.name.name));
                Ok(None)
            }
        }
    });
    let (mut each, mut amounts) = (std::pin::pin!(each.buffer_unordered(AT_ONCE)), Vec::new());
    while let Some(found) = each.try_next().await? {
        amounts.extend(found);
        progress.show(amounts.len() as u64);
    }
    drop(progress);
    let skipped = count - amounts.len();
    let token = stamp(session, amounts, skipped == 0).await?;
    match skipped {
        0 => Ok((token, count)),
        _ => Err(CliError::usage(
            format!("{skipped} of {count} accounts are not stamped"),
            "mend what the warnings name, and repeat this within seven days",
        )),
    }
}

/// Has the last days of statements stamped that are about to be issued, each given with its account's handle.
///
/// # Errors
/// No authority answers, and `--allow unstamped` is not given.
pub(super) async fn before_issue(session: &Session, amounts: Vec<(&str, DailyAmounts)>) -> CliResult<()> {
    if amounts.is_empty() {
        return Ok(());
    }
    match stamp(session, amounts, false).await {
        Err(error) if session.allows(Override::Unstamped) => session.warn(&error.to_string()),
        Err(error) => {
            return Err(error.and_next(
                "Nothing is issued. To issue anyway, add --allow unstamped: the last days then stay unstamped",
            ));
        }
        Ok(_) => {}
    }
    Ok(())
}

/// Asks the authorities in turn for one token over all `amounts`, and stores it. A public one is preferred.
async fn stamp(session: &Session, amounts: Vec<(&str, DailyAmounts)>, is_daily: bool) -> CliResult<Token> {
    let (handles, amounts): (Vec<_>, Vec<_>) = amounts.into_iter().unzip();
    let (root, leaves) = Leaf::tree(amounts, rand::random);
    let (mut faults, mut stamped) = (Vec::new(), None);
    // If none answers, each gets a second try.
    for _ in 0..2 {
        faults.clear();
        for authority in session.authorities() {
            match authority.stamp(root.as_bytes(), unix_now_nano()).await {
                Ok(public) if privately_certified(&public.1).is_none() => {
                    stamped = Some(public);
                    break;
                }
                Ok(private) => drop(stamped.get_or_insert(private)),
                Err(fault) => faults.push(quoted(fault)),
            }
        }
        if let Some((bytes, token)) = stamped {
            let warning = privately_certified(&token);
            let facts = TokenFacts {
                time: token.time_nano(),
                is_daily,
                is_public: warning.is_none(),
            };
            session
                .customers()?
                .add_stamp(&bytes, facts, handles.into_iter().zip(&leaves))?;
            faults
                .iter()
                .chain(&warning)
                .for_each(|fault| session.warn(fault));
            return Ok(token);
        }
    }
    Err(CliError::usage(
        format!("no authority gives a time stamp: {}", faults.join("; ")),
        "try again later, or name another one; `e2l doctor` tries them",
    ))
}

/// Returns a warning unless every reader trusts a token's authority.
fn privately_certified(token: &Token) -> Option<String> {
    let authority = quoted(&token.authority);
    let text = format!(
        "no public root certifies {authority}, so its stamps count only for customers who name its root with --trust"
    );
    token.check_chain(&Roots::default()).err().map(|_| text)
}

/// Asks each authority to stamp a random message, and reports how it answers.
pub async fn try_authorities(session: &Session, checkup: &mut Checkup) {
    for authority in session.authorities() {
        let stamped = authority
            .stamp(&rand::random::<[u8; 32]>(), unix_now_nano())
            .await;
        if let Some((_, token)) = checkup.require(
            "stamps",
            stamped
                .map_err(|fault| format!("{}; check the address, and this machine's clock", quoted(fault))),
        ) {
            match privately_certified(&token) {
                Some(warning) => checkup.warn("stamps", format!("{authority}: {warning}")),
                None => checkup.pass("stamps", format!("{authority} is {}", quoted(&token.authority))),
            }
        }
    }
}

/// Returns the amounts to stamp when an account's `statement` is issued now, if an authority is named. Adds a concern if
/// stamps will not vouch for all of it.
///
/// # Errors
/// The customers' file cannot be read.
pub(super) fn prepare(
    session: &Session,
    customers: &CustomerFile,
    (statement, pricing): (&Statement, &Pricing<'_>),
    concerns: &mut Vec<Concern>,
) -> CliResult<Option<DailyAmounts>> {
    let Some(time) = statement.time().filter(|_| statement.account.is_some()) else {
        return Ok(None);
    };
    let (stored, now) = (
        customers.stamps(&statement.customer, time.from..time.to)?,
        unix_now_nano(),
    );
    if stored.is_empty() && session.authorities().is_empty() {
        return Ok(None);
    }
    let billed = pricing.billed_days(statement);
    let fresh = (!session.authorities().is_empty()).then(|| billed.amounts.recent(now));
    // Customers who rely on public stamps trust no private one.
    let is_public = stored.iter().any(|(facts, _)| facts.is_public);
    let counting = stored.iter().filter(|(facts, _)| facts.is_public == is_public);
    let stamped = counting.map(|(facts, stamp)| (facts.time, &stamp.leaf.amounts));
    let difference = billed.beyond(&Vec::from_iter(
        stamped.chain(fresh.iter().map(|fresh| (now, fresh))),
    ));
    if let Some(lack) = difference.in_words(statement) {
        let text = format!("its customer will be told that {lack}");
        let is_curable = fresh.is_none() && difference.days.iter().any(|day| day.to >= now - STAMP_REACH);
        let next = format!(
            "your settings lack the authority of its earlier stamps: {NAME_ONE}. To issue it anyway, add --allow unstamped"
        );
        let next = (is_curable && !session.allows(Override::Unstamped)).then_some(&*next);
        concerns.push(Concern::new("no time stamp", text, next));
    }
    Ok(fresh)
}
