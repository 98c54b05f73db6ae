//! A peer that has lost its ledger orders nothing until most other voters have confirmed its ledger.
//!
//! A liar could otherwise show it only a part of the history, and the two would be a majority for a second chain
//! (docs/decisions/0020-safety-by-counting.md).

mod marks;

pub use marks::Marks;

use crate::chain_thread::ChainThread;
use crate::join::fetch_new;
use crate::links::Links;
use crate::node::Node;
use crate::options::PeerOptions;
use crate::standing::{Standing, ask_all};
use crate::take_part::note_loss;
use anyhow::{Result, bail};
use e2l_consensus::{LogStanding, begin_rejoining};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// Pause before the others are asked again.
const PAUSE: Duration = Duration::from_secs(1);

/// Fetches final blocks until enough other voters say that they have no more. Returns at once if this peer has lost nothing.
/// Call it before this peer takes its Raft id, so that it signs only final blocks meanwhile. If it has signed before, `log` becomes a rejoining one.
///
/// # Errors
/// There are too few other voters, and the operator has not set `moved`. This peer's files or engine fail.
pub async fn confirm_ledger(
    node: &Arc<Node>,
    links: &Links,
    chain: &ChainThread,
    options: &PeerOptions,
    log: &mut LogStanding,
) -> Result<()> {
    let marks = Marks {
        data_dir: &options.data_dir,
    };
    // A marked directory may be a backup. Its Raft log and its last endorsement then say nothing.
    let only_lost_ledger = node.store.restoring()?.is_some() && !marks.needs_confirmation()?;
    let if_new = match only_lost_ledger {
        true => String::new(),
        false => format!(
            ". If this peer has never run, create the empty file {}",
            marks.new_peer_file().display()
        ),
    };
    let has_kept_log = only_lost_ledger && log.reach.is_some();
    while only_lost_ledger || marks.needs_confirmation()? {
        let Some(answers) = ask_and_fetch(node, links, chain).await? else {
            continue;
        };
        // A sole founder restores its ledger from its own Raft log.
        let is_alone = links.count() == 0 && node.config().voters().count() == 1;
        if has_kept_log && (is_alone || has_all_again(node, log)?) {
            break;
        }
        let witnesses = Witnesses::of(node, &answers);
        let height = node.newest().header.height;
        if must_wait(&witnesses, height, needed_height(node, options), &if_new) {
            tokio::time::sleep(PAUSE).await;
            continue;
        }
        if witnesses.need_operator() && (options.moved.is_empty() || height == 0) {
            bail!(
                "this peer may have lost data, and knows fewer than two other voters, so it could begin a second ledger. Name a present \
                 peer and the final height with `moved` in peer.toml (docs/how-to/recovery.md){if_new}"
            );
        }
        if !has_kept_log {
            learn_own_votes(node, &answers, options, log)?;
        }
        return marks.note_confirmed();
    }
    Ok(())
}

/// Whether the ledger lacks blocks or confirmations. Logs the reason, and `advice` if voters are missing.
fn must_wait(witnesses: &Witnesses, height: u64, needed_height: u64, advice: &str) -> bool {
    if !witnesses.are_enough() {
        tracing::warn!(
            missing = ?witnesses.missing,
            height,
            "this peer may have lost data, and waits until most other voters confirm its ledger: see \"A lost disk\" or \
             \"Most peers have lost data\" in docs/how-to/recovery.md{advice}"
        );
    } else if height < needed_height {
        tracing::warn!(
            height,
            needed_height,
            "this peer waits for blocks that no peer has sent: check `moved` and its `until_height` in peer.toml"
        );
    }
    !witnesses.are_enough() || height < needed_height
}

/// Whether the ledger has this peer's last endorsed block again. That block may be an old one, so the ledger must also
/// reach the last proposal of the Raft log.
fn has_all_again(node: &Node, log: &LogStanding) -> Result<bool> {
    let (newest, has_signed_block) = (node.newest(), matches!(node.agreement.signed(), Some((_, true))));
    let proposal = newest.view.proposal_statement(newest.header.height)?;
    let reaches_log = proposal.is_some_and(|proposal| proposal.header.raft_index >= log.last_proposal);
    Ok(has_signed_block && reaches_log && newest.header.height >= log.height.max(log.executed))
}

