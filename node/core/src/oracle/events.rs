//! What a replica did in its steps. Events depend on one node only, so a model can cache them.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use super::{Violation, messages};
use crate::memory::{Node, checked_step};
use crate::protocol::invariants::Observed;
use crate::protocol::{
    Ballot, Body, Durable, Index, Input, NodeId, Outcome, Output, Replica, StateMachine,
};

/// The events of one or more consecutive steps of a node.
#[derive(Clone)]
pub struct Events<M: StateMachine>(Vec<Event<M>>);

#[derive(Clone)]
pub(super) enum Event<M: StateMachine> {
    /// The node has stopped or started, so its requests are lost.
    Reset,
    Requested(Request),
    /// The replica has sent a message while it had this promise.
    Sent {
        to: NodeId,
        promised: Ballot,
    },
    /// The prepare phase of this ballot is complete.
    Led(Ballot),
    /// The log has reached this length under this ballot.
    Accepted(Ballot, Index),
    Decided(Decision),
    Answered(Answer<M>),
    /// The promise, the log or the state has changed from these values.
    Changed(Observed),
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Request {
    /// The client, and the number of its request.
    pub id: (u64, u64),
    pub is_write: bool,
    pub body: Arc<[u8]>,
    /// The promise of the replica when the request arrived.
    pub promised: Ballot,
}

#[derive(Clone)]
pub(super) struct Decision {
    pub from: Index,
    /// A copy, because a later step may trim the log.
    pub entries: Vec<Arc<[u8]>>,
    /// The ballot under which the replica has decided them.
    pub ballot: Ballot,
    /// Whether it has counted the votes itself, as the leader.
    pub is_leader: bool,
}

#[derive(Clone)]
pub(super) struct Answer<M: StateMachine> {
    pub id: (u64, u64),
    pub outcome: Outcome<M::Reply>,
    /// The entries that were applied in the same step.
    pub applied: Range<Index>,
}

impl<M: StateMachine> Default for Events<M> {
    fn default() -> Events<M> {
        Events(Vec::new())
    }
}

impl<M: StateMachine> Events<M> {
    /// Takes a step as [`Node::step`] does, and records it. `out` must have no output of earlier steps.
    pub fn step(
        &mut self,
        node: &mut Node<M>,
        input: Input<'_>,
        out: &mut Output<M>,
    ) -> Result<(Observed, Observed), Violation> {
        let replica = node.replica.as_mut().expect("only a node that is up takes steps");
        self.step_replica(replica, &node.disk.durable, input, out)
    }

    /// As [`Events::step`], for a replica whose disk has the state `durable`.
    pub fn step_replica(
        &mut self,
        replica: &mut Replica<M>,
        durable: &Durable,
        input: Input<'_>,
        out: &mut Output<M>,
    ) -> Result<(Observed, Observed), Violation> {
        let promised = Observed::of(replica).promised;
        let led =
            if promised.node == replica.config().node { replica.status().leads } else { None };
        if let Input::Request(request) = &input {
            let (Body::Write(body) | Body::Read(body)) = request.body;
            self.0.push(Event::Requested(Request {
                id: (request.client, request.number),
                is_write: matches!(request.body, Body::Write(_)),
                body: body.into(),
                promised,
            }));
        }

        let stepped = checked_step(replica, durable, input, out);
        let (before, after) = stepped.map_err(|broken| {
            Violation::from(broken).with_ballot(Observed::of(replica).promised)
        })?;
        for envelope in &out.messages {
            messages::check(envelope, &before, replica, durable)?;
        }
        self.record_output(&before, led, replica, out);
        Ok((before, after))
    }

    /// Records a change of `replica` since `before` that was not a step, and its output.
    pub fn record_call(&mut self, before: &Observed, replica: &Replica<M>, out: &Output<M>) {
        self.record_output(before, None, replica, out);
    }

    /// `led`: the ballot under which the replica led before the step.
    fn record_output(
        &mut self,
        before: &Observed,
        led: Option<Ballot>,
        replica: &Replica<M>,
        out: &Output<M>,
    ) {
        let after = Observed::of(replica);
        self.0.extend(out.elected.map(Event::Led));
        self.record_change(before, led, replica);
        for envelope in &out.messages {
            self.0.push(Event::Sent { to: envelope.to, promised: after.promised });
        }
        for answer in &out.answers {
            self.0.push(Event::Answered(Answer {
                id: (answer.client, answer.number),
                outcome: answer.outcome.clone(),
                applied: before.applied..after.applied,
            }));
        }
    }

    /// Records that `replica` has started from its disk.
    pub fn record_start(&mut self, replica: &Replica<M>) {
        let empty = Observed {
            promised: Ballot::NONE,
            accepted: Index::ZERO,
            decided: Index::ZERO,
            ..Observed::of(replica)
        };
        self.0.push(Event::Reset);
        self.record_change(&empty, None, replica);
    }

    /// Records that the node has stopped. Optional, because its next start also ends its requests.
    pub fn record_stop(&mut self) {
        self.0.push(Event::Reset);
    }

    /// Whether the promise, the log or the state of the replica has changed.
    pub fn has_change(&self) -> bool {
        self.before_change().is_some()
    }

    /// Forgets all events.
    pub fn clear(&mut self) {
        self.0.clear();
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Event<M>> {
        self.0.iter()
    }

    /// The replica before its first change.
    pub(super) fn before_change(&self) -> Option<&Observed> {
        self.iter().find_map(|event| match event {
            Event::Changed(before) => Some(before),
            _ => None,
        })
    }

    fn record_change(&mut self, before: &Observed, led: Option<Ballot>, replica: &Replica<M>) {
        let after = Observed::of(replica);
        if *before != after {
            self.0.push(Event::Changed(*before));
        }
        if (before.accepted_ballot, before.accepted) != (after.accepted_ballot, after.accepted) {
            self.0.push(Event::Accepted(after.accepted_ballot, after.accepted));
        }
        let mut from = before.decided.max(after.first);
        // After a start, some may be unloaded. They were checked before the crash.
        while let Some(run) = replica.log().unloaded(from, u64::MAX) {
            from = run.end;
        }
        if from < after.decided {
            self.0.push(Event::Decided(Decision {
                from,
                entries: replica.log().iter(from, after.decided).map(Arc::from).collect(),
                // With a decided stop-sign, the same step enters the next roster.
                ballot: led.unwrap_or(after.accepted_ballot),
                is_leader: led.is_some(),
            }));
        }
    }
}
