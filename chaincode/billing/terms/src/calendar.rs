//! Days and months in a tariff's time zone. All times are nanoseconds since the Unix epoch.

use e2l_event::Day;
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use std::ops::Range;

/// A time zone, given by its POSIX rule. The rule needs no time zone database, so every machine and every
/// release computes the same days and months.
#[derive(Debug, Clone)]
pub struct Calendar(TimeZone);

impl Default for Calendar {
    fn default() -> Self {
        Self(TimeZone::UTC)
    }
}

impl Calendar {
    /// Parses a POSIX rule such as `CET-1CEST,M3.5.0,M10.5.0/3`. `None` means UTC.
    ///
    /// # Errors
    /// The rule is malformed.
    pub fn of(rule: Option<&str>) -> Result<Self, String> {
        let zone = rule.map_or(Some(TimeZone::UTC), |rule| TimeZone::posix(rule).ok());
        zone.map(Self)
            .ok_or_else(|| "`time_zone_rule` is not a POSIX time zone rule".to_owned())
    }

    /// Returns the time zone.
    pub fn zone(&self) -> &TimeZone {
        &self.0
    }

    /// Returns the start of a day such as `2026-12-01`, or `None` if the text is not a valid date.
    pub fn day(&self, text: &str) -> Option<i64> {
        Day::parse(text)?;
        let number = |at: Range<usize>| text.get(at)?.parse::<i16>().ok();
        let (month, day) = (number(5..7)?.try_into().ok()?, number(8..10)?.try_into().ok()?);
        self.start(Date::new(number(0..4)?, month, day).ok()?)
    }

    /// Returns the calendar month that contains a time, clamped to the range of `i64`.
    pub fn month(&self, nano: i64) -> Range<i64> {
        let date = self.local(nano).date();
        self.start(date.first_of_month()).unwrap_or(i64::MIN)..self.end(date.last_of_month())
    }

    /// Returns the end of the day that contains a moment.
    pub fn end_of_day(&self, nano: i64) -> i64 {
        self.end(self.local(nano).date())
    }

    fn end(&self, date: Date) -> i64 {
        let next = date.tomorrow().ok();
        next.and_then(|next| self.start(next)).unwrap_or(i64::MAX)
    }

    /// Formats a time in this time zone: `2026-12-01 00:00:00`.
    pub fn show(&self, nano: i64) -> String {
        let at = self.local(nano);
        let (date, time) = (
            (at.year(), at.month(), at.day()),
            (at.hour(), at.minute(), at.second()),
        );
        format!(
            "{:04}-{:02}-{:02} {:02}:{:02}:{:02}",
            date.0, date.1, date.2, time.0, time.1, time.2
        )
    }

    fn local(&self, nano: i64) -> jiff::civil::DateTime {
        // Every `i64` is a valid timestamp.
        self.0
            .to_datetime(Timestamp::from_nanosecond(nano.into()).unwrap_or_default())
    }

    fn start(&self, date: Date) -> Option<i64> {
        self.0
            .to_timestamp(date.at(0, 0, 0, 0))
            .ok()?
            .as_nanosecond()
            .try_into()
            .ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_month_has_the_hours_of_its_time_zone() {
        let berlin = Calendar::of(Some("CET-1CEST,M3.5.0,M10.5.0/3")).unwrap();
        let october = berlin.month(berlin.day("2026-10-31").unwrap());
        assert_eq!((october.end - october.start) / 3_600_000_000_000, 745);
        assert_eq!(
            Calendar::of(None).unwrap().show(october.start),
            "2026-09-30 22:00:00"
        );
        assert_eq!(berlin.month(october.end).start, october.end);
    }
}
