//! The field `faults`: faults of the user's own, as shell commands.
//!
//! They are recorded like the built-in faults. If `run` fails, for example during a partition, the
//! fault has had no effect, and the checker prints the first such failure.

use quorate_client::wire::NodeId;
use serde::Deserialize;
use toml::Spanned;

use super::commands::Hook;
use super::description::Description;
use super::needs::Need;
use super::{Config, Source};
use crate::faults::kinds::own;
use crate::faults::{Command, Kind};
use crate::nodes::OwnFaults;
use crate::workloads::Workload;

/// A fault. Its commands run on the host of its target.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct OwnFault {
    run: Spanned<String>,
    heal: Option<Spanned<String>>,
    /// Whether the node is killed before `run`, and started again before `heal`.
    #[serde(default)]
    pub restart: bool,
    /// The least number of nodes.
    #[serde(default)]
    nodes: u16,
    /// The workloads in which a sound system survives it; by default all.
    workloads: Option<Vec<String>>,
    #[serde(default)]
    needs: Vec<Need>,
}

impl OwnFault {
    pub(super) fn templates(&self) -> impl Iterator<Item = &Spanned<String>> {
        [&self.run].into_iter().chain(&self.heal).chain(self.needs.iter().flat_map(Need::templates))
    }
}

impl Description {
    /// The kinds of its own faults. Fails if one is not valid.
    pub(super) fn read_own_kinds(&self) -> Result<Vec<Kind>, String> {
        let kind = |(name, fault): (&String, &OwnFault)| {
            let mut workloads = fault.workloads.iter().flatten();
            match workloads.find(|workload| Workload::named(workload).is_none()) {
                Some(workload) => {
                    Err(format!("faults.{name}: no workload {workload:?}; see --workload"))
                }
                None => own::kind(name).map_err(|why| format!("faults: {why}")),
            }
        };
        self.faults.iter().map(kind).collect()
    }
}

impl Source {
    /// The kinds of faults that the description defines.
    pub fn own_kinds(&self) -> Vec<Kind> {
        self.description().own_kinds.clone()
    }

    /// Whether a fault of the description restarts its node. No other fault may then be active.
    pub fn fault_restarts(&self, kind: Kind) -> bool {
        self.description().faults.get(kind.name).is_some_and(|fault| fault.restart)
    }

    /// Whether a fault of the description has its effect at its start: it restarts its node, or has nothing to heal.
    pub fn is_fault_instant(&self, kind: Kind) -> bool {
        let description = self.description();
        description.faults.get(kind.name).is_some_and(|fault| fault.restart || fault.heal.is_none())
    }

    /// The reason why a run cannot have a fault of the description.
    pub(super) fn own_refusal(
        &self,
        kind: Kind,
        workload: &Workload,
        nodes: u16,
    ) -> Option<String> {
        let description = self.description();
        let Some(fault) = description.faults.get(kind.name) else {
            return Some(format!("the description has no field `faults.{kind}`"));
        };
        if fault.workloads.as_ref().is_some_and(|names| !names.iter().any(|it| it == workload.name))
        {
            return Some(format!(
                "the description does not allow them in the workload {}",
                workload.name
            ));
        }
        if nodes < fault.nodes {
            return Some(format!("needs at least {} nodes", fault.nodes));
        }
        None
    }

    /// What this machine lacks for a fault of the description, with the remedy.
    pub fn unmet_needs(&self, kind: Kind) -> Option<String> {
        self.meets(&self.description().faults.get(kind.name)?.needs).err()
    }
}

impl OwnFaults for Config {
    fn needs_restart(&self, kind: Kind) -> bool {
        self.description.faults.get(kind.name).is_some_and(|fault| fault.restart)
    }

    fn run_fault(&self, kind: Kind, command: Command, id: NodeId) -> Result<(), String> {
        let fault = self.description.faults.get(kind.name);
        let template = fault
            .and_then(|it| if command == Command::Run { Some(&it.run) } else { it.heal.as_ref() });
        let run = |template: &Spanned<String>| {
            self.run(Hook::Fault(kind, command), id, template.get_ref())
        };
        template.map(run).transpose().map(drop).map_err(|why| why.to_string())
    }
}
