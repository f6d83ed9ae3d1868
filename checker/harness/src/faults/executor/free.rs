//! Ends faults at single nodes.

use std::io;

use quorate_client::wire::NodeId;

use super::Nemesis;
use crate::faults::definition::{ActiveFault, Fault};
use crate::proxy::Link;

impl Nemesis<'_> {
    /// Frees nodes of the faults of `steps`. A fault that then has no node or no link left is healed.
    pub(super) fn free(
        &mut self,
        line: u32,
        steps: &[usize],
        nodes: &[u16],
        now_ms: u64,
    ) -> io::Result<()> {
        let mut idle = nodes.to_vec();
        for at in 0..self.active.len() {
            let active = &mut self.active[at];
            let step = active.step;
            let hit = hit_nodes(active, &self.steps[step].fault);
            let freed = Vec::from_iter(hit.iter().copied().filter(|node| nodes.contains(&node.0)));
            if freed.is_empty() || !steps.contains(&step) {
                continue;
            }
            idle.retain(|node| !freed.contains(&NodeId(*node)));

            let stays = |link: &Link| !freed.iter().any(|node| link.has_end(*node));
            if let Some(links) = &mut active.extent.named_links {
                links.retain(stays);
            }
            if freed == hit || active.extent.named_links.as_ref().is_some_and(Vec::is_empty) {
                active.awaits_heal = false;
                active.extent.heal_ms = now_ms;
                continue;
            }

            active.aimed_at.retain(|node| !freed.contains(node));
            self.run.record_freed(step, &Vec::from_iter(freed.iter().map(|node| node.0)));
            self.call(at, now_ms, |fault, scene| {
                let mut links = scene.own.links.clone();
                links.retain(|link, _| stays(link));
                scene.set_links(links);

                let mut left = std::mem::replace(&mut scene.own.nodes, freed.clone());
                let result = fault.free(scene);
                left.retain(|node| !freed.contains(node));
                scene.own.nodes = left;
                result
            })?;
        }
        for node in idle {
            self.run.record_idle_heal(line, node);
        }
        self.heal_due(now_ms)?;
        self.set_clock(now_ms);
        Ok(())
    }
}

/// The nodes that a line can free of a fault.
fn hit_nodes(active: &ActiveFault, fault: &Fault) -> Vec<NodeId> {
    let extent = &active.extent;
    match &extent.named_links {
        // `nodes` has only the smaller side, which need not be the named one.
        Some(links) if fault.request().names_several() => {
            let has_link = |node: &NodeId| links.iter().any(|link| link.has_end(*node));
            extent.order.iter().copied().filter(has_link).collect()
        }
        _ if active.aimed_at.is_empty() => extent.nodes.clone(),
        _ => active.aimed_at.clone(),
    }
}
