//! The system calls that no safe library offers, and the machine code of the clock. This is the only module
//! with `unsafe`.

#![expect(unsafe_code, reason = "ptrace, fork, seccomp and shared memory have no safe form")]

use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::{AsRawFd, BorrowedFd};
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

pub(crate) use libc::user_regs_struct as Registers;

use crate::guest::MAGIC;

/// The id of a thread. That of a process is the id of its first thread.
pub(crate) type Tid = i32;

/// The request of `arch_prctl` that allows `cpuid`, or lets it trap.
pub(crate) const ARCH_SET_CPUID: u64 = 0x1012;

/// A change of a traced thread.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Status {
    /// It has ended, with this exit code unless a signal killed it.
    Ended(Option<i32>),
    /// It is about to make a call that the filter selects.
    Call,
    /// Its call is about to return.
    Return,
    /// It has started a thread or a process, and waits for that if `is_vfork`.
    Spawned { is_vfork: bool },
    /// It has loaded another program.
    Executed,
    /// It is new, or was interrupted.
    Paused,
    /// It is about to get this signal.
    Signal(i32),
}

/// Makes a system call whose arguments are all numbers.
///
/// # Safety
/// The call must not change memory or close files of this process, except as the caller argues.
unsafe fn raw(number: i64, [a, b, c, d, e, f]: [u64; 6]) -> io::Result<i64> {
    // SAFETY: passed on to the caller.
    match unsafe { libc::syscall(number, a, b, c, d, e, f) } {
        -1 => Err(io::Error::last_os_error()),
        result => Ok(result),
    }
}

/// A request of ptrace whose data is a number.
fn control(request: u32, tid: Tid, data: u64) -> io::Result<i64> {
    // SAFETY: these requests change only the traced thread.
    unsafe { raw(libc::SYS_ptrace, [request.into(), tid as u64, 0, data, 0, 0]) }
}

/// Lets a stopped thread run. `until_return`: whether it stops at the start or the end of every call. An
/// error would mean that it was killed, which [`wait`] reports.
pub(crate) fn resume(tid: Tid, until_return: bool, signal: i32) {
    let request = if until_return { libc::PTRACE_SYSCALL } else { libc::PTRACE_CONT };
    let _ = control(request, tid, signal as u64);
}

/// Lets a stopped thread execute one instruction. It then stops with `SIGTRAP`.
pub(crate) fn step(tid: Tid) {
    let _ = control(libc::PTRACE_SINGLESTEP, tid, 0);
}

/// Makes a running thread stop before it executes more of its program.
pub(crate) fn interrupt(tid: Tid) {
    let _ = control(libc::PTRACE_INTERRUPT, tid, 0);
}

pub(crate) fn detach(tid: Tid) {
    let _ = control(libc::PTRACE_DETACH, tid, 0);
}

/// The number that belongs to the last event of a stopped thread. `None` if it was killed since.
pub(crate) fn event_number(tid: Tid) -> Option<Tid> {
    let mut number = 0_u64;
    let arguments = [libc::PTRACE_GETEVENTMSG.into(), tid as u64, 0, &raw mut number as u64, 0, 0];
    // SAFETY: the kernel writes one `unsigned long`.
    unsafe { raw(libc::SYS_ptrace, arguments) }.ok().map(|_| number as Tid)
}

/// The registers of a stopped thread; zeros if it was killed.
pub(crate) fn registers(tid: Tid) -> Registers {
    // SAFETY: the struct has only integers, and the kernel writes one such struct.
    unsafe {
        let mut registers: Registers = std::mem::zeroed();
        libc::ptrace(libc::PTRACE_GETREGS, tid, 0, &raw mut registers);
        registers
    }
}

pub(crate) fn set_registers(tid: Tid, registers: &Registers) {
    // SAFETY: the kernel only reads the struct.
    unsafe { libc::ptrace(libc::PTRACE_SETREGS, tid, 0, std::ptr::from_ref(registers)) };
}

