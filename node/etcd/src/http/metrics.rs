//! The page `/metrics`: the metrics of the node, and those of its front.
//!
//! `node/etcd/metrics.txt` lists the names. Details that the help texts leave out:
//!
//! - The label `method` is the name of a call, such as `Range` or `LeaseGrant`, or `other` for
//!   unsupported calls. `code` is the gRPC status, such as `OK` or `Unavailable`.
//! - A call or a stream whose client has disconnected counts as `Canceled`, which is the usual end
//!   of a watch.
//! - `quorate_etcd_request_duration_seconds` includes any wait for a lock.
//! - The counts of watches and their streams include those that locks and elections use.
//! - At `quorate_etcd_budget_max_bytes`, calls get "too many requests". At the limit for unread
//!   events, all watches wait.

mod of_etcd;

use std::sync::Arc;

use http::{HeaderValue, StatusCode, header};
use node::metrics::{CONTENT_TYPE, Kind, Page};
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;

use super::body::Outlet;
use super::connections::Connection;
use super::listener::Port;
use super::{Response, json, routes};
use crate::front::{Budget, State};

/// One scrape at a time, so that the other blocking threads stay free for long reads.
static SCRAPE: Mutex<()> = Mutex::const_new(());

pub(super) async fn respond(port: Port, connection: Arc<Connection>) -> Response {
    let (scrape, front) = (SCRAPE.lock().await, port.front.clone());
    // A node that refuses requests must still have metrics.
    let state = front.latest().await.unwrap_or_else(|_| front.state());
    let written = spawn_blocking(move || {
        let _scrape = scrape;
        let mut page = port.front.probe.page_for_etcd().map_err(|error| error.to_string())?;
        write_front(&mut page, &port, &state);
        write_calls(&mut page);
        of_etcd::write(&mut page, &port.front, &state);
        Ok(page.into_text())
    });
    match written.await.unwrap_or_else(|_| Err("the node is stopping".to_owned())) {
        Ok(text) => {
            let outlet = Outlet { budget: front.replies.clone(), connection };
            let mut response = json::text(StatusCode::OK, outlet.counted(text.into()));
            response
                .headers_mut()
                .insert(header::CONTENT_TYPE, HeaderValue::from_static(CONTENT_TYPE));
            response
        }
        Err(why) => json::text(StatusCode::SERVICE_UNAVAILABLE, why + "\n"),
    }
}

fn write_front(page: &mut Page, port: &Port, state: &State) {
    let front = &port.front;
    let (watches, streams) = front.watchers.counts();
    let (leases, oldest, (history_bytes, history_bytes_max)) = state
        .store
        .view()
        .map_or((0, 0, (0, 0)), |view| (view.lease_count(), view.oldest(), view.history_bytes()));
    page.gauge("quorate_etcd_connections", "Open connections.", port.connection_count());
    page.gauge(
        "quorate_etcd_connections_max",
        "Limit for the connections of clients.",
        front.limits.connections,
    );
    page.gauge("quorate_etcd_watch_streams", "Open streams of watches.", streams);
    page.gauge("quorate_etcd_watches", "Watches in all streams.", watches);
    page.gauge("quorate_etcd_leases", "Leases in the store.", leases);
    let help = "The lowest revision at which a watch can start on this node.";
    page.gauge("quorate_etcd_oldest_revision", help, oldest);
    page.gauge("quorate_etcd_history_bytes", "Size of the history.", history_bytes);
    page.gauge("quorate_etcd_history_max_bytes", "Limit for the history.", history_bytes_max);
    let help = "Memory of unfinished requests and unread replies.";
    let budgets = [&front.budget, &front.replies];
    page.gauge(
        "quorate_etcd_budget_used_bytes",
        help,
        budgets.map(Budget::used_bytes).iter().sum::<usize>(),
    );
    let limit_bytes: usize = budgets.map(Budget::limit_bytes).iter().sum();
    page.gauge("quorate_etcd_budget_max_bytes", "Limit for that memory.", limit_bytes);
    let help = "Size of the keys and leases, as the quota counts it.";
    page.gauge("quorate_etcd_quota_used_bytes", help, state.store.memory_bytes());
    page.gauge(
        "quorate_etcd_quota_max_bytes",
        "The lowest quota of all members.",
        front.quota_bytes(),
    );
    let help = "Memory of events that their clients have not read.";
    page.gauge("quorate_etcd_unread_events_bytes", help, front.events.used_bytes());
}

fn write_calls(page: &mut Page) {
    let help = "Calls and streams that have ended, as gRPC or as JSON.";
    let mut family = page.family(Kind::Counter, "quorate_etcd_requests_total", help);
    for (method, meter) in routes::meters() {
        for (code, count) in meter.counts() {
            family.add(&[("method", &method), ("code", &code)], count);
        }
    }
    let help = "Time from the headers of a call to its result; without streams.";
    let mut family = page.family(Kind::Histogram, "quorate_etcd_request_duration_seconds", help);
    for (method, meter) in routes::meters().filter(|(_, meter)| !meter.durations.is_empty()) {
        family.add_histogram(&[("method", &method)], &meter.durations);
    }
}
