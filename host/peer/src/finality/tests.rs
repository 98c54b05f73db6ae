//! Who is waited for, what stops finality, and what is remembered.

use super::*;
use e2l_ledger::{Acknowledgement, Endorsement, Policy, Quorum};

fn proposal(height: u64) -> Digest {
    Digest([height as u8; 32])
}

fn header(height: u64) -> Digest {
    Digest([100 + height as u8; 32])
}

fn acknowledged(height: u64, proposal: Digest) -> Vote {
    Vote::Acknowledgement(Acknowledgement {
        network: Digest::ZERO,
        height,
        proposal,
    })
}

fn endorsed(height: u64, header: Digest) -> Vote {
    Vote::Endorsement(Endorsement {
        network: Digest::ZERO,
        height,
        header,
    })
}

/// `me` of three, with links to both others, who have acknowledged the genesis.
fn three(policy: Policy) -> Finality {
    let mut finality = Finality::new(era(0, policy, &["me", "one", "two"]), "me", 0);
    finality.executed(0, proposal(0), header(0));
    finality.endorsed(0);
    for actor in ["one", "two"] {
        finality.linked(actor, true);
    }
    finality.advance(Instant::now());
    finality
}

fn execute(finality: &mut Finality, heights: std::ops::RangeInclusive<u64>) {
    for height in heights {
        finality.executed(height, proposal(height), header(height));
        finality.endorsed(height);
    }
}

#[test]
fn a_majority_of_endorsements_and_everybodys_acknowledgement_make_a_height_final() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    execute(&mut finality, 1..=2);
    assert_eq!(finality.advance(now), 0, "nobody else has spoken");
    finality.voted("one", &endorsed(1, header(1)), None);
    assert_eq!(
        finality.advance(now),
        0,
        "the third has a link and has not acknowledged"
    );
    finality.voted("two", &acknowledged(2, proposal(2)), None);
    assert_eq!(finality.advance(now), 1);
    assert_eq!(finality.endorsed_by(1), ["me", "one"]);
    // An endorsement covers all below.
    finality.voted("two", &endorsed(2, header(2)), None);
    finality.voted("one", &acknowledged(2, proposal(2)), None);
    assert_eq!(finality.advance(now), 2);
    assert_eq!(finality.sealed_height(), 1);
    finality.voted("one", &endorsed(2, header(2)), None);
    finality.advance(now);
    assert_eq!(finality.sealed_height(), 2);
}

#[test]
fn votes_that_come_before_the_own_result_count_after_it() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    for actor in ["one", "two"] {
        finality.voted(actor, &endorsed(1, header(1)), None);
    }
    assert_eq!(finality.advance(now), 0, "this peer has not executed it");
    execute(&mut finality, 1..=1);
    assert_eq!(finality.advance(now), 1);
}

#[test]
fn who_has_no_link_is_not_waited_for() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    execute(&mut finality, 1..=1);
    finality.voted("one", &endorsed(1, header(1)), None);
    finality.linked("two", false);
    assert_eq!(finality.advance(now), 1);
}

#[test]
fn who_is_silent_is_waited_for_a_second_and_then_not_before_it_has_caught_up() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    execute(&mut finality, 1..=1);
    finality.voted("one", &endorsed(1, header(1)), None);
    assert_eq!(finality.advance(now), 0);
    assert_eq!(finality.advance(now + SUSPECT_AFTER / 2), 0);
    assert_eq!(finality.advance(now + SUSPECT_AFTER), 1);
    // The next height does not wait for it again.
    execute(&mut finality, 2..=2);
    finality.voted("one", &endorsed(2, header(2)), None);
    assert_eq!(finality.advance(now + SUSPECT_AFTER), 2);
    // It has caught up: it is waited for again.
    finality.voted("two", &acknowledged(2, proposal(2)), None);
    finality.advance(now + SUSPECT_AFTER);
    execute(&mut finality, 3..=3);
    finality.voted("one", &endorsed(3, header(3)), None);
    assert_eq!(finality.advance(now + SUSPECT_AFTER), 2);
}

