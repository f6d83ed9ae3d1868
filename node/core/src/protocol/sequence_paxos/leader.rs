//! The leader. In the prepare phase it collects promises and adopts the most complete log of a
//! quorum. In the accept phase it brings each follower to its own log, and has the entries of
//! clients accepted.
//! Source: Sequence Paxos (Haridi et al., 2020).

use alloc::vec;
use alloc::vec::Vec;

use super::super::acceptor::Acceptor;
use super::super::ballot::{Ballot, Index, Members, NodeId};
use super::super::entries::Entries;
use super::super::failure_detector::Detector;
use super::super::interface::{Body, Config, Origin, Outcome, Output, Request, StateMachine};
use super::super::log::Log;
use super::super::message::{Leading, Message, Report};
use super::super::reads::Reads;
use super::super::roster::Roster;
use super::accept::Accept;
use super::adoption::{Adopted, Adoption};
use super::prepare::{Prepare, Queued};
use super::progress::{Progress, Stage};
use core::mem::take;

/// A follower may have received this many windows that its disk has not synced. So slow syncs do not limit the rate.
const UNSYNCED_WINDOWS: u64 = 4;

/// One leadership, from its own promise until a higher ballot is promised.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(in super::super) struct Leader<M> {
    pub ballot: Ballot,
    pub phase: Phase<M>,
    pub reads: Reads,
    /// The progress of all members, by position. That of this replica is not used.
    peers: Vec<Progress>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(in super::super) enum Phase<M> {
    /// Finds all entries that may have been chosen.
    Prepare(Prepare<M>),
    /// Has entries accepted by the followers.
    Accept(Accept),
}

impl<M: StateMachine> Leader<M> {
    /// Starts the prepare phase of `ballot`, which was promised in the same step. `adoption`: the
    /// last one, which may hold a snapshot.
    pub(crate) fn new(
        config: &Config,
        ballot: Ballot,
        boot: u64,
        adoption: Adoption<M>,
    ) -> Leader<M> {
        Leader {
            ballot,
            phase: Phase::Prepare(Prepare::begin(config, adoption)),
            reads: Reads::new(ballot, boot),
            peers: vec![Progress::default(); config.members.count()],
        }
    }

    // --- Prepare -------------------------------------------------------------------------------

    /// Sends the prepare messages once this replica's own promise is durable. Returns the adopted
    /// log once it is complete. `is_full`: whether the log must be trimmed before it may grow.
    pub(crate) fn prepare(
        &mut self,
        config: &Config,
        acceptor: &mut Acceptor,
        is_full: bool,
        out: &mut Output<M>,
    ) -> Option<Adopted<M>> {
        let Phase::Prepare(prepare) = &mut self.phase else { return None };
        if !prepare.started {
            let report = acceptor.report()?;
            prepare.started = true;
            prepare.promises[config.me()] = Some(report);
            for (_, node) in config.peers() {
                out.send(config, node, Message::Prepare { ballot: self.ballot });
            }
        }
        if !prepare.adoption.is_under_way() {
            prepare.adopt_best(config, self.ballot, acceptor, is_full, out);
        }
        prepare.adoption.finish()
    }

    /// Determines from the `report` of a follower what it needs next. The report may have arrived
    /// in any message.
    pub(crate) fn reconcile(
        &mut self,
        config: &Config,
        acceptor: &Acceptor,
        (peer, report): (usize, Report),
        out: &mut Output<M>,
    ) {
        let node = config.members.at(peer);
        self.peers[peer].received();
        if report.promised < self.ballot {
            if self.may_send() {
                out.send(config, node, Message::Prepare { ballot: self.ballot });
            }
            return;
        }
        // Its promise is durable, so even a hello counts as the reply to the prepare.
        match &mut self.phase {
            Phase::Prepare(prepare) => {
                prepare.promises[peer] = Some(report);
                // The source has trimmed the entries to pull next, so adopt its log again, with its
                // snapshot.
                let adoption = &mut prepare.adoption;
                if adoption.is_trimmed(node, report.first) {
                    *adoption = Adoption::none();
                }
            }
            Phase::Accept(accept) => {
                let progress = &mut self.peers[peer];
                if report.accepted_ballot == self.ballot
                    && report.accepted <= acceptor.log.accepted()
                {
                    progress.accepted(report.accepted, acceptor.log.first());
                    progress.rewind(report.accepted);
                } else if report.accepted_ballot < self.ballot && progress.stage != Stage::Accepting
                {
                    // A follower that accepted entries of this leader has its log, so a report of
                    // an older log is late. An offer based on a current report always agrees with
                    // the follower's log, so this exchange ends.
                    progress.stage = Stage::Syncing(report);
                    accept.offer(config, acceptor, node, report, out);
                }
            }
        }
    }

