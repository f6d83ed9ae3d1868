use super::test_pair::{End, NODE, Pair, Path};
use super::*;
use crate::wire::{CLIENT, ResponseBody};

#[test]
fn messages_arrive_once_and_in_order_despite_loss_and_reordering() {
    for (lost_percent, delay_ms_max) in [(0, 0), (10, 0), (0, 20), (20, 5)] {
        let mut pair = Pair::new();
        pair.send(0..40);
        let arrived = pair.finish(Path { lost_percent, delay_ms_max, ..Path::default() });
        assert_eq!(arrived, Vec::from_iter(0..40));
    }
}

#[test]
fn messages_arrive_over_a_path_that_damages_offloaded_datagrams() {
    let mut pair = Pair::new();
    let start = pair.now;
    pair.send(0..40);
    assert_eq!(
        pair.finish(Path { loses_offloaded: true, ..Path::default() }),
        Vec::from_iter(0..40)
    );
    assert!(pair.now - start < Duration::from_millis(300), "{:?}", pair.now - start);
}

#[test]
fn messages_arrive_after_more_gaps_than_an_acknowledgement_can_name() {
    let path = Path { added_delay_ms: 50, ..Path::default() };
    let mut pair = Pair::new();
    pair.send(0..250);
    pair.run(path, Duration::from_millis(650));
    pair.run(Path { lost_percent: 50, ..path }, Duration::from_millis(100));
    assert_eq!(pair.finish(path).len(), 250);
}

#[test]
fn queue_for_a_silent_peer_is_dropped_and_the_stream_then_works_again() {
    let mut pair = Pair::new();
    pair.send(0..40);
    assert!(pair.finish(Path { lost_percent: 100, ..Path::default() }).is_empty());
    assert!(pair.ends[0].packer.next_number() < 30, "the first window, and probes");
    pair.send(40..42);
    assert_eq!(pair.finish(Path::default()), [40, 41]);
}

#[test]
fn no_message_arrives_twice_after_an_end_has_dropped_its_part() {
    let interruptions: [fn(&mut Pair); 3] = [
        |pair| pair.ends[0].stream.sender.reset(),
        |pair| pair.ends[1].stream.drop_incomplete(),
        |pair| {
            let arrived = std::mem::take(&mut pair.ends[1].arrived);
            pair.ends[1] = End { arrived, ..End::new(NODE, CLIENT, 2) };
        },
    ];
    for interrupt in interruptions {
        let mut pair = Pair::new();
        pair.send(0..40);
        pair.run(Path::default(), Duration::from_millis(7));
        interrupt(&mut pair);
        let before = pair.finish(Path::default()).len() as u64;
        assert!((1..40).contains(&before), "{before}");
        pair.send(40..42);
        assert_eq!(pair.finish(Path::default()), Vec::from_iter((0..before).chain(40..42)));
    }
}

#[test]
fn packets_of_a_replaced_node_do_not_disturb_the_stream_to_its_successor() {
    let mut pair = Pair::new();
    let mut replaced = End::new(NODE, CLIENT, DiskId(7).boot(1));
    pair.send(0..40);
    for _ in 0..10 {
        pair.run(Path::default(), Duration::from_millis(3));
        replaced.packer.small_frame(GroupId(0), |_| (kind::BUSY, 0));
        let datagram = replaced.packer.seal(1).next().unwrap().contents;
        let End { keyring, stream, .. } = &mut pair.ends[0];
        stream.receive(&keyring.open(datagram, &mut Vec::new()).unwrap().0, pair.now).unwrap();
    }
    assert_eq!(pair.finish(Path::default()), Vec::from_iter(0..40));
}

