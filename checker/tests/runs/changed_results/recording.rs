//! Performs the calls of a case with a real client, and records them as a run does.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use quorate_harness::client::{Access, Client};
use quorate_harness::load::{FINAL_READERS, Recorder};
use quorate_harness::nodes::Nodes;
use quorate_harness::nodes::subject::{Site, Subject};
use quorate_harness::workloads::{Completion, Workload};
use quorate_lab::proxy::Proxy;
use serde_json::Value as Json;
use tempfile::TempDir;

use super::cases::{Case, Change};
use super::reference::{Call, Outcome};
use super::replies;
use crate::shared::Project;

/// The file from which `puppet.py` reads its next reply.
pub(super) const REPLY: &str = "reply.json";

/// Only a client that hangs is late, even on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A system with its clients, for one workload.
pub(super) struct Installation<'a> {
    /// One client for each process of a lock, and otherwise a single one.
    clients: BTreeMap<u64, Box<dyn Client>>,
    nodes: Nodes,
    proxy: Proxy,
    project: &'a Project,
    workload: &'static Workload,
    is_puppet: bool,
    _dir: TempDir,
}

impl<'a> Installation<'a> {
    pub(super) fn new(
        project: &'a Project,
        subject: &dyn Subject,
        workload: &'static Workload,
        is_puppet: bool,
    ) -> Installation<'a> {
        let dir = tempfile::tempdir_in(&project.dir).expect("a directory");
        let site = Site {
            dir: dir.path().to_path_buf(),
            nodes: 1,
            clients: 1,
            workload: workload.name.to_string(),
            ..Site::default()
        };
        let (system, proxy) = subject.install(&site).expect("the system is installed");
        let nodes = <Nodes>::new(system, site.dir, None);
        if workload.is_of_maelstrom() {
            nodes.start_all_or_cancel(&|_, _| false).expect("the node starts");
        }
        let clients = BTreeMap::new();
        Installation { clients, nodes, proxy, project, workload, is_puppet, _dir: dir }
    }

    /// Whether a reply has broken the protocol in such a way that no run would be valid.
    pub(super) fn has_refused_reply(&self) -> bool {
        let router = self.nodes.system().features().router;
        router.is_some_and(|router| router.protocol_error().is_some())
            || self.nodes.client_mistakes().iter().any(|mistake| mistake.spoils_history)
    }

    /// Writes the history of a case to `file`. Uses `key` and the next key, which must be unused.
    pub(super) fn record(&mut self, case: &Case, key: usize, file: &Path) {
        let mut completions = Vec::new();
        for (at, (call, outcome)) in case.history.iter().enumerate() {
            let completion = if at == case.at {
                self.perform_changed(case, key)
            } else {
                self.perform(call, key, outcome, None)
            };
            let is_unknown = matches!(completion, Completion::Indeterminate(_));
            assert!(!is_unknown || case.change.is_malformed(), "{completion} in {case:?}");
            completions.push(completion);
            if is_unknown {
                self.clients.clear();
                break;
            }
        }
        self.clients.retain(|process, _| *process == 0);
        self.write_history(case, completions, file);
    }

    /// A real server gets the call for a spare key in another state, and so truthfully gives another result.
    fn perform_changed(&mut self, case: &Case, key: usize) -> Completion {
        let (call, outcome) = &case.history[case.at];
        if self.is_puppet {
            return self.perform(call, key, outcome, Some(case.change));
        }

        let own_clients = self.clients.split_off(&1);
        for secret in &case.secret_calls {
            self.perform(secret, key + 1, outcome, None);
        }
        let completion = self.perform(call, key + 1, outcome, None);
        self.clients.retain(|process, _| *process == 0);
        self.clients.extend(own_clients);
        if case.takes_effect {
            self.perform(call, key, outcome, None);
        }
        completion
    }

    /// `outcome` and `change`: the reply of a puppet.
    fn perform(
        &mut self,
        call: &Call,
        key: usize,
        outcome: &Outcome,
        change: Option<Change>,
    ) -> Completion {
        let operation = replies::operation(self.workload, call, key);
        if self.is_puppet {
            self.project.write(REPLY, replies::reply(&operation, outcome, change).to_string());
        }
        let has_own_client = self.workload.name == "lock" && !self.is_puppet;
        let number = if has_own_client { call.process } else { 0 };
        let client = self.clients.entry(number).or_insert_with(|| {
            let node = self.nodes.ids()[0];
            let access = Access { client: 0, node, is_pinned: false, timeout: TIMEOUT };
            self.nodes.system().client(&access, &self.proxy).expect("a client")
        });
        client.perform(call.process, &operation)
    }

    /// Records all calls with the key 0.
    fn write_history(&self, case: &Case, completions: Vec<Completion>, file: &Path) {
        let recorder = Recorder::create(file).expect("a file");
        if self.workload.name == "bank" {
            // This marks the final read, as a run does once the nodes agree.
            recorder.allow_lag();
        }
        let mut open = Vec::new();
        for (at, mut completion) in completions.into_iter().enumerate() {
            let (call, _) = &case.history[at];
            let operation = replies::operation(self.workload, call, 0);
            if let (Completion::Ok(Json::Array(steps)), "txn") = (&mut completion, call.function) {
                for step in steps {
                    step[1] = operation.argument[0][1].clone();
                }
            }
            let process = if call.is_final { FINAL_READERS } else { call.process };
            recorder.invoke(process, &operation);
            open.push((process, operation.settle(completion), operation));
            if !case.history.get(at + 1).is_some_and(|(next, _)| next.overlaps) {
                for (process, completion, operation) in open.drain(..) {
                    recorder.complete(process, &operation, &completion);
                }
            }
        }
        recorder.finish().expect("it is written");
    }
}
