//! The parameters of a fault, such as a rate or a delay. A kind reads them once from their stored fields, and
//! [`Parameters::fields`] writes them. No other code works with these fields.

use quorate_lab::proxy::Bottleneck;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value as Json, json};

use super::kinds::{clock, cpu, disk, late, links};

/// The fields of a stored fault, without its target and its name.
pub(crate) type Fields = Map<String, Json>;

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum Parameters {
    None,
    Links(links::FaultyLinks),
    Late(late::Selection),
    Bandwidth(Bottleneck),
    Rate(clock::Rate),
    TimeOfDay(clock::TimeOfDay),
    Disk(disk::FaultyDisk),
    Cpu(cpu::Cpu),
}

impl Parameters {
    pub(crate) fn fields(&self) -> Fields {
        if let Json::Object(fields) = json!(self) { fields } else { Fields::new() }
    }
}

pub(crate) fn parse<T: DeserializeOwned>(fields: &Fields) -> Result<T, String> {
    T::deserialize(fields).map_err(|error| error.to_string())
}
