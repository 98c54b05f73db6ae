//! `e2l usage`: how long containers ran within a period, and what they might use.

mod period;
mod show;

pub(crate) use show::note_unconfirmed;

use crate::collector_name::collector_name;
use crate::commands::history::find::{Found, find};
use crate::error::{CliError, CliResult};
use crate::history_read::Reader;
use crate::output::{sanitise, stamp};
use crate::progress;
use crate::read_limit;
use crate::session::Session;
use crate::unix_now_nano;
use e2l_reader::{
    EVENTS_CONTRACT, End, Filter, Gathered, Interval, Key, Question, Recorder, actor_of, line_object,
    run_fields, run_object,
};
use period::{PeriodArgs, today};
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

pub use period::month;
pub use show::reasons;

/// Bytes of memory that a field of a JSON object takes, without its texts.
const JSON_FIELD: usize = 128;
/// Most notes of one kind about one actor's collectors.
const NOTES_OF_ACTOR: usize = 20;

/// Reads what is asked for, and shows how far it is.
async fn gather(reader: &Reader<'_>, question: Question<'_>) -> CliResult<Gathered> {
    let (verifier, progress) = (reader.verifier()?, progress::reading());
    Ok(reader.gatherer(&verifier, &progress).gather(question).await?)
}

/// As [`gather`], for an answer that has no way to say that an actor is missing. An actor that reaches its read limit is an error.
async fn gather_complete(reader: &Reader<'_>, question: Question<'_>) -> CliResult<Gathered> {
    let gathered = gather(reader, question).await?;
    read_limit::check_complete(reader.budget())?;
    Ok(gathered)
}

/// What is asked.
#[derive(Debug, Clone, clap::Args)]
pub struct UsageArgs {
    #[command(flatten)]
    period: PeriodArgs,
    /// One line for each: service (of a Swarm), image, container, host, project (of Compose), or label:KEY [default: the key of --of, else
    /// service]
    #[arg(long, value_name = "KEY", value_parser = Key::parse)]
    by: Option<Key>,
    /// Only containers of one of these, such as service=web, label:team=shop or container=NAME; KEY as for --by
    #[arg(long, value_name = "KEY=VALUE", value_parser = Filter::parse)]
    of: Option<Filter>,
    /// Whose recordings count [default: all; where they contradict each other there are a lowest and a highest number]
    #[arg(long, value_name = "ACTOR[/NAME]", value_parser = collector_name)]
    recorded_by: Option<String>,
    /// List the runs behind the lines
    #[arg(long, conflicts_with = "events")]
    runs: bool,
    /// List the events behind the lines
    #[arg(long)]
    events: bool,
    /// The chaincode that keeps the events
    #[arg(long, value_name = "NAME", default_value = EVENTS_CONTRACT)]
    chaincode: String,
    /// Take the peer's word, instead of checking every answer against the genesis
    #[arg(long)]
    no_verify: bool,
}

/// Checks the actors that `--recorded-by` and the read limit name.
///
/// # Errors
/// The actor of `--recorded-by` was never in the network, or [`read_limit::check_actors`] fails.
pub fn check_recorded_by(session: &Session, recorded_by: Option<&str>) -> CliResult<()> {
    read_limit::check_actors(session, recorded_by)?;
    let actor = recorded_by.map(actor_of);
    actor.map_or(Ok(()), |actor| session.check_actor("--recorded-by", actor))
}

/// Runs the command.
///
/// # Errors
/// The period makes no sense, no peer answers, or what it answers is not proven. If an actor reaches its read limit, the others' usage is
/// written before the error is returned.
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
    let question = Question {
        period,
        of: args.of.as_ref(),
        recorded_by: args.recorded_by.as_deref(),
        sum_by: (!is_single).then_some(by),
    };
    let reader =
        Reader::new(session, &args.chaincode, !args.no_verify).within(session.budget(question.recorded_by));
    let budget = reader.budget();
    let mut gathered = gather(&reader, question).await?;
    if gathered.is_empty()
        && let Some(whole) = with_whole_id(&reader, args).await?
    {
        let question = Question {
            of: Some(&whole),
            ..question
        };
        gathered = gather(&reader, question).await?;
    }
    if gathered.is_empty() {
        read_limit::check_complete(budget)?;
    }
    if let Some(name) = args
        .recorded_by
        .as_ref()
        .filter(|_| gathered.watches().next().is_none())
    {
        return Err(CliError::refused(
            format!(
                "{name} has recorded nothing of this, as of height {}",
                gathered.height
            ),
            "`e2l collectors` shows the whole names of all collectors",
        ));
    }
    if let Some(filter) = args.of.as_ref().filter(|_| gathered.is_empty()) {
        let by = read_limit::by_whom(question.recorded_by, budget.limit());
        return Err(nothing((filter, &by), &gathered, args.no_verify));
    }
    let notes = notes(&gathered, args, period);
    if args.events {
        show::events(&reader, &gathered, period).await?;
    } else if args.runs {
        show::runs(session, &gathered, (by, period))?;
    } else {
        show::lines(session, gathered.usage(by).lines(), by, period)?;
    }
    notes.iter().for_each(|note| session.note(note));
    read_limit::report(session, budget)
}

