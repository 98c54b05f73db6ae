//! An accepted connection.

use crate::accept::admission::Admitted;
use crate::accept::caller::Caller;
use crate::http2::FrameRules;
use crate::http2::idle_timeout::{ReadTimeout, WriteTimeout};
use futures::future::BoxFuture;
use std::io;
use std::os::fd::AsFd;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::server::TlsStream;

/// A connection is closed when its caller has sent nothing, or read nothing, for this long. On a slow line
/// the answer to a ping can take a minute.
const SILENCE: Duration = Duration::from_secs(70);

/// A TLS connection whose handshake is done; requests on it carry its `Caller`.
pub struct TlsConnection {
    inner: TlsStream<TcpStream>,
    caller: Caller,
    _admitted: Admitted,
    /// Whether the server is stopping. `None` until the server starts serving this connection.
    stopping: Option<watch::Receiver<bool>>,
    read_timeout: ReadTimeout,
    write_timeout: WriteTimeout,
    rules: FrameRules,
    /// Completes when the caller's certificate is no longer trusted.
    distrust: BoxFuture<'static, ()>,
}

impl TlsConnection {
    pub(crate) fn new(
        inner: TlsStream<TcpStream>,
        caller: Caller,
        admitted: Admitted,
        distrust: BoxFuture<'static, ()>,
    ) -> Self {
        Self {
            inner,
            caller,
            _admitted: admitted,
            stopping: None,
            read_timeout: ReadTimeout::new(SILENCE),
            write_timeout: WriteTimeout::new(SILENCE),
            rules: FrameRules::for_caller(),
            distrust,
        }
    }

    /// Returns the connection's client.
    pub(crate) fn caller(&self) -> &Caller {
        &self.caller
    }

    /// Returns a future that completes when the caller is no longer trusted. The server must then close this
    /// connection.
    pub(crate) fn take_distrust(&mut self) -> BoxFuture<'static, ()> {
        std::mem::replace(&mut self.distrust, Box::pin(std::future::pending()))
    }

    /// Makes the kernel deliver unsent responses if the connection is closed while `stopping` is true.
    /// Otherwise closing discards them.
    pub(crate) fn linger_when(&mut self, stopping: watch::Receiver<bool>) {
        self.stopping = Some(stopping);
    }

    /// Moves the socket from the accepting runtime to the current one. That saves a thread switch for each
    /// message.
    pub(crate) fn on_this_runtime(mut self) -> Self {
        let socket = self.inner.get_mut().0;
        // If no file descriptor is free, the socket stays with the accepting runtime, which also works.
        if let Ok(copy) = socket
            .as_fd()
            .try_clone_to_owned()
            .and_then(|copy| TcpStream::from_std(copy.into()))
        {
            *socket = copy;
        }
        self
    }
}

impl Drop for TlsConnection {
    /// Discards unsent bytes, unless the server is stopping. The kernel would keep them for as long as the
    /// caller does not read, and no quota would limit that memory.
    fn drop(&mut self) {
        if !self.stopping.as_ref().is_some_and(|stopping| *stopping.borrow()) {
            // It fails only if the socket is gone already.
            let _ = self.inner.get_ref().0.set_zero_linger();
        }
    }
}

impl std::fmt::Debug for TlsConnection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TlsConnection")
            .field("caller", &self.caller)
            .finish_non_exhaustive()
    }
}

impl AsyncRead for TlsConnection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let read = Pin::new(&mut self.inner).poll_read(cx, buffer);
        self.rules.check(buffer, before)?;
        self.read_timeout.watch(cx, read)
    }
}

impl AsyncWrite for TlsConnection {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.inner).poll_write(cx, bytes);
        self.write_timeout.watch(cx, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.inner).poll_write_vectored(cx, slices);
        self.write_timeout.watch(cx, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.inner).poll_flush(cx);
        self.write_timeout.watch(cx, flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let closed = Pin::new(&mut self.inner).poll_shutdown(cx);
        self.write_timeout.watch(cx, closed)
    }
}
