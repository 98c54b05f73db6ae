//! Resolves what people type for a container or service: a name, or the start of an id. All commands and the
//! console use this.

use super::gatherer::Gatherer;
use crate::collector::recorder::Recorder;
use e2l_ledger::event::Subject;
use e2l_ledger::event::logs::{Index, MAX_INDEXED, Recording};
use e2l_ledger::proof::PageEntry;
use e2l_reader::{Source, is_by};
use futures::future::{try_join, try_join_all};
use std::collections::BTreeSet;

/// How many of the newest entries are read from each actor's copy of an index.
const NEWEST: u64 = 1000;

/// A container or service that matches a name or an id prefix.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Match {
    /// The object's full id.
    pub id: String,
    /// Who has recorded the object: a collector as `ACTOR/NAME`, or the actor for a service.
    pub recorder: String,
    /// Height and index of the matching event.
    pub place: (u64, u32),
    /// Time of the matching event or of its block, in nanoseconds since the Unix epoch.
    pub time_nano: i64,
}

/// The matches of a name or an id prefix. Both lists have the newest match first.
#[derive(Debug, Default)]
pub struct Lookup {
    /// The objects whose id begins with the text.
    pub by_id: Vec<Match>,
    /// The objects whose current or former name is the text.
    pub by_name: Vec<Match>,
    /// Whether older matches are missing, because an actor has more than 1,000.
    pub is_cut: bool,
    /// If all events had to be scanned, the newest gaps, in which a match may have been missed. `None` if the
    /// indexes had the answer.
    pub searched: Option<Vec<PageEntry>>,
}

/// What a name or an id prefix resolves to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Meaning {
    /// The text matches no recorded object.
    Nothing,
    /// The text is a prefix of this id, and matches no other object.
    Id(String),
    /// The text is the current or former name of the objects with these ids, newest first.
    Name(Vec<String>),
    /// The text is a prefix of several ids, or it is both a prefix of one id and the name of another object.
    Ambiguous,
}

impl Lookup {
    /// Resolves the matches to one id, a name, nothing, or an ambiguity.
    pub fn meaning(&self) -> Meaning {
        let all = || self.by_id.iter().chain(&self.by_name).map(|one| &one.id);
        match (self.by_id.first(), self.by_name.first()) {
            (None, None) => Meaning::Nothing,
            (Some(first), _) if all().all(|id| *id == first.id) => Meaning::Id(first.id.clone()),
            (Some(_), _) => Meaning::Ambiguous,
            (None, Some(_)) => {
                let mut seen = BTreeSet::new();
                Meaning::Name(all().filter(|id| seen.insert(*id)).cloned().collect())
            }
        }
    }

    fn sorted(mut self) -> Self {
        for matches in [&mut self.by_id, &mut self.by_name] {
            matches.sort_by_key(|one| std::cmp::Reverse(one.place));
        }
        self
    }
}

/// Returns whether `text` is a prefix of `id`. The namespace of a containerd id may be left out.
pub(super) fn starts_id(text: &str, id: &str) -> bool {
    id.starts_with(text)
        || id
            .split_once('/')
            .is_some_and(|(_, local)| local.starts_with(text))
}

/// Restricts a lookup to one kind of object, and to one actor or collector.
#[derive(Clone, Copy)]
struct LookupScope<'a> {
    kind: Option<&'a str>,
    recorded_by: Option<&'a str>,
}

impl LookupScope<'_> {
    /// Returns the [`Match`] for an object that the collector `by` has recorded; `None` if this scope
    /// excludes the object's kind or the collector.
    fn admit(self, id: &str, by: &Recorder, place: (u64, u32), time_nano: i64) -> Option<Match> {
        let subject =
            Subject::of(id).filter(|subject| self.kind.is_none_or(|kind| kind == subject.kind()))?;
        let recorder = Recording::by(&by.actor, &by.name, subject).recorder();
        self.recorded_by
            .is_none_or(|wanted| is_by(wanted, &recorder))
            .then(|| Match {
                id: id.to_owned(),
                recorder,
                place,
                time_nano,
            })
    }
}

