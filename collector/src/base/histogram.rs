//! The histogram of the latencies from reading an event until it is final.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Significant decimal digits of a bucket. With two, latencies up to an hour take about 26 KiB.
const DIGITS: u8 = 2;

/// A histogram of latencies in microseconds. In JSON each bucket is named by its largest value, so that
/// readers can merge the histograms of several collectors without knowing the buckets' layout.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(from = "Written", into = "Written")]
pub struct Histogram {
    /// Allocated with the first latency, and grown as needed.
    buckets: Option<hdrhistogram::Histogram<u64>>,
    sum_micros: u64,
    max_micros: u64,
}

/// A histogram in JSON.
#[derive(Serialize, Deserialize)]
struct Written {
    sum_micros: u64,
    max_micros: u64,
    buckets: BTreeMap<u64, u64>,
}

/// A summary of latencies, in microseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Latency {
    /// The mean.
    pub average: f64,
    /// The median.
    pub p50: f64,
    /// The 95th percentile.
    pub p95: f64,
    /// The 99th percentile.
    pub p99: f64,
    /// The 99.9th percentile.
    pub p999: f64,
    /// The maximum.
    pub max: f64,
}

impl Histogram {
    /// Adds one latency.
    pub fn add(&mut self, micros: u64) {
        self.record(micros, 1);
        self.sum_micros = self.sum_micros.saturating_add(micros);
        self.max_micros = self.max_micros.max(micros);
    }

    fn record(&mut self, micros: u64, count: u64) {
        if self.buckets.is_none() {
            self.buckets = hdrhistogram::Histogram::new(DIGITS).ok();
        }
        if let Some(buckets) = &mut self.buckets {
            // The histogram grows to hold any value, so this cannot fail.
            let _ = buckets.record_n(micros, count);
        }
    }

    /// Returns mean, percentiles and maximum. All are 0 for an empty histogram.
    pub fn latency(&self) -> Latency {
        let Some(buckets) = &self.buckets else {
            return Latency::default();
        };
        let quantile = |quantile| buckets.value_at_quantile(quantile).min(self.max_micros) as f64;
        Latency {
            average: self.sum_micros as f64 / buckets.len().max(1) as f64,
            p50: quantile(0.50),
            p95: quantile(0.95),
            p99: quantile(0.99),
            p999: quantile(0.999),
            max: self.max_micros as f64,
        }
    }
}

impl From<Histogram> for Written {
    fn from(histogram: Histogram) -> Self {
        let filled = histogram
            .buckets
            .iter()
            .flat_map(|buckets| buckets.iter_recorded());
        Self {
            sum_micros: histogram.sum_micros,
            max_micros: histogram.max_micros,
            buckets: filled
                .map(|bucket| (bucket.value_iterated_to(), bucket.count_at_value()))
                .collect(),
        }
    }
}

impl From<Written> for Histogram {
    fn from(written: Written) -> Self {
        let mut histogram = Self {
            sum_micros: written.sum_micros,
            max_micros: written.max_micros,
            buckets: None,
        };
        for (micros, count) in written.buckets {
            histogram.record(micros, count);
        }
        histogram
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_of_a_known_distribution() {
        let mut histogram = Histogram::default();
        (1..=1000).for_each(|n| histogram.add(n * 1000));
        let latency = histogram.latency();
        for (found, expected) in [
            (latency.p50, 500_000.0),
            (latency.p95, 950_000.0),
            (latency.p99, 990_000.0),
            (latency.p999, 999_000.0),
        ] {
            assert!(
                (found - expected).abs() <= expected / 32.0,
                "{found} for {expected}"
            );
        }
        assert_eq!(latency.max, 1_000_000.0);
        assert_eq!(latency.average, 500_500.0);
        assert_eq!(Histogram::default().latency(), Latency::default());
    }

    #[test]
    fn what_is_written_names_each_bucket_by_its_largest_value() {
        let mut histogram = Histogram::default();
        [3, 3, 700, 100_000]
            .into_iter()
            .for_each(|micros| histogram.add(micros));
        let json = serde_json::to_value(&histogram).unwrap();
        assert_eq!(json["buckets"]["3"], 2, "{json}");
        assert_eq!(json["buckets"]["703"], 1, "{json}");
        assert_eq!(json["sum_micros"], 100_706);
        assert_eq!(serde_json::from_value::<Histogram>(json).unwrap(), histogram);
    }
}
