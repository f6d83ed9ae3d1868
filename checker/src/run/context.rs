//! The objects that all phases of a run share.

use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

use crate::client::{Access, Client};
use crate::load::{Padded, Recorder, Sizes};
use crate::nodes::Nodes;
use crate::nodes::subject::Profile;
use crate::proxy::Proxy;
use crate::records::Settings;

pub(crate) struct RunContext<'a> {
    pub settings: &'a Settings,
    pub profile: &'a Profile,
    pub nodes: &'a Nodes,
    pub proxy: &'a Proxy,
    pub recorder: &'a Recorder,
    /// Path of the history that `recorder` writes.
    pub history: &'a Path,
    pub sizes: &'a Arc<Sizes>,
}

impl RunContext<'_> {
    /// Creates a client. `value_bytes`: the sizes to which it pads its values.
    pub fn client(
        &self,
        access: &Access,
        value_bytes: Option<RangeInclusive<usize>>,
    ) -> io::Result<Box<dyn Client>> {
        let client = self.nodes.system().client(access, self.proxy)?;
        let pads =
            self.settings.value_bytes.is_some() || self.settings.background_bytes_max > Some(0);
        Ok(if pads {
            Box::new(Padded::new(client, self.sizes.clone(), value_bytes))
        } else {
            client
        })
    }

    /// The keys that need a successful write before the run proves anything. Maelstrom demands none.
    pub fn keys_to_write(&self) -> Vec<usize> {
        match self.settings.workload.is_of_maelstrom() {
            true => Vec::new(),
            false => self.recorder.keys_to_write(self.settings.keys),
        }
    }

    /// Writes what the nodes have to say about their faults to the history.
    pub fn record_notes(&self) {
        self.nodes.take_notes().iter().for_each(|note| self.recorder.note(note));
    }
}
