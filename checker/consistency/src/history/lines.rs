//! Reads formats whose events end with a line, on several threads.
//!
//! ```text
//!   file ──► blocks of lines ─┬─► thread 1: events ─┬─► operations, in the order of the file
//!                             └─► thread 2: events ─┘
//! ```

use std::io::Read;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread::{self, Scope};

use super::event::{Arena, Event};
use super::sequence::{Place, Sequence, whole_values};
use super::window::{Block, Line, Window, valid_text, whole_lines};
use super::{ReadError, jsonl};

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

/// Passes every event in JSON and its line number to `take`, in the order of the file.
pub(super) fn read_json(
    window: &mut Window<impl Read>,
    mut take: impl FnMut(u64, &Event<'_>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    read_blocks(window, Parser::Json, |_, events, _| {
        events.iter().try_for_each(|(line, event)| take(*line, event))
    })
}

/// Passes every line to `take`, in the order of the file.
pub(super) fn read_mixed(
    window: &mut Window<impl Read>,
    parse: Parse,
    mut take: impl FnMut(Found<'_, '_>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    read_blocks(window, Parser::Lines(parse), |block, events, end| {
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
enum Parser {
    Json,
    /// Parses each line that is UTF-8.
    Lines(Parse),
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
    let whole = match parse {
        Parser::Json => whole_values,
        Parser::Lines(_) => whole_lines,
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
                match window.next_block(bytes, whole) {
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

fn parsed(block: Block, arena: Arena, parser: Parser) -> Parsed {
    Parsed::new((block, arena), |(block, arena)| {
        // A block of empty lines needs no room for events.
        let capacity = block.line_breaks.min(block.bytes().len() / 16) + 1;
        let mut events = bumpalo::collections::Vec::with_capacity_in(capacity, arena);
        let push = |line, event| {
            events.push((line, event));
            Ok(())
        };
        let result = match parser {
            Parser::Json => parse_json(block, arena, push),
            Parser::Lines(parse) => parse_lines(block, arena, parse, push),
        };
        (events.into_bump_slice(), result.err())
    })
}

fn parse_json<'a>(
    block: &'a Block,
    arena: &'a Arena,
    take: impl FnMut(u64, Event<'a>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let rest = valid_text(block.bytes(), block.line)?;
    let mut sequence = Sequence { rest, line: block.line, place: Place::Outside };
    jsonl::take_events(&mut sequence, arena, take)?;
    sequence.finish()
}

fn parse_lines<'a>(
    block: &'a Block,
    arena: &'a Arena,
    parse: Parse,
    mut take: impl FnMut(u64, Event<'a>) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    for line in block.lines() {
        // Files that were joined have a byte order mark at the start of each.
        let text = line.text().unwrap_or_default().trim_start_matches('\u{feff}').trim_ascii();
        if !text.is_empty()
            && let Some(event) =
                parse(arena, text).map_err(|why| ReadError::malformed(line.number, why))?
        {
            take(line.number, event)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::event::Process;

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
