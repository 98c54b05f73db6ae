//! `e2l events`: lists and follows the ledger's events.

mod first_block;
mod id_prefix;
mod of_container;

use crate::error::{CliError, CliResult};
use crate::output::progress::Progress;
use crate::output::{Terminal, parse_moment, stamp};
use crate::reading::event_sink::EventSink;
use crate::reading::event_view::{EventView, Lines};
use crate::reading::gaps::Gaps;
use crate::reading::history::Reader;
use crate::reading::lookup::Wanted;
use crate::reading::swarm_check::swarm_check;
use crate::session::Session;
use crate::unix_now_nano;
use crate::values::collector_name::collector_name;
use e2l_ledger::event::Subject;
use e2l_reader::{EventRecord, decoded_size};
use e2l_transport::wire;
use first_block::first_block;
use futures::StreamExt;
use futures::stream::BoxStream;
use id_prefix::{IdKind, UniquePrefix};
use std::io::{BufWriter, Write};
use std::time::Duration;

/// With `--follow --until`: how long to wait for one more block after the last on-time event could have
/// arrived (see [`last_block`]).
const LAST_BLOCK: Duration = Duration::from_secs(10);
/// If a name matches several containers or services, the message lists at most this many ids.
const MAX_NAMED: usize = 5;

/// Memory for events that are decoded together, in bytes.
const DECODED_AT_ONCE: u64 = 16 << 20;

/// Arguments of `e2l events`.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct EventsArgs {
    /// Keep printing new events as they become final
    #[arg(short, long)]
    pub follow: bool,
    /// Only events of this type
    #[arg(long, value_name = "TYPE", value_parser = ["container", "service", "collector"])]
    pub r#type: Option<String>,
    /// Only this action: start, die, update, ...
    #[arg(long, value_name = "ACTION")]
    pub action: Option<String>,
    /// Only this container: its id, a present or former name, or a unique id prefix
    #[arg(long, value_name = "ID|NAME", visible_alias = "pod")]
    pub container: Option<String>,
    /// Only this service and its containers: a Swarm service's id or name, or a Compose service or Kubernetes
    /// workload as NAME or PROJECT/NAME
    #[arg(long, value_name = "ID|NAME", visible_alias = "workload")]
    pub service: Option<String>,
    /// Only this Compose project, Swarm stack or Kubernetes namespace
    #[arg(long, value_name = "NAME", visible_alias = "namespace")]
    pub project: Option<String>,
    /// Only this image; without a tag or digest, every image of that name
    #[arg(long, value_name = "IMAGE")]
    pub image: Option<String>,
    /// Only this host: a Swarm node's id, or the name of the host's collector
    #[arg(long, value_name = "NODE")]
    pub node: Option<String>,
    /// Only this collector's events, as ACTOR/NAME or NAME
    #[arg(long, value_name = "NAME", value_parser = collector_name)]
    pub collector: Option<String>,
    /// Also show events whose validation code is not VALID, such as a witness's report
    #[arg(long)]
    pub any_code: bool,
    /// Only events from this time on, by the container engine's clock: RFC 3339, a date or time in UTC, Unix
    /// seconds, now, today, yesterday, or an age such as 10m
    #[arg(long, value_name = "MOMENT", value_parser = moment)]
    pub since: Option<i64>,
    /// Only events up to this time, written as for --since; a date means its beginning. With --follow, stop once they have all arrived
    #[arg(long, value_name = "MOMENT", value_parser = last_moment)]
    pub until: Option<i64>,
    /// Only the newest N events; with --follow, also new ones (0: only new ones)
    #[arg(short = 'n', long, value_name = "N")]
    pub limit: Option<u64>,
    /// Trust the peer, instead of verifying every block against the genesis
    #[arg(long)]
    pub no_verify: bool,
}

/// Parses a time from the command line, to nanoseconds since the Unix epoch. Ages count back from now.
pub fn moment(text: &str) -> Result<i64, String> {
    parse_moment(text, unix_now_nano())
}

/// Parses `--until`. A time in whole milliseconds is extended to the end of that millisecond. So a time that
/// is copied from the output includes the event that it was copied from.
fn last_moment(text: &str) -> Result<i64, String> {
    let nano = moment(text)?;
    let rest = if nano % 1_000_000 == 0 { 999_999 } else { 0 };
    Ok(nano.saturating_add(rest))
}

impl EventsArgs {
    /// Builds the request to the peer. The caller sets `from_height`.
    pub fn request(&self) -> wire::EventsRequest {
        let text = |value: &Option<String>| value.clone().unwrap_or_default();
        wire::EventsRequest {
            from_height: 0,
            follow: self.follow,
            filter: Some(wire::EventFilter {
                r#type: text(&self.r#type),
                action: text(&self.action),
                container: text(&self.container),
                service: text(&self.service),
                project: text(&self.project),
                image: text(&self.image),
                node: text(&self.node),
                collector: text(&self.collector),
                since_nano: self.since.unwrap_or_default(),
                until_nano: self.until.unwrap_or_default(),
                any_code: self.any_code,
                ..wire::EventFilter::default()
            }),
            limit: self.limit.unwrap_or_default(),
            newest: self.limit.is_some_and(|limit| limit > 0),
        }
    }

