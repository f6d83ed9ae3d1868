//! The order within one stream of a watcher: revisions grow from the requested one, each arrives in
//! one message, and a progress notification lies between the events before and after it.

use super::Cause;
use crate::history::watches::{Event, Message, Revision, ShownWrite, Watch, Writes};

/// The contents of a stream that is in order.
#[derive(Default)]
pub(super) struct Stream {
    /// The writes of each revision, ascending.
    pub revisions: Vec<(Revision, Writes)>,
    /// The highest revision of a progress notification.
    pub progress: Option<Revision>,
}

/// The first message of a stream that is out of order.
pub(super) struct Disorder {
    pub cause: Cause,
    /// The end of a sentence whose subject is the watch.
    pub what: String,
    /// The part of the stream that shows it.
    pub result: String,
}

impl Stream {
    pub(super) fn of(watch: &Watch) -> Result<Stream, Disorder> {
        let mut stream = Stream::default();
        for message in &watch.messages {
            match message {
                Message::Events(events) => {
                    let earlier = stream.revisions.len();
                    events.iter().try_for_each(|event| stream.add(event, watch.from, earlier))?;
                }
                Message::Progress(revision) => stream.advance(*revision)?,
                Message::Compacted(_) => {}
            }
        }
        Ok(stream)
    }

    /// `from`: the requested revision. `earlier`: the number of revisions in earlier messages.
    fn add(&mut self, event: &Event, from: Revision, earlier: usize) -> Result<(), Disorder> {
        let &Event { revision, ref name, ref value } = event;
        let write = ShownWrite(name, value);
        let disorder = |cause, why: &str, before: String| {
            let what = format!("got {write} at revision {revision}{why}");
            Err(Disorder { cause, what, result: format!("{before}{revision}: {write}") })
        };
        let place = self.revisions.binary_search_by_key(&revision, |(revision, _)| *revision);
        let last = self.last();
        match place {
            _ if revision < from => {
                return disorder(
                    Cause::RepeatedEvent,
                    ", which is before its start",
                    String::new(),
                );
            }
            Ok(at) if self.revisions[at].1.contains_key(name) => {
                let why = ", although it had an event of that name and revision already";
                return disorder(Cause::RepeatedEvent, why, format!("{revision}, then "));
            }
            Ok(at) if at < earlier => {
                let why = ", but other events of that revision in an earlier message";
                return disorder(Cause::SplitRevision, why, format!("{revision}, then "));
            }
            _ => {}
        }
        if let Some(last) = last.filter(|last| revision < *last) {
            return disorder(
                Cause::ReorderedEvent,
                &format!(" after {last}"),
                format!("{last}, then "),
            );
        }
        if let Some(progress) = self.progress.filter(|progress| revision <= *progress) {
            let why = format!(" after progress {progress}");
            return disorder(Cause::EarlyProgress, &why, format!("progress {progress}, then "));
        }
        if last != Some(revision) {
            self.revisions.push((revision, Writes::new()));
        }
        let (_, writes) = self.revisions.last_mut().expect("the revision was added");
        writes.insert(name.clone(), value.clone());
        Ok(())
    }

    fn advance(&mut self, progress: Revision) -> Result<(), Disorder> {
        // A client that resumed after this notification would get events again.
        if let Some(last) = self.last().filter(|last| progress < *last) {
            let what = format!("got progress {progress} after revision {last}");
            let result = format!("{last}, then progress {progress}");
            return Err(Disorder { cause: Cause::LateProgress, what, result });
        }
        self.progress = self.progress.max(Some(progress));
        Ok(())
    }

    /// The revision of the last event.
    pub(super) fn last(&self) -> Option<Revision> {
        self.revisions.last().map(|(revision, _)| *revision)
    }
}
