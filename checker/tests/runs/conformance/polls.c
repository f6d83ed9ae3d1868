/* epoll, poll and select. */
#include "case.h"

#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/signalfd.h>

#ifndef SYS_epoll_pwait2
#define SYS_epoll_pwait2 441
#endif

#define FORMS 7

/* Waits until `fd` is readable, with one of all these calls. */
static long await(int form, int fd, long timeout_ms, const sigset_t *mask) {
    struct epoll_event event = {.events = EPOLLIN};
    struct pollfd entry = {.fd = fd, .events = POLLIN};
    struct { const sigset_t *mask; size_t size; } mask_and_size = {mask, 8};
    fd_set set;
    FD_ZERO(&set);
    FD_SET(fd, &set);
    int epoll = epoll_create1(0);
    epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
    switch (form) {
    case 0: return syscall(SYS_epoll_wait, epoll, &event, 1, timeout_ms);
    case 1: return syscall(SYS_poll, &entry, 1, timeout_ms);
    case 2: return syscall(SYS_select, fd + 1, &set, NULL, NULL, &TIMEVAL_MS(timeout_ms));
    case 3: return syscall(SYS_epoll_pwait, epoll, &event, 1, timeout_ms, mask, 8);
    case 4: return syscall(SYS_ppoll, &entry, 1, &SPEC_MS(timeout_ms), mask, 8);
    case 5: return syscall(SYS_pselect6, fd + 1, &set, NULL, NULL, &SPEC_MS(timeout_ms), &mask_and_size);
    }
    long result = syscall(SYS_epoll_pwait2, epoll, &event, 1, &SPEC_MS(timeout_ms), mask, 8);
    /* Linux has this call from 5.11 on. */
    return result < 0 && errno == ENOSYS ? await(3, fd, timeout_ms, mask) : result;
}

CASE(polls_end_at_an_event_or_their_timeout) {
    for (int form = 0; form < FORMS; form++) {
        int ends[2];
        pipe(ends);
        long started = now_ms(CLOCK_MONOTONIC);
        SHOW(await(form, ends[0], 0, NULL));
        SHOW(await(form, ends[0], 30, NULL));
        SHOW(now_ms(CLOCK_MONOTONIC) - started >= 30);
        LATER(20, write(ends[1], "x", 1));
        SHOW(await(form, ends[0], 90000, NULL));
    }
}

CASE(polls_end_at_a_signal) {
    int ends[2];
    sigset_t none;
    sigemptyset(&none);
    pipe(ends);
    start_interrupts(SA_RESTART);
    for (int form = 0; form < FORMS; form++) SHOW(await(form, ends[0], 90000, NULL));
    sigset_t blocked = block_signal(SIGUSR1);
    for (int form = 3; form < FORMS; form++) {
        SHOW(await(form, ends[0], 90000, &none));
        SHOW(await(form, ends[0], 50, &blocked));
    }
}

CASE(polls_see_a_signalfd) {
    sigset_t set = block_signal(SIGUSR1);
    int fd = syscall(SYS_signalfd4, -1, &set, 8, 0);
    for (int form = 0; form < FORMS; form++) {
        LATER(20, kill(getppid(), SIGUSR1));
        SHOW(await(form, fd, 90000, NULL));
        SHOW(read(fd, buffer, 1000));
    }
    LATER(20, kill(getppid(), SIGUSR1));
    SHOW(read(syscall(SYS_signalfd, -1, &set, 8), buffer, 1000));
}

CASE(polls_report_the_time_that_is_left) {
    int ends[2];
    pipe(ends);
    fd_set set;
    FD_ZERO(&set);
    FD_SET(ends[0], &set);
    struct timeval left = {90, 0};
    LATER(300, write(ends[1], "x", 1));
    long started = now_ms(CLOCK_MONOTONIC);
    SHOW(syscall(SYS_select, ends[0] + 1, &set, NULL, NULL, &left));
    long waited = now_ms(CLOCK_MONOTONIC) - started, counted = 90000 - left.tv_sec * 1000 - left.tv_usec / 1000;
    SHOW(counted <= waited + 2 && (counted > 50 || waited != 300));
    REPEATS(left.tv_usec);

    struct timespec short_time = SPEC_MS(20);
    SHOW(syscall(SYS_ppoll, NULL, 0, &short_time, NULL, 8));
    SHOW(short_time.tv_nsec);
}

CASE(polls_refuse_bad_arguments_at_once) {
    int ends[2];
    struct epoll_event event;
    pipe(ends);
    SHOW(epoll_wait(ends[0], &event, 1, -1));
    SHOW(syscall(SYS_epoll_wait, epoll_create1(0), &event, 0, -1));
    SHOW(syscall(SYS_poll, BAD_ADDRESS, 1, -1));
    SHOW(syscall(SYS_ppoll, NULL, 0, &(struct timespec){0, -1}, NULL, 8));
    SHOW(syscall(SYS_select, -1, NULL, NULL, NULL, NULL));
    struct pollfd entries[] = {{-1, POLLIN, 7}, {999, POLLIN, 0}};
    SHOW(poll(entries, 2, -1));
    SHOW(entries[0].revents * 1000 + entries[1].revents);
}

CASE(polls_ignore_events_that_were_not_asked_for) {
    int ends[2];
    pipe(ends);
    close(ends[1]);
    fd_set set;
    FD_ZERO(&set);
    FD_SET(ends[0], &set);
    SHOW(select(ends[0] + 1, NULL, NULL, &set, &TIMEVAL_MS(50)));
    SHOW(FD_ISSET(ends[0], &set));
    SHOW(poll(&(struct pollfd){.fd = 1, .events = POLLPRI}, 1, 50));
    SHOW(poll(&(struct pollfd){.fd = 1, .events = POLLOUT}, 1, -1));
}
