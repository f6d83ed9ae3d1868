//! The part of a plan that each phase of a run gets.
//!
//! A part has values, such as a timeout or a list of restarts, and does not show which kind of run has led to them.
//! So a phase never asks for the target, the source of faults, the time or the purpose. What several phases or the
//! verdict need is in the [`Policy`](super::Policy).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use quorate_client::wire::NodeId;
use quorate_harness::faults::kinds::ALL;
use quorate_harness::faults::kinds::kill::{KILL, POWER_LOSS};
use quorate_harness::faults::{
    Action, Aim, Clock, FaultRequest, Kind, Needs, NodeName, Script, Target,
};
use quorate_harness::load::Chase;
use quorate_harness::workloads::{Generator, RateLimit, SeenValues};

use crate::checking;
use crate::plan::search::position;
use crate::plan::{Coverage, Crash, Faults, FinalCrash, LoadKind, Patient, Plan, Purpose};
use quorate_systems::described::Source;

/// The most bytes that the background client writes in a run, and in a seed of a search.
const BACKGROUND_BYTES: usize = 512 << 20;
const BACKGROUND_BYTES_IN_SEARCH: usize = 32 << 20;

/// The mean pause after each test command that runs beside clients.
const PAUSE_BESIDE_CLIENTS: Duration = Duration::from_secs(1);

/// The root of 3, in 2^-64. Unlike a remainder, it gives every ending to each shard of a search.
const ENDING_STEP: u64 = 0xbb67_ae85_84ca_a73b;

pub(crate) struct ClientsPlan {
    pub seed: u64,
    /// One for each client of the load.
    pub generators: Vec<Generator>,
    /// Of a replay in real time: the start times of the operations of each client, in nanoseconds.
    pub starts: Arc<[Vec<u64>]>,
    pub patient: PatientClients,
    pub seen_values: SeenValues,
    pub rate_limit: RateLimit,
    /// The limit of the clients that only read, if they have their own.
    pub reader_rate_limit: Option<RateLimit>,
    /// The number of the background client, whose links the probes share.
    pub background_client: u32,
    /// Its values of the largest size per second, if that rate is fixed, and the most bytes that it writes.
    pub large_values_per_second: Option<f64>,
    pub background_total_bytes_max: usize,
}

/// The first clients of the load, which wait longer than the others. A reply is only checked if its client still
/// waits for it. The other clients still notice a failover soon.
#[derive(Clone, Copy, Default)]
pub(crate) struct PatientClients {
    /// Every second client only reads.
    pub count: usize,
    /// What they wait beyond the timeout of a writer.
    pub wait: Duration,
    /// Whether they make nothing but plain writes.
    pub only_write: bool,
    /// Present if the first one is to meet each failover.
    pub chase: Option<Chase>,
}

pub(crate) struct NemesisPlan<'a> {
    pub faults: &'a Faults,
    pub actions: Vec<Action>,
    /// The source of the further faults that close gaps in the coverage.
    pub script: Script,
    /// Whether the user's commands pause for each fault.
    pub pauses_commands: bool,
    /// The built-in kind that each command of the user stands for, if it names one.
    pub aliases: BTreeMap<Kind, Kind>,
    pub survives_minority: bool,
    pub has_disks: bool,
    /// Whether the load continues after its time limit, until it has its coverage.
    pub may_extend: bool,
    /// Whether a slow run may leave out the rest of its sweep.
    pub may_shorten_sweep: bool,
    /// See [`Load::ends_at_violation`](crate::plan::Load::ends_at_violation).
    pub ends_at_violation: bool,
    /// Whether it finds out before the first fault which nodes accept writes.
    pub finds_writers: bool,
    /// Whether a load without any successful write ends before its first fault.
    pub needs_first_write: bool,
    /// Whether the load ends only when its outages have ended.
    pub awaits_last_recovery: bool,
    /// Whether each recovery includes that all replicas show the last writes.
    pub awaits_convergence: bool,
    /// Whether limited links stay until a write has passed them.
    pub awaits_write_through: bool,
    /// Whether a watch that stays behind is a failure. Only the built-in client requires a leader for its watches.
    pub checks_watches: bool,
    /// The failover time to which storms are scaled; zero without storms.
    pub storm_failover: Duration,
    /// Whether no further storm starts after a trigger has timed out.
    pub ends_at_timeout: bool,
    pub audits: AuditPlan,
}

