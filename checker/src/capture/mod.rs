//! `capture.pcapng`: the packets and the writes to disks of a replay, each with its fate as its comment.
//!
//! ```text
//!   interface 0, raw IP    late by 812.000 ms
//!   interface 1, private   write of n3 at 4096, synced after 1.200 ms: wal/7.log
//! ```
//! If the system has words for a packet, these are its second comment, and their importance is the third.
//! The time of a frame is that at which it was sent or written. Only a copy has the time of its arrival.
//!
//! - The importance of a datagram of Quorate is `background`, `usual` or `notable`.
//! - A packet is delivered when it reaches the node's host, even if the node is down. TCP repeats a
//!   lost packet, which then shows as late.
//! - A capture has no truncations, renames or removals. Without simulated disks, it also lacks
//!   writes through `mmap`.
//! - Beyond its limit, a capture keeps the part just before the violation.
//! - A capture that release 0.5 wrote may call an overwritten or deleted write kept. A replay
//!   corrects that.

use std::fmt::{self, Display};

mod file;
mod recorder;

pub(crate) use file::{FILE, read};
use quorate_client::wire::{Dissection, Importance};
use quorate_harness::nodes::subject::PacketReader;
use quorate_lab::proxy::Packet;
pub(crate) use recorder::Recorder;

/// The frames of a run, ascending by time.
#[derive(Default, PartialEq, Debug)]
pub(crate) struct Capture {
    pub frames: Vec<Frame>,
    /// Sentences about the frames that are missing, and about the words of packets.
    pub notes: Vec<String>,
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
    /// The contents of a packet, if its system has words for them.
    pub dissection: Option<Dissection>,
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
    /// The program has overwritten, truncated or deleted all its bytes before they were durable.
    Replaced,
    /// Its bytes have outlasted a power loss, but under an earlier name of their file.
    RenameUndone,
}

/// Each fate with its words. If they end in a space, the delay follows.
const FATES: [(Fate, &str); 14] = [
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
    (Fate::Replaced, "overwritten or deleted before a sync"),
    (Fate::RenameUndone, "rename of its file undone by a power loss after "),
];

const IMPORTANCES: [(Importance, &str); 3] = [
    (Importance::Background, "background"),
    (Importance::Usual, "usual"),
    (Importance::Notable, "notable"),
];

/// The words of a packet are cut to this size. A comment of pcapng has less than 64 KiB.
const WORDS_BYTES_MAX: usize = 32 << 10;

impl Capture {
    fn dissect(&mut self, reader: &mut dyn PacketReader) {
        for frame in self.frames.iter_mut().filter(|frame| frame.write.is_none()) {
            frame.dissection = Packet::parse(&frame.bytes).and_then(|packet| reader.read(&packet));
            if let Some(Dissection { text, .. }) = &mut frame.dissection {
                text.truncate(text.floor_char_boundary(WORDS_BYTES_MAX));
            }
        }
        self.notes.push(reader.legend());
    }
}

impl Fate {
    /// Whether a fault has taken bytes of a write from the place where the program expects them.
    pub(crate) fn is_loss(self) -> bool {
        matches!(self, Fate::Lost | Fate::PartlyLost | Fate::SyncFailed | Fate::RenameUndone)
    }

    /// The fate in words, as in `late by 812.000 ms`.
    pub(crate) fn with_delay(self, delay_us: u64) -> impl Display {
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
    fn comments(&self) -> Vec<String> {
        let mut comments = vec![self.comment()];
        if let Some(Dissection { text, importance }) = &self.dissection {
            let (_, word) =
                IMPORTANCES.iter().find(|(other, _)| other == importance).expect("all have a word");
            comments.extend([text.clone(), word.to_string()]);
        }
        comments
    }

    /// The inverse of [`Frame::comments`]. It ignores further comments, such as a user adds in Wireshark.
    fn with_comments(time_ns: u64, bytes: Vec<u8>, comments: &[&str]) -> Option<Frame> {
        let mut frame = Frame::with_comment(time_ns, bytes, comments.first()?)?;
        if let [_, text, word, ..] = comments
            && let Some((importance, _)) = IMPORTANCES.iter().find(|(_, other)| other == word)
        {
            frame.dissection = Some(Dissection { text: text.to_string(), importance: *importance });
        }
        Some(frame)
    }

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
            return Some(Frame { time_ns, bytes, write: None, fate, delay_us, dissection: None });
        };
        let (place, rest) = rest.split_once(", ")?;
        let (fate, path) = rest.split_once(": ")?;
        let (node, offset) = match place.split_once(" at ") {
            Some((node, offset)) => (node, Some(offset.parse().ok()?)),
            None => (place, None),
        };
        let write = WriteTarget { node: node.parse().ok()?, path: path.to_string(), offset };
        let (fate, delay_us) = Fate::parse(fate)?;
        Some(Frame {
            time_ns,
            bytes,
            write: Some(Box::new(write)),
            fate,
            delay_us,
            dissection: None,
        })
    }
}
