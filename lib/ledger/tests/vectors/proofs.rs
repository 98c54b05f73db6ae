//! Vectors of proofs: true ones with what they prove, and forged ones with how they fail.

mod resumes;

use crate::support::{Certificates, Identity, Ledger, Members, add_voter, event_log, place};
use e2l_ledger::governance::Change;
use e2l_ledger::proof::{
    AncestryProof, Anchor, ConfigChange, Evidence, FinalHeader, FinalHeaderProof, LogPageProof, ProofError,
    Receipt, SenderHeadProof, Signed, WINDOW,
};
use e2l_ledger::*;
use rcgen::{
    BasicConstraints, CertificateParams, CustomExtension, DnType, ExtendedKeyUsagePurpose, IsCa, SanType,
};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// What a verifier finds: what is proven, or the name of the failure and whether it leaves the matter open.
pub fn verdict(kind: &str, bytes: &[u8], anchor: &Anchor) -> Value {
    let found = match kind {
        "final_header" => read(bytes, |proof: FinalHeaderProof| {
            proof.verify(anchor).map(|found| block(&found))
        }),
        "receipt" => read(bytes, |proof: Receipt| {
            proof.verify(anchor).map(|found| json!({
            "transaction": found.result.id,
            "index": found.index,
            "code": found.result.code as u8,
            "sender": found.sender.to_string(),
            "call": found.call.map(|call| json!([call.chaincode, call.function, hex::encode(call.argument)])),
            "block": block(&found.block),
        }))
        }),
        "log_page" => {
            read(bytes, |proof: LogPageProof| {
                proof.verify(anchor).map(|found| json!({
                "length": found.length,
                "positions": proof.log_entries().map(|entry| entry.position).collect::<Vec<_>>(),
                "values": proof.log_entries().map(|entry| hex::encode(&entry.value)).collect::<Vec<_>>(),
                "block": block(&found.block),
            }))
            })
        }
        "ancestry" => read(bytes, |proof: AncestryProof| {
            proof.verify(anchor).map(|found| {
                let ranges = proof
                    .ranges
                    .iter()
                    .map(|range| json!([range.from, range.headers]));
                json!({ "headers": ranges.collect::<Vec<_>>(), "block": block(&found) })
            })
        }),
        "sender_head" => read(bytes, |proof: SenderHeadProof| {
            proof.verify(anchor).map(|found| {
                json!({
                    "sender": proof.sender.to_string(),
                    "incarnation": proof.head.incarnation,
                    "sequence": proof.head.sequence,
                    "batch": proof.head.digest,
                    "failed": proof.head.failed,
                    "block": block(&found),
                })
            })
        }),
        "certificate" => Ok(Certificate::parse(bytes).map_err(ProofError::from).map(|found| {
            json!({
                "network": found.network(),
                "member": found.member().to_string(),
                "key": found.key_digest(),
                "valid": [found.not_before(), found.not_after()],
            })
        })),
        "config_change" => {
            read(bytes, |proof: ConfigChange| {
                let learned = anchor.learn(&proof);
                learned.map(|()| json!({ "height": proof.finality.header.height, "config_root": proof.config.root() }))
            })
        }
        "evidence" => read(bytes, |proof: Evidence| {
            proof.verify(anchor).map(|found| {
                json!({
                    "guilty": found.member.to_string(),
                    "statements": [found.statements.0, found.statements.1],
                })
            })
        }),
        other => panic!("no such kind of proof: {other}"),
    };
    match found {
        Ok(Ok(proves)) => json!({ "proves": proves }),
        Ok(Err(error)) => json!({ "failure": name(&error), "undecided": error.is_undecided() }),
        Err(_) => json!({ "failure": "Encoding", "undecided": false }),
    }
}

fn read<P: Canonical>(
    bytes: &[u8],
    verify: impl FnOnce(P) -> Result<Value, ProofError>,
) -> Result<Result<Value, ProofError>, DecodeError> {
    P::decode(bytes).map(verify)
}

fn block(found: &FinalHeader) -> Value {
    json!({
        "height": found.header.height,
        "digest": found.header.digest(),
        "endorsed_by": found.endorsed_by,
        "voters": found.voters,
    })
}

fn name(error: &ProofError) -> &'static str {
    match error {
        ProofError::OtherNetwork { .. } => "OtherNetwork",
        ProofError::Configuration { .. } => "Configuration",
        ProofError::Resume(_) => "Resume",
        ProofError::Chain { .. } => "Chain",
        ProofError::Endorsement { .. } => "Endorsement",
        ProofError::TooFewEndorsements { .. } => "TooFewEndorsements",
        ProofError::Certificate(_) => "Certificate",
        ProofError::Signature { .. } => "Signature",
        ProofError::NotIncluded { .. } => "NotIncluded",
        ProofError::Chaincode { .. } => "Chaincode",
        ProofError::Inconsistent(_) => "Inconsistent",
        ProofError::NoContradiction(_) => "NoContradiction",
    }
}

