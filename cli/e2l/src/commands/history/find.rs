//! Resolves the argument of `e2l history` to an id and to the logs of its histories.

use crate::error::{CliError, CliResult};
use crate::output::sanitise;
use crate::reading::history::{Reader, WholeLog};
use crate::reading::lookup::Wanted;
use e2l_ledger::LogEntry;
use e2l_ledger::event::Subject;
use e2l_ledger::event::logs::{Index, Recording, collectors, recorded};
use e2l_reader::is_by;
use std::collections::BTreeSet;

/// A message lists at most this many collectors or ids as alternatives.
const MAX_NAMED: usize = 10;

/// The result of resolving the argument of `e2l history`.
pub enum Found {
    /// At least one collector has a history of this id.
    Histories {
        /// The full id.
        id: String,
        /// The names of the history logs, oldest first.
        logs: Vec<Vec<u8>>,
    },
    /// No collector has recorded this id.
    Unknown {
        /// The empty list of the id's collectors, with its proof.
        list: Box<WholeLog>,
        /// The ids of containers or services that have the argument as their name.
        named: Vec<String>,
    },
}

/// Resolves an id, name or id prefix. `wanted` restricts the result to one collector or actor.
///
/// A text in the form of a full id is never taken as a name, so a container cannot pose as another by using
/// that container's id as its name. A name takes precedence over an id prefix of fewer than 12 characters,
/// because such short prefixes are not indexed.
///
/// # Errors
/// The text matches nothing or is ambiguous, or an answer is not proven.
pub async fn find(reader: &Reader<'_>, text: &str, wanted: Option<&str>) -> CliResult<Found> {
    // Accept an id that a narrow table has truncated.
    let cut = text.strip_suffix('…');
    if let Some(found) = collector(reader, cut.unwrap_or(text), cut.is_some(), wanted).await? {
        return Ok(found);
    }
    if let Some(subject) = Subject::of(text) {
        match of_whole_id(reader, text, subject, wanted).await? {
            // `NAMESPACE/PREFIX` and `NAMESPACE/POD` have the form of a full containerd id. If no such id is
            // recorded, try the text as a prefix or name.
            Found::Unknown { list, named } if subject.is_of_containerd() && named.is_empty() => {
                let found = any(text, wanted).resolve(reader).await?;
                return match found.ids().is_empty() {
                    false => all_of(reader, &found.newest(reader)?, wanted).await,
                    true => Ok(Found::Unknown { list, named }),
                };
            }
            found => return Ok(found),
        }
    }
    let id = any(cut.unwrap_or(text), wanted)
        .resolve(reader)
        .await?
        .newest(reader)?;
    all_of(reader, &id, wanted).await
}

/// Returns a lookup that matches both containers and services.
fn any<'a>(text: &'a str, recorded_by: Option<&'a str>) -> Wanted<'a> {
    Wanted {
        text,
        kind: None,
        recorded_by,
    }
}

/// Finds the histories of a full id. Any collector can record an id that equals another container's name, so
/// the user is also told about containers with that name.
async fn of_whole_id(
    reader: &Reader<'_>,
    id: &str,
    subject: Subject<'_>,
    wanted: Option<&str>,
) -> CliResult<Found> {
    if matches!(subject, Subject::Collector { .. }) {
        return Err(CliError::refused(
            format!("no collector {id} has sent a report"),
            "`e2l status collectors` shows the whole names of all collectors",
        ));
    }
    let recordings = Recordings::read(reader, id, subject).await?;
    let lookup = reader.gather(async |gatherer| gatherer.newest_in(Index::Name(id), wanted).await);
    let named = Vec::from_iter(BTreeSet::from_iter(lookup.await?.into_iter().map(|one| one.id)));
    if recordings.logs.is_empty() {
        return Ok(Found::Unknown {
            list: Box::new(recordings.list),
            named,
        });
    }
    for other in named.iter().filter(|other| *other != id).take(MAX_NAMED) {
        reader.session().note(&format!(
            "`{id}` is taken as an id. It is ALSO the name of {other}"
        ));
    }
    recordings.of(wanted)
}

