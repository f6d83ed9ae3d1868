//! Changes one member through etcd's calls, as its runbook does: remove it, and add its peer URL again.
//!
//! Any call may fail, or take effect later. So each attempt lists the members first, and takes the step that is due.

use std::net::SocketAddr;
use std::time::Duration;

use serde_json::{Value as Json, json};

use super::endpoint::Endpoint;
use crate::nodes::MemberCalls;

/// A node gives up after 7 s, but the next one may reach the leader sooner.
const TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) struct Rejoin {
    /// The addresses for clients of the member, and of the others, which get the calls in turn.
    own: SocketAddr,
    others: Vec<SocketAddr>,
    /// The address for its peers.
    peer: SocketAddr,
    /// The id of the member before this change, once a list has shown it.
    old: Option<Json>,
}

impl Rejoin {
    pub(crate) fn new(own: SocketAddr, others: Vec<SocketAddr>, peer: SocketAddr) -> Rejoin {
        Rejoin { own, others, peer, old: None }
    }

    /// Asks the next node for the member at the peer's address.
    fn find(&mut self) -> Result<Option<Json>, String> {
        self.others.rotate_left(1);
        let list = call(self.others[0], "cluster/member/list", json!({"linearizable": true}))?;
        let address = format!("//{}", self.peer);
        let is_there = |member: &&Json| {
            member["peerURLs"][0].as_str().is_some_and(|it| it.ends_with(&address))
        };
        let member = list["members"].as_array().into_iter().flatten().find(is_there).cloned();
        self.old.get_or_insert_with(|| member.as_ref().map_or(Json::Null, |it| it["ID"].clone()));
        Ok(member)
    }

    fn change(&self, verb: &str, request: Json) -> Result<String, String> {
        let line = format!("member {verb} {request} at {}", self.others[0]);
        call(self.others[0], &format!("cluster/member/{verb}"), request).map(|_| line)
    }

    fn status(&self) -> Result<Json, String> {
        call(self.own, "maintenance/status", json!({}))
    }
}

impl MemberCalls for Rejoin {
    fn remove(&mut self) -> Result<String, String> {
        let member = self.find()?.ok_or("it is no member")?;
        self.change("remove", json!({"ID": member["ID"]}))
    }

    fn admit(&mut self) -> Result<String, String> {
        let done = match self.find()? {
            None => {
                let url = format!("http://{}", self.peer);
                self.change("add", json!({"peerURLs": [url], "isLearner": fastrand::bool()}))
            }
            Some(it) if self.old.as_ref() == Some(&it["ID"]) => {
                self.change("remove", json!({"ID": it["ID"]}))
            }
            Some(it) if it["isLearner"] == true => self.change("promote", json!({"ID": it["ID"]})),
            Some(it) => match self.status()? {
                status
                    if status["header"]["member_id"] == it["ID"] && status["isLearner"] != true =>
                {
                    return Ok(format!("member {} votes", it["ID"]));
                }
                _ => Ok(format!("member {} does not vote yet", it["ID"])),
            },
        };
        Err(done?)
    }

    fn lead(&mut self) -> Result<String, String> {
        let request = json!({"targetID": self.status()?["header"]["member_id"]});
        let is_leader = |it: &&SocketAddr| {
            call(**it, "maintenance/transfer-leadership", request.clone()).is_ok()
        };
        let leader = self.others.iter().find(is_leader).ok_or("no node has handed over")?;
        Ok(format!("move-leader {request} at {leader}"))
    }
}

fn call(address: SocketAddr, path: &str, request: Json) -> Result<Json, String> {
    let replied = Endpoint::new(address, false).call(&format!("/v3/{path}"), &request, TIMEOUT);
    replied.map_err(|error| format!("{path} {request} at {address}: {}", error.text()))
}