/// Has an anchor learn the changes that a vector is verified after.
pub fn learn(anchor: &Anchor, vector: &Value) {
    for change in vector["after"].as_array().into_iter().flatten() {
        let bytes = hex::decode(change.as_str().unwrap()).unwrap();
        anchor.learn(&ConfigChange::decode(&bytes).unwrap()).unwrap();
    }
}

/// All of them; `known` is what the file holds.
pub fn compute(known: &Value) -> Value {
    let certificates = serde_json::from_value(known["certificates"].clone()).unwrap_or_default();
    let hexadecimal: std::collections::BTreeMap<String, String> = certificates;
    let known = hexadecimal
        .into_iter()
        .map(|(of, der)| (of, hex::decode(der).unwrap()));
    let mut vectors = Vectors::new(Members::with(Certificates::known(known.collect())));
    vectors.certificates();
    vectors.blocks();
    vectors.receipts();
    vectors.pages();
    vectors.heads();
    vectors.ancestry();
    vectors.evidence();
    vectors.forks();
    vectors.window();
    vectors.quorums();
    vectors.changes();
    vectors.order_of_changes();
    vectors.replaced_peer();
    vectors.resumes();
    vectors.enrolment();
    let certificates = vectors.ledger.members.certificates.all();
    let certificates = certificates
        .iter()
        .map(|(of, der)| (of.clone(), json!(hex::encode(der))));
    json!({
        "certificates": certificates.collect::<serde_json::Map<_, _>>(),
        "ledger": ledger(&vectors),
        "genesis_files": { "three-actors": vectors.ledger.members.genesis, "another": vectors.another },
        "vectors": vectors.made,
    })
}

/// A small ledger of its own, under the first genesis: each block with the proof that it is final.
fn ledger(vectors: &Vectors) -> Value {
    let mut ledger = vectors.empty_ledger();
    ledger.add(&[&["web", "db"], &["web"]]);
    ledger.add(&[&["web"]]);
    ledger.add(&[&["db", "web"], &["db"]]);
    let endorsers: Vec<&Identity> = vectors.majority.iter().collect();
    let encoded = ledger.blocks.iter().map(|block| {
        let proof = ledger.finality(block.header.height, &endorsers);
        json!({ "block": hex::encode(block.encode()), "finality": hex::encode(proof.encode()) })
    });
    encoded.collect()
}

struct Vectors {
    ledger: Ledger,
    /// A genesis of the same actors, one nanosecond younger.
    another: GenesisFile,
    majority: Vec<Identity>,
    made: Vec<Value>,
}

impl Vectors {
    fn new(members: Members) -> Self {
        let mut younger = Members::with(Certificates::known(members.certificates.all()));
        younger.genesis.genesis.created_nano += 1;
        younger.approve();
        let mut ledger = Ledger::of(members);
        ledger.add(&[&["web", "db"], &["web"]]);
        let admin = ledger.members.one("user", Role::Admin, "admin");
        let call = Call {
            chaincode: "eventdb".into(),
            function: "createEvent".into(),
            argument: b"web".to_vec(),
        };
        ledger.add_request(SignedRequest::sign(
            ledger.members.network(),
            0,
            [6; 16],
            100,
            call,
            &admin,
        ));
        ledger.add(&[&["web", "cache", "web"]]);
        let mut refused = ledger.batch(&["web"]);
        refused.signature.bytes[0] ^= 1;
        ledger.add_refused(
            Envelope::Batch(refused),
            ValidationCode::BadCreatorSignature,
            "the signature does not match",
        );
        ledger.add(&[&["web"]]);
        let majority = ["developer", "user"]
            .map(|actor| ledger.members.peer(actor))
            .to_vec();
        Self {
            ledger,
            another: younger.genesis,
            majority,
            made: Vec::new(),
        }
    }

    fn push(&mut self, kind: &str, name: &str, genesis: &str, bytes: &[u8], expected: &str) {
        self.push_after(kind, name, genesis, &[], bytes, expected);
    }

    /// One that is verified with changes of the configuration known.
    fn push_after(
        &mut self,
        kind: &str,
        name: &str,
        genesis: &str,
        after: &[&ConfigChange],
        bytes: &[u8],
        expected: &str,
    ) {
        let file = match genesis {
            "another" => &self.another,
            _ => &self.ledger.members.genesis,
        };
        let mut vector =
            json!({ "kind": kind, "name": name, "genesis": genesis, "encoding": hex::encode(bytes) });
        if !after.is_empty() {
            let encoded = after.iter().map(|change| hex::encode(change.encode()));
            vector["after"] = encoded.collect();
        }
        let anchor = Anchor::new(file).unwrap();
        learn(&anchor, &vector);
        let found = verdict(kind, bytes, &anchor);
        assert_eq!(
            found["failure"].as_str().unwrap_or("none"),
            expected,
            "{kind} {name}: {found}"
        );
        for (field, value) in found.as_object().unwrap() {
            vector[field] = value.clone();
        }
        self.made.push(vector);
    }

