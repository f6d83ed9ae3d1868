//! Watches: streams of the changes of a range of names, in the order of their revisions.
//!
//! Acknowledgements and watchers each show a part of one log. The rules, in their order:
//!
//! 1. Acknowledged revisions differ, and grow with real time.
//! 2. Each stream is in order; see [`stream`].
//! 3. Each revision of a stream has the writes of one change, and is the same for all that show it.
//! 4. A stream has each known revision from its start to its last event or progress notification.
//!
//! A stream may lag or end at any time. Each watch is blamed only for its first violation.
//!
//! It is never a violation if a stream ends with `compacted`. If a change causes no event at all,
//! the revision in its reply is ignored.

use std::collections::BTreeMap;

use hashbrown::HashMap;

use super::{Cause, Found, Recorded, row};
use crate::history::objects::ObjectHistory;
use crate::history::watches::{Call, Change, Message, Revision, ShownWrite, Text, Watch};
use crate::history::watches::{Writes, shown};
use crate::history::{Rank, Values};
use crate::row::Row;

mod stream;

use stream::Stream;

/// A change with its record.
struct Writer<'a> {
    values: &'a Values,
    recorded: &'a Recorded,
    change: Change,
    has_failed: bool,
}

/// A watch that succeeded, with its record.
struct Watcher<'a> {
    values: &'a Values,
    recorded: &'a Recorded,
    watch: Watch,
}

/// The operation that first showed a revision.
#[derive(Clone, Copy)]
enum Witness<'a> {
    Writer(&'a Writer<'a>),
    Watcher(&'a Watcher<'a>),
}

/// The revisions that are known so far, and the changes that can explain further ones.
#[derive(Default)]
struct Log<'a> {
    revisions: BTreeMap<Revision, (&'a Writes, Witness<'a>)>,
    /// The change of each put, by name and value.
    puts: HashMap<(&'a Text, &'a Text), &'a Writer<'a>>,
    /// The revision of each change that has one, by the rank of its invocation.
    placed: HashMap<Rank, Revision>,
    /// For each name, the indeterminate deletions that explain no revision yet; the latest first.
    deletions: HashMap<&'a Text, Vec<&'a Writer<'a>>>,
}

/// A kind, a sentence, and the operations that prove it. The last one contradicts the others.
type Contradiction = (Cause, String, Vec<Row>);

/// Returns whether the history is vacuous. Fails with the rank of a malformed event, and the reason.
pub(super) fn check(
    history: &ObjectHistory,
    found: &mut Found<'_>,
) -> Result<bool, (Rank, String)> {
    let (writers, watchers) = parse(history, found.values)?;
    let streams: Vec<_> = watchers.iter().map(|watcher| Stream::of(&watcher.watch)).collect();
    let mut log = Log::of(&writers)?;
    let mut contradictions = log.acknowledge(&writers);
    let mut sound = Vec::new();
    for (watcher, stream) in watchers.iter().zip(&streams) {
        let stream = stream.as_ref().map_err(|disorder| {
            let sentence = format!("{}: {} {}", disorder.cause, watcher.name(), disorder.what);
            (disorder.cause, sentence, vec![watcher.row(&disorder.result)])
        });
        match stream.and_then(|stream| log.add(watcher, stream).map(|()| stream)) {
            Ok(stream) => sound.push((watcher, stream)),
            Err(contradiction) => contradictions.push(contradiction),
        }
    }
    contradictions.extend(sound.iter().filter_map(|(watcher, stream)| log.gap(watcher, stream)));
    for (cause, sentence, rows) in contradictions {
        found.violation(cause, sentence, rows);
    }
    let mut events = 0;
    for message in watchers.iter().flat_map(|watcher| &watcher.watch.messages) {
        match message {
            Message::Events(more) => events += more.len(),
            Message::Progress(_) => found.count("progress", 1),
            Message::Compacted(_) => found.count("compacted", 1),
        }
    }
    let mut unwatched = log.revisions;
    found.count("revisions", unwatched.len());
    for (revision, _) in streams.iter().flatten().flat_map(|stream| &stream.revisions) {
        unwatched.remove(revision);
    }
    found.count("never-watched", unwatched.len());
    found.count("events", events);
    Ok(events == 0)
}

