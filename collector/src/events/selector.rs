//! Limits a collector to some containers, so that one host can serve several networks.

use super::labels::Labels;
use e2l_usage::{Filter, Key};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// Most bytes of a selector's text. Each heartbeat repeats it.
const MAX_BYTES: usize = 512;

/// The setting `containers`: a container is recorded if it matches one of the filters. Without any, all are.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Vec<String>", into = "Vec<String>")]
pub struct Selector(Vec<Filter>);

impl Selector {
    /// Returns whether the selector has a filter. Without one, it selects every container.
    pub fn is_limited(&self) -> bool {
        !self.0.is_empty()
    }

    /// Returns whether a container with these labels is recorded.
    pub fn selects(&self, labels: &Labels) -> bool {
        let label = |key: &str| labels.get(key).map(String::as_str);
        !self.is_limited() || self.0.iter().any(|filter| filter.matches(label))
    }

    /// Returns the keys of the labels that the filters test.
    pub fn label_keys(&self) -> impl Iterator<Item = String> {
        self.0.iter().filter_map(|filter| match &filter.key {
            Key::Label(key) => Some(key.clone()),
            _ => None,
        })
    }

    /// Returns the Kubernetes namespaces that contain all selected containers. The set is empty if they can
    /// be in any namespace.
    pub fn namespaces(&self) -> BTreeSet<String> {
        let each = self.0.iter().map(|filter| project_of(filter).map(str::to_owned));
        each.collect::<Option<_>>().unwrap_or_default()
    }

    /// Returns the selector's text for heartbeats, or `None` if all containers are recorded.
    pub fn description(&self) -> Option<String> {
        self.is_limited().then(|| self.to_string())
    }
}

/// Returns the project or namespace to which a filter is confined, if there is one.
fn project_of(filter: &Filter) -> Option<&str> {
    match filter.key {
        Key::Project | Key::Namespace => Some(&filter.value),
        Key::Service | Key::Workload => Some(filter.value.split_once('/')?.0),
        _ => None,
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from(self.clone()).join(", "))
    }
}

impl TryFrom<Vec<String>> for Selector {
    type Error = String;

    fn try_from(texts: Vec<String>) -> Result<Self, String> {
        // A container can be renamed, so its name cannot decide who may see it. Other projects may have a
        // service of the same name.
        let filter = |text: &String| {
            let filter = Filter::parse(text).ok();
            filter
                .filter(|filter| project_of(filter).is_some() || matches!(filter.key, Key::Label(_)))
                .ok_or_else(|| {
                    format!("`{text}` is not a selector: write project=NAME, service=PROJECT/NAME, namespace=NAME, workload=NAMESPACE/NAME or label:KEY=VALUE")
                })
        };
        let selector = Self(texts.iter().map(filter).collect::<Result<_, _>>()?);
        match selector.to_string().len() {
            0..=MAX_BYTES => Ok(selector),
            _ => Err(format!(
                "the selectors have more than {MAX_BYTES} bytes together: select by one label"
            )),
        }
    }
}

impl From<Selector> for Vec<String> {
    fn from(selector: Selector) -> Self {
        selector.0.iter().map(Filter::to_string).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_container_is_selected_by_its_project_or_a_label_and_never_by_its_name() {
        let selector =
            Selector::try_from(vec!["project=shop".to_owned(), "label:customer=acme".to_owned()]).unwrap();
        let selects = |key: &str, value: &str| selector.selects(&[(key.to_owned(), value.to_owned())].into());
        assert!(selects("com.docker.compose.project", "shop") && selects("customer", "acme"));
        assert!(!selects("com.docker.compose.project", "shop2") && !selects("name", "shop"));
        assert!(selector.namespaces().is_empty(), "a label can be in any");
        let selector =
            Selector::try_from(vec!["namespace=a".to_owned(), "workload=b/web".to_owned()]).unwrap();
        assert_eq!(Vec::from_iter(selector.namespaces()), ["a", "b"]);
        for text in ["container=web", "service=db"] {
            assert!(
                Selector::try_from(vec![text.to_owned()])
                    .unwrap_err()
                    .contains("project=NAME")
            );
        }
    }
}