/// The checks of the data while no fault is active.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum AuditPlan {
    /// At the end of the load: the reads of cold keys that its clients have left.
    ColdKeys,
    /// After each storm of a search: reads of all keys, and a comparison of the replicas.
    AllKeys {
        failover: Duration,
        /// Whether each audit starts its own client programs.
        renews_clients: bool,
    },
}

pub(crate) struct WatchPlan {
    pub checking: checking::Settings,
    /// Words in the log of a node that mean that the system is broken.
    pub alarms: Vec<String>,
    /// Whether the first violation freezes the nodes.
    pub stop_at_first: bool,
    /// See [`Load::ends_at_violation`](crate::plan::Load::ends_at_violation).
    pub ends_at_violation: bool,
    /// Whether a user waits for the load in real time.
    pub prints_progress: bool,
    /// If some fault is always active: how long the load continues after a violation, in milliseconds.
    pub after_violation_ms: Option<u64>,
}

pub(crate) struct DiskPlan<'a> {
    pub seed: u64,
    pub checking: checking::Settings,
    /// The crashes to test on copies of the disks.
    pub copied_crashes: &'a [Crash],
    /// Whether the run takes such copies. It may also only repeat the system calls of the run that has.
    pub takes_copies: bool,
    pub final_crash: Option<&'a FinalCrash>,
    /// The source of the fault that stands for that crash in the record.
    pub script: Script,
    /// Whether the nodes must keep data on their simulated disks.
    pub expects_data: bool,
    /// Whether the verdict rests on power losses of a user's own system, whose data may be elsewhere.
    pub checks_data_location: bool,
    /// Whether the user may want to inspect the nodes after a failure.
    pub stop_at_first: bool,
}

pub(crate) struct FinalPlan {
    /// The restarts before the final reads, the harshest first: one for each kind of the run that restarts nodes.
    pub restarts: Vec<Restart>,
    /// Whether a run without such kinds may kill the nodes whose disks have failed.
    pub may_kill: bool,
    /// Whether the load ends with a crash, whose result a restart could hide.
    pub has_final_crash: bool,
    pub survives_minority: bool,
    /// Whether the final writes include a `delete`.
    pub deletes: bool,
    /// Whether a sound system may fail a final operation at first.
    pub may_fail: bool,
    /// How long such an operation is repeated at least, if the nodes may still recover from unknown faults.
    pub recovery_timeout: Option<Duration>,
    /// See [`Plan::kinds_that_need_seccomp`].
    pub kinds_that_need_seccomp: Vec<Kind>,
}

pub(crate) struct Restart {
    pub kind: Kind,
    /// May be empty.
    pub nodes: Vec<NodeId>,
    pub is_at_once: bool,
}

pub(crate) struct CommandsPlan {
    pub seed: u64,
    /// The most commands that run at the same time.
    pub lanes: usize,
    /// The mean time from the end of a command to the start of the next one in its lane.
    pub pause: Duration,
    pub ending: Ending,
}

/// Selects among the commands that could end a run.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Ending {
    All,
    /// The one at this index, modulo their number.
    AtIndex(u64),
    /// The one at this share of their number.
    AtShare(f64),
}

impl Plan {
    /// `started`: the start of the history.
    pub(crate) fn for_clients(&self, started: Instant) -> ClientsPlan {
        let load = &self.load;
        let search = self.faults.search();
        ClientsPlan {
            seed: self.seed,
            generators: (0..load.concurrency).map(|client| self.generator(client)).collect(),
            starts: self.original.starts.clone(),
            patient: self.patient_clients(),
            seen_values: self.seen_values(),
            rate_limit: match &load.kind {
                LoadKind::Phased(phases) => {
                    RateLimit::in_bursts(load.rate, load.concurrency, self.seed)
                        .in_phases(phases, started)
                }
                LoadKind::Maelstrom(rules) => RateLimit::staggered(rules.rate, self.seed),
            },
            reader_rate_limit: search.and_then(|search| search.reader_rate).map(RateLimit::new),
            background_client: self.background_client(),
            large_values_per_second: search
                .and_then(|search| search.large_values_per_second)
                .map(f64::from),
            background_total_bytes_max: search
                .map_or(BACKGROUND_BYTES, |_| BACKGROUND_BYTES_IN_SEARCH),
        }
    }

