//! Reads consecutive days of an update together. A container that runs for many days is then read once.

use crate::columns::Table;
use crate::error::{ExportError, Result};
use crate::manifest::{Manifest, SharedProofs};
use crate::proofs::{ExportSource, check_age, events_on, shared_dir};
use crate::rows::Records;
use crate::staged::remove_if_there;
use e2l_client::VerifyError;
use e2l_ledger::event::Day;
use e2l_reader::Unproven;
use e2l_usage::Gatherer;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

/// Days are read together up to this many events. Their containers take about 200 MB.
const MAX_EVENTS: u64 = 250_000;

/// Consecutive days that were read together.
pub struct Window {
    /// The ledger records from which their rows are computed.
    pub records: Records,
    /// Where their proofs are, if the export has proofs.
    pub shared: Option<SharedProofs>,
    days: RangeInclusive<Day>,
    /// The height from which the newest configuration applied that was known after reading.
    configuration_from: u64,
}

/// Reads the days of one update, in ascending order.
pub struct Windows<'a> {
    verifier: &'a e2l_client::Verifier,
    /// Without proofs, all days share this gatherer, so that each collector's history is read once.
    gatherer: &'a Gatherer<'a, ExportSource>,
    /// The requested days that have events, and the last requested day.
    days: BTreeSet<Day>,
    /// This update's directory of proofs, with its number.
    proofs: Option<(u32, PathBuf)>,
    max_events: u64,
    current: Option<Window>,
}

impl<'a> Windows<'a> {
    /// Prepares to read `days` for the export in `directory`. `manifest` is as the update has found it.
    ///
    /// # Errors
    /// An interrupted update's proof directory cannot be removed.
    pub fn new(
        (verifier, gatherer): (&'a e2l_client::Verifier, &'a Gatherer<'a, ExportSource>),
        (directory, manifest): (&Path, &Manifest),
        days: BTreeSet<Day>,
    ) -> Result<Self> {
        let used = manifest
            .files
            .iter()
            .filter_map(|file| Some(file.shared.as_ref()?.directory));
        let used = BTreeSet::from_iter(used);
        let number = (1..=u32::MAX)
            .find(|number| !used.contains(number))
            .filter(|_| manifest.proofs);
        let proofs = number.map(|number| (number, shared_dir(directory, number)));
        proofs.iter().try_for_each(|(_, path)| remove_if_there(path))?;
        Ok(Self {
            verifier,
            gatherer,
            days,
            proofs,
            max_events: MAX_EVENTS,
            current: None,
        })
    }

    /// Returns a window that has `day`. Its answers must be no older than `height`.
    ///
    /// # Errors
    /// No peer answers, an answer is not proven, the day alone exceeds the read limit, or a proof cannot be stored.
    pub async fn with(&mut self, manifest: &Manifest, day: Day, height: u64) -> Result<&Window> {
        // A day is verified with the configurations that are known when it is written.
        let newest = self.verifier.anchor().newest_from();
        let mut known = self.current.take();
        known.take_if(|window| !window.days.contains(&day) || window.configuration_from != newest);
        let window = loop {
            if let Some(window) = known {
                break window;
            }
            let days = day..=self.last_day(manifest, day).await?;
            known = match self.read(manifest, &days, height).await {
                Err(ExportError::Read(VerifyError::Unproven(Unproven::TooLarge(_))))
                    if *days.end() > day && manifest.rows_of != Table::Readings =>
                {
                    self.max_events /= 8;
                    None
                }
                read => Some(read?),
            };
        };
        Ok(self.current.insert(window))
    }

    /// Returns the last day of the window that begins with `first`.
    async fn last_day(&self, manifest: &Manifest, first: Day) -> Result<Day> {
        let (mut last, mut events) = (first, 0);
        for day in self.days.range(first..) {
            // Readings are always read up to the newest.
            if manifest.rows_of != Table::Readings {
                events += events_on(self.gatherer.verifier(), manifest, *day).await?;
            }
            if events >= self.max_events {
                break;
            }
            last = *day;
        }
        Ok(last)
    }

    async fn read(&self, manifest: &Manifest, days: &RangeInclusive<Day>, height: u64) -> Result<Window> {
        let read = async |gatherer: &Gatherer<'_, ExportSource>| {
            let records = Records::read(gatherer, manifest, days).await?;
            check_age(gatherer.verifier(), height)?;
            Result::Ok(records)
        };
        let records = match &self.proofs {
            None => read(self.gatherer).await?,
            // The directory needs every proof, so read without the cache.
            Some((_, path)) => {
                std::fs::create_dir_all(path).map_err(|error| ExportError::file("create", path, error))?;
                let source = ExportSource::of_peers(self.verifier.source().clone(), Some(path.clone()));
                let verifier = self.verifier.of(source.compressed());
                read(&Gatherer::new(&verifier, &manifest.chaincode, None)).await?
            }
        };
        Ok(Window {
            records,
            shared: self.proofs.as_ref().map(|(directory, _)| SharedProofs {
                directory: *directory,
                first: days.start().to_string(),
                last: days.end().to_string(),
            }),
            days: days.clone(),
            configuration_from: self.verifier.anchor().newest_from(),
        })
    }
}
