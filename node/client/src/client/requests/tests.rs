//! Tests of the requests of a client, without a socket.

use super::*;
use crate::wire::Reply;
use std::path::Path;

const NODE: NodeId = NodeId(1);
pub(super) const TIMEOUT: Duration = Duration::from_secs(5);

fn requests(now: Instant) -> Requests {
    let text = br#"{"cluster": "c", "nodes": [{"id": 1, "address": "127.0.0.1:1"}]}"#;
    let cluster = Cluster::parse(Path::new("c.json"), text).expect("valid");
    Requests::new(&cluster, 7, TIMEOUT, now)
}

pub(super) fn requests_to_three(timeout: Duration, now: Instant) -> Requests {
    let text = br#"{"cluster": "c", "nodes": [{"id": 1, "address": "127.0.0.1:1"},
        {"id": 2, "address": "127.0.0.1:2"}, {"id": 3, "address": "127.0.0.1:3"}]}"#;
    let cluster = Cluster::parse(Path::new("c.json"), text).expect("valid");
    Requests::new(&cluster, 7, timeout, now)
}

fn reply(requests: &mut Requests, number: u64, reply: Reply, now: Instant) {
    let (client, group, body) = (7, GroupId(0), ResponseBody::Reply(reply));
    requests.handle_event(NODE, Event::Response(Response { client, number, group, body }), now);
}

#[test]
fn late_reply_does_not_complete_a_newer_request() {
    let now = Instant::now();
    let mut requests = requests(now);
    requests.submit(1, Request::Get { key: b"k" }, now);
    let first = requests.pending[0].number;
    let late = now + TIMEOUT;
    requests.check_time(late);
    let (outcome, latency) = (Outcome::Indeterminate(Cause::NoReply), TIMEOUT);
    assert_eq!(requests.completion(), Some(Completion { tag: 1, outcome, latency }));

    requests.submit(2, Request::Delete { key: b"k" }, late);
    requests.submit(3, Request::Get { key: b"k" }, late);
    assert_eq!(
        requests.pending.len(),
        3,
        "the free place is reused, and one is added to open a session"
    );
    for number in [first, 0, u64::MAX] {
        reply(&mut requests, number, Reply::NotFound, late);
        assert_eq!(requests.completion(), None);
    }
    let number = requests.pending[2].number;
    reply(&mut requests, number, Reply::NotFound, late);
    let (outcome, latency) = (Outcome::Fail(Failure::Missing), Duration::ZERO);
    assert_eq!(requests.completion(), Some(Completion { tag: 3, outcome, latency }));
}

#[test]
fn burst_of_commands_opens_its_sessions_together() {
    let now = Instant::now();
    let mut requests = requests(now);
    for tag in 0..3 * WINDOW {
        requests.submit(tag, Request::Delete { key: b"k" }, now);
    }
    assert_eq!(requests.pending.iter().filter(|pending| pending.kind == Kind::Open).count(), 3);
}

#[test]
fn reply_to_a_request_for_one_node_only_adds_members() {
    let now = Instant::now();
    let mut requests = requests_to_three(TIMEOUT, now);
    let group = GroupId(0);
    requests.submit(1, Request::HandOver { node: NODE, group, to: None }, now);
    let number = requests.pending[0].number;
    let nodes = vec![(NodeId(4), "127.0.0.1:4".parse().expect("an address"))];
    let body = ResponseBody::Joined { leader: Some(NodeId(4)), nodes };
    requests.handle_event(NODE, Event::Response(Response { client: 7, number, group, body }), now);
    assert!(requests.completion().is_some());
    assert_eq!(requests.groups[0].members[..], [1, 2, 3, 4].map(NodeId));
}

#[test]
fn pages_of_a_copy_are_requested_only_from_the_node_that_holds_it() {
    let mut now = Instant::now();
    let mut requests = requests_to_three(TIMEOUT, now);
    let group = GroupId(0);
    requests.submit(1, Request::Page { group, index: 7, from: b"" }, now);
    let number = requests.pending[0].number;
    let body = ResponseBody::Reply(Reply::Found([0; 16].as_slice().into()));
    let response = Response { client: 7, number, group, body };
    requests.handle_event(NodeId(2), Event::Response(response), now);
    assert!(requests.completion().is_some());
    requests.submit(1, Request::Page { group, index: 7, from: b"k" }, now);
    while let Some(search) = &requests.pending[0].search {
        assert_eq!(search.target(), NodeId(2));
        now = requests.next_check();
        requests.check_time(now);
    }
}

