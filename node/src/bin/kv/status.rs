//! The output of `kv status`: a table, or JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write};

use node::advice::{self, FORMAT_AGAIN, MAKE_ROOM};
use quorate_client::client::{Cause, Failure};
use quorate_client::status::Status;
use quorate_client::wire::{Mismatch, NodeId};
use serde_json::{Value, json};

use super::health::NO_ROOM;

/// The status of each node as it sent it, or why it is unknown.
pub(crate) type Replies = BTreeMap<NodeId, Result<Value, NoStatus>>;

/// The same, as far as this release understands it.
pub(crate) type Statuses = BTreeMap<NodeId, Result<Status, NoStatus>>;

/// The reason why the status of a node is unknown.
#[derive(Clone)]
pub(crate) enum NoStatus {
    Failed(Failure),
    Unanswered(Cause),
    NotJson(String),
    OtherVersion,
}

impl NoStatus {
    /// Whether the node refuses the secret of this client.
    pub(crate) fn has_other_secret(&self) -> bool {
        match self {
            NoStatus::Unanswered(cause) | NoStatus::Failed(Failure::NotSent(cause)) => {
                *cause == Cause::Refused(Mismatch::Secret)
            }
            _ => false,
        }
    }
}

impl fmt::Display for NoStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NoStatus::Failed(failure) => failure.fmt(f),
            NoStatus::Unanswered(cause) => cause.fmt(f),
            NoStatus::NotJson(error) => error.fmt(f),
            NoStatus::OtherVersion => f.write_str("runs another version"),
        }
    }
}

/// The largest number of groups that are all listed. If there are more, only those in trouble are.
const GROUPS_MAX: usize = 16;

/// Returns one JSON object per line for each node, as the node sent it.
pub(crate) fn lines(statuses: &Replies) -> String {
    let line = |(node, status): (&NodeId, &Result<Value, NoStatus>)| match status {
        Ok(status) => format!("{status}\n"),
        Err(why) => {
            format!(
                "{}\n",
                json!({"node": node.0, "outcome": "indeterminate", "why": why.to_string()})
            )
        }
    };
    statuses.iter().map(line).collect()
}

fn parsed(replies: &Replies) -> Statuses {
    let parse = |json: Value| Status::parse(&json.to_string()).ok_or(NoStatus::OtherVersion);
    replies.iter().map(|(node, reply)| (*node, reply.clone().and_then(parse))).collect()
}

/// Returns a table with a line for each node and a line for each group.
pub(crate) fn table(replies: &Replies) -> String {
    let statuses = &parsed(replies);
    let titles = "node|up|boot|leading|clients|received|sent|log size|syncs|p50/p99/max ms|dropped";
    let mut rows = vec![titles.split('|').map(str::to_owned).collect()];
    for (node, status) in statuses {
        rows.push(match status {
            Ok(status) => of_node(*node, status),
            Err(why) => vec![node.to_string(), why.to_string()],
        });
    }
    let groups = groups(statuses);
    let in_trouble: Vec<&Group> = groups.iter().filter(|group| group.is_in_trouble()).collect();
    let mut text = aligned(&rows);
    for (node, status) in statuses {
        text += &status.as_ref().map_or(String::new(), |status| not_voting(*node, status));
        text += &status.as_ref().map_or(String::new(), |status| lack_of_room(*node, status));
        text += &status.as_ref().map_or(String::new(), |it| super::encryption::lines(*node, it));
    }
    text += &super::encryption::differences(statuses);
    let is_rejected = statuses.values().flatten().any(|it| !it.rejected_by.is_empty());
    let is_empty = |it: &Status| it.groups.iter().all(|group| group.accepted == 0);
    if is_rejected && statuses.values().all(|it| it.as_ref().is_ok_and(is_empty)) {
        let _ = writeln!(text, "no node has entries yet: {FORMAT_AGAIN}");
    }
    if groups.len() <= GROUPS_MAX {
        text += &of_groups(&groups.iter().collect::<Vec<_>>());
    } else {
        let _ = writeln!(text, "\n{} groups, {} in trouble", groups.len(), in_trouble.len());
        text += &of_groups(&in_trouble[..in_trouble.len().min(GROUPS_MAX)]);
    }
    text + &level(statuses)
}

