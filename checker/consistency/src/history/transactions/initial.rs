//! Registers that start with another value than nil.
//!
//! The checks take [`Value::MISSING`] for the initial state. So the initial value of a register is
//! replaced by it, and a recorded nil by an ordinary value that is spelled `nil`.

use hashbrown::HashMap;

use super::{Access, Key, Objects, Transactions};
use crate::history::event::{Arena, Datum};
use crate::history::values::NO_STRING;
use crate::history::{History, Value, edn};

/// The values for which [`Value::MISSING`] stands in transactions.
#[derive(Clone, Debug, Default)]
pub(crate) enum Initial {
    #[default]
    Nil,
    /// The format defines that 0 is the initial state.
    Zero,
    /// One for each key.
    Given(Vec<Value>),
}

impl History {
    /// Sets the initial state of the registers in [`History::transactions`]. `initial`: the result
    /// of [`value`](crate::history::value), for all keys; or a map with a value for some keys. Fails
    /// with the reason if it does not fit the history.
    pub fn start_transactions_with(&mut self, initial: &[u8]) -> Result<(), String> {
        let transactions = self.transactions.as_mut().ok_or("there are no transactions")?;
        let spelled = initial.strip_prefix(&[NO_STRING]);
        match (transactions.objects, &transactions.initial) {
            (Objects::Lists, _) if spelled == Some(b"[]") => return Ok(()),
            (Objects::Lists, _) => return Err("lists are empty at first".into()),
            (_, Initial::Zero) if spelled == Some(b"0") => return Ok(()),
            (_, Initial::Zero) => return Err("in this format, keys start with 0".into()),
            (_, Initial::Given(_)) => return Err("the initial state is already set".into()),
            (_, Initial::Nil) => {}
        }
        let values = match spelled.and_then(|text| text.strip_prefix(b"{")?.strip_suffix(b"}")) {
            Some(fields) => transactions.by_key(&String::from_utf8_lossy(fields))?,
            None => vec![transactions.values.intern(initial); transactions.keys.len()],
        };
        transactions.start_with(&values);
        transactions.initial = Initial::Given(values);
        Ok(())
    }

    /// The value that was recorded for `value` in a step on `key`.
    pub(crate) fn recorded(&self, key: Key, value: Value) -> Value {
        match self.transactions.as_ref().map(|all| &all.initial) {
            Some(Initial::Given(values)) if value == Value::MISSING => values[key.0 as usize],
            _ => value,
        }
    }
}

impl Transactions {
    /// Returns the value of each key in the map with these `fields`; nil for other keys.
    fn by_key(&mut self, fields: &str) -> Result<Vec<Value>, String> {
        let (arena, list) = (Arena::new(), format!("[{fields}]"));
        let Datum::List(fields) = edn::value(&arena, &list)? else {
            return Err("expected a map of keys and values".into());
        };
        let (mut exact, mut named, mut scratch) = (HashMap::new(), HashMap::new(), Vec::new());
        for [key, value] in fields.as_chunks().0 {
            let value = value.bytes(&mut scratch);
            let value = value.map_or(Value::MISSING, |bytes| self.values.intern(bytes));
            exact.insert(key.bytes(&mut scratch).ok_or("a key is nil")?.to_vec(), value);
            named.insert(key.map_key().into_owned(), value);
        }
        let keys = (1..=self.keys.len() as u32).map(Value);
        let values = keys.map(|key| {
            exact.get(self.keys.bytes(key)?).or_else(|| named.get(&self.keys.map_key(key))).copied()
        });
        let values: Vec<Option<Value>> = values.collect();
        if !exact.is_empty() && !values.is_empty() && values.iter().all(Option::is_none) {
            let example = self.keys.shown(Value(1));
            return Err(format!("the map has no key of the history, such as {example}"));
        }
        Ok(values.into_iter().map(|value| value.unwrap_or(Value::MISSING)).collect())
    }

    fn start_with(&mut self, initial: &[Value]) {
        let nil = self.values.intern(&[&[NO_STRING][..], b"nil"].concat());
        let renamed = |key: usize, value: Value| match value {
            _ if value == initial[key] => Value::MISSING,
            Value::MISSING => nil,
            _ => value,
        };
        let mut counts = vec![0; initial.len()];
        for step in &mut self.steps {
            let key = step.key.0 as usize;
            counts[key] += usize::from(matches!(step.access, Access::Write(_)));
            if let Access::Read(value) | Access::ReadOther(value) | Access::Write(value) =
                &mut step.access
            {
                *value = renamed(key, *value);
            }
        }
        self.ambiguous.clear();
        for (key, writes) in self.writes.iter_mut().enumerate() {
            *writes = writes.drain().map(|(value, write)| (renamed(key, value), write)).collect();
            if writes.len() < counts[key] || writes.contains_key(&Value::MISSING) {
                self.ambiguous.insert(Key(key as u32));
            }
        }
    }
}
