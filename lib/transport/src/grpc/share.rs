//! What callers may take of a server at once: no member exhausts the others, and no actor by issuing itself more members.

use crate::grpc::status::{refusal, refusal_status};
use crate::wire::Refusal;
use crate::wire::refusal::Reason;
use e2l_ledger::{Member, Role};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinHandle;
use tonic::Status;

/// What callers come for. Those of one kind cannot shut out another's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Kind {
    /// Orders and endorses.
    Peer,
    /// Brings events.
    Collector,
    /// Anyone else.
    Reader,
}

impl Kind {
    pub(crate) const ALL: [Self; 3] = [Self::Peer, Self::Collector, Self::Reader];
}

/// All members of one kind of an actor.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Group {
    pub(crate) actor: String,
    pub(crate) kind: Kind,
}

impl Group {
    /// Of a caller; those without a certificate are one.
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
/// A buffer counts in steps of so many KiB.
const STEP_KIB: usize = 16;
/// What all members of a group may keep in the buffers of their calls, MiB.
const GROUP_BUFFERS_MIB: usize = 256;
/// How long a caller should wait when its buffers are full, in milliseconds.
const RETRY_MS: u64 = 200;
/// The limit on open calls is this multiple of the limit on served calls. An open call waits until it can be served.
const OPEN_PER_SERVED: usize = 16;

/// What one member, or one group, may take at once.
#[derive(Debug)]
pub(crate) struct Quota {
    /// Calls with one answer, whether they wait or are served.
    open_calls: Arc<Semaphore>,
    /// Calls with one answer that are served, until the caller has taken the answer.
    calls: Arc<Semaphore>,
    /// Calls whose answer is a stream.
    streams: Arc<Semaphore>,
    /// Threads that read the disk, or compute.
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
        // The longest message fits beside a few others.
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

/// What the calls of a connection may take: of its member's quota and of its group's. Never more than both allow.
#[derive(Debug, Clone)]
pub(crate) struct Share {
    member: Arc<Quota>,
    group: Arc<Quota>,
}

/// One of the things that a quota bounds.
type Kept = fn(&Quota) -> &Arc<Semaphore>;

/// Taken of both quotas; dropping it gives it back.
type Taken = [Option<OwnedSemaphorePermit>; 2];

impl Share {
    pub(crate) fn new(member: Arc<Quota>, group: Arc<Quota>) -> Self {
        Self { member, group }
    }

    /// Waits until there is one. Whoever waits for the group's holds the member's: members who ask for more wait longer.
    async fn take(&self, of: Kept) -> Taken {
        let (member, group) = (of(&self.member).clone(), of(&self.group).clone());
        // They are never closed, so there is always a permit in the end.
        let member = member.acquire_owned().await.ok();
        [member, group.acquire_owned().await.ok()]
    }

    /// Takes so many if there are as many now.
    fn take_now(&self, of: Kept, count: u32) -> Option<Taken> {
        let take = |quota: &Quota| of(quota).clone().try_acquire_many_owned(count).ok();
        let member = take(&self.member)?;
        let group = take(&self.group)?;
        Some([Some(member), Some(group)])
    }

    /// Takes so many KiB of the room for buffers, or refuses with `BUSY`.
    fn take_buffers(&self, kib: usize) -> Result<Taken, Refusal> {
        let taken = self.take_now(|quota| &quota.buffers, u32::try_from(kib).unwrap_or(u32::MAX));
        let message = "its caller's open calls hold too many bytes of messages here: send fewer at once";
        taken.ok_or_else(|| Refusal {
            retry_after_ms: RETRY_MS,
            ..refusal(Reason::Busy, message)
        })
    }

    /// A place for a call with one answer, unless too many wait already. The call is served when it has [its turn](Place::wait_for_turn).
    pub(crate) fn call(&self) -> Option<Place> {
        let taken = self.take_now(|quota| &quota.open_calls, 1)?;
        Some(Place::new(self, taken))
    }

    /// A place for a call whose answer is a stream, if there is one now: streams may be open for ever.
    pub(crate) fn stream(&self) -> Option<Place> {
        let taken = self.take_now(|quota| &quota.streams, 1)?;
        Some(Place::new(self, taken))
    }

    /// Room for a buffer that is still empty.
    pub(crate) fn room(&self) -> Room {
        Room {
            share: self.clone(),
            kib: 0,
            steps: Vec::new(),
        }
    }
}

/// What one buffer has taken of its caller's quota. Dropping it gives that back.
#[derive(Debug)]
pub(crate) struct Room {
    share: Share,
    kib: usize,
    /// What it took each time it grew, with the KiB that it had before.
    steps: Vec<(usize, Taken)>,
}

impl Room {
    /// KiB that a buffer of so many bytes counts as.
    fn counted_kib(bytes: usize) -> usize {
        (bytes.div_ceil(STEP_KIB << 10) * STEP_KIB).saturating_sub(FREE_KIB)
    }

