//! Resolves a name or an id prefix with a [`Lookup`], and writes the messages about the result.

use crate::error::{CliError, CliResult};
use crate::output::{sanitise, stamp};
use crate::reading::gaps::Gaps;
use crate::reading::history::Reader;
use e2l_ledger::event::Event;
use e2l_reader::{Endorsers, EventOrigin, EventRecord, actor_of};
use e2l_usage::{Lookup, Match, Meaning, SHORT_ID};
use std::collections::{BTreeMap, BTreeSet};

/// If a name or prefix is ambiguous, at most this many candidates are listed.
const MAX_CANDIDATES: usize = 10;
/// The advice to show if a name or prefix is ambiguous.
const NAME_ONE: &str = "give the whole id of the one you mean, or say whose recordings count";

/// A name or id that the user has given, with the filters of the search.
#[derive(Clone, Copy)]
pub struct Wanted<'a> {
    /// A name, an id or an id prefix.
    pub text: &'a str,
    /// `container` or `service`; `None` for both.
    pub kind: Option<&'a str>,
    /// Whose recordings count, as `ACTOR` or `ACTOR/NAME`; `None` for everybody's.
    pub recorded_by: Option<&'a str>,
}

/// The result of a lookup: one id, the containers or services that have had a name, or nothing.
pub struct Resolved<'a> {
    wanted: Wanted<'a>,
    lookup: Lookup,
    /// A phrase for messages. It names the height at which the lookup was made, and says whether the result
    /// was verified.
    scope: String,
}

impl<'a> Wanted<'a> {
    /// Resolves the text through the ledger's indexes, or else by a search through all events.
    ///
    /// # Errors
    /// The text is a prefix of several ids. Or it is both an id prefix and the name of another container or
    /// service. Or an answer is not proven.
    pub async fn resolve(self, reader: &Reader<'_>) -> CliResult<Resolved<'a>> {
        let Self {
            text,
            kind,
            recorded_by,
        } = self;
        let read = reader
            .gather(async |gatherer| Ok((gatherer.lookup(text, kind, recorded_by).await?, gatherer.as_of())));
        self.checked(reader, read.await?)
    }

    /// Like [`resolve`](Self::resolve), but uses only the indexes.
    ///
    /// # Errors
    /// As for [`resolve`](Self::resolve).
    pub async fn resolve_by_lists(self, reader: &Reader<'_>) -> CliResult<Resolved<'a>> {
        let Self {
            text,
            kind,
            recorded_by,
        } = self;
        let read = reader.gather(async |gatherer| {
            Ok((
                gatherer.lookup_in_lists(text, kind, recorded_by).await?,
                gatherer.as_of(),
            ))
        });
        self.checked(reader, read.await?)
    }

    fn checked(
        self,
        reader: &Reader<'_>,
        (lookup, (height, time_nano)): (Lookup, (u64, i64)),
    ) -> CliResult<Resolved<'a>> {
        let text = sanitise(self.text);
        let is_short_start =
            (4..SHORT_ID).contains(&text.len()) && text.bytes().all(|digit| digit.is_ascii_hexdigit());
        match lookup.meaning() {
            Meaning::Ambiguous => {
                let ids = BTreeSet::from_iter(lookup.by_id.iter().chain(&lookup.by_name).map(|one| &one.id));
                let lines = lines(&lookup.by_id) + &lines(&lookup.by_name);
                return Err(CliError::refused(
                    format!("`{text}` stands for {} objects:{lines}", ids.len()),
                    NAME_ONE,
                ));
            }
            Meaning::Name(_) if is_short_start && lookup.searched.is_none() => {
                reader.session().note(&format!(
                    "`{text}` is taken as a name. If you mean the start of an id, give {SHORT_ID} characters"
                ))
            }
            _ => {}
        }
        let by = if reader.verifies() {
            "proven"
        } else {
            "as the peer says"
        };
        Ok(Resolved {
            wanted: self,
            lookup,
            scope: format!("as of height {height}, {} UTC, {by}", stamp(time_nano)),
        })
    }
}

impl Resolved<'_> {
    /// Whether the text matched only as a name, and was found in the ledger's index of names.
    pub fn is_listed_name(&self) -> bool {
        self.lookup.by_id.is_empty() && !self.lookup.by_name.is_empty() && self.lookup.searched.is_none()
    }

    /// Returns the id that begins with the text, if there is one.
    pub fn id(&self) -> Option<&str> {
        self.lookup.by_id.first().map(|one| one.id.as_str())
    }

    /// Returns the matching ids, newest first. If very many containers or services have had the name, the
    /// oldest may be missing.
    pub fn ids(&self) -> Vec<String> {
        match self.lookup.meaning() {
            Meaning::Id(id) => vec![id],
            Meaning::Name(ids) => ids,
            Meaning::Nothing | Meaning::Ambiguous => Vec::new(),
        }
    }

