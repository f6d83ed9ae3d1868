//! The fields of the cluster file in `--data-dir` that this program keeps current.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use node::config::{CLUSTER_FILE, Cluster};
use node::protocol::NodeId;
use node::storage::{self, Disk};
use serde_json::{Map, Value, json};
use tokio::time::sleep;
use tracing::warn;

use crate::front::Front;

/// The time between two looks at the members.
const PAUSE: Duration = Duration::from_millis(500);

type Fields = Map<String, Value>;

pub fn set_timing(dir: &Path, timing: Value) -> io::Result<()> {
    edit(dir, |fields| drop(fields.insert("timing".into(), timing)))
}

/// Lists the added members under `joined`, so that `kv` finds the cluster when its founders have left.
pub async fn keep_joined(dir: PathBuf, front: Arc<Front>) {
    let mut written = None;
    loop {
        sleep(PAUSE).await;
        let state = front.state();
        let Some(roster) = state.leader.and(state.roster.as_ref()) else { continue };
        let added =
            roster.members.list().iter().filter(|it| !front.members.cluster().is_founder(it.node));
        let added = Vec::from_iter(added.filter_map(|it| Some((it.node, it.address?))));
        drop(state);
        if written.replace(added.clone()).as_ref() == Some(&added) {
            continue;
        }
        let dir = dir.clone();
        let write = move || edit(&dir, |fields| set_joined(fields, &added));
        if let Ok(Err(error)) = tokio::task::spawn_blocking(write).await {
            warn!("{CLUSTER_FILE} may lack added members, so kv may not find the cluster: {error}");
        }
    }
}

/// Keeps a host name that an operator has written. Leaves out a member that would make the file invalid,
/// such as one at the first address of a founder that has moved.
fn set_joined(fields: &mut Fields, added: &[(NodeId, SocketAddr)]) {
    let old = fields.remove("joined").unwrap_or_default();
    let has_name =
        |it: &Value| it["address"].as_str().is_some_and(|it| it.parse::<SocketAddr>().is_err());
    let mut joined = Vec::new();
    for (node, address) in added {
        let named =
            old.as_array().into_iter().flatten().find(|it| it["id"] == node.0 && has_name(it));
        joined.push(named.cloned().unwrap_or_else(|| json!({"id": node.0, "address": address})));
        let mut next = fields.clone();
        next.insert("joined".into(), json!(joined));
        match Cluster::parse(Path::new(CLUSTER_FILE), json!(next).to_string().as_bytes()) {
            Ok(_) => *fields = next,
            Err(_) => drop(joined.pop()),
        }
    }
}

/// Writes the file only if `change` makes a difference.
fn edit(dir: &Path, change: impl FnOnce(&mut Fields)) -> io::Result<()> {
    let text = fs::read_to_string(dir.join(CLUSTER_FILE))?;
    let old: Fields = serde_json::from_str(text.trim_start_matches('\u{feff}'))?;
    let mut new = old.clone();
    change(&mut new);
    match new == old {
        true => Ok(()),
        false => storage::put(&Disk, dir, CLUSTER_FILE, &serde_json::to_vec_pretty(&new)?),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn joined_keeps_names_and_the_file_valid() {
        let node = |id: u16, address: &str| json!({"id": id, "address": address});
        let file = json!({
            "cluster": "a", "secret_file": "s", "nodes": [node(1, "127.0.0.1:1")],
            "joined": [node(2, "127.0.0.1:2"), node(4, "localhost:4"), node(5, "127.0.0.1:9")],
        });
        let mut fields = file.as_object().unwrap().clone();
        let added = [(3, 1), (4, 4), (5, 5)];
        set_joined(
            &mut fields,
            &added.map(|(id, port)| (NodeId(id), ([127, 0, 0, 1], port).into())),
        );
        assert_eq!(fields["joined"], json!([node(4, "localhost:4"), node(5, "127.0.0.1:5")]));
    }
}
