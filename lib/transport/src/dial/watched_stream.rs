//! A client's TLS connection that remembers why it broke.

use crate::http2::FrameRules;
use crate::http2::idle_timeout::{ReadTimeout, WriteTimeout};
use crate::tls::reason::{certificate_refusal, tls_reason};
use futures::FutureExt;
use futures::future::BoxFuture;
use std::io;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;

/// The last failure of a connection to one peer, with a message for the user. Clones share it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Diagnosis(Arc<Mutex<Findings>>);

#[derive(Debug, Default)]
struct Findings {
    why: Option<String>,
    untrusted: bool,
    is_unreachable: bool,
    refusal: Option<&'static str>,
}

impl Diagnosis {
    fn findings(&self) -> MutexGuard<'_, Findings> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set(&self, why: String) {
        self.findings().why = Some(why);
    }

    /// Records that this side rejected the peer's certificate.
    pub(crate) fn set_untrusted(&self) {
        self.findings().untrusted = true;
    }

    /// Returns whether this side rejected the peer's certificate in the last handshake.
    pub(crate) fn is_untrusted(&self) -> bool {
        self.findings().untrusted
    }

    /// Notes why an attempt to connect has failed.
    pub(crate) fn set_unreachable(&self, why: String) {
        let mut findings = self.findings();
        (findings.why, findings.is_unreachable, findings.refusal) = (Some(why), true, None);
    }

    pub(crate) fn is_unreachable(&self) -> bool {
        self.findings().is_unreachable
    }

    pub(crate) fn refusal(&self) -> Option<&'static str> {
        self.findings().refusal
    }

    /// Records a successful handshake. If the peer refused our certificate earlier, that record is kept until
    /// data arrives, because TLS 1.3 sends such a refusal only after the handshake.
    pub(crate) fn clear(&self) {
        let mut findings = self.findings();
        *findings = Findings {
            refusal: findings.refusal,
            ..Findings::default()
        };
    }

    pub(crate) fn get(&self) -> Option<String> {
        self.findings().why.clone()
    }
}

/// The client's TLS stream below HTTP/2. It records its errors in a [`Diagnosis`], because a gRPC status
/// loses the TLS alert.
pub(crate) struct WatchedStream {
    inner: TlsStream<TcpStream>,
    diagnosis: Diagnosis,
    /// Counts the bytes that were read.
    received: Arc<AtomicU64>,
    read_timeout: ReadTimeout,
    write_timeout: WriteTimeout,
    rules: FrameRules,
    /// Completes when the peer's certificate is no longer trusted.
    distrust: BoxFuture<'static, ()>,
    lost_trust: bool,
    /// Whether data has arrived, which shows that the peer accepts this side's certificate.
    is_accepted: bool,
    /// The error of a failed write, held back while the remaining input is read.
    cut: Option<io::Error>,
}

impl WatchedStream {
    pub(crate) fn new(
        inner: TlsStream<TcpStream>,
        diagnosis: Diagnosis,
        received: Arc<AtomicU64>,
        silence: Duration,
        distrust: BoxFuture<'static, ()>,
    ) -> Self {
        Self {
            inner,
            diagnosis,
            received,
            read_timeout: ReadTimeout::new(silence),
            write_timeout: WriteTimeout::new(silence),
            rules: FrameRules::for_callee(),
            distrust,
            lost_trust: false,
            is_accepted: false,
            cut: None,
        }
    }

    fn note<T>(&self, poll: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if let Poll::Ready(Err(error)) = &poll {
            let mut findings = self.diagnosis.findings();
            findings.why.get_or_insert_with(|| tls_reason(error));
            findings.refusal = certificate_refusal(error).or(findings.refusal);
        }
        poll
    }

    /// Handles a write's result. If the peer has hung up, first reads the remaining input, which may hold a
    /// TLS alert with the reason. That is quick, because the connection is dead.
    fn settle<T>(&mut self, cx: &mut Context<'_>, poll: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        match self.write_timeout.watch(cx, poll) {
            Poll::Ready(Err(error)) if hung_up(&error) => {
                self.cut = Some(error);
                self.read_alert(cx)
            }
            poll => self.note(poll),
        }
    }

    fn read_alert<T>(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<T>> {
        let mut scratch = [0; 4096];
        loop {
            let mut buffer = ReadBuf::new(&mut scratch);
            let read = ready!(Pin::new(&mut self.inner).poll_read(cx, &mut buffer));
            if read.is_err() || buffer.filled().is_empty() {
                // Only record the read's error. The write's error is returned.
                let _ = self.note(Poll::Ready(read));
                let cut = self.cut.take();
                return self.note(Poll::Ready(Err(
                    cut.unwrap_or_else(|| io::ErrorKind::BrokenPipe.into())
                )));
            }
        }
    }
}

fn hung_up(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset};
    matches!(error.kind(), BrokenPipe | ConnectionReset | ConnectionAborted)
}

impl AsyncRead for WatchedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        // HTTP/2 always has a read pending, so a loss of trust wakes the connection here.
        if self.distrust.as_mut().poll(cx).is_ready() {
            self.distrust = std::future::pending().boxed();
            self.lost_trust = true;
        }
        if self.lost_trust {
            let why = "the peer's certificate is not trusted any more: it needs a new one";
            self.diagnosis.set(why.to_owned());
            return Poll::Ready(Err(io::Error::new(io::ErrorKind::PermissionDenied, why)));
        }
        let before = buffer.filled().len();
        let poll = Pin::new(&mut self.inner).poll_read(cx, buffer);
        let read = buffer.filled().len().saturating_sub(before);
        if read > 0 && !std::mem::replace(&mut self.is_accepted, true) {
            self.diagnosis.findings().refusal = None;
        }
        self.received.fetch_add(read as u64, Ordering::Relaxed);
        let poll = match self.rules.check(buffer, before) {
            Ok(()) => self.read_timeout.watch(cx, poll),
            broken => Poll::Ready(broken),
        };
        self.note(poll)
    }
}

impl AsyncWrite for WatchedStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if self.cut.is_some() {
            return self.read_alert(cx);
        }
        let poll = Pin::new(&mut self.inner).poll_write(cx, bytes);
        self.settle(cx, poll)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if self.cut.is_some() {
            return self.read_alert(cx);
        }
        let poll = Pin::new(&mut self.inner).poll_write_vectored(cx, slices);
        self.settle(cx, poll)
    }

    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.cut.is_some() {
            return self.read_alert(cx);
        }
        let poll = Pin::new(&mut self.inner).poll_flush(cx);
        self.settle(cx, poll)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}
