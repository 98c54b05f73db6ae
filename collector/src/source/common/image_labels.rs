//! The stage that [marks](mark_inherited) the labels that containers may have inherited from their images.

use super::outflow::Stage;
use super::precedents::Precedents;
use crate::base::stats::SharedStats;
use crate::events::inheritance::mark_inherited;
use crate::events::labels::Labels;
use crate::source::interface::{Resume, SourceItem};
use e2l_ledger::attributes::{IMAGE_LABELS, UNREAD};
use e2l_ledger::event::EventKind;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// Longest wait for an image's labels. All events wait meanwhile.
const TIMEOUT: Duration = Duration::from_secs(3);
/// After a lookup has timed out, no image is looked up for this long, because the container engine may hang.
const PAUSE: Duration = Duration::from_secs(30);
/// How long that image itself is not looked up. It is longer, so that the others get their turn.
const IMAGE_PAUSE: Duration = Duration::from_secs(600);
/// Most containers whose images' labels are cached.
const MOST_CACHED: usize = 16_384;
/// The alarm that is raised while the last lookup has failed.
const NOT_LOOKED_UP: &str = "images' labels cannot be read";

/// A container's image.
#[derive(Clone, Copy)]
pub struct Image<'a> {
    /// The container's id.
    pub container: &'a str,
    /// The image name that the container was created with. It may refer to another image by now.
    pub name: &'a str,
    /// The image's digest, if an inspection has returned it.
    pub digest: Option<&'a str>,
}

/// Looks up image labels at a container engine.
pub trait Images: Send {
    /// Returns an image's labels, within the same [bounds](crate::events::labels::bound) as a container's. A deleted
    /// image has no labels.
    ///
    /// # Errors
    /// The lookup fails. The message is for the log.
    fn labels(&mut self, image: Image<'_>) -> impl Future<Output = Result<Labels, String>> + Send;
}

/// The stage that marks inherited labels, with a cache of the images' labels.
pub struct ImageLabels<I> {
    images: I,
    /// Image name and image labels, by container id. The name is kept because containerd can reuse the id for
    /// a container of a different image.
    of_container: HashMap<String, (String, Arc<Labels>)>,
    of_digest: HashMap<String, Arc<Labels>>,
    paused_until: Instant,
    /// The images whose lookup has timed out, each with the time of its next try.
    hanging: HashMap<String, Instant>,
    precedents: Precedents,
    stats: SharedStats,
}

impl<I: Images> ImageLabels<I> {
    /// Creates the stage with an empty cache. Alarms go to `stats`.
    pub fn new(images: I, resume: &Resume, stats: SharedStats) -> Self {
        Self {
            stats,
            images,
            of_container: HashMap::new(),
            of_digest: HashMap::new(),
            paused_until: Instant::now(),
            hanging: HashMap::new(),
            precedents: Precedents::load(resume.directory.as_deref()),
        }
    }

    async fn clean_labels(&mut self, image: Image<'_>, labels: &mut Labels) {
        match self.of(image).await {
            Some(of_image) => {
                let new = mark_inherited(labels, &of_image, &self.precedents.known);
                self.precedents.add(&new);
            }
            None => drop(labels.insert(IMAGE_LABELS.to_owned(), UNREAD.to_owned())),
        }
    }

    async fn of(&mut self, image: Image<'_>) -> Option<Arc<Labels>> {
        let cached = match image.digest {
            Some(digest) => self.of_digest.get(digest),
            None => self
                .of_container
                .get(image.container)
                .filter(|(name, _)| name == image.name)
                .map(|(_, labels)| labels),
        };
        let labels = match cached {
            Some(labels) => Arc::clone(labels),
            None => Arc::new(self.ask(image).await?),
        };
        if self.of_container.len().max(self.of_digest.len()) >= MOST_CACHED {
            (self.of_container, self.of_digest) = Default::default();
        }
        self.of_digest.extend(
            image
                .digest
                .map(|digest| (digest.to_owned(), Arc::clone(&labels))),
        );
        self.of_container.insert(
            image.container.to_owned(),
            (image.name.to_owned(), Arc::clone(&labels)),
        );
        Some(labels)
    }

    async fn ask(&mut self, image: Image<'_>) -> Option<Labels> {
        let (began, key) = (Instant::now(), image.digest.unwrap_or(image.name));
        self.hanging.retain(|_, until| began < *until);
        if began < self.paused_until || self.hanging.contains_key(key) {
            return None;
        }
        let answer = timeout(TIMEOUT, self.images.labels(image)).await;
        let answer = answer.unwrap_or_else(|late| {
            self.paused_until = began + PAUSE;
            self.hanging.insert(key.to_owned(), began + IMAGE_PAUSE);
            Err(late.to_string())
        });
        self.stats.set_alarm(NOT_LOOKED_UP, answer.is_err());
        let warn = |error: &String| tracing::warn!(image = key, %error, "an image's labels cannot be read: they are recorded as its container's own meanwhile");
        answer.inspect_err(warn).ok()
    }
}

impl<I: Images> Stage for ImageLabels<I> {
    async fn apply(&mut self, given: &mut SourceItem) {
        match given {
            SourceItem::Event(sourced) if sourced.event.kind == EventKind::Container => {
                let event = &mut sourced.event;
                if let Some(name) = event.attributes.get("image").cloned() {
                    let image = Image {
                        container: &event.actor_id,
                        name: &name,
                        digest: event
                            .facts
                            .as_ref()
                            .and_then(|facts| facts.image_digest.as_deref()),
                    };
                    self.clean_labels(image, &mut event.attributes).await;
                }
                if event.action == "destroy" {
                    self.of_container.remove(&event.actor_id);
                }
            }
            SourceItem::Inventory(asked) => {
                for seen in asked
                    .inventory
                    .containers
                    .iter_mut()
                    .filter_map(|(_, seen)| seen.as_mut())
                {
                    let image = Image {
                        container: &seen.id,
                        name: &seen.image,
                        digest: seen.image_digest.as_deref(),
                    };
                    self.clean_labels(image, &mut seen.labels).await;
                }
            }
            _ => {}
        }
    }
}
