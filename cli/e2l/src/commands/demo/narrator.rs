//! Turns daemon exits, restarts and leader changes into messages for the user.

use crate::output::{Style, Terminal};
use e2l_devnet::{DaemonEvent, DaemonKind, LocalNetwork, NetworkStatus};
use e2l_ledger::Policy;
use std::collections::BTreeMap;
use std::time::Instant;

/// Writes the demo's messages about daemons and leaders. It remembers enough state to report each change
/// once.
pub struct Narrator {
    terminal: Terminal,
    leader: Option<String>,
    /// The actor whose peer died while it was the leader. Cleared when that peer restarts.
    lost: Option<String>,
    leaderless_since: Option<Instant>,
    /// For each actor whose peer has restarted, the height at which that peer has caught up.
    returning: BTreeMap<String, u64>,
}

impl Narrator {
    /// Creates a narrator. `leader` is the actor whose peer currently leads.
    pub fn new(terminal: Terminal, leader: Option<String>) -> Self {
        Self {
            terminal,
            leader,
            lost: None,
            leaderless_since: None,
            returning: BTreeMap::new(),
        }
    }

    /// Returns the message about a daemon's exit or restart.
    pub fn daemon_message(&mut self, event: &DaemonEvent, network: &LocalNetwork) -> String {
        match event {
            DaemonEvent::Died {
                spec,
                pid,
                how,
                restart_in,
            } => {
                let next = match restart_in {
                    Some(after) => format!("It starts again in {} s.", after.as_secs()),
                    None => "It died at once three times and is left alone: see its log.".to_owned(),
                };
                let is_peer = spec.kind == DaemonKind::Peer;
                let led = is_peer && self.leader.as_ref() == Some(&spec.actor);
                let role = if led { ", the leader," } else { "" };
                let others = self.others_go_on(is_peer, network);
                if led {
                    self.lost = self.leader.take();
                    self.leaderless_since = Some(Instant::now());
                }
                self.say(
                    Style::Bad,
                    &format!("{}{role} {how} (pid {pid}). {others}{next}", spec.name),
                )
            }
            DaemonEvent::Restarted { spec, pid } => {
                if spec.kind == DaemonKind::Peer {
                    self.lost = self.lost.take().filter(|lost| *lost != spec.actor);
                    self.returning.insert(spec.actor.clone(), u64::MAX);
                }
                self.say(Style::Warn, &format!("{} starts again (pid {pid}).", spec.name))
            }
            DaemonEvent::Failed { spec, why } => {
                self.say(Style::Bad, &format!("{} cannot start again: {why}", spec.name))
            }
        }
    }

    fn others_go_on(&self, is_peer: bool, network: &LocalNetwork) -> String {
        if !is_peer {
            return "Events wait in the engine and in its spool. ".to_owned();
        }
        let (all, running) = (network.dir.actors().len(), network.peers.len());
        if Policy::TwoThirds.is_met(running, all) {
            return format!("{running} of {all} peers go on. ");
        }
        format!("Only {running} of {all} peers run: nothing becomes final until two thirds run. ")
    }

    /// Returns the messages about new leaders and about restarted peers that have caught up.
    pub fn status_messages(&mut self, cluster: &NetworkStatus) -> Vec<String> {
        let mut messages = Vec::new();
        self.leadership(cluster, &mut messages);
        let newest = cluster.final_height();
        let mut caught_up = Vec::new();
        for (actor, target) in &mut self.returning {
            let Some(status) = cluster.peers.get(actor) else {
                continue;
            };
            if *target == u64::MAX {
                *target = newest;
            }
            if status.final_height >= *target {
                caught_up.push((actor.clone(), status.final_height));
            }
        }
        for (actor, height) in caught_up {
            self.returning.remove(&actor);
            messages.push(self.say(
                Style::Good,
                &format!("{actor}'s peer is back and has the whole ledger, up to height {height}."),
            ));
        }
        messages
    }

    fn leadership(&mut self, cluster: &NetworkStatus, messages: &mut Vec<String>) {
        // A status that was fetched just before the leader died may still name the dead leader.
        let Some(leader) = cluster
            .leader()
            .filter(|leader| self.lost.as_deref() != Some(*leader))
        else {
            self.leaderless_since.get_or_insert_with(Instant::now);
            return;
        };
        let since = self.leaderless_since.take();
        if self.leader.as_deref() == Some(leader) {
            return;
        }
        let after = since.map_or_else(String::new, |since| {
            format!(
                ", {:.1} s after the last leader was lost",
                since.elapsed().as_secs_f32()
            )
        });
        messages.push(self.say(Style::Good, &format!("{leader}'s peer leads now{after}.")));
        self.leader = Some(leader.to_owned());
    }

    fn say(&self, style: Style, text: &str) -> String {
        self.terminal
            .wrap(&format!("● {text}"), "  ")
            .replacen('●', &self.terminal.paint(style, "●"), 1)
    }
}
