//! Admins propose, approve and reject at random. The Python auditor must compute the same ledger as the peers.
//!
//! If it lacks a rule, one member's call makes it reject the honest ledger for good. `E2L_SEED` chooses the calls.

use super::steps::text;
use super::thieves::stolen_admin;
use e2l_identity::{Authority, Identity, Validity};
use e2l_ledger::governance::{
    Change, Decision, GOVERNANCE, GovernanceProposal, NewActor, ProposedChange, Proposing, function,
};
use e2l_ledger::limits::request_expiry;
use e2l_ledger::{
    Call, Canonical, Digest, Envelope, NetworkConfig, NewPeer, Role, SignedRequest, SigningKey, StateKey,
};
use e2l_tests::{Members, Network, assert_python_audit};
use fastrand::Rng;
use futures::future::join_all;
use std::sync::Arc;

/// Proposals under each lifecycle policy.
const PROPOSALS: usize = 25;

/// The admins, and what they have proposed.
struct Admins {
    members: Members,
    admins: [Arc<Identity>; 3],
    proposals: Vec<Digest>,
    random: Rng,
}

impl Admins {
    /// Signs a call as of `height`. The future waits until it is final, with whatever code.
    fn call(
        &mut self,
        admin: &Identity,
        function: &str,
        argument: Vec<u8>,
        height: u64,
    ) -> impl Future + use<> {
        let call = Call {
            chaincode: GOVERNANCE.to_owned(),
            function: function.to_owned(),
            argument,
        };
        let expiry = request_expiry(height);
        let nonce = self.random.u128(..).to_be_bytes();
        let request = SignedRequest::sign(self.members.digest(), 0, nonce, expiry, call, admin);
        let client = self.members.only(admin, "provider").unwrap();
        async move {
            client
                .submit(Envelope::Request(request).encode().into())
                .await
                .unwrap()
        }
    }

    fn any_admin(&mut self) -> Arc<Identity> {
        self.random.choice(&self.admins).unwrap().clone()
    }

    /// Makes a proposal, and decides on it and on the one before.
    async fn round(&mut self, choose: impl FnOnce(&mut Rng, &NetworkConfig) -> Vec<Change>) {
        let reader = self.members.reader("provider").unwrap();
        let height = async || reader.status().await.unwrap().applied_height;
        let (stored, _) = reader.newest_state_value(&StateKey::config()).await.unwrap();
        let config = NetworkConfig::decode(&stored.unwrap()).unwrap();
        let changes = choose(&mut self.random, &config).into_iter();
        let changes = changes.map(|change| ProposedChange::of(&config, change));
        let proposal = GovernanceProposal {
            changes: changes.collect(),
            expires_at: height().await + self.random.u64(3..20),
            note: String::new(),
        };
        self.proposals.push(proposal.id());
        let (admin, components) = (self.any_admin(), Vec::new());
        let argument = Proposing { proposal, components }.encode();
        self.call(&admin, function::PROPOSE, argument, height().await)
            .await;
        for age in [0, 0, 1] {
            self.decide(age, height().await).await;
        }
    }

    /// Sends several decisions about one proposal at once, so that some share a block.
    async fn decide(&mut self, age: usize, height: u64) {
        let proposal = self.proposals[self.proposals.len().saturating_sub(age + 1)];
        let calls = (0..self.random.u8(1..=4)).map(|_| {
            let function = [function::APPROVE, function::REJECT][usize::from(self.random.u8(..5) == 0)];
            let admin = self.any_admin();
            self.call(&admin, function, Decision { proposal }.encode(), height)
        });
        join_all(calls).await;
    }
}

fn too_many_authorities(config: &NetworkConfig) -> Change {
    Change::Authorities {
        actor: config.actors[0].name.clone(),
        authorities: vec![config.actors[0].authorities[0].clone(); 9],
    }
}

fn some_changes(random: &mut Rng, config: &NetworkConfig) -> Vec<Change> {
    let count = random.choice([1, 1, 2]).unwrap();
    (0..count).map(|_| change(random, config)).collect()
}

/// A change that leaves the voters working. The executables repeat, so that superseded proposals fit again.
fn change(random: &mut Rng, config: &NetworkConfig) -> Change {
    let unique = format!("guest-{}", random.u64(..));
    let guests = config.actors.iter().map(|actor| actor.name.clone());
    let guest = random.choice(Vec::from_iter(guests.filter(|name| name.starts_with("guest"))));
    let peer = NewPeer {
        name: format!("peer-{}", random.u8(..3)),
        address: format!("{unique}.invalid:1"),
        // Some come twice, which the governance refuses.
        signing_key: SigningKey::from_seed(&[random.u8(..8); 32]).public_key(),
    };
    let validity = Validity::days(jiff::Timestamp::now(), 1);
    let authority = Authority::create(&unique, validity)
        .unwrap()
        .certificate_der()
        .to_vec();
    let digest = Digest(std::array::from_fn(|_| random.u8(..)));
    match (random.u8(..10), guest) {
        (0, _) => Change::Revoke([digest].into()),
        (1, _) => Change::Executables([Digest([random.u8(..2); 32])].into()),
        (2..=4, _) => {
            let actor = config.actor(random.choice(Network::actors()).unwrap()).unwrap();
            Change::Authorities {
                actor: actor.name.clone(),
                authorities: vec![actor.authorities[0].clone(), authority],
            }
        }
        (5, Some(actor)) => Change::RemoveActor(actor),
        (6, Some(actor)) => Change::MovePeer {
            actor,
            address: peer.address,
        },
        (_, Some(actor)) => Change::ReplacePeer { actor, peer },
        (_, None) => Change::AddActor(NewActor {
            name: unique,
            authorities: vec![authority],
            peer: Some(peer),
            votes: false,
        }),
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn the_python_auditor_agrees_with_the_peers_on_random_decisions() {
    let network = Network::start(1);
    let members = Members::of(&network).unwrap();
    let mut admins = Admins {
        admins: Network::actors().map(|actor| members.identity(actor, Role::Admin, "admin").unwrap()),
        members,
        proposals: Vec::new(),
        random: Rng::with_seed(e2l_tests::seed()),
    };
    for (lifecycle, approvers) in [("majority", &["developer", "user"][..]), ("3", &["user"])] {
        let id = network.run(
            "provider",
            &["proposal", "create", "policies", "--lifecycle", lifecycle],
        );
        network.approve(approvers, &id);
        for _ in 0..PROPOSALS {
            admins.round(some_changes).await;
        }
    }
    admins
        .round(|_, config| vec![Change::Chaincode(config.chaincodes[0].clone()); 5])
        .await;
    admins.round(|_, config| vec![too_many_authorities(config)]).await;
    let (thief, certificate) = stolen_admin(&network);
    admins.call(&thief, function::REJECT, Vec::new(), 0).await;
    network.decide(&["proposal", "create", "revoke", text(&certificate)]);

    // A voter leaves, together with a revocation. That lowers the policy, and closes its proposal.
    let left = network.run(
        "developer",
        &["proposal", "create", "limits", "block_timeout_ms=77"],
    );
    let key = format!("key:{}", Digest([7; 32]));
    let id = network.run("provider", &["peer", "remove", "developer", "--revoke", &key]);
    network.approve(&["user"], &id);
    let proposal = left.parse().unwrap();
    let admin = admins.members.identity("user", Role::Admin, "admin").unwrap();
    admins
        .call(&admin, function::APPROVE, Decision { proposal }.encode(), 0)
        .await;
    assert_python_audit(&network);
}
