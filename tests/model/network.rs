//! The model: honest peers, a Raft that may order any block at any peer, a liar, one crash, and the promises.
//!
//! The liar signs every block, and may show its signature to anybody at any time. A message may be delayed
//! for ever, or come again. Two things are simplified. The signatures of one block arrive together, and a
//! peer forgets those that change nothing when they arrive: they can come again. And a crash takes the ledger
//! back to any earlier block, but loses no synced file.

use super::peer::{Input, Peer};
use super::resume::{Resumed, check_retirement, comes_into_force, resumes};
use super::rules::{Chain, Report};
use super::world::{Block, Blocks, World, key, number};
use crate::{FINAL_KEPT, FORK, ONE_CHAIN, PLANTED, SAFETY, Scenario};
use stateright::{Checker, HasDiscoveries, Model, Property};
use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard};

/// Most honest peers.
const PEERS: usize = 4;

/// The part of a peer's state that the checked properties depend on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
struct View {
    tip: u8,
    last_final: u8,
    last_sealed: u8,
    /// The block in the peer's signer file, or the genesis.
    last_signed: u8,
    is_halted: bool,
}

/// A peer state, interned as an index into [`Cache::peers`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
struct Interned {
    index: u32,
    view: View,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
struct State {
    peers: [Interned; PEERS],
    /// The blocks that each honest key has signed.
    signed: [Blocks; PEERS],
    has_crashed: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Transition {
    to: Interned,
    signed: Blocks,
    has_crashed: bool,
}

/// Each peer's last signed and last final block, and the certified blocks.
type Reports = ([(u8, u8); PEERS], Blocks);

/// Memoized results. The core is deterministic, so it runs only once for each peer state and input.
#[derive(Default)]
struct Cache {
    peers: Vec<Peer>,
    indexes: HashMap<Peer, u32>,
    transitions: HashMap<(u32, Input), Vec<Transition>>,
    resumes: HashMap<Reports, Arc<[Resumed]>>,
    /// Whether a resume comes into force, by signers, base and certified blocks.
    in_force: HashMap<(u8, Block, Blocks), bool>,
}

struct Network {
    scenario: Scenario,
    world: World,
    cache: Mutex<Cache>,
}

impl Network {
    fn new(scenario: Scenario) -> Self {
        Self {
            scenario,
            world: World::new(scenario),
            cache: Mutex::default(),
        }
    }

    /// Locks the cache, and selects the planted bug on this thread. Call it before running the core, because
    /// the checker has threads of its own.
    fn cache(&self) -> MutexGuard<'_, Cache> {
        PLANTED.set(self.scenario.bug);
        self.cache.lock().unwrap()
    }

    fn intern(&self, cache: &mut Cache, peer: Peer) -> Interned {
        let sealed = peer.ledger.header(peer.replica.sealed_height()).unwrap();
        let view = View {
            tip: number(peer.ledger.tip().id) as u8,
            last_final: number(peer.replica.last_final().id) as u8,
            last_sealed: number(sealed.id) as u8,
            last_signed: peer.disk.signer_file.signed.map_or(0, number) as u8,
            is_halted: peer.replica.halt().is_some(),
        };
        let index = *cache.indexes.entry(peer).or_insert_with_key(|peer| {
            check_retirement(&self.world, peer);
            cache.peers.push(peer.clone());
            cache.peers.len() as u32 - 1
        });
        Interned { index, view }
    }

