//! The last stage of a source: drops the labels that containers have [inherited](remove_inherited) from their images.

use super::Given;
use crate::labels::{Labels, remove_inherited};
use crate::stats::SharedStats;
use e2l_ledger::attributes::IMAGE_LABELS;
use e2l_ledger::event::EventKind;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};

/// Longest wait for an image's labels. All events wait meanwhile.
const TIMEOUT: Duration = Duration::from_secs(3);
/// After a failure no image is asked for during so many times as long as the failure took.
const PAUSE_FACTOR: u32 = 10;
/// Most containers whose images' labels are cached.
const MOST_CACHED: usize = 16_384;
/// The trouble while the last request has failed.
const UNREAD: &str = "images' labels cannot be read";
/// Events between the stage before and this one.
pub const QUEUE: usize = 64;

/// A container's image.
#[derive(Clone, Copy)]
pub struct Image<'a> {
    /// The container's id.
    pub container: &'a str,
    /// The name that the container was created with. It may stand for another image by now.
    pub name: &'a str,
    /// Its digest, if an inspection has told it.
    pub digest: Option<&'a str>,
}

/// A container engine's images.
pub trait Images: Send {
    /// An image's labels, within the [bounds](crate::labels::bound) of a container's. An image that was deleted has none.
    ///
    /// # Errors
    /// Why the engine does not tell them, for the log.
    fn labels(&mut self, image: Image<'_>) -> impl Future<Output = Result<Labels, String>> + Send;
}

/// See the module.
pub struct ImageLabels<I> {
    images: I,
    /// By container: its image's name and labels. containerd can give an id to a container of another image.
    of_container: HashMap<String, (String, Arc<Labels>)>,
    of_digest: HashMap<String, Arc<Labels>>,
    paused_until: Instant,
    stats: SharedStats,
}

impl<I: Images> ImageLabels<I> {
    /// Nothing is cached yet.
    pub fn new(images: I, stats: SharedStats) -> Self {
        Self {
            stats,
            images,
            of_container: HashMap::new(),
            of_digest: HashMap::new(),
            paused_until: Instant::now(),
        }
    }

    /// Passes everything on in order, until either end is closed.
    pub async fn run(mut self, mut from: mpsc::Receiver<Given>, to: mpsc::Sender<Given>) {
        while let Some(mut given) = tokio::select! { given = from.recv() => given, () = to.closed() => None }
        {
            self.clean(&mut given).await;
            if to.send(given).await.is_err() {
                return;
            }
        }
    }

    async fn clean(&mut self, given: &mut Given) {
        match given {
            Given::Event(sourced) if sourced.event.kind == EventKind::Container => {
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
            Given::Inventory(asked) => {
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
        self.stats.trouble(UNREAD, answer.is_err());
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
