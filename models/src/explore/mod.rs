//! Serves a model to a browser, with stateright's explorer. Works offline. The input is a [`Search`], and
//! possibly a saved path; the outputs are pages and JSON. No search or model depends on this module.
//!
//! ```text
//!   browser ──► this server ──► stateright's server: its own page, and the script of ours
//!                 └─ our page, with its steps, the table of nodes, the examples, and the search
//! ```
//! The search is that of `models check`. The one of stateright's server rebuilds the path of each state
//! that it visits, and has no limit on memory.

pub mod pages;
mod result;

use crate::models::course::{self, Bug};
use crate::models::overrides::Overrides;
use crate::search::check::{Limits, Progress};
use crate::search::path::Reopened;
use crate::search::{Search, Size};
use crate::walk::{self, PathArgument};
use result::{SearchResult, Status};
use serde_json::json;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::{Mutex, MutexGuard};
use std::thread::{self, Scope};
use std::time::Duration;
use tiny_http::{Header, Method, Request, Response, Server};

/// A correct protocol has no counterexample. So below this path, each explorer also has one with a bug.
const WITH_BUG: &str = "/bug";

/// One model in the browser.
struct Explorer<'a> {
    search: &'a Search,
    limits: &'a Limits,
    page: String,
    /// What has become of the path that it opens, unless that is a counterexample.
    notice: Option<String>,
    /// The address of stateright's server.
    inner: SocketAddr,
    result: Mutex<SearchResult>,
    /// The URL of its page, if the terminal shows its result.
    url: Option<String>,
}

/// Serves the explorer of a search until the process ends. With `opened`, it shows the end of that path,
/// and does not search. The error is one line.
pub fn serve(
    name: &str,
    search: &Search,
    opened: Option<Reopened>,
    address: SocketAddr,
    limits: &Limits,
) -> Result<(), String> {
    let refused = |error| format!("cannot listen on {address}: {error}; name another address");
    let server = Server::http(address).map_err(refused)?;
    let url = format!("http://{}/", server.server_addr());

    let explorer = Explorer::new(name, search, opened.as_ref(), limits, Some(url.clone()))?;
    let faulty = course::searches(&Overrides { bug: vec![Bug::Index], ..Overrides::default() });
    let with_bug = Explorer::new("course", &faulty[0], None, limits, None)?;
    println!("exploring {name}: {}", search.bounds);
    println!("open {url} in a browser; stop with Ctrl-C");
    println!("protocol: {}", search.model.protocol());

    if let Some(notice) = &explorer.notice {
        println!("{notice}");
    }

    thread::scope(|scope| {
        let is_small = search.states.is_some() && search.size == Size::Small;
        if explorer.result().status != Status::NotStarted {
            println!("{}", explorer.result());
        } else if opened.is_none() && (is_small || search.expected_violation.is_some()) {
            explorer.start_search(scope);
        } else {
            println!("{}; the page has a button to search them", explorer.result());
        }
        for request in server.incoming_requests() {
            let url = request.url().split('?').next().unwrap_or_default().to_string();
            // A browser may close its connection at any time.
            let _ = match url.strip_prefix(WITH_BUG) {
                Some(path) => {
                    with_bug.start_search(scope);
                    with_bug.respond(request, path, scope)
                }
                None => explorer.respond(request, &url, scope),
            };
        }
    });
    Ok(())
}

