//! The files and directories of a simulated disk, in memory, and the state in which a power loss leaves
//! them. [`contents`](super::contents) has the rules for bytes, and [`journal`](super::journal) those
//! for names.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs::{self, File};
use std::hash::{DefaultHasher, Hasher};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use fastrand::Rng;
use rustix::fs::FileType;
use rustix::io::Errno;

use super::cache::CachedPages;
use super::contents::{Contents, Survivors};
use super::journal::{Change, Journal, Name, Step};
use super::loss::{Rules, Undone};
use crate::budget::FILE_BYTES;

/// The inode number of the root directory.
pub(super) const ROOT: u64 = 1;

/// A file, a directory or a symbolic link.
#[derive(Clone, Default)]
pub(super) struct Inode {
    pub number: u64,
    /// Type and permissions, as in `stat`.
    pub mode: u32,
    /// Time of the last change of the contents, since 1970.
    pub modified: Duration,
    /// Time of the creation, unless a program has set another.
    pub accessed: Duration,
    /// Number of names of the file.
    pub links: u32,
    pub contents: Contents,
    pub cached: CachedPages,
    /// The directory above a directory; `None` for the root and for files.
    parent: Option<u64>,
    /// The name that it got last.
    name: Option<Name>,
    /// Whether it has replaced another file since its last sync. ext4 then writes its contents first.
    has_replaced: bool,
    /// Whether a name of the file has changed since its last sync. Saves most syncs a search.
    is_renamed: bool,
    /// Number of references to the file: by the kernel, and by names that a power loss would
    /// restore.
    held: u64,
}

/// An entry of a directory.
pub(super) struct Entry<'a> {
    /// Entries are listed in the order of their positions, which other changes do not affect.
    pub position: u64,
    pub name: &'a [u8],
    pub inode: u64,
}

#[derive(Clone)]
pub(super) struct Files {
    pub rules: Rules,
    inodes: BTreeMap<u64, Inode>,
    /// The inode of each name, by [`key`].
    names: BTreeMap<(u64, u64, Vec<u8>), u64>,
    journal: Journal,
    /// The files that were resized since the latest sync that commits the journal of ext4.
    resized: BTreeSet<u64>,
    /// The highest inode number so far.
    last: u64,
}

impl Inode {
    fn new(number: u64, mode: u32) -> Inode {
        let now = now();
        Inode { number, mode, modified: now, accessed: now, ..Inode::default() }
    }

    pub(super) fn kind(&self) -> FileType {
        FileType::from_raw_mode(self.mode)
    }

    /// Returns the contents for a change, and updates the time.
    pub(super) fn change(&mut self) -> &mut Contents {
        self.modified = now();
        &mut self.contents
    }
}

impl Files {
    /// Creates a disk with an empty root directory.
    pub(super) fn new() -> Files {
        let root =
            Inode { links: 1, ..Inode::new(ROOT, FileType::Directory.as_raw_mode() | 0o700) };
        let (inodes, names) = (BTreeMap::from([(ROOT, root)]), BTreeMap::new());
        Files {
            rules: Rules::default(),
            inodes,
            names,
            journal: Journal::default(),
            resized: BTreeSet::new(),
            last: ROOT,
        }
    }

    /// Returns an empty disk with the same rules.
    pub(super) fn emptied(&self) -> Files {
        Files { rules: self.rules, ..Files::new() }
    }

    /// The latest path of a file, for messages.
    pub(super) fn path(&self, inode: u64) -> String {
        let name = self.inodes.get(&inode).and_then(|found| found.name.as_ref());
        name.map_or(String::from(if inode == ROOT { "." } else { "?" }), |name| self.path_of(name))
    }

    /// The path of a name, for messages.
    pub(crate) fn path_of(&self, name: &Name) -> String {
        let above = |name: &&Name| self.inodes.get(&name.0)?.name.as_ref();
        // Removed directories may name each other.
        let names = std::iter::successors(Some(name), above).take(32);
        let text = |name: &Name| String::from_utf8_lossy(&name.1).escape_debug().to_string();
        let mut parts = Vec::from_iter(names.map(text));
        parts.reverse();
        parts.join("/")
    }

