//! The requests and replies of the explorer's server, and its requests to the server of stateright.

use serde::Serialize;
use serde_json::{Value, json};
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use tiny_http::{Header, Request, Response};

pub(super) struct Reply {
    status: u16,
    content_type: &'static str,
    body: Vec<u8>,
}

const JSON: &str = "application/json";
const HTML: &str = "text/html";
const SCRIPT: &str = "text/javascript";

impl Reply {
    pub(super) fn page(html: &str) -> Reply {
        Reply { status: 200, content_type: HTML, body: html.into() }
    }

    pub(super) fn script(text: &str) -> Reply {
        Reply { status: 200, content_type: SCRIPT, body: text.into() }
    }

    /// The value, or the error as a string.
    pub(super) fn json(result: Result<impl Serialize, String>) -> Reply {
        let (status, body) = match result {
            Ok(value) => (200, serde_json::to_vec(&value).expect("all keys are strings")),
            Err(cause) => (404, json!(cause).to_string().into()),
        };
        Reply { status, content_type: JSON, body }
    }

    /// Changes the body, if that is JSON.
    pub(super) fn map_json(self, change: impl FnOnce(&mut Value)) -> Reply {
        let Ok(mut value) = serde_json::from_slice(&self.body) else { return self };
        change(&mut value);
        Reply { body: value.to_string().into(), ..self }
    }

    pub(super) fn send(self, request: Request) -> io::Result<()> {
        let content_type = format!("{}; charset=utf-8", self.content_type);
        let header = Header::from_bytes("Content-Type", content_type).expect("ASCII");
        request.respond(
            Response::from_data(self.body).with_status_code(self.status).with_header(header),
        )
    }
}

/// Reads the text of a request. The error is one line.
pub(super) fn body(request: &mut Request, bytes_max: usize) -> Result<String, String> {
    let mut bytes = Vec::new();
    let read = request.as_reader().take(bytes_max as u64 + 1).read_to_end(&mut bytes);
    read.map_err(|error| format!("the request is incomplete: {error}; try again"))?;
    if bytes.len() > bytes_max {
        return Err(format!("the scenario has more than {} MiB; shorten it", bytes_max >> 20));
    }
    String::from_utf8(bytes)
        .map_err(|_| "the scenario is not text in UTF-8; save it in that encoding".into())
}

/// Gets a path from the server at `inner`.
pub(super) fn ask(inner: SocketAddr, path: &str) -> Reply {
    let content_type = match path.rsplit('.').next() {
        Some("/") => HTML,
        Some("css") => "text/css",
        Some("js") => SCRIPT,
        _ => JSON,
    };
    match get(inner, path) {
        Ok((status, body)) => Reply { status, content_type, body },
        Err(error) => {
            Reply::json(Err::<(), _>(format!("stateright's server does not reply: {error}")))
        }
    }
}

/// Returns the status and the body of the reply. In HTTP 1.0, the body ends with the connection.
fn get(inner: SocketAddr, path: &str) -> io::Result<(u16, Vec<u8>)> {
    let mut server = TcpStream::connect(inner)?;
    server.write_all(format!("GET {path} HTTP/1.0\r\nContent-Length: 0\r\n\r\n").as_bytes())?;
    let mut reply = Vec::new();
    server.read_to_end(&mut reply)?;
    let status = reply.split(|byte| *byte == b' ').nth(1);
    let status = status.and_then(|digits| str::from_utf8(digits).ok()?.parse().ok());
    let head_bytes = reply.windows(4).position(|bytes| bytes == b"\r\n\r\n").map(|at| at + 4);
    let (status, head_bytes) = status.zip(head_bytes).ok_or(io::ErrorKind::InvalidData)?;
    Ok((status, reply.split_off(head_bytes)))
}
