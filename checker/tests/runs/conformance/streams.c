/* Reads and writes of pipes and sockets. */
#include "case.h"

#include <sys/sendfile.h>
#include <sys/uio.h>

CASE(read_waits_for_data_and_for_the_end) {
    int ends[2];
    pipe(ends);
    LATER(30, write(ends[1], "abc", 3); pause_ms(30));
    close(ends[1]);
    SHOW(readv(ends[0], (struct iovec[]){{buffer, 1}, {buffer + 5, 9}}, 2));
    SHOW(buffer[6]);
    SHOW(read(ends[0], buffer, 9));
}

CASE(calls_that_cannot_work_do_not_wait) {
    int ends[2], link[2];
    pipe(ends);
    tcp_pair(link);
    SHOW(read(ends[0], buffer, 0));
    SHOW(read(link[0], buffer, 0));
    SHOW(read(ends[1], buffer, 1));
    SHOW(write(ends[0], buffer, 1));
    SHOW(pread(ends[0], buffer, 1, 0));
    SHOW(syscall(SYS_readv, ends[0], BAD_ADDRESS, 1));
    SHOW(recv(ends[0], buffer, 1, 0));
    SHOW(recv(link[0], buffer, 1, MSG_DONTWAIT));
    SHOW(recv(link[0], buffer, 1, MSG_OOB));
    SHOW(recv(link[0], buffer, 1, MSG_ERRQUEUE));
    SHOW(accept(link[0], NULL, NULL));
    SHOW(syscall(SYS_write, link[0], BAD_ADDRESS, 10));
    SHOW(read(999, buffer, 1));
    int listener = bound_socket(SOCK_STREAM);
    listen(listener, 1);
    SHOW(read(listener, buffer, 1));
}

