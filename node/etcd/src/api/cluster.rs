//! Lists and changes the members, and moves the leader.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};

use quorate_client::config::ID_MAX;
use quorate_core::protocol::{self, Members, NodeId};
use tonic::Code;

use super::Client;
use crate::error::{Error, Result};
use crate::front::seats::{self, Seat, Standing};
use crate::front::{Front, State};
use crate::proto::{
    Empty, Member, MemberAddRequest, MemberAddResponse, MemberId, MemberListRequest,
    MemberListResponse, MemberUpdateRequest, MoveLeaderRequest, ResponseHeader,
};

const BAD_URLS: Error = Error::Of(Code::InvalidArgument, "given member URLs are invalid");
const STAYS_ALONE: Error = Error::unmet(
    "this member has no usable peer URL, so none can join it; restart it with --initial-advertise-peer-urls",
);
const URLS_MAX: usize = 8;

pub(crate) async fn list(client: Client, request: MemberListRequest) -> Result<MemberListResponse> {
    let front = &client.front;
    let state = if request.linearizable { front.barrier().await? } else { front.latest().await? };
    let state = match client.allowed_unless_legacy(state, |rights, _| rights.named()).await {
        Err(error) if error == Error::NO_USER => return Ok(own_urls(front)),
        allowed => allowed?,
    };
    let roster = state.roster.clone().ok_or(Error::NoLeader)?;
    drop(state);
    front.await_new_members(&roster).await;
    Ok(response(front, roster.members.list()))
}

/// The list for a client without a user. Patroni up to 4.1.0 reads the list before it logs in, and refuses an
/// empty one. So it has the client URLs of this member, which the client has reached already, and nothing else.
fn own_urls(front: &Front) -> MemberListResponse {
    let own = Member { client_ur_ls: front.members.urls(front.node), ..Member::default() };
    MemberListResponse { header: Some(ResponseHeader::default()), members: vec![own] }
}

/// The member gets a seat, and no vote until it runs and has caught up. So no addition can cost the quorum.
pub(crate) async fn add(client: Client, request: MemberAddRequest) -> Result<MemberAddResponse> {
    let front = &client.front;
    drop(client.as_root().await?);
    let (urls, address) = checked(front, request.peer_ur_ls).await?;
    if front.members.stays_alone() {
        return Err(STAYS_ALONE);
    }
    let awaited = Some(if request.is_learner { Standing::Learner } else { Standing::Voter });
    let id = AtomicU64::new(0);
    let edits = |state: &State| {
        client.rights(state)?.root()?;
        check_unused(front, state, None, (&urls, address))?;
        let node = free_node(front, state, (&urls, address))?;
        let first_life = front.members.cluster().is_founder(node).into();
        let life = state.seat(node).map_or(first_life, |seat| seat.life.wrapping_add(1));
        id.store(seats::member_id(node, life), Ordering::Relaxed);
        Ok(vec![Seat { name: None, peer_urls: urls.clone(), life, awaited }.set(node)])
    };
    let state = front.register(edits).await?;
    let MemberListResponse { header, members } = response(front, listed(&state));
    let (id, is_learner) = (id.into_inner(), request.is_learner);
    let member = Member { id, peer_ur_ls: urls, is_learner, ..Member::default() };
    Ok(MemberAddResponse { header, member: Some(member), members })
}

pub(crate) async fn remove(
    client: Client,
    MemberId { id }: MemberId,
) -> Result<MemberListResponse> {
    let (front, node) = (&client.front, find(&client, id).await?);
    // First, or the member would be listed again.
    let give_up = |state: &State| {
        let seat =
            state.seat(node).filter(|it| it.awaited.is_some() && state.member_id(node) == id);
        Ok(Vec::from_iter(seat.map(|seat| Seat { awaited: None, ..seat }.set(node))))
    };
    front.register(give_up).await?;
    let remove = |members: &mut Vec<protocol::Member>, state: &State| {
        members.retain(|member| state.member_id(member.node) != id);
        Ok(())
    };
    changed(front, front.change_members(remove).await?).await
}

