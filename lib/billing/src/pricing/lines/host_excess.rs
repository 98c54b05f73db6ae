//! Keeps a statement's containers within their hosts: together they count as one host at most, at each moment.
//!
//! All containers that a version bills for a meter share their host. Where their amounts add up to more than it
//! has, each line keeps the same fraction of its own containers' amounts.

use crate::money::Exact;
use crate::pricing::book::{ContainerUsage, UsageBook, VersionScope};
use crate::statement::Rules;
use crate::tariff::terms::PricedLine;
use billing_terms::Bills;
use e2l_usage::{HostCap, Interval, Meter, Recorder, merged};
use num_bigint::{BigInt, Sign};
use std::collections::{BTreeMap, BTreeSet};

/// The fraction that is cut off at one moment is counted in parts of this size, when it is divided among runs.
const PARTS: u64 = 1_000_000_000_000_000_000;

/// Identifies a run within a line: the container's first event, the start of the time in which the line selects
/// it, and the run's index.
type RunKey = ((u64, u32), i64, Option<usize>);

/// A container that shares its host within `time`.
struct Tenant<'a> {
    usage: &'a ContainerUsage<'a>,
    time: Interval,
    /// The line by whose terms it is measured: the line in question if that bills it, or else the first that does.
    line: &'a PricedLine,
}

/// An interval in which a container's lowest and highest amount are constant.
struct Load {
    time: Interval,
    amounts: [BigInt; 2],
    /// The run, if the line bills it.
    run: Option<RunKey>,
}

/// The quantity of a line that exceeds what its containers' hosts have.
pub struct HostExcess {
    /// The excess of the lowest and of the highest quantity.
    ends: [BigInt; 2],
    /// Each run's part of the excess of the billed quantity.
    runs: BTreeMap<RunKey, BigInt>,
    /// All those integers count this fraction of the line's unit.
    divisor: BigInt,
}

impl HostExcess {
    /// Computes the excess of a line within a scope.
    pub fn of(scope: VersionScope<'_>, priced: &PricedLine, book: &UsageBook<'_>) -> Self {
        let scales = BTreeSet::from_iter(scope.terms.lines.iter().map(|line| line.measure.paused.denom()));
        let scale = &scales.into_iter().product::<BigInt>();
        let mut excess = Self {
            ends: Default::default(),
            runs: BTreeMap::new(),
            divisor: scale * priced.measure.unit.divisor(),
        };
        let Some(meter) = priced.measure.meter().filter(|_| book.rules != Rules::V1) else {
            return excess;
        };
        let billed_end = usize::from(scope.terms.tariff.bills == Bills::Highest);
        for tenants in tenants(scope, priced, book).values() {
            for (time, size) in sizes(tenants, scope.time, meter) {
                let loads = loads(tenants, VersionScope { time, ..scope }, priced, scale);
                for end in 0..2 {
                    let cut = Cut::of(&loads, end, &size.into(), scale);
                    if end == billed_end {
                        cut.divide(&loads, end, &mut excess.runs);
                    }
                    excess.ends[end] += cut.total;
                }
            }
        }
        excess
    }

    /// Returns the excess of the lowest and of the highest quantity, in the line's unit.
    pub fn in_units(&self) -> (Exact, Exact) {
        (self.units(&self.ends[0]), self.units(&self.ends[1]))
    }

    /// Returns a run's part of the excess, if it has one. `scope` is the one that [`UsageBook::selected`] gives.
    pub fn of_run(
        &self,
        usage: &ContainerUsage<'_>,
        scope: VersionScope<'_>,
        run: Option<usize>,
    ) -> Option<Exact> {
        let part = self.runs.get(&(usage.container.begun(), scope.time.from, run))?;
        Some(self.units(part))
    }

    /// Returns the part of the excess of each group of containers. `group` takes a container's first event.
    pub fn by<G: Ord>(&self, group: impl Fn((u64, u32)) -> G) -> BTreeMap<G, Exact> {
        let mut sums = BTreeMap::<G, BigInt>::new();
        for ((begun, ..), part) in &self.runs {
            *sums.entry(group(*begun)).or_default() += part;
        }
        sums.into_iter()
            .map(|(group, sum)| (group, self.units(&sum)))
            .collect()
    }

    fn units(&self, parts: &BigInt) -> Exact {
        Exact::new(parts.clone(), self.divisor.clone())
    }
}

/// Returns the containers that any line bills for the meter of `priced`, by host.
fn tenants<'a>(
    scope: VersionScope<'a>,
    priced: &'a PricedLine,
    book: &'a UsageBook<'a>,
) -> BTreeMap<&'a Recorder, Vec<Tenant<'a>>> {
    let lines = scope.terms.lines.iter();
    let others = Vec::from_iter(
        lines.filter(|line| line.measure.meter() == priced.measure.meter() && line.of != priced.of),
    );
    let mut hosts = BTreeMap::<_, Vec<_>>::new();
    for usage in book.recorded_for(scope) {
        let mut taken = Vec::new();
        for &line in [priced]
            .iter()
            .chain(&others)
            .filter(|line| usage.is_near(scope, line))
        {
            let billed = book.billed(usage, scope, line);
            let times = billed.iter().flat_map(|time| time.without(&taken));
            let tenants = hosts
                .entry(book.hosts.of_collector(&usage.container.recorder))
                .or_default();
            tenants.extend(times.map(|time| Tenant { usage, time, line }));
            taken = merged([taken, billed].concat());
        }
    }
    hosts
}

