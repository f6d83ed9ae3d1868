//! Users and roles, as items of the registry.
//!
//! | item | value |
//! |---|---|
//! | `users/enabled` | empty; exists while authentication is on |
//! | `users/revision` | etcd's count of the changes to users and roles, 8 bytes, big-endian |
//! | `users/user/NAME`, `users/role/NAME` | etcd's message for it |
//! | `token-key` | signs the [tokens]. It is in no backup, so a backup gives no access to its cluster |

pub(crate) mod passwords;
mod rights;
pub(crate) mod tokens;

use prost::Message;
use quorate_core::kv::mvcc::{GUARD, Registry};

pub(crate) use rights::{Right, Rights};

use crate::proto::{Role, User};

/// The name of the user and of the role that have all rights.
pub(crate) const ROOT: &str = "root";
pub(crate) const REVISION: &[u8] = b"users/revision";
pub(crate) const USER: &[u8] = b"users/user/";
pub(crate) const ROLE: &[u8] = b"users/role/";
pub(crate) const TOKEN_KEY: &[u8] = b"token-key";

/// The name of an item, and its new value; none to remove it.
pub(crate) type Edit = (Vec<u8>, Option<Vec<u8>>);

#[derive(Clone, Copy)]
pub(crate) struct Users<'a>(pub &'a Registry);

impl<'a> Users<'a> {
    pub(crate) fn are_enabled(self) -> bool {
        self.0.is_guarded()
    }

    pub(crate) fn revision(self) -> u64 {
        self.0.get(REVISION).and_then(|it| it.try_into().ok()).map_or(1, u64::from_be_bytes)
    }

    pub(crate) fn user(self, name: &str) -> Option<User> {
        User::decode(self.0.get(&item(USER, name))?).ok()
    }

    pub(crate) fn role(self, name: &str) -> Option<Role> {
        Role::decode(self.0.get(&item(ROLE, name))?).ok()
    }

    /// Returns the names and the encoded messages of one kind, [`USER`] or [`ROLE`], in order.
    pub(crate) fn all(self, kind: &'static [u8]) -> impl Iterator<Item = (&'a [u8], &'a [u8])> {
        self.0.starting_with(kind).map(|(name, value)| (&name[kind.len()..], value))
    }

    pub(crate) fn names(self, kind: &'static [u8]) -> Vec<String> {
        self.all(kind).map(|(name, _)| String::from_utf8_lossy(name).into_owned()).collect()
    }

    /// Returns the edit that counts a change.
    pub(crate) fn next_revision(self) -> Edit {
        (REVISION.into(), Some(self.revision().wrapping_add(1).to_be_bytes().into()))
    }
}

pub(crate) fn item(kind: &[u8], name: impl AsRef<[u8]>) -> Vec<u8> {
    [kind, name.as_ref()].concat()
}

pub(crate) fn set_user(user: &User) -> Edit {
    (item(USER, &user.name), Some(user.encode_to_vec()))
}

pub(crate) fn set_role(role: &Role) -> Edit {
    (item(ROLE, &role.name), Some(role.encode_to_vec()))
}

pub(crate) fn set_enabled(is_enabled: bool) -> Edit {
    (GUARD.into(), is_enabled.then(Vec::new))
}

impl User {
    pub(crate) fn has_role(&self, role: &str) -> bool {
        self.roles.iter().any(|own| own == role)
    }

    pub(crate) fn has_password(&self) -> bool {
        !self.options.is_some_and(|options| options.no_password)
    }
}