pub(crate) async fn promote(
    client: Client,
    MemberId { id }: MemberId,
) -> Result<MemberListResponse> {
    let front = &client.front;
    find(&client, id).await?;
    let members = members(front, &front.state(), listed(&front.state()));
    if !members.iter().any(|member| member.id == id && member.is_learner) {
        return Err(Error::unmet("can only promote a learner member"));
    }
    let promote = |members: &mut Vec<protocol::Member>, state: &State| {
        let own = members.iter_mut().find(|it| state.member_id(it.node) == id);
        own.ok_or(Error::LEARNER_LAGS)?.votes = true;
        Ok(())
    };
    changed(front, front.change_members(promote).await?).await
}

pub(crate) async fn update(
    client: Client,
    request: MemberUpdateRequest,
) -> Result<MemberListResponse> {
    let (front, node) = (&client.front, find(&client, request.id).await?);
    let (urls, address) = checked(front, request.peer_ur_ls).await?;
    let edits = |state: &State| {
        client.rights(state)?.root()?;
        check_unused(front, state, Some(node), (&urls, address))?;
        let own = members(front, state, listed(state)).into_iter().find(|it| it.id == request.id);
        let Member { name, peer_ur_ls, .. } = own.ok_or(Error::UNKNOWN_MEMBER)?;
        let seat = state.seat(node).unwrap_or(Seat { name: Some(name), ..Seat::default() });
        let edit = Seat { peer_urls: urls.clone(), ..seat }.set(node);
        Ok(Vec::from_iter((peer_ur_ls != urls).then_some(edit)))
    };
    front.register(edits).await?;
    // A name that does not resolve yet needs no address: the others learn that from the member itself.
    let relocate = |members: &mut Vec<protocol::Member>, state: &State| {
        if let Some((own, address)) =
            members.iter_mut().find(|it| state.member_id(it.node) == request.id).zip(address)
        {
            own.address = front.members.listed_address(node, address);
        }
        Ok(())
    };
    changed(front, front.change_members(relocate).await?).await
}

pub(crate) async fn move_leader(client: Client, request: MoveLeaderRequest) -> Result<Empty> {
    let (front, state) = (&client.front, client.as_root().await?);
    if state.leader != Some(front.node) {
        return Err(Error::unmet("not leader"));
    }
    let target =
        listed(&state).iter().find(|it| state.member_id(it.node) == request.target_id && it.votes);
    let target = target.ok_or(Error::unmet("bad leader transferee"))?.node;
    drop(state);
    front.hand_over(target).await.map(|()| Empty {})
}

/// Returns the member with this id, for a client that has all rights.
async fn find(client: &Client, id: u64) -> Result<NodeId> {
    let state = client.confirmed(|rights| rights.root()).await?;
    let nodes = listed(&state).iter().map(|member| member.node);
    let mut nodes = nodes.chain(state.awaited_seats().map(|(node, _)| node));
    nodes.find(|node| state.member_id(*node) == id).ok_or(Error::UNKNOWN_MEMBER)
}

fn listed(state: &State) -> &[protocol::Member] {
    state.roster.as_ref().map_or(&[], |roster| roster.members.list())
}

/// Returns the members of a roster, and those of the awaited seats.
fn members(front: &Front, state: &State, listed: &[protocol::Member]) -> Vec<Member> {
    let of_roster = |&protocol::Member { node, votes, address, .. }: &protocol::Member| Member {
        id: state.member_id(node),
        name: front.members.name(node, state),
        peer_ur_ls: front.members.peer_urls(node, address, state),
        client_ur_ls: front.members.urls(node),
        is_learner: !votes && state.seat(node).is_none_or(|it| it.awaited != Some(Standing::Voter)),
    };
    let unstarted =
        state.awaited_seats().filter(|(node, _)| listed.iter().all(|it| it.node != *node));
    let unstarted = unstarted.map(|(node, seat)| Member {
        id: state.member_id(node),
        peer_ur_ls: seat.peer_urls,
        is_learner: seat.awaited == Some(Standing::Learner),
        ..Member::default()
    });
    let mut members = Vec::from_iter(listed.iter().map(of_roster).chain(unstarted));
    members.sort_by_key(|member| member.id);
    members
}

