//! Serves a model to a browser, with stateright's explorer, and a cluster that runs. Works offline.
//! The input is a [`Search`], and possibly a saved path or a scenario; the outputs are pages and
//! JSON. No search or model depends on this module.
//!
//! ```text
//!   browser ──► this server ──► stateright's server: its own page, and the script of ours
//!                 ├─ /steps: the steps of the model, the table of nodes, the examples, and the search
//!                 └─ /play: a cluster that runs, and the lessons
//! ```
//! The search is that of `models check`, also on stateright's page. The one of stateright's server
//! rebuilds the path of each state that it visits, and has no limit on memory.
//!
//! The address of a page is a link to its path. A path through a model has up to 2,000 steps, and
//! needs an explorer with the same arguments. A scenario of `walks` has up to 50,000 steps. A large
//! search, such as that of `--elections 2 --entries 2`, starts only at a click on *Search all
//! states*, or on *Run to completion* on stateright's page.

mod http;
pub(crate) mod pages;
pub(crate) mod play;
mod result;
mod stateright_page;

use crate::models::course::{self, Bug};
use crate::models::overrides::Overrides;
use crate::scenario::TEXT_BYTES_MAX;
use crate::search::check::{Limits, Progress};
use crate::search::path::Reopened;
use crate::search::{Search, Size};
use crate::walk::{self, PathArgument};
use http::{Reply, ask};
use play::Replays;
use result::{SearchResult, Status};
use serde_json::json;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::{Mutex, MutexGuard};
use std::thread::{self, Scope};
use std::time::Duration;
use tiny_http::{Method, Request, Server};

/// A correct protocol has no counterexample. So below this path, each explorer also has one with a
/// bug.
const WITH_BUG: &str = "/bug";

/// What the first page shows.
pub(crate) enum Start {
    /// The steps of the model, at the end of a saved path if there is one. It is then not searched.
    Steps(Option<Reopened>),
    /// The cluster of this scenario.
    Play(String),
}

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

/// Serves the explorer of a search until the process ends. The error is one line.
pub(crate) fn serve(
    name: &str,
    search: &Search,
    start: Start,
    address: SocketAddr,
    limits: &Limits,
) -> Result<(), String> {
    let refused = |error| format!("cannot listen on {address}: {error}; name another address");
    let server = Server::http(address).map_err(refused)?;
    let url = format!("http://{}/", server.server_addr());

    let (opened, scenario) = match start {
        Start::Steps(opened) => (opened, None),
        Start::Play(text) => (None, Some(text)),
    };
    let play_page = pages::play(scenario.as_deref());
    let mut replays = Replays::default();
    let explorer = Explorer::new(name, search, opened.as_ref(), limits, Some(url.clone()))?;
    let faulty = course::searches(&Overrides { bug: vec![Bug::Index], ..Overrides::default() });
    let with_bug = Explorer::new("course", &faulty[0], None, limits, None)?;
    let subject =
        if scenario.is_some() { "a cluster that runs, and lessons" } else { &search.bounds };
    println!("exploring {name}: {subject}");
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
        for mut request in server.incoming_requests() {
            let url = request.url().split('?').next().unwrap_or_default().to_string();
            let method = request.method().clone();
            let reply = match url.as_str() {
                "/" if scenario.is_some() => Reply::page(&play_page),
                "/play" => Reply::page(&play_page),
                "/drawing.js" => Reply::script(pages::DRAWING_SCRIPT),
                "/.play" => Reply::json(play_frame(&mut request, &mut replays)),
                "/.save" => Reply::json(
                    http::body(&mut request, TEXT_BYTES_MAX).and_then(|text| play::saved(&text)),
                ),
                _ if let Some(path) = url.strip_prefix(WITH_BUG) => {
                    with_bug.start_search(scope);
                    with_bug.reply(&method, path, scope)
                }
                _ => explorer.reply(&method, &url, scope),
            };
            // A browser may close its connection at any time.
            let _ = reply.send(request);
        }
    });
    Ok(())
}

fn play_frame(request: &mut Request, replays: &mut Replays) -> Result<play::Frame, String> {
    let body = http::body(request, TEXT_BYTES_MAX)?;
    let request =
        serde_json::from_str(&body).map_err(|_| "the request is damaged; reload the page")?;
    play::frame(&request, replays)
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
        *self.result() = SearchResult::searching(&Progress::default(), *states);

        scope.spawn(move || {
            let mut show =
                |progress: &Progress| *self.result() = SearchResult::searching(progress, *states);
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

    fn reply<'scope>(
        &'scope self,
        method: &Method,
        path: &str,
        scope: &'scope Scope<'scope, '_>,
    ) -> Reply {
        if *method == Method::Post && matches!(path, "/.result" | "/.runtocompletion") {
            self.start_search(scope);
        }
        let properties = || stateright_page::properties(self.search, &self.result());
        match path {
            "/" | "/steps" => Reply::page(&self.page),
            "/.result" | "/.runtocompletion" => Reply::json(Ok(&*self.result())),
            "/.status" => Reply::json(Ok(stateright_page::status(self.search, &self.result()))),
            "/stateright" => ask(self.inner, "/"),
            _ if path.starts_with("/.states") => ask(self.inner, path)
                .map_json(|states| stateright_page::set_properties(states, &properties())),
            _ => self.query(path).map_or_else(|| ask(self.inner, path), Reply::json),
        }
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
