//! The time of day of running programs, in any language, on x86-64.
//!
//! Programs read the time from the vDSO: code that Linux maps into each process, and that
//! `/proc/PID/mem` can change. Its functions get a jump to [`CODE`], in the unused bytes after
//! them, which adds an offset to the true time. Child processes inherit the change until they
//! execute another program. System calls, timers and the times of files are not affected; for waits,
//! see [`deadlines`](super::deadlines).

use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::LazyLock;

use rustix::process::Pid;

/// The bytes that are written into the vDSO: the offset as two 64-bit numbers, seconds and
/// nanoseconds, then the code that replaces [`FUNCTIONS`].
#[rustfmt::skip]
const CODE: [u8; 204] = [
    0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
    // clock_gettime(edi: clock, rsi: result)
    0xb8, 0xe4, 0, 0, 0,                        //     mov eax, 228
    0x0f, 0x05,                                 //     syscall
    0x85, 0xc0, 0x75, 0x3a,                     //     if eax != 0: return
    0x85, 0xff, 0x74, 0x05,                     //     if edi is neither CLOCK_REALTIME
    0x83, 0xff, 0x05, 0x75, 0x31,               //     nor CLOCK_REALTIME_COARSE: return
    0x48, 0x85, 0xf6, 0x74, 0x2c,               //     if rsi == 0: return
    0x48, 0x8b, 0x46, 0x08,                     //     mov rax, [rsi + 8]
    0x48, 0x03, 0x05, 0xd4, 0xff, 0xff, 0xff,   //     add rax, [nanoseconds]
    0x48, 0x3d, 0x00, 0xca, 0x9a, 0x3b,         //     if rax >= 1000000000:
    0x7c, 0x09,
    0x48, 0x2d, 0x00, 0xca, 0x9a, 0x3b,         //         sub rax, 1000000000
    0x48, 0xff, 0x06,                           //         inc qword [rsi]
    0x48, 0x89, 0x46, 0x08,                     //     mov [rsi + 8], rax
    0x48, 0x8b, 0x05, 0xb0, 0xff, 0xff, 0xff,   //     mov rax, [seconds]
    0x48, 0x01, 0x06,                           //     add [rsi], rax
    0x31, 0xc0, 0xc3,                           //     return 0
    0x66, 0x2e, 0x0f, 0x1f, 0x84, 0, 0, 0, 0, 0,
    // gettimeofday(rdi: result, rsi: time zone)
    0xb8, 0x60, 0, 0, 0,                        //     mov eax, 96
    0x0f, 0x05,                                 //     syscall
    0x85, 0xc0, 0x75, 0x3d,                     //     if eax != 0: return
    0x48, 0x85, 0xff, 0x74, 0x38,               //     if rdi == 0: return
    0x52, 0x31, 0xd2,                           //     push rdx; xor edx, edx
    0x48, 0x8b, 0x05, 0x8e, 0xff, 0xff, 0xff,   //     mov rax, [nanoseconds]
    0xb9, 0xe8, 0x03, 0, 0, 0x48, 0xf7, 0xf1,   //     div 1000
    0x5a,                                       //     pop rdx
    0x48, 0x03, 0x47, 0x08,                     //     add rax, [rdi + 8]
    0x48, 0x3d, 0x40, 0x42, 0x0f, 0x00,         //     if rax >= 1000000:
    0x7c, 0x09,
    0x48, 0x2d, 0x40, 0x42, 0x0f, 0x00,         //         sub rax, 1000000
    0x48, 0xff, 0x07,                           //         inc qword [rdi]
    0x48, 0x89, 0x47, 0x08,                     //     mov [rdi + 8], rax
    0x48, 0x8b, 0x05, 0x5d, 0xff, 0xff, 0xff,   //     mov rax, [seconds]
    0x48, 0x01, 0x07,                           //     add [rdi], rax
    0x31, 0xc0, 0xc3,                           //     return 0
    0x0f, 0x1f, 0x80, 0, 0, 0, 0,
    // time(rdi: result)
    0xb8, 0xc9, 0, 0, 0,                        //     mov eax, 201
    0x57, 0x31, 0xff, 0x0f, 0x05, 0x5f,         //     push rdi; xor edi, edi; syscall; pop rdi
    0x48, 0x03, 0x05, 0x3e, 0xff, 0xff, 0xff,   //     add rax, [seconds]
    0x48, 0x85, 0xff, 0x74, 0x03,               //     if rdi != 0:
    0x48, 0x89, 0x07,                           //         mov [rdi], rax
    0xc3,                                       //     return rax
    0,
];

