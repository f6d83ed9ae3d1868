//! What a run prints and stores about its outcome.

pub(crate) mod maelstrom;
pub(crate) mod status_line;
pub(crate) mod text;

pub(crate) use status_line::StatusLine;