/// The next change of the thread `tid`, or of any if that is -1. `None` after a tick of the [timer](start_ticks),
/// or if there is none and the call must not block.
pub(crate) fn wait(tid: Tid, blocks: bool) -> Option<(Tid, Status)> {
    let (mut status, flags) = (0, libc::__WALL | if blocks { 0 } else { libc::WNOHANG });
    // SAFETY: the kernel writes one integer.
    let tid = unsafe { libc::waitpid(tid, &raw mut status, flags) };
    let status = match (status >> 16, libc::WSTOPSIG(status)) {
        _ if !libc::WIFSTOPPED(status) => {
            Status::Ended(libc::WIFEXITED(status).then_some(libc::WEXITSTATUS(status)))
        }
        (libc::PTRACE_EVENT_SECCOMP, _) => Status::Call,
        (libc::PTRACE_EVENT_EXEC, _) => Status::Executed,
        (libc::PTRACE_EVENT_STOP, _) => Status::Paused,
        (0, signal) if signal == libc::SIGTRAP | 0x80 => Status::Return,
        (0, signal) => Status::Signal(signal),
        (event, _) => Status::Spawned { is_vfork: event == libc::PTRACE_EVENT_VFORK },
    };
    (tid > 0).then_some((tid, status))
}

/// Fills `bytes` from the memory of a thread. Returns whether all were readable.
pub(crate) fn read(tid: Tid, address: u64, bytes: &mut [u8]) -> bool {
    let (ours, theirs) =
        ([bytes.as_mut_ptr() as u64, bytes.len() as u64], [address, bytes.len() as u64]);
    let arguments = [tid as u64, ours.as_ptr() as u64, 1, theirs.as_ptr() as u64, 1, 0];
    // SAFETY: both arrays have the layout of an `iovec`, and the kernel writes only into `bytes`.
    let result = unsafe { raw(libc::SYS_process_vm_readv, arguments) };
    result.is_ok_and(|count| count == bytes.len() as i64)
}

/// Writes into the memory of a thread. Returns whether all bytes were written.
pub(crate) fn write(tid: Tid, address: u64, bytes: &[u8]) -> bool {
    let (ours, theirs) =
        ([bytes.as_ptr() as u64, bytes.len() as u64], [address, bytes.len() as u64]);
    let arguments = [tid as u64, ours.as_ptr() as u64, 1, theirs.as_ptr() as u64, 1, 0];
    // SAFETY: as in `read`, but only the memory of the other process changes. This one is never traced.
    let result = unsafe { raw(libc::SYS_process_vm_writev, arguments) };
    result.is_ok_and(|count| count == bytes.len() as i64)
}

/// Sends a signal to one process.
pub(crate) fn kill(pid: Tid, signal: i32) {
    assert!(pid > 0, "other numbers name many processes");
    // SAFETY: no memory is involved. An error means that the process has ended.
    let _ = unsafe { raw(libc::SYS_kill, [pid as u64, signal as u64, 0, 0, 0, 0]) };
}

/// Sends a signal that only the main thread of a process can receive.
pub(crate) fn signal_main_thread(pid: Tid, signal: i32) {
    // SAFETY: no memory is involved. An error means that the process has ended.
    let _ = unsafe { raw(libc::SYS_tgkill, [pid as u64, pid as u64, signal as u64, 0, 0, 0]) };
}

/// Kills all other processes of the PID namespace. Fails without an effect unless this process is
/// process 1 of a namespace that was created for the run: elsewhere, they would be the user's processes.
pub(crate) fn kill_all_others() -> io::Result<()> {
    crate::isolation::check_own_namespace()?;
    // SAFETY: no memory is involved. An error means that there is no other process.
    let _ = unsafe { raw(libc::SYS_kill, [-1_i64 as u64, libc::SIGKILL as u64, 0, 0, 0, 0]) };
    Ok(())
}

/// A `siginfo_t`, as 32 integers.
#[derive(Clone, Copy)]
#[repr(C, align(8))]
pub(crate) struct SignalInfo([i32; 32]);