/// Names of the replaced functions, each with the position of its replacement in [`CODE`].
const FUNCTIONS: [(&[u8], usize); 3] =
    [(b"__vdso_clock_gettime\0", 0x10), (b"__vdso_gettimeofday\0", 0x60), (b"__vdso_time\0", 0xb0)];

const UNKNOWN_VDSO: &str =
    "the vDSO of this kernel has no room or an unknown format; use another kernel";

/// Fails with the reason and the remedy if this machine does not let the checker change the time of
/// day of processes.
pub fn check_time() -> Result<(), &'static str> {
    if !cfg!(target_arch = "x86_64") {
        return Err("the time of day in a sandbox can be set only on x86-64");
    }
    let (range, memory, vdso) = open_vdso("/proc/self").map_err(|_| UNKNOWN_VDSO)?;
    jumps(&vdso).ok_or(UNKNOWN_VDSO)?;
    // These unused bytes are zero already.
    let written = memory.write_all_at(&[0], range.start + code_at(vdso.len()) as u64);
    written.map_err(|_| {
        "this kernel forbids changes of running code; boot it with proc_mem.force_override=always"
    })
}

/// Makes the time of day that the process `pid` reads differ from the true time by `offset_ms`. The
/// process must be stopped. Returns `false` if it was stopped while it was reading the time: then
/// let it run, and try again.
pub(super) fn set_offset(pid: Pid, offset_ms: i64) -> io::Result<bool> {
    check_time().map_err(io::Error::other)?;
    let process = format!("/proc/{}", pid.as_raw_nonzero());
    let (range, memory, vdso) = open_vdso(&process)?;
    let code = code_at(vdso.len());
    if vdso[code + 16..][..CODE.len() - 16] != CODE[16..] {
        if is_inside(&process, &range)? {
            return Ok(false);
        }
        let jumps = jumps(&vdso).ok_or_else(|| io::Error::other(UNKNOWN_VDSO))?;
        memory.write_all_at(&CODE, range.start + code as u64)?;
        for (from, to) in jumps {
            // `jmp`, relative to the next instruction.
            let distance = (to - (from + 5)) as u32;
            let jump = [&[0xe9], &distance.to_le_bytes()[..]].concat();
            memory.write_all_at(&jump, range.start + from as u64)?;
        }
    }
    let (seconds, ms) = (offset_ms.div_euclid(1_000), offset_ms.rem_euclid(1_000));
    let offset = [seconds.to_le_bytes(), (ms * 1_000_000).to_le_bytes()].concat();
    memory.write_all_at(&offset, range.start + code as u64)?;
    Ok(true)
}

/// Returns the offset that [`set_offset`] gave the process of `thread`, whose memory is `memory`.
/// `None` if it gave none.
pub(super) fn offset_ns(thread: u32, memory: &File) -> Option<i128> {
    /// All processes have the same vDSO. Reading their maps would take too long.
    static SIZE: LazyLock<Option<usize>> =
        LazyLock::new(|| open_vdso("/proc/self").ok().map(|(.., vdso)| vdso.len()));
    let values = fs::read(format!("/proc/{thread}/auxv")).ok()?;
    let values = values.as_chunks::<8>().0.iter().map(|value| u64::from_ne_bytes(*value));
    let values: Vec<u64> = values.collect();
    /// `AT_SYSINFO_EHDR`: the key of the address of the vDSO.
    const VDSO: u64 = 33;
    let start = values.as_chunks::<2>().0.iter().find(|[key, _]| *key == VDSO)?[1];
    let (code, mut bytes) = (start + code_at((*SIZE)?) as u64, [0; CODE.len()]);
    memory.read_exact_at(&mut bytes, code).ok()?;
    (bytes[16..] == CODE[16..]).then(|| read_time_ns(memory, code))?
}

/// Reads a `struct timespec`. `None` if there is no valid one at `address`.
pub(super) fn read_time_ns(memory: &File, address: u64) -> Option<i128> {
    let mut numbers = [[0; 8]; 2];
    memory.read_exact_at(numbers.as_flattened_mut(), address).ok()?;
    let [seconds, nanoseconds] = numbers.map(|number| i128::from(i64::from_ne_bytes(number)));
    (0..1_000_000_000).contains(&nanoseconds).then_some(seconds * 1_000_000_000 + nanoseconds)
}

/// Returns the addresses of the vDSO of a process, the memory of the process, and a copy of the vDSO.
/// `process`: its directory in `/proc`.
fn open_vdso(process: &str) -> io::Result<(Range<u64>, File, Vec<u8>)> {
    let maps = fs::read_to_string(format!("{process}/maps"))?;
    let range = maps.lines().find(|line| line.ends_with("[vdso]")).and_then(range);
    let range = range.ok_or_else(|| io::Error::other("the process has no vDSO"))?;
    let memory = File::options().read(true).write(true).open(format!("{process}/mem"))?;
    let mut vdso = vec![0; (range.end - range.start) as usize];
    memory.read_exact_at(&mut vdso, range.start)?;
    Ok((range, memory, vdso))
}

