//! The system calls that go to the kernel without a stop, because they return the same in each run and
//! do not wait for another thread.

use libc::*;

/// `libc` lacks these numbers.
const SYS_MAP_SHADOW_STACK: i64 = 453;

/// A call that has a handler for some arguments is safe with the others.
#[rustfmt::skip]
pub(super) const SAFE: &[i64] = &[
    // Memory.
    SYS_mmap, SYS_munmap, SYS_mremap, SYS_mprotect, SYS_brk, SYS_madvise, SYS_mincore, SYS_mlock,
    SYS_mlock2, SYS_munlock, SYS_mlockall, SYS_munlockall, SYS_mbind, SYS_set_mempolicy,
    SYS_get_mempolicy, SYS_move_pages, SYS_membarrier, SYS_memfd_create, SYS_pkey_alloc, SYS_pkey_free,
    SYS_pkey_mprotect, SYS_mseal, SYS_MAP_SHADOW_STACK, SYS_shmget, SYS_shmat, SYS_shmdt, SYS_shmctl,
    SYS_process_vm_readv, SYS_process_vm_writev,
    // Files. To open a FIFO may wait, which the watchdog reports.
    SYS_lseek, SYS_access, SYS_faccessat, SYS_faccessat2, SYS_dup, SYS_pipe, SYS_pipe2, SYS_getdents,
    SYS_getdents64, SYS_getcwd, SYS_chdir, SYS_fchdir, SYS_readlink, SYS_readlinkat, SYS_chmod,
    SYS_fchmod, SYS_fchmodat, SYS_fchmodat2, SYS_chown, SYS_fchown, SYS_lchown, SYS_fchownat, SYS_umask,
    SYS_readahead, SYS_fadvise64, SYS_sync_file_range, SYS_syncfs, SYS_setxattr, SYS_lsetxattr,
    SYS_fsetxattr, SYS_getxattr, SYS_lgetxattr, SYS_fgetxattr, SYS_listxattr, SYS_llistxattr,
    SYS_flistxattr, SYS_removexattr, SYS_lremovexattr, SYS_fremovexattr, SYS_inotify_init,
    SYS_inotify_init1, SYS_inotify_add_watch, SYS_inotify_rm_watch, SYS_epoll_create, SYS_epoll_create1,
    SYS_epoll_ctl, SYS_io_setup, SYS_io_cancel, SYS_umount2, SYS_chroot, SYS_pivot_root,
    // Sockets, semaphores and queues.
    SYS_socket, SYS_socketpair, SYS_shutdown, SYS_getsockname, SYS_getpeername, SYS_semget, SYS_semctl,
    SYS_msgget, SYS_msgctl,
    // Processes and threads. The tracer follows new ones.
    SYS_clone, SYS_clone3, SYS_fork, SYS_vfork, SYS_execve, SYS_execveat, SYS_getpid, SYS_getppid,
    SYS_gettid, SYS_getpgid, SYS_getpgrp, SYS_setpgid, SYS_getsid, SYS_setsid, SYS_set_tid_address,
    SYS_set_robust_list, SYS_get_robust_list, SYS_arch_prctl, SYS_personality, SYS_seccomp, SYS_unshare,
    SYS_setns, SYS_pidfd_open, SYS_pidfd_getfd, SYS_kcmp, SYS_getrlimit, SYS_setrlimit, SYS_prlimit64,
    SYS_landlock_create_ruleset, SYS_landlock_add_rule, SYS_landlock_restrict_self,
    // Signals.
    SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_rt_sigpending, SYS_sigaltstack,
    // Users.
    SYS_getuid, SYS_geteuid, SYS_getresuid, SYS_getgid, SYS_getegid, SYS_getresgid, SYS_getgroups,
    SYS_setuid, SYS_setreuid, SYS_setresuid, SYS_setfsuid, SYS_setgid, SYS_setregid, SYS_setresgid,
    SYS_setfsgid, SYS_setgroups, SYS_capget, SYS_capset,
    // Priorities, which have no effect on the order of threads.
    SYS_getpriority, SYS_setpriority, SYS_ioprio_get, SYS_ioprio_set, SYS_sched_getparam,
    SYS_sched_setparam, SYS_sched_getscheduler, SYS_sched_setscheduler, SYS_sched_getattr,
    SYS_sched_setattr, SYS_sched_get_priority_max, SYS_sched_get_priority_min,
    // The machine. No node has the right to set its clock.
    SYS_uname, SYS_sethostname, SYS_clock_getres, SYS_clock_settime, SYS_settimeofday,
];

/// The calls without a model that servers are known to use.
const NAMES: [(i64, &str); 11] = [
    (SYS_ptrace, "ptrace"),
    (SYS_tee, "tee"),
    (SYS_vmsplice, "vmsplice"),
    (SYS_mq_open, "mq_open"),
    (SYS_mq_timedsend, "mq_timedsend"),
    (SYS_mq_timedreceive, "mq_timedreceive"),
    (SYS_perf_event_open, "perf_event_open"),
    (SYS_userfaultfd, "userfaultfd"),
    (SYS_bpf, "bpf"),
    (SYS_keyctl, "keyctl"),
    (SYS_syslog, "syslog"),
];

/// A call that is neither safe nor handled, in words.
pub(super) fn describe(number: i64) -> String {
    match NAMES.iter().find(|(known, _)| *known == number) {
        Some((_, name)) => format!("the system call {name}"),
        None => format!("the system call with the number {number}"),
    }
}