/// Returns the level and the revision of the cluster. Empty if no node has replied.
fn level(statuses: &Statuses) -> String {
    let first_groups = statuses.values().filter_map(|status| status.as_ref().ok()?.groups.first());
    let Some(level) = first_groups.clone().filter_map(|it| it.level).max() else {
        return String::new();
    };
    let revision = first_groups.filter_map(|it| it.revision).max();
    let revision = revision.map_or(String::new(), |it| format!(", revision {it}"));
    format!("\nlevel {level}{revision}\n")
}

/// Returns why a node does not vote and what to do; empty if it votes.
fn not_voting(node: NodeId, status: &Status) -> String {
    let members = |ids: &[u16]| NodeId::list(&Vec::from_iter(ids.iter().copied().map(NodeId)));
    match (members(&status.rejected_by), members(&status.waits_for)) {
        (others, _) if !others.is_empty() => format!(
            "{node} does not vote: its data directory is not the latest one known to {others}. \
             {}\n",
            advice::wrong_directory(node)
        ),
        (_, others) if !others.is_empty() => {
            format!(
                "{node} does not vote yet: no reply from {others}; start them, or see their logs\n"
            )
        }
        _ if !status.groups.is_empty() && status.groups.iter().all(|group| !group.votes) => {
            format!("{node} does not vote: it is a learner, or not a member; see: kv member list\n")
        }
        _ => String::new(),
    }
}

/// Returns why a node takes no writes or no puts, and what to do; empty if it takes them.
fn lack_of_room(node: NodeId, status: &Status) -> String {
    if status.groups.iter().any(|replica| replica.withdrawn) {
        return format!("{node} takes no writes: its disk is too full; {MAKE_ROOM}\n");
    }
    if status.groups.iter().any(|replica| replica.refuses_puts && replica.leads()) {
        return format!("{node} refuses puts: {NO_ROOM}\n");
    }
    match status.groups.iter().filter(|replica| replica.full).count() as u64 {
        0 => String::new(),
        count => format!(
            "{node} takes no writes in {}: its log is full until a snapshot is saved; check its disk\n",
            quorate_terminal::counted(count, "group")
        ),
    }
}

fn of_node(node: NodeId, status: &Status) -> Vec<String> {
    let led = status.groups.iter().filter(|replica| replica.leads()).count();
    let held = status.groups.len() + status.groups_left_out;
    let ms = |us: u64| format!("{:.1}", us as f64 / 1e3);
    let (syncs, times) = match &status.sync {
        Some(it) => (it.count.to_string(), [it.p50_us, it.p99_us, it.max_us].map(ms).join("/")),
        None => ("off".to_owned(), "-".to_owned()),
    };
    let drops = status.drops.iter().map(|(reason, count)| (reason.as_str(), count.unwrap_or(0)));
    let dropped: Vec<String> = drops
        .chain([("unsent", status.packets_unsent), ("log lines", status.log_lines_dropped)])
        .filter(|(_, count)| *count > 0)
        .map(|(reason, count)| format!("{count} {reason}"))
        .collect();
    vec![
        node.to_string(),
        time(status.uptime_ms / 1_000),
        status.boot.to_string(),
        format!("{led} of {held}"),
        status.clients.to_string(),
        status.packets_in.to_string(),
        status.packets_out.to_string(),
        size(status.log.bytes),
        syncs,
        times,
        if dropped.is_empty() { "-".to_owned() } else { dropped.join(", ") },
    ]
}

