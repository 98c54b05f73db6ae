//! How times and names are written in JSON.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt::Display;

/// A time in nanoseconds since the Unix epoch. In JSON it is JavaScript's time: milliseconds, as a float.
/// Reading drops fractions of a millisecond, and saturates on overflow.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Time(pub i64);

/// A sum of durations in nanoseconds, which can exceed an `i64`. In JSON it is milliseconds, as a float.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span(pub i128);

impl Serialize for Time {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Span(self.0.into()).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let milliseconds = f64::deserialize(deserializer)?;
        Ok(Self((milliseconds as i64).saturating_mul(1_000_000)))
    }
}

impl Serialize for Span {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // A float has too few digits for a time's nanoseconds, but whole milliseconds must stay whole.
        serializer.serialize_f64((self.0 / 1_000_000) as f64 + (self.0 % 1_000_000) as f64 / 1e6)
    }
}

/// Writes a value as its text.
pub fn text<S: Serializer>(value: &impl Display, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(value)
}

/// Writes a value as its text, or as null.
pub fn optional_text<S: Serializer>(value: &Option<impl Display>, serializer: S) -> Result<S::Ok, S::Error> {
    value.as_ref().map(ToString::to_string).serialize(serializer)
}

#[cfg(test)]
mod tests {
    use super::Time;

    #[test]
    fn whole_milliseconds_are_read_as_they_were_written() {
        for time in (0..1000).map(|step| Time((1_799_421_494_000 + step) * 1_000_000)) {
            assert_eq!(
                serde_json::from_str::<Time>(&serde_json::to_string(&time).unwrap()).unwrap(),
                time
            );
        }
    }
}
