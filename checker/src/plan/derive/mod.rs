//! Derives the plan of one run from that of another: replays, surveys, and the tries of the shrinker.
//!
//! No code outside `plan/` can change a plan, so each change that a campaign needs is a function here. None reads a file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use quorate_harness::nodes::{CrashHit, CrashPoints};
use quorate_systems::described::Source;
use quorate_systems::running::Risk;

use super::{
    BudgetOption, Deployment, Determinism, FinalCrash, OriginalRun, Plan, Purpose, Test, Time,
};

pub(super) mod bounds;
pub(crate) mod smaller;
pub(super) mod survey;

/// A further run. Its `order` counts the orders of threads from that of the earlier run on.
pub(crate) enum Derived<'a> {
    /// The run that a user asks for with `--replay`. It is exact if the earlier one is deterministic.
    Replay(&'a Replay),
    /// An exact replay of the run that this plan has just made in this directory.
    Repetition(&'a Path),
    /// The same run with another order of threads.
    Reordered {
        order: u64,
    },
    /// The same load and faults on the system of this test.
    Regression {
        test: &'a Test,
        order: u64,
    },
    Try {
        order: u64,
    },
    /// The same load and faults without the calls of a finding: with copies of the disks, or with faults at the
    /// calls that have the fewest hits in these counts.
    OtherCalls(Option<&'a CrashPoints>),
    /// The same run until this crash.
    Confirmation(FinalCrash),
    Survey,
    /// The same run with the files and the variables that a bundle contains.
    Portable {
        system: Option<Source>,
        variables: BTreeMap<String, String>,
    },
}

/// A stored run, with the options that `--replay` allows.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replay {
    pub dir: PathBuf,
    pub command: String,
    /// Whether the user has asked for it, and so means the files of the present checkout.
    pub is_of_user: bool,
    pub stop_at_first: bool,
    pub node_bin: Option<PathBuf>,
    /// Present to repeat a run from real time in virtual time.
    pub deterministic: Option<Determinism>,
    pub budgets: Vec<BudgetOption>,
    pub accepted_risks: Vec<Risk>,
    /// Whether the run has not stored the aliases of its faults. They are then taken from its file of faults.
    pub lacks_aliases: bool,
}

impl Replay {
    pub(crate) fn of(dir: &Path) -> Replay {
        Replay { dir: dir.to_path_buf(), ..Replay::default() }
    }
}

impl Plan {
    pub(crate) fn derive(&self, run: Derived<'_>) -> Plan {
        let mut plan = self.clone();
        match run {
            Derived::Replay(replay) => plan.take_options(replay),
            Derived::Repetition(dir) => plan.original.repeats = Some(dir.to_path_buf()),
            Derived::Reordered { order } => plan.reorder(order),
            Derived::Regression { test, order } => {
                plan.purpose = Purpose::Regression;
                plan.take_system(test);
                plan.reorder(order);
            }
            Derived::Try { order } => {
                plan.purpose = Purpose::Try;
                // In real time, frozen nodes end a run at once.
                plan.stop_at_first = !plan.time.is_virtual();
                plan.reorder(order);
            }
            Derived::OtherCalls(earlier) => {
                plan.purpose = Purpose::Regression;
                plan.original.repeats = None;
                plan.faults.set_final_crash(None);
                if let Some(earlier) = earlier {
                    plan.faults.crash_selection.repeated = None;
                    plan.faults.crash_selection.earlier.clone_from(earlier);
                }
            }
            Derived::Confirmation(crash) => {
                plan.faults.set_final_crash(Some(crash));
                plan.faults.set_schedule(self.faults.schedule.clone());
            }
            Derived::Survey => plan = Plan { purpose: Purpose::Survey, ..survey::reduced(plan) },
            Derived::Portable { system, variables } => {
                plan.target.set_description(system);
                plan.original.description = None;
                if let Time::Virtual(mode) = &mut plan.time {
                    mode.environment.get_or_insert(variables);
                }
            }
        }
        plan
    }

    fn take_options(&mut self, replay: &Replay) {
        self.campaign = None;
        if replay.node_bin.is_some() {
            self.target.set_node_bin(replay.node_bin.clone());
        }
        if let Deployment::Running { cluster, .. } = &mut self.target.deployment {
            cluster.accepted_risks.extend(&replay.accepted_risks);
            if replay.lacks_aliases {
                cluster.faults.restore_aliases();
            }
        }

        if self.time.is_virtual() {
            self.original.repeats = Some(replay.dir.clone());
            self.stop_at_first |= replay.stop_at_first;
        } else {
            self.purpose = Purpose::Replay;
            self.command.clone_from(&replay.command);
            self.stop_at_first = replay.stop_at_first;
            self.time = replay.deterministic.clone().into();
        }
    }

    fn take_system(&mut self, test: &Test) {
        self.target.set_description(test.target.description().cloned());
        self.target.set_node_bin(test.target.node_bin().map(PathBuf::from));
        // These settings have the variables of this machine.
        self.time = test.time.clone();
        self.stop_at_first = test.stop_at_first;
        self.system_version = None;
        self.campaign = None;
        let OriginalRun { causes, hits, .. } = std::mem::take(&mut self.original);
        self.original = OriginalRun { causes, hits, ..OriginalRun::default() };
    }

    fn reorder(&mut self, order: u64) {
        if let Time::Virtual(mode) = &mut self.time {
            mode.order = mode.order.wrapping_add(order);
            self.original.repeats = None;
        }
        // Another order may have fewer calls of that class.
        if let Some(crash) = self.faults.search_mut().and_then(|search| search.final_crash.as_mut())
            && !order.is_multiple_of(2)
        {
            crash.call.number = 1;
        }
    }
}

/// What becomes known about a run after it was planned, and the forms in which its plan is passed on.
impl Plan {
    /// `id`: the identity of its test.
    pub(crate) fn in_campaign(self, id: &str) -> Plan {
        Plan { campaign: Some(id.to_string()), ..self }
    }

    /// The plan of a command line without further seeds.
    pub(crate) fn into_whole_test(self) -> Plan {
        Plan { is_whole_test: self.is_whole_test || self.is_new(), ..self }
    }

    /// Lets a new run prefer the crash points that the earlier seeds of its campaign have hit least.
    pub(crate) fn after_seeds(mut self, crash_points: &CrashPoints) -> Plan {
        if self.is_new() {
            self.faults.crash_selection.earlier.clone_from(crash_points);
        }
        self
    }

    /// Lets the faults of a new seed wait for rare calls, because no copies test these.
    pub(crate) fn without_copies(mut self) -> Plan {
        if self.is_new()
            && let Some(search) = self.faults.search_mut()
        {
            search.copied_crashes.clear();
        }
        self
    }

    /// Gives a run on a running cluster keys of its own.
    pub(crate) fn with_new_prefix(mut self) -> Plan {
        if let Deployment::Running { cluster, .. } = &mut self.target.deployment {
            cluster.draw_prefix();
        }
        self
    }

    pub(crate) fn with_system_version(&self, system_version: Option<String>) -> Plan {
        Plan { system_version, ..self.clone() }
    }

    /// `system`: its own in another form, such as with the files inside.
    pub(crate) fn with_system(mut self, system: Option<Source>) -> Plan {
        self.target.set_description(system);
        self
    }

    /// Adds what a replay has read of its original run.
    pub(crate) fn with_original(self, original: OriginalRun) -> Plan {
        Plan { original, ..self }
    }

    /// Lets each fault hit the same crash point as in an earlier run, whichever other faults are left.
    pub(crate) fn with_crash_points(mut self, hits: Option<Vec<CrashHit>>) -> Plan {
        self.faults.crash_selection.repeated = hits;
        self
    }

    /// The same plan with other values of some stored fields.
    #[cfg(test)]
    pub(crate) fn with(&self, mut fields: serde_json::Value) -> Plan {
        let mut stored = self.json();
        stored.as_object_mut().expect("a map").append(fields.as_object_mut().expect("a map"));
        Plan::from_json(stored).expect("a plan")
    }

    /// Without the fields in which an exact replay may differ, because the guest's reads are compared.
    pub(crate) fn for_guest(self) -> Plan {
        Plan {
            command: String::new(),
            system_version: None,
            campaign: None,
            schedule_name: None,
            ..self
        }
    }

    /// `stored`: this plan as JSON, in which passwords were masked or restored.
    pub(crate) fn with_texts_of(self, stored: serde_json::Value) -> Plan {
        Plan::from_json(stored).expect("only texts have changed").with_original(self.original)
    }
}
