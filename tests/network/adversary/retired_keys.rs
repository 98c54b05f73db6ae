//! A liar holds a key of an honest peer that is revoked, has expired, or has lost its authority.

use super::leaving::{decide, deciding_blocks};
use super::malicious_peer::ACTOR;
use super::outgoing::revocation;
use super::stage::{HONEST, Stage};
use super::unprovable::tell;
use crate::hostile_input::issue;
use e2l_client::Verifier;
use e2l_client::wire::{AnnounceRequest, GetBlockReply, StandingReply};
use e2l_identity::{Authority, Identity, Validity, write_pins};
use e2l_ledger::governance::Change;
use e2l_ledger::proof::{Evidence, FinalHeaderProof, Pin, Signed};
use e2l_ledger::{Block, Canonical, Digest, Endorsement, Header, Member, SignedVote, Signer, Vote};
use e2l_tests::{PATIENCE, announce, event};
use std::sync::Arc;
use std::time::Duration;
use time::OffsetDateTime;

const VICTIM: &str = HONEST[1];
/// A height that no ledger reaches.
pub const FAR: u64 = 1 << 62;

fn one_day() -> Validity {
    Validity::days(OffsetDateTime::now_utc(), 1)
}

async fn until_sealed(stage: &Stage, height: u64) {
    stage
        .until("it is sealed", PATIENCE, |all| {
            all.iter().all(|one| one.sealed_height == height)
        })
        .await;
}

async fn revoked_key() -> (Stage, Identity) {
    let stage = Stage::set("majority").await;
    let key = stage.peer_identity(VICTIM, one_day());
    until_sealed(&stage, decide(&stage, revocation(&key), &HONEST).await.height).await;
    (stage, key)
}

/// The key expires after the genesis, so an empty ledger does not show that.
pub async fn expired_key() -> (Stage, Identity) {
    let mut stage = Stage::set("majority").await;
    let not_after = OffsetDateTime::now_utc() + time::Duration::SECOND;
    let key = stage.peer_identity(
        VICTIM,
        Validity {
            not_after,
            ..one_day()
        },
    );
    // The next block must be dated after the end of the certificate.
    tokio::time::sleep(Duration::from_secs(3)).await;
    stage.order(&mut stage.liar.beginning.clone(), 1).await;
    until_sealed(&stage, 1).await;
    (stage, key)
}

async fn key_of_former_authority() -> (Stage, Identity) {
    let stage = Stage::set("majority").await;
    let (config, former) = (
        stage.members.config(),
        Authority::create(VICTIM, one_day()).unwrap(),
    );
    let kept = config.actor(VICTIM).unwrap().authorities[0].clone();
    let mut story = stage.liar.beginning.clone();
    let mut change_to = |authorities| {
        let change = Change::Authorities {
            actor: VICTIM.to_owned(),
            authorities,
        };
        deciding_blocks(&stage, &mut story, ACTOR, vec![change], &HONEST)
    };
    let adding = change_to(vec![kept.clone(), former.certificate_der().to_vec()]);
    stage.liar.trust(VICTIM, &former);
    for (height, block) in (1..).zip([adding, change_to(vec![kept])].concat()) {
        stage.liar.raft.propose(block).await.unwrap();
        until_sealed(&stage, height).await;
    }
    let key = issue(&former, &config.network, Member::peer(VICTIM, "peer"), one_day());
    (stage, key)
}

fn endorsement(stage: &Stage, key: &Identity, height: u64, byte: u8) -> SignedVote {
    let (network, header) = (stage.members.digest(), Digest([byte; 32]));
    SignedVote::sign(
        Vote::Endorsement(Endorsement {
            network,
            height,
            header,
        }),
        key,
    )
}

/// The liar and the old key endorse a header.
pub fn forged_proof(stage: &Stage, key: &Identity, header: &Header) -> FinalHeaderProof {
    let vote = Vote::Endorsement(Endorsement {
        network: header.network,
        height: header.height,
        header: header.digest(),
    });
    let signers = [&*stage.liar.identity, key];
    FinalHeaderProof {
        header: header.clone(),
        descendants: Vec::new(),
        endorsements: signers
            .map(|signer| SignedVote::sign(vote.clone(), signer))
            .into(),
        certificates: signers.map(|signer| signer.certificate().der().to_vec()).into(),
    }
}

/// The victim starts again, and the liar shows it a forged vote for a great height. Finality then needs the victim.
async fn signs_after_forged_vote((mut stage, key): (Stage, Identity), restores: bool) {
    stage.network.stop_peer(VICTIM);
    if restores {
        stage.network.set_ledger_aside(VICTIM);
    }
    stage.liar.say_standing(StandingReply {
        votes: vec![endorsement(&stage, &key, FAR, 7).encode().into()],
        certificates: vec![key.certificate().der().to_vec().into()],
        final_height: FAR,
        term: stage.liar.term(),
        leads: true,
        voting: true,
        ..StandingReply::default()
    });
    stage.network.start_peer(VICTIM);
    stage.liar.others_vote().await;
    assert!(stage.liar.times_said() > 0);
    stage.the_honest_order_a_request().await;
}

