//! Hands over to another installed release of this program when the network changes its execution engine.
//!
//! The release with the new engine takes over at the height of the change, in the same process and with the
//! same files.

use crate::base::Cause;
use crate::chain::{Chain, own_request};
use crate::intake::{Intake, RawEnvelope, add_to_pool, check_submission};
use e2l_daemon::engine_of;
use e2l_ledger::governance::{Engines, function};
use e2l_ledger::{Canonical, EngineProfile, Signer, StateKey};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Pause before the installed releases are checked again.
const PAUSE: Duration = Duration::from_secs(30);
/// If the release with the new execution engine is installed, it takes over at most this long after the
/// change, even if other voters lack the block. A voter that is down or lies can delay the ledger by this
/// much.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(30);
/// Pause between two checks of the other voters' endorsements.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Records the installed releases' engine profiles on the ledger whenever they change. Runs until the process
/// ends.
pub async fn report_engines(intake: Arc<Intake>, releases: Vec<PathBuf>) {
    loop {
        if intake.chain.me.votes_under(&intake.chain.config()) {
            let (owned, releases) = (intake.clone(), releases.clone());
            let reported = intake.process.blocking(move || report(&owned, &releases)).await;
            if let Ok(Err(why)) = reported {
                tracing::warn!(
                    why,
                    "cannot record the installed execution engines on the ledger now"
                );
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
}

fn report(intake: &Intake, releases: &[PathBuf]) -> Result<(), String> {
    let chain = &intake.chain;
    let key = StateKey::engine(chain.me.member());
    let known = chain.newest().view.get(&key).map_err(|error| error.to_string())?;
    let known = Engines::stored(known.as_deref()).map_err(|error| error.to_string())?;
    let engines = releases.iter().filter_map(|program| match engine_of(program) {
        Ok(engine) => Some(engine),
        Err(error) => {
            tracing::warn!(program = %program.display(), %error, "this release does not say which engine it has");
            None
        }
    });
    let engines = known.next(engines);
    // Keep at most one such request in the pool. If a leader withholds them, they would pile up and crowd out
    // the requests of this actor's administrators.
    let waiting = intake
        .pool
        .waiting(|pooled| pooled.envelope.sender() == chain.me.member());
    if known.profiles() == engines.profiles() || !waiting.is_empty() {
        return Ok(());
    }
    let request = own_request(chain, function::CAN_EXECUTE, engines.encode());
    let certificate = chain.me.signer().certificate().clone();
    let taken = check_submission(chain, &RawEnvelope::Plain(request), certificate)
        .and_then(|pooled| add_to_pool(intake, pooled));
    taken.map(|_| ()).map_err(|refused| refused.message)
}

/// Waits until this peer may stop so that another execution engine can take over. Returns at once if the
/// network requires no other engine.
///
/// A lying leader can send the block that changes the engine to this peer alone. If this peer stopped at
/// once, the leader could give the other peers a conflicting block. So this peer waits until two other voters
/// have the block, or all of them if there are fewer. One is not enough, because it could be the liar.
pub async fn until_change_is_handed_on(chain: &Chain, releases: Vec<PathBuf>) {
    let Some((demanded, replaced_at)) = chain.engine.demanded().cloned().zip(chain.engine.replaced_at())
    else {
        return;
    };
    let height = chain.newest().header.height;
    let is_handed_on = || {
        let (mut holders, voters) = chain.agreement.endorsers(height);
        let is_voter = chain.me.votes_under(&chain.anchor.config_at(height));
        holders.retain(|actor| *actor != chain.me.member().actor);
        !is_voter || holders.len() >= voters.saturating_sub(1).min(2)
    };
    let installed = chain
        .process
        .blocking(move || release_with(&releases, &demanded).is_some());
    let is_installed = installed.await.unwrap_or(false);
    if !is_installed {
        chain.process.alarms.raise(Cause::MissingEngine, format!(
            "the network has changed its engine at height {height}, and no release under `releases` in peer.toml has it: install \
             that release, and restart this peer"
        ));
    }
    // If the release with the new engine is not installed, stopping gains nothing, so wait without a
    // deadline.
    let latest = is_installed.then(|| replaced_at + HANDOVER_TIMEOUT);
    while !is_handed_on() && latest.is_none_or(|latest| Instant::now() < latest) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn release_with<'a>(releases: &'a [PathBuf], engine: &EngineProfile) -> Option<&'a PathBuf> {
    let has_it = |program: &&PathBuf| engine_of(program).is_ok_and(|found| found == *engine);
    releases.iter().find(has_it)
}

/// Replaces this process with the release that has `engine`, passing `arguments`. Returns only on failure:
/// the error, or `None` if no release has that engine.
pub fn take_over(
    releases: &[PathBuf],
    engine: &EngineProfile,
    arguments: &[&std::ffi::OsStr],
) -> Option<io::Error> {
    let program = release_with(releases, engine)?;
    Some(Command::new(program).args(arguments).exec())
}
