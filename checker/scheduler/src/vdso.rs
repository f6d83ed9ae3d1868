//! The virtual clock of programs. They read the time through the vDSO, a small library from the kernel. Each
//! new program gets a copy instead, whose functions read a page that it shares with the scheduler. So a reading
//! needs no system call.

use std::collections::HashSet;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use crate::isolation::CLOCK_FILE;
use crate::sys::{self, Registers, Status, Tid};

/// The address of the shared page in every program. The copy of the vDSO follows it. A `call` in the C
/// library must reach it.
pub(crate) const ADDRESS: u64 = 0x7fff_9000_0000;
/// The address of a `timespec` of zero in every program.
pub(crate) const NO_TIME: u64 = ADDRESS + 32;
/// The address of 128 bytes for the arguments of a call that the scheduler lets a thread make.
pub(crate) const SCRATCH: u64 = ADDRESS + 64;
/// The position in the page of the filter for programs, as a `sock_fprog` and its instructions.
const FILTER_OFFSET: u64 = 256;
const PAGE_BYTES: u64 = 4096;

/// The virtual time that one reading takes, so that a loop that waits for a time ends.
pub(crate) const READING_NS: u64 = 50;
/// A thread yields after this many readings without a call.
const READINGS_MAX: u64 = 2_000;

/// The functions in the order of [`sys::clock_code`].
const FUNCTIONS: [&str; 5] = ["clock_gettime", "gettimeofday", "time", "getcpu", "clock_getres"];

/// The calls that the C library can often make without a stop. Their code follows that of [`FUNCTIONS`], and of
/// the function that fails.
const SHORTCUTS: [i64; 4] =
    [libc::SYS_getrandom, libc::SYS_recvmmsg, libc::SYS_recvfrom, libc::SYS_sendmsg];

pub(crate) struct Page {
    /// The places of calls that can have no shortcut, by process.
    unchanged: HashSet<(Tid, u64)>,
    words: &'static [AtomicU64; 8],
    size_bytes: u64,
    /// The position of a `syscall` instruction in the real vDSO.
    syscall_at: u64,
}

impl Page {
    /// `program_filter`: see [`Page::install`].
    pub(crate) fn create(seed: u64, program_filter: &[libc::sock_filter]) -> io::Result<Page> {
        let unknown = || {
            io::Error::other("the vDSO of this kernel has an unknown format; use another kernel")
        };
        let mut image = own_vdso().ok_or_else(unknown)?;
        let syscall_at =
            image.windows(2).rposition(|two| two == [0x0f, 0x05]).ok_or_else(unknown)?;
        redirect(&mut image).ok_or_else(unknown)?;
        let file =
            File::options().read(true).write(true).create(true).truncate(true).open(CLOCK_FILE)?;
        file.set_permissions(fs::Permissions::from_mode(0o666))?;
        file.write_all_at(&image, PAGE_BYTES)?;
        file.write_all_at(&filter_bytes(program_filter), FILTER_OFFSET)?;
        let size_bytes = PAGE_BYTES + image.len() as u64;
        let words = sys::share(&file)?;
        words[6].store(seed, Relaxed);
        Ok(Page { unchanged: HashSet::new(), words, size_bytes, syscall_at: syscall_at as u64 })
    }

    /// Shows the clock of the thread that runs next. `step_ns`: its advance with each reading.
    pub(crate) fn show(&self, monotonic_ns: u64, step_ns: u64, offset_ns: u64) {
        for (word, value) in self.words.iter().zip([monotonic_ns, step_ns, READINGS_MAX, offset_ns])
        {
            word.store(value, Relaxed);
        }
    }

    /// Sets whether calls on sockets stop although they have a shortcut.
    pub(crate) fn suspend_shortcuts(&self, are_suspended: bool) {
        self.words[7].store(are_suspended.into(), Relaxed);
    }

    /// Returns the number of readings since the last call, or since [`Page::show`].
    pub(crate) fn take_readings(&self) -> u64 {
        READINGS_MAX.wrapping_sub(self.words[2].swap(READINGS_MAX, Relaxed)).min(2 * READINGS_MAX)
    }

    /// If a process has stopped at a call that has a shortcut, lets it take that from now on.
    pub(crate) fn shorten(&mut self, pid: Tid, registers: &Registers) {
        if let Some(at) = SHORTCUTS.iter().position(|number| *number == registers.orig_rax as i64)
            && !self.unchanged.contains(&(pid, registers.rip))
            && self.patch(pid, registers, FUNCTIONS.len() + 1 + at).is_none()
        {
            self.unchanged.insert((pid, registers.rip));
        }
    }

