//! The replicated map from byte strings to byte strings, with the sessions that make each command
//! run at most once. A deterministic state machine: `apply(entry) -> reply` is the same on every
//! node.
//!
//! A snapshot image is canonical: equal states have equal images. Numbers are little-endian:
//!
//! | bytes | field |
//! |---|---|
//! | 1 | version: 2 at level 1, 3 or 4 at level 2, and 5 or 6 at level 3 |
//! | 8, then each | number of pairs; key, value, each a `u32` length and its bytes; keys ascend |
//! | 4, 4 | limits: sessions, results of a session |
//! | 4, then each | number of sessions; id, last used, acknowledged, 8 each; ids ascend; followed by |
//! | 4, then each | number of its results; number, 8; tag of the reply, 1; a receipt, if it is one; numbers ascend |
//! | ... | from version 3 on, the state of [level 2](mvcc); each value above then starts with its stamp |
//! | 8 | digest of the state |
//!
//! Version 1 has complete replies instead of tags, each as a `u32` length and its bytes. It can
//! still be read.

mod entry;
mod key;
mod keys;
mod leaf;
pub mod mvcc;
mod parts;
mod tree;

use alloc::vec::Vec;

use alloc::borrow::ToOwned;
use alloc::boxed::Box;
use core::hash::{Hash, Hasher};

use self::entry::Entry;
use self::keys::Keys;
use self::leaf::{NewValue, Value};
use self::mvcc::{HistoryBounds, Horizon, View};
use self::tree::Tree;
use crate::bytes::{Reader, put_bytes};
pub use crate::command::{Command, Operation, Reply};
use crate::digest::{Digest, Fingerprint, Kind};
use crate::protocol::{Body, ImageReader, Index, Malformed, StateMachine};
use crate::session::{Limits, SessionId, Sessions};

const IMAGE_VERSION: u8 = 2;
const IMAGE_OF_LEVEL_2: u8 = 3;
/// As version 3, for a store whose history lacks even the newest revision.
const IMAGE_WITHOUT_HISTORY: u8 = 4;
/// As versions 3 and 4, with a registry.
const IMAGES_OF_LEVEL_3: [u8; 2] = [5, 6];
/// Version 1, in which each result contains its value, and the digest covers these values.
const IMAGE_WITH_VALUES: u8 = 1;

/// The memory of a key, besides its bytes in an image: its place in the tree, the gaps in its leaf, and the
/// headers of its allocations.
const KEY_MEMORY_BYTES: u64 = 64;
/// The memory of a lease, with its timer.
const LEASE_MEMORY_BYTES: u64 = 512;

/// A map with this many keys mostly stays in the cache of the processor.
const CACHED_KEYS_MAX: usize = 50_000;

/// The map and its sessions. A clone copies no keys or values, so a copy of a million keys takes as
/// little time as one of a single key.
#[derive(Clone, Eq, Debug)]
pub struct Store {
    map: Map,
    sessions: Sessions,
    /// None at level 1.
    mvcc: Option<Box<mvcc::State>>,
    /// A setting of this replica, and no part of the state.
    history_bounds: HistoryBounds,
}

/// Invariant: `digest` is the digest of `pairs`, and `size_bytes` their size in an image.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Map {
    digest: Digest,
    size_bytes: u64,
    pairs: Tree,
}

impl Store {
    /// Creates an empty map with the given session limits. Tests and simulations use low limits, to
    /// reach them soon. All replicas of a group need the same limits. Panics on a limit of zero.
    pub fn with_limits(limits: Limits) -> Store {
        Store {
            map: Map::default(),
            sessions: Sessions::new(limits),
            mvcc: None,
            history_bounds: HistoryBounds::NONE,
        }
    }

    /// The number of keys.
    pub fn key_count(&self) -> usize {
        self.map.pairs.len()
    }

    /// Appends the pairs from key `from` on to `page`, in order and encoded as in an image, until the
    /// page has at least `size_bytes`.
    pub fn put_page(&self, from: &[u8], size_bytes: usize, page: &mut Vec<u8>) {
        for (key, stored) in self.map.pairs.pairs_from(from) {
            put_bytes(page, key);
            put_bytes(page, keys::value(stored, self.mvcc.is_some()));
            if page.len() >= size_bytes {
                break;
            }
        }
    }

