//! Paths that reorder packets, in virtual time. The control is a path with the same delays that keeps the order.

use super::test_pair::{End, Pair, Path};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);
/// The round trip in milliseconds, and the jitter in microseconds.
const DELAYS: [(u64, u64); 6] =
    [(2, 3_000), (20, 1_000), (20, 10_000), (20, 30_000), (100, 1_000), (100, 20_000)];

fn path(round_trip_ms: u64, jitter_us: u64, mbit_per_s: u64) -> Path {
    Path {
        added_delay_ms: round_trip_ms / 2 - 1,
        jitter_us: [jitter_us; 2],
        kbit_per_s: Some([1_000 * mbit_per_s; 2]),
        ..Path::default()
    }
}

fn ordered(path: Path) -> Path {
    Path { keeps_order: true, ..path }
}

fn assert_keeps_rate(path: Path, ratio_min: f64) {
    let [share, control] = [path, ordered(path)].map(|path| Pair::new().saturate(path, 3 * SECOND));
    assert!(share > ratio_min * control, "{path:?}: {share}, in order {control}");
}

/// Lets the client and the node exchange single datagrams, in the order that a test chooses.
struct Dialogue(Pair);

impl Dialogue {
    /// Returns the datagrams of one request, too. The node's acknowledgements then arrive after `round_trip`.
    fn start(pair: Pair, round_trip: Duration) -> (Dialogue, Vec<Vec<u8>>) {
        let mut dialogue = Dialogue(pair);
        dialogue.0.send(3..4);
        let datagrams = dialogue.transmit(0);
        dialogue.0.now += round_trip;
        (dialogue, datagrams)
    }

    fn transmit(&mut self, from: usize) -> Vec<Vec<u8>> {
        let End { stream, packer, .. } = &mut self.0.ends[from];
        stream.transmit(packer, self.0.now);
        packer.seal(1).map(|run| run.contents.to_vec()).collect()
    }

    /// Returns the node's acknowledgement of these datagrams.
    fn deliver(&mut self, datagrams: &[Vec<u8>]) -> Vec<u8> {
        for datagram in datagrams {
            self.0.ends[1].receive(datagram, self.0.now);
        }
        self.transmit(1).remove(0)
    }

    /// Also delivers the acknowledgement. Returns what the client sends then.
    fn exchange(&mut self, datagrams: &[Vec<u8>]) -> Vec<Vec<u8>> {
        let ack = self.deliver(datagrams);
        self.0.ends[0].receive(&ack, self.0.now);
        self.transmit(0)
    }

    fn window_bytes(&self) -> usize {
        self.0.ends[0].stream.window_bytes()
    }
}

#[test]
fn overtaken_segment_is_not_repeated_within_a_millisecond() {
    let (mut dialogue, sent) = Dialogue::start(Pair::new(), Duration::from_micros(100));
    dialogue.exchange(&sent[1..2]);
    dialogue.0.now += Duration::from_micros(800);
    assert_eq!(dialogue.transmit(0).len(), 0);
    dialogue.0.now += Duration::from_micros(100);
    assert_eq!(dialogue.transmit(0).len(), 1);
}

#[test]
fn overtaken_acknowledgement_does_not_delay_a_repeat() {
    let (mut dialogue, sent) = Dialogue::start(Pair::new(), Duration::from_millis(8));
    let overtaken = dialogue.deliver(&sent[..4]);
    dialogue.exchange(&sent[5..6]);
    dialogue.0.ends[0].receive(&overtaken, dialogue.0.now);
    dialogue.0.now += Duration::from_millis(1);
    assert_eq!(dialogue.transmit(0).len(), 1);
}

/// Returns two originals that seem lost and their repeats, too.
fn after_a_reduction() -> (Dialogue, [Vec<Vec<u8>>; 2]) {
    let mut pair = Pair::new();
    pair.send(0..10);
    pair.finish(Path::default());
    let grown_bytes = pair.ends[0].stream.window_bytes();

    let (mut dialogue, mut sent) = Dialogue::start(pair, Duration::from_millis(2));
    let repeats = dialogue.exchange(&sent.split_off(2));
    assert_eq!(repeats.len(), 2);
    assert!(dialogue.window_bytes() < grown_bytes);
    (dialogue, [sent, repeats])
}

#[test]
fn window_is_restored_when_the_last_missing_original_arrives() {
    let (mut dialogue, [originals, _]) = after_a_reduction();
    let reduced_bytes = dialogue.window_bytes();
    dialogue.exchange(&originals[..1]);
    assert_eq!(dialogue.window_bytes(), reduced_bytes);
    dialogue.exchange(&originals[1..]);
    assert!(dialogue.window_bytes() > reduced_bytes);
}

#[test]
fn window_stays_reduced_if_one_loss_is_real() {
    let (mut dialogue, [originals, repeats]) = after_a_reduction();
    let reduced_bytes = dialogue.window_bytes();
    dialogue.exchange(&originals[..1]);
    dialogue.exchange(&repeats);
    assert_eq!(dialogue.window_bytes(), reduced_bytes);
}