impl SignalInfo {
    pub(crate) fn of_timer(signal: i32, timer_id: i32, overruns: i32, value: u64) -> SignalInfo {
        let mut fields = [0; 32];
        let low = value as i32;
        let high = (value >> 32) as i32;
        fields[..8].copy_from_slice(&[signal, 0, libc::SI_TIMER, 0, timer_id, overruns, low, high]);
        SignalInfo(fields)
    }

    /// `None` unless a timer has sent the signal.
    pub(crate) fn timer_id(&self) -> Option<i32> {
        (self.0[2] == libc::SI_TIMER).then_some(self.0[4])
    }
}

/// Sends a signal to a process, or to one of its threads.
pub(crate) fn queue_signal(pid: Tid, tid: Option<Tid>, info: &SignalInfo) {
    let pid = pid as u64;
    let signal = info.0[0] as u64;
    let info = std::ptr::from_ref(info) as u64;
    // SAFETY: the kernel only reads the 128 bytes. An error means that the receiver has ended.
    let _ = unsafe {
        match tid {
            Some(tid) => raw(libc::SYS_rt_tgsigqueueinfo, [pid, tid as u64, signal, info, 0, 0]),
            None => raw(libc::SYS_rt_sigqueueinfo, [pid, signal, info, 0, 0, 0]),
        }
    };
}

/// The first signals that wait for a stopped thread, or for its whole process if `is_shared`.
pub(crate) fn queued_signals(tid: Tid, is_shared: bool) -> Vec<SignalInfo> {
    const COUNT_MAX: usize = 64;
    let mut signals = vec![SignalInfo([0; 32]); COUNT_MAX];
    let request =
        libc::ptrace_peeksiginfo_args { off: 0, flags: is_shared.into(), nr: COUNT_MAX as i32 };
    // SAFETY: the kernel reads `request`, and writes at most `COUNT_MAX` structs of 128 bytes.
    let count = unsafe {
        libc::ptrace(libc::PTRACE_PEEKSIGINFO, tid, &raw const request, signals.as_mut_ptr())
    };
    signals.truncate(count.max(0) as usize);
    signals
}

/// The signals that a stopped thread blocks.
pub(crate) fn signal_mask(tid: Tid) -> u64 {
    let mut mask = 0_u64;
    // SAFETY: the kernel writes the 8 bytes of `mask`.
    unsafe { libc::ptrace(libc::PTRACE_GETSIGMASK, tid, 8_usize, &raw mut mask) };
    mask
}

pub(crate) fn set_signal_mask(tid: Tid, mask: u64) {
    // SAFETY: the kernel only reads the 8 bytes of `mask`.
    unsafe { libc::ptrace(libc::PTRACE_SETSIGMASK, tid, 8_usize, &raw const mask) };
}

/// The value of an option of a socket that is an integer; `None` for another file.
pub(crate) fn socket_option(socket: BorrowedFd<'_>, level: i32, name: i32) -> Option<i32> {
    let mut value = 0_i32;
    let mut size_bytes = 4;
    // SAFETY: the kernel writes at most `size_bytes` into `value`, and then its size.
    let result = unsafe {
        libc::getsockopt(
            socket.as_raw_fd(),
            level,
            name,
            (&raw mut value).cast(),
            &raw mut size_bytes,
        )
    };
    (result == 0).then_some(value)
}

/// Lets `program` choose among the sockets that share a port with this one.
pub(crate) fn attach_port_selector(
    socket: BorrowedFd<'_>,
    program: &[libc::sock_filter],
) -> io::Result<i64> {
    let program =
        libc::sock_fprog { len: program.len() as u16, filter: program.as_ptr().cast_mut() };
    let level = libc::SOL_SOCKET as u64;
    let name = libc::SO_ATTACH_REUSEPORT_CBPF as u64;
    let address = &raw const program as u64;
    let size_bytes = size_of_val(&program) as u64;
    // SAFETY: the kernel only reads the program.
    unsafe {
        raw(libc::SYS_setsockopt, [socket.as_raw_fd() as u64, level, name, address, size_bytes, 0])
    }
}

