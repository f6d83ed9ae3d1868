//! The options of `checker run` for a cluster that already runs.

use std::path::PathBuf;

use clap::Args;
use quorate_systems::running::{FaultFile, Risk, RunningCluster};

use super::Given;
use super::faults::Selected;

/// Options that act on nodes which the checker starts.
const OF_OWN_NODES: [&str; 6] =
    ["deterministic", "nodes", "partitions", "node-bin", "disk", "stop-at-first"];

#[derive(Args, Clone, Default)]
#[command(next_help_heading = "A cluster that already runs (docs/tasks/running-cluster.md)")]
pub(super) struct RunningClusterLine {
    /// Test the Quorate cluster of this cluster file, and start no node
    #[arg(long, value_name = "FILE", conflicts_with_all = ["endpoints", "replay"])]
    cluster: Option<PathBuf>,

    /// Test the nodes of SYSTEM at these addresses, and start no node
    #[arg(long, value_name = "HOST:PORT,...", value_delimiter = ',', conflicts_with = "replay")]
    endpoints: Vec<String>,

    /// Inject the faults in this file, which has your shell commands; --nemesis selects among them
    /// [default: no faults]
    #[arg(long, value_name = "FILE", conflicts_with = "replay")]
    faults: Option<PathBuf>,

    /// Run although that may harm other users of the cluster in these ways: replication, eviction or quota
    #[arg(long, value_name = "RISKS", value_delimiter = ',')]
    pub accept_risk: Vec<Risk>,
}

impl RunningClusterLine {
    pub(crate) fn is_given(&self) -> bool {
        self.cluster.is_some() || !self.endpoints.is_empty()
    }

    pub(crate) fn check_other_options(&self, given: &Given) -> Result<(), String> {
        if !self.is_given() {
            return Ok(());
        }
        if let Some(option) = OF_OWN_NODES.iter().find(|option| given.has(option)) {
            return Err(format!(
                "--{option} needs nodes that the checker starts; for a running cluster, leave it out"
            ));
        }
        if self.faults.is_some() && given.has("jobs") {
            return Err(String::from(
                "--jobs: the faults of several runs would meet in one cluster; leave it out",
            ));
        }
        Ok(())
    }

    /// Returns the cluster, if the options name one. `nemesis`: the value of that option.
    pub(super) fn read(
        &self,
        is_quorate: bool,
        nemesis: Option<&str>,
    ) -> Result<Option<RunningCluster>, String> {
        if !self.is_given() {
            if self.faults.is_some() {
                return Err(String::from(
                    "--faults is for a running cluster; add --cluster or --endpoints, or use --nemesis",
                ));
            }
            return Ok(None);
        }
        if let Some(file) = &self.faults {
            crate::storage::passwords::learn_from_file(file);
        }
        let faults = self.faults.as_deref().map(FaultFile::read).transpose()?.unwrap_or_default();
        // A mistake must show before the wait for the nodes.
        select(&faults, nemesis)?;
        let mut cluster = match &self.cluster {
            Some(file) if is_quorate => RunningCluster::of_cluster_file(file, faults)?,
            Some(_) => {
                return Err(String::from(
                    "--cluster is for Quorate's own client; leave the system out, or use --endpoints",
                ));
            }
            None if is_quorate => {
                return Err(String::from(
                    "--endpoints needs a system, as in `checker run etcd`; for Quorate, use --cluster FILE",
                ));
            }
            None => RunningCluster::of_endpoints(&self.endpoints, faults)?,
        };
        cluster.accepted_risks.clone_from(&self.accept_risk);
        Ok(Some(cluster))
    }
}

/// Here `all` is the default, and stands for the faults in the file.
pub(super) fn select(faults: &FaultFile, nemesis: Option<&str>) -> Result<Selected, String> {
    let text = nemesis.unwrap_or("all");
    let refused = |why: String| format!("--nemesis {}: {why}", super::typed(text));
    let own = Vec::from_iter(faults.durations_ms().into_keys());
    if own.is_empty() && nemesis.is_some_and(|text| text != "none") {
        return Err(refused(FaultFile::NO_BUILT_IN_FAULTS.to_string()));
    }

    let not_in_file =
        |why| refused(format!("{why}; a running cluster has only the faults of --faults"));
    let mut selected = Selected::parse_among(text, own, &faults.words(), &Default::default())
        .map_err(not_in_file)?;
    selected.is_all = false;
    Ok(selected)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn alias_selects_the_same_fault_as_its_name() {
        let faults = FaultFile::read(Path::new("../scripts/cluster-faults.toml")).expect("ours");
        for lists in [
            ["kill", "crash"],
            ["kill:leader,pause:n2", "crash:leader,freeze:n2"],
            ["kill,crash", "crash"],
            ["all,-pause", "all,-freeze"],
        ] {
            let [by_alias, by_name] = lists.map(|list| select(&faults, Some(list)).expect(list));
            assert_eq!((by_alias.kinds, by_alias.requests), (by_name.kinds, by_name.requests));
        }
        assert!(select(&faults, Some("partition")).is_err());
    }
}
