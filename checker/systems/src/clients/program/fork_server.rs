//! Starts the Python clients of a deterministic run as forks of one process, which has their imports. A run
//! starts dozens of instances, and in virtual time, these imports would be half of its work.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Write};
use std::os::fd::{AsRawFd, BorrowedFd};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::Mutex;

use quorate_scheduler::guest;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, getpid, set_child_subreaper};
use serde_json::json;

use super::{Launch, START};
use crate::assertions;
use crate::lock::lock;

const PROGRAM: &str = include_str!("fork_server.py");

/// The options of Python that mean the same with `-c`.
const OPTION_LETTERS: &str = "BEOSsu";

/// The most bytes that a pipe delivers in one piece.
const REQUEST_BYTES_MAX: usize = 4096;

/// The server of each command; `None` if it has failed or refused.
static SERVERS: Mutex<BTreeMap<Vec<String>, Option<Server>>> = Mutex::new(BTreeMap::new());

struct Server {
    child: Child,
    requests: ChildStdin,
    replies: BufReader<ChildStdout>,
}

/// Starts an instance as a child of this process, in a process group of its own. `files`: its standard
/// input, output and error. `None` if the caller must start it as usual, which then reports any error.
pub(super) fn start(launch: &Launch, files: [BorrowedFd<'_>; 3]) -> Option<Pid> {
    if !guest::is_scheduled() {
        return None;
    }
    let script_position = script_position(&launch.words)?;
    let mut servers = lock(&SERVERS);
    let server = servers
        .entry(launch.words.clone())
        .or_insert_with(|| Server::start(launch, script_position, files[2]).ok());
    let pid = server.as_mut()?.fork(launch, files);
    if pid.is_none() {
        *server = None;
    }
    pid
}

/// The position of the script in a command such as `python3 -S client.py ARGUMENT`. `None` for another
/// command.
fn script_position(words: &[String]) -> Option<usize> {
    let program = Path::new(words.first()?).file_name()?.to_str()?;
    if !program.strip_prefix("python")?.chars().all(|c| c.is_ascii_digit() || c == '.') {
        return None;
    }
    let is_option = |word: &&String| {
        word.strip_prefix('-')
            .is_some_and(|letters| letters.chars().all(|c| OPTION_LETTERS.contains(c)))
    };
    let position = 1 + words[1..].iter().take_while(is_option).count();
    words
        .get(position)
        .is_some_and(|word| word.ends_with(".py") && !word.starts_with('-'))
        .then_some(position)
}

impl Server {
    /// `errors`: the file for the standard error of the imports.
    fn start(
        launch: &Launch,
        script_position: usize,
        errors: BorrowedFd<'_>,
    ) -> io::Result<Server> {
        set_child_subreaper(Some(getpid()))?;
        let (python, script) = launch.words.split_at(script_position);
        let mut command = Command::new(&python[0]);
        command.args(&python[1..]).args(["-c", PROGRAM]).args(script);
        command.current_dir(&launch.dir).envs(launch.variables.iter().cloned()).process_group(0);
        // Those files belong to the first instance.
        for name in assertions::VARIABLES {
            command.env_remove(name);
        }
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(errors.try_clone_to_owned()?);

        let mut child = command.spawn()?;
        let requests = child.stdin.take().expect("it is piped");
        let replies = BufReader::new(child.stdout.take().expect("it is piped"));
        Ok(Server { child, requests, replies })
    }

    fn fork(&mut self, launch: &Launch, files: [BorrowedFd<'_>; 3]) -> Option<Pid> {
        let files =
            files.map(|file| format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd()));
        let variables = BTreeMap::from_iter(launch.variables.iter().cloned());
        let request = json!({ "files": files, "variables": variables }).to_string();
        if request.len() > REQUEST_BYTES_MAX {
            return None;
        }
        self.requests.write_all(request.as_bytes()).ok()?;

        let timeout = Timespec::try_from(START).ok()?;
        let mut replies = [PollFd::new(self.replies.get_ref(), PollFlags::IN)];
        poll(&mut replies, Some(&timeout)).ok().filter(|count| *count > 0)?;
        let mut line = String::new();
        self.replies.read_line(&mut line).ok()?;
        Pid::from_raw(line.trim_end().parse().ok()?)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // Errors mean that it has ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_python_commands_have_a_script() {
        for (command, expected) in [
            ("python3 client.py a.py", Some(1)),
            ("/usr/bin/python3.12 -BS -u client.py", Some(3)),
            ("python3 -m client.py", None),
            ("python3 -I client.py", None),
            ("python-wrapper client.py", None),
            ("python3", None),
        ] {
            let words = Vec::from_iter(command.split(' ').map(String::from));
            assert_eq!(script_position(&words), expected, "{command}");
        }
    }
}
