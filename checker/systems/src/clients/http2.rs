//! HTTP/2 without TLS (RFC 9113). All clients of a server share one connection, which a thread reads.
//!
//! The libraries for HTTP/2 need an asynchronous runtime, which the demo would have to build.

use std::collections::BTreeMap;
use std::io::{self, BufReader, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Condvar, Mutex, PoisonError, Weak};
use std::thread;
use std::time::{Duration, Instant};

use crate::lock::lock;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// The size of frames that every peer accepts, and the size of windows until the peer sets another.
const FRAME_BYTES: usize = 16_384;
const FIRST_WINDOW_BYTES: i64 = 65_535;
/// Our windows. They are opened again after each frame.
const WINDOW_BYTES: u32 = 1 << 30;
/// After this time without room in the socket, the connection is closed.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

// Types of frames, flags, a setting, and an error code.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;
const CONTINUATION: u8 = 9;
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;
const PADDED: u8 = 8;
const PRIORITY: u8 = 32;
const INITIAL_WINDOW_SIZE: [u8; 2] = [0, 4];
const CANCEL: u32 = 8;

/// The latest connection to each server, while a client uses it.
static SHARED: Mutex<BTreeMap<SocketAddr, Weak<Connection>>> = Mutex::new(BTreeMap::new());

/// A part of a response.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Part {
    /// Its headers or its trailers.
    Fields(BTreeMap<String, String>),
    Data(Vec<u8>),
}

/// A connection. It is closed on drop.
pub(super) struct Connection(Arc<Inner>);

struct Inner {
    socket: TcpStream,
    /// Also held while a frame is written.
    state: Mutex<State>,
    has_window: Condvar,
}

struct State {
    /// The receiver and the window of each stream whose response has not ended.
    streams: BTreeMap<u32, (Sender<io::Result<Part>>, i64)>,
    next_id: u32,
    /// What the server accepts on the connection, and at the start of a stream.
    window_bytes: i64,
    stream_window_bytes: i64,
    last_received: Instant,
    /// Whether new streams need another connection.
    is_retired: bool,
}

/// A request with its response. It is cancelled on drop.
pub(super) struct Stream {
    connection: Arc<Connection>,
    id: u32,
    opened: Instant,
    parts: Receiver<io::Result<Part>>,
}

impl Connection {
    /// Returns the shared connection to a server, and opens it if there is none.
    pub(super) fn to(address: SocketAddr, timeout: Duration) -> io::Result<Arc<Connection>> {
        let usable = |shared: &BTreeMap<SocketAddr, Weak<Connection>>| {
            shared.get(&address)?.upgrade().filter(|it| !lock(&it.0.state).is_retired)
        };
        if let Some(connection) = usable(&lock(&SHARED)) {
            return Ok(connection);
        }
        let opened = Arc::new(Connection::open(address, timeout)?);
        let mut shared = lock(&SHARED);
        let connection = usable(&shared).unwrap_or(opened);
        shared.insert(address, Arc::downgrade(&connection));
        Ok(connection)
    }

    /// Opens a connection that is not shared.
    pub(super) fn open(address: SocketAddr, timeout: Duration) -> io::Result<Connection> {
        let socket = TcpStream::connect_timeout(&address, timeout)?;
        socket.set_nodelay(true)?;
        socket.set_write_timeout(Some(WRITE_TIMEOUT))?;
        let window = WINDOW_BYTES.to_be_bytes();
        let settings = frame(SETTINGS, 0, 0, &[&INITIAL_WINDOW_SIZE[..], &window].concat());
        (&socket)
            .write_all(&[PREFACE, &settings, &frame(WINDOW_UPDATE, 0, 0, &window)].concat())?;
        let state = Mutex::new(State {
            streams: BTreeMap::new(),
            next_id: 1,
            window_bytes: FIRST_WINDOW_BYTES,
            stream_window_bytes: FIRST_WINDOW_BYTES,
            last_received: Instant::now(),
            is_retired: false,
        });
        let inner = Arc::new(Inner { socket, state, has_window: Condvar::new() });
        let reader = inner.clone();
        thread::Builder::new().name(String::from("http2")).spawn(move || reader.read_all())?;
        Ok(Connection(inner))
    }

