//! The standard input, output and error of one process of a node. They are named pipes, which a shell can
//! connect inside and outside of a sandbox. No call blocks.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

use mio::unix::SourceFd;
use mio::{Interest, Registry, Token};
use quorate_client::wire::NodeId;
use quorate_terminal::quoted;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{CWD, Mode, OFlags, mkfifoat, open};

/// The most bytes that wait for a node which does not read. Further messages are lost.
const BACKLOG_BYTES_MAX: usize = 64 << 20;

/// The size of a pipe.
pub(super) const CHUNK_BYTES: usize = 64 << 10;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stream {
    Input,
    Output,
    Error,
}

const STREAMS: [Stream; 3] = [Stream::Input, Stream::Output, Stream::Error];

pub(super) struct Pipes {
    pub node: NodeId,
    /// Unique in the run.
    number: usize,
    paths: [PathBuf; 3],
    files: [File; 3],
    /// For each stream from the node, the start of a line.
    partial: [Vec<u8>; 3],
    /// Whether each stream from the node has ended.
    has_ended: [bool; 3],
    backlog: VecDeque<u8>,
    awaits_room: bool,
}

/// The number of the pipes that have this token, and the stream.
pub(super) fn of_token(token: Token) -> (usize, Stream) {
    ((token.0 - 1) / 3, STREAMS[(token.0 - 1) % 3])
}

impl Pipes {
    pub(super) fn create(
        dir: &Path,
        node: NodeId,
        number: usize,
        registry: &Registry,
    ) -> io::Result<Pipes> {
        let paths = STREAMS.map(|stream| dir.join(format!("{number}.{}", stream as usize)));
        let create = |stream: Stream, access: OFlags| {
            let path = &paths[stream as usize];
            mkfifoat(CWD, path, Mode::RUSR | Mode::WUSR)?;
            io::Result::Ok(File::from(open(
                path,
                access | OFlags::NONBLOCK | OFlags::CLOEXEC,
                Mode::empty(),
            )?))
        };
        // A pipe can be opened only for writing when it has a reader.
        let files = [
            create(Stream::Input, OFlags::RDWR)?,
            create(Stream::Output, OFlags::RDONLY)?,
            create(Stream::Error, OFlags::RDONLY)?,
        ];
        let (partial, has_ended, backlog, awaits_room) = Default::default();
        let pipes = Pipes { node, number, paths, files, partial, has_ended, backlog, awaits_room };
        pipes.register(registry, Stream::Output, Interest::READABLE)?;
        pipes.register(registry, Stream::Error, Interest::READABLE).map(|()| pipes)
    }

    /// The words that connect a command of a shell.
    pub(crate) fn redirections(&self) -> String {
        let [input, output, error] =
            self.paths.each_ref().map(|path| quoted(&path.to_string_lossy()));
        format!("<{input} >{output} 2>{error}")
    }

    /// Adds a line for [`Pipes::flush`]. Returns `false` if too many wait.
    pub(super) fn push(&mut self, line: &[u8]) -> bool {
        let has_room = self.backlog.len() < BACKLOG_BYTES_MAX;
        if has_room {
            self.backlog.extend(line);
            self.backlog.push_back(b'\n');
        }
        has_room
    }

    /// Writes as much as the node takes.
    pub(super) fn flush(&mut self, registry: &Registry) -> io::Result<()> {
        while !self.backlog.is_empty() {
            match (&self.files[0]).write(self.backlog.as_slices().0) {
                Ok(size_bytes) => drop(self.backlog.drain(..size_bytes)),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) => return Err(error),
            }
        }
        // Otherwise each read of the node would wake the checker.
        match (std::mem::replace(&mut self.awaits_room, !self.backlog.is_empty()), self.awaits_room)
        {
            (false, true) => self.register(registry, Stream::Input, Interest::WRITABLE),
            (true, false) => registry.deregister(&mut SourceFd(&self.files[0].as_raw_fd())),
            _ => Ok(()),
        }
    }

    /// Reads once. Returns whole lines, and whether more may wait. Call it only after an event: before the node
    /// has opened the pipe, it seems to have ended.
    pub(super) fn read(&mut self, stream: Stream, buffer: &mut [u8]) -> (Vec<u8>, bool) {
        let partial = &mut self.partial[stream as usize];
        let size_bytes = match (&self.files[stream as usize]).read(buffer) {
            Ok(0) => {
                self.has_ended[stream as usize] = true;
                // A node that is killed may leave half a message.
                let last = std::mem::take(partial);
                return (if stream == Stream::Error { last } else { Vec::new() }, false);
            }
            Ok(size_bytes) => size_bytes,
            Err(error) => return (Vec::new(), error.kind() == ErrorKind::Interrupted),
        };
        let end =
            buffer[..size_bytes].iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
        let mut lines = Vec::new();
        if end > 0 || stream == Stream::Error && partial.len() >= CHUNK_BYTES {
            lines = std::mem::take(partial);
            lines.extend(&buffer[..end]);
        }
        partial.extend(&buffer[end..size_bytes]);
        // After a short read the pipe is empty, and the next write is a new event.
        (lines, size_bytes == buffer.len())
    }

    /// Whether a stream has bytes to read, or has ended.
    pub(crate) fn has_event(&self, stream: Stream) -> bool {
        let mut files = [PollFd::new(&self.files[stream as usize], PollFlags::IN)];
        poll(&mut files, Some(&Timespec::default())).is_ok_and(|count| count > 0)
    }

    /// The size of the lines that wait for the node.
    pub(crate) fn backlog_bytes(&self) -> usize {
        self.backlog.len()
    }

    /// What the node has printed after its last line end.
    pub(super) fn unfinished(&self) -> &[u8] {
        &self.partial[Stream::Output as usize]
    }

    pub(super) fn has_ended(&self, stream: Stream) -> bool {
        self.has_ended[stream as usize]
    }

    fn register(&self, registry: &Registry, stream: Stream, interest: Interest) -> io::Result<()> {
        let token = Token(1 + 3 * self.number + stream as usize);
        registry.register(&mut SourceFd(&self.files[stream as usize].as_raw_fd()), token, interest)
    }
}