    pub(crate) fn for_nemesis(&self, policy: &super::Policy) -> NemesisPlan<'_> {
        let Plan { target, faults, .. } = self;
        let search = faults.search();
        let storm_failover = Duration::from_millis(search.map_or(0, |search| search.failover_ms));
        let audited = search.filter(|search| search.style.is_some());
        let aliases = faults.kinds.iter().map(|kind| (*kind, target.acts_as(*kind)));
        // The user of a running cluster may keep a node down for as long as the load lasts.
        let knows_all_faults = !policy.has_outside_faults;
        let may_wait = policy.coverage != Coverage::FixedLength;
        let holds_faults = faults.schedule.steps.iter().any(|step| step.awaits_progress);
        NemesisPlan {
            faults,
            actions: self.actions(),
            script: self.script(),
            pauses_commands: self.pauses_commands(),
            aliases: aliases.filter(|(kind, alias)| kind != alias).collect(),
            survives_minority: target.profile().survives_minority,
            has_disks: self.has_disks(),
            may_extend: may_wait
                && (search.is_none() || holds_faults)
                && !self.purpose.is_auxiliary(),
            may_shorten_sweep: self.is_new(),
            ends_at_violation: self.ends_at_violation(),
            finds_writers: !faults.kinds.is_empty()
                && target.may_have_several_writers()
                && policy.final_operations.has_writes(),
            // A written schedule may expect that no write succeeds.
            needs_first_write: knows_all_faults && faults.directives().is_empty(),
            awaits_last_recovery: knows_all_faults && may_wait,
            awaits_convergence: knows_all_faults && policy.awaits_convergence,
            awaits_write_through: may_wait && policy.reaches_any_leader,
            checks_watches: target.description().is_some_and(|source| !source.has_client_program()),
            storm_failover,
            ends_at_timeout: search.is_some_and(|search| search.ends_at_timeout),
            audits: audited.map_or(AuditPlan::ColdKeys, |_| AuditPlan::AllKeys {
                failover: storm_failover,
                renews_clients: target.description().is_some_and(Source::has_client_program),
            }),
        }
    }

    pub(crate) fn for_watch(&self) -> WatchPlan {
        let storm = if self.faults.has_storm() { self.faults.search() } else { None };
        WatchPlan {
            checking: self.checking(),
            alarms: self.target.profile().alarms,
            stop_at_first: self.stop_at_first,
            ends_at_violation: self.ends_at_violation(),
            prints_progress: !self.time.is_virtual(),
            after_violation_ms: storm.map(|search| search.failover_ms),
        }
    }

    pub(crate) fn for_disks(&self) -> DiskPlan<'_> {
        let is_own_system = self.target.description().is_some_and(|source| !source.is_built_in());
        let loses_power = self.has_disks() && self.faults.schedule.kinds().contains(&POWER_LOSS);
        DiskPlan {
            seed: self.seed,
            checking: self.checking(),
            copied_crashes: self.faults.copied_crashes(),
            takes_copies: matches!(self.purpose, Purpose::New | Purpose::Regression),
            final_crash: self.faults.final_crash(),
            script: self.script(),
            expects_data: self.has_disks() && self.survives_restart_all(),
            checks_data_location: loses_power && is_own_system && !self.purpose.is_auxiliary(),
            stop_at_first: self.stop_at_first,
        }
    }

    pub(crate) fn for_final_checks(&self, policy: &super::Policy) -> FinalPlan {
        let Plan { target, load, .. } = self;
        let recovery_timeout = policy.has_outside_faults.then_some(policy.recovery_timeout);
        FinalPlan {
            restarts: self.final_restarts(),
            may_kill: self.subject().refusal(KILL, load.workload, target.nodes).is_none(),
            has_final_crash: self.faults.final_crash().is_some(),
            survives_minority: target.profile().survives_minority,
            deletes: self.has_deletes(),
            may_fail: policy.is_described() || recovery_timeout.is_some(),
            recovery_timeout,
            kinds_that_need_seccomp: self.kinds_that_need_seccomp(),
        }
    }

    pub(crate) fn for_commands(&self) -> CommandsPlan {
        let load = &self.load;
        let mut pause = PAUSE_BESIDE_CLIENTS;
        if !load.workload.has_clients() {
            let lanes = Duration::from_secs(load.concurrency as u64);
            // Without any pause, a lane whose node is down would spin.
            pause = lanes.checked_div(load.rate).unwrap_or_default().max(Duration::from_millis(5));
        }
        let ending = match self.faults.search() {
            _ if self.purpose == Purpose::Survey => Ending::All,
            None => Ending::AtIndex(self.seed),
            Some(search) => {
                Ending::AtShare(position(search.continued_by.unwrap_or(self.seed), ENDING_STEP))
            }
        };
        CommandsPlan { seed: self.seed, lanes: self.command_lanes(), pause, ending }
    }

    /// The kinds whose faults are fair only if the checker answers some system calls. Quorate makes none of the
    /// calls in question, and libfaketime adapts timed waits itself.
    pub(crate) fn kinds_that_need_seccomp(&self) -> Vec<Kind> {
        if self.target.description().is_none() {
            return Vec::new();
        }
        let sets_real_time_of_day = self.clock() == Clock::TimeOfDay && !self.time.is_virtual();
        ALL.iter()
            .copied()
            .filter(|kind| kind.needs != Needs::Clocks || sets_real_time_of_day)
            .collect()
    }

    fn ends_at_violation(&self) -> bool {
        self.load.ends_at_violation || self.purpose == Purpose::Try
    }

    /// In a search, they wait for failovers; in a written schedule, for its slow links and disks.
    fn patient_clients(&self) -> PatientClients {
        let latency = self.faults.written_latency();
        if let Some(Patient { clients, wait_ms }) =
            self.faults.search().and_then(|search| search.patient)
        {
            let wait = Duration::from_millis(wait_ms);
            // A single node has no failover to meet.
            let chase = (self.target.nodes > 1).then(|| Chase::new(wait));
            PatientClients { count: clients, wait, only_write: false, chase }
        } else if !latency.is_zero() {
            // Each function must still succeed at another writer.
            let only_write = self.load.concurrency > 2;
            PatientClients { count: 1, wait: latency, only_write, chase: None }
        } else {
            PatientClients::default()
        }
    }

    /// Each node gets the harshest restart that the faults of the run allow.
    fn final_restarts(&self) -> Vec<Restart> {
        let mut kinds = self.faults.kinds.clone();
        kinds.retain(|kind| kind.restart.is_some());
        kinds.sort_by_key(|kind| kind.restart);

        let mut ids = self.target.ids();
        let mut restarts = Vec::new();
        for kind in kinds.into_iter().rev() {
            let requests = self.faults.requests_of(kind);
            let is_hit = |id: &mut NodeId| requests.iter().any(|request| may_hit(*request, *id));
            restarts.push(Restart {
                kind,
                nodes: ids.extract_if(.., is_hit).collect(),
                is_at_once: requests.iter().any(|request| may_hit_all(*request, self.target.nodes)),
            });
        }
        restarts
    }
}

