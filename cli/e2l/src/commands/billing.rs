//! Shared by `e2l tariff`, `customer` and `statement`: finds tariffs, and sends messages to the billing contract.

pub mod accounts;

use crate::commands::events::moment;
use crate::error::{CliError, CliResult};
use crate::files::shelf::CacheShelf;
use crate::output::{parse_moment_in, quoted};
use crate::session::Session;
use crate::session::request::{request, request_once};
use crate::unix_now_nano;
use crate::values::month::Month;
use e2l_billing::contract::{Exchange, Message, TariffAction, logs};
use e2l_billing::{BillingError, CHAINCODE, Fetcher, Record, TariffName, Terms, Until, statement_of};
use e2l_client::{LedgerClient, Verifier, VerifyError};
use e2l_ledger::proof::VerifiedTransaction;
use e2l_ledger::{Call, ValidationCode};
use e2l_query::{QueryError, Reader};
use std::collections::BTreeSet;

/// Decimals of a quantity in JSON and CSV listings. Spreadsheets cannot read exact fractions such as 1/3.
pub const DATA_DECIMALS: u8 = 12;

/// The advice to show if the network lacks this release's billing contract.
const DEPLOY: &str = "deploy this release's contract together: `e2l chaincode propose billing`, then each other actor `e2l proposal approve ID`";

impl From<QueryError<VerifyError>> for CliError {
    fn from(error: QueryError<VerifyError>) -> Self {
        let next = error.next_step().unwrap_or_default().to_owned();
        match error {
            QueryError::Source(error) => error.into(),
            QueryError::Tariff { what, .. } => Self::refused(quoted(what), next),
            QueryError::Request { what, .. } | QueryError::Unsupported(what) => {
                Self::usage(quoted(what), next)
            }
        }
    }
}

impl From<BillingError<VerifyError>> for CliError {
    fn from(error: BillingError<VerifyError>) -> Self {
        QueryError::from(error).into()
    }
}

/// Reads verified data from peers, and caches the tariffs' messages on disk.
pub struct LiveReader<'a>(Verifier, CacheShelf, &'a Session);

impl LiveReader<'_> {
    /// Returns the reader that answers the caller's questions.
    pub fn reader(&self) -> Reader<'_, LedgerClient> {
        Reader {
            verifier: &self.0,
            cache: Some(&self.1),
            recorded_by: None,
            viewer: self.2.actor(),
        }
    }

    /// Returns the fetcher of one tariff.
    pub fn of(&self, name: &TariffName) -> Fetcher<'_, LedgerClient> {
        self.reader().fetcher(name)
    }
}

/// Creates a [`LiveReader`] for the session's network.
///
/// # Errors
/// The session's checkpoint cannot be read.
pub fn live_reader(session: &Session) -> CliResult<LiveReader<'_>> {
    let cache = CacheShelf::new(&session.network(), CHAINCODE);
    Ok(LiveReader(session.verifier()?, cache, session))
}

/// Reads the agreed tariffs of an issuer, without the tariff `except`, and then its accounts.
///
/// # Errors
/// No peer answers, or an answer is not proven.
pub async fn agreed_tariffs(
    session: &Session,
    issuer: &str,
    except: Option<&TariffName>,
) -> CliResult<Vec<Record>> {
    let mut records = tariffs_with_actors(session, issuer, except).await?;
    let accounts = accounts::read(session, issuer).await?.records.into_values();
    records.extend(accounts.filter(|record| Some(&record.name) != except));
    Ok(records)
}

/// Like [`agreed_tariffs`], without the accounts.
///
/// # Errors
/// No peer answers, or an answer is not proven.
pub async fn tariffs_with_actors(
    session: &Session,
    issuer: &str,
    except: Option<&TariffName>,
) -> CliResult<Vec<Record>> {
    let (live, mut records) = (live_reader(session)?, Vec::new());
    for name in tariffs_of(session, [issuer.to_owned()].into()).await? {
        if name.issuer == issuer && Some(&name) != except && unagreed(session, &name).await?.is_none() {
            records.push(live.of(&name).record().await?);
        }
    }
    Ok(records)
}

/// Returns the name of the actor that runs the command.
pub fn caller(session: &Session) -> String {
    session.actor().to_owned()
}