    fn holds(&mut self, kind: &str, name: &str, proof: &impl Canonical) {
        self.push(kind, name, "three-actors", &proof.encode(), "none");
    }

    fn fails(&mut self, kind: &str, name: &str, proof: &impl Canonical, expected: &str) {
        self.push(kind, name, "three-actors", &proof.encode(), expected);
    }

    /// Another ledger under the first genesis.
    fn empty_ledger(&self) -> Ledger {
        Ledger::of(Members::with(Certificates::known(
            self.ledger.members.certificates.all(),
        )))
    }

    fn peers(&self) -> [Identity; 3] {
        ["developer", "provider", "user"].map(|actor| self.ledger.members.peer(actor))
    }

    /// One that is verified under the first genesis, with these changes learned.
    fn after(
        &mut self,
        known: &[&ConfigChange],
        kind: &str,
        name: &str,
        proof: &impl Canonical,
        expected: &str,
    ) {
        self.push_after(kind, name, "three-actors", known, &proof.encode(), expected);
    }

    fn finality(&self, height: u64) -> FinalHeaderProof {
        self.ledger
            .finality(height, &self.majority.iter().collect::<Vec<_>>())
    }

    fn by(&self, endorsers: &[&Identity]) -> FinalHeaderProof {
        self.ledger.finality(self.ledger.blocks.len() as u64, endorsers)
    }

    /// Certificates by their form alone: the user's authority has issued all of them.
    fn certificates(&mut self) {
        let usages = |usage: ExtendedKeyUsagePurpose| {
            move |params: &mut CertificateParams| params.extended_key_usages = vec![usage.clone()]
        };
        let unknown = |critical| {
            move |params: &mut CertificateParams| {
                let mut extension = CustomExtension::from_oid_content(&[1, 2, 3, 4], vec![4, 0]);
                extension.set_criticality(critical);
                params.custom_extensions = vec![extension];
            }
        };
        let uri = |text: &str| SanType::URI(text.try_into().unwrap());
        type Change<'a> = &'a dyn Fn(&mut CertificateParams);
        let cases: [(&str, Change<'_>, &str); 9] = [
            (
                "for clients of TLS",
                &usages(ExtendedKeyUsagePurpose::ClientAuth),
                "none",
            ),
            ("an unknown extension", &unknown(false), "none"),
            (
                "a host among its names",
                &|params| {
                    let host = SanType::DnsName("localhost".try_into().unwrap());
                    params.subject_alt_names.push(host);
                },
                "none",
            ),
            (
                "for servers alone",
                &usages(ExtendedKeyUsagePurpose::ServerAuth),
                "Certificate",
            ),
            (
                "an unknown extension that is critical",
                &unknown(true),
                "Certificate",
            ),
            (
                "that of an authority",
                &|params| params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained),
                "Certificate",
            ),
            (
                "without a URI",
                &|params| params.subject_alt_names.clear(),
                "Certificate",
            ),
            (
                "with two URIs",
                &|params| {
                    let other = uri("spiffe://proofs/user/client/other");
                    params.subject_alt_names.push(other);
                },
                "Certificate",
            ),
            (
                "with another CommonName",
                &|params| params.distinguished_name.push(DnType::CommonName, "other"),
                "Certificate",
            ),
        ];
        for (name, change, expected) in cases {
            let der = self.ledger.members.odd(name, change);
            self.push("certificate", name, "three-actors", &der, expected);
        }
    }

