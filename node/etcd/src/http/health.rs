//! The pages beside the API: the version, the metrics, and the checks of health.

use std::sync::Arc;
use std::time::Duration;

use http::StatusCode;
use serde_json::json;
use tokio::time::timeout;

use super::connections::Connection;
use super::listener::Port;
use super::{Request, Response, json, metrics};
use crate::error::{Error, Result};
use crate::front::Front;

/// A node is alive if its loop has turned within this time. The longest heartbeat is 10 s.
const ALIVE: Duration = Duration::from_secs(15);
/// The time for a barrier in a check, unless two election timeouts are longer. Probes usually wait for a few seconds.
const READY: Duration = Duration::from_secs(2);

pub(super) async fn respond(port: Port, request: Request, connection: Arc<Connection>) -> Response {
    let (front, _in_use) = (port.front.clone(), connection.in_use());
    let has =
        |condition| request.uri().query().unwrap_or_default().split('&').any(|it| it == condition);
    let is_local = has("serializable=true") || has("exclude=linearizable_read");
    match request.uri().path() {
        "/version" => {
            let version = &front.members.version;
            let minor = front.members.minor_version();
            json::value(
                StatusCode::OK,
                &json!({"etcdserver": version, "etcdcluster": format!("{minor}.0")}),
            )
        }
        "/metrics" => metrics::respond(port, connection).await,
        "/livez"
        | "/livez/serializable_read"
        | "/readyz/serializable_read"
        | "/readyz/data_corruption" => plain(alive(&front)),
        "/readyz" if is_local => plain(alive(&front)),
        "/readyz" | "/readyz/linearizable_read" => plain(ready(&front).await),
        "/health" if front.is_full(&front.state()) && !has("exclude=NOSPACE") => json::value(
            StatusCode::SERVICE_UNAVAILABLE,
            &json!({"health": "false", "reason": "ALARM NOSPACE"}),
        ),
        "/health" => match if is_local { alive(&front) } else { ready(&front).await } {
            Ok(()) => json::value(StatusCode::OK, &json!({"health": "true", "reason": ""})),
            Err(error) => {
                let reason = match error {
                    Error::NoLeader => "RAFT NO LEADER".into(),
                    error => error.message(),
                };
                json::value(
                    StatusCode::SERVICE_UNAVAILABLE,
                    &json!({"health": "false", "reason": reason}),
                )
            }
        },
        _ => json::text(StatusCode::NOT_FOUND, "404 page not found\n"),
    }
}

fn alive(front: &Front) -> Result<()> {
    if front.silence() < ALIVE {
        Ok(())
    } else {
        Err(Error::Unknown("the loop of the node does not turn"))
    }
}

async fn ready(front: &Front) -> Result<()> {
    timeout(READY.max(2 * front.election_timeout), front.confirmed())
        .await
        .unwrap_or(Err(Error::NoLeader))?
        .check_restored()
}

fn plain(result: Result<()>) -> Response {
    match result {
        Ok(()) => json::text(StatusCode::OK, "ok\n"),
        Err(error) => json::text(StatusCode::SERVICE_UNAVAILABLE, format!("{}\n", error.message())),
    }
}
