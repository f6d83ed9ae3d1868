//! The calls that change a disk, in classes. A class is a *crash point*: a place in the program at which a
//! fault can strike, such as `sync log after truncate log`.
//!
//! File names that differ only in their numbers count as the same file.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// After this many different files, further ones count as one. Some programs draw their names.
const FILES_MAX: usize = 48;

/// Separates the call of a class from the one before it.
pub(super) const AFTER: &str = " after ";

/// Separates the name of a class from the earlier call that is its further context.
pub(super) const SINCE: &str = ", since ";

/// Marks the class of a sync that [`Call::syncs_growth`].
pub(super) const GROWN: &str = ", grown";

/// What a call does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Verb {
    Write,
    Sync,
    Create,
    Rename,
    Remove,
    Resize,
}

/// A call that changes a file or makes it durable.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Call {
    pub verb: Verb,
    /// The path of its file on the disk.
    pub path: String,
    /// Whether a failing disk can refuse it: it writes or syncs the contents of a file.
    pub may_fail: bool,
    /// Whether it syncs data that was written over older data.
    pub can_tear: bool,
    /// Whether it syncs both an overwrite and an extension of its file, of which either may survive alone.
    pub syncs_growth: bool,
}

/// How often the calls of a class were seen.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Seen {
    /// While the node was starting or recovering.
    pub starting: u64,
    /// At all other times.
    pub running: u64,
    /// Whether a failing disk can refuse these calls.
    pub may_fail: bool,
    /// Whether these calls are syncs.
    #[serde(default)]
    pub is_sync: bool,
    /// Whether they sync data that was written over older data.
    #[serde(default)]
    pub can_tear: bool,
    /// Whether a file was removed, and no data has been synced since. Its replacement may not be durable yet.
    #[serde(default)]
    pub follows_removal: bool,
}

/// Counts the calls of one disk by their classes.
#[derive(Default)]
pub(super) struct Classes {
    pub seen: BTreeMap<String, Seen>,
    pub is_starting: bool,
    /// The previous call, with the pattern of its path.
    previous: Option<(Verb, String)>,
    /// The pattern of the latest file that was removed, until the contents of some file are synced.
    removed: Option<String>,
    files: BTreeSet<String>,
}

impl Verb {
    pub(super) fn name(self) -> &'static str {
        match self {
            Verb::Write => "write",
            Verb::Sync => "sync",
            Verb::Create => "create",
            Verb::Rename => "rename",
            Verb::Remove => "remove",
            Verb::Resize => "resize",
        }
    }
}

impl Call {
    /// A call that may fail, and tears nothing.
    pub(super) fn new(verb: Verb, path: &str) -> Call {
        Call { verb, path: path.to_string(), may_fail: true, can_tear: false, syncs_growth: false }
    }
}

impl std::fmt::Display for Call {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.verb.name(), self.path)
    }
}

impl Classes {
    /// Notes that a new process uses the disk.
    pub(super) fn start(&mut self) {
        self.is_starting = true;
        self.previous = None;
        self.removed = None;
    }

    /// Counts a call, and returns its class.
    pub(super) fn count(&mut self, call: &Call) -> String {
        let mut file = pattern(&call.path);
        if self.files.len() < FILES_MAX {
            self.files.insert(file.clone());
        } else if !self.files.contains(&file) {
            file = String::from("*");
        }
        let before = match &self.previous {
            Some((verb, file)) => format!("{} {file}", verb.name()),
            None => String::from("the start"),
        };
        let in_place = if call.can_tear { ", in place" } else { "" };
        let mut class = format!("{} {file}{AFTER}{before}{in_place}", call.verb.name());
        if call.syncs_growth {
            class += GROWN;
        }
        let follows_removal = self.removed.is_some() && call.verb != Verb::Remove;
        if follows_removal && let Some(removed) = &self.removed {
            class += &format!("{SINCE}remove {removed}");
        }
        match call.verb {
            Verb::Remove => self.removed = Some(file.clone()),
            Verb::Sync if call.may_fail => self.removed = None,
            _ => {}
        }
        // The sync that ends the rewriting of a file must differ from that of an ordinary write.
        let is_filling = |(verb, path): &(Verb, String)| *verb != Verb::Sync && *path == file;
        if call.verb != Verb::Write || !self.previous.as_ref().is_some_and(is_filling) {
            self.previous = Some((call.verb, file));
        }

        let seen = self.seen.entry(class.clone()).or_default();
        if self.is_starting {
            seen.starting += 1;
        } else {
            seen.running += 1;
        }
        seen.may_fail = call.may_fail;
        seen.is_sync = call.verb == Verb::Sync;
        seen.can_tear = call.can_tear || call.syncs_growth;
        seen.follows_removal = follows_removal;
        class
    }
}

/// Replaces the numbers in a path, decimal or not, by `#`.
pub(super) fn pattern(path: &str) -> String {
    let word = |word: &str| {
        let name = word.trim_end_matches(|c: char| c.is_ascii_digit());
        let is_name =
            name.chars().all(char::is_alphabetic) && !name.chars().all(|c| c.is_ascii_hexdigit());
        match word.contains(|c: char| c.is_ascii_digit()) {
            false => word.to_string(),
            true if is_name => format!("{name}#"),
            true => String::from("#"),
        }
    };
    let parts = path.split_inclusive(|c: char| !c.is_alphanumeric());
    let part = |part: &str| {
        let letters = part.trim_end_matches(|c: char| !c.is_alphanumeric());
        word(letters) + &part[letters.len()..]
    };
    parts.map(part).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_do_not_make_another_file() {
        let found =
            ["db/000012.log", "MANIFEST-7", "ib_logfile0", "0a3f-00c1.wal", "abc1"].map(pattern);
        assert_eq!(found, ["db/#.log", "MANIFEST-#", "ib_logfile#", "#-#.wal", "#"]);
    }

    #[test]
    fn sync_of_a_rewritten_file_has_a_class_of_its_own() {
        let mut classes = Classes::default();
        let calls = [Verb::Write, Verb::Sync, Verb::Resize, Verb::Write, Verb::Write, Verb::Sync];
        let found = calls.map(|verb| classes.count(&Call::new(verb, "log")));
        assert_eq!(
            [&found[1], &found[5]],
            ["sync log after write log", "sync log after resize log"]
        );
        assert_eq!(classes.seen["write log after resize log"].running, 2);
        assert!(classes.seen[&found[1]].is_sync && !classes.seen[&found[0]].is_sync);
    }

    #[test]
    fn calls_between_a_removal_and_the_next_sync_of_data_have_classes_of_their_own() {
        let mut classes = Classes::default();
        let sync_directory = Call { may_fail: false, ..Call::new(Verb::Sync, ".") };
        let [remove, create, write, sync] = [Verb::Remove, Verb::Create, Verb::Write, Verb::Sync]
            .map(|verb| Call::new(verb, "log"));
        let calls = [&remove, &sync_directory, &create, &write, &sync, &write];
        let found = calls.map(|call| classes.count(call));
        assert_eq!(found[4], "sync log after create log, since remove log");
        assert_eq!(
            found.map(|class| classes.seen[&class].follows_removal),
            [false, true, true, true, true, false]
        );
    }

    #[test]
    fn drawn_names_make_a_limited_number_of_classes() {
        let mut classes = Classes::default();
        for _ in 0..1_000 {
            let path: String = (0..8).map(|_| fastrand::lowercase()).collect();
            classes.count(&Call::new(Verb::Create, &path));
        }
        assert_eq!(classes.seen.len(), FILES_MAX + 2);
    }
}
