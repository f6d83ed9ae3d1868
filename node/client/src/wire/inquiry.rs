//! How a client learns what has become of a write, without sending it again.
//!
//! An inquiry is an ordinary request, and a state is an ordinary response. Both have the number of the write with its
//! highest bit flipped. So a client of release 0.5 ignores a state, and such a node calls every write unknown.

use super::{Reply, ResponseBody};

/// Sent in place of a command, this requests the state of a write.
pub const INQUIRY: &[u8] = b"\0inquiry";

const FLIPPED_BIT: u64 = 1 << 63;

/// The state of a write at one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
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
    /// Returns the response that stands for this state.
    pub fn encode(self) -> ResponseBody {
        match self {
            WriteState::Pending => ResponseBody::Busy,
            WriteState::Refused => ResponseBody::TooLarge { size_bytes_max: 0 },
            WriteState::Late => ResponseBody::TooLarge { size_bytes_max: 1 },
            WriteState::Delivered => ResponseBody::TooLarge { size_bytes_max: 2 },
            WriteState::Unknown => ResponseBody::Reply(Reply::Malformed),
        }
    }

    /// Returns the state in a response to a client of this library, whose own numbers never have the highest bit.
    pub fn decode(number: u64, body: &ResponseBody) -> Option<WriteState> {
        if number & FLIPPED_BIT == 0 {
            return None;
        }
        let states = [
            WriteState::Pending,
            WriteState::Refused,
            WriteState::Unknown,
            WriteState::Late,
            WriteState::Delivered,
        ];
        states.into_iter().find(|state| state.encode() == *body)
    }
}

/// Converts between the number of a write, and that of its inquiries and states.
pub fn flip_number(number: u64) -> u64 {
    number ^ FLIPPED_BIT
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_for_writes_with_a_time_keep_their_encoding() {
        let state = |size_bytes_max| {
            WriteState::decode(flip_number(7), &ResponseBody::TooLarge { size_bytes_max })
        };
        assert_eq!(
            [1, 2, 3].map(state),
            [Some(WriteState::Late), Some(WriteState::Delivered), None]
        );
    }
}
