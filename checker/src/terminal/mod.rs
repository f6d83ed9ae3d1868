//! Text for a terminal: its colour and width, and the escaping of what users and systems have written.
//!
//! It takes text and returns text. It knows nothing of runs, except the names of the verdicts.

use std::collections::BTreeSet;
use std::sync::Mutex;

use quorate_lab::lock::lock;
use quorate_terminal::stdio;

mod colour;
mod direction;
mod escaping;
mod width;

pub(crate) use colour::{coloured, with_colour};
pub(crate) use direction::{escape_layout_marks, is_layout_mark};
pub(crate) use escaping::{Escaping, print_error, typed};
pub(crate) use width::{columns, fits, folded, folded_narration};

/// Prints a line that many runs of a campaign may have.
pub(crate) fn print_once(line: String) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if lock(&PRINTED).insert(line.clone()) {
        stdio::print_error(line);
    }
}
