//! The simulated network, which carries gRPC calls between machines and keeps the simulated time.
//!
//! A call is a pair of ordered streams of packets, as over TCP. A packet that is lost, or meets a partition,
//! breaks its call: nothing more arrives, and both ends learn that only after a timeout. Calls overtake each
//! other freely.

use bytes::Bytes;
use e2l_ledger::Certificate;
use e2l_peer::Connection;
use fastrand::Rng;
use http::{Request, Response, request, response};
use http_body_util::{BodyExt, StreamBody};
use hyper::body::Frame;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::AbortHandle;
use tonic::Status;
use tonic::body::Body;
use tonic::service::Routes;
use tower::ServiceExt;

/// The machine of all clients. A peer's machine has the number of its actor.
pub const CLIENTS: usize = usize::MAX;
/// Longest time until a broken call is noticed, in milliseconds. Real connections are pinged.
const KEEPALIVE_MS: u64 = 7000;

/// The current faults of the network and the disks.
#[derive(Debug, Clone, Default)]
pub struct Conditions {
    /// Pairs of machines between which nothing passes, the caller first.
    pub blocked: BTreeSet<(usize, usize)>,
    /// The probability that a packet is lost.
    pub loss: f64,
    /// Longest extra delay of a packet, in milliseconds.
    pub delay_ms: u64,
    /// Longest extra time of a job that waits for a disk, in milliseconds.
    pub disk_delay_ms: u64,
}

/// The receiver of a packet.
#[derive(Clone, Copy, Hash)]
enum Side {
    Caller,
    Callee,
}

enum Packet {
    /// Opens the call. The channel delivers the request's later packets.
    Request(request::Parts, UnboundedReceiver<Packet>),
    Response(response::Parts),
    Frame(Frame<Bytes>),
    End,
    /// Ends the call on both sides.
    Reset,
}

struct Call {
    /// The machines of the caller and the callee.
    machines: (usize, usize),
    /// The packet queue of each [`Side`].
    inboxes: [UnboundedSender<Packet>; 2],
    /// When the last packet to each side arrives.
    arrivals: [Duration; 2],
    is_broken: bool,
    handler: Option<AbortHandle>,
}

struct State {
    now: Duration,
    random: Rng,
    conditions: Conditions,
    listeners: BTreeMap<usize, (Routes, Handle)>,
    calls: BTreeMap<u64, Call>,
    /// The packets in flight, ordered by time of arrival and then by order of sending.
    in_flight: BTreeMap<(Duration, u64), (u64, Side, Packet)>,
    /// The last id given to a call or packet.
    counter: u64,
    trace: DefaultHasher,
}

impl State {
    fn send(&mut self, id: u64, to: Side, packet: Packet) {
        let Some(call) = self.calls.get_mut(&id).filter(|call| !call.is_broken) else {
            return;
        };
        if self.conditions.blocked.contains(&call.machines) || self.random.f64() < self.conditions.loss {
            return self.break_call(id, KEEPALIVE_MS);
        }
        let latency = Duration::from_millis(1 + self.random.u64(..=self.conditions.delay_ms));
        let arrival = call.arrivals[to as usize].max(self.now + latency);
        call.arrivals[to as usize] = arrival;
        self.schedule(arrival, id, to, packet);
    }

    /// Drops a call's further packets, and resets the call within `within_ms` milliseconds.
    fn break_call(&mut self, id: u64, within_ms: u64) {
        self.calls.entry(id).and_modify(|call| call.is_broken = true);
        let noticed = self.now + Duration::from_millis(self.random.u64(1..=within_ms));
        self.schedule(noticed, id, Side::Caller, Packet::Reset);
    }

    fn schedule(&mut self, arrival: Duration, id: u64, to: Side, packet: Packet) {
        self.counter += 1;
        self.in_flight.insert((arrival, self.counter), (id, to, packet));
    }
}

/// A shared handle to the simulated network.
#[derive(Clone)]
pub struct Network(Arc<Mutex<State>>);

impl Network {
    /// Creates a network at time zero, without faults.
    pub fn new(random: Rng) -> Self {
        Self(Arc::new(Mutex::new(State {
            now: Duration::ZERO,
            random,
            conditions: Conditions::default(),
            listeners: BTreeMap::new(),
            calls: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            counter: 0,
            trace: DefaultHasher::new(),
        })))
    }

    /// Returns the simulated time since the run began.
    pub fn now(&self) -> Duration {
        self.0.lock().now
    }

    /// Returns a hash of every delivered packet's arrival time and bytes.
    pub fn trace(&self) -> u64 {
        self.0.lock().trace.finish()
    }

    /// Reads or changes the conditions.
    pub fn conditions<T>(&self, access: impl FnOnce(&mut Conditions) -> T) -> T {
        access(&mut self.0.lock().conditions)
    }

