//! Compares the verdict for every consistency level with its definition, on small random histories.
//!
//! `SEED=` repeats a run; `HISTORIES=100000` sets the number of histories for each level.

use std::collections::BTreeMap;

use fastrand::Rng;
use quorate_consistency::history::transactions::Objects;
use quorate_consistency::history::{self, Pairing};
use quorate_consistency::linearizability::Bounds;
use quorate_consistency::transactions::{Checked, Level, Status, check};
use small::{Outcome, Small};

use crate::random;
use crate::small;

fn checked(history: &Small) -> Checked {
    let text = history.text();
    let read = history::read(text.as_bytes(), None, &Pairing::default());
    let read = read.unwrap_or_else(|error| panic!("{error}\n{text}"));
    let checked = check(&read.transactions.expect("they are transactions"), &Bounds::default());
    checked.unwrap_or_else(|error| panic!("{error}\n{text}"))
}

/// Compares the verdicts for every level. Returns for each level the numbers of impossible and of
/// possible histories.
fn compare(objects: Objects, count: u64, random: &mut Rng) -> BTreeMap<Level, [usize; 2]> {
    let mut found: BTreeMap<Level, [usize; 2]> = BTreeMap::new();
    for _ in 0..count {
        let history = Small::draw(objects, random);
        let checked = checked(&history);
        for level in Level::all() {
            let Some(status) = checked.status(level) else { continue };
            let Some(expected) = history.is_possible(level) else { continue };
            let is_right = match status {
                Status::Holds(_) => expected,
                Status::Violated(_) => !expected,
                Status::Unknown => false,
            };
            assert!(is_right, "{}: {expected}\n{}{checked:?}", level.name(), history.text());
            found.entry(level).or_default()[usize::from(expected)] += 1;
        }
    }
    found
}

#[test]
#[ignore = "slow"]
fn every_level_agrees_with_its_definition_on_all_orders_of_small_histories() {
    let mut random = Rng::with_seed(random::seed(7));
    let count = random::count(3_000);
    for objects in [Objects::Lists, Objects::Registers] {
        println!("{objects:?}");
        for (level, [impossible, possible]) in compare(objects, count, &mut random) {
            println!("  {:<34} {possible:>6} possible, {impossible:>6} not", level.name());
        }
    }
}

#[test]
#[ignore = "slow"]
fn unread_aborted_and_unknown_transactions_decide_nothing() {
    let mut random = Rng::with_seed(random::seed(7));
    for objects in [Objects::Lists, Objects::Registers].repeat(150) {
        let mut history = Small::draw(objects, &mut random);
        let before = checked(&history).strongest();
        for outcome in [Outcome::Aborted, Outcome::Unknown] {
            history.add_unread(outcome);
            assert_eq!(checked(&history).strongest(), before, "{}", history.text());
        }
    }
}

#[test]
fn with_repeated_values_strict_serializability_is_decided_and_guesses_are_right() {
    let mut random = Rng::with_seed(random::seed(7));
    let [mut possible, mut proven] = [0; 2];
    for _ in 0..random::count(1_200) {
        let mut history = Small::draw(Objects::Registers, &mut random);
        history.repeat_values(random.u32(1..4));
        let checked = checked(&history);
        // The definitions of the other levels identify a write by its value.
        for level in Level::all().filter(|level| level.implies(Level::Serializable)) {
            let Some(status) = checked.status(level) else { continue };
            let is_possible = history.is_possible(level) == Some(true);
            let may_be_open = level != Level::StrictSerializable && *status == Status::Unknown;
            let is_right = may_be_open || checked.holds(level) == is_possible;
            assert!(is_right, "{}\n{}{checked:?}", level.name(), history.text());
            possible += usize::from(is_possible);
            proven += usize::from(checked.holds(level));
        }
    }
    assert!(proven > possible * 9 / 10, "{proven} of {possible}");
}
