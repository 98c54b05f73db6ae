//! A container's set of CPUs, such as `0-2,4`.
//!
//! The container's owner chooses this text, so it is normalised. Otherwise a padded text could leave no room
//! for labels in an event, and a CPU that is listed twice would be billed twice.

/// Longest text that is recorded, in bytes.
const MAX_BYTES: usize = 2048;
/// Longest accepted input, in bytes. A longer text may have been truncated while it was read, and so lack
/// CPUs.
const MAX_GIVEN: usize = 64 << 10;

/// Normalises a CPU set for recording: merges overlapping ranges and removes padding. An ordinary set is
/// unchanged. Returns `None` if the text is malformed or too long.
pub fn recorded(text: String) -> Option<String> {
    if text.len() > MAX_GIVEN {
        return None;
    }
    let ranges: Vec<(u32, u32)> = text.split(',').map(range).collect::<Option<_>>()?;
    let (count, merged) = (ranges.len(), merge(ranges));
    let short = Vec::from_iter(merged.iter().map(|(first, last)| format!("{first}-{last}"))).join(",");
    let text = if merged.len() < count || short.len() < text.len() {
        short
    } else {
        text
    };
    (text.len() <= MAX_BYTES).then_some(text)
}

fn range(part: &str) -> Option<(u32, u32)> {
    let (first, last) = part.split_once('-').unwrap_or((part, part));
    Some((first.trim().parse().ok()?, last.trim().parse().ok()?))
}

/// Sorts ranges, and joins those that overlap.
fn merge(mut ranges: Vec<(u32, u32)>) -> Vec<(u32, u32)> {
    ranges.sort_unstable();
    let mut merged: Vec<(u32, u32)> = Vec::new();
    for (first, last) in ranges {
        match merged.last_mut() {
            Some((_, end)) if first <= *end => *end = last.max(*end),
            _ => merged.push((first, last)),
        }
    }
    merged
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repetition_and_padding_are_removed_and_ordinary_sets_stay() {
        for (text, expected) in [
            ("4,0-2,3", Some("4,0-2,3")),
            ("0-3,6-7,1,2-4", Some("0-4,6-7")),
            (&"0".repeat(2000), Some("0-0")),
            (&"x".repeat(9000), None),
            ("", None),
        ] {
            assert_eq!(recorded(text.to_owned()).as_deref(), expected);
        }
    }
}
