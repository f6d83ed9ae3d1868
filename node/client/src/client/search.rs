//! Selects the nodes to which a request is sent, one after another, and the time to wait for each. The
//! caller passes the time in.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::wire::{NodeId, Reply, ResponseBody};

/// The timeout of the first attempt, unless recent requests took longer. A reply takes a few
/// milliseconds, or some tens with a slow disk; an election takes about as long.
const WAIT: Duration = Duration::from_millis(100);
/// Timeouts grow up to this one, because more retries would make a slow cluster slower.
const WAIT_MAX: Duration = Duration::from_millis(800);
/// The same if round trips are longer than that.
const DISTANT_WAIT_MAX: Duration = Duration::from_secs(3);
/// The pause before a node that is busy or knows no leader is tried again; grows by half each time.
const PAUSE: Duration = Duration::from_millis(5);
const PAUSE_MAX: Duration = Duration::from_millis(100);
/// Redirects followed without a pause. Two nodes may each take the other for the leader.
const HOPS_MAX: u32 = 3;

/// The search for a node that replies.
#[derive(Clone)]
pub(super) struct Search {
    /// The nodes that may lead; at least one.
    nodes: Arc<[NodeId]>,
    target: NodeId,
    /// Whether no node has named the target as the leader.
    is_guess: bool,
    /// The node at which the current chain of redirects started.
    origin: NodeId,
    /// The node to try after a pause or a probe.
    next: NodeId,
    /// The nodes that were of no use in this round. Each round tries every node, whatever the others reply.
    tried: Vec<NodeId>,
    /// Whether a chain of redirects was too long.
    has_circled: bool,
    late_redirect: LateRedirect,
    /// The node whose late token has made the timeout grow. It is tried next.
    challenger: Option<NodeId>,
    until: Instant,
    deadline: Instant,
    wait: Duration,
    /// The value of `wait` at the first timeout.
    first_timeout: Option<Duration>,
    pause: Duration,
    awaited: Awaited,
    /// Redirects followed since the last timeout or pause.
    hops: u32,
    /// The node that timed out last and has not replied since, and when it may get another copy of
    /// the request. Followers redirect to a dead leader until they have elected another.
    unresponsive: Option<(NodeId, Instant)>,
}

/// A redirect that has arrived after its timeout, as all do at first for a distant client. It may be outdated, so a
/// search follows only one.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LateRedirect {
    None,
    To(NodeId),
    Followed,
}

/// The event for which the search waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Awaited {
    /// A reply, within the timeout.
    Reply,
    /// The end of a pause.
    Pause,
    /// A reply of the unresponsive node. None is expected, so the wait is as short as a pause.
    Probe,
}

/// The next step after a response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Step {
    /// The response is final.
    Done,
    /// Send the request to the new `target`.
    Send,
    /// Keep waiting.
    Wait,
}

impl Search {
    /// Starts a search at the node `first`. `latency`: the average time of recent requests.
    pub(super) fn new(
        nodes: Arc<[NodeId]>,
        first: NodeId,
        latency: Duration,
        now: Instant,
        deadline: Instant,
    ) -> Search {
        // A retry that comes too early takes capacity from the requests that it waits for. But half of the
        // time is left for other nodes: a client with a short timeout must not stay with a dead leader.
        let half = deadline.saturating_duration_since(now) / 2;
        let mut search = Search {
            nodes,
            target: first,
            is_guess: false,
            origin: first,
            next: first,
            tried: Vec::new(),
            has_circled: false,
            late_redirect: LateRedirect::None,
            challenger: None,
            until: now,
            deadline,
            wait: (latency * 3).max(WAIT).min(half),
            first_timeout: None,
            pause: PAUSE,
            awaited: Awaited::Reply,
            hops: 0,
            unresponsive: None,
        };
        search.attempt(first, now);
        search
    }

    /// Returns all nodes that may be tried.
    pub(super) fn nodes(&self) -> &Arc<[NodeId]> {
        &self.nodes
    }

    /// Adds nodes that may lead. Those that are new are tried next: they have replaced older ones.
    pub(super) fn add(&mut self, nodes: impl Iterator<Item = NodeId>) {
        let at = self.nodes.iter().position(|node| *node == self.origin);
        self.nodes = extended(&self.nodes, at.map_or(0, |at| at + 1), nodes);
    }

    /// Returns the node to send the request to.
    pub(super) fn target(&self) -> NodeId {
        self.target
    }

