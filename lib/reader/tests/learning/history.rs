//! A random history of changes. Honest peers endorse every block, and one actor endorses only when it likes.
//!
//! Two tests name seeds that once failed. If you change how histories are drawn, find new seeds for them.

use crate::support::{Identity, Ledger, Members, authority, issued_by};
use e2l_ledger::proof::{Anchor, Endorsements, StoredChain, prove_change};
use e2l_ledger::*;
use fastrand::Rng;
use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

/// The actor that withholds endorsements.
pub const LIAR: &str = "user";

/// What a peer signs with.
#[derive(Clone)]
struct Credentials {
    authority: String,
    peer: String,
    /// The certificate's year of expiry. Each year gives another key.
    year: i32,
}

impl Credentials {
    fn first(actor: &str) -> Self {
        Self {
            authority: actor.to_owned(),
            peer: "peer".to_owned(),
            year: 2100,
        }
    }

    fn identity(&self, actor: &str) -> Identity {
        let member = Member {
            actor: actor.to_owned(),
            role: Role::Peer,
            name: self.peer.clone(),
        };
        issued_by(&self.authority, member, self.year)
    }
}

pub struct History {
    pub ledger: Ledger,
    /// Knows every configuration, like a peer that has executed all blocks.
    pub anchor: Anchor,
    /// One line for each block, for the message of a failure.
    pub story: Vec<String>,
    credentials: BTreeMap<String, Credentials>,
    /// New authorities that their actors' peers do not use yet.
    unused_authorities: BTreeMap<String, String>,
    /// For each block, the endorsements of all its voters.
    signed: Vec<Endorsements>,
    /// Heights whose endorsements the liar has not sent to the honest peers.
    withheld: BTreeSet<u64>,
    /// For some heights, an honest actor whose endorsement was lost on the way.
    lost: BTreeMap<u64, String>,
}

impl History {
    pub fn random(rng: &mut Rng) -> Self {
        let mut history = Self::new(if rng.bool() { Policy::All } else { Policy::Majority });
        let mut withholds = rng.bool();
        for _ in 0..rng.usize(1..=10) {
            withholds ^= rng.u8(..4) == 0;
            history.use_new_authorities();
            history.add_random(rng, withholds);
            if rng.u8(..4) == 0 {
                history.lose_endorsement("provider");
            }
        }
        // In the end the liar endorses again, or the others remove it.
        let mut last = history.ledger.in_force().clone();
        let is_removed = rng.bool();
        last.actors.retain(|actor| !is_removed || actor.name != LIAR);
        history.add(
            last,
            if is_removed { "user is removed" } else { "nothing" },
            is_removed,
        );
        history
    }

    fn new(finality: Policy) -> Self {
        let mut members = Members::new();
        members.genesis.genesis.config.finality = finality;
        members.approve();
        let actors = members.genesis.genesis.config.actors.iter();
        Self {
            credentials: actors
                .map(|actor| (actor.name.clone(), Credentials::first(&actor.name)))
                .collect(),
            anchor: Anchor::checked(&members.genesis.genesis),
            ledger: Ledger::of(members),
            story: vec![format!("0: finality {finality}")],
            unused_authorities: BTreeMap::new(),
            signed: Vec::new(),
            withheld: BTreeSet::new(),
            lost: BTreeMap::new(),
        }
    }

    /// Operators restart their peers with a new authority once that change is final.
    fn use_new_authorities(&mut self) {
        if self.unused_authorities.is_empty() || self.final_changes().len() + 1 < self.anchor.count() {
            return;
        }
        for (actor, authority) in std::mem::take(&mut self.unused_authorities) {
            self.credentials.get_mut(&actor).unwrap().authority = authority;
        }
    }

    fn add_random(&mut self, rng: &mut Rng, withholds: bool) {
        let mut next = self.ledger.in_force().clone();
        let place = rng.usize(..next.actors.len());
        let name = next.actors[place].name.clone();
        let what = self.change(&mut next, place, rng.u8(..10));
        self.add(next, &format!("{name} {what}"), withholds);
    }

