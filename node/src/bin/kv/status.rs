//! The output of `kv status`: a table, or JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use node::wire::NodeId;
use serde_json::{Value, json};

/// The status of each node, or why it is unknown.
pub type Statuses = BTreeMap<NodeId, Result<Value, String>>;

/// The largest number of groups that are all listed. If there are more, only those in trouble are.
const GROUPS_MAX: usize = 16;

/// Returns one JSON object per line for each node, as the node sent it.
pub fn lines(statuses: &Statuses) -> String {
    let line = |(node, status): (&NodeId, &Result<Value, String>)| match status {
        Ok(status) => format!("{status}\n"),
        Err(why) => {
            format!("{}\n", json!({"node": node.0, "outcome": "indeterminate", "why": why}))
        }
    };
    statuses.iter().map(line).collect()
}

/// Returns a table with a line for each node and a line for each group.
pub fn table(statuses: &Statuses) -> String {
    let titles = "node|up|boot|leading|clients|received|sent|log size|syncs|p50/p99/max ms|dropped";
    let mut rows = vec![titles.split('|').map(str::to_owned).collect()];
    for (node, status) in statuses {
        rows.push(match status {
            Ok(status) => of_node(*node, status),
            Err(why) => vec![node.to_string(), why.clone()],
        });
    }
    let groups = groups(statuses);
    let in_trouble: Vec<&Group> = groups.iter().filter(|group| group.is_in_trouble()).collect();
    let mut text = aligned(&rows);
    for (node, status) in statuses {
        text += &status.as_ref().map_or(String::new(), |status| not_voting(*node, status));
        text += &status.as_ref().map_or(String::new(), |status| full_logs(*node, status));
        text += &status.as_ref().map_or(String::new(), |it| super::encryption::lines(*node, it));
    }
    text += &super::encryption::differences(statuses);
    if statuses.values().any(is_rejected) && statuses.values().all(is_without_entries) {
        text += "no node has entries yet: stop all nodes, remove their data directories, and format each \
                 again: quorate-node format --id ID --cluster FILE --data DIR\n";
    }
    if groups.len() <= GROUPS_MAX {
        text += &of_groups(&groups.iter().collect::<Vec<_>>());
    } else {
        let _ = writeln!(text, "\n{} groups, {} in trouble", groups.len(), in_trouble.len());
        text += &of_groups(&in_trouble[..in_trouble.len().min(GROUPS_MAX)]);
    }
    text + &level(statuses)
}

/// Returns the level and the revision of the cluster, and the nodes whose programs lack that level. Empty if
/// no node knows levels.
fn level(statuses: &Statuses) -> String {
    let replied = statuses.iter().filter_map(|(node, status)| Some((node, status.as_ref().ok()?)));
    let highest =
        |field: &str| replied.clone().filter_map(|(_, it)| it["groups"][0][field].as_u64()).max();
    let Some(level) = highest("level") else { return String::new() };
    let revision = highest("revision").map_or(String::new(), |it| format!(", revision {it}"));
    let mut text = format!("\nlevel {level}{revision}\n");
    for (node, _) in replied.filter(|(_, it)| it["level_max"].as_u64().unwrap_or(1) < level) {
        let _ = writeln!(
            text,
            "{node} cannot follow: it runs an earlier release, which lacks level {level}; start it with this one"
        );
    }
    text
}

/// Returns why a node does not vote and what to do; empty if it votes.
fn not_voting(node: NodeId, status: &Value) -> String {
    let members = |field: &str| {
        let ids = status[field].as_array().into_iter().flatten().filter_map(Value::as_u64);
        NodeId::list(&ids.map(|id| NodeId(id as u16)).collect::<Vec<_>>())
    };
    match (members("rejected_by"), members("waits_for")) {
        (others, _) if !others.is_empty() => format!(
            "{node} does not vote: its data directory is not the latest one known to {others}; restore \
             that one, or keep {node} stopped\n"
        ),
        (_, others) if !others.is_empty() => {
            format!(
                "{node} does not vote yet: no reply from {others}; start them, or see their logs\n"
            )
        }
        _ if status["groups"].as_array().is_some_and(|groups| {
            !groups.is_empty() && groups.iter().all(|group| group["votes"] == false)
        }) =>
        {
            format!("{node} does not vote: it is a learner, or not a member; see: kv member list\n")
        }
        _ => String::new(),
    }
}

/// Returns in how many groups the log of a node is full, and what to do; empty if there is none.
fn full_logs(node: NodeId, status: &Value) -> String {
    let replicas = status["groups"].as_array().into_iter().flatten();
    match replicas.filter(|replica| replica["full"] == true).count() as u64 {
        0 => String::new(),
        count => format!(
            "{node} takes no writes in {}: its log is full until a snapshot is saved; check its disk\n",
            node::cli::counted(count, "group")
        ),
    }
}

