//! What the programs of Quorate share to talk to a terminal. Any crate may use it.
//!
//! It is not a library for users. [`text`] reads the files of users, [`stdio`] writes the output, and
//! [`printable`] escapes text that could disturb a terminal.

#[cfg(feature = "clap")]
pub mod duration;
#[cfg(feature = "clap")]
pub mod generate;
pub mod printable;
mod shorten;
#[cfg(feature = "clap")]
pub mod spelling;
pub mod stdio;
#[cfg(feature = "clap")]
mod stop;
mod table;
pub mod text;
#[cfg(feature = "clap")]
pub mod usage;
mod words;

pub use shorten::{shortened, without_middle};
#[cfg(feature = "clap")]
pub use stop::Stop;
pub use table::aligned;
pub use words::{counted, quoted};

/// The exit code for invalid arguments, or invalid files that they name.
pub const BAD_ARGUMENTS: u8 = 254;