    /// The highest inode number so far.
    pub(crate) fn last_inode(&self) -> u64 {
        self.last
    }

    /// Returns an inode for reading.
    pub(super) fn inode(&self, inode: u64) -> Result<&Inode, Errno> {
        self.inodes.get(&inode).ok_or(Errno::STALE)
    }

    /// Returns an inode for writing.
    pub(crate) fn inode_mut(&mut self, inode: u64) -> Result<&mut Inode, Errno> {
        self.inodes.get_mut(&inode).ok_or(Errno::STALE)
    }

    /// Returns the inode of a name.
    pub(super) fn find(&self, name: &Name) -> Result<u64, Errno> {
        self.names.get(&key(name)).copied().ok_or(Errno::NOENT)
    }

    /// Returns the entries of a directory after the position `after`, including `.` and `..`.
    pub(crate) fn list_after(&self, directory: u64, after: u64) -> impl Iterator<Item = Entry<'_>> {
        let parent = self.inode(directory).ok().and_then(|found| found.parent);
        let dots = [
            Entry { position: 1, name: b".", inode: directory },
            Entry { position: 2, name: b"..", inode: parent.unwrap_or(ROOT) },
        ];
        let first = (directory, after.saturating_add(1), Vec::new());
        let names = self.names.range(first..(directory + 1, 0, Vec::new()));
        let names = names.map(|(key, &inode)| Entry { position: key.1, name: &key.2, inode });
        dots.into_iter().filter(move |dot| dot.position > after).chain(names)
    }

    /// Returns the entries of a directory, without `.` and `..`.
    pub(super) fn list(&self, directory: u64) -> impl Iterator<Item = Entry<'_>> {
        self.list_after(directory, 2)
    }

    /// Returns the path and the inode of everything on the disk, each directory before its entries.
    pub(super) fn paths(&self) -> Vec<(PathBuf, &Inode)> {
        let (mut paths, mut directories) = (Vec::new(), vec![(PathBuf::new(), ROOT)]);
        while let Some((above, directory)) = directories.pop() {
            for Entry { name, inode, .. } in self.list(directory) {
                let (path, found) = (above.join(OsStr::from_bytes(name)), &self.inodes[&inode]);
                if found.kind() == FileType::Directory {
                    directories.push((path.clone(), inode));
                }
                paths.push((path, found));
            }
        }
        paths
    }

    /// Returns the numbers of pages and of inodes in use.
    pub(super) fn usage(&self) -> (u64, u64) {
        let pages = self.inodes.values().map(|inode| inode.contents.used_pages()).sum();
        (pages, self.inodes.len() as u64)
    }

    /// The memory of all files, including deleted ones that are open or that a power loss could restore.
    pub(super) fn memory_bytes(&self) -> u64 {
        let of = |inode: &Inode| {
            FILE_BYTES * u64::from(inode.links.max(1)) + inode.contents.memory_bytes()
        };
        self.inodes.values().map(of).sum()
    }

    /// The memory of the pages that a copy still shares.
    pub(crate) fn shared_bytes(&self, copy: &Files) -> u64 {
        let of = |inode: &Inode| {
            Some(inode.contents.shared_bytes(&copy.inodes.get(&inode.number)?.contents))
        };
        self.inodes.values().filter_map(of).sum()
    }

    /// Creates a file, directory or symbolic link without a name, and returns its inode number.
    /// `contents`: the target of a symbolic link, otherwise empty; as durable as the name.
    pub(super) fn create(&mut self, mode: u32, contents: &[u8]) -> u64 {
        self.last += 1;
        let mut inode = Inode::new(self.last, mode);
        inode.contents.write(0, contents);
        inode.contents.sync();
        self.inodes.insert(self.last, inode);
        self.last
    }

    /// Makes each name refer to its inode, or removes the name if that is `None`. A power loss undoes
    /// all of these changes, or none.
    pub(super) fn rename(&mut self, names: impl IntoIterator<Item = (Name, Option<u64>)>) {
        let mut step = Step { changes: Vec::new(), moves_directory: false, is_committed: false };
        for (name, new) in names {
            let change = Change { old: self.replace(&name, new), name, new };
            if let Some(old) = change.old.and_then(|old| self.inodes.get_mut(&old)) {
                old.held += 1;
                step.moves_directory |= old.kind() == FileType::Directory;
            }
            if let Some(new) = change.old.and(change.new).and_then(|new| self.inodes.get_mut(&new))
            {
                new.has_replaced = true;
                if self.rules == Rules::Ext4 {
                    new.contents.sync();
                }
            }
            for inode in change.inodes() {
                self.inodes.entry(inode).and_modify(|inode| inode.is_renamed = true);
            }
            self.inodes.entry(change.name.0).and_modify(|directory| directory.modified = now());
            step.changes.push(change);
        }
        let durable = self.journal.push(step);
        self.forget(durable);
    }

    /// Changes one name without a record in the journal. Returns the inode to which the name referred
    /// before.
    fn replace(&mut self, name: &Name, inode: Option<u64>) -> Option<u64> {
        if let Some(inode) = inode.and_then(|inode| self.inodes.get_mut(&inode)) {
            inode.links += 1;
            inode.name = Some(name.clone());
            inode.parent = (inode.kind() == FileType::Directory).then_some(name.0);
        }
        let old = match inode {
            Some(inode) => self.names.insert(key(name), inode),
            None => self.names.remove(&key(name)),
        };
        if let Some(old) = old.and_then(|old| self.inodes.get_mut(&old)) {
            old.links -= 1;
        }
        old
    }

    /// Releases the inodes that `durable` steps have replaced.
    fn forget(&mut self, durable: impl IntoIterator<Item = Step>) {
        let changes = durable.into_iter().flat_map(|step| step.changes);
        changes.filter_map(|change| change.old).for_each(|old| self.release(old, 1));
    }

    /// Adds one reference of the kernel to `inode`.
    pub(super) fn hold(&mut self, inode: u64) {
        if let Some(inode) = self.inodes.get_mut(&inode) {
            inode.held += 1;
        }
    }

    /// Removes `count` references to `inode`. Deletes the file if it then has neither references
    /// nor names.
    pub(super) fn release(&mut self, inode: u64, count: u64) {
        if let Some(held) = self.inodes.get_mut(&inode) {
            held.held = held.held.saturating_sub(count);
            if held.held == 0 && held.links == 0 {
                self.inodes.remove(&inode);
            }
        }
    }

    /// Forgets the references and the cache of the kernel, which has unmounted the disk.
    pub(crate) fn release_all(&mut self) {
        for inode in self.inodes.values_mut() {
            inode.held = 0;
            inode.cached = CachedPages::default();
        }
        for replaced in self.journal.replaced() {
            self.inodes.entry(replaced).and_modify(|inode| inode.held += 1);
        }
        self.inodes.retain(|_, inode| inode.links > 0 || inode.held > 0);
    }

    /// Whether the contents of a file, or the entries of a directory, are not durable.
    pub(crate) fn is_unsynced(&self, inode: u64) -> bool {
        self.inode(inode).is_ok_and(|found| match found.kind() {
            FileType::Directory => self.journal.changes(inode),
            _ => found.contents.is_unsynced(),
        })
    }

    /// Number of files and of changes of names that are not durable.
    pub(super) fn unsynced(&self) -> usize {
        let files = self.inodes.values().filter(|inode| inode.contents.is_unsynced());
        files.count() + self.journal.len()
    }

    /// Makes the contents or the entries of `inode` durable, and its names.
    pub(super) fn sync(&mut self, inode: u64) -> Result<(), Errno> {
        let synced = self.inode_mut(inode)?;
        let has_names =
            std::mem::take(&mut synced.is_renamed) || synced.kind() == FileType::Directory;
        let commits = has_names || synced.contents.is_resized();
        synced.contents.sync();
        synced.has_replaced = false;
        if commits && self.rules == Rules::Ext4 {
            let durable = self.journal.take_all();
            self.forget(durable);
        } else if has_names {
            let parent = |inode| self.inodes.get(&inode)?.parent;
            let durable = self.journal.take_synced(inode, parent);
            self.forget(durable);
        }
        if commits {
            self.journal.commit();
            self.resized.clear();
        }
        Ok(())
    }

    /// Notes a call that may have extended a file without a write.
    pub(crate) fn note_resize(&mut self, inode: u64) {
        if self.inodes.get(&inode).is_some_and(|file| file.contents.is_resized()) {
            self.resized.insert(inode);
        }
    }

    /// Makes all changes durable.
    pub(super) fn sync_all(&mut self) {
        self.inodes.values_mut().for_each(|inode| inode.contents.sync());
        let durable = self.journal.take_all();
        self.forget(durable);
    }

    /// Whether a sync has failed, and Linux still has its data.
    pub(crate) fn has_dropped_data(&self) -> bool {
        self.inodes.values().any(|inode| inode.contents.has_dropped_data())
    }

    /// Forgets the data of failed syncs.
    pub(super) fn evict(&mut self) {
        self.inodes.values_mut().for_each(|inode| inode.contents.evict());
    }

    /// Copies all files to `to`, an empty directory of this machine.
    pub(super) fn copy_to(&self, to: &Path) -> io::Result<()> {
        for (path, inode) in self.paths() {
            let (path, contents) = (to.join(path), &inode.contents);
            match inode.kind() {
                FileType::Directory => fs::create_dir(path)?,
                FileType::Symlink => {
                    symlink(OsStr::from_bytes(&contents.read(0, usize::MAX)), path)?;
                }
                FileType::RegularFile => contents.copy_to(&File::create(path)?)?,
                _ => {}
            }
        }
        Ok(())
    }

    /// Undoes changes that were not synced. The kernel must not refer to any inode afterwards.
    ///
    /// Half of the time, all unsynced changes of a file are lost, which best reveals a missing sync.
    /// The same holds for names. They never all survive, because that would be only a kill.
    pub(super) fn lose_power(&mut self, random: &mut Rng) -> Undone {
        let (mut undone, steps) = (Undone::default(), self.journal.take_all());
        let dropped = self.inodes.values().filter(|inode| inode.contents.has_dropped_data());
        let dropped = dropped.map(|inode| {
            format!("{} has lost the data of a sync that failed", self.path(inode.number))
        });
        undone.changes.extend(dropped);
        self.evict();
        // File systems write their journals in order.
        let kept = if steps.is_empty() || random.bool() { 0 } else { random.usize(..steps.len()) };
        let mut of_names = Vec::new();
        for step in &steps[kept..] {
            let what = format!("{} is undone", self.describe(step));
            let why = step
                .is_committed
                .then(|| format!("{what}, although a later sync commits the journal"));
            undone.beyond_ext4.extend(why);
            of_names.push(what);
        }
        for change in steps[kept..].iter().flat_map(|step| &step.changes).rev() {
            self.replace(&change.name, change.old);
            change.new.into_iter().for_each(|new| {
                _ = self.inodes.entry(new).and_modify(|it| it.has_replaced = false)
            });
        }
        self.inodes.retain(|_, inode| inode.links > 0);
        self.inodes.values_mut().for_each(|inode| inode.held = 0);
        let files = self.inodes.values().filter(|inode| inode.contents.is_unsynced());
        let mut files: Vec<u64> = files.map(|inode| inode.number).collect();
        random.shuffle(&mut files);
        for (index, file) in files.into_iter().enumerate() {
            let survivors = self.draw_survivors(file, index > 0, random);
            if survivors == Survivors::WithoutGrowth && !self.resized.contains(&file) {
                undone.beyond_ext4.push(format!(
                    "{} has lost its growth, although a later sync commits the journal",
                    self.path(file)
                ));
            }
            let (path, file) =
                (self.path(file), self.inodes.get_mut(&file).expect("it was listed"));
            let before = file.contents.clone();
            file.contents.lose_power(survivors, random);
            undone.add_file(&path, &before, &file.contents, std::mem::take(&mut file.has_replaced));
        }
        // Lost bytes come first. Many programs create and remove files only to test their directories.
        undone.changes.extend(of_names);
        undone
    }

    /// `may_keep_all`: whether another file has already lost changes.
    fn draw_survivors(&self, file: u64, may_keep_all: bool, random: &mut Rng) -> Survivors {
        let contents = &self.inodes[&file].contents;
        let may_lose_growth = self.rules != Rules::Ext4 || self.resized.contains(&file);
        if may_lose_growth && contents.is_extended_and_overwritten() && random.u8(..3) > 0 {
            return Survivors::WithoutGrowth;
        }
        match if contents.can_tear() { random.u8(2..16) } else { random.u8(..8) } {
            0..4 => Survivors::None,
            4 if may_keep_all => Survivors::All,
            4 | 5 => Survivors::First,
            _ if self.rules == Rules::Ext4 => Survivors::Ordered,
            _ => Survivors::Any,
        }
    }

    fn describe(&self, step: &Step) -> String {
        match &step.changes[..] {
            [to, from] => {
                format!("the rename of {} to {}", self.path_of(&from.name), self.path_of(&to.name))
            }
            [Change { name, new: None, .. }] => format!("the removal of {}", self.path_of(name)),
            changes => format!("the creation of {}", self.path_of(&changes[0].name)),
        }
    }
}

