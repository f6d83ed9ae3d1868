//! A description without its spelling, for the identity of a test.

use serde_json::{Value as Json, json};

use super::{Source, parse_toml};

impl Source {
    /// Its fields and all its settings, without comments, order, or its own path.
    pub fn values(&self) -> Json {
        let mut fields: Json = parse_toml(&self.name, &self.text).expect("it was checked");
        for value in fields.as_object_mut().expect("TOML is a table").values_mut() {
            if let Some(number) = value.as_f64() {
                *value = json!(number);
            }
        }
        fields["set"] = match self.maelstrom() {
            Some(options) => {
                let mut others = self.description().set.clone();
                others.retain(|name, _| ["durable", "promise"].contains(&name.as_str()));
                json!([options.values(), others])
            }
            None => json!(self.description().set),
        };
        fields
    }
}