    /// Whether the target probably does not lead. The target would discard a large request.
    pub(super) fn is_guess(&self) -> bool {
        self.is_guess
    }

    /// Whether a node has failed to reply in time, and has not replied since.
    pub(super) fn has_timed_out(&self) -> bool {
        self.unresponsive.is_some()
    }

    /// Returns the first timeout that has passed without a reply, if any has.
    pub(super) fn first_timeout(&self) -> Option<Duration> {
        self.first_timeout
    }

    /// Returns when to call [`Search::time_out`]; never later than the deadline.
    pub(super) fn until(&self) -> Instant {
        self.until
    }

    /// Waits for the target for another timeout, or for `least`, because the request has not been with it for
    /// long. Half of the remaining time is left for other nodes.
    pub(super) fn postpone(&mut self, least: Duration, now: Instant) {
        let half = self.deadline.saturating_duration_since(now) / 2;
        self.until = (now + self.wait.max(least.min(half))).min(self.deadline);
    }

    /// Notes that a node runs, so the next redirect to it is followed at once.
    pub(super) fn note_alive(&mut self, node: NodeId) {
        self.unresponsive.take_if(|(unresponsive, _)| *unresponsive == node);
    }

    /// Notes that a node has sent a new token. If that took longer than the longest timeout, the timeout grows further.
    /// Otherwise each token would arrive after the search has gone on, and be outdated when it returns. The search
    /// then returns to that node at once, or it would wait even longer at each dead one.
    pub(super) fn note_challenge(&mut self, node: NodeId) {
        let is_late = node != self.target && self.unresponsive.is_some();
        if is_late && (WAIT_MAX..DISTANT_WAIT_MAX).contains(&self.wait) {
            self.wait = (self.wait * 2).min(DISTANT_WAIT_MAX);
            self.challenger = Some(node);
        }
        self.note_alive(node);
    }

    /// Waits for a whole timeout for a node that has just acted as the leader.
    pub(super) fn continue_at(&mut self, leader: NodeId, now: Instant) {
        self.note_alive(leader);
        self.is_guess = false;
        self.origin = leader;
        self.hops = 0;
        self.attempt(leader, now);
    }

    /// Notes that the timeouts so far were too short, and not caused by a loss.
    pub(super) fn forget_timeouts(&mut self) {
        self.first_timeout = None;
    }

    /// Replaces the target `from`, which has not got the request yet, with the leader that it has named.
    pub(super) fn retarget(&mut self, from: NodeId, leader: NodeId) {
        if self.target == from && !self.is_guess && self.nodes.contains(&leader) {
            self.target = leader;
        }
    }

    /// Whether the search waits for a reply of its target, and not for the end of a pause.
    pub(super) fn awaits_reply(&self) -> bool {
        self.awaited != Awaited::Pause
    }

    /// Selects the next node, after the time of `until` has passed.
    pub(super) fn time_out(&mut self, now: Instant) {
        if self.awaited == Awaited::Reply {
            self.first_timeout.get_or_insert(self.wait);
            self.unresponsive = Some((self.target, now));
            self.next = self.after(self.target);
            if let Some(challenger) = self.challenger.take().filter(|node| *node != self.target) {
                self.next = challenger;
            }
            self.wait = grown(self.wait);
            if let LateRedirect::To(leader) = self.late_redirect {
                self.late_redirect = LateRedirect::Followed;
                if leader != self.target {
                    self.next = leader;
                }
            }
        }
        (self.origin, self.hops) = (self.next, 0);
        self.is_guess |= self.next != self.target;
        self.attempt(self.next, now);
    }

    /// Handles a response. Redirects and refusals end the wait only if they come from the current target.
    pub(super) fn handle(
        &mut self,
        from: NodeId,
        body: &ResponseBody,
        is_route: bool,
        now: Instant,
    ) -> Step {
        let is_current = from == self.target && self.awaited != Awaited::Pause;
        self.note_alive(from);
        match body {
            ResponseBody::Redirect(_) | ResponseBody::Joined { .. } if is_route => Step::Done,
            ResponseBody::Redirect(leader) if is_current => self.redirect(*leader, now),
            ResponseBody::Joined { leader, nodes } if is_current => {
                self.add(nodes.iter().map(|(node, _)| *node));
                self.redirect(*leader, now)
            }
            ResponseBody::Busy | ResponseBody::Reply(Reply::Overfull) if is_current => {
                self.pause_before(self.target, now)
            }
            ResponseBody::Redirect(Some(leader)) => {
                self.note_late_redirect(*leader);
                Step::Wait
            }
            ResponseBody::Redirect(None)
            | ResponseBody::Joined { .. }
            | ResponseBody::Busy
            | ResponseBody::Reply(Reply::Overfull) => Step::Wait,
            _ => Step::Done,
        }
    }