    /// Starts a request. After an error, the server cannot have received its body.
    pub(super) fn request(self: &Arc<Connection>, headers: &[(&str, &str)]) -> io::Result<Stream> {
        let mut block = Vec::new();
        // Literal fields without indexing (RFC 7541, 6.2.2).
        for (name, value) in headers {
            block.push(0);
            for text in [name, value] {
                assert!(text.len() < 127, "the length of a header takes one byte");
                block.push(text.len() as u8);
                block.extend(text.as_bytes());
            }
        }
        let mut state = lock(&self.0.state);
        let (id, (sender, parts)) = (state.next_id, mpsc::channel());
        state.next_id += 2;
        state.is_retired |= id > i32::MAX as u32 / 2;
        self.0.write(&mut state, &frame(HEADERS, END_HEADERS, id, &block))?;
        let window_bytes = state.stream_window_bytes;
        state.streams.insert(id, (sender, window_bytes));
        Ok(Stream { connection: self.clone(), id, opened: Instant::now(), parts })
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        // An error means that it is closed already.
        let _ = self.0.socket.shutdown(Shutdown::Both);
    }
}

impl Stream {
    /// Sends a part of the body. Does nothing if the response has ended.
    pub(super) fn send(&self, mut body: &[u8], is_last: bool, deadline: Instant) -> io::Result<()> {
        let inner = &self.connection.0;
        let mut state = lock(&inner.state);
        while !body.is_empty() {
            let State { streams, window_bytes, .. } = &mut *state;
            let Some((_, own_bytes)) = streams.get_mut(&self.id) else { break };
            let size = (*own_bytes).min(*window_bytes).clamp(0, body.len().min(FRAME_BYTES) as i64);
            if size == 0 {
                let left = deadline.checked_duration_since(Instant::now());
                let waited =
                    inner.has_window.wait_timeout(state, left.ok_or(io::ErrorKind::TimedOut)?);
                state = waited.unwrap_or_else(PoisonError::into_inner).0;
                continue;
            }
            (*own_bytes, *window_bytes) = (*own_bytes - size, *window_bytes - size);
            let part = body.split_off(..size as usize).expect("it is long enough");
            let flags = if is_last && body.is_empty() { END_STREAM } else { 0 };
            inner.write(&mut state, &frame(DATA, flags, self.id, part))?;
        }
        Ok(())
    }

    /// Returns the next part of the response; `None` if there is none at `deadline`. Fails after the last.
    pub(super) fn receive(&self, deadline: Instant) -> io::Result<Option<Part>> {
        match self.parts.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
            Ok(part) => part.map(Some),
            Err(RecvTimeoutError::Timeout) => Ok(None),
            Err(RecvTimeoutError::Disconnected) => Err(io::ErrorKind::UnexpectedEof.into()),
        }
    }

    /// Lets later requests use a new connection, if the server has sent nothing since this one. After a
    /// partition, TCP would take many seconds to send the lost packets again.
    pub(crate) fn suspect_connection(&self) {
        let mut state = lock(&self.connection.0.state);
        state.is_retired |= state.last_received < self.opened;
    }
}

impl Drop for Stream {
    fn drop(&mut self) {
        let inner = &self.connection.0;
        let mut state = lock(&inner.state);
        if state.streams.remove(&self.id).is_some() {
            // An error has closed the connection, which cancels the request, too.
            let _ = inner.write(&mut state, &frame(RST_STREAM, 0, self.id, &CANCEL.to_be_bytes()));
        }
    }
}

impl Inner {
    /// Closes the connection after an error, because a part of a frame may have been sent.
    fn write(&self, state: &mut State, frames: &[u8]) -> io::Result<()> {
        (&self.socket).write_all(frames).inspect_err(|_| self.close(state))
    }

