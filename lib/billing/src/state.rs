//! The state of a statement, in the words that the terminal and the console share.

use crate::record::Record;
use billing_terms::Deed;
use std::collections::BTreeSet;
use std::fmt;

/// The state of an issued statement. Lines are numbered from 1.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum State {
    /// The customer has neither accepted nor disputed the statement.
    Issued,
    /// The customer disputes these lines, and the issuer has not answered all of them.
    Disputed(BTreeSet<u32>),
    /// The issuer has answered all these disputed lines.
    Answered(BTreeSet<u32>),
    /// The customer has accepted the statement.
    Accepted,
    /// The issuer has cancelled the statement.
    Cancelled,
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (word, lines) = match self {
            Self::Issued => return f.write_str("issued"),
            Self::Accepted => return f.write_str("accepted"),
            Self::Cancelled => return f.write_str("cancelled"),
            Self::Disputed(lines) => ("disputed", lines),
            Self::Answered(lines) => ("answered", lines),
        };
        let noun = if lines.len() == 1 { "line" } else { "lines" };
        write!(
            f,
            "{word}: {noun} {}",
            Vec::from_iter(lines.iter().map(u32::to_string)).join(", ")
        )
    }
}

impl Record {
    /// Returns the state of a statement; `None` if it was not issued.
    pub fn state_of(&self, number: u32) -> Option<State> {
        let state = self.state(number)?;
        let lines = state.disputed.clone();
        Some(match (state.is_cancelled, state.is_accepted) {
            (true, _) => State::Cancelled,
            (_, true) => State::Accepted,
            _ if lines.is_empty() => State::Issued,
            _ if lines.iter().all(|line| self.is_answered(number, *line)) => State::Answered(lines),
            _ => State::Disputed(lines),
        })
    }

    /// Returns whether the issuer has answered the last dispute of line `wanted` of statement `number`.
    pub fn is_answered(&self, number: u32, wanted: u32) -> bool {
        let last = self.said.iter().rev().find_map(|said| match said.deed {
            Deed::Dispute { statement, line, .. } if (statement, line) == (number, wanted) => Some(false),
            Deed::Answer { statement, line, .. } if (statement, line) == (number, wanted) => Some(true),
            _ => None,
        });
        last == Some(true)
    }
}