    fn blocks(&mut self) {
        const KIND: &str = "final_header";
        let [developer, provider, user] = self.peers();
        let sealed = self.by(&[&developer, &provider, &user]);
        self.holds(KIND, "endorsed by all", &sealed);
        let below = self.finality(3);
        self.holds(KIND, "by endorsements of a header two above", &below);

        self.fails(
            KIND,
            "one endorsement only",
            &self.by(&[&user]),
            "TooFewEndorsements",
        );
        let mut twice = self.by(&[&user]);
        twice
            .signatures
            .insert("developer".into(), twice.signatures["user"]);
        self.fails(KIND, "one signature under two names", &twice, "Endorsement");
        // The last two entries are `developer` and `user`: each a length, the name and a signature.
        let bytes = self.by(&[&developer, &user]).encode();
        let (rest, last) = bytes.split_at(bytes.len() - (4 + "user".len() + 64));
        let (start, first) = rest.split_at(rest.len() - (4 + "developer".len() + 64));
        for (name, bytes) in [
            ("one actor twice", [start, last, last]),
            ("actors out of order", [start, last, first]),
        ] {
            self.push(KIND, name, "three-actors", &bytes.concat(), "Encoding");
        }
        let mut hole = below.clone();
        hole.descendants.remove(0);
        self.fails(KIND, "a header in between is missing", &hole, "Chain");
        let mut lower = below.clone();
        lower.descendants.pop();
        self.fails(
            KIND,
            "the endorsements are of a header above",
            &lower,
            "Endorsement",
        );
        let mut altered = below;
        altered.signatures.get_mut("developer").unwrap()[40] ^= 1;
        self.fails(
            KIND,
            "an endorsement's signature is altered",
            &altered,
            "Endorsement",
        );
        let impostor = self.ledger.members.impostor("developer", Role::Peer, "peer");
        self.fails(
            KIND,
            "signed with a wrong key",
            &self.by(&[&impostor, &user]),
            "Endorsement",
        );
        let beside = self.by(&[&impostor, &provider, &user]);
        self.fails(KIND, "a wrong key beside a quorum", &beside, "Endorsement");
        let mut unknown = sealed.clone();
        unknown
            .signatures
            .insert("nobody".into(), sealed.signatures["user"]);
        self.fails(KIND, "an endorser that is no actor", &unknown, "Endorsement");

        let newest = self.ledger.blocks.len() - 1;
        let root = self.ledger.blocks[newest].header.config_root;
        self.ledger.blocks[newest].header.config_root = Digest([9; 32]);
        let changed = self.finality(newest as u64 + 1);
        self.ledger.blocks[newest].header.config_root = root;
        self.fails(KIND, "another configuration", &changed, "Configuration");
        self.push(
            KIND,
            "another network",
            "another",
            &sealed.encode(),
            "OtherNetwork",
        );
        let longer = [sealed.encode(), vec![0]].concat();
        self.push(KIND, "a trailing byte", "three-actors", &longer, "Encoding");
    }

    /// The longest proof, and one that is a header longer.
    fn window(&mut self) {
        const KIND: &str = "final_header";
        let [developer, _, user] = self.peers();
        let mut ledger = self.empty_ledger();
        (0..=WINDOW).for_each(|_| ledger.add(&[]));
        self.holds(KIND, "63 descendants", &ledger.finality(2, &[&developer, &user]));
        self.fails(
            KIND,
            "64 descendants",
            &ledger.finality(1, &[&developer, &user]),
            "Chain",
        );
    }

    /// Two thirds of four and of five voters, and one signature less.
    fn quorums(&mut self) {
        let mut genesis = FinalHeaderProof::of_genesis(&Anchor::new(&self.ledger.members.genesis).unwrap());
        self.holds("final_header", "the genesis", &genesis);
        genesis.header.state_root = Digest([9; 32]);
        self.fails(
            "final_header",
            "the genesis with another state",
            &genesis,
            "TooFewEndorsements",
        );
        const KIND: &str = "final_header";
        for (newcomers, quorum) in [(&["auditor"][..], 3), (&["auditor", "bank"], 4)] {
            let (mut ledger, founders) = (self.empty_ledger(), self.peers());
            let mut peers = founders.to_vec();
            let change = ledger.change(&founders.each_ref(), |next| {
                peers.extend(newcomers.iter().map(|actor| add_voter(next, actor)));
            });
            ledger.add(&[&["web"]]);
            for (count, expected) in [(quorum, "none"), (quorum - 1, "TooFewEndorsements")] {
                let proof = ledger.finality(2, &Vec::from_iter(peers.iter().rev().take(count)));
                let name = format!("{count} of {} voters", peers.len());
                self.after(&[&change], KIND, &name, &proof, expected);
            }
        }
    }

    /// A block that changes the configuration, and one above that is executed under the new one: the user has no vote there.
    fn changes(&mut self) {
        const KIND: &str = "config_change";
        const HEADER: &str = "final_header";
        let [developer, provider, user] = self.peers();
        let mut ledger = self.empty_ledger();
        let genesis = ledger.in_force().clone();
        ledger.add(&[&["web"]]);
        let made = ledger.change(&[&developer, &user], |next| {
            next.limits.block_max_transactions = 400;
            next.actors[2].suffrage = Suffrage::Nonvoter;
        });
        self.holds(KIND, "the limits and a vote", &made);
        let mut one = made.clone();
        one.finality.signatures.remove("developer");
        self.fails(KIND, "one endorsement only", &one, "TooFewEndorsements");
        let mut altered = made.clone();
        altered.config.limits.block_max_transactions += 1;
        self.fails(KIND, "the configuration is altered", &altered, "NotIncluded");
        let unchanged = ConfigChange::new(&genesis, &genesis, self.finality(2));
        self.fails(KIND, "a block that changes nothing", &unchanged, "NotIncluded");
        self.push(KIND, "another network", "another", &made.encode(), "OtherNetwork");
        type Edit = fn(&mut InForce);
        let unusable: [(&str, Edit); 4] = [
            ("a configuration that is not usable", |next| {
                next.limits.block_max_transactions = 0
            }),
            ("another epoch", |next| next.epoch = 1),
            ("finality by a number of voters", |next| {
                next.finality = Policy::AtLeast(2)
            }),
            ("one signing key for two peers", |next| {
                let key = next.actors[0].peer.as_ref().unwrap().signing_key;
                next.actors[1].peer.as_mut().unwrap().signing_key = key;
            }),
        ];
        for (name, edit) in unusable {
            let change = self.empty_ledger().change(&[&developer, &user], edit);
            self.fails(KIND, name, &change, "Inconsistent");
        }

        ledger.add(&[&["cache"]]);
        let stay = [&developer, &provider];
        let above = ledger.finality(3, &stay);
        self.fails(HEADER, "a change that is not known", &above, "Configuration");
        let past = ConfigChange {
            finality: ledger.finality(2, &stay),
            ..made.clone()
        };
        self.fails(KIND, "endorsed above the change", &past, "Chain");
        for (name, proof, expected) in [
            ("after a change", above, "none"),
            (
                "below a change, endorsed at it",
                ledger.finality_by(1, 2, &[&developer, &user]),
                "none",
            ),
            (
                "below a change, endorsed above it",
                ledger.finality(1, &stay),
                "Chain",
            ),
            (
                "the endorser has lost its vote",
                ledger.finality(3, &[&developer, &user]),
                "Endorsement",
            ),
            (
                "above a change, under the configuration before it",
                self.finality(3),
                "Configuration",
            ),
            (
                "endorsed above a change, under the configuration before it",
                self.finality(1),
                "Configuration",
            ),
        ] {
            self.after(&[&made], HEADER, name, &proof, expected);
        }
    }