/// The state of a group, combined from all nodes that replied.
#[derive(Default)]
struct Group {
    id: u32,
    /// The node that reports to lead the group. If no status was requested from the leader: the
    /// node that its followers name.
    leader: Option<NodeId>,
    decided: u64,
    /// The number of entries that each replica has applied.
    applied: BTreeMap<NodeId, u64>,
    /// Number of keys, as reported by the replica that has applied the most entries.
    keys: usize,
    sessions: usize,
    /// The snapshot of the leader, or else of the replica that has applied the most entries: the number
    /// of entries that it covers, and its size in bytes.
    snapshot: (u64, u64),
    suspects: BTreeSet<u16>,
}

impl Group {
    fn is_in_trouble(&self) -> bool {
        self.leader.is_none() || !self.suspects.is_empty()
    }
}

fn groups(statuses: &Statuses) -> Vec<Group> {
    let mut groups: BTreeMap<u32, Group> = BTreeMap::new();
    for (node, status) in
        statuses.iter().filter_map(|(node, status)| Some((node, status.as_ref().ok()?)))
    {
        for replica in &status.groups {
            let id = replica.group;
            let group = groups.entry(id).or_insert_with(|| Group { id, ..Group::default() });
            let is_furthest = group.applied.values().all(|applied| *applied <= replica.applied);
            group.applied.insert(*node, replica.applied);
            group.decided = group.decided.max(replica.decided);
            if is_furthest {
                (group.keys, group.sessions) = (replica.keys, replica.sessions);
            }
            if replica.leads() || is_furthest && group.leader.is_none() {
                group.snapshot = (replica.snapshot, replica.snapshot_bytes);
            }
            if replica.leads() {
                group.leader = Some(*node);
            } else if replica.connected
                && let Some(leader) = replica.leader.map(NodeId)
                && !statuses.contains_key(&leader)
            {
                group.leader = group.leader.or(Some(leader));
            }
            group.suspects.extend(&replica.suspects);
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

pub(crate) fn aligned(rows: &[Vec<String>]) -> String {
    quorate_terminal::aligned(rows, &[]).join("\n") + "\n"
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
pub(crate) fn size(bytes: u64) -> String {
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
                    "applied": 100 - 10 * (node - 1), "keys": 7, "sessions": 1, "snapshot": 50, "votes": true,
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

    fn statuses(groups: u64) -> Replies {
        let reply = |node| (NodeId(node), Ok(status(node.into(), groups)));
        let silent = (NodeId(3), Err(NoStatus::Unanswered(Cause::NoReply)));
        [reply(1), reply(2), silent].into()
    }

    #[test]
    fn leader_is_known_from_its_followers_unless_it_does_not_reply() {
        let mut follower = status(2, 1);
        follower["groups"][0]["leader"] = json!(1);
        let leader = |replies: &Replies| groups(&parsed(replies))[0].leader;
        let alone: Replies = [(NodeId(2), Ok(follower))].into();
        assert_eq!(leader(&alone), Some(NodeId(1)));
        // A leader without a reply is not reported.
        let silent = (NodeId(1), Err(NoStatus::Unanswered(Cause::NoReply)));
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
        assert!(text.contains(&format!("known to n3. {}", advice::wrong_directory(NodeId(1)))));
        assert!(!text.contains("node format"), "there are entries");
        let Some(Ok(first)) = statuses.get_mut(&NodeId(1)) else { panic!("n1 replied") };
        (first["rejected_by"], first["waits_for"]) = (json!([]), json!([]));
        first["groups"][0]["votes"] = json!(false);
        assert!(table(&statuses).contains("\nn1 does not vote: it is a learner, or not a member"));
    }

    #[test]
    fn level_is_shown_with_its_revision() {
        let mut statuses = statuses(1);
        let Some(Ok(first)) = statuses.get_mut(&NodeId(1)) else { panic!("n1 replied") };
        first["groups"][0]["level"] = json!(1);
        assert!(table(&statuses).ends_with("\n\nlevel 1\n"));
        let Some(Ok(first)) = statuses.get_mut(&NodeId(1)) else { panic!("n1 replied") };
        (first["groups"][0]["level"], first["groups"][0]["revision"]) = (json!(2), json!(17));
        assert!(table(&statuses).ends_with("\nlevel 2, revision 17\n"));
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
