//! Parses and formats times and durations. All output is in UTC; input may be in another time zone.

use e2l_usage::DAY;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use std::time::Duration;

/// Parses a time into nanoseconds since the Unix epoch. Accepts RFC 3339, a date, any time that `e2l` prints,
/// seconds since the epoch, `now`, `today`, `yesterday`, or an age before `now_nano` such as `10m`, `2h` or
/// `1h30m`. The default time zone is UTC.
///
/// # Errors
/// A message that lists the accepted forms.
pub fn parse_moment(text: &str, now_nano: i64) -> Result<i64, String> {
    parse_moment_in(text, now_nano, &TimeZone::UTC)
}

/// Like [`parse_moment`], but a text without a time zone is read in `zone`.
///
/// # Errors
/// A message that lists the accepted forms.
pub fn parse_moment_in(text: &str, now_nano: i64, zone: &TimeZone) -> Result<i64, String> {
    if text == "now" {
        return Ok(now_nano);
    }
    if let Some(days) = (0..)
        .zip(["today", "yesterday"])
        .find_map(|(days, word)| (word == text).then_some(days))
    {
        let midnight = to_local(now_nano, zone).map(|local| (local.div_euclid(DAY) - days) * DAY);
        return midnight
            .and_then(|midnight| from_local(midnight, zone))
            .ok_or_else(|| "the clock is wrong".to_owned());
    }
    if let Some((moment, names_zone)) = written(text, now_nano, zone) {
        let moment = nanos(moment).and_then(|nano| match names_zone {
            true => Some(nano),
            false => from_local(nano, zone),
        });
        return moment.ok_or_else(|| format!("`{text}` is outside the years 1678 to 2261"));
    }
    if let Some(nano) = epoch_seconds(text) {
        return Ok(nano);
    }
    let age = parse_duration(text).map_err(|_| {
        format!(
            "`{text}` is not a moment: write now, today, yesterday, 2026-05-09, 2026-05-09 22:00, 2026-05-09T22:00:00Z, \
             a Unix time such as 1778364000, or an age such as 10m, 2h, 1h30m, 3d"
        )
    })?;
    i64::try_from(age.as_nanos())
        .ok()
        .and_then(|age| now_nano.checked_sub(age))
        .ok_or_else(|| format!("`{text}` is too long ago"))
}

/// Converts a wall-clock time in `zone`, encoded as if it were UTC, to a Unix time in nanoseconds. A time
/// that daylight saving skips is moved forward by the gap. A time that occurs twice means its first
/// occurrence.
pub fn from_local(shown_nano: i64, zone: &TimeZone) -> Option<i64> {
    let shown = Timestamp::from_nanosecond(i128::from(shown_nano)).ok()?;
    let local = TimeZone::UTC.to_datetime(shown);
    let moment = zone.to_ambiguous_timestamp(local).compatible().ok()?;
    i64::try_from(moment.as_nanosecond()).ok()
}

/// Converts a Unix time in nanoseconds to the wall-clock time in `zone`, encoded as if it were UTC.
pub fn to_local(nano: i64, zone: &TimeZone) -> Option<i64> {
    let moment = Timestamp::from_nanosecond(i128::from(nano)).ok()?;
    let shown = zone.to_datetime(moment);
    let shown = TimeZone::UTC.to_timestamp(shown).ok()?;
    i64::try_from(shown.as_nanosecond()).ok()
}

/// Parses a date, a time or both. Also returns whether the text names a time zone. If the year or the date is
/// missing, as in the output of [`short_stamp`] and [`clock`], the latest matching time is chosen. That time
/// may be up to an hour in the future, to allow for clock skew.
fn written(text: &str, now_nano: i64, local: &TimeZone) -> Option<(Timestamp, bool)> {
    let utc = text.strip_suffix(" UTC");
    let text = utc.unwrap_or(text);
    let (date, time) = match text.split_once(['T', 't', ' ']) {
        Some(both) => both,
        None if text.is_empty() => return None,
        None if text.contains(':') => ("", text),
        None => (text, "00:00"),
    };
    let zone = time.find(['Z', 'z', '+', '-']);
    let names_zone = utc.is_some() || zone.is_some();
    let (time, zone) = zone.map_or((time, "Z"), |at| time.split_at(at));
    let seconds = if time.matches(':').count() == 1 { ":00" } else { "" };
    let on = |date: &str| format!("{date}T{time}{seconds}{zone}").parse::<Timestamp>().ok();
    let date_of = |moment| TimeZone::UTC.to_datetime(moment).date();
    let now_nano = if names_zone {
        now_nano
    } else {
        to_local(now_nano, local)?
    };
    let latest = Timestamp::from_nanosecond(i128::from(now_nano)).ok()? + Duration::from_secs(3600);
    let mut dates: Box<dyn Iterator<Item = String>> = match date.len() {
        0 => Box::new((0..=1).map(|days| date_of(latest - Duration::from_secs(days * 86_400)).to_string())),
        // The 29th of February may be eight years back.
        5 => Box::new((0..=8).map(|years| format!("{:04}-{date}", date_of(latest).year() - years))),
        _ => return on(date).map(|moment| (moment, names_zone)),
    };
    let found = dates.find_map(|date| on(&date).filter(|moment| *moment <= latest));
    found.map(|moment| (moment, names_zone))
}

