//! A TCP proxy that simulates the network link to a peer, with limited bandwidth, latency and outages.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{Mutex, mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};

/// The most bytes that are forwarded in one chunk. A small message waits behind one such chunk of each large
/// message.
const PIECE: usize = 16 << 10;
/// The size of the relay's receive buffer in bytes, like a router's queue. Further data waits at the sender.
const BUFFER: u32 = 64 << 10;

/// The latency and bandwidth of a simulated network link.
#[derive(Debug, Clone, Copy)]
pub struct Line {
    /// The one-way latency.
    pub way: Duration,
    /// The bandwidth in bytes per second in each direction, shared by all connections.
    pub rate: u64,
}

impl Line {
    /// A link with no latency and practically unlimited bandwidth.
    pub const SHORT: Self = Self {
        way: Duration::ZERO,
        rate: 10 << 30,
    };

    /// A link with 10 Mbit/s and a round-trip time of 200 ms.
    pub const LONG: Self = Self {
        way: Duration::from_millis(100),
        rate: 1_250_000,
    };
}

/// One direction of a simulated link, which sends one chunk at a time.
struct Direction {
    line: Line,
    free: Mutex<Instant>,
    /// The number of bytes forwarded so far.
    passed: AtomicU64,
}

impl Direction {
    fn of(line: Line) -> Self {
        Self {
            line,
            free: Mutex::new(Instant::now()),
            passed: AtomicU64::new(0),
        }
    }

    /// Waits as long as sending `bytes` takes at the link's bandwidth. Returns the time at which they arrive.
    async fn pass(&self, bytes: usize) -> Instant {
        self.passed.fetch_add(bytes as u64, Ordering::Relaxed);
        let left = {
            let mut free = self.free.lock().await;
            let takes = Duration::from_secs_f64(bytes as f64 / self.line.rate as f64);
            *free = (*free).max(Instant::now()) + takes;
            *free
        };
        sleep_until(left).await;
        left + self.line.way
    }
}

/// What all connections of a relay share.
struct Shared {
    there: Direction,
    back: Direction,
    /// The id of the only process that may connect.
    only: watch::Sender<Option<u32>>,
}

/// A TCP proxy that forwards connections over a simulated network link. Dropping it closes all connections.
pub struct Relay {
    /// The address at which the relay listens.
    pub address: String,
    cut: watch::Sender<bool>,
    shared: Arc<Shared>,
    accepting: JoinHandle<()>,
}

impl Relay {
    /// Starts a relay to the address `target` on a free port.
    ///
    /// # Panics
    /// No port is free.
    pub async fn to(target: String, line: Line) -> Self {
        let shared = Shared {
            there: Direction::of(line),
            back: Direction::of(line),
            only: watch::Sender::new(None),
        };
        Self::over(Arc::new(shared), target)
    }

    /// Starts a relay to another target. Both relays share one simulated link and its bandwidth.
    ///
    /// # Panics
    /// No port is free.
    pub fn also_to(&self, target: String) -> Self {
        Self::over(self.shared.clone(), target)
    }

    fn over(shared: Arc<Shared>, target: String) -> Self {
        let socket = TcpSocket::new_v4().expect("a socket");
        socket.set_recv_buffer_size(BUFFER).expect("its buffer");
        socket
            .bind(([127, 0, 0, 1], 0).into())
            .expect("a port on loopback");
        let listener = socket.listen(64).expect("it listens");
        let address = listener.local_addr().expect("an address").to_string();
        let (cut, is_cut) = watch::channel(false);
        let accepting = tokio::spawn(accept(listener, target, Arc::clone(&shared), is_cut));
        Self {
            address,
            cut,
            shared,
            accepting,
        }
    }

    /// If `cut` is true, closes all connections and drops new ones. If false, forwards connections again.
    pub fn cut(&self, cut: bool) {
        self.cut.send_replace(cut);
    }

    /// Accepts new connections only from the process with this id, like a firewall. `None` accepts all.
    pub fn admit_only(&self, process: Option<u32>) {
        self.shared.only.send_replace(process);
    }

    /// Bytes that all callers have sent to the target.
    pub fn sent_bytes(&self) -> u64 {
        self.shared.there.passed.load(Ordering::Relaxed)
    }

    /// Bytes that the target has sent to all its callers.
    pub fn answered_bytes(&self) -> u64 {
        self.shared.back.passed.load(Ordering::Relaxed)
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.accepting.abort();
        self.cut.send_replace(true);
    }
}

async fn accept(listener: TcpListener, target: String, shared: Arc<Shared>, is_cut: watch::Receiver<bool>) {
    while let Ok((caller, from)) = listener.accept().await {
        if shared
            .only
            .borrow()
            .is_some_and(|process| !has_port(process, from.port()))
        {
            continue;
        }
        let (target, shared) = (target.clone(), Arc::clone(&shared));
        let mut is_cut = is_cut.clone();
        tokio::spawn(async move {
            tokio::select! {
                biased;
                _ = is_cut.wait_for(|cut| *cut) => {}
                () = connect(caller, &target, &shared) => {}
            }
        });
    }
}

/// Whether a process has a TCP socket with this local port.
fn has_port(process: u32, port: u16) -> bool {
    let descriptors = std::fs::read_dir(format!("/proc/{process}/fd"))
        .into_iter()
        .flatten()
        .flatten();
    let open = Vec::from_iter(descriptors.filter_map(|entry| std::fs::read_link(entry.path()).ok()));
    let sockets = std::fs::read_to_string("/proc/net/tcp").unwrap_or_default();
    sockets.lines().any(|line| {
        let fields = Vec::from_iter(line.split_whitespace());
        let (local, inode) = (fields[1], fields[9]);
        local.ends_with(&format!(":{port:04X}")) && open.contains(&format!("socket:[{inode}]").into())
    })
}

async fn connect(caller: TcpStream, target: &str, shared: &Shared) {
    // If the peer is not listening yet, drop the caller's connection, as a cut link would.
    let Ok(callee) = TcpStream::connect(target).await else {
        return;
    };
    let set = caller.set_nodelay(true).and_then(|()| callee.set_nodelay(true));
    if set.is_err() {
        return;
    }
    let (from_caller, to_caller) = caller.into_split();
    let (from_callee, to_callee) = callee.into_split();
    tokio::join!(
        carry(from_caller, to_callee, &shared.there),
        carry(from_callee, to_caller, &shared.back)
    );
}

/// Forwards bytes in one direction until either side closes the connection.
async fn carry(mut from: OwnedReadHalf, mut to: OwnedWriteHalf, direction: &Direction) {
    let (pieces, mut on_their_way) = mpsc::channel::<(Instant, Vec<u8>)>(1024);
    let reading = async move {
        let mut piece = vec![0; PIECE];
        while let Ok(read) = from.read(&mut piece).await
            && read > 0
        {
            let arrives = direction.pass(read).await;
            if pieces.send((arrives, piece[..read].to_vec())).await.is_err() {
                return;
            }
        }
    };
    let writing = async move {
        while let Some((arrives, piece)) = on_their_way.recv().await {
            sleep_until(arrives).await;
            if to.write_all(&piece).await.is_err() {
                return;
            }
        }
        // The other side may have gone.
        let _ = to.shutdown().await;
    };
    tokio::join!(reading, writing);
}