#[test]
fn arbitrary_frames_cause_no_panic_and_fill_no_memory() {
    let mut pair = Pair::new();
    let Pair { ends: [client, node], random, now, .. } = &mut pair;
    let mut number = || match random.below(4) {
        0 => u64::MAX - random.below(300),
        1 => random.below(1 << 21),
        2 => random.below(3_000),
        _ => 0,
    };
    for _ in 0..3_000 {
        client.stream.push(GroupId(0), 0, |_| (kind::STATUS, 0));
        client.stream.transmit(&mut client.packer, *now);
        client.packer.release();
        let (stream, offset, packet, complete) = (number() % 2, number(), number(), number());
        let bytes = &vec![number() as u8; (number() % 200) as usize];
        let arrival_us = number() as u32;
        let ack_interval = Duration::from_millis(number());
        let ack =
            Ack { stream, packet, arrival_us, complete, ranges: Vec::new(), is_abandoned: false };
        node.packer.small_frame(GroupId(0), |frame| {
            Segment { stream, offset, bytes, ack_interval }.encode(frame)
        });
        node.packer.small_frame(GroupId(0), |frame| ack.encode(frame));
        for run in node.packer.seal(1) {
            let _ = client
                .stream
                .receive(&client.keyring.open(run.contents, &mut Vec::new()).unwrap().0, *now);
        }
        client.stream.take_messages();
        assert!(client.stream.incomplete_bytes() < 2 << 20);
        *now += Duration::from_millis(1);
    }
}

/// Returns a pair whose only measured round trip includes a pause of the node.
fn pair_after_a_pause() -> Pair {
    let mut pair = Pair::new();
    pair.send(0..1);
    pair.run(Path::default(), Duration::from_micros(1));
    pair.now += Duration::from_secs(3);
    assert_eq!(pair.finish(Path::default()), [0]);
    pair
}

#[test]
fn pause_of_the_peer_does_not_slow_later_messages() {
    let mut pair = pair_after_a_pause();
    let start = pair.now;
    pair.send(1..10);
    assert_eq!(pair.finish(Path::default()), Vec::from_iter(0..10));
    assert!(pair.now - start < Duration::from_millis(30), "{:?}", pair.now - start);
}

#[test]
fn loss_after_a_pause_is_repaired_soon_if_the_peer_sends_heartbeats() {
    let mut pair = pair_after_a_pause();
    let start = pair.now;
    pair.send(1..2);
    let [client, node] = &mut pair.ends;
    client.stream.transmit(&mut client.packer, start);
    assert!(client.packer.seal(1).count() > 0, "these datagrams are lost");

    node.packer.small_frame(GroupId(0), |_| (kind::BUSY, 0));
    assert_eq!(pair.finish(Path::default()), [0, 1]);
    assert!(pair.now - start < Duration::from_millis(100), "{:?}", pair.now - start);
}

#[test]
fn peer_that_sends_but_never_acknowledges_is_stalled() {
    let mut pair = Pair::new();
    pair.send(0..1);
    let [client, node] = &mut pair.ends;
    for tick in 0..40 {
        let now = pair.now + Duration::from_millis(25 * tick);
        node.packer.small_frame(GroupId(0), |_| (kind::BUSY, 0));
        client.receive(node.packer.seal(1).next().unwrap().contents, now);
        client.stream.transmit(&mut client.packer, now);
    }
    assert!(client.stream.is_stalled());
}

#[test]
fn reliable_response_reaches_a_client_that_does_not_poll() {
    let [mut client, mut node] = Pair::new().ends;
    let response = Response { client: 1, number: 2, group: GroupId(0), body: ResponseBody::Busy };
    node.stream.reliable_response(&mut node.packer, &response, 2).unwrap();
    assert_eq!(Vec::from_iter(node.stream.queued()), [&2]);

    let (datagram, mut frames) = (node.packer.seal(1).next().unwrap().contents, Vec::new());
    let (packet, _) = client.keyring.open(datagram, &mut frames).unwrap();
    assert_eq!(packet.frames().next().unwrap().response(), Ok(response));
}

#[test]
#[ignore = "slow"]
fn stream_keeps_most_of_its_rate_over_a_narrow_return_path() {
    for return_kbit_per_s in [48, 100, 400, 8_000] {
        for (burst_bytes, added_delay_ms) in [(0, 0), (2_000, 0), (0, 10), (2_000, 10)] {
            let kbit_per_s = Some([8_000, return_kbit_per_s]);
            let path = Path { kbit_per_s, burst_bytes, added_delay_ms, ..Path::default() };
            let mut pair = Pair::new();
            pair.saturate(path, Duration::from_secs(3));
            let share = pair.saturate(path, Duration::from_secs(10));
            assert!(share > 0.55, "{path:?}: {share}");
            let is_short =
                pair.waited_max.iter().all(|waited| *waited < Duration::from_millis(120));
            assert!(is_short, "{path:?}: {:?}", pair.waited_max);
        }
    }
}

