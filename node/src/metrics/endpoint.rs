//! The HTTP server of `quorate-node --metrics`: one page, and one request for each connection.

use super::{CONTENT_TYPE, Probe};
use httparse::Status;
use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Weak};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use tracing::{debug, info};

/// The most connections. A further one ends the oldest, so silent clients cannot lock a scraper out.
const CONNECTIONS_MAX: usize = 16;
/// The time after which a connection ends.
const LIFETIME: Duration = Duration::from_secs(30);
/// The longest request, with its headers.
const REQUEST_BYTES_MAX: u64 = 16 << 10;
const HEADERS_MAX: usize = 128;
/// The pause after a failure to accept, as without a free file descriptor.
const PAUSE: Duration = Duration::from_millis(100);

/// A bound port.
pub struct Endpoint(TcpListener);

/// A connection whose reads and writes fail after a deadline.
struct Connection {
    stream: Arc<TcpStream>,
    deadline: Instant,
}

impl Endpoint {
    /// Binds the address. Clients wait until [`Endpoint::serve`].
    pub fn bind(address: SocketAddr) -> io::Result<Endpoint> {
        TcpListener::bind(address).map(Endpoint)
    }

    /// Starts the thread that serves until the process ends.
    pub fn serve(self, probe: Probe) -> io::Result<()> {
        info!(url = %format_args!("http://{}", self.0.local_addr()?), "serves metrics");
        let (probe, mut open) = (Arc::new(probe), VecDeque::new());
        let serve = move || {
            loop {
                if let Err(error) = self.accept(&probe, &mut open) {
                    debug!(%error, "cannot accept a connection for metrics");
                    thread::sleep(PAUSE);
                }
            }
        };
        thread::Builder::new().name("metrics".into()).spawn(serve).map(drop)
    }

    /// Starts a thread for the next connection. `open`: the earlier ones, oldest first.
    fn accept(
        &self,
        probe: &Arc<Probe>,
        open: &mut VecDeque<(Weak<TcpStream>, JoinHandle<()>)>,
    ) -> io::Result<()> {
        let stream = Arc::new(self.0.accept()?.0);
        open.retain(|(stream, _)| stream.strong_count() > 0);
        if open.len() == CONNECTIONS_MAX
            && let Some((oldest, thread)) = open.pop_front()
        {
            let _ = oldest.upgrade().map(|stream| stream.shutdown(Shutdown::Both));
            let _ = thread.join();
        }
        let (weak, probe) = (Arc::downgrade(&stream), probe.clone());
        let connection = Connection { stream, deadline: Instant::now() + LIFETIME };
        let exchange = move || drop(connection.exchange(&probe));
        open.push_back((weak, thread::Builder::new().name("metrics".into()).spawn(exchange)?));
        Ok(())
    }
}

impl Connection {
    fn exchange(mut self, probe: &Probe) -> io::Result<()> {
        let request = self.request()?;
        let (status, body) = match &request {
            None => ("400 Bad Request", "expected a request of HTTP/1, without TLS\n".into()),
            Some((_, path)) if path != "/metrics" => ("404 Not Found", "use /metrics\n".into()),
            Some((method, _)) if method != "GET" && method != "HEAD" => {
                ("405 Method Not Allowed", "use GET\n".into())
            }
            Some(_) => match probe.page() {
                Ok(page) => ("200 OK", page.into_text()),
                Err(error) => ("503 Service Unavailable", format!("{error}\n")),
            },
        };
        let head = format!(
            "HTTP/1.1 {status}\r\nContent-Type: {CONTENT_TYPE}\r\nContent-Length: {}\r\n\
             Allow: GET, HEAD\r\nConnection: close\r\n\r\n",
            body.len()
        );
        let is_head = request.is_some_and(|(method, _)| method == "HEAD");
        self.write_all((head + if is_head { "" } else { &body }).as_bytes())?;
        // Closing with unread bytes would reset the connection, and the client could lose the response.
        self.stream.shutdown(Shutdown::Write)?;
        io::copy(&mut self.take(4 * REQUEST_BYTES_MAX), &mut io::sink()).map(drop)
    }

    /// Reads a request up to its body. Returns its method and its path; none if it is malformed.
    fn request(&mut self) -> io::Result<Option<(String, String)>> {
        let mut reader = self.take(REQUEST_BYTES_MAX);
        let (mut bytes, mut buffer) = (Vec::new(), [0; 1024]);
        loop {
            let size_bytes = reader.read(&mut buffer)?;
            bytes.extend(&buffer[..size_bytes]);
            let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
            let mut request = httparse::Request::new(&mut headers);
            match (request.parse(&bytes), request.method, request.path) {
                (Ok(Status::Complete(_)), Some(method), Some(target)) => {
                    let path = target.split_once('?').map_or(target, |(path, _)| path);
                    return Ok(Some((method.to_owned(), path.to_owned())));
                }
                (Ok(Status::Partial), ..) if size_bytes > 0 => {}
                _ => return Ok(None),
            }
        }
    }

    fn remaining(&self) -> io::Result<Duration> {
        self.deadline.checked_duration_since(Instant::now()).ok_or(io::ErrorKind::TimedOut.into())
    }
}

impl Read for Connection {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        self.stream.set_read_timeout(Some(self.remaining()?))?;
        (&*self.stream).read(bytes)
    }
}

impl Write for Connection {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.set_write_timeout(Some(self.remaining()?))?;
        (&*self.stream).write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
