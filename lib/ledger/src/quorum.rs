//! When enough actors have endorsed.

use crate::config::{ActorConfig, NetworkConfig};
use crate::governance::authorities_digest;
use crate::hash::Digest;
use crate::policy::Policy;
use crate::suffrage::Suffrage;
use std::collections::BTreeMap;

/// What an actor speaks by: its peer's name, and its authorities.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Seat {
    peer: Option<String>,
    authorities: Digest,
    votes: bool,
}

impl From<&ActorConfig> for Seat {
    fn from(actor: &ActorConfig) -> Self {
        let peer = actor.peer.as_ref().map(|peer| peer.name.clone());
        Self {
            votes: actor.suffrage == Suffrage::Voter && peer.is_some(),
            peer,
            authorities: authorities_digest(&actor.authorities),
        }
    }
}

/// The actors that vote about a height, and how many of them make it final.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Quorum {
    finality: Policy,
    seats: BTreeMap<String, Seat>,
}

impl Quorum {
    /// That of the heights at which a configuration is in force.
    pub fn of(config: &NetworkConfig) -> Self {
        let seats = config
            .actors
            .iter()
            .map(|actor| (actor.name.clone(), actor.into()));
        Self {
            finality: config.finality,
            seats: seats.collect(),
        }
    }

    /// The quorum of these voting actors, each given with the name of its peer. Their authorities never change.
    pub fn of_voters(finality: Policy, voters: impl IntoIterator<Item = (String, String)>) -> Self {
        let seats = voters.into_iter().map(|(actor, peer)| {
            let seat = Seat {
                peer: Some(peer),
                authorities: Digest::ZERO,
                votes: true,
            };
            (actor, seat)
        });
        Self {
            finality,
            seats: seats.collect(),
        }
    }

    /// The actors that vote, sorted, each with the name of its peer.
    pub fn voters(&self) -> impl Iterator<Item = (&str, &str)> {
        let voters = self.seats.iter().filter(|(_, seat)| seat.votes);
        voters.filter_map(|(actor, seat)| Some((actor.as_str(), seat.peer.as_deref()?)))
    }

    /// How many of them the policy demands.
    pub fn required(&self) -> usize {
        self.finality.required(self.voters().count())
    }

    /// Whether a height is final. `has_endorsed` says whether the peer that an actor has at this height has endorsed its header, or one above.
    /// `after` is the quorum of the height after the endorsed one.
    ///
    /// Normally the policy says how many must endorse. There is one exception, for peers that are [gone](Self::is_gone) in `after`: it is enough
    /// if all others have endorsed, and they are a majority of all voters. Otherwise, where all must endorse, a peer that is lost for good
    /// could never be removed or replaced.
    pub fn is_met(&self, after: &Self, has_endorsed: impl Fn(&str) -> bool) -> bool {
        let endorsed = self.voters().filter(|(actor, _)| has_endorsed(actor)).count();
        let mut stay = self.voters().filter(|(actor, _)| !self.is_gone(actor, after));
        endorsed >= self.required()
            || (Policy::Majority.is_met(endorsed, self.voters().count())
                && stay.all(|(actor, _)| has_endorsed(actor)))
    }

    /// Whether any voter is [gone](Self::is_gone) in `after`.
    pub(crate) fn loses_voter(&self, after: &Self) -> bool {
        self.voters().any(|(actor, _)| self.is_gone(actor, after))
    }

    /// Whether an actor has left the network, or has replaced its peer and kept its authorities. An actor that only lost its vote can still
    /// endorse earlier heights. New authorities may belong to somebody else, who would then sign in the actor's name.
    fn is_gone(&self, actor: &str, after: &Self) -> bool {
        match (self.seats.get(actor), after.seats.get(actor)) {
            (Some(seat), Some(later)) => {
                seat.authorities == later.authorities && later.peer.is_some() && seat.peer != later.peer
            }
            (_, later) => later.is_none(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Actors by letter, each with its peer; a capital one has another peer.
    fn quorum(finality: Policy, actors: &str) -> Quorum {
        let voters = actors
            .chars()
            .map(|letter| (letter.to_lowercase().to_string(), letter.to_string()));
        Quorum::of_voters(finality, voters)
    }

    fn is_final(finality: Policy, voters: &str, after: &str, endorsed: &str) -> bool {
        quorum(finality, voters).is_met(&quorum(finality, after), |actor| endorsed.contains(actor))
    }

    #[test]
    fn who_is_removed_or_replaced_is_not_waited_for() {
        assert!(!is_final(Policy::All, "abc", "abc", "ab"));
        assert!(is_final(Policy::All, "abc", "ab", "ab"));
        assert!(is_final(Policy::All, "abc", "abC", "ab"));
        assert!(!is_final(Policy::All, "abc", "ab", "ac"), "b stays");
        assert!(is_final(Policy::AtLeast(3), "abc", "abd", "ab"));
        assert!(is_final(Policy::Majority, "abcde", "abc", "ade"));
    }

    #[test]
    fn never_is_less_than_a_majority_of_all_who_voted_enough() {
        assert!(!is_final(Policy::All, "abcd", "ab", "ab"));
        assert!(is_final(Policy::All, "abcd", "ab", "abc"));
        assert!(!is_final(Policy::All, "ab", "a", "a"));
        assert!(
            is_final(Policy::AtLeast(1), "abc", "abc", "a"),
            "the actors have agreed on less"
        );
    }

    #[test]
    fn who_only_loses_its_vote_or_its_authorities_is_waited_for() {
        let (before, has) = (quorum(Policy::All, "abc"), |actor: &str| "ab".contains(actor));
        let changed = |change: fn(&mut Seat)| {
            let mut after = quorum(Policy::All, "abC");
            after.seats.get_mut("c").into_iter().for_each(change);
            after
        };
        assert!(before.is_met(&changed(|_| ()), has));
        assert!(!before.is_met(&changed(|seat| seat.authorities = Digest([1; 32])), has));
        let without_vote = changed(|seat| (seat.votes, seat.peer) = (false, Some("c".to_owned())));
        assert!(!before.is_met(&without_vote, has));
    }
}