    /// Three changes: the X.509 keys of two peers are revoked, all voters must sign, and an actor is removed.
    fn order_of_changes(&mut self) {
        const KIND: &str = "config_change";
        let [developer, provider, user] = self.peers();
        let (mut ledger, quorum) = (self.empty_ledger(), [&developer, &user]);
        let keys = BTreeSet::from(quorum.map(|peer| peer.certificate().key_digest()));
        let first = ledger.change(&quorum, |next| next.revoke(&keys));
        let second = ledger.change(&quorum, |next| next.finality = Policy::All);
        let removal = ledger.change(&[&developer, &provider], |next| {
            next.actors.retain(|actor| actor.name != "user");
        });
        self.holds(KIND, "two keys are revoked", &first);
        let mut hidden = first.clone();
        hidden.revoked.pop();
        self.fails(KIND, "a revoked key is left out", &hidden, "NotIncluded");
        let mut swapped = first.clone();
        swapped.revoked.reverse();
        self.fails(KIND, "revoked keys in another order", &swapped, "NotIncluded");

        self.fails(KIND, "the second without the first", &second, "Configuration");
        self.after(&[&first], KIND, "the second after the first", &second, "none");
        self.after(&[&first, &second], KIND, "one that is known", &first, "none");
        let again = ConfigChange {
            revoked: first.revoked.clone(),
            ..second.clone()
        };
        self.after(
            &[&first],
            KIND,
            "keys that are known are named again",
            &again,
            "NotIncluded",
        );
        let rival = self
            .empty_ledger()
            .change(&quorum, |next| next.finality = Policy::All);
        self.after(
            &[&first],
            KIND,
            "another than the known one of its height",
            &rival,
            "Inconsistent",
        );
        let mut longer = self.empty_ledger();
        longer.add(&[&["web"]]);
        let later = longer.change(&quorum, |next| next.finality = Policy::Majority);
        self.after(
            &[&later],
            KIND,
            "one below a known one that ignores it",
            &rival,
            "Inconsistent",
        );
        let name = "all must sign, and the actor that it removes has not";
        self.after(&[&first, &second], KIND, name, &removal, "TooFewEndorsements");
        let name = "endorsed by peers whose X.509 keys are revoked";
        self.after(&[&first], "final_header", name, &second.finality, "none");
    }

    /// The user gets another peer, with another signing key.
    fn replaced_peer(&mut self) {
        const KIND: &str = "final_header";
        let [developer, _, former] = self.peers();
        let new = self.ledger.members.one("user", Role::Peer, "peer-2");
        let mut ledger = self.empty_ledger();
        let replace = Change::ReplacePeer {
            actor: "user".into(),
            peer: place("user", "peer-2", "127.0.0.1:4"),
        };
        let change = ledger.change(&[&developer, &former], |next| replace.apply(next).unwrap());
        ledger.add(&[&["web"]]);
        for (name, height, by, expected) in [
            ("by a new key", 2, &new, "none"),
            ("by a former key", 2, &former, "Endorsement"),
            ("by a former key, before it was replaced", 1, &former, "none"),
            ("by a new key, before it was in force", 1, &new, "Endorsement"),
        ] {
            let proof = ledger.finality_by(height, height, &[&developer, by]);
            self.after(&[&change], KIND, name, &proof, expected);
        }
        for (name, by) in [("votes by a former key", &former), ("votes by a new key", &new)] {
            let evidence = votes(self.vote(5, 1, by), self.vote(5, 2, by));
            self.after(&[&change], "evidence", name, &evidence, "none");
        }
    }