    fn check(&self) -> CliResult<()> {
        match (self.since, self.until) {
            (Some(since), Some(until)) if since > until => Err(CliError::usage(
                format!("--since {} is after --until {}", stamp(since), stamp(until)),
                "swap them",
            )),
            _ => Ok(()),
        }
    }
}

/// Runs `e2l events`.
///
/// # Errors
/// No peer answers, an answer is not proven, or the options contradict each other.
pub async fn run(session: &Session, args: &EventsArgs) -> CliResult<()> {
    if args.follow {
        session.wait_for_peers().await;
    }
    args.check()?;
    // Read the current configuration: the voters and the limit `collection_window_ms` may have changed since
    // the genesis.
    let config = session.current_config().await?;
    if let Some(actor) = args
        .collector
        .as_deref()
        .filter(|name| config.actor(name).is_some())
    {
        return Err(CliError::usage(
            format!("`{actor}` is an actor, and --collector takes one collector"),
            format!("write --collector {actor}/NAME; `e2l status collectors` lists the names"),
        ));
    }
    let listed_up_to = of_container::height(session, args).await?;
    let mut request = args.request();
    let mut prefixes = Vec::new();
    if let Some(filter) = &mut request.filter {
        (filter.container, filter.container_ids) = ids(session, args, &filter.container, "container").await?;
        (filter.service, filter.service_ids) = ids(session, args, &filter.service, "service").await?;
        let starts = [
            (
                &args.container,
                filter.container_ids.is_empty(),
                IdKind::Container,
            ),
            (&args.service, filter.service_ids.is_empty(), IdKind::Service),
            (&args.node, true, IdKind::Node),
        ];
        let starts = starts.into_iter().filter(|(_, is_unnamed, _)| *is_unnamed);
        prefixes.extend(starts.filter_map(|(text, _, start)| Some(UniquePrefix::new(text.as_ref()?, start))));
    }
    if let Some(since) = args.since {
        request.from_height = first_block(session, since, !args.no_verify).await?;
    }
    if args.limit == Some(0) {
        if !args.follow {
            return Err(CliError::usage(
                "--limit 0 asks for nothing",
                "leave it out, or add --follow",
            ));
        }
        request.from_height = session.client().final_height().await? + 1;
    }
    // Only a read of all blocks from one height on can take long.
    let blocks = match listed_up_to.is_none() && args.limit.is_none() {
        true => session.client().final_height().await?,
        false => 0,
    };
    let stream = match listed_up_to {
        Some(height) => of_container::events(session, request, height).await?,
        None => session.events(request, !args.no_verify).await?,
    };
    let (terminal, mut progress) = (Terminal::stdout(), Progress::new("reading", "block", blocks));
    // Events that do not go to a file may appear on the bar's line, also through a pipe.
    let is_to_file = std::fs::metadata("/dev/stdout").is_ok_and(|out| out.is_file());
    let stream = stream.inspect(move |reply| match reply {
        Ok(reply) if is_to_file || reply.events.is_empty() => progress.show(reply.as_of_height),
        _ => progress.finish(),
    });
    let view = EventView::new(Lines::Ledger, session.voters(), terminal);
    let out = BufWriter::new(std::io::stdout().lock());
    let mut sink = EventSink::new(out, session.format(), view, terminal, args.follow);
    let mut gaps = Gaps::default();
    let as_of = pump(
        session,
        stream.boxed(),
        args,
        (prefixes.as_mut_slice(), &mut sink, &mut gaps),
    )
    .await?;
    let count = sink.finish()?;
    if let Some((height, time)) = as_of {
        let events = if count == 1 { "event" } else { "events" };
        let proven = if args.no_verify {
            "; not verified"
        } else {
            "; verified"
        };
        session.note(&format!(
            "{count} {events}, as of height {height}, {} UTC{proven}",
            stamp(time)
        ));
    }
    if let Some(gaps) = gaps.sentence() {
        session.note(&gaps);
    }
    if let Some(until) = args
        .until
        .filter(|until| !args.follow && *until > unix_now_nano())
    {
        session.note(&format!(
            "--until {} UTC is in the future: --follow waits for the events up to then",
            stamp(until)
        ));
    }
    Ok(())
}

