//! `capture.pcapng`: the packets and the writes to disks of a replay, each with its fate as its comment.
//!
//! ```text
//!   interface 0, raw IP    late by 812.000 ms
//!   interface 1, private   write of n3 at 4096, synced after 1.200 ms: wal/7.log
//! ```
//! The time of a frame is that at which it was sent or written. Only a copy has the time of its arrival.

use std::fmt::{self, Display};

mod file;
mod recorder;

pub(crate) use file::{FILE, read};
pub(crate) use recorder::Recorder;

/// The frames of a run, ascending by time.
#[derive(Default, PartialEq, Debug)]
pub(crate) struct Capture {
    pub frames: Vec<Frame>,
    /// Sentences about the frames that are missing.
    pub gaps: Vec<String>,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Frame {
    /// Nanoseconds since 1970.
    pub time_ns: u64,
    /// An IP packet, or the bytes of a write.
    pub bytes: Vec<u8>,
    /// `None` for a packet.
    pub write: Option<Box<WriteTarget>>,
    pub fate: Fate,
    /// Microseconds from the sending or the write to its fate; 0 if that has no time.
    pub delay_us: u64,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct WriteTarget {
    pub node: u16,
    pub path: String,
    pub offset: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Fate {
    // Of packets.
    Delivered,
    /// It has arrived after more than the usual latency.
    Late,
    /// It has arrived with other bytes.
    Damaged,
    /// A further arrival of a packet.
    Copied,
    Dropped,
    /// It was sent so shortly before the end of the record that it may still have arrived.
    Pending,

    // Of writes.
    Unsynced,
    Synced,
    SyncFailed,
    /// It was not synced, but has outlasted a power loss.
    Survived,
    PartlyLost,
    Lost,
}

/// Each fate with its words. If they end in a space, the delay follows.
const FATES: [(Fate, &str); 12] = [
    (Fate::Delivered, "delivered after "),
    (Fate::Late, "late by "),
    (Fate::Damaged, "damaged, and delivered after "),
    (Fate::Copied, "copied, and delivered again after "),
    (Fate::Dropped, "dropped"),
    (Fate::Pending, "not delivered by the end"),
    (Fate::Unsynced, "not synced"),
    (Fate::Synced, "synced after "),
    (Fate::SyncFailed, "sync failed after "),
    (Fate::Survived, "not synced, but kept by a power loss after "),
    (Fate::PartlyLost, "partly lost by a power loss after "),
    (Fate::Lost, "lost by a power loss after "),
];

impl Fate {
    /// The fate in words, as in `late by 812.000 ms`.
    pub fn with_delay(self, delay_us: u64) -> impl Display {
        let (_, words) = FATES.iter().find(|(fate, _)| *fate == self).expect("all have words");
        fmt::from_fn(move |f| {
            f.write_str(words)?;
            if words.ends_with(' ') {
                write!(f, "{}.{:03} ms", delay_us / 1_000, delay_us % 1_000)?;
            }
            Ok(())
        })
    }

    /// The inverse of [`Fate::with_delay`].
    fn parse(text: &str) -> Option<(Fate, u64)> {
        FATES.iter().find_map(|(fate, words)| {
            let delay = text.strip_prefix(words)?;
            if !words.ends_with(' ') {
                return delay.is_empty().then_some((*fate, 0));
            }
            let (ms, us) = delay.strip_suffix(" ms")?.split_once('.')?;
            let delay_us =
                ms.parse::<u64>().ok()?.checked_mul(1_000)?.checked_add(us.parse().ok()?)?;
            Some((*fate, delay_us))
        })
    }
}

impl Frame {
    fn comment(&self) -> String {
        let fate = self.fate.with_delay(self.delay_us);
        let Some(WriteTarget { node, path, offset }) = self.write.as_deref() else {
            return fate.to_string();
        };
        let offset = offset.map(|offset| format!(" at {offset}")).unwrap_or_default();
        format!("write of n{node}{offset}, {fate}: {path}")
    }

    /// The inverse of [`Frame::comment`].
    fn with_comment(time_ns: u64, bytes: Vec<u8>, comment: &str) -> Option<Frame> {
        let Some(rest) = comment.strip_prefix("write of n") else {
            let (fate, delay_us) = Fate::parse(comment)?;
            return Some(Frame { time_ns, bytes, write: None, fate, delay_us });
        };
        let (place, rest) = rest.split_once(", ")?;
        let (fate, path) = rest.split_once(": ")?;
        let (node, offset) = match place.split_once(" at ") {
            Some((node, offset)) => (node, Some(offset.parse().ok()?)),
            None => (place, None),
        };
        let write = WriteTarget { node: node.parse().ok()?, path: path.to_string(), offset };
        let (fate, delay_us) = Fate::parse(fate)?;
        Some(Frame { time_ns, bytes, write: Some(Box::new(write)), fate, delay_us })
    }
}
