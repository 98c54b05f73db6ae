//! A customer's budget and language.

use crate::file::{CustomerFile, FileError};
use rusqlite::params;

/// A customer's choices.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Preferences {
    /// The monthly budget with tax, as a decimal number.
    pub budget: Option<String>,
    /// The language of its page and mails, such as `de`.
    pub language: Option<String>,
}

impl CustomerFile {
    /// Returns a customer's choices.
    pub fn preferences(&self, handle: &str) -> Result<Preferences, FileError> {
        let query = "SELECT budget, language FROM preferences WHERE handle = ?1";
        let mut found = self.rows(query, [handle], |row| {
            Ok(Preferences {
                budget: row.get(0)?,
                language: row.get(1)?,
            })
        })?;
        Ok(found.pop().unwrap_or_default())
    }

    /// Replaces a customer's choices.
    pub fn set_preferences(&mut self, handle: &str, chosen: &Preferences) -> Result<(), FileError> {
        let (statement, row) = (
            "INSERT OR REPLACE INTO preferences VALUES (?1, ?2, ?3)",
            params![handle, chosen.budget, chosen.language],
        );
        self.write(|connection| Ok(connection.execute(statement, row).map(drop)?))
    }

    /// Returns the handles that have a budget, each with it.
    pub fn budgets(&self) -> Result<Vec<(String, String)>, FileError> {
        let query = "SELECT handle, budget FROM preferences WHERE budget IS NOT NULL";
        self.rows(query, [], |row| row.try_into())
    }
}
