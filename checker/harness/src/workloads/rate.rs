//! The times at which operations start.
//!
//! The rate is an average, because operations start in bursts. The line `overlap` of the output
//! shows the share of operations that ran at the same time as another.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use fastrand::Rng;

use super::phases::{Phase, Phases};
use crate::lock::lock;

/// The pause at a staggered rate of zero: longer than any run.
const NEVER: Duration = Duration::from_secs(100_000);

/// The largest burst at a staggered rate. Larger ones would help nodes to batch their messages,
/// whose number users compare with Maelstrom's.
const STAGGERED_BURST_MAX: usize = 2;

/// Limits the rate of operations over all clients.
pub struct RateLimit {
    spacing: Spacing,
    phases: Phases,
    started: Instant,
    /// The most operations that start at the same time.
    burst_max: usize,
    state: Mutex<State>,
}

/// The spacing of operations, with their number per second.
#[derive(Clone, Copy)]
enum Spacing {
    /// Zero means no limit. Phases replace this rate.
    Even(u32),
    /// Zero allows no operation.
    Random(f64),
}

struct State {
    /// The time at which the next operation is due.
    due: Instant,
    burst_start: Instant,
    /// Number of operations that may still start at `burst_start`.
    burst_left: usize,
    random: Rng,
}

impl RateLimit {
    /// Creates a limit of `rate` operations per second; zero means no limit.
    pub fn new(rate: u32) -> RateLimit {
        RateLimit::of(Spacing::Even(rate), 1, 0)
    }

    /// Creates a limit that reaches its mean `rate` in bursts. Evenly spaced operations would never
    /// overlap at a low rate. In the largest bursts, each client also sends a second operation just
    /// after its first, which finds replicas that lag by a moment.
    pub fn in_bursts(rate: u32, clients: usize, seed: u64) -> RateLimit {
        // A longer pause could span a whole fault.
        let per_half_second = rate as usize / 2;
        RateLimit::of(Spacing::Even(rate), (2 * clients).min(per_half_second).max(2), seed)
    }

    /// Creates a limit with random pauses, as in Maelstrom. A rate of zero allows no operation.
    pub fn staggered(per_second: f64, seed: u64) -> RateLimit {
        RateLimit::of(Spacing::Random(per_second), STAGGERED_BURST_MAX, seed)
    }

    /// Returns the limit for a load with these phases, which began at `started`.
    pub fn in_phases(self, phases: &Phases, started: Instant) -> RateLimit {
        RateLimit { phases: phases.clone(), started, ..self }
    }

    /// Returns the time at which the next operation may start. Operations that no client started in
    /// time are not made up for: a burst after each fault would hide what happens then.
    pub fn next(&self) -> Instant {
        let mut state = lock(&self.state);
        let due = state.due.max(Instant::now());
        let time = due.saturating_duration_since(self.started);
        let phase = self.phases.at(time);

        let pause = match self.spacing {
            Spacing::Even(rate) => {
                let rate = phase.map_or(rate, Phase::rate);
                Duration::from_secs(1).checked_div(rate).unwrap_or_default()
            }
            Spacing::Random(rate) if rate > 0.0 => {
                let pause = Duration::try_from_secs_f64(2.0 * state.random.f64() / rate);
                pause.unwrap_or(NEVER).min(NEVER)
            }
            Spacing::Random(_) => return due + NEVER,
        };
        state.due = due + pause;

        if let Some(phase) = phase {
            return due - phase.lead(time);
        }
        if state.burst_left == 0 {
            let is_single = self.burst_max == 1 || state.random.bool();
            state.burst_left = if is_single { 1 } else { state.random.usize(2..=self.burst_max) };
            state.burst_start = due;
        }
        state.burst_left -= 1;
        state.burst_start
    }

    fn of(spacing: Spacing, burst_max: usize, seed: u64) -> RateLimit {
        let now = Instant::now();
        let state =
            State { due: now, burst_start: now, burst_left: 0, random: Rng::with_seed(seed) };
        RateLimit {
            spacing,
            phases: Phases::default(),
            started: now,
            burst_max,
            state: Mutex::new(state),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn most_operations_start_together_with_another_at_the_mean_rate() {
        for limit in [RateLimit::in_bursts(30, 6, 1), RateLimit::staggered(30.0, 1)] {
            // So that the speed of the machine does not matter.
            lock(&limit.state).due += NEVER;
            let starts: Vec<Instant> = (0..3_000).map(|_| limit.next()).collect();
            let seconds = (starts[2_999] - starts[0]).as_secs();
            assert!((97..=103).contains(&seconds), "{seconds}");

            let bursts = starts.chunk_by(Instant::eq);
            let alone = bursts.filter(|burst| burst.len() == 1).count();
            assert!((100..1_200).contains(&alone), "{alone}");
        }
    }

    #[test]
    fn contended_phase_starts_its_operations_in_volleys() {
        let phases = Phases::draw(7, 200, 2_000, 10);
        let is_contended = |time: &Duration| phases.at(*time).is_some_and(|at| at.rate() == 2_000);
        let time =
            (0..).map(Duration::from_secs).find(is_contended).expect("there is such a phase");

        let started = Instant::now() + Duration::from_secs(3_600);
        let rate_limit = RateLimit::new(200).in_phases(&phases, started);
        lock(&rate_limit.state).due = started + time;
        let starts: Vec<Instant> = (0..201).map(|_| rate_limit.next()).collect();
        assert_eq!(starts[..200], [started + time; 200]);
        assert_eq!(starts[200], started + time + Duration::from_millis(100));
    }

    #[test]
    fn missed_operations_are_not_made_up_for() {
        let rate_limit = RateLimit::new(10);
        let first = rate_limit.next();
        assert_eq!(rate_limit.next(), first + Duration::from_millis(100));
        lock(&rate_limit.state).due = first - Duration::from_secs(60);
        let late = rate_limit.next();
        assert!(late >= first);
        assert_eq!(rate_limit.next(), late + Duration::from_millis(100));
    }
}
