//! The system calls at which a thread stops, and the seccomp program that selects them. All others cannot
//! wait, and return the same in each run.

use libc::{BPF_ABS, BPF_JEQ, BPF_JMP, BPF_JSET, BPF_K, BPF_LD, BPF_RET, BPF_W, sock_filter};

use crate::guest::MAGIC;

#[derive(Clone, Copy)]
enum When {
    Always,
    /// Unless the argument at this position has this flag.
    Without(u32, i32),
    /// If the argument at this position has one of these values.
    Is(u32, &'static [i32]),
    /// Unless the argument at this position is zero.
    IsNotZero(u32),
    /// Unless its sixth argument, which it does not use, is [`MAGIC`].
    Unmarked,
}

macro_rules! calls {
    ($($name:ident $(: $when:expr)?),* $(,)?) => {
        &[$((libc::$name, stringify!($name), [$($when,)? When::Always][0])),*]
    };
}

const CALLS: &[(i64, &str, When)] = calls![
    SYS_futex, SYS_read: When::Unmarked, SYS_write: When::Unmarked,
    SYS_epoll_wait, SYS_epoll_pwait: When::IsNotZero(3), SYS_epoll_pwait2, SYS_poll, SYS_ppoll,
    SYS_select, SYS_pselect6, SYS_readv, SYS_writev, SYS_pread64, SYS_pwrite64, SYS_pwritev,
    SYS_recvfrom: When::Without(3, libc::MSG_DONTWAIT), SYS_recvmsg: When::Without(2, libc::MSG_DONTWAIT), SYS_recvmmsg: When::Without(3, libc::MSG_DONTWAIT),
    SYS_sendto: When::Without(3, libc::MSG_DONTWAIT), SYS_sendmsg: When::Without(2, libc::MSG_DONTWAIT), SYS_sendmmsg: When::Without(3, libc::MSG_DONTWAIT),
    SYS_accept, SYS_accept4, SYS_connect, SYS_bind, SYS_sendfile, SYS_splice,
    SYS_setsockopt: When::Is(2, &[libc::SO_KEEPALIVE, libc::TCP_USER_TIMEOUT]),
    SYS_close, SYS_close_range, SYS_dup2, SYS_dup3, SYS_fallocate: When::Is(1, &[0]),
    SYS_fsync, SYS_fdatasync, SYS_msync, SYS_sync, SYS_flock, SYS_semop, SYS_semtimedop,
    SYS_fcntl: When::Is(1, &[libc::F_SETLKW, libc::F_OFD_SETLKW]),
    SYS_nanosleep, SYS_clock_nanosleep, SYS_sched_yield, SYS_clock_gettime, SYS_gettimeofday, SYS_time,
    SYS_alarm, SYS_setitimer, SYS_getitimer, SYS_timer_create, SYS_timer_settime, SYS_timer_gettime,
    SYS_timer_getoverrun, SYS_timer_delete, SYS_timerfd_create, SYS_timerfd_settime, SYS_timerfd_gettime,
    SYS_eventfd2, SYS_kill, SYS_tkill, SYS_tgkill, SYS_rt_sigqueueinfo, SYS_rt_tgsigqueueinfo,
    SYS_pidfd_send_signal, SYS_pause, SYS_rt_sigsuspend, SYS_rt_sigtimedwait, SYS_signalfd, SYS_signalfd4,
    SYS_restart_syscall, SYS_wait4: When::Without(2, libc::WNOHANG),
    SYS_waitid, SYS_exit, SYS_exit_group, SYS_getrandom, SYS_times,
    SYS_getrusage, SYS_sysinfo, SYS_getcpu, SYS_sched_getaffinity, SYS_sched_setaffinity, SYS_rseq,
    SYS_futex_waitv, SYS_io_setup, SYS_io_uring_setup, SYS_prctl: When::Is(0, &[MAGIC as i32]),
];

/// The name of a selected call.
pub fn name(number: i64) -> &'static str {
    CALLS.iter().find(|call| call.0 == number).map_or("a call", |call| &call.1["SYS_".len()..])
}

pub fn program() -> Vec<sock_filter> {
    let op = |code: u32, k: u32, jt: usize, jf: usize| sock_filter {
        code: code as u16,
        jt: jt as u8,
        jf: jf as u8,
        k,
    };
    let load = |offset: u32| op(BPF_LD | BPF_W | BPF_ABS, offset, 0, 0);
    let (allow, stop) =
        (op(BPF_RET, libc::SECCOMP_RET_ALLOW, 0, 0), op(BPF_RET, libc::SECCOMP_RET_TRACE, 0, 0));
    let argument = |position: u32| load(16 + 8 * position);
    let unless =
        |at, value| vec![argument(at), op(BPF_JMP | BPF_JEQ | BPF_K, value, 0, 1), allow, stop];
    let mut program = vec![load(0)];
    for &(number, _, when) in CALLS {
        let body = match when {
            When::Always => vec![stop],
            When::Without(at, flag) => {
                let test = op(BPF_JMP | BPF_JSET | BPF_K, flag as u32, 0, 1);
                vec![argument(at), test, allow, stop]
            }
            When::IsNotZero(at) => unless(at, 0),
            When::Unmarked => unless(5, MAGIC),
            When::Is(at, values) => {
                let test = |(n, value): (usize, &i32)| {
                    op(BPF_JMP | BPF_JEQ | BPF_K, *value as u32, values.len() - n, 0)
                };
                [argument(at)]
                    .into_iter()
                    .chain(values.iter().enumerate().map(test))
                    .chain([allow, stop])
                    .collect()
            }
        };
        program.push(op(BPF_JMP | BPF_JEQ | BPF_K, number as u32, 0, body.len()));
        program.extend(body);
    }
    program.push(allow);
    program
}
