//! The identity of a test. It comes from values, so that no spelling and no path changes it.
//! `campaign/journal/build.rs` compares the programs that ran.
//!
//! Two campaigns are of the same test if they agree in the values of their options, the fields of
//! the description, the files and variables that it names, the possible kinds of faults, and the
//! version of the checker.

use std::collections::BTreeMap;

use quorate_systems::described::Source;
use serde_json::json;

use crate::plan::{BudgetOption, Plan, RequestedFaults, Test};

const DIGITS: usize = 16;

impl Test {
    /// `outline`: what this machine runs of the test. `files`: a hash of the files that it names.
    pub(crate) fn id(&self, outline: &Plan, files: &str) -> String {
        let mut plan = self.requested(0);
        plan.faults.requests.sort_by_key(|request| request.kind);
        // The stored form has every option of a run. These keys only name it, or have paths of this machine.
        let mut stored = plan.json();
        for key in ["command", "schedule_name", "stop_at_first", "node_bin", "system", "running"] {
            stored.as_object_mut().expect("a plan is a map").remove(key);
        }
        if let Some(environment) = stored.pointer_mut("/deterministic/environment") {
            *environment = json!({});
        }

        let written = match &self.faults {
            RequestedFaults::Written { schedule, .. } => Some(schedule),
            RequestedFaults::Random { .. } => None,
        };
        let mut values = json!({
            "plan": stored,
            "mode": self.mode,
            "description": self.target.description().map(Source::values),
            "running": self.target.running().map(|cluster| cluster.values()),
            "written": written,
            "budgets": BTreeMap::from_iter(self.budgets.iter().map(BudgetOption::name_and_value)),
            "variables": self.target.description().map(|system| &system.variables),
            "files": files,
            "machine": [
                outline.faults.kinds,
                outline.target.disk(),
                outline.time.is_virtual(),
                outline.target.is_without_sandbox(),
            ],
        });
        values.sort_all_objects();
        blake3::hash(values.to_string().as_bytes()).to_hex()[..DIGITS].to_string()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use crate::commands::line::tests::campaign_of;
    use crate::plan::{Machine, outline};

    /// The values of one input. Each value is a list of its spellings.
    type Input = &'static [&'static [&'static str]];

    const OF_ALL: &[Input] = &[
        &[&["--time-limit 90", "--time-limit 90s", "--time-limit=1.5m"], &["--time-limit 91"]],
        &[&["--rate 5", "--rate 05"], &["--rate 6"]],
        &[&["--concurrency 4"], &["--concurrency 15"]],
        &[
            &["--nemesis pause,loss", "--nemesis loss,pause,loss"],
            &["--nemesis pause:one,loss"],
            &["--nemesis none"],
        ],
        &[
            &[""],
            &["--budget log=1m,stall=60", "--budget stall=9 --budget stall=1m,log=1024k"],
            &["--budget line=1m"],
        ],
        &[&["", "--seed 5", "--store elsewhere", "--for 1m"]],
    ];
    const OF_RUN_AND_SEARCH: &[Input] = &[
        &[&["--nodes 3"], &["--nodes 5"]],
        &[&["--keys 2"], &["--keys 3"]],
        &[&["--workload register"], &["--workload set"]],
        &[&[""], &["--value-size 1k", "--value-size 1024..1KiB"]],
        &[&[""], &["--disk ext4"], &["--disk strict"]],
        &[&["", "--set mode=fast", "--set mode=safe --set mode=fast"], &["--set mode=safe"]],
        &[&["tests/plans/cluster.toml", "./tests/../tests/plans/cluster.toml"]],
        &[&["", "--jobs 2", "--seeds 4 --shard 1/2 --resume", "--stop-at-first --junit file"]],
    ];
    const OF_RUN: &[Input] = &[
        &[&[""], &["--nemesis-interval 0.5", "--nemesis-interval 500ms"]],
        &[
            &[""],
            &["--deterministic", "--deterministic --date 2027-01-15"],
            &["--deterministic --date 2030-01-01"],
            &["--deterministic --monotonic"],
            &["--deterministic --clean-env"],
        ],
    ];
    const OF_MAELSTROM: &[Input] = &[
        &[&["--bin /bin/sh", "--bin /bin/../bin/sh"]],
        &[&["-w echo", "--workload echo"], &["-w unique-ids"]],
        &[&["--node-count 2", "--nodes n0,n1"], &["--nodes n1,n2"]],
        &[&["", "--latency 0", "--log-stderr"], &["--latency 10"]],
        &[&["", "--final-wait 10s"], &["--final-wait 2"]],
        &[&[""], &["argument"]],
    ];

    fn id(subcommand: &str, options: &str) -> String {
        let campaign = campaign_of(subcommand, options).expect(options);
        let planned = outline(&campaign.test, &Machine::default(), campaign.seed).expect(options);
        campaign.test.id(&planned.plan, "")
    }

    #[test]
    #[ignore = "slow"]
    fn each_value_changes_the_identity_and_no_spelling_does() {
        let random = &mut crate::verdict::tests::seeded();
        let mut values_by_id = BTreeMap::new();
        for (subcommand, inputs) in [
            ("run", [OF_ALL, OF_RUN_AND_SEARCH, OF_RUN].concat()),
            ("search", [OF_ALL, OF_RUN_AND_SEARCH].concat()),
            ("maelstrom test", [OF_ALL, OF_MAELSTROM].concat()),
        ] {
            // Each test differs from the one before in a single value.
            let mut values = vec![0; inputs.len()];
            for _ in 0..150 {
                let changed = random.usize(..inputs.len());
                values[changed] = random.usize(..inputs[changed].len());
                let [one, other] = [(); 2].map(|()| {
                    let spellings = inputs.iter().zip(&values).map(|(input, value)| input[*value]);
                    let mut words =
                        Vec::from_iter(spellings.map(|all| all[random.usize(..all.len())]));
                    random.shuffle(&mut words);
                    words.join(" ")
                });
                let own = id(subcommand, &one);
                assert_eq!(own, id(subcommand, &other), "{one}\n{other}");
                let test = (subcommand, values.clone());
                assert_eq!(*values_by_id.entry(own).or_insert(test.clone()), test, "{one}");
            }
        }
    }

    #[test]
    fn fields_of_a_description_count_but_not_its_layout() {
        let [first, respelled, changed] = [
            "run = 'db'\nclient = 'redis'\nfailover = 1",
            "\u{feff}# A store.\r\nfailover=1.0\r\n\r\nclient = \"redis\"\r\nrun = 'db'\r\n",
            "run = 'db --fast'\nclient = 'redis'\nfailover = 1",
        ]
        .map(|text| {
            let file = tempfile::NamedTempFile::new().expect("a file");
            std::fs::write(&file, text).expect("ours");
            id("run", &file.path().to_string_lossy())
        });
        assert_eq!(first, respelled);
        assert_ne!(first, changed);
    }
}
