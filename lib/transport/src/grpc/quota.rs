//! Quotas on a server's calls, streams, threads and buffer memory.
//!
//! Each call counts against two quotas: that of the calling member, and that of the member's [`Group`] (its
//! actor's peers, collectors or readers). So no member can starve the others, and neither can an actor that
//! issues itself more certificates.

use crate::grpc::status::{refusal, refusal_status};
use crate::wire::Refusal;
use crate::wire::refusal::Reason;
use e2l_ledger::{Member, Role};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinHandle;
use tonic::Status;

/// The class of a caller. Each class has separate quotas, so that, for example, an actor's readers cannot
/// lock out its collectors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Kind {
    /// A peer.
    Peer,
    /// A collector.
    Collector,
    /// Any other caller.
    Reader,
}

impl Kind {
    pub(crate) const ALL: [Self; 3] = [Self::Peer, Self::Collector, Self::Reader];
}

/// All members of one actor that have the same [`Kind`].
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Group {
    pub(crate) actor: String,
    pub(crate) kind: Kind,
}

impl Group {
    /// Returns a caller's group. Callers without a certificate share one group.
    pub(crate) fn of(member: Option<&Member>) -> Self {
        let kind = match member.map(|member| member.role) {
            Some(Role::Peer) => Kind::Peer,
            Some(Role::Collector) => Kind::Collector,
            _ => Kind::Reader,
        };
        let actor = member.map(|member| member.actor.clone()).unwrap_or_default();
        Self { actor, kind }
    }
}

/// KiB of a call's buffer that count against no quota, so that short messages are never refused.
const FREE_KIB: usize = 16;
/// Buffer memory is counted in steps of this many KiB.
const STEP_KIB: usize = 16;
/// The buffer memory that one [`Group`] may use, in MiB.
const GROUP_BUFFERS_MIB: usize = 256;
/// How long a caller should wait when its buffers are full, in milliseconds.
const RETRY_MS: u64 = 200;
/// A caller may have this many open calls for each call that may be served at once. The excess calls wait.
const OPEN_PER_SERVED: usize = 16;

/// The resources that one member, or one [`Group`], may use at once.
#[derive(Debug)]
pub(crate) struct Quota {
    /// Unary calls, whether waiting or being served.
    open_calls: Arc<Semaphore>,
    /// Unary calls being served, until the caller has read the response.
    calls: Arc<Semaphore>,
    /// Calls with a streaming response.
    streams: Arc<Semaphore>,
    /// Threads for disk reads and computation.
    threads: Arc<Semaphore>,
    /// KiB of buffers for the messages of calls.
    buffers: Arc<Semaphore>,
}

impl Quota {
    fn new(calls: usize, streams: usize, threads: usize, buffers_mib: usize) -> Arc<Self> {
        Arc::new(Self {
            open_calls: Arc::new(Semaphore::new(calls * OPEN_PER_SERVED)),
            calls: Arc::new(Semaphore::new(calls)),
            streams: Arc::new(Semaphore::new(streams)),
            threads: Arc::new(Semaphore::new(threads)),
            buffers: Arc::new(Semaphore::new(buffers_mib << 10)),
        })
    }

    pub(crate) fn of_member() -> Arc<Self> {
        // 80 MiB of buffers hold one message of the maximum size and a few smaller ones.
        Self::new(16, 64, 2, 80)
    }

    pub(crate) fn of_group(kind: Kind) -> Arc<Self> {
        // Each collector holds a stream open, and an actor may have thousands.
        let streams = match kind {
            Kind::Collector => 4096,
            Kind::Peer | Kind::Reader => 128,
        };
        Self::new(64, streams, 4, GROUP_BUFFERS_MIB)
    }
}

/// The two quotas that a connection's calls count against: that of the calling member, and that of its
/// [`Group`].
#[derive(Debug, Clone)]
pub(crate) struct CallerQuotas {
    member: Arc<Quota>,
    group: Arc<Quota>,
}

/// Selects one resource of a quota.
type Resource = fn(&Quota) -> &Arc<Semaphore>;

/// Permits from the member's and the group's quota. Dropping them releases the resource.
type Permits = [Option<OwnedSemaphorePermit>; 2];

impl CallerQuotas {
    pub(crate) fn new(member: Arc<Quota>, group: Arc<Quota>) -> Self {
        Self { member, group }
    }

