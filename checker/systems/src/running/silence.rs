//! Watches whether a command that claims a failover keeps its node from serving until the heal. The exit code of a
//! command does not show that: it may have hit no process, or a supervisor may restart the node.
//!
//! A node that is killed or paused must answer no read. A sound node behind a partition may still answer, with a
//! refusal or with an old value, so it must only complete no write.

use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use std::{io, thread};

use quorate_client::wire::NodeId;

use super::Connector;
use crate::clients::{Access, Client};
use crate::described::PROBED_KEY;
use crate::faults::{CommandEffect, Kind};
use crate::lock::lock;
use crate::workloads::{Completion, Operation, register};

const PROBE_INTERVAL: Duration = Duration::from_millis(20);
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// The time between probes at a node that has stopped. Each may start a client program.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// The command waits this long at most for the first probe. That probe may start a client program, and a watch
/// that starts after the command cannot tell what the command has changed.
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// Probes one node until the watch is dropped. The probes are not in the history.
pub(super) struct SilenceWatch {
    probes: Arc<Mutex<Probes>>,
    _stop: Sender<()>,
}

/// How a probe has ended.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Reply {
    Served,
    /// It has failed at once, for this reason.
    Refused(String),
    Missing,
}

/// What the probes so far show.
#[derive(Default)]
struct Probes {
    /// A partition need not change how a backup refuses, and claims no failover there.
    is_partition: bool,
    /// The reply before the command, and the time that it took.
    first: Option<(Reply, Duration)>,
    /// The start of the probe that has not ended yet.
    pending: Option<Instant>,
    command_ended: Option<Instant>,
    /// What the probes show that have started after the end of the command.
    shown: Option<CommandEffect>,
    /// Whether the node has stopped after the command, and then served again.
    has_returned: bool,
}

impl SilenceWatch {
    /// Call it before the command, which stands for `alias`. Fails if no thread or client can be created.
    pub(super) fn start(
        connector: Arc<dyn Connector>,
        alias: Kind,
        node: NodeId,
        prefix: &str,
    ) -> io::Result<SilenceWatch> {
        let probe = if !alias.stops_node() && connector.has_pinned_writes() {
            register::write(PROBED_KEY, String::from("1"))
        } else {
            register::read(PROBED_KEY)
        };
        let probe = probe.with_key_prefix(prefix);
        let access = Access { client: 0, node, is_pinned: true, timeout: PROBE_TIMEOUT };

        let probes =
            Arc::new(Mutex::new(Probes { is_partition: !alias.stops_node(), ..Probes::default() }));
        let shared = probes.clone();
        let (stop, stopped) = mpsc::channel();
        let (ready, is_ready) = mpsc::channel();
        thread::Builder::new().spawn(move || match connector.client(&access) {
            Ok(client) => keep_probing(client, alias, &probe, &shared, ready, &stopped),
            Err(error) => drop(ready.send(error)),
        })?;

        match is_ready.recv_timeout(START_TIMEOUT) {
            Ok(error) => Err(error),
            Err(_) => Ok(SilenceWatch { probes, _stop: stop }),
        }
    }

    pub(crate) fn note_end_of_command(&self) {
        lock(&self.probes).command_ended = Some(Instant::now());
    }

    pub(super) fn effect(&self) -> CommandEffect {
        lock(&self.probes).effect(Instant::now())
    }
}

/// Drops `ready` after the first probe.
fn keep_probing(
    mut client: Box<dyn Client>,
    alias: Kind,
    probe: &Operation,
    probes: &Mutex<Probes>,
    ready: Sender<io::Error>,
    stopped: &Receiver<()>,
) {
    let mut ready = Some(ready);
    loop {
        let started = Instant::now();
        lock(probes).pending = Some(started);
        let completion = client.perform(0, probe);
        let is_served = completion.is_ok() || (alias.stops_node() && client.was_redirected());
        let reply = match &completion {
            _ if is_served => Reply::Served,
            Completion::NotExecuted(why) if started.elapsed() < PROBE_TIMEOUT / 2 => {
                Reply::Refused(why.clone())
            }
            _ => Reply::Missing,
        };
        lock(probes).end_probe(reply, Instant::now());
        ready.take();

        let interval = if is_served { PROBE_INTERVAL } else { RETRY_INTERVAL };
        if stopped.recv_timeout(interval) != Err(RecvTimeoutError::Timeout) {
            return;
        }
        if matches!(completion, Completion::Indeterminate(_)) {
            // If this fails, so does the next probe.
            let _ = client.reconnect();
        }
    }
}

impl Probes {
    fn end_probe(&mut self, reply: Reply, now: Instant) {
        let started = self.pending.take().expect("a probe has started");
        let (first, _) = self.first.get_or_insert((reply.clone(), now - started));
        if self.command_ended.is_none_or(|ended| started < ended) {
            return;
        }

        self.has_returned |= reply == Reply::Served && self.shown == Some(CommandEffect::Seen);
        self.shown = Some(match reply {
            Reply::Served => CommandEffect::Absent,
            Reply::Refused(_) if reply == *first && !self.is_partition => {
                CommandEffect::Unobservable
            }
            _ => CommandEffect::Seen,
        });
    }