/// A height that the ledger has reached, whatever the voters say: by the operator's word, or by the proof of a change.
fn needed_height(node: &Node, options: &PeerOptions) -> u64 {
    let named = options.moved.iter().map(|peer| peer.until_height);
    named.fold(node.anchor.newest_from().saturating_sub(1), u64::max)
}

/// Asks the other voters for their heights, and fetches their blocks. Returns `None` if the blocks change the configuration.
async fn ask_and_fetch(
    node: &Arc<Node>,
    links: &Links,
    chain: &ChainThread,
) -> Result<Option<Vec<Standing>>> {
    let config = node.config();
    links.follow_configuration();
    let answers = ask_all(node, links).await;
    let height = node.newest().header.height;
    let failures = fetch_new(node, links, chain).await?;
    if node.newest().header.height == height {
        warn_of_unusable_blocks(&answers, &failures, height);
    }
    Ok((*config == *node.config()).then_some(answers))
}

/// Logs each voter that claims blocks above `height` and sends none that this peer can use. A liar may have led this peer onto an abandoned chain.
fn warn_of_unusable_blocks(answers: &[Standing], failures: &BTreeMap<String, String>, height: u64) {
    for answer in answers.iter().filter(|answer| answer.final_height > height) {
        if let Some(why) = failures.get(&answer.actor) {
            tracing::warn!(
                peer = %answer.actor,
                why = format!("{why:.400}"),
                "this peer cannot take that voter's next block. If the network has ever given up blocks, see \"An abandoned chain\" in \
                 docs/how-to/recovery.md"
            );
        }
    }
}

/// Remembers the votes of this peer that others show. If there is one, it must rejoin.
fn learn_own_votes(
    node: &Node,
    answers: &[Standing],
    options: &PeerOptions,
    log: &mut LogStanding,
) -> Result<()> {
    for answer in answers {
        let Some(vote) = &answer.own_vote else {
            continue;
        };
        if !log.rejoining {
            begin_rejoining(&options.data_dir.join("raft"))?;
            log.rejoining = true;
            if node.config().is_voting_peer(node.me.member()) {
                let (actor, height) = (&answer.actor, vote.height);
                note_loss(
                    node,
                    &format!("the peer of {actor} has this peer's signature for height {height}"),
                )?;
            }
        }
        node.agreement.remember_signed(vote)?;
    }
    Ok(())
}

/// The other voters, by what they say about this peer's ledger.
#[derive(Default)]
struct Witnesses {
    /// How many have no final block that this peer lacks.
    confirming: usize,
    /// How many the operator has left out with `--without`.
    left_out: usize,
    /// The actors that are silent, or claim more blocks.
    missing: Vec<String>,
}

impl Witnesses {
    fn of(node: &Node, answers: &[Standing]) -> Self {
        let (mut witnesses, height) = (Self::default(), node.newest().header.height);
        for (actor, _) in node
            .config()
            .voters()
            .filter(|(actor, _)| actor.name != node.me.member().actor)
        {
            let confirms = |answer: &Standing| answer.actor == actor.name && answer.final_height <= height;
            if node.is_left_out(&actor.name) {
                witnesses.left_out += 1;
            } else if answers.iter().any(confirms) {
                witnesses.confirming += 1;
            } else {
                witnesses.missing.push(actor.name.clone());
            }
        }
        witnesses
    }

    /// Whether one liar could have deceived this peer, and the operator has not chosen to trust that voter.
    fn need_operator(&self) -> bool {
        self.confirming == 0 || self.confirming + self.left_out < 2
    }

    /// Whether more than half of those that are not left out confirm. One of them is then honest, if most voters are.
    fn are_enough(&self) -> bool {
        self.confirming > self.missing.len() || self.missing.is_empty()
    }
}
