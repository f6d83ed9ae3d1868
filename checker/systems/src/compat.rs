//! The interface of releases 0.1 and 0.2, where it differs from the one that the checker uses.

use std::net::SocketAddr;

use quorate_client::wire::NodeId;
use quorate_harness::workload::{Kind, Workload};

use crate::described::{Described, Source};
use crate::nodes::{Error, System};
use crate::quorate::{ClusterConfig, Quorate};
use crate::sandbox::Host;
use crate::workloads;
use quorate_lab::internal::Secrets;

impl Quorate {
    /// Writes the files of a cluster without starting a node. `hosts`: the hosts of the nodes in a
    /// sandbox; empty if the nodes run behind the proxy. `view`: returns the address at which its
    /// first argument, a node, reaches the second.
    pub fn prepare(
        config: ClusterConfig,
        hosts: Vec<Host>,
        view: impl Fn(NodeId, NodeId) -> SocketAddr,
    ) -> Result<Quorate, Error> {
        Quorate::install(config, hosts, view, &Secrets::shared())
    }
}

impl Source {
    /// The operations that the client supports.
    pub fn operations(&self) -> Vec<Kind> {
        let kind = |name| Kind::ALL.into_iter().find(|kind| kind.name() == name);
        self.functions().into_iter().filter_map(kind).collect()
    }

    /// Checks that the client supports a workload. A compare-and-set is not necessary.
    pub fn check_workload(&self, workload: Workload) -> Result<(), String> {
        let workload: &workloads::Workload =
            serde_json::from_value(serde_json::json!(workload)).expect("it has the same name");
        self.check_support(workload)
    }
}

// With these, both implement `quorate_harness::cluster::System`.

impl AsRef<dyn System> for Quorate {
    fn as_ref(&self) -> &(dyn System + 'static) {
        self
    }
}

impl AsRef<dyn System> for Described {
    fn as_ref(&self) -> &(dyn System + 'static) {
        self
    }
}
