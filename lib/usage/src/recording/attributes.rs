//! Compact storage for an event's attributes. For short labels, a map of strings would take ten times the
//! size of their text.

use std::collections::BTreeMap;

/// An immutable map from attribute names to values, sorted by name.
#[derive(Debug, Clone, Default)]
pub(crate) struct Attributes {
    /// All names and values, concatenated.
    text: String,
    /// For each attribute, three offsets into `text`: the start of its name, the start of its value, and its
    /// end.
    bounds: Vec<[usize; 3]>,
}

impl Attributes {
    pub fn of(attributes: &BTreeMap<&str, &str>) -> Self {
        let length = attributes.iter().map(|(name, value)| name.len() + value.len());
        let mut text = String::with_capacity(length.sum());
        let bounds = attributes.iter().map(|(name, value)| {
            let start = text.len();
            text.extend([*name, *value]);
            [start, start + name.len(), text.len()]
        });
        let bounds = bounds.collect();
        Self { text, bounds }
    }

    pub fn is_empty(&self) -> bool {
        self.bounds.is_empty()
    }

    pub fn get(&self, name: &str) -> Option<&str> {
        let place = self
            .bounds
            .binary_search_by_key(&name, |bounds| self.pair(bounds).0);
        Some(self.pair(self.bounds.get(place.ok()?)?).1)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.bounds.iter().map(|bounds| self.pair(bounds))
    }

    /// Returns the memory in use, in bytes.
    pub fn size(&self) -> u64 {
        (self.text.len() + size_of_val(self.bounds.as_slice())) as u64
    }

    fn pair(&self, [name, value, end]: &[usize; 3]) -> (&str, &str) {
        (&self.text[*name..*value], &self.text[*value..*end])
    }
}
