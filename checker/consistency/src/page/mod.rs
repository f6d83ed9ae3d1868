//! What all pages share: their style, their templates, and the picture of operations in lanes.

#![allow(missing_docs, reason = "the fields of pictures are for templates")]

mod lanes;
mod order;
mod template;
mod text;

pub use lanes::{Entry, Lanes, Role};
pub(crate) use order::page;
pub use order::{Order, lanes};
pub use template::{SCRIPT, STYLE, render};
pub use text::cut;
