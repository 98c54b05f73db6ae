//! Adds a container's image, runtime, labels and resource limits to its events. containerd's events carry
//! none of them.

use super::api::containers::Container;
use super::api::nano;
use super::client::{Client, ContainerdError};
use super::selection::split;
use crate::events::labels::{Labels, is_wanted};
use crate::source::engine_event::of_labels;
use e2l_ledger::attributes::{CREATED, LABELS_LEFT_OUT};
use e2l_ledger::event::{Event, Facts, Resources};
use std::collections::{BTreeMap, HashMap};
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::timeout;

/// Most cached containers. A full cache is cleared.
const MOST: usize = 4096;
/// Timeout for looking up a container. After it, the event is recorded without the description.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Attribute names reserved for values from containerd itself. A label with such a name is dropped.
const OWN: [&str; 7] = [
    "execID",
    "exitCode",
    "image",
    "name",
    "namespace",
    "pid",
    "runtime",
];

/// Converts labels to attributes, dropping labels that could impersonate containerd's own attributes.
pub fn labels(mut labels: Labels) -> Labels {
    let count = labels.len();
    labels.retain(|name, _| !OWN.contains(&name.as_str()));
    let dropped = count - labels.len();
    of_labels(labels, dropped as u64)
}

/// Returns a container's labels, image, runtime and creation time as attributes.
pub fn attributes(container: &Container) -> Labels {
    let mut attributes = labels(container.labels.clone().into_iter().collect());
    attributes.insert("image".to_owned(), container.image.clone());
    attributes.extend(nano(container.created_at.as_ref()).map(|nano| (CREATED.to_owned(), nano.to_string())));
    if let Some(runtime) = &container.runtime {
        attributes.insert("runtime".to_owned(), runtime.name.clone());
    }
    attributes
}

/// Looks up containers and caches their descriptions.
pub struct Describer {
    socket: PathBuf,
    client: Option<Client>,
    known: HashMap<String, Described>,
}

/// A container's cached description.
struct Described {
    attributes: BTreeMap<String, String>,
    resources: Option<Resources>,
}

impl Described {
    /// Returns whether both have the same limits, and the same attributes of those that can be recorded.
    fn is_recorded_as(&self, other: &Self) -> bool {
        let [own, others] = [self, other].map(|one| {
            one.attributes
                .iter()
                .filter(|(name, _)| *name != LABELS_LEFT_OUT && is_wanted(name))
        });
        self.resources == other.resources && own.eq(others)
    }
}

impl Describer {
    /// Creates a describer for the containerd at `socket`. It connects on first use.
    pub fn new(socket: PathBuf) -> Self {
        Self {
            socket,
            client: None,
            known: HashMap::new(),
        }
    }

    /// Clears the cache. Call this after a gap, during which new containers may have reused the ids.
    pub fn forget(&mut self) {
        self.known.clear();
    }

    /// Adds the container's description to an event. On a cache miss, queries containerd only if `may_ask` is
    /// set. Returns false for an `update` that changes nothing that is recorded: nerdctl keeps its own state in labels.
    pub async fn describe(&mut self, event: &mut Event, may_ask: bool) -> bool {
        let name = event.actor_id.clone();
        let is_new = matches!(event.action.as_str(), "create" | "update");
        let before = is_new.then(|| self.known.remove(&name)).flatten();
        if may_ask && event.action != "destroy" && !self.known.contains_key(&name) {
            match timeout(TIMEOUT, self.ask(&name, event)).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => {
                    tracing::debug!(container = %name, %error, "cannot look up the container");
                    self.client = None;
                }
                Err(_) => tracing::debug!(container = %name, "looking up the container timed out"),
            }
        }
        if let Some(known) = self.known.get(&name) {
            if event.action == "update" && before.is_some_and(|before| before.is_recorded_as(known)) {
                return false;
            }
            let own = std::mem::take(&mut event.attributes);
            event.attributes = known.attributes.clone();
            event.attributes.extend(own);
            // Resource limits take effect with these three actions.
            if known.resources.is_some() && matches!(event.action.as_str(), "create" | "start" | "update") {
                let facts = event.facts.get_or_insert_default();
                facts.resources = known.resources.clone();
            }
        }
        if event.action == "destroy" {
            self.known.remove(&name);
        }
        true
    }

    async fn ask(&mut self, name: &str, event: &mut Event) -> Result<(), ContainerdError> {
        let Some((namespace, id)) = split(name) else {
            return Ok(());
        };
        let client = match &self.client {
            Some(client) => client.clone(),
            None => Client::connect(&self.socket).await?,
        };
        self.client = Some(client.clone());
        let Some((container, resources)) = client.container(namespace, id).await? else {
            return Ok(());
        };
        // If the container was created after the event, it is a different container that reuses the id. Using
        // its labels could bill the event's container to the wrong customer.
        if nano(container.created_at.as_ref()) > Some(event.time_nano) {
            return Ok(());
        }
        if event.action == "create" {
            let image_digest = client.image_digest(namespace, &container.image).await?;
            event.facts = image_digest.map(|digest| Facts {
                image_digest: Some(digest),
                ..Facts::default()
            });
        }
        if self.known.len() >= MOST {
            self.known.clear();
        }
        let described = Described {
            attributes: attributes(&container),
            resources,
        };
        self.known.insert(name.to_owned(), described);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source::containerd::api::containers::container::Runtime;

    #[test]
    fn no_label_passes_for_what_containerd_says() {
        let labels = [
            ("exitCode", "0"),
            ("namespace", "other"),
            ("image", "fake"),
            ("event2ledger.run", "1"),
            ("team", "a"),
        ];
        let container = Container {
            image: "docker.io/library/x:1".to_owned(),
            labels: labels
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .into(),
            runtime: Some(Runtime {
                name: "io.containerd.runc.v2".to_owned(),
            }),
            ..Container::default()
        };
        let expected = [
            ("image", "docker.io/library/x:1"),
            ("event2ledger.labels_left_out", "4"),
            ("runtime", "io.containerd.runc.v2"),
            ("team", "a"),
        ];
        let expected = expected.map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(attributes(&container), BTreeMap::from(expected));
    }
}
