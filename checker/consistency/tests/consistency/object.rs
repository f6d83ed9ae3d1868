//! Objects that are specified for stateright, such as the models that Porcupine has as examples. On
//! small random histories, the verdict is that of stateright's own tester. `objects.rs` does the same
//! for sets, queues and other objects.

use std::fmt::Debug;

use fastrand::Rng;
use quorate_consistency::linearizability::Bounds;
use quorate_consistency::object::{Call, Specification, Verdict, check};
use stateright::semantics::register::{Register, RegisterOp, RegisterRet};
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
        let completed = Some(completed).filter(|_| random.u8(..8) > 0);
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

fn agrees_with_stateright<S: Specification>(initial: S, op: fn(&mut Rng) -> S::Op) {
    let seed = random::seed(1);
    let mut counts = [0; 2];
    for round in 0..2_000 {
        let random = &mut Rng::with_seed(seed.wrapping_add(round));
        let calls = history(initial.clone(), op, random);
        let is_valid = is_linearizable(initial.clone(), &calls);
        counts[usize::from(is_valid)] += 1;
        let verdict = check(calls.clone(), initial.clone(), &Bounds::default());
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
fn registers_of_stateright() {
    agrees_with_stateright(Register(0_u8), |random| match random.u8(..4) {
        0 => RegisterOp::Read,
        value => RegisterOp::Write(value),
    });
}

#[test]
#[ignore = "slow"]
fn values_with_append() {
    agrees_with_stateright(Text(String::new()), |random| match random.u8(..5) {
        0 | 1 => TextOp::Get,
        2 => TextOp::Put("x"),
        3 => TextOp::Append("y"),
        _ => TextOp::Append("z"),
    });
}

#[test]
fn registers_with_compare_and_set() {
    agrees_with_stateright(Etcd(0), |random| match random.u8(..3) {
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