    /// Returns all matching ids, sorted.
    ///
    /// # Errors
    /// More than 1000 objects have had the name.
    pub fn all_ids(&self) -> CliResult<Vec<String>> {
        if self.lookup.is_cut {
            let what = format!(
                "more than 1000 objects have or had the name `{}`",
                sanitise(self.wanted.text)
            );
            return Err(CliError::refused(what, NAME_ONE));
        }
        Ok(BTreeSet::from_iter(self.ids()).into_iter().collect())
    }

    /// Returns the id of the newest match, and tells the user which one was chosen.
    ///
    /// # Errors
    /// Nothing matches, or the actors' recordings disagree on the newest match. Without the second check, any
    /// actor could redirect the lookup by recording a container of that name.
    pub fn newest(&self, reader: &Reader<'_>) -> CliResult<String> {
        let (text, ids, named) = (sanitise(self.wanted.text), self.ids(), &self.lookup.by_name);
        let id = ids.first().ok_or_else(|| self.absent(reader))?;
        if newest_of_actors(named).values().any(|newest| newest.id != *id) {
            return Err(CliError::refused(
                format!(
                    "`{text}` is the name of {} objects, and the collectors of different actors do not agree which is the newest:{}",
                    ids.len(),
                    lines(named)
                ),
                NAME_ONE,
            ));
        }
        reader
            .session()
            .note(&format!("`{text}` is {id}, {}", self.scope));
        if ids.len() > 1 {
            reader.session().note(&format!(
                "it is the newest of {} that had this name:{}",
                ids.len(),
                lines(named)
            ));
        }
        Ok(id.clone())
    }

    /// Returns the error for a text that a search has not found.
    fn absent(&self, reader: &Reader<'_>) -> CliError {
        let Wanted {
            text,
            kind,
            recorded_by,
        } = self.wanted;
        let mut gaps = Gaps::default();
        for entry in self.lookup.searched.iter().flatten() {
            if let Ok(gap) = Event::decode(&entry.value) {
                let place = EventOrigin::from(&entry.provenance);
                gaps.note(&EventRecord::new(
                    gap,
                    &place,
                    Default::default(),
                    Endorsers::default(),
                ));
            }
        }
        let what = format!(
            "no {}{} has `{}` as its id, the start of its id, or its name, {}{}{}",
            kind.unwrap_or("container or service"),
            recorded_by.map_or_else(String::new, |by| format!(" that was recorded by {by}")),
            sanitise(text),
            self.scope,
            if reader.verifies() {
                ": every event up to there was verified"
            } else {
                " (complete: unproven)"
            },
            gaps.sentence()
                .map_or_else(String::new, |gaps| format!("; {gaps}")),
        );
        CliError::refused(
            what,
            "`e2l events` shows ids and names; an event may need a moment until it is final",
        )
    }
}

/// Returns each actor's newest match. `matches` is sorted newest first.
fn newest_of_actors(matches: &[Match]) -> BTreeMap<&str, &Match> {
    matches
        .iter()
        .rev()
        .map(|one| (actor_of(&one.recorder), one))
        .collect()
}

/// Lists each actor's newest match first and then the others, so that no actor's matches crowd out another's.
fn lines(matches: &[Match]) -> String {
    let mut seen = BTreeSet::new();
    let all = newest_of_actors(matches).into_values().chain(matches);
    let once = all.filter(|one| seen.insert((&one.id, &one.recorder)));
    list(once.map(|one| format!("{}  recorded by {}", sanitise(&one.id), one.recorder)))
}

/// Joins up to ten lines as an indented list, and says how many more there are.
pub fn list(lines: impl Iterator<Item = String>) -> String {
    let mut lines: Vec<String> = lines.collect();
    if lines.len() > MAX_CANDIDATES {
        let more = lines.drain(MAX_CANDIDATES..).count();
        lines.push(format!("and {more} more"));
    }
    lines.iter().map(|line| format!("\n       {line}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_actors_newest_match_is_listed_whatever_others_record() {
        let one = |id: String, recorder: &str| Match {
            id,
            recorder: recorder.to_owned(),
            place: (0, 0),
            time_nano: 0,
        };
        let mut matches = Vec::from_iter((0..47).map(|number| one(format!("evil-{number}"), "user/laptop")));
        matches.extend([
            one("new".to_owned(), "provider/c2"),
            one("old".to_owned(), "provider/c1"),
        ]);
        let lines = lines(&matches);
        assert!(
            lines.contains("new  recorded by provider/c2") && lines.contains("and 39 more"),
            "{lines}"
        );
    }
}
