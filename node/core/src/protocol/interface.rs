//! Inputs and outputs of a replica. A driver guarantees that
//! - it reports only writes as synced that it received, which the types enforce;
//! - writes become durable in the order in which it received them, each record atomically;
//! - timers fire once they are set.

use alloc::borrow::Cow;
use alloc::vec::Vec;

use super::ballot::{Ballot, DiskId, GroupId, Index, Members, NodeId};
use super::durable::Record;
use super::entries::{Entries, Malformed};
use super::image_reader::ImageReader;
use super::message::{Envelope, Message};
use super::roster::Roster;
use alloc::sync::Arc;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::ops::Range;

/// The replicated state. Deterministic: the same entries at the same indexes give the same state,
/// the same replies and the same image on every replica.
pub trait StateMachine: Clone + Eq + Hash + fmt::Debug {
    /// The reply to a command or a query.
    type Reply: Clone + Eq + Hash + fmt::Debug;
    /// Applies the entry at position `index`. A malformed entry gets a reply and changes nothing.
    fn apply(&mut self, index: Index, entry: &[u8]) -> Self::Reply;
    /// Executes a read, which changes nothing.
    fn query(&self, query: &[u8]) -> Self::Reply;
    /// Announces a few entries or queries that follow, so that their memory can be loaded together.
    fn prefetch<'a>(&self, _bodies: impl Iterator<Item = Body<'a>>) {}
    /// Estimates the time to apply an entry, in about microseconds. May stop counting above `limit`.
    fn cost(&self, _entry: &[u8], _limit: u64) -> u64 {
        0
    }
    /// Whether clients wait for the state of followers, which must then learn each decision at once.
    fn is_read_at_followers(&self) -> bool {
        false
    }
    /// Takes the settings of one replica, which no image has, from the machine that this one replaces.
    fn inherit_settings(&mut self, _replaced: &Self) {}
    /// A hash of the state: equal states have equal digests.
    fn digest(&self) -> u64;
    /// Passes the encoded state to `put` in consecutive pieces. Equal states have equal bytes.
    fn encode(&self, put: &mut dyn FnMut(&[u8]));
    /// Decodes the state that `encode` wrote after `index` entries, to which the entry at `index`
    /// can be applied next. All other bytes are malformed.
    fn decode(image: &[u8], index: Index) -> Result<Self, Malformed>;
    /// As [`StateMachine::decode`], for a state that is too large to have its image in memory, too.
    fn read(mut from: ImageReader<'_>, index: Index) -> Result<Self, Malformed> {
        Self::decode(from.rest()?, index)
    }
}

/// The most entries or queries of one [`StateMachine::prefetch`].
pub(super) const PREFETCH_MAX: usize = 64;

/// The cost that counts of one replayed entry. Some report an unlimited one, only to be applied in another thread.
const REPLAYED_COST_MAX: u64 = 5_000;

/// The replicated state: the state machine, and the roster in force.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State<M> {
    /// None while the founders are the members.
    pub roster: Option<Roster>,
    /// The state machine.
    pub machine: M,
}

impl<M: StateMachine> State<M> {
    /// Passes the image of the state to `put`, in consecutive pieces.
    pub fn encode(&self, put: &mut dyn FnMut(&[u8])) {
        self.roster.iter().for_each(|roster| put(&roster.encode()));
        self.machine.encode(put);
    }

    /// Decodes what `encode` wrote after `index` entries.
    pub fn decode(image: &[u8], index: Index) -> Result<State<M>, Malformed> {
        State::read(ImageReader::of_bytes(image), index)
    }

    /// As [`State::decode`]. An image that cannot be read counts as malformed.
    pub fn of_image(image: &Image, index: Index) -> Result<State<M>, Malformed> {
        State::read(ImageReader::new(image), index)
    }

    /// Applies decided entries from the one at `from` on, as a replica does. Returns their [cost](StateMachine::cost).
    pub fn replay(&mut self, from: Index, entries: &Entries) -> u64 {
        let mut cost = 0;
        for start in (0..entries.len()).step_by(PREFETCH_MAX) {
            let end = entries.len().min(start + PREFETCH_MAX);
            self.machine.prefetch(entries.between(start, end).map(Body::Write));
            for (at, entry) in (start..).zip(entries.between(start, end)) {
                if let Some(next) = Roster::of_next(&self.roster, entry) {
                    self.roster = Some(next);
                } else {
                    cost += self.machine.cost(entry, REPLAYED_COST_MAX).min(REPLAYED_COST_MAX);
                    self.machine.apply(from.plus(at), entry);
                }
            }
        }
        cost
    }

    fn read(mut from: ImageReader<'_>, index: Index) -> Result<State<M>, Malformed> {
        let roster = from.read(Roster::decode)?;
        Ok(State { roster, machine: M::read(from, index)? })
    }
}

