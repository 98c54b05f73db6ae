//! One scrape's metrics, in Prometheus's text format.

use prometheus::{CounterVec, GaugeVec, Opts, Registry, TextEncoder};

/// One time series: its label values in the order of the label names, and its value.
pub type Series<const N: usize> = ([String; N], f64);

/// Metrics whose names share a prefix. Names follow <https://prometheus.io/docs/practices/naming/>: base
/// units, and `_total` for counters.
pub struct Metrics {
    prefix: &'static str,
    registry: Registry,
    /// The first invalid or repeated name.
    result: prometheus::Result<()>,
}

impl Metrics {
    /// Creates an empty set. Each name will begin with `prefix` and an underscore.
    pub fn new(prefix: &'static str) -> Self {
        Self {
            prefix,
            registry: Registry::new(),
            result: Ok(()),
        }
    }

    /// Adds a value that can rise and fall.
    pub fn gauge(&mut self, name: &str, help: &str, value: f64) {
        self.gauges(name, help, [], [([], value)]);
    }

    /// Adds a count that only rises, until the process ends.
    pub fn counter(&mut self, name: &str, help: &str, value: u64) {
        self.counters(name, help, [], [([], value as f64)]);
    }

    /// Adds a gauge with labels.
    pub fn gauges<const N: usize>(
        &mut self,
        name: &str,
        help: &str,
        labels: [&str; N],
        series: impl IntoIterator<Item = Series<N>>,
    ) {
        let added = GaugeVec::new(Opts::new(name, help).namespace(self.prefix), &labels).and_then(|gauges| {
            for (labels, value) in series {
                gauges.get_metric_with_label_values(&labels)?.set(value);
            }
            self.registry.register(Box::new(gauges))
        });
        self.note(added);
    }

    /// Adds a counter with labels.
    pub fn counters<const N: usize>(
        &mut self,
        name: &str,
        help: &str,
        labels: [&str; N],
        series: impl IntoIterator<Item = Series<N>>,
    ) {
        let added =
            CounterVec::new(Opts::new(name, help).namespace(self.prefix), &labels).and_then(|counters| {
                for (labels, value) in series {
                    counters.get_metric_with_label_values(&labels)?.inc_by(value);
                }
                self.registry.register(Box::new(counters))
            });
        self.note(added);
    }

    fn note(&mut self, added: prometheus::Result<()>) {
        if self.result.is_ok() {
            self.result = added;
        }
    }

    /// Renders the metrics in Prometheus's text format.
    ///
    /// # Errors
    /// A name was invalid, or added twice.
    pub fn text(self) -> Result<String, String> {
        let encode = |()| TextEncoder::new().encode_to_string(&self.registry.gather());
        self.result.and_then(encode).map_err(|error| error.to_string())
    }
}
