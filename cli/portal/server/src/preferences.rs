//! A customer's budget and language, which both its page and the API set.

use crate::problem::{Code, Problem, Result};
use crate::state::Shared;
use crate::texts::Language;
use e2l_billing::{Exact, parse_exact};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A customer's budget and language.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Preferences {
    /// The monthly budget with tax. The customer is told when the month reaches 80% and 100% of it.
    #[schema(pattern = r"^[0-9]{1,12}(\.[0-9]{1,9})?$")]
    budget: Option<String>,
    pub language: Option<Language>,
}

/// Checks an amount of money that somebody has typed.
pub fn check_amount(field: &str, text: &str) -> Result<()> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    match parse_exact(text).filter(|_| whole.len() <= 12 && fraction.len() <= 9 && !text.starts_with('-')) {
        None => Err(Problem::malformed(format!(
            "`{field}` must be a decimal number, such as \"5.00\""
        ))),
        Some(amount) if amount == Exact::default() => Err(Problem::new(
            Code::Refused,
            format!("`{field}` is 0"),
            "write more",
        )),
        Some(_) => Ok(()),
    }
}

impl Shared {
    pub(crate) fn preferences(&self, handle: &str) -> Result<Preferences> {
        let chosen = self.file.lock().preferences(handle)?;
        Ok(Preferences {
            budget: chosen.budget,
            language: chosen.language.as_deref().and_then(Language::of),
        })
    }

    pub(crate) fn set_preferences(
        &self,
        handle: &str,
        Preferences { budget, language }: Preferences,
    ) -> Result<Preferences> {
        budget
            .iter()
            .try_for_each(|budget| check_amount("budget", budget))?;
        self.refuse_erased(handle)?;
        let language = language.map(|language| language.code().to_owned());
        self.file
            .lock()
            .set_preferences(handle, &e2l_customers::Preferences { budget, language })?;
        self.preferences(handle)
    }

    pub(crate) fn refuse_erased(&self, handle: &str) -> Result<()> {
        match self.file.lock().is_erased(handle)? {
            true => Err(Problem::new(
                Code::Refused,
                "this customer was erased",
                "add a new one",
            )),
            false => Ok(()),
        }
    }
}
