//! A failed compare-and-set is a read of some value other than the expected one, also at weaker levels
//! than linearizability. `SEED=` repeats a run.

use std::collections::BTreeSet;

use fastrand::Rng;
use quorate_consistency::explain::transactions::Explainer;
use quorate_consistency::history::{self, History, Keyed, Pairing, Transactions, Value};
use quorate_consistency::linearizability::{Bounds, Verdict, check_eventual};
use quorate_consistency::transactions::{self, Level, Status};
use serde_json::{Value as Json, json};

use crate::random;

const SEQUENTIAL: Level = Level::StrongSessionSerializable;

/// The value of a key that was never written.
const NIL: usize = 0;

#[derive(Clone, Copy, PartialEq)]
enum Action {
    Read(usize),
    Write(usize),
    TimedOutWrite(usize),
    Swap { old: usize, new: usize },
    TimedOutSwap { old: usize, new: usize },
    Mismatch { old: usize, found: Option<usize> },
}

#[derive(Clone, Copy)]
struct Call {
    process: usize,
    key: usize,
    action: Action,
}

impl Call {
    fn read(&self) -> Option<usize> {
        match self.action {
            Action::Read(value) => Some(value),
            Action::Swap { old, .. } | Action::TimedOutSwap { old, .. } => Some(old),
            Action::Mismatch { found, .. } => found,
            Action::Write(_) | Action::TimedOutWrite(_) => None,
        }
    }

    fn written(&self) -> Option<usize> {
        match self.action {
            Action::Write(new) | Action::TimedOutWrite(new) => Some(new),
            Action::Swap { new, .. } | Action::TimedOutSwap { new, .. } => Some(new),
            Action::Read(_) | Action::Mismatch { .. } => None,
        }
    }

    /// The invocation and the completion.
    fn events(&self) -> [Json; 2] {
        let value = |value: usize| json!((value != NIL).then_some(value));
        let (f, kind, argument) = match self.action {
            Action::Read(found) => ("read", "ok", value(found)),
            Action::Write(new) => ("write", "ok", value(new)),
            Action::TimedOutWrite(new) => ("write", "info", value(new)),
            Action::Swap { old, new } => ("cas", "ok", json!([value(old), new])),
            Action::TimedOutSwap { old, new } => ("cas", "info", json!([value(old), new])),
            Action::Mismatch { old, .. } => ("cas", "fail", json!([value(old), "unused"])),
        };
        let event = |kind| json!({ "process": self.process, "type": kind, "f": f, "value": [self.key, argument] });
        let mut completion = event(kind);
        if let Action::Mismatch { found, .. } = self.action {
            completion["error"] = match found {
                None => json!(["mismatch"]),
                Some(NIL) => json!(["missing"]),
                Some(found) => json!(["mismatch", found]),
            };
        }
        [event("invoke"), completion]
    }
}

/// The history of `calls`. Each overlaps its neighbours in the list, unless they are of its process.
fn text(calls: &[Call], random: &mut Rng) -> String {
    let mut events = Vec::new();
    for (at, call) in calls.iter().enumerate() {
        let is_other = |other: &&Call| other.process != call.process;
        let before = calls[..at].iter().rev().take(6).take_while(is_other).count();
        let after = calls[at + 1..].iter().take(6).take_while(is_other).count();
        let moment = 100 + 10 * at;
        let [invocation, completion] = call.events();
        events.push((moment - random.usize(1..5 + 5 * before), invocation));
        events.push((moment + random.usize(1..5 + 5 * after), completion));
    }
    events.sort_by_key(|(time, _)| *time);
    events.iter().map(|(_, event)| format!("{event}\n")).collect()
}

fn read(text: &str) -> History {
    let pairing = Pairing { keyed: Keyed::Yes, ..Pairing::default() };
    history::read(text.as_bytes(), None, &pairing).expect(text)
}

/// Whether the level holds; `None` if that is unknown.
fn verdict(text: &str, level: Level) -> Option<bool> {
    let recorded = Transactions::of_registers(&read(text), true).expect("no appends");
    let bounds = Bounds { time: None, ..Bounds::default() };
    let checked = transactions::check_for(&recorded, level, &bounds).expect(text);
    match checked.status(level).expect("registers have all levels") {
        Status::Holds(_) => Some(true),
        Status::Violated(_) => Some(false),
        Status::Unknown => None,
    }
}

