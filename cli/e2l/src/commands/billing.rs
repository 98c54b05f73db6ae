//! What tariffs and statements have in common.

use crate::commands::events::moment;
use crate::commands::usage::month;
use crate::error::{CliError, CliResult};
use crate::files::shelf::CacheShelf;
use crate::session::Session;
use crate::session::request::request;
use e2l_billing::contract::{Calendar, Deed, Exchange, Message, logs};
use e2l_billing::{Biller, BillingError, CHAINCODE, Coverage, Record, TariffName, Until, statement_of};
use e2l_client::{Verifier, VerifyError};
use e2l_ledger::proof::VerifiedTransaction;
use e2l_ledger::{Call, ValidationCode};
use e2l_usage::EVENTS_CONTRACT;
use std::collections::BTreeSet;

/// Decimals of a number in JSON and CSV listings. Spreadsheets cannot read a fraction.
pub const DATA_DECIMALS: u8 = 12;

/// How the actors get this release's contract.
const DEPLOY: &str = "deploy this release's contract together: `e2l chaincode propose billing`, then each other actor `e2l proposal approve ID`";

impl From<BillingError<VerifyError>> for CliError {
    fn from(error: BillingError<VerifyError>) -> Self {
        match error {
            BillingError::Source(error) => error.into(),
            BillingError::Tariff { what, next } => Self::refused(what, next),
            BillingError::Request { what, next } => Self::usage(what, next),
            BillingError::Invalid(what) => Self::refused(
                what,
                "do not pay it: ask its issuer to cancel it and to issue it again",
            ),
            BillingError::Label(_) => Self::refused(
                crate::output::sanitise(&error.to_string()),
                "agree on it first with `e2l proposal create labels`, or select by project or service",
            ),
        }
    }
}

/// Computes from what peers prove.
pub struct LiveBiller(Verifier, CacheShelf);

impl LiveBiller {
    /// Of one tariff.
    pub fn of(&self, name: &TariffName) -> Biller<'_, e2l_client::LedgerClient> {
        Biller::new(&self.0, EVENTS_CONTRACT, name.clone()).with_shelf(&self.1)
    }
}

/// Computes from what peers prove.
///
/// # Errors
/// The checkpoint is not there.
pub fn biller(session: &Session) -> CliResult<LiveBiller> {
    Ok(LiveBiller(
        session.verifier()?,
        CacheShelf::new(&session.network(), CHAINCODE),
    ))
}

/// The agreed tariffs of an issuer, except one.
///
/// # Errors
/// No peer answers, or what it says is not proven.
pub async fn coverage(session: &Session, issuer: &str, except: Option<&TariffName>) -> CliResult<Coverage> {
    let (live, mut records) = (biller(session)?, Vec::new());
    for name in tariffs_of(session, [issuer.to_owned()].into()).await? {
        if name.issuer == issuer && Some(&name) != except && unagreed(session, &name).await?.is_none() {
            records.push(live.of(&name).record().await?);
        }
    }
    Ok(Coverage::of(&records, session.anchor()))
}

/// The caller's actor.
pub fn caller(session: &Session) -> String {
    session.actor().to_owned()
}

/// The days and months of a tariff's newest agreed version; those of UTC without one.
pub fn calendar(record: &Record) -> Calendar {
    let newest = record
        .agreed(u32::MAX)
        .ok()
        .and_then(|mut versions| versions.pop());
    newest.map(|terms| terms.calendar).unwrap_or_default()
}

/// Where the next statement ends.
#[derive(Debug, Clone, clap::Args)]
pub struct EndArgs {
    /// Bill up to the end of this month in the tariff's time zone, such as 2026-11
    #[arg(long, value_name = "YEAR-MONTH", value_parser = first_day)]
    month: Option<String>,
    /// Bill up to this moment, as for `e2l events` [default: now, as far as all collectors have reported]
    #[arg(long, value_name = "MOMENT", value_parser = end, conflicts_with = "month")]
    until: Option<Until>,
}

