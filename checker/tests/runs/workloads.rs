//! Each workload accepts a correct store and finds a wrong one. The stores are toys in this process,
//! whose clients take turns, so no test depends on timing.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};

use quorate_harness::client::Client;
use quorate_harness::load::{Process, Recorder};
use quorate_harness::workloads::{
    Completion, Generator, Operation, SeenValues, Workload, bank, counter,
};

use crate::shared::machine::{FOR_SEARCH, Feature};
use crate::shared::{Project, Text};

const CLIENTS: usize = 4;
const KEYS: usize = 2;

/// A flaw of a toy, which affects every seventh operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Flaw {
    #[default]
    None,
    /// A write is acknowledged, but has no effect; in a transfer, only its second half.
    LosesWrites,
    /// A lock is granted although it is held.
    Expires,
    /// The same, and its old holder can still release it.
    IgnoresTokens,
    /// The counter of tokens starts again.
    ForgetsTokens,
    /// A client that only reads sees the registers as they were a few writes ago.
    Lags,
    /// Such a client sees old and new states in turn.
    GoesBack,
}

#[derive(Default)]
struct Store {
    flaw: Flaw,
    has_fencing: bool,
    operations: u64,
    values: BTreeMap<String, String>,
    /// The contents of `values` before each write of a register.
    past: Vec<BTreeMap<String, String>>,
    queues: BTreeMap<usize, VecDeque<String>>,
    holders: BTreeMap<usize, u64>,
    token: u64,
}

impl Store {
    fn shows(&self, flaw: Flaw) -> bool {
        self.flaw == flaw && self.operations.is_multiple_of(7)
    }

    fn put(&mut self, key: String, value: String) {
        if !self.shows(Flaw::LosesWrites) {
            self.values.insert(key, value);
        }
    }

    fn register(&mut self, process: u64, operation: &Operation) -> Completion {
        if operation.function.name == "write" {
            self.past.push(self.values.clone());
            self.put(operation.key_name(), operation.text().to_string());
            return Completion::DONE;
        }
        let lags = is_reader(process) && (self.flaw == Flaw::Lags || self.shows(Flaw::GoesBack));
        let old = self.past.get(self.past.len().saturating_sub(5)).filter(|_| lags);
        Completion::ok(old.unwrap_or(&self.values).get(&operation.key_name()).cloned())
    }

    fn rw_register(&mut self, operation: &Operation) -> Completion {
        let mut read = Vec::new();
        for step in operation.steps() {
            match step.new {
                Some(new) => self.put(step.key.to_string(), new.to_string()),
                None => read.push(self.values.get(step.key).cloned()),
            }
        }
        operation.committed(read)
    }

    fn counter(&mut self, operation: &Operation) -> Completion {
        let sum = self.values.get(&operation.key_name()).cloned();
        if operation.function.name == "add" {
            self.put(operation.key_name(), counter::incremented(sum.as_deref()).expect("a number"));
        }
        counter::sum(sum.as_deref())
    }

    fn queue(&mut self, operation: &Operation) -> Completion {
        let is_lost = self.shows(Flaw::LosesWrites);
        let queue = self.queues.entry(operation.key).or_default();
        match operation.function.name {
            "dequeue" => return Completion::ok(queue.pop_front()),
            "drain" => return Completion::ok(Vec::from_iter(queue.drain(..))),
            _ => queue.extend((!is_lost).then(|| operation.text().to_string())),
        }
        Completion::DONE
    }

    fn bank(&mut self, operation: &Operation) -> Completion {
        let account = |number| format!("{}/{number}", operation.key_name());
        let get = |number| self.values.get(&account(number)).map(String::as_str);
        let Some(transfer) = bank::Transfer::of(operation) else {
            let stored = (0..bank::ACCOUNTS).map(|number| get(number).map(String::from));
            return Completion::Ok(bank::balances(stored));
        };
        match transfer.apply([get(transfer.from), get(transfer.to)]) {
            Ok([less, more]) => {
                self.values.insert(account(transfer.from), less);
                self.put(account(transfer.to), more);
                Completion::DONE
            }
            Err(refused) => refused,
        }
    }

    fn lock(&mut self, process: u64, operation: &Operation) -> Completion {
        let expires = self.shows(Flaw::Expires) || self.shows(Flaw::IgnoresTokens);
        let key = operation.key;
        match operation.function.name {
            "acquire" if expires || !self.holders.contains_key(&key) => {
                self.holders.insert(key, process);
                self.token = if self.shows(Flaw::ForgetsTokens) { 0 } else { self.token + 1 };
                Completion::ok(self.has_fencing.then_some(self.token))
            }
            "release"
                if self.flaw == Flaw::IgnoresTokens || self.holders.get(&key) == Some(&process) =>
            {
                self.holders.remove(&key);
                Completion::DONE
            }
            _ => Completion::NotExecuted(String::from("another client holds the lock")),
        }
    }
}

struct ToyClient(Arc<Mutex<Store>>);

