//! What the proofs among the format's test vectors (docs/spec/vectors.json) prove: the only things that any bytes may
//! prove against the same genesis.

use e2l_ledger::proof::{
    AncestryProof, Anchor, ConfigChange, Evidence, FinalHeaderProof, LogPageProof, Receipt, SenderHeadProof,
};
use e2l_ledger::{Canonical, Digest, Genesis, GenesisFile, InForce, SignedVote};
use serde_json::Value;
use std::collections::{BTreeSet, HashSet};
use std::sync::OnceLock;

/// Name of the vectors' genesis that the targets verify against.
pub const GENESIS: &str = "three-actors";

/// A log: chaincode and name.
pub type Log = (String, Vec<u8>);

/// What is true.
pub struct Truth {
    pub anchor: Anchor,
    pub config: InForce,
    pub certificates: HashSet<Vec<u8>>,
    pub headers: HashSet<Digest>,
    pub transactions: HashSet<(Digest, u32, Vec<u8>)>,
    pub lengths: HashSet<(Digest, Log, u64)>,
    pub entries: HashSet<(Log, u64, Digest, Vec<u8>)>,
    pub heads: HashSet<(Digest, String, Vec<u8>)>,
    /// Who has signed which two batches or proposals.
    pub guilts: HashSet<(String, (Digest, Digest))>,
    /// Digests of the configurations that were made of that of the genesis.
    pub changes: HashSet<Digest>,
    /// The genesis that the anchor is made from.
    pub genesis: Genesis,
    /// Digests of every genesis that all actors have approved.
    pub geneses: HashSet<Digest>,
    /// A small ledger of its own: canonical bytes of its blocks.
    pub ledger: Vec<Vec<u8>>,
    /// Votes that the voters of the genesis have cast, encoded.
    pub votes: BTreeSet<Vec<u8>>,
}

/// The vectors.
pub fn vectors() -> &'static Value {
    static VECTORS: OnceLock<Value> = OnceLock::new();
    VECTORS.get_or_init(|| {
        serde_json::from_str(include_str!("../../../docs/spec/vectors.json")).expect("the vectors are JSON")
    })
}

/// Bytes of a vector's encoding.
pub fn bytes(text: &Value) -> Vec<u8> {
    hex::decode(text.as_str().expect("a text")).expect("hexadecimal")
}

/// The one truth.
pub fn truth() -> &'static Truth {
    static TRUTH: OnceLock<Truth> = OnceLock::new();
    TRUTH.get_or_init(Truth::read)
}

impl Truth {
    fn read() -> Self {
        let proofs = &vectors()["proofs"];
        let file = serde_json::from_value::<GenesisFile>(proofs["genesis_files"][GENESIS].clone());
        let genesis = file.expect("a genesis file").genesis;
        let certificates = proofs["certificates"].as_object().expect("certificates");
        let mut truth = Self {
            anchor: Anchor::checked(&genesis),
            config: genesis.in_force(),
            certificates: certificates.values().map(bytes).collect(),
            headers: HashSet::from([genesis.header().digest()]),
            transactions: HashSet::new(),
            lengths: HashSet::new(),
            entries: HashSet::new(),
            heads: HashSet::new(),
            guilts: HashSet::new(),
            changes: HashSet::new(),
            geneses: HashSet::new(),
            ledger: Vec::new(),
            votes: BTreeSet::new(),
            genesis,
        };
        for file in proofs["genesis_files"]
            .as_object()
            .expect("genesis files")
            .values()
        {
            let file: GenesisFile = serde_json::from_value(file.clone()).expect("a genesis file");
            truth.geneses.insert(file.genesis.digest());
        }
        for block in proofs["ledger"].as_array().expect("a ledger") {
            truth.ledger.push(bytes(&block["block"]));
            let proof = FinalHeaderProof::decode(&bytes(&block["finality"])).expect("a proof");
            truth.learn_headers(&proof);
        }
        for vector in proofs["vectors"].as_array().expect("vectors") {
            if vector["genesis"] != GENESIS {
                continue;
            }
            let kind = vector["kind"].as_str().expect("a kind");
            let encoding = bytes(&vector["encoding"]);
            truth.learn_signed(kind, &encoding);
            for change in vector["after"].as_array().into_iter().flatten() {
                truth.learn_signed("config_change", &bytes(change));
            }
            if vector["proves"].is_object() && !vector["after"].is_array() {
                truth.learn(kind, &encoding);
            }
        }
        truth
    }

