/* Signals, and the ends of processes. */
#include "case.h"

#include <setjmp.h>
#include <sys/ioctl.h>
#include <sys/resource.h>

CASE(each_call_sends_its_signal) {
    sigset_t set = block_signal(SIGUSR1);
    pid_t own = getpid();
    siginfo_t info = {.si_signo = SIGUSR1, .si_code = SI_QUEUE};
    for (int form = 0; form < 6; form++) {
        LATER(10, switch (form) {
            case 0: kill(own, SIGUSR1); break;
            case 1: syscall(SYS_tkill, own, SIGUSR1); break;
            case 2: syscall(SYS_tgkill, own, own, SIGUSR1); break;
            case 3: syscall(SYS_rt_sigqueueinfo, own, SIGUSR1, &info); break;
            case 4: syscall(SYS_rt_tgsigqueueinfo, own, own, SIGUSR1, &info); break;
            case 5: syscall(SYS_pidfd_send_signal, syscall(SYS_pidfd_open, own, 0), SIGUSR1, NULL, 0);
        });
        SHOW(syscall(SYS_rt_sigtimedwait, &set, NULL, NULL, 8));
    }
    SHOW(sigtimedwait(&set, NULL, &SPEC_MS(20)));
    SHOW(kill(0, SIGUSR1));
    SHOW(sigtimedwait(&set, NULL, &SPEC_MS(0)));
    SHOW(kill(4000000, SIGKILL));
}

CASE(pause_and_sigsuspend_end_at_a_signal) {
    sigset_t none;
    sigemptyset(&none);
    start_interrupts(SA_RESTART);
    SHOW(syscall(SYS_pause));
    block_signal(SIGUSR1);
    SHOW(syscall(SYS_rt_sigsuspend, &none, 8));
}

CASE(owner_of_a_file_gets_sigio) {
    sigset_t set = block_signal(SIGIO);
    int ends[2];
    pipe(ends);
    fcntl(ends[0], F_SETOWN, getpid());
    fcntl(ends[0], F_SETFL, O_ASYNC);
    LATER(30, write(ends[1], "x", 1); pause());
    SHOW(sigwaitinfo(&set, NULL));
}

CASE(owner_of_a_socket_gets_sigio) {
    sigset_t set = block_signal(SIGIO);
    int ends[2];
    tcp_pair(ends);
    ioctl(ends[0], FIOSETOWN, &(int){getpid()});
    ioctl(ends[0], FIOASYNC, &(int){1});
    LATER(30, write(ends[1], "x", 1); pause());
    SHOW(sigwaitinfo(&set, NULL));
}

static sigjmp_buf after_fault;

static void recover(int signal) {
    siglongjmp(after_fault, signal);
}

static void *trap_with_blocked_signals(void *unused) {
    sigset_t set;
    sigfillset(&set);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    REPEATS(__builtin_ia32_rdtsc());
    __asm__ volatile("cpuid" : : "a"(0) : "rbx", "rcx", "rdx");
    pthread_sigmask(SIG_BLOCK, NULL, &set);
    SHOW(sigismember(&set, SIGSEGV));
    return unused;
}

CASE(trapped_instruction_keeps_the_handler_and_the_mask) {
    pthread_join(start_thread(trap_with_blocked_signals, NULL), NULL);
    /* The C library calls SYS_rt_sigaction. */
    signal(SIGSEGV, recover);
    pthread_join(start_thread(trap_with_blocked_signals, NULL), NULL);
    int fault = sigsetjmp(after_fault, 1);
    if (fault == 0) *(volatile char *)mmap(NULL, 4096, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) = 1;
    SHOW(fault);
}

CASE(waits_report_ends) {
    int status;
    struct rusage usage;
    siginfo_t info = {0};
    SHOW(wait(NULL));
    LATER(30, syscall(SYS_exit_group, 3));
    SHOW(wait4(-1, &status, 0, &usage) > 0);
    SHOW(status);
    REPEATS(usage.ru_minflt);
    LATER(30, syscall(SYS_exit, 4));
    SHOW(syscall(SYS_waitid, P_ALL, 0, NULL, WEXITED | WNOWAIT, NULL));
    SHOW(waitid(P_ALL, 0, &info, WEXITED));
    SHOW(info.si_status);

    pid_t child = fork();
    if (child == 0) pause();
    SHOW(waitpid(child, &status, WNOHANG));
    kill(child, SIGKILL);
    waitpid(child, &status, 0);
    SHOW(status);
}

CASE(waits_report_stops) {
    int status;
    siginfo_t info = {0};
    pid_t child = fork();
    if (child == 0) {
        pause_ms(20);
        raise(SIGSTOP);
        for (;;) pause();
    }
    SHOW(waitpid(child, &status, WUNTRACED) == child);
    SHOW(status);
    SHOW(waitpid(child, &status, WUNTRACED | WNOHANG));
    kill(child, SIGCONT);
    SHOW(waitpid(child, &status, WCONTINUED) == child);
    SHOW(status);
    kill(child, SIGSTOP);
    SHOW(waitid(P_PID, child, &info, WSTOPPED));
    SHOW(info.si_pid == child && info.si_code == CLD_STOPPED);
}

CASE(wait_ends_or_restarts_at_a_signal) {
    pid_t child = fork();
    if (child == 0) for (;;) pause();
    start_interrupts(0);
    SHOW(waitpid(child, NULL, 0));
    catch_signal(SIGUSR1, SA_RESTART);
    LATER(100, kill(child, SIGKILL));
    SHOW(waitpid(child, NULL, 0) == child);
}

CASE(sigcont_reaches_its_handler_and_its_waiter) {
    pid_t own = getpid();
    catch_signal(SIGCONT, 0);
    SHOW(raise(SIGCONT));
    SHOW(signals_seen);
    SHOW(kill(own, SIGCONT));
    SHOW(signals_seen);

    sigset_t none, set = block_signal(SIGCONT);
    sigemptyset(&none);
    LATER(10, kill(own, SIGSTOP); kill(own, SIGCONT));
    SHOW(sigsuspend(&none));
    SHOW(signals_seen);
    LATER(10, kill(own, SIGCONT));
    SHOW(sigtimedwait(&set, NULL, &SPEC_MS(20000)));
}
