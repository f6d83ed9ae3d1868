//! The program `quorate-etcd`: a node that also serves version 3 of etcd's API.
//!
//! This crate is not a library; applications use any etcd client. `start.rs` starts the node and
//! the parts below.
//!
//! ```text
//!   clients ─► http ─► api ─► front ── Proposer, UDP ──► the leader, here or elsewhere
//!                               ▲ a clone of the store, when it needs one    │ log
//!                             the node, in the main thread ◄─────────────────┘
//! ```
//! 1. [`front`] proposes writes, confirms reads, and keeps the latest state of the node.
//! 2. [`api`] has one function for each method of etcd.
//! 3. [`http`] accepts connections, and calls these functions for gRPC and for JSON.
//!
//! [`export`] is a separate command: it reads another etcd, or its [`snapshot`].

mod allocator;
mod api;
mod cli;
mod directory;
mod error;
mod export;
mod front;
mod http;
mod limits;
#[cfg(test)]
#[path = "../../client/tests/client/mutation.rs"]
mod mutation;
mod proto;
mod sharing;
mod snapshot;
mod start;
mod systemd;
mod users;

use std::io::{self, Write};
use std::process::ExitCode;

// Only its manifest matters.
use quorate_features as _;
use tracing::level_filters::LevelFilter;

fn main() -> ExitCode {
    if let Some(code) = quorate_terminal::generate::run_if_requested(cli::grammar) {
        return code;
    }
    if std::env::args_os().nth(1).is_some_and(|word| word == export::NAME) {
        return export::main(std::env::args_os().skip(1));
    }
    let plan = match cli::parse(std::env::args_os()) {
        Ok(plan) => plan,
        Err(stop) => return node::command_line::refuse_start(&stop),
    };
    // Dropped last, so that the reason for a failure still reaches the log.
    let _log = node::server::start_logging(&plan.run);
    match start::run(&plan) {
        Ok(()) => ExitCode::SUCCESS,
        Err(start::Failure { message, code }) => {
            tracing::error!("{message}");
            if plan.run.log == LevelFilter::OFF {
                let _ = writeln!(io::stderr(), "{message}");
            }
            ExitCode::from(code)
        }
    }
}
