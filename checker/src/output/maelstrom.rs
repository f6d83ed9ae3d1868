//! The results that users of Maelstrom expect beside a verdict: availability, numbers of messages, and
//! `results.edn`.

use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::process::ExitStatus;

use quorate_client::wire::NodeId;
use serde_json::{Value as Json, json};

use crate::load::Totals;
use crate::nodes::{Messages, Nodes, Traffic};
use crate::records::{Results, RunDir, Settings};
use crate::stdio::located;
use crate::verdict::Verdict;

/// A sentence if fewer operations succeeded than the run demands.
pub(crate) fn unavailability(settings: &Settings, totals: &Totals) -> Option<String> {
    let least = settings.maelstrom()?.availability.filter(|least| ok_fraction(totals) < *least)?;
    Some(format!(
        "not available: {} of {} operations did not succeed, but the availability must be {}",
        totals.invoked - totals.ok.sum(),
        totals.invoked,
        if least == 1.0 { String::from("total") } else { least.to_string() }
    ))
}

/// The end of the log of the first node that has ended, as lines.
pub(crate) fn last_words(nodes: &Nodes, ended: &[(NodeId, ExitStatus)]) -> Vec<String> {
    let Some((id, _)) = ended.first() else { return Vec::new() };
    let tail = nodes.log_tail(*id);
    let heading = (!tail.is_empty()).then(|| format!("the last lines of node-logs/n{}.log:", id.0));
    heading.into_iter().chain(tail.lines().map(|line| format!("  {line}"))).collect()
}

pub(crate) fn messages_line(Messages { clients, servers }: Messages, totals: &Totals) -> String {
    format!(
        "messages: {:.2} for each operation between servers · {} in all, {} of them not delivered · {} of clients",
        per_operation(servers, totals),
        servers.sent,
        servers.sent.saturating_sub(servers.delivered),
        clients.sent
    )
}

/// The field `messages` of `results.json`.
pub(crate) fn messages_json(messages: Messages, totals: &Totals) -> Json {
    let mut json = json!(messages);
    json["servers"]["per_operation"] = per_operation(messages.servers, totals).into();
    json
}

/// Adds the files that scripts for Maelstrom read: the main figures of `results.edn`, and `node-logs`.
pub(crate) fn write_files(
    dir: &RunDir,
    settings: &Settings,
    results: &Results,
    Messages { clients, servers }: Messages,
) -> io::Result<()> {
    let logs = dir.path().join("node-logs");
    fs::create_dir_all(&logs).map_err(located(&logs))?;
    for NodeId(id) in settings.ids() {
        // Some file systems have no links.
        let _ = symlink(format!("../nodes/{id}/node.log"), logs.join(format!("n{id}.log")));
    }
    let totals = &results.totals;
    let all = Traffic {
        sent: clients.sent + servers.sent,
        delivered: clients.delivered + servers.delivered,
    };
    let [all, clients, servers] = [all, clients, servers].map(|traffic| {
        let (Traffic { sent, delivered }, each) = (traffic, per_operation(traffic, totals));
        format!("{{:send-count {sent}, :recv-count {delivered}, :msg-count {sent}, :msgs-per-op {each:?}}}")
    });
    let latencies =
        results.history["stable_latencies_ms"].as_object().map_or(String::new(), |all| {
            let all = Vec::from_iter(all.iter().map(|(quantile, ms)| format!("{quantile} {ms}")));
            format!(",\n            :stable-latencies {{{}}}", all.join(", "))
        });
    let validity = |verdict: &str| match verdict {
        _ if verdict == Verdict::Valid.name() => "true",
        _ if verdict == Verdict::Invalid.name() || verdict == Verdict::Crashed.name() => "false",
        _ => ":unknown",
    };
    let Totals { invoked, ok, failed, indeterminate } = totals;
    let text = format!(
        "{{:stats {{:count {invoked}, :ok-count {}, :fail-count {failed}, :info-count {indeterminate}}},\n \
         :availability {{:ok-fraction {:?}}},\n \
         :net {{:all {all},\n       :clients {clients},\n       :servers {servers}}},\n \
         :workload {{:valid? {}{latencies}}},\n \
         :valid? {}}}\n",
        ok.sum(),
        ok_fraction(totals),
        validity(results.history["verdict"].as_str().unwrap_or_default()),
        validity(results.verdict.name()),
    );
    let file = dir.path().join("results.edn");
    fs::write(&file, text).map_err(located(&file))
}

fn ok_fraction(totals: &Totals) -> f64 {
    if totals.invoked == 0 { 1.0 } else { totals.ok.sum() as f64 / totals.invoked as f64 }
}

fn per_operation(traffic: Traffic, totals: &Totals) -> f64 {
    traffic.sent as f64 / totals.invoked.max(1) as f64
}