    /// Replaces the `mov eax, NUMBER` before the `syscall` by a call of a block of our code. Only in the C
    /// library: other code may keep data below its stack pointer.
    fn patch(&self, pid: Tid, registers: &Registers, block: usize) -> Option<()> {
        const LOAD_EDI_FROM_STACK: [u8; 3] = [0x8b, 0x7c, 0x24];
        let (start, mut code) = (registers.rip - 11, [0; 9]);
        (sys::read(pid, start, &mut code) && sys::read(pid, ADDRESS, &mut [0])).then_some(())?;
        let number = [&[0xb8], &(registers.orig_rax as u32).to_le_bytes()[..]].concat();
        // The four bytes that stay. If they load the first argument, they must come before our call.
        let kept = match code.split_at(5) {
            _ if code[4..] == number => &code[..4],
            (first, load) if first == number && load[..3] == LOAD_EDI_FROM_STACK => load,
            _ => return None,
        };
        let maps = fs::read_to_string(format!("/proc/{pid}/maps")).ok()?;
        maps.lines().find(|line| {
            line.ends_with("/libc.so.6") && range(line).is_some_and(|it| it.contains(&start))
        })?;
        let target = ADDRESS + self.size_bytes - (sys::clock_code().len() - 128 * block) as u64;
        let distance = i32::try_from(target as i64 - (start + 9) as i64).ok()?;
        let memory = File::options().write(true).open(format!("/proc/{pid}/mem")).ok()?;
        memory.write_all_at(&[kept, &[0xe8], &distance.to_le_bytes()[..]].concat(), start).ok()
    }

    /// Gives the clock to a thread that has just loaded a program, and replaces the random bytes of its loader.
    /// A program that cannot map the page gets no vDSO, and so reads the time by system calls.
    /// `adds_filter`: whether the thread also installs the filter for programs.
    pub(crate) fn install(&self, tid: Tid, random: [u8; 16], adds_filter: bool) -> Option<()> {
        step(tid)?;
        let saved = sys::registers(tid);
        let word = |address: u64| {
            let mut bytes = [0; 8];
            sys::read(tid, address, &mut bytes).then_some(u64::from_le_bytes(bytes))
        };
        // The stack has the number of arguments, two lists that end with zero, and then pairs.
        let variables = saved.rsp + 8 * (word(saved.rsp)? + 2);
        let end = (variables..).step_by(8).find(|at| word(*at).is_none_or(|it| it == 0))?;
        let pairs =
            (end + 8..).step_by(16).map_while(|at| Some((at, word(at).filter(|it| *it != 0)?)));
        for (at, key) in pairs {
            let value = word(at + 8)?;
            if key == libc::AT_RANDOM {
                sys::write(tid, value, &random);
            } else if key == libc::AT_SYSINFO_EHDR {
                let is_mapped = self.map(tid, &saved, value + self.syscall_at).is_some();
                if is_mapped && adds_filter {
                    let (option, mode) =
                        (libc::PR_SET_SECCOMP as u64, libc::SECCOMP_MODE_FILTER.into());
                    self.make_call(
                        tid,
                        &saved,
                        libc::SYS_prctl,
                        [option, mode, ADDRESS + FILTER_OFFSET, 0, 0],
                    );
                }
                let pair =
                    if is_mapped { [key, ADDRESS + PAGE_BYTES] } else { [libc::AT_IGNORE, 0] };
                sys::write(tid, at, pair.map(u64::to_le_bytes).as_flattened());
            }
        }
        sys::set_registers(tid, &saved);
        Some(())
    }

    /// Lets a thread that has stopped at a signal call `sigaction`. The caller must restore its registers.
    pub(crate) fn set_signal_action(
        &self,
        tid: Tid,
        saved: &Registers,
        signal: i32,
        action: [u64; 4],
    ) {
        if !sys::write(tid, SCRATCH, action.map(u64::to_le_bytes).as_flattened()) {
            return;
        }
        let mask = sys::signal_mask(tid);
        sys::set_signal_mask(tid, u64::MAX);
        self.make_call(tid, saved, libc::SYS_rt_sigaction, [signal as u64, SCRATCH, 0, 8, 0]);
        sys::set_signal_mask(tid, mask);
    }

    /// As [`make_call`], in a thread that has mapped the file.
    fn make_call(
        &self,
        tid: Tid,
        saved: &Registers,
        number: i64,
        arguments: [u64; 5],
    ) -> Option<u64> {
        make_call(tid, saved, ADDRESS + PAGE_BYTES + self.syscall_at, number, arguments)
    }

