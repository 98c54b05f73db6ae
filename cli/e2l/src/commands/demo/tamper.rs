//! `e2l demo tamper ACTOR`: falsifies a record in one peer's database, and shows step by step how the peer
//! detects and repairs it. The demo runs in another terminal.

use crate::commands::demo::start::settings;
use crate::error::{CliError, CliResult};
use crate::output::{Style, Terminal, quoted, short_id};
use crate::session::Session;
use crate::settings::{DEMO_DIR, Global};
use e2l_client::{LedgerClient, Verifier};
use e2l_devnet::NetworkDir;
use e2l_devnet::sibling;
use e2l_devnet::{poll_status, wait_for_all};
use e2l_event::Event;
use e2l_ledger::{Canonical, Digest, Envelope, Role, ValidationCode};
use e2l_transport::wire::IncidentsRequest;
use e2l_transport::{ClientError, wire};
use futures::TryStreamExt;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

/// The timeout of each step.
const STEP_TIMEOUT: Duration = Duration::from_secs(60);
/// The polling interval.
const EVERY: Duration = Duration::from_millis(20);
/// How many of the newest blocks are never falsified. If one of these blocks were damaged, the peer would
/// restore its whole ledger.
const LEFT_ALONE: u64 = 2;
/// The event to falsify is chosen among this many newest events.
const LOOKED_AT: u64 = 2000;
/// Pairs of an action and its forged replacement, which must have the same length.
const LIES: [(&str, &str); 8] = [
    ("start", "pause"),
    ("create", "rename"),
    ("die", "oom"),
    ("stop", "kill"),
    ("kill", "stop"),
    ("destroy", "unpause"),
    ("pause", "start"),
    ("update", "remove"),
];

/// The options of `e2l demo tamper`.
#[derive(Debug, Clone, clap::Args)]
pub struct TamperArgs {
    /// Actor whose database is edited
    #[arg(value_name = "ACTOR")]
    pub actor: String,
    /// Directory of the running demo, also as --network DIR or E2L_NETWORK [default: e2l-demo]
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
}

/// An event to be falsified.
struct Target {
    id: Digest,
    height: u64,
    index: u32,
    event: Event,
    lie: &'static str,
    /// The canonical bytes of the event's block, as a quorum endorsed it.
    block: Vec<u8>,
}

/// The restarted peer's answer to a request for the falsified block.
#[derive(Debug, PartialEq, Eq)]
enum Answer {
    /// The peer refuses to serve the block, for this reason.
    Refusal(String),
    /// The peer serves the true block, because it has already repaired it.
    Truth,
    /// The peer serves a different block.
    Lie,
}

/// Runs the command.
///
/// # Errors
/// The demo does not run, has no event yet, or a step does not happen in time.
pub async fn run(args: &TamperArgs, global: &Global) -> CliResult<()> {
    let variable = || {
        std::env::var_os("E2L_NETWORK")
            .filter(|value| !value.is_empty())
            .map(PathBuf::from)
    };
    let named = args
        .dir
        .clone()
        .or_else(|| global.network.clone())
        .or_else(variable);
    let network = NetworkDir::open(&named.unwrap_or_else(|| DEMO_DIR.into()))?;
    let actor = network.actor(Some(&args.actor))?.to_owned();
    let session = Session::open(settings(&network, global)?, Role::Client)?;
    let verifier = session.verifier()?;
    let victim = only(session.client(), &actor)?;
    let story = Story::new(&actor);

    // This command stops one peer. If another one were down too, no block could become final.
    match poll_status(session.client()).await.peers.len() {
        0 => {
            return Err(CliError::usage(
                "the demo does not answer",
                "start it in another terminal with `e2l demo`",
            ));
        }
        running if running < network.actors().len() => {
            session.note("a peer is down: waiting until the demo has started it again...")
        }
        _ => {}
    }
    let target = find_target(&session, &verifier).await?;
    wait_for_all(session.client()).await?;
    story.before(&target)?;
    let known = victim.incidents(IncidentsRequest::default()).await?;
    let since = known.incidents.last().map_or(0, |incident| incident.found_nano);
    edit(&network, &actor, &target).await?;
    story.edited(&target)?;
    story.others(&verifier, &network, &actor, &target).await?;
    let answer = first_answer(&verifier, &actor, &target).await?;
    story.answered(&answer)?;
    if answer == Answer::Lie {
        return Err(CliError::refused(
            format!("{actor}'s peer has shown the changed record"),
            "report this as a defect; keep the demo's directory",
        ));
    }
    let incident = repaired(&victim, since, target.height).await?;
    story.repaired(&incident)?;
    story.after(&verifier, &actor, &target).await
}

