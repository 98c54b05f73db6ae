//! Limits of a network as they are given on the command line: `NAME=VALUE`.

use crate::error::{CliError, CliResult};
use e2l_ledger::Limits;

/// Reads `NAME=VALUE`. Underscores in the value are ignored. A limit in bytes may have a unit, as in `2GiB`.
pub(crate) fn parse_setting(text: &str) -> Result<(String, u64), String> {
    let (name, value) = text.split_once('=').ok_or("write NAME=VALUE")?;
    let value = value.replace('_', "");
    let number = value.parse().or_else(|_| match name.contains("bytes") {
        true => parse_size(&value),
        false => Err(format!("`{value}` is not a whole number")),
    })?;
    Ok((name.to_owned(), number))
}

/// Reads a size with a unit, such as `500MiB`, and returns bytes.
pub(crate) fn parse_size(text: &str) -> Result<u64, String> {
    let with_unit = |(unit, bytes): (&str, u64)| {
        text.trim()
            .strip_suffix(unit)?
            .parse::<u64>()
            .ok()?
            .checked_mul(bytes)
    };
    let size = [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)]
        .into_iter()
        .find_map(with_unit);
    size.ok_or_else(|| format!("`{text}` is not a size: write one such as 500MiB or 2GiB"))
}

/// Returns `limits` with the named limits changed.
///
/// # Errors
/// A name is not a limit, or a value is outside its range.
pub(crate) fn with_settings(limits: &Limits, set: &[(String, u64)]) -> CliResult<Limits> {
    let wrong = |why: String| CliError::usage(why, "`e2l proposal create limits --help`");
    let mut fields = serde_json::to_value(limits).map_err(|error| wrong(error.to_string()))?;
    for (name, value) in set {
        match fields.get_mut(name) {
            Some(field) => *field = (*value).into(),
            None => {
                let known = fields
                    .as_object()
                    .into_iter()
                    .flatten()
                    .map(|(name, _)| name.as_str());
                let known = known.collect::<Vec<_>>().join(", ");
                return Err(CliError::usage(
                    format!("`{name}` is not a limit"),
                    format!("name one of: {known}"),
                ));
            }
        }
    }
    let limits: Limits = serde_json::from_value(fields).map_err(|error| wrong(error.to_string()))?;
    limits
        .check()
        .map_err(|error| CliError::usage(error, "choose a value in that range"))?;
    Ok(limits)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_limits_in_bytes_take_units_and_ranges_are_checked() {
        let with = |text| with_settings(&Limits::default(), &[parse_setting(text).unwrap()]);
        assert_eq!(with("actor_daily_bytes=2GiB").unwrap().actor_daily_bytes, 2 << 30);
        assert!(with("actor_daily_bytes=1MiB").is_err());
        assert!(parse_setting("clock_drift_ms=2KiB").is_err());
    }
}
