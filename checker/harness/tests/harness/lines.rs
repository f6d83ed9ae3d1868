//! Executes random written schedules, with late wake-ups, slow steps and a leader that is hard to find.

use fastrand::Rng;
use quorate_client::wire::NodeId;
use quorate_harness::faults::written::{Vocabulary, WrittenSchedule};
use quorate_harness::faults::{
    Clock, Effect, Event, EventKind, HealLines, Options, Run, RunClock, Schedule, Script, execute,
    kinds,
};

use crate::nemesis::{Network, Nodes};

#[derive(Default)]
struct SlowRun {
    random: Rng,
    now_ms: u64,
    /// The step of each start and heal, whether it is a start, and its time.
    seen: Vec<(usize, bool, u64)>,
    missed: Vec<usize>,
}

impl RunClock for SlowRun {
    fn now_ms(&self) -> u64 {
        self.now_ms
    }

    fn wait_until(&mut self, at_ms: u64) -> bool {
        self.now_ms = self.now_ms.max(at_ms) + self.random.u64(..50);
        true
    }
}

impl Run for SlowRun {
    fn record(&mut self, event: Event, _: Effect) {
        match event.kind {
            EventKind::Started { nodes, .. } => {
                self.seen.push((event.step, true, self.now_ms));
                if nodes.is_empty() {
                    self.missed.push(event.step);
                }
            }
            EventKind::Healed { .. } => self.seen.push((event.step, false, self.now_ms)),
            _ => return,
        }
        self.now_ms += self.random.u64(..200);
    }
}

/// The steps of a text, after they were stored and read.
fn steps_of(text: &str) -> (Schedule, HealLines) {
    let words = kinds::ALL.iter().map(|kind| (kind.name.to_string(), *kind)).collect();
    let options = Options {
        kinds: kinds::ALL.to_vec(),
        interval_ms: 1,
        time_limit_ms: 0,
        nodes: [1, 2, 3].map(NodeId).to_vec(),
        sees_votes: false,
        finds_leader: true,
        clock: Clock::Monotonic,
    };
    let script = Script { options, seed: 1, failover_ms: 0, durations_ms: Default::default() };
    // So a heal may directly follow any fault.
    let instant_commands = kinds::ALL.to_vec();
    let vocabulary = Vocabulary {
        kinds: words,
        instant_commands,
        roles: Default::default(),
        clock: Clock::Monotonic,
    };
    let written = WrittenSchedule::parse(text, &vocabulary).expect(text);
    let (schedule, _) = written.steps(&script);
    serde_json::from_value(serde_json::json!((schedule, written.heal_lines()))).unwrap()
}

#[test]
fn lines_start_in_their_order_and_no_wait_is_shortened() {
    let seed = std::env::var("SEED").map_or(1, |seed| seed.parse().unwrap());
    eprintln!("SEED={seed}");
    let mut random = Rng::with_seed(seed);
    let network = Network::of(3, seed);
    for _ in 0..100 {
        let mut text = String::from("delay n3 for 70ms\n");
        let mut expected = vec![(0, true, 0)];
        let mut active: Vec<(String, usize)> = Vec::new();
        let mut steps = 1..;
        let mut time_ms = 0;
        for _ in 0..12 {
            let kind = random.choice(["kill", "pause", "partition", "loss"]).unwrap();
            let fault =
                format!("{kind} {}", random.choice(["leader", "follower", "n1", "n2"]).unwrap());
            if random.u8(..4) == 0 {
                let wait_ms = random.u64(..100);
                text += &format!("wait {wait_ms}ms\n");
                time_ms += wait_ms;
            } else if active.iter().all(|(other, _)| *other != fault)
                && random.usize(..3) >= active.len()
            {
                let step = steps.next().unwrap();
                text += &format!("{fault}\n");
                expected.push((step, true, time_ms));
                active.push((fault, step));
            } else {
                let (fault, step) = active.swap_remove(random.usize(..active.len()));
                text += &format!("heal {fault}\n");
                expected.push((step, false, time_ms));
            }
        }

        let (schedule, heals) = steps_of(&text);
        let mut nodes = Nodes::of(&network, random.u64(..));
        nodes.leader.1 = 4;
        let mut run = SlowRun { random: random.fork(), ..SlowRun::default() };
        let actions = schedule.round(0..schedule.steps.len(), &heals, &[]);
        assert!(execute(&schedule, &actions, &mut nodes, &network.proxy, &mut run).unwrap());

        // A fault without a node ends at once. The faults that no line heals end after all lines.
        let is_ordered = |(step, is_start, _): &(usize, bool, u64)| {
            *is_start || (*step > 0 && !run.missed.contains(step))
        };
        expected.retain(is_ordered);
        run.seen.retain(is_ordered);
        assert!(run.seen.len() >= expected.len(), "{text}");
        for (written, seen) in expected.windows(2).zip(run.seen.windows(2)) {
            assert_eq!((seen[1].0, seen[1].1), (written[1].0, written[1].1), "{text}");
            assert!(seen[1].2 - seen[0].2 >= written[1].2 - written[0].2, "{text}");
        }
    }
}
