//! The rows that come from a capture: packets, and writes to disks.
//!
//! For Quorate and `quorate-etcd`, an arrow lists the messages of its datagram, in the words of the
//! explorer; the page explains them below the timeline. Heartbeats are folded, and elections are
//! not. A large message shows at the datagram that completes it.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddrV4};

use quorate_client::wire::Dissection;
use quorate_lab::proxy::Packet;
use quorate_lab::sandbox;

use super::{CLIENTS, Kind, Row, Timeline};
use crate::capture::{Capture, Frame};
use crate::report::contents::Contents;

impl Timeline {
    /// `origin_ns`: the start of the history, since 1970.
    pub(super) fn add_frames(&mut self, capture: Capture, contents: &Contents<'_>, origin_ns: i64) {
        let nodes = contents.test.target.ids().into_iter().map(|id| sandbox::address(id.0));
        let columns: BTreeMap<Ipv4Addr, usize> = nodes.zip(CLIENTS + 1..).collect();
        let column = |address: SocketAddrV4| columns.get(address.ip()).copied().or(Some(CLIENTS));

        for (number, Frame { time_ns, bytes, write, fate, delay_us, dissection }) in
            (1..).zip(capture.frames)
        {
            let time_ns = time_ns as i64 - origin_ns;
            let fate = Some((fate, delay_us));
            if let Some(write) = write {
                let offset = write.offset.map(|offset| format!(" at {offset}")).unwrap_or_default();
                let text = format!("#{number} writes {} B to {}{offset}", bytes.len(), write.path);
                // The node 0 of Maelstrom runs in the last group.
                let from = self.columns.of_node(write.node).or(self.columns.of_node(0));
                self.rows.push(Row {
                    fate,
                    payload: bytes,
                    ..Row::new(time_ns, Kind::Write, from, text)
                });
                continue;
            }

            let Some(Packet { from, to, payload, change, is_datagram }) = Packet::parse(&bytes)
            else {
                continue;
            };
            let ports = format!("{}>{}", from.port(), to.port());
            let connection = (!is_datagram).then_some((from.port(), to.port()));
            if let Some(Dissection { text: words, importance }) = dissection {
                let mut row = Row::new(time_ns, Kind::Message, column(from), format!("#{number}"));
                row.to = column(to);
                if row.has_client() {
                    // Only its port distinguishes a client from the others.
                    row.text += &format!(" {ports}");
                }
                self.add_message(Row {
                    fate,
                    number,
                    connection,
                    payload: words.into_bytes(),
                    importance: Some(importance),
                    ..row
                });
                continue;
            }
            let text = match change {
                Some(change) => format!("#{number} {ports} {change}"),
                // Only an acknowledgement of TCP.
                None if payload.is_empty() => continue,
                None => format!("#{number} {ports} {} B", payload.len()),
            };
            let row = Row::new(time_ns, Kind::Message, column(from), text);
            self.add_message(Row {
                to: column(to),
                fate,
                number,
                connection,
                payload: payload.to_vec(),
                ..row
            });
        }
        self.notes.extend(capture.notes);
    }
}
