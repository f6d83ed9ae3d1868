//! The attempts on one part since its latest success. Each outage of any part comes from here.

use std::collections::BTreeMap;
use std::ops::Range;

use super::{End, OUTAGE_NS_MIN, Outage, Part, STALL_NS_MIN};

#[derive(Default)]
pub(super) struct Track {
    /// The completion of the latest success.
    pub served_ns: Option<u64>,
    /// The latest invocation of an operation that has succeeded.
    pub confirmed_ns: Option<u64>,
    /// The latest invocation of an attempt.
    pub tried_ns: Option<u64>,
    /// The end of the latest outage.
    pub returned_ns: u64,
    /// Of a key: whether an attempt has failed again that [`Track::note_retry`] has seen.
    pub stays_out: bool,
    /// The invocations of the first failure, and of the first such attempt.
    missed_ns: Option<u64>,
    retried_ns: Option<u64>,
    /// By their processes. An attempt that a success has overtaken is dropped, because only its request may be lost.
    pending: BTreeMap<u64, Pending>,
    /// The attempts that have ended without a success.
    failed: Option<Outage>,
}

#[derive(Clone, Copy)]
struct Pending {
    invoked_ns: u64,
    is_probe: bool,
}

impl Track {
    pub(super) fn invoke(&mut self, process: u64, invoked_ns: u64, is_probe: bool) {
        self.pending.insert(process, Pending { invoked_ns, is_probe });
        self.tried_ns = self.tried_ns.max(Some(invoked_ns));
    }

    /// Notes if an attempt on a key comes long after its first failure, and after a success on another key.
    /// `confirmed_ns`: that of all keys.
    pub(crate) fn note_retry(&mut self, confirmed_ns: Option<u64>, now_ns: u64) {
        if self.missed_ns.is_some_and(|missed_ns| {
            Some(missed_ns) < confirmed_ns && missed_ns + OUTAGE_NS_MIN <= now_ns
        }) {
            self.retried_ns.get_or_insert(now_ns);
        }
    }

    /// Notes a success, and returns the outage that it ends.
    pub(super) fn serve(
        &mut self,
        part: Part,
        process: Option<u64>,
        time_ns: Range<u64>,
        node: Option<u16>,
    ) -> Option<Outage> {
        let now_ns = time_ns.end;
        let mut outage = self.outage_until(part, process, now_ns);
        if let Some(outage) = &mut outage {
            outage.end = End::Served(node);
            let own = process.and_then(|process| self.pending.get(&process));
            if let Some(own) = own.filter(|own| own.has_waited(now_ns)) {
                outage.latency_ns = now_ns - own.invoked_ns;
            }
            self.returned_ns = now_ns;
        }

        *self = Track {
            served_ns: Some(now_ns),
            confirmed_ns: self.confirmed_ns.max(Some(time_ns.start)),
            tried_ns: self.tried_ns,
            returned_ns: self.returned_ns,
            ..Track::default()
        };
        outage
    }

    /// Notes the end of an attempt without a success. Without an `error`, only its wait counts.
    pub(super) fn fail(
        &mut self,
        part: Part,
        process: u64,
        error: Option<&str>,
        period: usize,
        now_ns: u64,
    ) {
        let Some(attempt) = self.pending.remove(&process) else { return };
        if error.is_none() && !attempt.has_waited(now_ns) {
            return;
        }
        let first = Outage::new(part, attempt.invoked_ns, self.served_ns.unwrap_or(0));
        let outage = self.failed.get_or_insert(first);
        outage.add_attempt(attempt.invoked_ns, attempt.is_probe);
        outage.unserved_ns = outage.unserved_ns.max(attempt.invoked_ns);
        outage.failed_ns = now_ns;

        let Some(error) = error else { return };
        error.clone_into(&mut outage.last_error);
        self.missed_ns.get_or_insert(attempt.invoked_ns);
        self.stays_out |=
            self.retried_ns.is_some_and(|retried_ns| retried_ns <= attempt.invoked_ns);
        match outage.failures.last_mut() {
            Some((latest, count)) if *latest == period => *count += 1,
            _ => outage.failures.push((period, 1)),
        }
    }

    /// Ends the outage at its last evidence.
    pub(crate) fn abandon(&mut self) -> Option<Outage> {
        self.failed.take().map(Outage::unwatched)
    }

    /// The outage that lasts at `now_ns`.
    pub(super) fn outage(&self, part: Part, now_ns: u64) -> Option<Outage> {
        self.outage_until(part, None, now_ns)
    }

    /// `served`: the process whose attempt succeeds at `now_ns`.
    fn outage_until(&self, part: Part, served: Option<u64>, now_ns: u64) -> Option<Outage> {
        let mut waiting =
            Vec::from_iter(self.pending.iter().filter(|(_, attempt)| attempt.has_waited(now_ns)));
        waiting.sort_by_key(|(_, attempt)| attempt.invoked_ns);

        let mut outage = self.failed.clone();
        for (process, attempt) in waiting {
            let first = || Outage::new(part, attempt.invoked_ns, self.served_ns.unwrap_or(0));
            let outage = outage.get_or_insert_with(first);
            // A slow system lets each attempt wait, and the service may have returned long before this attempt.
            let shown_ns = outage.unserved_ns + (now_ns - attempt.invoked_ns);
            let latest_ns = if served == Some(*process) { now_ns } else { attempt.invoked_ns };
            outage.add_attempt(attempt.invoked_ns, attempt.is_probe);
            outage.unserved_ns = outage.unserved_ns.max(latest_ns.min(shown_ns));
        }
        let mut outage = outage?;
        outage.time_ns.end = now_ns.max(outage.unserved_ns);
        Some(outage)
    }

    /// The invocation of the first attempt that has failed or is pending.
    pub(super) fn start_ns(&self) -> Option<u64> {
        let pending = self.pending.values().map(|attempt| attempt.invoked_ns);
        pending.chain(self.failed.as_ref().map(|outage| outage.time_ns.start)).min()
    }

    /// The end of the latest failure, unless an attempt is pending.
    pub(crate) fn idle_since_ns(&self) -> Option<u64> {
        if self.pending.is_empty() { Some(self.failed.as_ref()?.failed_ns) } else { None }
    }

    /// Notes that a node has not served a probe during the outage, if there is one.
    pub(crate) fn add_tried_node(&mut self, node: Option<u16>) {
        if let Some(outage) = &mut self.failed {
            outage.tried_nodes.insert(node);
        }
    }

    /// Whether the latest attempt is pending.
    pub(super) fn is_waiting(&self) -> bool {
        self.pending.values().any(|attempt| Some(attempt.invoked_ns) == self.tried_ns)
    }
}

impl Pending {
    fn has_waited(&self, now_ns: u64) -> bool {
        now_ns.saturating_sub(self.invoked_ns) >= STALL_NS_MIN
    }
}

impl Outage {
    pub(super) fn unwatched(self) -> Outage {
        Outage { time_ns: self.time_ns.start..self.unserved_ns, end: End::Unwatched, ..self }
    }
}
