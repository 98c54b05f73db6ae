//! Formats numbers, and bounds the length of texts that a collector controls. Such texts are copied or
//! compared for each container, run or day.

use e2l_ledger::Domain;
use e2l_ledger::event::report::Gap;
use e2l_ledger::event::{Event, EventError};
use std::borrow::Cow;

/// Maximum length of a text that is kept unchanged, in bytes. Honest gap reasons and host names are shorter.
const LONGEST: usize = 512;

/// Replaces a text longer than [`LONGEST`] by its beginning and its digest.
///
/// Different texts stay different: the digest tells long texts apart, and their shortened form is longer than
/// any short text.
pub fn shortened(text: &str) -> Cow<'_, str> {
    if text.len() <= LONGEST {
        return Cow::Borrowed(text);
    }
    let digest = Domain::Value.hash(text.as_bytes());
    Cow::Owned(format!("{} ({digest})", beginning(text)))
}

/// Truncates a text longer than [`LONGEST`], and appends an ellipsis. The cost does not depend on the text's
/// length.
pub fn beginning(text: &str) -> Cow<'_, str> {
    if text.len() <= LONGEST {
        return Cow::Borrowed(text);
    }
    let beginning = (0..=LONGEST).rev().find_map(|end| text.get(..end));
    Cow::Owned(format!("{}…", beginning.unwrap_or_default()))
}

/// Reduces an encoded gap event to what is needed to report it: its subject, time and reason. This bounds a
/// reader's memory, because a collector can pad its gaps.
///
/// # Errors
/// The bytes are not an event.
pub fn brief_gap(encoded: &[u8]) -> Result<Vec<u8>, EventError> {
    let gap = Event::decode(encoded)?;
    let said = Gap::from_attributes(&gap.attributes);
    let said = Gap {
        reason: said.reason.map(|reason| beginning(&reason).into_owned()),
        action: None,
        ..said
    };
    let brief = Event {
        attributes: said.attributes(),
        // A gap that the contract has rejected can have any text in these fields.
        action: Gap::ACTION.to_owned(),
        actor_id: beginning(&gap.actor_id).into_owned(),
        scope: String::new(),
        facts: None,
        ..gap
    };
    Ok(brief.encode())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_texts_stay_and_long_texts_stay_different() {
        let short = "x".repeat(LONGEST);
        assert_eq!(shortened(&short), short);
        for beginning in [short, format!("x{}", "🦀".repeat(LONGEST))] {
            let [one, other] = ["a", "b"].map(|end| shortened(&format!("{beginning}{end}")).into_owned());
            assert_ne!(one, other);
            assert!((LONGEST + 1..LONGEST + 80).contains(&one.len()));
            assert_ne!(shortened(&one), one, "nobody can record the shortened form");
        }
    }
}
