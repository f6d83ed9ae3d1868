//! The value of the option `--path`, which also names the model of a walk.

use super::WalkId;
use crate::search::path::{DAMAGED, SavedPath};
use std::fmt;
use std::str::FromStr;

/// `ADDRESS@DIGESTS`, for a walk after `WALK:`.
pub(crate) struct PathArgument {
    pub walk: Option<WalkId>,
    pub path: SavedPath,
}

impl fmt::Display for PathArgument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(walk) = self.walk {
            write!(f, "{walk}:")?;
        }
        write!(f, "{}", self.path)
    }
}

impl FromStr for PathArgument {
    type Err = String;

    fn from_str(text: &str) -> Result<PathArgument, String> {
        let (walk, path) = match text.trim().split_once(':') {
            Some((walk, path)) => (Some(WalkId::parse(walk).ok_or(DAMAGED)?), path),
            None => (None, text.trim()),
        };
        Ok(PathArgument { walk, path: path.parse()? })
    }
}
