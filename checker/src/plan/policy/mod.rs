//! The policy of a run: what the system claims, and what the run must do and show.
//!
//! It follows from the plan alone. Several phases and the verdict read it. What only one phase needs is in `parts.rs`.

use std::time::Duration;

use pace::Pace;
use quorate_consistency::objects::Weak;
use quorate_harness::faults::kinds::kill::POWER_LOSS;
use quorate_harness::faults::{Aim, FaultRequest, Kind, Roles, WORKING_MS};
use quorate_harness::load::Availability;
use quorate_harness::nodes::subject::{Profile, Serving};
use quorate_harness::service::{Function, Proof};
use quorate_harness::workloads::register::REGISTER;
use quorate_systems::described::Source;

use crate::plan::{FaultSource, Plan, ProgressClaim, Selection};

pub(super) mod known;
mod pace;
pub(super) mod parts;

/// The name of the rule for wrong histories, with which the causes of that rule start.
pub(crate) const VIOLATION_RULE: &str = "violation";

/// All that a run and its verdict need to know about the test.
#[derive(Clone, Debug)]
pub(crate) struct Policy {
    /// The nodes that clients may use, ascending.
    pub client_nodes: Vec<u16>,
    pub serving: Serving,
    pub roles: Roles,
    /// Whether the user runs the nodes, and so may cause faults of which the run does not know.
    pub has_outside_faults: bool,
    /// How long the system may take to replace a leader.
    pub failover: Duration,
    /// How long the system, or one node, may serve nothing while no fault is active.
    pub recovery_timeout: Duration,
    /// Whether the description states `failover`, so that a longer outage is a failure of the system.
    pub states_failover: bool,
    pub probes: Probes,
    /// The number of the keys that probes try one by one; 0 if they do not.
    pub probed_places: usize,
    /// See [`Plan::probed_functions`].
    pub probed_functions: Vec<Function>,
    pub proof: Proof,
    /// See [`Faults::written_latency`](crate::plan::Faults::written_latency).
    pub written_latency: Duration,
    /// If writes may show late: how long they may take while no fault is active.
    pub lag_max: Option<Duration>,
    /// Whether stale reads of registers fail no run, so that the replicas must converge instead.
    pub awaits_convergence: bool,
    /// The least share of operations that must succeed.
    pub availability_min: Option<f64>,
    pub coverage: Coverage,
    /// Whether no other seed can supply the evidence for the user's alarms and assertions.
    pub is_whole_test: bool,
    /// Whether the first fault waits for a successful write, before which it could lose nothing.
    pub awaits_first_write: bool,
    pub client: ClientKind,
    /// Whether some client reaches the leader, whichever node that is.
    pub reaches_any_leader: bool,
    pub accepted: Accepted,
    pub final_operations: FinalOperations,
    pub digests: DigestSource,
    pub load: LoadRequirements,
    pub pace: Pace,
}

/// How a run gets the evidence for its faults.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Coverage {
    /// The run adds the faults that it lacks.
    Extended,
    /// Each of the lines `faults` must have an effect, and each of the lines `conditions` must be decided.
    Written { faults: Vec<u32>, conditions: Vec<u32> },
    /// The run is a seed of a search, which as a whole must cover the faults and the functions.
    Shared,
    /// The run ends at its time limit, as `maelstrom test` does.
    FixedLength,
}

/// What makes the load.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ClientKind {
    Quorate,
    /// The client of a description, which may lack a function of the workload, or fail single operations.
    Described,
    /// Each client stays at its node. The nodes report no leader, may need no peers, and have no data after an exit.
    Maelstrom,
    /// Only the user's own commands.
    Commands,
}

/// The causes that the description accepts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Accepted {
    Nothing,
    /// None of them is a violation of the history.
    Failures,
    Violations,
}

/// The source of the digests by which a run must compare its replicas.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DigestSource {
    None,
    /// The status of Quorate's nodes.
    Status,
    /// The field `digest` of the description.
    Field,
}