#[test]
fn two_stories_about_what_was_ordered_stop_finality() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    execute(&mut finality, 1..=1);
    finality.voted("one", &endorsed(1, header(1)), None);
    finality.voted("two", &acknowledged(1, proposal(9)), None);
    assert_eq!(finality.advance(now + 2 * SUSPECT_AFTER), 0);
    assert_eq!(finality.advance(now + 4 * SUSPECT_AFTER), 0);
    let found = &finality.divergences()[0];
    assert_eq!(
        (found.actor.as_str(), found.height, found.what),
        ("two", 1, Disputed::Proposal)
    );
}

#[test]
fn one_other_result_does_not_stop_finality_and_a_majority_of_them_does() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    execute(&mut finality, 1..=1);
    finality.voted("two", &acknowledged(1, proposal(1)), None);
    finality.voted("two", &endorsed(1, header(9)), None);
    finality.voted("one", &endorsed(1, header(1)), None);
    assert_eq!(finality.advance(now), 1);
    assert_eq!(
        finality.endorsed_by(1),
        ["me", "one"],
        "the other result is no endorsement"
    );
    assert_eq!(finality.outvoted(), None);

    execute(&mut finality, 2..=2);
    for actor in ["one", "two"] {
        finality.voted(actor, &acknowledged(2, proposal(2)), None);
        finality.voted(actor, &endorsed(2, header(9)), None);
    }
    assert_eq!(
        finality.advance(now),
        1,
        "this peer's own result is the wrong one"
    );
    assert_eq!(finality.outvoted(), Some(2));
}

#[test]
fn the_policy_of_all_waits_for_all() {
    let (mut finality, now) = (three(Policy::All), Instant::now());
    execute(&mut finality, 1..=1);
    finality.voted("one", &endorsed(1, header(1)), None);
    finality.linked("two", false);
    assert_eq!(finality.advance(now + 2 * SUSPECT_AFTER), 0);
    finality.voted("two", &endorsed(1, header(1)), None);
    assert_eq!(finality.advance(now + 2 * SUSPECT_AFTER), 1);
}

#[test]
fn a_liar_fills_no_memory() {
    let mut finality = three(Policy::Majority);
    execute(&mut finality, 1..=1);
    for lie in 0..200 {
        finality.voted("two", &endorsed(1, Digest([lie; 32])), None);
    }
    assert_eq!(finality.divergences().len(), DIVERGENCES);
    assert_eq!(finality.divergences()[0].other, Digest([192; 32]), "the newest");
    assert_eq!(finality.news().len(), DIVERGENCES);
    assert_eq!(finality.news(), [], "nobody is told twice");
    for height in 0..5000 {
        finality.voted("one", &endorsed(1000 + height, Digest::ZERO), None);
    }
    assert!(finality.witnesses["one"].endorsed_ahead.len() <= AHEAD);
}

#[test]
fn past_divergences_hide_no_dispute_and_no_later_one() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    execute(&mut finality, 1..=20);
    for height in 1..=12 {
        finality.voted("two", &endorsed(height, header(99)), None);
    }
    assert!(
        finality.divergences().iter().any(|found| found.height == 12),
        "later ones are seen"
    );
    finality.voted("one", &endorsed(13, header(13)), None);
    finality.voted("two", &acknowledged(13, proposal(13)), None);
    assert_eq!(finality.advance(now), 13, "one other result stops nothing");
    finality.voted("two", &acknowledged(14, proposal(99)), None);
    finality.voted("one", &endorsed(14, header(14)), None);
    assert_eq!(finality.advance(now), 13, "another proposal does");
}

#[test]
fn what_this_peer_has_only_executed_is_no_endorsement_of_its_own() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    finality.executed(1, proposal(1), header(1));
    finality.voted("one", &endorsed(1, header(1)), None);
    finality.voted("two", &acknowledged(1, proposal(1)), None);
    assert_eq!(finality.advance(now), 0, "one of three is no majority");
    assert_eq!(finality.endorsed_by(1), ["one"]);
    finality.endorsed(1);
    assert_eq!(finality.advance(now), 1);
    assert_eq!(finality.endorsed_by(1), ["me", "one"]);
}

