//! Rosters: the numbered lists of members, and their encoding in entries and snapshots.

use alloc::vec::Vec;
use core::fmt;
use core::net::{IpAddr, SocketAddr};

use super::ballot::{DiskId, Member, Members, NodeId};
use super::entries::Malformed;
use crate::bytes::Reader;

/// A numbered list of the members of a group. Each change of members defines the next one in a
/// *stop-sign*: the last log entry under the old roster.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Roster {
    /// Zero for the founders, and one more for each change.
    pub number: u32,
    /// The members of the group.
    pub members: Members,
}

/// Why a replica refuses to change the members of its group. Nothing has changed.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Refusal {
    /// This replica does not lead, or does not lead yet.
    NotLeading,
    /// Another change is not finished.
    Changing,
    /// The requested roster does not follow the one in force, which has this number.
    Number(u32),
    /// This node would become a voter, but it is not a learner that has almost all entries.
    Lags(NodeId),
    /// Too few of the requested voters reply and have almost all entries. The group could not
    /// continue.
    NoQuorum,
}

impl Roster {
    /// Stop-signs start with these bytes, and so do images of a state after a change. No command and
    /// no image of a state machine does.
    const TAG: &[u8] = b"\0members";

    /// Whether an entry is a stop-sign.
    pub(crate) fn is_stop_sign(entry: &[u8]) -> bool {
        entry.starts_with(Roster::TAG)
    }

    /// The roster that a stop-sign defines; none for all other entries.
    pub fn of_entry(entry: &[u8]) -> Option<Roster> {
        let mut from = Reader(entry);
        let roster = Roster::decode(&mut from).ok()??;
        from.end().ok().map(|()| roster)
    }

    /// The roster that `entry` defines if `roster` is in force: none unless `entry` is a stop-sign
    /// with the next number.
    pub(crate) fn of_next(roster: &Option<Roster>, entry: &[u8]) -> Option<Roster> {
        Roster::of_entry(entry).filter(|next| next.number == Roster::number(roster) + 1)
    }

    /// The roster in force after the decided `entries`. `roster`: the one in force before them.
    pub fn after<'a>(
        roster: Option<Roster>,
        entries: impl Iterator<Item = &'a [u8]>,
    ) -> Option<Roster> {
        entries.fold(roster, |roster, entry| Roster::of_next(&roster, entry).or(roster))
    }

    /// The number of a roster; zero if there is none, because the founders are the members.
    pub fn number(roster: &Option<Roster>) -> u32 {
        roster.as_ref().map_or(0, |roster| roster.number)
    }

    /// Encodes the roster as a stop-sign: the tag, the number and the count of members, and for
    /// each its node, its disk, whether it votes, and its address: 0, or 4 or 6 for the kind, the
    /// IP address and the port.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Roster::TAG.to_vec();
        bytes.extend_from_slice(&self.number.to_le_bytes());
        bytes.push(self.members.count() as u8);
        for Member { node, disk, votes, address } in self.members.list() {
            bytes.extend_from_slice(&node.0.to_le_bytes());
            bytes.extend_from_slice(&disk.0.to_le_bytes());
            bytes.push(u8::from(*votes));
            match address.map(|address| (address.ip(), address.port().to_le_bytes())) {
                None => bytes.push(0),
                Some((IpAddr::V4(ip), port)) => {
                    bytes.extend_from_slice(&[&[4], &ip.octets()[..], &port].concat());
                }
                Some((IpAddr::V6(ip), port)) => {
                    bytes.extend_from_slice(&[&[6], &ip.octets()[..], &port].concat());
                }
            }
        }
        bytes
    }

    /// Reads what `encode` writes; none if something else follows.
    pub(super) fn decode(from: &mut Reader<'_>) -> Result<Option<Roster>, Malformed> {
        if !Roster::is_stop_sign(from.0) {
            return Ok(None);
        }
        from.take(Roster::TAG.len())?;
        let (number, count) = (from.u32()?, from.u8()?);
        let member = |_| {
            let (node, disk, votes) = (from.node()?, DiskId(from.u32()?), from.u8()?);
            let votes = [false, true].into_iter().nth(votes.into()).ok_or(Malformed)?;
            let ip: Option<IpAddr> = match from.u8()? {
                0 => None,
                4 => Some(from.array::<4>()?.into()),
                6 => Some(from.array::<16>()?.into()),
                _ => return Err(Malformed),
            };
            let address = ip.map(|ip| Ok(SocketAddr::new(ip, from.u16()?))).transpose()?;
            Ok(Member { node, disk, votes, address })
        };
        let members: Vec<Member> = (0..count).map(member).collect::<Result<_, Malformed>>()?;
        let members = Members::of(members).ok_or(Malformed)?;
        Ok(Some(Roster { number, members }))
    }
}

