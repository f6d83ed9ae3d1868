//! The fields of the cluster file in `--data-dir` that this program keeps current.
//!
//! The members get their ids in the order of their names. The host name of a member is resolved
//! again while that member does not reply, so members may restart at new addresses. At each start,
//! the modes of the secrets are reset to 0600 if Kubernetes' `fsGroup` has widened them.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use node::storage::{self, Disk};
use quorate_client::config::{CLUSTER_FILE, Cluster, Timing};
use quorate_core::protocol::NodeId;
use serde_json::{Map, Value, json};
use tokio::time::sleep;
use tracing::warn;

use super::founder::address;
use crate::cli::Url;
use crate::front::{Front, State};

/// The time between two looks at the members.
const PAUSE: Duration = Duration::from_millis(500);

type Fields = Map<String, Value>;

/// The hosts and ports of members, as their users gave them.
#[derive(Clone, PartialEq, Eq, Default)]
struct Addresses {
    of_members: BTreeMap<NodeId, String>,
    /// Whether a leader vouches for them. Otherwise this node may lag, so no member is removed from the file.
    are_current: bool,
}

pub(super) fn set_timing(dir: &Path, timing: Timing) -> io::Result<()> {
    let Timing { heartbeat_ms, election_ticks, retransmit_ms } = timing;
    let timing = json!({
        "heartbeat_ms": heartbeat_ms, "election_ticks": election_ticks, "retransmit_ms": retransmit_ms,
    });
    edit(dir, |fields| drop(fields.insert("timing".into(), timing)))
}

/// The name of the cluster, if the file lists only one node.
pub(super) fn name_of_single(dir: &Path) -> io::Result<Option<String>> {
    let fields = read(dir)?;
    let is_single = entries(&fields, "nodes").len() == 1 && entries(&fields, "joined").is_empty();
    Ok(fields.get("cluster").and_then(Value::as_str).filter(|_| is_single).map(String::from))
}

/// Sets the address of the only node.
pub(super) fn move_single(dir: &Path, address: &str) -> io::Result<()> {
    edit(dir, |fields| drop(fields.insert("nodes".into(), json!([{"id": 1, "address": address}]))))
}

/// Keeps the names and addresses of the members in the file. The node and `kv` resolve its names again, and so
/// find members that have moved, also when all founders have left.
pub(crate) async fn keep_addresses(dir: PathBuf, front: Arc<Front>) {
    let mut written = Addresses::default();
    loop {
        sleep(PAUSE).await;
        let wanted = Addresses::of(&front.state());
        if wanted == written {
            continue;
        }
        let earlier = std::mem::replace(&mut written, wanted.clone());
        let dir = dir.clone();
        let write = move || edit(&dir, |fields| set_addresses(fields, &wanted, &earlier));
        if let Ok(Err(error)) = tokio::task::spawn_blocking(write).await {
            warn!(
                "{CLUSTER_FILE} may lack members, so they may not be found at a new address: {error}"
            );
        }
    }
}

impl Addresses {
    fn of(state: &State) -> Addresses {
        let members = state.roster.iter().flat_map(|roster| roster.members.list());
        let of_members = members.filter_map(|member| {
            let urls = state.seat(member.node).map(|seat| seat.peer_urls).unwrap_or_default();
            let given = urls.first().and_then(|url| Url::parse(url).ok()).map(|url| address(&url));
            let listed = member.address.map(|listed| listed.to_string());
            Some((member.node, given.filter(|given| is_name(given)).or(listed)?))
        });
        Addresses { of_members: of_members.collect(), are_current: state.leader.is_some() }
    }
}

fn is_name(address: &str) -> bool {
    address.parse::<SocketAddr>().is_err()
}

fn entries<'a>(fields: &'a Fields, list: &str) -> &'a [Value] {
    fields.get(list).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// `earlier`: what this process wanted last. Leaves out a change that would make the file invalid, such as a member
