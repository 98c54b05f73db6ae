//! How long a node waits for its leader before it stands for election itself. Pure: times are arguments.

use std::time::Duration;
use tokio::time::Instant;

/// Messages that were sent within the lease may arrive so much after it.
const MARGIN: Duration = Duration::from_millis(50);
/// How long a node waits for the answers to its first poll. The wait doubles with each poll that finds no majority.
const FIRST_POLL: Duration = Duration::from_secs(1);
/// Longest wait for the answers to a poll.
const LONGEST_POLL: Duration = Duration::from_secs(4);

/// The timers of one node.
#[derive(Debug)]
pub(crate) struct ElectionTimer {
    /// A node follows its leader for this long after the leader's last message.
    lease: Duration,
    /// Shortest and longest pause after the lease, or after an election in vain. Each is drawn anew, so that two nodes do not
    /// stand at the same moment again and again.
    pause: (Duration, Duration),
    heard: Option<Instant>,
    voted: Option<Instant>,
    due: Instant,
    poll_timeout: Duration,
}

impl ElectionTimer {
    /// Of a node that starts now.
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

    /// The leader was heard. `chance` lies between 0 and 1.
    pub fn heard_leader(&mut self, now: Instant, chance: f64) {
        self.heard = Some(now);
        self.due = now + self.lease + self.draw(chance);
        self.poll_timeout = FIRST_POLL;
    }

    /// Returns how long to wait for the answers to a poll that begins now. Until a leader is heard each poll waits longer, because
    /// the other nodes may be far away.
    pub fn next_poll(&mut self) -> Duration {
        let longer = (self.poll_timeout * 2).min(LONGEST_POLL);
        std::mem::replace(&mut self.poll_timeout, longer)
    }

    /// Nobody was heard, and there is a reason to wait: for `least` and a pause.
    pub fn wait(&mut self, now: Instant, least: Duration, chance: f64) {
        self.due = now + least + self.draw(chance);
    }

    /// An election is due at this moment, unless a leader is heard before.
    pub fn stand_at(&mut self, moment: Instant) {
        self.due = moment;
    }

    /// This node has voted for another one, which needs time to win.
    pub fn voted(&mut self, now: Instant, chance: f64) {
        // Only the first vote since the last leader counts. Otherwise a liar could outdate every poll by asking for another vote.
        if self.voted <= self.heard {
            self.voted = Some(now);
        }
        self.wait(now, Duration::ZERO, chance);
    }

    /// Whether this node has heard a leader, or voted for another node, at this moment or later.
    pub fn has_followed_since(&self, moment: Instant) -> bool {
        self.heard.max(self.voted) >= Some(moment)
    }

    /// Whether the leader's lease is still running.
    pub fn hears_leader(&self, now: Instant) -> bool {
        let silence = self.heard.map(|heard| now.saturating_duration_since(heard));
        silence.is_some_and(|silence| silence <= self.lease + MARGIN)
    }

    /// When another leader is needed, unless this one is heard before.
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
