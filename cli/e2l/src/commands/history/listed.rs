//! What the ledger's lists say that a text stands for. They are proven, and short: no event has to be searched.

use crate::error::{CliError, CliResult};
use crate::history_read::Reader;
use crate::output::{sanitise, stamp};
use e2l_ledger::event::Subject;
use e2l_ledger::event::logs::{Index, MAX_INDEXED, Recording};
use e2l_ledger::{LogEntry, Provenance};
use e2l_reader::actor_of;
use std::collections::{BTreeMap, BTreeSet};

/// Objects that are listed when a text stands for several.
const MAX_CANDIDATES: usize = 10;
/// How many of the newest entries are read from each actor's list, plus at most one page.
/// The limit keeps a collector that repeats one name from slowing the search.
const NEWEST: u64 = 1000;
/// What to do then.
const NAME_ONE: &str =
    "give the whole id of the one you mean, or whom to believe with --collector ACTOR/NAME";

/// Containers and services to which a text leads.
#[derive(Debug, Default)]
pub struct Listed {
    /// In the order in which they were appended to the lists.
    entries: Vec<Listing>,
    /// Whether older entries were left out.
    is_cut: bool,
    /// Of the list that was read last.
    height: u64,
    time_nano: i64,
}

/// An entry of a list.
#[derive(Debug)]
struct Listing {
    id: String,
    /// Who says so: a collector as `ACTOR/NAME`, or of a service the actor.
    by: String,
    actor: String,
    /// Height and index of its transaction.
    place: (u64, u32),
}

/// What a text leads to.
pub enum Leads {
    /// The start of one id, and nothing has it as its name.
    Id(String, Listed),
    /// A name, and the start of no id. Nobody may have it.
    Name(Listed),
}

/// Looks for a text of fewer characters than a whole id. Only objects of a `kind`, or of which the collector that is `wanted` has
/// recorded something, count, where these are given.
///
/// # Errors
/// It is the start of several ids, or of one and the name of another object; what a peer answers is not proven.
pub async fn leads(
    reader: &Reader<'_>,
    text: &str,
    wanted: Option<&str>,
    kind: Option<&str>,
) -> CliResult<Leads> {
    let is_of_kind = |subject: Subject<'_>| kind.is_none_or(|kind| kind == subject.kind());
    let begins = |subject: Subject<'_>| {
        subject.local_id().is_some_and(|id| id.starts_with(text)) && is_of_kind(subject)
    };
    let begun = Listed::read(reader, Index::Short(text), wanted, begins).await?;
    let named = Listed::named(reader, text, wanted, is_of_kind).await?;
    let (ids, others) = (begun.ids(), named.ids());
    let is_short_start = (4..12).contains(&text.len()) && text.bytes().all(|digit| digit.is_ascii_hexdigit());
    if is_short_start && !(ids.is_empty() && others.is_empty()) {
        reader.session().note(&format!(
            "`{text}` is taken as a name. If you mean the start of an id, give 12 characters"
        ));
    }
    let Some(id) = ids.first() else {
        return Ok(Leads::Name(named));
    };
    if ids.len() == 1 && others.iter().all(|other| other == id) {
        return Ok(Leads::Id(id.clone(), begun));
    }
    Err(CliError::refused(
        format!(
            "`{text}` is the start of an id, and of other objects the same, or the name:{}{}",
            begun.lines(),
            named.lines()
        ),
        NAME_ONE,
    ))
}

/// Whether a recorder is the collector that is wanted, or one of the actor that is. Of a service it is the actor, whose collectors all
/// speak for it.
pub fn is_by(wanted: &str, recorder: &str) -> bool {
    wanted == recorder || actor_of(wanted) == recorder || wanted == actor_of(recorder)
}