    fn transitions<'a>(&self, cache: &'a mut Cache, from: Interned, input: Input) -> &'a [Transition] {
        if !cache.transitions.contains_key(&(from.index, input)) {
            let mut found = Vec::new();
            for outcome in cache.peers[from.index as usize].outcomes(&self.world, input) {
                let (signed, has_crashed) = (outcome.signed, outcome.has_crashed);
                let transition = Transition {
                    to: self.intern(cache, outcome.peer),
                    signed,
                    has_crashed,
                };
                let has_effect = has_crashed || signed != 0 || transition.to.view != from.view;
                if has_effect && !found.contains(&transition) {
                    found.push(transition);
                }
            }
            cache.transitions.insert((from.index, input), found);
        }
        &cache.transitions[&(from.index, input)]
    }

    fn views(&self, state: &State) -> impl Iterator<Item = View> + Clone {
        state
            .peers
            .into_iter()
            .take(self.world.honest.len())
            .map(|peer| peer.view)
    }

    /// Returns the actors that have signed one of `blocks`. The liar has signed every block.
    fn signers(&self, state: &State, blocks: Blocks) -> u8 {
        let honest = state
            .signed
            .iter()
            .enumerate()
            .filter(|(_, signed)| **signed & blocks != 0);
        honest.fold(self.world.liar(), |all, (place, _)| all | 1 << place)
    }

    /// Returns the actors that have signed `block` or a descendant.
    fn supporters(&self, state: &State, block: Block) -> u8 {
        let descendants = self
            .world
            .orderable()
            .filter(|other| self.world.lineage(*other) & 1 << block != 0);
        self.signers(state, descendants.fold(0, |all, other| all | 1 << other))
    }

    /// Returns a block's quorum size `q` and number of voters `n`. They are not taken from the core, which
    /// may have a bug.
    fn quorum(&self, block: Block) -> (u32, u32) {
        let voters = self.world.voters(block).count_ones();
        ((2 * voters).div_ceil(3), voters)
    }

    /// Returns the genesis and the blocks that a quorum has signed, whether any peer knows that or not.
    fn certified(&self, state: &State) -> Blocks {
        let is_certified = |block: &Block| {
            (self.signers(state, 1 << block) & self.world.voters(*block)).count_ones()
                >= self.quorum(*block).0
        };
        self.world
            .orderable()
            .filter(is_certified)
            .fold(1, |all, block| all | 1 << block)
    }

    /// Returns the certified blocks, those that a peer calls final, and their ancestors.
    fn finalized(&self, state: &State) -> Blocks {
        self.world.with_ancestors(
            self.views(state)
                .fold(self.certified(state), |all, view| all | 1 << view.last_final),
        )
    }

    /// Returns the final blocks that every voter has signed, and their ancestors.
    fn sealed(&self, state: &State) -> Blocks {
        let is_sealed = |block: &Block| self.world.voters(*block) & !self.supporters(state, *block) == 0;
        self.world.with_ancestors(
            self.world
                .members(self.finalized(state))
                .filter(is_sealed)
                .fold(1, |all, block| all | 1 << block),
        )
    }

    /// Returns the pairs of final blocks that have the same parent.
    fn forks(&self, state: &State) -> impl Iterator<Item = (Block, Block)> {
        let finalized = self.world.members(self.finalized(state));
        let pairs = finalized
            .clone()
            .flat_map(move |one| finalized.clone().map(move |other| (one, other)));
        pairs.filter(|(one, other)| {
            one < other && self.world.blocks[*one].parent() == self.world.blocks[*other].parent()
        })
    }

    fn resumes(&self, state: &State) -> Arc<[Resumed]> {
        let (world, certified, cache) = (&self.world, self.certified(state), &mut *self.cache());
        let reports = state
            .peers
            .map(|peer| (peer.view.last_signed, peer.view.last_final));
        let found = cache.resumes.entry((reports, certified)).or_insert_with(|| {
            let id = |block: u8| world.blocks[usize::from(block)].id;
            let reports = self.views(state).map(|view| Report {
                signed: (view.last_signed > 0).then(|| id(view.last_signed)),
                last_final: id(view.last_final),
            });
            let resumes = resumes(world, &Vec::from_iter(reports), certified).into_iter();
            let distinct = BTreeSet::from_iter(resumes.map(|resumed| (resumed.signers, resumed.base)));
            let distinct = distinct
                .into_iter()
                .map(|(signers, base)| Resumed { signers, base });
            let in_force = distinct.filter(|resumed| {
                let known = cache.in_force.entry((resumed.signers, resumed.base, certified));
                *known.or_insert_with(|| comes_into_force(world, resumed, certified))
            });
            in_force.collect()
        });
        found.clone()
    }

    /// Returns the set of all honest actors, with one bit for each.
    fn honest(&self) -> u8 {
        (1 << self.world.honest.len()) - 1
    }
}

