//! What pages show of a model: each function takes a model and the address of a path, and returns
//! data for JSON or SVG. The views know no HTTP and no template.

pub(crate) mod diagram;
pub(crate) mod examples;
pub(crate) mod nodes;
pub(crate) mod steps;