/// at the first address of a founder that has moved.
fn set_addresses(fields: &mut Fields, wanted: &Addresses, earlier: &Addresses) {
    if wanted.are_current {
        let mut joined = entries(fields, "joined").to_vec();
        joined.retain(|entry| wanted.of_members.keys().any(|node| entry["id"] == node.0));
        if joined.is_empty() {
            fields.remove("joined");
        } else {
            fields.insert("joined".into(), json!(joined));
        }
    }

    for (node, address) in &wanted.of_members {
        let is_founder = entries(fields, "nodes").iter().any(|entry| entry["id"] == node.0);
        let list = if is_founder { "nodes" } else { "joined" };
        let mut members = entries(fields, list).to_vec();
        match members.iter_mut().find(|entry| entry["id"] == node.0) {
            None => members.push(json!({"id": node.0, "address": address})),
            Some(entry) => {
                let old = entry["address"].as_str().unwrap_or_default();
                let is_replaced = if is_name(old) {
                    // An address does not replace a name that an operator has written.
                    let was_wanted = earlier.of_members.get(node).is_some_and(|own| own == old);
                    wanted.are_current && (is_name(address) || was_wanted)
                } else {
                    // The roster has the address of a founder that has moved.
                    is_name(address) || wanted.are_current && !is_founder
                };
                if !is_replaced {
                    continue;
                }
                entry["address"] = json!(address);
            }
        }

        let mut next = fields.clone();
        next.insert(list.into(), json!(members));
        let text = json!(next).to_string();
        if next != *fields && Cluster::parse(Path::new(CLUSTER_FILE), text.as_bytes()).is_ok() {
            *fields = next;
        }
    }
}

fn read(dir: &Path) -> io::Result<Fields> {
    let text = quorate_terminal::text::read(&dir.join(CLUSTER_FILE))?;
    Ok(serde_json::from_str(&text)?)
}

/// Writes the file only if `change` makes a difference.
fn edit(dir: &Path, change: impl FnOnce(&mut Fields)) -> io::Result<()> {
    let old = read(dir)?;
    let mut new = old.clone();
    change(&mut new);
    if new == old {
        return Ok(());
    }
    storage::put(&Disk, dir, CLUSTER_FILE, &serde_json::to_vec_pretty(&new)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(id: u16, address: &str) -> Value {
        json!({"id": id, "address": address})
    }

    fn file() -> Fields {
        let file = json!({
            "cluster": "a", "secret_file": "s", "nodes": [node(1, "127.0.0.1:1")],
            "joined": [node(2, "127.0.0.1:2"), node(4, "localhost:4"), node(5, "127.0.0.1:9")],
        });
        file.as_object().unwrap().clone()
    }

    fn addresses(members: &[(u16, &str)], are_current: bool) -> Addresses {
        let members = members.iter().map(|(id, address)| (NodeId(*id), address.to_string()));
        Addresses { of_members: members.collect(), are_current }
    }

    #[test]
    fn joined_keeps_names_and_the_file_valid() {
        let mut fields = file();
        let wanted = addresses(&[(3, "127.0.0.1:1"), (4, "127.0.0.1:4"), (5, "127.0.0.1:5")], true);
        set_addresses(&mut fields, &wanted, &Addresses::default());
        assert_eq!(fields["joined"], json!([node(4, "localhost:4"), node(5, "127.0.0.1:5")]));
    }

    #[test]
    fn without_a_leader_names_replace_addresses_and_no_member_is_removed() {
        let mut fields = file();
        let wanted =
            addresses(&[(1, "localhost:1"), (2, "localhost:2"), (5, "127.0.0.1:5")], false);
        set_addresses(&mut fields, &wanted, &Addresses::default());
        assert_eq!(fields["nodes"], json!([node(1, "localhost:1")]));
        let joined = [node(2, "localhost:2"), node(4, "localhost:4"), node(5, "127.0.0.1:9")];
        assert_eq!(fields["joined"], json!(joined));
    }

    #[test]
    fn update_from_a_name_to_an_address_is_followed() {
        let mut fields = file();
        let earlier = addresses(&[(4, "localhost:4")], true);
        set_addresses(&mut fields, &addresses(&[(4, "127.0.0.2:4")], true), &earlier);
        assert_eq!(fields["joined"], json!([node(4, "127.0.0.2:4")]));
    }
}