fn only(client: &LedgerClient, actor: &str) -> CliResult<LedgerClient> {
    let client = client.only(actor);
    client.ok_or_else(|| CliError::usage(format!("actor `{actor}` has no peer"), "name one that has"))
}

/// Finds a recent event whose action has a replacement in [`LIES`]. Skips the newest [`LEFT_ALONE`] blocks.
async fn find_target(session: &Session, verifier: &Verifier) -> CliResult<Target> {
    let newest = session.status().await?.final_height.saturating_sub(LEFT_ALONE);
    // Ask for container events first, because most blocks of a quiet demo hold only heartbeats.
    let request = wire::EventsRequest {
        filter: Some(wire::EventFilter {
            r#type: "container".to_owned(),
            ..wire::EventFilter::default()
        }),
        limit: LOOKED_AT,
        newest: true,
        ..wire::EventsRequest::default()
    };
    let replies: Vec<_> = session.events(request, false).await?.try_collect().await?;
    let heights = BTreeSet::from_iter(
        replies
            .iter()
            .flat_map(|reply| &reply.events)
            .map(|event| event.height),
    );
    for height in heights.range(..=newest).rev().copied() {
        let (block, _) = verifier.block(height).await?;
        for outcome in block.outcomes().filter(|outcome| !outcome.refused) {
            let Envelope::Batch(batch) = outcome.envelope else {
                continue;
            };
            let calls = batch.calls.iter().zip(outcome.results).zip(outcome.first..);
            for ((call, result), index) in calls {
                let Ok(event) = Event::decode(&call.argument) else {
                    continue;
                };
                let lie = LIES.iter().find(|(action, _)| *action == event.action);
                if let (Some((_, lie)), ValidationCode::Valid) = (lie, result.code) {
                    return Ok(Target {
                        id: result.id,
                        height,
                        index: u32::try_from(index).unwrap_or(u32::MAX),
                        event,
                        lie,
                        block: block.encode(),
                    });
                }
            }
        }
    }
    Err(CliError::usage(
        "the ledger has no event yet that can be falsified",
        "start or stop a container, or run the demo with --source synthetic, and try again",
    ))
}

/// Stops the actor's peer and edits its database. The running demo then restarts the peer.
async fn edit(network: &NetworkDir, actor: &str, target: &Target) -> CliResult<()> {
    let home = network.actor_dir(actor).join("peer");
    let pid = pid_of(&home.join("peer.toml"))?;
    kill(pid, Signal::SIGTERM).map_err(|error| {
        CliError::usage(
            format!("the peer (pid {pid}) cannot be stopped: {error}"),
            "run this as the demo's user",
        )
    })?;
    let mut intruder = Command::new(sibling("e2l-intruder")?);
    intruder
        .arg("--data-dir")
        .arg(home.join("data"))
        .args(["--height", &target.height.to_string()])
        .args(["--index", &target.index.to_string()])
        .args(["--from", &needle(&target.event.action, &target.event.actor_id)])
        .args(["--to", &needle(target.lie, &target.event.actor_id)]);
    let deadline = Instant::now() + STEP_TIMEOUT;
    loop {
        let done = intruder
            .output()
            .map_err(|error| CliError::usage(error, "build all programs"))?;
        if done.status.success() {
            return Ok(());
        }
        if Instant::now() > deadline {
            let said = String::from_utf8_lossy(&done.stderr).trim().to_owned();
            return Err(CliError::refused(said, "see the peer's log; nothing was changed"));
        }
        // The edit fails until the peer has closed its database, so try again.
        tokio::time::sleep(EVERY).await;
    }
}

