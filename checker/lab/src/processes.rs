//! The processes of a node and their states, as `/proc` shows them.

use std::path::PathBuf;
use std::process::Child;
use std::time::Duration;
use std::{fs, thread};

use rustix::process::{Pid, Signal, getpid, kill_process};

/// Returns all processes of a node except `init`, its process 1. That includes the processes in
/// PID namespaces that the node has created, as a container runtime does.
pub(crate) fn processes_of(init: &Child) -> Vec<Pid> {
    let init = Pid::from_child(init);
    let Some(of_node) = namespace(init) else { return Vec::new() };
    let of_checker = namespace(getpid());
    if Some(&of_node) == of_checker.as_ref() {
        return descendants(init);
    }

    // The parent of a process is in the same namespace or in an outer one, even for an orphan.
    let belongs_to_node = |pid: &Pid| {
        std::iter::once(*pid)
            .chain(ancestors(*pid))
            .map_while(namespace)
            .take_while(|namespace| Some(namespace) != of_checker.as_ref())
            .any(|namespace| namespace == of_node)
    };

    all().filter(|pid| *pid != init).filter(belongs_to_node).collect()
}

/// Kills all processes below `init`, which must adopt orphans, and waits until they have ended.
pub(crate) fn kill_descendants(init: Pid) {
    // The node must not serve while all processes of the machine are searched.
    for pid in listed_descendants(init) {
        // An error means that the process has ended.
        let _ = kill_process(pid, Signal::STOP);
    }
    loop {
        let mut running = descendants(init);
        // All stop first, so that none can react to the end of another. One that refuses signals,
        // such as sudo, would never end.
        running.retain(|pid| !has_ended(*pid) && kill_process(*pid, Signal::STOP).is_ok());
        if running.is_empty() {
            return;
        }
        for pid in running {
            // An error means that the process has ended.
            let _ = kill_process(pid, Signal::KILL);
        }
        thread::sleep(Duration::from_millis(1));
    }
}

pub(crate) fn descendants(init: Pid) -> Vec<Pid> {
    let parents = Vec::from_iter(all().filter_map(|pid| Some((pid, Stat::of(pid)?.parent?))));
    let mut found = vec![init];
    let mut next = 0;
    while let Some(&current) = found.get(next) {
        let children = parents.iter().filter(|(pid, parent)| *parent == current && *pid != init);
        found.extend(children.map(|(pid, _)| *pid));
        next += 1;
    }
    found.split_off(1)
}

/// The descendants as Linux lists them. Much faster than [`descendants`], but it may miss some while
/// processes end, and some kernels lack the lists.
fn listed_descendants(parent: Pid) -> Vec<Pid> {
    let mut found = Vec::new();
    let threads = fs::read_dir(format!("/proc/{}/task", parent.as_raw_nonzero()));
    for thread in threads.into_iter().flatten().filter_map(Result::ok) {
        let children = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
        for child in children.split(' ').filter_map(|pid| Pid::from_raw(pid.parse().ok()?)) {
            found.push(child);
            found.extend(listed_descendants(child));
        }
    }
    found
}

fn all() -> impl Iterator<Item = Pid> {
    let entries = fs::read_dir("/proc").into_iter().flatten().filter_map(Result::ok);
    entries.filter_map(|entry| Pid::from_raw(entry.file_name().to_str()?.parse().ok()?))
}

/// The main thread may be a zombie while other threads still hold the files of the process.
fn has_ended(pid: Pid) -> bool {
    let threads =
        fs::read_dir(format!("/proc/{}/task", pid.as_raw_nonzero())).map_or(0, Iterator::count);
    threads <= 1 && Stat::of(pid).is_none_or(|stat| matches!(stat.state, 'Z' | 'X'))
}

/// Whether a process is stopped or has ended.
pub(crate) fn is_stopped(pid: Pid) -> bool {
    Stat::of(pid).is_none_or(|stat| matches!(stat.state, 'T' | 'Z' | 'X'))
}

/// Whether a thread is in an uninterruptible wait, as for a lock of the kernel.
pub(crate) fn is_blocked(thread: Pid) -> bool {
    Stat::of(thread).is_none_or(|stat| stat.state == 'D')
}

/// The first fields of `/proc/PID/stat`.
struct Stat {
    state: char,
    parent: Option<Pid>,
}

impl Stat {
    /// `None` if the process has ended.
    fn of(pid: Pid) -> Option<Stat> {
        let bytes = fs::read(format!("/proc/{}/stat", pid.as_raw_nonzero())).ok()?;
        let text = String::from_utf8_lossy(&bytes);
        // The fields follow the name, which may contain anything.
        let mut fields = text.rsplit_once(") ")?.1.split(' ');
        let state = fields.next()?.chars().next()?;
        let parent = Pid::from_raw(fields.next()?.parse().ok()?);
        Some(Stat { state, parent })
    }
}

/// The parent of a process, then its parent, and so on.
fn ancestors(mut pid: Pid) -> impl Iterator<Item = Pid> {
    std::iter::from_fn(move || {
        pid = Stat::of(pid)?.parent?;
        Some(pid)
    })
}

fn namespace(pid: Pid) -> Option<PathBuf> {
    fs::read_link(format!("/proc/{}/ns/pid", pid.as_raw_nonzero())).ok()
}
