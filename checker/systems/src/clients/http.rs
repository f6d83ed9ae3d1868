//! HTTP requests, each on its own connection, so that no late reply belongs to another request.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::time::{Duration, Instant};

const HEADERS_MAX: usize = 128;

/// The reply to a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Reply {
    /// The HTTP status, such as 200.
    pub status: u16,
    pub body: Vec<u8>,
}

/// The reason why there is no reply.
#[derive(Debug)]
pub(crate) enum Error {
    /// The request was never sent, so it had no effect.
    NotSent(io::Error),
    /// The request was sent, so it may have had an effect.
    NoReply(io::Error),
}

/// Sends a request and returns the reply. `timeout`: for both together.
pub(crate) fn request(
    to: SocketAddr,
    method: &str,
    path: &str,
    body: &str,
    timeout: Duration,
) -> Result<Reply, Error> {
    let deadline = Instant::now() + timeout;
    let stream = TcpStream::connect_timeout(&to, timeout).map_err(Error::NotSent)?;
    let request = head(to, method, path, "", body.len()) + body;
    exchange(stream, &request, deadline).map_err(Error::NoReply)
}

/// A request whose body is sent in parts, while the lines of its reply are read.
pub(crate) struct Stream {
    reader: BufReader<TcpStream>,
    /// The start of the next line.
    partial: Vec<u8>,
}

impl Stream {
    /// Sends the `first` part of a body that has `rest_bytes` more, and reads the head of the reply.
    /// Fails unless its status is 200.
    pub(crate) fn post(
        to: SocketAddr,
        path: &str,
        headers: &str,
        first: &str,
        rest_bytes: usize,
        timeout: Duration,
    ) -> io::Result<Stream> {
        let deadline = Instant::now() + timeout;
        let connection = TcpStream::connect_timeout(&to, timeout)?;
        connection.set_nodelay(true)?;
        let mut stream = Stream { reader: BufReader::new(connection), partial: Vec::new() };
        stream.send(&(head(to, "POST", path, headers, first.len() + rest_bytes) + first))?;
        let mut reply = Vec::new();
        while !reply.ends_with(b"\r\n\r\n") {
            reply.extend(stream.line(deadline)?.ok_or(io::ErrorKind::TimedOut)?);
        }
        match parse_head(&reply).map(|head| head.status) {
            Some(200) => Ok(stream),
            Some(status) => Err(io::Error::other(format!("status {status}"))),
            None => Err(io::Error::other("the reply is not HTTP")),
        }
    }

    /// Sends the next part of the body.
    pub(crate) fn send(&mut self, part: &str) -> io::Result<()> {
        self.reader.get_mut().write_all(part.as_bytes())
    }

    /// Returns the next line; `None` if it is not complete at `deadline`. Fails at the end of the reply.
    pub(crate) fn line(&mut self, deadline: Instant) -> io::Result<Option<Vec<u8>>> {
        while !self.partial.ends_with(b"\n") {
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Ok(None);
            }
            self.reader.get_ref().set_read_timeout(Some(left))?;
            let mut received = match self.reader.fill_buf() {
                Ok([]) => return Err(io::ErrorKind::UnexpectedEof.into()),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => continue,
                received => received?,
            };
            let size_bytes = received.read_until(b'\n', &mut self.partial)?;
            self.reader.consume(size_bytes);
        }
        Ok(Some(std::mem::take(&mut self.partial)))
    }
}

/// With version 1.0, servers send the body without chunks and close the connection after it.
fn head(to: SocketAddr, method: &str, path: &str, headers: &str, body_bytes: usize) -> String {
    format!(
        "{method} {path} HTTP/1.0\r\nHost: {to}\r\nContent-Type: application/json\r\n\
         {headers}Content-Length: {body_bytes}\r\n\r\n"
    )
}

fn exchange(mut stream: TcpStream, request: &str, deadline: Instant) -> io::Result<Reply> {
    stream.write_all(request.as_bytes())?;
    let (mut reply, mut buffer) = (Vec::new(), [0; 4096]);
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        // A timeout of zero would mean none.
        stream.set_read_timeout(Some(left.max(Duration::from_millis(1))))?;
        match stream.read(&mut buffer)? {
            0 => break,
            _ if left.is_zero() => return Err(io::ErrorKind::TimedOut.into()),
            size_bytes => reply.extend(&buffer[..size_bytes]),
        }
    }
    parse(&reply).ok_or_else(|| io::Error::other("the reply is not HTTP"))
}

/// What the head of a reply says.
struct Head {
    status: u16,
    size_bytes: usize,
    content_length: Option<usize>,
}

fn parse_head(reply: &[u8]) -> Option<Head> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut response = httparse::Response::new(&mut headers);
    let Ok(httparse::Status::Complete(size_bytes)) = response.parse(reply) else { return None };
    let length = response.headers.iter().find(|it| it.name.eq_ignore_ascii_case("content-length"));
    let content_length = match length {
        Some(length) => Some(str::from_utf8(length.value).ok()?.parse().ok()?),
        None => None,
    };
    Some(Head { status: response.code?, size_bytes, content_length })
}

fn parse(reply: &[u8]) -> Option<Reply> {
    let Head { status, size_bytes, content_length } = parse_head(reply)?;
    let body = reply[size_bytes..].to_vec();
    // A connection that breaks inside the body also ends the input.
    content_length.is_none_or(|length| length == body.len()).then_some(Reply { status, body })
}

/// Whether a GET of this URL returns 200. Fails if the URL is not valid, or without a reply.
pub(crate) fn is_ok(url: &str, timeout: Duration) -> io::Result<bool> {
    let invalid = || io::Error::other(format!("{url}: expected http://HOST:PORT/PATH"));
    let rest = url.strip_prefix("http://").ok_or_else(invalid)?;
    let (host, path) = rest.split_once('/').unwrap_or((rest, ""));
    let host = if host.contains(':') { host.to_string() } else { format!("{host}:80") };
    let to = host.to_socket_addrs()?.next().ok_or_else(invalid)?;
    match request(to, "GET", &format!("/{path}"), "", timeout) {
        Ok(reply) => Ok(reply.status == 200),
        Err(Error::NotSent(error) | Error::NoReply(error)) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reply_is_complete_or_none() {
        let reply = |text: &str| parse(text.as_bytes()).map(|reply| (reply.status, reply.body));
        let ok = "HTTP/1.0 200 OK\r\ncontent-length: 2\r\n\r\n";
        assert_eq!(reply(&format!("{ok}{{}}")), Some((200, b"{}".to_vec())));
        assert_eq!(reply(&format!("{ok}{{")), None);
        assert_eq!(reply("HTTP/1.1 404 Not Found\r\n\r\n"), Some((404, vec![])));
        assert_eq!(reply("HTTP/1.1 404 Not Found\r\n"), None);
        assert_eq!(reply("+PONG\r\n\r\n"), None);
    }
}
