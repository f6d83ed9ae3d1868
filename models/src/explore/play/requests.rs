//! Says what has become of a client's request, or what it still waits for.

use crate::scenario::{Asked, Cluster, Fate};
use quorate_core::kv::{Reply, Store};
use quorate_core::protocol::{Ballot, Body, Index, NodeId, Replica};

/// What has become of a request, and why.
pub(super) fn fate_text(asked: &Asked, cluster: &Cluster) -> String {
    let node = asked.node;
    let is_write = matches!(asked.body(), Body::Write(_));
    let unknown =
        if is_write { ". The client cannot tell whether the write takes effect" } else { "" };
    let advice = |other: &Option<NodeId>| {
        other.map_or("ask another node".into(), |other| format!("ask {other}"))
    };
    match &asked.fate {
        Fate::Waiting => format!("no reply yet: {}", obstacle(asked, cluster)),
        Fate::Replied(Reply::Put | Reply::Deleted) => "acknowledged".into(),
        Fate::Replied(reply) => reply.to_string(),
        Fate::NodeWasDown => format!("no reply: {node} was down"),
        Fate::NodeCrashed => format!("no reply: {node} has crashed{unknown}"),
        Fate::NotLeader(other) => format!("refused: {node} does not lead; {}", advice(other)),
        Fate::NoQuorum(other) => format!("refused: {node} hears no majority; {}", advice(other)),
        Fate::LeadershipEnded(other) => {
            format!(
                "not acknowledged: the ballot of {node} ended before a majority had replied; {}{unknown}",
                advice(other)
            )
        }
        Fate::Busy => format!("refused: {node} is busy"),
    }
}

/// What a request waits for.
fn obstacle(asked: &Asked, cluster: &Cluster) -> String {
    let node = asked.node;
    if cluster.node(node).is_paused {
        return format!("{node} is paused");
    }
    let replica = cluster.node(node).replica().expect("a crash ends the requests of its node");
    let voters = Vec::from_iter(voters(replica));
    let majority = format!("{} of {} voters", voters.len() / 2 + 1, voters.len());
    let status = replica.status();
    let prospect = prospect(node, status.promised, &voters, cluster);
    let Some(ballot) = status.leads else {
        return format!("{node} needs the promises of {majority}. {prospect}");
    };
    let Body::Write(entry) = asked.body() else {
        return format!("{node} needs {majority} to confirm that it still leads. {prospect}");
    };

    let mut undecided = (status.decided.0..status.accepted.0).map(Index);
    let Some(index) = undecided.rfind(|index| replica.log().get(*index) == entry) else {
        return format!("{node} has not appended it");
    };
    let has_accepted = |voter: &&NodeId| {
        let (accepted_in, end) = cluster.node(**voter).active.node.disk.durable.accepted();
        accepted_in == ballot && index < end
    };
    let holders = Vec::from_iter(voters.iter().filter(has_accepted));
    let progress = match holders.len() {
        0 => "none has yet".to_owned(),
        count if 2 * count > voters.len() => {
            format!("they have, but {node} has not heard that yet")
        }
        1 => format!("only {} has", holders[0]),
        _ => format!("only {} have", NodeId::list(holders)),
    };
    format!("{majority} must accept it in {ballot}; {progress}. {prospect}")
}

/// Why the voters do not reply to `leader` in `ballot`, or that enough of them can.
fn prospect(leader: NodeId, ballot: Ballot, voters: &[NodeId], cluster: &Cluster) -> String {
    let is_reached = |voter: &NodeId| {
        let network = &cluster.network;
        cluster.node(*voter).takes_steps()
            && !network.is_cut(leader, *voter)
            && !network.is_cut(*voter, leader)
    };
    let (reached, unreached): (Vec<NodeId>, Vec<NodeId>) =
        voters.iter().partition(|voter| is_reached(voter));
    if 2 * reached.len() <= voters.len() {
        return format!("{leader} cannot reach {}", NodeId::list(&unreached));
    }
    let promise = |voter: &NodeId| cluster.node(*voter).active.node.disk.durable.promise();
    match reached.iter().find(|voter| promise(voter) > ballot) {
        Some(voter) => format!("{voter} has promised the higher ballot {}", promise(voter)),
        None => "Enough can reply: let time pass".into(),
    }
}

pub(super) fn voters(replica: &Replica<Store>) -> impl Iterator<Item = NodeId> {
    replica.config().members.list().iter().filter(|member| member.votes).map(|member| member.node)
}
