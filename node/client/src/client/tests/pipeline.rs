//! Tests of the pipeline.

use std::collections::BTreeSet;

use super::*;

const TIMEOUT: Duration = Duration::from_secs(5);

/// A pipeline to scripted nodes.
struct Piped {
    pipeline: Pipeline,
    received: mpsc::Receiver<Received>,
}

impl Piped {
    fn to(nodes: u16, script: Script, timeout: Duration) -> Piped {
        let (cluster, received) = serving(nodes, script, usize::MAX);
        let mut pipeline = Pipeline::connect(&cluster, None, timeout).expect("a socket");
        pipeline.expect_latency(LATENCY);
        Piped { pipeline, received }
    }

    fn put(&mut self, tag: u64) {
        self.pipeline.submit(tag, Request::Put { key: b"k", value: b"v" });
    }

    /// Waits for all requests in flight and returns their outcomes by ascending tag.
    fn outcomes(&mut self) -> Vec<(u64, Outcome<Done>)> {
        let mut outcomes = Vec::new();
        while self.pipeline.in_flight() > 0 {
            let Completion { tag, outcome, .. } = self.pipeline.poll(TIMEOUT).expect("in time");
            outcomes.push((tag, outcome));
        }
        outcomes.sort_by_key(|(tag, _)| *tag);
        outcomes
    }

    fn received(&self) -> Vec<Received> {
        self.received.try_iter().collect()
    }
}

fn all(count: u64, outcome: Outcome<Done>) -> Vec<(u64, Outcome<Done>)> {
    (0..count).map(|tag| (tag, outcome.clone())).collect()
}

/// Parses the numbers of the session and the command.
fn numbers(request: &str) -> Option<(u64, u64)> {
    let (session, rest) = request.strip_prefix('s')?.split_once('#')?;
    Some((session.parse().ok()?, rest.split_once(' ')?.0.parse().ok()?))
}

/// Opens a session whenever a client requests one, and accepts every command.
fn willing(_: u16, nth: usize, request: &str) -> Option<ResponseBody> {
    if request == "open" { opened(7 + nth as u64) } else { reply(Reply::Put) }
}

#[test]
fn replies_are_received_by_polls_with_zero_timeout() {
    let mut it = Piped::to(1, |_, _, _| reply(found(b"v")), TIMEOUT);
    it.pipeline.submit(0, Request::Get { key: b"k" });
    let completion = std::iter::repeat_with(|| it.pipeline.poll(Duration::ZERO)).find_map(|c| c);
    let found = Outcome::Ok(Done::Found(b"v".as_slice().into()));
    assert_eq!(completion.map(|completion| completion.outcome), Some(found));
}

#[test]
fn requests_submitted_together_share_datagrams() {
    let mut it = Piped::to(1, |_, _, _| reply(found(b"v")), TIMEOUT);
    (0..200).for_each(|tag| it.pipeline.submit(tag, Request::Get { key: b"k" }));
    assert_eq!(it.pipeline.in_flight(), 200);
    assert_eq!(it.outcomes(), all(200, Outcome::Ok(Done::Found(b"v"[..].into()))));
    let received = it.received();
    let datagrams = received.chunk_by(|one, other| one.datagram == other.datagram).count();
    assert!(received.len() >= 200 && received.len() / datagrams >= 20, "{datagrams} datagrams");
}

#[test]
fn full_session_is_followed_by_another() {
    let mut it = Piped::to(1, willing, TIMEOUT);
    for _ in 0..5 {
        (0..300).for_each(|tag| it.put(tag));
        assert_eq!(it.outcomes(), all(300, Outcome::Ok(Done::Put)));
    }
    let received = it.received();
    let mut commands = BTreeSet::new();
    for Received { request, acknowledged, .. } in &received {
        let Some((session, number)) = numbers(request) else { continue };
        assert!((*acknowledged + 1..=*acknowledged + 128).contains(&number), "{request}");
        commands.insert((session, number));
    }
    assert_eq!(commands.len(), 1_500, "each command has its own number");
    let sessions: BTreeSet<u64> = commands.iter().map(|(session, _)| *session).collect();
    assert!((3..20).contains(&sessions.len()), "{sessions:?}");
}

