/* Sleeps, timers and clocks. */
#include "case.h"

#include <sched.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <sys/timex.h>

#define ONCE_MS(ms) (&(struct itimerspec){.it_value = SPEC_MS(ms)})
#define EVERY_MS(ms) (&(struct itimerspec){SPEC_MS(ms), SPEC_MS(ms)})

CASE(sleeps_last_their_time) {
    long started = now_ms(CLOCK_MONOTONIC);
    SHOW(syscall(SYS_nanosleep, &SPEC_MS(20), NULL));
    SHOW(clock_nanosleep(CLOCK_BOOTTIME, 0, &SPEC_MS(20), NULL));
    struct timespec end = in_ms(CLOCK_REALTIME, 20);
    SHOW(clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &end, NULL));
    SHOW(now_ms(CLOCK_MONOTONIC) - started >= 60);
    SHOW(sched_yield());
    SHOW(syscall(SYS_nanosleep, &(struct timespec){0, 1000000000}, NULL));
    SHOW(syscall(SYS_nanosleep, BAD_ADDRESS, NULL));
    SHOW(syscall(SYS_clock_nanosleep, 99, 0, &SPEC_MS(1), NULL));
}

CASE(interrupted_sleep_reports_the_time_that_is_left) {
    struct timespec left = {0};
    start_interrupts(SA_RESTART);
    SHOW(nanosleep(&(struct timespec){1000, 0}, &left));
    SHOW(left.tv_sec > 900 && left.tv_sec <= 1000);
}

CASE(restart_without_an_interrupted_call_fails) {
    catch_signal(SIGUSR1, 0);
    raise(SIGUSR1);
    SHOW(syscall(SYS_restart_syscall));
}

CASE(alarms_and_interval_timers) {
    sigset_t set = block_signal(SIGALRM);
    struct itimerval setting;
    SHOW(alarm(1000));
    SHOW(alarm(0) > 900);
    SHOW(setitimer(ITIMER_REAL, &(struct itimerval){TIMEVAL_MS(20), TIMEVAL_MS(20)}, NULL));
    SHOW(sigwaitinfo(&set, NULL));
    SHOW(sigwaitinfo(&set, NULL));
    SHOW(getitimer(ITIMER_REAL, &setting));
    SHOW(setting.it_interval.tv_usec);
    SHOW(syscall(SYS_setitimer, 9, &setting, NULL));
}

CASE(posix_timer_sends_one_signal_and_counts_overruns) {
    sigset_t set = block_signal(SIGRTMIN);
    struct sigevent event = {.sigev_signo = SIGRTMIN, .sigev_value.sival_int = 42};
    struct itimerspec setting;
    siginfo_t info;
    timer_t timer;
    timer_create(CLOCK_MONOTONIC, &event, &timer);
    timer_settime(timer, 0, EVERY_MS(10), NULL);
    pause_ms(205);
    sigwaitinfo(&set, &info);
    SHOW(info.si_code == SI_TIMER && info.si_value.sival_int == 42);
    SHOW(timer_getoverrun(timer) > 10);
    SHOW(timer_gettime(timer, &setting));
    SHOW(setting.it_interval.tv_nsec);
    SHOW(timer_delete(timer));
    SHOW(timer_gettime(timer, &setting));
    SHOW(timer_create(99, NULL, &timer));
}

static void write_from_timer(union sigval fd) {
    write(fd.sival_int, "x", 1);
}

CASE(posix_timer_starts_a_thread) {
    int ends[2];
    timer_t timer;
    pipe(ends);
    struct sigevent event = {.sigev_notify = SIGEV_THREAD, .sigev_value.sival_int = ends[1]};
    event.sigev_notify_function = write_from_timer;
    timer_create(CLOCK_REALTIME, &event, &timer);
    timer_settime(timer, TIMER_ABSTIME, &(struct itimerspec){.it_value = in_ms(CLOCK_REALTIME, 20)}, NULL);
    SHOW(read(ends[0], buffer, 9));
}

CASE(timerfd_counts_expirations) {
    int fd = timerfd_create(CLOCK_MONOTONIC, 0);
    uint64_t count;
    struct itimerspec setting;
    timerfd_settime(fd, 0, EVERY_MS(10), NULL);
    pause_ms(105);
    SHOW(read(fd, &count, 8));
    SHOW(count >= 10);
    pause_ms(20);
    timerfd_settime(fd, 0, ONCE_MS(1000000), NULL);
    SHOW(is_readable(fd, 0));
    timerfd_gettime(fd, &setting);
    SHOW(setting.it_value.tv_sec > 900);
    SHOW(timerfd_gettime(1, &setting));
    SHOW(timerfd_gettime(999, &setting));
    SHOW(timerfd_create(99, 0));
}

CASE(timerfd_belongs_to_all_its_copies) {
    int first = timerfd_create(CLOCK_MONOTONIC, 0), copy = dup(first);
    SHOW(timerfd_settime(first, 0, ONCE_MS(20), NULL));
    close(first);
    SHOW(read(copy, buffer, 8));
    LATER(0, timerfd_settime(copy, 0, ONCE_MS(20), NULL));
    SHOW(read(copy, buffer, 8));
}

CASE(closed_timerfd_is_gone) {
    int fd = timerfd_create(CLOCK_MONOTONIC, 0), epoll = epoll_create1(0);
    struct epoll_event event = {.events = EPOLLIN};
    epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
    timerfd_settime(fd, 0, EVERY_MS(10), NULL);
    close(fd);
    SHOW(is_readable(syscall(SYS_eventfd2, 0, 0), 50));
    SHOW(is_readable(syscall(SYS_eventfd, 0), 50));
    SHOW(epoll_wait(epoll, &event, 1, 50));
}

CASE(all_clocks_agree) {
    struct timespec exact;
    struct timeval rough;
    struct timex first = {0}, second = {0};
    long before = now_ms(CLOCK_REALTIME) / 1000;
    syscall(SYS_clock_gettime, CLOCK_REALTIME, &exact);
    syscall(SYS_gettimeofday, &rough, NULL);
    SHOW(syscall(SYS_adjtimex, &first) >= 0);
    SHOW(syscall(SYS_clock_adjtime, CLOCK_REALTIME, &second) >= 0);
    long times[] = {exact.tv_sec, rough.tv_sec, syscall(SYS_time, NULL), first.time.tv_sec, second.time.tv_sec};
    for (int index = 0; index < 5; index++) {
        SHOW(times[index] >= before - 1 && times[index] <= now_ms(CLOCK_REALTIME) / 1000);
    }
    SHOW(syscall(SYS_clock_gettime, 99, &exact));
    SHOW(syscall(SYS_clock_gettime, CLOCK_MONOTONIC, BAD_ADDRESS));
    REPEATS(now_ms(CLOCK_PROCESS_CPUTIME_ID) + now_ms(CLOCK_THREAD_CPUTIME_ID));
}