/// Whether a node does not vote, because another one knows it by another data directory.
fn is_rejected(status: &Result<Value, String>) -> bool {
    let rejecting = |status: &Value| Some(!status["rejected_by"].as_array()?.is_empty());
    status.as_ref().ok().and_then(rejecting).unwrap_or(false)
}

/// Whether a node is known to have no entry in any group.
fn is_without_entries(status: &Result<Value, String>) -> bool {
    let groups = status.as_ref().ok().and_then(|status| status["groups"].as_array());
    groups.is_some_and(|groups| groups.iter().all(|group| group["accepted"] == 0))
}

/// Whether a replica leads. A leader that has lost its majority keeps its phase, but cannot serve.
fn leads(replica: &Value) -> bool {
    replica["phase"] == "leader" && replica["connected"] == true
}

fn of_node(node: NodeId, status: &Value) -> Vec<String> {
    let number = |field: &str| status[field].as_u64().unwrap_or_default();
    let held = status["groups"].as_array().map_or(&[][..], Vec::as_slice);
    let led = held.iter().filter(|replica| leads(replica)).count();
    let held = held.len() as u64 + number("groups_left_out");
    let (log, sync) = (&status["log"], &status["sync"]);
    let ms = |field: &str| format!("{:.1}", sync[field].as_u64().unwrap_or_default() as f64 / 1e3);
    let (syncs, times) = match sync["count"].as_u64() {
        Some(count) => (count.to_string(), ["p50_us", "p99_us", "max_us"].map(ms).join("/")),
        None => ("off".to_owned(), "-".to_owned()),
    };
    let drops = status["drops"].as_object().into_iter().flatten();
    let own = [("packets_unsent", "unsent"), ("log_lines_dropped", "log lines")];
    let own = own.map(|(field, name)| (name.to_owned(), status[field].clone()));
    let dropped: Vec<String> = drops
        .chain(own.iter().map(|(name, count)| (name, count)))
        .filter(|(_, count)| count.as_u64().is_some_and(|count| count > 0))
        .map(|(reason, count)| format!("{count} {reason}"))
        .collect();
    vec![
        node.to_string(),
        time(number("uptime_ms") / 1_000),
        number("boot").to_string(),
        format!("{led} of {held}"),
        number("clients").to_string(),
        number("packets_in").to_string(),
        number("packets_out").to_string(),
        size(log["bytes"].as_u64().unwrap_or_default()),
        syncs,
        times,
        if dropped.is_empty() { "-".to_owned() } else { dropped.join(", ") },
    ]
}

/// The state of a group, combined from all nodes that replied.
#[derive(Default)]
struct Group {
    id: u64,
    /// The node that reports to lead the group. If no status was requested from the leader: the
    /// node that its followers name.
    leader: Option<NodeId>,
    decided: u64,
    /// The number of entries that each replica has applied.
    applied: BTreeMap<NodeId, u64>,
    /// Number of keys, as reported by the replica that has applied the most entries.
    keys: u64,
    sessions: u64,
    /// The snapshot of the leader, or else of the replica that has applied the most entries: the number
    /// of entries that it covers, and its size in bytes.
    snapshot: (u64, u64),
    suspects: BTreeSet<u64>,
}

impl Group {
    fn is_in_trouble(&self) -> bool {
        self.leader.is_none() || !self.suspects.is_empty()
    }
}

fn groups(statuses: &Statuses) -> Vec<Group> {
    let mut groups: BTreeMap<u64, Group> = BTreeMap::new();
    for (node, status) in
        statuses.iter().filter_map(|(node, status)| Some((node, status.as_ref().ok()?)))
    {
        for replica in status["groups"].as_array().into_iter().flatten() {
            let number = |field: &str| replica[field].as_u64().unwrap_or_default();
            let id = number("group");
            let group = groups.entry(id).or_insert_with(|| Group { id, ..Group::default() });
            let is_furthest = group.applied.values().all(|applied| *applied <= number("applied"));
            group.applied.insert(*node, number("applied"));
            group.decided = group.decided.max(number("decided"));
            if is_furthest {
                (group.keys, group.sessions) = (number("keys"), number("sessions"));
            }
            if leads(replica) || is_furthest && group.leader.is_none() {
                group.snapshot = (number("snapshot"), number("snapshot_bytes"));
            }
            let followed = replica["leader"].as_u64().and_then(|id| u16::try_from(id).ok());
            if leads(replica) {
                group.leader = Some(*node);
            } else if replica["connected"] == true
                && let Some(leader) = followed.map(NodeId)
                && !statuses.contains_key(&leader)
            {
                group.leader = group.leader.or(Some(leader));
            }
            let suspects = replica["suspects"].as_array().into_iter().flatten();
            group.suspects.extend(suspects.filter_map(Value::as_u64));
        }
    }
    groups.into_values().collect()
}

