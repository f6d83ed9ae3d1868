//! The files that a test names. They belong to its identity even if no run has used them yet.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use quorate_systems::described::Omission;

use crate::plan::{Deployment, Target};
use crate::run::deterministic::hash_of_file;

/// Paths are not part of it, so that the shards of different machines agree.
pub(crate) fn hash(system: &Target) -> String {
    let mut texts = BTreeMap::new();
    let mut paths = Vec::new();
    if let Some(description) = system.description() {
        let mut selection = description.select_files(&[]).unwrap_or_default();
        texts = selection.files;
        texts.remove(&format!("{}.toml", description.short_name()));
        selection.omitted.retain(|_, why| *why != Omission::Undeclared);
        if let Some(dir) = description.own_directory() {
            paths.extend(selection.omitted.keys().map(|name| dir.join(name)));
            paths.extend(description.paths_of_commands_and_roots());
        }
        paths.extend(description.maelstrom().map(|options| options.program));
    } else if let Deployment::Quorate { node_bin, .. } = &system.deployment {
        paths.extend(quorate_systems::quorate::program(node_bin.as_deref()).ok());
    }
    let hashes = Vec::from_iter(paths.iter().map(|path| hash_of_contents(path)));
    blake3::hash(serde_json::json!([texts, hashes]).to_string().as_bytes()).to_hex().to_string()
}

/// A hash of a file, or of all that is in a directory. It follows no link in a directory.
fn hash_of_contents(path: &Path) -> Option<String> {
    let Ok(entries) = fs::read_dir(path) else { return hash_of_file(path) };
    let mut hashes = BTreeMap::new();
    for entry in entries.flatten() {
        let kind = entry.file_type().ok()?;
        let hash = if kind.is_file() || kind.is_dir() {
            hash_of_contents(&entry.path())
        } else {
            entry.path().read_link().ok().map(|target| target.to_string_lossy().into_owned())
        };
        hashes.insert(entry.file_name().to_string_lossy().into_owned(), hash);
    }
    Some(blake3::hash(serde_json::json!(hashes).to_string().as_bytes()).to_hex().to_string())
}