fn response(front: &Front, listed: &[protocol::Member]) -> MemberListResponse {
    let state = front.state();
    MemberListResponse { header: front.header(&state, 0), members: members(front, &state, listed) }
}

/// Replies to a change once this node has it, so that its next list shows it.
async fn changed(front: &Front, listed: Vec<protocol::Member>) -> Result<MemberListResponse> {
    if listed.iter().any(|member| member.node == front.node) {
        // The change is in force, even if this fails.
        let _ = front.barrier().await;
    }
    Ok(response(front, &listed))
}

/// Returns valid peer URLs in etcd's order, with the address of the first, if its name resolves.
async fn checked(
    front: &Front,
    mut urls: Vec<String>,
) -> Result<(Vec<String>, Option<SocketAddr>)> {
    let is_valid = |url: &String| url.len() < 300 && seats::endpoint(url).is_some();
    if !(1..=URLS_MAX).contains(&urls.len()) || !urls.iter().all(is_valid) {
        return Err(BAD_URLS);
    }
    urls.iter_mut().for_each(|url| *url = url.trim().trim_end_matches('/').to_owned());
    urls.sort();
    let address = seats::resolve(&urls).await;
    match address.map(|address| front.members.cluster().check_address(address)) {
        Some(Err(why)) => Err(Error::Transport(Code::InvalidArgument, why.to_string())),
        _ => Ok((urls, address)),
    }
}

/// Peer URLs, and their address.
type Place<'a> = (&'a [String], Option<SocketAddr>);

/// Fails if another member than `own` has the place.
fn check_unused(
    front: &Front,
    state: &State,
    own: Option<NodeId>,
    (urls, address): Place<'_>,
) -> Result<()> {
    let at = |it: &protocol::Member| it.address.or(front.members.address(it.node));
    let has_address = listed(state)
        .iter()
        .any(|it| Some(it.node) != own && address.is_some() && at(it) == address);
    let mut others = members(front, state, listed(state));
    others.retain(|member| Some(seats::node_of(member.id)) != own);
    match has_address || others.iter().any(|member| share_one(&member.peer_ur_ls, urls)) {
        true => Err(Error::unmet("Peer URLs already exists")),
        false => Ok(()),
    }
}

/// Returns the node of a new member. Nodes and clients still look for a removed one at its place, so that gets its
/// node again.
fn free_node(front: &Front, state: &State, (urls, address): Place<'_>) -> Result<NodeId> {
    let taken =
        Vec::from_iter(members(front, state, listed(state)).iter().map(|it| seats::node_of(it.id)));
    let founders = front.members.cluster().nodes.iter().map(|founder| founder.id);
    let known = Vec::from_iter(founders.chain(state.seats().map(|(node, _)| node)));
    let was_there = |node: &&NodeId| {
        address.is_some() && front.members.address(**node) == address
            || share_one(&front.members.peer_urls(**node, None, state), urls)
    };
    let next = known.iter().chain(&taken).max().map_or(1, |last| last.0.saturating_add(1));
    let node = known
        .iter()
        .filter(|it| !taken.contains(it))
        .find(was_there)
        .copied()
        .unwrap_or(NodeId(next));
    match taken.len() < Members::MAX && node.0 <= ID_MAX {
        true => Ok(node),
        false => Err(Error::Transport(
            Code::FailedPrecondition,
            "a cluster has at most 32 members; remove one".into(),
        )),
    }
}

fn share_one(urls: &[String], others: &[String]) -> bool {
    urls.iter().any(|url| others.iter().any(|other| seats::endpoint(url) == seats::endpoint(other)))
}
