//! Applies exclusions: a history is read as if a collector's events in some block ranges had never been
//! recorded.

use crate::collector::recorder::Recorder;
use e2l_ledger::event::Stretch;
use e2l_ledger::{LogEntry, Provenance};
use e2l_reader::is_sender;
use std::ops::RangeInclusive;

/// A set of events that readers leave out: those of a collector or actor in a range of blocks.
#[derive(Debug, Clone)]
pub struct Excluded {
    /// `ACTOR/NAME` of a collector, or `ACTOR` for all of an actor's collectors.
    pub recorded_by: String,
    /// The heights of the blocks whose events are left out.
    pub heights: RangeInclusive<u64>,
}

impl Excluded {
    /// Returns whether the log entry with this origin is left out.
    pub fn covers(&self, origin: &Provenance) -> bool {
        self.heights.contains(&origin.height)
            && is_sender(&self.recorded_by, &origin.sender.actor, &origin.sender.name)
    }
}

/// The excluded heights of one collector.
pub(crate) struct ExcludedHeights(Vec<RangeInclusive<u64>>);

impl ExcludedHeights {
    pub fn of(recorder: &Recorder, all: &[Excluded]) -> Self {
        let own = all.iter().filter(|one| recorder.is(&one.recorded_by));
        Self(own.map(|one| one.heights.clone()).collect())
    }

    fn overlap(&self, first: u64, last: u64) -> bool {
        self.0
            .iter()
            .any(|heights| *heights.start() <= last && first <= *heights.end())
    }

    /// Wraps `each` so that it gets only the entries that are not excluded. Positions are renumbered to close
    /// the holes, because a hole would be counted as a skipped routine event, such as a health check.
    pub fn filter<E>(
        &self,
        mut each: impl FnMut(LogEntry) -> Result<(), E>,
    ) -> impl FnMut(LogEntry) -> Result<(), E> {
        let mut excluded = 0;
        move |mut entry| {
            if self.overlap(entry.provenance.height, entry.provenance.height) {
                excluded += 1;
                return Ok(());
            }
            entry.position -= excluded;
            each(entry)
        }
    }

    /// Returns the series of routine events ([`Stretch`]es) that may be skipped, trimmed so that all excluded
    /// events and their neighbours are read.
    ///
    /// `listed` pairs each stretch with the height at which the contract listed it. The events that a listing
    /// adds were recorded between the previous listing and that height.
    pub fn skippable(&self, listed: impl Iterator<Item = (u64, Stretch)>) -> Vec<Stretch> {
        let (mut stretches, mut height_before, mut read_until) = (Vec::new(), 0, 0);
        for (height, stretch) in listed {
            if self.overlap(height_before, height) {
                read_until = stretch.last;
            } else {
                stretches.push(Stretch {
                    first: stretch.first.max(read_until),
                    ..stretch
                });
            }
            height_before = height;
        }
        stretches
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stretch_is_read_between_the_listings_around_an_exclusion() {
        let listed = [(10, 63), (20, 95), (30, 159), (40, 287)];
        let listed = listed.map(|(height, last)| {
            (
                height,
                Stretch {
                    first: 32,
                    last,
                    first_nano: 0,
                    last_nano: 0,
                },
            )
        });
        let skippable =
            ExcludedHeights(Vec::from_iter(std::iter::once(15..=20))).skippable(listed.into_iter());
        assert!(
            skippable
                .iter()
                .map(|one| (one.first, one.last))
                .eq([(32, 63), (159, 287)])
        );
    }
}