/// Returns the parts of `time` in which a host's size is known and constant, each with that size. Of several
/// collectors' reports the largest counts.
fn sizes(tenants: &[Tenant<'_>], time: Interval, meter: Meter) -> Vec<(Interval, u128)> {
    let watches = tenants
        .iter()
        .map(|tenant| (&tenant.usage.container.recorder, tenant.usage.watch));
    let watches = BTreeMap::from_iter(watches);
    let changes = watches.values().flat_map(|watch| watch.hosts_within(time));
    let parts = time.cut_at(changes.map(|(since, _)| *since)).into_iter();
    let sized = parts.filter_map(|part| {
        let sizes = watches
            .values()
            .filter_map(|watch| meter.of_host(watch.host_at(part.from)));
        Some((part, sizes.max()?))
    });
    sized.collect()
}

/// Measures all tenants within `scope`, in multiples of `scale`. `priced` is the line in question.
fn loads(tenants: &[Tenant<'_>], scope: VersionScope<'_>, priced: &PricedLine, scale: &BigInt) -> Vec<Load> {
    let mut loads = Vec::new();
    for tenant in tenants {
        let Some(time) = tenant.time.common(scope.time) else {
            continue;
        };
        let (usage, measure) = (tenant.usage, &tenant.line.measure);
        let spans = usage.spans(VersionScope { time, ..scope }, tenant.line);
        let factor = scale / measure.paused.denom();
        for (span, amounts) in measure.amounts(&usage.life, usage.watch, spans) {
            let [least, most] = amounts.map(|amount| amount * &factor);
            // Another collector reports a larger host, so this one's size does not bound the highest amount.
            let most = if usage.life.cap == HostCap::Both {
                most
            } else {
                BigInt::ZERO
            };
            loads.push(Load {
                time: span.time,
                amounts: [least, most],
                run: std::ptr::eq(tenant.line, priced).then_some((
                    usage.container.begun(),
                    tenant.time.from,
                    span.run,
                )),
            });
        }
    }
    loads
}

/// The excess of one end of a line's range, on a host of constant size.
struct Cut {
    total: BigInt,
    /// At each time at which a load begins or ends, the integral so far of the fraction that is cut off, in
    /// [`PARTS`].
    fractions: Vec<(i64, BigInt)>,
}

impl Cut {
    /// Sweeps over the loads' amounts at `end`. They are multiples of `scale`, and the host's `size` is not.
    fn of(loads: &[Load], end: usize, size: &BigInt, scale: &BigInt) -> Self {
        let edges = loads
            .iter()
            .flat_map(|load| [(load.time.from, true, load), (load.time.to, false, load)]);
        let mut edges = Vec::from_iter(edges);
        edges.sort_unstable_by_key(|(at, ..)| *at);
        let [mut all, mut own, mut total, mut fraction] = [BigInt::ZERO; 4];
        let (room, mut fractions, mut since) = (size * scale, Vec::new(), i64::MIN);
        for same in edges.chunk_by(|one, next| one.0 == next.0) {
            let at = same[0].0;
            if all > room {
                let length = at.abs_diff(since);
                total += (&own - &own * size / &all * scale) * length;
                fraction += (PARTS - &room * PARTS / &all) * length;
            }
            for (_, begins, load) in same {
                for sum in std::iter::once(&mut all).chain(load.run.map(|_| &mut own)) {
                    match begins {
                        true => *sum += &load.amounts[end],
                        false => *sum -= &load.amounts[end],
                    }
                }
            }
            fractions.push((at, fraction.clone()));
            since = at;
        }
        Self { total, fractions }
    }

    /// Divides the excess among the runs, by their amounts times the fraction that was cut off while they ran.
    fn divide(&self, loads: &[Load], end: usize, runs: &mut BTreeMap<RunKey, BigInt>) {
        if self.total.sign() == Sign::NoSign {
            return;
        }
        let until = |moment: i64| &self.fractions[self.fractions.partition_point(|(at, _)| *at < moment)].1;
        let weights = loads.iter().filter_map(|load| {
            let weight = &load.amounts[end] * (until(load.time.to) - until(load.time.from));
            Some((load.run?, weight)).filter(|(_, weight)| weight.sign() == Sign::Plus)
        });
        let weights = Vec::from_iter(weights);
        let all: BigInt = weights.iter().map(|(_, weight)| weight).sum();
        // Round the running sum rather than each part, so that the parts add up.
        let [mut weight_so_far, mut divided] = [BigInt::ZERO; 2];
        for (run, weight) in weights {
            weight_so_far += weight;
            let so_far = &self.total * &weight_so_far / &all;
            *runs.entry(run).or_default() += &so_far - divided;
            divided = so_far;
        }
    }
}
