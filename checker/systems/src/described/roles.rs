//! The fields `roles`, `survives` and `restart`.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::Source;
use super::description::Description;
use crate::faults::Roles;
use crate::nodes::RestartPolicy;

/// The loss of nodes after which the system must accept writes again.
#[derive(Clone, Debug, Deserialize)]
#[serde(
    untagged,
    expecting = "survives: expected \"minority\", \"nothing\", or roles as in [\"app\"]"
)]
pub(super) enum Survives {
    InEachRole(Loss),
    /// A minority of these roles.
    InRoles(Vec<String>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Loss {
    Minority,
    Nothing,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(
    untagged,
    expecting = "restart: expected \"on-failure\", \"always\" or \"never\", or that for a role as in restart.app = \"always\""
)]
pub(super) enum Restart {
    OfAll(RestartPolicy),
    ByRole(BTreeMap<String, RestartPolicy>),
}

impl Source {
    /// Whether the system must accept writes while a minority of its nodes is lost.
    pub fn survives_minority(&self) -> bool {
        match &self.description().survives {
            None => true,
            Some(Survives::InEachRole(loss)) => *loss == Loss::Minority,
            Some(Survives::InRoles(roles)) => !roles.is_empty(),
        }
    }

    /// The roles of this number of nodes.
    pub fn roles(&self, nodes: u16) -> Roles {
        let description = self.description();
        if description.maelstrom {
            return Roles::default();
        }
        let names = Vec::from_iter((1..=nodes).filter_map(|node| description.role_of(node)));
        Roles::new(&names, |role, node_count| match &description.survives {
            None => node_count > 1,
            Some(Survives::InEachRole(loss)) => *loss == Loss::Minority && nodes > 2,
            Some(Survives::InRoles(roles)) => roles.iter().any(|listed| listed == role),
        })
    }
}

impl Description {
    pub(super) fn restart_policy(&self, node: u16) -> RestartPolicy {
        let policy = match &self.restart {
            None => None,
            Some(Restart::OfAll(policy)) => Some(policy),
            Some(Restart::ByRole(policies)) => {
                self.role_of(node).and_then(|role| policies.get(role))
            }
        };
        policy.copied().unwrap_or_default()
    }

    pub(super) fn check_roles(&self) -> Result<(), String> {
        if self.maelstrom && self.restart.is_some() {
            return Err(String::from("maelstrom allows no restart; remove that"));
        }
        let check = |field: &str, role: &String| {
            if self.roles.contains(role) {
                return Ok(());
            }
            Err(format!(
                "{field}: there is no role {role:?}; name one of `roles`, which is {:?}",
                self.roles
            ))
        };
        if let Some(Survives::InRoles(roles)) = &self.survives {
            roles.iter().try_for_each(|role| check("survives", role))?;
        }
        if let Some(Restart::ByRole(policies)) = &self.restart {
            policies.keys().try_for_each(|role| check("restart", role))?;
        }
        Ok(())
    }

    fn role_of(&self, node: u16) -> Option<&str> {
        self.roles.get(usize::from(node) - 1).or(self.roles.last()).map(String::as_str)
    }
}