/// Draws a few calls whose results are recent values. `values_max`: higher values wrap around, and so repeat.
fn small(values_max: usize, random: &mut Rng) -> Vec<Call> {
    let mut written = vec![vec![NIL]; random.usize(1..3)];
    let mut processes = Vec::from_iter(0..random.usize(1..4));
    let mut calls = Vec::new();
    for number in 0..random.usize(2..10) {
        let key = random.usize(..written.len());
        let values = &written[key];
        let mut recent = || values[values.len().saturating_sub([1, 1, 1, 2, 3][random.usize(..5)])];
        let [old, found] = [recent(), recent()];
        let new = number % values_max + 1;
        let action = match random.u8(..20) {
            0..6 => Action::Read(old),
            6..10 => Action::Write(new),
            10 => Action::TimedOutWrite(new),
            11..14 => Action::Swap { old, new },
            14 => Action::Mismatch { old, found: Some(found) },
            _ => Action::Mismatch { old, found: None },
        };
        let slot = random.usize(..processes.len());
        let call = Call { process: processes[slot], key, action };
        written[key].extend(call.written());
        calls.push(call);
        if action == Action::TimedOutWrite(new) {
            processes[slot] += 3;
        }
    }
    calls
}

/// Tries all orders that keep the order of each process. A write that timed out may come last.
fn is_sequential(calls: &[Call], state: [usize; 2]) -> bool {
    let can_be_first = |at: usize| {
        let call = calls[at];
        let current = state[call.key];
        if calls[..at].iter().any(|earlier| earlier.process == call.process)
            || call.read().is_some_and(|read| read != current)
            || matches!(call.action, Action::Mismatch { old, .. } if old == current)
        {
            return false;
        }
        let mut next = state;
        next[call.key] = call.written().unwrap_or(current);
        is_sequential(&[&calls[..at], &calls[at + 1..]].concat(), next)
    };
    calls.is_empty() || (0..calls.len()).any(can_be_first)
}

/// Tries all writes that each call may have seen. `sources`: those of the first calls; `None` for the
/// initial state, and for a call that reads nothing.
fn is_causal(calls: &[Call], sources: &[Option<usize>]) -> bool {
    let Some(call) = calls.get(sources.len()) else { return has_causal_order(calls, sources) };
    if matches!(call.action, Action::Write(_) | Action::TimedOutWrite(_)) {
        return is_causal(calls, &[sources, &[None]].concat());
    }
    let writes = (0..calls.len()).filter(|&at| calls[at].key == call.key);
    let writes = writes.filter_map(|at| Some((Some(at), calls[at].written()?)));
    writes.chain([(None, NIL)]).any(|(source, value)| {
        call.read().is_none_or(|read| read == value)
            && !matches!(call.action, Action::Mismatch { old, .. } if old == value)
            && is_causal(calls, &[sources, &[source]].concat())
    })
}

/// The axiom of Biswas and Enea: each write that precedes a read causally is older than the write that it saw.
fn has_causal_order(calls: &[Call], sources: &[Option<usize>]) -> bool {
    let all = 0..calls.len();
    let close = |before: &mut Vec<Vec<bool>>| {
        for middle in all.clone() {
            for from in all.clone() {
                for to in all.clone() {
                    before[from][to] |= before[from][middle] && before[middle][to];
                }
            }
        }
    };
    let precedes = |from: usize, to: usize| {
        sources[to] == Some(from) || from < to && calls[from].process == calls[to].process
    };
    let row = |from| all.clone().map(|to| precedes(from, to)).collect();
    let mut causes: Vec<Vec<bool>> = all.clone().map(row).collect();
    close(&mut causes);

    let mut order = causes.clone();
    for (reader, call) in calls.iter().enumerate() {
        if matches!(call.action, Action::Write(_) | Action::TimedOutWrite(_)) {
            continue;
        }
        for (writer, write) in calls.iter().enumerate() {
            if write.key == call.key && write.written().is_some() && causes[writer][reader] {
                let Some(source) = sources[reader] else { return false };
                order[writer][source] |= writer != source;
            }
        }
    }
    close(&mut order);
    all.clone().all(|at| !order[at][at])
}

/// Tries each `cas` that timed out as a success, and as no call at all.
fn brute_force(calls: &[Call], level: Level) -> bool {
    for (at, call) in calls.iter().enumerate() {
        if let Action::TimedOutSwap { old, new } = call.action {
            let mut calls = calls.to_vec();
            calls[at].action = Action::Swap { old, new };
            let is_legal_as_success = brute_force(&calls, level);
            calls.remove(at);
            return is_legal_as_success || brute_force(&calls, level);
        }
    }
    if level == SEQUENTIAL { is_sequential(calls, [NIL; 2]) } else { is_causal(calls, &[]) }
}

