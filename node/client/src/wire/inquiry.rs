//! How a client learns what has become of a write, without sending it again.
//!
//! An inquiry and a state have no kinds of frames of their own. They borrow those of other requests and responses,
//! and differ from them by the highest bit of their number. The other bits are the number of the write.

use super::frame::kind;

/// The bit in the number of an inquiry or a state.
pub(super) const MARK: u64 = 1 << 63;

/// The content of an inquiry, in a frame of the kind *write*.
pub(super) const INQUIRY: &[u8] = b"\0inquiry";

/// Each state with the kind and the content of its frame.
const FRAMES: [(WriteState, u8, &[u8]); 5] = [
    (WriteState::Pending, kind::BUSY, &[]),
    (WriteState::Refused, kind::TOO_LARGE, &[0, 0, 0, 0]),
    (WriteState::Late, kind::TOO_LARGE, &[1, 0, 0, 0]),
    (WriteState::Delivered, kind::TOO_LARGE, &[2, 0, 0, 0]),
    (WriteState::Unknown, kind::REPLY, &[11]),
];

/// The state of a write at one node.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum WriteState {
    /// The node holds the write, and will respond to it.
    Pending,
    /// The node has refused one copy before it reached the log. *Busy* alone does not promise that.
    Refused,
    /// The node has never got the write, or has responded to it.
    Unknown,
    /// As [`WriteState::Refused`], because too little of the time in the request is left. A retry is futile.
    Late,
    /// The write has reached a quorum, and waits only for their disks. Only a request with a time gets this.
    Delivered,
}

impl WriteState {
    /// Returns the kind and the content of the frame for this state.
    pub(super) fn encode(self) -> (u8, &'static [u8]) {
        let (_, kind, content) =
            FRAMES.iter().find(|(state, ..)| *state == self).expect("each state has a frame");
        (*kind, content)
    }

    /// Returns the state in a frame whose number has the [`MARK`].
    pub(super) fn decode(kind: u8, content: &[u8]) -> Option<WriteState> {
        FRAMES.iter().map(|(state, ..)| *state).find(|state| state.encode() == (kind, content))
    }
}
