/* Connections from n2 to n1, which a fault then silences. For each that ends, n2 prints its error, and the seconds
 * since it has last heard n1. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum style { READS, POLLS, ASKS_FOR_ERROR, WRITES, FILLS, ACCEPTS };

static const struct connection {
    const char *name;
    enum style style;
    int probes, user_timeout_ms;
} connections[] = {
    {"plain", READS, 0, 0},
    {"plain-full-window", FILLS, 0, 0},
    {"keepalive", READS, 2, 0},
    {"keepalive-nonblocking", POLLS, 2, 0},
    {"keepalive-error", ASKS_FOR_ERROR, 1, 0},
    {"keepalive-inherited", ACCEPTS, 2, 0},
    {"keepalive-patient", READS, 100, 0},
    {"keepalive-user-timeout", READS, 100, 2500},
    {"keepalive-writing", WRITES, 2, 0},
    {"user-timeout-idle", READS, 0, 2000},
    {"user-timeout-writing", WRITES, 0, 2000},
};

static void set_option(int fd, int level, int name, int value) {
    setsockopt(fd, level, name, &value, sizeof value);
}

static int new_socket(const struct connection *options) {
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    set_option(fd, SOL_SOCKET, SO_KEEPALIVE, options->probes > 0);
    set_option(fd, SOL_TCP, TCP_KEEPIDLE, 1);
    set_option(fd, SOL_TCP, TCP_KEEPINTVL, 1);
    set_option(fd, SOL_TCP, TCP_KEEPCNT, options->probes);
    set_option(fd, SOL_TCP, TCP_USER_TIMEOUT, options->user_timeout_ms);
    return fd;
}

static int open_connection(const struct connection *options, const char *peer, int port, int accepts) {
    struct sockaddr_in address = {AF_INET, htons(port), {accepts ? INADDR_ANY : inet_addr(peer)}};
    int fd = new_socket(options);
    if (accepts) {
        bind(fd, (struct sockaddr *)&address, sizeof address);
        listen(fd, 1);
        return accept(fd, NULL, NULL);
    }
    while (connect(fd, (struct sockaddr *)&address, sizeof address) != 0) usleep(100000);
    return fd;
}

static double now_s(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

/* Returns 0 for data, EAGAIN for none, and otherwise the error that has ended the connection. */
static int receive(int fd, enum style style) {
    char bytes[100];
    int error = 0;
    if (style == POLLS || style == ASKS_FOR_ERROR || style == WRITES) {
        fcntl(fd, F_SETFL, O_NONBLOCK);
        poll(&(struct pollfd){fd, POLLIN}, 1, style == WRITES ? 200 : -1);
    }
    if (style == ASKS_FOR_ERROR) getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
    if (error != 0) return error;
    if (style == WRITES && write(fd, "x", 1) < 0) return errno;
    long count = recv(fd, bytes, sizeof bytes, 0);
    return count > 0 ? 0 : count == 0 ? ESHUTDOWN : errno;
}

static void observe(const struct connection *connection, int fd) {
    double heard_s = now_s();
    int error;
    /* The peer never reads. */
    while (connection->style == FILLS && poll(&(struct pollfd){fd, POLLOUT}, 1, 300) == 1) {
        static char bytes[1 << 16];
        send(fd, bytes, sizeof bytes, MSG_DONTWAIT);
    }
    creat(connection->name, 0600);
    while ((error = receive(fd, connection->style)) == 0 || error == EAGAIN) {
        if (error == 0) heard_s = now_s();
    }
    /* The end of the run closes the connections that still work. */
    if (now_s() - heard_s < 1 && error != ETIMEDOUT) sleep(2);
    dprintf(1, "ended: %s: %s; %.0f\n", connection->name, strerror(error), now_s() - heard_s);
}

int main(int count, char **arguments) {
    int observes = strcmp(arguments[count - 1], "n2") == 0;
    signal(SIGPIPE, SIG_IGN);
    for (size_t index = 0; index < sizeof connections / sizeof *connections; index++) {
        const struct connection *connection = &connections[index];
        if (fork() != 0) continue;
        if (observes) {
            observe(connection, open_connection(connection, "10.77.0.1", 7000 + index, connection->style == ACCEPTS));
        } else {
            int fd = open_connection(connections, "10.77.0.2", 7000 + index, connection->style != ACCEPTS);
            while (write(fd, "x", 1) == 1) usleep(100000);
        }
        return 0;
    }
    pause();
}