/// The clients that send the probes of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Probes {
    None,
    Reserved,
    /// A run with one client promises its system that no operations overlap.
    ThroughOnlyClient,
}

/// The operations after the load.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum FinalOperations {
    None,
    /// The workload has no read.
    Writes,
    ReadsAndWrites,
    /// Reads, after the nodes have had this time to agree.
    ReadsAfter(Duration),
}

/// What the faults and the operations of the load must cover.
#[derive(Clone, Debug)]
pub(crate) struct LoadRequirements {
    /// The functions of the load.
    pub functions: Vec<&'static str>,
    /// Those that a healthy node may refuse, because of the value of their key.
    pub conditional_functions: Vec<&'static str>,
    /// The requested faults, and for each, whether a sound system can serve clients during it.
    pub requests: Vec<(FaultRequest, bool)>,
    /// The kinds and aims during which the system claims to accept writes.
    pub survivable: Vec<FaultRequest>,
    /// See [`Plan::claims`].
    pub claims: Vec<ProgressClaim>,
    /// Whether any kind of fault was requested, even if the schedule has none.
    pub wants_faults: bool,
    /// The kinds that the user has not named: the default ones, or those of `all`.
    pub unnamed: Vec<Kind>,
    /// Whether power losses come only between commands, when a sound store has synced all its writes; or
    /// may hit only roles without data; or were not named.
    pub may_lose_nothing: bool,
    /// Whether faults can be aimed at the leader.
    pub finds_leader: bool,
    pub needs_overlap: bool,
}

impl Policy {
    /// The policy of a run whose schedule is complete.
    pub(crate) fn of(plan: &Plan) -> Policy {
        let profile = plan.target.profile();
        let workload = plan.load.workload;
        let has_maelstrom_nodes = workload.is_of_maelstrom();

        let serving = if plan.target.nodes == 1 { Serving::EveryNode } else { profile.serving };
        let accepted = Accepted::of(plan);
        let recovery_timeout = profile.recovery_timeout();
        let probes = Probes::of(plan);
        Policy {
            client_nodes: plan.target.client_nodes(),
            serving,
            roles: plan.target.roles(),
            has_outside_faults: plan.target.is_running(),
            failover: profile.failover,
            recovery_timeout,
            states_failover: plan.target.description().is_some_and(Source::states_failover),
            probes,
            probed_places: if probes != Probes::None && workload.has_probed_keys() {
                plan.load.keys
            } else {
                0
            },
            probed_functions: if probes == Probes::None {
                Vec::new()
            } else {
                plan.probed_functions()
            },
            proof: Proof {
                has_reserved_clients: probes == Probes::Reserved,
                tries: plan.target.nodes.clamp(3, 5).into(),
            },
            written_latency: plan.faults.written_latency(),
            // A system may first have to recover, then to wait for the lease of a job, and then to notice its end.
            lag_max: plan
                .promised_model()
                .is_some_and(Weak::allows_lag)
                .then_some(3 * recovery_timeout),
            availability_min: plan.target.maelstrom().and_then(|options| options.availability),
            coverage: Coverage::of(plan),
            is_whole_test: plan.is_whole_test,
            awaits_first_write: plan.awaits_first_write(),
            client: ClientKind::of(plan),
            reaches_any_leader: !has_maelstrom_nodes
                || plan.load.concurrency >= plan.target.nodes.into(),
            accepted,
            awaits_convergence: *workload == REGISTER
                && (plan.load.consistency.is_some()
                    || plan.has_eventual_registers()
                    || accepted == Accepted::Violations),
            final_operations: FinalOperations::of(plan),
            digests: DigestSource::of(plan, &profile),
            load: LoadRequirements::of(plan, &profile),
            pace: Pace::of(plan),
        }
    }

    pub(crate) fn has_client(&self) -> bool {
        self.client != ClientKind::Commands
    }

    pub(crate) fn is_described(&self) -> bool {
        self.client != ClientKind::Quorate
    }

    pub(crate) fn has_maelstrom_nodes(&self) -> bool {
        self.client == ClientKind::Maelstrom
    }

