//! Many unary calls of one method on one connection, for little processor time.
//!
//! The generator shares its cores with the servers. `h2` takes about as long for a call as `quorate-etcd`
//! does, so this module writes the few frames of HTTP/2 (RFC 9113) that such calls need.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::time::Instant;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use tokio::io::Interest;
use tokio::net::TcpStream;

use crate::grpc::{Failure, TIMEOUT, WINDOW_BYTES, only_message};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEAD_BYTES: usize = 9;
const FRAME_BYTES_MAX: usize = 1 << 14;
const DEFAULT_WINDOW_BYTES: i64 = 65_535;
const READ_BYTES: usize = 64 << 10;

// The types of frames.
const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const WINDOW_UPDATE: u8 = 8;

// Their flags.
const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;

const SETTINGS_INITIAL_WINDOW_SIZE: [u8; 2] = [0, 4];
const CANCEL: u32 = 8;

/// A call that has ended.
pub struct Ended {
    pub started: Instant,
    pub reply: Result<Bytes, Failure>,
}

struct Call {
    started: Instant,
    unsent: Bytes,
    /// What the server has added to the window of the stream, less what was sent.
    credit_bytes: i64,
    reply: Vec<u8>,
}

pub struct Pipeline {
    socket: TcpStream,
    /// The header block of the next call.
    headers: Vec<u8>,
    decoder: loona_hpack::Decoder<'static>,
    input: BytesMut,
    output: BytesMut,
    /// By stream.
    calls: BTreeMap<u32, Call>,
    /// The streams whose request is not sent in full.
    sending: VecDeque<u32>,
    next_stream: u32,
    window_bytes: i64,
    stream_window_bytes: i64,
    /// The data received since the last update of the server's window.
    received_bytes: u32,
}

impl Pipeline {
    pub async fn connect(server: SocketAddr, path: &str) -> Result<Pipeline, Failure> {
        let socket = TcpStream::connect(server).await.map_err(Failure::Socket)?;
        socket.set_nodelay(true).map_err(Failure::Socket)?;
        let mut output = BytesMut::from(PREFACE);
        let window = WINDOW_BYTES.to_be_bytes();
        let settings = [&SETTINGS_INITIAL_WINDOW_SIZE[..], &window].concat();
        put_frame(&mut output, SETTINGS, 0, 0, &settings);
        put_frame(&mut output, WINDOW_UPDATE, 0, 0, &window);
        Ok(Pipeline {
            socket,
            headers: first_headers(&server.to_string(), path),
            decoder: loona_hpack::Decoder::new(),
            input: BytesMut::new(),
            output,
            calls: BTreeMap::new(),
            sending: VecDeque::new(),
            next_stream: 1,
            window_bytes: DEFAULT_WINDOW_BYTES,
            stream_window_bytes: DEFAULT_WINDOW_BYTES,
            received_bytes: 0,
        })
    }

    pub fn in_flight(&self) -> usize {
        self.calls.len()
    }

    /// Starts a call with a message that is encoded.
    pub fn start(&mut self, message: Bytes) {
        let stream = self.next_stream;
        self.next_stream += 2;
        put_frame(&mut self.output, HEADERS, END_HEADERS, stream, &self.headers);
        if stream == 1 {
            self.headers = LATER_HEADERS.to_vec();
        }
        let call =
            Call { started: Instant::now(), unsent: message, credit_bytes: 0, reply: Vec::new() };
        self.calls.insert(stream, call);
        self.sending.push_back(stream);
        self.frame_requests();
    }

    /// Sends, waits for the socket, and adds the calls that have ended to `ended`. Fails if the connection has ended.
    pub async fn exchange(&mut self, ended: &mut Vec<Ended>) -> Result<(), Failure> {
        let Some((_, oldest)) = self.calls.first_key_value() else { return Ok(()) };
        let deadline = oldest.started + TIMEOUT;
        if Instant::now() >= deadline {
            let (stream, Call { started, .. }) = self.calls.pop_first().expect("it is the oldest");
            put_frame(&mut self.output, RST_STREAM, 0, stream, &CANCEL.to_be_bytes());
            ended.push(Ended { started, reply: Err(Failure::Unexpected("no reply in time")) });
            return Ok(());
        }

        self.frame_requests();
        if !self.output.is_empty() {
            let written = unless_blocked(self.socket.try_write(&self.output))?;
            self.output.advance(written.unwrap_or(0));
        }
        let mut interest = Interest::READABLE;
        if !self.output.is_empty() {
            interest |= Interest::WRITABLE;
        }
        // The next exchange finds an error of the socket, and a call that is late.
        let _ = tokio::time::timeout_at(deadline.into(), self.socket.ready(interest)).await;
        self.input.reserve(READ_BYTES);
        if unless_blocked(self.socket.try_read_buf(&mut self.input))? == Some(0) {
            return Err(Failure::Unexpected("the server has closed the connection"));
        }

        while let Some(&[a, b, c, kind, flags, ref stream @ ..]) =
            self.input.first_chunk::<HEAD_BYTES>()
            && let frame_bytes = HEAD_BYTES + u32::from_be_bytes([0, a, b, c]) as usize
            && frame_bytes <= self.input.len()
        {
            let stream = u32::from_be_bytes(*stream);
            let frame = self.input.split_to(frame_bytes);
            ended.extend(self.receive(kind, flags, stream, &frame[HEAD_BYTES..])?);
        }
        Ok(())
    }

