//! Turns the events of a run into frames with their fates, within a limit of memory.

use std::collections::{HashMap, VecDeque};
use std::io;
use std::ops::Range;
use std::path::Path;

use quorate_harness::nodes::subject::PacketReader;
use quorate_lab::budget::Size;
use quorate_lab::disk::Ranges;
use quorate_scheduler::capture::{Event, FileId, Remains};
use quorate_terminal::counted;

use super::{Capture, Fate, Frame, WriteTarget, file};
use crate::plan::Plan;

/// The limit of a capture, and what each frame counts beside its bytes.
const SIZE_BYTES_MAX: u64 = 256 << 20;
const FRAME_BYTES: u64 = 100;

/// A larger write becomes several frames, because Wireshark refuses a file with a larger one.
const WRITE_BYTES_MAX: usize = 128 << 10;

/// The timers of a deterministic run may add this much to the latency of a packet.
const TIMER_SLACK_US: u64 = 2_000;

/// The start of a packet, which identifies it: the IP header with its id, and the ports. No fault changes it.
type PacketKey = [u8; 28];

pub(crate) struct Recorder {
    frames: VecDeque<Frame>,
    size_bytes: u64,
    size_bytes_max: u64,
    /// Numbers of the frames that the limit has removed from the start, and kept from the end.
    removed: u64,
    refused: u64,
    /// The time of the violation after the origin of the history, if it is known, and that origin.
    violation_ns: Option<u64>,
    origin_ns: Option<u64>,
    /// The time of the latest event.
    end_ns: u64,
    latency_us: u64,
    /// The numbers of frames, counted from the first one of the run: of each packet, and of the writes to
    /// each file.
    packets: HashMap<PacketKey, u64>,
    writes: HashMap<FileId, FileWrites>,
}

#[derive(Default)]
struct FileWrites {
    all: VecDeque<u64>,
    unsynced: VecDeque<u64>,
    /// The bytes that were truncated since the last sync, each with the number of the write before that.
    discarded: VecDeque<(u64, Range<u64>)>,
}

impl Recorder {
    /// `violation_ns`: the time in the history up to which later frames replace the oldest ones.
    pub(crate) fn new(plan: &Plan, violation_ns: Option<u64>) -> Recorder {
        let latencies = plan.faults.schedule.faults().filter_map(|step| step.fault.lateness());
        let latency_ms = latencies.map(|lateness| lateness.latency_ms).max().unwrap_or(0);
        Recorder {
            frames: VecDeque::new(),
            size_bytes: 0,
            size_bytes_max: SIZE_BYTES_MAX,
            removed: 0,
            refused: 0,
            violation_ns,
            origin_ns: None,
            end_ns: 0,
            latency_us: u64::from(latency_ms) * 1_000 + TIMER_SLACK_US,
            packets: HashMap::new(),
            writes: HashMap::new(),
        }
    }

    pub(crate) fn add(&mut self, time_ns: u64, event: Event, bytes: Vec<u8>) {
        self.end_ns = time_ns;
        match event {
            Event::Origin => self.origin_ns = Some(time_ns),
            Event::Sent => self.send(time_ns, bytes),
            Event::Arrived => self.arrive(time_ns, bytes),
            Event::Written { file, path, offset } => {
                self.write(time_ns, file, &path, offset, &bytes)
            }
            Event::Discarded(file, bytes) => {
                if let Some(writes) = self.writes.get_mut(&file)
                    && let Some(&latest) = writes.unsynced.back()
                {
                    writes.discarded.push_back((latest, bytes));
                }
            }
            Event::Synced(file) => self.settle(file, Fate::Synced),
            Event::SyncFailed(file) => self.settle(file, Fate::SyncFailed),
            Event::SyncedAll(node) => self.settle_all(node, Fate::Synced),
            Event::Outlasted(file, remains) => self.outlast(file, remains),
            Event::Removed(file) => {
                for number in self.writes.remove(&file).unwrap_or_default().all {
                    self.set_fate(number, Fate::Lost);
                }
            }
            Event::PowerLost(node) => self.settle_all(node, Fate::Replaced),
            Event::Erased(node) => self.writes.retain(|file, _| file.node != node),
        }
    }

    /// Writes the capture into the directory of the run.
    pub(crate) fn finish(
        self,
        dir: &Path,
        reader: Option<Box<dyn PacketReader>>,
    ) -> io::Result<()> {
        let mut capture = self.into_capture();
        if let Some(mut reader) = reader {
            capture.dissect(&mut *reader);
        }
        file::write(&dir.join(file::FILE), &capture)
    }

