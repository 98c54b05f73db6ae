//! Sends webhooks, signed as Standard Webhooks say (<https://www.standardwebhooks.com>).

use super::courier::Failure;
use crate::http_client::{HttpClient, http_client, with_causes};
use crate::settings::{WebhookSettings, protected_uri};
use axum::http::{Request, Uri};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use e2l_customers::Delivery;
use e2l_reader::rfc3339;
use http_body_util::Full;
use ring::hmac;
use serde_json::json;
use std::error::Error;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(20);
/// The shortest secret that the standard allows, in bytes.
const MIN_SECRET_BYTES: usize = 24;

pub struct Webhook {
    url: Uri,
    key: hmac::Key,
    client: HttpClient,
}

fn key(secret: &str) -> Option<hmac::Key> {
    let secret = BASE64_STANDARD
        .decode(secret.strip_prefix("whsec_").unwrap_or(secret))
        .ok()?;
    (secret.len() >= MIN_SECRET_BYTES).then(|| hmac::Key::new(hmac::HMAC_SHA256, &secret))
}

impl Webhook {
    /// Returns `None` if the settings name no webhook.
    pub fn of(settings: &WebhookSettings) -> Result<Option<Self>, String> {
        if *settings == WebhookSettings::default() {
            return Ok(None);
        }
        Ok(Some(Self {
            url: protected_uri(&settings.url).map_err(|why| format!("`webhook.url`: {why}"))?,
            key: key(&settings.secret)
                .ok_or("`webhook.secret`: make one with `echo whsec_$(openssl rand -base64 32)`")?,
            client: http_client().map_err(|error| error.to_string())?,
        }))
    }

    pub async fn send(&self, delivery: &Delivery, now: i64) -> Result<(), Failure> {
        self.post(delivery, now / 1_000_000_000)
            .await
            .map_err(|error| Failure {
                error: with_causes(&*error),
                is_of_channel: true,
            })
    }

    async fn post(&self, delivery: &Delivery, timestamp: i64) -> Result<(), Box<dyn Error + Send + Sync>> {
        let mut body = json!(delivery.notice);
        body["timestamp"] = rfc3339(delivery.created).into();
        body["data"]["customer"] = delivery.handle.clone().into();
        let (id, body) = (format!("msg_{}", delivery.id), body.to_string());
        let signature = hmac::sign(&self.key, format!("{id}.{timestamp}.{body}").as_bytes());
        let request = Request::post(&self.url)
            .header("content-type", "application/json")
            .header("user-agent", "event2ledger")
            .header("webhook-id", id)
            .header("webhook-timestamp", timestamp)
            .header(
                "webhook-signature",
                format!("v1,{}", BASE64_STANDARD.encode(signature)),
            )
            .body(Full::from(body))?;
        match tokio::time::timeout(TIMEOUT, self.client.request(request))
            .await??
            .status()
        {
            status if status.is_success() => Ok(()),
            status => Err(format!("the receiver answers {status}").into()),
        }
    }
}
