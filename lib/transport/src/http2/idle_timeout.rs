//! Notices a connection over which nothing moves any more. On a slow line the answer to a ping comes long after the data before it. So
//! every byte that arrives counts as a sign of life.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::time::{Instant, Sleep, sleep_until};

/// When something was last heard. Pure: times are arguments.
#[derive(Debug)]
struct Heard {
    at: Instant,
    max_wait: Duration,
}

impl Heard {
    /// How much longer there is to wait; `None` if it was silent for too long.
    fn until(&self, now: Instant) -> Option<Instant> {
        let until = self.at + self.max_wait;
        (until > now).then_some(until)
    }
}

/// Ends a connection that is silent for too long.
pub(crate) struct Hearing {
    heard: Heard,
    wake: Pin<Box<Sleep>>,
}

impl Hearing {
    /// Of a connection that was made now.
    pub(crate) fn new(max_wait: Duration) -> Self {
        let at = Instant::now();
        Self {
            heard: Heard { at, max_wait },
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

    /// Something has come.
    fn heard(&mut self) {
        self.heard.at = Instant::now();
    }

    /// Ready when nothing has come for too long; wakes whoever waits for it then.
    fn poll_lost(&mut self, cx: &mut Context<'_>) -> Poll<io::Error> {
        loop {
            ready!(self.wake.as_mut().poll(cx));
            match self.heard.until(Instant::now()) {
                Some(until) => self.wake.as_mut().reset(until),
                None => {
                    let why = format!("nothing has gone through for {} s", self.heard.max_wait.as_secs());
                    return Poll::Ready(io::Error::new(io::ErrorKind::TimedOut, why));
                }
            }
        }
    }
}

/// Ends a connection whose other side does not read. `h2` may stop reading while it cannot write, so [`Hearing`] does not notice that.
pub(crate) struct Taking {
    progress: Hearing,
    is_blocked: bool,
}

impl Taking {
    pub(crate) fn new(max_wait: Duration) -> Self {
        Self {
            progress: Hearing::new(max_wait),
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
            // The time before does not count, because there was nothing to take.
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
        let mut heard = Heard {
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
        let mut hearing = Hearing::new(Duration::from_millis(50));
        tokio::time::sleep(Duration::from_millis(40)).await;
        hearing.heard();
        let heard = Instant::now();
        let error = std::future::poll_fn(|cx| hearing.poll_lost(cx)).await;
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
        assert!(heard.elapsed() >= Duration::from_millis(50));
    }
}
