//! Runs of Quorate in a [`Project`]: with real or broken nodes, and with plans that a test has written.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value as Json, json};

use super::{Project, Run, node};

impl Project {
    /// `checker run` with real nodes.
    pub(crate) fn run(&self, options: &str) -> Command {
        self.run_with(&node(), options)
    }

    /// `checker run` with this node program. The store has an absolute path, so that
    /// [`Project::processes`] finds the nodes.
    pub(crate) fn run_with(&self, program: &Path, options: &str) -> Command {
        let mut command = self.checker("run --store");
        command.arg(self.path("store")).arg("--node-bin").arg(program).words(options);
        command
    }

    /// Writes the node program `pretender`, which runs a shell script instead of a node, but prepares
    /// files as usual. In the script, `$node` is the real program.
    pub(crate) fn pretender(&self, script: &str) -> PathBuf {
        let prepare = "case $1 in init | format) exec \"$node\" \"$@\" ;; esac";
        let node = node().display().to_string();
        self.write_script("pretender", &format!("node='{node}'\n{prepare}\n{script}"));
        self.path("pretender")
    }

    /// A pretender that loses all writes at each restart: it resets its data directory to the state
    /// of the first start.
    pub(crate) fn forgetful_node(&self) -> PathBuf {
        let script = r#"
        for data; do :; done # the last argument
        # The copy is complete or missing, even if this script is killed.
        [ -e "$data.first" ] || { rm -rf "$data.copy" && cp -r "$data" "$data.copy" && mv "$data.copy" "$data.first"; }
        rm -rf "$data" && cp -r "$data.first" "$data"
        exec "$node" "$@""#;
        self.pretender(script)
    }

    /// A run whose nodes lose all writes every two seconds.
    pub(crate) fn run_forgetting(&self, options: &str) -> Command {
        // Without a limit on the rate, so that there are always pending operations.
        let faults = "--rate 0 --nemesis restart-all --nemesis-interval 2 --seed 1";
        self.run_with(&self.forgetful_node(), &format!("{faults} {options}"))
    }

    /// Writes the run `recorded`, which has the plan `test` and no operations, for `--replay`.
    pub(crate) fn record(&self, test: &Json) {
        self.write("recorded/test.json", test.to_string());
        self.write("recorded/history.jsonl", "");
    }

    /// `checker run --replay` of the plan `test`, with real nodes.
    pub(crate) fn replay(&self, test: &Json) -> Command {
        self.record(test);
        self.run("--replay recorded")
    }
}

/// The contents of `test.json` of a run with three nodes and these faults.
pub(crate) fn recorded_test(time_limit_ms: u32, steps: &[Json]) -> Json {
    json!({
        "version": env!("CARGO_PKG_VERSION"), "command": "checker run", "seed": 7, "nodes": 3, "time_limit_ms": time_limit_ms,
        "concurrency": 6, "rate": 400, "keys": 5, "nemesis": ["kill"], "nemesis_interval_ms": 1_000,
        "partitions": 1, "stop_at_first": false, "is_replay": false,
        "schedule": { "steps": steps },
    })
}

/// A fault of a plan that is active during `time_ms`, and prefers the nodes in `order`.
pub(crate) fn step(time_ms: Range<u32>, fault: Json, order: &[u16]) -> Json {
    json!({ "at_ms": time_ms.start, "heal_ms": time_ms.end, "fault": fault, "order": order })
}
