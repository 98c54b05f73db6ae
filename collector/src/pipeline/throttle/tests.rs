use super::*;
use crate::events::own_event;

fn event(id: &str, action: &str) -> Event {
    Event {
        kind: EventKind::Container,
        observation: Observation::Observed,
        ..own_event(id, action, crate::events::labels::Labels::new(), 7)
    }
}

fn under(pressure: Pressure) -> Throttle {
    Throttle {
        pressure,
        ..Throttle::default()
    }
}

#[test]
fn a_flood_is_counted_and_a_quiet_neighbour_is_recorded() {
    let (mut throttle, start) = (under(Pressure::High), Instant::now());
    let mut recorded = Vec::new();
    for tick in 0..36_000 {
        let now = start + Duration::from_millis(100 * tick);
        let mut noisy = event("noisy", if tick == 35_999 { "die" } else { "exec_die" });
        if throttle.judge(&mut noisy, now) != Verdict::Skipped {
            recorded.push(noisy);
        }
        if tick % 10 == 0 {
            assert_eq!(
                throttle.judge(&mut event("quiet", "exec_die"), now),
                Verdict::Whole
            );
        }
    }
    let counts = recorded
        .iter()
        .filter_map(|event| event.attributes.get(THROTTLED));
    let counts = Vec::from_iter(counts.map(|count| count.parse::<usize>().unwrap()));
    assert_eq!(counts[0], 0, "the mark comes before the first skipped event");
    assert_eq!(counts.len(), 13, "one every five minutes, and the end");
    assert_eq!(recorded.len() + counts.iter().sum::<usize>(), 36_000);
    assert!(recorded.len() < 100, "{}", recorded.len());
}

#[test]
fn the_count_is_recorded_when_the_pressure_has_ended() {
    let (mut throttle, now) = (under(Pressure::Critical), Instant::now());
    let verdicts = ["oom", "oom", "pause", "kill"].map(|action| throttle.judge(&mut event("a", action), now));
    assert_eq!(verdicts[..], [Verdict::Throttled, Verdict::Skipped].repeat(2));
    throttle.pressure = Pressure::Normal;
    for count in [Some("1"), None] {
        let mut next = event("a", "oom");
        assert_eq!(throttle.judge(&mut next, now), Verdict::Whole);
        assert_eq!(next.attributes.get(THROTTLED).map(String::as_str), count);
    }
    assert!(throttle.allowances.is_empty());
}
