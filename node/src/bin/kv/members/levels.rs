//! Checks the members before the level of the store rises.

use quorate_client::wire::GroupId;
use quorate_core::protocol::Member;

use super::super::{Kv, Stop};
use super::{Operator, Views, views_of};

impl Kv {
    /// Fails unless each member of the only group, even a learner, replies. Only a release that supports this level can.
    pub(crate) fn check_members_for_level(&self, level: u8) -> Result<(), Stop> {
        let mut operator = Operator::new(self);
        let (views, _, view) = operator.led_before_changes(GroupId(0))?;
        let obstacles = |views: &Views| -> Vec<String> {
            view.members().iter().filter_map(|member| obstacle(views, member)).collect()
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

    /// Whether the leader of the only group reports that a user has written the mark of a restore.
    pub(crate) fn has_mark_of_a_user(&self) -> Result<bool, Stop> {
        Ok(Operator::new(self).led_before_changes(GroupId(0))?.2.has_mark_of_a_user)
    }
}

/// Returns why a member prevents the upgrade, and the remedy.
fn obstacle(views: &Views, member: &Member) -> Option<String> {
    let (node, id) = (member.node, member.node.0);
    match views_of(views, member) {
        Some(_) => None,
        None if views.contains_key(&node) => {
            Some(format!("{node} runs on another disk: run `kv member replace {id}`"))
        }
        None => Some(format!("{node} does not reply: start it, or run `kv member remove {id}`")),
    }
}