/// Returns the process id of the peer that runs with this settings file.
fn pid_of(config: &Path) -> CliResult<Pid> {
    let config = config
        .canonicalize()
        .map_err(|error| CliError::file("find", config, &error))?;
    let processes =
        std::fs::read_dir("/proc").map_err(|error| CliError::file("read", Path::new("/proc"), &error))?;
    for process in processes.flatten() {
        let Some(pid) = process.file_name().to_str().and_then(|name| name.parse().ok()) else {
            continue;
        };
        let arguments = std::fs::read(process.path().join("cmdline")).unwrap_or_default();
        let mut arguments = arguments.split(|byte| *byte == 0).map(String::from_utf8_lossy);
        let program = arguments.next().unwrap_or_default();
        // A relative path among the arguments is relative to that process's working directory.
        let directory = std::fs::read_link(process.path().join("cwd")).unwrap_or_default();
        let is_it = |argument: std::borrow::Cow<'_, str>| {
            directory
                .join(argument.as_ref())
                .canonicalize()
                .is_ok_and(|path| path == config)
        };
        if program.ends_with("e2l-peer") && arguments.any(is_it) {
            return Ok(Pid::from_raw(pid));
        }
    }
    Err(CliError::usage(
        "the actor's peer does not run",
        "start the demo in another terminal with `e2l demo`",
    ))
}