impl Client for ToyClient {
    fn perform(&mut self, process: u64, operation: &Operation) -> Completion {
        let mut store = self.0.lock().expect("no test panicked");
        store.operations += 1;
        match operation.workload.name {
            "register" => store.register(process, operation),
            "rw-register" => store.rw_register(operation),
            "counter" => store.counter(operation),
            "queue" => store.queue(operation),
            "bank" => store.bank(operation),
            _ => store.lock(process, operation),
        }
    }

    fn reconnect(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn is_reader(process: u64) -> bool {
    process % 2 == 1
}

/// Records the history of a workload on `store` in `file`.
fn record(workload: &str, store: Store, file: &Path) {
    let workload = Workload::named(workload).expect("a workload");
    let store = Arc::new(Mutex::new(store));
    let (recorder, seen_values) = (Recorder::create(file).expect("a file"), SeenValues::new(KEYS));
    let perform = |process: usize, operation: &Operation| {
        Process::of(process as u64, Box::new(ToyClient(store.clone())), &recorder).run(operation)
    };
    let clients = (0..CLIENTS).map(|client| {
        let generator = Generator::of(workload, 7, client, KEYS, is_reader(client as u64));
        (client, generator.without_cas(), None)
    });
    let mut clients: Vec<(_, _, Option<Operation>)> = clients.collect();
    for turn in 0..100 * CLIENTS {
        let (process, generator, due) = &mut clients[turn % CLIENTS];
        let operation = due.take().unwrap_or_else(|| generator.draw(&seen_values));
        match perform(*process, &operation) {
            Completion::Indeterminate(_) => *process += CLIENTS,
            Completion::Ok(_) => {
                *due = (workload.hooks.follow_up)(&operation).map(|(_, next)| next)
            }
            _ => {}
        }
    }
    for read in (0..recorder.keys(KEYS)).filter_map(|key| Some(workload.final_read?(key))) {
        assert!(perform(1_000_000, &read).is_ok());
    }
    recorder.finish().expect("it is written");
}

fn assert_verdict(workload: &str, store: Store, options: &str, code: i32, why: &str) {
    let project = Project::empty("toy");
    record(workload, store, &project.path("history.jsonl"));
    project.expect(&format!("verify history.jsonl{options}"), code, &[why]);
}

fn toy(flaw: Flaw) -> Store {
    Store { flaw, ..Store::default() }
}

#[test]
#[ignore = "slow"]
fn correct_toys_are_valid_and_wrong_ones_invalid() {
    for (workload, model, flaw, why) in [
        ("rw-register", "strict-serializable", Flaw::LosesWrites, "not strict-serializable"),
        ("counter", "counter", Flaw::LosesWrites, "lost adds"),
        ("queue", "queue", Flaw::LosesWrites, "lost element"),
        ("bank", "bank", Flaw::LosesWrites, "in all accounts together"),
        ("lock", "mutex", Flaw::Expires, "held the lock at the same time"),
    ] {
        assert_verdict(workload, toy(Flaw::None), "", 0, &format!("valid · {model}"));
        assert_verdict(workload, toy(flaw), "", 1, why);
    }
}

#[test]
#[ignore = "slow"]
fn lock_may_expire_if_its_tokens_increase_and_are_checked() {
    for (flaw, code, why) in [
        (Flaw::None, 0, "valid"),
        (Flaw::Expires, 0, "indeterminate"),
        (Flaw::IgnoresTokens, 1, "was still accepted after"),
        (Flaw::ForgetsTokens, 1, "token"),
    ] {
        assert_verdict("lock", Store { has_fencing: true, ..toy(flaw) }, "", code, why);
    }
}

#[test]
#[ignore = "slow"]
fn sequential_registers_may_lag_but_not_go_back() {
    let sequential = " --consistency strong-session-serializable";
    assert_verdict("register", toy(Flaw::None), sequential, 0, "valid");
    assert_verdict("register", toy(Flaw::Lags), "", 1, "stale read");
    assert_verdict("register", toy(Flaw::Lags), sequential, 0, "valid");
    let violation = "not strong-session-serializable";
    assert_verdict("register", toy(Flaw::GoesBack), sequential, 1, violation);
}

#[test]
#[ignore = "slow"]
fn final_reads_of_a_bank_may_lag_but_must_converge_on_all_transfers() {
    let Some(project) = Project::with_python(&[Feature::Scheduler]) else { return };
    project.write("toy.py", include_str!("banks_toy.py"));
    project.describe(&[
        "run = 'exec sleep 1000'\nnodes = 2\nclient = ['PYTHON', '-S', 'toy.py', '{{set.flaw}}']",
        "workloads = ['bank']\nset.flaw = 'none'",
    ]);
    let run =
        "run db.toml --deterministic --seed 1 --nemesis none --time-limit 2 --rate 30 --keys 1";
    for (flaw, (code, why), (code_again, why_again)) in [
        ("lags", (0, "valid"), (0, "valid")),
        ("loses", (1, "wrong balances"), (1, "wrong balances")),
        ("tears", (1, "money appeared"), (1, "money appeared")),
        ("stuck", (4, "That replica is stuck"), (2, "have not converged")),
    ] {
        project.write("log", "");
        let said = project.expect(&format!("{run} --set flaw={flaw}"), code, &[why]);
        project.expect(said.line_after("  check again: checker "), code_again, &[why_again]);
    }
}

#[test]
fn unsupported_workload_is_refused_with_the_remedy() {
    let project = Project::empty("project");
    project.expect("run --workload queue", 254, &["use register or counter"]);
    for (fields, why) in [
        ("", "add \"queue\" to workloads"),
        ("workloads = [\"qeue\"]", "workloads contains \"qeue\"; expected any of register"),
        ("workloads = []", "workloads is empty"),
        ("promises.register = \"weak\"", "expected one of linearizable, sequential"),
    ] {
        let description = format!("run = \"true\"\nclient = [\"true\"]\n{fields}");
        project.write("a.toml", description);
        project.expect("run a.toml --workload queue", 254, &[why]);
    }
}

#[test]
#[ignore = "slow"]
fn client_program_is_tried_and_run_and_replayed_with_each_workload() {
    let Some(project) = Project::with_python(&[]) else { return };
    let workloads = ["queue", "counter", "bank", "lock", "rw-register", "watch"];
    let description = format!(
        "run = \"exec sleep 1000\"\nnodes = 1\nclient = ['PYTHON', \"toy.py\"]\nworkloads = {workloads:?}\n\
         promises.rw-register = \"causal\""
    );
    project.describe(&[&description]);
    project.write("toy.py", include_str!("workloads_toy.py"));
    let run = |line: &str, why: &str| {
        project.write("state.json", "{}");
        project.expect(line, 0, &[why])
    };
    let tried = run("try db.toml", "restarted n1");
    for function in ["drain", "add", "transfer", "release", "txn", "watch"] {
        tried.has(&[&format!("\n{function} ")]);
    }
    for workload in workloads {
        let options = "--nemesis none --time-limit 1 --rate 60 --keys 1 --concurrency 2";
        let said = run(&format!("run db.toml --workload {workload} {options}"), "valid");
        project.expect(said.line_after("  check again: checker "), 0, &["valid"]);
        let test = project.plan();
        assert_eq!(test["workload"], workload);
        let report = project.read("store/latest/report.html");
        let function = Workload::named(workload).expect("a workload").functions[0].name;
        report.has(&[&format!("<td>{function}</td>")]);
        match workload {
            "lock" => drop(run("run --replay store/latest", " release")),
            "watch" => drop(run("run --replay store/latest", " change")),
            _ => {}
        }
    }
}

#[test]
#[ignore = "slow"]
fn lost_commit_is_invalid_at_a_level_that_allows_stale_reads() {
    let Some(project) = Project::with_python(FOR_SEARCH) else { return };
    project.write("store.py", include_str!("descriptions/transactions.py"));
    project.describe(&[
        "store = ['PYTHON', '-S', 'store.py', '{{set.flaw}}']\nset.flaw = 'none'",
        "operations = ['txn']\nworkloads = ['append', 'rw-register']\npromises.append = 'read-committed'",
    ]);
    let run =
        "run db.toml --deterministic --seed 1 --time-limit 3 --rate 20 --nemesis kill --workload";
    for workload in ["append", "rw-register"] {
        project.expect(&format!("{run} {workload}"), 0, &[]);
    }
    let line = format!("{run} rw-register --set flaw=forgets");
    project.expect(&line, 1, &["violation lost-data", "k900010000"]);
}

/// Runs the toy's client on three idle nodes. `flaw`: lines at the start of its function `perform`.
fn run_toy(flaw: &str, options: &str, code: i32, part: &str) {
    let Some(project) = Project::with_python(FOR_SEARCH) else { return };
    let start = "    match WORKLOAD, f:";
    let toy = include_str!("workloads_toy.py").replace(start, &format!("    {flaw}\n{start}"));
    project.write("toy.py", toy);
    project.write("state.json", "{}");
    project.write("faults.txt", "wait 1s\nkill n3\nheal\nwait 2s");
    project.describe(&[
        "run = 'echo >>{{here | quote}}/starts-{{node}}; exec sleep 1000'\nready = 'true'",
        "client = ['PYTHON', 'toy.py']\nworkloads = ['lock', 'queue']\npromises.queue = 'at-least-once'",
    ]);
    let line = format!("run db.toml --deterministic --seed 1 --rate 20 --keys 2 {options}");
    project.expect(&line, code, &[part]);
}

#[test]
#[ignore = "slow"]
fn node_that_never_grants_a_lock_again_fails() {
    let flaw = "if f == 'acquire' and os.environ['NODE'] == 'n3' and os.path.getsize('starts-n3') > 1: raise Refused";
    run_toy(flaw, "--workload lock --schedule faults.txt", 4, "final-write-failed");
    run_toy("", "--workload lock --schedule faults.txt", 0, "valid");
}

#[test]
#[ignore = "slow"]
fn queue_that_delivers_only_at_the_end_is_vacuous() {
    let options = "--workload queue --nemesis none --time-limit 1";
    run_toy("if f == 'dequeue': return None", options, 3, "no dequeue returned an element");
    run_toy("", options, 0, "valid");
}
