//! `checker serve`: a list of the runs in a store, its summary, and their files, for a browser.

use std::fs::File;
use std::io;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use clap::Args;
use percent_encoding::percent_decode_str;
use quorate_client::config::{AddressError, address_argument};
use quorate_terminal::stdio;
use tiny_http::{Header, Request, Response, Server};

use crate::campaign::summary;
use crate::report;

/// Show past runs and their reports in a browser
#[derive(Args)]
pub(crate) struct Options {
    /// The address to listen at
    #[arg(short = 'b', long, value_name = "HOST", default_value = "127.0.0.1", value_parser = host)]
    host: IpAddr,

    /// The port to listen at; 0 takes a free one
    #[arg(short, long, default_value_t = 8080)]
    port: u16,

    /// The directory with the runs
    #[arg(long, value_name = "DIR", default_value = crate::plan::DEFAULT_STORE)]
    store: PathBuf,
}

/// Serves until the program is ended. Fails with the cause and the remedy.
pub(super) fn serve(Options { host, port, store }: &Options) -> Result<(), String> {
    let missing =
        |error| format!("{}: {error}; run a test first, or give --store", store.display());
    let store = store.canonicalize().map_err(missing)?;
    let server = Server::http((*host, *port));
    let server =
        server.map_err(|error| format!("{host}:{port}: {error}; give another --port or --host"))?;
    stdio::print_error(format_args!("open http://{}/; Ctrl-C ends", server.server_addr()));
    for request in server.incoming_requests() {
        // A browser may close its connection at any time.
        let _ = respond(request, &store, host.is_loopback());
    }
    Ok(())
}

/// Parses an IP address, or resolves a host name.
fn host(text: &str) -> Result<IpAddr, String> {
    text.parse().or_else(|_| match address_argument(&format!("{text}:0")) {
        Ok(address) => Ok(address.ip()),
        Err(AddressError::Malformed(_)) => {
            Err(String::from("expected a host name or an IP address, without a port"))
        }
        Err(error) => Err(error.to_string()),
    })
}

fn respond(request: Request, store: &Path, is_private: bool) -> io::Result<()> {
    let of_type = |name: &str| {
        Header::from_bytes("Content-Type", format!("{name}; charset=utf-8")).expect("ASCII")
    };
    let refusal = |status: u16, text: &str| Response::from_string(text).with_status_code(status);
    if is_private && !is_local(&request) {
        return request.respond(refusal(403, "open this page at 127.0.0.1 or localhost\n"));
    }
    let path = request.url().split('?').next().unwrap_or_default().trim_start_matches('/');
    let page = match path {
        "" | report::INDEX => Some(report::list_runs(store, true)),
        crate::storage::SUMMARY => summary::page(store).ok(),
        _ => None,
    };
    if let Some(page) = page {
        return request.respond(Response::from_string(page).with_header(of_type("text/html")));
    }
    let file = store.join(&*percent_decode_str(path).decode_utf8_lossy()).canonicalize().ok();
    let file = file.filter(|file| file.starts_with(store) && file.is_file());
    // Nodes may write any file into their directories.
    let is_report = |file: &Path| {
        file.ends_with(crate::storage::REPORT)
            && !file.iter().skip(store.iter().count()).any(|name| name == "nodes")
    };
    let Some((file, is_report)) =
        file.and_then(|file| Some((File::open(&file).ok()?, is_report(&file))))
    else {
        return request.respond(refusal(404, "no such file in the store\n"));
    };
    request.respond(Response::from_file(file).with_header(of_type(if is_report {
        "text/html"
    } else {
        "text/plain"
    })))
}

/// Whether the request names this machine. A page from elsewhere could give its own name our address.
fn is_local(request: &Request) -> bool {
    let hosts = request.headers().iter().filter(|header| header.field.equiv("Host"));
    hosts.map(|header| header.value.as_str()).all(|host| {
        let name =
            host.rsplit_once(':').filter(|_| !host.ends_with(']')).map_or(host, |(name, _)| name);
        name == "localhost" || name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
    })
}