    /// Lets the thread map the file. `syscall`: the address of such an instruction.
    fn map(&self, tid: Tid, saved: &Registers, syscall: u64) -> Option<()> {
        let call = |number, arguments| make_call(tid, saved, syscall, number, arguments);
        // Lets `cpuid` trap, where the processor can do that, so that it can hide `rdrand`.
        call(libc::SYS_arch_prctl, [sys::ARCH_SET_CPUID, 0, 0, 0, 0]);
        let path = saved.rsp - 256;
        sys::write(tid, path, format!("{CLOCK_FILE}\0").as_bytes());
        let file = call(libc::SYS_open, [path, libc::O_RDWR as u64, 0, 0, 0])?;
        let access = (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64;
        let flags = (libc::MAP_SHARED | libc::MAP_FIXED_NOREPLACE) as u64;
        let mapped = call(libc::SYS_mmap, [ADDRESS, self.size_bytes, access, flags, file]);
        call(libc::SYS_close, [file, 0, 0, 0, 0]);
        mapped.map(drop)
    }
}

/// Lets a stopped thread make a system call, and returns its result unless that is an error. `syscall`:
/// the address of such an instruction.
fn make_call(
    tid: Tid,
    saved: &Registers,
    syscall: u64,
    number: i64,
    arguments: [u64; 5],
) -> Option<u64> {
    let [rdi, rsi, rdx, r10, r8] = arguments;
    let registers =
        Registers { rip: syscall, rax: number as u64, rdi, rsi, rdx, r10, r8, r9: 0, ..*saved };
    sys::set_registers(tid, &registers);
    step(tid)?;
    step(tid)?;
    Some(sys::registers(tid).rax).filter(|result| *result as i64 >= 0)
}

/// A filter in the form that the kernel takes at [`FILTER_OFFSET`].
fn filter_bytes(filter: &[libc::sock_filter]) -> Vec<u8> {
    const HEAD_BYTES: u64 = 16;
    let head = [filter.len() as u64, ADDRESS + FILTER_OFFSET + HEAD_BYTES];
    let mut bytes = head.map(u64::to_le_bytes).concat();
    for libc::sock_filter { code, jt, jf, k } in filter {
        bytes.extend([&code.to_le_bytes()[..], &[*jt, *jf], &k.to_le_bytes()].concat());
    }
    assert!(FILTER_OFFSET + bytes.len() as u64 <= PAGE_BYTES, "the filter fits into the page");
    bytes
}

/// Lets a thread run to the start or the end of a call. A signal that arrives meanwhile stays pending.
fn step(tid: Tid) -> Option<()> {
    let mut signals = Vec::new();
    sys::resume(tid, true, 0);
    loop {
        match sys::wait(tid, true) {
            Some((_, Status::Return)) => break,
            Some((_, Status::Ended(_))) => return None,
            Some((_, Status::Signal(signal))) => signals.push(signal),
            Some(_) => {}
            None => continue,
        }
        sys::resume(tid, true, 0);
    }
    signals.into_iter().for_each(|signal| sys::kill(tid, signal));
    Some(())
}

/// The addresses at the start of a line of `/proc/PID/maps`.
fn range(line: &str) -> Option<std::ops::Range<u64>> {
    let (start, end) = line.split(' ').next()?.split_once('-')?;
    Some(u64::from_str_radix(start, 16).ok()?..u64::from_str_radix(end, 16).ok()?)
}

fn own_vdso() -> Option<Vec<u8>> {
    let maps = fs::read_to_string("/proc/self/maps").ok()?;
    let range = maps.lines().find(|line| line.ends_with("[vdso]")).and_then(range)?;
    let mut image = vec![0; (range.end - range.start) as usize];
    File::open("/proc/self/mem").ok()?.read_exact_at(&mut image, range.start).ok()?;
    Some(image)
}

/// Appends our code to an image of the vDSO, and points all its functions to that code.
fn redirect(image: &mut Vec<u8>) -> Option<()> {
    const DYNAMIC_SYMBOLS: usize = 11;
    const FUNCTION: usize = 2;
    let old = image.clone();
    let number = |at: usize, size: usize| {
        Some(
            old.get(at..at + size)?.iter().rev().fold(0, |sum, byte| sum << 8 | usize::from(*byte)),
        )
    };
    let (first, size, count) = (number(0x28, 8)?, number(0x3a, 2)?, number(0x3c, 2)?);
    let mut sections = (0..count).map(|section| first + section * size);
    let table = sections.find(|at| number(at + 4, 4) == Some(DYNAMIC_SYMBOLS))?;
    let names = number(first + number(table + 0x28, 4)? * size + 0x18, 8)?;
    let start = number(table + 0x18, 8)?;
    for symbol in (start..start + number(table + 0x20, 8)?).step_by(24) {
        if number(symbol + 4, 1)? & 15 == FUNCTION {
            let name = std::ffi::CStr::from_bytes_until_nul(old.get(names + number(symbol, 4)?..)?)
                .ok()?;
            let name = name.to_str().ok()?.trim_start_matches("__vdso_");
            let block = FUNCTIONS.iter().position(|it| *it == name).unwrap_or(FUNCTIONS.len());
            image[symbol + 8..][..8].copy_from_slice(&(old.len() + 128 * block).to_le_bytes());
        }
    }
    image.extend(sys::clock_code());
    Some(())
}
