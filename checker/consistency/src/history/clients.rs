//! The names of clients. Operations have numbers for their clients, so each name gets one.

use std::fmt;
use std::sync::Arc;

use super::{Shown, Value, Values};

/// The number before that of the first name. Programs that read JSON as floats keep it exact.
const NAMED: u64 = 7_304_918_200_000_000;

/// The names of the clients of a history; `None` if they have only numbers.
#[derive(Clone, Debug, Default)]
pub(super) struct Clients(Option<Arc<Values>>);

/// A client in a sentence: its name, safe for a terminal, or else its number.
pub(crate) enum Who<'a> {
    Name(Shown<'a>),
    Number(u64),
}

impl Clients {
    /// The number of the client with this name. A name of digits is its own number.
    pub(super) fn number(&mut self, name: &str) -> u64 {
        let number = name.parse().ok().filter(|number: &u64| number.to_string() == name);
        number.unwrap_or_else(|| {
            let names = Arc::make_mut(self.0.get_or_insert_default());
            NAMED + u64::from(names.intern(name.as_bytes()).0)
        })
    }

    pub(super) fn has_names(&self) -> bool {
        self.0.is_some()
    }

    pub(super) fn who(&self, number: u64) -> Who<'_> {
        match (&self.0, number.checked_sub(NAMED)) {
            (Some(names), Some(at)) if (1..=names.len() as u64).contains(&at) => {
                Who::Name(names.shown(Value(at as u32)))
            }
            _ => Who::Number(number),
        }
    }
}

impl fmt::Display for Who<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Who::Name(name) => name.fmt(f),
            Who::Number(number) => number.fmt(f),
        }
    }
}