    /// The number of open sessions.
    pub fn session_count(&self) -> usize {
        self.sessions.count()
    }

    /// Applies an upgrade or, after it, a command of level 2. Before it, such a command is malformed, as it
    /// is for programs that know only level 1.
    fn apply_at_level_2(&mut self, index: Index, entry: Entry<'_>) -> Option<Reply> {
        let Store { map, sessions, mvcc, history_bounds } = self;
        if let Entry::Upgrade(upgrade) = entry {
            let state = mvcc.get_or_insert_with(|| mvcc::State::upgrade(map, upgrade).into());
            state.bound_history(*history_bounds);
            return Some(mvcc::Receipt::of_barrier(index.plus(1), state.revision()).encode());
        }
        let (state, Entry::Level2(command)) = (mvcc.as_mut()?, entry) else { return None };
        let mvcc::Command { session, number, acknowledged, operation } = command;
        let run = || state.run(map, index, &operation).encode();
        Some(sessions.once(index, session, (number, acknowledged), run))
    }
}

impl Store {
    /// The size of an image of this state. Takes time for each session, but not for each key.
    pub fn image_bytes(&self) -> u64 {
        // The version, the number of pairs, and the digest.
        let of_level_2 = self.mvcc.as_ref().map_or(0, |state| state.image_bytes());
        1 + 8 + 8 + self.map.size_bytes + self.sessions.image_bytes() + of_level_2
    }

    /// The size of the keys and values in an image.
    pub fn pairs_bytes(&self) -> u64 {
        self.map.size_bytes
    }

    /// Estimates the memory of the keys, values and leases, without the history. Equal for all replicas.
    pub fn memory_bytes(&self) -> u64 {
        let leases = self.view().map_or(0, |view| view.lease_count() as u64);
        self.map.size_bytes
            + KEY_MEMORY_BYTES * self.key_count() as u64
            + LEASE_MEMORY_BYTES * leases
    }

    /// Returns a copy without the revisions that were not needed at `horizon`; none if there are none.
    pub fn without_surplus(&self, horizon: Horizon) -> Option<Store> {
        let mut mvcc = self.mvcc.clone()?;
        let (map, sessions) = (&self.map, &self.sessions);
        mvcc.forget(horizon).then(|| Store {
            map: map.clone(),
            sessions: sessions.clone(),
            mvcc: Some(mvcc),
            history_bounds: self.history_bounds,
        })
    }

    /// Bounds the size of the history of this replica, also after a later upgrade or a snapshot of a peer.
    pub fn bound_history(&mut self, bounds: HistoryBounds) {
        self.history_bounds = bounds;
        self.mvcc.iter_mut().for_each(|state| state.bound_history(bounds));
    }

    /// The level: 1; 2 after an [`Upgrade`](mvcc::Upgrade); 3 after the first edit of the registry.
    pub fn level(&self) -> u8 {
        self.mvcc.as_ref().map_or(1, |state| 2 + u8::from(state.registry.version() > 0))
    }

    /// Returns the reads of level 2; none at level 1.
    pub fn view(&self) -> Option<View<'_>> {
        self.mvcc.as_deref().map(|state| View { pairs: &self.map.pairs, state })
    }

    /// Whether a session is open.
    pub fn has_session(&self, id: SessionId) -> bool {
        self.sessions.has(id)
    }
}

impl Default for Store {
    fn default() -> Store {
        Store::with_limits(Limits::default())
    }
}

impl PartialEq for Store {
    fn eq(&self, other: &Store) -> bool {
        let Store { map, sessions, mvcc, history_bounds: _ } = self;
        (map, sessions, mvcc) == (&other.map, &other.sessions, &other.mvcc)
    }
}

/// Hashes only the digest, which is equal for equal stores: models hash millions of states.
impl Hash for Store {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.digest());
    }
}

impl StateMachine for Store {
    type Reply = Reply;