    fn receipt(&self, height: u64, index: usize) -> Receipt {
        let sender = match height {
            2 => self.ledger.members.one("user", Role::Admin, "admin"),
            _ => self.ledger.members.one("provider", Role::Collector, "collector"),
        };
        let block = &self.ledger.blocks[height as usize - 1];
        let certificate = sender.certificate().der().to_vec();
        Receipt::new(block, index, certificate, self.finality(height)).unwrap()
    }

    fn receipts(&mut self) {
        const KIND: &str = "receipt";
        let executed = self.receipt(3, 1);
        self.holds(KIND, "a call of a batch", &executed);
        self.holds(KIND, "the last call of a block", &self.receipt(1, 2));
        self.holds(KIND, "a request", &self.receipt(2, 0));
        let refused = self.receipt(4, 0);
        self.holds(KIND, "a refused statement", &refused);

        let mut altered = executed.clone();
        altered.result.code = ValidationCode::ContractRejected;
        self.fails(KIND, "the result is altered", &altered, "NotIncluded");
        let mut altered = executed.clone();
        if let proof::Subject::Call { call, .. } = &mut altered.subject {
            call.argument[0] ^= 1;
        }
        self.fails(KIND, "the call is altered", &altered, "NotIncluded");
        let mut altered = executed.clone();
        altered.signature.bytes[0] ^= 1;
        self.fails(KIND, "the sender's signature is altered", &altered, "NotIncluded");
        let mut moved = executed.clone();
        let neighbour = self.receipt(3, 0);
        (moved.result, moved.path) = (neighbour.result, neighbour.path);
        self.fails(KIND, "with a neighbour's result", &moved, "NotIncluded");
        self.fails(
            KIND,
            "a refused call with the result of the batch that has its number",
            &self.of_a_rival(),
            "NotIncluded",
        );
        let mut elsewhere = executed.clone();
        elsewhere.finality = self.finality(1);
        self.fails(KIND, "in another block", &elsewhere, "NotIncluded");
        let mut unknown = executed.clone();
        unknown.certificate = self.majority[0].certificate().der().to_vec();
        self.fails(KIND, "with another's certificate", &unknown, "Inconsistent");
        let mut framed = refused.clone();
        framed.certificate = self.majority[0].certificate().der().to_vec();
        self.fails(
            KIND,
            "a refused statement with another's certificate",
            &framed,
            "Inconsistent",
        );
        let mut shown = refused;
        shown.subject = executed.subject.clone();
        self.fails(
            KIND,
            "a refused statement as an executed call",
            &shown,
            "NotIncluded",
        );
        let mut one = executed;
        one.finality = self.ledger.finality(3, &[&self.majority[0]]);
        self.fails(KIND, "one endorsement only", &one, "TooFewEndorsements");
    }

    /// Of two batches of one number, one of which was refused: the refused one's call, with what became of the other's.
    fn of_a_rival(&self) -> Receipt {
        let mut ledger = self.empty_ledger();
        let refused = ledger.batch(&["db"]);
        let envelope = Envelope::Batch(refused.clone());
        ledger.add_beside_refused(&["web"], envelope, ValidationCode::DuplicateTxid);
        let endorsers: Vec<&Identity> = self.majority.iter().collect();
        let collector = ledger.members.one("provider", Role::Collector, "collector");
        let valid = ledger.receipt(1, &collector, &endorsers);
        let call = refused.calls[0].clone();
        Receipt {
            subject: proof::Subject::Call {
                path: InclusionProof::new(&[call.digest()], 0),
                call,
            },
            statement: e2l_ledger::SignedHeader::Batch(refused.header),
            signature: refused.signature,
            ..valid
        }
    }

    fn page(&self, container: &str, from: u64, limit: u64) -> LogPageProof {
        self.ledger
            .page(container, from, limit, &self.majority.iter().collect::<Vec<_>>())
    }