/// Options that set the end of the next statement's period.
#[derive(Debug, Clone, clap::Args)]
pub struct EndArgs {
    /// Bill up to the end of the tariff's month that has its last day in this one, such as 2026-11, nov or last
    #[arg(long, value_name = "MONTH")]
    month: Option<Month>,
    /// Bill up to this time in the tariff's time zone, such as 2h or 2026-12-01; a date is the first day that is
    /// left out [default: as far as all collectors have reported]
    #[arg(long, value_name = "MOMENT", value_parser = checked_moment, conflicts_with = "month")]
    until: Option<String>,
    /// A period that ends after this time counts as not ended; by default, after now.
    #[arg(skip)]
    ended_by: Option<i64>,
}

/// Checks a time that is parsed later, when its time zone is known.
fn checked_moment(text: &str) -> Result<String, String> {
    moment(text).map(|_| text.to_owned())
}

impl EndArgs {
    /// Returns the options that name a month, for the tariffs in which it has ended by a time.
    pub fn of_month(month: Month, ended_by: Option<i64>) -> Self {
        Self {
            month: Some(month),
            until: None,
            ended_by,
        }
    }

    /// Returns these options, or the last month if none is given.
    pub fn or_last_month(&self) -> Self {
        Self {
            month: self.month.or(self.until.is_none().then_some(Month::Ago(1))),
            ..self.clone()
        }
    }

    /// Resolves the options to the end of a statement, in the time zone of the version that applies then.
    ///
    /// # Errors
    /// The end is in the future.
    pub fn of(&self, record: &Record) -> CliResult<Until> {
        let now = unix_now_nano();
        let end = |terms: &Terms| match (self.month, self.until.as_deref()) {
            (Some(month), _) => month.end_in(now, &terms.calendar),
            // Collectors' reports always lag, so `now` means the time up to which they have reported.
            (_, None | Some("now")) => None,
            (_, Some(text)) => Some(parse_moment_in(text, now, terms.calendar.zone()).unwrap_or(i64::MAX)),
        };
        // Without an agreed version that this release can read, computing the statement says what is wrong.
        let versions = record.agreed(u32::MAX).unwrap_or_default();
        let ended_by = self.ended_by.unwrap_or(now);
        let mut begun = versions.iter().filter(|terms| terms.from <= ended_by);
        let applying = begun.rfind(|terms| end(terms) >= Some(terms.from));
        match applying
            .or(versions.first())
            .and_then(|terms| Some((terms, end(terms)?)))
        {
            Some((terms, until)) if until > ended_by => Err(CliError::usage(
                format!(
                    "that period has not ended: it lasts until {}",
                    quoted(terms.time_in_words(until))
                ),
                "bill up to a moment that has passed, or omit --month and --until",
            )),
            end => Ok(end.map_or(Until::Reported, |(_, until)| Until::Moment(until))),
        }
    }
}

/// Arguments that select a tariff.
#[derive(Debug, Clone, clap::Args)]
pub struct TariffArgs {
    /// The tariff, as ISSUER/NAME [default: the only one that you issue or pay]
    #[arg(value_name = "TARIFF")]
    tariff: Option<TariffName>,
    /// Another way to name TARIFF
    #[arg(long = "tariff", value_name = "TARIFF", conflicts_with = "tariff")]
    tariff_option: Option<TariffName>,
}

impl TariffArgs {
    /// Returns the tariff that the command line names, if any.
    pub fn named(&self) -> Option<&TariffName> {
        self.tariff.as_ref().or(self.tariff_option.as_ref())
    }

    /// Returns the named tariff, or else the only one that the caller's actor issues or pays.
    ///
    /// # Errors
    /// No tariff is named, and the actor has none or several.
    pub async fn find(&self, session: &Session) -> CliResult<TariffName> {
        match self.named() {
            Some(name) => Ok(name.clone()),
            None => only(session, None).await,
        }
    }
}

/// Returns the only tariff that the caller's actor issues or pays. `customer` narrows the choice.
///
/// # Errors
/// There is no such tariff, or there are several.
pub async fn only(session: &Session, customer: Option<&str>) -> CliResult<TariffName> {
    let actor = caller(session);
    let found = tariffs(session, |name, exchange| {
        let payer = exchange.customer.as_str();
        // Any actor can propose a tariff to any other, so a customer's tariff counts only once it is agreed.
        let is_own = name.issuer == actor || payer == actor && exchange.agreed_version().is_some();
        is_own && customer.is_none_or(|wanted| wanted == payer)
    });
    sole(&found.await?, "there are several tariffs", || {
        CliError::refused(
            format!("there is no tariff that {actor} issues or pays"),
            "propose one with `e2l tariff propose FILE.toml`. For an account, add --customer HANDLE or --all",
        )
    })
}

