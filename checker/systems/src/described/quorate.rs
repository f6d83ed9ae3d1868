//! The table `quorate` of a description, whose nodes are those of Quorate behind another interface. They get
//! the faults and the checks of `checker run` that need more than a client.

use std::path::Path;
use std::{fs, io};

use quorate_client::wire::NodeId;
use serde::Deserialize;
use toml::Spanned;

use super::Config;
use super::commands::Hook;
use crate::nodes::{Error, files};
use crate::quorate::{Operator, kv_beside, program};
use quorate_lab::internal::Secrets;

/// The table, as in the file. The nodes have the cluster file `cluster.json` in their directories.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct QuorateNodes {
    /// The name of the file with the secret, beside the cluster file.
    secret: String,
    /// Takes the place of `setup` on an empty disk, for a node that joins the running cluster.
    pub join: Spanned<String>,
}

impl Config {
    /// Returns the operator of the nodes, if they are those of Quorate. It has copies of the files of the
    /// first node, whose disk may fail.
    pub(super) fn operator(&self, secrets: &Secrets) -> Result<Option<Operator>, Error> {
        let Some(QuorateNodes { secret, .. }) = &self.description.quorate else { return Ok(None) };
        let file = files::all(&self.dir);
        for name in [file.file_name(), Path::new(secret).file_name()].into_iter().flatten() {
            let original = self.data(NodeId(1)).join(name);
            fs::copy(&original, self.dir.join(name)).map_err(Error::io(&original))?;
        }
        // Without the program, changes of members were refused.
        let kv = program(None).map(|program| kv_beside(&program)).unwrap_or_default();
        Operator::new(file, kv, secrets).map(Some)
    }

    /// Gives a stopped node an empty disk, with which it does not vote yet.
    pub(super) fn replace_disk(&self, id: NodeId) -> io::Result<()> {
        let nodes = self.description.quorate.as_ref().ok_or(io::ErrorKind::Unsupported)?;
        let disk = self.host(id).disk.as_ref();
        match disk {
            Some(disk) => disk.erase()?,
            None => {
                fs::remove_dir_all(self.data(id)).and_then(|()| fs::create_dir(self.data(id)))?
            }
        }
        self.write_files(id).map_err(|error| io::Error::other(error.to_string()))?;
        let joined = self.run(Hook::Setup, id, nodes.join.get_ref());
        joined.map_err(|failure| io::Error::other(failure.to_string()))?;
        disk.into_iter().for_each(|disk| disk.sync());
        Ok(())
    }
}