    /// Whether this replica's own promise is durable. Until it is, no message may be sent under its
    /// ballot.
    fn may_send(&self) -> bool {
        !matches!(&self.phase, Phase::Prepare(prepare) if !prepare.started)
    }

    // --- Accept --------------------------------------------------------------------------------

    /// Starts the accept phase with the adopted log: offers it to the followers that have promised,
    /// and processes the queued requests.
    pub(crate) fn become_accepting(
        &mut self,
        config: &Config,
        acceptor: &Acceptor,
        out: &mut Output<M>,
    ) {
        let adopted = acceptor.log.accepted();
        assert_eq!(acceptor.accepted_ballot, self.ballot, "the log was adopted for this ballot");
        let Phase::Prepare(prepare) = &mut self.phase else {
            unreachable!("a leadership has one prepare phase")
        };
        let accept = Accept::begin(adopted, prepare.best);
        let (promises, queued) = (take(&mut prepare.promises), take(&mut prepare.queued));
        self.phase = Phase::Accept(accept);
        for (peer, _) in config.peers() {
            self.peers[peer] = Progress::default();
            if let Some(report) = promises[peer] {
                self.reconcile(config, acceptor, (peer, report), out);
            }
        }
        for Queued { origin, write, body } in queued {
            self.enqueue(config, acceptor, origin, write, &body, out);
        }
        out.elected = Some(self.ballot);
    }

    /// Handles a request of a client: a write joins the batch, a read waits for a confirmation.
    pub(crate) fn request(
        &mut self,
        config: &Config,
        acceptor: &Acceptor,
        request: &Request<'_>,
        out: &mut Output<M>,
    ) {
        let origin = Origin { client: request.client, number: request.number };
        let (write, body) = match request.body {
            Body::Write(body) => (true, body),
            Body::Read(body) => (false, body),
        };
        self.enqueue(config, acceptor, origin, write, body, out);
    }

    fn enqueue(
        &mut self,
        config: &Config,
        acceptor: &Acceptor,
        origin: Origin,
        write: bool,
        body: &[u8],
        out: &mut Output<M>,
    ) {
        match &mut self.phase {
            Phase::Prepare(prepare) if prepare.has_room(config) => {
                prepare.keep(origin, write, body);
            }
            Phase::Accept(accept)
                if write && !acceptor.is_sealed() && accept.has_room(config, acceptor) =>
            {
                // Only operators change the members. Without its bytes, this write is malformed.
                accept.batch.push(if Roster::is_stop_sign(body) { &[] } else { body });
                accept.origins.push_back(origin);
            }
            Phase::Accept(accept) if !write && self.reads.has_room(config) => {
                self.reads.arrived(origin, body, accept.adopted.max(acceptor.decided));
            }
            Phase::Prepare(_) | Phase::Accept(_) => out.answer(origin, Outcome::Busy),
        }
    }

    /// Appends a stop-sign, as the last entry of the batch. The log is sealed from now on.
    pub(crate) fn append_stop_sign(
        &mut self,
        acceptor: &mut Acceptor,
        stop_sign: &[u8],
        out: &mut Output<M>,
    ) {
        if let Phase::Accept(accept) = &mut self.phase {
            accept.batch.push(stop_sign);
            self.seal_batch(acceptor, out);
        }
    }

    /// Appends the batch to the log: one record, and one allocation for disk, log and messages.
    pub(crate) fn seal_batch(&mut self, acceptor: &mut Acceptor, out: &mut Output<M>) {
        if let Phase::Accept(accept) = &mut self.phase
            && !accept.batch.is_empty()
        {
            acceptor.append(accept.batch.seal(), out);
        }
    }

    /// Records that the first `accepted` entries of the log are durable at `peer`.
    pub(crate) fn accepted(&mut self, acceptor: &Acceptor, peer: usize, accepted: Index) {
        if matches!(self.phase, Phase::Accept(_)) && accepted <= acceptor.log.accepted() {
            self.peers[peer].accepted(accepted, acceptor.log.first());
        }
    }

    /// Records that `peer` has replied to a heartbeat.
    pub(crate) fn replied(&mut self, peer: usize) {
        self.peers[peer].replied();
    }

