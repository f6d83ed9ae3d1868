/* Runs all cases side by side, and prints their outputs in order. Arguments select cases by name. */
#include "case.h"

#define CASES_MAX 200
#define TIMEOUT_MS 100000

char buffer[16 * MIB];
volatile sig_atomic_t signals_seen;
struct sockaddr_in address;

static struct {
    const char *name;
    void (*run)(void);
    pid_t pid;
} cases[CASES_MAX];
static int case_count;
static pid_t interrupter;

void add_case(const char *name, void (*run)(void)) {
    cases[case_count].name = name;
    cases[case_count++].run = run;
}

long show(const char *expression, long value) {
    int error = errno;
    char line[1000];
    int size = value == -1 ? snprintf(line, sizeof line, "  %s: %s\n", expression, strerror(error))
                           : snprintf(line, sizeof line, "  %s: %ld\n", expression, value);
    write(1, line, size);
    errno = error;
    return value;
}

void write_to_record(long value) {
    int null = open("/dev/null", O_WRONLY);
    write(null, &value, sizeof value);
    close(null);
}

void pause_ms(long ms) {
    struct timespec left = SPEC_MS(ms);
    while (nanosleep(&left, &left) != 0) {}
}

long now_ms(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

struct timespec in_ms(clockid_t clock, long ms) {
    long time = now_ms(clock) + ms + 1;
    return SPEC_MS(time);
}

static void count_signal(int signal) {
    (void)signal;
    signals_seen++;
}

void catch_signal(int signal, int flags) {
    sigaction(signal, &(struct sigaction){.sa_handler = count_signal, .sa_flags = flags}, NULL);
}

sigset_t block_signal(int signal) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, signal);
    sigprocmask(SIG_BLOCK, &set, NULL);
    return set;
}

void start_interrupts(int flags) {
    pid_t receiver = getpid();
    catch_signal(SIGUSR1, flags);
    interrupter = fork();
    while (interrupter == 0) {
        pause_ms(20);
        kill(receiver, SIGUSR1);
    }
}

void stop_interrupts(void) {
    kill(interrupter, SIGKILL);
    while (waitpid(interrupter, NULL, 0) < 0 && errno == EINTR) {}
}

int bound_socket(int type) {
    int fd = socket(AF_INET, type, 0);
    socklen_t size = sizeof address;
    address = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    bind(fd, ADDRESS);
    getsockname(fd, (struct sockaddr *)&address, &size);
    return fd;
}

void tcp_pair(int ends[2]) {
    int listener = bound_socket(SOCK_STREAM);
    listen(listener, 5);
    ends[0] = socket(AF_INET, SOCK_STREAM, 0);
    connect(ends[0], ADDRESS);
    ends[1] = accept(listener, NULL, NULL);
    close(listener);
}

int set_option(int socket, int level, int name, int value) {
    return setsockopt(socket, level, name, &value, sizeof value);
}

int get_option(int socket, int level, int name) {
    int value;
    socklen_t size = sizeof value;
    return getsockopt(socket, level, name, &value, &size) < 0 ? -1 : value;
}

int is_readable(int fd, int timeout_ms) {
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) == 1;
}

void fill_pattern(long size) {
    for (long index = 0; index < size; index++) buffer[index] = index % 251;
}

long drain(int fd) {
    static unsigned char piece[1 << 16];
    long total = 0, count;
    while ((count = read(fd, piece, sizeof piece)) > 0) {
        for (long index = 0; index < count; index++) {
            if (piece[index] != (total + index) % 251) return -2;
        }
        total += count;
    }
    return total;
}

pthread_t start_thread(void *(*run)(void *), void *argument) {
    pthread_t thread;
    pthread_create(&thread, NULL, run, argument);
    return thread;
}

static void start_case(int index) {
    mkdir(cases[index].name, 0700);
    cases[index].pid = fork();
    if (cases[index].pid != 0) return;
    setpgid(0, 0);
    chdir(cases[index].name);
    dup2(open("output", O_WRONLY | O_CREAT | O_APPEND, 0600), 1);
    cases[index].run();
    _exit(0);
}

static void finish_case(int index, long deadline_ms) {
    int status = -1;
    while (waitpid(cases[index].pid, &status, WNOHANG) == 0 && now_ms(CLOCK_MONOTONIC) < deadline_ms) {
        pause_ms(20);
    }
    kill(-cases[index].pid, SIGKILL);

    char path[200];
    snprintf(path, sizeof path, "%s/output", cases[index].name);
    long size = read(open(path, O_RDONLY), buffer, sizeof buffer);
    printf("%s %s\n%.*s\n", status == 0 ? "case" : "unfinished", cases[index].name, (int)size, buffer);
}

int main(int count, char **arguments) {
    for (int index = 0; index < case_count; index++) {
        int is_selected = count == 1;
        for (int at = 1; at < count; at++) is_selected |= strcmp(arguments[at], cases[index].name) == 0;
        if (is_selected) start_case(index);
    }
    long deadline_ms = now_ms(CLOCK_MONOTONIC) + TIMEOUT_MS;
    for (int index = 0; index < case_count; index++) {
        if (cases[index].pid != 0) finish_case(index, deadline_ms);
    }
    return 0;
}