impl fmt::Display for Roster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "roster {}:", self.number)?;
        for Member { node, disk, votes, .. } in self.members.list() {
            write!(f, " {node}")?;
            if *disk != DiskId::FOUNDER {
                write!(f, "/{disk}")?;
            }
            if !votes {
                write!(f, " (learner)")?;
            }
        }
        Ok(())
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refusal::NotLeading => write!(f, "this node does not lead"),
            Refusal::Changing => write!(f, "another change is not finished"),
            Refusal::Number(number) => write!(f, "roster {number} is in force"),
            Refusal::Lags(node) => {
                write!(f, "{node} must first be a learner that has almost all entries")
            }
            Refusal::NoQuorum => {
                write!(f, "too few of the voters reply and have almost all entries")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::ballot::{GroupId, Index};
    use super::super::interface::{
        Body, Config, Input, Outcome, Output, Request, State, StateMachine, Timer,
    };
    use super::*;
    use crate::kv::{Reply, Store};
    use crate::memory::Node;
    use crate::random::Random;
    use alloc::vec;

    fn roster() -> Roster {
        let member = |(node, disk, votes, address): (u16, u32, bool, &str)| Member {
            node: NodeId(node),
            disk: DiskId(disk),
            votes,
            address: address.parse().ok(),
        };
        let members = [
            (1, 0, true, ""),
            (4, 0x7f3a_91c2, true, "10.0.0.4:7001"),
            (5, 9, false, "[fd00::5]:7001"),
        ]
        .map(member);
        Roster { number: 3, members: Members::of(members.to_vec()).expect("sorted") }
    }

    #[test]
    fn stop_sign_is_decoded_to_its_roster() {
        assert_eq!(Roster::of_entry(&roster().encode()), Some(roster()));
        assert_eq!(Roster::of_entry(b""), None);
        assert_eq!(roster().to_string(), "roster 3: n1 n4/7f3a91c2 n5/00000009 (learner)");
    }

    #[test]
    fn stop_sign_of_a_client_is_a_malformed_command() {
        let config = Config::new(GroupId(0), NodeId(1), Members::new([NodeId(1)]));
        let mut out = Output::default();
        let mut node = Node::create(config, Store::default(), &mut out);
        let stop_sign = Roster { number: 1, ..roster() }.encode();
        let write = Request { client: 1, number: 1, body: Body::Write(&stop_sign), more: false };
        for tick in 0..10 {
            node.step(Input::Timeout(Timer::Heartbeat), &mut out).expect("legal");
            if tick == 8 {
                node.step(Input::Request(write.clone()), &mut out).expect("legal");
            }
            while let Some(write) = out.take_write() {
                node.disk.unsynced.push_back(write);
                let synced = node.disk.sync().expect("legal").expect("just written").unsynced;
                node.step(Input::Synced(synced.synced()), &mut out).expect("legal");
            }
        }
        assert_eq!(out.answers[0].outcome, Outcome::Reply(Reply::Malformed));
        assert_eq!(node.replica.expect("it is up").roster().number, 0);
    }

    #[test]
    fn damaged_stop_sign_is_malformed_or_encoded_the_same() {
        let mut random = Random::seeded();
        for _ in 0..20_000 {
            let bytes = random.damaged(&roster().encode());
            if let Some(decoded) = Roster::of_entry(&bytes) {
                assert_eq!(decoded.encode(), bytes);
            }
        }
    }

    #[test]
    fn image_of_the_founders_is_that_of_the_state_machine() {
        let image = |state: &State<Store>| {
            let mut image = vec![];
            state.encode(&mut |bytes| image.extend_from_slice(bytes));
            assert_eq!(State::decode(&image, Index(0)).as_ref(), Ok(state));
            image
        };
        let founders = State { roster: None, machine: Store::default() };
        let mut bare = vec![];
        founders.machine.encode(&mut |bytes| bare.extend_from_slice(bytes));
        assert_eq!(image(&founders), bare);
        let later = State { roster: Some(roster()), ..founders };
        assert_eq!(image(&later), [roster().encode(), bare].concat());
    }
}
