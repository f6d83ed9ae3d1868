//! The tests of this crate, in one program, because each program takes seconds to link.

mod config;
mod lossy_link;
mod mutation;
mod wire;
