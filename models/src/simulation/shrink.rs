//! Removes the faults that a violation does not need.
//! Source: Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input (2002).

/// A run takes about a twentieth of a second. Runs are counted, so that a seed has one result.
const RUNS_MAX: usize = 120;

/// Returns some of the numbers from 1 to `count`, with which `fails` is still true. It is true for
/// all of them. Within the limit of runs, no single number of the result can be removed.
pub(crate) fn needed_faults(count: usize, mut fails: impl FnMut(&[usize]) -> bool) -> Vec<usize> {
    let mut needed = Vec::from_iter(1..=count);
    let mut chunk_length = count;
    let mut runs = 0;
    while !needed.is_empty() {
        let length_before = needed.len();
        // From the end, because a run is the same up to its first missing fault.
        let mut end = needed.len();
        while end > 0 && runs < RUNS_MAX {
            let start = end.saturating_sub(chunk_length);
            let fewer = [&needed[..start], &needed[end..]].concat();
            runs += 1;
            if fails(&fewer) {
                needed = fewer;
            }
            end = start;
        }
        if chunk_length == 1 && needed.len() == length_before {
            break;
        }
        chunk_length = chunk_length.div_ceil(2);
    }
    needed
}

#[cfg(test)]
mod tests {
    use super::*;
    use fastrand::Rng;

    #[test]
    fn exactly_the_planted_faults_remain() {
        for seed in 0..500 {
            let random = &mut Rng::with_seed(seed);
            let count = random.usize(0..100);
            let planted_count = random.usize(0..4);
            let mut planted = random.choose_multiple(1..=count, planted_count);
            planted.sort();
            let fails = |faults: &[usize]| planted.iter().all(|fault| faults.contains(fault));
            assert_eq!(needed_faults(count, fails), planted, "seed {seed}");
        }
    }

    #[test]
    fn violation_that_needs_all_faults_takes_a_limited_number_of_runs() {
        let mut runs = 0;
        let needed = needed_faults(500, |_| {
            runs += 1;
            false
        });
        assert_eq!((needed.len(), runs), (500, RUNS_MAX));
    }
}