/// Returns the changes, of which those that did not fail are ordered by invocation, and the watches,
/// ordered by completion.
fn parse<'a>(
    history: &'a ObjectHistory,
    values: &'a Values,
) -> Result<(Vec<Writer<'a>>, Vec<Watcher<'a>>), (Rank, String)> {
    let (mut writers, mut watchers) = (Vec::new(), Vec::new());
    for (operations, has_failed) in [(&history.operations, false), (&history.failed, true)] {
        for recorded in operations {
            let is_ok = !recorded.is_indeterminate();
            let rank = if is_ok { recorded.complete } else { recorded.invoke };
            match Call::parse(&recorded.action, values).map_err(|why| (rank, why))? {
                Call::Change(change) => {
                    writers.push(Writer { values, recorded, change, has_failed })
                }
                Call::Watch(watch) if is_ok => watchers.push(Watcher { values, recorded, watch }),
                Call::Watch(_) => {}
            }
        }
    }
    watchers.sort_by_key(|watcher| watcher.recorded.complete);
    Ok((writers, watchers))
}

impl<'a> Log<'a> {
    /// Creates a log without revisions. Fails if a name gets the same value twice.
    fn of(writers: &'a [Writer<'a>]) -> Result<Log<'a>, (Rank, String)> {
        let mut log = Log::default();
        for writer in writers.iter().rev() {
            let Change { writes, result } = &writer.change;
            for (name, value) in writes {
                if let Some(new) = value
                    && let Some(other) = log.puts.insert((name, new), writer)
                {
                    let write = ShownWrite(name, value);
                    let why = format!("{write} is put twice; each value of a name must be unique");
                    return Err((other.recorded.invoke.max(writer.recorded.invoke), why));
                }
                if value.is_none() && writes.len() == 1 && result.is_none() && !writer.has_failed {
                    log.deletions.entry(name).or_default().push(writer);
                }
            }
        }
        Ok(log)
    }

    /// Adds the acknowledged revisions, and returns the violations of rule 1.
    fn acknowledge(&mut self, writers: &'a [Writer<'a>]) -> Vec<Contradiction> {
        let acknowledged = writers.iter().filter_map(|writer| {
            let (revision, writes) = writer.change.result.as_ref()?;
            (!writes.is_empty()).then_some((*revision, writes, writer))
        });
        let mut acknowledged: Vec<_> = acknowledged.collect();
        acknowledged.sort_by_key(|(revision, ..)| *revision);
        let mut contradictions = Vec::new();
        // Of the changes with lower revisions, the one that was invoked last.
        let mut latest: Option<(Revision, &Writer<'_>)> = None;
        for (revision, writes, writer) in acknowledged {
            self.placed.insert(writer.recorded.invoke, revision);
            if let Some((_, Witness::Writer(twin))) = self.revisions.get(&revision) {
                let [one, other] = [twin.name(), writer.name()];
                let sentence = format!("reused revision: {one} and {other} both got {revision}");
                contradictions.push((
                    Cause::ReusedRevision,
                    sentence,
                    vec![twin.row(), writer.row()],
                ));
                continue;
            }
            self.revisions.insert(revision, (writes, Witness::Writer(writer)));
            match latest {
                Some((lower, later)) if writer.recorded.complete < later.recorded.invoke => {
                    let sentence = format!(
                        "revision went back: {} got {lower}, although {} had got {revision} before",
                        later.name(),
                        writer.name()
                    );
                    contradictions.push((
                        Cause::RevisionWentBack,
                        sentence,
                        vec![writer.row(), later.row()],
                    ));
                }
                Some((_, later)) if writer.recorded.invoke < later.recorded.invoke => {}
                _ => latest = Some((revision, writer)),
            }
        }
        contradictions
    }

    /// Adds the revisions of a stream. Fails with the first violation of rule 3.
    fn add(&mut self, watcher: &'a Watcher<'a>, stream: &'a Stream) -> Result<(), Contradiction> {
        for (revision, writes) in &stream.revisions {
            let seen = Seen { watcher, revision: *revision, writes };
            let writer = self.writer_of(&seen)?;
            if let Some((known, witness)) = self.revisions.get(revision) {
                seen.compare(known, *witness)?;
                continue;
            }
            let writer = writer.map_or_else(|| self.take_deletion(&seen), Ok)?;
            seen.fit(writer)?;
            self.placed.insert(writer.recorded.invoke, *revision);
            self.revisions.insert(*revision, (writes, Witness::Watcher(watcher)));
        }
        Ok(())
    }

    /// Returns the change of a put in `seen`; `None` if there are only deletions. Fails if any put
    /// cannot have this revision.
    fn writer_of(&self, seen: &Seen<'a>) -> Result<Option<&'a Writer<'a>>, Contradiction> {
        let mut first = None;
        for (name, value) in seen.writes {
            let Some(new) = value else { continue };
            let write = ShownWrite(name, value);
            let Some(&writer) = self.puts.get(&(name, new)) else {
                return Err(seen.blame(Cause::InventedEvent, write, "which no client wrote", []));
            };
            if writer.has_failed {
                let why = format!("although {} failed", writer.name());
                return Err(seen.blame(Cause::FailedChange, write, &why, [writer.row()]));
            }
            seen.check_time(writer)?;
            let placed = self.placed.get(&writer.recorded.invoke);
            match placed.filter(|other| **other != seen.revision) {
                Some(other) if writer.change.result.is_some() => {
                    let why = format!("but {} got revision {other}", writer.name());
                    return Err(seen.blame(Cause::WrongRevision, write, &why, [writer.row()]));
                }
                Some(other) => {
                    let (writes, witness) = self.revisions[other];
                    let why = format!("and {} has it at {other}", witness.name());
                    let rows = [writer.row(), witness.row(*other, writes)];
                    return Err(seen.blame(Cause::RepeatedChange, write, &why, rows));
                }
                None => first = first.or(Some(writer)),
            }
        }
        Ok(first)
    }

    /// Takes the change that explains a revision without puts. Watches arrive in the order of their
    /// completions, so the earliest deletion is the best choice.
    fn take_deletion(&mut self, seen: &Seen<'a>) -> Result<&'a Writer<'a>, Contradiction> {
        let (name, value) = seen.writes.first_key_value().expect("a revision has an event");
        let is_in_time = |it: &mut &Writer<'_>| it.recorded.invoke < seen.watcher.recorded.complete;
        self.deletions.get_mut(name).and_then(|left| left.pop_if(is_in_time)).ok_or_else(|| {
            let why = "but no deletion can have that revision";
            seen.blame(Cause::InventedEvent, ShownWrite(name, value), why, [])
        })
    }

    /// Returns the first violation of rule 4.
    fn gap(&self, watcher: &Watcher<'_>, stream: &Stream) -> Option<Contradiction> {
        let end = stream.last().max(stream.progress)?;
        let mut received = stream.revisions.iter().map(|(revision, _)| *revision).peekable();
        let known = self.revisions.range(watcher.watch.from..);
        let mut known = known.take_while(|(revision, _)| **revision <= end);
        let (&lost, &(writes, witness)) =
            known.find(|(revision, _)| received.next_if_eq(*revision).is_none())?;
        let (cause, got) = match received.next() {
            Some(next) => (Cause::LostEvent, format!("revision {next}")),
            None => (Cause::EarlyProgress, format!("progress {end}")),
        };
        let [watch, other] = [watcher.name(), witness.name()];
        let sentence = format!("{cause}: {watch} got {got} without revision {lost} of {other}");
        let result = format!("{got} without {lost}");
        Some((cause, sentence, vec![witness.row(lost, writes), watcher.row(&result)]))
    }
}

