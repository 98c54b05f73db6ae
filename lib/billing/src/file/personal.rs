//! What a bill says of a person, and the ledger does not (docs/spec/accounts.md, "Personal details").

use billing_terms::{Party, is_text};
use e2l_ledger::Domain;
use serde::{Deserialize, Serialize};

/// Maximum number of lines of a street address.
const MAX_LINES: usize = 8;

/// A customer's name and addresses. An empty text is unknown.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Details {
    /// The legal name.
    pub name: String,
    /// The lines of the street address.
    pub address: Vec<String>,
    /// The postal code.
    pub postcode: String,
    /// The town or city.
    pub city: String,
    /// The country.
    pub country: String,
    /// The VAT number or other tax number.
    pub tax_number: String,
    /// The mail address.
    pub email: String,
}

impl Details {
    /// Validates all fields.
    ///
    /// # Errors
    /// Returns a message that names the first invalid field.
    pub fn check(&self) -> Result<(), String> {
        let fields = [
            ("name", &self.name),
            ("postcode", &self.postcode),
            ("city", &self.city),
            ("country", &self.country),
            ("tax_number", &self.tax_number),
            ("email", &self.email),
        ];
        let mut texts = fields
            .into_iter()
            .chain(self.address.iter().map(|line| ("address", line)));
        let is_address = |text: &str| {
            let parts = Vec::from_iter(text.split('@'));
            parts.len() == 2 && !parts.contains(&"") && !text.contains([' ', ',', ';', '<', '>'])
        };
        match texts.find(|(_, text)| !text.is_empty() && !is_text(text)) {
            Some((field, _)) => Err(format!("`{field}` must be one line of at most 256 bytes")),
            None if self.address.len() > MAX_LINES => {
                Err(format!("`address` has more than {MAX_LINES} lines"))
            }
            None if !self.email.is_empty() && !is_address(&self.email) => {
                Err(format!("`{}` is not one mail address", self.email))
            }
            None => Ok(()),
        }
    }

    /// Returns the buyer that an invoice names; `None` without a name.
    pub fn party(&self) -> Option<Party> {
        let place = format!("{} {}", self.postcode, self.city)
            .trim_matches(' ')
            .to_owned();
        let lines = self.address.iter().cloned().chain([place, self.country.clone()]);
        (!self.name.is_empty()).then(|| Party {
            name: self.name.clone(),
            address: lines.filter(|line| !line.is_empty()).collect(),
            tax_number: Some(self.tax_number.clone()).filter(|number| !number.is_empty()),
        })
    }
}

/// A personal value with a random salt. The ledger has only its digest, which says nothing once the salt is erased.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Salted<T> {
    /// Random bytes, in hexadecimal.
    pub salt: String,
    /// The value.
    pub value: T,
}

impl<T: Serialize> Salted<T> {
    /// Returns the digest of the JSON, in hexadecimal.
    pub fn digest(&self) -> String {
        // Serialising strings and lists cannot fail.
        Domain::Value
            .hash(&serde_json::to_vec(self).unwrap_or_default())
            .to_string()
    }
}