#[test]
fn dead_leader_is_left_after_slow_replies_although_the_timeout_is_short() {
    let mut now = Instant::now();
    let mut requests = requests_to_three(Duration::from_millis(500), now);
    for _ in 0..20 {
        requests.submit(1, Request::Get { key: b"k" }, now);
        now += Duration::from_millis(240);
        let number = requests.pending[0].number;
        reply(&mut requests, number, Reply::NotFound, now);
        assert!(requests.completion().is_some());
    }
    requests.submit(1, Request::Get { key: b"k" }, now);
    let mut tried = Vec::new();
    while let Some(search) = &requests.pending[0].search {
        tried.push(search.target());
        now = requests.next_check();
        requests.check_time(now);
    }
    tried.dedup();
    assert_eq!(tried, [NodeId(1), NodeId(2)]);
}

#[test]
fn command_waiting_for_a_session_has_its_own_deadline() {
    let now = Instant::now();
    let mut requests = requests(now);
    requests.submit(1, Request::Delete { key: b"k" }, now);
    let later = now + TIMEOUT / 2;
    requests.submit(2, Request::Delete { key: b"k" }, later);
    assert!(requests.next_check() < now + TIMEOUT);
    requests.check_time(now + TIMEOUT);
    let completed = requests.completion().map(|completion| (completion.tag, completion.outcome));
    assert_eq!(completed, Some((1, Outcome::Fail(Failure::NotSent(Cause::NoReply)))));
    assert_eq!(requests.completion(), None);
    // No session was opened in time. Another attempt starts, because a command is still
    // waiting.
    let opening: Vec<&Pending> =
        requests.pending.iter().filter(|p| p.number != 0 && p.kind == Kind::Open).collect();
    assert_eq!(opening.len(), 1);
    assert_eq!(opening[0].started, now + TIMEOUT);
}

/// Submits a read, and replies to it after `latency`. Returns its first timeout.
fn read_taking(requests: &mut Requests, now: &mut Instant, latency: Duration) -> Duration {
    requests.submit(1, Request::Get { key: b"k" }, *now);
    let timeout = requests.pending[0].search.as_ref().expect("it was sent").until() - *now;
    *now += latency;
    requests.check_time(*now);
    let number = requests.pending[0].number;
    reply(requests, number, Reply::NotFound, *now);
    assert!(requests.completion().is_some());
    timeout
}

#[test]
fn lost_requests_do_not_prolong_later_timeouts() {
    let mut now = Instant::now();
    let mut requests = requests(now);
    let first = read_taking(&mut requests, &mut now, Duration::from_millis(1));
    for _ in 0..20 {
        read_taking(&mut requests, &mut now, Duration::from_secs(1));
        read_taking(&mut requests, &mut now, Duration::from_millis(1));
    }
    assert_eq!(read_taking(&mut requests, &mut now, Duration::ZERO), first);
}

#[test]
fn timeout_grows_beyond_a_long_round_trip() {
    let mut now = Instant::now();
    let mut requests = requests(now);
    let round_trip = Duration::from_millis(350);
    let timeouts = [(); 8].map(|()| read_taking(&mut requests, &mut now, round_trip));
    assert!(timeouts[2..].iter().all(|timeout| *timeout > round_trip), "{timeouts:?}");
}

#[test]
fn member_in_a_late_redirect_is_tried_by_all_requests() {
    let now = Instant::now();
    let mut requests = requests(now);
    requests.submit(1, Request::Get { key: b"k" }, now);
    requests.submit(2, Request::Get { key: b"k" }, now);
    let number = requests.pending[0].number;
    reply(&mut requests, number, Reply::NotFound, now);

    let nodes = vec![(NodeId(4), "127.0.0.1:4".parse().expect("an address"))];
    let body = ResponseBody::Joined { leader: None, nodes };
    let late = Response { client: 7, number, group: GroupId(0), body };
    requests.handle_event(NODE, Event::Response(late), now);
    assert_eq!(requests.groups[0].members[..], [NODE, NodeId(4)]);
    let search = requests.pending[1].search.as_ref().expect("it is pending");
    assert_eq!(search.nodes()[..], [NODE, NodeId(4)]);
}

#[test]
fn distant_leader_is_awaited_again_after_its_late_challenge() {
    let mut now = Instant::now();
    let mut requests = requests_to_three(TIMEOUT, now);
    requests.submit(1, Request::Get { key: b"k" }, now);
    now += Duration::from_millis(100);
    requests.check_time(now);
    requests.handle_event(NODE, Event::Challenge, now);

    let number = requests.pending[0].number;
    let redirect =
        Response { client: 7, number, group: GroupId(0), body: ResponseBody::Redirect(Some(NODE)) };
    requests.handle_event(NodeId(2), Event::Response(redirect), now);
    let search = requests.pending[0].search.as_ref().expect("it is pending");
    assert_eq!((search.target(), search.until() - now), (NODE, Duration::from_millis(150)));
}
