//! The oracle notices each kind of wrong step. A forged message makes a correct replica take that step.

use super::Move::{Arrive, Elect, Exchange, Propose, Settle};
use super::*;
use quorate_core::protocol::{Ballot, Entries, GroupId, Index, Message, Report, Round};

const FIRST: Ballot = Ballot { round: 1, priority: 0, node: NodeId(1) };
const SECOND: Ballot = Ballot { round: 1, priority: 0, node: NodeId(3) };

fn bounds() -> Bounds {
    Bounds { elections: Elections::Both, ..Bounds::new(Budget::UNLIMITED) }
}

fn forged(from: u16, to: u16, message: Message) -> Action {
    let envelope = Envelope {
        group: GroupId(0),
        from: NodeId(from),
        disk: DiskId::FOUNDER,
        to: NodeId(to),
        message,
    };
    Action::Deliver(Shared::new(envelope))
}

fn empty_promise(promised: Ballot) -> Message {
    let zero = Index::ZERO;
    Message::Promise(Report {
        promised,
        accepted_ballot: Ballot::NONE,
        accepted: zero,
        decided: zero,
        first: zero,
    })
}

fn accept(entry: &str, decided: u64) -> Message {
    Message::Accept {
        ballot: FIRST,
        index: Index::ZERO,
        entries: Entries::of([entry.as_bytes()]),
        decided: Index(decided),
    }
}

/// The violation of the last action. No earlier one may have any.
fn violation(bounds: &Bounds, moves: &'static [Move], actions: &[Action]) -> String {
    let mut world = Setup { summary: "", moves }.after(World::<Chain>::new(bounds), bounds);
    for action in actions {
        assert_eq!(world.broken, None);
        world.take_fixed(bounds, action);
    }
    world.broken.map(|violation| violation.to_string()).unwrap_or_default()
}

#[test]
fn leadership_needs_a_quorum_of_promises() {
    assert_eq!(
        violation(&bounds(), &[Elect(1)], &[forged(2, 1, empty_promise(FIRST))]),
        "a leader accepts only after a quorum has promised: n1 accepts under b1.1, but that promise is on disk \
         at n1 only (1 of 3 voters)",
    );
}

#[test]
fn decision_needs_a_quorum_of_disks() {
    let accepted = forged(2, 1, Message::Accepted { ballot: FIRST, accepted: Index(1) });
    assert_eq!(
        violation(&bounds(), &[Elect(1), Settle(1, 2), Propose(1)], &[accepted]),
        "an entry is decided only after a quorum has it on disk: n1 decides entry 0 as \"x\", but it is on disk \
         under b1.1 at n1 only (1 of 3 voters)",
    );
}

#[test]
fn new_leader_must_keep_a_chosen_entry_whether_or_not_it_is_decided() {
    let lie = [forged(2, 3, empty_promise(SECOND))];
    let chosen = &[Elect(1), Settle(1, 2), Propose(1), Arrive(1, 2), Elect(3), Arrive(3, 2)];
    assert!(violation(&bounds(), chosen, &lie).starts_with("a new leader keeps each entry"));
    let decided = &[Elect(1), Settle(1, 2), Propose(1), Exchange(1, 2), Elect(3), Arrive(3, 2)];
    assert!(violation(&bounds(), decided, &lie).starts_with("a decided entry is in every later"));
    let lost = &[Elect(1), Settle(1, 2), Propose(1), Elect(3), Arrive(3, 2)];
    assert_eq!(violation(&bounds(), lost, &lie), "");
}

#[test]
fn follower_must_have_the_entries_of_its_leader() {
    let other = [forged(1, 2, accept("q", 0))];
    assert!(
        violation(&bounds(), &[Elect(1), Settle(1, 2)], &other)
            .starts_with("a follower accepts only")
    );
    assert!(
        violation(&bounds(), &[Elect(1), Settle(1, 2), Propose(1)], &other)
            .starts_with("logs with equal")
    );
}

#[test]
fn decision_outlives_the_nodes_that_knew_it() {
    let moves = &[Elect(1), Settle(1, 2), Settle(1, 3), Propose(1), Settle(1, 2)];
    let actions =
        [Action::Crash(NodeId(1), 0), Action::Crash(NodeId(2), 0), forged(1, 3, accept("q", 1))];
    assert_eq!(
        violation(&bounds(), moves, &actions),
        "a decided entry never changes: entry 0 was decided as \"x\", but n3 decides it as \"q\"",
    );
}

#[test]
fn read_must_be_confirmed_and_current() {
    let confirmed = Message::Confirmed { ballot: FIRST, round: Round { boot: 1, number: 1 } };
    let read = [Action::Read(NodeId(1)), forged(2, 1, confirmed)];
    assert!(
        violation(&bounds(), &[Elect(1), Settle(1, 2)], &read)
            .starts_with("a read is answered only after")
    );
    let deposed = &[Elect(1), Settle(1, 2), Elect(3), Settle(3, 2), Propose(3), Settle(3, 2)];
    assert!(violation(&bounds(), deposed, &read).starts_with("a read sees all entries"));
}

#[test]
fn fair_phase_fails_only_without_a_quorum() {
    let three = Bounds { unreachable: Some(NodeId(1)), ..bounds() };
    let moves = &[Elect(1), Settle(1, 2), Propose(1)];
    let actions = [Action::Crash(NodeId(2), 0), Action::FairPhase];
    assert_eq!(violation(&three, moves, &actions), "");
    let text = violation(&Bounds { nodes: 2, ..three }, moves, &actions);
    assert!(text.starts_with(fair::PROGRESS) && text.contains("no member leads"), "{text}");
}

#[test]
fn panic_in_the_core_is_a_violation() {
    // The core divides by this size when it sends a snapshot.
    let bounds = Bounds { snapshot_every: 1, message_bytes: 0, ..bounds() };
    let text = violation(
        &bounds,
        &[Elect(1), Settle(1, 2), Propose(1), Settle(1, 2)],
        &[Action::FairPhase],
    );
    assert_eq!(text, "no assertion fails: panic: attempt to divide by zero");
}
