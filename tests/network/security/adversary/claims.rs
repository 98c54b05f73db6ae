//! What a malicious peer claims of others when they start again.

use super::fixture::{Attack, HONEST};
use e2l_ledger::{Digest, SignedVote, Vote};
use e2l_tests::{TIMEOUT, wait_until};

#[tokio::test(flavor = "multi_thread")]
async fn a_vote_that_its_key_has_not_signed_does_not_halt_a_peer() {
    let mut fixture = Attack::start("majority").await;
    let vote = Vote {
        network: fixture.members.digest(),
        height: 1 << 62,
        header: Digest([7; 32]),
    };
    let key = fixture.members.signing_key(HONEST[1]).unwrap();
    let by_liar = SignedVote::sign(vote, &fixture.liar.signing_key);
    let relabelled = SignedVote {
        key: key.public_key(),
        ..by_liar.clone()
    };
    let network = Digest::ZERO;
    let of_another_network = SignedVote::sign(Vote { network, ..vote }, &key);
    for forged in [by_liar, relabelled, of_another_network] {
        fixture.network.stop_peer(HONEST[1]);
        fixture.liar.show_callers_vote(HONEST[1], &forged);
        fixture.network.start_peer(HONEST[1]);
        wait_until("it has asked the liar", TIMEOUT, || {
            fixture.liar.has_shown_callers_vote().then_some(())
        });
        fixture.liar.others_vote().await;
    }
    // Without the malicious peer each of the two needs the other's vote.
    fixture.the_honest_go_on(0).await;
}
