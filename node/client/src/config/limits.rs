//! The timing and the limits of a cluster.

use std::fmt;
use std::marker::PhantomData;

use serde::Deserialize;
use serde::de::{self, Deserializer, Unexpected, Visitor};

use crate::protocol::GIVE_UP_TICKS;
use crate::wire::PAIR_BYTES_MAX;

/// Intervals of heartbeats, retransmissions and elections. Safety does not depend on them.
/// Invariant: `retransmit_ms < election_ms()`; otherwise one lost datagram could depose the leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(from = "WrittenTiming")]
pub struct Timing {
    /// One tick: the time between heartbeats.
    pub heartbeat_ms: u64,
    /// The time after which an unacknowledged message is sent again; best a few round trips.
    /// Large messages travel in streams, which have their own timers.
    pub retransmit_ms: u64,
    /// The number of unanswered heartbeats after which a peer is suspected.
    pub election_ticks: u32,
}

/// The fields of [`Timing`] that a file has.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct WrittenTiming {
    #[serde(deserialize_with = "integer::<1, 10000, _, _>")]
    heartbeat_ms: Option<u64>,
    #[serde(deserialize_with = "integer::<1, 10000, _, _>")]
    retransmit_ms: Option<u64>,
    #[serde(deserialize_with = "integer::<2, 100, _, _>")]
    election_ticks: Option<u64>,
}

impl From<WrittenTiming> for Timing {
    /// Without `retransmit_ms`, takes the value nearest to its default that the other fields allow.
    fn from(written: WrittenTiming) -> Timing {
        let mut timing = Timing::default();
        timing.heartbeat_ms = written.heartbeat_ms.unwrap_or(timing.heartbeat_ms);
        timing.election_ticks =
            written.election_ticks.map_or(timing.election_ticks, |ticks| ticks as u32);

        let nearest_ms =
            timing.retransmit_ms.clamp(timing.retransmit_ms_min(), timing.election_ms() - 1);
        timing.retransmit_ms = written.retransmit_ms.unwrap_or(nearest_ms);
        timing
    }
}

impl Timing {
    /// Returns the election timeout.
    pub fn election_ms(&self) -> u64 {
        self.heartbeat_ms * u64::from(self.election_ticks)
    }

    /// Peers whose round trip is below the election timeout are not suspected, so a new leader must
    /// be able to pull the log of any of them.
    pub(super) fn retransmit_ms_min(&self) -> u64 {
        self.election_ms().div_ceil(GIVE_UP_TICKS.into())
    }
}

impl Default for Timing {
    fn default() -> Timing {
        Timing { heartbeat_ms: 25, retransmit_ms: 8, election_ticks: 4 }
    }
}

/// Limits on requests, messages and the log. The last five apply to each replica: see
/// [`Config`](crate::protocol::Config).
/// Invariant: `message_bytes <= window_bytes`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    /// The largest size of a datagram.
    #[serde(deserialize_with = "integer::<512, 8900, _, _>")]
    pub datagram_bytes: usize,
    /// The largest size of a key.
    #[serde(deserialize_with = "integer::<1, 4096, _, _>")]
    pub key_bytes: usize,
    /// The largest size of a value.
    #[serde(deserialize_with = "integer::<1, 65536, _, _>")]
    pub value_bytes: usize,
    /// The largest payload of a message between replicas. A larger log entry is sent alone.
    #[serde(deserialize_with = "integer::<512, 65536, _, _>")]
    pub message_bytes: usize,
    /// The most bytes that a leader sends to one follower before it gets an acknowledgement.
    /// Four times as many may wait for the follower's disk.
    #[serde(deserialize_with = "integer::<512, 1073741824, _, _>")]
    pub window_bytes: u64,
    /// The most writes, and the most reads, that may wait in a leader. More get the reply *busy*.
    #[serde(deserialize_with = "integer::<1, 10000000, _, _>")]
    pub undecided_max: u64,
    /// The number of log entries between snapshots. With zero, only the size of the log counts.
    /// The node doubles it if a snapshot exceeds 8 MiB, quadruples it above 16 MiB, and so on.
    #[serde(deserialize_with = "integer::<0, 1000000000, _, _>")]
    pub snapshot_every: u64,
    /// The number of log entries that are kept although a snapshot covers them.
    #[serde(deserialize_with = "integer::<0, 1000000000, _, _>")]
    pub keep: u64,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            datagram_bytes: 1200,
            key_bytes: 1024,
            value_bytes: 64 << 10,
            message_bytes: 16 << 10,
            window_bytes: 1 << 20,
            undecided_max: 100_000,
            snapshot_every: 100_000,
            keep: 10_000,
        }
    }
}

impl Limits {
    /// Returns the limit, in bytes, that `key` or one of `values` exceeds; none if all are within
    /// their limits.
    pub fn exceeded(&self, key: &[u8], values: [&[u8]; 2]) -> Option<usize> {
        if key.len() > self.key_bytes {
            return Some(self.key_bytes);
        }
        let value_bytes = self.value_bytes.min(PAIR_BYTES_MAX - key.len());
        values.iter().any(|value| value.len() > value_bytes).then_some(value_bytes)
    }
}

/// Deserializes an integer from `MIN` to `MAX`.
pub(super) fn integer<'de, const MIN: u64, const MAX: u64, D, T>(from: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: TryFrom<u64>,
{
    struct Within<const MIN: u64, const MAX: u64, T>(PhantomData<T>);

    impl<const MIN: u64, const MAX: u64, T: TryFrom<u64>> Visitor<'_> for Within<MIN, MAX, T> {
        type Value = T;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "an integer from {MIN} to {MAX}")
        }

        fn visit_u64<E: de::Error>(self, number: u64) -> Result<T, E> {
            let within = Some(number).filter(|number| (MIN..=MAX).contains(number));
            let read = within.and_then(|number| T::try_from(number).ok());
            read.ok_or_else(|| E::invalid_value(Unexpected::Unsigned(number), &self))
        }
    }
    from.deserialize_u64(Within::<MIN, MAX, T>(PhantomData))
}
