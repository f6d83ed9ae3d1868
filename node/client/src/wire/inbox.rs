//! The receiving end of the link from one node: accepts each packet once and reassembles messages.

use super::reassembly::Received;
use super::repair::Missing;
use crate::protocol::DiskId;

use super::{Dropped, Drops, Frame, Packer, Packet, Reassembly, Window};

/// The receiving end of the link from one node. Packets of clients are handled differently: see
/// [`Tokens::verify`](super::Tokens::verify), and a [`Reassembly`] for each address.
#[derive(Clone, Default)]
pub struct Inbox {
    window: Window,
    reassembly: Reassembly,
    /// Parts of the peer's messages that did not arrive here.
    missing: Vec<Missing>,
    /// Parts of our messages that did not arrive at the peer.
    reported: Vec<Missing>,
}

impl Inbox {
    /// Passes each message of an authentic packet of this peer to `take`, in order. Counts what it
    /// drops: a packet that was seen before, and fragments that do not fit their message.
    pub fn receive(&mut self, packet: &Packet<'_>, drops: &mut Drops, take: impl FnMut(Frame<'_>)) {
        if self.admit(packet) {
            self.reassemble(packet, drops, take);
        } else {
            drops.count(Dropped::Replayed);
        }
    }

    /// Records a packet. Returns whether it is new.
    pub(super) fn admit(&mut self, packet: &Packet<'_>) -> bool {
        if DiskId::of_boot(packet.boot) != DiskId::of_boot(self.window.boot()) {
            // Boots of different disks have no order. The peer may have been replaced.
            self.window = Window::default();
        }
        self.window.admit(packet.boot, packet.number)
    }

    /// Passes each message that a new packet completes to `take`, except those of a stream.
    pub(super) fn reassemble(
        &mut self,
        packet: &Packet<'_>,
        drops: &mut Drops,
        mut take: impl FnMut(Frame<'_>),
    ) {
        for frame in packet.frames() {
            match self.reassembly.receive(packet.boot, frame) {
                Ok(Received::Whole(whole)) => take(whole),
                Ok(Received::Fragment) => {}
                Ok(Received::Gaps(missing)) => self.missing.push(missing),
                Ok(Received::Report(missing)) => self.reported.push(missing),
                Err(reason) => drops.count(reason),
            }
        }
    }

    /// Sends again what the peer reported missing, and reports what is missing here. To be called
    /// after packets were received.
    /// `packer`: the packer for the same peer.
    pub fn repair(&mut self, packer: &mut Packer) {
        self.reported.drain(..).for_each(|missing| packer.repair(&missing));
        self.missing.drain(..).for_each(|missing| packer.report(&missing));
    }
}
