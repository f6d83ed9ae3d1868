//! Performs random runs, and reduces one that fails to the actions that it needs.

use crate::cluster::{Cluster, Met};
use crate::random::{Random, setting};
use std::panic::{self, AssertUnwindSafe};

/// The default number of runs.
pub(crate) const RUNS: u64 = 500;

/// An action on a cluster. The random generator determines it completely.
pub(crate) type Act = fn(&mut Cluster, &mut Random);

/// Performs `RUNS=` runs of `ACTIONS=` actions, each on a new cluster. Panics with a shortened
/// version of the first run that fails, or if a situation in `sometimes` never occurred.
pub(crate) fn search(act: Act, sometimes: &[&str]) {
    let mut random = Random::seeded();
    let mut met = Met::new();
    for _ in 0..setting("RUNS", RUNS) {
        let run: Vec<u64> = (0..setting("ACTIONS", 400)).map(|_| random.next()).collect();
        match attempt(&run, act, false) {
            Ok(places) => places.into_iter().for_each(|(at, n)| *met.entry(at).or_insert(0) += n),
            Err(reason) => fail(run, act, reason),
        }
    }
    println!("met: {met:?}");
    for place in sometimes {
        assert!(met.contains_key(*place), "no run met this: {place}");
    }
}

/// Performs the actions on a new cluster. Returns the situations that occurred, or the message of a
/// panic.
fn attempt(run: &[u64], act: Act, traced: bool) -> Result<Met, String> {
    let play = || {
        let mut cluster = Cluster::new(traced);
        run.iter().for_each(|seed| act(&mut cluster, &mut Random::of(*seed)));
        cluster.met
    };
    panic::catch_unwind(AssertUnwindSafe(play)).map_err(|panic| {
        let text = panic.downcast_ref::<String>().cloned();
        text.or_else(|| panic.downcast_ref::<&str>().map(|text| text.to_string()))
            .unwrap_or_default()
    })
}

/// Removes actions from a run as long as it still fails, in smaller and smaller pieces. Then panics
/// with the trace of the rest.
fn fail(mut run: Vec<u64>, act: Act, mut reason: String) -> ! {
    let hook = panic::take_hook();
    panic::set_hook(Box::new(|_| {}));
    let mut piece = run.len() / 2;
    while piece > 0 {
        let mut at = 0;
        while at < run.len() {
            let end = (at + piece).min(run.len());
            let rest = [&run[..at], &run[end..]].concat();
            match attempt(&rest, act, false) {
                Err(same) => (run, reason) = (rest, same),
                Ok(_) => at = end,
            }
        }
        piece /= 2;
    }
    panic::set_hook(hook);
    let shown = attempt(&run, act, true);
    panic!("{} actions lead to: {reason}\n{run:?}\n{shown:?}", run.len());
}
