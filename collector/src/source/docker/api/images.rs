//! Asks Docker or Podman for an image's labels.

use super::endpoint::Endpoint;
use super::http;
use crate::events::labels::{Labels, bound};
use crate::source::common::health::{EngineHealth, RequestKind};
use crate::source::common::image_labels::{Image, Images};
use serde::Deserialize;

/// Looks up image labels at one container engine.
pub struct DockerImages {
    /// The container engine's address.
    pub engine: Endpoint,
    /// Raises an alarm if a proxy refuses these requests.
    pub health: EngineHealth,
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
        // Podman's infra containers, and those that run from a directory, have no image.
        if image.name.is_empty()
            && image
                .digest
                .is_none_or(|digest| digest.trim_start_matches("sha256:").is_empty())
        {
            return Ok(Labels::new());
        }
        let path = format!("/images/{}/json", image.digest.unwrap_or(image.name));
        match http::json::<Inspection>(&self.engine, &path).await {
            Ok(answer) => {
                self.health.mark_working(RequestKind::Images);
                let mut labels = answer.config.and_then(|config| config.labels).unwrap_or_default();
                bound(&mut labels);
                Ok(labels)
            }
            Err(error) if error.is_no_such("image") => Ok(Labels::new()),
            Err(error) => {
                if error.is_refusal() {
                    self.health.mark_failing(RequestKind::Images, &error);
                }
                Err(error.to_string())
            }
        }
    }
}
