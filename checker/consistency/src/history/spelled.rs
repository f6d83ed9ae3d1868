//! What the spelling of an operation shows beyond its [`Function`] and its [`Data`].

use super::event::Arena;
use super::objects::Data;
#[cfg(doc)]
use super::objects::Function;
use super::{Values, edn};

/// A workload whose function is kept as another [`Function`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Workload {
    /// `broadcast` is kept as [`Function::Add`].
    Broadcast,
    /// `generate` is kept as [`Function::Read`].
    UniqueIds,
    /// `change` is kept as [`Function::Add`], and `watch` as [`Function::Read`]. The data of a
    /// successful operation are its argument and its result.
    Watch,
}

impl Workload {
    pub(super) fn of(function: &str) -> Option<Workload> {
        match function {
            "broadcast" => Some(Workload::Broadcast),
            "generate" => Some(Workload::UniqueIds),
            "change" | "watch" => Some(Workload::Watch),
            _ => None,
        }
    }
}

/// Returns the sum of the whole numbers in a value as [`value`](super::value) returns it: one number, a
/// list of them, or the values of a map. `None` if it is anything else.
pub fn total(bytes: &[u8]) -> Option<i128> {
    let spelling = std::str::from_utf8(bytes.strip_prefix(&[super::values::NO_STRING])?).ok()?;
    let (arena, mut values) = (Arena::new(), Values::new());
    let parts = match Data::of(&edn::value(&arena, spelling).ok()?, &mut values) {
        Data::Nil => return None,
        Data::One(number) => vec![number],
        Data::Many(parts) => parts,
        Data::Map(fields) => fields.into_iter().map(|(_, part)| part).collect(),
    };
    parts.into_iter().map(|part| values.integer(part).map(i128::from)).sum()
}
