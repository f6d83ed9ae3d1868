//! A host in memory, whose clock moves only when a test sets it.

use crate::host::{ClientId, File, Host, NodeId};
use crate::message::Message;

#[derive(Default)]
pub(super) struct FakeHost {
    pub now_ms: u64,
    pub sent: Vec<(NodeId, Message)>,
    pub replies: Vec<(ClientId, String)>,
    pub power: Power,
    log: String,
    snapshot: String,
}

#[derive(Default, PartialEq)]
pub(super) enum Power {
    #[default]
    On,
    /// The power fails in the middle of the next append to the log.
    FailsInAppend,
    /// The power fails right after the next replacement of a file.
    FailsAfterReplace,
    /// Nothing that the node does has an effect.
    Off,
}

impl FakeHost {
    /// Returns the host after a restart, which only the files survive.
    pub(super) fn restarted(self) -> FakeHost {
        FakeHost { log: self.log, snapshot: self.snapshot, ..FakeHost::default() }
    }

    fn contents(&mut self, file: File) -> &mut String {
        match file {
            File::Log => &mut self.log,
            File::Snapshot => &mut self.snapshot,
        }
    }
}

impl Host for FakeHost {
    fn now_ms(&self) -> u64 {
        self.now_ms
    }

    fn random(&mut self) -> u64 {
        0
    }

    fn say(&mut self, _line: &str) {}

    fn send(&mut self, to: NodeId, message: Message) {
        if self.power != Power::Off {
            self.sent.push((to, message));
        }
    }

    fn reply(&mut self, client: ClientId, text: &str) {
        if self.power != Power::Off {
            self.replies.push((client, text.to_owned()));
        }
    }

    fn read(&mut self, file: File) -> String {
        self.contents(file).clone()
    }

    fn replace(&mut self, file: File, text: &str) {
        if self.power != Power::Off {
            *self.contents(file) = text.to_owned();
        }
        if self.power == Power::FailsAfterReplace {
            self.power = Power::Off;
        }
    }

    fn append_to_log(&mut self, text: &str) {
        match self.power {
            Power::On | Power::FailsAfterReplace => self.log += text,
            Power::FailsInAppend => {
                self.log += &text[..text.len() / 2];
                self.power = Power::Off;
            }
            Power::Off => {}
        }
    }
}
