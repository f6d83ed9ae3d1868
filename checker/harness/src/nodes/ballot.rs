//! The ballot in the status of a node, which has it as text.

/// Of two nodes that claim to lead, the one with the greater ballot has replaced the other.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[allow(missing_docs, reason = "the fields are those of the protocol")]
pub enum Ballot {
    Unknown,
    Term(u64),
    /// In the order of the core, although `r2b12.1p3` has the node before the priority.
    Paxos {
        roster: u64,
        round: u64,
        priority: u64,
        node: u64,
    },
}

impl Ballot {
    /// Reads [`Replica::ballot`](super::Replica::ballot).
    pub fn parse(text: &str) -> Ballot {
        let numbers = text.split(|letter: char| !letter.is_ascii_digit());
        let mut numbers = numbers.filter_map(|number| number.parse().ok());
        let mut next = || numbers.next().unwrap_or(0);
        match text.parse() {
            Ok(term @ 1..) => Ballot::Term(term),
            Err(_) if !text.is_empty() => {
                let roster = if text.starts_with('r') { next() } else { 0 };
                Ballot::Paxos { roster, round: next(), node: next(), priority: next() }
            }
            _ => Ballot::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn ballots_are_ordered_by_roster_round_priority_and_node() {
        let texts = ["", "9", "10", "b3.2p3", "b3.1p4", "b3.2p4", "b12.1", "r2b1.2p3", "r10b1.1"];
        assert!(texts.map(super::Ballot::parse).is_sorted_by(|one, next| one < next));
    }
}
