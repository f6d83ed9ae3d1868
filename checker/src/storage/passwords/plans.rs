//! The passwords in the inputs of a plan, and in the directory of its run.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use quorate_harness::nodes;
use quorate_lab::lock::lock;
use quorate_systems::described::{Omission, Source};
use quorate_systems::running::FaultFile;
use quorate_terminal::stdio::located;
use serde_json::Value as Json;

use super::patterns::{self, Syntax};
use super::{
    KNOWN, PLACEHOLDER, change_texts, learn, learn_from_file, learn_from_setting, learn_from_text,
    mask_file, mask_json, read_small, restore,
};
use crate::plan::Plan;
use crate::storage::{CHECKPOINTS, RunDir, TEST, copy, variables};

/// The fields of a stored plan that have the user's own text.
const USER_FIELDS: [&str; 8] = [
    "/command",
    "/system/text",
    "/system/set",
    "/system/companions",
    "/system_version",
    "/running/faults/leader",
    "/running/faults/faults",
    "/deterministic/environment",
];

/// The extensions of files in which a word without quotes is a name.
const CODE_EXTENSIONS: [&str; 11] =
    ["py", "js", "mjs", "cjs", "ts", "rb", "lua", "pl", "go", "java", "rs"];

pub(crate) fn learn_from_plan(plan: &Plan) {
    if let Some(system) = plan.target.description() {
        let files = learn_from_description(system);
        for (_, value) in variables::stored_values(plan) {
            learn_value(value, system, &files);
        }
    }
    if let Some(faults) = plan.target.fault_file() {
        learn_from_faults(faults);
    }
}

/// Learns the values of the description's variables. `files`: the texts of its files.
pub(crate) fn learn_variables(system: &Source, files: &[String]) {
    // In real time, the nodes also get the variables of a login or a CI job.
    let names = system.used_variables().into_iter().chain(variables::named(Some(system)));
    for value in names.filter_map(|name| env::var(name).ok()) {
        learn_value(&value, system, files);
    }
}

/// Spares paths, and words that the description or one of its `files` has: those are stored anyway, and a
/// script would not work with a placeholder.
fn learn_value(value: &str, system: &Source, files: &[String]) {
    // A log has each line by itself, and a program may split `USER:PASSWORD`.
    let after_user =
        value.split_once(':').map(|(_, rest)| rest).filter(|rest| !rest.starts_with('/'));
    for part in value.lines().chain(after_user).chain([value]).map(str::trim) {
        let is_public = system.mentions(part) || files.iter().any(|text| text.contains(part));
        if !is_public && !patterns::is_switch_or_path(part) {
            learn(part);
        }
    }
}

pub(crate) fn mask_plan_json(stored: &mut Json) {
    for field in USER_FIELDS {
        if let Some(value) = stored.pointer_mut(field) {
            mask_json(value);
        }
    }
}

/// The plan as a machine without its passwords would replay it.
pub(crate) fn mask_plan(plan: Plan) -> Plan {
    let mut stored = plan.json();
    mask_plan_json(&mut stored);
    plan.with_texts_of(stored)
}

/// Puts back the passwords that the original files or this process have. Returns whether that were all.
pub(crate) fn restore_plan(plan: &mut Plan) -> bool {
    let mut stored = plan.json();
    if !stored.to_string().contains(PLACEHOLDER) {
        return true;
    }
    if let Some(system) = plan.target.description().filter(|system| system.check_text().is_ok()) {
        learn_from_description(system);
    }
    if let Some(file) = plan.target.description().and_then(Source::original_file) {
        learn_from_file(&file);
        if let Ok(original) = Source::read(&file.to_string_lossy(), &[]) {
            learn_from_description(&original);
        }
    }
    if let Some(original) = plan.target.fault_file().and_then(FaultFile::read_again) {
        learn_from_faults(&original);
        // The file may no longer be private.
        original
            .commands()
            .filter(|command| stored.to_string().contains(&super::placeholder(command)))
            .for_each(learn);
    }
    change_texts(&mut stored, "", &|_, text| restore(text));
    let is_complete = !stored.to_string().contains(PLACEHOLDER);
    *plan = plan.clone().with_texts_of(stored);
    is_complete
}