    fn effect(&self, now: Instant) -> CommandEffect {
        match self.shown {
            _ if self.has_returned => CommandEffect::Absent,
            // To await the timeout of the probe would prolong a short pause. A later reply corrects this.
            None if self.is_unanswered(now) => CommandEffect::Seen,
            None => CommandEffect::Pending,
            Some(CommandEffect::Absent) if self.is_unanswered(now) => CommandEffect::Pending,
            Some(shown) => shown,
        }
    }

    /// Whether the pending probe has waited since the command for much longer than the first one took.
    fn is_unanswered(&self, now: Instant) -> bool {
        let (Some(started), Some(ended), Some((first, took))) =
            (self.pending, self.command_ended, &self.first)
        else {
            return false;
        };
        let usual = if *first == Reply::Missing { Duration::ZERO } else { *took };
        now > started.max(ended) + RETRY_INTERVAL + 3 * usual
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;
    use CommandEffect::{Absent, Pending, Seen, Unobservable};

    /// Returns the effect at the heal, which waits for a pending one. The times are in milliseconds, and the command
    /// ends at 1,000. `node`: returns the duration and the reply of a probe that starts at a time.
    fn effect_at(heal_ms: u64, node: impl Fn(u64) -> (u64, Reply)) -> CommandEffect {
        let zero = Instant::now();
        let at = |ms| zero + Duration::from_millis(ms);
        let mut probes = Probes { command_ended: Some(at(1_000)), ..Probes::default() };
        let mut start_ms = 0;
        let mut pending = None;
        for now_ms in 0..heal_ms + 2_000 {
            if now_ms == start_ms {
                probes.pending = Some(at(now_ms));
                pending = Some(node(now_ms));
            }
            if let Some((_, reply)) = pending.take_if(|(took_ms, _)| start_ms + *took_ms == now_ms)
            {
                start_ms = now_ms + if reply == Reply::Served { 20 } else { 200 };
                probes.end_probe(reply, at(now_ms));
            }
            if now_ms >= heal_ms && probes.effect(at(now_ms)) != Pending {
                return probes.effect(at(now_ms));
            }
        }
        Pending
    }

    fn refused(why: &str) -> (u64, Reply) {
        (1, Reply::Refused(why.to_string()))
    }

    fn killed(down_ms: &Range<u64>) -> impl Fn(u64) -> (u64, Reply) {
        |now_ms| if down_ms.contains(&now_ms) { refused("down") } else { (2, Reply::Served) }
    }

    fn paused(down_ms: &Range<u64>) -> impl Fn(u64) -> (u64, Reply) {
        |now_ms| match down_ms.end.saturating_sub(now_ms) {
            _ if !down_ms.contains(&now_ms) => (2, Reply::Served),
            wait_ms @ ..1_000 => (wait_ms, Reply::Served),
            _ => (1_000, Reply::Missing),
        }
    }

    #[test]
    fn effect_is_seen_only_if_it_lasts_until_the_heal() {
        for (down_ms, heal_ms, expected) in [
            (900..u64::MAX, 7_000, Seen),
            (900..u64::MAX, 1_001, Seen),
            (3_000..u64::MAX, 7_000, Seen),
            (6_500..u64::MAX, 7_000, Seen),
            (0..0, 7_000, Absent),
            (0..0, 1_001, Absent),
            (600..1_000, 7_000, Absent),
            (600..1_000, 1_001, Absent),
            (900..1_400, 7_000, Absent),
            (900..6_000, 7_000, Absent),
        ] {
            assert_eq!(effect_at(heal_ms, killed(&down_ms)), expected, "{down_ms:?} {heal_ms}");
            assert_eq!(effect_at(heal_ms, paused(&down_ms)), expected, "{down_ms:?} {heal_ms}");
        }
    }

    #[test]
    fn slow_reply_is_no_effect() {
        assert_eq!(effect_at(7_000, paused(&(6_600..7_300))), Absent);
        assert_eq!(effect_at(1_500, |_| (700, Reply::Served)), Absent);
    }

    #[test]
    fn node_that_returns_and_stops_again_has_not_stayed_out() {
        let flaps =
            |now_ms| if now_ms / 1_000 % 2 == 1 { refused("down") } else { (2, Reply::Served) };
        assert_eq!(effect_at(3_900, flaps), Absent);
    }

    #[test]
    fn refusal_shows_an_effect_only_if_it_is_new() {
        assert_eq!(effect_at(7_000, |_| refused("a replica")), Unobservable);
        let replica = |now_ms| refused(if now_ms < 900 { "a replica" } else { "down" });
        assert_eq!(effect_at(7_000, replica), Seen);
    }
}
