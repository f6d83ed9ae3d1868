//! Reasons for dropping datagrams and frames, and their counts.

use crate::protocol::Malformed;

/// The reasons for dropping a datagram or frame, in the order of checking.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Dropped {
    /// The magic number or the format is wrong, or the sender is of a release that is too old.
    Version,
    /// The packet is for another cluster.
    Cluster,
    /// The packet is for another node.
    Destination,
    /// The sender is neither a client nor a known node.
    Source,
    /// The tag is wrong: the packet is damaged, forged, or was made with another secret.
    Tag,
    /// The packet is authentic but malformed, or too short to be a packet.
    Malformed,
    /// The packet was seen before, was sent before the peer's latest restart, or is older than the
    /// replay window.
    Replayed,
    /// The datagram or message exceeds its size limit.
    TooLarge,
    /// The client's address is not verified yet. That is normal for its first packet.
    Unverified,
}

impl Dropped {
    /// All reasons, in the order of checking.
    pub const ALL: [Dropped; 9] = [
        Dropped::Version,
        Dropped::Cluster,
        Dropped::Destination,
        Dropped::Source,
        Dropped::Tag,
        Dropped::Malformed,
        Dropped::Replayed,
        Dropped::TooLarge,
        Dropped::Unverified,
    ];

    /// Returns the name of the reason in status reports.
    pub fn name(self) -> &'static str {
        match self {
            Dropped::Version => "version",
            Dropped::Cluster => "cluster",
            Dropped::Destination => "destination",
            Dropped::Source => "source",
            Dropped::Tag => "tag",
            Dropped::Malformed => "malformed",
            Dropped::Replayed => "replayed",
            Dropped::TooLarge => "too-large",
            Dropped::Unverified => "unverified",
        }
    }
}

impl From<Malformed> for Dropped {
    fn from(_: Malformed) -> Dropped {
        Dropped::Malformed
    }
}

/// The number of drops for each reason.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Drops([u64; Dropped::ALL.len()]);

impl Drops {
    /// Adds one to the count of `reason`.
    pub fn count(&mut self, reason: Dropped) {
        self.0[reason as usize] += 1;
    }

    /// Returns the number of drops for this reason.
    pub fn of(&self, reason: Dropped) -> u64 {
        self.0[reason as usize]
    }

    /// Returns all reasons with their counts.
    pub fn iter(&self) -> impl Iterator<Item = (Dropped, u64)> + '_ {
        Dropped::ALL.into_iter().map(|reason| (reason, self.of(reason)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_reason_has_its_own_counter() {
        let mut drops = Drops::default();
        for (number, reason) in Dropped::ALL.into_iter().enumerate() {
            (0..number).for_each(|_| drops.count(reason));
        }
        assert!(drops.iter().map(|(_, count)| count).eq(0..Dropped::ALL.len() as u64));
    }
}
