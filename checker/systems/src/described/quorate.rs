//! The table `quorate` of a description, whose nodes are those of Quorate behind another interface. They get
//! the faults and the checks of `checker run` that need more than a client.

use std::path::Path;
use std::{fs, io};

use quorate_client::wire::NodeId;
use serde::Deserialize;
use toml::Spanned;

use super::commands::Hook;
use super::{Config, Described};
use crate::clients::Rejoin;
use crate::nodes::{Error, MemberCalls, MemberCommands, Members, System, files};
use crate::quorate::{Operator, kv_beside, program};
use quorate_lab::proxy::Secrets;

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
}

impl Members for Described {
    fn replace_disk(&self, id: NodeId) -> io::Result<()> {
        let config = &self.config;
        let nodes = config.description.quorate.as_ref().ok_or(io::ErrorKind::Unsupported)?;
        let disk = config.host(id).disk.as_ref();
        let data = config.data(id);
        match disk {
            Some(disk) => disk.erase()?,
            None => fs::remove_dir_all(&data).and_then(|()| fs::create_dir(&data))?,
        }
        config.write_files(id).map_err(|error| io::Error::other(error.to_string()))?;
        let joined = config.run(Hook::Setup, id, nodes.join.get_ref());
        joined.map_err(|failure| io::Error::other(failure.to_string()))?;
        disk.into_iter().for_each(|disk| disk.sync());
        Ok(())
    }

    fn commands(&self, id: NodeId) -> io::Result<MemberCommands> {
        self.operator.as_ref().ok_or(io::ErrorKind::Unsupported)?.member_commands(id)
    }

    fn calls(&self, id: NodeId) -> Option<Box<dyn MemberCalls>> {
        self.config.description.set.get("members").filter(|means| *means == "etcd")?;
        let peer = self.operator.as_ref()?.cluster.node(id).ok()?.address;
        let others = self.ids().into_iter().filter(|other| *other != id);
        let others = others.map(|other| self.config.address(other)).collect();
        Some(Box::new(Rejoin::new(self.config.address(id), others, peer)))
    }
}
