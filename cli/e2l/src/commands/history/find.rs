//! Whose life a text stands for, and who has recorded it.

use super::listed::{Leads, Listed, is_by, leads};
use super::search::{absent, choose, search};
use crate::error::{CliError, CliResult};
use crate::history_read::{Reader, WholeLog};
use crate::output::sanitise;
use crate::read_limit;
use e2l_ledger::LogEntry;
use e2l_ledger::event::Subject;
use e2l_ledger::event::logs::{Recording, collectors, recorded};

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
    if let Some(start) = cut {
        return searched(reader, start, wanted).await;
    }
    if let Some(subject) = Subject::of(text) {
        return of_whole_id(reader, text, subject, wanted).await;
    }
    let listed = match leads(reader, text, wanted, None).await? {
        Leads::Id(id, list) => {
            list.note(reader, text, &id);
            Some(id)
        }
        Leads::Name(names) => names.newest(reader, text)?,
    };
    if let Some(id) = listed {
        return all_of(reader, &id, wanted).await;
    }
    searched(reader, text, wanted).await
}

/// Looks through all events.
async fn searched(reader: &Reader<'_>, text: &str, wanted: Option<&str>) -> CliResult<Found> {
    let search = search(reader, text, wanted).await?;
    match choose(text, &search.found)? {
        Some(id) => {
            reader
                .session()
                .note(&format!("`{text}` is {id}, {}", search.scope()));
            all_of(reader, &id, wanted).await
        }
        None => {
            // An actor that is left out may have recorded it.
            read_limit::check_complete(reader.budget())
                .map_err(|error| error.within(&format!("`{}` was not found", sanitise(text))))?;
            Err(absent(text, wanted, &search))
        }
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
            "`e2l collectors` shows the whole names of all collectors",
        ));
    }
    let recordings = Recordings::read(reader, id, subject).await?;
    let named = Listed::named(reader, id, wanted, |_| true).await?.ids();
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
    let listed = reader.log(&collectors(actor)).await?;
    if listed.is_cut {
        return Err(read_limit::only_left_out(reader.budget(), &sanitise(text)));
    }
    let listed = listed.entries;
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
            "name one that `e2l collectors` shows",
        )),
    }
}

/// What a text names among all containers, or all services.
#[derive(Debug, Default)]
pub struct Named {
    /// Whole ids, sorted: the one of which it is the id, or the start of it, or all that have or had it as their name. Where there is
    /// none it may be a start that is too short for a list.
    pub ids: Vec<String>,
    /// Whether it is an id or the start of one: then it is nobody's name.
    pub is_id: bool,
}

/// Looks for it; only what the collector that is `wanted` has recorded counts, if one is.
///
/// # Errors
/// It is the start of several ids, or of one and another's name; what a peer answers is not proven.
pub async fn named(reader: &Reader<'_>, text: &str, kind: &str, wanted: Option<&str>) -> CliResult<Named> {
    let (mut ids, is_id) = if Subject::of(text).is_some_and(|subject| subject.kind() == kind) {
        (vec![text.to_owned()], true)
    } else {
        match leads(reader, text, wanted, Some(kind)).await? {
            Leads::Id(id, _) => (vec![id], true),
            Leads::Name(names) => (names.all_ids(text)?, false),
        }
    };
    ids.sort_unstable();
    Ok(Named { ids, is_id })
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
        if list.is_cut && list.entries.is_empty() {
            return Err(read_limit::only_left_out(reader.budget(), id));
        }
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
