//! Computes a resume from the signers' reports. The result depends neither on a clock nor on the order of the
//! reports, so all signers get the same resume.
//!
//! A report has only its peer's newest headers. It counts for the choice of the base only if it shares a
//! block with the chain that ends in the highest certified block (the highest block with a quorum
//! certificate). Any other report is treated as if its peer had lost the ledger.

use super::files::ReportFile;
use crate::error::{CliError, CliResult};
use crate::output::{quoted, stamp};
use e2l_core::{BlockId, Configuration, Group, Key, choose_base};
use e2l_ledger::governance::{Resume, ResumeSigner};
use e2l_ledger::proof::{Anchor, Report};
use e2l_ledger::{Digest, Genesis, Header, InForce, Member, NewPeer};
use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::sync::Arc;

/// A resume that is ready to be signed.
#[derive(Debug, PartialEq, Eq)]
pub struct Draft {
    pub resume: Resume,
    /// All reported headers up to the base, the lowest first, without the genesis.
    pub headers: Vec<Header>,
    /// The configuration in force after the base, before the resume changes it.
    pub before: Arc<InForce>,
    /// The configuration in force after the resume.
    pub next: InForce,
    /// For each signer, the height of the highest block that its peer shares with the base's chain. `None` if
    /// its report shows no such block.
    pub shared: BTreeMap<String, Option<u64>>,
    /// The highest block with a quorum certificate, or the genesis.
    pub certified: Header,
    /// The configuration in force after `certified`. The approvals must be valid under this configuration
    /// too, because a verifier that knows `certified` checks them against it.
    pub certified_config: Arc<InForce>,
}

/// A signer's report, after verification.
struct Verified<'a> {
    file: &'a ReportFile,
    report: &'a Report,
    anchor: Anchor,
    /// The report's headers. The genesis is included if the first header follows it.
    chain: BTreeMap<BlockId, &'a Header>,
}

/// Every reported header, with an [`Anchor`] that knows the configurations up to that header.
type Known<'a> = BTreeMap<BlockId, (&'a Header, &'a Anchor)>;

impl<'a> Verified<'a> {
    fn new(file: &'a ReportFile, (genesis, anchor): (&'a Header, &Anchor)) -> CliResult<Self> {
        let anchor = file
            .verify(anchor)
            .map_err(|why| CliError::refused(why, "get that report again, or go on without it"))?;
        let report = &file.report.0;
        let is_whole = report.headers.first().is_none_or(|first| first.follows(genesis));
        let headers = is_whole.then_some(genesis).into_iter().chain(&report.headers);
        Ok(Self {
            file,
            report,
            anchor,
            chain: headers.map(|header| (id(header), header)).collect(),
        })
    }

    fn newest(&self) -> Option<BlockId> {
        self.report.headers.last().map(id)
    }

    fn certified(&self) -> Option<&'a Header> {
        self.report.finality.as_ref().map(|proof| &proof.header)
    }

    /// Returns the configuration in force after the report's highest block with a quorum certificate.
    fn final_config(&self) -> Arc<InForce> {
        let height = self.certified().map_or(0, |header| header.height);
        self.anchor.config_at(height.saturating_add(1))
    }

    fn signer(&self, before: &InForce, configs: &Anchor) -> CliResult<ResumeSigner> {
        let actor = &self.file.actor;
        let (_, old) = before
            .voters()
            .find(|(voter, _)| voter.name == *actor)
            .ok_or_else(|| {
                CliError::refused(
                    format!("{actor} has no vote at the base, so it cannot sign"),
                    "leave its report out",
                )
            })?;
        if let Some(peer) = self
            .report
            .peer
            .as_ref()
            .filter(|peer| was_replaced(peer, before, configs))
        {
            return Err(CliError::refused(
                format!(
                    "{actor} reports its peer `{}`, which `{}` has replaced",
                    peer.name, old.name
                ),
                format!(
                    "{actor} must report again, with the --peer-config of `{}`",
                    old.name
                ),
            ));
        }
        let name = self.report.peer.as_ref().map_or(&old.name, |peer| &peer.name);
        Ok(ResumeSigner {
            newest: self.newest().map(|block| (block.height, block.digest)),
            peer: NewPeer {
                name: name.clone(),
                address: self.file.address.as_ref().unwrap_or(&old.address).clone(),
                signing_key: self.report.signing_key,
            },
        })
    }
}

