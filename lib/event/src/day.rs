//! UTC days, by which events are grouped into logs.

use std::fmt;

/// Nanoseconds in a day. Unix time has no leap seconds.
const NANOS: i64 = 86_400_000_000_000;
/// Days from 0000-03-01 to 1970-01-01.
const SINCE_MARCH_0: u32 = 719_468;
/// Days in 400 years, after which the Gregorian calendar repeats.
const ERA: u32 = 146_097;

/// A UTC day, not before 1970-01-01. Its text form is `2026-12-19`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Day(u32);

impl Day {
    /// Returns the day of a time in nanoseconds since the Unix epoch. A negative time gives 1970-01-01.
    pub fn of(time_nano: i64) -> Self {
        // The quotient is at most 106,751, so the conversion fails only for a negative time.
        Self(u32::try_from(time_nano / NANOS).unwrap_or_default())
    }

    /// Returns the day in whose log an event is stored: the event's own day, but at most one day after the
    /// day of its block.
    ///
    /// Without this cap, a collector whose clock is far ahead would create logs for future days. The extra
    /// day is for a clock that is slightly ahead, whose events just after midnight still get their own day.
    pub fn filed(time_nano: i64, block_time_nano: i64) -> Self {
        Self::of(time_nano).min(Self(Self::of(block_time_nano).0 + 1))
    }

    /// Iterates from this day up to and including `last`.
    pub fn through(self, last: Self) -> impl Iterator<Item = Self> {
        (self.0..=last.0).map(Self)
    }

    /// Parses `YYYY-MM-DD`. Returns `None` for any other form, an invalid date, or a date before 1970.
    pub fn parse(text: &str) -> Option<Self> {
        let number = |from: usize, to: usize| text.get(from..to)?.parse::<u32>().ok();
        let (year, month, day) = (number(0, 4)?, number(5, 7)?, number(8, 10)?);
        if year < 1970 || !(1..=12).contains(&month) || !(1..=31).contains(&day) {
            return None;
        }
        // Count years from March, so that the leap day is the last day of a year.
        let (year, month) = match month {
            1 | 2 => (year - 1, month + 9),
            _ => (year, month - 3),
        };
        let of_year = (153 * month + 2) / 5 + day - 1;
        let days = (year / 400) * ERA + (year % 400) * 365 + (year % 400) / 4 - (year % 400) / 100 + of_year;
        // The round trip rejects dates such as February 30, which the arithmetic moves into March.
        Some(Self(days - SINCE_MARCH_0)).filter(|day| day.to_string() == text)
    }

    /// Returns the day as `YYYY-MM-DD` in ASCII.
    pub fn text(self) -> [u8; 10] {
        let days = self.0 + SINCE_MARCH_0;
        let of_era = days % ERA;
        let year = (of_era - of_era / 1460 + of_era / 36_524 - of_era / 146_096) / 365;
        let of_year = of_era - (365 * year + year / 4 - year / 100);
        let month = (5 * of_year + 2) / 153;
        let day = of_year - (153 * month + 2) / 5 + 1;
        let year = year + (days / ERA) * 400 + u32::from(month >= 10);
        let month = if month < 10 { month + 3 } else { month - 9 };
        let digit = |number: u32| b'0' + (number % 10) as u8;
        [
            digit(year / 1000),
            digit(year / 100),
            digit(year / 10),
            digit(year),
            b'-',
            digit(month / 10),
            digit(month),
            b'-',
            digit(day / 10),
            digit(day),
        ]
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(std::str::from_utf8(&self.text()).unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_day_has_a_text_of_its_own_and_is_read_again() {
        for (days, text) in [
            (0, "1970-01-01"),
            (58, "1970-02-28"),
            (59, "1970-03-01"),
            (11_016, "2000-02-29"),
            (11_017, "2000-03-01"),
            (20_806, "2026-12-19"),
            (47_540, "2100-02-28"),
            (47_541, "2100-03-01"),
            (106_751, "2262-04-11"),
        ] {
            assert_eq!(Day(days).to_string(), text);
        }
        let mut before = String::new();
        for day in (0..=106_751).map(Day) {
            let text = day.to_string();
            assert!(text > before, "{text} comes after {before}");
            assert_eq!(Day::parse(&text), Some(day));
            before = text;
        }
    }

    #[test]
    fn a_day_ends_at_midnight() {
        assert_eq!(Day::of(1), Day(0));
        assert_eq!(Day::of(NANOS - 1), Day(0));
        assert_eq!(Day::of(NANOS), Day(1));
        assert_eq!(Day::of(i64::MAX), Day(106_751));
        assert_eq!(Day::of(-NANOS), Day(0));
    }

    #[test]
    fn no_clock_files_an_event_far_ahead() {
        let block = 10 * NANOS + 1;
        for (event, filed) in [(0, 0), (9, 9), (10, 10), (11, 11), (12, 11), (100_000, 11)] {
            assert_eq!(Day::filed(event * NANOS, block), Day(filed), "day {event}");
        }
    }

    #[test]
    fn what_is_no_day_is_none() {
        for text in [
            "",
            "2026",
            "2026-12-9",
            "2026-13-01",
            "2026-00-01",
            "2026-02-29",
            "2026-04-31",
            "2026-12-190",
            "1969-12-31",
            "2026/12/19",
            "+026-12-19",
            "2026-12-1é",
        ] {
            assert_eq!(Day::parse(text), None, "{text}");
        }
    }
}
