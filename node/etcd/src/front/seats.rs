//! What the registry knows about members that etcd's calls have added or moved.
//!
//! A roster names disks, so it cannot list a member that has never started. Until then, its seat is *awaited*. A
//! seat stays after the removal of its member, so that only the same URL gets its node again.

use std::net::SocketAddr;

use quorate_core::protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::State;
use crate::cli::Url;
use crate::users::Edit;

/// The start of the names of the items. The id follows, and the value is JSON.
const PREFIX: &[u8] = b"members/";

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Seat {
    /// None until the member has started with one.
    pub name: Option<String>,
    pub peer_urls: Vec<String>,
    /// The number of earlier members with this node.
    pub life: u32,
    /// What the member is to become, until the roster lists it so.
    pub awaited: Option<Standing>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Standing {
    Learner,
    Voter,
}

impl Seat {
    pub(crate) fn set(&self, node: NodeId) -> Edit {
        (name(node), Some(serde_json::json!(self).to_string().into()))
    }
}

impl State {
    pub(crate) fn seat(&self, node: NodeId) -> Option<Seat> {
        serde_json::from_slice(self.store.view()?.registry().get(&name(node))?).ok()
    }

    /// The id by which clients know a member. It is never used again, so a late removal misses a later member.
    pub(crate) fn member_id(&self, node: NodeId) -> u64 {
        member_id(node, self.seat(node).map_or(0, |seat| seat.life))
    }

    /// All seats, by their ids.
    pub(crate) fn seats(&self) -> impl Iterator<Item = (NodeId, Seat)> {
        let items =
            self.store.view().into_iter().flat_map(|it| it.registry().starting_with(PREFIX));
        items.filter_map(|(name, value)| {
            let id = str::from_utf8(&name[PREFIX.len()..]).ok()?.parse().ok()?;
            Some((NodeId(id), serde_json::from_slice(value).ok()?))
        })
    }

    pub(crate) fn awaited_seats(&self) -> impl Iterator<Item = (NodeId, Seat)> {
        self.seats().filter(|(_, seat)| seat.awaited.is_some())
    }
}

/// Returns the host and the port of a peer URL. Clusters that etcd's flags have not formed list theirs as `udp`.
pub(crate) fn endpoint(url: &str) -> Option<(String, u16)> {
    let url = Url::parse(&url.replacen("udp://", "http://", 1)).ok().filter(|url| url.port > 0)?;
    Some((url.name().to_lowercase(), url.port))
}

/// Returns the address of the first URL; that of IPv4, if it has both.
pub(crate) async fn resolve(urls: &[String]) -> Option<SocketAddr> {
    let addresses = tokio::net::lookup_host(endpoint(urls.first()?)?).await.ok()?;
    addresses.min_by_key(SocketAddr::is_ipv6)
}

fn name(node: NodeId) -> Vec<u8> {
    [PREFIX, format!("{:05}", node.0).as_bytes()].concat()
}

pub(crate) fn member_id(node: NodeId, life: u32) -> u64 {
    u64::from(life) << 16 | u64::from(node.0)
}

/// The node of a [member's id](State::member_id).
pub(crate) fn node_of(id: u64) -> NodeId {
    NodeId(id as u16)
}
