/* Connections, ports, and all that TCP does by a timer. */
#include "case.h"

#include <sys/un.h>

static int port_of(int socket) {
    struct sockaddr_in own;
    socklen_t size = sizeof own;
    getsockname(socket, (struct sockaddr *)&own, &size);
    return ntohs(own.sin_port);
}

CASE(connect_reports_its_result) {
    int listener = bound_socket(SOCK_STREAM);
    int client = socket(AF_INET, SOCK_STREAM, 0);
    SHOW(connect(client, ADDRESS));
    SHOW(bind(socket(AF_INET, SOCK_STREAM, 0), ADDRESS));
    listen(listener, 1);
    client = socket(AF_INET, SOCK_STREAM, 0);
    SHOW(connect(client, ADDRESS));
    SHOW(connect(client, ADDRESS));
    SHOW(fcntl(client, F_GETFL) & O_NONBLOCK);
    SHOW(connect(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), ADDRESS));
    SHOW(syscall(SYS_connect, client, BAD_ADDRESS, 16));
}

CASE(accept_waits_for_a_client_or_its_timeout) {
    int listener = bound_socket(SOCK_STREAM);
    listen(listener, 1);
    LATER(30, connect(socket(AF_INET, SOCK_STREAM, 0), ADDRESS));
    SHOW(fcntl(accept4(listener, NULL, NULL, 0), F_GETFL) & O_NONBLOCK);
    setsockopt(listener, SOL_SOCKET, SO_RCVTIMEO, &TIMEVAL_MS(30), sizeof(struct timeval));
    SHOW(syscall(SYS_accept, listener, NULL, NULL));
}

CASE(accept_ends_at_a_signal) {
    int listener = bound_socket(SOCK_STREAM);
    listen(listener, 1);
    start_interrupts(0);
    SHOW(accept(listener, NULL, NULL));
}

CASE(burst_of_connections_exceeds_the_backlog) {
    int listener = bound_socket(SOCK_STREAM);
    listen(listener, 5);
    for (int count = 0; count < 8; count++) {
        LATER(0, int client = socket(AF_INET, SOCK_STREAM, 0); connect(client, ADDRESS); write(client, "x", 1); pause());
    }
    pause_ms(100);
    for (int count = 0; count < 8; count++) SHOW(accept(listener, NULL, NULL) > 0);
}

CASE(full_unix_queues_make_their_senders_wait) {
    struct sockaddr_un name = {AF_UNIX, "\0conformance-stream"};
    int listener = socket(AF_UNIX, SOCK_STREAM, 0);
    bind(listener, (struct sockaddr *)&name, sizeof name);
    listen(listener, 0);
    LATER(50, for (;;) accept(listener, NULL, NULL));
    for (int count = 0; count < 4; count++) {
        SHOW(connect(socket(AF_UNIX, SOCK_STREAM, 0), (struct sockaddr *)&name, sizeof name));
    }

    name.sun_path[1] = 'd';
    int receiver = socket(AF_UNIX, SOCK_DGRAM, 0), sender = socket(AF_UNIX, SOCK_DGRAM, 0);
    bind(receiver, (struct sockaddr *)&name, sizeof name);
    LATER(50, for (;;) read(receiver, buffer, 9));
    long sent = 0;
    for (int count = 0; count < 700; count++) sent += sendto(sender, "x", 1, 0, (struct sockaddr *)&name, sizeof name);
    SHOW(sent);
}

CASE(corked_data_arrives) {
    int ends[2];
    tcp_pair(ends);
    send(ends[0], "x", 1, MSG_MORE | MSG_DONTWAIT);
    SHOW(read(ends[1], buffer, 9));
    sendmsg(ends[0], &(struct msghdr){.msg_iov = &(struct iovec){"xy", 2}, .msg_iovlen = 1}, MSG_MORE);
    SHOW(read(ends[1], buffer, 9));
    set_option(ends[0], SOL_TCP, TCP_CORK, 1);
    write(ends[0], "xyz", 3);
    SHOW(read(ends[1], buffer, 9));
}

CASE(deferred_connection_without_data_is_accepted) {
    int listener = bound_socket(SOCK_STREAM);
    set_option(listener, SOL_TCP, TCP_DEFER_ACCEPT, 1);
    listen(listener, 1);
    connect(socket(AF_INET, SOCK_STREAM, 0), ADDRESS);
    SHOW(accept(listener, NULL, NULL) > 0);
}

