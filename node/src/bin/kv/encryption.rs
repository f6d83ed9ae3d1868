//! The lines of `kv status` about encryption and secrets.

use std::collections::BTreeSet;
use std::fmt::Write;

use quorate_client::status::{Datagrams, Status};
use quorate_client::wire::NodeId;

use super::status::{NoStatus, Statuses};

/// Returns what an operator must know about the encryption at a node; empty if it has one secret, and
/// receives nothing else.
pub(crate) fn lines(node: NodeId, status: &Status) -> String {
    let encryption = &status.encryption;
    let secrets = &encryption.secrets;
    let senders = |kind: &Datagrams| {
        let names = kind
            .senders
            .iter()
            .map(|it| format!("{} ({} s ago)", word(&it.from), it.ago_ms / 1_000));
        Some(names.collect::<Vec<String>>().join(", ")).filter(|names| !names.is_empty())
    };
    // A node lists the senders of one minute, and of no longer than it has watched them.
    let watched_s = (encryption.secrets_age_ms / 1_000).min(60);
    let mut text = String::new();
    let mut line = |line: String| _ = writeln!(text, "{node} {line}");
    if let [first, second] = &secrets[..] {
        let users = match senders(&encryption.second_secret) {
            Some(from) => format!("which is used by {from}"),
            None => {
                format!("which was not used in the last {watched_s} s")
            }
        };
        line(format!("uses secret {}, and also accepts {}, {users}", word(first), word(second)));
    }
    if let Some(from) = senders(&encryption.unknown_secret) {
        line(format!(
            "drops datagrams with a secret that it lacks from {from}; compare their secrets"
        ));
    }
    text
}

/// Returns a line with the secrets of each node if they differ, or if only some nodes lack that of this client;
/// otherwise nothing.
pub(crate) fn differences(statuses: &Statuses) -> String {
    let of_node = |(node, status): (&NodeId, &Result<Status, NoStatus>)| {
        let secrets = &status.as_ref().ok()?.encryption.secrets;
        Some((*node, secrets.iter().map(|name| word(name)).collect::<BTreeSet<String>>()))
    };
    let known: Vec<(NodeId, BTreeSet<String>)> = statuses.iter().filter_map(of_node).collect();
    let refusing = statuses
        .iter()
        .filter(|(_, status)| status.as_ref().is_err_and(NoStatus::has_other_secret));
    let others: Vec<String> = refusing.map(|(node, _)| format!("{node} has another")).collect();
    let are_same = known.windows(2).all(|two| two[0].1 == two[1].1);
    if known.is_empty() || are_same && others.is_empty() {
        return String::new();
    }
    let lists = known
        .into_iter()
        .map(|(node, names)| format!("{node} has {}", Vec::from_iter(names).join(" and ")));
    format!(
        "the secrets of the nodes differ: {}; during a change of the secrets, copy cluster.secret \
         from the host on which `quorate-node secret` last ran. Otherwise copy it from a node of the \
         serving majority to the others. Keep each old file, and send those nodes SIGHUP\n",
        lists.chain(others).collect::<Vec<String>>().join(", ")
    )
}

fn word(text: &str) -> String {
    text.escape_debug().to_string()
}
