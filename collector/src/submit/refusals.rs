//! Tracks which peers refuse this collector, to decide whether it should wait or exit.

use e2l_transport::ClientError;
use e2l_transport::wire::refusal::Reason;
use std::fmt;

/// Why a peer refuses permanently.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refusal {
    /// The peer has a different batch with the same number.
    Conflict(String),
    /// The peer does not accept this collector's certificate.
    Certificate(String),
    /// Any other reason.
    Other(String),
}

impl Refusal {
    /// Classifies a permanent error.
    pub fn of(error: &ClientError) -> Self {
        match error {
            ClientError::Refused {
                reason: Reason::Conflict,
                ..
            } => Self::Conflict(error.to_string()),
            ClientError::Denied { .. }
            | ClientError::Refused {
                reason: Reason::Unauthentic,
                ..
            } => Self::Certificate(error.to_string()),
            _ => Self::Other(error.to_string()),
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Conflict(why) | Self::Certificate(why) | Self::Other(why)) = self;
        f.write_str(why)
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
enum PeerState {
    /// The peer has not refused since a batch was last accepted.
    #[default]
    Open,
    /// The peer cannot be reached, or does not serve.
    Away,
    Refuses(Refusal),
}

/// Each peer's last response since a batch was last accepted.
#[derive(Debug)]
pub struct PeerStates(Vec<(String, PeerState)>);

impl PeerStates {
    /// Starts with no response from the peers of these actors.
    pub fn new(actors: impl Iterator<Item = String>) -> Self {
        Self(actors.map(|actor| (actor, PeerState::Open)).collect())
    }

    /// Notes that a peer refuses permanently.
    pub fn refuses(&mut self, index: usize, refusal: Refusal) {
        self.0[index].1 = PeerState::Refuses(refusal);
    }

    /// Notes that a peer cannot be reached.
    pub fn is_away(&mut self, index: usize) {
        self.0[index].1 = PeerState::Away;
    }

    /// Notes that a peer answers and does not refuse.
    pub fn does_not_refuse(&mut self, index: usize) {
        self.0[index].1 = PeerState::Open;
    }

    /// Clears all refusals, because a peer has accepted a batch.
    pub fn accepted(&mut self) {
        self.0.iter_mut().for_each(|(_, state)| *state = PeerState::Open);
    }

    /// Returns whether the collector should exit. That needs two conditions. Every peer must refuse, because
    /// a mere majority could be a liar and an honest peer that lags. And most refusals must not be about the
    /// certificate, because the collector can get a new certificate without a restart.
    pub fn is_hopeless(&self) -> bool {
        let refusals = self.most_refuse().unwrap_or_default();
        let lasting = refusals
            .iter()
            .filter(|(_, refusal)| !matches!(refusal, Refusal::Certificate(_)));
        refusals.len() == self.0.len() && lasting.count() * 2 > self.0.len()
    }

    /// Returns the refusals, if a majority refuses and all other peers are unavailable.
    pub fn most_refuse(&self) -> Option<Vec<(&str, &Refusal)>> {
        let open = self.0.iter().any(|(_, state)| *state == PeerState::Open);
        let refusals: Vec<_> = self
            .0
            .iter()
            .filter_map(|(actor, state)| match state {
                PeerState::Refuses(refusal) => Some((actor.as_str(), refusal)),
                PeerState::Open | PeerState::Away => None,
            })
            .collect();
        (!open && refusals.len() * 2 > self.0.len()).then_some(refusals)
    }
}

#[cfg(test)]
mod tests {
    use super::{PeerStates, Refusal};

    fn three() -> PeerStates {
        PeerStates::new(["provider", "developer", "user"].map(str::to_owned).into_iter())
    }

    fn no() -> Refusal {
        Refusal::Other("no".to_owned())
    }

    #[test]
    fn one_that_refuses_decides_nothing_even_when_the_others_are_away() {
        let mut states = three();
        states.refuses(0, no());
        assert_eq!(states.most_refuse(), None);
        states.is_away(1);
        states.is_away(2);
        assert_eq!(states.most_refuse(), None);
    }

    #[test]
    fn a_majority_counts_once_the_rest_was_asked() {
        let mut states = three();
        states.refuses(0, no());
        states.refuses(2, no());
        assert_eq!(states.most_refuse(), None, "the second was not asked");
        states.does_not_refuse(1);
        assert_eq!(states.most_refuse(), None, "the second would take it");
        states.is_away(1);
        let refusals = states.most_refuse().unwrap();
        assert_eq!(refusals, [("provider", &no()), ("user", &no())]);
        assert!(!states.is_hopeless());
    }

    #[test]
    fn whoever_accepts_refutes_the_others() {
        let mut states = three();
        (0..3).for_each(|index| states.refuses(index, no()));
        assert_eq!(states.most_refuse().unwrap().len(), 3);
        states.accepted();
        assert_eq!(states.most_refuse(), None);
    }
}