    pub(crate) fn is_late(&self, peer: usize) -> bool {
        self.peers[peer].is_late
    }

    pub(crate) fn set_late(&mut self, peer: usize, is_late: bool) {
        self.peers[peer].is_late = is_late;
    }

    /// The entries that `peer` has accepted durably; none unless it gets the entries as they come.
    pub(crate) fn acked(&self, peer: usize) -> Option<Index> {
        let progress = &self.peers[peer];
        (progress.stage == Stage::Accepting).then_some(progress.acked)
    }

    pub(crate) fn set_reliable(&mut self, peer: usize, is_reliable: bool) {
        self.peers[peer].is_reliable = is_reliable;
    }

    /// Records the first entry that the transport is still delivering to `peer`; none if it has delivered all.
    pub(crate) fn set_in_transit(&mut self, peer: usize, first: Option<Index>) {
        let progress = &mut self.peers[peer];
        if first.is_some() {
            progress.postpone();
        }
        if progress.is_reliable && progress.stage == Stage::Accepting {
            progress.received = first.unwrap_or(progress.next);
        }
    }

    /// Returns the requests whose entries have reached a quorum since the last call, and were in the log by then.
    /// They wait only for disks. Entries that are far ahead of the `applied` ones do not count, because then the
    /// disks or the processor are too slow for the load.
    pub(crate) fn take_delivered(
        &mut self,
        config: &Config,
        log: &Log,
        applied: Index,
    ) -> Vec<Origin> {
        let Phase::Accept(accept) = &mut self.phase else { return Vec::new() };
        let aged = core::mem::replace(&mut accept.end_at_report, log.accepted());
        let delivered = of_quorum(config, &self.peers, aged, Progress::delivered).min(aged);
        let end_bytes = log.position_bytes(applied) + UNSYNCED_WINDOWS * config.window_bytes;
        let mut origins = Vec::new();
        accept.reported = accept.reported.max(accept.origins_start).max(applied);
        while accept.reported < delivered && log.position_bytes(accept.reported) < end_bytes {
            origins
                .extend(accept.origins.get(accept.reported.since(accept.origins_start) as usize));
            accept.reported = accept.reported.plus(1);
        }
        origins
    }

    /// Whether entries must still reach a quorum, or this replica.
    pub(crate) fn awaits_entries(&self, acceptor: &Acceptor) -> bool {
        match &self.phase {
            Phase::Prepare(prepare) => {
                prepare.adoption.is_under_way() && !prepare.adoption.is_saving()
            }
            Phase::Accept(_) => acceptor.decided < acceptor.log.accepted(),
        }
    }

    /// Decides the entries that a quorum has accepted under this ballot. This replica counts with
    /// its durable entries, like every other one.
    pub(crate) fn decide(&self, config: &Config, acceptor: &mut Acceptor) {
        if !matches!(self.phase, Phase::Accept(_)) {
            return;
        }
        let durable = acceptor.durable;
        let own =
            if durable.accepted_ballot == self.ballot { durable.accepted } else { Index::ZERO };
        acceptor.decide(of_quorum(config, &self.peers, own, |progress| progress.acked));
    }

    /// Sends new entries to each follower, as far as its window allows.
    pub(crate) fn send_accepts(
        &mut self,
        config: &Config,
        acceptor: &Acceptor,
        detectors: &[Detector],
        out: &mut Output<M>,
    ) {
        let Phase::Accept(accept) = &mut self.phase else { return };
        let (log, decided) = (&acceptor.log, acceptor.decided);
        for (peer, node) in config.peers() {
            let progress = &mut self.peers[peer];
            if progress.stage != Stage::Accepting || progress.next == log.accepted() {
                continue;
            }
            if progress.next < log.first() {
                // Only a snapshot covers the entry that it needs next.
                let report = progress.as_report(self.ballot);
                progress.stage = Stage::Syncing(report);
                accept.offer(config, acceptor, node, report, out);
                continue;
            }
            let window = match detectors[peer].is_suspected() {
                true => 1,
                false => progress.window_bytes(config.window_bytes),
            };
            let position = |index: Index| log.position_bytes(index.max(log.first()));
            let end_bytes = (position(progress.delivered()) + window)
                .min(position(progress.acked) + UNSYNCED_WINDOWS * config.window_bytes);
            while progress.next < log.accepted()
                && log.position_bytes(progress.next) < end_bytes
                && log.is_loaded(progress.next)
            {
                let index = progress.next;
                let entries = log.slice(index, log.accepted(), config.message_bytes);
                progress.sent(index.plus(entries.len()), decided);
                let accept = Message::Accept { ballot: self.ballot, index, entries, decided };
                out.send(config, node, accept);
            }
        }
    }