    fn into_capture(mut self) -> Capture {
        let recent_ns = self.end_ns.saturating_sub(self.latency_us * 1_000);
        for frame in self.frames.iter_mut().rev().take_while(|frame| frame.time_ns > recent_ns) {
            if frame.fate == Fate::Dropped {
                frame.fate = Fate::Pending;
            }
        }

        let limit = Size(self.size_bytes_max);
        let mut notes = Vec::new();
        if self.removed > 0 {
            let first_ns = self.frames.front().map_or(0, |frame| frame.time_ns);
            let first_s =
                (first_ns as i64 - self.origin_ns.unwrap_or(first_ns) as i64) as f64 / 1e9;
            let count = counted(self.removed, "frame");
            notes.push(format!(
                "The capture has reached its limit of {limit}, and lacks {count} before {first_s:.3} s."
            ));
        }
        if self.refused > 0 {
            let count = counted(self.refused, "frame");
            notes.push(format!(
                "The capture has reached its limit of {limit}, and lacks {count} after the violation."
            ));
        }
        Capture { frames: self.frames.into(), notes }
    }

    fn send(&mut self, time_ns: u64, bytes: Vec<u8>) {
        let key = bytes.first_chunk().copied();
        let number = self.push(Frame {
            time_ns,
            bytes,
            write: None,
            fate: Fate::Dropped,
            delay_us: 0,
            dissection: None,
        });
        self.packets.extend(key.zip(number));
    }

    fn arrive(&mut self, time_ns: u64, bytes: Vec<u8>) {
        let latency_us = self.latency_us;
        let number = bytes.first_chunk().and_then(|key: &PacketKey| self.packets.get(key).copied());
        let Some(frame) = number.and_then(|number| self.frame(number)) else { return };

        let delay_us = time_ns / 1_000 - frame.time_ns / 1_000;
        if frame.fate != Fate::Dropped {
            self.push(Frame {
                time_ns,
                bytes,
                write: None,
                fate: Fate::Copied,
                delay_us,
                dissection: None,
            });
            return;
        }
        frame.delay_us = delay_us;
        frame.fate = if frame.bytes != bytes {
            Fate::Damaged
        } else if delay_us > latency_us {
            Fate::Late
        } else {
            Fate::Delivered
        };
    }

    fn write(&mut self, time_ns: u64, file: FileId, path: &str, offset: Option<u64>, bytes: &[u8]) {
        let path = path.split_once("/data/").map_or(path, |(_, below_data)| below_data);
        for (start, part) in (0..).step_by(WRITE_BYTES_MAX).zip(bytes.chunks(WRITE_BYTES_MAX)) {
            let offset = offset.map(|offset| offset + start);
            let write =
                Some(Box::new(WriteTarget { node: file.node, path: path.to_string(), offset }));
            let frame = Frame {
                time_ns,
                bytes: part.to_vec(),
                write,
                fate: Fate::Unsynced,
                delay_us: 0,
                dissection: None,
            };
            let Some(number) = self.push(frame) else { continue };

            let writes = self.writes.entry(file).or_default();
            for numbers in [&mut writes.all, &mut writes.unsynced] {
                numbers.drain(..numbers.partition_point(|number| *number < self.removed));
                numbers.push_back(number);
            }
            let outdated = writes.discarded.partition_point(|(number, _)| *number < self.removed);
            writes.discarded.drain(..outdated);
        }
    }

    fn settle_all(&mut self, node: u16, fate: Fate) {
        for file in Vec::from_iter(self.writes.keys().copied().filter(|file| file.node == node)) {
            self.settle(file, fate);
        }
    }

    /// Gives their fate to the unsynced writes of a file.
    fn settle(&mut self, file: FileId, fate: Fate) {
        for (number, present) in self.take_unsynced(file) {
            let is_replaced = present.is_some_and(|present| present.is_empty());
            self.set_fate(number, if is_replaced { Fate::Replaced } else { fate });
        }
    }