    /// Serves a machine's calls on the current runtime.
    pub fn listen(&self, machine: usize, routes: Routes) {
        self.0
            .lock()
            .listeners
            .insert(machine, (routes.prepare(), Handle::current()));
    }

    /// Takes a machine off the network. If only its process has died, the kernel resets its connections at
    /// once.
    pub fn unplug(&self, machine: usize, has_power: bool) {
        let mut state = self.0.lock();
        let listener = state.listeners.remove(&machine);
        let its_calls = state
            .calls
            .iter()
            .filter(|(_, call)| call.machines.0 == machine || call.machines.1 == machine);
        for id in Vec::from_iter(its_calls.map(|(id, _)| *id)) {
            state.break_call(id, if has_power { 1 } else { KEEPALIVE_MS });
        }
        drop((state, listener));
    }

    /// Advances the simulated time, and delivers the packets that are due.
    pub fn advance(&self, time: Duration) {
        let state = &mut *self.0.lock();
        state.now += time;
        while let Some(next) = state
            .in_flight
            .first_entry()
            .filter(|next| next.key().0 <= state.now)
        {
            let ((arrival, _), (id, to, packet)) = next.remove_entry();
            let Some(call) = state.calls.get_mut(&id) else {
                continue;
            };
            (arrival, id, to).hash(&mut state.trace);
            match packet {
                Packet::Request(head, inbox) => match state.listeners.get(&call.machines.1) {
                    Some((routes, runtime)) => {
                        let handler = self.clone().serve(
                            id,
                            routes.clone(),
                            Request::from_parts(head, body(inbox, ())),
                        );
                        call.handler = Some(runtime.spawn(handler).abort_handle());
                    }
                    None => state.send(id, Side::Caller, Packet::Reset),
                },
                Packet::Reset => {
                    call.handler.iter().for_each(AbortHandle::abort);
                    state.calls.remove(&id);
                }
                packet => {
                    if let Packet::Frame(frame) = &packet {
                        frame.data_ref().hash(&mut state.trace);
                    }
                    // The receiver may have crashed or hung up.
                    let _ = call.inboxes[to as usize].send(packet);
                }
            }
        }
    }

    /// Returns a connection between two machines, on which the caller is authenticated with `certificate`.
    pub fn connect(&self, machines: (usize, usize), certificate: Certificate) -> Connection {
        let network = self.clone();
        Connection::new(tower::service_fn(move |mut request: Request<Body>| {
            request.extensions_mut().insert(certificate.clone());
            network.clone().call(machines, request)
        }))
    }

    async fn call(self, machines: (usize, usize), request: Request<Body>) -> Result<Response<Body>, Status> {
        let (head, question) = request.into_parts();
        let ((to_caller, mut inbox), (to_callee, callees_inbox)) = (unbounded_channel(), unbounded_channel());
        let call = Call {
            machines,
            inboxes: [to_caller, to_callee],
            arrivals: Default::default(),
            is_broken: false,
            handler: None,
        };
        let id = {
            let mut state = self.0.lock();
            state.counter += 1;
            let id = state.counter;
            state.calls.insert(id, call);
            state.send(id, Side::Callee, Packet::Request(head, callees_inbox));
            id
        };
        let sending = tokio::spawn(self.clone().send_body(id, Side::Callee, question)).abort_handle();
        let open = OpenCall {
            network: self,
            id,
            sending,
        };
        match inbox.recv().await {
            Some(Packet::Response(head)) => Ok(Response::from_parts(head, body(inbox, open))),
            _ => Err(reset()),
        }
    }

    async fn serve(self, id: u64, routes: Routes, request: Request<Body>) {
        let Ok(response) = routes.oneshot(request).await;
        let (head, answer) = response.into_parts();
        self.0.lock().send(id, Side::Caller, Packet::Response(head));
        self.send_body(id, Side::Caller, answer).await;
    }

    async fn send_body(self, id: u64, to: Side, mut body: Body) {
        while let Some(Ok(frame)) = body.frame().await {
            self.0.lock().send(id, to, Packet::Frame(frame));
        }
        self.0.lock().send(id, to, Packet::End);
    }
}

/// A guard that resets the call when the caller drops it.
struct OpenCall {
    network: Network,
    id: u64,
    sending: AbortHandle,
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        self.sending.abort();
        self.network.0.lock().send(self.id, Side::Callee, Packet::Reset);
    }
}

/// Turns the frames in `inbox` into an HTTP body. `held` lives as long as the body.
fn body(inbox: UnboundedReceiver<Packet>, held: impl Send + 'static) -> Body {
    let frames = futures::stream::try_unfold((inbox, held), |(mut inbox, held)| async move {
        match inbox.recv().await {
            Some(Packet::Frame(frame)) => Ok(Some((frame, (inbox, held)))),
            Some(Packet::End) => Ok(None),
            _ => Err(reset()),
        }
    });
    Body::new(StreamBody::new(frames))
}

fn reset() -> Status {
    Status::unavailable("the connection was reset")
}
