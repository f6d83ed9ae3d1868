//! `checker bench`: throughput, latency and resource use of a cluster without faults.
//!
//! ```text
//!   start or connect ─► fill all keys ─► warm up ─► read meters ─► load ─► read meters ─► print
//!                                        └─ all complete ─┘        └─ all complete ─┘
//! ```
//! No operation is in flight while the meters are read. So the counters of nodes and clients cover
//! the same operations, and each of these has an outcome.

use std::num::NonZeroU64;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Barrier, Mutex};
use std::time::{Duration, Instant};
use std::{io, thread};

use quorate_client::client::{Failure, Outcome, Pipeline, Request, Traffic};
use quorate_harness::nodes;
use quorate_systems::running::Prefix;
use rustix::thread::set_current_timer_slack;

use crate::error::Error;
use crate::exit_code::{BAD_ARGUMENTS, CHECKER_FAILED, Verdict};
use crate::interrupts::Interrupts;
use crate::output::StatusLine;

mod baseline;
mod load;
mod meter;
mod output;
mod plan;
mod subject;
mod tally;

use baseline::Baseline;
use load::Keys;
use meter::Meter;
use output::Measured;
pub(crate) use plan::Plan;
use subject::MeasuredCluster;
use tally::Tally;

const TIMEOUT: Duration = Duration::from_secs(5);

/// The size of the values in flight while each key gets its first one.
const FILLING_BYTES: usize = 256 << 10;
/// The most requests in flight while the keys are written first, or deleted.
const IN_FLIGHT_MAX: usize = 256;

/// Measures a cluster and prints the results. Returns [`Verdict::Vacuous`] if no operation
/// succeeded. Call it only from the main thread, because nodes end with the thread that starts
/// them.
pub(crate) fn run(plan: &Plan) -> Result<Verdict, Error> {
    let interrupts = Interrupts::watch().map_err(Error::io("signals"))?;
    let mut subject = MeasuredCluster::open(plan)?;
    if plan.cluster.is_none() {
        let mut keys = Keys::new(load::OWN_PREFIX, 0);
        return fill_and_measure(plan, &mut subject, &mut keys, &interrupts);
    }

    let prefix = Prefix::draw();
    let mut keys = Keys::new(prefix.as_str(), 0);
    let verdict = fill_and_measure(plan, &mut subject, &mut keys, &interrupts);
    let removed = remove(&subject, &mut keys).map_err(|why| {
        let prefix = prefix.as_str();
        let remedy = "delete them once the cluster serves";
        Error::WithCode(
            CHECKER_FAILED,
            format!("keys that start with {prefix} remain: {why}; {remedy}"),
        )
    });
    match (verdict, removed) {
        (Err(error), Err(remaining)) => {
            eprintln!("checker: {remaining}");
            Err(error)
        }
        (verdict, removed) => removed.and(verdict),
    }
}

fn fill_and_measure(
    plan: &Plan,
    subject: &mut MeasuredCluster,
    keys: &mut Keys,
    interrupts: &Interrupts,
) -> Result<Verdict, Error> {
    fill(plan, subject, keys, interrupts)?;
    let mut baseline = Baseline::new(plan);
    baseline.measure(subject)?;
    let mut measured = measure(plan, subject, keys, interrupts)?;
    subject.stop();
    baseline.measure(subject)?;
    measured.baseline = baseline.medians();
    output::print(plan, &measured, subject)?;
    match measured.ended {
        Some(ended) => Err(ended.into()),
        None if measured.tally.ok() == 0 => Ok(Verdict::Vacuous),
        None => Ok(Verdict::Valid),
    }
}

/// Writes a value to every key, so that each read finds one. An interrupt ends this early. Counts in `keys` those
/// that may exist.
fn fill(
    plan: &Plan,
    subject: &MeasuredCluster,
    keys: &mut Keys,
    interrupts: &Interrupts,
) -> Result<(), Error> {
    let mut pipeline = connect(subject)?;
    let generator = plan.generator(0, keys);
    let in_flight_max = (FILLING_BYTES / (1 + plan.value_bytes as usize)).clamp(32, IN_FLIGHT_MAX);
    let mut has_reply = false;
    loop {
        while pipeline.in_flight() < in_flight_max
            && keys.count < plan.keys
            && (keys.count == 0 || !interrupts.received())
        {
            let number = keys.count;
            pipeline
                .submit(number, Request::Put { key: keys.get(number), value: generator.value() });
            keys.count += 1;
        }
        if pipeline.in_flight() == 0 {
            return Ok(());
        }
        // As for `checker run`, a cluster that does not serve is a wrong argument.
        let code = if plan.cluster.is_some() { BAD_ARGUMENTS } else { CHECKER_FAILED };
        let failed = |why| Error::WithCode(code, format!("cannot write the first values: {why}"));
        match pipeline.poll(TIMEOUT).map(|completion| completion.outcome) {
            None => {}
            Some(Outcome::Ok(_)) => has_reply = true,
            Some(Outcome::Fail(Failure::NotSent(why))) if !has_reply => {
                keys.count = 0;
                return Err(failed(format!("{why}; check that a quorum runs")));
            }
            Some(Outcome::Fail(Failure::NotSent(why)) | Outcome::Indeterminate(why)) => {
                return Err(failed(format!("{why}; check that a quorum runs")));
            }
            Some(Outcome::Fail(why)) => return Err(failed(why.to_string())),
        }
    }
}

