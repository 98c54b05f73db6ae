//! `e2l history`: proves all events of one container or service, separately for each collector.

mod compare;
mod find;
pub mod receipt;

use crate::error::{CliError, CliResult};
use crate::files::proof_output::ProofOutput;
use crate::output::{Format, Listing, sanitise, stamp};
use crate::reading::event_view::life_table;
use crate::reading::events_contract::events_contract;
use crate::reading::history::{History, Reader, WholeLog};
use crate::reading::lookup::list;
use crate::reading::swarm_check::swarm_check;
use crate::session::Session;
use crate::values::collector_name::collector_name;
use compare::compare;
use e2l_ledger::event::Event;
use e2l_ledger::event::labels::WORKLOAD;
use e2l_ledger::event::logs::Recording;
use e2l_ledger::event::report::Heartbeat;
use e2l_ledger::{COLLECTOR, Role};
use e2l_reader::proof_file::ProofFile;
use e2l_reader::{EVENT_FIELDS, EventRecord};
use find::{Found, find};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};

/// How many histories of one id are read at most for each actor. There can be many, because the same
/// containerd id can occur on every host. The limit is per actor, so that no actor can crowd out another's
/// histories.
const MAX_OF_ACTOR: usize = 10;
/// If the user must choose a collector, the error lists at most this many.
const MAX_NAMED: usize = 20;

/// Arguments of `e2l history`.
#[derive(Debug, Clone, clap::Args)]
pub struct HistoryArgs {
    /// A container or service (id, name or unique id prefix), a pod or workload, or a collector as
    /// ACTOR/collector/NAME
    #[arg(
        required_unless_present = "transaction",
        default_value = "",
        hide_default_value = true
    )]
    pub id: String,
    /// Prove one transaction instead: at least 8 digits of its id (TRANSACTION in a history, `tx_id` in JSON)
    #[arg(long, value_name = "TX_ID", value_parser = receipt::TransactionPrefix::parse)]
    #[arg(conflicts_with_all = ["id", "collector", "chaincode", "no_verify"])]
    pub transaction: Option<receipt::TransactionPrefix>,
    /// Only the history that this collector has recorded, or those of an actor's collectors
    #[arg(long, value_name = "ACTOR[/NAME]", value_parser = collector_name)]
    pub collector: Option<String>,
    /// The contract that stores the events [default: the events contract]
    #[arg(long, value_name = "NAME")]
    pub chaincode: Option<String>,
    /// Write the proof to this file, for `e2l verify`
    #[arg(long, value_name = "FILE", conflicts_with = "no_verify")]
    pub out: Option<PathBuf>,
    /// Trust the peer, instead of verifying against the genesis that no event is hidden or altered
    #[arg(long)]
    pub no_verify: bool,
}

/// Runs `e2l history`.
///
/// # Errors
/// The name matches nothing or is ambiguous, an answer is incomplete, or no peer answers.
pub async fn run(session: &Session, args: &HistoryArgs) -> CliResult<()> {
    if let Some(transaction) = &args.transaction {
        return receipt::run(session, transaction, args.out.as_deref()).await;
    }
    let chaincode = chaincode(session, args).await?;
    let mut reader = Reader::new(session, &chaincode, !args.no_verify);
    if args.out.is_some() {
        reader = reader.with_all_proofs();
    }

    let (id, logs) = match find(&reader, &args.id, args.collector.as_deref()).await? {
        Found::Histories { id, logs } => (id, logs),
        Found::Unknown { list, named } => return unknown(session, args, &list, &named).await,
    };
    if logs.len() > 1 && args.out.is_some() {
        return Err(name_a_collector(&id, &logs));
    }
    let shown = first_of_each_actor(&logs);
    let histories = read_histories(&reader, &chaincode, &shown).await?;
    if let (Some(path), [history]) = (&args.out, histories.as_slice()) {
        let pages = history
            .proof
            .as_ref()
            .map_or(&[][..], |proof| proof.pages.as_slice());
        let file = ProofFile::of_history(session.network(), pages, session.anchor())?;
        write_proof(session, file, path)?;
    }
    print(session, &id, &histories)?;
    if shown.len() < logs.len() {
        session.note(&format!(
            "NOT SHOWN: {} more recordings of {id}, by actors with more than {MAX_OF_ACTOR} of them; name one with --collector ACTOR/NAME",
            logs.len() - shown.len()
        ));
    }
    note_gaps(session, Some((id.as_str(), histories.as_slice()))).await;
    Ok(())
}

