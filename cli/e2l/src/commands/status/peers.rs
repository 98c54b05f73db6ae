//! `e2l status peer` and `peers`: the peers' own, unverified reports.

use super::view::{FIELDS, StatusView};
use crate::error::{CliError, CliResult};
use crate::output::{Cell, Column, Format, Listing, Style, Table, Terminal, sanitise, span, stamp};
use crate::session::Session;
use crate::unix_now_nano;
use e2l_client::{LedgerClient, PeerAddress};
use e2l_identity::{EndsIn, unix_now};
use e2l_transport::ClientError;
use futures::future::join_all;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::Write;
use std::time::Duration;

/// Prints the status of one peer.
///
/// # Errors
/// No peer answers.
pub(super) async fn one(session: &Session) -> CliResult<()> {
    let status = session.status().await?;
    let known = session.client().peers().find(|peer| peer.actor == status.actor);
    let address = known.map(|peer| peer.address).unwrap_or_default();
    let view = StatusView::new(status, &address);
    if session.format() == Format::Table {
        // Show the status even if the peer cannot prove the current configuration.
        let epoch = session.current_config().await.map_or(0, |config| config.epoch);
        return print_people(&view, epoch);
    }
    let listing = Listing {
        columns: &FIELDS,
        items: &[view],
        table: Table::new([]),
    };
    listing.print_one(session.format())
}

fn print_people(view: &StatusView, epoch: u64) -> CliResult<()> {
    let terminal = Terminal::stdout();
    let mut out = std::io::stdout().lock();
    let epoch = match epoch {
        0 => String::new(),
        epoch => format!(", epoch {epoch}"),
    };
    let lines = [
        (
            "peer",
            format!(
                "{}/{} at {}, release {}",
                view.actor, view.peer, view.address, view.version
            ),
        ),
        (
            "network",
            format!("{}{epoch}, genesis {}", view.network, view.network_hash),
        ),
        (
            "raft",
            format!(
                "{} in term {}, leader: {}",
                view.raft_role,
                view.raft_term,
                leader(view)
            ),
        ),
        ("ledger", view.ledger.clone()),
        (
            "height",
            format!(
                "{} final, {} sealed, {} applied",
                view.final_height, view.sealed_height, view.applied_height
            ),
        ),
        ("time", format!("{} UTC", stamp(view.time_nano))),
        ("transactions", view.transactions.to_string()),
        (
            "header",
            format!("{} at height {}", view.header, view.applied_height),
        ),
        ("state root", view.state_root.clone()),
        (
            "pool",
            format!("{} envelopes, {} bytes", view.pool_envelopes, view.pool_bytes),
        ),
        ("checked", scrubbed(view)),
        ("certificate", certificate(view)),
    ];
    let facts = lines.into_iter().map(|(name, value)| (Style::Bold, name, value));
    let alarms = view.alarms.iter().map(|alarm| match alarm.severity.as_str() {
        "warning" => (Style::Warn, "WARNING", alarm.to_string()),
        _ => (Style::Bad, "CRITICAL", alarm.to_string()),
    });
    for (style, name, value) in facts.chain(alarms) {
        let indent = " ".repeat(14);
        let text = format!("{indent}{}", sanitise(&value));
        let text = terminal.wrap(&text, &indent);
        let name = terminal.paint(style, &format!("{name:<13}"));
        writeln!(out, "{name} {}", text.trim_start())?;
    }
    writeln!(out)?;
    out.write_all(others(view, unix_now_nano()).render(terminal).as_bytes())?;
    Ok(())
}

/// Names the leader, and says so if this peer cannot reach it.
fn leader(view: &StatusView) -> String {
    let Some(leader) = &view.leader else {
        return "none".to_owned();
    };
    let away = |actor: &str| {
        view.peers
            .iter()
            .any(|peer| peer.actor == actor && !peer.reachable)
    };
    if away(leader) {
        format!("{leader}, whose peer does not answer this one")
    } else {
        leader.clone()
    }
}

/// Describes when the peer's certificate expires, and advises renewal if it is due.
fn certificate(view: &StatusView) -> String {
    let when = EndsIn {
        ends: view.certificate_expires,
        now: unix_now(),
    };
    let advice = if view.certificate_is_due {
        ": renew it with `e2l network cert renew`"
    } else {
        ""
    };
    format!("{when}{advice}")
}

/// Describes the progress of the peer's background check of its database (scrubbing).
fn scrubbed(view: &StatusView) -> String {
    let pass = match view.scrub_pass_nano {
        Some(nano) => format!("last full pass found no damage, at {} UTC", stamp(nano)),
        None => "no full pass yet since the peer's start".to_owned(),
    };
    format!("up to height {} now; {pass}", view.scrubbed_height)
}

fn others(view: &StatusView, now_nano: i64) -> Table {
    let mut table = Table::new([
        Column::new("OTHER PEER").names(),
        Column::new("ADDRESS").names(),
        Column::new("REACHABLE"),
        Column::new("ENDORSED").right(),
        Column::new("LAST HEARD").right(),
    ]);
    for other in &view.peers {
        let (word, style) = if other.reachable {
            ("yes", Style::Good)
        } else {
            ("no", Style::Bad)
        };
        table.push(vec![
            (&other.actor).into(),
            (&other.address).into(),
            Cell::new(word, style),
            other.endorsed_height.to_string().into(),
            ago(other.last_heard_nano, now_nano).into(),
        ]);
    }
    table
}

fn ago(nano: i64, now_nano: i64) -> String {
    if nano <= 0 {
        return "never".to_owned();
    }
    let age = u64::try_from(now_nano.saturating_sub(nano)).unwrap_or_default();
    format!("{} ago", span(Duration::from_secs(age / 1_000_000_000)))
}

