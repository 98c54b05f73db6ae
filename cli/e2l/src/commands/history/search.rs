//! A search through all events, for what no list leads to: the start of an id that is shorter than the 12 characters that engines print,
//! and names that are too long for a list, or that no event gave anew.

use super::listed::{is_by, list, scope};
use crate::error::{CliError, CliResult};
use crate::gaps::Gaps;
use crate::history_read::Reader;
use crate::output::{sanitise, short_id, stamp};
use crate::read_limit;
use e2l_ledger::event::logs::Recording;
use e2l_ledger::event::{Event, Subject};
use e2l_ledger::proof::PageEntry;
use e2l_reader::{Endorsers, EventRecord, Object, Place, ReadLimit, Unproven, actor_of};
use std::collections::{BTreeMap, BTreeSet};

/// Containers and services that a text may stand for: by id, time of the last event and name.
pub type Candidates = BTreeMap<String, (i64, String)>;

/// What a search through all events has found.
pub struct Search {
    /// What the text may stand for.
    pub found: Candidates,
    gaps: Gaps,
    /// Whether every event up to this height was verified: then nothing that is there was left out.
    verified: bool,
    height: u64,
    time_nano: i64,
    /// How many objects have a shortened event that says no name: it may be any.
    nameless: usize,
    /// Says which actors' events were not searched.
    limit: ReadLimit,
}

impl Search {
    /// As of which block, and whether that is proven.
    pub fn scope(&self) -> String {
        scope((self.height, self.time_nano), self.verified)
    }
}

/// Looks for the containers and services whose id begins with a text, or that have it as their name though no list says so: a
/// peer must not choose whose life it proves. Only what the collector that is `wanted` has recorded counts, if one is.
///
/// # Errors
/// No peer answers, or an answer is not proven.
pub async fn search(reader: &Reader<'_>, text: &str, wanted: Option<&str>) -> CliResult<Search> {
    // All collectors of an actor record a service together.
    let actor = wanted.map(actor_of);
    let read = reader.gather(async |gatherer| Ok((gatherer.search(text, actor).await?, gatherer.as_of())));
    let (objects, (height, time_nano)) = read.await?;
    let mut gaps = Gaps::default();
    for PageEntry { provenance, value } in objects.gaps.into_vec() {
        let gap = Event::decode(&value).map_err(Unproven::from)?;
        gaps.note(&EventRecord::new(
            gap,
            &Place::from(&provenance),
            Default::default(),
            Endorsers::default(),
        ));
    }
    let mut found: Vec<(Object, i64)> = objects.found.into_iter().collect();
    found.retain(|(object, _)| wanted.is_none_or(|wanted| is_recorded_by(object, wanted)));
    // The last entry of an id wins: the newest that has a name.
    found.sort_by_key(|(object, time)| (!object.name.is_empty(), *time));
    Ok(Search {
        found: found
            .into_iter()
            .map(|(object, time)| (object.id, (time, object.name)))
            .collect(),
        gaps,
        verified: reader.verifies(),
        height,
        time_nano,
        nameless: BTreeSet::from_iter(objects.nameless.iter().map(|(_, id)| id)).len(),
        limit: reader.budget().limit().clone(),
    })
}

fn is_recorded_by(Object { id, recorder, .. }: &Object, wanted: &str) -> bool {
    let recording = Subject::of(id).map(|subject| Recording::by(&recorder.actor, &recorder.name, subject));
    recording.is_some_and(|recording| is_by(wanted, &recording.recorder()))
}

/// The only one that was found.
///
/// # Errors
/// There are several.
pub fn choose(text: &str, found: &Candidates) -> CliResult<Option<String>> {
    if found.len() < 2 {
        return Ok(found.keys().next().cloned());
    }
    let mut newest: Vec<_> = found.iter().map(|(id, (time, name))| (*time, id, name)).collect();
    newest.sort_by(|a, b| b.cmp(a));
    let lines = newest.iter().map(|(time, id, name)| {
        format!(
            "{}  {}  last event {} UTC",
            short_id(id),
            sanitise(name),
            stamp(*time)
        )
    });
    Err(CliError::refused(
        format!("`{text}` stands for {} objects:{}", found.len(), list(lines)),
        "give the id of the one you mean",
    ))
}

/// Nothing begins so: proven when every event was verified, else as good as the peer's word.
pub fn absent(text: &str, wanted: Option<&str>, search: &Search) -> CliError {
    let of = match read_limit::by_whom(wanted, &search.limit) {
        by if by.is_empty() => by,
        by => format!(" that was recorded{by}"),
    };
    let what =
        format!("no container or service{of} has `{text}` as its id, the start of its id, or its name");
    let what = match search.verified {
        true => format!(
            "{what}, as of height {}, {} UTC (proven: every event up to there was verified)",
            search.height,
            stamp(search.time_nano)
        ),
        false => format!("{what}, {} (complete: unproven)", search.scope()),
    };
    let what = match search.gaps.sentence() {
        Some(gaps) => format!("{what}; {gaps}"),
        None => what,
    };
    let what = match search.nameless {
        0 => what,
        count => format!(
            "{what}; it may be the name of one of {count} objects whose events were shortened and say none"
        ),
    };
    let error = CliError::refused(
        what,
        "`e2l events` shows ids and names; an event may need a moment until it is final",
    );
    match search.limit.excluded().next().filter(|_| wanted.is_none()) {
        Some(actor) => error.and_next(&format!(
            "Drop `{actor}=0` from the read limit to search that actor too"
        )),
        None => error,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_beginning_of_several_ids_lists_them() {
        let one: Candidates = [("a1".to_owned(), (1, "web".to_owned()))].into();
        assert_eq!(choose("a", &one).unwrap().as_deref(), Some("a1"));
        let mut two = one;
        two.insert("a2".to_owned(), (2, "web".to_owned()));
        let error = choose("a", &two).unwrap_err();
        let text = error.to_string();
        assert!(text.find("a2") < text.find("a1"), "newest first: {text}");
        assert_eq!(error.exit(), crate::Exit::Refused);
        assert_eq!(choose("x", &Candidates::new()).unwrap(), None);
    }
}
