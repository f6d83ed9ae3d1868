//! The fields `hostnames`, `root` and `volume`: what the host of each node looks like.

use std::path::{Path, PathBuf};

use quorate_lab::sandbox::Root;

use super::Config;
use super::description::Description;
use crate::sandbox::{self, Host};

impl Description {
    /// Checks these fields.
    pub(super) fn check_hosts(&self) -> Result<(), String> {
        for (index, name) in self.hostnames.iter().enumerate() {
            let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
            let is_name =
                name.starts_with(|c: char| c.is_ascii_alphabetic()) && name.chars().all(is_allowed);
            if !is_name || name.len() > 63 {
                return Err(format!(
                    "hostnames contains {name:?}; expected up to 63 letters, digits, dots and dashes, a letter first"
                ));
            }
            let is_of_other_node =
                (1..=32).any(|node| node != index + 1 && *name == format!("n{node}"));
            if is_of_other_node
                || ["c", "localhost"].contains(&name.as_str())
                || self.hostnames[..index].contains(name)
            {
                return Err(format!(
                    "hostnames: {name:?} is the name of another host; choose another one"
                ));
            }
        }
        if self.maelstrom && self.needs_sandbox() {
            return Err(String::from(
                "maelstrom allows no hostnames, root or commands; remove these",
            ));
        }
        if self.root.is_some() && self.has_store() {
            return Err(String::from(
                "store cannot run in a root; use run and client, or commands",
            ));
        }
        match &self.volume {
            Some(_) if self.root.is_none() => {
                Err(String::from("volume needs root; add that, or remove volume"))
            }
            Some(volume) if !volume.starts_with('/') || Path::new(volume).parent().is_none() => {
                Err(format!(
                    "volume is {volume:?}; expected a directory of the image, as in \"/var/lib/db\""
                ))
            }
            _ => Ok(()),
        }
    }

    /// Whether even a single node needs namespaces.
    pub(super) fn needs_sandbox(&self) -> bool {
        self.root.is_some() || !self.hostnames.is_empty() || self.test_commands.is_some()
    }
}

impl Config {
    /// Gives each host its name and its root. `hosts`: those of all nodes, ascending.
    pub(super) fn prepare_hosts(&self, hosts: &mut [Host]) -> Result<(), String> {
        if !self.description.hostnames.is_empty() {
            sandbox::name_nodes(&self.description.hostnames).map_err(|error| error.to_string())?;
        }
        for (node, host) in (1..).zip(hosts) {
            host.set_name(self.names.name(node));
            if let Some(template) = &self.description.root {
                let root = self.root(template.get_ref(), node);
                host.set_root(root.map_err(|why| format!("{}: root: {why}", self.name))?);
            }
        }
        Ok(())
    }

    fn root(&self, template: &str, node: u16) -> Result<Root, String> {
        let here = Path::new(&self.names.here);
        let dir = here.join(self.names.fill(template, node)?);
        let is_root = |dir: &PathBuf| dir.is_dir() && dir.parent().is_some();
        let dir = dir.canonicalize().ok().filter(is_root).ok_or_else(|| {
            format!(
                "no directory {} with an unpacked image; unpack one there, or correct the field",
                dir.display()
            )
        })?;

        let nodes_dir = self.dir.canonicalize().map_err(|error| error.to_string())?;
        let mut shared = vec![here.to_path_buf(), nodes_dir];
        // The root of the machine would cover the image.
        shared.retain(|dir| dir.parent().is_some());
        shared.sort_by_key(|dir| dir.components().count());
        Ok(Root { dir, shared, volume: self.description.volume.clone().map(PathBuf::from) })
    }
}
