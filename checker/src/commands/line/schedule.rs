//! The value of `--schedule`: reads the text, and checks it against the system.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, IsTerminal, Read};
use std::path::{Path, PathBuf};

use quorate_harness::faults::written::{self, LineError, Vocabulary, WrittenSchedule};
use quorate_harness::faults::{Aim, Clock, Condition, DirectiveKind, Kind, Needs, Target, kinds};
use quorate_systems::described::decode;
use quorate_systems::running::FaultFile;
use quorate_terminal::{counted, stdio};

use super::faults::{check_aim, check_aim_of_own_kind};
use super::typed;
use crate::plan::{self, Deployment, SeedCommand};

const SIZE_BYTES_MAX: u64 = 1 << 20;

/// The options whose values follow from a schedule, each with what to write there instead.
pub(super) const REPLACED_OPTIONS: [(&str, &str); 3] = [
    ("nemesis", "write its faults into the schedule"),
    ("nemesis-interval", "write `wait` lines"),
    ("time-limit", "end the schedule with a `wait`"),
];

/// One value of `--schedule`.
pub(super) struct ScheduleFile {
    pub text: String,
    /// Its name in messages and tables. A pipe has none, unless there are several schedules.
    pub name: Option<String>,
    /// The command that runs only this schedule.
    pub command: SeedCommand,
}

/// Reads all `paths`. `command`: returns the command of one run with this value of `--schedule`.
pub(super) fn read_all(
    paths: &[PathBuf],
    command: impl Fn(&Path) -> SeedCommand,
) -> Result<Vec<ScheduleFile>, String> {
    if paths.iter().filter(|path| path.as_path() == "-").count() > 1 {
        return Err(String::from(
            "--schedule -: standard input has only one schedule; put the others into files",
        ));
    }

    let mut files = Vec::new();
    for path in paths {
        let text = read(path)?;
        let whole_path = path.to_string_lossy().into_owned();
        let Some(pipeline) = pipeline(path, &text) else {
            let is_namesake =
                |other: &PathBuf| other != path && other.file_name() == path.file_name();
            let name = match path.file_name() {
                Some(name) if !paths.iter().any(is_namesake) => name.to_string_lossy().into_owned(),
                _ => whole_path,
            };
            files.push(ScheduleFile { text, name: Some(name), command: command(path) });
            continue;
        };
        let mut command = command(Path::new("-"));
        command.before.insert(0, pipeline);
        files.push(ScheduleFile { text, name: (paths.len() > 1).then_some(whole_path), command });
    }
    Ok(files)
}

