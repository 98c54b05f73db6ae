//! `e2l network token`: enrolment tokens, which the actor's own peer keeps.

use crate::error::{CliError, CliResult};
use crate::output::{Cell, Column, Listing, Style, Table, parse_duration, span};
use crate::session::Session;
use e2l_identity::{Token, unix_now};
use e2l_ledger::Digest;
use e2l_transport::wire;
use rand::RngExt;
use serde::Serialize;
use std::io::Write;
use std::time::Duration;

/// How many hexadecimal digits of a token's id are shown.
const ID_DIGITS: usize = 8;

/// Subcommands of `e2l network token`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum TokenCommand {
    /// Create and print a secret token, with which collectors get their certificates from your peer
    Create {
        /// Collector names that the token can enrol; * matches any characters. A token for exactly one name
        /// can also replace that collector
        #[arg(long, value_name = "PATTERN", default_value = "*")]
        names: String,
        /// Number of collectors that the token can enrol
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=100_000))]
        uses: u32,
        /// How long the token is valid, such as 30m or 90d
        #[arg(long, value_name = "DURATION", default_value = "1d", value_parser = parse_duration)]
        ttl: Duration,
    },
    /// List the valid tokens, and the collectors that each has enrolled
    List,
    /// Withdraw a token; collectors that it has enrolled keep their certificates
    Withdraw {
        /// The token's id, from `e2l network token list`
        id: String,
    },
}

#[derive(Serialize)]
struct TokenRow {
    id: String,
    names: String,
    uses_left: u32,
    expires: String,
    enrolled: Vec<String>,
}

/// Runs the command.
///
/// # Errors
/// The actor's peer does not answer, or refuses.
pub async fn run(session: &Session, command: &TokenCommand) -> CliResult<()> {
    match command {
        TokenCommand::Create { names, uses, ttl } => create(session, names, *uses, *ttl).await,
        TokenCommand::List => print(session, session.own_peer().await?.tokens().await?),
        TokenCommand::Withdraw { id } => {
            let mut withdrawn = session.own_peer().await?.withdraw_token(id).await?;
            withdrawn.iter_mut().for_each(|token| token.uses = 0);
            print(session, withdrawn)?;
            session.note("this token is withdrawn");
            Ok(())
        }
    }
}

async fn create(session: &Session, names: &str, uses: u32, ttl: Duration) -> CliResult<()> {
    let peer = session.own_peer().await?;
    let (config, actor) = (session.config(), session.actor());
    let own = config.actor(actor).and_then(|actor| actor.peer.as_ref());
    let mut token = Token {
        network: config.network.clone(),
        actor: actor.to_owned(),
        address: own.map(|peer| peer.address.clone()).unwrap_or_default(),
        pin: Digest::ZERO,
        secret: rand::rng().random::<[u8; 32]>().into(),
    };
    let id = token.id().map_err(|error| CliError::usage(error, "try again"))?;
    let request = wire::Token {
        id: id.0.to_vec().into(),
        names: names.to_owned(),
        expires: unix_now().saturating_add_unsigned(ttl.as_secs()),
        uses,
        enrolled: Vec::new(),
    };
    token.pin = Token::pin_of(&session.network(), &peer.create_token(request).await?);
    let collectors = if uses == 1 { "collector" } else { "collectors" };
    session.note(&format!(
        "token {} enrols {uses} {collectors} matching `{names}`, for {}",
        id.short(),
        span(ttl)
    ));
    Ok(writeln!(std::io::stdout(), "{token}")?)
}

fn print(session: &Session, tokens: Vec<wire::Token>) -> CliResult<()> {
    let items = Vec::from_iter(tokens.into_iter().map(|token| TokenRow {
        id: hex::encode(&token.id).chars().take(ID_DIGITS).collect(),
        names: token.names,
        uses_left: token.uses,
        expires: e2l_reader::rfc3339(token.expires.saturating_mul(1_000_000_000)),
        enrolled: token.enrolled,
    }));
    let mut table = Table::new([
        Column::new("ID"),
        Column::new("NAMES"),
        Column::new("USES LEFT").right(),
        Column::new("EXPIRES (UTC)"),
        Column::new("ENROLLED").names(),
    ]);
    for token in &items {
        table.push(vec![
            Cell::new(&token.id, Style::Bold),
            (&token.names).into(),
            token.uses_left.to_string().into(),
            token
                .expires
                .chars()
                .take("2027-01-31T12:00".len())
                .collect::<String>()
                .replace('T', " ")
                .into(),
            token.enrolled.join(" ").into(),
        ]);
    }
    let listing = Listing {
        columns: &["id", "names", "uses_left", "expires", "enrolled"],
        items: &items,
        table,
    };
    listing.print(session.format())
}
