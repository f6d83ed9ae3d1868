//! Every majority serves: after the faults, each majority of the last roster must decide writes while all
//! other nodes stay down. Each is tried on its own copy of the world, before any member has caught up.

use super::deadlines::{HEALED_TIMEOUTS_MAX, serve};
use crate::simulation::plan::Fault;
use crate::simulation::world::{Violation, World, node_at, position};
use quorate_core::protocol::NodeId;

/// Tries each majority, and leaves the world as it was. All nodes must have been restarted.
pub(super) fn try_each_majority(world: &mut World) -> Result<(), Violation> {
    // Until a change is done, the last roster is not known.
    if !world.has_formed() || world.may_change() {
        return Ok(());
    }
    let (voters, quorum) = (world.voter_positions(), world.roster().members.quorum());
    let sets = (0..1_u32 << voters.len()).filter(|set| set.count_ones() as usize == quorum);
    for set in sets {
        let chosen = (0..).zip(&voters).filter(|(bit, _)| set >> bit & 1 == 1);
        let majority: Vec<usize> = chosen.map(|(_, at)| *at).collect();
        world.try_and_undo(|world| serve_alone(world, &majority)).map_err(|violation| {
            let nodes: Vec<usize> = majority.iter().map(|at| at + 1).collect();
            format!("with only the nodes {nodes:?}, a majority: {violation}")
        })?;
    }
    Ok(())
}

fn serve_alone(world: &mut World, majority: &[usize]) -> Result<(), Violation> {
    world.count_injected(Fault::Majority);
    world.count_effective(Fault::Majority);
    world.note(|| {
        format!(
            "nemesis: stops all nodes but {}",
            NodeId::list(&Vec::from_iter(majority.iter().copied().map(node_at)))
        )
    });
    let members = world.roster().members;
    for at in 0..world.plan().nodes {
        if !majority.contains(&at) {
            world.shut_down(at)?;
        } else if world.random().bool() {
            world.crash(at)?;
            world.restart(at)?;
        }
    }
    world.set_known_nodes(members.iter().map(position));
    world.forget_stopped_nodes()?;
    serve(world, 1, 2 * HEALED_TIMEOUTS_MAX, false).map(|_| ())
}