/// Safety: all blocks that an honest key signs lie on one chain.
fn honest_keys_sign_one_chain(network: &Network, state: &State) -> bool {
    let world = &network.world;
    let is_one_chain = |signed: &Blocks| {
        world
            .members(*signed)
            .next_back()
            .is_none_or(|highest| signed & !world.lineage(highest) == 0)
    };
    state.signed.iter().all(is_one_chain)
}

/// Safety: two conflicting blocks are final only if at least 2q - n keys have signed both chains.
fn forks_need_double_signers(network: &Network, state: &State) -> bool {
    network.forks(state).all(|(one, other)| {
        let (quorum, voters) = network.quorum(one);
        let both =
            network.supporters(state, one) & network.supporters(state, other) & network.world.voters(one);
        both.count_ones() >= 2 * quorum - voters
    })
}

/// Accountability: the first quorum certificates on the two sides of a fork name the liar and nobody else.
fn forks_convict_the_liar_alone(network: &Network, state: &State) -> bool {
    let world = &network.world;
    let first_proof = |side: Block| {
        let block = world
            .members(network.certified(state))
            .find(|block| world.lineage(*block) & 1 << side != 0)?;
        Some(
            world
                .ledger(block)
                .proof(world.keys(network.signers(state, 1 << block))),
        )
    };
    network.forks(state).all(|(one, other)| {
        let proofs = first_proof(one).zip(first_proof(other));
        let guilty = proofs.and_then(|(first, second)| {
            first
                .double_signers(&second, &world.blocks[one].configuration)
                .ok()
        });
        guilty == Some(world.keys(world.liar()))
    })
}

fn peers_claim_only_what_is_signed(network: &Network, state: &State) -> bool {
    let (certified, sealed) = (network.certified(state), network.sealed(state));
    network
        .views(state)
        .all(|view| certified & 1 << view.last_final != 0 && sealed & 1 << view.last_sealed != 0)
}

fn peers_halt_only_for_a_conflicting_certificate(network: &Network, state: &State) -> bool {
    let mut halted = network.views(state).filter(|view| view.is_halted);
    halted.all(|view| {
        network
            .world
            .members(network.certified(state))
            .any(|block| network.world.conflict(block, view.tip.into()))
    })
}

/// Recovery: the honest actors together can always resume.
fn honest_actors_can_resume(network: &Network, state: &State) -> bool {
    network
        .resumes(state)
        .iter()
        .any(|resumed| resumed.signers == network.honest())
}

/// Recovery: without a liar, a resume drops no final block.
fn resumes_keep_what_is_final(network: &Network, state: &State) -> bool {
    let finalized = network.finalized(state);
    network.world.has_liar
        || network
            .resumes(state)
            .iter()
            .all(|resumed| finalized & !network.world.lineage(resumed.base) == 0)
}

/// Recovery: a resume drops no sealed block if only honest actors sign it, or all honest actors do.
fn resumes_keep_what_is_sealed(network: &Network, state: &State) -> bool {
    let (sealed, honest) = (network.sealed(state), network.honest());
    let is_promised =
        |resumed: &&Resumed| resumed.signers & !honest == 0 || resumed.signers & honest == honest;
    network
        .resumes(state)
        .iter()
        .filter(is_promised)
        .all(|resumed| sealed & !network.world.lineage(resumed.base) == 0)
}

impl Model for Network {
    type State = State;
    type Action = (char, Input, Transition);

