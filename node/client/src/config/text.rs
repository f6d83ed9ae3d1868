//! Turns a configuration file into text.

use super::Error;
use quorate_terminal::text::{self, NotText};
use std::borrow::Cow;
use std::path::Path;

pub(super) fn decode<'a>(file: &Path, bytes: &'a [u8]) -> Result<Cow<'a, str>, Error> {
    text::decode(bytes).map_err(|NotText { line }| {
        Error::new(file, "", format!("line {line} is not text"), NotText::REMEDY)
    })
}