    /// Frames as much of the requests as flow control admits.
    fn frame_requests(&mut self) {
        while let Some(&stream) = self.sending.front() {
            let Some(call) = self.calls.get_mut(&stream).filter(|call| !call.unsent.is_empty())
            else {
                self.sending.pop_front();
                continue;
            };
            let room_bytes = self.window_bytes.min(self.stream_window_bytes + call.credit_bytes);
            if room_bytes <= 0 {
                return;
            }
            let size_bytes = call.unsent.len().min(FRAME_BYTES_MAX).min(room_bytes as usize);
            let piece = call.unsent.split_to(size_bytes);
            let flags = if call.unsent.is_empty() { END_STREAM } else { 0 };
            put_frame(&mut self.output, DATA, flags, stream, &piece);
            self.window_bytes -= size_bytes as i64;
            call.credit_bytes -= size_bytes as i64;
        }
    }

    fn receive(
        &mut self,
        kind: u8,
        flags: u8,
        stream: u32,
        payload: &[u8],
    ) -> Result<Option<Ended>, Failure> {
        let mut status = None;
        match kind {
            DATA => self.receive_data(stream, payload),
            HEADERS => status = self.status(payload)?,
            RST_STREAM => status = Some(Err(Failure::Unexpected("the server has reset a call"))),
            SETTINGS if flags != ACK => {
                for &[a, b, ref value @ ..] in payload.as_chunks::<6>().0 {
                    if [a, b] == SETTINGS_INITIAL_WINDOW_SIZE {
                        self.stream_window_bytes = u32::from_be_bytes(*value).into();
                    }
                }
                put_frame(&mut self.output, SETTINGS, ACK, 0, &[]);
            }
            PING if flags != ACK => put_frame(&mut self.output, PING, ACK, 0, payload),
            WINDOW_UPDATE => {
                let more = payload.first_chunk().map_or(0, |it| i64::from(u32::from_be_bytes(*it)));
                match self.calls.get_mut(&stream) {
                    Some(call) => call.credit_bytes += more,
                    None if stream == 0 => self.window_bytes += more,
                    None => {}
                }
            }
            _ => {}
        }

        let Some(status) = status else { return Ok(None) };
        Ok(self.calls.remove(&stream).map(|Call { started, reply, .. }| Ended {
            started,
            reply: status.and_then(|()| only_message(reply)),
        }))
    }

    fn receive_data(&mut self, stream: u32, data: &[u8]) {
        if let Some(call) = self.calls.get_mut(&stream) {
            call.reply.extend_from_slice(data);
        }
        self.received_bytes += data.len() as u32;
        if self.received_bytes > WINDOW_BYTES / 2 {
            let more = std::mem::take(&mut self.received_bytes);
            put_frame(&mut self.output, WINDOW_UPDATE, 0, 0, &more.to_be_bytes());
        }
    }

    /// Returns the status of gRPC in a header block, if it has one.
    fn status(&mut self, block: &[u8]) -> Result<Option<Result<(), Failure>>, Failure> {
        let (mut code, mut message) = (None, String::new());
        let text = |value: &[u8]| String::from_utf8_lossy(value).into_owned();
        let decoded = self.decoder.decode_with_cb(block, |name, value| match &*name {
            b"grpc-status" => code = Some(text(&value)),
            b"grpc-message" => message = text(&value),
            _ => {}
        });
        decoded.map_err(|_| Failure::Unexpected("the headers of a reply are malformed"))?;
        Ok(code
            .map(|code| if code == "0" { Ok(()) } else { Err(Failure::Status { code, message }) }))
    }
}

/// `:method: POST` and `:scheme: http`, then the four entries that [`first_headers`] adds to the table (RFC 7541).
const LATER_HEADERS: [u8; 6] = [0x83, 0x86, 0x80 | 65, 0x80 | 64, 0x80 | 63, 0x80 | 62];

fn first_headers(authority: &str, path: &str) -> Vec<u8> {
    let mut block = LATER_HEADERS[..2].to_vec();
    let fields = [
        (":path", path),
        (":authority", authority),
        ("content-type", "application/grpc"),
        ("te", "trailers"),
    ];
    for (name, value) in fields {
        block.push(0x40);
        for text in [name, value] {
            block.push(text.len() as u8);
            block.extend_from_slice(text.as_bytes());
        }
    }
    block
}

fn put_frame(output: &mut BytesMut, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
    output.put_uint(payload.len() as u64, 3);
    output.put_slice(&[kind, flags]);
    output.put_u32(stream);
    output.put_slice(payload);
}

fn unless_blocked(result: io::Result<usize>) -> Result<Option<usize>, Failure> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(None),
        result => result.map(Some).map_err(Failure::Socket),
    }
}