    /// Waits for one permit from each of the two quotas. The member's permit is taken first, so a greedy
    /// member mostly delays itself and not the rest of its [`Group`].
    async fn take(&self, of: Resource) -> Permits {
        let (member, group) = (of(&self.member).clone(), of(&self.group).clone());
        // The semaphores are never closed, so acquiring cannot fail.
        let member = member.acquire_owned().await.ok();
        [member, group.acquire_owned().await.ok()]
    }

    /// Takes `count` permits from both quotas, if they are available now.
    fn take_now(&self, of: Resource, count: u32) -> Option<Permits> {
        let take = |quota: &Quota| of(quota).clone().try_acquire_many_owned(count).ok();
        let member = take(&self.member)?;
        let group = take(&self.group)?;
        Some([Some(member), Some(group)])
    }

    /// Takes `kib` KiB of buffer memory, or refuses with `BUSY`.
    fn take_buffers(&self, kib: usize) -> Result<Permits, Refusal> {
        let taken = self.take_now(|quota| &quota.buffers, u32::try_from(kib).unwrap_or(u32::MAX));
        let message = "the caller's open calls hold too many bytes of messages here: send fewer at once";
        taken.ok_or_else(|| Refusal {
            retry_after_ms: RETRY_MS,
            ..refusal(Reason::Busy, message)
        })
    }

    /// Returns a slot for a unary call, unless too many are open. The call must then [wait for its
    /// turn](CallSlot::wait_for_turn).
    pub(crate) fn call(&self) -> Option<CallSlot> {
        let taken = self.take_now(|quota| &quota.open_calls, 1)?;
        Some(CallSlot::new(self, taken))
    }

    /// Returns a slot for a streaming call, if one is free now. Waiting is pointless, because streams may
    /// stay open for ever.
    pub(crate) fn stream(&self) -> Option<CallSlot> {
        let taken = self.take_now(|quota| &quota.streams, 1)?;
        Some(CallSlot::new(self, taken))
    }

    /// Returns an empty reservation of buffer memory.
    pub(crate) fn room(&self) -> BufferReservation {
        BufferReservation {
            share: self.clone(),
            kib: 0,
            steps: Vec::new(),
        }
    }
}

/// The memory reserved for one buffer in its caller's quota. Dropping it releases the memory.
#[derive(Debug)]
pub(crate) struct BufferReservation {
    share: CallerQuotas,
    kib: usize,
    /// One entry for each time that the reservation grew: its previous size in KiB, and the permits taken.
    steps: Vec<(usize, Permits)>,
}

impl BufferReservation {
    /// Returns the KiB that a buffer of `bytes` counts against the quota.
    fn counted_kib(bytes: usize) -> usize {
        (bytes.div_ceil(STEP_KIB << 10) * STEP_KIB).saturating_sub(FREE_KIB)
    }

    /// Grows the reservation to cover `bytes`, if it is smaller.
    ///
    /// # Errors
    /// `BUSY` if the quota is exhausted. Waiting for memory instead would fill the connection's flow-control
    /// window, and so block the calls that would free memory.
    pub(crate) fn grow_to(&mut self, bytes: usize) -> Result<(), Status> {
        let kib = Self::counted_kib(bytes);
        if kib <= self.kib {
            return Ok(());
        }
        let taken = self
            .share
            .take_buffers(kib - self.kib)
            .map_err(|busy| refusal_status(&busy))?;
        self.steps.push((self.kib, taken));
        self.kib = kib;
        Ok(())
    }

    /// Shrinks the reservation by undoing its latest increases, as long as it still covers `bytes`.
    pub(crate) fn shrink_to(&mut self, bytes: usize) {
        let kib = Self::counted_kib(bytes);
        while let Some((before, _)) = self.steps.pop_if(|(before, _)| *before >= kib) {
            self.kib = before;
        }
    }
}

tokio::task_local! {
    /// The slot of the call that the current task serves.
    static CURRENT_CALL: Option<CallSlot>;
}

/// A call's slot in its caller's quota. It is freed when the response has been read or the caller has gone,
/// and all work for the call has ended.
#[derive(Debug, Clone)]
pub(crate) struct CallSlot(Arc<Held>);

#[derive(Debug)]
struct Held {
    share: CallerQuotas,
    _taken: Permits,
    /// The permits from `Quota::calls`. They are set when a unary call stops waiting and is served.
    turn: OnceLock<Permits>,
    /// The reservation for the call's longest message.
    buffer: Mutex<BufferReservation>,
}

