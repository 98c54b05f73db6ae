//! `e2l usage`: how long containers ran within a period, with which limits and GPUs, and the period's readings.

mod period;
mod readings;
mod show;

pub(crate) use show::{clock, note_unconfirmed};

use crate::error::{CliError, CliResult};
use crate::output::{Format, sanitise, span, stamp};
use crate::reading::history::Reader;
use crate::reading::lookup::Wanted;
use crate::session::Session;
use crate::unix_now_nano;
use crate::values::collector_name::collector_name;
use e2l_ledger::event::Subject;
use e2l_ledger::event::labels::is_always_recorded;
use e2l_query::Readings;
use e2l_reader::actor_of;
use e2l_usage::{
    EVENTS_CONTRACT, Filter, Gathered, Interval, Key, Question, Recorder, label_days, line_object,
};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::time::Duration;

pub use period::PeriodArgs;

/// At most this many messages of one kind are printed about one actor's collectors.
const NOTES_OF_ACTOR: usize = 3;

/// Reads the events that are needed to answer `question`.
pub(crate) async fn gather(reader: &Reader<'_>, question: Question<'_>) -> CliResult<Gathered> {
    reader
        .gather(async |gatherer| gatherer.gather(question).await)
        .await
}

/// Arguments of `e2l usage`.
#[derive(Debug, Clone, clap::Args)]
pub struct UsageArgs {
    #[command(flatten)]
    period: PeriodArgs,
    /// Group by service, project, image, container, host, gpu or label:KEY; on Kubernetes also by namespace,
    /// workload, pod or node [default: the key of --of, else service]
    #[arg(long, value_name = "KEY", value_parser = Key::parse)]
    by: Option<Key>,
    /// Only containers that match, such as project=shop, service=shop/web, label:team=shop, gpu=MODEL or
    /// container=NAME; KEY as for --by
    #[arg(long, value_name = "KEY=VALUE", value_parser = Filter::parse)]
    of: Option<Filter>,
    /// Count only what this actor or collector has recorded [default: all; contradictions give a lowest and a
    /// highest quantity]
    #[arg(long, value_name = "ACTOR[/NAME]", value_parser = collector_name)]
    recorded_by: Option<String>,
    /// List the single runs instead of sums
    #[arg(long, conflicts_with = "events")]
    runs: bool,
    /// List the events of those runs instead of sums
    #[arg(long)]
    events: bool,
    /// List the readings of each resource, such as a volume, instead of containers
    #[arg(long, conflicts_with_all = ["by", "runs", "events"])]
    readings: bool,
    /// The contract that stores the events
    #[arg(long, value_name = "NAME", default_value = EVENTS_CONTRACT)]
    chaincode: String,
    /// Trust the peer, instead of verifying every answer against the genesis
    #[arg(long)]
    no_verify: bool,
}

/// Checks the actor that `--recorded-by` names.
///
/// # Errors
/// The network has never had that actor.
pub fn check_recorded_by(session: &Session, recorded_by: Option<&str>) -> CliResult<()> {
    let actor = recorded_by.map(actor_of);
    actor.map_or(Ok(()), |actor| session.check_actor("--recorded-by", actor))
}