    fn close(&self, state: &mut State) {
        state.is_retired = true;
        let _ = self.socket.shutdown(Shutdown::Both);
    }

    fn read_all(&self) {
        let mut reader = BufReader::new(&self.socket);
        let mut decoder = httlib_hpack::Decoder::default();
        let error = loop {
            if let Err(error) = self.read_one(&mut reader, &mut decoder) {
                break error;
            }
        };
        let mut state = lock(&self.state);
        self.close(&mut state);
        for (sender, _) in std::mem::take(&mut state.streams).into_values() {
            let _ =
                sender.send(Err(io::Error::other(format!("the connection has ended: {error}"))));
        }
        self.has_window.notify_all();
    }

    fn read_one(
        &self,
        reader: &mut impl Read,
        decoder: &mut httlib_hpack::Decoder,
    ) -> io::Result<()> {
        let (kind, flags, id, payload) = read_frame(reader)?;
        let size = (payload.len() as u32).to_be_bytes();
        let part = match kind {
            DATA => Some(Part::Data(content(&payload, flags & PADDED)?.to_vec())),
            HEADERS => {
                let (mut block, mut last_flags) = (content(&payload, flags)?.to_vec(), flags);
                while last_flags & END_HEADERS == 0 {
                    let (CONTINUATION, flags, _, more) = read_frame(reader)? else {
                        return Err(malformed());
                    };
                    block.extend(more);
                    last_flags = flags;
                }
                let mut fields = Vec::new();
                decoder.decode(&mut block, &mut fields).map_err(|_| malformed())?;
                let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
                let fields = fields.iter().map(|(name, value, _)| (text(name), text(value)));
                Some(Part::Fields(fields.collect()))
            }
            _ => None,
        };
        let mut guard = lock(&self.state);
        let state = &mut *guard;
        state.last_received = Instant::now();
        if let Some(part) = part {
            // An error means that the client has just left.
            let _ = state.streams.get(&id).map(|(sender, _)| sender.send(Ok(part)));
            if flags & END_STREAM != 0 {
                state.streams.remove(&id);
                self.has_window.notify_all();
            }
        }
        match kind {
            DATA if !payload.is_empty() => {
                let ids = [0].into_iter().chain(state.streams.contains_key(&id).then_some(id));
                let updates: Vec<u8> =
                    ids.flat_map(|id| frame(WINDOW_UPDATE, 0, id, &size)).collect();
                return self.write(state, &updates);
            }
            RST_STREAM => {
                let why =
                    format!("the server has reset the stream with code {}", number(&payload)?);
                let _ = state.streams.remove(&id).map(|it| it.0.send(Err(io::Error::other(why))));
            }
            SETTINGS if flags & ACK == 0 => {
                for setting in payload.chunks(6).filter(|it| it.starts_with(&INITIAL_WINDOW_SIZE)) {
                    let more = number(&setting[2..])? - state.stream_window_bytes;
                    state.stream_window_bytes += more;
                    state.streams.values_mut().for_each(|(_, window_bytes)| *window_bytes += more);
                }
                self.write(state, &frame(SETTINGS, ACK, 0, &[]))?;
            }
            PING if flags & ACK == 0 => return self.write(state, &frame(PING, ACK, 0, &payload)),
            GOAWAY => state.is_retired = true,
            WINDOW_UPDATE if id == 0 => state.window_bytes += number(&payload)?,
            WINDOW_UPDATE => {
                let more = number(&payload)?;
                state.streams.entry(id).and_modify(|(_, window_bytes)| *window_bytes += more);
            }
            _ => return Ok(()),
        }
        self.has_window.notify_all();
        Ok(())
    }
}

fn frame(kind: u8, flags: u8, id: u32, payload: &[u8]) -> Vec<u8> {
    [&(payload.len() as u32).to_be_bytes()[1..], &[kind, flags], &id.to_be_bytes(), payload]
        .concat()
}

