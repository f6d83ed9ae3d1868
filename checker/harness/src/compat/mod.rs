//! The interface of releases 0.1 and 0.2. Programs match all variants of its enums, and list all fields
//! of its structs, so these cannot grow. They convert to the types that the checker uses.

pub mod nemesis;

/// Converts between two types that have the same stored form.
fn convert<T: serde::de::DeserializeOwned>(value: impl serde::Serialize) -> T {
    serde_json::from_value(serde_json::json!(value)).expect("both types can store the value")
}
