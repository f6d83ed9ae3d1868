//! A TCP connection whose reads have a timeout.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

/// Linux reports the timeout of a read as "Resource temporarily unavailable". This stream names it.
pub(super) struct TimedStream {
    stream: TcpStream,
    timeout: Duration,
}

impl TimedStream {
    pub(super) fn new(stream: TcpStream, timeout: Duration) -> io::Result<TimedStream> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(timeout))?;
        Ok(TimedStream { stream, timeout })
    }

    pub(crate) fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.stream.peer_addr()
    }
}

impl Read for TimedStream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.stream.read(buffer).map_err(|error| {
            if error.kind() != io::ErrorKind::WouldBlock {
                return error;
            }
            let message = format!("no reply within {} ms", self.timeout.as_millis());
            io::Error::new(error.kind(), message)
        })
    }
}

impl Write for TimedStream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn silent_server_is_named_as_such() {
        let server = TcpListener::bind("127.0.0.1:0").expect("a port");
        let stream =
            TcpStream::connect(server.local_addr().expect("it is bound")).expect("it listens");
        let mut stream = TimedStream::new(stream, Duration::from_millis(5)).expect("a socket");
        let error = stream.read(&mut [0]).expect_err("the server sends nothing");
        assert_eq!(error.to_string(), "no reply within 5 ms");
    }
}
