//! Drafts, signs and finishes resumes of made-up headers.

use super::draft::Draft;
use super::files::{self, Hex, ReportFile, VERSION};
use super::signed::{SignedFile, approve};
use super::summary;
use crate::error::CliResult;
use e2l_identity::{ActorPlan, Identity, Terms, create_network, read_signing_key};
use e2l_ledger::proof::{ConfigChange, FinalHeaderProof, REPORTED_HEADERS, Report};
use e2l_ledger::{
    Digest, EngineProfile, Genesis, Header, InForce, Limits, Policy, SignedVote, Signer, SigningKey, Vote,
};
use std::collections::BTreeSet;
use std::path::PathBuf;
use tempfile::TempDir;

const ACTORS: [&str; 3] = ["developer", "provider", "user"];
const HOUR: i64 = 3_600_000_000_000;

struct Network {
    directory: TempDir,
    genesis: Genesis,
}

impl Network {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let actors = ACTORS.iter().zip(7051..).map(|(name, port)| ActorPlan {
            name: (*name).to_owned(),
            peer_address: Some(format!("127.0.0.1:{port}")),
            votes: true,
            collectors: 0,
        });
        let terms = Terms {
            network: "test".to_owned(),
            limits: Limits::default(),
            finality: Policy::TwoThirds,
            lifecycle: Policy::All,
            labels: BTreeSet::new(),
            chaincodes: Vec::new(),
            engine: EngineProfile {
                engine: "none".to_owned(),
                architecture: "none".to_owned(),
                configuration: Digest::ZERO,
            },
        };
        let file = create_network(
            &directory.path().join("net"),
            &terms,
            &Vec::from_iter(actors),
            jiff::Timestamp::now(),
        )
        .unwrap();
        Self {
            directory,
            genesis: file.genesis,
        }
    }

    fn file(&self, actor: &str, name: &str) -> PathBuf {
        self.directory.path().join("net/actors").join(actor).join(name)
    }

    fn admin(&self, actor: &str) -> Identity {
        let [certificate, key] = ["admin/admin.pem", "admin/admin.key"].map(|name| self.file(actor, name));
        Identity::load(&certificate, &key).unwrap()
    }

    /// The genesis and so many blocks. The index is the height.
    fn chain(&self, blocks: usize) -> Vec<Header> {
        branch(&[self.genesis.header()], blocks, 0)
    }

    fn certify(&self, header: &Header) -> FinalHeaderProof {
        let votes = ACTORS.map(|actor| {
            let key = read_signing_key(&self.file(actor, "peer/signing.key")).unwrap();
            SignedVote::sign(Vote::of(header), &key)
        });
        FinalHeaderProof::new(header.clone(), Vec::new(), &self.genesis.config, votes)
    }

    fn report(&self, actor: &str, chain: &[Header], final_height: usize) -> ReportFile {
        let report = Report {
            network: self.genesis.digest(),
            peer: None,
            signing_key: SigningKey::from_seed(&[actor.as_bytes()[0]; 32]).public_key(),
            epoch: 0,
            time_nano: self.genesis.created_nano,
            changes: Vec::new(),
            finality: (final_height > 0).then(|| self.certify(&chain[final_height])),
            headers: chain[chain.len().saturating_sub(REPORTED_HEADERS).max(1)..].to_vec(),
            unfinal_change: None,
        };
        ReportFile {
            version: VERSION,
            actor: actor.to_owned(),
            address: None,
            report: Hex(report),
        }
    }

    /// Lets the newest block revoke a key. Returns the next configuration.
    fn revoke(&self, chain: &mut [Header], key: Digest) -> InForce {
        let mut next = self.genesis.in_force();
        next.revoke(&BTreeSet::from([key]));
        chain.last_mut().unwrap().next_config_root = next.root();
        next
    }

    /// Drafts a resume, and checks that the order of the reports does not matter.
    fn draft(&self, reports: &[ReportFile]) -> CliResult<Draft> {
        let draft =
            |reports: &[ReportFile]| Draft::new(&self.genesis, reports, BTreeSet::new(), BTreeSet::new());
        let reversed = Vec::from_iter(reports.iter().rev().cloned());
        assert_eq!(draft(reports).ok(), draft(&reversed).ok());
        draft(reports)
    }
}