impl NemesisPlan<'_> {
    /// The built-in kind that `kind` stands for; otherwise `kind` itself.
    pub(crate) fn acts_as(&self, kind: Kind) -> Kind {
        self.aliases.get(&kind).copied().unwrap_or(kind)
    }
}

impl Ending {
    /// Those of the possible endings that the run has.
    pub(crate) fn select(self, possible: Vec<usize>) -> Vec<usize> {
        let index = match self {
            Ending::All => return possible,
            Ending::AtIndex(index) => index as usize % possible.len().max(1),
            Ending::AtShare(share) => (share * possible.len() as f64) as usize,
        };
        Vec::from_iter(possible.get(index).copied())
    }
}

/// A kind that is aimed only at some roles may be unfair to the others.
fn may_hit(request: FaultRequest, id: NodeId) -> bool {
    match request.aim {
        Some(Aim::Named(named)) if named.is_of_role() => named.all().contains(&NodeName::Id(id)),
        _ => true,
    }
}

/// Whether the faults of a request may hit all of this many nodes at once.
fn may_hit_all(request: FaultRequest, nodes: u16) -> bool {
    match request.aim {
        Some(Aim::Named(named)) => named.all().len() == usize::from(nodes),
        Some(aim) => aim == Aim::Nodes(Target::All),
        None => request.kind != KILL && !request.kind.is_orderly_stop(),
    }
}
