//! A store as text, for the comparison of two states in tests.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};

use super::Store;
use crate::protocol::Index;

impl Store {
    /// The text of each key, lease and session, by its name.
    pub(crate) fn parts(&self) -> BTreeMap<String, String> {
        let mut parts = BTreeMap::from_iter(self.sessions.parts());
        for (key, stored) in self.map.pairs.pairs_from(&[]) {
            let text = match self.view().and_then(|view| view.get(key)) {
                Some(pair) => format!("{pair:?}"),
                None => stored.escape_ascii().to_string(),
            };
            parts.insert(format!("key {}", key.escape_ascii()), text);
        }
        if let Some(view) = self.view() {
            parts.extend(
                view.leases_from(Index::ZERO)
                    .map(|(id, lease)| (format!("lease {}", id.0), format!("{lease:?}"))),
            );
            parts.insert(String::from("the revision"), view.revision().to_string());
            parts.insert(String::from("the compacted revision"), view.floor().to_string());
            parts.insert(String::from("the registry"), format!("{:?}", view.registry()));
        }
        parts
    }
}
