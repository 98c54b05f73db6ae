//! Reads an image's labels from containerd. containerd's clients copy these labels onto the containers that
//! they create.

use super::client::{Client, ContainerdError};
use super::describer;
use super::selection::split;
use crate::events::labels::Labels;
use crate::source::common::image_labels::{Image, Images};
use serde::Deserialize;
use std::path::PathBuf;

/// Most blobs that are fetched to find one image's configuration.
const MOST_BLOBS: usize = 64;

/// The images of the containerd at this socket.
pub struct ContainerdImages(pub PathBuf);

/// An OCI image index, manifest or configuration, reduced to the fields that lead to the labels.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Document {
    /// In an index: one manifest for each platform. Only pulled manifests exist locally.
    manifests: Vec<Member>,
    config: Option<Member>,
}

/// Either a reference to another blob (`digest`), or the `config` section of an image configuration
/// (`labels`).
#[derive(Default, Deserialize)]
#[serde(default)]
struct Member {
    digest: Option<String>,
    #[serde(rename = "Labels")]
    labels: Option<Labels>,
}

impl ContainerdImages {
    async fn read(&self, namespace: &str, image: Image<'_>) -> Result<Labels, ContainerdError> {
        let client = Client::connect(&self.0).await?;
        let mut digests = Vec::from_iter(match image.digest {
            Some(digest) => Some(digest.to_owned()),
            None => client.image_digest(namespace, image.name).await?,
        });
        for _ in 0..MOST_BLOBS {
            let Some(digest) = digests.pop() else { break };
            let blob = client.blob(namespace, digest).await?.unwrap_or_default();
            let Document { manifests, config } = serde_json::from_slice(&blob).unwrap_or_default();
            let config = config.unwrap_or_default();
            if let Some(labels) = config.labels {
                return Ok(labels);
            }
            digests.extend(manifests.into_iter().rev().filter_map(|manifest| manifest.digest));
            digests.extend(config.digest);
        }
        Ok(Labels::new())
    }
}

impl Images for ContainerdImages {
    async fn labels(&mut self, image: Image<'_>) -> Result<Labels, String> {
        // A container created from a directory has no image.
        let Some((namespace, _)) = split(image.container).filter(|_| !image.name.is_empty()) else {
            return Ok(Labels::new());
        };
        let labels = self.read(namespace, image).await;
        labels.map(describer::labels).map_err(|error| error.to_string())
    }
}