#[test]
fn votes_about_what_is_forgotten_are_compared_too() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    let last = AHEAD as u64 + 200;
    execute_far(&mut finality, last);
    for actor in ["one", "two"] {
        finality.voted(actor, &endorsed(last, far(last)), None);
    }
    assert_eq!(finality.advance(now), last);
    assert!(finality.has_forgotten(3) && !finality.has_forgotten(last + 1));
    let own = Own {
        proposal: far(3),
        header: far(3),
    };
    finality.voted("two", &acknowledged(3, far(3)), Some(own));
    assert_eq!(finality.disputes().count(), 0);
    finality.voted("two", &acknowledged(3, far(4)), Some(own));
    assert_eq!(finality.disputes().next().unwrap().height, 3);
    assert!(finality.has_forgotten(3), "it is not remembered again");
}

fn far(height: u64) -> Digest {
    let mut digest = [7; 32];
    digest[..8].copy_from_slice(&height.to_be_bytes());
    Digest(digest)
}

fn execute_far(finality: &mut Finality, last: u64) {
    for height in 1..=last {
        finality.executed(height, far(height), far(height));
        finality.endorsed(height);
    }
}

#[test]
fn a_header_of_another_proposal_is_another_chain() {
    let mut finality = three(Policy::Majority);
    execute(&mut finality, 1..=1);
    let own = Own {
        proposal: proposal(1),
        header: header(1),
    };
    finality.stands_on("two", 1, proposal(1), &own);
    assert_eq!(finality.disputes().count(), 0);
    finality.stands_on("two", 1, proposal(2), &own);
    assert_eq!(finality.disputes().count(), 1);
    finality.stands_on("nobody", 1, proposal(2), &own);
    assert_eq!(finality.disputes().count(), 1);
}

#[test]
fn an_accepted_dispute_stops_nothing_until_the_actor_is_back_and_diverges_anew() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    execute(&mut finality, 1..=3);
    finality.linked("two", false);
    finality.voted("two", &acknowledged(2, proposal(9)), None);
    finality.voted("one", &endorsed(2, header(2)), None);
    assert_eq!(finality.advance(now), 0);
    finality.accept("two", 2);
    assert_eq!(finality.advance(now), 2);
    finality.voted("two", &acknowledged(3, proposal(9)), None);
    finality.voted("one", &endorsed(3, header(3)), None);
    assert_eq!(finality.advance(now), 3, "it is still on its other chain");
    // It has restored its ledger, and is watched again.
    execute(&mut finality, 4..=5);
    finality.voted("two", &acknowledged(4, proposal(4)), None);
    assert_eq!(finality.accepted().count(), 0);
    finality.voted("one", &endorsed(5, header(5)), None);
    finality.voted("two", &acknowledged(5, proposal(9)), None);
    assert_eq!(finality.advance(now + 2 * SUSPECT_AFTER), 3);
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
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    finality.begin(era(3, Policy::Majority, &["four", "me", "one", "two"]));
    finality.linked("four", true);
    execute(&mut finality, 1..=4);
    for actor in ["one", "two", "four"] {
        finality.voted(actor, &acknowledged(4, proposal(4)), None);
    }
    finality.voted("one", &endorsed(4, header(4)), None);
    assert_eq!(finality.advance(now), 2, "two of three, and two of four");
    assert_eq!((finality.voters(2), finality.voters(3)), (3, 4));
    finality.voted("four", &endorsed(3, header(3)), None);
    assert_eq!(finality.advance(now), 3);
    assert_eq!(finality.endorsed_by(2), ["me", "one"], "four had no say");
    assert_eq!(finality.endorsed_by(3), ["four", "me", "one"]);
    finality.voted("two", &endorsed(4, header(4)), None);
    assert_eq!(finality.advance(now), 4);
    assert!(finality.is_sealed(3) && !finality.is_sealed(4));
    assert_eq!(finality.sealed_height(), 3);
}