impl Draft {
    /// Drafts the resume that the reporting actors sign. If the resume drops final blocks that revoked keys,
    /// it revokes those keys again.
    pub fn new(
        genesis: &Genesis,
        files: &[ReportFile],
        dropped: BTreeSet<String>,
        mut revoked: BTreeSet<Digest>,
    ) -> CliResult<Self> {
        let (first, anchor) = (genesis.header(), Anchor::checked(genesis));
        let reports = verify_all(files, (&first, &anchor))?;
        let mut known = Known::from([(id(&first), (&first, &anchor))]);
        for report in &reports {
            for (block, header) in &report.chain {
                known.entry(*block).or_insert((*header, &report.anchor));
            }
        }
        let ranked = reports.iter().filter_map(|report| {
            let header = report.certified()?;
            Some((report.final_config().epoch, id(header), header))
        });
        let highest = ranked.max_by_key(|(epoch, block, _)| (*epoch, *block));
        let certified = highest.map_or(&first, |(_, _, header)| header);

        let base = base_of(&reports, &known, id(certified))?;
        let (header, configs) = known[&base];
        let before = configs.config_at(base.height.saturating_add(1));
        let chain = ancestors(&known, base);
        let (mut epoch, mut time_nano) = (before.epoch, header.time_nano);
        let (mut signers, mut shared) = (BTreeMap::new(), BTreeMap::new());
        for one in &reports {
            let (actor, config) = (&one.file.actor, one.final_config());
            epoch = epoch.max(one.report.epoch).max(config.epoch);
            time_nano = time_nano.max(one.report.time_nano);
            revoked.extend(config.revoked_since(0));
            signers.insert(actor.clone(), one.signer(&before, configs)?);
            let common = one.chain.keys().rfind(|block| chain.contains_key(*block));
            shared.insert(actor.clone(), common.map(|block| block.height));
        }
        revoked.retain(|key| !before.revokes_key(key));
        let resume = Resume {
            epoch: epoch.saturating_add(1),
            base: header.clone(),
            time_nano,
            signers,
            dropped,
            revoked,
        };
        let next = resume.apply(&before).map_err(no_resume)?;
        let headers = chain.into_values().filter(|header| header.height > 0);
        Ok(Self {
            resume,
            headers: headers.cloned().collect(),
            before,
            next,
            shared,
            certified: certified.clone(),
            certified_config: known[&id(certified)]
                .1
                .config_at(certified.height.saturating_add(1)),
        })
    }

    /// Refuses a resume whose time is in the future, or whose epoch is so high that no later resume could
    /// follow.
    ///
    /// One false report could cause either problem. The epoch may not exceed the Unix time in seconds,
    /// because that limit is the same for all signers, and keeps growing.
    pub fn check_time(&self, now_nano: i64) -> CliResult<()> {
        if i128::from(self.resume.epoch) > i128::from(now_nano / 1_000_000_000) {
            return Err(CliError::refused(
                format!("a report names the impossible epoch {}", self.resume.epoch - 1),
                "check this machine's clock, or leave out that report",
            ));
        }
        let drift_ms = i64::try_from(self.before.limits.clock_drift_ms).unwrap_or(i64::MAX);
        let latest = now_nano.saturating_add(drift_ms.saturating_mul(1_000_000));
        // A quorum may already have endorsed a block time in the future. The resume may then be dated that
        // late too.
        let reached = self.certified.time_nano.min(self.resume.base.time_nano);
        if self.resume.time_nano <= latest.max(reached) {
            return Ok(());
        }
        Err(CliError::refused(
            format!(
                "the reports date the resume at {} UTC, which is ahead of this machine's clock",
                stamp(self.resume.time_nano)
            ),
            "synchronise all clocks and report again, or leave out the report that is ahead",
        ))
    }
}