/// Reads a file, or standard input for `-`.
fn read(path: &Path) -> Result<String, String> {
    let name = typed(&path.to_string_lossy());
    let unreadable =
        |error| format!("--schedule {name}: {error}; name a text file, or - for standard input");
    let input: Box<dyn Read> = if path == "-" {
        if io::stdin().is_terminal() {
            stdio::print_error("type the schedule, and end it with Ctrl-D");
        }
        Box::new(io::stdin())
    } else {
        Box::new(File::open(path).map_err(unreadable)?)
    };

    let mut bytes = Vec::new();
    input.take(SIZE_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(unreadable)?;
    if bytes.len() as u64 > SIZE_BYTES_MAX {
        return Err(format!(
            "--schedule {name}: it has more than 1 MiB; split it into several runs"
        ));
    }
    decode(bytes).map_err(|error| format!("--schedule {name}: {error}"))
}

/// If a later command cannot read `path` again, returns the start of a pipeline that prints its `text`.
fn pipeline(path: &Path, text: &str) -> Option<String> {
    let is_descriptor =
        ["-", "/dev/stdin", "/dev/fd", "/proc"].iter().any(|name| path.starts_with(name));
    if path.is_file() && !is_descriptor {
        return None;
    }
    let lines = Vec::from_iter(written::instructions(text).map(|(_, line)| typed(&line)));
    Some(format!(r"printf '%s\n' {} |", lines.join(" ")))
}

pub(super) fn parse(
    text: &str,
    system: &plan::Target,
    clock: Clock,
) -> Result<WrittenSchedule, String> {
    let words = match system.running() {
        Some(cluster) => cluster.faults.words(),
        None => {
            let own = system.description().map(|source| source.own_kinds());
            let kinds = kinds::with_own(&own.unwrap_or_default());
            BTreeMap::from_iter(kinds.into_iter().map(|kind| (kind.name.to_string(), kind)))
        }
    };
    if words.is_empty() {
        return Err(format!("--schedule: {}", FaultFile::NO_BUILT_IN_FAULTS));
    }

    if system.is_running()
        && let Ok(Some(count)) = written::stated_nodes(text)
        && count != system.nodes
    {
        let line = written::instructions(text).next().map_or(1, |(line, _)| line);
        let message = format!(
            "the running cluster has {}; change or remove the line",
            counted(system.nodes.into(), "node")
        );
        return Err(LineError { line, message }.to_string());
    }

    let is_instant = |kind: &Kind| match system.running() {
        Some(cluster) => cluster.faults.is_instant(*kind),
        None => system.description().is_some_and(|source| source.is_fault_instant(*kind)),
    };
    let instant_commands = words.values().copied().filter(is_instant).collect();
    let vocabulary = Vocabulary { kinds: words, instant_commands, roles: system.roles(), clock };
    let schedule = WrittenSchedule::parse(text, &vocabulary).map_err(|error| error.to_string())?;
    check(&schedule, system).map_err(|error| error.to_string())?;
    Ok(schedule)
}

/// The plan checks the rest: whether the system and the machine have each kind.
fn check(schedule: &WrittenSchedule, system: &plan::Target) -> Result<(), LineError> {
    let ids = system.ids();
    let finds_leader = system.profile().finds_leader;
    let mut own = Vec::new();
    let mut exclusive: Vec<Kind> = Vec::new();
    if let Deployment::Described { source, .. } = &system.deployment {
        own = source.own_kinds();
        exclusive.extend(own.iter().filter(|kind| source.fault_restarts(**kind)));
    }

    for directive in schedule.directives() {
        let message = match (&directive.kind, directive.condition()) {
            (_, Some(Condition::SameLeader { .. } | Condition::NewLeaderWithin { .. }))
                if !finds_leader =>
            {
                String::from(
                    "the checker cannot find the leader; add the field `leader` to the description or the file of --faults, or expect writes",
                )
            }
            (DirectiveKind::Free { nodes, .. }, _)
                if nodes.iter().any(|node| ids.iter().all(|id| id.0 != *node)) =>
            {
                format!(
                    "there is no such node; name one of {}",
                    Vec::from_iter(ids.iter().map(ToString::to_string)).join(", ")
                )
            }
            _ => continue,
        };
        return Err(LineError { line: directive.line, message });
    }

    let mut damaged = BTreeSet::new();
    for (position, fault) in schedule.faults.iter().enumerate() {
        let refuse =
            |why: String| LineError { line: fault.line, message: format!("{fault}: {why}") };
        check_aim(fault.request, &ids, finds_leader).map_err(refuse)?;
        check_aim_of_own_kind(fault.request, &own).map_err(refuse)?;

        let kind = fault.request.kind;
        if let Some(Aim::Named(named)) = fault.request.aim
            && kind == kinds::disk::CORRUPT
            && !named.needs_leader()
        {
            damaged.extend(named.all().iter().copied());
            if damaged.len() > Target::Minority.of(ids.len()) {
                return Err(refuse(String::from(
                    "a run damages the files of a minority at most; name an earlier node again",
                )));
            }
        }
        let is_one_at_a_time = kind.is_one_at_a_time || kind.needs == Needs::Members;
        for earlier in schedule.active_at(position) {
            let other = earlier.request.kind;
            if (kind == other && is_one_at_a_time)
                || exclusive.contains(&kind)
                || exclusive.contains(&other)
            {
                return Err(refuse(format!(
                    "it cannot overlap the {other} of line {}; heal that first",
                    earlier.line
                )));
            }
        }
    }
    Ok(())
}