/// A revision, as one watcher received it.
struct Seen<'a> {
    watcher: &'a Watcher<'a>,
    revision: Revision,
    writes: &'a Writes,
}

impl Seen<'_> {
    /// Fails unless the writes are those that are `known` of the revision.
    fn compare(&self, known: &Writes, witness: Witness<'_>) -> Result<(), Contradiction> {
        if known == self.writes {
            return match witness {
                Witness::Writer(writer) => self.check_time(writer),
                Witness::Watcher(_) => Ok(()),
            };
        }
        let is_part = self.writes.iter().all(|(name, value)| known.get(name) == Some(value));
        let cause = if is_part { Cause::IncompleteRevision } else { Cause::DifferentEvents };
        let why = format!("but {} has {} there", witness.name(), shown(known));
        Err(self.blame(cause, shown(self.writes), &why, [witness.row(self.revision, known)]))
    }

    /// Fails unless the writes can be those of `writer`, whose deletions may have found nothing.
    fn fit(&self, writer: &Writer<'_>) -> Result<(), Contradiction> {
        let absent_from = |writes: &Writes, name, value| writes.get(name) != Some(value);
        let requested = &writer.change.writes;
        if let Some((name, value)) =
            self.writes.iter().find(|it| absent_from(requested, it.0, it.1))
        {
            let why = format!("together with {}, which lacks it", writer.name());
            return Err(self.blame(
                Cause::InventedEvent,
                ShownWrite(name, value),
                &why,
                [writer.row()],
            ));
        }
        let mut puts = requested.iter().filter(|(_, value)| value.is_some());
        let Some((name, value)) = puts.find(|it| absent_from(self.writes, it.0, it.1)) else {
            return Ok(());
        };
        let why = format!("without {} of {}", ShownWrite(name, value), writer.name());
        Err(self.blame(Cause::IncompleteRevision, shown(self.writes), &why, [writer.row()]))
    }

    /// Fails if the watch ended before `writer` started.
    fn check_time(&self, writer: &Writer<'_>) -> Result<(), Contradiction> {
        if writer.recorded.invoke < self.watcher.recorded.complete {
            return Ok(());
        }
        let why = format!("before {} was invoked", writer.name());
        Err(self.blame(Cause::InventedEvent, shown(self.writes), &why, [writer.row()]))
    }

    /// Blames the watcher for the events `got`. `others`: the operations that contradict them.
    fn blame(
        &self,
        cause: Cause,
        got: impl std::fmt::Display,
        why: &str,
        others: impl IntoIterator<Item = Row>,
    ) -> Contradiction {
        let Seen { watcher, revision, writes } = *self;
        let sentence =
            format!("{cause}: {} got {got} at revision {revision}, {why}", watcher.name());
        let own = Witness::Watcher(watcher).row(revision, writes);
        (cause, sentence, others.into_iter().chain([own]).collect())
    }
}

impl Writer<'_> {
    fn name(&self) -> String {
        format!("process {}'s change", self.values.who(self.recorded.process))
    }

    fn row(&self) -> Row {
        let [call, result] = self.change.describe();
        let row = row(self.recorded, call, result);
        if self.has_failed { Row { result: String::from("failed"), ..row } } else { row }
    }
}

impl Watcher<'_> {
    fn name(&self) -> String {
        format!(
            "process {}'s watch from {}",
            self.values.who(self.recorded.process),
            self.watch.from
        )
    }

    /// `result`: the part of its messages that matters.
    fn row(&self, result: &str) -> Row {
        let [call, _] = self.watch.describe();
        row(self.recorded, call, result)
    }
}

impl Witness<'_> {
    fn name(self) -> String {
        match self {
            Witness::Writer(writer) => writer.name(),
            Witness::Watcher(watcher) => watcher.name(),
        }
    }

    /// The operation, as far as it shows that `revision` has these `writes`.
    fn row(self, revision: Revision, writes: &Writes) -> Row {
        match self {
            Witness::Writer(writer) => writer.row(),
            Witness::Watcher(watcher) => watcher.row(&format!("{revision}: {}", shown(writes))),
        }
    }
}
