//! Changes of members as faults.

use std::fs::File;
use std::io;

use quorate_client::wire::NodeId;

use crate::faults::Membership;
use crate::lock::lock;
use crate::nodes::Nodes;
use crate::nodes::change::{Change, Means, Phase};
use crate::stdio::located;

impl Membership for &Nodes {
    fn start_change(&mut self, id: NodeId, removes: bool) -> io::Result<bool> {
        if self.changing().is_some() || self.is_frozen() {
            return Ok(false);
        }
        let log = self.dir.join("members.log");
        let log = File::options().create(true).append(true).open(&log).map_err(located(&log))?;
        let members = self.members()?;
        let means = match members.calls(id) {
            Some(calls) => Means::Calls(calls),
            None => Means::Commands(members.commands(id)?.into()),
        };
        let change = Change::start(id, means, removes, log)?;
        *lock(&self.change) = Some(change);
        Ok(true)
    }

    fn changing(&self) -> Option<NodeId> {
        Nodes::changing(self)
    }

    fn discard_disk(&mut self) {
        if let Some(change) = &*lock(&self.change) {
            *lock(&change.phase) = Phase::Discarded;
        }
    }
}
