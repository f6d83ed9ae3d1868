//! A node in memory, which is checked at each step.

use crate::cluster::{ENTRY_BYTES_MAX, MESSAGE_BYTES, Met, WINDOW_BYTES, meet};
use crate::memory;
use crate::random::Random;
use quorate_core::kv::Store;
use quorate_core::memory::{Disk, Node as Memory};
use quorate_core::protocol::{
    Config, Content, Contradiction, Durable, Envelope, Image, Input, Message, Output, Record,
    Replica, Request, invariants,
};
use std::collections::BTreeSet;

#[derive(Clone)]
pub(crate) struct Node {
    config: Config,
    pub memory: Memory<Store>,
    out: Output<Store>,
    /// All records that were ever synced.
    pub history: Vec<Record>,
    /// Numbers of the requests without a reply.
    waiting: BTreeSet<u64>,
}

impl Node {
    /// Creates a node with an empty disk. Its output must then be passed to `settle`.
    pub(crate) fn create(config: Config) -> Node {
        let mut out = Output::default();
        let memory = Memory::create(config.clone(), Store::default(), &mut out);
        Node { config, memory, out, history: Vec::new(), waiting: BTreeSet::new() }
    }

    pub(crate) fn replica(&self) -> &Replica<Store> {
        self.memory.replica.as_ref().expect("a node starts again at once")
    }

    // --- Inputs --------------------------------------------------------------------------------

    /// Passes an input to the replica. Returns the messages that it sends.
    pub(crate) fn step(&mut self, input: Input<'_>, met: &mut Met) -> Vec<Envelope> {
        if let Input::Request(Request { number, .. }) = input {
            self.waiting.insert(number);
        }
        let (held, allocated) = (memory::held(), memory::allocated());
        let stepped = self.memory.step(input, &mut self.out);
        let allocated = memory::allocated() - allocated;
        stepped.unwrap_or_else(|broken| panic!("{broken}"));
        // Copies and growth are in proportion to what is held or came, never to a number in it.
        let bound = 16 * held + (1 << 16);
        assert!(allocated <= bound, "allocated {allocated} bytes while {held} were held");
        self.settle(met)
    }

