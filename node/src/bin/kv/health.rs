//! `kv health`: whether every group serves.
//!
//! The status of a node is only its own view. A linearizable read is proof: it succeeds only if the
//! group has a leader, and a majority confirms this leader after the read has arrived. A read needs no
//! decision, so the leaders are also asked whether their writes stall, or are more than they can decide,
//! and whether a voter falls behind for lack of room.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::time::Duration;

use node::backup::mark;
use quorate_client::client::{Cause, Completion, Done, Failure, Outcome, Pipeline, Request, Table};
use quorate_client::status::{Replica, STALLED_MS_MIN, Status};
use quorate_client::wire::{GroupId, NodeId};
use quorate_terminal::counted;
use serde_json::{Value, json};

use super::{FAILED, Kv, OK, Stop, complain, no_reply};

/// The largest number of groups that a message names.
const NAMED_MAX: usize = 8;

pub(crate) const NO_ROOM: &str = "a node has no room; delete keys, or see the logs of the nodes";

const FOLLOWER_TIMEOUT: Duration = Duration::from_millis(500);

impl Kv {
    /// Reads a key in all groups at the same time, and prints the result. Returns the exit code.
    pub(crate) fn health(&self, json: bool) -> Result<u8, Stop> {
        let mut pipeline = Pipeline::connect(&self.cluster, self.secret.as_ref(), self.timeout)?;
        let keys = key_of_each_group(self.client.table(), self.cluster.limits.key_bytes);
        keys.iter().for_each(|(group, key)| pipeline.submit(group.0.into(), Request::Get { key }));
        let mut failed = BTreeMap::new();
        let mut has_no_reply = false;
        while pipeline.in_flight() > 0 {
            let Some(Completion { tag, outcome, .. }) = pipeline.poll(self.timeout) else {
                continue;
            };
            has_no_reply |= matches!(outcome, Outcome::Indeterminate(Cause::NoReply));
            let why = match outcome {
                Outcome::Ok(_) | Outcome::Fail(Failure::Missing) => continue,
                Outcome::Fail(why) => why.to_string(),
                Outcome::Indeterminate(why) => why.to_string(),
            };
            failed.insert(tag, why);
        }
        if !failed.is_empty() && self.is_restoring() {
            failed.values_mut().for_each(|why| *why = mark::UNFINISHED.to_owned());
            has_no_reply = false;
        }
        let mut overloaded = BTreeSet::new();
        let mut refusing = BTreeSet::new();
        let mut without_room = BTreeSet::new();
        if failed.is_empty() {
            for replica in self.replicas_with_writes(&mut pipeline, &keys) {
                if replica.refuses_puts && replica.leads() {
                    refusing.insert(u64::from(replica.group));
                }
                if replica.leads() {
                    without_room.extend(replica.without_room.iter().copied());
                }
                if let Some(ms) = replica.undecided_ms.filter(|ms| *ms >= STALLED_MS_MIN) {
                    let why = format!(
                        "the leader has decided no write for {} s; check the links to its followers, and their disks",
                        ms / 1_000
                    );
                    failed.insert(replica.group.into(), why);
                } else if replica.overloaded {
                    overloaded.insert(replica.group.into());
                }
            }
        }
        let code = if failed.is_empty() && without_room.is_empty() { OK } else { FAILED };
        let mut text = sentence(keys.len(), &failed, &overloaded);
        let mut object = object(keys.len(), &failed, &overloaded);
        if !refusing.is_empty() {
            text += &format!("; group {} refuses puts: {NO_ROOM}", named(refusing.iter()));
            object["refuses_puts"] = json!(refusing);
        }
        if !without_room.is_empty() {
            let nodes = NodeId::list(&Vec::from_iter(without_room.iter().copied().map(NodeId)));
            text += &format!("; {nodes} cannot keep up: {NO_ROOM}");
            object["outcome"] = json!("fail");
            object["why"] = json!(text);
            object["without_room"] = json!(without_room);
        }
        if has_no_reply {
            let ids = Vec::from_iter(self.cluster.all_nodes().map(|node| node.id));
            let remedy = no_reply::of_nodes(&self.cluster, &ids);
            if json { self.complain_once(remedy) } else { text += &format!("; {remedy}") }
        }
        let printed = match code {
            _ if json => writeln!(io::stdout(), "{object}"),
            OK => writeln!(io::stdout(), "{text}"),
            _ => {
                complain(text);
                Ok(())
            }
        };
        printed.map(|()| code).map_err(|error| Stop::unprinted(&error, code, false))
    }