/// The option that selects whose tariffs or statements are listed.
#[derive(Debug, Clone, Copy, clap::Args)]
pub struct ScopeArgs {
    /// Also list those between other actors
    #[arg(long)]
    pub all: bool,
}

/// Lists the tariffs of the caller's actor for which `is_meant` returns `true`.
///
/// # Errors
/// As for [`tariff_names`].
pub async fn tariffs(
    session: &Session,
    is_meant: impl Fn(&TariffName, &Exchange) -> bool,
) -> CliResult<Vec<TariffName>> {
    let mut found = Vec::new();
    for name in tariff_names(session, ScopeArgs { all: false }).await? {
        if is_meant(&name, &exchange_of(session, &name).await?) {
            found.push(name);
        }
    }
    Ok(found)
}

/// Reads a tariff's current state: its versions, statements and exclusions.
///
/// # Errors
/// No peer answers, or an answer is not proven.
pub async fn exchange_of(session: &Session, name: &TariffName) -> CliResult<Exchange> {
    match unagreed(session, name).await? {
        Some(exchange) => Ok(exchange),
        None => Ok(live_reader(session)?.of(name).record().await?.exchange),
    }
}

/// Returns the billing contract's summary of a tariff if no version is agreed, and otherwise `None`.
///
/// Any actor can propose large tariffs to any other. So for a tariff that is not agreed, listings read only
/// this summary, and not the tariff's log of messages. An agreed tariff is always verified from its log.
///
/// # Errors
/// No peer answers, or an answer is not proven.
pub async fn unagreed(session: &Session, name: &TariffName) -> CliResult<Option<Exchange>> {
    let exchange = live_reader(session)?.of(name).summary().await?;
    Ok(exchange.filter(|exchange| exchange.agreed_version().is_none()))
}

/// Returns the only tariff in `found`.
///
/// # Errors
/// If there are several tariffs, the error's message begins with `several`. If there is none, the error is
/// the result of `nothing`.
pub fn sole(
    found: &[TariffName],
    several: &str,
    nothing: impl FnOnce() -> CliError,
) -> CliResult<TariffName> {
    match found {
        [only] => Ok(only.clone()),
        [] => Err(nothing()),
        names => {
            let names: Vec<String> = names.iter().map(ToString::to_string).collect();
            Err(CliError::usage(
                format!("{several}: {}", names.join(", ")),
                "name one of them",
            ))
        }
    }
}

/// Lists the tariffs ever proposed by or to the caller's actor; with `--all`, by any actor.
///
/// # Errors
/// No peer answers, or an answer is not proven.
pub async fn tariff_names(session: &Session, scope: ScopeArgs) -> CliResult<Vec<TariffName>> {
    session.current_config().await?;
    let actors = match scope.all {
        true => session.actors(),
        false => BTreeSet::from([caller(session)]),
    };
    tariffs_of(session, actors).await
}

/// Lists the tariffs ever proposed by or to these actors.
async fn tariffs_of(session: &Session, actors: BTreeSet<String>) -> CliResult<Vec<TariffName>> {
    if !has_state(session).await? {
        return Ok(Vec::new());
    }
    let (mut names, mut seen) = (Vec::new(), BTreeSet::new());
    for actor in actors {
        let read = session.verifier()?.log(CHAINCODE, &logs::tariffs(&actor)).await?;
        for entry in &read.entries {
            let name = std::str::from_utf8(&entry.value)
                .ok()
                .and_then(|text| text.parse().ok());
            // A tariff is in the lists of both its issuer and its customer.
            names.extend(name.filter(|name: &TariffName| seen.insert(name.clone())));
        }
    }
    Ok(names)
}

/// Returns whether the billing contract is active at the final height. It becomes active one block after its approval.
async fn has_state(session: &Session) -> CliResult<bool> {
    has_contract(session).await?;
    let height = session.client().final_height().await?;
    Ok(session.anchor().config_at(height).chaincode(CHAINCODE).is_some())
}

async fn has_contract(session: &Session) -> CliResult<()> {
    match session.current_config().await?.chaincode(CHAINCODE) {
        Some(_) => Ok(()),
        None => Err(CliError::refused(
            format!("this network has no contract `{CHAINCODE}`"),
            DEPLOY,
        )),
    }
}

/// Sends a message about a tariff to the billing contract as the caller's actor, and waits until it is final.
///
/// # Errors
/// The contract rejects the message, or the transaction does not become final.
pub async fn send_message(
    session: &Session,
    name: &TariffName,
    deed: TariffAction,
) -> CliResult<VerifiedTransaction> {
    has_contract(session).await?;
    let message = message_about(name, deed);
    require_valid(request(session, call_of(&message)?).await?, &message)
}

