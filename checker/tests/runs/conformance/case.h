/* A case is a small program that must print the same with and without the scheduler. It runs in its own
 * process and directory. It may print only what does not depend on the speed of the machine: pauses are
 * there to make calls wait, and times are checked only from below. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define CASE(name)                                                                  \
    static void case_##name(void);                                                  \
    __attribute__((constructor)) static void add_##name(void) { add_case(#name, case_##name); } \
    static void case_##name(void)

/* Prints an expression with its value, and with errno if the value is -1. */
#define SHOW(expression) show(#expression, (long)(expression))

/* For a value that differs between the modes, but must be the same in a replay. */
#define REPEATS(expression) write_to_record((long)(expression))

/* Runs statements in a child process after a pause. */
#define LATER(ms, ...)       \
    if (fork() == 0) {       \
        pause_ms(ms);        \
        __VA_ARGS__;         \
        _exit(0);            \
    }

#define MIB (1 << 20)
#define BAD_ADDRESS ((void *)8)
#define SPEC_MS(ms) ((struct timespec){(ms) / 1000, (ms) % 1000 * 1000000L})
#define TIMEVAL_MS(ms) ((struct timeval){(ms) / 1000, (ms) % 1000 * 1000L})

extern char buffer[16 * MIB];
extern volatile sig_atomic_t signals_seen;

/* The address of the latest socket from `bound_socket`. */
extern struct sockaddr_in address;
#define ADDRESS (struct sockaddr *)&address, sizeof address

void add_case(const char *name, void (*run)(void));
long show(const char *expression, long value);
void write_to_record(long value);
void pause_ms(long ms);
long now_ms(clockid_t clock);
struct timespec in_ms(clockid_t clock, long ms);

/* Counts a signal in `signals_seen`. */
void catch_signal(int signal, int flags);
sigset_t block_signal(int signal);

/* Sends SIGUSR1, with a handler, to the caller every 20 ms until `stop_interrupts`. */
void start_interrupts(int flags);
void stop_interrupts(void);

int bound_socket(int type);
void tcp_pair(int ends[2]);
int set_option(int socket, int level, int name, int value);
int get_option(int socket, int level, int name);
int is_readable(int fd, int timeout_ms);

/* Reads until the end. Returns the number of bytes, or -2 if they differ from those of `fill_pattern`. */
long drain(int fd);
void fill_pattern(long size);
pthread_t start_thread(void *(*run)(void *), void *argument);
