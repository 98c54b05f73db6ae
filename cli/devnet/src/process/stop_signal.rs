//! Catches the signals that end a local network, so that its daemons are stopped in order.

use crate::error::{DevnetError, Result};
use e2l_daemon::CaughtSignal;
use std::time::Duration;
use tokio::signal::unix::SignalKind;
use tokio::sync::watch;

/// A flag that is set by a termination signal or a timer.
#[derive(Clone)]
pub struct StopSignal(watch::Receiver<bool>);

impl StopSignal {
    /// Sets the flag on Ctrl-C, SIGTERM or SIGHUP, or when `duration` has passed from now. A signal that was
    /// ignored when this process started stays ignored.
    ///
    /// # Errors
    /// The signals cannot be caught.
    pub fn new(duration: Option<Duration>) -> Result<Self> {
        let catch = |kind| {
            CaughtSignal::new(kind).map_err(|error| {
                DevnetError::unusable(format!("cannot catch signals: {error}"), "see `ulimit -a`")
            })
        };
        let (mut interrupt, mut terminate, mut hangup) = (
            catch(SignalKind::interrupt())?,
            catch(SignalKind::terminate())?,
            catch(SignalKind::hangup())?,
        );
        let (sender, receiver) = watch::channel(false);
        tokio::spawn(async move {
            let end = async {
                match duration {
                    Some(duration) => tokio::time::sleep(duration).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                () = interrupt.recv() => {}
                () = terminate.recv() => {}
                () = hangup.recv() => {}
                () = end => {}
            }
            sender.send_replace(true);
            // The signals stay caught: a second Ctrl-C must not leave processes behind.
            std::future::pending::<()>().await;
        });
        Ok(Self(receiver))
    }

    /// Whether a stop was requested.
    pub fn is_set(&self) -> bool {
        *self.0.borrow()
    }

    /// Waits until a stop is requested.
    pub async fn wait(&self) {
        // This cannot fail: the sender lives as long as the runtime.
        let _ = self.0.clone().wait_for(|stop| *stop).await;
    }
}
