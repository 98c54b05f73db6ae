//! The last stage of a source: drops the labels that containers have [inherited](remove_inherited) from their
//! images.

use crate::base::stats::SharedStats;
use crate::events::labels::{Labels, remove_inherited};
use crate::source::interface::SourceItem;
use e2l_ledger::attributes::IMAGE_LABELS;
use e2l_ledger::event::EventKind;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};

/// Longest wait for an image's labels. All events wait meanwhile.
const TIMEOUT: Duration = Duration::from_secs(3);
/// After a failed lookup, no image is looked up for this multiple of the failed lookup's duration.
const PAUSE_FACTOR: u32 = 10;
/// Most containers whose images' labels are cached.
const MOST_CACHED: usize = 16_384;
/// The alarm that is raised while the last lookup has failed.
const UNREAD: &str = "images' labels cannot be read";
/// Capacity of the channel that feeds this stage.
pub const QUEUE: usize = 64;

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

/// The stage that removes inherited labels, with a cache of the images' labels.
pub struct ImageLabels<I> {
    images: I,
    /// Image name and image labels, by container id. The name is kept because containerd can reuse the id for
    /// a container of a different image.
    of_container: HashMap<String, (String, Arc<Labels>)>,
    of_digest: HashMap<String, Arc<Labels>>,
    paused_until: Instant,
    stats: SharedStats,
}

impl<I: Images> ImageLabels<I> {
    /// Creates the stage with an empty cache. Alarms go to `stats`.
    pub fn new(images: I, stats: SharedStats) -> Self {
        Self {
            stats,
            images,
            of_container: HashMap::new(),
            of_digest: HashMap::new(),
            paused_until: Instant::now(),
        }
    }

    /// Forwards all items in order, without inherited labels, until either channel is closed.
    pub async fn run(mut self, mut from: mpsc::Receiver<SourceItem>, to: mpsc::Sender<SourceItem>) {
        while let Some(mut given) = tokio::select! { given = from.recv() => given, () = to.closed() => None }
        {
            self.clean(&mut given).await;
            if to.send(given).await.is_err() {
                return;
            }
        }
    }

    async fn clean(&mut self, given: &mut SourceItem) {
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

    async fn clean_labels(&mut self, image: Image<'_>, labels: &mut Labels) {
        match self.of(image).await {
            Some(of_image) => remove_inherited(labels, &of_image),
            None => drop(labels.insert(IMAGE_LABELS.to_owned(), "unread".to_owned())),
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
        let began = Instant::now();
        if began < self.paused_until {
            return None;
        }
        let answer = timeout(TIMEOUT, self.images.labels(image)).await;
        let answer = answer.unwrap_or_else(|late| Err(late.to_string()));
        self.stats.set_alarm(UNREAD, answer.is_err());
        match answer {
            Ok(labels) => Some(labels),
            Err(error) => {
                tracing::warn!(%error, "an image's labels cannot be read: they may be recorded as its container's own");
                self.paused_until = Instant::now() + began.elapsed() * PAUSE_FACTOR;
                None
            }
        }
    }
}
