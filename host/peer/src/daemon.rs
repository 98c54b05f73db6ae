//! Runs the peer as a process: threads, identity, ports and shutdown.
//!
//! Async code is compiled in the crate that polls it. If this module were in `main.rs` instead of the
//! library, the whole peer would be compiled a second time.

use crate::base::{PeerOptions, read_genesis};
use crate::peer::Peer;
use crate::releases::until_change_is_handed_on;
use crate::sync::rotate;
use crate::watch::{MetricsSource, watch_storage};
use anyhow::{Context, Result};
use e2l_consensus::System;
use e2l_daemon::{asked_to_stop, check_writable, say_ready, serve_metrics};
use e2l_identity::{CurrentIdentity, Wanted, server_config};
use e2l_ledger::Role;
use e2l_store::wait_until_closed;
use e2l_transport::{TlsIncoming, raise_open_file_limit};
use futures::FutureExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::net::TcpListener;

/// How long a stopping peer waits for running work, and then again for the databases to close.
pub const GRACE: Duration = Duration::from_secs(5);

/// How long a stopping peer waits for running calls.
const CALL_GRACE: Duration = Duration::from_secs(2);

/// The outcome of running a peer.
pub(crate) struct Ended {
    /// An error if the peer could not start, or had to stop to avoid losing or corrupting data.
    pub result: Result<()>,
    /// Whether the process was told to end, possibly while the peer was stopping for another reason.
    pub was_asked: bool,
}

/// Runs a peer until it fails or gets a termination signal. With `exit_with_parent`, it also stops when
/// standard input closes.
///
/// # Errors
/// The threads or the signal handlers cannot be set up.
pub fn serve(options: &PeerOptions, exit_with_parent: bool) -> Result<Ended> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .thread_name_fn(thread_names())
        .enable_all()
        .build()?;
    let ended = runtime.block_on(async {
        let stop = asked_to_stop(exit_with_parent)?.shared();
        let result = run(options, stop.clone()).await;
        let was_asked = stop.now_or_never().is_some();
        Ok(Ended { result, was_asked })
    });
    runtime.shutdown_timeout(GRACE);
    if !wait_until_closed(GRACE) {
        tracing::warn!("the databases are still in use at the end; nothing that was acknowledged is lost");
    }
    ended
}

/// Names the runtime's threads, so that their CPU use can be told apart. Tokio starts the workers first, one
/// per core.
fn thread_names() -> impl Fn() -> String + Send + Sync + 'static {
    let workers = std::thread::available_parallelism().map_or(1, usize::from);
    let started = AtomicUsize::new(0);
    move || match started.fetch_add(1, Ordering::Relaxed) {
        worker if worker < workers => format!("serve-{worker}"),
        _ => "blocking".to_owned(),
    }
}

async fn run(options: &PeerOptions, mut stop: impl Future<Output = ()> + Unpin) -> Result<()> {
    // A peer that restores its ledger may take hours to start, so it must be possible to stop it meanwhile.
    let (peer, incoming) = tokio::select! {
        started = start(options) => started?,
        () = &mut stop => return Ok(()),
    };
    let failed = async {
        peer.until_failed().await;
        until_change_is_handed_on(&peer.chain, options.releases.clone()).await;
    };
    let stopping = async {
        tokio::select! {
            () = stop => tracing::info!("stopping"),
            () = failed => {}
        }
        peer.chain.process.shutdown.begin();
    };
    e2l_transport::serve(peer.routes(), incoming, stopping, CALL_GRACE).await?;
    peer.stop().await
}

async fn start(options: &PeerOptions) -> Result<(Peer, TlsIncoming)> {
    let open_files = raise_open_file_limit().unwrap_or(usize::MAX);
    anyhow::ensure!(
        (0.0..=100.0).contains(&options.scrub.cpu_percent),
        "`scrub.cpu_percent` must be between 0 and 100"
    );
    check_writable(&options.data_dir)?;
    let wanted = Wanted {
        network: read_genesis(&options.genesis)?.config.network,
        role: Role::Peer,
    };
    let (identity, source) = options.identity_origin().open(wanted).await?;
    let identity = CurrentIdentity::new(identity);

    let mut peer = Peer::open(options, identity.clone(), Arc::new(System))?;
    if let Some(why) = peer.restoring() {
        tracing::error!(%why, "this peer's ledger is restored from the other peers; it serves nothing until then");
    }
    // Start certificate rotation now, because the certificate may expire while the peer restores its ledger
    // or joins the network.
    peer.chain.process.spawn(rotate(peer.peers.clone(), source));
    peer.connect().await?;
    peer.start().await?;
    peer.start_scrubber(options.scrub.clone());
    peer.chain
        .process
        .spawn(watch_storage(peer.monitor.clone(), options.data_dir.clone()));

    let listener = TcpListener::bind(&options.listen).await.with_context(|| {
        format!(
            "cannot listen on {}: is another peer running, or the address not this machine's?",
            options.listen
        )
    })?;
    let (address, configs) = (listener.local_addr()?.to_string(), &peer.chain.configs);
    let incoming = TlsIncoming::following(
        listener,
        server_config(&identity, peer.enrolment.clone())?,
        options.connections.limits().within_open_files(open_files),
        peer.enrolment.clone(),
        configs.watch_trusted(),
    )?;
    let watched = MetricsSource {
        monitor: peer.monitor.clone(),
        connections: incoming.connections(),
        limits: (options.connections.clone(), options.pool.clone()),
    };
    serve_metrics(&options.metrics, Arc::new(watched)).await?;
    tracing::info!(address, "listening");
    say_ready(&address);
    Ok((peer, incoming))
}