/// Identity and limits of a replica. The same on every member, except `node`, `disk` and
/// `priority`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Config {
    /// The replication group.
    pub group: GroupId,
    /// This node.
    pub node: NodeId,
    /// The disk of this node.
    pub disk: DiskId,
    /// All members of the group. A replica starts with the founders, and replaces them by those that
    /// the log names.
    pub members: Members,
    /// Preference to lead: among ballots of one round the highest priority wins, and a preferred
    /// replica takes the lead back from a replica with a lower priority. In a new group, a replica
    /// first waits for a preferred one, unless it has 0, which stands for no preferences.
    pub priority: u8,
    /// The election timeout in ticks: a peer that has not replied for this long is not connected.
    pub election_ticks: u32,
    /// The maximum number of payload bytes in one message. A larger entry is sent alone.
    pub message_bytes: usize,
    /// The maximum number of bytes sent to one follower and not yet acknowledged.
    pub window_bytes: u64,
    /// The maximum number of writes that are not yet both decided and durable on the leader's own
    /// disk, and of waiting reads. Further requests get the reply *busy*.
    pub undecided_max: u64,
    /// Like `undecided_max`, but limits the size of these writes and reads.
    pub undecided_bytes_max: u64,
    /// A snapshot is taken each time the applied index is a multiple of this number, and after
    /// `snapshot_bytes` of entries. With zero, only `snapshot_bytes` counts.
    pub snapshot_every: u64,
    /// Bytes of entries after which a snapshot is due, however few entries they are. Of the entries
    /// that a snapshot covers, at most this many bytes stay in the log.
    pub snapshot_bytes: u64,
    /// Size at which a log takes no more entries until it can be trimmed: a leader rejects writes as
    /// *busy*, and a follower drops entries. Only an adopted log may be longer, see `LOGS_MAX`. At
    /// least four times `snapshot_bytes`, so that a snapshot can always trim a log at its limit.
    /// A driver may later raise both by the same amount.
    pub log_bytes_max: u64,
    /// The number of entries that stay in the log although a snapshot covers them, for followers
    /// that lag a little.
    pub keep: u64,
}

/// The number of full logs that fit one record, and thus one [`Batch`](super::Batch). A replica
/// that adopts a log keeps its own entries before it. So after some changes of leader, a log can
/// hold the entries of several full logs, and a replica that lacks all of them installs them in one
/// record.
pub(super) const LOGS_MAX: u64 = 4;

impl Config {
    /// A configuration with the default limits.
    pub fn new(group: GroupId, node: NodeId, members: Members) -> Config {
        Config {
            group,
            node,
            disk: DiskId::FOUNDER,
            members,
            priority: 0,
            election_ticks: 4,
            message_bytes: 16 << 10,
            window_bytes: 1 << 20,
            undecided_max: 100_000,
            undecided_bytes_max: 256 << 20,
            snapshot_every: 100_000,
            snapshot_bytes: 64 << 20,
            log_bytes_max: 512 << 20,
            keep: 10_000,
        }
    }

    /// The position of this replica among the members, if it is a voter.
    pub(super) fn voter(&self) -> Option<usize> {
        let position = self.members.position_of_disk(self.node, self.disk);
        position.filter(|position| self.members.votes(*position))
    }

    /// The position of this replica, which leads. Panics if it is not a voter.
    pub(super) fn me(&self) -> usize {
        self.voter().expect("only a voter leads")
    }

    /// The positions and ids of all other members.
    pub(super) fn peers(&self) -> impl Iterator<Item = (usize, NodeId)> + '_ {
        self.members.iter().enumerate().filter(|(_, node)| *node != self.node)
    }
}

/// An event that a replica processes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Input<'a> {
    /// A message arrived. It is authentic, but may be old.
    Message(Envelope),
    /// A timer of the replica fired.
    Timeout(Timer),
    /// A client of this node sent a request.
    Request(Request<'a>),
    /// An operator requests these members. Ignored if [`Replica::refusal`] returns a reason.
    ///
    /// [`Replica::refusal`]: super::Replica::refusal
    Change(&'a Roster),
    /// An operator requests that another replica leads. Ignored unless this replica leads, and the
    /// other one can lead at once. The message to it may be lost, so repeat this input until another
    /// replica leads.
    ///
    /// With a node, that node leads, and no preferred replica takes the lead back from it. With none,
    /// the best [successor](super::Replica::successor) leads, and this replica then leads only if no
    /// other one can, until it restarts or such an input names it.
    HandOver(Option<NodeId>),
    /// A write, and all writes before it, are durable.
    Synced(Synced),
    /// The snapshot of an earlier [`Save`] is durable: file, rename and directory.
    SnapshotSaved {
        /// The number of entries that the snapshot covers.
        index: Index,
        /// The bytes of the snapshot.
        image: Image,
    },
}

/// A request of a client.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Request<'a> {
    /// Together with `number`, identifies the request to the driver. The replica only returns them.
    pub client: u64,
    /// The number of the request; see `client`.
    pub number: u64,
    /// The write or read.
    pub body: Body<'a>,
    /// Whether another request follows at once. Then this one waits, to share a message, a write or
    /// a confirmation. If none follows after all, any other input ends the wait.
    pub more: bool,
}