/// Sends a request to the scheduler.
pub(crate) fn ask(request: u64, [a, b, c]: [u64; 3]) -> i64 {
    // SAFETY: Linux refuses this option, and the scheduler changes no memory for it.
    unsafe { raw(libc::SYS_prctl, [MAGIC.into(), request, a, b, c, 0]) }.unwrap_or(-1)
}

/// A `read` that the filter lets pass, for the mark in an argument that it does not have.
pub(crate) fn read_unfiltered(file: BorrowedFd<'_>, buffer: &mut [u8]) -> io::Result<usize> {
    let (fd, address) = (file.as_raw_fd() as u64, buffer.as_mut_ptr() as u64);
    // SAFETY: the kernel writes only into `buffer`.
    unsafe { raw(libc::SYS_read, [fd, address, buffer.len() as u64, 0, 0, MAGIC.into()]) }
        .map(|count| count as usize)
}

/// A `write` that the filter lets pass, as in [`read_unfiltered`].
pub(crate) fn write_unfiltered(file: BorrowedFd<'_>, bytes: &[u8]) -> io::Result<usize> {
    let (fd, address) = (file.as_raw_fd() as u64, bytes.as_ptr() as u64);
    // SAFETY: the kernel only reads `bytes`.
    unsafe { raw(libc::SYS_write, [fd, address, bytes.len() as u64, 0, 0, MAGIC.into()]) }
        .map(|count| count as usize)
}

/// Starts `command` with `filter`, and traces it and all its descendants. This process must have one thread.
pub(crate) fn spawn(mut command: Command, filter: &[libc::sock_filter]) -> io::Result<Tid> {
    if std::fs::read_dir("/proc/self/task")?.count() != 1 {
        return Err(io::Error::other("the scheduler must have one thread"));
    }
    let (mut is_traced, mut tell) = io::pipe()?;
    // SAFETY: this process has one thread, so the child inherits no lock.
    let pid = unsafe { libc::fork() };
    if pid == 0 {
        drop(tell);
        if is_traced.read_exact(&mut [0]).is_ok() && confine(filter).is_ok() {
            let _ = command.exec();
        }
        // SAFETY: ends only the child, without running the destructors of its parent.
        unsafe { libc::_exit(127) }
    }
    let options = libc::PTRACE_O_TRACESECCOMP
        | libc::PTRACE_O_TRACESYSGOOD
        | libc::PTRACE_O_TRACECLONE
        | libc::PTRACE_O_TRACEFORK
        | libc::PTRACE_O_TRACEVFORK
        | libc::PTRACE_O_TRACEEXEC
        | libc::PTRACE_O_EXITKILL;
    control(libc::PTRACE_SEIZE, pid, options as u64)?;
    tell.write_all(&[0])?;
    Ok(pid)
}

/// Removes the differences that a process inherits, and installs the filter.
fn confine(filter: &[libc::sock_filter]) -> io::Result<i64> {
    let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_ptr().cast_mut() };
    let (mode, program) = (libc::SECCOMP_MODE_FILTER.into(), &raw const program as u64);
    let no_core = [0_u64; 2];
    // SAFETY: the kernel only reads `program` and `no_core`. Files are closed only by the exec that follows.
    unsafe {
        for signal in 1..libc::SIGRTMAX() {
            libc::signal(signal, libc::SIG_DFL);
        }
        let _ = raw(
            libc::SYS_close_range,
            [3, u32::MAX.into(), libc::CLOSE_RANGE_CLOEXEC.into(), 0, 0, 0],
        );
        raw(libc::SYS_setrlimit, [libc::RLIMIT_CORE as u64, no_core.as_ptr() as u64, 0, 0, 0, 0])?;
        raw(libc::SYS_personality, [libc::ADDR_NO_RANDOMIZE as u64, 0, 0, 0, 0, 0])?;
        raw(libc::SYS_prctl, [libc::PR_SET_NO_NEW_PRIVS as u64, 1, 0, 0, 0, 0])?;
        raw(libc::SYS_prctl, [libc::PR_SET_TSC as u64, libc::PR_TSC_SIGSEGV as u64, 0, 0, 0, 0])?;
        raw(libc::SYS_prctl, [libc::PR_SET_SECCOMP as u64, mode, program, 0, 0, 0])
    }
}