    /// The next entry of each follower that gets the entries as they come.
    pub(crate) fn next_entries(&self) -> impl Iterator<Item = Index> {
        let accepting = self.peers.iter().filter(|progress| progress.stage == Stage::Accepting);
        accepting.map(|progress| progress.next)
    }

    /// The number of entries of earlier leaderships; none until they are known.
    pub(crate) fn adopted(&self) -> Option<Index> {
        match &self.phase {
            Phase::Accept(accept) => Some(accept.adopted),
            Phase::Prepare(_) => None,
        }
    }

    /// Sends the decided index to each follower that has entries to apply, and got it with no accept.
    pub(crate) fn send_decisions(
        &mut self,
        config: &Config,
        acceptor: &Acceptor,
        out: &mut Output<M>,
    ) {
        let (ballot, decided) = (self.ballot, acceptor.decided);
        for (peer, node) in config.peers() {
            let progress = &mut self.peers[peer];
            if progress.stage == Stage::Accepting
                && progress.decided_sent < decided.min(progress.next)
            {
                progress.decided_sent = decided;
                out.send(config, node, Message::Decide { ballot, decided });
            }
        }
    }

    /// Renews the offer to a follower that pulled entries which were trimmed since.
    pub(crate) fn offer_again(
        &mut self,
        config: &Config,
        acceptor: &Acceptor,
        peer: usize,
        out: &mut Output<M>,
    ) {
        if let (Phase::Accept(accept), Stage::Syncing(report)) =
            (&self.phase, self.peers[peer].stage)
        {
            accept.offer(config, acceptor, config.members.at(peer), report, out);
        }
    }

    /// Sends the decided index to all followers, at the end of a roster: those that accepted the
    /// stop-sign then enter the next one, too. If a message is lost, they pull the history.
    pub(crate) fn announce_decided(
        &self,
        config: &Config,
        acceptor: &Acceptor,
        out: &mut Output<M>,
    ) {
        let (ballot, decided) = (self.ballot, acceptor.decided);
        for (_, node) in config.peers() {
            out.send(config, node, Message::Decide { ballot, decided });
        }
    }

    /// Whether the prepare phase is complete.
    pub(crate) fn is_accepting(&self) -> bool {
        matches!(self.phase, Phase::Accept(_))
    }

    /// Whether `peer` has acknowledged almost all entries: at most one window is missing.
    pub(crate) fn has_entries(&self, config: &Config, acceptor: &Acceptor, peer: usize) -> bool {
        let (progress, log) = (&self.peers[peer], &acceptor.log);
        let end_bytes = log.position_bytes(log.accepted());
        progress.stage == Stage::Accepting
            && progress.acked >= log.first()
            && end_bytes - log.position_bytes(progress.acked) <= config.window_bytes
    }

    /// Whether the state of this role is consistent: the indexes recorded for each follower are in
    /// order and within the log, and each waiting request has an entry.
    pub(crate) fn is_consistent(&self, config: &Config, acceptor: &Acceptor) -> bool {
        let accepted = acceptor.log.accepted();
        let within = |(peer, _): (usize, NodeId)| {
            let progress: &Progress = &self.peers[peer];
            progress.acked <= progress.next && progress.next <= accepted
        };
        let origins = match &self.phase {
            Phase::Prepare(_) => true,
            Phase::Accept(accept) => {
                // No client waits for a stop-sign.
                let end = accept.origins_start.plus(accept.origins.len());
                let end = if end < accepted && acceptor.is_sealed() { end.plus(1) } else { end };
                end == accepted.plus(accept.batch.len()) && accept.adopted <= accepted
            }
        };
        origins && config.peers().all(within)
    }

