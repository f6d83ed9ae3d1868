//! Tests the methods for large histories of transactions on registers.

use std::fmt::Write;
use std::time::Duration;

use fastrand::Rng;
use quorate_consistency::history::transactions::{Objects, Outcome};
use quorate_consistency::history::{self, Pairing, Rank, Transactions};
use quorate_consistency::linearizability::{Bounds, Limit};
use quorate_consistency::transactions::{Checked, Level, Status, check, check_for};

use crate::random;
use crate::small::Small;

fn read(text: &str) -> Transactions {
    let read = history::read(text.as_bytes(), None, &Pairing::default()).expect("a history");
    read.transactions.expect("they are transactions")
}

/// Whether each level holds; `None` if it is unknown.
fn verdicts(checked: &Checked) -> Vec<Option<bool>> {
    let verdict = |(level, status): &(Level, Status)| {
        (*status != Status::Unknown).then(|| checked.holds(*level))
    };
    checked.levels.iter().map(verdict).collect()
}

/// Aborted transactions make a history large, and change no verdict.
#[test]
fn large_histories_get_the_verdicts_of_small_ones() {
    let mut random = Rng::with_seed(random::seed(7));
    let bounds = Bounds { time: None, ..Bounds::default() };
    for _ in 0..random::count(150) {
        let text = Small::draw(Objects::Registers, &mut random).text();
        let mut transactions = read(&text);
        let small = check(&transactions, &bounds).expect("it is proven");
        let mut aborted = transactions.all[0];
        (aborted.outcome, aborted.complete) = (Outcome::Aborted, Rank::NEVER);
        transactions.all.extend([aborted; 2_500]);
        let levels = small.levels.iter().map(|&(level, _)| level);
        let required = random.choice(levels.collect::<Vec<Level>>()).expect("there are levels");
        let large = check_for(&transactions, required, &bounds);
        let large = large.unwrap_or_else(|error| panic!("{required:?}: {error}\n{text}"));
        assert_eq!(verdicts(&large), verdicts(&small), "{required:?}\n{text}");
    }
}

/// Serializable transactions of 8 sessions on 20 keys, half of whose steps write blindly.
fn sessions(count: usize) -> String {
    let (mut random, mut state, mut text) = (Rng::with_seed(1), [0; 20], String::new());
    for transaction in 1..=count {
        let session = random.usize(..8);
        for key in random.choose_multiple(0..state.len(), 3) {
            let function = if random.bool() { 'w' } else { 'r' };
            if function == 'w' {
                state[key] = transaction;
            }
            let value = state[key];
            writeln!(text, "{function}({key},{value},{session},{transaction})").expect("memory");
        }
    }
    text
}

/// A variable for each pair of writes would take 400 MB.
#[test]
#[ignore = "slow"]
fn long_lived_keys_need_little_memory() {
    let transactions = read(&sessions(6_000));
    let bounds = Bounds { memory_bytes: 16 << 20, time: None, ..Bounds::default() };
    for level in [Level::StrongSessionSerializable, Level::Causal] {
        let checked = check_for(&transactions, level, &bounds).expect("it is proven");
        assert!(checked.holds(level), "{level:?}");
    }
}

#[test]
fn exceeded_limit_is_named() {
    let (transactions, level) = (read(&sessions(3_000)), Level::StrongSessionSerializable);
    for (bounds, limit) in [
        (Bounds { memory_bytes: 1 << 10, time: None, ..Bounds::default() }, Limit::Memory),
        (Bounds { time: Some(Duration::ZERO), ..Bounds::default() }, Limit::Time),
    ] {
        let checked = check_for(&transactions, level, &bounds).expect("nothing is claimed");
        assert_eq!((checked.status(level), checked.limit), (Some(&Status::Unknown), Some(limit)));
    }
}

#[test]
#[ignore = "slow"]
fn other_levels_of_a_long_history_get_limited_work() {
    let mut text = String::new();
    for transaction in 1..=3_000 {
        text += &format!("r(0,0,0,{transaction})\n").repeat(130);
    }
    // A session misses its own write, so the levels that are tried first use up the spare work.
    text += "w(1,1,1,3001)\nr(1,0,1,3002)\n";
    let bounds = Bounds { time: None, ..Bounds::default() };
    let checked = check_for(&read(&text), Level::ReadCommitted, &bounds).expect("it is proven");
    assert!(checked.holds(Level::ReadCommitted));
    assert_eq!(checked.status(Level::Serializable), Some(&Status::Unknown));
}