#[test]
fn small_messages_are_neither_delayed_nor_repeated() {
    for (round_trip_ms, jitter_us) in DELAYS {
        let path = path(round_trip_ms, jitter_us, 100);
        let mut pair = Pair::new();
        let count = 2_000;
        for _ in 0..count {
            pair.send_small(path, Duration::from_micros(500));
        }

        let last_sent = pair.now;
        assert_eq!(pair.finish(path).len(), count);
        let round_trip_max = Duration::from_micros(1_000 * round_trip_ms + 2 * jitter_us);
        assert!(pair.now - last_sent < 2 * round_trip_max, "{path:?}: {:?}", pair.now - last_sent);
        let packets = pair.ends[0].packer.next_number() as usize;
        assert!(packets < count + count / 50, "{path:?}: {packets}");
    }
}

/// Returns for how long the loss of one among many small messages holds up the others.
fn repair_ms(pair: &mut Pair, path: Path) -> u64 {
    let pause = Duration::from_millis(1);
    let arrived = pair.finish(path).len();
    pair.send_small(Path { lost_percent: 100, ..path }, pause);
    let mut waited_ms = 1;
    while pair.ends[1].arrived.len() == arrived {
        pair.send_small(path, pause);
        waited_ms += 1;
    }
    waited_ms
}

#[test]
fn repairs_become_quick_again_after_the_reordering_has_ended() {
    let calm = path(20, 0, 100);
    let quick_ms = repair_ms(&mut Pair::new(), calm);
    let mut pair = Pair::new();
    pair.send(0..40);
    pair.finish(path(20, 30_000, 100));

    let repairs_ms = Vec::from_iter((0..33).map(|_| repair_ms(&mut pair, calm)));
    assert!((quick_ms + 10..quick_ms + 100).contains(&repairs_ms[0]), "{repairs_ms:?}");
    assert!(repairs_ms[32] <= quick_ms + 1, "{quick_ms}, {repairs_ms:?}");
}

#[test]
#[ignore = "slow"]
fn stream_keeps_its_rate_despite_reordering() {
    for (round_trip_ms, jitter_us) in DELAYS {
        for mbit_per_s in [2, 16] {
            assert_keeps_rate(path(round_trip_ms, jitter_us, mbit_per_s), 0.7);
        }
    }
}

#[test]
#[ignore = "slow"]
fn wide_jitter_costs_no_more_than_its_longest_delay() {
    for (round_trip_ms, jitter_us) in [(4, 20_000), (10, 50_000), (40, 180_000)] {
        let longest_ms = round_trip_ms + 2 * jitter_us / 1_000;
        let paths = [path(round_trip_ms, jitter_us, 8), path(longest_ms, 0, 8)];
        let [share, control] = paths.map(|path| Pair::new().saturate(path, 10 * SECOND));
        assert!(share > 0.7 * control, "{:?}: {share}, without jitter {control}", paths[0]);
    }
}

#[test]
#[ignore = "slow"]
fn stream_keeps_its_rate_if_only_some_packets_are_late() {
    for path in [path(20, 10_000, 8), path(100, 20_000, 8)] {
        let [jitter_us, _] = path.jitter_us;
        assert_keeps_rate(Path { jitter_us: [jitter_us, 0], ..path }, 0.7);
        assert_keeps_rate(Path { jitter_us: [0, jitter_us], ..path }, 0.7);
        assert_keeps_rate(Path { punctual_percent: 95, ..path }, 0.7);
    }
}

#[test]
#[ignore = "slow"]
fn reordering_adds_little_to_the_cost_of_real_loss() {
    for (round_trip_ms, jitter_us) in DELAYS {
        assert_keeps_rate(Path { lost_percent: 2, ..path(round_trip_ms, jitter_us, 8) }, 0.5);
    }
}

#[test]
#[ignore = "slow"]
fn full_queue_shrinks_the_window_despite_reordering() {
    for (round_trip_ms, jitter_us) in [(20, 3_000), (20, 10_000), (100, 20_000)] {
        let mut pair = Pair::new();
        pair.saturate(path(round_trip_ms, jitter_us, 16), 2 * SECOND);
        let wide_bytes = pair.ends[0].stream.window_bytes();

        // This queue is too short for its delay to shrink the window.
        let narrow =
            Path { queue_ms: Some(round_trip_ms / 4), ..path(round_trip_ms, jitter_us, 2) };
        pair.saturate(narrow, 2 * SECOND);
        pair.overflowed = 0;
        let first_packet = pair.ends[0].packer.next_number();
        let share = pair.saturate(narrow, 5 * SECOND);

        let packets = pair.ends[0].packer.next_number() - first_packet;
        assert!(pair.ends[0].stream.window_bytes() < wide_bytes / 3, "{narrow:?}");
        assert!(pair.overflowed < packets / 10, "{narrow:?}: {} of {packets}", pair.overflowed);
        assert!(share > 0.5, "{narrow:?}: {share}");
    }
}
