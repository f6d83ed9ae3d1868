//! `checker new`: writes a description to start from.

use std::fs;
use std::io;
use std::path::Path;

use super::catalogue;
use crate::stdio;
use crate::stdio::located;

/// Writes the description NAME.toml and a client in Python, or a copy of a built-in system.
/// Prints the next step. Never replaces a file.
pub fn write_new(name: &str) -> io::Result<()> {
    let name = name.strip_suffix(".toml").unwrap_or(name);
    let file = format!("{name}.toml");
    let files = match catalogue::find(name) {
        Some(entry) => {
            // Several systems share some of these files.
            let is_new = |(name, text): &(&str, &str)| fs::read(name).ok() != Some((*text).into());
            let companions = entry.companions.iter().copied().filter(is_new);
            let files = [(file.as_str(), entry.text)].into_iter().chain(companions);
            files.map(|(name, text)| (name, text.to_string())).collect()
        }
        None => vec![
            (file.as_str(), include_str!("mydb.toml").replace("mydb", name)),
            ("client.py", include_str!("client.py").to_string()),
        ],
    };
    if let Some((name, _)) = files.iter().find(|(name, _)| Path::new(name).exists()) {
        let exists = io::Error::other("it exists already; delete it, or work in another directory");
        return Err(located(name.as_ref())(exists));
    }
    for (name, text) in files {
        fs::write(name, text).map_err(located(name.as_ref()))?;
        stdio::print(format_args!("wrote {name}\n"))?;
    }
    stdio::print(format_args!("next: edit {file}, then run `checker try {file}`\n"))
}