    fn apply(&mut self, index: Index, entry: &[u8]) -> Reply {
        let command = match Entry::decode(entry) {
            Ok(Entry::Level1(command)) => command,
            Ok(entry) => return self.apply_at_level_2(index, entry).unwrap_or(Reply::Malformed),
            Err(Malformed) => return Reply::Malformed,
        };
        let Command { session, number, acknowledged, operation } = command;
        let Store { map, sessions, mvcc, .. } = self;
        let mut keys = Keys { map, mvcc: mvcc.as_deref_mut() };
        let mut once = |execute: &mut dyn FnMut() -> Reply| {
            sessions.once(index, session, (number, acknowledged), execute)
        };
        match operation {
            Operation::Open => Reply::Opened(sessions.open(index)),
            Operation::Put { key, value } => once(&mut || keys.put(key, value)),
            Operation::Cas { key, old, new } => {
                let mut first = None;
                let reply = once(&mut || first.insert(keys.cas(key, old, new)).clone());
                first.unwrap_or_else(|| keys.cas_again(reply, (key, old, new)))
            }
            Operation::Delete { key } => once(&mut || keys.delete(key)),
        }
    }

    /// Returns the value of a key. The query consists of the key alone.
    fn query(&self, query: &[u8]) -> Reply {
        let found = |stored| Reply::Found(keys::for_reply(stored, self.mvcc.is_some()));
        self.map.pairs.get(query).map_or(Reply::NotFound, found)
    }

    fn cost(&self, entry: &[u8], limit: u64) -> u64 {
        let Some(state) = &self.mvcc else {
            return mvcc::Upgrade::decode(entry).map_or(0, |_| u64::MAX);
        };
        let own = (entry.len() / mvcc::BYTES_PER_COST) as u64;
        own.saturating_add(match Entry::decode(entry) {
            Ok(Entry::Level1(command)) => {
                let key = command.operation.key_and_values().0.unwrap_or_default();
                state.cost_of_key(&self.map, key, limit)
            }
            Ok(Entry::Level2(command)) => state.cost(&self.map, &command.operation, limit),
            _ => 0,
        })
    }

    fn is_read_at_followers(&self) -> bool {
        self.mvcc.is_some()
    }

    fn inherit_settings(&mut self, replaced: &Store) {
        self.bound_history(replaced.history_bounds);
    }

    fn prefetch<'a>(&self, bodies: impl Iterator<Item = Body<'a>>) {
        // At level 2, the front and the history displace even a small map.
        if self.key_count() > CACHED_KEYS_MAX || self.mvcc.is_some() {
            self.map.pairs.prefetch(bodies.filter_map(|body| match body {
                Body::Read(key) => Some(key),
                Body::Write(entry) => match Command::decode(entry) {
                    Ok(command) => command.operation.key_and_values().0,
                    Err(Malformed) => mvcc::Command::first_key(entry),
                },
            }));
        }
    }

    fn digest(&self) -> u64 {
        let of_level_2 = self.mvcc.as_ref().map(|state| state.digest()).unwrap_or_default();
        self.map.digest.and(self.sessions.digest()).and(of_level_2).value()
    }

    fn encode(&self, put: &mut dyn FnMut(&[u8])) {
        put(&[match &self.mvcc {
            None => IMAGE_VERSION,
            Some(state) if self.level() == 3 => {
                IMAGES_OF_LEVEL_3[usize::from(state.lacks_newest())]
            }
            Some(state) if state.lacks_newest() => IMAGE_WITHOUT_HISTORY,
            Some(_) => IMAGE_OF_LEVEL_2,
        }]);
        self.map.encode(put);
        let mut sessions = Vec::new();
        self.sessions.encode(&mut sessions);
        put(&sessions);
        self.mvcc.iter().for_each(|state| state.encode(put));
        put(&self.digest().to_le_bytes());
    }

    fn decode(image: &[u8], index: Index) -> Result<Store, Malformed> {
        Store::read(ImageReader::of_bytes(image), index)
    }

    fn read(mut image: ImageReader<'_>, index: Index) -> Result<Store, Malformed> {
        let version = image.read(|from| from.u8())?;
        let has_values = version == IMAGE_WITH_VALUES;
        if !(IMAGE_WITH_VALUES..=IMAGES_OF_LEVEL_3[1]).contains(&version) {
            return Err(Malformed);
        }
        let map = Map::read(&mut image)?;
        let mut from = Reader(image.rest()?);
        let sessions = Sessions::decode(&mut from, index, has_values)?;
        let lacks_newest = [IMAGE_WITHOUT_HISTORY, IMAGES_OF_LEVEL_3[1]].contains(&version);
        let has_registry = IMAGES_OF_LEVEL_3.contains(&version);
        let mvcc = (version >= IMAGE_OF_LEVEL_2)
            .then(|| mvcc::State::decode(&mut from, &map, index, (lacks_newest, has_registry)));
        let mvcc = mvcc.transpose()?.map(Box::new);
        let store = Store { map, sessions, mvcc, history_bounds: HistoryBounds::NONE };
        // The digest of version 1 covers values that were dropped here, so it cannot be compared.
        // The snapshot file has its own checksum.
        if from.u64()? != store.digest() && !has_values {
            return Err(Malformed);
        }
        from.end().map(|()| store)
    }
}

