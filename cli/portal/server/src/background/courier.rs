//! Delivers a channel's messages from the outbox, each at least once.

use crate::problem::{Code, Problem, Result};
use crate::state::Portal;
use e2l_customers::{Channel, Delivery};
use std::time::Duration;

const IDLE: Duration = Duration::from_secs(1);
/// The longest pause of one message, and of a whole channel.
const MAX_PAUSE: Duration = Duration::from_secs(6 * 3600);
const MAX_CHANNEL_PAUSE: Duration = Duration::from_secs(60);

/// Why a message was not delivered.
pub struct Failure {
    pub error: String,
    /// Whether the next message would fail too.
    pub is_of_channel: bool,
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        Self {
            is_of_channel: matches!(problem.code, Code::Unavailable | Code::Internal),
            error: problem.to_string(),
        }
    }
}

/// Returns the pause after so many failures in a row: 2 seconds, and then twice as long each time.
fn pause(failures: u32) -> Duration {
    MAX_PAUSE.min(Duration::from_secs(1 << failures.min(20)))
}

pub async fn deliver(portal: Portal, channel: Channel) {
    let mut failures = 0;
    loop {
        let wait = match deliver_next(&portal, channel).await {
            Ok(None) => IDLE,
            Ok(Some(true)) => {
                failures = 0;
                Duration::ZERO
            }
            // Another task reports that the customers' file cannot be read.
            Ok(Some(false)) | Err(_) => {
                failures += 1;
                MAX_CHANNEL_PAUSE.min(pause(failures))
            }
        };
        tokio::time::sleep(wait).await;
    }
}

/// Returns whether the channel works; `None` if no message is due.
async fn deliver_next(portal: &Portal, channel: Channel) -> Result<Option<bool>> {
    let next = portal.blocking(move |portal| {
        Ok(portal
            .file
            .lock()
            .next_due(channel, portal.backend.now(), portal.background.backed_up())?)
    });
    let Some(delivery) = next.await? else {
        return Ok(None);
    };
    let failure = send(portal, delivery.clone()).await.err();
    let works = failure.as_ref().is_none_or(|failure| !failure.is_of_channel);
    portal
        .blocking(move |portal| {
            let Some(Failure { error, .. }) = failure else {
                return Ok(portal.file.lock().settle(&delivery.id).map(drop)?);
            };
            // The error may have the customer's address, which a log could not erase.
            tracing::warn!(
                customer = delivery.handle,
                "a {} has failed: see `e2l portal outbox`",
                channel.as_str()
            );
            let due =
                portal.backend.now() + pause(delivery.failures + 1).as_secs().cast_signed() * 1_000_000_000;
            Ok(portal.file.lock().postpone(&delivery.id, &error, due)?)
        })
        .await?;
    Ok(Some(works))
}

async fn send(portal: &Portal, delivery: Delivery) -> std::result::Result<(), Failure> {
    match (delivery.channel, &portal.background.webhook) {
        (Channel::Webhook, Some(webhook)) => webhook.send(&delivery, portal.backend.now()).await,
        _ => {
            portal
                .blocking(move |portal| Ok(super::mail::send(portal, &delivery)))
                .await?
        }
    }
}
