//! Refuses a replay that would test other files than those which its user has at hand.

use std::path::{Path, PathBuf};

use quorate_systems::described::{Namesakes, Source};
use quorate_terminal::printable::printable;

use super::{ISSUE, RunDir};
use crate::plan::{Plan, Replay};
use crate::terminal::typed;

/// Fails with the reason, and with the command that tests the user's files.
pub(super) fn check(plan: &Plan, replay: &Replay) -> Result<(), String> {
    let dir = &replay.dir;
    let of_faults =
        || Some((plan.target.fault_file()?.edited_file()?.to_path_buf(), String::new()));
    let of_system = match plan.target.description() {
        Some(system) => other_system(system, dir),
        None if replay.node_bin.is_some() => None,
        None => plan.target.node_bin().and_then(|program| other_program(program, dir)),
    };
    let Some((file, arguments)) = of_system.or_else(of_faults) else { return Ok(()) };

    let command = if plan.target.is_running() {
        format!("repeat its command with --seed {}", plan.seed)
    } else {
        format!("checker run {arguments} --replay {}", shown(dir))
    };
    let why = format!("{} is not what that run has tested; to test it: {command}", shown(&file));
    Err(printable(&why).to_string())
}

/// A file that the replay would ignore, and the arguments that name the system with it.
fn other_system(system: &Source, dir: &Path) -> Option<(PathBuf, String)> {
    let bundle = dir.canonicalize().ok()?.with_file_name(ISSUE);
    if bundle.is_file() {
        let file = bundle.with_file_name(format!("{}.toml", system.short_name()));
        return system.differs_from(&file).then(|| (file.clone(), shown(&file)));
    }

    let Namesakes { mut description, settings } = system.namesakes(dir);
    if system.missing_directory().is_some() {
        // The replay then uses the run's copies.
        description.take_if(|file| system.has_copies_of(file, &RunDir::at(dir).description()));
    }
    let original = system.original_file();
    let edited = original.clone().filter(|file| system.differs_from(file));
    let file = description.clone().or(edited).or(settings.values().next().cloned())?;

    let mut arguments = description.or(original).map_or(typed(&system.name), |file| shown(&file));
    for (name, program) in &settings {
        arguments += &format!(
            " --set {}={}",
            typed(name),
            typed(&std::path::absolute(program).ok()?.to_string_lossy())
        );
    }
    Some((file, arguments))
}

/// As [`other_system`], for a `--node-bin` with a whole path, unless the run lies in this checkout.
fn other_program(program: &Path, dir: &Path) -> Option<(PathBuf, String)> {
    if program.is_relative() || dir.canonicalize().ok()?.starts_with(std::env::current_dir().ok()?)
    {
        return None;
    }
    let ends = Vec::from_iter(program.ancestors().filter_map(|dir| program.strip_prefix(dir).ok()));
    let file = Path::new(".").join(ends.into_iter().rfind(|end| end.is_file())?);
    let arguments = format!("--node-bin {}", shown(&file));
    (file.canonicalize().ok() != program.canonicalize().ok()).then_some((file, arguments))
}

fn shown(path: &Path) -> String {
    let here = std::env::current_dir().unwrap_or_default();
    // A bare name could be that of a built-in system.
    let relative = path.strip_prefix(here).ok().filter(|path| path.extension().is_some());
    typed(&relative.unwrap_or(path).to_string_lossy())
}
