/* Futexes, locks of files, and System V. */
#include "case.h"

#include <linux/futex.h>
#include <sys/file.h>
#include <sys/msg.h>
#include <sys/sem.h>

static int word, second_word;

static long futex(int *at, int operation, int value, void *time_or_count, int *second, int third) {
    return syscall(SYS_futex, at, operation | FUTEX_PRIVATE_FLAG, value, time_or_count, second, third);
}

CASE(futex_wait_ends_by_itself) {
    struct timespec monotonic = in_ms(CLOCK_MONOTONIC, 20), of_day = in_ms(CLOCK_REALTIME, 40);
    long started = now_ms(CLOCK_MONOTONIC);
    SHOW(futex(&word, FUTEX_WAIT_BITSET, 0, &monotonic, NULL, 1));
    SHOW(futex(&word, FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME, 0, &of_day, NULL, 1));
    SHOW(futex(&word, FUTEX_WAIT, 0, &SPEC_MS(20), NULL, 0));
    SHOW(now_ms(CLOCK_MONOTONIC) - started >= 20);
    SHOW(futex(&word, FUTEX_WAIT, 1, NULL, NULL, 0));
    SHOW(futex(BAD_ADDRESS, FUTEX_WAIT, 0, NULL, NULL, 0));
    SHOW(futex((int *)(buffer + 1), FUTEX_WAIT, 0, NULL, NULL, 0));
    SHOW(futex(&word, FUTEX_WAIT_BITSET, 0, NULL, NULL, 0));
    SHOW(futex(&word, FUTEX_WAIT, 0, &(struct timespec){-1, 0}, NULL, 0));
    SHOW(futex(&word, FUTEX_CMP_REQUEUE, 1, NULL, &second_word, 5));
    start_interrupts(0);
    SHOW(futex(&word, FUTEX_WAIT, 0, NULL, NULL, 0));
}

static void *wait_on_word(void *unused) {
    (void)unused;
    return (void *)futex(&word, FUTEX_WAIT_BITSET, 0, NULL, NULL, 2);
}

CASE(futex_wake_counts_its_threads) {
    int add_one = FUTEX_OP(FUTEX_OP_ADD, 1, FUTEX_OP_CMP_EQ, 0);
    int operations[][2] = {{FUTEX_WAKE, 0}, {FUTEX_WAKE_BITSET, 2}, {FUTEX_REQUEUE, 0}, {FUTEX_CMP_REQUEUE, 0},
                           {FUTEX_WAKE_OP, add_one}};
    for (int index = 0; index < 5; index++) {
        pthread_t thread = start_thread(wait_on_word, NULL);
        long count;
        void *result;
        pause_ms(10);
        SHOW(futex(&word, FUTEX_WAKE_BITSET, 1, NULL, NULL, 1));
        while ((count = futex(&word, operations[index][0], 1, NULL, &second_word, operations[index][1])) == 0) {
            pause_ms(10);
        }
        pthread_join(thread, &result);
        SHOW(count);
        SHOW(result);
    }
    SHOW(second_word > 0);
}

/* A mutex that a child process holds until it has read a byte from `release`, and then abandons. */
static pthread_mutex_t *held_mutex(int protocol, int release) {
    pthread_mutex_t *mutex = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    pthread_mutexattr_t attributes;
    int ends[2];
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
    pthread_mutexattr_setprotocol(&attributes, protocol);
    pthread_mutex_init(mutex, &attributes);
    pipe(ends);
    LATER(0, pthread_mutex_lock(mutex); write(ends[1], "x", 1); read(release, buffer, 1); pause_ms(30));
    read(ends[0], buffer, 1);
    return mutex;
}

CASE(mutex_times_out_and_survives_its_owner) {
    int protocols[] = {PTHREAD_PRIO_NONE, PTHREAD_PRIO_INHERIT};
    for (int index = 0; index < 2; index++) {
        int ends[2];
        pipe(ends);
        pthread_mutex_t *mutex = held_mutex(protocols[index], ends[0]);
        struct timespec end = in_ms(CLOCK_REALTIME, 30);
        SHOW(pthread_mutex_timedlock(mutex, &end) == ETIMEDOUT);
        write(ends[1], "x", 1);
        SHOW(pthread_mutex_lock(mutex) == EOWNERDEAD);
    }
}

static int lock_byte(int fd, int command, int position) {
    return fcntl(fd, command, &(struct flock){.l_type = F_WRLCK, .l_start = position, .l_len = 1});
}

CASE(file_locks_wait_for_their_release) {
    int held = open("file", O_RDWR | O_CREAT, 0600), other = open("file", O_RDWR);
    flock(held, LOCK_EX);
    lock_byte(held, F_OFD_SETLK, 0);
    SHOW(flock(other, LOCK_EX | LOCK_NB));
    start_interrupts(0);
    SHOW(flock(other, LOCK_SH));
    SHOW(lock_byte(other, F_SETLKW, 0));
    stop_interrupts();
    LATER(50, flock(held, LOCK_UN); pause_ms(50));
    close(held);
    SHOW(flock(other, LOCK_EX));
    SHOW(lock_byte(other, F_OFD_SETLKW, 0));
}

CASE(cycle_of_record_locks_is_refused_once) {
    int fd = open("file", O_RDWR | O_CREAT, 0600), ends[2], status;
    pipe(ends);
    lock_byte(fd, F_SETLKW, 0);
    LATER(0, lock_byte(fd, F_SETLKW, 1); write(ends[1], "x", 1); _exit(lock_byte(fd, F_SETLKW, 0) < 0 && errno == EDEADLK));
    read(ends[0], buffer, 1);
    int refusals = lock_byte(fd, F_SETLKW, 1) < 0 && errno == EDEADLK;
    close(fd);
    wait(&status);
    SHOW(refusals + WEXITSTATUS(status));
}

CASE(semaphores_wait) {
    int id = semget(IPC_PRIVATE, 1, 0600);
    SHOW(semop(id, &(struct sembuf){0, -1, IPC_NOWAIT}, 1));
    SHOW(semtimedop(id, &(struct sembuf){0, -1, 0}, 1, &SPEC_MS(20)));
    LATER(30, semop(id, &(struct sembuf){0, 1, 0}, 1));
    SHOW(syscall(SYS_semop, id, &(struct sembuf){0, -1, 0}, 1));
    LATER(30, semctl(id, 0, IPC_RMID));
    SHOW(semop(id, &(struct sembuf){0, -1, 0}, 1) < 0);
}

CASE(message_queues_wait) {
    int id = msgget(IPC_PRIVATE, 0600);
    struct { long type; char text[4000]; } message = {.type = 1};
    SHOW(msgrcv(id, &message, sizeof message.text, 0, IPC_NOWAIT));
    LATER(30, for (int count = 0; count < 9; count++) msgsnd(id, &message, sizeof message.text, 0));
    long received = msgrcv(id, &message, sizeof message.text, 0, 0);
    pause_ms(30);
    for (int count = 1; count < 9; count++) received += msgrcv(id, &message, sizeof message.text, 0, 0);
    SHOW(received);
}