    /// Returns the replicas of the leaders. With etcd's API, writes also queue at followers, so it adds those that reply
    /// soon.
    fn replicas_with_writes(
        &self,
        pipeline: &mut Pipeline,
        keys: &BTreeMap<GroupId, Vec<u8>>,
    ) -> Vec<Replica> {
        keys.values().for_each(|key| pipeline.submit(0, Request::Route { key }));
        let mut leaders = BTreeSet::new();
        let mut statuses = Vec::new();
        while pipeline.in_flight() > 0 {
            match pipeline.poll(self.timeout).map(|completion| completion.outcome) {
                Some(Outcome::Ok(Done::Routed(route))) => {
                    if let Some(node) = route.leader
                        && pipeline.knows(node)
                        && leaders.insert(node)
                    {
                        pipeline.submit(0, Request::Status { node });
                    }
                }
                Some(Outcome::Ok(Done::Status(json))) => {
                    statuses.extend(Status::parse(&json));
                }
                _ => {}
            }
        }

        if statuses.iter().any(|status| !status.front.client_urls.is_empty()) {
            for node in self.cluster.all_nodes().filter(|node| !leaders.contains(&node.id)) {
                pipeline.submit(0, Request::Status { node: node.id });
            }
            while pipeline.in_flight() > 0
                && let Some(completion) = pipeline.poll(FOLLOWER_TIMEOUT)
            {
                if let Outcome::Ok(Done::Status(json)) = completion.outcome {
                    statuses.extend(Status::parse(&json));
                }
            }
        }
        statuses.into_iter().flat_map(|status| status.groups).collect()
    }
}

/// Returns a key of at most `key_bytes` for each group. With a limit of one or two bytes, a group
/// may have no such key. It is left out, because no request can reach it.
fn key_of_each_group(table: &Table, key_bytes: usize) -> BTreeMap<GroupId, Vec<u8>> {
    let (mut keys, group_count) = (BTreeMap::new(), table.groups().count());
    // Three bytes give each slot a thousand keys.
    let mut candidates = (0..=key_bytes.min(3)).flat_map(|size_bytes| {
        (0..1_u32 << (8 * size_bytes))
            .map(move |number| number.to_le_bytes()[..size_bytes].to_vec())
    });
    while keys.len() < group_count
        && let Some(key) = candidates.next()
    {
        keys.entry(table.group_of(&key)).or_insert(key);
    }
    keys
}

fn sentence(
    group_count: usize,
    failed: &BTreeMap<u64, String>,
    overloaded: &BTreeSet<u64>,
) -> String {
    let all = counted(group_count as u64, "group");
    let serving = format!("serving: {} of {all}", group_count - failed.len());
    if let Some(why) = failed.values().next() {
        format!("{serving}; not group {}: {why}; see: kv status", named(failed.keys()))
    } else if overloaded.is_empty() {
        serving
    } else {
        let groups = named(overloaded.iter());
        format!(
            "{serving}; overloaded: group {groups} refuses some writes; write less, or use faster links and disks"
        )
    }
}

fn named<'a>(groups: impl ExactSizeIterator<Item = &'a u64>) -> String {
    let more = if groups.len() > NAMED_MAX { ", ..." } else { "" };
    Vec::from_iter(groups.take(NAMED_MAX).map(u64::to_string)).join(", ") + more
}

fn object(group_count: usize, failed: &BTreeMap<u64, String>, overloaded: &BTreeSet<u64>) -> Value {
    let listed = failed.iter().map(|(group, why)| json!({"group": group, "why": why}));
    let mut object = json!({
        "outcome": if failed.is_empty() { "ok" } else { "fail" },
        "groups": group_count,
        "serving": group_count - failed.len(),
        "not_serving": listed.collect::<Value>(),
    });
    if !overloaded.is_empty() {
        object["overloaded"] = json!(overloaded);
    }
    if !failed.is_empty() {
        object["why"] = json!(sentence(group_count, failed, overloaded));
    }
    object
}
