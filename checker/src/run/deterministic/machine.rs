//! The properties of this machine that the programs of a deterministic run can see.

use std::collections::BTreeMap;
use std::fs;

use quorate_terminal::printable::printable;
use rustix::process::{Resource, getrlimit};

/// Settings of the kernel that no namespace has for itself.
const SETTINGS: [&str; 6] = [
    "net.core.rmem_max",
    "net.core.wmem_max",
    "net.core.rmem_default",
    "net.core.wmem_default",
    "vm.max_map_count",
    "vm.overcommit_memory",
];

const LIMITS: [(&str, Resource); 3] = [
    ("the limit of open files", Resource::Nofile),
    ("the limit of the stack", Resource::Stack),
    ("the limit of locked memory", Resource::Memlock),
];

/// The properties by their names, as far as they can be read.
pub(super) fn properties() -> BTreeMap<String, String> {
    let setting = |name: &str| {
        let text = fs::read_to_string(format!("/proc/sys/{}", name.replace('.', "/"))).ok()?;
        Some(text.trim().to_string())
    };
    let processors = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model =
        processors.lines().find_map(|line| line.strip_prefix("model name")?.split_once(':'));

    let mut all = vec![
        ("the kernel", setting("kernel.osrelease")),
        ("the processor", model.map(|(_, name)| name.trim().to_string())),
    ];
    all.extend(SETTINGS.map(|name| (name, setting(name))));
    for (name, resource) in LIMITS {
        let limit = getrlimit(resource).current;
        all.push((name, Some(limit.map_or(String::from("none"), |limit| limit.to_string()))));
    }
    all.into_iter().filter_map(|(name, value)| Some((name.to_string(), value?))).collect()
}

/// A sentence with the properties that differ, if any are known to.
pub(super) fn differences(
    then: &BTreeMap<String, String>,
    now: &BTreeMap<String, String>,
) -> Option<String> {
    let describe = |(name, old): (&String, &String)| {
        let new = now.get(name).filter(|new| *new != old)?;
        Some(format!("{name} is {new}, and was {old}"))
    };
    let parts = Vec::from_iter(then.iter().filter_map(describe));
    (!parts.is_empty()).then(|| format!("this machine differs: {}", printable(&parts.join("; "))))
}
