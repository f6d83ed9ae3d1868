//! The client of `checker try`. It repeats operations as the final checks of a run do, and prints their results.

use std::thread;
use std::time::Duration;

use quorate_client::wire::NodeId;
use quorate_harness::client::{Client, Retried, Retries};
use serde_json::Value as Json;

use super::{Trial, report};
use crate::clients::program::MISMATCH;
use crate::described::{LOCAL_READS_ADVICE, Source};
use crate::nodes::ClientMistakes;
use crate::nodes::subject::Subject;
use crate::text::printable;
use crate::workloads::register::REGISTER;
use crate::workloads::{self, Completion, Found, Operation, Workload};

pub(super) struct TrialClient<'a> {
    trial: &'a Trial,
    workload: &'a Workload,
    client: Box<dyn Client>,
    node: NodeId,
    timeout: Duration,
    may_lag: bool,
    /// The result that the present operation must have.
    expected: Option<Completion>,
    /// Whether to print why the present operation is repeated, and that reason.
    prints_retry: bool,
    failure: String,
    /// From then on, results cannot be foreseen.
    pub has_indeterminate_write: bool,
}

impl<'a> TrialClient<'a> {
    pub(super) fn new(
        trial: &'a Trial,
        source: &Source,
        workload: &'a Workload,
        node: NodeId,
    ) -> Self {
        let profile = source.profile();
        let may_lag = if *workload == REGISTER {
            source.has_eventual_registers()
                || profile.promises.contains_key(workload.name)
                || !source.accepted_causes().is_empty()
        } else {
            source.promised_model(workload).is_some_and(|model| model.allows_lag())
        };
        TrialClient {
            trial,
            workload,
            client: trial.client(node, workload),
            node,
            timeout: profile.recovery_timeout(),
            may_lag,
            expected: None,
            prints_retry: false,
            failure: String::new(),
            has_indeterminate_write: false,
        }
    }

    pub(super) fn check_all(&mut self, operations: workloads::Trial) -> Result<(), String> {
        operations
            .into_iter()
            .try_for_each(|(operation, expected)| self.check(&operation, expected))
    }

    /// Performs an operation and prints that. Fails if the result is not `expected`; `None` stands for any success.
    pub(super) fn check(
        &mut self,
        operation: &Operation,
        expected: Option<Json>,
    ) -> Result<(), String> {
        if self.has_indeterminate_write {
            return Ok(());
        }
        self.expected = expected.map(Completion::Ok);
        self.prints_retry = true;
        let completion = self.perform(operation)?;
        if self.is_expected(&completion) {
            return report(&format!("{}: ok", name_of(operation)));
        }
        let may_be_stale =
            *self.workload == REGISTER && completion.is_ok() && self.trial.nodes.ids().len() > 1;
        if may_be_stale && !self.may_lag {
            return Err(format!("{}; {LOCAL_READS_ADVICE}", self.failure));
        }
        Err(format!("{}; check that the client sends what the system expects", self.failure))
    }

    /// Performs a `cas` whose expected value was never written, and prints that. `current`: the value of the key.
    pub(crate) fn check_mismatch(&mut self, cas: &Operation, current: &str) -> Result<(), String> {
        if self.has_indeterminate_write {
            return Ok(());
        }
        self.expected = Some(Completion::mismatch(Some(current.to_string())));
        let completion = self.try_once(cas);
        let name = name_of(cas);
        match &completion {
            Completion::Mismatch(found)
                if *found == Found::Unknown || self.may_lag || self.is_expected(&completion) =>
            {
                report(&format!("{name}: {completion}, as expected"))
            }
            // A program need not report mismatches.
            Completion::NotExecuted(_) => report(&printable(format!(
                "{name}: {completion}; so that runs can check such a failure, reply with the error \
                 [\"mismatch\", VALUE] or \"{MISMATCH}\""
            ))),
            Completion::Indeterminate(_) => report(&self.failure),
            _ => Err(format!("{}; check that the client compares the old value", self.failure)),
        }
    }

    pub(super) fn perform(&mut self, operation: &Operation) -> Result<Completion, String> {
        let nodes = self.trial.config.serving();
        Retries { nodes, node: self.node, is_pinned: false, may_fail: true, timeout: self.timeout }
            .perform(self, || operation.clone())
    }

    fn is_expected(&self, completion: &Completion) -> bool {
        match &self.expected {
            Some(expected) if !self.has_indeterminate_write => completion == expected,
            _ => completion.is_ok(),
        }
    }
}

impl Retried for TrialClient<'_> {
    type Error = String;

    fn try_once(&mut self, operation: &Operation) -> Completion {
        let completion = match self.client.perform(0, operation) {
            Completion::Ok(result) => {
                Completion::Ok((operation.workload.hooks.foreseeable)(operation, result))
            }
            failed => failed,
        };
        self.has_indeterminate_write |= matches!(completion, Completion::Indeterminate(_))
            && !operation.written_keys().is_empty();
        let expected = self.expected.as_ref().map_or(String::from("ok"), Completion::to_string);
        self.failure =
            printable(format!("{}: {completion}; expected: {expected}", name_of(operation)));
        completion
    }

    fn restart_at(&mut self, node: NodeId) -> Result<(), String> {
        self.node = node;
        self.client = self.trial.client(node, self.workload);
        Ok(())
    }

    fn pause(&mut self, time: Duration) -> Result<bool, String> {
        if self.trial.mistakes.all().iter().any(|mistake| mistake.spoils_history) {
            return Ok(false);
        }
        if std::mem::take(&mut self.prints_retry) {
            report(&format!("{}; trying again", self.failure))?;
        }
        thread::sleep(time);
        self.trial.nodes.supervise(None).map_err(|error| error.to_string())?;
        self.trial.check_running().map(|()| true)
    }

    fn is_late(&self, completion: &Completion) -> bool {
        self.may_lag && !self.is_expected(completion)
    }
}

fn name_of(operation: &Operation) -> String {
    let key = operation.key_name();
    match operation.names() {
        ("register", name @ ("read" | "delete")) => format!("{name} {key}"),
        ("register", "write") => format!("write {key} {}", operation.argument),
        ("register", _) => {
            format!("cas {key} from {} to {}", operation.argument[0], operation.argument[1])
        }
        (_, function) => format!("{function} {}", operation.invoked()),
    }
}