/// Runs `e2l usage`.
///
/// # Errors
/// The period is not valid, no peer answers, or an answer is not proven.
pub async fn run(session: &Session, args: &UsageArgs) -> CliResult<()> {
    let period = args.period.read(unix_now_nano())?;
    session.current_config().await?;
    check_recorded_by(session, args.recorded_by.as_deref())?;
    let by = match (&args.by, &args.of) {
        (Some(by), _) => by,
        (None, Some(filter)) => &filter.key,
        (None, None) => &Key::Service,
    };
    let is_single = args.runs || args.events;
    let (reader, recorded_by) = (
        Reader::new(session, &args.chaincode, !args.no_verify),
        args.recorded_by.as_deref(),
    );
    if args.readings {
        return list_readings(&reader, args, period).await;
    }
    let of = resolved(&reader, args.of.as_ref(), recorded_by).await?;
    let question = Question {
        period,
        of: of.as_ref(),
        recorded_by,
        sum_by: (!is_single).then_some(by),
    };
    let gathered = gather(&reader, question).await?;
    // A list of data has rows of one kind only.
    let totals = match is_single || session.format() != Format::Table {
        true => Vec::new(),
        false => read_readings(&reader, args, period).await?.0.totals(period),
    };
    let keys = BTreeSet::from_iter(
        [Some(by), of.as_ref().map(|of| &of.key)]
            .into_iter()
            .flatten()
            .filter_map(|key| label_note(session, key, period)),
    );
    keys.iter().for_each(|note| session.note(note));
    if let Some(name) = args
        .recorded_by
        .as_ref()
        .filter(|_| gathered.watches().next().is_none() && totals.is_empty())
    {
        return Err(CliError::refused(
            format!(
                "{name} has recorded nothing of this, as of height {}",
                gathered.height
            ),
            "`e2l status collectors` shows the whole names of all collectors",
        ));
    }
    // An empty result is an error only if every collector has an inventory. Without an inventory, a container
    // with no event in the period may be missing from the result.
    if let Some(filter) = args
        .of
        .as_ref()
        .filter(|_| gathered.is_empty() && gathered.without_inventory.is_empty() && totals.is_empty())
    {
        let by = recorded_by.map_or_else(String::new, |by| format!(" by {by}"));
        return Err(nothing((filter, &by), &gathered, args.no_verify));
    }
    let notes = notes(&gathered, args, period);
    // On Kubernetes, a service is a workload. Grouping by workload changes only the column's title.
    let is_default = args.by.is_none() && args.of.is_none();
    let by = if is_default && gathered.is_kubernetes() {
        &Key::Workload
    } else {
        by
    };
    if args.events {
        show::events(&reader, &gathered, period).await?;
    } else if args.runs {
        show::runs(session, &gathered, (by, period))?;
    } else {
        show::lines(session, gathered.usage(by).lines(), by, period)?;
    }
    if !totals.is_empty() {
        writeln!(std::io::stdout())?;
        readings::totals(session, &totals)?;
    }
    notes.iter().for_each(|note| session.note(note));
    Ok(())
}

/// Runs `e2l usage --readings`.
async fn list_readings(reader: &Reader<'_>, args: &UsageArgs, period: Interval) -> CliResult<()> {
    if let Some(filter) = args.of.as_ref().filter(|of| of.whole_owner().is_none()) {
        return Err(CliError::usage(
            format!("readings belong to owners, and {filter} is not one"),
            "write --of project=NAME, namespace=NAME or label:e2l.owner=VALUE",
        ));
    }
    let (found, height) = read_readings(reader, args, period).await?;
    readings::series(reader.session(), &found, period)?;
    reader.session().note(&scope(args, period, height));
    Ok(())
}

/// Returns the readings that the arguments select, and the height up to which they are complete.
async fn read_readings(
    reader: &Reader<'_>,
    args: &UsageArgs,
    period: Interval,
) -> CliResult<(Readings, u64)> {
    reader
        .gather(async |gatherer| {
            let found = Readings::read(
                &gatherer,
                args.recorded_by.as_deref(),
                args.of.as_ref(),
                period.from,
            )
            .await?;
            Ok((found, gatherer.as_of().0))
        })
        .await
}

/// Resolves a container id prefix in the filter to the full id.
async fn resolved(
    reader: &Reader<'_>,
    of: Option<&Filter>,
    recorded_by: Option<&str>,
) -> CliResult<Option<Filter>> {
    let is_whole_id =
        |text: &str| Subject::of(text).is_some_and(|id| !id.is_of_containerd() && id.kind() == "container");
    let Some(filter) = of.filter(|of| of.key == Key::Container && !is_whole_id(&of.value)) else {
        return Ok(of.cloned());
    };
    let wanted = Wanted {
        text: filter.value.trim_end_matches('…'),
        kind: Some("container"),
        recorded_by,
    };
    let found = wanted.resolve(reader).await?;
    let value = match found.is_listed_name() {
        true => wanted.text.to_owned(),
        false => found.newest(reader)?,
    };
    Ok(Some(Filter {
        key: Key::Container,
        value,
    }))
}

/// Returns a note if `key` is a label that collectors did not record during the whole period.
fn label_note(session: &Session, key: &Key, period: Interval) -> Option<String> {
    let Key::Label(label) = key else { return None };
    let days = label_days(session.anchor(), label, u64::MAX);
    let unrecorded = period
        .without(&days)
        .into_iter()
        .next()
        .filter(|_| !is_always_recorded(label))?;
    let label = sanitise(label);
    Some(match days.is_empty() {
        true => format!(
            "the label `{label}` is NOT RECORDED until the actors agree on it: `e2l proposal create labels`"
        ),
        false => format!(
            "the label `{label}` was not agreed from {} to {} UTC: containers of that time may lack it",
            stamp(unrecorded.from),
            stamp(unrecorded.to)
        ),
    })
}