#[test]
fn who_has_left_is_not_waited_for_and_does_not_count() {
    let (mut finality, now) = (three(Policy::All), Instant::now());
    finality.begin(era(2, Policy::All, &["me", "one"]));
    execute(&mut finality, 1..=3);
    finality.voted("one", &endorsed(3, header(3)), None);
    assert_eq!(finality.advance(now), 0, "two votes about height 1");
    finality.voted("two", &endorsed(2, header(2)), None);
    assert_eq!(finality.advance(now), 0, "it has no vote about height 2");
    finality.voted("two", &endorsed(1, header(1)), None);
    assert_eq!(finality.advance(now), 3);
    assert!(finality.is_sealed(1) && finality.is_sealed(3));
    assert_eq!(finality.endorsed_by(3), ["me", "one"]);
}

#[test]
fn heights_that_one_has_missed_who_left_are_never_sealed() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    finality.begin(era(3, Policy::Majority, &["me", "one"]));
    execute(&mut finality, 1..=4);
    finality.voted("two", &endorsed(1, header(1)), None);
    finality.voted("one", &endorsed(4, header(4)), None);
    // It does not acknowledge height 2 either: it is waited for once, and then no more.
    assert_eq!((finality.advance(now), finality.advance(now)), (1, 1));
    assert_eq!(finality.advance(now + SUSPECT_AFTER), 4);
    assert_eq!(finality.sealed_height(), 4);
    assert!(finality.is_sealed(1) && !finality.is_sealed(2) && finality.is_sealed(3));
}

#[test]
fn who_is_gone_for_good_can_be_removed_where_all_must_endorse() {
    let (mut finality, now) = (three(Policy::All), Instant::now());
    finality.linked("two", false);
    // Another change came before the removal: it took a vote from nobody.
    finality.begin(era(3, Policy::AtLeast(3), &["me", "one", "two"]));
    finality.begin(era(5, Policy::AtLeast(2), &["me", "one"]));
    execute(&mut finality, 1..=4);
    finality.voted("one", &endorsed(3, header(3)), None);
    assert_eq!(finality.advance(now), 0, "the removal is at height 4");
    finality.voted("one", &endorsed(4, header(4)), None);
    assert_eq!(finality.advance(now), 4);
    // It may come back at once.
    finality.begin(era(7, Policy::All, &["me", "one", "two"]));
    execute(&mut finality, 5..=7);
    finality.voted("one", &endorsed(7, header(7)), None);
    assert_eq!(finality.advance(now), 6);
}

#[test]
fn a_new_peer_does_not_speak_about_the_heights_of_the_lost_one() {
    let (mut finality, now) = (three(Policy::All), Instant::now());
    finality.linked("two", false);
    execute(&mut finality, 1..=3);
    finality.voted("one", &endorsed(2, header(2)), None);
    assert_eq!(finality.advance(now), 0);
    // The block that replaces it is at height 3. What the new one says alone makes nothing final that cannot be proven.
    finality.begin(era(4, Policy::All, &["me", "one", "two/new"]));
    execute(&mut finality, 4..=4);
    finality.voted("two", &endorsed(4, header(4)), None);
    assert_eq!(finality.advance(now), 0, "one has not endorsed the replacement");
    finality.voted("one", &endorsed(3, header(3)), None);
    assert_eq!(finality.advance(now), 3);
    assert_eq!(finality.endorsed_by(3), ["me", "one"]);
    finality.voted("one", &endorsed(4, header(4)), None);
    assert_eq!(finality.advance(now), 4);
    assert!(finality.is_sealed(4) && !finality.is_sealed(3));
}

