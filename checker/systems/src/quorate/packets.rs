//! The words for the recorded packets of a Quorate cluster.

use std::path::Path;

use quorate_client::config::Cluster;
use quorate_client::wire::{Dissection, Dissector};
use quorate_core::oracle::MESSAGE_WORDS;
use quorate_lab::proxy::Packet;

use super::files;
use crate::subject::PacketReader;

/// The words that the explorer of the models does not have.
const FURTHER_WORDS: [(&str, &str); 4] = [
    ("first", "the start of a log; a snapshot has the entries before it"),
    ("b2.1p35", "a ballot with the priority 35"),
    ("confirm", "before a read, the leader checks that a majority still follows it"),
    ("s3#7", "write 7 of the client session 3"),
];

struct QuoratePackets(Dissector);

/// `dir`: the directory of the nodes' files. `None` if the run ended before they were written.
pub(crate) fn reader(dir: &Path) -> Option<Box<dyn PacketReader>> {
    let (cluster, secret) = Cluster::load_for_node(&files::all(dir)).ok()?;
    let secret = secret.as_ref().map_or(&[][..], |secret| secret.bytes());
    Some(Box::new(QuoratePackets(Dissector::new(secret, cluster.tag()))))
}

impl PacketReader for QuoratePackets {
    fn read(&mut self, packet: &Packet<'_>) -> Option<Dissection> {
        packet
            .is_datagram
            .then(|| self.0.dissect(packet.from.into(), packet.to.into(), packet.payload))
    }

    fn legend(&self) -> String {
        let words = MESSAGE_WORDS.iter().chain(&FURTHER_WORDS);
        Vec::from_iter(words.map(|(word, meaning)| format!("`{word}`: {meaning}."))).join(" ")
    }
}
