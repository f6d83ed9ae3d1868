//! The program `models`.

mod counts;
mod releases;
