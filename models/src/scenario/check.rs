//! Runs a scenario as a test. Its trace must be the expected one. Then all faults end, and the
//! members must agree and decide another write.

use super::cluster::{Cluster, Failure};
use super::command::{NodeCommand, Request, UNTIL_TICKS};
use super::event::Event;
use super::execute::execute;
use super::nodes::ScenarioNode;
use super::text::{INDENT, Scenario, is_trace, lines_of};
use crate::cluster::is_heartbeat;
use crate::guard::guarded;
use quorate_core::protocol::{NodeId, Roster};
use std::mem;

/// A scenario that has run.
pub(crate) struct Traced {
    /// Its lines with the actual traces. After a failure, the later lines have none.
    pub text: String,
    pub failure: Option<Failed>,
    /// The cluster at the end; none after a failure.
    cluster: Option<Cluster>,
}

/// The reason why a scenario has failed at a line. The text may have several lines.
pub(crate) struct Failed {
    pub line_number: usize,
    pub text: String,
}

/// The last lines of its trace that a failure shows.
const SHOWN_LINES_MAX: usize = 40;

/// Runs all steps, or those up to a failure.
pub(crate) fn trace(scenario: &Scenario) -> Traced {
    let mut traced = Traced { text: String::new(), failure: None, cluster: None };
    let mut done = 0;
    for line in scenario.lines() {
        traced.text += &format!("{}\n", line.text);
        let mut shown = String::new();
        while traced.failure.is_none()
            && done < scenario.step_count()
            && scenario.step(done).line_number == line.number
        {
            let step = scenario.step(done);
            let executed = execute(&mut traced.cluster, step.command);
            let lines = traced.cluster.as_mut().map(take_trace).unwrap_or_default();
            if !step.is_given {
                shown += &lines;
            }
            if let Err(failure) = executed {
                let lines = Vec::from_iter(shown.lines());
                let last = lines[lines.len().saturating_sub(SHOWN_LINES_MAX)..].join("\n");
                let text = format!("{failure}\n{last}").trim_end().to_owned();
                traced.failure = Some(Failed { line_number: line.number, text });
                traced.cluster = None;
            }
            done += 1;
        }
        traced.text += &shown;
    }
    traced
}

/// Runs a scenario and its end. Returns it with the actual traces. `awaits_silence`: whether the
/// nodes must then send nothing but heartbeats.
pub(crate) fn run(scenario: &Scenario, awaits_silence: bool) -> Result<String, Failed> {
    let Traced { text, failure, cluster } = trace(scenario);
    if let Some(failure) = failure {
        return Err(failure);
    }
    let mut cluster = cluster.expect("the first step creates it");
    let ended = guarded(|| cluster.end(awaits_silence)).unwrap_or_else(|panic| Err(panic.into()));
    let line_number = scenario.step(scenario.step_count() - 1).line_number;
    match ended {
        Ok(()) => Ok(text),
        Err(failure) => {
            Err(Failed { line_number, text: format!("once all faults have ended: {failure}") })
        }
    }
}

/// Returns the first difference between the traces of two texts, with the command above it.
pub(crate) fn difference(expected: &str, actual: &str) -> Option<Failed> {
    let normal = |line: &str| {
        if is_trace(line) { format!("{INDENT}{}", line.trim_start()) } else { line.to_owned() }
    };
    let expected = Vec::from_iter(lines_of(expected).map(normal));
    let actual = Vec::from_iter(lines_of(actual).map(normal));
    if expected == actual {
        return None;
    }
    let same = expected.iter().zip(&actual).take_while(|(one, other)| one == other).count();
    let command = expected[..same].iter().rposition(|line| !is_trace(line));
    let is_trace = |line: &&String| is_trace(line);

    let mut lines = vec![String::from("another trace")];
    lines.extend(expected[command.unwrap_or(0)..same].iter().map(|line| format!("  {line}")));
    lines.extend(
        expected[same..]
            .iter()
            .take_while(is_trace)
            .take(SHOWN_LINES_MAX)
            .map(|line| format!("- {line}")),
    );
    lines.extend(
        actual[same..]
            .iter()
            .take_while(is_trace)
            .take(SHOWN_LINES_MAX)
            .map(|line| format!("+ {line}")),
    );
    lines.push(String::from("--rewrite accepts it, once you can explain it"));
    Some(Failed { line_number: same + 1, text: lines.join("\n") })
}

/// Takes the events, and returns their indented lines.
fn take_trace(cluster: &mut Cluster) -> String {
    let events = mem::take(&mut cluster.events);
    let lines = events.iter().filter_map(|event| event.trace_line(cluster.shows_heartbeats));
    lines.map(|line| format!("{INDENT}{line}\n")).collect()
}

impl Cluster {
    /// Does nothing but end the faults if too few disks are left for a quorum.
    fn end(&mut self, awaits_silence: bool) -> Result<(), Failure> {
        self.end_faults()?;
        // A pending change of members may still take the quorum away.
        let is_over = |cluster: &Cluster| !cluster.has_quorum() || cluster.agrees();
        self.wait_until("the members do not agree", UNTIL_TICKS, is_over)?;
        if !self.has_quorum() {
            return Ok(());
        }

        let leadership = |node: &ScenarioNode| node.replica()?.status().leads;
        let leader =
            self.nodes.iter().filter_map(leadership).max().expect("they agree on one").node;
        self.request(u64::MAX, leader, &Request::Open)?;
        self.wait_until("another write is not decided", UNTIL_TICKS, Cluster::agrees)?;
        if awaits_silence { self.await_silence() } else { Ok(()) }
    }

    /// Whether the running nodes are a quorum of the latest roster.
    fn has_quorum(&self) -> bool {
        let Some(Roster { members, .. }) = self.roster() else { return false };
        let left = self.nodes.iter().filter(|node| !node.is_gone);
        let left =
            left.filter_map(|node| members.position_of_disk(node.config.node, node.config.disk));
        members.is_quorum(left.collect())
    }

    /// Ends all faults of links, nodes and disks. A node that is gone stays down.
    fn end_faults(&mut self) -> Result<(), Failure> {
        self.network.heal_all();
        self.network.release();
        self.ids().try_for_each(|id| self.heal_node(id))
    }

    fn heal_node(&mut self, id: NodeId) -> Result<(), Failure> {
        if self.node(id).is_paused {
            self.command_node(id, &NodeCommand::Resume)?;
        }
        self.node_mut(id).has_slow_saves = false;
        self.command_node(id, &NodeCommand::Disk { is_slow: false })?;
        if self.node(id).replica().is_none() && !self.node(id).is_gone {
            self.command_node(id, &NodeCommand::Restart)?;
        }
        Ok(())
    }

    fn await_silence(&mut self) -> Result<(), Failure> {
        // The last decided index is sent once more, to nodes that may have missed it.
        (0..UNTIL_TICKS).try_for_each(|_| self.wait())?;
        self.events.clear();
        (0..UNTIL_TICKS).try_for_each(|_| self.wait())?;

        let is_sent = |event: &&Event| matches!(event, Event::Sent { envelope, .. } if !is_heartbeat(envelope));
        let count = self.events.iter().filter(is_sent).count();
        if count == 0 || self.nodes.iter().any(|node| node.is_gone) {
            return Ok(());
        }
        Err(Failure::Unmet(format!("{count} messages although nothing has changed")))
    }
}