/// Like [`send_message`], but a repetition with the same origin is the same transaction.
///
/// # Errors
/// As for [`send_message`].
pub async fn send_message_once(
    session: &Session,
    name: &TariffName,
    deed: TariffAction,
    origin: Option<e2l_portal::Origin>,
) -> CliResult<()> {
    let Some(origin) = origin.map(|origin| (origin.nonce, origin.height)) else {
        return send_message(session, name, deed).await.map(drop);
    };
    let message = message_about(name, deed);
    require_valid(request_once(session, call_of(&message)?, origin).await?, &message).map(drop)
}

fn message_about(name: &TariffName, deed: TariffAction) -> Message {
    Message {
        issuer: name.issuer.clone(),
        tariff: name.name.clone(),
        deed,
    }
}

fn require_valid(proven: VerifiedTransaction, message: &Message) -> CliResult<VerifiedTransaction> {
    let code = proven.result.code;
    if code == ValidationCode::Valid {
        return Ok(proven);
    }
    let why = String::from_utf8_lossy(&proven.result.output);
    let next = match code {
        ValidationCode::ContractRejected => remedy(&why, message),
        _ => code.remedy().to_owned(),
    };
    Err(CliError::refused(
        format!("the ledger has refused it: {}", quoted(why)),
        next,
    ))
}

fn call_of(message: &Message) -> CliResult<Call> {
    let argument = serde_json::to_vec(message).map_err(|error| {
        CliError::usage(
            format!("cannot be written as JSON: {error}"),
            "report this as a defect",
        )
    })?;
    Ok(Call {
        chaincode: CHAINCODE.to_owned(),
        function: "say".to_owned(),
        argument,
    })
}

/// Returns advice for the user after the billing contract has rejected a message with the reason `why`.
fn remedy(why: &str, Message { issuer, tariff, deed }: &Message) -> String {
    match deed {
        _ if why.starts_with("this is no message") => DEPLOY.to_owned(),
        _ if let Some(actor) = entitled_actor(why) => {
            format!(
                "run it with --actor {}, or with that actor's --profile",
                quoted(actor)
            )
        }
        TariffAction::Accept { statement, .. } if why.contains("withdraw") => {
            format!(
                "wait for the issuer's answer, or run `e2l statement withdraw {issuer}/{tariff}/{statement} --line N`"
            )
        }
        TariffAction::Propose(_) | TariffAction::Publish(_) => {
            format!("correct the file; `e2l tariff show {issuer}/{tariff}` shows the versions so far")
        }
        TariffAction::Numbering(_) if why.contains("go on with") => {
            "omit --first, or choose another pattern".to_owned()
        }
        TariffAction::Numbering(_) => "correct the pattern".to_owned(),
        _ if why.contains("earlier pattern") => "run `e2l statement numbers`".to_owned(),
        TariffAction::Cancel { statement }
            if !why.contains("no statement") && !why.contains("was cancelled") =>
        {
            format!("give it a credit note: `e2l statement credit {issuer}/{tariff}/{statement} AMOUNT TEXT`")
        }
        TariffAction::Issue(_) => "run the command again".to_owned(),
        deed => match statement_of(deed) {
            Some(_) => "`e2l statement list` shows the state of each statement".to_owned(),
            None => format!("`e2l tariff show {issuer}/{tariff}` shows the state of the tariff"),
        },
    }
}

/// Returns the actor that may send a message, if the reason of its rejection is that the caller may not.
fn entitled_actor(why: &str) -> Option<&str> {
    let is_about_sender = [" may say that", " its tariffs", " its plans", " its statements"]
        .iter()
        .any(|end| why.ends_with(end));
    why.strip_prefix("only ")
        .filter(|_| is_about_sender)?
        .split([' ', ','])
        .next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hint_names_an_actor_only_if_the_sender_was_wrong() {
        let hint = |why| {
            remedy(
                why,
                &message_about(
                    &"provider/shop".parse().unwrap(),
                    TariffAction::Cancel { statement: 1 },
                ),
            )
        };
        assert!(hint("only user, who pays, may say that").starts_with("run it with --actor user,"));
        assert!(hint("only provider publishes its plans").starts_with("run it with --actor provider,"));
        assert!(
            hint("only the last statement can be cancelled, and only before it is accepted")
                .contains("statement credit")
        );
        for why in [
            "only a plan has `notice_days`",
            "only one line can be the `minimum`",
        ] {
            assert_eq!(entitled_actor(why), None);
        }
    }
}
