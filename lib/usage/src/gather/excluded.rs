//! Leaves out what a collector has recorded in some ranges of blocks. The history then reads as if it had never had those events.

use super::Recorder;
use e2l_ledger::event::Stretch;
use e2l_ledger::{LogEntry, Provenance};
use e2l_reader::is_sender;
use std::ops::RangeInclusive;

/// Events that a [`Gatherer`](super::Gatherer) leaves out.
#[derive(Debug, Clone)]
pub struct Excluded {
    /// `actor/name` of a collector, or `actor` for all of its collectors.
    pub recorded_by: String,
    /// Heights of the blocks.
    pub heights: RangeInclusive<u64>,
}

impl Excluded {
    /// Whether a log's entry with this origin is left out.
    pub fn covers(&self, origin: &Provenance) -> bool {
        self.heights.contains(&origin.height)
            && is_sender(&self.recorded_by, &origin.sender.actor, &origin.sender.name)
    }
}

/// The excluded heights of one collector.
pub(super) struct ExcludedHeights(Vec<RangeInclusive<u64>>);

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

    /// Passes the other entries to `each`. It closes up their positions, because a missing position counts as a routine event.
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

    /// Cuts the listed stretches, so that no excluded event and none of its neighbours is skipped. Each comes with the height of its listing.
    /// The events that a listing adds were recorded between the listing before and itself.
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
        let skippable = ExcludedHeights(vec![15..=20]).skippable(listed.into_iter());
        assert!(
            skippable
                .iter()
                .map(|one| (one.first, one.last))
                .eq([(32, 63), (159, 287)])
        );
    }
}
