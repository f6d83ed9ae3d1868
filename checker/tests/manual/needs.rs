//! Finds out whether this machine can run a step. No test here uses our programs, so that a bug in
//! them cannot switch a page off.

use std::process::{Command, Stdio};

use crate::network;
use crate::shared::machine::{self, Feature};
use crate::shared::page::{Action, Step};

/// Programs that pages use, and that a machine may lack.
const PROGRAMS: [&str; 4] = ["python3", "jq", "curl", "redis-server"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Need {
    Namespaces,
    Feature(Feature),
    Program(&'static str),
}

/// Names something that `step` needs and this machine lacks.
pub(crate) fn lacked(step: &Step) -> Option<&'static str> {
    needs(&step.action).into_iter().find_map(|need| match need {
        Need::Namespaces => {
            // The second call fails the test if a sandbox is required.
            let is_available = network::is_available() || machine::has(Feature::Sandbox);
            (!is_available).then_some("user and network namespaces")
        }
        Need::Feature(feature) => (!machine::has(feature)).then_some("a feature of Linux"),
        Need::Program(name) => {
            let status = Command::new(name).arg("--version").stdout(Stdio::null()).status();
            (!status.is_ok_and(|status| status.success())).then_some(name)
        }
    })
}

fn needs(action: &Action) -> Vec<Need> {
    let (text, is_command) = match action {
        Action::Run { command, .. } => (command, true),
        // A description names the programs that it starts.
        Action::Write { text, .. } => (text, false),
    };
    let words: Vec<&str> =
        text.split(|c: char| c.is_whitespace() || "\"'(),;".contains(c)).collect();
    let has = |any: &[&str]| is_command && words.iter().any(|word| any.contains(word));
    let is_search = has(&["checker"]) && has(&["search"]);
    let is_test = is_search || has(&["checker"]) && has(&["run", "try"]);
    let has_disks = is_test && has(&["power-loss", "disk-full", "disk-slow"]);
    let has_hosts = has_disks || is_test && words.iter().any(|word| word.ends_with(".toml"));
    let has_ports = has(&["&", "quorate-node", "kv", "curl"]);
    let needs = [
        (has_ports || has_hosts, Need::Namespaces),
        (has_hosts, Need::Feature(Feature::Sandbox)),
        (has_disks, Need::Feature(Feature::Disk)),
        (is_search || has(&["--deterministic"]), Need::Feature(Feature::Scheduler)),
    ];
    let programs = PROGRAMS.map(|name| (words.contains(&name), Need::Program(name)));
    let all = needs.into_iter().chain(programs);
    all.filter_map(|(is_needed, need)| is_needed.then_some(need)).collect()
}

mod tests {
    use super::*;

    #[test]
    fn needs_follow_from_the_words_of_a_command() {
        let of = |command: &str| needs(&Action::Run { command: command.into(), expected: vec![] });
        let (tun, fuse) = (Need::Feature(Feature::Sandbox), Need::Feature(Feature::Disk));
        assert_eq!(of("checker run --nemesis kill 2>&1 && checker verify kv.jsonl"), []);
        assert_eq!(of("server --port 1 &"), [Need::Namespaces]);
        assert_eq!(of("echo $(kv get a) | jq ."), [Need::Namespaces, Need::Program("jq")]);
        assert_eq!(of("checker try mydb.toml"), [Need::Namespaces, tun]);
        assert_eq!(of("checker run --nemesis kill,power-loss"), [Need::Namespaces, tun, fuse]);
    }
}