/// Only histories count whose verdict depends on their mismatches.
fn assert_agrees_with_brute_force(level: Level) {
    random::with_both_verdicts(2_000, |seed| {
        let random = &mut Rng::with_seed(seed);
        let calls = small(usize::MAX, random);
        let text = text(&calls, random);
        let expected = brute_force(&calls, level);
        assert_eq!(verdict(&text, level), Some(expected), "SEED={seed}\n{text}");

        let is_other = |call: &Call| !matches!(call.action, Action::Mismatch { .. });
        let others = Vec::from_iter(calls.iter().copied().filter(is_other));
        (others.len() < calls.len() && brute_force(&others, level)).then_some(expected)
    });
}

#[test]
fn cas_that_timed_out_needs_its_old_value_if_the_new_one_is_read() {
    random::with_both_verdicts(2_000, |seed| {
        let random = &mut Rng::with_seed(seed);
        let mut calls = small(usize::MAX, random);
        calls.retain(|call| !matches!(call.action, Action::Mismatch { found: None, .. }));
        let mut later = BTreeSet::new();
        for call in calls.iter_mut().rev().filter(|call| later.insert(call.process)) {
            if let Action::Swap { old, new } = call.action {
                call.action = Action::TimedOutSwap { old, new };
            }
        }
        calls.iter().find(|call| matches!(call.action, Action::TimedOutSwap { .. }))?;

        let text = text(&calls, random);
        let level = if random.bool() { SEQUENTIAL } else { Level::Causal };
        let expected = brute_force(&calls, level);
        assert_eq!(verdict(&text, level), Some(expected), "SEED={seed} {level:?}\n{text}");
        Some(expected)
    });
}

#[test]
fn sequential_consistency_agrees_with_brute_force() {
    assert_agrees_with_brute_force(SEQUENTIAL);
}

#[test]
fn causal_consistency_agrees_with_brute_force() {
    assert_agrees_with_brute_force(Level::Causal);
}

/// The verdict may be unknown, as it is for reads of such values.
#[test]
fn verdict_on_repeated_values_never_contradicts_brute_force() {
    random::with_both_verdicts(1_000, |seed| {
        let random = &mut Rng::with_seed(seed);
        let calls = small(3, random);
        let text = text(&calls, random);
        let level = if random.bool() { SEQUENTIAL } else { Level::Causal };
        let found = verdict(&text, level)?;
        assert_eq!(found, brute_force(&calls, level), "SEED={seed} {level:?}\n{text}");
        Some(found)
    });
}

#[test]
fn eventual_register_agrees_with_brute_force() {
    random::with_both_verdicts(2_000, |seed| {
        let random = &mut Rng::with_seed(seed);
        let mut calls = small(3, random);
        // A process of its own for each call, so that the calls can have any order.
        calls.iter_mut().enumerate().for_each(|(at, call)| call.process = at);
        random.shuffle(&mut calls);
        let text: String =
            calls.iter().flat_map(Call::events).map(|event| format!("{event}\n")).collect();
        let expected = calls.iter().enumerate().all(|(at, call)| {
            let started = calls[..=at].iter().filter(|other| other.key == call.key);
            started.filter_map(Call::written).chain([NIL]).any(|value| {
                call.read().is_none_or(|read| read == value)
                    && !matches!(call.action, Action::Mismatch { old, .. } if old == value)
            })
        });
        // A swap of a value for itself is only a read.
        if calls.iter().any(|call| matches!(call.action, Action::Swap { old, new } if old == new)) {
            return None;
        }
        let is_valid = |key| matches!(check_eventual(key, Value::MISSING), Verdict::Valid { .. });
        assert_eq!(read(&text).keys.iter().all(is_valid), expected, "SEED={seed}\n{text}");
        Some(expected)
    });
}