    /// Makes a change of this kind for the actor at this place in `next`, and describes it.
    fn change(&mut self, next: &mut InForce, place: usize, kind: u8) -> &'static str {
        let (height, voters) = (self.height() + 1, next.voters().count());
        let actor = &mut next.actors[place];
        let name = actor.name.clone();
        let credentials = self.credentials.get_mut(&name).unwrap();
        match kind {
            0 => {
                next.finality = if next.finality == Policy::All {
                    Policy::Majority
                } else {
                    Policy::All
                };
                "switches the finality policy"
            }
            1 => {
                let old = credentials.identity(&name).certificate().key_digest();
                // The liar endorses the revocation itself with the old key.
                credentials.year += i32::from(name != LIAR);
                next.revoke(&[old].into());
                "revokes its peer's key"
            }
            2 | 3 if actor.authorities.len() == 1 => {
                let new = format!("{name}-{height}");
                actor.authorities.push(authority(&new));
                self.unused_authorities.insert(name, new);
                "adds an authority"
            }
            2 | 3 if !self.unused_authorities.contains_key(&name) => {
                actor.authorities.remove(0);
                "retires its old authority"
            }
            4 => {
                actor.peer.as_mut().unwrap().name = format!("peer-{height}");
                "replaces its peer"
            }
            5 => {
                self.admit(next, height);
                "admits a voter"
            }
            6 if voters > 3 => {
                next.actors.remove(place);
                "is removed"
            }
            7 if voters > 3 || actor.suffrage == Suffrage::Nonvoter => {
                let votes = actor.suffrage == Suffrage::Voter;
                actor.suffrage = if votes {
                    Suffrage::Nonvoter
                } else {
                    Suffrage::Voter
                };
                "loses or regains its vote"
            }
            8 => {
                actor.peer.as_mut().unwrap().address = format!("moved:{height}");
                "moves"
            }
            _ => "does nothing",
        }
    }

    fn admit(&mut self, next: &mut InForce, height: u64) {
        let name = format!("voter-{height:02}");
        self.credentials.insert(name.clone(), Credentials::first(&name));
        let peer = PeerConfig {
            name: "peer".to_owned(),
            raft_id: 10 + height,
            address: format!("{name}:1"),
        };
        next.actors.push(ActorConfig {
            authorities: vec![authority(&name)].into(),
            name,
            peer: Some(peer),
            suffrage: Suffrage::Voter,
        });
    }

    fn add(&mut self, mut next: InForce, what: &str, withholds: bool) {
        let (height, config) = (self.height() + 1, self.ledger.in_force().clone());
        if next != config {
            // A configuration never comes into force twice.
            next.next_raft_id += 1;
            self.anchor.know(height + 1, next.clone());
        }
        self.ledger.add_change(&next);
        let signed = config
            .voters()
            .map(|(actor, peer)| (actor.name.clone(), self.endorse(&config, &actor.name, &peer.name)));
        let signed = signed.collect();
        self.signed.push(signed);
        self.withheld.extend(withholds.then_some(height));
        self.story.push(format!(
            "{height}: {what}{}",
            if withholds { " (withheld)" } else { "" }
        ));
    }

    fn lose_endorsement(&mut self, actor: &str) {
        self.lost.insert(self.height(), actor.to_owned());
        self.story.push(format!("{actor} is not heard"));
    }

    /// Signs the newest block, which was executed under `config`.
    fn endorse(&mut self, config: &InForce, actor: &str, peer: &str) -> (SignedVote, Certificate) {
        let credentials = self.credentials.get_mut(actor).unwrap();
        peer.clone_into(&mut credentials.peer);
        while config.revokes(credentials.identity(actor).certificate()) {
            credentials.year += 1;
        }
        let identity = credentials.identity(actor);
        let mut proof = self.ledger.finality(self.height(), &[&identity]);
        (proof.endorsements.remove(0), identity.certificate().clone())
    }

    /// The endorsements that the liar has: everybody's.
    pub fn signed(&self, height: u64) -> Endorsements {
        self.signed[height as usize - 1].clone()
    }

    /// The endorsements that an honest peer has.
    pub fn heard(&self, height: u64) -> Endorsements {
        let mut heard = self.signed(height);
        heard.retain(|actor, _| actor != LIAR || !self.withheld.contains(&height));
        heard.retain(|actor, _| self.lost.get(&height) != Some(actor));
        heard
    }

    /// The changes up to the first one that lacks endorsements, with an honest peer's proofs.
    pub fn final_changes(&self) -> Vec<(proof::Epoch, proof::FinalHeaderProof)> {
        let proven = self.anchor.epochs().into_iter().skip(1).map_while(|epoch| {
            let Ok(proof) = prove_change(self, &self.anchor, epoch.from - 1, |height, _| {
                Ok(self.heard(height))
            });
            Some((epoch, proof?))
        });
        proven.collect()
    }
}

impl StoredChain for History {
    type Error = Infallible;

    fn height(&self) -> u64 {
        self.ledger.blocks.len() as u64
    }

    fn header(&self, height: u64) -> Result<Header, Infallible> {
        Ok(self.ledger.blocks[height as usize - 1].header.clone())
    }

    fn endorsers(&self, height: u64) -> Result<BTreeSet<String>, Infallible> {
        Ok(self.heard(height).into_keys().collect())
    }
}