/// Returns the type, the flags, the stream and the payload of the next frame.
fn read_frame(reader: &mut impl Read) -> io::Result<(u8, u8, u32, Vec<u8>)> {
    let mut head = [0; 9];
    reader.read_exact(&mut head)?;
    let size = u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize;
    if size > FRAME_BYTES {
        return Err(malformed());
    }
    let mut payload = vec![0; size];
    reader.read_exact(&mut payload)?;
    Ok((head[3], head[4], number(&head[5..])? as u32, payload))
}

/// Returns a payload without the padding and the priority that `flags` announce.
fn content(payload: &[u8], flags: u8) -> io::Result<&[u8]> {
    let padding = payload.first().filter(|_| flags & PADDED != 0).map(|size| usize::from(*size));
    let start = usize::from(padding.is_some()) + if flags & PRIORITY != 0 { 5 } else { 0 };
    let end = payload.len().checked_sub(padding.unwrap_or(0));
    end.and_then(|end| payload.get(start..end)).ok_or_else(malformed)
}

/// Reads a number of 31 bits.
fn number(bytes: &[u8]) -> io::Result<i64> {
    let bytes = bytes.first_chunk().ok_or_else(malformed)?;
    Ok(i64::from(u32::from_be_bytes(*bytes) & i32::MAX as u32))
}

fn malformed() -> io::Error {
    io::Error::other("the reply is not HTTP/2")
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::TcpListener;

    const PATIENCE: Duration = Duration::from_secs(60);

    /// Returns the next frame for a stream.
    fn next(server: &mut TcpStream) -> (u8, u8, u32, Vec<u8>) {
        let mut frames = std::iter::repeat_with(|| read_frame(server).expect("a frame"));
        frames.find(|(kind, _, id, _)| *id != 0 && *kind != WINDOW_UPDATE).expect("endless")
    }

    #[test]
    fn streams_share_a_connection_keep_its_window_and_are_cancelled() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let (address, deadline) =
            (listener.local_addr().expect("bound"), Instant::now() + PATIENCE);
        let request = || Connection::to(address, PATIENCE)?.request(&[(":path", "/")]);
        let (first, second) = (request().expect("open"), request().expect("open"));
        let mut server = listener.accept().expect("a client").0;
        server.read_exact(&mut [0; PREFACE.len()]).expect("a preface");
        assert_eq!([next(&mut server).2, next(&mut server).2], [1, 3]);

        let full = first.send(&[7; 70_000], true, Instant::now()).expect_err("the window is less");
        assert_eq!(full.kind(), io::ErrorKind::TimedOut);
        let sizes = [(); 4].map(|()| next(&mut server).3.len() as i64);
        assert_eq!(sizes.iter().sum::<i64>(), FIRST_WINDOW_BYTES);
        drop(first);
        assert_eq!(next(&mut server), (RST_STREAM, 0, 1, CANCEL.to_be_bytes().to_vec()));
        server.write_all(&frame(WINDOW_UPDATE, 0, 0, &[0, 0, 0, 2])).expect("open");
        second.send(b"ok", true, deadline).expect("the window has opened");
        assert_eq!(next(&mut server), (DATA, END_STREAM, 3, b"ok".to_vec()));

        // Entry 8 of the static table is the status 200.
        let headers = [frame(HEADERS, 0, 3, &[]), frame(CONTINUATION, END_HEADERS, 3, &[0x88])];
        let data = frame(DATA, PADDED | END_STREAM, 3, b"\x02yes\0\0");
        server.write_all(&[headers.concat(), data].concat()).expect("open");
        let status = BTreeMap::from([(":status".to_string(), "200".to_string())]);
        assert_eq!(second.receive(deadline).expect("open"), Some(Part::Fields(status)));
        assert_eq!(second.receive(deadline).expect("open"), Some(Part::Data(b"yes".to_vec())));
        assert!(second.receive(deadline).is_err());

        let unanswered = request().expect("open");
        unanswered.suspect_connection();
        assert_eq!((unanswered.id, request().expect("open").id), (5, 1));
    }
}