impl CallSlot {
    fn new(share: &CallerQuotas, taken: Permits) -> Self {
        Self(Arc::new(Held {
            share: share.clone(),
            _taken: taken,
            turn: OnceLock::new(),
            buffer: Mutex::new(share.room()),
        }))
    }

    /// Waits until this unary call may be served.
    pub(crate) async fn wait_for_turn(&self) {
        let turn = self.0.share.take(|quota| &quota.calls).await;
        self.0.turn.get_or_init(|| turn);
    }

    fn buffer(&self) -> MutexGuard<'_, BufferReservation> {
        self.0.buffer.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the KiB that the call has reserved for messages.
    pub(crate) fn buffer_kib(&self) -> usize {
        self.buffer().kib
    }

    /// Reserves memory for a message of `bytes` until the call ends, unless that much is already reserved.
    ///
    /// # Errors
    /// `BUSY` if the quota is exhausted.
    pub(crate) fn make_room(&self, bytes: usize) -> Result<(), Status> {
        self.buffer().grow_to(bytes)
    }

    /// Returns whether the caller's [`Group`] uses more than half of its quota of buffer memory.
    pub(crate) fn are_buffers_scarce(&self) -> bool {
        self.0.share.group.buffers.available_permits() < (GROUP_BUFFERS_MIB << 10) / 2
    }

    /// Returns the slot of the call that the current task serves, if any. Work that continues after the call
    /// is cancelled must hold the slot, or a caller could pile up work by cancelling calls.
    fn current() -> Option<Self> {
        CURRENT_CALL.try_with(Clone::clone).ok().flatten()
    }

    /// Runs `work` with this slot as the current one.
    pub(crate) fn scope<F: Future>(&self, work: F) -> impl Future<Output = F::Output> + use<F> {
        CURRENT_CALL.scope(Some(self.clone()), work)
    }

    /// Waits for a permit in the caller's quota of threads.
    async fn thread(self) -> Thread {
        let taken = self.0.share.take(|quota| &quota.threads).await;
        Thread {
            _taken: taken,
            _place: self,
        }
    }
}

/// A permit to occupy one thread on a caller's behalf. Hold it for as long as the blocking work runs.
#[derive(Debug)]
pub struct Thread {
    _taken: Permits,
    _place: CallSlot,
}

impl Thread {
    /// Waits for a permit in the current caller's quota. Returns `None` if the current task serves no call.
    pub async fn for_call() -> Option<Self> {
        match CallSlot::current() {
            Some(place) => Some(place.thread().await),
            None => None,
        }
    }
}

/// Counts a response against the current call's buffer memory. A stream keeps its last response in memory
/// until the caller reads it.
///
/// # Errors
/// `BUSY` if the caller's quota is exhausted.
pub fn make_room_for(answer: &impl prost::Message) -> Result<(), Status> {
    make_room(answer.encoded_len())
}

/// Like [`CallSlot::make_room`], for the current call, if any.
pub(crate) fn make_room(bytes: usize) -> Result<(), Status> {
    CallSlot::current().map_or(Ok(()), |place| place.make_room(bytes))
}

/// Memory that counts against a caller's quota until this is dropped.
#[derive(Debug)]
pub struct Reserved {
    _taken: Option<Permits>,
}

/// Counts `bytes` against the current caller's quota, if the task serves a call. Use it for memory that a
/// call holds besides its messages.
///
/// # Errors
/// `BUSY` if the caller's quota is exhausted.
pub fn reserve(bytes: usize) -> Result<Reserved, Refusal> {
    let taken = CallSlot::current().map(|place| place.0.share.take_buffers(bytes.div_ceil(1 << 10)));
    Ok(Reserved {
        _taken: taken.transpose()?,
    })
}

/// Spawns a task that counts against the same call as the current task.
pub fn spawn_for_call(work: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    tokio::spawn(CURRENT_CALL.scope(CallSlot::current(), work))
}

/// Runs `work` without counting it against the current caller's quota. Use it if the cost of `work` depends
/// on another peer's answers, which the caller does not control.
pub fn outside_call<F: Future>(work: F) -> impl Future<Output = F::Output> {
    CURRENT_CALL.scope(None, work)
}