    /// Makes the oldest write durable. Returns the input that reports it.
    pub(crate) fn sync(&mut self) -> Option<Input<'static>> {
        let write = self.memory.disk.sync().expect("it was replayed when it was written")?;
        self.history.extend(write.records);
        self.check_restarts();
        Some(Input::Synced(write.unsynced.synced()))
    }

    /// Makes the oldest snapshot durable. Returns the input that reports it.
    pub(crate) fn save(&mut self) -> Option<Input<'static>> {
        let saved = self.memory.disk.save()?;
        self.check_restarts();
        Some(saved)
    }

    /// Makes the oldest write durable, or the oldest snapshot if there is no write. Returns the
    /// input that reports it.
    pub(crate) fn sync_or_save(&mut self) -> Option<Input<'static>> {
        self.sync().or_else(|| self.save())
    }

    /// Number of writes and snapshots that are not durable yet.
    pub(crate) fn unsynced(&self) -> usize {
        self.memory.disk.unsynced.len() + self.memory.disk.saving.len()
    }

    /// The largest number of messages that a transfer of the log and the newest snapshot takes.
    pub(crate) fn pieces(&self) -> u64 {
        let (log, images) = (self.replica().log(), self.memory.disk.images.values());
        let image_bytes = images.map(|image| image.size_bytes()).max().unwrap_or(0);
        log.accepted().since(log.first()) + (image_bytes / MESSAGE_BYTES) as u64
    }

    /// Crashes and restarts the node. A random number of the unsynced records survive.
    pub(crate) fn crash(&mut self, random: &mut Random) {
        let unsynced = self.memory.disk.unsynced_records() as u64;
        let kept = random.below(unsynced + 1) as usize;
        let records = self.memory.disk.unsynced.iter().flat_map(|write| &write.records);
        self.history.extend(records.take(kept).cloned());
        self.waiting.clear();
        (self.memory, self.out) = self.restarted(kept);
    }

    /// Restarts the node with these records, and sometimes with a wrong snapshot or none.
    pub(crate) fn start_from(
        &mut self,
        records: &[Record],
        random: &mut Random,
    ) -> Result<(), Contradiction> {
        let mut durable = Durable::default();
        for record in records {
            let before = durable.clone();
            let replayed = durable.replay(record);
            assert!(replayed.is_ok() || durable == before, "a refused {record} left a trace");
            replayed?;
        }
        let needed = durable.snapshot();
        let mut images = self.memory.disk.images.clone();
        let image = match random.below(8) {
            0 => Some(Image::new(random.bytes(40))),
            1 => images.values().next().cloned(),
            2 => None,
            _ => images.get(&needed).cloned(),
        };
        images.remove(&needed);
        images.extend(image.map(|image| (needed, image)));
        let mut memory =
            Memory { replica: None, disk: Disk { durable, images, ..Disk::default() } };
        let (config, mut out) = (self.config.clone(), Output::default());
        memory.restart(config.clone(), Store::default(), &mut out)?;
        let (history, waiting) = (records.to_vec(), BTreeSet::new());
        *self = Node { config, memory, out, history, waiting };
        Ok(())
    }

    // --- Outputs -------------------------------------------------------------------------------

    /// Handles the output of a step as a driver does, and checks it. Returns the messages to send.
    pub(crate) fn settle(&mut self, met: &mut Met) -> Vec<Envelope> {
        assert_eq!(invariants::broken(&invariants::of_a_replica(), self.replica()), None);
        self.check_output();
        if let Some(write) = self.out.take_write() {
            meet_records(&write.records, met);
            self.memory.disk.unsynced.push_back(write);
            self.check_restarts();
        }
        for save in self.out.saves.drain(..) {
            meet(
                met,
                match save.content {
                    Content::State(_) => "a snapshot was taken",
                    Content::Image(_) => "a snapshot came from a peer",
                },
            );
            self.memory.disk.saving.push_back((save.index, save.image()));
        }
        self.out.timers.clear();
        self.out.suspicions.clear();
        self.out.elected = None;
        std::mem::take(&mut self.out.messages)
    }

    /// Checks that the amount of output is bounded by the configuration, and that each request gets
    /// at most one reply.
    fn check_output(&mut self) {
        for answer in self.out.answers.drain(..) {
            assert!(self.waiting.remove(&answer.number), "answered twice, or unasked");
        }
        let Output { messages, saves, timers, suspicions, .. } = &self.out;
        let messages_max = 4 * WINDOW_BYTES as usize / MESSAGE_BYTES + 16;
        let bytes_max = 2 * WINDOW_BYTES as usize + 16 * MESSAGE_BYTES.max(ENTRY_BYTES_MAX);
        assert!(messages.len() <= messages_max, "{} messages", messages.len());
        let size_bytes: usize = messages.iter().map(|envelope| size_bytes(&envelope.message)).sum();
        assert!(size_bytes <= bytes_max, "{size_bytes} bytes in messages");
        assert!(saves.len() <= 2 && timers.len() <= 4 && suspicions.len() <= 2);
    }

    /// Checks that the node could restart after a crash at this moment, with and without the
    /// unsynced records.
    fn check_restarts(&self) {
        self.restarted(0);
        self.restarted(usize::MAX);
    }

    /// Returns the node after a crash that keeps the first `kept` unsynced records, and after a
    /// checked restart.
    fn restarted(&self, kept: usize) -> (Memory<Store>, Output<Store>) {
        let (config, start, mut out) = (self.config.clone(), Store::default(), Output::default());
        let mut memory = Memory { replica: None, disk: self.memory.disk.clone() };
        memory.crash(kept).unwrap_or_else(|broken| panic!("{broken}"));
        if memory.disk.durable.summary().is_none() {
            // Nothing was synced yet, so the node was never heard of: it is created again.
            return (Memory::create(config, start, &mut out), out);
        }
        let restarted = memory.restart(config, start, &mut out);
        restarted.unwrap_or_else(|contradiction| panic!("no restart: {contradiction}"));
        let replica = memory.replica.as_ref().expect("it has just started");
        let (status, disk) = (replica.status(), &memory.disk.durable);
        assert_eq!((status.accepted_ballot, status.accepted), disk.accepted());
        assert_eq!((status.promised, status.snapshot), (disk.promise(), disk.snapshot()));
        assert_eq!(invariants::broken(&invariants::of_a_replica(), replica), None);
        (memory, out)
    }
}

fn meet_records(records: &[Record], met: &mut Met) {
    for record in records {
        match record {
            Record::Sync { snapshot: true, .. } => meet(met, "a snapshot was installed"),
            Record::Sync { .. } => meet(met, "a log was replaced"),
            Record::Trim { .. } => meet(met, "the log was trimmed"),
            _ => {}
        }
    }
}

/// The size of the entries or of the piece in a message.
fn size_bytes(message: &Message) -> usize {
    match message {
        Message::Accept { entries, .. } | Message::Pulled { entries, .. } => entries.size_bytes(),
        Message::SnapshotPiece { bytes, .. } => bytes.len(),
        _ => 0,
    }
}
