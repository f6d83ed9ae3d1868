//! `kv member replace`: gives a member a new disk, a new address, or both.

use std::net::SocketAddr;
use std::thread;
use std::time::Instant;

use node::config::Node;
use node::wire::{GroupId, NodeId};

use super::super::Stop;
use super::{Operator, PAUSE, views_of};

impl Operator<'_> {
    /// Lists the disk on which `node` runs now, and `address` if it moves, in each of `groups`.
    pub fn replace(
        &mut self,
        groups: &[GroupId],
        node: NodeId,
        address: Option<SocketAddr>,
    ) -> Result<String, Stop> {
        // A group that has lost its majority must not prevent the repair of the others. So all groups are
        // asked in turn: a node that is slow once may still lead.
        let (until, mut led) = (Instant::now() + self.timeout, Vec::new());
        let stuck = loop {
            let mut stuck = None;
            for group in groups {
                if led.contains(group) {
                    continue;
                }
                match self.led_until(*group, Instant::now()) {
                    Ok(_) => led.push(*group),
                    // Each further group would wait for the same silent nodes.
                    Err(stop) if !self.has_reply && Instant::now() >= until => return Err(stop),
                    Err(stop) => stuck = stuck.or(Some(stop)),
                }
            }
            if stuck.is_none() || Instant::now() >= until {
                break stuck;
            }
            thread::sleep(PAUSE);
        };
        if let Some(address) = address {
            self.relocate(&led, node, address)?;
        }
        let mut done = None;
        for group in &led {
            let (views, _, view) = self.led(*group)?;
            let Some(listed) = view.member(node) else { continue };
            if address.is_none() && listed.votes && views_of(&views, &listed).is_some() {
                // An earlier command may have replaced it already.
                done = done.or(Some((view, false)));
                continue;
            }
            done = Some((self.install(*group, &[(node, address)], true)?, true));
        }
        if let Some(stop) = stuck {
            return Err(stop);
        }
        match done {
            None => Err(Stop::refused(format!("{node} is not a member; see: kv member list"))),
            Some((_, false)) => Err(Stop::refused(format!(
                "{node} is running on its disk and votes; to replace the disk, stop {node} first"
            ))),
            Some((view, true)) => {
                Ok(format!("{node} has all entries and votes again: roster {}", view.roster))
            }
        }
    }

    /// Lists the new address of a member in all groups, once the member runs there. The other nodes use one
    /// address for all groups, so it must not copy the entries of any group before.
    fn relocate(
        &mut self,
        groups: &[GroupId],
        node: NodeId,
        address: SocketAddr,
    ) -> Result<(), Stop> {
        for group in groups {
            loop {
                let (views, _, view) = self.led(*group)?;
                let mut members = view.members();
                let Some(at) = members.iter().position(|member| member.node == node) else { break };
                if let Some(other) = members
                    .iter()
                    .find(|other| other.node != node && self.address(other) == Some(address))
                {
                    let other = other.node;
                    return Err(Stop::refused(format!("{address} is the address of {other}")));
                }
                if let Ok(Node { address: before, .. }) = self.cluster.node(node)
                    && *before != address
                    && members[at].votes
                    && views_of(&views, &members[at]).is_some()
                {
                    let why = format!("{node} still runs at {before}; stop it first");
                    return Err(Stop::refused(why));
                }
                if !self.moved.contains(&node) {
                    self.place(node, address)?;
                } else if !views.contains_key(&node) {
                    let start = self.start(node, Some(address), false);
                    self.wait_because(format!("waiting for {start}"));
                } else if members[at].address == Some(address) {
                    break;
                } else {
                    members[at].address = Some(address);
                    self.change(*group, &view, members)?;
                }
            }
        }
        Ok(())
    }
}
