//! The languages of the page and the mails. Each has one file in `cli/portal/texts`.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::LazyLock;
use utoipa::ToSchema;

pub const ENGLISH: &[u8] = include_bytes!("../../texts/en.json");
pub const GERMAN: &[u8] = include_bytes!("../../texts/de.json");

static TEXTS: LazyLock<[BTreeMap<String, String>; 2]> =
    LazyLock::new(|| [ENGLISH, GERMAN].map(|json| serde_json::from_slice(json).unwrap_or_default()));

/// The language of a customer's page and mails.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Language {
    #[default]
    En,
    De,
}

impl Language {
    pub fn code(self) -> &'static str {
        match self {
            Self::En => "en",
            Self::De => "de",
        }
    }

    pub fn of(code: &str) -> Option<Self> {
        [Self::En, Self::De].into_iter().find(|one| one.code() == code)
    }

    /// Returns a text with each `{name}` replaced by its value. Braces in a value stay as they are.
    pub fn text(self, key: &str, values: &[(&str, &str)]) -> String {
        let mut parts = TEXTS[self as usize]
            .get(key)
            .map_or(key, String::as_str)
            .split('{');
        let mut text = parts.next().unwrap_or_default().to_owned();
        for (name, rest) in parts.filter_map(|part| part.split_once('}')) {
            text.extend(
                values
                    .iter()
                    .find(|(known, _)| *known == name)
                    .map(|(_, value)| *value),
            );
            text += rest;
        }
        text
    }

    /// Writes a decimal number with its currency.
    pub fn money(self, amount: &str, currency: &str) -> String {
        format!(
            "{} {currency}",
            amount.replace('.', &self.text("mail.decimal_separator", &[]))
        )
    }

    /// Writes a day such as `2026-12-01`.
    pub fn day(self, day: &str) -> String {
        self.text(
            "mail.day",
            &Vec::from_iter(["year", "month", "day"].into_iter().zip(day.split('-'))),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn languages_have_the_same_texts_and_placeholders() {
        let [english, german] = TEXTS.each_ref().map(|texts| {
            let names =
                |text: &'static String| BTreeSet::from_iter(text.split(['{', '}']).skip(1).step_by(2));
            Vec::from_iter(texts.iter().map(|(key, text)| (key, names(text))))
        });
        assert!(english.len() > 50);
        assert_eq!(english, german);
    }

    #[test]
    fn a_value_stays_text() {
        let values = [("provider", "{number}"), ("number", "3")];
        assert_eq!(
            Language::En.text("mail.bill.subject", &values),
            "Your bill 3 from {number}"
        );
        assert_eq!(
            [Language::De.money("12.50", "EUR"), Language::De.day("2026-12-01")],
            ["12,50 EUR", "01.12.2026"]
        );
    }
}