/// Masks the history, the logs and the copies of the user's files. The data of the nodes stays as they wrote it.
pub(crate) fn mask_run(plan: &Plan, dir: &RunDir) -> io::Result<()> {
    // A refused run has no directory.
    if lock(&KNOWN).is_empty() || !dir.path().exists() {
        return Ok(());
    }
    let capture = dir.path().join(crate::capture::FILE);
    if capture.exists() {
        super::overwrite_in_file(&capture).map_err(located(&capture))?;
    }
    let mut spared = vec![dir.path().join(TEST), dir.path().join(CHECKPOINTS), capture];
    spared.extend(data_of_nodes(plan, dir));
    copy_masked(dir.path(), dir.path(), &spared)
}

pub(crate) fn data_of_nodes(plan: &Plan, dir: &RunDir) -> Vec<PathBuf> {
    plan.target.ids().into_iter().map(|id| nodes::data(&dir.nodes(), id)).collect()
}

/// Copies a file or a directory, and masks all but the `spared` paths on the way. `to` may be `from`.
pub(crate) fn copy_masked(from: &Path, to: &Path, spared: &[PathBuf]) -> io::Result<()> {
    let kind = from.symlink_metadata()?.file_type();
    let masks = !lock(&KNOWN).is_empty() && !spared.iter().any(|path| path == from);
    if masks && kind.is_dir() {
        fs::create_dir_all(to)?;
        for entry in Vec::from_iter(fs::read_dir(from)?.flatten()) {
            copy_masked(&entry.path(), &to.join(entry.file_name()), spared)?;
        }
        return Ok(());
    }
    let is_written = masks && kind.is_file() && mask_file(from, to).map_err(located(from))?;
    if is_written || from == to { Ok(()) } else { copy(from, to) }
}

/// Returns the texts of its files.
pub(crate) fn learn_from_description(system: &Source) -> Vec<String> {
    let file = system.original_file().map(|file| file.to_string_lossy().to_lowercase());
    lock(&super::PUBLIC).insert(file.unwrap_or_else(|| system.name.to_lowercase()));
    for (name, value) in &system.set {
        learn_from_setting(name, value);
    }
    let selection = system.select_files(&[]).unwrap_or_default();
    let files = Vec::from_iter(selection.files.values().cloned());
    learn_variables(system, &files);
    // The others are built in, or come from a bundle.
    let Some(dir) = system.own_directory() else { return files };
    let mut settings = system.defaults();
    settings.extend(system.set.clone());
    for (name, value) in &settings {
        learn_from_setting(name, value);
    }

    for (name, text) in &selection.files {
        learn_from_text(text, syntax_of(name, text));
        for range in patterns::find(text, Syntax::Shell) {
            let setting = text[range]
                .split_once("set.")
                .and_then(|(_, rest)| rest.split([' ', '|', '}']).next());
            if let Some(value) = setting.and_then(|name| settings.get(name)) {
                learn(value);
            }
        }
    }
    for (name, why) in &selection.omitted {
        let text = read_small(&dir.join(name));
        learn_from_text(&text, syntax_of(name, &text));
        if *why == Omission::Secret && text.split_whitespace().count() == 1 {
            learn(text.trim());
        }
    }
    files
}

fn syntax_of(name: &str, text: &str) -> Syntax {
    let extension = name.rsplit('.').next().unwrap_or_default();
    let has_other_interpreter =
        text.lines().next().is_some_and(|line| line.starts_with("#!") && !line.contains("sh"));
    if CODE_EXTENSIONS.contains(&extension) || has_other_interpreter {
        Syntax::Code
    } else {
        Syntax::Shell
    }
}

fn learn_from_faults(faults: &FaultFile) {
    for command in faults.commands() {
        learn_from_text(command, Syntax::Shell);
        // A password may stand anywhere in it.
        if faults.is_private() {
            learn(command);
        }
    }
}