/// Returns whether `peer` was once its actor's peer, but was replaced before the base. The certificate of
/// such a peer is probably revoked.
fn was_replaced(peer: &Member, before: &InForce, configs: &Anchor) -> bool {
    let mut earlier = configs
        .versions()
        .into_iter()
        .take_while(|version| version.config.root() != before.root());
    before.peer_of(peer).is_none() && earlier.any(|version| version.config.peer_of(peer).is_some())
}

/// Verifies the reports, and sorts them by actor.
fn verify_all<'a>(files: &'a [ReportFile], genesis: (&'a Header, &Anchor)) -> CliResult<Vec<Verified<'a>>> {
    let mut reports = BTreeMap::new();
    for file in files {
        if reports
            .insert(&file.actor, Verified::new(file, genesis)?)
            .is_some()
        {
            return Err(CliError::usage(
                format!("there are two reports of {}", file.actor),
                "name only the newest report of each actor",
            ));
        }
    }
    Ok(reports.into_values().collect())
}

/// Chooses the base. `certified` is the highest block with a quorum certificate, or the genesis. A block that
/// changes the configuration but is not final counts only if two signers report it.
fn base_of(reports: &[Verified<'_>], known: &Known<'_>, certified: BlockId) -> CliResult<BlockId> {
    let chain = ancestors(known, certified);
    // If only one signer reports a block, that signer may have invented it, with a configuration in which the
    // signer's own keys form a quorum.
    let is_confirmed = |block: &BlockId| {
        let holders = reports.iter().filter(|one| one.chain.contains_key(block));
        holders.count() >= reports.len().min(2)
    };
    let reports = reports.iter().map(|one| {
        let mut newest = one.chain.keys().rev().copied();
        let is_lone_change =
            one.report.unfinal_change.is_some() && !one.newest().is_some_and(|block| is_confirmed(&block));
        let connects = one.chain.keys().any(|block| chain.contains_key(block));
        let report = e2l_core::Report {
            signed: newest
                .nth(usize::from(is_lone_change))
                .filter(|block| connects && block.height > 0),
            last_final: one.certified().filter(|_| connects).map_or(certified, id),
        };
        (one.file.actor.clone(), report)
    });
    let header = |block: BlockId| known.get(&block).map(|(header, anchor)| describe(header, anchor));
    let base = choose_base(&reports.collect(), header).map_err(no_resume)?;
    Ok(base.id)
}

/// Returns a block and its ancestors, as far back as they are reported.
fn ancestors<'a>(known: &Known<'a>, block: BlockId) -> BTreeMap<BlockId, &'a Header> {
    let find = |block: BlockId| known.get(&block).map(|(header, _)| (block, *header));
    let chain = successors(find(block), |(_, header)| {
        find(BlockId {
            height: header.height.checked_sub(1)?,
            digest: header.previous,
        })
    });
    chain.collect()
}

/// Converts a ledger header to the header type of `e2l_core`.
fn describe(header: &Header, anchor: &Anchor) -> e2l_core::Header {
    let voters = |config: Arc<InForce>| {
        let keys = config
            .voters()
            .map(|(actor, peer)| (actor.name.clone(), Key(Digest(peer.signing_key.0))));
        Arc::new(Configuration {
            epoch: config.epoch,
            voters: keys.collect(),
            policy: config.finality,
        })
    };
    let (block, configuration) = (id(header), voters(anchor.signers_at(header.height)));
    let opens = block.height == 0 || header.next_config_root != header.config_root;
    e2l_core::Header {
        id: block,
        parent: header.previous,
        // `choose_base` reads only the epoch of this Raft group, so `opened_by` is a placeholder.
        group: Group {
            epoch: configuration.epoch,
            opened_by: block,
        },
        configuration,
        opens: opens.then(|| voters(anchor.config_at(block.height.saturating_add(1)))),
    }
}

fn id(header: &Header) -> BlockId {
    BlockId {
        height: header.height,
        digest: header.digest(),
    }
}

fn no_resume(why: impl std::fmt::Display) -> CliError {
    CliError::refused(
        format!("these reports make no resume: {}", quoted(why)),
        "agree with the other actors on the reports and on --drop (docs/how-to/recovery.md)",
    )
}
