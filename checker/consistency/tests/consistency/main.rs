//! The tests of this crate, in one program, because each program takes seconds to link.

mod agreement;
mod banks;
mod check;
mod fencing;
mod large;
mod levels;
mod mismatches;
mod models;
mod object;
mod objects;
mod oracle;
mod promises;
mod random;
mod repeated;
mod sentences;
mod small;
mod tables;
mod verify_awkward;
mod verify_causes;
mod verify_formats;
mod watches;
