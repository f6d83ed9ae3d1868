//! Checks that the programs of the members support the level of the store.

use quorate_client::wire::{GroupId, NodeId};
use quorate_core::kv::mvcc::Revision;
use quorate_core::protocol::Member;

use super::super::{Kv, Stop};
use super::{Operator, View, Views, views_of};

impl Kv {
    /// Fails unless each member of the only group, even a learner, replies and supports this level.
    pub fn check_members_for_level(&self, level: u8) -> Result<(), Stop> {
        let mut operator = Operator::new(self);
        let (views, _, view) = operator.led_before_changes(GroupId(0))?;
        let obstacles = |views: &Views| -> Vec<String> {
            view.members().iter().filter_map(|member| obstacle(views, member, level)).collect()
        };
        if obstacles(&views).is_empty() {
            return Ok(());
        }
        // `views` leaves out nodes that missed one recent request.
        operator.unresponsive.clear();
        match obstacles(&operator.ask(GroupId(0))?).join("; ") {
            none if none.is_empty() => Ok(()),
            all => Err(Stop::refused(format!("all members must support level {level}, but {all}"))),
        }
    }

    /// Returns the revision that the leader of the only group reports; none at level 1.
    pub fn revision_of_leader(&self) -> Result<Option<Revision>, Stop> {
        Ok(Operator::new(self).led_before_changes(GroupId(0))?.2.revision)
    }

    /// Whether that leader reports that a user has written the mark of a restore. Release 0.4 never does.
    pub fn has_mark_of_a_user(&self) -> Result<bool, Stop> {
        Ok(Operator::new(self).led_before_changes(GroupId(0))?.2.has_mark_of_a_user)
    }
}

/// Whether the program of `node` lacks the level that the store of `leader` has.
pub(super) fn is_too_old(node: &View, leader: &View) -> bool {
    node.level_max.max(1) < leader.level()
}

/// Fails if `node`, which has the view `own`, could not follow `leader`.
pub(super) fn check(node: NodeId, own: &View, leader: &View) -> Result<(), Stop> {
    match is_too_old(own, leader) {
        true => Err(Stop::refused(format!(
            "{node} runs an earlier release, which cannot follow a cluster at level {}; start it with this \
             release, and repeat this command",
            leader.level()
        ))),
        false => Ok(()),
    }
}

/// Returns why a member prevents the upgrade, and the remedy.
fn obstacle(views: &Views, member: &Member, level: u8) -> Option<String> {
    let (node, id) = (member.node, member.node.0);
    match views_of(views, member) {
        Some(view) if view.level_max >= level => None,
        Some(_) => Some(format!("{node} runs an earlier release: restart it with this one")),
        None if views.contains_key(&node) => {
            Some(format!("{node} runs on another disk: run `kv member replace {id}`"))
        }
        None => Some(format!("{node} does not reply: start it, or run `kv member remove {id}`")),
    }
}
