//! Changes the roster through the leader, and lists the members of awaited [seats] once they run.
//!
//! A change names the roster that it follows, and the leader refuses one after which the cluster could not go on.
//! So any number of fronts may act at once, beside `kv member`.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::stream::{FuturesUnordered, StreamExt};
use quorate_client::client::{Done, Question};

use quorate_client::view::View;
use quorate_core::protocol::{DiskId, Member, Members, NodeId, Roster};
use tokio::task::JoinHandle;
use tokio::time::sleep;
use tonic::Code;
use tracing::{info, warn};

use super::seats::{self, Seat, Standing};
use super::{Front, PAUSE, State};
use crate::error::{Error, Result};

/// A new leader needs a moment until it knows which members reply, and how many entries they have.
const REFUSED_MAX: Duration = Duration::from_secs(2);
/// The pause between two looks at the awaited seats: of the leader, and of the others, in case it has no front.
const TICKS: [Duration; 2] = [Duration::from_millis(100), Duration::from_secs(1)];

const UNHEALTHY: Error = Error::Of(Code::Unavailable, "unhealthy cluster");
const TOO_FEW: Error = Error::unmet("re-configuration failed due to not enough started members");

impl Front {
    /// Changes the members with `edit`, until that leaves them as they are. Returns them. `edit` also gets a state
    /// that is at least as recent.
    pub(crate) async fn change_members(
        &self,
        edit: impl Fn(&mut Vec<Member>, &State) -> Result<()>,
    ) -> Result<Vec<Member>> {
        // While this roster may still come, any refusal could be untrue.
        let (started, mut pending) = (Instant::now(), None);
        loop {
            let unknown = |error| if pending.is_some() { Error::TimedOut } else { error };
            let (leader, view) = self.led(started + self.timeout).await.map_err(unknown)?;
            let (mut members, number) = (view.members(), view.roster + 1);
            let state = self.barrier().await;
            edit(&mut members, state.as_ref().unwrap_or(&self.state()))?;
            members.sort();
            if members == view.members() {
                return Ok(members);
            }
            drop(state.map_err(unknown)?);
            let is_named = members.iter().all(|member| member.disk != DiskId::FOUNDER);
            let members = Members::of(members).filter(|_| is_named).ok_or(TOO_FEW)?;
            let refusal = match self.has_majority(&members).await {
                false => Some(UNHEALTHY),
                true => {
                    let reply = self.view_of(leader, None, Some(Roster { number, members })).await;
                    match reply.as_ref().and_then(|it| it.refused.as_ref()).map(|it| &*it.reason) {
                        Some("lags") => Some(Error::LEARNER_LAGS),
                        Some("no-quorum") => Some(UNHEALTHY),
                        Some("changed") => None,
                        _ => pending.replace(number).and(None),
                    }
                }
            };
            match refusal.filter(|_| pending != Some(number)) {
                Some(refusal) if started.elapsed() > REFUSED_MAX.max(self.election_timeout) => {
                    return Err(refusal);
                }
                _ if started.elapsed() > self.timeout => return Err(Error::TimedOut),
                _ => sleep(PAUSE).await,
            }
        }
    }