impl<S: Source> Gatherer<'_, S> {
    /// Looks up a name or an id prefix in the events contract's indexes. If the indexes have no match, scans
    /// all events. Id prefixes of fewer than 12 characters are not indexed, so a matching name takes
    /// precedence over such a prefix.
    ///
    /// `kind` is `container` or `service`, and `recorded_by` is `ACTOR` or `ACTOR/NAME`; `None` does not
    /// restrict. If `kind` is `None`, the name of a Compose service or a Kubernetes workload matches its
    /// containers.
    ///
    /// # Errors
    /// The source does not answer, its proof is invalid, or the read limit is exceeded.
    pub async fn lookup(
        &self,
        text: &str,
        kind: Option<&str>,
        recorded_by: Option<&str>,
    ) -> Result<Lookup, S::Error> {
        let mut lookup = self.lookup_in_lists(text, kind, recorded_by).await?;
        if lookup.meaning() == Meaning::Nothing && kind.is_none() {
            lookup.by_name = self.containers_of_service(text, recorded_by).await?;
        }
        if lookup.meaning() != Meaning::Nothing {
            return Ok(lookup.sorted());
        }
        let objects = self.search(
            |object| object.has_id_prefix(text) || object.is_named(text),
            recorded_by,
        );
        let (objects, scope) = (objects.await?, LookupScope { kind, recorded_by });
        for (object, (place, time_nano)) in objects.found {
            let matches = match object.has_id_prefix(text) {
                true => &mut lookup.by_id,
                false => &mut lookup.by_name,
            };
            matches.extend(scope.admit(&object.id, &object.recorder, place, time_nano));
        }
        lookup.searched = Some(objects.gaps.into_vec());
        Ok(lookup.sorted())
    }

    /// Returns the newest containers of a service, given as `NAME` or `PROJECT/NAME`.
    async fn containers_of_service(
        &self,
        text: &str,
        recorded_by: Option<&str>,
    ) -> Result<Vec<Match>, S::Error> {
        let (project, service) = text
            .rsplit_once('/')
            .map_or((None, text), |(project, name)| (Some(project), name));
        let mut found = self.newest_in(Index::Service(service), recorded_by).await?;
        if let Some(project) = project {
            let members = self.newest_in(Index::Project(project), recorded_by).await?;
            let ids = BTreeSet::from_iter(members.iter().map(|one| &one.id));
            found.retain(|one| ids.contains(&one.id));
        }
        Ok(found)
    }

    /// Looks up a name or an id prefix in the indexes only: the first step of [`lookup`](Self::lookup). Its
    /// cost does not grow with the ledger.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn lookup_in_lists(
        &self,
        text: &str,
        kind: Option<&str>,
        recorded_by: Option<&str>,
    ) -> Result<Lookup, S::Error> {
        let scope = LookupScope { kind, recorded_by };
        let local = text.split_once('/').map_or(text, |(_, local)| local);
        let lists = try_join(
            self.newest(Index::Short(local), scope),
            self.newest(Index::Name(text), scope),
        );
        let ((mut by_id, _), (mut by_name, is_cut)) = lists.await?;
        // Indexes are keyed by a prefix only, so check the rest of the text here.
        by_id.retain(|one| starts_id(text, &one.id));
        by_name.retain(|_| text.len() <= MAX_INDEXED);
        let lookup = Lookup {
            by_id,
            by_name,
            is_cut,
            searched: None,
        };
        Ok(lookup.sorted())
    }

    /// Returns the newest objects in each actor's copy of an index, such as that of a service. At most 1,000
    /// are read per actor.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn newest_in(
        &self,
        index: Index<'_>,
        recorded_by: Option<&str>,
    ) -> Result<Vec<Match>, S::Error> {
        Ok(self
            .newest(
                index,
                LookupScope {
                    kind: None,
                    recorded_by,
                },
            )
            .await?
            .0)
    }

    /// Returns the newest matches in each actor's copy of an index, and whether there are older entries.
    async fn newest(&self, index: Index<'_>, scope: LookupScope<'_>) -> Result<(Vec<Match>, bool), S::Error> {
        let logs = Vec::from_iter(
            self.actors(scope.recorded_by)
                .iter()
                .map(|actor| index.log(actor)),
        );
        let lists = try_join_all(
            logs.iter()
                .map(|log| self.verifier.newest_of_log(self.chaincode, log, NEWEST)),
        )
        .await?;
        lists.iter().for_each(|list| self.note_block(&list.block));
        let matches = lists.iter().flat_map(|list| &list.entries).filter_map(|entry| {
            let (id, at) = (std::str::from_utf8(&entry.value).ok()?, &entry.provenance);
            scope.admit(
                id,
                &Recorder::from(&*at.sender),
                (at.height, at.index),
                at.block_time_nano,
            )
        });
        let is_cut = lists
            .iter()
            .any(|list| list.entries.first().is_some_and(|first| first.position > 0));
        Ok((matches.collect(), is_cut))
    }
}
