//! The build that a campaign has tested: the contents of all files that its programs have executed or read.
//!
//! Only the scheduler sees these files. So each campaign starts with a survey in virtual time, which is the
//! same for all its shards, and deterministic seeds add the files that only they use.
//!
//! A summary does not merge shards of different builds, unless one of these builds is unknown.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use quorate_systems::described::{Omission, READABLE_BY_ALL, Source};
use serde::{Deserialize, Serialize};

use crate::plan::Plan;
use crate::run::deterministic::hash_of_file;
use crate::storage::{Calls, RunDir};

/// These differ between two containers of one image.
const IGNORED: [&str; 5] =
    ["/etc/hosts", "/etc/hostname", "/etc/resolv.conf", "/etc/machine-id", "/etc/ld.so.cache"];

/// The directories of a distribution, except for [`LOCAL`]. The machines of one campaign may differ in them.
const OF_DISTRIBUTION: [&str; 6] = ["/bin", "/etc", "/lib", "/lib64", "/sbin", "/usr"];
const LOCAL: &str = "/usr/local";

/// Variables that name the machine or lead to files, whose contents count in their place.
const IGNORED_VARIABLES: [&str; 3] = ["HOME", "HOSTNAME", "PATH"];

/// The starts of the variables that CI systems, batch systems and the checker set anew for each job.
const JOB_VARIABLES: [&str; 20] = [
    "ACTIONS_",
    "AGENT_",
    "BUILD",
    "CHECKER_",
    "CIRCLE_",
    "DRONE_",
    "EXECUTOR_",
    "GITLAB_",
    "HUDSON_",
    "INVOCATION_ID",
    "JENKINS_",
    "JOB_",
    "JOURNAL_STREAM",
    "PARALLEL_",
    "PBS_",
    "RUN_",
    "SLURM",
    "SYSTEM",
    "TEAMCITY_",
    "TRAVIS_",
];

/// A private file up to this size may be a password, which a whole hash would give away.
const SECRET_BYTES_MAX: u64 = 256;
const SECRET_DIGITS: usize = 4;

/// The hash of each file. Paths near the test are relative to its directory, so that a checkout may move.
pub(crate) type Files = BTreeMap<String, String>;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Build {
    /// The files of the survey.
    pub surveyed: Files,
    /// The further files of the seeds, which have their own lines in a journal.
    #[serde(skip)]
    pub later: Files,
    /// A short hash of each variable of the survey.
    pub variables: BTreeMap<String, String>,
    /// The version that the system reports.
    pub version: Option<String>,
    /// The same for all campaigns of a machine, until it boots again.
    pub machine: String,
    /// Whether the nodes did not start.
    pub has_failed: bool,
    /// The reason why files may be missing.
    pub doubt: Option<String>,
    /// The names of the journals that `--resume` could not show to be of this build.
    pub rejected: Vec<String>,
}

/// Whether earlier results are of the present build. The texts are reasons.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Comparison {
    Same,
    Unknown(String),
    Other(String),
}

/// The directory of a test.
pub(crate) struct Base(PathBuf);

impl Build {
    pub(crate) fn unknown(why: &str) -> Build {
        Build { doubt: Some(why.to_string()), ..Build::default() }
    }

    pub(crate) fn of_survey(dir: &RunDir, base: &Base) -> Build {
        let Some(calls) = Calls::read(dir.path()) else {
            return Build::unknown("this machine cannot trace the programs; see `checker doctor`");
        };
        let boot = fs::read("/proc/sys/kernel/random/boot_id").unwrap_or_default();
        Build {
            surveyed: base.files_of(&calls),
            variables: calls.environment,
            version: Plan::read(dir.path()).ok().and_then(|plan| plan.system_version.clone()),
            machine: blake3::hash(&boot).to_hex()[..8].to_string(),
            ..Build::default()
        }
    }

    /// Adds the files of a seed, and returns the new ones.
    pub(crate) fn add(&mut self, mut files: Files) -> Files {
        files.retain(|name, _| self.hash_of(name).is_none());
        self.later.extend(files.clone());
        files
    }

    /// A file that no longer has its recorded contents.
    pub(crate) fn changed_file(&self, base: &Base) -> Option<&str> {
        base.first_changed(&self.surveyed).or_else(|| base.first_changed(&self.later))
    }

