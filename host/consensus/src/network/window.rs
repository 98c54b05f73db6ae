//! Flow control: how many entries a leader sends to one follower in one message.
//!
//! A follower accepts only the entries that it can execute soon, so sending more wastes bandwidth. The window
//! shrinks when the follower accepts only part of a message. It grows by one when the follower accepts a
//! whole window of entries.

/// Smallest window, in entries.
const MIN_WINDOW: usize = 4;

/// The most entries that the next message to one follower may have.
pub struct Window(usize);

impl Default for Window {
    fn default() -> Self {
        Self(usize::MAX)
    }
}

impl Window {
    /// Most entries of the next message.
    pub fn entries(&self) -> usize {
        self.0
    }

    /// Adjusts the window after the follower accepted `taken` of `sent` entries.
    pub fn note(&mut self, taken: usize, sent: usize) {
        if taken < sent {
            self.0 = taken.max(sent / 2).max(MIN_WINDOW);
        } else if sent == self.0 {
            self.0 = sent.saturating_add(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn little_is_sent_in_vain_to_a_follower_that_takes_eight_entries_at_a_time() {
        let (mut window, mut sent_in_all, mut taken_in_all) = (Window::default(), 0, 0);
        for _ in 0..100 {
            let sent = window.entries().min(64);
            window.note(sent.min(8), sent);
            (sent_in_all, taken_in_all) = (sent_in_all + sent, taken_in_all + sent.min(8));
        }
        assert_eq!(taken_in_all, 800);
        assert!(sent_in_all < 1000, "{sent_in_all}");
    }

    #[test]
    fn it_opens_again() {
        let mut window = Window::default();
        window.note(0, 1);
        assert_eq!(window.entries(), MIN_WINDOW);
        for _ in 0..60 {
            window.note(window.entries(), window.entries());
        }
        assert_eq!(window.entries(), 64);
    }
}
