//! The program `quorate-node`.

use clap::CommandFactory;
use node::command_line;
use node::command_line::{Member, NodeCommand, NodeLine, Run, Salvage};
use node::identity::Refused;
use node::metrics::Endpoint;
use node::server::{self, Failure, Salvaged, Server};
use quorate_client::config;
use quorate_terminal::{BAD_ARGUMENTS, counted};
use serde_json::json;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use tracing::level_filters::LevelFilter;

// If a message cannot be printed, for example because standard error is a file on a full disk, the
// exit code must stay. So this file uses `writeln`; `println` and `eprintln` would panic.

fn main() -> ExitCode {
    if let Some(code) = quorate_terminal::generate::run_if_requested(NodeLine::command) {
        return code;
    }
    let line = match command_line::parse_node(std::env::args_os()) {
        Ok(line) => line,
        Err(stop) => return command_line::refuse_start(&stop),
    };
    match line.command {
        None => {
            let member = line.member.expect("without a command, clap requires these flags");
            run(&member, &line.run, line.metrics)
        }
        Some(NodeCommand::Init(init)) => report_files(node::config::init(&init).map(|file| [file])),
        Some(NodeCommand::Format { member, join }) => format(&member, join),
        Some(NodeCommand::Salvage(plan)) => salvage(&plan),
        Some(NodeCommand::ClientSecret { cluster, to }) => report_files(
            node::config::write_client_secret(&cluster, to.as_deref()).map(|file| [file]),
        ),
        Some(NodeCommand::Secret { step, cluster }) => {
            report_files(node::config::rotate(&cluster, step).map(|(files, line)| {
                let _ = writeln!(io::stderr(), "{line}");
                files
            }))
        }
    }
}

fn report_files(written: Result<impl IntoIterator<Item = PathBuf>, config::Error>) -> ExitCode {
    match written {
        Ok(files) => {
            for file in files {
                let _ = writeln!(io::stdout(), "{}", file.display());
            }
            ExitCode::SUCCESS
        }
        Err(error) => {
            let _ = writeln!(io::stderr(), "{error}");
            ExitCode::from(BAD_ARGUMENTS)
        }
    }
}

fn format(plan: &Member, join: bool) -> ExitCode {
    match server::format(plan, join) {
        Ok(()) => {
            let _ = writeln!(io::stdout(), "{}: ready for {}", plan.data.display(), plan.id);
            ExitCode::SUCCESS
        }
        Err(failure) => {
            let _ = writeln!(io::stderr(), "{failure}");
            ExitCode::from(failure.code())
        }
    }
}

fn salvage(plan: &Salvage) -> ExitCode {
    let confirm = |report: &str, cluster: &str| {
        let question = "These nodes must never serve again. To continue, type the name of the cluster, which \
                        is the field \"cluster\" of its cluster file: ";
        let _ = write!(io::stderr(), "{report}{question}");
        let mut line = String::new();
        io::stdin().read_line(&mut line).is_ok() && line.trim() == cluster
    };
    let result = match server::salvage(plan, confirm) {
        Ok(Some(salvaged)) => Ok(salvaged),
        Ok(None) => Err(("not the name of the cluster; nothing was written".to_owned(), 1)),
        Err(failure) => {
            let remedy = match failure {
                Failure::Dir(Refused::Unformatted(_)) => "; check the path after --data",
                _ if failure.is_damage() => {
                    "; keep the original, and copy it again. If it is damaged, too, leave it out, \
                     which loses the writes that only this node has"
                }
                _ => "",
            };
            Err((format!("{failure}{remedy}"), failure.code()))
        }
    };
    let mut out = io::stdout();
    // The backup is complete, even if this cannot be printed.
    let _ = match &result {
        Ok(Salvaged { key_count, lost_groups }) if plan.json => {
            let result = json!({"outcome": "ok", "keys": key_count, "lost_groups": lost_groups});
            writeln!(out, "{result}")
        }
        Ok(Salvaged { key_count, .. }) => {
            writeln!(out, "{}: {}", plan.to.display(), counted(*key_count, "key"))
        }
        Err((why, _)) if plan.json => writeln!(out, "{}", json!({"outcome": "fail", "why": why})),
        Err((why, _)) => writeln!(io::stderr(), "{why}"),
    };
    result.map_or_else(|(_, code)| ExitCode::from(code), |_| ExitCode::SUCCESS)
}

fn run(member: &Member, plan: &Run, metrics: Option<SocketAddr>) -> ExitCode {
    // Dropped last, so that the reason for a failure still reaches the log.
    let _log = server::start_logging(plan);
    match open(member, plan, metrics).and_then(Server::run) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            let message = format!("{failure}{}", failure.remedy(member.id));
            tracing::error!("{message}");
            // Without a log, the reason for the failure is still printed.
            if plan.log == LevelFilter::OFF {
                let _ = writeln!(io::stderr(), "{message}");
            }
            ExitCode::from(failure.code())
        }
    }
}

fn open(member: &Member, plan: &Run, metrics: Option<SocketAddr>) -> Result<Server, Failure> {
    let Some(address) = metrics else { return Server::open(member, plan) };
    let failed = |error: io::Error| {
        let remedy = match error.kind() {
            io::ErrorKind::AddrInUse => "stop the program that has it, or choose another port",
            _ => "use an address of this machine, or 0.0.0.0, and a port from 1024",
        };
        Failure::Machine("--metrics", io::Error::other(format!("{address}: {error}; {remedy}")))
    };
    // First, so that a wrong address changes no file.
    let endpoint = Endpoint::bind(address).map_err(failed)?;
    let mut server = Server::open(member, plan)?;
    let served = endpoint.serve(server.probe());
    served.map_err(|error| Failure::Machine("cannot serve metrics", error))?;
    Ok(server)
}