    /// Compares this earlier build with the present one.
    pub(crate) fn compare(&self, present: &Build, base: &Base) -> Comparison {
        let mut changed = base.first_changed(&self.later).or(self.conflict(present, |_| true));
        let doubt = present.doubt.as_ref().or(self.doubt.as_ref());
        if doubt.is_none() {
            // A link or a search path may lead elsewhere now.
            changed =
                changed.or(present.unmatched(self, |_| true)).or(self.unmatched(present, |_| true));
        }
        if let Some(name) = changed {
            return Comparison::Other(format!("{name} has changed"));
        }
        if let Some(doubt) = doubt {
            return Comparison::Unknown(doubt.clone());
        }
        match self.changed_variable(present, base) {
            Some(name) => Comparison::Unknown(format!("the variable {name} has changed")),
            None => Comparison::Same,
        }
    }

    /// What shows that two journals are of different builds. It reads no file.
    pub(crate) fn difference(&self, other: &Build) -> Option<String> {
        let has_started = !self.surveyed.is_empty() || !other.surveyed.is_empty();
        if self.has_failed != other.has_failed && has_started {
            return Some(String::from("only one of them starts"));
        }
        if self.version.is_some()
            && other.version.is_some()
            && self.version != other.version
            && self.machine != other.machine
        {
            return Some(String::from("the system reports another version"));
        }
        let counts =
            |name: &str| self.machine == other.machine || !is_of_distribution(Path::new(name));
        let replaced = || {
            let removed = self.unmatched(other, counts);
            let added = other.unmatched(self, counts);
            // On another machine, a file of the distribution may stand in for one of the user.
            let are_comparable =
                self.machine == other.machine && self.doubt.is_none() && other.doubt.is_none();
            if are_comparable { added.or(removed) } else { removed.and(added) }
        };
        Some(format!("{} differs", self.conflict(other, counts).or_else(replaced)?))
    }

    /// Adds what another journal of the same build knows.
    pub(crate) fn absorb(&mut self, mut other: Build) {
        if self.surveyed.is_empty() && !self.has_failed {
            std::mem::swap(self, &mut other);
        }
        other.later.retain(|name, _| {
            self.machine == other.machine || !is_of_distribution(Path::new(name))
        });
        self.add(other.later);
    }

    fn hash_of(&self, name: &str) -> Option<&String> {
        self.surveyed.get(name).or_else(|| self.later.get(name))
    }

    /// A path that has other contents in `other`.
    fn conflict(&self, other: &Build, counts: impl Fn(&str) -> bool) -> Option<&str> {
        let mut files = self.surveyed.iter().chain(&self.later);
        let found = files.find(|(name, hash)| {
            other.hash_of(name).is_some_and(|other| other != *hash) && counts(name)
        });
        found.map(|(name, _)| name.as_str())
    }

    /// A file of this survey whose contents `other` has at no path.
    fn unmatched(&self, other: &Build, counts: impl Fn(&str) -> bool) -> Option<&str> {
        let known = BTreeSet::from_iter(other.surveyed.values().chain(other.later.values()));
        let found = self.surveyed.iter().find(|(name, hash)| !known.contains(hash) && counts(name));
        found.map(|(name, _)| name.as_str())
    }

    /// A variable that differs. One of a job counts only if its name occurs in a file of the user.
    fn changed_variable<'a>(&'a self, present: &'a Build, base: &Base) -> Option<&'a String> {
        let mut names = BTreeSet::from_iter(self.variables.keys().chain(present.variables.keys()));
        names.retain(|name| {
            self.variables.get(*name) != present.variables.get(*name)
                && !IGNORED_VARIABLES.contains(&name.as_str())
        });
        let other = names
            .iter()
            .copied()
            .find(|name| !JOB_VARIABLES.iter().any(|start| name.starts_with(start)));
        if other.is_some() || names.is_empty() {
            return other;
        }
        let files = present.surveyed.keys().chain(self.later.keys()).map(Path::new);
        files.filter(|file| !is_of_distribution(file)).find_map(|file| {
            let bytes = fs::read(base.0.join(file)).ok()?;
            let text = String::from_utf8_lossy(&bytes);
            names.iter().copied().find(|name| text.contains(name.as_str()))
        })
    }
}

impl Base {
    pub(crate) fn of(plan: &Plan) -> Base {
        let own = plan.target.description().and_then(Source::own_directory).map(Path::to_path_buf);
        Base(own.unwrap_or_else(|| std::env::current_dir().unwrap_or_default()))
    }