/// Deletes all `keys`. Fails with the outcome of the first deletion that does not succeed.
fn remove(subject: &MeasuredCluster, keys: &mut Keys) -> Result<(), String> {
    let mut pipeline = connect(subject).map_err(|error| error.to_string())?;
    let mut numbers = 0..keys.count;
    loop {
        while pipeline.in_flight() < IN_FLIGHT_MAX
            && let Some(number) = numbers.next()
        {
            pipeline.submit(number, Request::Delete { key: keys.get(number) });
        }
        if pipeline.in_flight() == 0 {
            return Ok(());
        }
        match pipeline.poll(TIMEOUT).map(|completion| completion.outcome) {
            // A key that is too large was never written.
            None
            | Some(Outcome::Ok(_) | Outcome::Fail(Failure::Missing | Failure::TooLarge { .. })) => {
            }
            Some(Outcome::Fail(why)) => return Err(why.to_string()),
            Some(Outcome::Indeterminate(why)) => return Err(why.to_string()),
        }
    }
}

fn connect(subject: &MeasuredCluster) -> Result<Pipeline, Error> {
    let pipeline = Pipeline::connect(&subject.cluster, subject.secret.as_ref(), TIMEOUT);
    pipeline.map_err(Error::io("a client's socket"))
}

fn measure(
    plan: &Plan,
    subject: &MeasuredCluster,
    keys: &Keys,
    interrupts: &Interrupts,
) -> Result<Measured, Error> {
    let mut meter = Meter::new(subject)?;
    let pipelines = (0..plan.clients).map(|_| connect(subject));
    let pipelines = pipelines.collect::<Result<Vec<Pipeline>, Error>>()?;
    let [is_warm, is_over] = [(); 2].map(|()| AtomicBool::new(false));
    let ended = AtomicU64::new(0);
    // Clients wait here twice: until all have finished warming up, and until the meters are read.
    let gate = Barrier::new(usize::from(plan.clients) + 1);
    // Clients start only after all threads exist: otherwise some would wait at the gate forever.
    let are_all_there = Mutex::new(false);
    thread::scope(|scope| {
        let mut starting = are_all_there.lock().expect("no thread panics while it holds the lock");
        let clients = (0..).zip(pipelines).map(|(client, mut pipeline)| {
            let (is_warm, is_over, ended, gate) = (&is_warm, &is_over, &ended, &gate);
            let are_all_there = &are_all_there;
            thread::Builder::new().spawn_scoped(scope, move || {
                if !*are_all_there.lock().expect("no thread panics while it holds the lock") {
                    return None;
                }
                // By default, Linux may wake a thread 50 microseconds late.
                let _ = set_current_timer_slack(NonZeroU64::new(1));
                let mut generator = plan.generator(client, keys);
                let load = |is_over| plan.load(client, is_over, ended);
                let warmed = load(is_warm).run(&mut pipeline, &mut generator);
                gate.wait();
                gate.wait();
                let before = pipeline.traffic();
                let tally = load(is_over).run(&mut pipeline, &mut generator);
                Some((warmed.submitted - warmed.ok(), tally, since(before, pipeline.traffic())))
            })
        });
        let clients = clients.collect::<io::Result<Vec<_>>>();
        let clients = clients.map_err(Error::io("a client's thread"))?;
        *starting = true;
        drop(starting);
        let watch = |what, limit| watch(what, limit, subject, interrupts, &ended);
        watch("warming up", plan.warm_up);
        is_warm.store(true, Ordering::Relaxed);
        gate.wait();
        let before = meter.read();
        let started = Instant::now();
        gate.wait();
        let ended = watch("measuring", plan.duration);
        is_over.store(true, Ordering::Relaxed);
        let over = Instant::now();

        let (mut all, mut warm_up_bad, mut traffic) = (Tally::new(over), 0, Traffic::default());
        for client in clients {
            let used = client.join().expect("clients do not panic");
            let (bad, tally, passed) = used.expect("all threads were started");
            all.add(&tally);
            warm_up_bad += bad;
            traffic.sent += passed.sent;
            traffic.sent_bytes += passed.sent_bytes;
            traffic.received += passed.received;
            traffic.received_bytes += passed.received_bytes;
        }
        Ok(Measured {
            time: all.over.duration_since(started),
            tally: all,
            warm_up_bad,
            used: meter.read().since(&before),
            traffic,
            baseline: None,
            is_interrupted: interrupts.received(),
            ended,
        })
    })
}

/// Shows progress until `limit` has passed, an interrupt arrives, or a node that was started for
/// the measurement ends. Returns the error of that node.
fn watch(
    what: &str,
    limit: Duration,
    subject: &MeasuredCluster,
    interrupts: &Interrupts,
    count: &AtomicU64,
) -> Option<nodes::Error> {
    let (line, started) = (StatusLine::new(limit), Instant::now());
    let before = count.load(Ordering::Relaxed);
    loop {
        let ended = subject.ended();
        let elapsed = started.elapsed();
        if ended.is_some() || interrupts.received() || elapsed >= limit {
            line.clear();
            return ended;
        }
        line.show(elapsed, || {
            let done = count.load(Ordering::Relaxed) - before;
            let per_second = done as f64 / elapsed.as_secs_f64().max(0.001);
            format!("{what} · {done} operations · {per_second:.0}/s")
        });
        thread::sleep(load::POLL_INTERVAL.min(limit - elapsed));
    }
}

fn since(before: Traffic, after: Traffic) -> Traffic {
    Traffic {
        received: after.received - before.received,
        received_bytes: after.received_bytes - before.received_bytes,
        sent: after.sent - before.sent,
        sent_bytes: after.sent_bytes - before.sent_bytes,
        unsent: after.unsent - before.unsent,
    }
}