impl Map {
    fn remove(&mut self, key: &[u8]) {
        self.pairs.remove(key, |value| {
            self.digest.remove(fingerprint_of_stored(key, value));
            self.size_bytes -= pair_bytes(key, value.bytes());
        });
    }

    fn set(&mut self, key: &[u8], value: impl NewValue) {
        let fingerprint = fingerprint_of_pair(key, value.as_bytes());
        self.digest.add(fingerprint);
        self.size_bytes += pair_bytes(key, value.as_bytes());
        self.pairs.set(key, (value, fingerprint), |current| {
            self.digest.remove(fingerprint_of_stored(key, current));
            self.size_bytes -= pair_bytes(key, current.bytes());
        });
    }

    fn encode(&self, put: &mut dyn FnMut(&[u8])) {
        put(&(self.pairs.len() as u64).to_le_bytes());
        self.pairs.encode(put);
    }

    /// Decodes a map. Allocates memory only for data that it has read, never for a count in the
    /// data.
    fn read(image: &mut ImageReader<'_>) -> Result<Map, Malformed> {
        let mut map = Map::default();
        let mut last = Vec::new();
        for at in 0..image.read(|from| from.u64())? {
            let ascends = image.read(|from| {
                let (key, value) = (from.bytes()?, from.bytes()?);
                let ascends = at == 0 || *last < *key;
                key.clone_into(&mut last);
                map.set(key, value);
                Ok(ascends)
            })?;
            if !ascends {
                return Err(Malformed);
            }
        }
        Ok(map)
    }
}

fn fingerprint_of_pair(key: &[u8], value: &[u8]) -> Fingerprint {
    Fingerprint::of(Kind::Pair).bytes(key).bytes(value)
}

fn fingerprint_of_stored(key: &[u8], value: Value<'_>) -> Fingerprint {
    value.fingerprint().unwrap_or_else(|| fingerprint_of_pair(key, value.bytes()))
}

