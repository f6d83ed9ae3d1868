//! A record is the size of its body, a checksum of the body, and the body: a line of JSON.

use std::io::{self, ErrorKind, Read};

use super::Values;

pub(crate) fn encode(changes: &Values) -> Vec<u8> {
    let mut body = serde_json::to_vec(changes).expect("the keys are strings");
    body.push(b'\n');
    let size_bytes = u32::try_from(body.len()).expect("values have at most 2 MiB");
    [&size_bytes.to_le_bytes()[..], &checksum(&body), &body].concat()
}

/// Applies the records before the first incomplete one. Also returns their size in bytes.
pub(super) fn replay(mut log: impl Read) -> io::Result<(Values, usize)> {
    let mut values = Values::new();
    let mut end = 0;
    loop {
        let mut size_bytes = [0; 4];
        let mut expected = [0; 8];
        match log.read_exact(&mut size_bytes).and_then(|()| log.read_exact(&mut expected)) {
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok((values, end)),
            result => result?,
        }

        let mut body = Vec::new();
        log.by_ref().take(u32::from_le_bytes(size_bytes).into()).read_to_end(&mut body)?;
        if checksum(&body) != expected {
            return Ok((values, end));
        }

        values.extend(serde_json::from_slice::<Values>(&body)?);
        end += size_bytes.len() + expected.len() + body.len();
    }
}

fn checksum(body: &[u8]) -> [u8; 8] {
    *blake3::hash(body).as_bytes().first_chunk().expect("a hash has 32 bytes")
}