    fn init_states(&self) -> Vec<State> {
        let (mut state, mut cache) = (State::default(), self.cache());
        for (peer, actor) in state.peers.iter_mut().zip(&self.world.honest) {
            *peer = self.intern(&mut cache, Peer::new(key(*actor, 0), &self.world.blocks[0]));
        }
        vec![state]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Self::Action>) {
        let mut cache = self.cache();
        for block in self.world.orderable() {
            let signers = self.signers(state, 1 << block);
            let without_liar = signers & !self.world.liar();
            let inputs = [
                Input::Order(block),
                Input::Signatures(block, signers),
                Input::Signatures(block, without_liar),
                Input::Proof(block, signers),
            ];
            for (peer, actor) in state.peers.iter().zip(&self.world.honest) {
                for input in inputs {
                    let transitions = self.transitions(&mut cache, *peer, input).iter();
                    let possible =
                        transitions.filter(|transition| !(state.has_crashed && transition.has_crashed));
                    actions.extend(possible.map(|transition| (*actor, input, *transition)));
                }
            }
        }
    }

    fn next_state(&self, state: &State, (actor, _, transition): Self::Action) -> Option<State> {
        let (mut next, place) = (
            state.clone(),
            self.world.honest.iter().position(|honest| *honest == actor)?,
        );
        next.peers[place] = transition.to;
        next.signed[place] |= transition.signed;
        next.has_crashed |= transition.has_crashed;
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut properties: Vec<Property<Self>> = vec![
            Property::always(ONE_CHAIN, honest_keys_sign_one_chain),
            Property::always(SAFETY, forks_need_double_signers),
            Property::always(
                "a fork convicts the liar and nobody else",
                forks_convict_the_liar_alone,
            ),
            Property::always(
                "a peer calls final and sealed only what is",
                peers_claim_only_what_is_signed,
            ),
            Property::always(
                "a peer halts only for a conflicting certificate",
                peers_halt_only_for_a_conflicting_certificate,
            ),
            Property::always("the honest actors can resume", honest_actors_can_resume),
            Property::always(FINAL_KEPT, resumes_keep_what_is_final),
            Property::always(
                "a resume by honest actors, or by all of them, drops nothing sealed",
                resumes_keep_what_is_sealed,
            ),
            // These show that the model reaches the states that matter.
            Property::sometimes(
                "a block of the new voters is sealed after a crash",
                |network: &Self, state: &State| {
                    let is_later = |view: View| {
                        network.world.blocks[usize::from(view.last_sealed)].group
                            != network.world.blocks[0].group
                    };
                    state.has_crashed && network.views(state).any(is_later)
                },
            ),
        ];
        if self.world.has_liar {
            properties.push(Property::sometimes(
                "a peer halts",
                |network: &Self, state: &State| network.views(state).any(|view| view.is_halted),
            ));
            properties.push(Property::sometimes(FORK, |network: &Self, state: &State| {
                network.forks(state).next().is_some()
            }));
        }
        properties
    }
}

/// Visits every state. Panics with the shortest trace that breaks a promise.
pub fn check(scenario: Scenario) {
    let checker = Network::new(scenario)
        .checker()
        .finish_when(HasDiscoveries::AnyFailures)
        .spawn_bfs()
        .join();
    println!(
        "{} to {}: {} states",
        scenario.before,
        scenario.after,
        checker.unique_state_count()
    );
    checker.assert_properties();
}

/// Returns the shortest trace that breaks an `always` property, or that reaches a `sometimes` property.
pub fn shortest_trace(scenario: Scenario, property: &'static str) -> Option<String> {
    let found = HasDiscoveries::AnyOf([property].into());
    let checker = Network::new(scenario)
        .checker()
        .finish_when(found)
        .spawn_bfs()
        .join();
    let steps = checker.discovery(property)?.into_actions().into_iter();
    let steps = steps.map(|(actor, input, step)| {
        format!(
            "{actor} {input:?}{}",
            if step.has_crashed { " and a crash" } else { "" }
        )
    });
    Some(Vec::from_iter(steps).join(", "))
}
