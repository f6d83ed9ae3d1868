//! The preallocated log in a sparse file, read and written through a shared mapping.

#![allow(unsafe_code)]

use std::os::fd::AsRawFd;
use std::{io, ptr, slice};

use super::preallocated::{SIZE_BYTES, end_of, open_file};
use super::{Log, Values, record};

struct Mapped {
    bytes: &'static mut [u8],
    /// The offset of the next record.
    end: usize,
}

pub(super) fn open() -> io::Result<(Box<dyn Log>, Values)> {
    let file = open_file(true)?;
    let protection = libc::PROT_READ | libc::PROT_WRITE;
    // SAFETY: the kernel chooses the address, so the mapping replaces no memory that is in use.
    let address = unsafe {
        libc::mmap(ptr::null_mut(), SIZE_BYTES, protection, libc::MAP_SHARED, file.as_raw_fd(), 0)
    };
    if address == libc::MAP_FAILED {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the file and the mapping have this size, and the mapping is never removed. A node has
    // one process, which opens its log once, so nothing else changes these bytes.
    let bytes = unsafe { slice::from_raw_parts_mut(address.cast::<u8>(), SIZE_BYTES) };

    let (values, end) = record::replay(&bytes[..])?;
    Ok((Box::new(Mapped { bytes, end }), values))
}

impl Log for Mapped {
    fn append(&mut self, record: &[u8]) -> io::Result<()> {
        let start = self.end;
        self.end = end_of(record, start)?;
        self.bytes[start..self.end].copy_from_slice(record);
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        // SAFETY: the range lies within the mapping, and the call changes no memory.
        if unsafe { libc::msync(self.bytes.as_mut_ptr().cast(), self.end, libc::MS_SYNC) } != 0 {
            return Err(io::Error::last_os_error());
        }
        Ok(())
    }
}
