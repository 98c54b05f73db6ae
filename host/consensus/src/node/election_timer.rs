//! Computes how long a node waits for its leader before it stands for election. It reads no clock: times are
//! arguments.

use std::time::Duration;
use tokio::time::Instant;

/// Allowance for network delay: a message sent within the leader's lease may arrive this long after the lease
/// ends.
const MARGIN: Duration = Duration::from_millis(50);
/// Timeout of the first pre-vote (a poll that asks whether the other nodes would vote for this one). The
/// timeout doubles with each pre-vote that finds no majority.
const FIRST_POLL: Duration = Duration::from_secs(1);
/// Upper limit for the doubling of [`FIRST_POLL`], the timeout of a pre-vote.
const LONGEST_POLL: Duration = Duration::from_secs(4);

/// The election timers of one node.
#[derive(Debug)]
pub(crate) struct ElectionTimer {
    /// A node follows its leader for this long after the leader's last message.
    lease: Duration,
    /// Bounds of the random pause after the lease or after a failed election. Each pause is drawn anew, so
    /// that two nodes do not keep starting elections at the same moment.
    pause: (Duration, Duration),
    heard: Option<Instant>,
    voted: Option<Instant>,
    due: Instant,
    poll_timeout: Duration,
}

impl ElectionTimer {
    /// Creates the timers of a node that starts at `now`.
    pub fn new(now: Instant, lease: Duration, pause: (Duration, Duration)) -> Self {
        Self {
            lease,
            pause,
            heard: None,
            voted: None,
            due: now + pause.1,
            poll_timeout: FIRST_POLL,
        }
    }

    /// Records a message from the leader. `chance` is a random number between 0 and 1.
    pub fn heard_leader(&mut self, now: Instant, chance: f64) {
        self.heard = Some(now);
        self.due = now + self.lease + self.draw(chance);
        self.poll_timeout = FIRST_POLL;
    }

    /// Returns the timeout for a pre-vote that begins now. The timeout grows with each call until a leader is
    /// heard, because the other nodes may have a high latency.
    pub fn next_poll(&mut self) -> Duration {
        let longer = (self.poll_timeout * 2).min(LONGEST_POLL);
        std::mem::replace(&mut self.poll_timeout, longer)
    }

    /// Postpones the next election by `least` plus a random pause.
    pub fn wait(&mut self, now: Instant, least: Duration, chance: f64) {
        self.due = now + least + self.draw(chance);
    }

    /// Schedules an election for `moment`, unless a leader is heard first.
    pub fn stand_at(&mut self, moment: Instant) {
        self.due = moment;
    }

    /// Records a vote for another node, and postpones the next election to give that node time to win.
    pub fn voted(&mut self, now: Instant, chance: f64) {
        // Record only the first vote since a leader was last heard. A recorded vote invalidates this node's
        // running pre-vote, so a malicious node could otherwise invalidate every pre-vote by requesting
        // votes.
        if self.voted <= self.heard {
            self.voted = Some(now);
        }
        self.wait(now, Duration::ZERO, chance);
    }

    /// Returns whether this node has heard a leader, or voted for another node, at or after `moment`.
    pub fn has_followed_since(&self, moment: Instant) -> bool {
        self.heard.max(self.voted) >= Some(moment)
    }

    /// Whether the leader's lease is still running.
    pub fn hears_leader(&self, now: Instant) -> bool {
        let silence = self.heard.map(|heard| now.saturating_duration_since(heard));
        silence.is_some_and(|silence| silence <= self.lease + MARGIN)
    }

    /// Returns when the next election is due, unless a leader is heard first.
    pub fn due(&self) -> Instant {
        self.due
    }

    fn draw(&self, chance: f64) -> Duration {
        let (shortest, longest) = self.pause;
        shortest + longest.saturating_sub(shortest).mul_f64(chance)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: fn(u64) -> Duration = Duration::from_millis;

    #[test]
    fn a_leader_that_is_heard_is_followed_for_its_lease_and_replaced_after_a_pause() {
        let start = Instant::now();
        let mut timer = ElectionTimer::new(start, MS(500), (MS(300), MS(500)));
        assert!(!timer.hears_leader(start));
        timer.heard_leader(start, 0.5);
        assert!(timer.hears_leader(start + MS(500)));
        assert!(!timer.hears_leader(start + MS(600)));
        assert_eq!(timer.due(), start + MS(900));
        // An election in vain: the next comes after the time that the last took, and another pause.
        timer.wait(start + MS(900), MS(600), 0.0);
        assert_eq!(timer.due(), start + MS(1800));
        timer.heard_leader(start + MS(1000), 1.0);
        assert_eq!(timer.due(), start + MS(2000));
    }

    #[test]
    fn a_leader_outdates_a_poll_and_so_does_one_vote_after_it() {
        let start = Instant::now();
        let at = |millis| start + MS(millis);
        let mut timer = ElectionTimer::new(start, MS(500), (MS(300), MS(500)));
        timer.heard_leader(at(100), 0.5);
        assert!(timer.has_followed_since(at(50)) && !timer.has_followed_since(at(900)));
        timer.voted(at(1000), 0.5);
        assert!(timer.has_followed_since(at(900)));
        timer.voted(at(2000), 0.5);
        assert!(!timer.has_followed_since(at(1900)));
    }

    #[test]
    fn polls_wait_longer_until_a_leader_is_heard() {
        let start = Instant::now();
        let mut timer = ElectionTimer::new(start, MS(500), (MS(300), MS(500)));
        assert_eq!([(); 4].map(|()| timer.next_poll().as_secs()), [1, 2, 4, 4]);
        timer.heard_leader(start, 0.5);
        assert_eq!(timer.next_poll(), FIRST_POLL);
    }
}