    /// Repeats what is not acknowledged, at each retransmission tick, at growing intervals.
    pub(crate) fn retransmit(
        &mut self,
        config: &Config,
        acceptor: &Acceptor,
        detectors: &[Detector],
        out: &mut Output<M>,
    ) {
        self.reads.resend(config, out);
        let may_send = self.may_send();
        for (peer, node) in config.peers() {
            let progress = &mut self.peers[peer];
            if !progress.is_outstanding(&acceptor.log, acceptor.decided)
                || !progress.is_due(&acceptor.log)
            {
                continue;
            }
            match (&mut self.phase, progress.stage) {
                (Phase::Prepare(prepare), _) if may_send && prepare.promises[peer].is_none() => {
                    out.send(config, node, Message::Prepare { ballot: self.ballot });
                }
                (Phase::Prepare(_), _) => {}
                (Phase::Accept(_), Stage::Unpromised) => {
                    out.send(config, node, Message::Prepare { ballot: self.ballot });
                }
                (Phase::Accept(accept), Stage::Syncing(report)) => {
                    accept.offer(config, acceptor, node, report, out);
                }
                (Phase::Accept(_), Stage::Accepting) if progress.acked < progress.next => {
                    if progress.is_reliable {
                        // Its disk may be slow, or its reply was lost. An empty accept requests that reply again.
                        let index = progress.acked;
                        let entries = Entries::of([]);
                        out.send(
                            config,
                            node,
                            Message::Accept {
                                ballot: self.ballot,
                                index,
                                entries,
                                decided: acceptor.decided,
                            },
                        );
                    } else {
                        progress.rewind(progress.acked);
                    }
                }
                (Phase::Accept(_), Stage::Accepting) => {
                    progress.decided_sent = acceptor.decided;
                    let (ballot, decided) = (self.ballot, acceptor.decided);
                    out.send(config, node, Message::Decide { ballot, decided });
                }
            }
        }
        if let Phase::Prepare(prepare) = &mut self.phase {
            prepare.retry(config, detectors, out);
        }
    }

    /// Whether anything is unacknowledged.
    pub(crate) fn is_outstanding(&self, config: &Config, acceptor: &Acceptor) -> bool {
        let outstanding = |(peer, _): (usize, NodeId)| {
            self.peers[peer].is_outstanding(&acceptor.log, acceptor.decided)
        };
        matches!(self.phase, Phase::Prepare(_))
            || self.reads.is_confirming()
            || config.peers().any(outstanding)
    }

    /// The content of a heartbeat to a follower. None while this replica's own promise is not
    /// durable. `accepted` counts the entries sent to the follower: those that its window still
    /// holds back are not missing there.
    pub(crate) fn leading(&self, acceptor: &Acceptor, peer: usize) -> Option<Leading> {
        let progress = &self.peers[peer];
        let accepted = match self.phase {
            Phase::Prepare(_) => Index::ZERO,
            Phase::Accept(_) if progress.stage == Stage::Accepting => progress.next,
            Phase::Accept(_) => acceptor.log.accepted(),
        };
        let decided = acceptor.decided.min(accepted);
        self.may_send().then_some(Leading { ballot: self.ballot, accepted, decided })
    }

    /// Whether the entry at `index` is from an earlier leadership.
    pub(crate) fn has_adopted(&self, index: Index) -> bool {
        self.adopted().is_some_and(|adopted| index < adopted)
    }

    /// The request for the entry at `index`, which is being applied.
    pub(crate) fn origin_of(&mut self, index: Index) -> Option<Origin> {
        match &mut self.phase {
            Phase::Accept(accept) if accept.origins_start == index => {
                accept.origins_start = index.plus(1);
                accept.origins.pop_front()
            }
            Phase::Accept(_) | Phase::Prepare(_) => None,
        }
    }

    /// Ends the leadership: redirects all waiting requests to `successor`.
    pub(crate) fn resign(self, successor: Option<NodeId>, out: &mut Output<M>) {
        let reads: Vec<Origin> = self.reads.origins().collect();
        let writes: Vec<Origin> = match self.phase {
            Phase::Prepare(prepare) => prepare.queued.iter().map(|queued| queued.origin).collect(),
            Phase::Accept(accept) => accept.origins.into(),
        };
        for origin in writes.into_iter().chain(reads) {
            out.answer(origin, Outcome::Redirect(successor));
        }
    }
}

/// Returns the highest index that a quorum has reached. `own`: that of the leader.
fn of_quorum(
    config: &Config,
    peers: &[Progress],
    own: Index,
    index: impl Fn(&Progress) -> Index,
) -> Index {
    let mut reached = [Index::ZERO; Members::MAX];
    let reached = &mut reached[..config.members.count()];
    for (peer, _) in config.peers().filter(|(peer, _)| config.members.votes(*peer)) {
        reached[peer] = index(&peers[peer]);
    }
    reached[config.me()] = own;
    reached.sort_unstable_by(|a, b| b.cmp(a));
    reached[config.members.quorum() - 1]
}