    pub(crate) fn is_written(&self) -> bool {
        matches!(self.coverage, Coverage::Written { .. })
    }

    pub(crate) fn accepts_causes(&self) -> bool {
        self.accepted != Accepted::Nothing
    }

    pub(crate) fn recovery_ns(&self) -> u64 {
        self.recovery_timeout.as_nanos() as u64
    }

    /// The longest allowed outage, while the system claims to survive the active faults.
    pub(crate) fn outage_max_ns(&self) -> u64 {
        (Duration::from_millis(WORKING_MS) + self.failover * 3 / 2).as_nanos() as u64
    }

    /// Whether a node must serve clients while no fault is active. A node that did not serve even
    /// before the first fault, and never since, is taken for a backup.
    pub(crate) fn must_serve(&self, node: u16, availability: &Availability) -> bool {
        let service = availability.nodes.get(&node).cloned().unwrap_or_default();
        let is_expected = match self.serving {
            // Each node has served before the run.
            Serving::EveryNode if self.has_outside_faults => true,
            Serving::EveryNode => service.served > 0 || !service.failed_before_faults,
            Serving::OnlyLeader => false,
            Serving::Unknown => service.served_beside_others,
        };
        is_expected && self.client_nodes.contains(&node)
    }

    /// Whether a node must accept writes while no fault is active. That is so only in a system that accepted them
    /// at several nodes before the first fault. If it has also refused one, a node may serve only some keys.
    pub(crate) fn must_accept_writes(&self, node: u16, availability: &Availability) -> bool {
        let Availability { first_writers, writers, had_refused_write, .. } = availability;
        first_writers.len() > 1
            && (first_writers.contains(&node) || (writers.contains(&node) && !had_refused_write))
            && self.must_serve(node, availability)
    }
}

impl Plan {
    pub(super) fn awaits_first_write(&self) -> bool {
        let has_writes =
            self.load.workload.final_read.is_some() || !self.load.workload.is_of_maelstrom();
        !self.load.is_maelstrom_test() && self.load.workload.has_clients() && has_writes
    }
}

impl Coverage {
    fn of(plan: &Plan) -> Coverage {
        match &plan.faults.source {
            _ if plan.load.is_maelstrom_test() => Coverage::FixedLength,
            FaultSource::Drawn(_) => Coverage::Extended,
            FaultSource::Search(_) => Coverage::Shared,
            FaultSource::Written(written) => {
                let steps = plan.faults.schedule.steps.iter();
                let conditions =
                    written.directives.iter().filter(|line| line.condition().is_some());
                Coverage::Written {
                    faults: steps.filter_map(|step| Some(step.line?.number)).collect(),
                    conditions: conditions.map(|directive| directive.line).collect(),
                }
            }
        }
    }
}

impl ClientKind {
    fn of(plan: &Plan) -> ClientKind {
        match plan.target.description() {
            None => ClientKind::Quorate,
            Some(_) if plan.load.workload.is_of_maelstrom() => ClientKind::Maelstrom,
            Some(_) if plan.load.workload.has_clients() => ClientKind::Described,
            Some(_) => ClientKind::Commands,
        }
    }
}

impl Accepted {
    fn of(plan: &Plan) -> Accepted {
        let causes = plan.target.description().map(Source::accepted_causes).unwrap_or_default();
        if causes.iter().any(|cause| cause.starts_with(VIOLATION_RULE)) {
            Accepted::Violations
        } else if causes.is_empty() {
            Accepted::Nothing
        } else {
            Accepted::Failures
        }
    }
}

impl DigestSource {
    fn of(Plan { target, .. }: &Plan, profile: &Profile) -> DigestSource {
        let has_field = target.description().is_some_and(Source::has_digest);
        if profile.reports_digests {
            DigestSource::Status
        } else if has_field && target.nodes > 1 && !target.is_running() {
            DigestSource::Field
        } else {
            DigestSource::None
        }
    }
}

