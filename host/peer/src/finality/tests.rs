//! Which heights are final and sealed, and what is remembered.

use super::*;
use e2l_ledger::{Policy, Quorum};

fn header(height: u64) -> Digest {
    Digest([100 + height as u8; 32])
}

/// `me` of three, at the genesis.
fn three(policy: Policy) -> Finality {
    let mut finality = Finality::new(era(0, policy, &["me", "one", "two"]), "me", 0);
    finality.executed(0, header(0));
    finality.endorsed(0);
    finality
}

fn execute(finality: &mut Finality, heights: std::ops::RangeInclusive<u64>) {
    for height in heights {
        finality.executed(height, header(height));
        finality.endorsed(height);
    }
}

#[test]
fn a_majority_makes_a_height_final_and_all_seal_it() {
    let mut finality = three(Policy::Majority);
    execute(&mut finality, 1..=2);
    assert_eq!(finality.advance(), 0, "nobody else has spoken");
    finality.voted("one", 1, header(1), None);
    assert_eq!(finality.advance(), 1);
    assert_eq!(finality.endorsed_by(1), ["me", "one"]);
    // An endorsement covers all below.
    finality.voted("two", 2, header(2), None);
    assert_eq!((finality.advance(), finality.sealed_height()), (2, 1));
    finality.voted("one", 2, header(2), None);
    assert_eq!((finality.advance(), finality.sealed_height()), (2, 2));
}

#[test]
fn votes_that_come_before_the_own_result_count_after_it() {
    let mut finality = three(Policy::Majority);
    for actor in ["one", "two"] {
        finality.voted(actor, 1, header(1), None);
    }
    assert_eq!(finality.advance(), 0, "this peer has not executed it");
    execute(&mut finality, 1..=1);
    assert_eq!(finality.advance(), 1);
}

#[test]
fn a_conflicting_endorsement_stops_nothing_and_ends_with_a_matching_one() {
    let mut finality = three(Policy::Majority);
    finality.voted("two", 2, header(9), None);
    execute(&mut finality, 1..=3);
    finality.voted("two", 3, header(9), None);
    finality.voted("one", 3, header(3), None);
    assert_eq!((finality.advance(), finality.conflict("two")), (3, Some(2)));
    assert_eq!(finality.endorsed_by(2), ["me", "one"]);
    finality.voted("two", 2, header(2), None);
    assert_eq!(finality.conflict("two"), None);
    // Otherwise a founder could halt everybody with a second block from the time when it was the only voter.
    finality.voted("two", 1, header(9), None);
    assert_eq!(finality.conflict("two"), None);
}

#[test]
fn nothing_becomes_final_after_a_halt() {
    let mut finality = three(Policy::Majority);
    execute(&mut finality, 1..=1);
    finality.halt();
    finality.voted("one", 1, header(1), None);
    assert_eq!(finality.advance(), 0);
}

#[test]
fn the_policy_of_all_waits_for_all() {
    let mut finality = three(Policy::All);
    execute(&mut finality, 1..=1);
    finality.voted("one", 1, header(1), None);
    assert_eq!(finality.advance(), 0);
    finality.voted("two", 1, header(1), None);
    assert_eq!(finality.advance(), 1);
}

#[test]
fn a_liar_fills_no_memory() {
    let mut finality = three(Policy::Majority);
    for height in 0..5000 {
        finality.voted("one", 1000 + height, Digest::ZERO, None);
    }
    assert!(finality.witnesses["one"].ahead.len() <= AHEAD);
}

#[test]
fn what_this_peer_has_only_executed_is_no_endorsement_of_its_own() {
    let mut finality = three(Policy::Majority);
    finality.executed(1, header(1));
    finality.voted("one", 1, header(1), None);
    assert_eq!(finality.advance(), 0, "one of three is no majority");
    assert_eq!(finality.endorsed_by(1), ["one"]);
    finality.endorsed(1);
    assert_eq!(finality.advance(), 1);
    assert_eq!(finality.endorsed_by(1), ["me", "one"]);
}

#[test]
fn votes_about_what_is_forgotten_are_compared_too() {
    let mut finality = three(Policy::Majority);
    let last = AHEAD as u64 + 200;
    execute_far(&mut finality, last);
    finality.voted("one", last, far(last), None);
    assert_eq!(finality.advance(), last);
    assert!(finality.has_forgotten(3) && !finality.has_forgotten(last + 1));
    finality.voted("two", 3, far(4), Some(far(3)));
    assert_eq!(finality.conflict("two"), Some(3));
    assert!(finality.has_forgotten(3), "it is not remembered again");
}

fn far(height: u64) -> Digest {
    let mut digest = [7; 32];
    digest[..8].copy_from_slice(&height.to_be_bytes());
    Digest(digest)
}

fn execute_far(finality: &mut Finality, last: u64) {
    for height in 1..=last {
        finality.executed(height, far(height));
        finality.endorsed(height);
    }
}

/// Voters from a height on. A name after a slash is that of another peer than the first.
fn era(from: u64, policy: Policy, voters: &[&str]) -> Era {
    let voters = voters.iter().map(|voter| {
        let (actor, peer) = voter.split_once('/').unwrap_or((voter, "peer"));
        (actor.to_owned(), peer.to_owned())
    });
    Era::new(from, Quorum::of_voters(policy, voters))
}