/// Returns the directory of a name, its position there, and its text. The position is a hash, as on
/// ext4. It is above those of `.` and `..`, and fits into a signed number.
fn key((directory, name): &Name) -> (u64, u64, Vec<u8>) {
    let mut hasher = DefaultHasher::new();
    hasher.write(name);
    (*directory, 3 + (hasher.finish() >> 2), name.clone())
}

pub(super) fn now() -> Duration {
    SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Returns the name of `path`, whose directories must exist.
    fn name(files: &Files, path: &str) -> Result<Name, Errno> {
        let (above, last) = path.rsplit_once('/').unwrap_or((".", path));
        let above = inode(files, above)?;
        let is_directory = files.inode(above)?.kind() == FileType::Directory;
        is_directory.then(|| (above, last.into())).ok_or(Errno::NOTDIR)
    }

    fn inode(files: &Files, path: &str) -> Result<u64, Errno> {
        if path == "." { Ok(ROOT) } else { files.find(&name(files, path)?) }
    }

    /// Runs a command such as `mv a b`. Fails without effect where Linux would.
    fn run(files: &mut Files, command: &str) -> Result<(), Errno> {
        let is_empty = |files: &Files, inode| files.list(inode).next().is_none();
        let require = |holds: bool| holds.then_some(()).ok_or(Errno::INVAL);
        match command.split(' ').collect::<Vec<&str>>()[..] {
            [verb @ ("touch" | "mkdir"), path] => {
                let kind =
                    if verb == "mkdir" { FileType::Directory } else { FileType::RegularFile };
                let name = name(files, path)?;
                require(files.find(&name).is_err())?;
                let created = files.create(kind.as_raw_mode(), &[]);
                files.rename([(name, Some(created))]);
            }
            ["rm", path] => {
                require(is_empty(files, inode(files, path)?))?;
                files.rename([(name(files, path)?, None)]);
            }
            ["mv", from, to] => {
                let moved = inode(files, from)?;
                require(!to.starts_with(from))?;
                require(inode(files, to).ok().is_none_or(|old| is_empty(files, old)))?;
                files.rename([(name(files, to)?, Some(moved)), (name(files, from)?, None)]);
            }
            ["fsync", path] => files.sync(inode(files, path)?)?,
            ["sync"] => files.sync_all(),
            _ => panic!("unknown command {command}"),
        }
        Ok(())
    }

    fn listing(files: &Files) -> String {
        let paths = files.paths().into_iter().map(|(path, _)| path.display().to_string());
        Vec::from_iter(paths.collect::<BTreeSet<String>>()).join(" ")
    }

    /// Returns all listings that a power loss after `script` may leave.
    fn outcomes(script: &str) -> Vec<String> {
        let outcome = |seed| {
            let mut files = Files::new();
            script.split("; ").for_each(|command| run(&mut files, command).expect(command));
            files.lose_power(&mut Rng::with_seed(seed));
            listing(&files)
        };
        Vec::from_iter((0..50).map(outcome).collect::<BTreeSet<String>>())
    }

    #[test]
    fn sync_of_a_file_keeps_its_own_path_and_no_other_name() {
        assert_eq!(outcomes("touch a; touch b; fsync b"), ["b"]);
        assert_eq!(outcomes("mkdir d; mkdir d/e; touch d/e/a; fsync d/e/a"), ["d d/e d/e/a"]);
        assert_eq!(outcomes("touch a; sync; mv a b; fsync b"), ["b"]);
        assert_eq!(outcomes("touch a; touch log; sync; mv a b; fsync log"), ["a log"]);
        assert_eq!(outcomes("touch a; touch log; sync; rm a; fsync log"), ["a log"]);
    }

    #[test]
    fn rename_after_the_sync_of_a_file_needs_a_sync_of_the_directory() {
        assert_eq!(outcomes("touch new; fsync new; mv new a"), ["new"]);
        assert_eq!(outcomes("touch new; fsync new; mv new a; fsync ."), ["a"]);
    }

    #[test]
    fn rename_before_the_sync_of_a_new_file_is_lost_only_beyond_ext4() {
        let lose = |rules| {
            let mut files = Files { rules, ..Files::new() };
            for command in "touch a; sync; mv a b; touch log; fsync log".split("; ") {
                run(&mut files, command).expect(command);
            }
            (files.lose_power(&mut Rng::with_seed(1)), listing(&files))
        };
        let (undone, left) = lose(Rules::Strict);
        assert_eq!(
            (&undone.changes[0][..], &left[..]),
            ("the rename of a to b is undone", "a log")
        );
        assert_eq!(undone.beyond_ext4.len(), 1);
        assert_eq!(lose(Rules::Ext4), (Undone::default(), String::from("b log")));
    }

    #[test]
    fn ext4_keeps_an_overwrite_without_the_growth_only_until_its_journal_is_committed() {
        // The claims beyond ext4 of all power losses that leave the new byte in a file of the old size.
        let claims = |rules, later: &[&str]| {
            let mut claims = BTreeSet::new();
            for seed in 0..50 {
                let mut files = Files { rules, ..Files::new() };
                run(&mut files, "touch a").expect("it is new");
                let file = inode(&files, "a").expect("it exists");
                files.inode_mut(file).expect("it exists").contents.write(0, &[1]);
                files.sync_all();
                files.inode_mut(file).expect("it exists").contents.resize(9_000);
                files.note_resize(file);
                files.inode_mut(file).expect("it exists").contents.write(0, &[2]);
                later.iter().for_each(|command| run(&mut files, command).expect(command));

                let undone = files.lose_power(&mut Rng::with_seed(seed));
                if files.inode(file).expect("it is durable").contents.read(0, 9_000) == [2] {
                    claims.insert(undone.beyond_ext4.len());
                }
            }
            Vec::from_iter(claims)
        };
        assert_eq!(claims(Rules::Strict, &[]), [0]);
        assert_eq!(claims(Rules::Ext4, &[]), [0]);
        assert_eq!(claims(Rules::Strict, &["touch b", "fsync b"]), [1]);
        assert_eq!(claims(Rules::Ext4, &["touch b", "fsync b"]), [0; 0]);
    }

    #[test]
    fn sync_of_a_directory_keeps_only_its_own_entries() {
        assert_eq!(outcomes("mkdir d; touch d/a; fsync ."), ["d"]);
        assert_eq!(outcomes("mkdir d; touch a; touch d/a; fsync d"), ["d d/a"]);
    }

    #[test]
    fn rename_between_directories_is_atomic() {
        for synced in ["d", "e"] {
            let script = format!("mkdir d; mkdir e; touch d/a; sync; mv d/a e/a; fsync {synced}");
            assert_eq!(outcomes(&script), ["d e e/a"]);
        }
    }

    #[test]
    fn durable_name_keeps_the_changes_that_freed_it() {
        assert_eq!(outcomes("touch a; sync; mv a b; touch a; fsync a"), ["a b"]);
        assert_eq!(outcomes("mkdir d; touch d/a; sync; rm d/a; rm d; fsync ."), [""]);
    }

    #[test]
    fn unsynced_names_survive_in_order() {
        assert_eq!(outcomes("touch a; touch b; touch c"), ["", "a", "a b"]);
    }

    #[test]
    fn oldest_names_become_durable_and_free_their_files() {
        let mut files = Files::new();
        for command in ["touch a", "rm a"].repeat(2_000) {
            run(&mut files, command).expect("it is legal");
        }
        assert_eq!(files.usage(), (0, 1 + 512));
    }

    #[test]
    fn listing_continues_after_any_entry_while_names_are_removed() {
        let mut files = Files::new();
        let linked = files.create(FileType::RegularFile.as_raw_mode(), &[]);
        (0..100).for_each(|name| files.rename([((ROOT, vec![b'a', name]), Some(linked))]));
        let (mut after, mut seen) = (0, Vec::new());
        while let Some((position, name)) =
            { files.list_after(ROOT, after).next() }.map(|it| (it.position, it.name.to_vec()))
        {
            files.rename([((ROOT, name.clone()), None)]);
            after = position;
            seen.push(name);
        }
        assert_eq!((seen.len(), &seen[0][..], &seen[1][..]), (102, &b"."[..], &b".."[..]));
    }

    #[test]
    fn same_seed_leaves_the_same_sectors() {
        let outcome = |seed| {
            let mut files = Files::new();
            for path in ["a", "b", "c"] {
                run(&mut files, &format!("touch {path}")).expect("it is free");
                let file = files.inode_mut(files.last).expect("it was created").change();
                file.resize(8_192);
                files.sync_all();
            }
            files.inodes.values_mut().skip(1).for_each(|file| file.change().write(0, &[1; 8_192]));
            files.lose_power(&mut Rng::with_seed(seed));
            files.inodes.values().map(|file| file.contents.read(0, 8_192)).collect::<Vec<_>>()
        };
        assert!((0..20).all(|seed| outcome(seed) == outcome(seed)));
        assert!((0..20).map(outcome).collect::<BTreeSet<_>>().len() > 10);
    }

    /// Whatever was synced in whatever order, the files form a tree in which each has one name, and
    /// a path that was synced last exists.
    #[test]
    fn power_loss_leaves_a_tree_with_the_synced_path() {
        const PATHS: [&str; 8] = ["a", "b", "c", "a/a", "a/b", "b/a", "a/a/a", "b/a/b"];
        for seed in 0..500 {
            let (mut random, mut files) = (Rng::with_seed(seed), Files::new());
            for _ in 0..60 {
                let [path, other] = [(); 2].map(|()| PATHS[random.usize(..PATHS.len())]);
                let command = match random.usize(..8) {
                    verb @ 0..5 => {
                        format!("{} {path}", ["touch", "mkdir", "mkdir", "rm", "fsync"][verb])
                    }
                    _ => format!("mv {path} {other}"),
                };
                // Many random commands are not legal.
                let _ = run(&mut files, &command);
            }
            let entries = |files: &Files, directory| -> Vec<u64> {
                files.list(directory).map(|entry| entry.inode).collect()
            };
            let synced = inode(&files, "a").unwrap_or(ROOT);
            let before = entries(&files, synced);
            files.sync(synced).expect("it has a name");
            files.lose_power(&mut random);
            assert!(synced == ROOT || inode(&files, "a") == Ok(synced), "seed {seed}");
            assert_eq!(entries(&files, synced), before, "seed {seed}");
            assert!(files.inodes.values().all(|inode| inode.links == 1), "seed {seed}");
            assert_eq!(files.paths().len(), files.names.len(), "seed {seed}");
            assert_eq!(files.inodes.len(), files.names.len() + 1, "seed {seed}");
        }
    }
}