impl Probes {
    fn of(plan: &Plan) -> Probes {
        let has_faults = !plan.faults.kinds.is_empty() || !plan.faults.directives().is_empty();
        if !plan.load.has_probes() || !has_faults || !plan.load.workload.has_writes() {
            Probes::None
        } else if plan.load.concurrency == 1 {
            Probes::ThroughOnlyClient
        } else {
            Probes::Reserved
        }
    }
}

impl FinalOperations {
    pub(crate) fn has_reads(self) -> bool {
        matches!(self, FinalOperations::ReadsAndWrites | FinalOperations::ReadsAfter(_))
    }

    pub(crate) fn has_writes(self) -> bool {
        matches!(self, FinalOperations::ReadsAndWrites | FinalOperations::Writes)
    }

    fn of(plan: &Plan) -> FinalOperations {
        let workload = plan.load.workload;
        if workload.hooks.settling.is_some() {
            let wait = plan.target.maelstrom().map(|options| options.final_wait);
            return FinalOperations::ReadsAfter(wait.unwrap_or_default());
        }
        // Maelstrom has none in its other workloads. After a restart, they show what was lost.
        if plan.load.is_maelstrom_test() && plan.faults.harshest_restart().is_none() {
            return FinalOperations::None;
        }
        match workload.final_read {
            Some(_) => FinalOperations::ReadsAndWrites,
            None if workload.is_of_maelstrom() || !workload.has_clients() => FinalOperations::None,
            None => FinalOperations::Writes,
        }
    }
}

impl LoadRequirements {
    /// A replay is responsible only for the faults in its schedule.
    fn of(plan: &Plan, profile: &Profile) -> LoadRequirements {
        let Plan { target, load, faults, .. } = plan;
        let workload = load.workload;
        let script = plan.script();
        let has_spare_node = target.has_spare_node();
        let allows_operations = |request| script.allows_operations(request, has_spare_node);

        let steps = &faults.schedule.steps;
        let kinds = faults.schedule.kinds();
        let requests = kinds
            .iter()
            .flat_map(|kind| faults.requests_of(*kind))
            .filter(|request| steps.iter().any(|step| request.is_met_by(&step.fault)))
            .map(|request| (request, allows_operations(request)));

        let mut requests = Vec::from_iter(requests);
        // A power loss counts only if it undoes a write, and a role may have no data.
        for step in
            steps.iter().filter(|step| step.fault.names_role() && step.fault.kind() != POWER_LOSS)
        {
            let outage = FaultRequest { kind: step.fault.kind(), aim: step.fault.aim() };
            if requests.iter().all(|(request, _)| *request != outage) {
                requests.push((outage, false));
            }
        }
        let aimed = kinds.iter().flat_map(|kind| FaultRequest::with_each_aim(*kind));
        let named = faults
            .requests
            .iter()
            .copied()
            .filter(|request| matches!(request.aim, Some(Aim::Named(_))));

        let mut claims = plan.claims();
        claims.retain(|claim| kinds.contains(&claim.request.kind));

        let mut unnamed = faults.kinds.clone();
        match faults.selection() {
            Selection::Default => {}
            Selection::All => unnamed.retain(|kind| !faults.named_kinds().contains(kind)),
            Selection::Named => unnamed.clear(),
        }

        let mut conditional_functions = plan.functions();
        conditional_functions
            .retain(|name| workload.function(name).is_some_and(|function| function.may_be_refused));

        LoadRequirements {
            functions: if workload.has_clients() { plan.functions() } else { Vec::new() },
            conditional_functions,
            requests,
            survivable: plan.survivable(aimed.chain(named).collect()),
            claims,
            wants_faults: !faults.kinds.is_empty(),
            unnamed,
            may_lose_nothing: target.has_roles()
                || faults.selection() == Selection::Default && !target.is_embedded()
                || !workload.has_clients()
                    && target.description().is_some_and(Source::delays_faults),
            finds_leader: profile.finds_leader,
            // `maelstrom test` cannot wait for an overlap. Only its stores promise isolation.
            needs_overlap: load.concurrency > 1
                && workload.has_clients()
                && (!load.is_maelstrom_test() || workload.final_read.is_some()),
        }
    }
}
