//! Combines the recordings that several collectors have of one container. A recording is one collector's
//! events of that container.

use super::container::{Container, Identity};
use super::key::Key;
use crate::collector::host::HostResource;
use crate::collector::watch::Watch;
use crate::metering::usage::Usage;
use crate::runs::life::{HostCap, Life};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of recordings per actor that are compared with a container's first recording.
///
/// A comparison takes time proportional to the container's whole life, and an actor can create any number of
/// collectors. The limit is per actor, so that no actor can crowd out another.
const COMPARED_PER_ACTOR: usize = 16;

/// Counts the recordings of one container per actor, to enforce [`COMPARED_PER_ACTOR`].
#[derive(Default)]
struct Quota<'a>(BTreeMap<&'a str, usize>);

impl<'a> Quota<'a> {
    /// Counts a recording, and returns whether its actor is still within the limit.
    fn admits(&mut self, recording: &'a Container) -> bool {
        let count = self.0.entry(&recording.recorder.actor).or_default();
        *count += 1;
        *count <= COMPARED_PER_ACTOR
    }
}

/// A container as one collector has recorded it, the [`Life`] derived from those events, and the collector's
/// reports.
pub type RecordedLife<'a> = (&'a Container, Life, &'a Watch);

/// Adds one container to `usage`, as the first of `recordings` shows it. Where the other recordings
/// contradict the first, the usage becomes a range.
pub fn add(usage: &mut Usage, by: &Key, recordings: Vec<RecordedLife<'_>>) {
    let mut recordings = recordings.into_iter();
    let Some((first, mut life, watch)) = recordings.next() else {
        return;
    };
    let mut quota = Quota::default();
    for (other, mut others_life, others_watch) in recordings {
        if !quota.admits(other) {
            note_surplus(&mut life, (first, watch), (other, &others_life));
            continue;
        }
        compare(&mut life, (first, watch), (other, &others_life, others_watch));
        let groups = (by.fixed(first), by.fixed(other));
        if let (Some(one), Some(another)) = groups
            && one != another
        {
            // The two recordings put the container into different groups. Either may be right, so add it to
            // both groups as uncertain usage.
            life.mark_all_uncertain(&other.recorder.to_string());
            others_life.mark_all_uncertain(&first.recorder.to_string());
            usage.add(
                &by.of(other, others_watch),
                &other.recorder.actor,
                &others_life,
                others_watch,
            );
        }
    }
    usage.add(&by.of(first, watch), &first.recorder.actor, &life, watch);
}

/// Compares the first recording of a container with another one.
fn compare(
    life: &mut Life,
    (first, watch): (&Container, &Watch),
    (other, others_life, others_watch): (&Container, &Life, &Watch),
) {
    let (is_same_actor, recorder) = (
        other.recorder.actor == first.recorder.actor,
        other.recorder.to_string(),
    );
    if is_same_actor {
        life.continue_with(watch, others_life);
    }
    lift_cap(life, watch, (others_life, others_watch), is_same_actor);
    life.compare(watch, others_life, others_watch, &recorder);
    if !is_same_actor {
        life.may_have_run(others_life, &recorder);
    }
}

/// Handles a recording that exceeds [`COMPARED_PER_ACTOR`], and so is not compared. If its collector belongs
/// to the same actor as the first collector, it may have replaced that one. So its later runs still count as
/// possible usage.
fn note_surplus(
    life: &mut Life,
    (first, watch): (&Container, &Watch),
    (other, others_life): (&Container, &Life),
) {
    if other.recorder.actor == first.recorder.actor {
        life.may_continue_with(watch, others_life, &other.recorder.to_string());
    }
}

/// Derives a container's [`Life`] from the recordings of several collectors. The first recording is used, and
/// whatever the others contradict becomes uncertain. Without recordings the life is empty.
pub fn compared_life(recordings: &[(&Container, &Watch)]) -> Life {
    let Some(((first, watch), others)) = recordings.split_first() else {
        return Life::default();
    };
    let mut life = first.life(watch);
    let mut quota = Quota::default();
    for (other, others_watch) in others {
        let others_life = other.life(others_watch);
        if quota.admits(other) {
            compare(&mut life, (first, watch), (other, &others_life, others_watch));
        } else {
            note_surplus(&mut life, (first, watch), (other, &others_life));
        }
    }
    life
}

/// Derives a container's [`Life`] from the recordings of one actor's collectors, as statements do. A later
/// recording only continues where the first one ends, and removes nothing. So whoever holds one collector's
/// key cannot cancel what another host has recorded.
pub fn continued_life(recordings: &[(&Container, &Watch)]) -> Life {
    let Some(((first, watch), others)) = recordings.split_first() else {
        return Life::default();
    };
    let mut life = first.life(watch);
    for (count, (other, others_watch)) in others.iter().enumerate() {
        let others_life = other.life(others_watch);
        if count < COMPARED_PER_ACTOR {
            life.continue_with(watch, &others_life);
            lift_cap(&mut life, watch, (&others_life, others_watch), true);
        } else {
            note_surplus(&mut life, (first, watch), (other, &others_life));
        }
    }
    life
}

/// Stops capping the highest quantity at the host's capacity, if the other collector belongs to another actor
/// or reports a larger host. Otherwise the first collector could shrink the usage by claiming a small host.
fn lift_cap(
    life: &mut Life,
    watch: &Watch,
    (others_life, others_watch): (&Life, &Watch),
    is_same_actor: bool,
) {
    if let Some(run) = others_life.runs.last() {
        let (own, others) = (watch.host_at(run.time.to), others_watch.host_at(run.time.to));
        let is_larger = |resource: HostResource| resource.of(others) > resource.of(own);
        if !is_same_actor || HostResource::ALL.into_iter().any(is_larger) {
            life.cap = life.cap.min(HostCap::Lowest);
        }
    }
}

/// Separates the earliest recording of each container from the later ones.
pub fn split(mut containers: Vec<Container>) -> (Vec<Container>, BTreeMap<Identity, Vec<Container>>) {
    // Containers are large, so all this happens in place.
    containers.sort_by_cached_key(|container| (container.id.clone(), container.begun()));
    let (mut seen, mut others) = (BTreeSet::new(), BTreeMap::<_, Vec<_>>::new());
    for container in containers.extract_if(.., |container| !seen.insert(container.identity())) {
        others.entry(container.identity()).or_default().push(container);
    }
    (containers, others)
}
