//! Asks Docker or Podman for an image's labels.

use super::endpoint::Endpoint;
use super::raw;
use crate::labels::{Labels, bound};
use crate::source::image_labels::{Image, Images};
use crate::source::unknown::{Part, Unknown};
use serde::Deserialize;

/// Looks up image labels at one container engine.
pub struct DockerImages {
    /// The container engine's address.
    pub engine: Endpoint,
    /// Raises an alarm if a proxy refuses these requests.
    pub unknown: Unknown,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Inspection {
    config: Option<Config>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Config {
    labels: Option<Labels>,
}

impl Images for DockerImages {
    async fn labels(&mut self, image: Image<'_>) -> Result<Labels, String> {
        let path = format!("/images/{}/json", image.digest.unwrap_or(image.name));
        match raw::json::<Inspection>(&self.engine, &path).await {
            Ok(answer) => {
                self.unknown.is_known(Part::Images);
                let mut labels = answer.config.and_then(|config| config.labels).unwrap_or_default();
                bound(&mut labels);
                Ok(labels)
            }
            Err(error) if error.is_no_such("image") => Ok(Labels::new()),
            Err(error) => {
                if error.is_refusal() {
                    self.unknown.is_missing(Part::Images, &error);
                }
                Err(error.to_string())
            }
        }
    }
}