#[test]
fn a_founder_outvotes_nobody_at_a_height_where_it_was_alone() {
    let mut finality = Finality::new(era(0, Policy::Majority, &["one"]), "me", 2);
    finality.begin(era(2, Policy::Majority, &["me", "one", "two"]));
    let own = Own {
        proposal: proposal(1),
        header: header(1),
    };
    finality.voted("one", &endorsed(1, Digest([7; 32])), Some(own));
    assert_eq!(finality.divergences().len(), 1);
    assert_eq!(finality.outvoted(), None);
}

#[test]
fn an_acknowledgement_of_a_future_height_is_forgotten_when_its_signer_does_not_stand_by_it() {
    // Whether the signer answers, the height that it claims, and whether its acknowledgement of height 5 is kept.
    for (linked, claimed, is_kept) in [(true, 4, true), (true, 3, false), (false, 4, false)] {
        let (mut finality, now) = (three(Policy::Majority), Instant::now());
        finality.voted("two", &acknowledged(5, proposal(99)), None);
        finality.claims("two", claimed);
        finality.linked("two", linked);
        for early in [now, now + Duration::from_secs(34)] {
            assert!(finality.forget_abandoned(early).is_empty());
        }
        let lost = finality.forget_abandoned(now + witness::ABANDONED_AFTER);
        assert_eq!(lost.is_empty(), is_kept);
        assert_eq!(finality.announces_rival("two", 5, &proposal(5)), is_kept);
        execute(&mut finality, 1..=5);
        assert_eq!(finality.disputes().next().is_some(), is_kept);
    }
}

#[test]
fn a_signer_that_comes_back_in_time_gets_the_whole_time_again() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    finality.voted("two", &acknowledged(1, proposal(99)), None);
    for (second, linked) in [(0, false), (30, true), (100, true), (101, false), (131, false)] {
        finality.linked("two", linked);
        finality.forget_abandoned(now + Duration::from_secs(second));
    }
    assert!(finality.announces_rival("two", 1, &proposal(1)));
}

#[test]
fn false_endorsements_of_all_future_heights_push_out_no_true_one() {
    let mut finality = three(Policy::All);
    execute(&mut finality, 1..=1);
    for height in 0..AHEAD as u64 {
        finality.voted("two", &endorsed(2 + height, Digest::ZERO), None);
    }
    finality.voted("two", &endorsed(1, header(1)), None);
    assert_eq!(finality.witnesses["two"].endorsed, 1);
}

/// A search through all eras for each vote would need hours here.
#[test]
fn eras_that_are_never_sealed_do_not_slow_down_votes() {
    const ERAS: u64 = 5000;
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    finality.linked("two", false);
    for height in 1..=20 * ERAS {
        if height <= ERAS {
            let replaced = format!("two/peer-{height}");
            finality.begin(era(height + 1, Policy::Majority, &["me", "one", &replaced]));
        }
        finality.executed(height, proposal(1), header(1));
        finality.endorsed(height);
        finality.voted("one", &endorsed(height, header(1)), None);
        assert_eq!((finality.advance(now), finality.sealed_height()), (height, 0));
    }
    let own = Some(Own {
        proposal: proposal(1),
        header: header(1),
    });
    for height in [7, 2 * ERAS] {
        finality.voted("two", &endorsed(height, header(1)), own);
        assert_eq!(finality.sealed_height(), height);
    }
}

#[test]
fn a_liar_and_a_peer_on_another_chain_do_not_outvote_this_peer() {
    let (mut finality, now) = (three(Policy::Majority), Instant::now());
    execute(&mut finality, 1..=1);
    for actor in ["one", "two"] {
        finality.voted(actor, &endorsed(1, header(9)), None);
    }
    finality.voted("one", &acknowledged(1, proposal(9)), None);
    assert!(
        finality
            .disputes()
            .map(|found| found.what)
            .eq([Disputed::Proposal])
    );
    assert_eq!(finality.outvoted(), None);
    finality.accept("one", 1);

    // The other honest peer is restored, and the liar has gone.
    finality.linked("two", false);
    execute(&mut finality, 2..=2);
    finality.voted("one", &endorsed(2, header(2)), None);
    assert_eq!((finality.advance(now), finality.outvoted()), (2, None));
}
