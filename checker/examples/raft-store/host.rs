//! The border between the protocol and the machine, which tests replace.

use crate::message::Message;

/// The position of a node in the list of addresses, from 0. Logs call node 0 "n1".
pub(crate) type NodeId = usize;

/// Identifies an open connection of a client.
pub(crate) type ClientId = u64;

/// Everything outside the protocol. The methods for files panic if the disk fails.
pub(crate) trait Host {
    /// Returns the time since the start of the process.
    fn now_ms(&self) -> u64;

    fn random(&mut self) -> u64;

    /// Writes a line for humans.
    fn say(&mut self, line: &str);

    /// Sends a message, which may be lost, delayed or repeated.
    fn send(&mut self, to: NodeId, message: Message);

    fn reply(&mut self, client: ClientId, text: &str);

    /// Returns the contents of a file. A missing file is empty.
    fn read(&mut self, file: File) -> String;

    /// Replaces the contents of a file, atomically and durably.
    fn replace(&mut self, file: File, text: &str);

    /// Appends to the log, durably. A crash may leave a part of the text.
    fn append_to_log(&mut self, text: &str);
}

#[derive(Clone, Copy)]
pub(crate) enum File {
    Log,
    Snapshot,
}