/// A chain with more blocks. Each `mark` gives other ones.
fn branch(chain: &[Header], blocks: usize, mark: u8) -> Vec<Header> {
    let mut chain = chain.to_vec();
    for _ in 0..blocks {
        let below = chain.last().unwrap().clone();
        chain.push(Header {
            height: below.height + 1,
            previous: below.digest(),
            state_root: Digest([mark; 32]),
            config_root: below.next_config_root,
            ..below
        });
    }
    chain
}

fn assert_fails<T: std::fmt::Debug>(result: CliResult<T>, words: &str) {
    let error = result.unwrap_err().to_string();
    assert!(error.contains(words), "{error}");
}

fn assert_says(draft: &Draft, lines: &[&str]) {
    let text = summary::of(draft, Digest::ZERO);
    assert!(text.lines().all(|line| line.len() <= 80), "{text}");
    assert!(lines.iter().all(|line| text.contains(line)), "{text}");
}

#[test]
fn without_a_fork_the_base_is_the_newest_reported_block() {
    let network = Network::new();
    let chain = network.chain(300);
    let mut reports = [
        network.report("developer", &chain[..1], 0),
        network.report("provider", &chain, 298),
        network.report("user", &chain[..=200], 200),
    ];
    reports[0].address = Some("example.org:1".to_owned());
    reports[2].report.0.epoch = 4;
    let draft = network.draft(&reports).unwrap();
    assert_eq!((draft.resume.epoch, &draft.resume.base), (5, &chain[300]));
    assert_eq!(draft.headers, chain[1..]);
    let lines = [
        "developer: its ledger is lost",
        "peer at example.org:1",
        "provider: has the base; drops no block",
        "user: must fetch 100 blocks; drops no block",
        "peer at 127.0.0.1:7053",
    ];
    assert_says(&draft, &lines);
}

#[test]
fn two_certified_branches_are_dropped_and_their_revocations_are_repeated() {
    let (network, key) = (Network::new(), Digest([9; 32]));
    let trunk = network.chain(3);
    let (left, mut right) = (branch(&trunk, 2, 1), branch(&trunk, 1, 2));
    let next = network.revoke(&mut right, key);
    let mut reports = [
        network.report("developer", &left, 5),
        network.report("user", &right, 4),
    ];
    let change = ConfigChange::new(&network.genesis.in_force(), &next, network.certify(&right[4]));
    reports[1].report.0.changes.push(change);
    let draft = network.draft(&reports).unwrap();
    assert_eq!(draft.resume.base, trunk[3]);
    assert_eq!(draft.resume.revoked, BTreeSet::from([key]));
    let lines = [
        "developer: has the base; drops 2 blocks",
        "user: has the base; drops 1 block",
        "do not sign, and stay: provider",
    ];
    assert_says(&draft, &lines);
}

#[test]
fn a_branch_that_parted_below_the_reported_headers_counts_as_lost() {
    let network = Network::new();
    let trunk = network.chain(3);
    let (long, short) = (branch(&trunk, 300, 1), branch(&trunk, 2, 2));
    let reports = [
        network.report("developer", &short, 5),
        network.report("user", &long, 303),
    ];
    let draft = network.draft(&reports).unwrap();
    assert_eq!(draft.resume.base, long[303]);
    assert_says(
        &draft,
        &["developer: its ledger ends at height 5, and is not comparable"],
    );
}

#[test]
fn headers_that_do_not_lead_to_the_genesis_are_ignored() {
    let network = Network::new();
    let chain = network.chain(5);
    let mut reports = [
        network.report("developer", &chain[..1], 0),
        network.report("user", &chain, 0),
    ];
    reports[1].report.0.headers.remove(0);
    let draft = network.draft(&reports).unwrap();
    assert_eq!((&draft.resume.base, draft.headers.len()), (&chain[0], 0));
}

#[test]
fn an_unfinal_change_is_the_base_only_if_two_signers_report_it() {
    let (network, key) = (Network::new(), Digest([9; 32]));
    let mut chain = network.chain(3);
    let next = network.revoke(&mut chain, key);
    let with_change = |actor| {
        let mut file = network.report(actor, &chain, 2);
        file.report.0.unfinal_change = Some((next.config().clone(), vec![key]));
        file
    };
    let lone = [network.report("developer", &chain[..=2], 2), with_change("user")];
    assert_eq!(network.draft(&lone).unwrap().resume.base, chain[2]);
    let draft = network.draft(&["developer", "user"].map(with_change)).unwrap();
    assert_eq!((&draft.resume.base, &*draft.before), (&chain[3], &next));
}

