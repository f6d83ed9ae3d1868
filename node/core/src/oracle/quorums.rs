//! The sizes of the quorums that the proof assumes. They do not use the code under test.
//!
//! Any two sizes whose sum exceeds the number of voters are safe (Howard, Malkhi and Spiegelman, Flexible Paxos,
//! 2016). If you change them in the protocol, change them here.

/// The number of voters that must promise before a leader accepts.
fn promise_size(voters: usize) -> usize {
    voters / 2 + 1
}

/// The number of voters that must accept an entry before it is decided, or confirm a read.
fn accept_size(voters: usize) -> usize {
    voters / 2 + 1
}

#[derive(Clone, Copy)]
pub(super) enum Quorum {
    Promise,
    Accept,
}

impl Quorum {
    pub(super) fn size(self, voters: usize) -> usize {
        assert!(
            promise_size(voters) + accept_size(voters) > voters,
            "the two quorums of the oracle must intersect"
        );
        match self {
            Quorum::Promise => promise_size(voters),
            Quorum::Accept => accept_size(voters),
        }
    }
}