/// The filter with a whole id, if it names a container by fewer digits than the ledger has lists for.
async fn with_whole_id(reader: &Reader<'_>, args: &UsageArgs) -> CliResult<Option<Filter>> {
    let is_prefix = |filter: &&Filter| {
        filter.key == Key::Container
            && filter.value.len() < 12
            && filter.value.bytes().all(|digit| digit.is_ascii_hexdigit())
    };
    let Some(filter) = args.of.as_ref().filter(is_prefix) else {
        return Ok(None);
    };
    Ok(
        match find(reader, &filter.value, args.recorded_by.as_deref()).await? {
            Found::Histories { id, .. } => Some(Filter {
                key: Key::Container,
                value: id,
            }),
            Found::Unknown { .. } => None,
        },
    )
}

/// Usage within a period as objects, verified: one for each group, or with `runs` one for each run.
///
/// # Errors
/// As for [`run`].
pub async fn objects(
    session: &Session,
    period: Interval,
    (by, of, runs): (&Key, Option<&Filter>, bool),
) -> CliResult<Vec<Value>> {
    session.current_config().await?;
    let question = Question {
        period,
        of,
        recorded_by: None,
        sum_by: (!runs).then_some(by),
    };
    let reader = Reader::new(session, EVENTS_CONTRACT, true);
    let gathered = gather_complete(&reader, question).await?;
    if !runs {
        return Ok(gathered.usage(by).lines().iter().map(line_object).collect());
    }
    let (mut found, fields, budget) = (Vec::new(), run_fields().len(), reader.budget());
    for container in &gathered.containers {
        let watch = gathered.watch(container);
        let runs = gathered.life(container).runs.into_iter();
        for run in runs.filter(|run| run.is_within(period)) {
            let object = run_object(container, watch, &run);
            // Each object repeats all labels of its container, and the answer is made in memory.
            let labels = object["labels"].as_object().map_or(0, |labels| labels.len());
            let size = 2 * object.to_string().len() + JSON_FIELD * (fields + labels);
            if budget.charge(&container.recorder.actor, size as u64).is_err() {
                read_limit::check_complete(budget)?;
            }
            found.push(object);
        }
    }
    Ok(found)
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
        "`e2l usage --by KEY` shows what there is; `service` means Swarm, and Compose has `label:com.docker.compose.service`",
    )
}

/// Containers that run now, by name, and for how long; the oldest first.
///
/// # Errors
/// As for [`run`].
pub(crate) async fn running(session: &Session) -> CliResult<Vec<(String, Duration)>> {
    session.current_config().await?;
    let now = unix_now_nano();
    let question = Question {
        period: today(now),
        of: None,
        recorded_by: None,
        sum_by: None,
    };
    let reader = Reader::new(session, EVENTS_CONTRACT, true);
    let gathered = gather_complete(&reader, question).await?;
    let mut running = Vec::new();
    for container in &gathered.containers {
        let life = container.life(gathered.watch(container));
        if let Some(run) = life.runs.last().filter(|run| run.end == End::Open) {
            let age = Interval::new(run.time.from, now).length();
            running.push((container.name().to_owned(), Duration::from_nanos(age)));
        }
    }
    running.sort_by(|a, b| b.1.cmp(&a.1).then_with(|| a.0.cmp(&b.0)));
    Ok(running)
}

/// What the result rests on.
fn notes(gathered: &Gathered, args: &UsageArgs, period: Interval) -> Vec<String> {
    let proven = if args.no_verify {
        "not verified"
    } else {
        "verified"
    };
    let mut notes = vec![format!(
        "{} to {} UTC; as of height {}, {} UTC; {proven}",
        stamp(period.from),
        stamp(period.to),
        gathered.height,
        stamp(gathered.time_nano)
    )];
    if !gathered.is_listed {
        let scope = "all events and inventories of these days were read";
        notes.push(scope.to_owned());
    }
    if period.to > gathered.time_nano {
        let open = "running containers count up to their last report";
        notes.push(open.to_owned());
    }
    let doubled = match gathered.doubled {
        0 => None,
        1 => Some("1 container has several recordings".to_owned()),
        count => Some(format!("{count} containers have several recordings")),
    };
    notes.extend(doubled.map(|doubled| format!("{doubled}, which are compared and not added up")));
    let began = gathered.watches().filter_map(|(recorder, watch)| {
        let first = stamp(watch.first_word().filter(|first| *first > period.from)?);
        let note = format!(
            "{recorder} has recorded since {first} UTC: what had ended on its engine before is not known"
        );
        Some((recorder, note))
    });
    notes.extend(a_few_of_each_actor(
        began,
        "collectors that began within the period",
    ));
    let gaps = gathered.gaps(period).map(|(recorder, time, reason)| {
        let note = format!(
            "{recorder} may have missed containers that came and went from {} to {} UTC: {}",
            stamp(time.from),
            stamp(time.to),
            sanitise(reason)
        );
        (recorder, note)
    });
    notes.extend(a_few_of_each_actor(gaps, "gaps"));
    notes
}

/// The first [`NOTES_OF_ACTOR`] notes about each actor's collectors, and how many more there are.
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
