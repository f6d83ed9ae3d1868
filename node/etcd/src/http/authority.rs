//! Overwrites the `:authority` of each request of HTTP/2, before the server decodes it.
//!
//! etcd's Go clients send values that are not an authority, such as `http://host:2379` or
//! `#initially=[host:2379]`. etcd ignores the field, but the crate h2 refuses such a request, and has no
//! option to accept it.
//!
//! The new value has as many bytes on the wire, so no frame changes its size. Decoded it is not longer, so
//! the server's table of headers holds at least the entries that the client expects.
//! Sources: RFC 9113, sections 4.1 and 6.2; RFC 7541, sections 5 and 6.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEADERS: u8 = 1;
const CONTINUATION: u8 = 9;
const PADDED: u8 = 8;
const PRIORITY: u8 = 32;
/// The index of the name `:authority` in the static table.
const AUTHORITY: usize = 1;
/// That name as a literal, which is how the C core of gRPC sends it; plain, and in Huffman's code.
const NAMES: [&[u8]; 2] = [b":authority", b"\xb8\x3b\x53\x39\xec\x32\x7d\x7f"];

/// A connection whose requests have a valid authority.
pub(super) struct Lenient<S> {
    stream: S,
    frames: Frames,
}

/// The position in the bytes from the client.
struct Frames {
    part: Part,
    field: Field,
}

enum Part {
    /// This many bytes of the preface have arrived.
    Preface(usize),
    /// The connection has HTTP/1.
    Foreign,
    /// The first bytes of the header of a frame, and their number.
    Header([u8; 9], usize),
    /// The bytes that are left of a frame: before its block of fields, of the block, and after it.
    Payload { has_pad_length: bool, before: usize, block: usize, after: usize },
}

/// The position in a block of fields.
#[derive(Clone, Copy)]
enum Field {
    Start,
    /// Further bytes of an index. Then `strings` strings follow.
    Index {
        strings: u8,
    },
    /// The first byte of a string. `strings`: how many are left, with this one.
    StringStart {
        strings: u8,
        is_authority: bool,
    },
    /// Further bytes of the length of a string.
    Length {
        text: Text,
        shift: u32,
    },
    Text(Text),
}

#[derive(Clone, Copy)]
struct Text {
    strings: u8,
    /// For a value, whether it is an authority; for a name, whether it may still be that of one.
    is_authority: bool,
    is_huffman: bool,
    size_bytes: usize,
    done_bytes: usize,
}

impl<S> Lenient<S> {
    pub(super) fn new(stream: S) -> Lenient<S> {
        Lenient { stream, frames: Frames { part: Part::Preface(0), field: Field::Start } }
    }
}

impl Frames {
    const NEXT: Part = Part::Header([0; 9], 0);

    fn rewrite(&mut self, mut bytes: &mut [u8]) {
        while let [first, ..] = *bytes {
            let mut count = 1;
            match &mut self.part {
                Part::Foreign => return,
                Part::Preface(at) if first != PREFACE[*at] => self.part = Part::Foreign,
                Part::Preface(at) if *at + 1 == PREFACE.len() => self.part = Frames::NEXT,
                Part::Preface(at) => *at += 1,
                Part::Header(header, at) => {
                    count = bytes.len().min(header.len() - *at);
                    header[*at..][..count].copy_from_slice(&bytes[..count]);
                    *at += count;
                    if *at == header.len() {
                        self.part = payload(*header);
                    }
                }
                Part::Payload { before: 0, block: 0, after: 0, .. } => {
                    (self.part, count) = (Frames::NEXT, 0)
                }
                Part::Payload { has_pad_length, before: before @ 1.., block, after } => {
                    if std::mem::take(has_pad_length) {
                        *after = usize::from(first).min(*block);
                        *block -= *after;
                    }
                    *before -= 1;
                }
                Part::Payload { block: block @ 1.., .. } => {
                    (self.field, count) = match self.field {
                        // Most bytes belong to values that stay as they are.
                        Field::Text(text @ Text { is_authority: false, .. }) => {
                            text.skip(bytes.len().min(*block))
                        }
                        field => (field.next(&mut bytes[0]), 1),
                    };
                    *block -= count;
                }
                Part::Payload { after, .. } => {
                    count = bytes.len().min(*after);
                    *after -= count;
                }
            }
            bytes = &mut bytes[count..];
        }
    }
}

fn payload([a, b, c, kind, flags, ..]: [u8; 9]) -> Part {
    let size_bytes = u32::from_be_bytes([0, a, b, c]) as usize;
    let has = |flag| kind == HEADERS && flags & flag != 0;
    let before = size_bytes.min(usize::from(has(PADDED)) + 5 * usize::from(has(PRIORITY)));
    let block = if matches!(kind, HEADERS | CONTINUATION) { size_bytes - before } else { 0 };
    Part::Payload { has_pad_length: has(PADDED), before, block, after: size_bytes - before - block }
}