impl<'a> Explorer<'a> {
    fn new(
        name: &str,
        search: &'a Search,
        opened: Option<&Reopened>,
        limits: &'a Limits,
        url: Option<String>,
    ) -> Result<Explorer<'a>, String> {
        let inner = start(search).map_err(|error| format!("cannot start the explorer: {error}"))?;
        let start = opened.map(|opened| opened.address.as_str());
        let violation = start.and_then(|address| search.model.counterexample_at(address));
        let notice = opened.and_then(|opened| {
            let repaired = violation.is_none().then(|| {
                String::from("all steps of the path are possible, and violate no property")
            });
            opened.parting.clone().or(repaired)
        });
        let result = match violation {
            Some(violation) => SearchResult::opened(violation),
            None if name == walk::NAME => SearchResult::unbounded(),
            None => SearchResult::not_started(search.states),
        };
        let page = pages::explorer(name, search, start, notice.as_deref(), url.is_none());
        Ok(Explorer { search, limits, page, inner, result: Mutex::new(result), notice, url })
    }

    fn result(&self) -> MutexGuard<'_, SearchResult> {
        self.result.lock().expect("no thread panics while it has the result")
    }

    /// Starts the search in a new thread, unless it was started before.
    fn start_search<'scope>(&'scope self, scope: &'scope Scope<'scope, '_>) {
        let Search { model, states, expected_violation, .. } = self.search;
        if self.result().status != Status::NotStarted {
            return;
        }
        *self.result() = SearchResult::searching(0, *states);

        scope.spawn(move || {
            let mut show = |progress: &Progress| {
                *self.result() = SearchResult::searching(progress.states, *states)
            };
            let result = SearchResult::of(model.check(self.limits, *expected_violation, &mut show));
            if let Some(url) = &self.url {
                println!("{result}");
                match &result.violation {
                    Some(violation) => {
                        println!("counterexample: {url}#/steps/{}", violation.address)
                    }
                    None => println!("step through them at {url}"),
                }
            }
            *self.result() = result;
        });
    }

    /// Answers a request about a path of the model; none for other requests.
    fn query(&self, url: &str) -> Option<Result<serde_json::Value, String>> {
        let model = &self.search.model;
        let (query, address) = url.strip_prefix("/.")?.split_once('/')?;
        Some(match query {
            "path" => model.steps_of(address).map(|steps| json!(steps)),
            "steps" => model.steps_after(address).map(|steps| json!(steps)),
            "nodes" => model.nodes_at(address).map(|nodes| json!(nodes)),
            "deliver" => model.deliver_all(address).map(|address| json!(address)),
            "reopen" => {
                let reopened =
                    address.parse().and_then(|PathArgument { path, .. }| model.reopen(&path));
                reopened.map(|reopened| json!(reopened))
            }
            _ => return None,
        })
    }

    fn respond<'scope>(
        &'scope self,
        request: Request,
        path: &str,
        scope: &'scope Scope<'scope, '_>,
    ) -> io::Result<()> {
        let (status, body) = match path {
            "/" => (200, self.page.clone().into()),
            "/.result" => {
                if *request.method() == Method::Post {
                    self.start_search(scope);
                }
                (200, json!(*self.result()).to_string().into())
            }
            "/stateright" => ask(self.inner, "GET", "/")?,
            // That search has no limit on memory.
            "/.runtocompletion" => (404, Vec::new()),
            _ => match self.query(path) {
                Some(Ok(reply)) => (200, reply.to_string().into()),
                Some(Err(cause)) => (404, json!(cause).to_string().into()),
                None => ask(self.inner, request.method().as_str(), path)?,
            },
        };
        let kind = match path.rsplit('.').next() {
            Some("/" | "/stateright") => "text/html",
            Some("css") => "text/css",
            Some("js") => "text/javascript",
            _ => "application/json",
        };
        let kind =
            Header::from_bytes("Content-Type", format!("{kind}; charset=utf-8")).expect("ASCII");
        request.respond(Response::from_data(body).with_status_code(status).with_header(kind))
    }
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

/// Returns the status and the body of the reply. In HTTP 1.0, the body ends with the connection.
fn ask(inner: SocketAddr, method: &str, url: &str) -> io::Result<(u16, Vec<u8>)> {
    let mut server = TcpStream::connect(inner)?;
    server.write_all(format!("{method} {url} HTTP/1.0\r\nContent-Length: 0\r\n\r\n").as_bytes())?;
    let mut reply = Vec::new();
    server.read_to_end(&mut reply)?;
    let status = reply
        .split(|byte| *byte == b' ')
        .nth(1)
        .and_then(|it| str::from_utf8(it).ok()?.parse().ok());
    let head_bytes = reply.windows(4).position(|it| it == b"\r\n\r\n").map(|at| at + 4);
    let (status, head_bytes) = status.zip(head_bytes).ok_or(io::ErrorKind::InvalidData)?;
    Ok((status, reply.split_off(head_bytes)))
}