    fn note_late_redirect(&mut self, leader: NodeId) {
        let is_unresponsive = self.unresponsive.is_some_and(|(node, _)| node == leader);
        if self.late_redirect != LateRedirect::Followed
            && self.nodes.contains(&leader)
            && !is_unresponsive
        {
            self.late_redirect = LateRedirect::To(leader);
        }
    }

    fn redirect(&mut self, leader: Option<NodeId>, now: Instant) -> Step {
        // A node that received only a query may name itself.
        let is_other = |node: &NodeId| *node != self.target || self.is_guess;
        let known = leader.filter(|node| is_other(node) && self.nodes.contains(node));
        // A change of leader can cause one circle. Nodes that are out of date cause one after another.
        let is_circle = self.hops == HOPS_MAX && known.is_some();
        let has_circled = is_circle && std::mem::replace(&mut self.has_circled, true);
        let known = known.filter(|_| !has_circled);
        if !self.tried.contains(&self.target) {
            self.tried.push(self.target);
        }
        let next_copy = self.unresponsive.filter(|(node, _)| known == Some(*node));
        match (known, next_copy) {
            (None, _) => match self.unresponsive {
                // An election would be over by now. The nodes that reply may all have been removed.
                Some((node, at)) if self.pause == PAUSE_MAX && now >= at => self.probe(node, now),
                _ => self.pause_before_next(self.origin, now),
            },
            // The leader may only be slow, and each copy of a write takes space in its log.
            (Some(_), Some((_, at))) if now < at => self.pause_before_next(self.target, now),
            (Some(leader), Some(_)) => self.probe(leader, now),
            (Some(leader), None) if self.hops == HOPS_MAX => self.pause_before(leader, now),
            (Some(leader), None) => {
                self.hops += 1;
                self.is_guess = false;
                self.attempt(leader, now);
                Step::Send
            }
        }
    }

    /// Tries the unresponsive node once, because only the network may have failed, but soon goes on
    /// to others.
    fn probe(&mut self, unresponsive: NodeId, now: Instant) -> Step {
        self.next = self.after(self.target);
        (self.target, self.is_guess) = (unresponsive, false);
        self.unresponsive = Some((unresponsive, now + self.wait));
        self.wait = grown(self.wait);
        self.wait_for(Awaited::Probe, now);
        Step::Send
    }

    fn pause_before_next(&mut self, node: NodeId, now: Instant) -> Step {
        let next = self.after(node);
        self.pause_before(next, now)
    }

    fn pause_before(&mut self, next: NodeId, now: Instant) -> Step {
        self.next = next;
        self.wait_for(Awaited::Pause, now);
        Step::Wait
    }

    fn wait_for(&mut self, awaited: Awaited, now: Instant) {
        self.awaited = awaited;
        self.until = (now + self.pause).min(self.deadline);
        self.pause = (self.pause * 3 / 2).min(PAUSE_MAX);
    }

    fn attempt(&mut self, node: NodeId, now: Instant) {
        self.awaited = Awaited::Reply;
        self.target = node;
        self.until = (now + self.wait).min(self.deadline);
    }

    /// Returns the first node after `node` in the list that this round has not tried, without the
    /// unresponsive one. The target counts as tried.
    fn after(&mut self, node: NodeId) -> NodeId {
        if !self.tried.contains(&self.target) {
            self.tried.push(self.target);
        }
        let count = self.nodes.len();
        let at = self.nodes.iter().position(|other| *other == node).unwrap_or(count - 1);
        let unresponsive = self.unresponsive.map(|(node, _)| node);
        let others = (1..=count).map(|step| self.nodes[(at + step) % count]);
        let mut others = others.filter(|other| unresponsive != Some(*other));
        others.clone().find(|other| !self.tried.contains(other)).unwrap_or_else(|| {
            self.tried.clear();
            others.next().unwrap_or(node)
        })
    }
}

/// Returns `nodes` with those of `more` that it lacks, inserted at position `at`.
pub(super) fn extended(
    nodes: &Arc<[NodeId]>,
    at: usize,
    more: impl Iterator<Item = NodeId>,
) -> Arc<[NodeId]> {
    let new: Vec<NodeId> = more.filter(|node| !nodes.contains(node)).collect();
    if new.is_empty() { nodes.clone() } else { [&nodes[..at], &new, &nodes[at..]].concat().into() }
}