fn nanos(moment: Timestamp) -> Option<i64> {
    i64::try_from(moment.as_nanosecond()).ok()
}

/// Parses seconds since the Unix epoch with at most nine decimals, as `docker events --since` takes them.
/// Apart from 0, they have at least nine digits: a shorter number is more likely a year, a month or a day.
fn epoch_seconds(text: &str) -> Option<i64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    if whole.len() < 9 && text != "0" || fraction.len() > 9 || !digits(whole) || !digits(fraction) {
        return None;
    }
    let nano: i64 = format!("{fraction:0<9}").parse().ok()?;
    whole
        .parse::<i64>()
        .ok()?
        .checked_mul(1_000_000_000)?
        .checked_add(nano)
}

/// Parses a duration such as `500ms`, `30s`, `10m`, `1h30m` or `3d`.
///
/// # Errors
/// A message that lists the accepted forms.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let fail = || format!("`{text}` is not a duration: write 500ms, 30s, 10m, 1h30m or 3d");
    let mut rest = text;
    let mut total = Duration::ZERO;
    while !rest.is_empty() {
        let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
        let (number, tail) = rest.split_at(digits);
        let letters = tail.bytes().take_while(u8::is_ascii_alphabetic).count();
        let (unit, tail) = tail.split_at(letters);
        let number: u64 = number.parse().map_err(|_| fail())?;
        let part = match unit {
            "ms" => Some(Duration::from_millis(number)),
            "s" => Some(Duration::from_secs(number)),
            "m" => number.checked_mul(60).map(Duration::from_secs),
            "h" => number.checked_mul(3600).map(Duration::from_secs),
            "d" => number.checked_mul(86_400).map(Duration::from_secs),
            _ => None,
        };
        total = part.and_then(|part| total.checked_add(part)).ok_or_else(fail)?;
        rest = tail;
    }
    if text.is_empty() { Err(fail()) } else { Ok(total) }
}

/// Formats a duration with its two largest units: `176 ms`, `45 s`, `1 min 30 s`, `2 h 5 min`, `25 days`.
pub fn span(duration: Duration) -> String {
    let seconds = duration.as_secs();
    let (days, hours, minutes) = (seconds / 86_400, seconds / 3600 % 24, seconds / 60 % 60);
    let two = |large: u64, unit: &str, small: u64, below: &str| match small {
        0 => format!("{large} {unit}"),
        _ => format!("{large} {unit} {small} {below}"),
    };
    match seconds {
        0 => format!("{} ms", duration.as_millis()),
        1..=59 => format!("{seconds} s"),
        60..=3599 => two(minutes, "min", seconds % 60, "s"),
        3600..=86_399 => two(hours, "h", minutes, "min"),
        _ => two(days, if days == 1 { "day" } else { "days" }, hours, "h"),
    }
}

/// Formats a Unix time in nanoseconds as `2026-05-09 22:23:21.123`, in UTC.
pub fn stamp(nano: i64) -> String {
    show(nano, "%F %T%.3f")
}

/// Formats a Unix time in nanoseconds as `2026-05-09 22:23:21`, in UTC.
pub fn whole_stamp(nano: i64) -> String {
    show(nano, "%F %T")
}

/// Formats a Unix time in nanoseconds as `05-09 22:23:21`, in UTC, for narrow terminals.
pub fn short_stamp(nano: i64) -> String {
    show(nano, "%m-%d %T")
}

/// Formats a Unix time in nanoseconds as `22:23:21`, in UTC.
pub fn clock(nano: i64) -> String {
    show(nano, "%T")
}

fn show(nano: i64, format: &str) -> String {
    Timestamp::from_nanosecond(i128::from(nano)).map_or_else(
        |_| format!("{nano} ns"),
        |moment| moment.strftime(format).to_string(),
    )
}
