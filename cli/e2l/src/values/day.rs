//! A day, as people type it and spreadsheets save it.

use jiff::civil::Date;

/// Parses a day, and returns it like `2026-12-01`.
///
/// # Errors
/// The text is no day, or can be read as two.
pub fn parse_day(text: &str) -> Result<String, String> {
    let no_day = || format!("`{text}` is not a day: write it like 2026-12-01");
    let midnight = ["T00:00:00", " 00:00:00", " 00:00", " 0:00"];
    let date = midnight
        .iter()
        .find_map(|time| text.strip_suffix(time))
        .unwrap_or(text);
    let day = |year: &str, month: &str, day: &str| {
        let year = year.parse().ok().filter(|year| (1970..=2260).contains(year));
        Date::new(year?, month.parse().ok()?, day.parse().ok()?).ok()
    };
    let found = match Vec::from_iter(date.split(['-', '/', '.']))[..] {
        [year, month, last] if year.len() == 4 => day(year, month, last),
        [first, month, year] if date.contains('.') => day(year, month, first),
        [one, other, year] => match (day(year, one, other), day(year, other, one)) {
            (Some(one), Some(other)) if one != other => {
                return Err(format!(
                    "`{text}` can be {one} or {other}: write the one that you mean"
                ));
            }
            (one, other) => one.or(other),
        },
        _ => None,
    };
    found.map(|day| day.to_string()).ok_or_else(no_day)
}

#[cfg(test)]
mod tests {
    use super::parse_day;

    #[test]
    fn a_day_is_read_only_if_it_has_one_meaning() {
        for text in [
            "2026-12-13",
            "2026/12/13",
            "13.12.2026",
            "13/12/2026",
            "12/13/2026",
            "2026-12-13 00:00:00",
        ] {
            assert_eq!(parse_day(text).unwrap(), "2026-12-13", "{text}");
        }
        assert_eq!(parse_day("1.2.2027").unwrap(), "2027-02-01");
        assert!(
            parse_day("12/1/2026")
                .unwrap_err()
                .contains("2026-12-01 or 2026-01-12")
        );
        for text in ["", "46357", "1.12.26", "2026-02-30", "2026-12-01 10:00"] {
            assert!(parse_day(text).unwrap_err().contains("is not a day"), "{text}");
        }
    }
}