/// No collector has reported up to this very moment, so `now` is as far as they have.
fn end(text: &str) -> Result<Until, String> {
    match text {
        "now" => Ok(Until::Reported),
        _ => moment(text).map(Until::Moment),
    }
}

fn first_day(text: &str) -> Result<String, String> {
    month(text).map(|_| format!("{text}-01"))
}

impl EndArgs {
    /// That end, for a tariff.
    ///
    /// # Errors
    /// It is still to come.
    pub fn of(&self, record: &Record) -> CliResult<Until> {
        let calendar = calendar(record);
        let month = self.month.as_ref().map(|day| {
            calendar
                .day(day)
                .map_or(i64::MAX, |first| calendar.month(first).end)
        });
        match month.map(Until::Moment).or(self.until) {
            Some(Until::Moment(until)) if until > crate::unix_now_nano() => Err(CliError::usage(
                format!(
                    "that period has not ended: it lasts until {:.19} UTC",
                    crate::output::stamp(until)
                ),
                "bill up to a moment that has passed, or leave --month and --until out",
            )),
            until => Ok(until.unwrap_or(Until::Reported)),
        }
    }
}

/// Which tariff is meant.
#[derive(Debug, Clone, clap::Args)]
pub struct Wanted {
    /// The tariff, as ISSUER/NAME [default: the only one that concerns you]
    #[arg(value_name = "TARIFF")]
    tariff: Option<TariffName>,
    /// Another way to name TARIFF
    #[arg(long = "tariff", value_name = "TARIFF", conflicts_with = "tariff")]
    tariff_option: Option<TariffName>,
}

impl Wanted {
    /// The tariff that the command line names, if any.
    pub fn named(&self) -> Option<&TariffName> {
        self.tariff.as_ref().or(self.tariff_option.as_ref())
    }

    /// Its name.
    ///
    /// # Errors
    /// None was named, and there is not exactly one of the caller's actor.
    pub async fn find(&self, session: &Session) -> CliResult<TariffName> {
        match self.named() {
            Some(name) => Ok(name.clone()),
            None => only(session, None).await,
        }
    }
}

/// The only tariff that the caller's actor issues or pays; of one customer, if that is named.
///
/// # Errors
/// There is no such tariff, or there are several.
pub async fn only(session: &Session, customer: Option<&str>) -> CliResult<TariffName> {
    let actor = caller(session);
    let found = tariffs(session, |name, exchange| {
        let payer = exchange.customer.as_str();
        // Anybody can propose a tariff to anybody.
        let is_own = name.issuer == actor || payer == actor && exchange.agreed_version().is_some();
        is_own && customer.is_none_or(|wanted| wanted == payer)
    });
    sole(&found.await?, "there are several tariffs", || {
        CliError::refused(
            format!("there is no tariff that {actor} issues or pays"),
            "propose one with `e2l tariff propose FILE.toml`",
        )
    })
}

/// Whose tariffs are listed.
#[derive(Debug, Clone, Copy, clap::Args)]
pub struct Whose {
    /// Those between other actors, too
    #[arg(long)]
    pub all: bool,
}

/// The tariffs of the caller's actor that a command may mean.
///
/// # Errors
/// As for [`tariff_names`].
pub async fn tariffs(
    session: &Session,
    is_meant: impl Fn(&TariffName, &Exchange) -> bool,
) -> CliResult<Vec<TariffName>> {
    let mut found = Vec::new();
    for name in tariff_names(session, Whose { all: false }).await? {
        if is_meant(&name, &exchange_of(session, &name).await?) {
            found.push(name);
        }
    }
    Ok(found)
}

/// What has become of a tariff.
///
/// # Errors
/// No peer answers, or what it says is not proven.
pub async fn exchange_of(session: &Session, name: &TariffName) -> CliResult<Exchange> {
    match unagreed(session, name).await? {
        Some(exchange) => Ok(exchange),
        None => Ok(biller(session)?.of(name).record().await?.exchange),
    }
}

