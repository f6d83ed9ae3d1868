//! The nemesis: draws faults from the plan, and injects them into a [`World`]. Each fault is a function that chooses
//! its victims, and schedules its own end or second half. The phases also use some of them directly. Faults know no
//! phase and no deadline, and check nothing.

mod crashes;
mod members;
mod partitions;

pub(super) use members::change_members;
pub(super) use partitions::{cut, limit_links};

use crate::simulation::plan::Fault;
use crate::simulation::world::{LinkFault, Violation, World};
use quorate_core::protocol::Replica;

/// Schedules the next fault. Each fault schedules another, until the fault phase ends.
pub(super) fn schedule_next(world: &mut World) {
    let delay_us = world.draw(|plan| &plan.fault_every_us);
    world.schedule_fault(delay_us, inject_next);
}

/// Draws a fault by its weight, and injects it.
fn inject_next(world: &mut World) -> Result<(), Violation> {
    world.align_draws();
    schedule_next(world);
    let total: u32 = world.plan().faults.iter().map(|(_, weight)| weight).sum();
    if total == 0 {
        return Ok(());
    }
    let mut ticket = world.random().u32(0..total);
    let drawn = world.plan().faults.iter().find(|(_, weight)| {
        let hit = ticket < *weight;
        ticket = ticket.saturating_sub(*weight);
        hit
    });
    let fault = drawn.expect("the ticket is below the sum").0;
    let for_us = world.draw(|plan| &plan.fault_for_us);
    if !world.selects_fault(|| fault.name().to_owned()) {
        return Ok(());
    }
    inject(world, fault, for_us)
}

fn inject(world: &mut World, fault: Fault, for_us: u64) -> Result<(), Violation> {
    let nodes = world.plan().nodes;
    let victim = world.draw_node();
    world.count_injected(fault);
    match fault {
        Fault::Crash => crashes::crash_all(world, &[victim], fault, for_us)?,
        Fault::CrashAll => crashes::crash_all(world, &Vec::from_iter(0..nodes), fault, for_us)?,
        Fault::CrashLeader => crashes::crash_all(world, world.leader().as_slice(), fault, for_us)?,
        Fault::CrashAtWrite => world.crash_at_next_write(victim, for_us),
        Fault::Wipe | Fault::FlipBit => crashes::damage(world, victim, fault, for_us)?,
        Fault::WipeQuorum => crashes::shrink_quorum(world, for_us)?,
        Fault::Move => crashes::move_node(world, victim, for_us)?,
        Fault::Absence => crashes::stop_voter(world, victim)?,
        Fault::Change => members::draw_members(world)?,
        Fault::Replace => members::replace_disk(world, victim, for_us)?,
        Fault::HandOver => request_hand_over(world)?,
        Fault::Pause => world.pause(victim, fault, Some(for_us)),
        Fault::PauseLeader => pause_leader(world, for_us),
        Fault::FailedSync => world.fail_next_sync(victim, for_us),
        Fault::SlowDisk => world.slow_down_next_sync(victim, for_us),
        Fault::Clock => {
            let percent = world.draw(|plan| &plan.clock_percent);
            world.set_clock_rate(victim, percent);
            world.count_effective(fault);
        }
        Fault::SlowLeader => {
            if let Some(leader) = world.leader() {
                world.set_clock_rate(leader, world.plan().clock_percent.start);
                world.count_effective(fault);
            }
        }
        Fault::Loss => {
            world.start_link_fault(LinkFault { loss: 300, ..LinkFault::new(fault) }, Some(for_us))
        }
        Fault::Delay => {
            let delay = LinkFault { delay_us: 50_000, ..LinkFault::new(fault) };
            world.start_link_fault(delay, Some(for_us));
        }
        Fault::Bandwidth => limit_links(world, fault, Some(for_us)),
        Fault::Depose => partitions::depose(world, for_us),
        Fault::InvertPartition => partitions::isolate_leader(world, for_us),
        Fault::Isolate | Fault::Halves | Fault::OneWay | Fault::Chain | Fault::Hub => {
            partitions::partition(world, fault, for_us);
        }
        Fault::StuckDisk
        | Fault::LinkGraph
        | Fault::NarrowLinks
        | Fault::SlowSyncs
        | Fault::StuckSave
        | Fault::Backlog
        | Fault::Restore
        | Fault::FormerFront
        | Fault::SlowSaves
        | Fault::Majority
        | Fault::MoveCluster
        | Fault::FormatAgain
        | Fault::AbandonedFounding
        | Fault::OlderCopy
        | Fault::Return
        | Fault::WriteFlood
        | Fault::ReadFlood
        | Fault::StalledDisks
        | Fault::Reordering
        | Fault::SlowLinks
        | Fault::SlowPeer
        | Fault::Flapping
        | Fault::BrokenLinks
        | Fault::DiskPause
        | Fault::Burst
        | Fault::BlackHole
        | Fault::WorseReturn
        | Fault::AbsentSuccessor
        | Fault::Silences
        | Fault::Outage
        | Fault::LostQuorum
        | Fault::FullDisks
        | Fault::DamagedEntry => unreachable!("not drawn in the fault phase"),
    }
    Ok(())
}

fn pause_leader(world: &mut World, for_us: u64) {
    let Some(leader) = world.leader() else { return };
    let deposed_us = 2 * world.plan().election_timeout_us();
    world.replay_replies(leader, deposed_us + for_us);
    world.pause(leader, Fault::PauseLeader, Some(deposed_us + for_us / 2));
}

fn request_hand_over(world: &mut World) -> Result<(), Violation> {
    let Some(leader) = world.leader() else { return Ok(()) };
    let successor = world.nodes()[leader].replica().and_then(Replica::successor);
    if successor.is_some() {
        world.count_effective(Fault::HandOver);
    }
    let to = successor.filter(|_| world.random().bool());
    world.hand_over(leader, to)
}