#[test]
fn each_height_is_decided_by_those_who_vote_about_it() {
    let mut finality = three(Policy::Majority);
    finality.begin(era(3, Policy::Majority, &["four", "me", "one", "two"]));
    execute(&mut finality, 1..=4);
    finality.voted("one", 4, header(4), None);
    assert_eq!(finality.advance(), 2, "two of three, and two of four");
    assert_eq!((finality.voters(2), finality.voters(3)), (3, 4));
    finality.voted("four", 3, header(3), None);
    assert_eq!(finality.advance(), 3);
    assert_eq!(finality.endorsed_by(2), ["me", "one"], "four had no say");
    assert_eq!(finality.endorsed_by(3), ["four", "me", "one"]);
    finality.voted("two", 4, header(4), None);
    assert_eq!(finality.advance(), 4);
    assert!(finality.is_sealed(3) && !finality.is_sealed(4));
    assert_eq!(finality.sealed_height(), 3);
}

#[test]
fn who_has_left_is_not_waited_for_and_does_not_count() {
    let mut finality = three(Policy::All);
    finality.begin(era(2, Policy::All, &["me", "one"]));
    execute(&mut finality, 1..=3);
    finality.voted("one", 3, header(3), None);
    assert_eq!(finality.advance(), 3);
    finality.voted("two", 2, header(2), Some(header(2)));
    assert!(!finality.is_sealed(1), "it has no vote about height 2");
    finality.voted("two", 1, header(1), Some(header(1)));
    assert!(finality.is_sealed(1) && finality.is_sealed(3));
    assert_eq!(finality.endorsed_by(3), ["me", "one"]);
}

#[test]
fn heights_that_one_has_missed_who_left_are_never_sealed() {
    let mut finality = three(Policy::Majority);
    finality.begin(era(3, Policy::Majority, &["me", "one"]));
    execute(&mut finality, 1..=4);
    finality.voted("two", 1, header(1), None);
    finality.voted("one", 4, header(4), None);
    assert_eq!(finality.advance(), 4);
    assert_eq!(finality.sealed_height(), 4);
    assert!(finality.is_sealed(1) && !finality.is_sealed(2) && finality.is_sealed(3));
}

#[test]
fn who_is_gone_for_good_can_be_removed_where_all_must_endorse() {
    let mut finality = three(Policy::All);
    // Another change came before the removal: it took a vote from nobody.
    finality.begin(era(3, Policy::AtLeast(3), &["me", "one", "two"]));
    finality.begin(era(5, Policy::AtLeast(2), &["me", "one"]));
    execute(&mut finality, 1..=4);
    finality.voted("one", 3, header(3), None);
    assert_eq!(finality.advance(), 0, "the removal is at height 4");
    finality.voted("one", 4, header(4), None);
    assert_eq!(finality.advance(), 4);
    // It may come back at once.
    finality.begin(era(7, Policy::All, &["me", "one", "two"]));
    execute(&mut finality, 5..=7);
    finality.voted("one", 7, header(7), None);
    assert_eq!(finality.advance(), 6);
}

#[test]
fn a_new_peer_does_not_speak_about_the_heights_of_the_lost_one() {
    let mut finality = three(Policy::All);
    execute(&mut finality, 1..=3);
    finality.voted("one", 2, header(2), None);
    assert_eq!(finality.advance(), 0);
    // The block that replaces it is at height 3. What the new one says alone makes nothing final that cannot be proven.
    finality.begin(era(4, Policy::All, &["me", "one", "two/new"]));
    execute(&mut finality, 4..=4);
    finality.voted("two", 4, header(4), None);
    assert_eq!(finality.advance(), 0, "one has not endorsed the replacement");
    finality.voted("one", 3, header(3), None);
    assert_eq!(finality.advance(), 3);
    assert_eq!(finality.endorsed_by(3), ["me", "one"]);
    finality.voted("one", 4, header(4), None);
    assert_eq!(finality.advance(), 4);
    assert!(finality.is_sealed(4) && !finality.is_sealed(3));
}

#[test]
fn false_endorsements_of_all_future_heights_push_out_no_true_one() {
    let mut finality = three(Policy::All);
    execute(&mut finality, 1..=1);
    for height in 0..AHEAD as u64 {
        finality.voted("two", 2 + height, Digest::ZERO, None);
    }
    finality.voted("two", 1, header(1), None);
    assert_eq!(finality.witnesses["two"].endorsed, 1);
}

/// A search through all eras for each vote would need hours here.
#[test]
fn eras_that_are_never_sealed_do_not_slow_down_votes() {
    const ERAS: u64 = 5000;
    let mut finality = three(Policy::Majority);
    for height in 1..=20 * ERAS {
        if height <= ERAS {
            let replaced = format!("two/peer-{height}");
            finality.begin(era(height + 1, Policy::Majority, &["me", "one", &replaced]));
        }
        finality.executed(height, header(1));
        finality.endorsed(height);
        finality.voted("one", height, header(1), None);
        assert_eq!((finality.advance(), finality.sealed_height()), (height, 0));
    }
    let own = Some(header(1));
    for height in [7, 2 * ERAS] {
        finality.voted("two", height, header(1), own);
        assert_eq!(finality.sealed_height(), height);
    }
}