/// Returns the bytes in which an event's action and subject id are stored, in hexadecimal. Each of the two is
/// prefixed with its length.
fn needle(action: &str, id: &str) -> String {
    let mut bytes = Vec::new();
    for text in [action, id] {
        bytes.extend_from_slice(&u32::try_from(text.len()).unwrap_or(u32::MAX).to_le_bytes());
        bytes.extend_from_slice(text.as_bytes());
    }
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Waits until the actor's peer has restarted, fetches the falsified block from it without verification, and
/// classifies the answer.
async fn first_answer(verifier: &Verifier, actor: &str, target: &Target) -> CliResult<Answer> {
    let client = only(verifier.source(), actor)?;
    let deadline = Instant::now() + STEP_TIMEOUT;
    loop {
        match judge(client.block(target.height).await, &target.block) {
            Ok(answer) => return Ok(answer),
            Err(error) if Instant::now() > deadline => return Err(error.into()),
            // The peer is still starting.
            Err(_) => tokio::time::sleep(EVERY).await,
        }
    }
}

/// Compares an answer with the true block.
fn judge(reply: Result<wire::GetBlockReply, ClientError>, truth: &[u8]) -> Result<Answer, ClientError> {
    match reply {
        Ok(reply) if reply.block == truth => Ok(Answer::Truth),
        Ok(_) => Ok(Answer::Lie),
        Err(ClientError::Damaged { why, .. }) => Ok(Answer::Refusal(why)),
        Err(error) => Err(error),
    }
}

/// Waits until the peer reports a repaired incident at `height`, and returns that incident. Incidents that
/// were found up to the time `since` are ignored.
async fn repaired(victim: &LedgerClient, since: i64, height: u64) -> CliResult<wire::Incident> {
    let deadline = Instant::now() + STEP_TIMEOUT;
    loop {
        let incidents = victim
            .incidents(IncidentsRequest::default())
            .await
            .map(|reply| reply.incidents)
            .unwrap_or_default();
        let found = incidents.into_iter().find(|incident| {
            let is_about = (incident.height..=incident.last_height).contains(&height);
            incident.found_nano > since && is_about && !incident.repaired_from.is_empty()
        });
        match found {
            Some(incident) => return Ok(incident),
            None if Instant::now() > deadline => {
                return Err(CliError::refused(
                    "the damage is not repaired yet",
                    "look at `e2l status incidents` and at the peer's log",
                ));
            }
            None => tokio::time::sleep(EVERY).await,
        }
    }
}

/// Returns the colour and the two lines that describe an answer.
fn words(answer: &Answer) -> (Style, [String; 2]) {
    match answer {
        Answer::Refusal(why) => (
            Style::Warn,
            [
                format!("it refuses to show it: {why}"),
                "the changed record was not shown".to_owned(),
            ],
        ),
        Answer::Truth => (
            Style::Warn,
            [
                "it shows the true block, byte for byte: its background check was faster, and has mended it"
                    .to_owned(),
                "the changed record was not shown".to_owned(),
            ],
        ),
        Answer::Lie => (
            Style::Bad,
            [
                "it shows ANOTHER block than the one that a quorum endorsed".to_owned(),
                "without verification (--no-verify) this would have been believed".to_owned(),
            ],
        ),
    }
}

/// Prints the numbered steps of the demonstration.
struct Story {
    actor: String,
    terminal: Terminal,
}

impl Story {
    fn new(actor: &str) -> Self {
        Self {
            actor: actor.to_owned(),
            terminal: Terminal::stdout(),
        }
    }

    fn step(&self, number: u8, style: Style, title: &str, lines: &[String]) -> CliResult<()> {
        let mut text = self.terminal.paint(style, &format!("{number}. {title}"));
        for line in lines {
            text.push_str("\n   ");
            text.push_str(self.terminal.wrap(&format!("   {line}"), "     ").trim_start());
        }
        Ok(writeln!(std::io::stdout(), "{text}\n")?)
    }

    fn before(&self, target: &Target) -> CliResult<()> {
        let title = "The truth, as all three actors have it";
        let what = sentence(&target.event.action, &target.event);
        let place = format!("height {}, transaction {}", target.height, target.id.short());
        self.step(1, Style::Good, title, &[what, place])
    }

    fn edited(&self, target: &Target) -> CliResult<()> {
        let title = format!("Somebody edits {}'s database", self.actor);
        let lines = [
            "its peer is stopped, one record is changed, its checksum is made anew, as an intruder would:"
                .to_owned(),
            sentence(target.lie, &target.event),
            "the demo starts the peer again in about 10 s".to_owned(),
        ];
        self.step(2, Style::Bad, &title, &lines)
    }

    async fn others(
        &self,
        verifier: &Verifier,
        network: &NetworkDir,
        actor: &str,
        target: &Target,
    ) -> CliResult<()> {
        let mut lines = Vec::new();
        for other in network.actors().iter().filter(|other| *other != actor) {
            if let Some(peer) = verifier.source().only(other) {
                let reader = verifier.of(peer);
                let (_, proven) = reader.receipt(&target.id).await?;
                let said = proven.call.and_then(|call| Event::decode(&call.argument).ok());
                let action = said.map_or_else(String::new, |event| event.action);
                let endorsers = proven.block.endorsed_by.join(", ");
                lines.push(format!(
                    "{other}: `{action}`, signed by its collector, endorsed by {endorsers}"
                ));
            }
        }
        self.step(3, Style::Good, "Meanwhile the others answer, with proof", &lines)
    }

    fn answered(&self, answer: &Answer) -> CliResult<()> {
        let title = format!("{}'s peer is back, and is asked for that block", self.actor);
        let (style, lines) = words(answer);
        self.step(4, style, &title, &lines)
    }

    fn repaired(&self, incident: &wire::Incident) -> CliResult<()> {
        let took = incident.repaired_nano.saturating_sub(incident.found_nano) / 1_000_000;
        let lines = [
            format!("what    {}", incident.what),
            format!("kept    {} records, as evidence", incident.quarantined),
            format!(
                "mended  {took} ms later, with the true block from {}'s peer",
                incident.repaired_from
            ),
        ];
        self.step(
            5,
            Style::Good,
            &format!(
                "The peer has repaired itself: `e2l status incidents --actor {}`",
                self.actor
            ),
            &lines,
        )
    }

    async fn after(&self, verifier: &Verifier, actor: &str, target: &Target) -> CliResult<()> {
        let reader = verifier.of(only(verifier.source(), actor)?);
        let (_, proven) = reader.receipt(&target.id).await?;
        let event = proven.call.and_then(|call| Event::decode(&call.argument).ok());
        if event.as_ref() != Some(&target.event) {
            return Err(CliError::refused(
                "it shows something else",
                "report this as a defect",
            ));
        }
        let title = format!("{}'s peer tells the truth again, with proof", self.actor);
        self.step(
            6,
            Style::Good,
            &title,
            &[sentence(&target.event.action, &target.event)],
        )
    }
}

fn sentence(action: &str, event: &Event) -> String {
    let name = event
        .attributes
        .get("name")
        .map_or(short_id(&event.actor_id), String::as_str);
    format!("an event of the container {} says `{action}`", quoted(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(block: &'static [u8]) -> Result<wire::GetBlockReply, ClientError> {
        Ok(wire::GetBlockReply {
            block: block.into(),
            ..wire::GetBlockReply::default()
        })
    }

    #[test]
    fn what_is_told_is_what_was_shown() {
        assert_eq!(judge(shown(b"start"), b"start").unwrap(), Answer::Truth);
        assert_eq!(judge(shown(b"pause"), b"start").unwrap(), Answer::Lie);
        let told = words(&Answer::Lie).1.concat();
        assert!(told.contains("ANOTHER block"), "{told}");
        assert!(
            !told.contains("not shown"),
            "a lie that was shown is told: {told}"
        );
    }
}
