//! An actor tries to make honest leaders pay for what it sends.

use super::fixture::{Attack, HONEST};
use super::malicious_peer::ACTOR;
use e2l_identity::{Identity, Validity};
use e2l_ledger::governance::{Decision, GOVERNANCE, function};
use e2l_ledger::{Block, Call, Canonical, Digest, Envelope, Role, SignedRequest, Signer};
use e2l_tests::TIMEOUT;
use futures::future::join_all;

const QUOTA: usize = 64 << 20;

fn approval(fixture: &Attack, admin: &Identity, nonce: u64, argument: Vec<u8>) -> Envelope {
    let call = Call {
        chaincode: GOVERNANCE.to_owned(),
        function: function::APPROVE.to_owned(),
        argument,
    };
    let nonce = u128::from(nonce).to_be_bytes();
    Envelope::Request(SignedRequest::sign(
        fixture.members.digest(),
        0,
        nonce,
        5000,
        call,
        admin,
    ))
}

/// As the leader, the actor orders padded approvals until its admins have nearly used three quotas. Returns the height.
async fn use_up_quota(fixture: &Attack, admin: &Identity) -> u64 {
    let (mut story, mut left) = (fixture.liar.beginning.clone(), 3 * QUOTA - 20_000);
    while left > 1000 {
        let request = approval(fixture, admin, story.height, vec![0; left.min(4_000_000)]);
        left = left.saturating_sub(request.size() + 256);
        let payload = fixture
            .liar
            .continue_story(&mut story, (request, admin.certificate().der().to_vec()));
        fixture.liar.propose(payload, None);
        fixture
            .until("it is final", TIMEOUT, |all| {
                all.iter().all(|one| one.final_height == story.height)
            })
            .await;
    }
    story.height
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn decisions_with_new_certificates_at_the_end_of_a_quota_cost_the_leader_nothing() {
    let mut fixture = Attack::start_with(&["--limit", &format!("actor_daily_bytes={QUOTA}")]).await;
    let admin = fixture.members.identity(ACTOR, Role::Admin, "admin").unwrap();
    let filled = use_up_quota(&fixture, &admin).await;
    fixture.liar.stop().await;

    let decide = async |nonce: u64| {
        let validity = Validity::days(jiff::Timestamp::now(), 1);
        let key = fixture.another_identity(admin.certificate().member().clone(), validity);
        let request = approval(
            &fixture,
            &key,
            nonce,
            Decision {
                proposal: Digest::ZERO,
            }
            .encode(),
        );
        let client = fixture.members.only(&key, HONEST[0]).unwrap();
        let answer = client.submit(request.encode().into()).await;
        answer.is_err_and(|error| error.to_string().contains("may write in a day"))
    };
    for first in (1000..).step_by(8) {
        if join_all((first..first + 8).map(&decide)).await.contains(&true) {
            break;
        }
        assert!(first < 2000, "the quota does not stop the decisions");
    }
    let last = fixture.status(0).await.final_height;
    assert!(last > filled);
    for height in filled + 1..=last {
        let block = Block::decode(&fixture.readers[0].block(height).await.unwrap().block).unwrap();
        assert!(
            block.outcomes().all(|outcome| !outcome.refused),
            "block {height} has a refused envelope"
        );
    }
}
