//! `checker new`: writes a description to start from.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};

use quorate_terminal::quoted;

use super::catalogue;
use crate::stdio;

/// The module that the clients of several built-in systems import.
const LIBRARY: &str = "checker_protocol.py";

/// Writes the description NAME.toml and a client in Python, or a copy of a built-in system.
/// Prints the next step. Never replaces a file: fails if the description exists, and keeps a client
/// that exists, because several descriptions may share it.
pub fn write_new(name: &str) -> io::Result<()> {
    let name = name.strip_suffix(".toml").unwrap_or(name);
    let file = format!("{name}.toml");
    let (text, companions) = match catalogue::find(name) {
        Some(entry) => (entry.text.to_string(), entry.companions),
        None => (
            include_str!("mydb.toml").replace("mydb", name),
            &[("client.py", include_str!("client.py"))][..],
        ),
    };

    if let Some((_, library)) = companions.iter().find(|(name, _)| *name == LIBRARY)
        && fs::read(LIBRARY).is_ok_and(|existing| existing != library.as_bytes())
    {
        return Err(io::Error::new(
            ErrorKind::AlreadyExists,
            format!(
                "{LIBRARY} differs from the one that {name} needs; use another directory, or delete it with the clients that import it"
            ),
        ));
    }
    create(&file, &text)?;
    for (name, text) in companions {
        match create(name, text) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => {
                stdio::print(format_args!("kept {name}, which exists already; {file} uses it\n"))?;
            }
            created => created?,
        }
    }
    stdio::print(format_args!("next: edit {file}, then run `checker try {}`\n", quoted(&file)))
}

/// Writes a new file, and prints its name. Errors have the name and the remedy.
fn create(name: &str, text: &str) -> io::Result<()> {
    let written = File::create_new(name).and_then(|mut file| file.write_all(text.as_bytes()));
    written.map_err(|error| {
        let why = match error.kind() {
            ErrorKind::AlreadyExists => {
                String::from("it exists already; choose another name, or delete it")
            }
            _ => format!("{error}; use a plain name, in a directory that can be written"),
        };
        io::Error::new(error.kind(), format!("{name}: {why}"))
    })?;
    stdio::print(format_args!("wrote {name}\n"))
}