/// The liar sends two contradicting votes of each key as evidence.
async fn send_evidence(stage: &Stage, keys: &[&Identity]) {
    let contradiction = |key: &Identity| {
        let [one, other] = [7, 8].map(|byte| {
            let SignedVote { vote, signature } = endorsement(stage, key, 1, byte);
            let certificate = key.certificate().der().to_vec();
            Signed {
                statement: vote,
                signature,
                certificate,
            }
        });
        Evidence::Votes(one, other).encode().into()
    };
    let request = AnnounceRequest {
        evidence: keys.iter().copied().map(contradiction).collect(),
        ..AnnounceRequest::default()
    };
    announce(&mut stage.liar.stub(HONEST[0]), request).await.unwrap();
}

/// The liar also sends evidence against itself, to show that evidence is read.
async fn is_not_convicted((stage, key): (Stage, Identity)) {
    send_evidence(&stage, &[&key, &stage.liar.identity]).await;
    stage.only_the_guilty_is_convicted(&HONEST);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_former_authority_does_not_end_a_peers_signing() {
    signs_after_forged_vote(key_of_former_authority().await, false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expired_key_does_not_end_a_restored_peers_signing() {
    signs_after_forged_vote(expired_key().await, true).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_key_does_not_end_a_restored_peers_signing() {
    signs_after_forged_vote(revoked_key().await, true).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_former_authority_does_not_convict_a_peer() {
    is_not_convicted(key_of_former_authority().await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expired_key_does_not_convict_a_peer() {
    is_not_convicted(expired_key().await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_key_does_not_convict_a_peer() {
    is_not_convicted(revoked_key().await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_thiefs_votes_for_future_heights_leave_room_for_the_true_ones() {
    let mut stage = Stage::set("all").await;
    let key = stage.peer_identity(VICTIM, one_day());
    for height in 1..=5 {
        for byte in [7, 8] {
            tell(
                &stage,
                HONEST[0],
                &key,
                &endorsement(&stage, &key, height, byte).vote,
            )
            .await;
        }
    }
    let mut story = decide(&stage, revocation(&key), &HONEST).await;
    until_sealed(&stage, story.height).await;
    // This time the true vote comes before its block.
    let (entry, batch) = (story.entry, stage.batch(0));
    let block = stage.liar.continue_story(&mut story, batch);
    for actor in [VICTIM, HONEST[0]] {
        stage
            .liar
            .append_after(entry, actor, vec![Some(block.clone())], true)
            .await;
        // Time to execute the block and to announce the vote.
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    until_sealed(&stage, story.height).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_liar_does_not_hide_evidence_behind_a_new_authority() {
    let stage = Stage::set("majority").await;
    let (config, new) = (
        stage.members.config(),
        Authority::create(ACTOR, one_day()).unwrap(),
    );
    let mut authorities = config.actor(ACTOR).unwrap().authorities.to_vec();
    authorities.push(new.certificate_der().to_vec());
    let change = Change::Authorities {
        actor: ACTOR.to_owned(),
        authorities,
    };
    until_sealed(&stage, decide(&stage, change, &HONEST).await.height).await;
    let key = issue(&new, &config.network, Member::peer(ACTOR, "peer"), one_day());
    send_evidence(&stage, &[&key]).await;
    stage.only_the_guilty_is_convicted(&HONEST);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_thiefs_endorsement_of_a_sealed_height_does_not_help_a_later_liar() {
    let mut stage = Stage::set("majority").await;
    let (key, mut story) = (
        stage.peer_identity(VICTIM, one_day()),
        stage.liar.beginning.clone(),
    );
    stage.order(&mut story, 2).await;
    until_sealed(&stage, 2).await;
    for (height, key) in [(1, &key), (2, &*stage.liar.identity)] {
        tell(&stage, HONEST[0], key, &endorsement(&stage, key, height, 7).vote).await;
    }
    stage.order(&mut story, 1).await;
    until_sealed(&stage, 3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_waiting_batch_of_a_revoked_key_is_ignored() {
    let stage = Stage::set("majority").await;
    let mut collector = stage.collectors[0].clone();
    let certificate = collector.identity.certificate().clone();
    let kept_back = tokio::spawn(async move { collector.submit(vec![event("db", "start")]).await });
    stage
        .until_one(0, "the batch waits", |status| status.pool_envelopes == 1)
        .await;
    let anchor = Arc::new(stage.members.anchor());
    let verifier = Verifier::new(stage.members.reader(HONEST[0]).unwrap(), anchor.clone());
    let waiting = || async { verifier.sender_place(certificate.member()).await.unwrap().waiting };
    assert!(waiting().await.is_some());
    // Only the reader knows of the revocation, so the peer still shows the batch.
    let mut config = (*anchor.newest()).clone();
    config.revoke(&[certificate.key_digest()].into());
    anchor.know(9, config);
    assert_eq!(waiting().await, None);
    kept_back.abort();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expired_key_does_not_revive_itself_with_a_backdated_block() {
    let (stage, key) = expired_key().await;
    let mut block = Block::decode(&stage.liar.fetch_block(VICTIM, 1).await.block).unwrap();
    let backdated = (FAR, stage.liar.beginning.time_nano);
    (block.proposal.header.height, block.proposal.header.time_nano) = backdated;
    (block.header.height, block.header.time_nano) = backdated;
    block.header.proposal = block.proposal.header.digest();
    let finality = forged_proof(&stage, &key, &block.header);
    assert!(block.is_complete() && finality.verify(&stage.members.anchor()).is_ok());
    stage.liar.show_blocks(vec![GetBlockReply {
        block: block.encode().into(),
        finality: finality.encode().into(),
        ..GetBlockReply::default()
    }]);
    // The victim asks for changes first. The liar answers that call only while it has a change for somebody.
    stage.liar.show_change("nobody", bytes::Bytes::new());
    signs_after_forged_vote((stage, key), false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_false_endorsement_does_not_unseal_a_revocation_at_a_restart() {
    let (mut stage, key) = revoked_key().await;
    let (sealed, liar) = (stage.status(0).await.sealed_height, stage.liar.identity.clone());
    stage.liar.sign_no_votes();
    tell(&stage, HONEST[0], &liar, &endorsement(&stage, &liar, 900, 7).vote).await;
    // The sealed height is saved on a timer.
    tokio::time::sleep(Duration::from_secs(1)).await;
    stage.network.stop_peer(HONEST[0]);
    stage.network.start_peer(HONEST[0]);
    stage
        .until_one(0, "it is still sealed", |status| status.sealed_height == sealed)
        .await;
    is_not_convicted((stage, key)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pin_retires_a_key_whose_revocation_the_liar_does_not_seal() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    let key = stage.peer_identity(VICTIM, one_day());
    let height = decide(&stage, revocation(&key), &HONEST).await.height;
    stage
        .until("it is final", PATIENCE, |all| {
            all.iter().all(|one| one.final_height == height)
        })
        .await;
    let header = Block::decode(&stage.liar.fetch_block(VICTIM, height).await.block)
        .unwrap()
        .header;
    let pin = Pin {
        from: height,
        time_nano: header.time_nano,
        headers: vec![header.digest()],
    };
    write_pins(
        &stage.members.home(HONEST[0], "peer").join("genesis.json"),
        &header.network,
        &[pin],
    )
    .unwrap();
    stage.network.stop_peer(HONEST[0]);
    stage.network.start_peer(HONEST[0]);
    assert!(stage.status(0).await.sealed_height < height);
    is_not_convicted((stage, key)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revocation_undoes_a_thiefs_vote_that_the_peer_has_taken_for_its_own() {
    let mut stage = Stage::set("all").await;
    let key = stage.peer_identity(VICTIM, one_day());
    tell(&stage, HONEST[0], &key, &endorsement(&stage, &key, 1000, 7).vote).await;
    stage.liar.say_log_ends_at(stage.liar.beginning.entry);
    // The first start learns the vote. The second must not sign it again with the good key.
    for _ in 0..2 {
        stage.network.stop_peer(VICTIM);
        stage.network.start_peer(VICTIM);
        stage.liar.others_vote().await;
    }
    assert!(
        stage
            .network
            .peer_log(VICTIM)
            .contains("signature for height 1000")
    );
    let heard = stage.liar.heard_from(VICTIM);
    assert!(heard.is_none_or(|heard| heard.votes.is_empty()));
    until_sealed(&stage, decide(&stage, revocation(&key), &HONEST).await.height).await;
    let remedy = format!("e2l cert revoke key:{}", key.certificate().key_digest());
    assert!(stage.network.peer_log(VICTIM).contains(&remedy));
    assert!(
        !stage
            .status(1)
            .await
            .alarms
            .iter()
            .any(|alarm| alarm.message.contains(&remedy))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_early_vote_with_a_retired_key_hides_no_contradiction() {
    let stage = Stage::set("majority").await;
    let (key, liar) = (stage.peer_identity(ACTOR, one_day()), &stage.liar);
    let planted = endorsement(&stage, &key, 100, 1);
    liar.announce(VICTIM, &key, &planted).await;
    until_sealed(&stage, decide(&stage, revocation(&key), &HONEST).await.height).await;
    // The first one repeats the planted statement, so it must replace that copy.
    for byte in [1, 2] {
        let vote = endorsement(&stage, &liar.identity, 100, byte);
        liar.announce(VICTIM, &liar.identity, &vote).await;
    }
    stage.only_the_guilty_is_convicted(&[VICTIM]);
}
