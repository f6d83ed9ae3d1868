//! Passes packets and writes to the [`Capture`](crate::capture::Capture) of a run.

use rustix::fs::{OFlags, fcntl_getfl};

use super::{Address, Call, Descriptor, World};
use crate::capture::{Event, FileId};
use crate::clock::SECOND;

impl World {
    pub(crate) fn capture(&mut self, event: Event, bytes: Vec<u8>) {
        if let Some(capture) = &mut self.capture {
            (capture.sink)(self.date_s * SECOND + self.now, event, bytes);
        }
    }

    /// See [`Network::forward`](crate::network::Network::forward).
    pub(crate) fn forward_packets(&mut self, ready: Vec<bool>) {
        let time_ns = self.date_s * SECOND + self.now;
        self.network.forward(ready, self.now, &mut |event, packet| {
            if let Some(capture) = &mut self.capture {
                (capture.sink)(time_ns, event, packet.to_vec());
            }
        });
    }

    /// Serves the call of [`guest::capture`](crate::guest::capture).
    pub(crate) fn capture_from_guest(&mut self, call: &Call) {
        let (_, _, address, event_bytes, size_bytes): (u64, u64, Address, u64, u64) =
            call.arguments();
        let Some(mut message) = call.read_bytes(address, (event_bytes + size_bytes) as usize)
        else {
            return;
        };
        let bytes = message.split_off(event_bytes as usize);
        if let Ok(event) = serde_json::from_slice(&message) {
            self.capture(event, bytes);
        }
    }

    /// Whether the scheduler captures the writes of the calling thread: it is a node's, and copies no log.
    pub(crate) fn captures_writes_of(&self, call: &Call) -> bool {
        let thread = &self.threads[&call.tid];
        let is_wanted = self.capture.as_ref().is_some_and(|capture| !capture.has_own_disks);
        is_wanted && thread.group != 0 && !thread.copies_log
    }

    /// The file of a call, if the scheduler captures its writes.
    pub(crate) fn captured_file(&self, call: &Call) -> Option<FileId> {
        if !self.captures_writes_of(call) {
            return None;
        }
        let Descriptor::Memory(inode) = self.descriptors(call.tid).get(call.fd())? else {
            return None;
        };
        let file = FileId { node: self.threads[&call.tid].group, inode: inode.number };
        (!self.inodes.logs.contains(&inode)).then_some(file)
    }

    /// `file`: the [captured file](World::captured_file) of the call.
    pub(crate) fn capture_write(
        &mut self,
        call: &Call,
        file: FileId,
        offset: Option<u64>,
        bytes: Vec<u8>,
    ) {
        let descriptors = self.descriptors(call.tid);
        let path = descriptors.path(call.fd()).unwrap_or_default().to_string_lossy().into_owned();
        let flags = descriptors.copy(call.fd()).and_then(fcntl_getfl);

        self.capture(Event::Written { file, path, offset }, bytes);
        if flags.is_ok_and(|flags| flags.intersects(OFlags::DSYNC)) {
            self.capture(Event::Synced(file), Vec::new());
        }
    }
}
