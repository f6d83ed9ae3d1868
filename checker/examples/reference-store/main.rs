//! Small stores whose correctness is known, with switches that break them. `docs/internals/testing.md`
//! describes how they test the checker.
//!
//! ```text
//! cargo build --release -p checker --bins --examples
//! target/release/checker run scripts/calibration/appended.toml --set switches=no-sync
//! ```
//! The program is an embedded store: it replies to the lines of JSON on its standard input.

use std::io::{self, Write};
use std::{env, process, thread};

use clap::Parser;

mod backup;
mod log;
mod options;
mod primary;
mod protocol;
mod store;

use backup::Backup;
use options::Options;
use protocol::{Outcome, Reply, Request};
use store::Store;

/// Number of requests that a node handles at the same time.
const WORKERS: usize = 3;

fn main() {
    let options = Options::parse();
    let store = Store::open(&options).unwrap_or_else(|error| stop(&error));
    let is_primary = env::var("NODE").is_ok_and(|node| node == primary::HOST);

    if options.replicated && !is_primary {
        let backup = Backup::new(&store, &options).unwrap_or_else(|error| stop(&error));
        thread::scope(|scope| {
            scope.spawn(|| backup.follow_primary());
            serve_clients(|request| backup.handle(request));
        });
    } else {
        thread::scope(|scope| {
            if options.replicated {
                scope.spawn(|| primary::serve_backups(&store).unwrap_or_else(|error| stop(&error)));
            }
            serve_clients(|request| Some(store.execute(request)));
        });
    }
}

/// Replies to requests until the input ends. If `handle` returns `None`, the client gets no reply.
fn serve_clients(handle: impl Fn(&Request) -> Option<Outcome> + Sync) {
    let serve_one = || -> io::Result<()> {
        let mut line = String::new();
        if io::stdin().read_line(&mut line)? == 0 {
            process::exit(0);
        }
        let request: Request = serde_json::from_str(&line)?;
        let Some(outcome) = handle(&request) else { return Ok(()) };

        let reply = serde_json::to_string(&Reply { id: request.id, outcome })? + "\n";
        io::stdout().write_all(reply.as_bytes())
    };

    thread::scope(|scope| {
        for _ in 0..WORKERS {
            scope.spawn(|| {
                loop {
                    serve_one().unwrap_or_else(|error| stop(&error));
                }
            });
        }
    });
}

/// Ends the process with all its threads.
fn stop(error: &io::Error) -> ! {
    eprintln!("reference-store: {error}");
    process::exit(1)
}
