//! What pages show of a model: each function takes a model and the address of a path, and returns
//! data for JSON or SVG. The views know no HTTP and no template.

pub mod diagram;
pub mod examples;
pub mod nodes;
pub mod steps;
