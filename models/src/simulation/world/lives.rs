//! Formats the cluster again. Each *life* of the cluster has its own founders, oracle and history. Nodes and clients
//! of an earlier life may keep running. The first client acts as the operator of the new life.

use super::World;
use super::checks::Violation;
use super::client::{Call, Client};
use super::link::{File, Link};
use super::node::Node;
use super::trace::Subject;
use quorate_client::client::Unfinished;
use quorate_client::reserved::restorer_number;
use quorate_client::wire::ClusterId;
use quorate_core::kv::mvcc::Receipt;
use quorate_core::session::Limits;
use std::mem;
use std::ops::Range;

impl World {
    /// Checks the history of the present life, and marks its end in the trace.
    pub(crate) fn end_life(&mut self) -> Result<(), Violation> {
        self.check_history()?;
        self.trace.note(self.queue.now_us(), Subject::NewCluster, || {
            "nemesis: formats the cluster again".to_string()
        });
        Ok(())
    }

    /// Leaves all nodes but the founders in the earlier life. They keep running, but never restart.
    pub(crate) fn leave_later_nodes_behind(&mut self) {
        for node in &mut self.nodes[self.founders.count()..] {
            node.is_former = true;
            node.gone = true;
        }
    }

    /// Gives all founders new disks, and the cluster file `file`. Only those at the positions `started` can start.
    pub(crate) fn start_life(&mut self, file: &File, started: Range<usize>) {
        for at in 0..file.len() {
            let Node { address, incarnation, .. } = self.nodes[at];
            let gone = !started.contains(&at);
            self.nodes[at] = Node { incarnation, gone, ..self.new_node(at, address, file) };
        }
        self.reference = None;
        self.history.clear();
        self.led = 0;
        self.plan.known = (0..file.len()).collect();
        self.record_founders();
    }

    /// Gives later lives the default number of sessions, which no run exceeds.
    pub(crate) fn stop_evicting_sessions(&mut self) {
        self.plan.sessions.sessions_max = Limits::default().sessions_max;
    }

    /// Crashes a node, and starts `former`, a stopped node of an earlier life, in its place.
    pub(crate) fn start_former_node(&mut self, at: usize, former: Node) -> Result<(), Violation> {
        self.crash(at)?;
        let incarnation = self.nodes[at].incarnation;
        self.nodes[at] = Node { incarnation, is_former: true, gone: false, ..former };
        self.restart(at)
    }

    /// Starts a client again, with the file of the new life. Its operation in progress is forgotten.
    pub(crate) fn replace_client(&mut self, client: usize, file: &File) {
        self.clients[client].restart(Some(file), self.queue.now_us(), &mut self.ids);
    }

    /// Lets a running client read the file of the new life. If it has had a result, it must get no further one.
    pub(crate) fn keep_client(&mut self, client: usize, file: &File) {
        let client = &mut self.clients[client];
        client.read_file(file, self.queue.now_us());
        client.is_former = client.has_result;
    }

    /// Starts the first client again, as the front of a node of the cluster `cluster_id`.
    pub(crate) fn start_front(&mut self, cluster_id: ClusterId) {
        self.replace_client(0, &self.file_of(0..self.founders.count()));
        self.clients[0].persist(Some(cluster_id));
    }

    /// Replaces the first client by one that restores. Returns the earlier one, which is paused from now on.
    pub(crate) fn start_restorer(&mut self) -> Client {
        let link = Link::new(
            restorer_number(self.ids.next()),
            self.cluster.clone(),
            self.epoch,
            self.now_us(),
        );
        let mut restorer =
            Client::new(link, &self.file_of(0..self.founders.count()), self.plan.client_sizes());
        restorer.persist(None);
        restorer.continue_until(0);
        mem::replace(&mut self.clients[0], restorer)
    }

    /// Makes a client that [`World::start_restorer`] has paused the first one again.
    pub(crate) fn resume_restorer(&mut self, mut restorer: Client) {
        restorer.forget_timeout();
        self.clients[0] = restorer;
    }

    /// Lets the first client start a call that the reference does not check.
    pub(crate) fn call_unchecked(&mut self, call: Call) -> Result<(), Violation> {
        self.callers.unchecked = None;
        self.clients[0].call(call, &self.plan, self.queue.now_us(), &mut self.random);
        self.turn(0)
    }

    /// The result of the latest [`World::call_unchecked`]; none while it waits.
    pub(crate) fn unchecked_result(&self) -> Option<Result<Receipt, Unfinished>> {
        self.callers.unchecked
    }
}