    /// Gives each write to a file the fate that a power loss has given to its bytes.
    fn outlast(&mut self, file: FileId, remains: Remains) {
        let lost = Ranges::from_iter(remains.lost);
        let kept = Ranges::from_iter(remains.kept);
        for (number, present) in self.take_unsynced(file) {
            let Some(present) = present else { continue };
            let has = |bytes: &Ranges| present.iter().any(|part| bytes.overlaps(part));
            let fate = match (has(&lost), has(&kept)) {
                _ if present.is_empty() => Fate::Replaced,
                (true, true) => Fate::PartlyLost,
                (true, false) => Fate::Lost,
                (false, _) => Fate::Survived,
            };
            self.set_fate(number, fate);
        }

        if remains.is_rename_undone
            && let Some(writes) = self.writes.get(&file)
        {
            for number in writes.all.clone() {
                if let Some(Frame { fate: Fate::Synced | Fate::Survived, .. }) = self.frame(number)
                {
                    self.set_fate(number, Fate::RenameUndone);
                }
            }
        }
    }

    /// The numbers of the unsynced writes of a file. Each has the positions of those of its bytes that
    /// no later call has replaced, unless its offset is unknown.
    fn take_unsynced(&mut self, file: FileId) -> Vec<(u64, Option<Vec<Range<u64>>>)> {
        let Some(writes) = self.writes.get_mut(&file) else { return Vec::new() };
        let numbers = std::mem::take(&mut writes.unsynced);
        let mut discarded = std::mem::take(&mut writes.discarded).into_iter().rev().peekable();

        let mut replaced = Ranges::default();
        let mut unsynced = Vec::new();
        for number in numbers.into_iter().rev() {
            while let Some((_, bytes)) = discarded.next_if(|(before, _)| *before >= number) {
                replaced.insert(bytes);
            }
            let Some(frame) = self.frame(number) else { continue };
            let offset = frame.write.as_ref().and_then(|write| write.offset);
            let bytes = offset.map(|offset| offset..offset + frame.bytes.len() as u64);
            unsynced.push((number, bytes.as_ref().map(|bytes| replaced.gaps(bytes))));
            replaced.insert(bytes.unwrap_or_default());
        }
        unsynced
    }

    /// Gives a write the fate that the latest event has decided.
    fn set_fate(&mut self, number: u64, fate: Fate) {
        let now_ns = self.end_ns;
        let Some(frame) = self.frame(number) else { return };
        frame.fate = fate;
        frame.delay_us = if fate == Fate::Replaced { 0 } else { (now_ns - frame.time_ns) / 1_000 };
    }

    /// Returns the number of the frame, unless the limit refuses it.
    fn push(&mut self, frame: Frame) -> Option<u64> {
        let size_of = |frame: &Frame| frame.bytes.len() as u64 + FRAME_BYTES;
        let violation_ns =
            self.origin_ns.zip(self.violation_ns).map(|(origin, after)| origin + after);
        let is_full = self.size_bytes + size_of(&frame) > self.size_bytes_max;
        if self.refused > 0
            || (is_full && violation_ns.is_some_and(|time_ns| frame.time_ns > time_ns))
        {
            self.refused += 1;
            return None;
        }

        self.size_bytes += size_of(&frame);
        while self.size_bytes > self.size_bytes_max
            && let Some(oldest) = self.frames.pop_front()
        {
            self.size_bytes -= size_of(&oldest);
            if let Some(key) = oldest.bytes.first_chunk()
                && self.packets.get(key) == Some(&self.removed)
            {
                self.packets.remove(key);
            }
            self.removed += 1;
        }
        self.frames.push_back(frame);
        Some(self.removed + self.frames.len() as u64 - 1)
    }

