//! The buffers of the calls that read and write.

#![expect(non_upper_case_globals, reason = "the names of libc")]

use libc::*;

use crate::world::{Address, Call, Fd};

/// The position of `msg_iov` and `msg_iovlen` in a `struct msghdr`.
const VECTOR_OFFSET: u64 = 16;

#[derive(Clone, Copy)]
pub(super) struct Buffer {
    pub address: Address,
    pub size_bytes: u64,
}

/// `None` if the kernel would refuse the list of buffers.
pub(super) fn of(call: &Call) -> Option<Vec<Buffer>> {
    let (_, address, count): (Fd, Address, u64) = call.arguments();
    let [address, count] = match call.number {
        SYS_readv | SYS_preadv | SYS_preadv2 | SYS_writev | SYS_pwritev | SYS_pwritev2 => {
            [address, count]
        }
        SYS_sendmsg | SYS_recvmsg => call.read_words(address.wrapping_add(VECTOR_OFFSET))?,
        _ => return Some(vec![Buffer { address, size_bytes: count }]),
    };
    if count > UIO_MAXIOV as u64 {
        return None;
    }
    let bytes = call.read_bytes(address, size_of::<iovec>() * count as usize)?;
    let pairs = bytes.as_chunks::<8>().0.as_chunks::<2>().0;
    let buffer = |[address, size]: &[[u8; 8]; 2]| Buffer {
        address: u64::from_le_bytes(*address),
        size_bytes: u64::from_le_bytes(*size),
    };
    Some(pairs.iter().map(buffer).collect())
}

pub(super) fn total_bytes(buffers: &[Buffer]) -> u64 {
    buffers.iter().fold(0, |sum, buffer| sum.saturating_add(buffer.size_bytes))
}

/// The rest of the first buffer that is not done after `done_bytes`.
pub(super) fn next(buffers: &[Buffer], mut done_bytes: u64) -> Buffer {
    for Buffer { address, size_bytes } in buffers {
        if done_bytes < *size_bytes {
            return Buffer {
                address: address.wrapping_add(done_bytes),
                size_bytes: size_bytes - done_bytes,
            };
        }
        done_bytes -= size_bytes;
    }
    Buffer { address: 0, size_bytes: 0 }
}

/// The first bytes that a call writes.
pub(super) fn written(call: &Call, size_max: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    for buffer in of(call).unwrap_or_default() {
        let count = (buffer.size_bytes as usize).min(size_max - bytes.len());
        bytes.extend(call.read_bytes(buffer.address, count).unwrap_or_default());
    }
    bytes
}

/// Ends a read with the first of these bytes. Returns how many fit, or the error of Linux.
pub(super) fn fill(call: &Call, bytes: &[u8]) -> Result<usize, i32> {
    let mut rest = bytes;
    for buffer in of(call).ok_or(EFAULT)? {
        let (part, later) = rest.split_at(rest.len().min(buffer.size_bytes as usize));
        if !call.write_bytes(buffer.address, part) {
            return Err(EFAULT);
        }
        rest = later;
    }
    Ok(bytes.len() - rest.len())
}