#[test]
#[ignore = "slow"]
fn drifting_clock_does_not_hide_a_queue() {
    // On a short path, the queue runs empty now and then, which corrects the estimate anyway.
    let path = Path {
        kbit_per_s: Some([2_000; 2]),
        added_delay_ms: 10,
        drift_ppm: 200,
        ..Path::default()
    };
    let mut pair = Pair::new();
    pair.saturate(path, Duration::from_secs(200));
    let share = pair.saturate(path, Duration::from_secs(5));
    assert!(share > 0.75, "{share}");
    assert!(pair.waited_max[0] < Duration::from_millis(30), "{:?}", pair.waited_max);
}

#[test]
#[ignore = "slow"]
fn stream_fills_a_route_that_has_become_longer() {
    let path = Path { kbit_per_s: Some([8_000; 2]), ..Path::default() };
    let longer = Path { added_delay_ms: 20, ..path };
    let mut pair = Pair::new();
    pair.saturate(path, Duration::from_secs(1));
    pair.saturate(longer, Duration::from_secs(2));
    let share = pair.saturate(longer, Duration::from_secs(5));
    assert!(share > 0.65, "{share}");
}

#[test]
fn idle_stream_keeps_its_window_for_longer_on_a_long_path() {
    for (added_delay_ms, idle_s, is_kept) in [(5, 2, false), (100, 2, true), (500, 12, false)] {
        let path = Path { added_delay_ms, ..Path::default() };
        let mut pair = Pair::new();
        let initial_bytes = pair.ends[0].stream.sender.window_bytes();
        pair.send(0..20);
        pair.run(path, Duration::from_secs(60));
        pair.now += Duration::from_secs(idle_s);
        pair.send_small(path, Duration::from_millis(1));
        let window_bytes = pair.ends[0].stream.sender.window_bytes();
        assert_eq!(window_bytes > initial_bytes, is_kept, "{added_delay_ms} ms");
    }
}

#[test]
fn client_keeps_the_interval_of_acknowledgements_only_within_a_message() {
    let Pair { ends: [mut client, mut node], now, .. } = Pair::new();
    // An empty message, one byte at a time.
    let mut acknowledged = Vec::new();
    for offset in 0..MESSAGE_HEADER_BYTES as u64 {
        let segment =
            Segment { stream: 0, offset, bytes: &[0], ack_interval: Duration::from_millis(30) };
        node.packer.small_frame(GroupId(0), |frame| segment.encode(frame));
        let datagram = node.packer.seal(1).next().unwrap().contents;
        client
            .stream
            .receive(&client.keyring.open(datagram, &mut Vec::new()).unwrap().0, now)
            .unwrap();
        client.stream.take_messages();
        client.stream.acknowledge(&mut client.packer, now);
        acknowledged.extend(client.packer.seal(1).map(|_| offset));
    }
    assert_eq!(acknowledged, [0, 9]);
}

#[test]
fn heartbeat_from_a_new_disk_ends_the_backoff_of_the_probes() {
    let mut pair = Pair::new();
    pair.send(0..1);
    pair.finish(Path::default());
    pair.send(1..2);
    pair.run(Path { lost_percent: 100, ..Path::default() }, Duration::from_secs(3));
    let [client, node] = &mut pair.ends;
    client.stream.transmit(&mut client.packer, pair.now);
    assert!(client.packer.seal(1).count() > 0, "this probe is lost, too");

    let start = pair.now;
    *node = End::new(NODE, CLIENT, DiskId(7).boot(1));
    node.packer.small_frame(GroupId(0), |_| (kind::BUSY, 0));
    pair.finish(Path::default());
    pair.send(2..3);
    assert_eq!(pair.finish(Path::default()), [2]);
    assert!(pair.now - start < Duration::from_millis(150), "{:?}", pair.now - start);
}

#[test]
fn sender_on_a_busy_host_sends_more_than_one_burst_in_each_time_slice() {
    let idle = Path { kbit_per_s: Some([40_000; 2]), ..Path::default() };
    let busy = Path { slice_ms: 50, ..idle };
    let mut pair = Pair::new();
    pair.saturate(idle, Duration::from_millis(100));
    pair.saturate(busy, Duration::from_secs(3));
    let share = pair.saturate(busy, Duration::from_secs(3));
    // The window allows 0.066 in round trips of two slices. Bursts of the usual length would reach half of that.
    assert!(share > 0.05, "{share}");
}