/// Reads histories. For each event that claims to belong to a Swarm task, it checks that claim.
async fn read_histories(reader: &Reader<'_>, chaincode: &str, logs: &[&[u8]]) -> CliResult<Vec<History>> {
    let mut histories = Vec::with_capacity(logs.len());
    for log in logs {
        histories.push(reader.history(log).await?);
    }
    let mut check = swarm_check(reader.session(), Some(chaincode), reader.verifies());
    for history in &mut histories {
        check.mark_history(&mut history.events).await?;
    }
    Ok(histories)
}

fn write_proof(session: &Session, file: ProofFile, path: &Path) -> CliResult<()> {
    let file = file.with_config_changes(session.anchor());
    file.check_complete(session.anchor())?;
    file.write(path)?;
    session.note(&format!(
        "the proof is in {}: check it with `e2l verify`",
        path.display()
    ));
    Ok(())
}

/// Keeps the first [`MAX_OF_ACTOR`] history logs of each actor, in their order.
fn first_of_each_actor(logs: &[Vec<u8>]) -> Vec<&[u8]> {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    let mut shown = Vec::new();
    for log in logs {
        let actor = Recording::of_log(log).map_or("", Recording::actor);
        let count = counts.entry(actor).or_default();
        *count += 1;
        if *count <= MAX_OF_ACTOR {
            shown.push(log.as_slice());
        }
    }
    shown
}

/// Returns the error for `--out` when several collectors have a history: a proof file holds only one.
fn name_a_collector(id: &str, logs: &[Vec<u8>]) -> CliError {
    let names = logs.iter().filter_map(|log| Recording::of_log(log));
    let names: Vec<String> = names.map(Recording::recorder).take(MAX_NAMED).collect();
    CliError::usage(
        format!(
            "{} have recorded {id}, but a proof file holds only one collector's history: {}",
            logs.len(),
            names.join(", ")
        ),
        "name one with --collector ACTOR/NAME",
    )
}

/// Reports that no collector has recorded an id. `nobody` is the id's empty list of collectors. With `--out`,
/// the proof of that list is written.
async fn unknown(
    session: &Session,
    args: &HistoryArgs,
    nobody: &WholeLog,
    named: &[String],
) -> CliResult<()> {
    let (id, proof) = (&args.id, &nobody.proof);
    let when = format!("as of height {}, {} UTC", nobody.height, stamp(nobody.time_nano));
    if let (Some(path), Some(proof)) = (&args.out, proof) {
        let file = ProofFile::of_recordings(session.network(), &proof.pages, session.anchor())?;
        write_proof(session, file, path)?;
        session.note(&format!("nobody has recorded anything of {id}, {when}"));
        return Ok(());
    }
    note_gaps(session, None).await;
    let by = match proof {
        Some(_) => "proven: its list of collectors is empty",
        None => "complete: unproven",
    };
    let remedy = match named {
        [] => "`e2l events` shows ids and names; an event may need a moment until it is final".to_owned(),
        _ => format!(
            "`{id}` has the form of an id, and is also the name of {}: give that id",
            list(named.iter().map(|id| sanitise(id).into_owned()))
        ),
    };
    Err(CliError::refused(
        format!("no collector has recorded anything of {id}, {when} ({by})"),
        remedy,
    ))
}