    fn pages(&mut self) {
        const KIND: &str = "log_page";
        let whole = self.page("web", 0, 6);
        self.holds(KIND, "a whole log", &whole);
        self.holds(KIND, "a page in the middle", &self.page("web", 2, 2));
        self.holds(KIND, "the last page", &self.page("web", 5, 500));
        self.holds(KIND, "a page after the end", &self.page("web", 6, 500));
        for (what, beside_a_leaf) in [
            ("an absent log, beside another's leaf", true),
            ("an absent log, where nothing is", false),
        ] {
            let mut pages = (0..100).map(|n| self.page(&format!("absent-{n}"), 0, 5));
            let page = pages
                .find(|page| page.head_proof.other.is_some() == beside_a_leaf)
                .unwrap();
            self.holds(KIND, what, &page);
        }

        let mut hidden = whole.clone();
        hidden.entries.remove(2);
        self.fails(KIND, "an entry is hidden", &hidden, "NotIncluded");
        let mut shorter = self.page("web", 0, 4);
        shorter.head = LogHead {
            length: 4,
            peaks: shorter.head.peaks[..1].to_vec(),
        };
        shorter.beside.clear();
        self.fails(
            KIND,
            "the last two are hidden, with a head that fits",
            &shorter,
            "NotIncluded",
        );
        let mut denied = self.page("absent-0", 0, 5);
        denied.log = event_log("web");
        self.fails(
            KIND,
            "a log is denied with another's absence",
            &denied,
            "NotIncluded",
        );
        let mut swapped = whole.clone();
        swapped.entries.swap(0, 1);
        self.fails(KIND, "two entries are swapped", &swapped, "NotIncluded");
        let mut redated = whole.clone();
        redated.entries[0].provenance.block_time_nano += 1;
        self.fails(KIND, "an entry's time is altered", &redated, "NotIncluded");
        let mut extra = self.page("web", 2, 2);
        extra.beside.push(Digest::ZERO);
        self.fails(KIND, "a hash too many", &extra, "NotIncluded");
        let mut hollow = self.page("absent-0", 0, 5);
        hollow.head.peaks.push(Digest::ZERO);
        self.fails(KIND, "an empty log with a peak", &hollow, "Inconsistent");
        let endorsers: Vec<&Identity> = self.majority.iter().collect();
        let invented = self
            .ledger
            .nothing_in("eventdb\u{200b}", event_log("web"), &endorsers);
        self.fails(
            KIND,
            "an empty log of a chaincode that never was",
            &invented,
            "Chaincode",
        );
    }

    fn heads(&mut self) {
        const KIND: &str = "sender_head";
        let [known, unknown] = ["provider", "user"].map(|actor| {
            let collector = self.ledger.members.one(actor, Role::Collector, "collector");
            let endorsers: Vec<&Identity> = self.majority.iter().collect();
            self.ledger
                .sender_head(collector.certificate().member(), &endorsers)
        });
        self.holds(KIND, "a collector", &known);
        self.holds(KIND, "a collector without a batch", &unknown);

        let mut behind = known.clone();
        behind.head.sequence -= 1;
        self.fails(KIND, "a batch is hidden", &behind, "NotIncluded");
        let mut denied = known.clone();
        denied.head = SenderHead::default();
        self.fails(KIND, "all batches are hidden", &denied, "NotIncluded");
        let mut lent = known.clone();
        lent.sender = unknown.sender.clone();
        self.fails(KIND, "another's head", &lent, "NotIncluded");
        let mut one = known;
        one.finality = self.by(&[&self.majority[0]]);
        self.fails(KIND, "one endorsement only", &one, "TooFewEndorsements");
    }

    fn ancestry(&mut self) {
        const KIND: &str = "ancestry";
        let endorsers: Vec<&Identity> = self.majority.iter().collect();
        let some = self.ledger.ancestry(&[0..1, 2..4], &endorsers);
        let all = self.ledger.ancestry(std::slice::from_ref(&(0..5)), &endorsers);
        let one = self
            .ledger
            .ancestry(std::slice::from_ref(&(1..2)), &endorsers[..1]);
        self.holds(KIND, "two runs of headers", &some);
        self.holds(KIND, "all headers", &all);

        let mut another = some.clone();
        another.ranges[1].headers[0] = Digest([9; 32]);
        self.fails(KIND, "another header", &another, "NotIncluded");
        let mut moved = some.clone();
        moved.ranges[1].from = 1;
        self.fails(KIND, "headers at other heights", &moved, "NotIncluded");
        let mut shorter = all;
        shorter.head.length = 4;
        shorter.head.peaks.truncate(1);
        shorter.ranges[0].headers.pop();
        self.fails(KIND, "another log of headers", &shorter, "NotIncluded");
        self.fails(KIND, "one endorsement only", &one, "TooFewEndorsements");
    }

    fn vote(&self, height: u64, header: u8, by: &Identity) -> SignedVote {
        let vote = Vote {
            network: self.ledger.members.network(),
            height,
            header: Digest([header; 32]),
        };
        SignedVote::sign(vote, by.signing_key())
    }

    /// Votes of one key at heights 1 and 3.
    fn forks(&mut self) {
        const KIND: &str = "evidence";
        let user = self.ledger.members.peer("user");
        let mut fork = self.empty_ledger();
        fork.add(&[&["fork"]]);
        let chain = Vec::from_iter(self.ledger.blocks[..3].iter().map(|block| block.header.clone()));
        let evidence = |lower: &Header, headers: &[Header]| Evidence::Votes {
            lower: user.vote(lower),
            upper: user.vote(&chain[2]),
            headers: headers.to_vec(),
        };
        let forked = &fork.blocks[0].header;
        self.holds(
            KIND,
            "votes on two chains at two heights",
            &evidence(forked, &chain[1..]),
        );
        self.fails(
            KIND,
            "votes on one chain",
            &evidence(&chain[0], &chain[1..]),
            "NoContradiction",
        );
        self.fails(
            KIND,
            "a header is missing",
            &evidence(forked, &chain[2..]),
            "NoContradiction",
        );
        let mut invented = chain[1..].to_vec();
        invented[0].previous = forked.digest();
        self.fails(
            KIND,
            "votes on one chain, with an invented header",
            &evidence(&chain[0], &invented),
            "Chain",
        );
    }