impl Field {
    /// Returns the position after `byte`, and overwrites it if it belongs to an authority.
    fn next(self, byte: &mut u8) -> Field {
        let (has_more, low) = (*byte & 128 != 0, usize::from(*byte & 127));
        match self {
            Field::Start => {
                // An index, a literal that is added to the table, a size of the table, another literal.
                let (mask, is_literal) = [(127, false), (63, true), (31, false), (15, true)]
                    [byte.leading_zeros().min(3) as usize];
                let index = low & mask;
                let strings = u8::from(is_literal) * (1 + u8::from(index == 0));
                match index == mask {
                    true => Field::Index { strings },
                    false => Field::strings(strings, index == 0 || index == AUTHORITY),
                }
            }
            Field::Index { .. } if has_more => self,
            Field::Index { strings } => Field::strings(strings, false),
            Field::StringStart { strings, is_authority } => {
                let text = Text {
                    strings,
                    is_authority,
                    is_huffman: has_more,
                    size_bytes: low,
                    done_bytes: 0,
                };
                if low == 127 { Field::Length { text, shift: 0 } } else { text.rest() }
            }
            Field::Length { mut text, shift } => {
                // The server refuses far shorter strings.
                text.size_bytes = text.size_bytes.saturating_add(low << shift);
                if has_more {
                    Field::Length { text, shift: (shift + 7).min(21) }
                } else {
                    text.rest()
                }
            }
            Field::Text(mut text) => {
                if text.strings == 2 {
                    text.is_authority &= text.name().get(text.done_bytes) == Some(byte);
                } else if text.is_authority {
                    *byte = text.filler();
                }
                Text { done_bytes: text.done_bytes + 1, ..text }.rest()
            }
        }
    }

    fn strings(strings: u8, is_authority: bool) -> Field {
        if strings == 0 { Field::Start } else { Field::StringStart { strings, is_authority } }
    }
}

impl Text {
    /// Passes at most `count_max` bytes. Returns the position after them, and their number.
    fn skip(self, count_max: usize) -> (Field, usize) {
        let count = count_max.min(self.size_bytes - self.done_bytes);
        (Text { done_bytes: self.done_bytes + count, ..self }.rest(), count)
    }

    fn rest(self) -> Field {
        if self.done_bytes < self.size_bytes {
            Field::Text(self)
        } else {
            Field::strings(
                self.strings - 1,
                self.is_authority && self.size_bytes == self.name().len(),
            )
        }
    }

    fn name(&self) -> &'static [u8] {
        NAMES[usize::from(self.is_huffman)]
    }

    /// Returns the next byte of a valid authority. In Huffman's code, the long codes of `~+` take three bytes,
    /// and `*` takes one.
    fn filler(&self) -> u8 {
        match self.is_huffman {
            false => b'q',
            true if self.done_bytes >= self.size_bytes / 3 * 3 => 0xf9,
            true => [0xff, 0xef, 0xfb][self.done_bytes % 3],
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Lenient<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        self.frames.rewrite(&mut buffer.filled_mut()[before..]);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Lenient<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
        [&(payload.len() as u32).to_be_bytes()[1..], &[kind, flags, 0, 0, 0, 1], payload].concat()
    }

    /// A connection with this plain and this encoded authority, among bytes that look like one.
    fn connection(plain: &[u8], encoded: &[u8; 5]) -> Vec<u8> {
        let lookalike = b"\x41\x03a/b";
        let others =
            [&b"\x83\xff\x01\x3f\xe1\x1f\x40\x01n\x05"[..], lookalike, b"\x0f\x10\x05", lookalike]
                .concat();
        let block =
            [&others[..], b"\x41\x7f\x03", plain, &others, b"\x01\x85", encoded, b"\x86"].concat();
        let (first, second) = block.split_at(60);
        let padded = [&[5][..], lookalike, first, lookalike].concat();
        let frames = [
            frame(4, 0, b""),
            frame(HEADERS, PADDED | PRIORITY, &padded),
            frame(CONTINUATION, 4, second),
            frame(0, PADDED, lookalike),
        ];
        [PREFACE, &frames.concat()].concat()
    }

    fn rewritten(mut bytes: Vec<u8>, piece_bytes: usize) -> Vec<u8> {
        let mut frames = Lenient::new(()).frames;
        bytes.chunks_mut(piece_bytes).for_each(|piece| frames.rewrite(piece));
        bytes
    }

    #[test]
    fn only_the_authority_changes_however_the_bytes_arrive() {
        let expected = connection(&[b'q'; 130], b"\xff\xef\xfb\xf9\xf9");
        for piece_bytes in 1..expected.len() {
            assert_eq!(rewritten(connection(&[b'/'; 130], b"12345"), piece_bytes), expected);
        }
        let other = [b"POST ", &connection(&[b'/'; 130], b"12345")[..]].concat();
        assert_eq!(rewritten(other.clone(), 7), other);
    }

    #[test]
    fn authority_with_a_literal_name_changes_too() {
        let field = |name: &[u8], value: &[u8]| {
            [PREFACE, &frame(HEADERS, 4, &[b"\x40", name, b"\x03", value].concat())].concat()
        };
        for name in [[b"\x0a", NAMES[0]].concat(), [b"\x88", NAMES[1]].concat()] {
            assert_eq!(rewritten(field(&name, b"a,b"), 3), field(&name, b"qqq"));
        }
        for name in [&b"\x09:authorit"[..], b"\x0b:authority2", b"\x0a:authorixy", b"\x00"] {
            assert_eq!(rewritten(field(name, b"a,b"), 3), field(name, b"a,b"));
        }
    }

    #[test]
    fn arbitrary_bytes_never_panic() {
        let mut random = fastrand::Rng::with_seed(7);
        for _ in 0..5_000 {
            let payload: Vec<u8> =
                (0..random.usize(..40)).map(|_| random.u8(..) | random.u8(..)).collect();
            let bytes =
                [PREFACE, &frame(HEADERS, random.u8(..), &payload), &frame(0, 0, b"\x41\x01/")]
                    .concat();
            assert!(rewritten(bytes, 9).ends_with(b"\x41\x01/"));
        }
    }
}
