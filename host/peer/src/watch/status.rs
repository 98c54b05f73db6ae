//! Builds the reply to the `Status` call.

use super::Monitor;
use super::network_health::ALARM_DELAY;
use crate::chain::Chain;
use e2l_identity::{Expiry, unix_now};
use e2l_ledger::Signer;
use e2l_transport::wire::{PeerStatus, StatusReply};
use tokio::time::Instant;

/// Returns this peer's current status, including its view of the other peers.
pub fn status(monitor: &Monitor) -> StatusReply {
    let chain = &monitor.chain;
    let newest = chain.newest().header;
    let (network_health, now) = (monitor.network_health.lock().clone(), Instant::now());
    let expiry = Expiry::of(chain.me.signer().certificate());
    let leadership = monitor.ordering.leadership().borrow().clone();
    let (pool_envelopes, pool_bytes) = monitor.intake.pool.load();
    let me = chain.me.member();
    let config = chain.config();
    let leader = leadership.leader.and_then(|id| config.actor_of_raft_id(id));
    let unheard = network_health.unheard(ALARM_DELAY, now).map(|(actor, _)| actor);
    let peers = config.voters().filter(|(actor, _)| actor.name != me.actor);
    let peers = peers.map(|(actor, peer)| {
        let heard = monitor.peers.contacts.get(&actor.name);
        let endorsed_height = chain.agreement.reached(&peer.signing_key);
        PeerStatus {
            actor: actor.name.clone(),
            address: peer.address.clone(),
            reachable: heard.is_some_and(|heard| heard.linked),

            endorsed_height,
            last_heard_nano: heard.map_or(0, |heard| heard.at_nano),
        }
    });
    let standstill = network_health
        .local_alarm(now)
        .or_else(|| network_health.reported_alarm(now));
    StatusReply {
        network: config.network.clone(),
        network_hash: chain.network.0.to_vec().into(),
        actor: me.actor.clone(),
        peer: me.name.clone(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        applied_height: newest.height,
        final_height: chain.agreement.final_height(),
        sealed_height: chain.agreement.sealed_height(),
        header: newest.digest().0.to_vec().into(),
        state_root: newest.state_root.0.to_vec().into(),
        time_nano: newest.time_nano,
        raft_term: leadership.term,
        raft_role: leadership.role.to_string(),
        leader: leader
            .map(|(actor, _)| actor.name.as_str())
            .or(unheard)
            .unwrap_or_default()
            .to_owned(),
        peers: peers.collect(),
        clock_nano: chain.process.now_nano(),
        pool_envelopes,
        pool_bytes,
        scrubbed_height: monitor.integrity.progress.height(),
        scrub_pass_nano: monitor.integrity.progress.last_pass_nano(),
        alarms: monitor.process.alarms.active(),
        ledger: network_health.progress(now).to_string(),
        standstill: standstill.unwrap_or_default(),
        certificate_expires: expiry.ends,
        certificate_is_due: expiry.is_due(unix_now()),
        transactions: final_transactions(chain),
        storage: monitor.storage.lock().clone(),
        halted: chain.agreement.is_halted(),
    }
}

/// Returns the number of transactions in all final blocks. If this peer started with blocks that are not
/// final, it has no final snapshot yet. Then those blocks' transactions are subtracted from the total.
fn final_transactions(chain: &Chain) -> u64 {
    if let Some(finalized) = chain.finalized() {
        return finalized.at.transactions;
    }
    let (newest, final_height) = (chain.newest(), chain.agreement.final_height());
    let unfinal =
        (final_height + 1..=newest.header.height).filter_map(|height| newest.view.header(height).ok()?);
    let unfinal: u64 = unfinal.map(|header| u64::from(header.transactions)).sum();
    newest.transactions.saturating_sub(unfinal)
}
