//! Chooses and injects faults. None of them needs a resume: at most one key is lost at a time, and a quorum
//! remains.

use crate::members;
use crate::network::Conditions;
use crate::simulation::Simulation;
use anyhow::Result;
use e2l_ledger::governance::Change;
use std::collections::BTreeSet;
use std::time::Duration;

/// The fewest voters that a simulated network has.
pub const MIN_VOTERS: usize = 3;

impl Simulation {
    /// Injects one random fault, or repairs the network.
    pub(crate) fn inject_fault(&mut self) -> Result<()> {
        let random = &mut self.random;
        let (machines, victim) = (0..self.machines.len(), random.usize(..self.machines.len()));
        let mut conditions = self.network.conditions(|conditions| conditions.clone());
        let fault = match random.u8(..20) {
            0 | 1 => {
                self.machines[victim].kill();
                self.keep_down(victim);
                "crashes"
            }
            2 | 3 => {
                self.cut_power(victim)?;
                "power cuts"
            }
            4 => {
                machines
                    .into_iter()
                    .try_for_each(|machine| self.cut_power(machine))?;
                "power cuts of all"
            }
            5 | 6 => {
                let side = BTreeSet::from_iter(
                    machines
                        .clone()
                        .filter(|machine| *machine == victim || random.u8(..4) == 0),
                );
                let pairs = machines
                    .clone()
                    .flat_map(|one| machines.clone().map(move |other| (one, other)));
                conditions.blocked = pairs
                    .filter(|(one, other)| side.contains(one) != side.contains(other))
                    .collect();
                "partitions"
            }
            7 => {
                conditions
                    .blocked
                    .extend(machines.filter(|_| random.bool()).map(|caller| (caller, victim)));
                "one-way partitions"
            }
            8 => {
                conditions.loss = random.f64() / 20.0;
                "lossy networks"
            }
            9 => {
                conditions.delay_ms = 10 << random.u8(..7);
                "slow networks"
            }
            10 => {
                conditions.disk_delay_ms = 10 << random.u8(..7);
                "slow disks"
            }
            11..=14 => {
                conditions = Conditions::default();
                "repairs of the network"
            }
            _ => match self.change_voters(victim)? {
                Some(change) => change,
                None => return Ok(()),
            },
        };
        tracing::warn!(at = ?self.network.now(), fault, victim, ?conditions);
        self.network.conditions(|current| *current = conditions);
        self.report.count(fault);
        Ok(())
    }

    fn keep_down(&mut self, machine: usize) {
        let longest_ms = if self.random.bool() { 500 } else { 6000 };
        self.machines[machine].down_until =
            self.network.now() + Duration::from_millis(self.random.u64(..longest_ms));
    }

    fn cut_power(&mut self, machine: usize) -> Result<()> {
        if self.machines[machine].cut_power(&mut self.random)? {
            self.report.count("losses of unsynced writes");
        }
        self.keep_down(machine);
        Ok(())
    }

    fn voters(&self) -> Vec<usize> {
        let config = self.clients.anchor.newest();
        config
            .voters()
            .filter_map(|(_, peer)| members::actor_at(&peer.address))
            .collect()
    }

    /// Returns whether every voter knows that the last configuration change is final. Until then, one of them
    /// may hold its only quorum certificate.
    fn is_change_known(&self) -> bool {
        let (statuses, from) = (self.clients.statuses.lock(), self.clients.anchor.newest_from());
        self.voters()
            .iter()
            .all(|voter| statuses[*voter].final_height + 1 >= from)
    }

    /// Keeps as many voters down as the finality policy allows, unless a configuration change is in progress.
    /// The remaining quorum must make progress.
    pub(crate) fn leave_only_a_quorum(&mut self) -> Result<()> {
        if self.administrator.is_done()? && self.is_change_known() {
            let mut voters = self.voters();
            self.random.shuffle(&mut voters);
            for absent in voters.split_off(self.clients.anchor.newest().quorum()) {
                self.cut_power(absent)?;
                self.machines[absent].down_until = Duration::MAX;
                self.report.count("voters that stay down");
            }
        }
        Ok(())
    }

    /// Gives `victim` a vote, takes its vote, or destroys its disk and replaces its peer. Returns the fault's
    /// name, or `None` if none of these is possible now.
    fn change_voters(&mut self, victim: usize) -> Result<Option<&'static str>> {
        if !self.administrator.is_done()? {
            return Ok(None);
        }
        let (config, actor) = (self.clients.anchor.newest(), members::actor(victim));
        let voters = self.voters();
        let may_lose_key = config.quorum() < voters.len() && self.is_change_known();
        let (proposer, change, name) = if !voters.contains(&victim) {
            (voters[0], Change::Vote { actor, votes: true }, "new voters")
        } else if voters.len() > MIN_VOTERS && (self.random.bool() || !may_lose_key) {
            (victim, Change::Vote { actor, votes: false }, "leaving voters")
        } else if may_lose_key {
            self.machines[victim].replace()?;
            self.keep_down(victim);
            let peer = members::peer(victim, self.machines[victim].generation);
            (victim, Change::ReplacePeer { actor, peer }, "destroyed disks")
        } else {
            return Ok(None);
        };
        self.administrator = self.client_process.spawn(self.clients.clone().administer(
            proposer,
            change,
            self.random.fork(),
        ));
        Ok(Some(name))
    }
}
