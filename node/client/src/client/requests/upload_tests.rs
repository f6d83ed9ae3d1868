//! Tests of large requests, over a link whose room the test sets.

use super::super::directory::Directory;
use super::super::transport::Way;
use super::tests::{TIMEOUT, requests_to_three};
use super::*;
use crate::wire::WriteState;
use crate::wire::{self, Reply};

const COUNT: usize = 8;

struct RecordingLink {
    now: Instant,
    directory: Directory,
    /// The node and the number of each sent request.
    sent: Vec<(NodeId, u64)>,
    sent_max: usize,
}

impl Transport for RecordingLink {
    fn now(&self) -> Instant {
        self.now
    }

    fn directory(&mut self) -> &mut Directory {
        &mut self.directory
    }

    fn add(&mut self, _: NodeId) {}

    fn send(&mut self, node: NodeId, request: &wire::Request<'_>, _: Way, _: Instant) -> bool {
        self.sent.push((node, request.number));
        true
    }

    fn has_room(&self, _: NodeId) -> bool {
        self.sent.len() < self.sent_max
    }

    fn flush(&mut self) {}

    fn receive(&mut self, _: Instant, _: impl FnMut(NodeId, Event)) {}

    fn has_more(&self) -> bool {
        false
    }
}

struct Uploading {
    requests: Requests,
    link: RecordingLink,
}

impl Uploading {
    /// Submits large puts while node 1 leads. Their first timeout is 900 ms.
    fn new(sent_max: usize) -> Uploading {
        Uploading::with_timeout(sent_max, TIMEOUT)
    }

    fn with_timeout(sent_max: usize, timeout: Duration) -> Uploading {
        let now = Instant::now();
        let mut requests = requests_to_three(timeout, now);
        requests.groups[0].leader = Some(NodeId(1));
        requests.groups[0].latency.add(now, now + Duration::from_millis(300));
        requests.groups[0].sessions.opened(SessionId(1));
        for _ in 0..COUNT {
            requests.submit(0, Request::Put { key: b"k", value: &[0; 5_000] }, now);
        }
        let mut link =
            RecordingLink { now, directory: Directory::default(), sent: Vec::new(), sent_max };
        requests.exchange(&mut link);
        Uploading { requests, link }
    }

    fn respond_to_oldest(&mut self, from: NodeId, body: ResponseBody) {
        let number = self.requests.pending[0].number;
        let response = Response { client: 7, number, group: GroupId(0), body };
        self.requests.handle_event(from, Event::Response(response), self.link.now);
    }

    /// Returns how many different requests are sent in this time.
    fn count_sent(&mut self, duration_ms: u64) -> usize {
        self.link.sent.clear();
        for _ in 0..duration_ms {
            self.link.now += Duration::from_millis(1);
            self.requests.exchange(&mut self.link);
        }
        std::collections::BTreeSet::from_iter(self.link.sent.iter().map(|(_, number)| *number))
            .len()
    }
}

#[test]
fn blocked_requests_follow_the_redirect_of_the_first() {
    let mut uploading = Uploading::new(1);
    uploading.respond_to_oldest(NodeId(1), ResponseBody::Redirect(Some(NodeId(3))));
    uploading.link.sent_max = usize::MAX;
    assert_eq!(uploading.count_sent(1), COUNT);
    assert!(uploading.link.sent.iter().all(|(node, _)| *node == NodeId(3)));
}

#[test]
fn blocked_requests_follow_a_reply_of_a_new_leader() {
    let mut uploading = Uploading::new(1);
    uploading.respond_to_oldest(NodeId(2), ResponseBody::Reply(crate::wire::Reply::Put));
    uploading.link.sent_max = usize::MAX;
    assert_eq!(uploading.count_sent(1), COUNT - 1);
    assert!(uploading.link.sent.iter().all(|(node, _)| *node == NodeId(2)));
}

#[test]
fn only_the_oldest_request_is_repeated_while_no_node_replies() {
    let mut uploading = Uploading::new(usize::MAX);
    assert_eq!(uploading.count_sent(4_900), 1);
}

#[test]
fn all_requests_are_repeated_when_the_oldest_has_found_another_leader() {
    let mut uploading = Uploading::new(usize::MAX);
    assert_eq!(uploading.count_sent(950), 1);
    uploading.respond_to_oldest(NodeId(2), ResponseBody::Reply(Reply::Put));
    assert_eq!(uploading.count_sent(100), COUNT - 1);
}