    /// The provider gets an enrolment authority, and signs contradictions with certificates from it.
    fn enrolment(&mut self) {
        let (authority, collector) = self.ledger.members.enrolled(Role::Collector, "collector");
        let (_, peer) = self.ledger.members.enrolled(Role::Peer, "peer");
        let [developer, _, user] = self.peers();
        let change = self.empty_ledger().change(&[&developer, &user], |next| {
            next.actors[1].authorities.push(authority)
        });
        let [web, db] = ["web", "db"].map(|container| {
            let header = self.ledger.batch(&[container]).header;
            signed(header.clone(), header.digest(), &collector)
        });
        let [one, other] = [0, 1].map(|later| {
            let mut header = self.ledger.blocks[0].proposal.header.clone();
            header.leader = peer.certificate().member().clone();
            header.time_nano += later;
            signed(header.clone(), header.digest(), &peer)
        });
        let (batches, proposals) = (Evidence::Batches(web, db), Evidence::Proposals(one, other));
        self.after(
            &[&change],
            "evidence",
            "an enrolment authority's collector",
            &batches,
            "none",
        );
        self.after(
            &[&change],
            "evidence",
            "an enrolment authority's peer",
            &proposals,
            "Certificate",
        );
    }

    fn evidence(&mut self) {
        const KIND: &str = "evidence";
        let members = &self.ledger.members;
        let user = members.peer("user");
        let expired = members.until("user", Role::Peer, "peer", 2026);
        let impostor = members.impostor("user", Role::Peer, "peer");
        let collector = members.one("provider", Role::Collector, "collector");
        let batch = |container: &str| {
            let header = self.ledger.batch(&[container]).header;
            let digest = header.digest();
            signed(header, digest, &collector)
        };
        let batches = Evidence::Batches(batch("web"), batch("db"));
        let proposal = |time_nano, by| {
            let mut header = self.ledger.blocks[0].proposal.header.clone();
            header.time_nano += time_nano;
            let digest = header.digest();
            signed(header, digest, by)
        };
        let proposals = Evidence::Proposals(proposal(0, &user), proposal(1, &expired));
        let renewed = Evidence::Proposals(proposal(0, &user), proposal(0, &expired));
        let framed = Evidence::Proposals(proposal(0, &user), proposal(1, &impostor));
        let elsewhere = ProposalHeader {
            previous: Digest([9; 32]),
            ..self.ledger.blocks[0].proposal.header.clone()
        };
        let digest = elsewhere.digest();
        let resumed = Evidence::Proposals(proposal(0, &user), signed(elsewhere, digest, &user));
        let one = self.vote(5, 1, &user);
        let beside = |other| votes(one.clone(), other);
        let twice = beside(self.vote(5, 2, &user));
        let heights = beside(self.vote(6, 2, &user));
        let two = beside(self.vote(5, 2, &self.majority[0]));
        let forged = beside(SignedVote {
            signature: one.signature,
            ..self.vote(5, 2, &user)
        });
        let stranger = votes(self.vote(5, 1, &impostor), self.vote(5, 2, &impostor));

        self.holds(KIND, "votes", &twice);
        self.holds(KIND, "batches", &batches);
        self.holds(
            KIND,
            "proposals, one under a certificate that has expired since",
            &proposals,
        );
        self.fails(
            KIND,
            "one statement under two certificates",
            &renewed,
            "NoContradiction",
        );
        let name = "resume: proposals of one term and height on two chains";
        self.fails(KIND, name, &resumed, "NoContradiction");
        self.fails(KIND, "one vote twice", &beside(one.clone()), "NoContradiction");
        self.fails(KIND, "two heights", &heights, "NoContradiction");
        self.fails(KIND, "two peers", &two, "NoContradiction");
        self.fails(KIND, "a key that no voter has had", &stranger, "NoContradiction");
        self.fails(
            KIND,
            "a certificate that no authority issued",
            &framed,
            "Certificate",
        );
        self.fails(KIND, "a statement that was never signed", &forged, "Signature");
        self.push(
            KIND,
            "votes of another network",
            "another",
            &twice.encode(),
            "OtherNetwork",
        );
        self.push(
            KIND,
            "another network",
            "another",
            &batches.encode(),
            "OtherNetwork",
        );
    }
}

fn votes(lower: SignedVote, upper: SignedVote) -> Evidence {
    Evidence::Votes {
        lower,
        upper,
        headers: Vec::new(),
    }
}

fn signed<T>(statement: T, digest: Digest, by: &Identity) -> Signed<T> {
    Signed {
        statement,
        signature: by.sign(&digest),
        certificate: by.certificate().der().to_vec(),
    }
}
