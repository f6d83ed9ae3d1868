//! Faults that a user defines as commands, such as a compaction or an upgrade.

use std::io;
use std::sync::Mutex;

use quorate_client::wire::NodeId;

use super::Target::{Leader, One};
use super::{ALL, RESERVED_COUNT, Traits, in_turn, reached};
use super::{Aims, Cluster, Command, Fault, Hold, Idle, Injection, Kind, Needs, Row, Scene};
use crate::faults::definition::{CommandEffect, for_all};
use crate::lock::lock;

/// The name under which all such faults are stored. Their parameter `name` is their kind.
pub(in crate::faults) const VARIANT: &str = "command";

/// How long a node may take to serve again after its restart, while no other fault starts.
const RECOVERY_MS: u64 = 30_000;

/// How long an expectation waits for a node to stop serving after its command.
const STOP_TIMEOUT_MS: u64 = 15_000;

/// Returns the kind with this name. Fails if no description can have it.
pub fn kind(name: &str) -> Result<Kind, String> {
    static KNOWN: Mutex<Vec<Kind>> = Mutex::new(Vec::new());
    let is_word = (1..=32).contains(&name.len())
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-');
    if !is_word {
        return Err(format!("{name:?} is not a name; use up to 32 small letters, digits and -"));
    }
    let is_reserved = ALL[..RESERVED_COUNT].iter().any(|kind| kind.name == name);
    if ["all", "none", "note"].contains(&name) || is_reserved {
        return Err(format!("{name} is a name of the checker; choose another"));
    }
    let mut known = lock(&KNOWN);
    if let Some(kind) = known.iter().find(|kind| kind.name == name) {
        return Ok(*kind);
    }
    let kind = Kind(Box::leak(Box::new(Row {
        needs: Needs::Commands,
        idle: Idle::Skipped,
        aims: Aims::revealing(&[Leader, One]),
        variants: &[VARIANT],
        draw: |kind, _| in_turn([Leader, One].map(|it| Fault::new(kind).at(it)).into()),
        ..Row::new(String::from(name).leak(), |fault| {
            Box::new(Own {
                kind: fault.kind(),
                is_down: false,
                affected: Vec::new(),
                unconfirmed: Vec::new(),
                final_effects: Vec::new(),
                healed_ms: None,
            })
        })
    })));
    known.push(kind);
    Ok(kind)
}

struct Own {
    kind: Kind,
    is_down: bool,
    /// The nodes at which the first command has succeeded.
    affected: Vec<NodeId>,
    /// The nodes among `affected` whose effect is not counted yet.
    unconfirmed: Vec<NodeId>,
    /// The effect on each node that is healed, just before its heal.
    final_effects: Vec<CommandEffect>,
    /// The time at which the node was started again, and the last command ran.
    healed_ms: Option<u64>,
}

impl Own {
    /// The present effects on the nodes of the scene.
    fn effects(&self, scene: &Scene<'_>) -> io::Result<Vec<CommandEffect>> {
        let nodes = self.affected.iter().filter(|node| scene.own.nodes.contains(node));
        Ok(nodes.map(|node| scene.cluster.command_effect(self.kind, *node)).collect())
    }

    /// Notes the effects on the nodes that are healed now.
    fn confirm_before_heal(&mut self, scene: &Scene<'_>) -> io::Result<()> {
        self.unconfirmed.retain(|node| !scene.own.nodes.contains(node));
        self.final_effects.extend(self.effects(scene)?);
        Ok(())
    }

    fn end(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        if self.healed_ms.is_some() {
            return Ok(());
        }
        self.healed_ms = Some(scene.now_ms);
        self.confirm_before_heal(scene)?;
        scene.own.affected = lasting_count(&self.final_effects);
        if std::mem::take(&mut self.is_down) {
            scene.restart()?;
        }
        for_all(std::mem::take(&mut self.affected), |node| {
            scene.cluster.run_command(self.kind, Command::Heal, node).map(drop)
        })
    }
}

impl Injection for Own {
    fn traits(&self) -> Traits {
        Traits { is_short: true, ..Traits::default() }
    }

    /// Such commands need the other nodes, and a node that joins may not survive a further fault.
    fn is_exclusive(&self, cluster: &dyn Cluster) -> bool {
        cluster.needs_restart(self.kind)
    }

    fn start(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        let node = scene.own.nodes[0];
        if scene.cluster.needs_restart(self.kind) {
            scene.cluster.set_exclusive(true);
            self.is_down = reached(scene.cluster.kill(node))?;
            if !self.is_down {
                return Ok(());
            }
        }
        for node in scene.own.nodes.clone() {
            if scene.cluster.run_command(self.kind, Command::Run, node)? {
                self.affected.push(node);
                self.unconfirmed.push(node);
                self.observe(scene);
            }
        }
        Ok(())
    }

    fn observe(&mut self, scene: &mut Scene<'_>) {
        let before = self.unconfirmed.len();
        self.unconfirmed
            .retain(|node| scene.cluster.command_effect(self.kind, *node) != CommandEffect::Seen);
        scene.own.affected += (before - self.unconfirmed.len()) as u64;
    }

    fn unconfirmed(&self) -> &[NodeId] {
        &self.unconfirmed
    }

    fn effect_timeout_ms(&self) -> Option<u64> {
        (!self.unconfirmed.is_empty()).then_some(STOP_TIMEOUT_MS)
    }

    fn hold(&self) -> Option<Hold> {
        self.is_down.then_some(Hold::Ended)
    }

    fn lingers(&mut self, scene: &mut Scene<'_>) -> io::Result<bool> {
        if self.effects(scene)?.contains(&CommandEffect::Pending) {
            return Ok(true);
        }
        self.end(scene)?;
        let is_early = self.healed_ms.is_some_and(|at_ms| scene.now_ms < at_ms + RECOVERY_MS);
        Ok(scene.cluster.needs_restart(self.kind)
            && is_early
            && !scene.cluster.serves(scene.own.nodes[0]))
    }

    fn free(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        self.confirm_before_heal(scene)?;
        let freed = self.affected.extract_if(.., |node| scene.own.nodes.contains(node));
        for_all(freed.collect(), |node| {
            scene.cluster.run_command(self.kind, Command::Heal, node).map(drop)
        })
    }

    fn heal(&mut self, scene: &mut Scene<'_>) -> io::Result<()> {
        self.end(scene)?;
        if scene.cluster.needs_restart(self.kind) {
            scene.cluster.set_exclusive(false);
        }
        Ok(())
    }
}

/// The number of nodes at which a fault has lasted until its heal. It has tested nothing if any node has served.
fn lasting_count(effects: &[CommandEffect]) -> u64 {
    if effects.contains(&CommandEffect::Absent) {
        return 0;
    }
    effects.iter().filter(|effect| **effect == CommandEffect::Seen).count() as u64
}

#[cfg(test)]
mod tests {
    use super::CommandEffect::{Absent, Seen, Unobservable};
    use super::*;

    #[test]
    fn fault_counts_only_if_some_node_has_stopped_and_none_has_served() {
        assert_eq!(lasting_count(&[Seen, Unobservable, Seen]), 2);
        assert_eq!(lasting_count(&[Unobservable]), 0);
        assert_eq!(lasting_count(&[Seen, Absent]), 0);
    }
}
