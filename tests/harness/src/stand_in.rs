//! A server in the test's own process, at the address and with the key of an actor's peer.

use crate::members::Members;
use anyhow::{Context, Result};
use e2l_identity::{StaticTrust, server_config};
use e2l_ledger::Role;
use e2l_transport::{IncomingLimits, TlsIncoming, serve};
use socket2::SockRef;
use std::net::{Shutdown, TcpListener};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::{Builder, Runtime};
use tonic::service::Routes;

/// A server that impersonates an actor's peer. Dropping it stops the server and frees its address.
pub(crate) struct StandIn {
    listener: TcpListener,
    runtime: Option<Runtime>,
}

impl StandIn {
    /// Starts the server in place of the peer of `actor`, which must not be running. Call this outside any
    /// Tokio runtime. `routes` is called inside the server's own runtime.
    pub(crate) fn start(
        members: &Members,
        actor: &str,
        routes: impl FnOnce() -> Result<Routes>,
    ) -> Result<Self> {
        let identity = members.identity(actor, Role::Peer, "peer")?;
        let tls = server_config(&identity, Arc::new(StaticTrust(Arc::clone(members.config()))))?;
        let address = members.address(actor)?;
        let listener = TcpListener::bind(&address).with_context(|| format!("cannot listen on {address}"))?;
        listener.set_nonblocking(true)?;
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()?;
        let inside = runtime.enter();
        let accepting = tokio::net::TcpListener::from_std(listener.try_clone()?)?;
        let incoming = TlsIncoming::new(accepting, tls, IncomingLimits::default())?;
        runtime.spawn(serve(routes()?, incoming, std::future::pending(), Duration::ZERO));
        drop(inside);
        Ok(Self {
            listener,
            runtime: Some(runtime),
        })
    }
}

impl Drop for StandIn {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_timeout(Duration::from_secs(10));
        }
        // Shut the socket down, because closing it may not free the port: a process that another test has
        // just forked holds a copy of each descriptor until its `exec`.
        let _ = SockRef::from(&self.listener).shutdown(Shutdown::Read);
    }
}