/// One row of `e2l status peers`: a peer's status, or the error of asking for it.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(super) enum Answer {
    Status(Box<StatusView>),
    Silent {
        actor: String,
        address: String,
        error: String,
    },
}

pub(super) async fn ask_all(session: &Session) -> Vec<Answer> {
    // If no peer provides the current configuration, ask the peers that the genesis lists.
    let client = session.current_client().await;
    let client = client.unwrap_or_else(|_| session.client().clone());
    let peers: Vec<PeerAddress> = client.peers().collect();
    join_all(peers.iter().map(|peer| ask(&client, peer))).await
}

/// Returns every peer's status as a JSON object. A peer that does not answer has an `error` field.
pub async fn objects(session: &Session) -> Vec<Value> {
    let answers = ask_all(session).await;
    answers.iter().map(|answer| json!(answer)).collect()
}

/// Asks every peer, and compares them.
///
/// # Errors
/// A peer does not answer, or two contradict each other.
pub(super) async fn every(session: &Session) -> CliResult<()> {
    let answers = ask_all(session).await;
    print(session, &answers)?;
    judge(&answers, session)
}

fn print(session: &Session, answers: &[Answer]) -> CliResult<()> {
    let listing = Listing {
        columns: &FIELDS,
        table: overview(answers),
        items: answers,
    };
    listing.print(session.format())
}

async fn ask(client: &LedgerClient, peer: &PeerAddress) -> Answer {
    let status = match client.only(&peer.actor) {
        Some(client) => client.status().await,
        None => Err(ClientError::NoPeer {
            tried: 0,
            attempts: format!("{} has no peer", peer.actor),
        }),
    };
    match status {
        Ok(status) => Answer::Status(Box::new(StatusView::new(status, &peer.address))),
        Err(error) => Answer::Silent {
            actor: peer.actor.clone(),
            address: peer.address.clone(),
            error: error.to_string(),
        },
    }
}

pub(super) fn overview(answers: &[Answer]) -> Table {
    let mut table = Table::new([
        Column::new("PEER").names(),
        Column::new("ADDRESS").optional(1),
        Column::new("RAFT"),
        Column::new("LEDGER"),
        Column::new("TERM").right().optional(4),
        Column::new("FINAL").right(),
        Column::new("SEALED").right(),
        Column::new("APPLIED").right().optional(2),
        Column::new("TRANSACTIONS").right().optional(5),
        Column::new("STATE ROOT").shrink(10).optional(3),
        Column::new("ALARMS").right(),
    ]);
    for answer in answers {
        table.push(match answer {
            Answer::Status(view) => {
                let leads = view.raft_role == "leader";
                let alarmed = if view.alarms.is_empty() {
                    Style::Plain
                } else {
                    Style::Bad
                };
                vec![
                    Cell::new(&view.actor, Style::Bold),
                    (&view.address).into(),
                    Cell::new(&view.raft_role, if leads { Style::Good } else { Style::Plain }),
                    Cell::new(
                        &view.ledger,
                        if view.standstill.is_some() {
                            Style::Bad
                        } else {
                            Style::Plain
                        },
                    ),
                    view.raft_term.to_string().into(),
                    view.final_height.to_string().into(),
                    view.sealed_height.to_string().into(),
                    view.applied_height.to_string().into(),
                    view.transactions.to_string().into(),
                    view.state_root.get(..16).unwrap_or(&view.state_root).into(),
                    Cell::new(view.alarms.len().to_string(), alarmed),
                ]
            }
            Answer::Silent { actor, address, .. } => vec![
                Cell::new(actor, Style::Bold),
                address.into(),
                Cell::new("no answer", Style::Bad),
            ],
        });
    }
    table
}

/// Describes two peers that have different headers at the same final height, if there are any.
pub(super) fn contradiction(answers: &[Answer]) -> Option<String> {
    let mut by_height: BTreeMap<u64, &StatusView> = BTreeMap::new();
    answers.iter().find_map(|answer| match answer {
        // A peer reports the header at its applied height. Compare that header only if the height is final.
        Answer::Status(view) if view.applied_height == view.final_height => {
            let first = *by_height.entry(view.final_height).or_insert(view);
            (first.header != view.header).then(|| {
                format!(
                    "{} and {} have different headers at height {}: {} and {}",
                    first.actor, view.actor, view.final_height, first.header, view.header
                )
            })
        }
        _ => None,
    })
}

/// Prints the peers' alarms. Fails if a peer does not answer, or if two contradict each other.
pub(super) fn judge(answers: &[Answer], session: &Session) -> CliResult<()> {
    let mut silent = Vec::new();
    for answer in answers {
        match answer {
            Answer::Silent { actor, error, .. } => silent.push(format!("{actor}: {error}")),
            Answer::Status(view) => {
                for alarm in &view.alarms {
                    session.note(&format!("{}: {} {alarm}", view.actor, alarm.severity));
                }
                if view.certificate_is_due {
                    session.note(&format!(
                        "{}: its peer's certificate {}",
                        view.actor,
                        certificate(view)
                    ));
                }
            }
        }
    }
    if let Some(what) = contradiction(answers) {
        return Err(CliError::refused(
            what,
            "stop both peers and keep their directories: one of the two ledgers was altered, or a resume has abandoned it",
        ));
    }
    if silent.is_empty() {
        return Ok(());
    }
    Err(CliError::usage(
        silent.join("\n       "),
        "if a certificate is refused, its holder runs `e2l network cert renew`. Otherwise start that peer, and see its log. If it is gone for good, see docs/how-to/recovery.md",
    ))
}