/// The content of a request.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Body<'a> {
    /// An entry for the log.
    Write(&'a [u8]),
    /// A query of the state; never enters the log.
    Read(&'a [u8]),
}

/// The timers of a replica. The core requests their start; the driver chooses their duration.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// One tick: starts a heartbeat round.
    Heartbeat,
    /// Sends unacknowledged messages again. A few round trips are a good duration.
    Retransmit,
}

/// The result of a request. If a request gets none, its result is *indeterminate*.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Outcome<R> {
    /// The command or the read was executed.
    Reply(R),
    /// This replica does not lead; the given node may. A write may or may not be executed: retry it
    /// there, in the same session.
    Redirect(Option<NodeId>),
    /// Too many requests are pending. This one will not be executed.
    Busy,
}

/// The outcome of one request.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Answer<R> {
    /// The number of the client, as in the request.
    pub client: u64,
    /// The number of the request.
    pub number: u64,
    /// The reply, or the reason why there is none.
    pub outcome: Outcome<R>,
}

/// A request to make a snapshot durable, and to feed [`Input::SnapshotSaved`] afterwards. Older
/// images must be kept until a record that names this one is durable.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Save<M> {
    /// The number of entries that the snapshot covers.
    pub index: Index,
    /// The snapshot, as a state or as bytes.
    pub content: Content<M>,
}

/// A snapshot, taken here or received.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Content<M> {
    /// A copy of the state. The driver encodes it, on another thread if it is large.
    State(State<M>),
    /// An image pulled from a peer, in pieces. If it is malformed, it must not replace a good one
    /// on the disk: report [`Image::damaged`] instead, and the replica pulls it again.
    Image(Vec<Arc<[u8]>>),
}

/// The bytes of a snapshot, in memory or in a file. They never change.
pub trait ImageBytes: Send + Sync {
    /// Returns the number of the bytes.
    fn size_bytes(&self) -> usize;
    /// Returns a part of the bytes, or none if it cannot be read: the disk may fail at any time.
    fn read(&self, part: Range<usize>) -> Option<Cow<'_, [u8]>>;
}

impl ImageBytes for Vec<u8> {
    fn size_bytes(&self) -> usize {
        self.len()
    }

    fn read(&self, part: Range<usize>) -> Option<Cow<'_, [u8]>> {
        self.get(part).map(Cow::from)
    }
}

/// The bytes of a snapshot and their digest.
#[derive(Clone)]
pub struct Image {
    bytes: Arc<dyn ImageBytes>,
    digest: u32,
}

impl Image {
    /// Creates an image from `bytes`. Computes their digest, so use another thread if they are
    /// many.
    pub fn new(bytes: Vec<u8>) -> Image {
        let digest = crc32c::crc32c(&bytes);
        Image::with_digest(Arc::new(bytes), digest)
    }

    /// Creates an image from `bytes`, whose CRC32C is `digest`.
    pub fn with_digest(bytes: Arc<dyn ImageBytes>, digest: u32) -> Image {
        Image { bytes, digest }
    }

    /// Represents a pulled image that is malformed. No state has an empty image.
    pub fn damaged() -> Image {
        Image::new(Vec::new())
    }

    /// Whether this represents a malformed image, which was not saved.
    pub fn is_damaged(&self) -> bool {
        self.size_bytes() == 0
    }

    /// The number of bytes of the snapshot.
    pub fn size_bytes(&self) -> usize {
        self.bytes.size_bytes()
    }

    /// Returns all bytes of the snapshot, or none if they cannot be read.
    pub fn bytes(&self) -> Option<Cow<'_, [u8]>> {
        self.part(0..self.size_bytes())
    }

    /// Returns a part of the bytes, or none if it cannot be read.
    pub fn part(&self, part: Range<usize>) -> Option<Cow<'_, [u8]>> {
        self.bytes.read(part)
    }

    /// The digest of the bytes, which prevents pieces of different images from being mixed. It does
    /// not authenticate them; the tag on each datagram does.
    pub(super) fn digest(&self) -> u64 {
        self.digest.into()
    }
}

impl PartialEq for Image {
    fn eq(&self, other: &Image) -> bool {
        self.digest == other.digest && self.bytes() == other.bytes()
    }
}

impl Eq for Image {}

impl Hash for Image {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.digest.hash(hasher);
    }
}