#[test]
fn commands_in_flight_are_not_acknowledged_but_abandoned_ones_are() {
    let script = |node, nth, request: &str| match numbers(request) {
        Some((_, 1)) => None,
        _ => willing(node, nth, request),
    };
    let mut it = Piped::to(1, script, Duration::from_secs(2));
    (0..3).for_each(|tag| it.put(tag));
    let (ok, abandoned) = (Outcome::Ok(Done::Put), Outcome::Indeterminate(Cause::NoReply));
    assert_eq!(it.outcomes(), [(0, abandoned), (1, ok.clone()), (2, ok.clone())]);
    assert!(it.received().iter().all(|received| received.acknowledged == 0));
    it.put(3);
    assert_eq!(it.outcomes(), [(3, ok)]);
    let received = it.received();
    assert_eq!((received[0].request.as_str(), received[0].acknowledged), ("s7#4 put k=v", 3));
}

#[test]
fn evicted_session_is_replaced_for_all_its_commands() {
    let script = |node, nth, request: &str| match numbers(request) {
        Some((7, _)) => reply(Reply::Expired),
        _ => willing(node, nth, request),
    };
    let mut it = Piped::to(1, script, TIMEOUT);
    (0..10).for_each(|tag| it.put(tag));
    let outcomes = it.outcomes();
    let received = it.received();
    for (tag, outcome) in outcomes {
        let first = format!("s7#{} put k=v", tag + 1);
        // On a slow machine, the client may have sent the command again in the meantime.
        match received.iter().filter(|received| received.request == first).count() {
            1 => assert_eq!(outcome, Outcome::Ok(Done::Put)),
            _ => assert!(!matches!(outcome, Outcome::Fail(_))),
        }
    }
}

#[test]
fn requests_find_the_leader_and_later_ones_start_there() {
    let script = |node, _, _: &str| match node {
        1 => Some(ResponseBody::Redirect(Some(NodeId(2)))),
        _ => reply(found(b"v")),
    };
    let mut it = Piped::to(2, script, TIMEOUT);
    for first in [1, 2] {
        (0..50).for_each(|tag| it.pipeline.submit(tag, Request::Get { key: b"k" }));
        assert_eq!(it.outcomes(), all(50, Outcome::Ok(Done::Found(b"v"[..].into()))));
        assert_eq!(it.received()[0].node, first);
    }
}

#[test]
fn long_and_short_requests_travel_side_by_side() {
    let (cluster, received) = serving(1, willing, 11);
    let pipeline = Pipeline::connect(&cluster, None, TIMEOUT).expect("a socket");
    let (mut it, large) = (Piped { pipeline, received }, vec![b'l'; PAIR_BYTES_MAX - 1]);
    for tag in 0..10 {
        let value = if tag % 2 == 0 { &large[..] } else { b"short" };
        it.pipeline.submit(tag, Request::Put { key: b"k", value });
    }
    assert_eq!(it.outcomes(), all(10, Outcome::Ok(Done::Put)));
}

#[test]
fn timeouts_and_size_limits_have_different_outcomes() {
    let mut it = Piped::to(1, |_, _, _| None, Duration::from_millis(300));
    it.put(0);
    it.pipeline.submit(1, Request::Get { key: b"k" });
    it.pipeline.submit(2, Request::Get { key: &[0; 1025] });
    it.pipeline.submit(3, Request::Status { node: NodeId(1) });
    let no_reply = Outcome::Indeterminate(Cause::NoReply);
    let too_large = Outcome::Fail(Failure::TooLarge { size_bytes_max: 1024 });
    let not_sent = Outcome::Fail(Failure::NotSent(Cause::NoReply));
    let expected = [(0, not_sent), (1, no_reply.clone()), (2, too_large), (3, no_reply)];
    assert_eq!(it.outcomes(), expected);
    assert_eq!(it.pipeline.poll(Duration::ZERO), None);
}

#[test]
fn timeouts_may_be_unlimited() {
    let mut it = Piped::to(1, willing, Duration::MAX);
    it.put(0);
    let completion = it.pipeline.poll(Duration::MAX).expect("a reply");
    assert_eq!(completion.outcome, Outcome::Ok(Done::Put));
}
