//! Whose life a text stands for, and who has recorded it.

use crate::error::{CliError, CliResult};
use crate::output::sanitise;
use crate::reading::history::{Reader, WholeLog};
use crate::reading::lookup::Wanted;
use e2l_ledger::LogEntry;
use e2l_ledger::event::Subject;
use e2l_ledger::event::logs::{Index, Recording, collectors, recorded};
use e2l_reader::is_by;
use std::collections::BTreeSet;

/// Collectors that are named where none of them is the one that is wanted.
const MAX_NAMED: usize = 10;

/// What a text stands for.
pub enum Found {
    /// An id, and the names of the logs of those who have recorded it, at least one.
    Histories {
        /// The whole id.
        id: String,
        /// The logs, in the order in which they were begun.
        logs: Vec<Vec<u8>>,
    },
    /// Nobody has recorded anything about this id.
    Unknown {
        /// The list of those who have, which is empty.
        list: Box<WholeLog>,
        /// Ids of what has this text as its name.
        named: Vec<String>,
    },
}

/// Looks for it. What has the form of a whole id is that id and no name, so that no container can be called like another one's id. Anything
/// else is a name, or the start of one id; a name comes before starts of fewer than 12 characters, of which there is no list. Only a
/// collector that is `wanted` counts, if one is.
///
/// # Errors
/// It stands for nothing, or for several; what a peer answers is not proven.
pub async fn find(reader: &Reader<'_>, text: &str, wanted: Option<&str>) -> CliResult<Found> {
    // A narrow table cuts long ids.
    let cut = text.strip_suffix('…');
    if let Some(found) = collector(reader, cut.unwrap_or(text), cut.is_some(), wanted).await? {
        return Ok(found);
    }
    if let Some(subject) = Subject::of(text) {
        match of_whole_id(reader, text, subject, wanted).await? {
            // `NAMESPACE/START` and `NAMESPACE/POD` look like a whole id of containerd.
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

/// A container or a service.
fn any<'a>(text: &'a str, recorded_by: Option<&'a str>) -> Wanted<'a> {
    Wanted {
        text,
        kind: None,
        recorded_by,
    }
}

/// The histories of a whole id. Anybody can record an id that looks like a name, so those who have that name are pointed out.
async fn of_whole_id(
    reader: &Reader<'_>,
    id: &str,
    subject: Subject<'_>,
    wanted: Option<&str>,
) -> CliResult<Found> {
    if matches!(subject, Subject::Collector { .. }) {
        return Err(CliError::refused(
            format!("no collector {id} has said anything about itself"),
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

/// The collector that a text names, by its id or as `ACTOR/NAME`; with `is_cut` also by the start of these. It comes before a container of
/// containerd with the same id, which any member could record: `--collector` leads to that one.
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

/// Those who have recorded an id that is known to be there.
async fn all_of(reader: &Reader<'_>, id: &str, wanted: Option<&str>) -> CliResult<Found> {
    let subject = Subject::of(id).ok_or_else(|| {
        CliError::refused(
            format!("`{}` is no whole id, though an event has it", sanitise(id)),
            "name the events contract with --chaincode",
        )
    })?;
    Recordings::read(reader, id, subject).await?.of(wanted)
}

/// Who has recorded an id.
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

    /// All of them, or that of the collector that is wanted.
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
                format!("name one that has with --collector: {}", names.join(", ")),
            ));
        }
        Ok(Found::Histories {
            id: self.id.clone(),
            logs,
        })
    }
}