fn of_groups(groups: &[&Group]) -> String {
    if groups.is_empty() {
        return String::new();
    }
    let titles = "group|leader|decided|lag|keys|sessions|snapshot|suspected";
    let mut rows = vec![titles.split('|').map(str::to_owned).collect()];
    for group in groups {
        let lag = group.applied.iter().map(|(node, applied)| (group.decided - applied, node));
        let lag = lag.max().filter(|(entries, _)| *entries > 0);
        let (covered, size_bytes) = group.snapshot;
        let suspects: Vec<String> = group.suspects.iter().map(|node| format!("n{node}")).collect();
        let or_none = |text: String| if text.is_empty() { "-".to_owned() } else { text };
        rows.push(vec![
            group.id.to_string(),
            group.leader.map_or("none".to_owned(), |leader| leader.to_string()),
            group.decided.to_string(),
            or_none(lag.map_or(String::new(), |(entries, node)| format!("{node} by {entries}"))),
            group.keys.to_string(),
            group.sessions.to_string(),
            if covered > 0 { format!("{covered}, {}", size(size_bytes)) } else { "-".to_owned() },
            or_none(suspects.join(" ")),
        ]);
    }
    format!("\n{}", aligned(&rows))
}

/// Aligns the columns. The last cell of a row may be longer than its column.
pub fn aligned(rows: &[Vec<String>]) -> String {
    let mut widths = Vec::new();
    for row in rows {
        widths.resize(widths.len().max(row.len()), 0);
        for (width, cell) in widths.iter_mut().zip(&row[..row.len() - 1]) {
            *width = cell.len().max(*width);
        }
    }
    let mut text = String::new();
    for row in rows {
        let (last, others) = row.split_last().expect("no row is empty");
        for (cell, width) in others.iter().zip(&widths) {
            let _ = write!(text, "{cell:width$}  ");
        }
        let _ = writeln!(text, "{last}");
    }
    text
}

/// Formats a time in its two largest units.
fn time(seconds: u64) -> String {
    match (seconds / 86_400, seconds / 3_600 % 24, seconds / 60 % 60, seconds % 60) {
        (0, 0, 0, s) => format!("{s}s"),
        (0, 0, m, s) => format!("{m}m{s:02}s"),
        (0, h, m, _) => format!("{h}h{m:02}m"),
        (d, h, _, _) => format!("{d}d{h:02}h"),
    }
}

