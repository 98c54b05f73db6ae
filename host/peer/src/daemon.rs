//! The peer as a process: its threads, its end.
//!
//! This is part of the library and not of the program, because what is `async` is compiled where it is polled: a program that
//! polled it would compile the whole peer a second time.

use crate::{Decisions, Peer, PeerOptions, wait_until_closed};
use anyhow::Result;
use e2l_client::{asked_to_stop, say_ready};
use futures::FutureExt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

/// How long work under way may take when the peer stops, and after that the databases to close.
pub const GRACE: Duration = Duration::from_secs(5);

/// How a peer has ended.
pub(crate) struct Ended {
    /// An error if the peer could not start, or had to stop because going on could lose or falsify something.
    pub result: Result<()>,
    /// Whether the process was told to end, possibly while the peer was stopping for another reason.
    pub was_asked: bool,
}

/// Runs a peer until it fails, or the process is told to end: by a signal, or, with `exit_with_parent`, when standard input closes.
///
/// # Errors
/// The threads or the signal handlers cannot be set up.
pub(crate) fn serve(options: &PeerOptions, exit_with_parent: bool, decisions: Decisions) -> Result<Ended> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .thread_name_fn(thread_names())
        .enable_all()
        .build()?;
    let ended = runtime.block_on(async {
        let stop = asked_to_stop(exit_with_parent)?.shared();
        let result = run(options, decisions, stop.clone()).await;
        let was_asked = stop.now_or_never().is_some();
        Ok(Ended { result, was_asked })
    });
    runtime.shutdown_timeout(GRACE);
    if !wait_until_closed(GRACE) {
        tracing::warn!("the databases are still in use at the end; nothing that was acknowledged is lost");
    }
    ended
}

/// Names of the runtime's threads, by which their CPU can be told apart. The workers, one per core, are started first.
fn thread_names() -> impl Fn() -> String + Send + Sync + 'static {
    let workers = std::thread::available_parallelism().map_or(1, usize::from);
    let started = AtomicUsize::new(0);
    move || match started.fetch_add(1, Ordering::Relaxed) {
        worker if worker < workers => format!("serve-{worker}"),
        _ => "blocking".to_owned(),
    }
}

async fn run(
    options: &PeerOptions,
    decisions: Decisions,
    mut stop: impl Future<Output = ()> + Unpin,
) -> Result<()> {
    // A peer that restores its ledger may take hours to start.
    let peer = tokio::select! {
        started = Peer::start(options, decisions) => started?,
        () = &mut stop => return Ok(()),
    };
    tracing::info!(address = peer.address(), "listening");
    say_ready(peer.address());
    peer.serve(async {
        stop.await;
        tracing::info!("stopping");
    })
    .await
}