#[test]
fn explanation_names_the_mismatch_and_the_later_read() {
    let actions = [Action::Write(1), Action::Mismatch { old: 1, found: None }, Action::Read(1)];
    let calls = actions.map(|action| Call { process: 0, key: 7, action });
    let history = &read(&text(&calls, &mut Rng::with_seed(1)));
    let transactions = &Transactions::of_registers(history, true).expect("no appends");
    let checked = transactions::check_for(transactions, Level::Causal, &Bounds::default());
    let violation = &checked.expect("the proof is right").violations[0];
    assert_eq!(
        Explainer { history, transactions }.text(violation),
        "false-mismatch: T1 failed because key 7 did not have the value 1, but its process knew that value \
         before, and found it again in T2\n\n  T1  line 3, process 0: r 7 not 1\n  T2  line 5, process 0: r 7 1"
    );
}

/// Draws the calls of five clients on a sound store whose replicas lag. As in the workload `register`, a
/// compare-and-set expects a value that some client has seen recently.
///
/// Each client has its own replica, which applies the writes of the others in an order that respects
/// causality; the latest write of a key wins. In a sequentially consistent store, it is the order of the
/// calls, and a replica catches up before it writes.
fn of_sound_store(level: Level, count: usize, keys: usize, random: &mut Rng) -> Vec<Call> {
    const CLIENTS: usize = 5;
    // Each write, with the writes that its replica lacked. Its value is its place, from 1.
    let mut writes: Vec<(usize, BTreeSet<usize>)> = Vec::new();
    let mut pending = vec![BTreeSet::new(); CLIENTS];
    let mut replicas = vec![vec![NIL; keys]; CLIENTS];
    let mut seen = vec![[NIL; 2]; keys];
    let mut calls = Vec::new();
    while calls.len() < count {
        let client = random.usize(..CLIENTS);
        let key = random.usize(..keys);
        let choice = random.u8(..10);
        let old = seen[key][usize::from(random.u8(..4) == 0)];
        let is_stale_mismatch = choice >= 7 && replicas[client][key] != old && random.bool();
        let catches_up = level == SEQUENTIAL && choice >= 4 && !is_stale_mismatch;
        for value in pending[client].clone() {
            let (key, lacked): &(usize, BTreeSet<usize>) = &writes[value - 1];
            let is_ready = pending[client].range(..value).all(|earlier| lacked.contains(earlier));
            if is_ready && !is_stale_mismatch && (catches_up || random.u8(..4) > 0) {
                pending[client].remove(&value);
                replicas[client][*key] = value.max(replicas[client][*key]);
            }
        }

        let current = replicas[client][key];
        let new = writes.len() + 1;
        let action = match choice {
            0..4 => Action::Read(current),
            4..7 => Action::Write(new),
            _ if current == old => Action::Swap { old, new },
            _ => Action::Mismatch { old, found: None },
        };
        let call = Call { process: client, key, action };
        if call.written().is_some() {
            writes.push((key, pending[client].clone()));
            replicas[client][key] = new;
            for other in (0..CLIENTS).filter(|&other| other != client) {
                pending[other].insert(new);
            }
        }
        if let Some(value) = call.written().or(call.read()).filter(|&value| value != seen[key][0]) {
            seen[key] = [value, seen[key][0]];
        }
        calls.push(call);
    }
    calls
}

#[test]
#[ignore = "slow"]
fn long_histories_of_sound_stores_are_valid() {
    let random = &mut Rng::with_seed(random::seed(7));
    for level in [SEQUENTIAL, Level::Causal] {
        for (count, keys) in [(1_000, 1), (3_000, 3), (3_000, 20)] {
            let calls = of_sound_store(level, count, keys, random);
            let is_mismatch = |call: &&Call| matches!(call.action, Action::Mismatch { .. });
            assert!(calls.iter().filter(is_mismatch).count() > count / 50);
            assert_eq!(verdict(&text(&calls, random), level), Some(true), "{level:?}, {keys} keys");
        }
    }
}

/// Only the write of another key shows that the second read comes after the mismatch.
#[test]
#[ignore = "slow"]
fn false_mismatch_between_two_processes_is_found_in_a_long_history() {
    let random = &mut Rng::with_seed(random::seed(7));
    for level in [SEQUENTIAL, Level::Causal] {
        let mut calls = of_sound_store(level, 600, 10, random);
        let [value, flag] = [10_000, 10_001];
        let planted = [
            (5, 0, Action::Write(value)),
            (5, 0, Action::Mismatch { old: value, found: None }),
            (5, 1, Action::Write(flag)),
            (6, 1, Action::Read(flag)),
            (6, 0, Action::Read(value)),
        ];
        calls.splice(300..300, planted.map(|(process, key, action)| Call { process, key, action }));
        assert_eq!(verdict(&text(&calls, random), level), Some(false), "{level:?}");
    }
}