/// Lets `rdtsc` and `cpuid` trap in this process as they do in the traced ones, or ends that. Otherwise the kernel
/// would reprogram the processor at each switch, which is slow in a virtual machine. Read no clock meanwhile.
pub(crate) fn trap_instructions(traps: bool) {
    let mode = if traps { libc::PR_TSC_SIGSEGV } else { libc::PR_TSC_ENABLE };
    // SAFETY: no memory is involved. A trap would only end this process.
    unsafe {
        let _ = raw(libc::SYS_prctl, [libc::PR_SET_TSC as u64, mode as u64, 0, 0, 0, 0]);
        let _ = raw(libc::SYS_arch_prctl, [ARCH_SET_CPUID, u64::from(!traps), 0, 0, 0, 0]);
    }
}

static HAS_TICKED: AtomicBool = AtomicBool::new(false);

/// Interrupts [`wait`] at this interval of real time, which is below a second. Zero ends that.
pub(crate) fn start_ticks(interval: Duration) {
    extern "C" fn tick(_: i32) {
        HAS_TICKED.store(true, Ordering::Relaxed);
    }
    let times = [0, interval.as_micros() as u64].repeat(2);
    // SAFETY: the handler only stores to an atomic. Zeros are a valid `sigaction`, and `times` has the layout
    // of an `itimerval`.
    unsafe {
        let action =
            libc::sigaction { sa_sigaction: tick as *const () as usize, ..std::mem::zeroed() };
        libc::sigaction(libc::SIGALRM, &raw const action, std::ptr::null_mut());
        let _ =
            raw(libc::SYS_setitimer, [libc::ITIMER_REAL as u64, times.as_ptr() as u64, 0, 0, 0, 0]);
    }
}

/// Whether there was a tick since the last call.
pub(crate) fn has_ticked() -> bool {
    HAS_TICKED.swap(false, Ordering::Relaxed)
}

/// Maps the first words of `file` for the rest of this process. The file must keep at least one page.
pub(crate) fn share(file: &File) -> io::Result<&'static [AtomicU64; 8]> {
    let (access, flags) = ((libc::PROT_READ | libc::PROT_WRITE) as u64, libc::MAP_SHARED as u64);
    // SAFETY: a new mapping, which is aligned and never unmapped. Other processes change it, as atomics allow.
    unsafe {
        let address = raw(libc::SYS_mmap, [0, 4096, access, flags, file.as_raw_fd() as u64, 0])?;
        Ok(&*(address as *const [AtomicU64; 8]))
    }
}