#[test]
fn refusal_is_definite_only_for_the_only_copy() {
    for has_other_copy in [false, true] {
        let mut uploading = Uploading::new(usize::MAX);
        let mut leader = NodeId(1);
        if has_other_copy {
            // A deposed leader redirects the writes in its log, which its successor may decide.
            leader = NodeId(2);
            uploading.respond_to_oldest(NodeId(1), ResponseBody::Redirect(Some(leader)));
            assert_eq!(uploading.count_sent(1), 1);
        }
        let Uploading { mut requests, link } = uploading;
        let number = requests.pending[0].number;
        for (number, body) in
            [(number, ResponseBody::State(WriteState::Refused)), (number, ResponseBody::Busy)]
        {
            requests.handle_event(
                leader,
                Event::Response(Response { client: 7, number, group: GroupId(0), body }),
                link.now,
            );
        }
        requests.check_time(link.now + TIMEOUT);
        let expected = if has_other_copy {
            Outcome::Indeterminate(Cause::NoReply)
        } else {
            Outcome::Fail(Failure::NotSent(Cause::Overloaded))
        };
        assert_eq!(requests.completion().map(|completion| completion.outcome), Some(expected));
    }
}

#[test]
fn unknown_outcome_after_a_refusal_names_the_overload() {
    let Uploading { mut requests, link } = Uploading::new(usize::MAX);
    let number = requests.pending[0].number;
    let refusal = Response {
        client: 7,
        number,
        group: GroupId(0),
        body: ResponseBody::State(WriteState::Refused),
    };
    requests.handle_event(NodeId(1), Event::Response(refusal), link.now);
    // The next attempt gets no response.
    requests.pending[0].sent_count = 1;
    requests.check_time(link.now + TIMEOUT);
    assert_eq!(requests.completion().unwrap().outcome, Outcome::Indeterminate(Cause::Overloaded));
}

#[test]
fn flood_of_reads_waits_in_the_client_and_each_prompt_reply_releases_two() {
    let mut uploading = Uploading::new(usize::MAX);
    uploading.requests = requests_to_three(TIMEOUT, uploading.link.now);
    uploading.requests.groups[0].leader = Some(NodeId(1));
    for _ in 0..1_000 {
        uploading.requests.submit(0, Request::Get { key: b"k" }, uploading.link.now);
    }
    assert_eq!(uploading.count_sent(1), 64);
    uploading.respond_to_oldest(
        NodeId(1),
        ResponseBody::Reply(crate::wire::Reply::Found(Default::default())),
    );
    assert_eq!(uploading.count_sent(1), 2);
}

#[test]
fn late_write_limits_the_next_ones_only_until_the_overload_has_ended() {
    for (pause, expected) in [(Duration::ZERO, 16), (2 * TIMEOUT, 100)] {
        let mut uploading = Uploading::new(usize::MAX);
        let Uploading { requests, link } = &mut uploading;
        for place in 0..COUNT {
            let number = requests.pending[place].number;
            let refusal = Response {
                client: 7,
                number,
                group: GroupId(0),
                body: ResponseBody::State(WriteState::Late),
            };
            requests.handle_event(NodeId(1), Event::Response(refusal), link.now);
            let outcome = requests.completion().unwrap().outcome;
            assert_eq!(outcome, Outcome::Fail(Failure::NotSent(Cause::Overloaded)));
        }

        link.now += pause;
        for _ in 0..100 {
            requests.submit(0, Request::Put { key: b"k", value: b"v" }, link.now);
        }
        assert_eq!(uploading.count_sent(1), expected);
    }
}

#[test]
fn wait_after_an_upload_does_not_count_the_time_at_earlier_nodes() {
    let wait_after = |earlier_s| {
        let mut uploading = Uploading::with_timeout(usize::MAX, 10 * TIMEOUT);
        uploading.link.now += Duration::from_secs(earlier_s);
        uploading.respond_to_oldest(NodeId(1), ResponseBody::Redirect(Some(NodeId(2))));
        uploading.count_sent(1);

        let Uploading { mut requests, link } = uploading;
        let timeout = |requests: &Requests| requests.pending[0].search.as_ref().unwrap().until();
        let now = timeout(&requests);
        requests.pending[0].was_uploading = true;
        requests.postpone_uploads(&link, now);
        timeout(&requests) - now
    };
    assert!(wait_after(0) > Duration::from_secs(1));
    assert!(wait_after(3) < wait_after(0) + Duration::from_secs(1));
}
