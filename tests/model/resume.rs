//! Every resume that the actors could sign in a state.
//!
//! A resume is not a step of the model. A retired peer signs nothing more, which is the same as a peer that
//! gets no more input. So trying every set of signers in every state covers every moment at which each of
//! them signs.

use super::peer::{Input, Peer, Trace};
use super::rules::{BlockId, Chain, Header, Report, Source, choose_base};
use super::world::{Block, Blocks, LIAR, World, configuration, key, number, opening};
use std::collections::BTreeMap;

/// A resume that has come into force.
pub struct Resumed {
    /// The actors that have signed the resume, with one bit for each.
    pub signers: u8,
    pub base: Block,
}

/// Asserts that a peer signs nothing after its administrator has signed a resume, whatever it is sent, and
/// also after a crash.
pub fn check_retirement(world: &World, peer: &Peer) {
    let mut retired = peer.clone();
    let other = BlockId {
        height: 9,
        ..world.blocks[0].id
    };
    assert!(retired.replica.retire(Some(other)).is_err());
    retired.replica.retire(peer.disk.signer_file.signed).unwrap();
    retired.act(&mut Trace::default());
    for block in world.orderable() {
        for input in [Input::Order(block), Input::Proof(block, world.voters(block))] {
            for outcome in retired.outcomes(world, input) {
                assert_eq!(outcome.signed, 0, "{peer:?} signs after a resume");
                assert_eq!(
                    outcome.peer.replica.group(),
                    None,
                    "{peer:?} votes after a resume"
                );
            }
        }
    }
}

/// Returns the resumes that succeed with the honest actors' `reports`. The liar may report any block, and any
/// quorum certificate among `certified`.
pub fn resumes(world: &World, reports: &[Report], certified: Blocks) -> Vec<Resumed> {
    let id = |block: Block| world.blocks[block].id;
    let lies = (0..world.blocks.len()).flat_map(|signed| {
        world.members(certified).map(move |last_final| Report {
            signed: Some(id(signed)),
            last_final: id(last_final),
        })
    });
    let lies = Vec::from_iter(lies.filter(|_| world.has_liar).map(Some).chain([None]));
    let mut resumed = Vec::new();
    for honest in 1..1_u8 << reports.len() {
        for lie in &lies {
            let signing = (0..reports.len()).filter(|place| honest & 1 << place != 0);
            let signing = signing
                .map(|place| (world.honest[place], reports[place]))
                .chain(lie.map(|lie| (LIAR, lie)));
            let signing = BTreeMap::from_iter(signing.map(|(actor, report)| (actor.to_string(), report)));
            if let Ok(base) = choose_base(&signing, |block| world.blocks.get(number(block)).cloned()) {
                let signers = honest | lie.map_or(0, |_| world.liar());
                resumed.push(Resumed {
                    signers,
                    base: number(base.id),
                });
            }
        }
    }
    resumed
}

/// Returns whether a resume comes into force: the honest signers' new peers replay the chain up to its base,
/// execute it, and certify it.
pub fn comes_into_force(world: &World, resumed: &Resumed, certified: Blocks) -> bool {
    let actors = String::from_iter(world.names(resumed.signers & !world.liar()));
    let resume = opening(
        Some(&world.blocks[resumed.base]),
        world.blocks.len(),
        configuration(&actors, 1),
    );
    let replayed = actors
        .chars()
        .map(|actor| replay(world, actor, &resume, certified));
    let Some(replayed) = replayed.collect::<Option<Vec<_>>>() else {
        return false;
    };
    replayed.iter().all(|(peer, _)| {
        let mut peer = peer.clone();
        for (signer, trace) in &replayed {
            trace
                .signed
                .iter()
                .for_each(|block| peer.hear(signer.key, *block, &mut Trace::default()));
        }
        peer.replica.sealed_height() == resume.id.height && peer.replica.group() == Some(resume.group)
    })
}

/// Returns an actor's new peer after it has executed `resume`, or `None` if the core refuses a block on the
/// way.
fn replay(world: &World, actor: char, resume: &Header, certified: Blocks) -> Option<(Peer, Trace)> {
    let (mut peer, mut trace) = (Peer::new(key(actor, 1), &world.blocks[0]), Trace::default());
    for block in world.members(world.lineage(number(resume.parent()?))).skip(1) {
        peer.execute(&world.blocks[block], Source::Base, &mut trace);
        if certified & 1 << block != 0 {
            peer.fetch(
                &world.ledger(block).proof(world.keys(world.voters(block))),
                &mut trace,
            );
        }
    }
    peer.execute(resume, Source::Resume, &mut trace);
    peer.ledger.contains(resume.id).then_some((peer, trace))
}