    /// Takes room for so many bytes in all, unless it has that much already.
    ///
    /// # Errors
    /// `BUSY` if there is no room now. A message that waited for room would fill the connection, and hold up those that make room.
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

    /// Gives back the steps that so many bytes do not need.
    pub(crate) fn shrink_to(&mut self, bytes: usize) {
        let kib = Self::counted_kib(bytes);
        while let Some((before, _)) = self.steps.pop_if(|(before, _)| *before >= kib) {
            self.kib = before;
        }
    }
}

tokio::task_local! {
    /// Of the call that a task works for.
    static PLACE: Option<Place>;
}

/// A call's place among those of its caller. It is free again when the caller has taken the answer, or has gone, and nothing is
/// done for the call any more.
#[derive(Debug, Clone)]
pub(crate) struct Place(Arc<Held>);

#[derive(Debug)]
struct Held {
    share: Share,
    _taken: Taken,
    /// Set when a call with one answer has its turn.
    turn: OnceLock<Taken>,
    /// For the call's longest message.
    buffer: Mutex<Room>,
}

impl Place {
    fn new(share: &Share, taken: Taken) -> Self {
        Self(Arc::new(Held {
            share: share.clone(),
            _taken: taken,
            turn: OnceLock::new(),
            buffer: Mutex::new(share.room()),
        }))
    }

    /// Waits until a call with one answer may be served.
    pub(crate) async fn wait_for_turn(&self) {
        let turn = self.0.share.take(|quota| &quota.calls).await;
        self.0.turn.get_or_init(|| turn);
    }

    fn buffer(&self) -> MutexGuard<'_, Room> {
        self.0.buffer.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// KiB that the call has taken for messages.
    pub(crate) fn buffer_kib(&self) -> usize {
        self.buffer().kib
    }

    /// Takes room for a message of so many bytes until the call has ended, unless the call has that much already.
    ///
    /// # Errors
    /// `BUSY` if there is no room now.
    pub(crate) fn make_room(&self, bytes: usize) -> Result<(), Status> {
        self.buffer().grow_to(bytes)
    }

    /// Whether the caller's group has taken more than half of its room for buffers.
    pub(crate) fn are_buffers_scarce(&self) -> bool {
        self.0.share.group.buffers.available_permits() < (GROUP_BUFFERS_MIB << 10) / 2
    }

    /// That of the call which this task works for, if it works for one. Work that a caller who goes does not end must hold it until
    /// it is done: otherwise calls that are made and dropped pile up.
    fn current() -> Option<Self> {
        PLACE.try_with(Clone::clone).ok().flatten()
    }

    /// Runs `work` for this call.
    pub(crate) fn scope<F: Future>(&self, work: F) -> impl Future<Output = F::Output> + use<F> {
        PLACE.scope(Some(self.clone()), work)
    }

    /// Waits for one of the threads that its caller may occupy.
    async fn thread(self) -> Thread {
        let taken = self.0.share.take(|quota| &quota.threads).await;
        Thread {
            _taken: taken,
            _place: self,
        }
    }
}

/// One of the threads that a caller may occupy; whoever works on it holds this.
#[derive(Debug)]
pub struct Thread {
    _taken: Taken,
    _place: Place,
}

impl Thread {
    /// Waits for one that the caller may occupy whom this task answers; `None` if the task answers no call.
    pub async fn for_call() -> Option<Self> {
        match Place::current() {
            Some(place) => Some(place.thread().await),
            None => None,
        }
    }
}

/// Counts an answer like a message of the call that this task works for. A stream keeps its last answer for as long as the caller does
/// not take it.
///
/// # Errors
/// `BUSY`: the caller's calls hold too much already.
pub fn make_room_for(answer: &impl prost::Message) -> Result<(), Status> {
    make_room(answer.encoded_len())
}

/// Like [`Place::make_room`], for the call that this task works for, if any.
pub(crate) fn make_room(bytes: usize) -> Result<(), Status> {
    Place::current().map_or(Ok(()), |place| place.make_room(bytes))
}

/// Memory that counts against a caller's quota until this is dropped.
#[derive(Debug)]
pub struct Reserved {
    _taken: Option<Taken>,
}

/// Counts so many bytes against the caller that this task works for, if any. Use it for what a call keeps besides its messages.
///
/// # Errors
/// `BUSY`: the caller's calls hold too much already.
pub fn reserve(bytes: usize) -> Result<Reserved, Refusal> {
    let taken = Place::current().map(|place| place.0.share.take_buffers(bytes.div_ceil(1 << 10)));
    Ok(Reserved {
        _taken: taken.transpose()?,
    })
}

/// Starts a task that works for the call which this one works for.
pub fn spawn_for_call(work: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    tokio::spawn(PLACE.scope(Place::current(), work))
}

/// Runs `work` so that it does not count against the caller. Use it where a third peer's answers decide what the work costs.
pub fn outside_call<F: Future>(work: F) -> impl Future<Output = F::Output> {
    PLACE.scope(None, work)
}