impl fmt::Debug for Image {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes with digest {:08x}", self.size_bytes(), self.digest)
    }
}

impl<M: StateMachine> Save<M> {
    /// The encoded snapshot, in memory, or [`Image::damaged`] if it was pulled and is malformed. This
    /// takes long for a large state.
    pub fn image(&self) -> Image {
        match &self.content {
            Content::Image(pieces) => {
                let image = pieces.concat();
                let read = State::<M>::decode(&image, self.index);
                read.map_or(Image::damaged(), |_| Image::new(image))
            }
            Content::State(state) => {
                let mut image = Vec::new();
                state.encode(&mut |bytes| image.extend_from_slice(bytes));
                Image::new(image)
            }
        }
    }
}

/// Records to write, and the token with which to report them as synced. Writes with equal records are
/// equal, because their numbers would make equal states of a model differ.
#[derive(Clone, Debug)]
pub struct Write {
    /// The records, which must be appended in order, each atomically.
    pub records: Vec<Record>,
    /// Turns into an input once the records are durable.
    pub unsynced: Unsynced,
}

impl PartialEq for Write {
    fn eq(&self, other: &Write) -> bool {
        self.records == other.records
    }
}

impl Eq for Write {}

impl Hash for Write {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.records.hash(hasher);
    }
}

/// A write that is not known to be durable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[must_use = "nothing that depends on this write is sent before it is reported synced"]
pub struct Unsynced(u64);

impl Unsynced {
    /// Returns the content of [`Input::Synced`]. Call this only once the write and all writes
    /// before it are durable.
    pub fn synced(self) -> Synced {
        Synced(self.0)
    }
}

/// Reports that a write is durable. Only [`Unsynced::synced`] creates it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Synced(pub(super) u64);

/// The failure detector has started or stopped suspecting a peer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Suspicion {
    /// The peer that is or was suspected.
    pub peer: NodeId,
    /// Whether the peer is suspected now, or no longer.
    pub suspected: bool,
}

/// The output of one or more steps. A driver takes everything out after each step, or after a few.
/// It may send messages and answers at once: the replica holds back whatever depends on a write
/// until that write is reported synced.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Output<M: StateMachine> {
    /// Messages to send; they may be lost.
    pub messages: Vec<Envelope>,
    /// Answers to deliver to clients.
    pub answers: Vec<Answer<M::Reply>>,
    /// Snapshots to make durable, in any order with the writes.
    pub saves: Vec<Save<M>>,
    /// The state that a snapshot replaced. Dropping a large one takes long, so use another thread.
    pub replaced: Option<M>,
    /// Timers to start. Starting a running timer again is harmless.
    pub timers: Vec<Timer>,
    /// The peers that the failure detector has started or stopped suspecting, for the node's log.
    pub suspicions: Vec<Suspicion>,
    /// The ballot under which this replica has just started to lead, for the node's log.
    pub elected: Option<Ballot>,
    records: Vec<Record>,
    write: u64,
}

impl<M: StateMachine> Default for Output<M> {
    fn default() -> Output<M> {
        Output {
            messages: Vec::new(),
            answers: Vec::new(),
            saves: Vec::new(),
            replaced: None,
            timers: Vec::new(),
            suspicions: Vec::new(),
            elected: None,
            records: Vec::new(),
            write: 0,
        }
    }
}

impl<M: StateMachine> Output<M> {
    /// Takes out the records to write, if there are any.
    pub fn take_write(&mut self) -> Option<Write> {
        if self.records.is_empty() {
            return None;
        }
        let records = core::mem::take(&mut self.records);
        Some(Write { records, unsynced: Unsynced(self.write) })
    }

    /// Takes back the buffer of a completed write, so that the next one needs no allocation.
    pub fn recycle(&mut self, mut records: Vec<Record>) {
        if self.records.capacity() == 0 {
            records.clear();
            self.records = records;
        }
    }

    pub(super) fn record(&mut self, record: Record) {
        self.records.push(record);
    }

    /// Number of records that were not taken out yet.
    pub(super) fn recorded(&self) -> usize {
        self.records.len()
    }

    /// Gives `number` to the write that will hold the records so far.
    pub(super) fn seal_write(&mut self, number: u64) {
        self.write = number;
    }

    pub(super) fn send(&mut self, config: &Config, to: NodeId, message: Message) {
        let &Config { group, node: from, disk, .. } = config;
        self.messages.push(Envelope { group, from, disk, to, message });
    }

    pub(super) fn answer(&mut self, origin: Origin, outcome: Outcome<M::Reply>) {
        let Origin { client, number } = origin;
        self.answers.push(Answer { client, number, outcome });
    }
}

/// Identifies a request to the driver; returned with its answer.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Origin {
    pub client: u64,
    pub number: u64,
}