    fn frame(&mut self, number: u64) -> Option<&mut Frame> {
        self.frames.get_mut(number.checked_sub(self.removed)? as usize)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    fn fates(recorder: Recorder) -> Vec<String> {
        recorder.into_capture().frames.iter().map(Frame::comment).collect()
    }

    fn remains(lost: Range<u64>, kept: Range<u64>) -> Remains {
        Remains { lost: vec![lost], kept: vec![kept], is_rename_undone: false }
    }

    #[test]
    fn write_is_called_kept_or_synced_only_if_the_disk_has_its_bytes() {
        use Fate::*;
        let file = FileId { node: 1, inode: 1 };
        let write = |offset| Event::Written { file, path: "f".into(), offset: Some(offset) };
        let loss = |lost, kept| Event::Outlasted(file, remains(lost, kept));
        let renamed = Remains { is_rename_undone: true, ..remains(10..20, 0..0) };
        let outlasted = Event::Outlasted(file, renamed);
        let discarded = Event::Discarded(file, 0..u64::MAX);
        for (events, expected) in [
            (vec![Event::PowerLost(1)], &[Replaced][..]),
            (vec![Event::PowerLost(2)], &[Unsynced]),
            (vec![write(0), loss(0..0, 0..10)], &[Replaced, Survived]),
            (vec![write(0), Event::Synced(file)], &[Replaced, Synced]),
            (vec![write(5), loss(0..5, 5..15)], &[Lost, Survived]),
            (vec![discarded, write(20), loss(0..0, 0..30)], &[Replaced, Survived]),
            // Its other bytes were on the disk before.
            (vec![loss(0..5, 0..0)], &[Lost]),
            (vec![Event::Synced(file), write(10), outlasted], &[RenameUndone, Lost]),
            (vec![Event::Erased(1), write(10), Event::Synced(file)], &[Unsynced, Synced]),
        ] {
            let mut recorder = Recorder::new(&Plan::default(), None);
            for event in [write(0)].iter().chain(&events) {
                recorder.add(0, event.clone(), vec![0; 10]);
            }
            let found = Vec::from_iter(recorder.frames.iter().map(|frame| frame.fate));
            assert_eq!(found, expected, "{events:?}");
        }
    }

    #[test]
    fn packet_has_the_fate_of_its_arrivals() {
        let mut recorder = Recorder::new(&Plan::default(), None);
        for id in 0..4 {
            recorder.add(0, Event::Sent, vec![id; 40]);
        }
        recorder.add(MS, Event::Arrived, vec![0; 40]);
        recorder.add(2 * MS, Event::Arrived, [[3; 30], [9; 30]].concat());
        recorder.add(70 * MS, Event::Arrived, vec![1; 40]);
        recorder.add(90 * MS, Event::Arrived, vec![0; 40]);
        recorder.add(90 * MS, Event::Sent, vec![5; 40]);
        let expected = [
            "delivered after 1.000 ms",
            "late by 70.000 ms",
            "dropped",
            "damaged, and delivered after 2.000 ms",
            "copied, and delivered again after 90.000 ms",
            "not delivered by the end",
        ];
        assert_eq!(fates(recorder), expected);
    }

    #[test]
    fn write_is_synced_or_lost_with_its_own_bytes() {
        let mut recorder = Recorder::new(&Plan::default(), None);
        let [log, other] = [1, 2].map(|inode| FileId { node: 1, inode });
        let write = |file, offset| Event::Written { file, path: "f".into(), offset: Some(offset) };
        let events = [
            write(log, 0),
            write(other, 0),
            Event::Synced(log),
            write(log, 10),
            write(log, 20),
            write(log, 30),
            Event::Outlasted(other, Remains::default()),
            Event::Outlasted(log, remains(25..40, 10..25)),
            write(log, 25),
            Event::Removed(other),
        ];
        for (time_ms, event) in (0..).zip(events) {
            recorder.add(time_ms * MS, event, vec![0; 10]);
        }
        let expected = [
            "write of n1 at 0, synced after 2.000 ms: f",
            "write of n1 at 0, lost by a power loss after 8.000 ms: f",
            "write of n1 at 10, not synced, but kept by a power loss after 4.000 ms: f",
            "write of n1 at 20, partly lost by a power loss after 3.000 ms: f",
            "write of n1 at 30, lost by a power loss after 2.000 ms: f",
            "write of n1 at 25, not synced: f",
        ];
        assert_eq!(fates(recorder), expected);
    }

    #[test]
    fn flood_keeps_the_part_before_the_violation_and_names_the_rest() {
        let mut recorder = Recorder::new(&Plan::default(), Some(500 * MS));
        recorder.size_bytes_max = 100 * (40 + FRAME_BYTES);
        recorder.add(0, Event::Origin, Vec::new());
        for number in 1..=1_000u64 {
            recorder.add(number * MS, Event::Sent, number.to_le_bytes().repeat(5));
        }
        assert_eq!(recorder.packets.len(), 100);
        let Capture { frames, notes } = recorder.into_capture();
        assert!(frames.iter().map(|frame| frame.time_ns / MS).eq(401..=500));
        assert!(notes[0].ends_with("lacks 400 frames before 0.401 s."), "{notes:?}");
        assert!(notes[1].ends_with("lacks 500 frames after the violation."), "{notes:?}");
    }
}
