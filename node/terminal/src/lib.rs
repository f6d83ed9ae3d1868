//! What the programs of Quorate share to talk to a terminal. Any crate may use it.
//!
//! It is not a library for users. [`stdio`] writes the output, and [`printable`] escapes text that
//! could disturb a terminal.

#[cfg(feature = "clap")]
pub mod duration;
#[cfg(feature = "clap")]
pub mod generate;
pub mod printable;
#[cfg(feature = "clap")]
pub mod spelling;
pub mod stdio;
#[cfg(feature = "clap")]
mod stop;
#[cfg(feature = "clap")]
pub mod usage;
mod words;

#[cfg(feature = "clap")]
pub use stop::Stop;
pub use words::{counted, quoted};

/// The exit code for invalid arguments, or invalid files that they name.
pub const BAD_ARGUMENTS: u8 = 254;