/// The size of a pair in an image, with its two lengths.
fn pair_bytes(key: &[u8], value: &[u8]) -> u64 {
    (4 + key.len() + 4 + value.len()) as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;
    use crate::session::SessionId;
    use alloc::sync::Arc;

    /// An index that is higher than that of every entry in these tests.
    const LATE: Index = Index(1 << 20);

    /// A store with an open session, the number of applied entries, and the last command number.
    struct Client {
        store: Store,
        index: u64,
        session: SessionId,
        number: u64,
    }

    impl Client {
        fn new() -> Client {
            let mut client =
                Client { store: Store::default(), index: 0, session: SessionId::NONE, number: 0 };
            let Reply::Opened(session) = client.apply(Command::OPEN) else { unreachable!() };
            client.session = session;
            client
        }

        fn apply(&mut self, command: Command<'_>) -> Reply {
            self.index += 1;
            self.store.apply(Index(self.index - 1), &encoded(&command))
        }

        /// Runs a new command, which acknowledges all earlier commands.
        fn run(&mut self, operation: Operation<'_>) -> Reply {
            self.number += 1;
            let (session, number, acknowledged) = (self.session, self.number, self.number - 1);
            self.apply(Command { session, number, acknowledged, operation })
        }

        fn put(&mut self, key: &str, value: &str) -> Reply {
            self.run(Operation::Put { key: key.as_bytes(), value: value.as_bytes() })
        }

        fn cas(&mut self, key: &str, old: Option<&str>, new: &str) -> Reply {
            let old = old.map(str::as_bytes);
            self.run(Operation::Cas { key: key.as_bytes(), old, new: new.as_bytes() })
        }

        fn delete(&mut self, key: &str) -> Reply {
            self.run(Operation::Delete { key: key.as_bytes() })
        }
    }

    fn encoded(command: &Command<'_>) -> Vec<u8> {
        let mut entry = Vec::new();
        command.encode(&mut entry);
        entry
    }

    fn image(store: &Store) -> Vec<u8> {
        let mut image = Vec::new();
        store.encode(&mut |bytes| image.extend_from_slice(bytes));
        image
    }

    /// A store after random commands, with overwrites, deletions, retries, evictions and full
    /// sessions.
    fn random_store(random: &mut Random, commands: u64) -> Store {
        let mut store = Store::with_limits(Limits { sessions_max: 3, results_max: 4 });
        for index in 0..commands {
            let (key, a, b) = (random.bytes(1), random.bytes(9), random.bytes(9));
            let operation = match random.below(6) {
                0 => Operation::Open,
                1 | 2 => Operation::Put { key: &key, value: &a },
                3 => Operation::Cas { key: &key, old: None, new: &b },
                4 => Operation::Cas { key: &key, old: Some(&a), new: &b },
                _ => Operation::Delete { key: &key },
            };
            let (session, number) = (SessionId(random.below(index + 1)), 1 + random.below(9));
            let acknowledged = random.below(number);
            let command = Command { session, number, acknowledged, operation };
            store.apply(Index(index), &encoded(&command));
        }
        store
    }

    #[test]
    fn swap_requires_the_old_value() {
        let mut client = Client::new();
        assert_eq!(client.cas("k", Some("a"), "b").to_string(), "not found");
        assert_eq!(client.cas("k", None, "a").to_string(), "swapped a");
        assert_eq!(client.cas("k", None, "b").to_string(), "mismatch a");
        assert_eq!(client.cas("k", Some("b"), "c").to_string(), "mismatch a");
        assert_eq!(client.cas("k", Some("a"), "b").to_string(), "swapped b");
        assert_eq!(client.store.query(b"k").to_string(), "found b");
    }

    #[test]
    fn deleted_key_is_not_found() {
        let mut client = Client::new();
        client.put("k", "");
        assert_eq!(client.store.query(b"k").to_string(), "found ", "an empty value exists");
        assert_eq!(client.delete("k"), Reply::Deleted);
        assert_eq!(client.delete("k"), Reply::Deleted);
        assert_eq!(client.store.query(b"k"), Reply::NotFound);
    }

    #[test]
    fn retry_changes_nothing_even_after_later_writes() {
        let mut client = Client::new();
        client.put("k", "a");
        let (session, key) = (client.session, &b"k"[..]);
        let operation = Operation::Cas { key, old: Some(b"a"), new: b"b" };
        let swap = Command { session, number: 2, acknowledged: 1, operation };
        let operation = Operation::Put { key, value: b"a" };
        let put = Command { number: 3, operation, ..swap };
        assert_eq!(client.apply(swap).to_string(), "swapped b");
        assert_eq!(client.apply(put), Reply::Put);
        assert_eq!(client.apply(swap).to_string(), "swapped b");
        assert_eq!(client.store.query(key).to_string(), "found a");
    }

    #[test]
    fn failed_swap_never_runs_even_if_its_retry_finds_the_old_value() {
        let mut client = Client::new();
        client.put("k", "a");
        let (session, key) = (client.session, &b"k"[..]);
        let swap = |number, old| {
            let operation = Operation::Cas { key, old: Some(old), new: b"new" };
            Command { session, number, acknowledged: 1, operation }
        };
        assert_eq!(client.apply(swap(2, b"b")).to_string(), "mismatch a");
        let put = Operation::Put { key, value: b"b" };
        client.apply(Command { operation: put, ..swap(3, b"") });
        assert_eq!(client.apply(swap(2, b"b")), Reply::Unswapped);
        assert_eq!(client.store.query(key).to_string(), "found b");
        let delete = Operation::Delete { key };
        client.apply(Command { operation: delete, ..swap(4, b"") });
        assert_eq!(
            client.apply(swap(2, b"b")),
            Reply::NotFound,
            "the retry returns the current state"
        );
    }

    #[test]
    fn sessions_store_no_values() {
        let (mut client, large) = (Client::new(), "v".repeat(64_000));
        client.put("k", &large);
        for number in 0..120 {
            let (session, key) = (client.session, &b"k"[..]);
            let operation = Operation::Cas { key, old: None, new: b"new" };
            let swap = Command { session, number: 2 + number, acknowledged: 1, operation };
            assert!(matches!(client.apply(swap), Reply::Mismatch(value) if value.len() == 64_000));
        }
        let size_bytes = image(&client.store).len();
        assert!(size_bytes < 66_000, "{size_bytes}");
    }

    #[test]
    fn image_of_version_1_is_read_without_the_values_of_its_results() {
        let mut client = Client::new();
        client.put("k", "a");
        client.cas("k", None, "b");
        let now = image(&client.store);
        // Before the digest are the count of results, and one result: number 2, a mismatch.
        let (before, result) = now[..now.len() - 8].split_at(now.len() - 8 - 1);
        assert_eq!(result, [Reply::Mismatch(Arc::default()).tag()]);
        let reply = [result, b"a"].concat();
        let size_bytes = (reply.len() as u32).to_le_bytes();
        let mut old = [before, &size_bytes, &reply, &[7; 8]].concat();
        old[0] = 1;
        assert_eq!(Store::decode(&old, LATE).as_ref(), Ok(&client.store));
        assert!(Store::decode(&old[..old.len() - 1], LATE).is_err());
    }

    #[test]
    fn equal_states_have_equal_digests() {
        let (mut short, mut long) = (Client::new(), Client::new());
        long.put("a", "0");
        long.put("c", "3");
        long.cas("a", Some("0"), "9");
        long.delete("d");
        long.put("b", "2");
        short.put("b", "2");
        short.put("c", "3");
        // Sessions are part of the state, so the last command must have the same number and index.
        (short.index, short.number) = (long.index, long.number);
        for client in [&mut short, &mut long] {
            client.put("a", "1");
        }
        assert_eq!(short.store, long.store);
        assert_eq!(short.store.digest(), long.store.digest());
        assert_eq!(image(&short.store), image(&long.store));
        long.put("a", "1");
        assert_ne!(short.store.digest(), long.store.digest());
    }

    #[test]
    fn limits_are_part_of_the_state() {
        let small = Store::with_limits(Limits { sessions_max: 3, results_max: 4 });
        assert_ne!(small.digest(), Store::default().digest());
        assert_eq!(Store::decode(&image(&small), LATE).unwrap(), small);
    }

    #[test]
    fn size_of_an_image_is_known_without_encoding_it() {
        let mut random = Random::seeded();
        for commands in 0..200 {
            let store = random_store(&mut random, commands);
            assert_eq!(store.image_bytes(), image(&store).len() as u64);
        }
    }

    #[test]
    fn image_is_refused_at_an_index_that_it_covers() {
        let mut client = Client::new();
        client.put("a", "1");
        let image = image(&client.store);
        assert!(Store::decode(&image, Index(2)).is_ok());
        assert!(Store::decode(&image, Index(1)).is_err(), "the image covers entry 1");
    }

    #[test]
    fn decode_of_encode_is_identity() {
        let mut random = Random::seeded();
        for commands in 0..300 {
            let store = random_store(&mut random, commands);
            // Decoding computes the digest from the content, so this also checks the incremental
            // one.
            let read = Store::decode(&image(&store), LATE).unwrap();
            assert_eq!(read, store);
            assert_eq!(image(&read), image(&store));
        }
    }

    #[test]
    fn damaged_image_is_refused() {
        let mut random = Random::seeded();
        let image = image(&random_store(&mut random, 300));
        for _ in 0..5_000 {
            let damaged = random.damaged(&image);
            assert!(Store::decode(&damaged, LATE).is_err());
        }
        assert!(Store::decode(&[image, vec![0]].concat(), LATE).is_err());
    }

    #[test]
    fn unsorted_image_is_refused_even_if_its_digest_matches() {
        let mut client = Client::new();
        client.put("a", "1");
        client.put("b", "2");
        let mut image = image(&client.store);
        assert!(Store::decode(&image, LATE).is_ok());
        // After version and count there are two pairs of ten bytes.
        image[9..29].rotate_left(10);
        assert!(Store::decode(&image, LATE).is_err());
    }

    #[test]
    fn arbitrary_bytes_never_panic() {
        let mut random = Random::seeded();
        let mut store = random_store(&mut random, 100);
        for index in 100..20_100 {
            let mut bytes = random.bytes(80);
            store.apply(Index(index), &bytes);
            bytes.splice(0..0, [IMAGE_VERSION, random.below(3) as u8, 0, 0, 0, 0, 0, 0, 0]);
            assert!(Store::decode(&bytes, LATE).is_err());
        }
    }
}
