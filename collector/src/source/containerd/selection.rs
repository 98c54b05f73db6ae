//! Selects containerd's namespaces, and forms the containers' ids on the ledger.

use serde::{Deserialize, Serialize};

/// Docker Engine's namespace. The Docker source records its containers in more detail.
const DOCKERS: &str = "moby";
/// Namespace of Kubernetes, which has a source of its own.
pub const KUBERNETES: &str = "k8s.io";
/// Separates namespace and id in a container's id on the ledger.
const SEPARATOR: char = '/';

/// Settings of the containerd source.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ContainerdOptions {
    /// containerd's namespaces to record. Empty: all except `moby` and `k8s.io`.
    pub namespaces: Vec<String>,
}

impl ContainerdOptions {
    /// Returns whether this namespace is recorded.
    pub fn selects(&self, namespace: &str) -> bool {
        match self.namespaces.is_empty() {
            true => ![DOCKERS, KUBERNETES].contains(&namespace),
            false => self.namespaces.iter().any(|named| named == namespace),
        }
    }
}

/// Returns a container's id on the ledger, `NAMESPACE/ID`. containerd's ids are unique only within a
/// namespace.
pub fn name(namespace: &str, id: &str) -> String {
    format!("{namespace}{SEPARATOR}{id}")
}

/// Splits `NAMESPACE/ID` into its parts. Neither part can contain the separator.
pub fn split(name: &str) -> Option<(&str, &str)> {
    name.split_once(SEPARATOR)
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::event::Subject;

    #[test]
    fn the_containers_of_docker_and_kubernetes_are_meant_only_when_they_are_named() {
        let all = ContainerdOptions::default();
        assert_eq!(
            ["default", "k8s.io", "moby"].map(|name| all.selects(name)),
            [true, false, false]
        );
        let named = ContainerdOptions {
            namespaces: vec!["moby".to_owned()],
        };
        assert_eq!(["default", "moby"].map(|name| named.selects(name)), [false, true]);
        assert_eq!(split(&name("k8s.io", "a")), Some(("k8s.io", "a")));
    }

    #[test]
    fn a_container_called_collector_is_a_container() {
        let name = name("default", "collector");
        assert_eq!(Subject::of(&name), Some(Subject::Container("default/collector")));
        assert_eq!(split(&name), Some(("default", "collector")));
    }
}
