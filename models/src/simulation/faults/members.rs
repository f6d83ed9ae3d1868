//! Changes of members: the nemesis draws new members, requests them, and replaces disks.

use crate::simulation::plan::Fault;
use crate::simulation::world::{Violation, World, node_address, node_at};
use quorate_core::protocol::{Member, Members, Refusal, Roster};

/// The number of times that a change is requested before it is given up.
const ATTEMPTS_MAX: u32 = 12;

/// Draws the voters of the next roster, from one to seven.
pub(super) fn draw_members(world: &mut World) -> Result<(), Violation> {
    let mut voters: Vec<usize> =
        (0..world.plan().nodes).filter(|node| !world.nodes()[*node].is_gone()).collect();
    world.random().shuffle(&mut voters);
    let count = world.random().usize(1..=voters.len().min(7));
    voters.truncate(count);
    voters.sort();
    change_members(world, voters, 0)
}

/// Requests from the leader that exactly `voters` vote in the next roster. If some of them lack
/// entries, requests them as learners first, and tries again. `attempts`: the number of earlier
/// requests.
pub(crate) fn change_members(
    world: &mut World,
    voters: Vec<usize>,
    attempts: u32,
) -> Result<(), Violation> {
    let leader = world.leader().filter(|_| attempts < ATTEMPTS_MAX);
    let Some(at) = leader else { return Ok(()) };
    let replica = world.nodes()[at].replica().expect("it leads");
    let Roster { number, members } = replica.roster();
    let member = |at: &usize| {
        let (node, disk, own) =
            (node_at(*at), world.nodes()[*at].disk_id(), world.nodes()[*at].address());
        // As with `kv member`: a member keeps its listed address, and a founder that has not moved has none.
        let is_known = *at < world.founder_count() && own == node_address(*at, 0);
        let listed = members.position_of_disk(node, disk).map(|at| members.list()[at].address);
        Member { node, disk, votes: true, address: listed.unwrap_or((!is_known).then_some(own)) }
    };
    let wanted: Vec<Member> = voters.iter().map(member).collect();
    let next = |members| Roster {
        number: number + 1,
        members: Members::of(members).expect("sorted, with a voter"),
    };
    let mut roster = next(wanted.clone());
    let refusal = replica.refusal(&roster);
    if let Some(Refusal::Lags(_)) = refusal {
        let is_new =
            |member: &&Member| members.position_of_disk(member.node, member.disk).is_none();
        let new = wanted.iter().filter(is_new).map(|member| Member { votes: false, ..*member });
        let mut all: Vec<Member> = new.collect();
        let stays = |member: &&Member| all.iter().all(|new| new.node != member.node);
        let rest: Vec<Member> = members.list().iter().filter(stays).copied().collect();
        if all.is_empty() || !rest.iter().any(|member| member.votes) {
            all.clear();
        }
        all.extend(rest);
        all.sort();
        roster = next(all);
    }
    if refusal.is_some() {
        let later_us = world.random().u64(1_000..100_000);
        world.schedule_fault(later_us, move |world| {
            change_members(world, voters.clone(), attempts + 1)
        });
    }
    if roster.members != members {
        world.note(|| format!("nemesis: requests {roster} from n{}", at + 1));
        world.request_change(at, &roster)?;
    }
    Ok(())
}

/// Crashes a node and gives it a new disk, if no change is under way and the other disks are a
/// quorum.
pub(super) fn replace_disk(world: &mut World, victim: usize, for_us: u64) -> Result<(), Violation> {
    let members = world.roster().members;
    let has_disk = |(position, member): &(usize, &Member)| {
        let at = usize::from(member.node.0) - 1;
        members.votes(*position) && at != victim && world.nodes()[at].disk_id() == member.disk
    };
    let left = members.list().iter().enumerate().filter(has_disk);
    let left = left.map(|(position, _)| position).collect();
    if world.may_change()
        || world.leader().is_none()
        || !members.is_quorum(left)
        || !world.has_formed()
        || world.nodes()[victim].replica().is_none()
    {
        return Ok(());
    }
    world.crash(victim)?;
    world.format_for_joining(victim);
    world.count_effective(Fault::Replace);
    world.restart_after(victim, for_us);
    Ok(())
}