CASE(small_buffers_lose_nothing) {
    int ends[2];
    tcp_pair(ends);
    set_option(ends[1], SOL_SOCKET, SO_RCVBUF, 65536);
    set_option(ends[1], SOL_TCP, TCP_WINDOW_CLAMP, 65536);
    set_option(ends[0], SOL_SOCKET, SO_SNDBUF, 65536);
    set_option(ends[0], SOL_SOCKET, SO_MAX_PACING_RATE, 20 * MIB);
    LATER(0, fill_pattern(MIB); write(ends[0], buffer, MIB));
    close(ends[0]);
    pause_ms(100);
    SHOW(drain(ends[1]));
}

CASE(close_with_linger_delivers_all) {
    int ends[2];
    tcp_pair(ends);
    setsockopt(ends[0], SOL_SOCKET, SO_LINGER, &(struct linger){1, 60}, sizeof(struct linger));
    LATER(50, close(ends[0]); SHOW(drain(ends[1])));
    fill_pattern(6 * MIB);
    write(ends[0], buffer, 6 * MIB);
    close(ends[0]);
    wait(NULL);
}

CASE(options_can_be_read_back) {
    int ends[2];
    tcp_pair(ends);
    int options[][3] = {{SOL_SOCKET, SO_KEEPALIVE, 7}, {SOL_TCP, TCP_USER_TIMEOUT, 900}, {SOL_TCP, TCP_CORK, 1},
                        {SOL_SOCKET, SO_RCVBUF, 50000}, {SOL_TCP, TCP_NODELAY, 1}};
    for (int index = 0; index < 5; index++) {
        SHOW(set_option(ends[0], options[index][0], options[index][1], options[index][2]));
        SHOW(get_option(ends[0], options[index][0], options[index][1]));
    }
    struct linger linger = {1, 9};
    setsockopt(ends[0], SOL_SOCKET, SO_LINGER, &linger, sizeof linger);
    linger.l_linger = 0;
    getsockopt(ends[0], SOL_SOCKET, SO_LINGER, &linger, &(socklen_t){sizeof linger});
    SHOW(linger.l_linger);
    SHOW(set_option(1, SOL_SOCKET, SO_KEEPALIVE, 1));
}

CASE(drawn_ports_repeat) {
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    listen(listener, 1);
    REPEATS(port_of(listener));
    int receiver = bound_socket(SOCK_DGRAM);
    struct msghdr message = {&address, sizeof address, &(struct iovec){"x", 1}, 1};
    for (int form = 0; form < 3; form++) {
        int sender = socket(AF_INET, SOCK_DGRAM, 0);
        if (form == 0) SHOW(sendto(sender, "x", 1, MSG_DONTWAIT, ADDRESS));
        if (form == 1) SHOW(sendmsg(sender, &message, MSG_DONTWAIT));
        if (form == 2) SHOW(sendmmsg(sender, &(struct mmsghdr){message}, 1, MSG_DONTWAIT));
        SHOW(read(receiver, buffer, 9));
        REPEATS(port_of(sender));
    }
}

static void share_port(int type, int port) {
    struct pollfd sockets[4];
    address = (struct sockaddr_in){AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};
    for (int index = 0; index < 4; index++) {
        sockets[index] = (struct pollfd){.fd = socket(AF_INET, type, 0), .events = POLLIN};
        set_option(sockets[index].fd, SOL_SOCKET, SO_REUSEPORT, 1);
        bind(sockets[index].fd, ADDRESS);
        listen(sockets[index].fd, 5);
    }
    int used = 0;
    for (int count = 0; count < 60; count++) {
        int client = socket(AF_INET, type, 0), index = 0;
        connect(client, ADDRESS);
        write(client, "x", 1);
        poll(sockets, 4, -1);
        while (!sockets[index].revents) index++;
        type == SOCK_STREAM ? accept(sockets[index].fd, NULL, NULL) : read(sockets[index].fd, buffer, 9);
        REPEATS(index);
        used |= 1 << index;
    }
    SHOW(__builtin_popcount(used) > 1);
}

/* The node has a network of its own, so these ports are free. */
CASE(shared_ports_spread_their_clients_and_repeat) {
    share_port(SOCK_STREAM, 7001);
    share_port(SOCK_DGRAM, 7002);
}
