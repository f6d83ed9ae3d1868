//! The results that users of Maelstrom expect beside a verdict: availability, numbers of messages, and
//! `results.edn`.

use std::os::unix::fs::symlink;
use std::{fs, io};

use quorate_client::wire::NodeId;
use quorate_harness::load::Totals;
use quorate_harness::nodes::{Messages, Traffic};
use quorate_terminal::stdio::located;
use serde_json::{Value as Json, json};

use super::Output;
use crate::exit_code::Verdict;
use crate::storage::Results;

pub(super) fn messages_line(Messages { clients, servers }: Messages, totals: &Totals) -> String {
    format!(
        "messages: {:.2} for each operation between servers · {} in all, {} of them not delivered · {} of clients",
        per_operation(servers, totals),
        servers.sent,
        servers.sent.saturating_sub(servers.delivered),
        clients.sent
    )
}

/// The field `messages` of `results.json`.
pub(super) fn messages_json(messages: Messages, totals: &Totals) -> Json {
    let mut json = json!(messages);
    json["servers"]["per_operation"] = per_operation(messages.servers, totals).into();
    json
}

/// Adds the files that scripts for Maelstrom read: the main figures of `results.edn`, and `node-logs`.
pub(super) fn write_files(
    output: &Output<'_>,
    results: &Results,
    Messages { clients, servers }: Messages,
) -> io::Result<()> {
    let Output { plan, dir, record, checked, .. } = output;
    let logs = dir.path().join("node-logs");
    fs::create_dir_all(&logs).map_err(located(&logs))?;
    for NodeId(id) in plan.target.ids() {
        // Some file systems have no links.
        let _ = symlink(format!("../nodes/{id}/node.log"), logs.join(format!("n{id}.log")));
    }
    let totals = &results.totals;
    let all = Traffic {
        sent: clients.sent + servers.sent,
        delivered: clients.delivered + servers.delivered,
    };
    let [all, clients, servers] = [all, clients, servers].map(|traffic| {
        let Traffic { sent, delivered } = traffic;
        let each = per_operation(traffic, totals);
        format!("{{:send-count {sent}, :recv-count {delivered}, :msg-count {sent}, :msgs-per-op {each:?}}}")
    });
    let latencies =
        results.history["stable_latencies_ms"].as_object().map_or(String::new(), |all| {
            let all = Vec::from_iter(all.iter().map(|(quantile, ms)| format!("{quantile} {ms}")));
            format!(",\n            :stable-latencies {{{}}}", all.join(", "))
        });
    let validity = |verdict: Option<Verdict>| match verdict {
        Some(Verdict::Valid) => "true",
        Some(verdict) if verdict.is_accusation() => "false",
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
        record.ok_fraction(),
        validity(checked.map(|checked| checked.verdict)),
        validity(Some(results.verdict)),
    );
    let file = dir.path().join("results.edn");
    fs::write(&file, text).map_err(located(&file))
}

fn per_operation(traffic: Traffic, totals: &Totals) -> f64 {
    traffic.sent as f64 / totals.invoked.max(1) as f64
}
