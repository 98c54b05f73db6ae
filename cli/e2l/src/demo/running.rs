//! What runs, told from time to time beside the events.

use crate::commands::usage::running;
use crate::output::span;
use crate::session::Session;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{MissedTickBehavior, interval};

/// Between two lines.
const EVERY: Duration = Duration::from_secs(30);
/// Containers that a line names.
const NAMED: usize = 5;

/// A line every half a minute, as long as something runs and somebody listens.
pub fn tell(session: Session) -> mpsc::Receiver<String> {
    let (sender, receiver) = mpsc::channel(1);
    tokio::spawn(async move {
        let mut ticks = interval(EVERY);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        // The first comes at once.
        ticks.tick().await;
        loop {
            ticks.tick().await;
            let line = match running(&session).await {
                Ok(containers) => line(&containers),
                Err(error) => {
                    tracing::info!(%error, "what runs is not known");
                    None
                }
            };
            if let Some(line) = line
                && sender.send(line).await.is_err()
            {
                return;
            }
        }
    });
    receiver
}

/// Names and ages, the oldest first.
fn line(containers: &[(String, Duration)]) -> Option<String> {
    let named = containers.iter().take(NAMED);
    let named: Vec<String> = named
        .map(|(name, age)| format!("{name} for {}", span(*age)))
        .collect();
    let more = match containers.len().saturating_sub(NAMED) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    (!named.is_empty()).then(|| format!("running: {}{more}", named.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_names_a_few() {
        let of = |count: u64| {
            (0..count).map(|number| (format!("web-{number}"), Duration::from_secs(number * 100)))
        };
        assert_eq!(line(&[]), None);
        let two: Vec<_> = of(2).collect();
        assert_eq!(
            line(&two).unwrap(),
            "running: web-0 for 0 ms, web-1 for 1 min 40 s"
        );
        assert!(line(&of(9).collect::<Vec<_>>()).unwrap().ends_with(" and 4 more"));
    }
}