/// The contract's short summary of a tariff, if its customer has agreed to no version. Any actor can propose large tariffs to anybody,
/// so lists do not read their logs. An agreement is never taken on the contract's word.
///
/// # Errors
/// No peer answers, or what it says is not proven.
pub async fn unagreed(session: &Session, name: &TariffName) -> CliResult<Option<Exchange>> {
    let exchange = biller(session)?.of(name).summary().await?;
    Ok(exchange.filter(|exchange| exchange.agreed_version().is_none()))
}

/// The only one of these.
///
/// # Errors
/// There are several, or `nothing`.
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

/// The tariffs that were ever proposed by the caller's actor or to it, or by anybody.
///
/// # Errors
/// No peer answers, or what it says is not proven.
pub async fn tariff_names(session: &Session, whose: Whose) -> CliResult<Vec<TariffName>> {
    session.current_config().await?;
    let actors = match whose.all {
        true => session.actors(),
        false => BTreeSet::from([caller(session)]),
    };
    tariffs_of(session, actors).await
}

/// The tariffs that were ever proposed by these actors or to them.
async fn tariffs_of(session: &Session, actors: BTreeSet<String>) -> CliResult<Vec<TariffName>> {
    has_contract(session).await?;
    // Between its approval and the next block there is nothing to read.
    let height = session.status().await?.final_height;
    if session.anchor().config_at(height).chaincode(CHAINCODE).is_none() {
        return Ok(Vec::new());
    }
    let (mut names, mut seen) = (Vec::new(), BTreeSet::new());
    for actor in actors {
        let read = session.verifier()?.log(CHAINCODE, &logs::tariffs(&actor)).await?;
        for entry in &read.entries {
            let name = std::str::from_utf8(&entry.value)
                .ok()
                .and_then(|text| text.parse().ok());
            // Issuer and customer both have it.
            names.extend(name.filter(|name: &TariffName| seen.insert(name.clone())));
        }
    }
    Ok(names)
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

/// Says something about a tariff on the ledger, in the name of the caller's actor.
///
/// # Errors
/// The contract refuses it, or it does not become final.
pub async fn say(session: &Session, name: &TariffName, deed: Deed) -> CliResult<VerifiedTransaction> {
    has_contract(session).await?;
    let message = Message {
        issuer: name.issuer.clone(),
        tariff: name.name.clone(),
        deed,
    };
    let argument = serde_json::to_vec(&message).map_err(|error| {
        CliError::usage(
            format!("cannot be written as JSON: {error}"),
            "report this as a defect",
        )
    })?;
    let call = Call {
        chaincode: CHAINCODE.to_owned(),
        function: "say".to_owned(),
        argument,
    };
    let proven = request(session, call).await?;
    let code = proven.result.code;
    if code == ValidationCode::Valid {
        return Ok(proven);
    }
    let why = String::from_utf8_lossy(&proven.result.output);
    let next = match code {
        ValidationCode::ContractRejected => remedy(&why, &message),
        _ => code.remedy().to_owned(),
    };
    Err(CliError::refused(
        format!("the ledger has refused it: {}", crate::output::quoted(why)),
        next,
    ))
}

/// The next step after the contract has rejected a message for this reason.
fn remedy(why: &str, Message { issuer, tariff, deed }: &Message) -> String {
    match deed {
        _ if why.starts_with("this is no message") => DEPLOY.to_owned(),
        _ if let Some(rest) = why.strip_prefix("only ") => {
            let actor = rest.split([' ', ',']).next().unwrap_or_default();
            format!(
                "run it with --actor {}, or with that actor's --profile",
                crate::output::quoted(actor)
            )
        }
        Deed::Accept { statement, .. } if why.contains("withdraw") => {
            format!(
                "wait for the issuer's answer, or run `e2l statement withdraw {issuer}/{tariff}/{statement} --line N`"
            )
        }
        Deed::Propose(_) => {
            format!("correct the file; `e2l tariff show {issuer}/{tariff}` shows the versions so far")
        }
        Deed::Issue(_) => "run the command again".to_owned(),
        deed => match statement_of(deed) {
            Some(_) => "`e2l statement list` shows the state of each statement".to_owned(),
            None => format!("`e2l tariff show {issuer}/{tariff}` shows the state of the tariff"),
        },
    }
}
