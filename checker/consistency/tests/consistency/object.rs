//! Objects that are specified for stateright, such as the models that Porcupine has as examples. On
//! small random histories, the verdict is that of stateright's own tester. `objects.rs` does the same
//! for sets, queues and other objects.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::convert::identity;
use std::fmt::Debug;
use std::time::Duration;

use fastrand::Rng;
use quorate_consistency::linearizability::{Bounds, Limit};
use quorate_consistency::object::{
    Call, Deterministic, ObjectModel, Specification, Verdict, check, explain,
};
use stateright::semantics::register::{Register, RegisterOp, RegisterRet};
use stateright::semantics::vec::VecOp;
use stateright::semantics::write_once_register::{WORegister, WORegisterOp};
use stateright::semantics::{ConsistencyTester, LinearizabilityTester, SequentialSpec};

use crate::random;

/// A value that grows, as in the key-value store of MIT's course 6.5840.
#[derive(Clone, PartialEq, Hash, Debug)]
struct Text(String);

#[derive(Clone, PartialEq, Hash, Debug)]
enum TextOp {
    Get,
    Put(&'static str),
    Append(&'static str),
}

impl SequentialSpec for Text {
    type Op = TextOp;
    type Ret = Option<String>;

    fn invoke(&mut self, op: &TextOp) -> Option<String> {
        match op {
            TextOp::Get => return Some(self.0.clone()),
            TextOp::Put(new) => self.0 = (*new).to_owned(),
            TextOp::Append(more) => self.0.push_str(more),
        }
        None
    }
}

/// A register with compare-and-set, as in Jepsen's test of etcd.
#[derive(Clone, PartialEq, Hash, Debug)]
struct Etcd(u8);

#[derive(Clone, PartialEq, Hash, Debug)]
enum EtcdOp {
    Read,
    Write(u8),
    Cas(u8, u8),
}

#[derive(Clone, PartialEq, Hash, Debug)]
enum EtcdRet {
    Value(u8),
    Done(bool),
}

impl SequentialSpec for Etcd {
    type Op = EtcdOp;
    type Ret = EtcdRet;

    fn invoke(&mut self, op: &EtcdOp) -> EtcdRet {
        match *op {
            EtcdOp::Read => EtcdRet::Value(self.0),
            EtcdOp::Write(new) => {
                self.0 = new;
                EtcdRet::Done(true)
            }
            EtcdOp::Cas(old, new) => {
                let matches = self.0 == old;
                if matches {
                    self.0 = new;
                }
                EtcdRet::Done(matches)
            }
        }
    }
}

/// A history of some clients that really happened; afterwards, some results may be exchanged.
fn history<S: SequentialSpec<Ret: Clone> + Clone>(
    mut object: S,
    op: fn(&mut Rng) -> S::Op,
    random: &mut Rng,
) -> Vec<Call<S::Op, S::Ret>> {
    let mut calls = Vec::new();
    // By client: when it may invoke the next call.
    let mut free = [0_u64; 3];
    for moment in 1..2 + random.u64(..7) {
        // Each call takes effect at a moment of its own.
        let (process, now) = (random.usize(..free.len()), 10 * moment);
        if free[process] > now {
            continue;
        }
        let invoked = free[process].max(now.saturating_sub(random.u64(..40)));
        let op = op(random);
        let completed = (now + random.u64(..40), object.invoke(&op));
        free[process] = completed.0 + 1;
        let completed = (random.u8(..8) > 0).then_some(completed);
        calls.push(Call { process: process as u64, op, invoked, completed });
    }
    if random.bool() && calls.len() > 1 {
        let (one, other) = (random.usize(..calls.len()), random.usize(..calls.len()));
        let ret = calls[one].completed.as_ref().map(|(_, ret)| ret.clone());
        if let (Some(ret), Some((_, wrong))) = (ret, &mut calls[other].completed) {
            *wrong = ret;
        }
    }
    calls
}

fn is_linearizable<S>(initial: S, calls: &[Call<S::Op, S::Ret>]) -> bool
where
    S: SequentialSpec<Op: Clone + Debug, Ret: Clone + Debug> + Clone,
{
    let mut events = Vec::new();
    for (thread, call) in calls.iter().enumerate() {
        events.push((call.invoked, false, thread));
        events.extend(call.completed.iter().map(|(completed, _)| (*completed, true, thread)));
    }
    events.sort_unstable();
    let mut tester = LinearizabilityTester::new(initial);
    for (_, is_completion, thread) in events {
        let Call { op, completed, .. } = &calls[thread];
        match completed {
            Some((_, ret)) if is_completion => tester.on_return(thread, ret.clone()),
            _ => tester.on_invoke(thread, op.clone()),
        }
        .expect("one call in each thread");
    }
    tester.is_consistent()
}

/// `model`: converts the specification to the argument of `check`.
fn agrees_with_stateright<S: Specification, M: ObjectModel<Op = S::Op, Ret = S::Ret>>(
    initial: S,
    model: fn(S) -> M,
    op: fn(&mut Rng) -> S::Op,
) {
    let seed = random::seed(1);
    let mut counts = [0; 2];
    for round in 0..2_000 {
        let random = &mut Rng::with_seed(seed.wrapping_add(round));
        let calls = history(initial.clone(), op, random);
        let is_valid = is_linearizable(initial.clone(), &calls);
        counts[usize::from(is_valid)] += 1;
        let verdict = check(calls.clone(), model(initial.clone()), &Bounds::default());
        match verdict.expect("stateright agrees") {
            Verdict::Valid(_) if is_valid => {}
            Verdict::Invalid(calls) if !is_valid => {
                assert!(!is_linearizable(initial.clone(), &calls), "SEED={}", seed + round);
            }
            other => panic!("SEED={}: {other:?} of {calls:?}", seed + round),
        }
    }
    assert!(counts.iter().all(|count| *count > 100), "invalid, valid: {counts:?}");
}

#[test]
fn specifications_of_stateright_need_no_wrapper() {
    agrees_with_stateright(Register(0_u8), identity, |random| match random.u8(..4) {
        0 => RegisterOp::Read,
        value => RegisterOp::Write(value),
    });
    agrees_with_stateright(WORegister(None), identity, |random| match random.u8(..4) {
        0 => WORegisterOp::Read,
        value => WORegisterOp::Write(value),
    });
    agrees_with_stateright(Vec::new(), identity, |random| match random.u8(..4) {
        0 => VecOp::Pop,
        1 => VecOp::Len,
        value => VecOp::Push(value),
    });
}

#[test]
#[ignore = "slow"]
fn values_with_append() {
    agrees_with_stateright(Text(String::new()), Deterministic, |random| match random.u8(..5) {
        0 | 1 => TextOp::Get,
        2 => TextOp::Put("x"),
        3 => TextOp::Append("y"),
        _ => TextOp::Append("z"),
    });
}

#[test]
fn registers_with_compare_and_set() {
    agrees_with_stateright(Etcd(0), Deterministic, |random| match random.u8(..3) {
        0 => EtcdOp::Read,
        1 => EtcdOp::Write(random.u8(..4)),
        _ => EtcdOp::Cas(random.u8(..4), random.u8(..4)),
    });
}

#[test]
fn counterexample_has_no_calls_that_do_not_matter() {
    let call = |process, op, invoked, ret| Call {
        process,
        op,
        invoked,
        completed: Some((invoked + 5, ret)),
    };
    let calls = [
        call(1, RegisterOp::Read, 0, RegisterRet::ReadOk('a')),
        call(1, RegisterOp::Write('b'), 10, RegisterRet::WriteOk),
        call(2, RegisterOp::Read, 20, RegisterRet::ReadOk('b')),
        call(3, RegisterOp::Read, 30, RegisterRet::ReadOk('a')),
        call(1, RegisterOp::Read, 40, RegisterRet::ReadOk('b')),
    ];
    let expected = vec![calls[1].clone(), calls[3].clone()];
    let found = check(calls, Register('a'), &Bounds::default()).expect("stateright agrees");
    assert_eq!(found, Verdict::Invalid(expected));
    assert!(!found.is_valid());
    assert_eq!(
        found.to_string(),
        "invalid: no order of these operations explains their results
        10..15       process 1    Write('b') -> WriteOk
        30..35       process 3    Read -> ReadOk('a')"
    );
}

#[test]
fn long_counterexample_is_printed_with_the_call_that_completed_last() {
    let call =
        |op, invoked, end, ret| Call { process: 1, op, invoked, completed: Some((end, ret)) };
    let write = |at: u64| call(RegisterOp::Write(at), 2 * at, 2 * at + 1, RegisterRet::WriteOk);
    let slow = call(RegisterOp::Read, 0, 999, RegisterRet::ReadOk(777));
    let calls = [slow].into_iter().chain((1..=100).map(write));
    let text = Verdict::Invalid(calls.collect()).to_string();
    let lines: Vec<&str> = text.lines().collect();
    assert_eq!((lines.len(), lines[1]), (27, "  76 earlier operations left out"), "{text}");
    assert!(lines[2].ends_with("ReadOk(777)") && lines[26].contains("Write(100)"), "{text}");
}

thread_local! {
    /// Number of entries in all maps that exist, its maximum, and the number of steps.
    static ENTRIES: Cell<usize> = const { Cell::new(0) };
    static ENTRIES_MAX: Cell<usize> = const { Cell::new(0) };
    static STEPS: Cell<usize> = const { Cell::new(0) };
}

/// A map that counts its entries and its steps.
#[derive(PartialEq, Hash, Debug, Default)]
struct Map(BTreeMap<u64, u64>);

#[derive(Clone, PartialEq, Hash, Debug)]
enum MapOp {
    Put(u64, u64),
    Get(u64),
}

impl Clone for Map {
    fn clone(&self) -> Map {
        ENTRIES.set(ENTRIES.get() + self.0.len());
        ENTRIES_MAX.set(ENTRIES_MAX.get().max(ENTRIES.get()));
        Map(self.0.clone())
    }
}

impl Drop for Map {
    fn drop(&mut self) {
        ENTRIES.set(ENTRIES.get() - self.0.len());
    }
}

impl SequentialSpec for Map {
    type Op = MapOp;
    type Ret = u64;

    fn invoke(&mut self, op: &MapOp) -> u64 {
        STEPS.set(STEPS.get() + 1);
        match *op {
            MapOp::Get(key) => self.0.get(&key).copied().unwrap_or(0),
            MapOp::Put(key, value) => {
                ENTRIES.set(ENTRIES.get() + usize::from(self.0.insert(key, value).is_none()));
                0
            }
        }
    }
}

/// Calls that take effect in this order, and of which each overlaps the next `overlap` ones.
fn in_order(ops: impl Iterator<Item = (MapOp, u64)>, overlap: u64) -> Vec<Call<MapOp, u64>> {
    let call = |(number, (op, ret)): (u64, _)| Call {
        process: number % (overlap + 1),
        op,
        invoked: 2 * number,
        completed: Some((2 * (number + overlap) + 1, ret)),
    };
    (0..).zip(ops).map(call).collect()
}

#[test]
fn large_states_are_freed_within_the_bound() {
    /// What an entry takes in a tree that was filled in order.
    const ENTRY_BYTES: usize = 40;
    let bounds = Bounds { memory_bytes: 1 << 20, ..Bounds::default() };
    for (overlap, last) in [(0, 1), (2, 1), (0, 2), (2, 2)] {
        let puts = (0..600).map(|key| (MapOp::Put(key, 1), 0));
        let calls = in_order(puts.chain([(MapOp::Get(0), last)]), overlap);
        let verdict = check(calls, Map::default(), &bounds).expect("it is proven");
        assert!(!matches!(verdict, Verdict::Unknown(_)), "{verdict}");
        assert_eq!(verdict.is_valid(), last == 1);
    }

    // No bound lets the search hold all subsets of so many concurrent puts.
    let puts = (0..40).map(|key| (MapOp::Put(key, 1), 0));
    let calls = in_order(puts.chain([(MapOp::Get(99), 1)]), 40);
    let verdict = check(calls, Map::default(), &bounds).expect("it is proven");
    assert!(matches!(&verdict, Verdict::Unknown(why) if why.limit == Limit::Memory), "{verdict}");
    assert!(ENTRIES_MAX.get() * ENTRY_BYTES < 1 << 20, "{} entries", ENTRIES_MAX.get());
}

#[test]
fn no_step_is_taken_without_time() {
    let calls = in_order((0..100).map(|key| (MapOp::Put(key, 1), 0)), 2);
    let bounds = Bounds { time: Some(Duration::ZERO), ..Bounds::default() };
    let verdict = check(calls, Map::default(), &bounds).expect("it is proven");
    assert!(matches!(&verdict, Verdict::Unknown(why) if why.limit == Limit::Time), "{verdict}");
    assert_eq!(STEPS.get(), 0);
}

#[test]
fn stale_read_in_a_long_history_is_explained_by_four_calls_and_few_steps() {
    let history = |last| {
        let ops = (1..1_000).flat_map(|n| [(MapOp::Put(n % 3, n), 0), (MapOp::Get(n % 3), n)]);
        in_order(ops.chain([(MapOp::Get(0), last)]), 0)
    };
    let run =
        |last| explain(history(last), Map::default(), &Bounds::default()).expect("it is proven");
    assert!(run(999).page().contains("have a legal order"));
    let steps = STEPS.take();
    let explained = run(300);
    assert!(STEPS.get() < 3 * steps, "{} steps, and {steps} if valid", STEPS.get());
    assert_eq!(
        explained.to_string(),
        "invalid: no order: process 0's `Get(0)` returned 300, which no legal order explains

  process  operation    result  invoked  completed * inconsistent, > indeterminate
        0  Put(0, 300)  0          1196       1197   |-----|
        0  Put(0, 303)  0          1208       1209               |-----|
        0  Put(0, 999)  0          3992       3993                           |-----|
        0  Get(0)       300        3996       3997 *                                     |-----|

  The longest legal order before it has 1998 calls, and ends in the state Map({0: 999, 1: 997, 2: 998}).
  There it could have returned 999; process 0's `Put(0, 999)` last changed that.
  On that order, its result was last possible from process 0's `Put(0, 300)` until process 0's `Put(0, 303)`."
    );
    let page = explained.page();
    assert!(page.contains("possible: 999") && page.contains("Map({0: 303, 1: 301, 2: 302})"));
}

#[test]
fn read_that_shows_a_slow_write_is_part_of_the_explanation() {
    let call =
        |op, invoked, end, ret| Call { process: invoked, op, invoked, completed: Some((end, ret)) };
    let calls = [
        call(MapOp::Put(0, 1), 0, 100, 0),
        call(MapOp::Get(5), 10, 11, 0),
        call(MapOp::Get(0), 20, 21, 1),
        call(MapOp::Get(5), 30, 31, 0),
        call(MapOp::Get(0), 40, 41, 0),
    ];
    let explained =
        explain(calls.clone(), Map::default(), &Bounds::default()).expect("it is proven");
    assert_eq!(explained.verdict, Verdict::Invalid([0, 2, 4].map(|at| calls[at].clone()).into()));
    assert!(explained.to_string().ends_with("because of process 20's `Get(0)`, which returned 1."));
}

#[test]
fn overlapping_call_with_a_wrong_result_is_shown_beside_the_one_that_it_blocks() {
    let put = Call { process: 1, op: MapOp::Put(0, 1), invoked: 1, completed: Some((9, 99)) };
    let get = Call { process: 2, op: MapOp::Get(0), invoked: 2, completed: Some((3, 1)) };
    let explained = explain([put.clone(), get.clone()], Map::default(), &Bounds::default())
        .expect("it is proven");
    assert!(explained.to_string().contains("together with the result of process 1's `Put(0, 1)`"));
    assert!(explained.page().contains("Put(0, 1) → 99"));
    assert_eq!(explained.verdict, Verdict::Invalid(vec![put, get]));
}

/// A counter whose `invoke` must not be asked to take from 0.
#[derive(Clone, PartialEq, Hash, Debug)]
struct Stock(i64);

impl SequentialSpec for Stock {
    type Op = i64;
    type Ret = i64;

    fn invoke(&mut self, amount: &i64) -> i64 {
        assert!(self.0 + amount >= 0, "it would block");
        self.0 += amount;
        if *amount == 0 { self.0 } else { 0 }
    }

    fn is_valid_step(&mut self, amount: &i64, ret: &i64) -> bool {
        self.0 + amount >= 0 && self.clone().invoke(amount) == *ret && self.invoke(amount) == *ret
    }
}

#[test]
fn specification_with_its_own_test_keeps_its_verdicts() {
    let counterexample = |ops: &[(i64, Option<i64>)]| {
        let calls = (0..).zip(ops).map(|(at, &(op, ret))| Call {
            process: at,
            op,
            invoked: 2 * at,
            completed: ret.map(|ret| (2 * at + 1, ret)),
        });
        match check(calls, Deterministic(Stock(0)), &Bounds::default()).expect("it is proven") {
            Verdict::Invalid(calls) => Vec::from_iter(calls.iter().map(|call| call.op)),
            other => panic!("{other}"),
        }
    };
    let [add, take] = [1, -1].map(|amount| (amount, Some(0)));
    assert_eq!(counterexample(&[add, take, take]), [1, -1, -1]);
    assert_eq!(counterexample(&[add, (1, None), (0, Some(0))]), [1, 0]);
    // With only the last two adds, the read would seem to have found too many.
    assert_eq!(counterexample(&[add, add, add, add, (0, Some(3))]), [1, 1, 1, 1, 0]);
}
