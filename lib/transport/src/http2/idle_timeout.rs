//! Read and write timeouts for a stalled connection. Every received byte counts as activity, because on a
//! slow line a ping's answer waits behind the data sent before it.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::time::{Instant, Sleep, sleep_until};

/// The time of the last activity, and the longest silence allowed.
#[derive(Debug)]
struct LastActivity {
    at: Instant,
    max_wait: Duration,
}

impl LastActivity {
    /// Returns the deadline, or `None` if it has passed at `now`.
    fn until(&self, now: Instant) -> Option<Instant> {
        let until = self.at + self.max_wait;
        (until > now).then_some(until)
    }
}

/// Fails a connection on which nothing has been received for too long.
pub(crate) struct ReadTimeout {
    heard: LastActivity,
    wake: Pin<Box<Sleep>>,
}

impl ReadTimeout {
    /// Starts the timeout now.
    pub(crate) fn new(max_wait: Duration) -> Self {
        let at = Instant::now();
        Self {
            heard: LastActivity { at, max_wait },
            wake: Box::pin(sleep_until(at + max_wait)),
        }
    }

    /// Passes on the result of a read. Turns it into an error if nothing has come for too long.
    pub(crate) fn watch<T>(
        &mut self,
        cx: &mut Context<'_>,
        poll: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if poll.is_pending() {
            return self.poll_lost(cx).map(Err);
        }
        self.heard();
        poll
    }

    /// Restarts the timeout.
    fn heard(&mut self) {
        self.heard.at = Instant::now();
    }

    /// Polls for the timeout's expiry.
    fn poll_lost(&mut self, cx: &mut Context<'_>) -> Poll<io::Error> {
        loop {
            ready!(self.wake.as_mut().poll(cx));
            match self.heard.until(Instant::now()) {
                Some(until) => self.wake.as_mut().reset(until),
                None => {
                    let why = format!(
                        "the connection has been stalled for {} s",
                        self.heard.max_wait.as_secs()
                    );
                    return Poll::Ready(io::Error::new(io::ErrorKind::TimedOut, why));
                }
            }
        }
    }
}

/// Fails a connection whose other side has stopped reading. [`ReadTimeout`] misses that case, because `h2`
/// may stop reading while it cannot write.
pub(crate) struct WriteTimeout {
    progress: ReadTimeout,
    is_blocked: bool,
}

impl WriteTimeout {
    pub(crate) fn new(max_wait: Duration) -> Self {
        Self {
            progress: ReadTimeout::new(max_wait),
            is_blocked: false,
        }
    }

    /// Passes on the result of a write. Turns it into an error if writes have been blocked for too long.
    pub(crate) fn watch<T>(
        &mut self,
        cx: &mut Context<'_>,
        poll: Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if !self.is_blocked {
            // Start the timeout now: no write was pending before.
            self.progress.heard();
        }
        self.is_blocked = poll.is_pending();
        self.progress.watch(cx, poll)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_sends_a_large_answer_slowly_is_alive_and_who_is_silent_is_not() {
        let start = Instant::now();
        let after = |seconds| start + Duration::from_secs(seconds);
        let mut heard = LastActivity {
            at: start,
            max_wait: Duration::from_secs(65),
        };
        // A block of megabytes, piece by piece.
        for second in 1..200 {
            heard.at = after(second);
            assert!(heard.until(after(second + 1)).is_some());
        }
        assert_eq!(heard.until(after(263)), Some(after(264)));
        assert_eq!(heard.until(after(264)), None);
    }

    #[tokio::test]
    async fn a_connection_that_is_silent_is_lost() {
        let mut read_timeout = ReadTimeout::new(Duration::from_millis(50));
        tokio::time::sleep(Duration::from_millis(40)).await;
        read_timeout.heard();
        let heard = Instant::now();
        let error = std::future::poll_fn(|cx| read_timeout.poll_lost(cx)).await;
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
        assert!(heard.elapsed() >= Duration::from_millis(50));
    }
}
