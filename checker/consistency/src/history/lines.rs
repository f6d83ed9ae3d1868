//! Reads formats with one event per line, on several threads.
//!
//! ```text
//!   file ──► blocks of lines ─┬─► thread 1: events ─┬─► operations, in the order of the file
//!                             └─► thread 2: events ─┘
//! ```

use std::io::Read;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread::{self, Scope};

use super::ReadError;
use super::event::{Arena, Event};
use super::plain;
use super::window::{Block, Line, Window};

/// Maximum number of threads. More would wait for the thread that takes the events.
const THREADS_MAX: usize = 3;

/// Number of blocks per thread that are read ahead. With only one, threads would wait for the next.
const BLOCKS_AHEAD: usize = 2;

self_cell::self_cell!(
    /// A block with its events, which borrow from its text, and the memory of their lists.
    struct Parsed {
        owner: (Block, Arena),
        #[not_covariant]
        dependent: Events,
    }
);

/// The events of a block with their line numbers, and the error that follows them, if any.
type Events<'a> = (&'a [(u64, Event<'a>)], Option<ReadError>);

/// The memory of a block and of its events. It is used again for a later block: to get new memory from
/// the system takes a tenth of the time.
type Memory = (Vec<u8>, Arena);

/// A function that parses a line, from which surrounding white space was removed. Returns `None` if
/// the line contains no event.
pub(super) type Parse = for<'a> fn(&'a Arena, &'a str) -> Result<Option<Event<'a>>, String>;

/// A line of a format that has other text between its events.
pub(super) enum Found<'a, 'e> {
    /// An event with its line number.
    Event(u64, &'a Event<'e>),
    /// A line that has no event, or is not UTF-8.
    Other(Line<'a>),
}

/// Passes every event of JSON lines and its line number to `take`, in the order of the file. `parse` gets
/// only the lines that are not [`plain`].
pub(super) fn read(
    window: &mut Window<impl Read>,
    parse: Parse,
    mut take: impl FnMut(u64, &Event<'_>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    read_blocks(window, Parser { parse, is_mixed: false }, |_, events, _| {
        events.iter().try_for_each(|(line, event)| take(*line, event))
    })
}

/// Passes every line to `take`, in the order of the file.
pub(super) fn read_mixed(
    window: &mut Window<impl Read>,
    parse: Parse,
    mut take: impl FnMut(Found<'_, '_>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    read_blocks(window, Parser { parse, is_mixed: true }, |block, events, end| {
        if events.len() == block.line_breaks && block.bytes().ends_with(b"\n") {
            return events.iter().try_for_each(|(line, event)| take(Found::Event(*line, event)));
        }
        let mut events = events.iter().peekable();
        block.lines().take_while(|line| line.number < end).try_for_each(|line| {
            match events.next_if(|(number, _)| *number == line.number) {
                Some((number, event)) => take(Found::Event(*number, event)),
                None => take(Found::Other(line)),
            }
        })
    })
}

#[derive(Clone, Copy)]
struct Parser {
    parse: Parse,
    /// Whether a line that is not UTF-8 is left to the caller, instead of being an error.
    is_mixed: bool,
}

/// Passes each block to `take`, with its events and the number of the first line that was not
/// parsed.
fn read_blocks(
    window: &mut Window<impl Read>,
    parse: Parser,
    mut take: impl FnMut(&Block, &[(u64, Event<'_>)], u64) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let mut take_all = |mut parsed: Parsed| -> Result<Memory, ReadError> {
        parsed.with_dependent_mut(|(block, _), (events, error)| {
            let end = match error {
                Some(ReadError::Malformed { line, .. }) => *line,
                _ => u64::MAX,
            };
            take(block, events, end)?;
            error.take().map_or(Ok(()), Err)
        })?;
        let (block, mut arena) = parsed.into_owner();
        arena.reset();
        Ok((block.memory, arena))
    };
    let threads = thread::available_parallelism().map_or(1, usize::from).min(THREADS_MAX);
    thread::scope(|scope| {
        let mut workers: Vec<Worker> = Vec::new();
        let (mut sent, mut taken) = (0, 0);
        let mut free: Vec<Memory> = Vec::new();
        // An error of the file is returned only after the events before it were taken.
        let mut end = None;
        loop {
            while end.is_none() && sent - taken < threads * BLOCKS_AHEAD {
                let (bytes, arena) = free.pop().unwrap_or_default();
                match window.next_block(bytes) {
                    // Starting a thread takes longer than parsing a short file.
                    Ok(Some(block)) if block.is_last && sent == 0 => {
                        return take_all(parsed(block, arena, parse)).map(|_| ());
                    }
                    Ok(Some(block)) => {
                        if workers.len() < threads {
                            workers.push(Worker::start(scope, parse));
                        }
                        workers[sent % threads]
                            .blocks
                            .send((block, arena))
                            .expect("it waits for blocks");
                        sent += 1;
                    }
                    Ok(None) => end = Some(Ok(())),
                    Err(error) => end = Some(Err(error)),
                }
            }
            if sent == taken {
                return end.expect("nothing else ends the loop above");
            }
            let parsed = workers[taken % threads].parsed.recv().expect("it returns every block");
            free.push(take_all(parsed)?);
            taken += 1;
        }
    })
}

/// A thread that parses blocks, in the order in which it receives them.
struct Worker {
    blocks: Sender<(Block, Arena)>,
    parsed: Receiver<Parsed>,
}

impl Worker {
    fn start<'scope>(scope: &'scope Scope<'scope, '_>, parse: Parser) -> Worker {
        let (blocks, received) = mpsc::channel();
        let (sender, results) = mpsc::channel();
        scope.spawn(move || {
            let blocks = received.into_iter().map(|(block, arena)| parsed(block, arena, parse));
            // Sending fails if the reader has stopped at an earlier event.
            let _ = blocks.map(|parsed| sender.send(parsed)).find(Result::is_err);
        });
        Worker { blocks, parsed: results }
    }
}

fn parsed(block: Block, arena: Arena, Parser { parse, is_mixed }: Parser) -> Parsed {
    Parsed::new((block, arena), |(block, arena)| {
        // A block of empty lines needs no room for events.
        let capacity = block.line_breaks.min(block.bytes().len() / 16) + 1;
        let mut events = bumpalo::collections::Vec::with_capacity_in(capacity, arena);
        for line in block.lines() {
            // Apart from `parse`, because copies of the event would take as long as to read it.
            if !is_mixed
                && let Ok(text) = line.text()
                && let Some(event) = plain::json(arena, text)
            {
                events.push((line.number, event));
                continue;
            }
            let text = line.text().or_else(|error| if is_mixed { Ok("") } else { Err(error) });
            // Files that were joined have a byte order mark at the start of each.
            let text = text.map(|text| text.trim_start_matches('\u{feff}'));
            let event = text.and_then(|text| match text.trim_ascii() {
                "" => Ok(None),
                text => parse(arena, text).map_err(|why| ReadError::malformed(line.number, why)),
            });
            match event {
                Ok(event) => events.extend(event.map(|event| (line.number, event))),
                Err(error) => return (events.into_bump_slice(), Some(error)),
            }
        }
        (events.into_bump_slice(), None)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::event::Process;
    use crate::history::jsonl;

    /// Reads `lines` events, of which the one in line `wrong` is invalid. Returns the number of
    /// events that were passed on, and the error.
    fn read_events(lines: u64, wrong: u64) -> (u64, Option<String>) {
        let line = |line| match line == wrong {
            true => String::from("{\"process\":0}\n"),
            false => {
                format!("{{\"process\":{line},\"type\":\"ok\",\"f\":\"write\",\"value\":1}}\n")
            }
        };
        let text: String = (1..=lines).map(line).collect();
        let mut count = 0;
        let result = jsonl::read(&mut Window::new(text.as_bytes()), |line, event| {
            count += 1;
            assert_eq!((line, event.process), (count, Process::Client(count)));
            Ok(())
        });
        (count, result.err().map(|error| error.to_string()))
    }

    #[test]
    #[ignore = "slow"]
    fn events_of_all_blocks_arrive_in_order_up_to_the_first_error() {
        // About 10 blocks.
        let all = 50_000;
        assert_eq!(read_events(all, 0), (all, None));
        for wrong in [1, all / 2, all] {
            let error = format!("line {wrong}: type is nil; expected invoke, ok, fail or info");
            assert_eq!(read_events(all, wrong), (wrong - 1, Some(error)));
        }
    }
}
