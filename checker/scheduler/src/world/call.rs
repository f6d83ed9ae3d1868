//! A system call at which a thread has stopped, and the memory of that thread.

use crate::clock::{Deadline, NEVER, SECOND};
use crate::sys::{self, Registers, Tid};

/// A file descriptor of a traced process.
pub(crate) type Fd = i32;

/// An address in a traced process.
pub(crate) type Address = u64;

pub(crate) const NULL: Address = 0;

const PAGE_BYTES: u64 = 4096;

/// A system call that has not returned yet.
pub(crate) struct Call {
    pub tid: Tid,
    pub number: i64,
    /// Its arguments without types: see [`Call::arguments`].
    pub raw: [u64; 6],
    /// The registers at its start.
    pub registers: Registers,
    /// Whether it has been counted and recorded.
    pub has_started: bool,
    /// Its timeout, which is set when it first waits.
    pub deadline: Option<Deadline>,
    /// The true time of its next attempt, if it waits for something that no event announces.
    pub retry_at: u64,
    /// Number of such waits so far.
    pub retries: u32,
    pub progress: Progress,
}

/// How far a call has got.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Progress {
    None,
    /// It has moved this many bytes or messages, and Linux would continue.
    Transferred(u64),
    /// Another thread has woken it from its futex.
    Woken,
    /// It has waited for the virtual time that it takes.
    Delayed,
    /// It waits for a record lock that this process holds.
    BlockedBy(Tid),
}

/// The structure in which a call takes or returns a time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TimeFormat {
    Timespec,
    Timeval,
}

/// A type that fits into a register.
pub(crate) trait Argument {
    fn from_register(value: u64) -> Self;
}

/// A tuple with the types of the first arguments of a call.
pub(crate) trait Arguments {
    fn from_registers(values: [u64; 6]) -> Self;
}

macro_rules! argument {
    ($($type:ty),*) => {$(
        impl Argument for $type {
            fn from_register(value: u64) -> $type {
                value as $type
            }
        }
    )*};
}

macro_rules! arguments {
    ($($type:ident $position:literal),*) => {
        impl<$($type: Argument),*> Arguments for ($($type,)*) {
            fn from_registers(values: [u64; 6]) -> Self {
                ($($type::from_register(values[$position]),)*)
            }
        }
    };
}

argument!(i32, u32, i64, u64, usize);
arguments!(A 0);
arguments!(A 0, B 1);
arguments!(A 0, B 1, C 2);
arguments!(A 0, B 1, C 2, D 3);
arguments!(A 0, B 1, C 2, D 3, E 4);
arguments!(A 0, B 1, C 2, D 3, E 4, F 5);

impl Call {
    pub(crate) fn new(tid: Tid, registers: Registers) -> Call {
        let Registers { rdi, rsi, rdx, r10, r8, r9, orig_rax, .. } = registers;
        Call {
            tid,
            number: orig_rax as i64,
            raw: [rdi, rsi, rdx, r10, r8, r9],
            registers,
            has_started: false,
            deadline: None,
            retry_at: NEVER,
            retries: 0,
            progress: Progress::None,
        }
    }

    /// Its first arguments, as in `let (fd, buffer): (Fd, Address) = call.arguments()`.
    pub(crate) fn arguments<T: Arguments>(&self) -> T {
        T::from_registers(self.raw)
    }

    /// Its first argument as a file descriptor.
    pub(crate) fn fd(&self) -> Fd {
        self.raw[0] as Fd
    }

    /// Its arguments, with another value at one position.
    pub(crate) fn with(&self, position: usize, value: u64) -> [u64; 6] {
        let mut arguments = self.raw;
        arguments[position] = value;
        arguments
    }

    /// Number of bytes or messages that it has moved so far.
    pub(crate) fn transferred(&self) -> u64 {
        if let Progress::Transferred(count) = self.progress { count } else { 0 }
    }

    /// `None` if the memory is not readable, here and in the following functions.
    pub(crate) fn read_bytes(&self, address: Address, count: usize) -> Option<Vec<u8>> {
        let mut bytes = vec![0; count];
        (count == 0 || sys::read(self.tid, address, &mut bytes)).then_some(bytes)
    }

    pub(crate) fn read_words<const N: usize>(&self, address: Address) -> Option<[u64; N]> {
        let mut bytes = [[0; 8]; N];
        sys::read(self.tid, address, bytes.as_flattened_mut())
            .then(|| bytes.map(u64::from_le_bytes))
    }

    pub(crate) fn read_int(&self, address: Address) -> Option<i32> {
        let mut bytes = [0; 4];
        sys::read(self.tid, address, &mut bytes).then_some(i32::from_le_bytes(bytes))
    }

    /// Reads a path, without its final zero.
    pub(crate) fn read_path(&self, mut address: Address) -> Option<Vec<u8>> {
        const PIECE_BYTES: u64 = 256;
        let mut path = Vec::new();
        while path.len() < libc::PATH_MAX as usize {
            // The next page may not be mapped.
            let count = PIECE_BYTES.min(PAGE_BYTES - address % PAGE_BYTES);
            let piece = self.read_bytes(address, count as usize)?;
            if let Some(end) = piece.iter().position(|byte| *byte == 0) {
                path.extend(&piece[..end]);
                return Some(path);
            }
            path.extend(piece);
            address += count;
        }
        None
    }

    /// Reads a time in nanoseconds. Fails with the error of Linux.
    pub(crate) fn read_time(&self, address: Address, format: TimeFormat) -> Result<u64, i32> {
        format.nanoseconds(self.read_words(address).ok_or(libc::EFAULT)?)
    }

    /// As [`Call::read_time`], but a null pointer means [`NEVER`].
    pub(crate) fn read_timeout(&self, address: Address, format: TimeFormat) -> Result<u64, i32> {
        if address == NULL { Ok(NEVER) } else { self.read_time(address, format) }
    }

    /// Returns whether the memory was writable, here and in the following functions.
    pub(crate) fn write_bytes(&self, address: Address, bytes: &[u8]) -> bool {
        bytes.is_empty() || sys::write(self.tid, address, bytes)
    }

    pub(crate) fn write_words(&self, address: Address, words: &[u64]) -> bool {
        self.write_bytes(address, &Vec::from_iter(words.iter().flat_map(|word| word.to_le_bytes())))
    }

    /// As [`Call::write_words`], for a result that the caller can decline with a null pointer.
    pub(crate) fn write_optional(&self, address: Address, words: &[u64]) -> bool {
        address == NULL || self.write_words(address, words)
    }

    /// Makes the call return `result` when the thread resumes, without the kernel.
    pub(crate) fn skip(&self, result: i64) {
        let registers = Registers { orig_rax: u64::MAX, rax: result as u64, ..self.registers };
        sys::set_registers(self.tid, &registers);
    }
}

impl TimeFormat {
    fn unit_ns(self) -> u64 {
        match self {
            TimeFormat::Timespec => 1,
            TimeFormat::Timeval => 1_000,
        }
    }

    /// Fails with the error of Linux if a part is out of range.
    pub(crate) fn nanoseconds(self, [seconds, fraction]: [u64; 2]) -> Result<u64, i32> {
        if (seconds as i64) < 0 || fraction >= SECOND / self.unit_ns() {
            return Err(libc::EINVAL);
        }
        Ok(seconds.saturating_mul(SECOND).saturating_add(fraction * self.unit_ns()))
    }

    pub(crate) fn words(self, time_ns: u64) -> [u64; 2] {
        [time_ns / SECOND, time_ns % SECOND / self.unit_ns()]
    }
}
