//! Serves a model to a browser, with stateright's explorer. Works offline.
//!
//! ```text
//!   browser ──► this server ──► stateright's server: states, search, and the script of its page
//!                 └─ the layout of that page, a legend, and the counterexample of a known bug
//! ```

use crate::check::Limits;
use crate::pages;
use crate::search::Search;
use serde_json::json;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::OnceLock;
use std::thread;
use std::time::Duration;
use tiny_http::{Header, Request, Response, Server};

/// Models with at most this number of states are searched completely when the explorer starts,
/// which takes seconds.
const WHOLE_STATES_MAX: usize = 200_000;

/// Serves the explorer of a search until the process ends. `limits`: for the search of its known bug.
/// The error is one line.
pub fn serve(
    name: &str,
    search: &Search,
    address: SocketAddr,
    limits: &Limits,
) -> Result<(), String> {
    let refused = |error| format!("cannot listen on {address}: {error}; name another address");
    let server = Server::http(address).map_err(refused)?;
    let inner = start(search).map_err(|error| format!("cannot start the explorer: {error}"))?;
    let is_whole = search.pinned.is_some_and(|states| states <= WHOLE_STATES_MAX);
    if is_whole {
        // If this fails, the user can still press the button.
        let _ = ask(inner, "POST", "/.runtocompletion");
    }
    let (page, address) = (pages::explorer(name, search, is_whole), server.server_addr());
    println!("exploring {name}: {}", search.bounds);
    println!("open http://{address}/ in a browser; stop with Ctrl-C");
    let found = OnceLock::new();
    thread::scope(|scope| {
        if let Some(property) = search.expected_violation {
            scope.spawn(|| {
                let report = search.model.check(limits, Some(property), &mut |_| ());
                let violation = report.violations.first();
                violation.iter().for_each(|it| {
                    println!("counterexample: http://{address}/#/steps/{}", it.address)
                });
                let violation = violation.map(
                    |it| json!({ "address": it.address, "length": it.length, "blame": it.blame }),
                );
                found.get_or_init(|| {
                    json!({ "violation": violation, "truncated": report.truncated }).to_string()
                });
            });
        }
        for request in server.incoming_requests() {
            // A browser may close its connection at any time.
            let _ = respond(request, inner, &page, found.get().map_or("null", String::as_str));
        }
    });
    Ok(())
}

/// Starts stateright's server at a free port of this machine, and waits until it listens.
fn start(search: &Search) -> io::Result<SocketAddr> {
    loop {
        let address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?;
        let server = search.model.explore(address);
        // Another program may take the port first.
        while !server.is_finished() {
            thread::sleep(Duration::from_millis(20));
            if TcpStream::connect(address).is_ok() && !server.is_finished() {
                return Ok(address);
            }
        }
    }
}

fn respond(request: Request, inner: SocketAddr, page: &str, found: &str) -> io::Result<()> {
    let (status, body) = match request.url() {
        "/" => (200, page.into()),
        "/.counterexample" => (200, found.into()),
        "/stateright" => ask(inner, "GET", "/")?,
        url => ask(inner, request.method().as_str(), url)?,
    };
    let kind = match request.url().rsplit('.').next() {
        Some("/" | "/stateright") => "text/html",
        Some("css") => "text/css",
        Some("js") => "text/javascript",
        _ => "application/json",
    };
    let kind = Header::from_bytes("Content-Type", format!("{kind}; charset=utf-8")).expect("ASCII");
    request.respond(Response::from_data(body).with_status_code(status).with_header(kind))
}

/// Returns the status and the body of the reply. In HTTP 1.0, the body ends with the connection.
fn ask(inner: SocketAddr, method: &str, url: &str) -> io::Result<(u16, Vec<u8>)> {
    let (mut server, mut reply) = (TcpStream::connect(inner)?, Vec::new());
    server.write_all(format!("{method} {url} HTTP/1.0\r\nContent-Length: 0\r\n\r\n").as_bytes())?;
    server.read_to_end(&mut reply)?;
    let status = reply
        .split(|byte| *byte == b' ')
        .nth(1)
        .and_then(|it| str::from_utf8(it).ok()?.parse().ok());
    let head_bytes = reply.windows(4).position(|it| it == b"\r\n\r\n").map(|at| at + 4);
    let (status, head_bytes) = status.zip(head_bytes).ok_or(io::ErrorKind::InvalidData)?;
    Ok((status, reply.split_off(head_bytes)))
}
