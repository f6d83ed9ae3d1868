//! The background client. It writes large values to keys of its own, so that the system reaches its
//! thresholds: checkpoints, compactions and snapshots.

use std::io;
use std::time::{Duration, Instant};

use fastrand::Rng;

use super::values::{Sizes, draw_size};
use super::{Process, Shared, wait_until};
use crate::client::Client;
use crate::workloads::{Completion, Values, Workload};

/// The processes of the background client have numbers from here on, above those of the other clients.
pub const BACKGROUND_PROCESSES: u64 = 900_000_000;

/// Its keys have numbers from here on.
pub(crate) const BACKGROUND_KEYS: usize = 900_000_000;

/// Number of its keys.
const KEYS: usize = 24;

/// It writes for the first part of each cycle.
const CYCLE: Duration = Duration::from_secs(8);
const WRITING: Duration = Duration::from_secs(6);

const READ_PAUSE: Duration = Duration::from_millis(250);

/// The load of the background client.
pub struct Background<'a> {
    /// The workload of the run.
    pub workload: &'static Workload,
    /// The seed of the run.
    pub seed: u64,
    /// The size of the largest value.
    pub value_bytes_max: usize,
    /// Its rate, in values of the largest size per second. By default, the seed decides.
    pub values_per_second: Option<f64>,
    /// The most bytes that it writes, because a store may keep all versions.
    pub total_bytes_max: usize,
    /// Gets the sizes of its values.
    pub sizes: &'a Sizes,
}

impl Background<'_> {
    /// Performs operations until the load is over. `client` must pad its values. Fails if no socket can be
    /// opened.
    pub fn run(&self, client: Box<dyn Client>, shared: &Shared<'_>) -> io::Result<()> {
        let Background { workload, value_bytes_max: most, .. } = *self;
        let random = &mut Rng::with_seed(self.seed.rotate_left(32));
        // Some bugs show only if no compaction follows, so the seeds differ. In values of the largest size:
        let usual_per_second = [12.0, 6.0, 0.25, 6.0][(self.seed % 4) as usize];
        let per_second = self.values_per_second.unwrap_or(usual_per_second);
        let mut process = Process::of(BACKGROUND_PROCESSES, client, shared.recorder);
        let (mut count, mut total_bytes, mut due) = (0, 0, shared.started);
        while wait_until(due, shared.is_over) {
            let is_writing = shared.started.elapsed().as_millis() % CYCLE.as_millis()
                < WRITING.as_millis()
                && most > 0
                && total_bytes < self.total_bytes_max
                && (workload.values == Values::Replaced || count < KEYS);
            let (operation, pause) = if is_writing && random.u8(..4) > 0 {
                let least = if random.bool() { most / 2 } else { most / 1_000 };
                let (size_bytes, value) =
                    (draw_size(random, &(least..=most)), format!("large.{count}"));
                let key = if count < KEYS { count } else { random.usize(..KEYS) };
                self.sizes.set(&value, size_bytes);
                (count, total_bytes) = (count + 1, total_bytes + size_bytes);
                let pause = Duration::from_secs_f64(size_bytes as f64 / most as f64 / per_second);
                (Some((workload.final_write)(BACKGROUND_KEYS + key, value)), pause)
            } else {
                let key = random.choice(shared.recorder.background_keys());
                let read = key.zip(workload.plain_read()).map(|(key, read)| read(key));
                (read, if is_writing { Duration::ZERO } else { READ_PAUSE })
            };
            due = Instant::now() + pause;
            let Some(completion) = operation.map(|operation| process.run(&operation)) else {
                continue;
            };
            if !completion.is_ok() {
                due = due.max(Instant::now() + READ_PAUSE);
                // The client may have moved to another node.
                process.number += 1;
            }
            if matches!(completion, Completion::Indeterminate(_)) {
                process.client.reconnect()?;
            }
        }
        Ok(())
    }
}