// The functions of the vDSO. They read the words of `vdso::Page`: time, step, readings left, offset of the
// time of day. When no readings are left, they yield. Each function starts at a multiple of 128 bytes.
std::arch::global_asm!(
    ".pushsection .rodata",
    ".balign 128",
    ".globl quorate_clock_code",
    ".hidden quorate_clock_code",
    "quorate_clock_code:",
    // clock_gettime(edi, rsi). The masks have a bit for each monotonic clock and each time of day.
    "cmp edi, 11; ja 3f",
    "mov eax, 0x2d2; bt eax, edi; jnc 2f",
    "call 8f; jmp 4f",
    "2: mov eax, 0x921; bt eax, edi; jnc 3f",
    "call 8f; add rax, [rcx + 24]",
    "4: call 9f; mov [rsi], rax; mov [rsi + 8], rdx; xor eax, eax; ret",
    "3: mov eax, 228; syscall; ret",
    ".balign 128",
    // gettimeofday(rdi, rsi)
    "test rsi, rsi; jz 2f; mov qword ptr [rsi], 0",
    "2: test rdi, rdi; jz 3f",
    "call 8f; add rax, [rcx + 24]; call 9f; mov [rdi], rax",
    "mov eax, edx; xor edx, edx; mov ecx, 1000; div ecx; mov [rdi + 8], rax",
    "3: xor eax, eax; ret",
    ".balign 128",
    // time(rdi)
    "call 8f; add rax, [rcx + 24]; call 9f",
    "test rdi, rdi; jz 2f; mov [rdi], rax",
    "2: ret",
    ".balign 128",
    // getcpu(rdi, rsi)
    "test rdi, rdi; jz 2f; mov dword ptr [rdi], 0",
    "2: test rsi, rsi; jz 3f; mov dword ptr [rsi], 0",
    "3: xor eax, eax; ret",
    ".balign 128",
    // clock_getres(edi, rsi)
    "mov eax, 229; syscall; ret",
    ".balign 128",
    // All other functions fail with ENOSYS.
    "mov rax, -38; ret",
    // Returns the monotonic time in rax, and the page in rcx.
    "8: movabs rcx, {page}; dec qword ptr [rcx + 16]; jns 2f",
    "mov eax, 24; syscall; movabs rcx, {page}",
    "2: mov rax, [rcx + 8]; add rax, [rcx]; mov [rcx], rax; ret",
    // Divides rax into seconds, and nanoseconds in rdx.
    "9: xor edx, edx; mov ecx, 1000000000; div rcx; ret",
    ".balign 128",
    // The shortcuts of `vdso::SHORTCUTS`. Each returns to a `syscall` instruction, or with a result to the
    // instruction after that. First getrandom(rdi, rsi), with the generator wyrand in word 6 of the page.
    "movabs rcx, {page}; xor r11d, r11d; push rdx",
    "2: cmp r11, rsi; jae 3f",
    "movabs rax, 0x2d358dccaa6c78a5; add rax, [rcx + 48]; mov [rcx + 48], rax",
    "movabs rdx, 0x8bb84b93962eacc9; xor rdx, rax; mul rdx; xor eax, edx",
    "mov [rdi + r11], al; inc r11; jmp 2b",
    "3: pop rdx; mov rax, rsi; add qword ptr [rsp], 2; ret",
    ".balign 128",
    // recvmmsg and recvfrom, with their flags in r10. 0x40 is MSG_DONTWAIT. The filter lets these calls pass.
    "call 7f; mov eax, 299; jmp 2f",
    ".balign 128",
    "call 7f; mov eax, 45",
    "2: jz 3f; push r10; or r10d, 0x40; syscall; pop r10; add qword ptr [rsp], 2",
    "3: ret",
    ".balign 128",
    // sendmsg, with its flags in rdx. A socket without a port must get one from the scheduler.
    "push rsi; push rdx; push 0; mov rsi, rsp; push 8; mov rdx, rsp; mov eax, 51; syscall",
    "pop rax; pop rax; pop rdx; pop rsi; test eax, 0xffff0000; jz 2f; call 7f",
    "2: mov eax, 46; jz 3f; push rdx; or edx, 0x40; syscall; pop rdx; add qword ptr [rsp], 2",
    "3: ret",
    // Reads the clock, so that a loop yields. Sets the zero flag unless the file in rdi is nonblocking,
    // and word 7 of the page is zero.
    "7: call 8b; cmp qword ptr [rcx + 56], 0; jz 2f; xor eax, eax; ret",
    "2: push rsi; mov esi, 3; mov eax, 72; syscall; pop rsi",
    "test eax, eax; jns 2f; xor eax, eax",
    "2: test eax, 0x800; ret",
    ".balign 128",
    ".popsection",
    page = const crate::vdso::ADDRESS,
);

/// The machine code above.
pub(crate) fn clock_code() -> &'static [u8; 10 * 128] {
    // SAFETY: the assembly above defines ten blocks of 128 bytes, which never change.
    unsafe extern "C" {
        safe static quorate_clock_code: [u8; 10 * 128];
    }
    &quorate_clock_code
}