#[test]
fn too_few_repeated_and_false_reports_are_refused() {
    let network = Network::new();
    let chain = network.chain(2);
    let [developer, mut user] = ["developer", "user"].map(|actor| network.report(actor, &chain, 2));
    assert_fails(network.draft(std::slice::from_ref(&user)), "and 2 must");
    assert_fails(
        network.draft(&[user.clone(), user.clone()]),
        "two reports of user",
    );
    user.report.0.finality.as_mut().unwrap().signatures.clear();
    assert_fails(
        network.draft(&[developer, user]),
        "the report of user is not valid",
    );
}

#[test]
fn the_report_of_a_replaced_peer_is_refused() {
    let network = Network::new();
    let (mut chain, mut next) = (network.chain(2), network.genesis.in_force());
    next.actors[2].peer.as_mut().unwrap().name = "peer-2".to_owned();
    chain[2].next_config_root = next.root();
    let mut reports = [
        network.report("developer", &chain, 2),
        network.report("user", &chain[..1], 0),
    ];
    let change = ConfigChange::new(&network.genesis.in_force(), &next, network.certify(&chain[2]));
    reports[0].report.0.changes.push(change);
    let mut draft_with = |name| {
        reports[1].report.0.peer = Some(e2l_ledger::Member::peer("user", name));
        network.draft(&reports)
    };
    assert_fails(draft_with("peer"), "which `peer-2` has replaced");
    assert!(draft_with("peer-2").is_ok() && draft_with("peer-3").is_ok());
}

#[test]
fn a_report_cannot_date_the_ledger_ahead() {
    let network = Network::new();
    let (now, mut chain) = (network.genesis.created_nano, network.chain(2));
    let mut reports = ["developer", "user"].map(|actor| network.report(actor, &chain, 2));
    reports[1].report.0.time_nano += HOUR;
    assert_fails(network.draft(&reports).unwrap().check_time(now), "ahead");

    chain[2].time_nano += HOUR;
    let check = |final_height| {
        let reports = ["developer", "user"].map(|actor| network.report(actor, &chain, final_height));
        network.draft(&reports).unwrap().check_time(now)
    };
    assert_fails(check(1), "ahead");
    check(2).unwrap();
}

#[test]
fn a_report_cannot_use_up_the_epochs() {
    let network = Network::new();
    let (now, chain) = (network.genesis.created_nano, network.chain(2));
    let mut reports = ["developer", "user"].map(|actor| network.report(actor, &chain, 2));
    reports[1].report.0.epoch = u64::MAX;
    assert_fails(
        network.draft(&reports).unwrap().check_time(now),
        "impossible epoch",
    );

    // The highest epoch that signers accept leaves room for another attempt, a second later.
    reports[1].report.0.epoch = u64::try_from(now / 1_000_000_000).unwrap() - 1;
    let first = network.draft(&reports).unwrap();
    first.check_time(now).unwrap();
    reports[1].report.0.epoch = first.resume.epoch;
    network
        .draft(&reports)
        .unwrap()
        .check_time(now + 1_000_000_000)
        .unwrap();
}

#[test]
fn finishing_needs_each_signers_approval_of_the_same_resume() {
    let network = Network::new();
    let chain = network.chain(2);
    let reports = ACTORS.map(|actor| network.report(actor, &chain, 2));
    let sign = |draft: &Draft, actor: &str| {
        let path = network.file(actor, "signed.json");
        files::write(&path, &SignedFile::new(draft, &network.admin(actor))?)?;
        SignedFile::read(&path)
    };
    let (of_all, of_two) = (
        network.draft(&reports).unwrap(),
        network.draft(&reports[..2]).unwrap(),
    );
    let mut signed = ACTORS.map(|actor| sign(&of_all, actor).unwrap());
    let finish = |signed: &[SignedFile]| approve(&network.genesis, "developer", signed);
    assert_eq!(finish(&signed).unwrap().resume().unwrap(), of_all.resume);
    assert_fails(finish(&signed[..2]), "of user is missing");
    signed[1] = sign(&of_two, "provider").unwrap();
    assert_fails(finish(&signed), "provider has signed a different resume");

    assert_fails(sign(&of_two, "user"), "none of the reports");
    let revoked = BTreeSet::from([network.admin("user").certificate().key_digest()]);
    let revoking = Draft::new(&network.genesis, &reports, BTreeSet::new(), revoked).unwrap();
    assert_fails(sign(&revoking, "user"), "revokes its key");
    assert_fails(
        ReportFile::read(&network.file("user", "signed.json")),
        "cannot be used",
    );
}
