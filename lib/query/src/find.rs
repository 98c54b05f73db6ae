//! Searches for containers, services and transactions.

use crate::error::QueryResult;
use crate::json::Time;
use crate::reader::Reader;
use e2l_ledger::Digest;
use e2l_ledger::event::logs::Index;
use e2l_reader::{Source, actor_of};
use e2l_usage::{Match, Object, is_image};
use futures::future::try_join_all;
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// How many of a day's newest events a search checks for a matching image.
const SEARCHED: u64 = 5000;
/// Maximum number of search hits per actor, so that no actor can crowd out another.
const HITS_PER_ACTOR: usize = 50;

/// The result of a search.
#[derive(Debug, Clone, Serialize)]
pub struct Found {
    /// The matching containers and services, newest first.
    pub hits: Vec<Hit>,
    /// Whether some hits are omitted.
    pub has_more: bool,
    /// Whether the hits come from the indexes of whole names and ids, and not from a scan of all names.
    pub is_exact: bool,
    /// The keys, such as `service` or `image`, that have the text as a value.
    pub groups: Vec<&'static str>,
    /// The transaction whose id begins with the text.
    pub transaction: Option<Digest>,
}

/// A container or service that a search has found.
#[derive(Debug, Clone, Serialize)]
pub struct Hit {
    /// The object's full id.
    pub id: String,
    /// The object's name; empty if it was found by its id.
    pub name: String,
    /// The actor whose collector has recorded the object.
    pub actor: String,
    /// Time of the matching event.
    pub time: Time,
}

impl<S: Source> Reader<'_, S> {
    /// Searches for `text`. A whole name or a long id prefix is looked up in the events contract's indexes.
    /// Any other text, or `in_all_names`, needs a scan of all names.
    pub async fn find(&self, text: &str, in_all_names: bool) -> QueryResult<Found, S> {
        let (gatherer, by) = (self.gatherer(), self.recorded_by);
        let is_hex = text.bytes().all(|digit| digit.is_ascii_hexdigit());
        let transaction = match is_hex {
            true => self.verifier.source().transaction_id(text).await?,
            false => None,
        };
        if let Some(id) = &transaction {
            self.verifier.receipt(id).await?;
        }
        let groups = [Index::Service(text), Index::Project(text), Index::Image(text)];
        let groups = try_join_all(groups.map(|index| gatherer.newest_in(index, by))).await?;
        let lookup = gatherer.lookup_in_lists(text, None, by).await?;
        let hit = |name: &str, one: Match| Hit {
            name: name.to_owned(),
            actor: actor_of(&one.recorder).to_owned(),
            time: Time(one.time_nano),
            id: one.id,
        };
        let is_listed = !lookup.by_name.is_empty() || !lookup.by_id.is_empty();
        let is_exact = is_listed && !in_all_names && groups.iter().all(Vec::is_empty);
        let mut found = match is_exact {
            true => Vec::from_iter(
                lookup
                    .by_name
                    .into_iter()
                    .map(|one| hit(text, one))
                    .chain(lookup.by_id.into_iter().map(|one| hit("", one))),
            ),
            false => {
                self.search(text, groups.iter().flatten().map(|one| one.id.clone()).collect())
                    .await?
            }
        };
        found.sort_by_key(|hit| Reverse(hit.time));
        // If several containers have one name, show only the newest. But if the search was for exactly that
        // name, or for an id, show every match.
        let mut shown = BTreeSet::new();
        found.retain(
            |hit| match hit.name.is_empty() || hit.name == text || hit.id.starts_with(text) {
                true => shown.insert((String::new(), hit.id.clone())),
                false => shown.insert((hit.actor.clone(), hit.name.clone())),
            },
        );
        let mut counts = BTreeMap::<String, usize>::new();
        found.retain(|hit| {
            let count = counts.entry(hit.actor.clone()).or_default();
            *count += 1;
            *count <= HITS_PER_ACTOR
        });
        // Only a Kubernetes container has slashes in its name.
        let is_kubernetes = !found.is_empty() && found.iter().all(|hit| hit.name.contains('/'));
        let keys = if is_kubernetes {
            ["workload", "namespace", "image"]
        } else {
            ["service", "project", "image"]
        };
        let groups = keys
            .into_iter()
            .zip(groups)
            .filter(|(_, members)| !members.is_empty());
        Ok(Found {
            hits: found,
            has_more: counts.values().any(|count| *count > HITS_PER_ACTOR),
            is_exact,
            groups: groups.map(|(key, _)| key).collect(),
            transaction,
        })
    }

    /// Scans for the objects that have one of `ids`, or have `text` in their name or at the start of their
    /// id.
    async fn search(&self, text: &str, mut ids: BTreeSet<String>) -> QueryResult<Vec<Hit>, S> {
        // The events contract indexes each image under only one spelling of its name. So also compare `text`
        // with the images of recent events.
        let recent = self.newest_events(SEARCHED).await?.into_iter();
        let of_image = recent.filter(|event| {
            event
                .attributes
                .get("image")
                .is_some_and(|image| is_image(image, text))
        });
        ids.extend(of_image.map(|event| event.actor_id));
        let (part, by) = (text.to_lowercase(), self.recorded_by);
        let matches = |object: &Object| {
            let is_wanted = object.has_id_prefix(text)
                || object.name.to_lowercase().contains(&part)
                || ids.contains(&object.id);
            is_wanted && by.is_none_or(|by| object.recorder.is(by))
        };
        let mut found = Vec::from_iter(self.gatherer().search(matches, by).await?.found);
        // Some events, such as gaps, have no name. Drop such a nameless match if its container was also found
        // with a name.
        let named = BTreeSet::from_iter(
            found
                .iter()
                .filter(|(object, _)| !object.name.is_empty())
                .map(|(object, _)| object.id.clone()),
        );
        found.retain(|(object, _)| !object.name.is_empty() || !named.contains(&object.id));
        let hits = found.into_iter().map(|(object, (_, time_nano))| Hit {
            id: object.id,
            name: object.name,
            actor: object.recorder.actor,
            time: Time(time_nano),
        });
        Ok(hits.collect())
    }
}