    /// Notes what the voters have signed. A vector that fails, or needs changes to be known, may hold such things too.
    fn learn_signed(&mut self, kind: &str, encoding: &[u8]) {
        if kind == "final_header"
            && let Ok(proof) = FinalHeaderProof::decode(encoding)
        {
            self.learn_headers(&proof);
        } else if kind == "config_change"
            && let Ok(change) = ConfigChange::decode(encoding)
        {
            self.learn_headers(&change.finality);
            // The voters of the genesis do not certify a resume.
            if change.resume.is_some() || self.headers.contains(&change.finality.header.digest()) {
                self.changes.insert(change.finality.header.next_config_root);
            }
        } else if kind == "evidence"
            && let Ok(Evidence::Votes { lower, upper, .. }) = Evidence::decode(encoding)
        {
            self.learn_votes([lower, upper]);
        }
    }

    fn learn(&mut self, kind: &str, encoding: &[u8]) {
        match kind {
            "certificate" | "final_header" | "config_change" => {}
            "receipt" => {
                let receipt = Receipt::decode(encoding).expect("a receipt");
                self.learn_headers(&receipt.finality);
                let proven = receipt.verify(&self.anchor).expect("it holds");
                let header = proven.block.header.digest();
                self.transactions
                    .insert((header, proven.index, proven.result.encode()));
            }
            "log_page" => {
                let page = LogPageProof::decode(encoding).expect("a page");
                self.learn_headers(&page.finality);
                let proven = page.verify(&self.anchor).expect("it holds");
                let log = (page.chaincode.clone(), page.log.clone());
                self.lengths
                    .insert((proven.block.header.digest(), log.clone(), proven.length));
                for entry in page.log_entries() {
                    let transaction = entry.provenance.transaction;
                    self.entries
                        .insert((log.clone(), entry.position, transaction, entry.value));
                }
            }
            "ancestry" => {
                let proof = AncestryProof::decode(encoding).expect("a proof");
                self.learn_headers(&proof.finality);
                proof.verify(&self.anchor).expect("it holds");
                for range in &proof.ranges {
                    self.headers.extend(&range.headers);
                }
            }
            "sender_head" => {
                let proof = SenderHeadProof::decode(encoding).expect("a proof");
                self.learn_headers(&proof.finality);
                let block = proof.verify(&self.anchor).expect("it holds").header.digest();
                self.heads
                    .insert((block, proof.sender.to_string(), proof.head.encode()));
            }
            _ => {
                let evidence = Evidence::decode(encoding).expect("evidence");
                let guilt = evidence.verify(&self.anchor).expect("it holds");
                let (one, other) = guilt.statements;
                let statements = if one < other { (one, other) } else { (other, one) };
                self.guilts.insert((guilt.member.to_string(), statements));
            }
        }
    }

    fn learn_votes(&mut self, votes: impl IntoIterator<Item = SignedVote>) {
        let cast = |vote: &SignedVote| self.config.voter_with(&vote.key).is_some() && vote.is_authentic();
        self.votes
            .extend(votes.into_iter().filter(cast).map(|vote| vote.encode()));
    }

    /// Notes the votes of a proof. A header that a quorum has signed is final, and so are those that it stands on.
    fn learn_headers(&mut self, proof: &FinalHeaderProof) {
        let votes = Vec::from_iter(proof.votes(&self.config).into_iter().map(|(_, vote)| vote));
        if votes.iter().filter(|vote| vote.is_authentic()).count() >= self.config.quorum() {
            self.headers.insert(proof.certified_header().digest());
        }
        self.learn_votes(votes);
        for header in proof.descendants.iter().rev().chain([&proof.header]) {
            if self.headers.contains(&header.digest()) {
                self.headers.insert(header.previous);
            }
        }
    }
}