    pub(crate) fn files_of(&self, calls: &Calls) -> Files {
        self.hash(calls.programs.keys().chain(calls.files.keys()).map(Path::new))
    }

    /// Leaves out the checker, of which only the version counts, because each CI job may build its own.
    pub(crate) fn hash<'a>(&self, paths: impl IntoIterator<Item = &'a Path>) -> Files {
        let checker = std::env::current_exe().unwrap_or_default();
        let mut files = Files::new();
        for path in paths {
            let path = python_source(path).unwrap_or_else(|| path.to_path_buf());
            let is_ignored = path == checker || IGNORED.iter().any(|name| path == Path::new(name));
            if !is_ignored && let Some(mut hash) = hash_of_file(&path) {
                if may_be_password(&path) {
                    hash.truncate(SECRET_DIGITS);
                }
                files.insert(self.name_of(&path).to_string_lossy().into_owned(), hash);
            }
        }
        files
    }

    fn name_of(&self, path: &Path) -> PathBuf {
        let mut up = PathBuf::new();
        for dir in
            self.0.ancestors().filter(|dir| dir.parent().is_some() && *dir != Path::new("/usr"))
        {
            if let Ok(rest) = path.strip_prefix(dir) {
                return up.join(rest);
            }
            up.push("..");
        }
        path.to_path_buf()
    }

    fn first_changed<'a>(&self, files: &'a Files) -> Option<&'a str> {
        let changed = files.iter().find(|(name, then)| {
            hash_of_file(self.0.join(name)).is_none_or(|now| !now.starts_with(*then))
        });
        changed.map(|(name, _)| name.as_str())
    }
}

fn is_of_distribution(path: &Path) -> bool {
    OF_DISTRIBUTION.iter().any(|dir| path.starts_with(dir)) && !path.starts_with(LOCAL)
}

/// Python reads a cached module in place of its source, and writes that cache at any time.
fn python_source(path: &Path) -> Option<PathBuf> {
    let cache = path.parent().filter(|dir| dir.ends_with("__pycache__"))?;
    let (module, _) = path.file_name()?.to_str()?.split_once('.')?;
    Some(cache.with_file_name(format!("{module}.py"))).filter(|source| source.is_file())
}

fn may_be_password(path: &Path) -> bool {
    let has_private_name =
        Omission::of_name(Path::new(path.file_name().unwrap_or_default())).is_some();
    path.metadata().is_ok_and(|file| {
        file.len() <= SECRET_BYTES_MAX
            && (has_private_name || file.permissions().mode() & READABLE_BY_ALL == 0)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn build(machine: &str, name: &str, hash: &str) -> Build {
        Build {
            machine: machine.into(),
            surveyed: [(name.into(), hash.into())].into(),
            ..Build::default()
        }
    }

    #[test]
    fn machines_may_differ_in_their_distribution_but_not_in_the_files_of_the_user() {
        for (name, machine, differs) in [
            ("/usr/bin/sh", "b", false),
            ("/usr/bin/sh", "a", true),
            ("/usr/local/bin/db", "b", true),
            ("../db", "b", true),
        ] {
            let difference = build("a", name, "1").difference(&build(machine, name, "2"));
            assert_eq!(difference.is_some(), differs, "{name}");
        }
        assert_eq!(build("a", "db", "1").difference(&build("b", "/opt/db", "1")), None);
        assert!(build("a", "db-1", "1").difference(&build("b", "db-2", "2")).is_some());
    }

    #[test]
    fn source_behind_a_cache_counts_even_if_only_a_seed_has_used_it() {
        let dir = tempfile::tempdir().expect("a directory");
        let base = Base(dir.path().to_path_buf());
        fs::write(dir.path().join("recover.py"), "sound").expect("ours");
        let mut earlier = Build::default();
        earlier.add(base.hash([&*dir.path().join("__pycache__/recover.cpython-311.pyc")]));
        assert_eq!(earlier.compare(&Build::default(), &base), Comparison::Same);

        fs::write(dir.path().join("new"), "broken").expect("ours");
        fs::rename(dir.path().join("new"), dir.path().join("recover.py")).expect("ours");
        let changed = Comparison::Other(String::from("recover.py has changed"));
        assert_eq!(earlier.compare(&Build::default(), &base), changed);
    }
}