/// Resolves the value of `--container` or `--service`. Returns the text to filter by, and the matching full
/// ids.
///
/// An id prefix is replaced by the full id, so that a container whose name equals the prefix does not match.
async fn ids(
    session: &Session,
    args: &EventsArgs,
    text: &str,
    kind: &str,
) -> CliResult<(String, Vec<String>)> {
    let mut text = text.to_owned();
    let mut ids = Vec::new();
    if text.is_empty() {
        return Ok((text, ids));
    }
    if Subject::of(&text).is_some_and(|subject| subject.kind() == kind) {
        return Ok((text.clone(), vec![text]));
    }
    let recorded_by = args.collector.as_deref().filter(|name| name.contains('/'));
    for chaincode in &session.config().chaincodes {
        let wanted = Wanted {
            text: &text,
            kind: Some(kind),
            recorded_by,
        };
        let found = wanted
            .resolve_by_lists(&Reader::new(session, &chaincode.name, !args.no_verify))
            .await?;
        ids.extend(found.all_ids()?);
        if let Some(id) = found.id().map(str::to_owned) {
            text = id;
        }
    }
    ids.sort_unstable();
    ids.dedup();
    if ids.len() > 1 {
        let more = ids.len().saturating_sub(MAX_NAMED);
        let and_more = if more > 0 {
            format!(" and {more} more")
        } else {
            String::new()
        };
        session.note(&format!(
            "`{text}` is or was the name of {} {kind}s: {}{and_more}",
            ids.len(),
            ids[..ids.len() - more].join(", ")
        ));
    }
    Ok((text, ids))
}

/// Prints the stream's events. Returns the height and time of the last block that the stream covered.
async fn pump<W: Write>(
    session: &Session,
    mut stream: BoxStream<'_, CliResult<wire::EventsReply>>,
    args: &EventsArgs,
    (prefixes, sink, gaps): (&mut [UniquePrefix<'_>], &mut EventSink<W>, &mut Gaps),
) -> CliResult<Option<(u64, i64)>> {
    let follow = args.follow;
    let mut check = swarm_check(session, None, !args.no_verify);
    let mut as_of = None;
    let mut caught_up = false;
    let end = args
        .until
        .filter(|_| follow)
        .map(|until| last_block(session, until));
    // With `--limit 0` there are no past events to wait for.
    let mut has_past = args.limit == Some(0);
    loop {
        let reply = tokio::select! {
            reply = stream.next() => reply,
            () = passed(end), if has_past => None,
        };
        let Some(reply) = reply.transpose()? else { break };
        for gap in reply.gaps {
            gaps.note(&read(gap)?);
        }
        let mut events = reply.events.into_iter().peekable();
        while events.peek().is_some() {
            let mut records = read_some(&mut events)?;
            check.mark(&mut records).await?;
            for record in &records {
                for prefix in prefixes.iter_mut() {
                    prefix.check(record)?;
                }
                sink.push(record)?;
            }
        }
        as_of = Some((reply.as_of_height, reply.as_of_time_nano));
        has_past |= reply.caught_up;
        if has_past && end.is_some_and(|end| reply.as_of_time_nano > end) {
            break;
        }
        if follow && (reply.caught_up || caught_up) {
            sink.flush()?;
            if !caught_up {
                session.note(&format!(
                    "as of height {}, {} UTC; following (Ctrl-C ends it)",
                    reply.as_of_height,
                    stamp(reply.as_of_time_nano)
                ));
            }
            caught_up = true;
        }
    }
    Ok(as_of)
}

/// Decodes the next events, until they take [`DECODED_AT_ONCE`] bytes.
fn read_some(events: &mut impl Iterator<Item = wire::LedgerEvent>) -> CliResult<Vec<EventRecord>> {
    let (mut records, mut size) = (Vec::new(), 0);
    while size < DECODED_AT_ONCE
        && let Some(event) = events.next()
    {
        size += decoded_size(&event.event);
        records.push(read(event)?);
    }
    Ok(records)
}

/// Returns the latest block time at which an event that happened at `until` is still on time, that is, within
/// the limit `collection_window_ms`. Both times are nanoseconds since the Unix epoch.
fn last_block(session: &Session, until: i64) -> i64 {
    let window = Duration::from_millis(session.config().limits.collection_window_ms);
    until.saturating_add(i64::try_from(window.as_nanos()).unwrap_or(i64::MAX))
}

/// Sleeps until [`LAST_BLOCK`] after the time `end`, or for ever if `end` is `None`. This ends the wait for a
/// block after `end`, which an idle ledger would not send.
async fn passed(end: Option<i64>) {
    let Some(end) = end else {
        return std::future::pending().await;
    };
    let left = u64::try_from(end.saturating_sub(unix_now_nano())).unwrap_or_default();
    tokio::time::sleep(Duration::from_nanos(left) + LAST_BLOCK).await;
}

/// Decodes a peer's event into the record that all output formats print.
///
/// # Errors
/// The event is in the format of another release.
pub fn read(event: wire::LedgerEvent) -> CliResult<EventRecord> {
    EventRecord::try_from(event)
        .map_err(|error| CliError::usage(error, "run the release of e2l that the peer runs"))
}
