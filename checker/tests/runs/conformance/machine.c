/* The machine that programs see. */
#include "case.h"

#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>
#include <sys/times.h>

#ifndef SYS_futex_waitv
#define SYS_futex_waitv 449
#endif

CASE(counters_of_the_machine_repeat) {
    struct sysinfo info;
    struct rusage usage;
    struct tms spent;
    SHOW(sysinfo(&info));
    SHOW(info.totalram >= info.freeram && info.mem_unit > 0);
    SHOW(getrusage(RUSAGE_SELF, &usage));
    SHOW(syscall(SYS_getrusage, 9, &usage));
    REPEATS(info.uptime + info.freeram + usage.ru_minflt + times(&spent) + spent.tms_utime);

    const char *files[] = {"/proc/self/stat", "/proc/meminfo", "/proc/uptime", "/proc/sys/kernel/random/uuid"};
    for (int index = 0; index < 4; index++) {
        long size = read(open(files[index], O_RDONLY), buffer, 9000), sum = 0;
        SHOW(size > 0);
        while (size > 0) sum = sum * 31 % 1000003 + buffer[--size];
        REPEATS(sum);
    }
}

CASE(program_runs_on_one_of_its_processors) {
    cpu_set_t set;
    unsigned processor;
    SHOW(sched_getaffinity(0, sizeof set, &set));
    SHOW(syscall(SYS_getcpu, &processor, NULL, NULL));
    SHOW(CPU_ISSET(processor, &set));
    SHOW(sched_setaffinity(0, sizeof set, &set));
    SHOW(syscall(SYS_sched_getaffinity, 0, 1, &set));
}

CASE(random_bytes_differ_and_repeat) {
    long first = 0, second = 0;
    int fd = open("/dev/urandom", O_RDONLY);
    SHOW(syscall(SYS_getrandom, &first, 8, 0));
    SHOW(read(fd, &second, 8));
    SHOW(first != second);
    REPEATS(first + second);
    SHOW(read(fd, buffer, 2 * MIB));
    SHOW(syscall(SYS_getrandom, BAD_ADDRESS, 8, 0));
}

/* The scheduler lacks the first three, as an old kernel does. With these arguments, any kernel fails. */
CASE(optional_and_privileged_calls_fail) {
    SHOW(syscall(SYS_rseq, NULL, 0, 0, 0) < 0);
    SHOW(syscall(SYS_futex_waitv, NULL, 0, 0, NULL, 0) < 0);
    SHOW(syscall(SYS_io_uring_setup, 0, NULL) < 0);
    SHOW(mount("tmpfs", "missing", "tmpfs", 0, NULL) < 0);
    /* Only the guest may send this request to the scheduler. */
    SHOW(prctl(0x51554f52, 0, 0, 0, 0));
}

/* In real time, a sync would wait for all disks of the machine. */
CASE(sync_returns) {
    if (getenv("IS_VIRTUAL")) syscall(SYS_sync);
    SHOW(syncfs(open("/dev/shm", O_RDONLY)));
}