impl Listed {
    /// Those that have or had a name, as far as they count.
    ///
    /// # Errors
    /// What a peer answers is not proven.
    pub async fn named(
        reader: &Reader<'_>,
        name: &str,
        wanted: Option<&str>,
        counts: impl Fn(Subject<'_>) -> bool,
    ) -> CliResult<Self> {
        // Longer names stand in one list with others.
        match name.len() {
            0..=MAX_INDEXED => Self::read(reader, Index::Name(name), wanted, counts).await,
            _ => Ok(Self::default()),
        }
    }

    /// Reads the list of each actor that there is or was, or that of the wanted one alone.
    async fn read(
        reader: &Reader<'_>,
        index: Index<'_>,
        wanted: Option<&str>,
        counts: impl Fn(Subject<'_>) -> bool,
    ) -> CliResult<Self> {
        let mut listed = Self::default();
        let mut actors = reader.session().actors();
        actors.retain(|actor| reader.budget().limit().of(actor) > 0);
        for actor in actors
            .iter()
            .filter(|actor| wanted.is_none_or(|wanted| actor_of(wanted) == **actor))
        {
            let list = reader.newest(&index.log(actor), NEWEST).await?;
            (listed.height, listed.time_nano) = (list.height, list.time_nano);
            listed.is_cut |= list.entries.first().is_some_and(|first| first.position > 0);
            let read = |entry: &LogEntry| {
                let Provenance {
                    sender,
                    height,
                    index,
                    ..
                } = &entry.provenance;
                // Nothing but ids is in these lists.
                let id = std::str::from_utf8(&entry.value).unwrap_or_default();
                let subject = Subject::of(id).filter(|subject| counts(*subject))?;
                let by = Recording::by(&sender.actor, &sender.name, subject).recorder();
                wanted.is_none_or(|wanted| is_by(wanted, &by)).then(|| Listing {
                    id: id.to_owned(),
                    by,
                    actor: actor.clone(),
                    place: (*height, *index),
                })
            };
            listed.entries.extend(list.entries.iter().filter_map(read));
        }
        listed.entries.sort_by_key(|entry| entry.place);
        Ok(listed)
    }

    /// Every id once, where all of them are needed.
    ///
    /// # Errors
    /// There are too many.
    pub fn all_ids(&self, text: &str) -> CliResult<Vec<String>> {
        if self.is_cut {
            return Err(CliError::refused(
                format!(
                    "more than {NEWEST} objects have or had the name `{}`",
                    sanitise(text)
                ),
                NAME_ONE,
            ));
        }
        Ok(self.ids())
    }

    /// Every id once, the newest first.
    pub fn ids(&self) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let ids = self.entries.iter().rev().map(|entry| &entry.id);
        ids.filter(|id| seen.insert(*id)).cloned().collect()
    }

    /// The newest that had the name; the others are named. Where actors do not agree on it none is chosen: whoever records a
    /// container of that name would decide what others see.
    ///
    /// # Errors
    /// Actors do not agree.
    pub fn newest(&self, reader: &Reader<'_>, name: &str) -> CliResult<Option<String>> {
        let ids = self.ids();
        let Some(id) = ids.first() else {
            return Ok(None);
        };
        if self.newest_of_actors().values().any(|newest| newest.id != *id) {
            return Err(CliError::refused(
                format!(
                    "`{name}` is the name of {} objects, and the collectors of different actors do not agree which is the newest:{}",
                    ids.len(),
                    self.lines()
                ),
                NAME_ONE,
            ));
        }
        self.note(reader, name, id);
        if ids.len() > 1 {
            reader.session().note(&format!(
                "it is the newest of {} that had this name:{}",
                ids.len(),
                self.lines()
            ));
        }
        Ok(Some(id.clone()))
    }

    /// What each actor's collectors said last.
    fn newest_of_actors(&self) -> BTreeMap<&str, &Listing> {
        let entries = self.entries.iter();
        entries.map(|entry| (entry.actor.as_str(), entry)).collect()
    }

    /// Says what a text stands for, since it is no whole id.
    pub fn note(&self, reader: &Reader<'_>, text: &str, id: &str) {
        let scope = scope((self.height, self.time_nano), reader.verifies());
        reader.session().note(&format!("`{text}` is {id}, {scope}"));
    }

    /// The newest of each actor, and then the others as far as there is room: nobody crowds out what others have recorded.
    fn lines(&self) -> String {
        let newest = self.newest_of_actors().into_values();
        let mut seen = BTreeSet::new();
        let all = newest.chain(self.entries.iter().rev());
        let once = all.filter(|entry| seen.insert((&entry.id, &entry.by)));
        list(once.map(|entry| format!("{}  recorded by {}", sanitise(&entry.id), entry.by)))
    }
}

/// One below the other, the first ones.
pub fn list(lines: impl Iterator<Item = String>) -> String {
    let lines: Vec<String> = lines.collect();
    let more = lines.len().saturating_sub(MAX_CANDIDATES);
    let mut list: String = lines
        .iter()
        .take(MAX_CANDIDATES)
        .map(|line| format!("\n       {line}"))
        .collect();
    if more > 0 {
        list.push_str(&format!("\n       and {more} more"));
    }
    list
}

/// As of which block something holds, and whether that is proven.
pub fn scope((height, time_nano): (u64, i64), verified: bool) -> String {
    let by = if verified { "proven" } else { "as the peer says" };
    format!("as of height {height}, {} UTC, {by}", stamp(time_nano))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_actor_has_a_newest_of_its_own_and_is_named_whatever_others_record() {
        let listing = |id: &str, by: &str, height| Listing {
            id: id.to_owned(),
            by: by.to_owned(),
            actor: actor_of(by).to_owned(),
            place: (height, 0),
        };
        let mut entries = vec![listing("old", "provider/c1", 1), listing("new", "provider/c2", 2)];
        entries.extend((3..50).map(|height| listing(&format!("evil-{height}"), "user/laptop", height)));
        let listed = Listed {
            entries,
            ..Listed::default()
        };
        let newest = listed.newest_of_actors();
        assert_eq!(
            (newest["provider"].id.as_str(), newest["user"].id.as_str()),
            ("new", "evil-49")
        );
        assert_eq!((listed.ids().len(), listed.ids()[0].as_str()), (49, "evil-49"));
        let lines = listed.lines();
        assert!(
            lines.contains("new  recorded by provider/c2") && lines.contains("and 39 more"),
            "{lines}"
        );
    }

    #[test]
    fn a_collector_is_named_with_its_actor_and_speaks_for_the_actors_services() {
        assert!(is_by("provider/c1", "provider/c1") && is_by("provider/c1", "provider"));
        assert!(!is_by("provider/c1", "provider/c2") && !is_by("provider/c1", "user"));
        assert!(is_by("provider", "provider/c2") && !is_by("user", "provider/c2"));
        assert!(is_by("provider", "provider") && !is_by("c1", "provider/c1"));
    }
}