CASE(small_writes_fit_although_poll_reports_no_room) {
    int ends[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    for (int count = 0; count < 100; count++) write(ends[1], "x", 1);
    SHOW(read(ends[0], buffer, 200));
}

static void write_whole(int ends[2], int form) {
    long size = 9 * MIB;
    struct iovec parts[] = {{buffer, 3}, {buffer + 3, 0}, {buffer + 3, 5 * MIB}, {buffer + 3 + 5 * MIB, size - 3 - 5 * MIB}};
    long *received = mmap(NULL, 8, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    LATER(30, close(ends[1]); *received = drain(ends[0]));
    if (form == 0) SHOW(write(ends[1], buffer, size));
    if (form == 1) SHOW(writev(ends[1], parts, 4));
    if (form == 2) SHOW(sendto(ends[1], buffer, size, 0, NULL, 0));
    if (form == 3) SHOW(sendmsg(ends[1], &(struct msghdr){.msg_iov = parts, .msg_iovlen = 4}, 0));
    if (form == 4) SHOW(pwritev2(ends[1], parts, 4, -1, 0));
    close(ends[1]);
    wait(NULL);
    SHOW(*received);
}

CASE(large_writes_are_whole) {
    int ends[2];
    fill_pattern(9 * MIB);
    for (int form = 0; form < 5; form++) {
        tcp_pair(ends);
        write_whole(ends, form);
    }
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    write_whole(ends, 3);
    pipe(ends);
    write_whole(ends, 1);
}

CASE(interrupted_write_reports_exactly_what_was_sent) {
    int ends[2];
    fill_pattern(MIB);
    start_interrupts(SA_RESTART);
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    long sent = write(ends[1], buffer, MIB);
    stop_interrupts();
    close(ends[1]);
    SHOW(sent > 0 && sent < MIB);
    SHOW(drain(ends[0]) == sent);
}

CASE(write_ends_at_its_timeout_or_with_its_reader) {
    int ends[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    setsockopt(ends[1], SOL_SOCKET, SO_SNDTIMEO, &TIMEVAL_MS(50), sizeof(struct timeval));
    long sent = write(ends[1], buffer, MIB);
    SHOW(sent > 0 && sent < MIB);
    SHOW(write(ends[1], buffer, MIB));

    catch_signal(SIGPIPE, 0);
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    LATER(0, is_readable(ends[0], -1));
    close(ends[0]);
    sent = write(ends[1], buffer, MIB);
    SHOW(sent > 0 && sent < MIB);
    signals_seen = 0;
    SHOW(send(ends[1], "x", 1, MSG_NOSIGNAL));
    SHOW(signals_seen);
    SHOW(write(ends[1], "x", 1));
    SHOW(signals_seen);
}

CASE(read_ends_at_its_timeout_or_a_signal) {
    int ends[2];
    tcp_pair(ends);
    start_interrupts(0);
    SHOW(read(ends[0], buffer, 1));
    catch_signal(SIGUSR1, SA_RESTART);
    LATER(100, write(ends[1], "x", 1));
    SHOW(read(ends[0], buffer, 9));
    stop_interrupts();

    setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &TIMEVAL_MS(100), sizeof(struct timeval));
    long started = now_ms(CLOCK_MONOTONIC);
    SHOW(recvfrom(ends[0], buffer, 1, 0, NULL, NULL));
    SHOW(now_ms(CLOCK_MONOTONIC) - started >= 80);
}

CASE(waitall_waits_for_all_bytes) {
    int ends[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    LATER(0, fill_pattern(2 * MIB); write(ends[1], buffer, 2 * MIB); pause_ms(30); write(ends[1], "x", 1));
    close(ends[1]);
    SHOW(recv(ends[0], buffer, MIB, MSG_WAITALL));
    SHOW(buffer[MIB - 1]);
    struct iovec parts[] = {{buffer, 7}, {buffer + 100, MIB - 7}};
    SHOW(recvmsg(ends[0], &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, MSG_WAITALL));
    SHOW(buffer[100 + MIB - 8]);
    SHOW(recv(ends[0], buffer, 9, MSG_WAITALL));
}

CASE(waitall_ends_early) {
    int ends[2];
    tcp_pair(ends);
    write(ends[0], "x", 1);
    is_readable(ends[1], -1);
    setsockopt(ends[1], SOL_SOCKET, SO_RCVTIMEO, &TIMEVAL_MS(50), sizeof(struct timeval));
    SHOW(recv(ends[1], buffer, 9, MSG_WAITALL));

    int datagrams = bound_socket(SOCK_DGRAM);
    sendto(datagrams, "x", 1, 0, ADDRESS);
    SHOW(recv(datagrams, buffer, 9, MSG_WAITALL));

    tcp_pair(ends);
    LATER(0, write(ends[0], "xy", 2); pause_ms(50));
    setsockopt(ends[0], SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    close(ends[0]);
    SHOW(recv(ends[1], buffer, 9, MSG_WAITALL));
    SHOW(recv(ends[1], buffer, 9, MSG_WAITALL));
}

CASE(peek_and_low_water_mark_wait_for_enough) {
    int ends[2];
    tcp_pair(ends);
    LATER(0, write(ends[0], "ab", 2); pause_ms(50); write(ends[0], "cd", 2));
    SHOW(recv(ends[1], buffer, 4, MSG_PEEK | MSG_WAITALL));
    SHOW(read(ends[1], buffer, 9));

    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    set_option(ends[1], SOL_SOCKET, SO_RCVLOWAT, 4);
    LATER(0, write(ends[0], "ab", 2); pause_ms(50); write(ends[0], "cd", 2));
    SHOW(read(ends[1], buffer, 9));
}

CASE(descriptor_passes_once_with_a_large_message) {
    int ends[2];
    char control[CMSG_SPACE(sizeof(int))] = {0};
    struct msghdr message = {.msg_iov = &(struct iovec){buffer, MIB}, .msg_iovlen = 1, .msg_control = control};
    message.msg_controllen = sizeof control;
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    *CMSG_FIRSTHDR(&message) = (struct cmsghdr){CMSG_LEN(sizeof(int)), SOL_SOCKET, SCM_RIGHTS};
    LATER(20, sendmsg(ends[1], &message, 0));
    close(ends[1]);
    long total = 0, descriptors = 0, count;
    while ((count = recvmsg(ends[0], &message, 0)) > 0) {
        total += count;
        descriptors += message.msg_controllen > 0;
        message.msg_controllen = sizeof control;
    }
    SHOW(total);
    SHOW(descriptors);
}

CASE(batches_of_datagrams) {
    int ends[2];
    struct iovec part = {buffer, 2000};
    static struct mmsghdr messages[300];
    for (int index = 0; index < 300; index++) {
        messages[index].msg_hdr = (struct msghdr){.msg_iov = &part, .msg_iovlen = 1};
    }
    socketpair(AF_UNIX, SOCK_DGRAM, 0, ends);
    SHOW(recvmmsg(ends[0], messages, 3, MSG_DONTWAIT, NULL));
    LATER(30, sendmmsg(ends[1], messages, 300, 0); pause_ms(30); write(ends[1], "x", 1));
    pause_ms(60);
    SHOW(recvmmsg(ends[0], messages, 300, 0, NULL));
    SHOW(messages[299].msg_len);
    SHOW(recvmmsg(ends[0], messages, 3, MSG_WAITFORONE, NULL));
}

CASE(sendfile_is_whole) {
    int ends[2];
    int file = open("file", O_RDWR | O_CREAT, 0600);
    off_t position = 0;
    fill_pattern(8 * MIB);
    write(file, buffer, 8 * MIB);
    tcp_pair(ends);
    LATER(50, close(ends[0]); _exit(drain(ends[1]) == 8 * MIB));
    SHOW(sendfile(ends[0], file, &position, 9 * MIB));
    SHOW(position);
    close(ends[0]);
    int status;
    wait(&status);
    SHOW(WEXITSTATUS(status));
    unlink("file");
}

CASE(splice_waits_for_either_end) {
    int ends[2], link[2];
    pipe(ends);
    tcp_pair(link);
    SHOW(splice(ends[0], NULL, link[0], NULL, 9, SPLICE_F_NONBLOCK));
    LATER(30, write(link[0], "abc", 3));
    SHOW(splice(link[1], NULL, ends[1], NULL, 9, 0));
    SHOW(splice(ends[0], NULL, link[1], NULL, 9, SPLICE_F_MORE));
    SHOW(read(link[0], buffer, 9));
    LATER(30, write(ends[1], "de", 2));
    SHOW(splice(ends[0], NULL, link[1], NULL, 9, 0));
}