/// Returns the timeout of the attempt after one with the timeout `wait`.
fn grown(wait: Duration) -> Duration {
    wait.max((wait * 3 / 2).min(WAIT_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    const N1: NodeId = NodeId(1);
    const N2: NodeId = NodeId(2);
    const N3: NodeId = NodeId(3);
    const NODES: [NodeId; 3] = [N1, N2, N3];

    fn search(now: Instant) -> Search {
        Search::new(NODES.into(), N1, Duration::ZERO, now, now + Duration::from_secs(5))
    }

    #[test]
    fn node_with_a_late_token_is_tried_before_the_other_silent_ones() {
        let now = Instant::now();
        let mut search = Search::new(NODES.into(), N1, WAIT_MAX / 2, now, now + 20 * WAIT_MAX);
        search.time_out(search.until());
        assert_eq!(search.target(), N2);
        search.note_challenge(N1);
        search.time_out(search.until());
        assert_eq!(search.target(), N1);
        search.time_out(search.until());
        assert_eq!(search.target(), N3, "the round goes on");
    }

    fn redirected(search: &mut Search, to: Option<NodeId>, now: Instant) -> Step {
        search.handle(search.target(), &ResponseBody::Redirect(to), false, now)
    }

    #[test]
    fn timeouts_try_all_nodes_and_grow_until_the_deadline() {
        let mut now = Instant::now();
        let mut search = search(now);
        let (mut targets, mut waits) = (Vec::new(), Vec::new());
        for _ in 0..20 {
            targets.push(search.target());
            waits.push(search.until() - now);
            now = search.until();
            search.time_out(now);
        }
        assert_eq!(targets[..4], [N1, N2, N3, N1]);
        assert_eq!(waits[0], WAIT);
        assert!(waits[..8].is_sorted() && waits.iter().all(|wait| *wait <= WAIT_MAX));
        assert!(waits[19].is_zero(), "nothing is left at the deadline");
    }

    #[test]
    fn one_late_redirect_selects_the_node_after_the_next_timeout() {
        let now = Instant::now();
        let nodes = [1, 2, 3, 4, 5].map(NodeId);
        let mut search = Search::new(nodes.into(), N1, Duration::ZERO, now, now + 5 * WAIT_MAX);
        let targets = [(); 5].map(|()| {
            let late = search.target();
            search.time_out(now);
            search.handle(late, &ResponseBody::Redirect(Some(NodeId(5))), false, now);
            search.target().0
        });
        assert_eq!(targets, [2, 5, 3, 4, 5]);
    }

    #[test]
    fn timeout_follows_the_latency_of_recent_requests() {
        let now = Instant::now();
        for (latency_ms, wait_ms) in [(1, 100), (200, 600), (600, 1_800), (4_000, 2_000)] {
            let (latency, deadline) = (Duration::from_millis(latency_ms), now + 5 * WAIT_MAX);
            let search = Search::new(NODES.into(), N1, latency, now, deadline);
            assert_eq!(search.until() - now, Duration::from_millis(wait_ms));
        }
    }

    #[test]
    fn redirect_is_followed_at_once_but_a_circle_ends_in_a_pause() {
        let now = Instant::now();
        let mut search = search(now);
        for to in [N2, N1, N2] {
            assert_eq!(redirected(&mut search, Some(to), now), Step::Send);
            assert_eq!(search.target(), to);
        }
        assert_eq!(redirected(&mut search, Some(N1), now), Step::Wait);
        assert_eq!(search.until(), now + PAUSE);
        search.time_out(now + PAUSE);
        assert_eq!(search.target(), N1);
    }

    #[test]
    fn unresponsive_leader_is_probed_while_others_are_tried() {
        let mut now = Instant::now();
        let mut search = search(now);
        search.time_out(now);
        let (mut targets, mut probes) = (Vec::new(), Vec::new());
        for _ in 0..4 {
            targets.push(search.target());
            probes.push(redirected(&mut search, Some(N1), now));
            assert!(search.until() - now <= 4 * PAUSE, "a probe or a pause is short");
            now = search.until();
            search.time_out(now);
        }
        assert_eq!(targets, [N2, N3, N2, N3]);
        assert_eq!(probes, [Step::Send, Step::Wait, Step::Wait, Step::Wait]);
        // After a reply, the node counts as a leader again.
        assert_eq!(search.handle(N1, &ResponseBody::Redirect(None), false, now), Step::Wait);
        assert_eq!(redirected(&mut search, Some(N1), now), Step::Send);
        assert!(search.until() - now >= WAIT);
    }

    #[test]
    fn unresponsive_node_is_retried_if_no_other_knows_a_leader() {
        let started = Instant::now();
        let (mut now, mut search) = (started, search(started));
        search.time_out(now);
        while redirected(&mut search, None, now) == Step::Wait {
            now = search.until();
            assert!(now < started + Duration::from_secs(1));
            search.time_out(now);
        }
        assert_eq!(search.target(), N1);
    }

    /// Followers redirect at once to a leader that is busy with earlier requests.
    #[test]
    fn slow_leader_receives_few_copies() {
        let started = Instant::now();
        let (mut now, mut search, mut copies) = (started, search(started), 1);
        while now < started + Duration::from_secs(1) {
            if search.target() != N1 && redirected(&mut search, Some(N1), now) == Step::Send {
                copies += 1;
            }
            now = search.until();
            search.time_out(now);
        }
        assert_eq!(copies, 5);
    }

    #[test]
    fn wrong_redirect_skips_no_node() {
        let now = Instant::now();
        let mut search = search(now);
        assert_eq!(redirected(&mut search, Some(N3), now), Step::Send);
        assert_eq!(redirected(&mut search, None, now), Step::Wait);
        search.time_out(search.until());
        assert_eq!(search.target(), N2);
    }

    #[test]
    #[ignore = "slow"]
    fn leader_is_found_whatever_the_other_nodes_reply() {
        let mut random = crate::random::Random::seeded();
        for _ in 0..20_000 {
            let count = 2 + random.below(7);
            let mut node = || NodeId(1 + random.below(count) as u16);
            let nodes: Vec<NodeId> = (1..=count as u16).map(NodeId).collect();
            let (leader, first) = (node(), node());
            let address = ([10, 0, 0, 1], 1).into();
            let mut stale = || {
                let named = Some(node()).filter(|named| *named != leader);
                match node().0 % 4 {
                    0 => None,
                    1 => Some(ResponseBody::Redirect(named)),
                    _ => {
                        let nodes =
                            [node(), node()].into_iter().collect::<std::collections::BTreeSet<_>>();
                        let nodes = nodes.into_iter().map(|node| (node, address)).collect();
                        Some(ResponseBody::Joined { leader: named, nodes })
                    }
                }
            };
            let replies: Vec<Option<ResponseBody>> = nodes.iter().map(|_| stale()).collect();
            let mut now = Instant::now();
            let deadline = now + Duration::from_secs(15);
            let mut search = Search::new(nodes.into(), first, Duration::ZERO, now, deadline);
            // The first datagram to the leader may be lost.
            let mut losses = random.below(2);
            while search.target() != leader || std::mem::take(&mut losses) > 0 {
                let target = search.target();
                let reply =
                    replies[usize::from(target.0) - 1].as_ref().filter(|_| target != leader);
                if reply.is_none_or(|reply| search.handle(target, reply, false, now) != Step::Send)
                {
                    now = search.until();
                    assert!(now < deadline, "{leader} leads, and the others reply {replies:?}");
                    search.time_out(now);
                }
            }
        }
    }

    #[test]
    fn busy_node_is_retried_after_a_pause() {
        let now = Instant::now();
        let mut search = search(now);
        assert_eq!(search.handle(N1, &ResponseBody::Busy, false, now), Step::Wait);
        search.time_out(search.until());
        assert_eq!(search.target(), N1);
        assert_eq!(redirected(&mut search, None, now), Step::Wait);
        search.time_out(search.until());
        assert_eq!(search.target(), N2);
    }

    #[test]
    fn earlier_attempt_may_complete_the_request_but_not_redirect_it() {
        let now = Instant::now();
        let mut search = search(now);
        search.time_out(now);
        assert_eq!(search.handle(N1, &ResponseBody::Redirect(Some(N3)), false, now), Step::Wait);
        assert_eq!(search.handle(N1, &ResponseBody::Busy, false, now), Step::Wait);
        assert_eq!((search.target(), search.until()), (N2, now + WAIT * 3 / 2));
        assert_eq!(search.handle(N1, &ResponseBody::Reply(Reply::Put), false, now), Step::Done);
    }
}
