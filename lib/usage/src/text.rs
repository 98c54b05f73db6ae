//! Formats numbers, and bounds the length of texts that a collector controls. Such texts are copied or
//! compared for each container, run or day.

use e2l_ledger::Domain;
use e2l_ledger::event::report::Gap;
use e2l_ledger::event::{Event, EventError};
use std::borrow::Cow;

/// Maximum length of a text that is kept unchanged, in bytes. Honest gap reasons and host names are shorter.
const MAX_TEXT_BYTES: usize = 512;

/// Replaces a text longer than [`MAX_TEXT_BYTES`] by its beginning and its digest.
///
/// Different texts stay different: the digest tells long texts apart, and a shortened text is still longer
/// than any text that is kept unchanged.
pub fn shortened(text: &str) -> Cow<'_, str> {
    if text.len() <= MAX_TEXT_BYTES {
        return Cow::Borrowed(text);
    }
    let digest = Domain::Value.hash(text.as_bytes());
    Cow::Owned(format!("{} ({digest})", beginning(text)))
}

/// Truncates a text longer than [`MAX_TEXT_BYTES`], and appends an ellipsis. The cost does not depend on the
/// text's length.
pub fn beginning(text: &str) -> Cow<'_, str> {
    if text.len() <= MAX_TEXT_BYTES {
        return Cow::Borrowed(text);
    }
    let beginning = (0..=MAX_TEXT_BYTES).rev().find_map(|end| text.get(..end));
    Cow::Owned(format!("{}…", beginning.unwrap_or_default()))
}

/// Reduces an encoded gap event to what is needed to report it: its subject, time and reason. This bounds a
/// reader's memory, because a collector can pad its gaps.
///
/// # Errors
/// The bytes are not an event.
pub fn brief_gap(encoded: &[u8]) -> Result<Vec<u8>, EventError> {
    let gap = Event::decode(encoded)?;
    let report = Gap::from_attributes(&gap.attributes);
    let report = Gap {
        reason: report.reason.map(|reason| beginning(&reason).into_owned()),
        action: None,
        ..report
    };
    let brief = Event {
        attributes: report.attributes(),
        // A gap that the contract has rejected can have any text in these fields.
        action: Gap::ACTION.to_owned(),
        actor_id: beginning(&gap.actor_id).into_owned(),
        scope: String::new(),
        facts: None,
        ..gap
    };
    Ok(brief.encode())
}

/// Formats `amount` divided by 10 to the power of `decimals` as an exact decimal number, without trailing
/// zeros. `decimals` must be at most 38.
pub fn decimal(amount: u128, decimals: u32) -> String {
    let mut digits = amount.to_string();
    let zeros = digits.len() - digits.trim_end_matches('0').len();
    let dropped = zeros.min(decimals as usize);
    let fraction = decimals as usize - dropped;
    if amount > 0 {
        digits.truncate(digits.len() - dropped);
        match digits.len().checked_sub(fraction) {
            _ if fraction == 0 => {}
            Some(whole @ 1..) => digits.insert(whole, '.'),
            _ => digits = format!("0.{digits:0>fraction$}"),
        }
    }
    digits
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decimal_has_no_needless_zeros() {
        let texts = [0, 5, 50, 500, 1000, 1050, 50_000].map(|amount| decimal(amount, 3));
        assert_eq!(texts, ["0", "0.005", "0.05", "0.5", "1", "1.05", "50"]);
    }

    #[test]
    fn short_texts_stay_and_long_texts_stay_different() {
        let short = "x".repeat(MAX_TEXT_BYTES);
        assert_eq!(shortened(&short), short);
        for beginning in [short, format!("x{}", "🦀".repeat(MAX_TEXT_BYTES))] {
            let [one, other] = ["a", "b"].map(|end| shortened(&format!("{beginning}{end}")).into_owned());
            assert_ne!(one, other);
            assert!((MAX_TEXT_BYTES + 1..MAX_TEXT_BYTES + 80).contains(&one.len()));
            assert_ne!(shortened(&one), one, "nobody can record the shortened form");
        }
    }

    #[test]
    fn nothing_is_lost_in_a_decimal() {
        let day = 86_400_000_000_000;
        assert_eq!(decimal(day, 9), "86400");
        assert_eq!(decimal(day + 1, 9), "86400.000000001");
        assert_eq!(decimal(5, 9), "0.000000005");
        assert_eq!(decimal(3 * 10_u128.pow(17), 18), "0.3");
    }
}