/// Finds the collector that `text` names, by its id or as `ACTOR/NAME`. If `is_cut`, `text` may also be a
/// prefix.
///
/// Any member could record a containerd container whose id equals a collector's name, so the collector takes
/// precedence. The user can still select such a container with `--collector`.
async fn collector(
    reader: &Reader<'_>,
    text: &str,
    is_cut: bool,
    wanted: Option<&str>,
) -> CliResult<Option<Found>> {
    let actor = text.split_once('/').map(|(actor, _)| actor);
    let Some(actor) = actor.filter(|actor| reader.session().actors().contains(*actor)) else {
        return Ok(None);
    };
    let listed = reader.log(&collectors(actor)).await?.entries;
    let all = listed.iter().map(|entry| Recording::Collector {
        actor,
        collector: &entry.provenance.sender.name,
    });
    let fits = |name: String| name == text || is_cut && name.starts_with(text);
    let is_wanted = |one: &Recording<'_>| wanted.is_none_or(|wanted| is_by(wanted, &one.recorder()));
    let found: Vec<_> = all
        .filter(|one| fits(one.id()) || fits(one.recorder()) && is_wanted(one))
        .collect();
    match found.as_slice() {
        [] => Ok(None),
        [only] => Ok(Some(Found::Histories {
            id: only.id(),
            logs: vec![only.log()],
        })),
        several => Err(CliError::refused(
            format!(
                "`{}` is the start of {} collectors",
                sanitise(text),
                several.len()
            ),
            "name one that `e2l status collectors` shows",
        )),
    }
}

/// Finds the histories of an id that a lookup has returned.
async fn all_of(reader: &Reader<'_>, id: &str, wanted: Option<&str>) -> CliResult<Found> {
    let subject = Subject::of(id).ok_or_else(|| {
        CliError::refused(
            format!(
                "`{}` occurs in an event, but is not a valid container or service id",
                sanitise(id)
            ),
            "name the events contract with --chaincode",
        )
    })?;
    Recordings::read(reader, id, subject).await?.of(wanted)
}

/// The history logs of one id, and the proven list that names them.
struct Recordings {
    id: String,
    logs: Vec<Vec<u8>>,
    list: WholeLog,
}

impl Recordings {
    async fn read(reader: &Reader<'_>, id: &str, subject: Subject<'_>) -> CliResult<Self> {
        let list = reader.log(&recorded(id)).await?;
        let log = |entry: &LogEntry| {
            let sender = &entry.provenance.sender;
            Recording::by(&sender.actor, &sender.name, subject).log()
        };
        Ok(Self {
            id: id.to_owned(),
            logs: list.entries.iter().map(log).collect(),
            list,
        })
    }

    /// Returns all histories, or only those of the collector or actor `wanted`.
    fn of(&self, wanted: Option<&str>) -> CliResult<Found> {
        let recorder = |log: &Vec<u8>| Recording::of_log(log).map_or_else(String::new, Recording::recorder);
        let is_wanted = |log: &&Vec<u8>| wanted.is_none_or(|wanted| is_by(wanted, &recorder(log)));
        let logs: Vec<Vec<u8>> = self.logs.iter().filter(is_wanted).cloned().collect();
        if self.logs.is_empty() {
            return Err(CliError::not_proven(
                format!(
                    "as of height {} nobody has recorded anything of {}, which was found in a later block",
                    self.list.height, self.id
                ),
                "ask again a little later: that peer is behind",
            ));
        }
        if logs.is_empty() {
            let names: Vec<String> = self.logs.iter().take(MAX_NAMED).map(recorder).collect();
            return Err(CliError::refused(
                format!(
                    "{} has recorded nothing of {}",
                    wanted.unwrap_or_default(),
                    self.id
                ),
                format!("choose another with --collector: {}", names.join(", ")),
            ));
        }
        Ok(Found::Histories {
            id: self.id.clone(),
            logs,
        })
    }
}