/// Formats a number of bytes.
pub fn size(bytes: u64) -> String {
    match bytes {
        0..10_000 => format!("{bytes} B"),
        10_000..10_000_000 => format!("{} kB", bytes / 1_000),
        10_000_000..10_000_000_000 => format!("{} MB", bytes / 1_000_000),
        _ => format!("{} GB", bytes / 1_000_000_000),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(node: u64, groups: u64) -> Value {
        let groups: Vec<Value> = (0..groups)
            .map(|group| {
                let phase = if group % 2 + 1 == node { "leader" } else { "follower" };
                json!({
                    "group": group, "phase": phase, "connected": true, "decided": 100,
                    "applied": 100 - 10 * (node - 1), "keys": 7, "sessions": 1, "snapshot": 50,
                    "snapshot_bytes": 12_345, "suspects": [],
                })
            })
            .collect();
        json!({
            "node": node, "boot": 3, "uptime_ms": 3_723_000, "groups": groups,
            "groups_left_out": 0, "clients": 4, "packets_in": 1000, "packets_out": 2000,
            "packets_unsent": 0, "drops": {"tag": 0, "unverified": 5, "kernel": 12},
            "log": {"segments": 1, "bytes": 23_650_230},
            "sync": {"count": 1765, "p50_us": 1231, "p99_us": 12351, "max_us": 64767},
            "encryption": {"required": true, "secrets": ["5f3a09c1"]},
        })
    }

    fn statuses(groups: u64) -> Statuses {
        let reply = |node| (NodeId(node), Ok(status(node.into(), groups)));
        let silent = (NodeId(3), Err("no reply in time".to_owned()));
        [reply(1), reply(2), silent].into()
    }

    #[test]
    fn leader_is_known_from_its_followers_unless_it_does_not_reply() {
        let mut follower = status(2, 1);
        follower["groups"][0]["leader"] = json!(1);
        let leader = |statuses: &Statuses| groups(statuses)[0].leader;
        let alone: Statuses = [(NodeId(2), Ok(follower))].into();
        assert_eq!(leader(&alone), Some(NodeId(1)));
        // A leader without a reply is not reported.
        let silent = (NodeId(1), Err("no reply in time".to_owned()));
        assert_eq!(leader(&alone.into_iter().chain([silent]).collect()), None);
    }

    #[test]
    fn table_lists_nodes_and_groups_and_nodes_without_reply() {
        let expected = "\
node  up     boot  leading  clients  received  sent  log size  syncs  p50/p99/max ms  dropped
n1    1h02m  3     1 of 2   4        1000      2000  23 MB     1765   1.2/12.4/64.8   12 kernel, 5 unverified
n2    1h02m  3     1 of 2   4        1000      2000  23 MB     1765   1.2/12.4/64.8   12 kernel, 5 unverified
n3    no reply in time

group  leader  decided  lag       keys  sessions  snapshot   suspected
0      n1      100      n2 by 10  7     1         50, 12 kB  -
1      n2      100      n2 by 10  7     1         50, 12 kB  -
";
        assert_eq!(table(&statuses(2)), expected);
    }

    #[test]
    fn leader_without_a_majority_is_not_counted_as_leading() {
        let mut alone = status(1, 1);
        alone["groups"][0]["connected"] = json!(false);
        let text = table(&[(NodeId(1), Ok(alone))].into());
        assert!(text.contains(" 0 of 1 ") && text.contains("\n0      none "), "{text}");
    }

    #[test]
    fn leader_that_saves_no_snapshot_is_shown_without_one() {
        let mut statuses = statuses(1);
        let Some(Ok(leader)) = statuses.get_mut(&NodeId(1)) else { panic!("n1 replied") };
        let replica = &mut leader["groups"][0];
        (replica["snapshot"], replica["full"], replica["applied"]) =
            (json!(0), json!(true), json!(80));
        let text = table(&statuses);
        assert!(text.contains("\nn1 takes no writes in 1 group: its log is full"), "{text}");
        assert!(!text.contains("50, 12 kB") && !text.contains("n2 takes"), "{text}");
    }

    #[test]
    fn nodes_that_do_not_vote_are_listed_with_the_remedy() {
        let mut statuses = statuses(1);
        let Some(Ok(first)) = statuses.get_mut(&NodeId(1)) else { panic!("n1 replied") };
        first["waits_for"] = json!([2, 3]);
        assert!(
            table(&statuses)
                .contains("\nn1 does not vote yet: no reply from n2 and n3; start them")
        );
        let Some(Ok(first)) = statuses.get_mut(&NodeId(1)) else { panic!("n1 replied") };
        first["rejected_by"] = json!([3]);
        let text = table(&statuses);
        assert!(
            text.contains("not the latest one known to n3; restore that one, or keep n1 stopped")
        );
        assert!(!text.contains("node format"), "there are entries");
        let Some(Ok(first)) = statuses.get_mut(&NodeId(1)) else { panic!("n1 replied") };
        (first["rejected_by"], first["waits_for"]) = (json!([]), json!([]));
        first["groups"][0]["votes"] = json!(false);
        assert!(table(&statuses).contains("\nn1 does not vote: it is a learner, or not a member"));
    }

    #[test]
    fn level_is_shown_with_the_nodes_that_lack_it() {
        let mut statuses = statuses(1);
        let Some(Ok(first)) = statuses.get_mut(&NodeId(1)) else { panic!("n1 replied") };
        (first["level_max"], first["groups"][0]["level"]) = (json!(2), json!(1));
        assert!(table(&statuses).ends_with("\n\nlevel 1\n"));
        let Some(Ok(first)) = statuses.get_mut(&NodeId(1)) else { panic!("n1 replied") };
        (first["groups"][0]["level"], first["groups"][0]["revision"]) = (json!(2), json!(17));
        let text = table(&statuses);
        assert!(text.contains("\nlevel 2, revision 17\nn2 cannot follow: "), "{text}");
        assert_eq!(text.matches("cannot follow").count(), 1, "{text}");
    }

    #[test]
    fn with_many_groups_only_those_in_trouble_are_listed() {
        let mut statuses = statuses(64);
        let Some(Ok(first)) = statuses.get_mut(&NodeId(1)) else { panic!("n1 replied") };
        first["groups"][4]["phase"] = json!("follower");
        first["groups"][9]["suspects"] = json!([3]);
        let text = table(&statuses);
        assert!(text.contains("\n64 groups, 2 in trouble\n"), "{text}");
        assert!(text.contains("\n4      none ") && text.contains(" n3\n"), "{text}");
        assert_eq!(text.lines().count(), 4 + 2 + 1 + 3, "{text}");
    }

    #[test]
    fn json_contains_the_status_as_the_nodes_sent_it() {
        let lines = lines(&statuses(1));
        let lines: Vec<Value> = lines.lines().map(|l| serde_json::from_str(l).unwrap()).collect();
        assert_eq!(lines[1], status(2, 1));
        assert_eq!(lines[2]["node"], 3);
        assert_eq!(lines[2]["why"], "no reply in time");
    }
}