/// Warns about each collector of these histories that has reported gaps. If `of` is `None`, all collectors
/// are checked. The gap counts come unverified from the peer, which avoids a search through the ledger.
async fn note_gaps(session: &Session, of: Option<(&str, &[History])>) {
    let senders = of.map(|(_, histories)| senders(histories));
    // If all histories are from one actor, ask only for that actor's collectors. Any other actor could make
    // the list of all collectors many megabytes long.
    let actors = BTreeSet::from_iter(
        senders
            .iter()
            .flatten()
            .filter_map(|sender| sender.split('/').next()),
    );
    let reply = match Vec::from_iter(actors).as_slice() {
        [actor] => session.client().collectors_of(actor).await,
        _ => session.client().collectors().await,
    };
    let Ok(reply) = reply else {
        return session
            .note("whether collectors have missed events is not known: see `e2l status collectors`");
    };
    let matters = |member: &String| match (&senders, of) {
        (Some(senders), Some((id, _))) => senders.contains(member) && member != id,
        _ => true,
    };
    for status in reply.collectors.iter().filter(|one| matters(&one.member)) {
        let heartbeat = Event::decode(&status.heartbeat)
            .ok()
            .and_then(|event| Heartbeat::of(&event))
            .unwrap_or_default();
        if let (Some(gaps @ 1..), Some(started)) = (heartbeat.gaps, heartbeat.started_nano) {
            session.note(&format!(
                "gaps of {} since its start at {} UTC: {gaps}. Events of any container may be missing there. `e2l \
                 events --action gap --collector {}` lists them",
                status.member,
                stamp(started),
                status.member
            ));
        }
    }
}

/// Returns the member names of the collectors that have recorded these histories.
fn senders(histories: &[History]) -> BTreeSet<String> {
    let events = histories.iter().flat_map(|history| &history.events);
    let sent = events.filter(|event| event.collector.is_some());
    sent.map(|event| format!("{}/{}/{}", event.actor, Role::Collector.as_str(), event.sender))
        .collect()
}

async fn chaincode(session: &Session, args: &HistoryArgs) -> CliResult<String> {
    if args.chaincode.as_deref() == Some(COLLECTOR) {
        return Err(CliError::usage(
            format!("`{COLLECTOR}` is the collector component, and stores no events"),
            "name the events contract with --chaincode; `e2l chaincode list` shows what is active",
        ));
    }
    // Read the current configuration even if the contract is named: later lookups must know the actors that
    // joined after the genesis.
    let config = session.current_config().await?;
    if let Some(name) = &args.chaincode {
        return Ok(name.clone());
    }
    events_contract(&config.chaincodes)
}

/// Prints each collector's history separately. Several histories of one container are compared, never merged.
fn print(session: &Session, id: &str, histories: &[History]) -> CliResult<()> {
    if session.format() != Format::Table {
        let events: Vec<&EventRecord> = histories.iter().flat_map(|history| &history.events).collect();
        let listing = Listing {
            columns: EVENT_FIELDS,
            items: &events,
            table: life_table(&[]),
        };
        listing.print(session.format())?;
    }
    for history in histories {
        if session.format() == Format::Table {
            print_table(session, history, histories.len() > 1)?;
        }
        let count = history.events.len();
        session.note(&format!(
            "{id}: all {count} events that {} has recorded, as of height {}, {} UTC; {}",
            history.recorder(),
            history.height,
            stamp(history.time_nano),
            match &history.proof {
                Some(proof) => format!("verified, endorsed by {}", proof.block.endorsed_by.join(", ")),
                None => "not verified".to_owned(),
            }
        ));
    }
    if histories.len() > 1 {
        session.note(&compare(histories));
    }
    Ok(())
}

fn print_table(session: &Session, history: &History, is_one_of_several: bool) -> CliResult<()> {
    if is_one_of_several {
        writeln!(std::io::stdout(), "recorded by {}", history.recorder())?;
    }
    let of_pod = history.events.iter().rev().find_map(|event| {
        let (name, workload) = event.attributes.get("name").zip(event.attributes.get(WORKLOAD))?;
        Some(format!("{name}, of {}", workload.replacen('/', " ", 1)))
    });
    if let Some(title) = of_pod {
        writeln!(std::io::stdout(), "{}", sanitise(&title))?;
    }
    let listing = Listing {
        columns: EVENT_FIELDS,
        items: &history.events,
        table: life_table(&history.events),
    };
    listing.print(session.format())
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::event::made_up_id;

    #[test]
    fn an_actor_with_many_collectors_hides_no_other() {
        let id = made_up_id("web");
        let log = |actor, collector: &str| {
            Recording::Container {
                actor,
                collector,
                id: &id,
            }
            .log()
        };
        let mut logs: Vec<Vec<u8>> = (0..50).map(|number| log("user", &format!("c{number}"))).collect();
        logs.push(log("provider", "host-1"));
        let shown = first_of_each_actor(&logs);
        assert_eq!(shown.len(), MAX_OF_ACTOR + 1);
        assert_eq!(shown.last(), Some(&logs[50].as_slice()));
    }
}