/// Returns the verified usage of a period as JSON objects: one for each value of the key `by`, or, with
/// `runs`, one for each run.
///
/// # Errors
/// As for [`run`].
pub async fn objects(
    session: &Session,
    (period, recorded_by): (Interval, Option<&str>),
    (by, of, runs): (&Key, Option<&Filter>, bool),
) -> CliResult<Vec<Value>> {
    session.current_config().await?;
    let reader = Reader::new(session, EVENTS_CONTRACT, true);
    let of = resolved(&reader, of, recorded_by).await?;
    let verifier = reader.verifier()?;
    let query = e2l_query::Reader {
        verifier: &verifier,
        cache: reader.shelf(),
        recorded_by,
        viewer: session.actor(),
    };
    if runs {
        return Ok(query.run_rows(period, of.as_ref()).await?);
    }
    let lines = query.usage_lines(period, by, of.as_ref()).await?;
    Ok(lines.iter().map(line_object).collect())
}

fn nothing((filter, by): (&Filter, &str), gathered: &Gathered, is_word: bool) -> CliError {
    let when = if gathered.is_listed {
        "ever "
    } else {
        "within the period "
    };
    CliError::refused(
        format!(
            "no container of {filter} was {when}recorded{by}, as of height {}, {} UTC ({})",
            gathered.height,
            stamp(gathered.time_nano),
            if is_word { "the peer's word" } else { "proven" }
        ),
        "`e2l usage --by KEY` lists the recorded values",
    )
}

/// Returns the note with the period and the verified height.
fn scope(args: &UsageArgs, period: Interval, height: u64) -> String {
    let proven = if args.no_verify {
        "NOT verified"
    } else {
        "verified"
    };
    let [from, to] = [period.from, period.to].map(|nano| format!("{:.19}", stamp(nano)));
    format!("{from} to {to} UTC; {proven} up to block {height}")
}

/// Returns the notes under the table: the period, the verified height, and what may be missing.
fn notes(gathered: &Gathered, args: &UsageArgs, period: Interval) -> Vec<String> {
    let mut notes = vec![scope(args, period, gathered.height)];
    // A heartbeat from before the period says nothing about runs within the period.
    let heard = gathered.watches().filter_map(|(_, watch)| watch.last_report());
    if let Some(last) = heard
        .filter(|last| period.contains(*last))
        .min()
        .filter(|_| period.to > gathered.time_nano)
    {
        notes.push(format!(
            "running containers count up to their collector's last heartbeat: {:.19} UTC",
            stamp(last)
        ));
    }
    let unlisted = gathered.without_inventory.iter().map(|recorder| {
        let note = format!(
            "{recorder} has no inventory near this period: containers that have no event in it MAY BE MISSING"
        );
        (recorder, note)
    });
    notes.extend(a_few_of_each_actor(unlisted, "collectors without an inventory"));
    let limited = gathered.watches().filter_map(|(recorder, watch)| {
        Some((
            recorder,
            format!("{recorder} records only {}", sanitise(watch.selector()?)),
        ))
    });
    notes.extend(a_few_of_each_actor(
        limited,
        "collectors that record only some containers",
    ));
    let doubled = match gathered.doubled {
        0 => None,
        1 => Some("1 container has several recordings".to_owned()),
        count => Some(format!("{count} containers have several recordings")),
    };
    notes.extend(doubled.map(|doubled| format!("{doubled}, which are compared and not added up")));
    let began = gathered.watches().filter_map(|(recorder, watch)| {
        let first = stamp(watch.first_report().filter(|first| *first > period.from)?);
        Some((recorder, format!("{recorder} began to record at {first:.19} UTC")))
    });
    notes.extend(a_few_of_each_actor(
        began,
        "collectors that began within the period",
    ));
    let gaps = gathered.gaps(period).map(|(recorder, gap)| {
        let note = format!(
            "{recorder} may have missed containers for {} from {:.19} UTC: {}",
            span(Duration::from_nanos(gap.time.length())),
            stamp(gap.time.from),
            sanitise(&gap.reason)
        );
        (recorder, note)
    });
    notes.extend(a_few_of_each_actor(gaps, "gaps"));
    notes
}

/// Keeps the first [`NOTES_OF_ACTOR`] messages about each actor's collectors, and adds a message that counts
/// the rest.
fn a_few_of_each_actor<'a>(all: impl Iterator<Item = (&'a Recorder, String)>, what: &str) -> Vec<String> {
    let (mut notes, mut counts) = (Vec::new(), BTreeMap::<&str, usize>::new());
    for (recorder, note) in all {
        let count = counts.entry(&recorder.actor).or_default();
        *count += 1;
        if *count <= NOTES_OF_ACTOR {
            notes.push(note);
        }
    }
    counts.retain(|_, count| *count > NOTES_OF_ACTOR);
    let more = counts
        .iter()
        .map(|(actor, count)| format!("{actor} has {} more {what}", count - NOTES_OF_ACTOR));
    notes.extend(more);
    notes
}