    /// Lets this node hand its leadership over.
    pub(crate) async fn hand_over(&self, to: NodeId) -> Result<()> {
        let deadline = Instant::now() + self.timeout;
        while self.state().leader != Some(to) {
            if Instant::now() > deadline {
                return Err(Error::Unknown(
                    "etcdserver: request timed out, leader transfer took too long",
                ));
            }
            self.ask(self.state().leader.unwrap_or(self.node), None, Question::HandOver(to)).await;
            sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Waits for a leader, and returns its view. This node may have been removed, and know none.
    async fn led(&self, deadline: Instant) -> Result<(NodeId, View)> {
        while Instant::now() < deadline {
            let roster = self.state().roster.clone();
            let nodes = roster.iter().flat_map(|roster| roster.members.iter());
            let view = async |node| (node, self.view_of(node, None, None).await);
            let mut views = FuturesUnordered::from_iter(nodes.map(view));
            while let Some((node, view)) = views.next().await {
                if let Some(view) = view.filter(|view| view.leads) {
                    return Ok((node, view));
                }
            }
            sleep(PAUSE).await;
        }
        Err(Error::NoLeader)
    }

    /// For up to an election timeout, the leader still counts on a voter that has stopped.
    async fn has_majority(&self, members: &Members) -> bool {
        let replies = async |it: &Member| {
            let view = self.view_of(it.node, it.address, None).await;
            view.is_some_and(|view| view.disk() == it.disk)
        };
        let voters = members.list().iter().filter(|member| member.votes);
        let replied = FuturesUnordered::from_iter(voters.map(replies))
            .filter(|has_replied| ready(*has_replied));
        replied.take(members.quorum()).count().await == members.quorum()
    }

    async fn view_of(
        &self,
        node: NodeId,
        address: Option<SocketAddr>,
        next: Option<Roster>,
    ) -> Option<View> {
        let Done::Status(json) = self.ask(node, address, Question::Members(next)).await? else {
            return None;
        };
        serde_json::from_str(&json).ok()
    }

    /// Takes the next step for an awaited seat. Returns what keeps a running node from it.
    async fn fill(&self, node: NodeId, seat: &Seat) -> Result<Option<&'static str>> {
        let listed = self.led(Instant::now() + self.timeout).await?.1.member(node);
        if listed.is_some_and(|it| it.votes || seat.awaited == Some(Standing::Learner)) {
            info!("{node} has joined");
            return self
                .edit_seat(node, seat, Seat { awaited: None, ..seat.clone() })
                .await
                .map(|()| None);
        }
        let Some(address) = seats::resolve(&seat.peer_urls).await else { return Ok(None) };
        let Some(view) = self.view_of(node, Some(address), None).await else { return Ok(None) };
        let is_listed = listed.is_some_and(|it| it.disk == view.disk());
        if !is_listed && (view.is_founder || view.cluster_id.is_some()) {
            return Ok(Some(
                "runs on the data of an earlier member; start it with an empty directory",
            ));
        }
        let Some(status) = self.status_of(node, self.timeout).await else { return Ok(None) };
        let name = status.front.name;
        if name != seat.name {
            return self.edit_seat(node, seat, Seat { name, ..seat.clone() }).await.map(|()| None);
        }
        let address = self.members.listed_address(node, address);
        let next = Member { node, disk: view.disk(), votes: is_listed, address };
        self.change_members(|members, state| {
            // Another front may have been faster, and a client may have removed the member since.
            let is_awaited = state.seat(node).as_ref() == Some(seat);
            if is_awaited && members.iter().find(|it| it.node == node) == listed.as_ref() {
                members.retain(|it| it.node != node);
                members.push(next);
            }
            Ok(())
        })
        .await
        .map(|_| None)
    }

    fn seat_interval(&self) -> Duration {
        TICKS[usize::from(self.state().leader != Some(self.node))]
    }

    async fn edit_seat(&self, node: NodeId, old: &Seat, new: Seat) -> Result<()> {
        let edits = |state: &State| {
            Ok(Vec::from_iter((state.seat(node).as_ref() == Some(old)).then(|| new.set(node))))
        };
        self.register(edits).await.map(drop)
    }
}

/// Fills each seat in a task of its own, because one whose node does not run waits for a whole timeout.
pub(super) async fn run(front: Arc<Front>) {
    let mut tasks = BTreeMap::<NodeId, JoinHandle<()>>::new();
    loop {
        sleep(front.seat_interval()).await;
        tasks.retain(|_, task| !task.is_finished());
        for (node, _) in front.state().awaited_seats() {
            tasks.entry(node).or_insert_with(|| tokio::spawn(await_member(front.clone(), node)));
        }
    }
}

/// Takes the steps for the seat of `node`, until the seat is filled or given up.
async fn await_member(front: Arc<Front>, node: NodeId) {
    let mut warned = BTreeSet::new();
    let awaited = |state: &State| state.seat(node).filter(|seat| seat.awaited.is_some());
    while awaited(&front.state()).is_some() {
        let seat = front.confirmed().await.ok().and_then(|state| awaited(&state));
        // After an error, the next round tries again.
        if let Some(seat) = seat
            && let Ok(Some(obstacle)) = front.fill(node, &seat).await
            && warned.insert(obstacle)
        {
            warn!("the new member {node} {obstacle}");
        }
        sleep(front.seat_interval()).await;
    }
}