/// Returns the position of [`CODE`] in a vDSO of `size_bytes`.
fn code_at(size_bytes: usize) -> usize {
    size_bytes - CODE.len().next_multiple_of(16)
}

/// Returns the position of each function in an unchanged vDSO, and that of its replacement. `None` if
/// a function is missing, or if there is no room for [`CODE`].
fn jumps(vdso: &[u8]) -> Option<Vec<(usize, usize)>> {
    let code = Some(code_at(vdso.len())).filter(|at| vdso[*at..].iter().all(|byte| *byte == 0))?;
    FUNCTIONS.into_iter().map(|(name, to)| Some((symbol(vdso, name)?, code + to))).collect()
}

/// Returns the addresses at the start of a line in `/proc/PID/maps`.
fn range(line: &str) -> Option<Range<u64>> {
    let (start, end) = line.split(' ').next()?.split_once('-')?;
    let address = |text| u64::from_str_radix(text, 16).ok();
    Some(address(start)?..address(end)?)
}

/// Whether a thread of a stopped process executes code in `range`. `process`: its directory in
/// `/proc`.
fn is_inside(process: &str, range: &Range<u64>) -> io::Result<bool> {
    for thread in fs::read_dir(format!("{process}/task"))? {
        let state = fs::read_to_string(thread?.path().join("syscall"))?;
        // The last word is the address of the next instruction.
        let address = state.trim().rsplit_once("0x").map(|(_, address)| address);
        let address = address.and_then(|address| u64::from_str_radix(address, 16).ok());
        if address.is_none_or(|address| range.contains(&address)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the position of the function `name`, which ends in a zero byte, in a 64-bit ELF file.
/// `None` if it is not found.
fn symbol(elf: &[u8], name: &[u8]) -> Option<usize> {
    /// The values of `PT_DYNAMIC`, `DT_STRTAB` and `DT_SYMTAB` in the ELF format.
    const DYNAMIC: usize = 2;
    const STRINGS: usize = 5;
    const SYMBOLS: usize = 6;
    let number = |at: usize, size: usize| {
        let bytes = elf.get(at..at + size)?;
        Some(bytes.iter().rev().fold(0, |number, byte| number << 8 | usize::from(*byte)))
    };
    let (first, size, count) = (number(0x20, 8)?, number(0x36, 2)?, number(0x38, 2)?);
    let mut segments = (0..count).map(|segment| first + segment * size);
    let dynamic = number(segments.find(|at| number(*at, 4) == Some(DYNAMIC))? + 8, 8)?;
    let entry = |kind| {
        let mut entries = (dynamic..).step_by(16).take_while(|at| number(*at, 8) > Some(0));
        number(entries.find(|at| number(*at, 8) == Some(kind))? + 8, 8)
    };
    let (strings, symbols) = (entry(STRINGS)?, entry(SYMBOLS)?);
    // The strings follow the symbols.
    let mut symbols = (symbols..strings).step_by(24);
    let found = symbols.find(|at| {
        number(*at, 4)
            .and_then(|at| elf.get(strings + at..))
            .is_some_and(|text| text.starts_with(name))
    })?;
    number(found + 8, 8)
}

#[cfg(all(test, target_arch = "x86_64"))]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::process::{Command, Stdio};

    use super::super::offset_time;

    #[test]
    fn running_program_reads_another_time_and_then_the_true_one() {
        const SCRIPT: &str = "while read _; do echo $EPOCHSECONDS; done";
        let mut command = Command::new("bash");
        let command = command.args(["-c", SCRIPT]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut program = command.spawn().expect("bash runs");
        let pid = rustix::process::Pid::from_child(&program);
        let (mut ask, replies) = (program.stdin.take(), program.stdout.take());
        let mut replies = BufReader::new(replies.expect("piped")).lines();
        let mut time_s = || {
            ask.as_mut().expect("piped").write_all(b"\n").expect("it reads");
            replies.next().expect("it runs").expect("text").parse::<i64>().expect("a number")
        };
        let before_s = time_s();
        for (offset_ms, offset_s) in [(-3_600_000, -3_600), (90_500, 90), (0, 0)] {
            offset_time(pid, offset_ms).expect("it is a process of ours");
            let changed_s = time_s() - before_s;
            assert!((offset_s..offset_s + 60).contains(&changed_s), "{changed_s} for {offset_s}");
        }
        drop(ask);
        program.wait().expect("it ends with its input");
    }
}
