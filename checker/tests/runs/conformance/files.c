/* Files: their contents, times and numbers, and Linux AIO. */
#include "case.h"

#include <linux/aio_abi.h>
#include <sys/sendfile.h>
#include <sys/statfs.h>
#include <sys/uio.h>
#include <utime.h>

#ifndef SYS_close_range
#define SYS_close_range 436
#endif
#ifndef SYS_openat2
#define SYS_openat2 437
#endif

/* Returns a time after all earlier stamps, once the clock that stamps files has reached it. On a busy host, that clock
 * can lag by any amount. */
static long await_next_stamp_ms(void) {
    long next = now_ms(CLOCK_REALTIME) + 1;
    while (now_ms(CLOCK_REALTIME_COARSE) < next) pause_ms(1);
    return next;
}

static long stamp_ms(struct timespec time) {
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static struct stat status_of(const char *path) {
    struct stat status = {0};
    syscall(SYS_lstat, path, &status);
    REPEATS(status.st_mtim.tv_nsec + status.st_ctim.tv_nsec + status.st_atim.tv_nsec);
    return status;
}

/* Prints the result of a call, and whether it has given `path` the present time. */
#define CHANGES(path, call)                                                               \
    do {                                                                                  \
        long before = await_next_stamp_ms();                                              \
        SHOW((call) >= 0);                                                                \
        long stamp = stamp_ms(status_of(path).st_mtim);                                   \
        show("  changes " path, stamp >= before && stamp <= now_ms(CLOCK_REALTIME));      \
    } while (0)

CASE(writes_stamp_their_file) {
    int fd = open("file", O_RDWR | O_CREAT, 0600), source = open("source", O_RDWR | O_CREAT, 0600);
    struct iovec part = {"abc", 3};
    write(source, "abc", 3);
    CHANGES("file", write(fd, "abc", 3));
    CHANGES("file", writev(fd, &part, 1));
    CHANGES("file", pwrite64(fd, "abc", 3, 0));
    CHANGES("file", pwritev(fd, &part, 1, 0));
    CHANGES("file", syscall(SYS_pwritev2, fd, &part, 1, 0, 0, 0));
    CHANGES("file", sendfile(fd, source, &(off_t){0}, 3));
    CHANGES("file", syscall(SYS_copy_file_range, source, &(off_t){0}, fd, NULL, 3, 0));
    CHANGES("file", fallocate(fd, 0, 0, 9000));
    CHANGES("file", ftruncate(fd, 5));
    CHANGES("file", truncate("file", 4));
    CHANGES("file", open("file", O_WRONLY | O_TRUNC));
    CHANGES("file", open("file", O_WRONLY | O_CREAT, 0600));
    CHANGES("file", read(fd, buffer, 1));
}

CASE(new_files_have_the_present_time) {
    uint64_t how[3] = {O_WRONLY | O_CREAT, 0600, 0};
    CHANGES("a", syscall(SYS_open, "a", O_WRONLY | O_CREAT, 0600));
    CHANGES("b", syscall(SYS_creat, "b", 0600));
    CHANGES("c", syscall(SYS_openat2, AT_FDCWD, "c", how, sizeof how));
    CHANGES("d", syscall(SYS_mkdir, "d", 0700));
    CHANGES("d/e", mkdirat(open("d", O_RDONLY), "e/", 0700));
    CHANGES("f", syscall(SYS_symlink, "a", "f"));
    CHANGES("g", symlinkat("a", AT_FDCWD, "g"));
    CHANGES("h", syscall(SYS_mknod, "h", S_IFREG | 0600, 0));
    CHANGES("i", mknodat(AT_FDCWD, "i", S_IFREG | 0600, 0));
    CHANGES("/dev/shm/conformance", openat(AT_FDCWD, "/dev/shm/conformance", O_WRONLY | O_CREAT, 0600));
}

CASE(names_stamp_their_directory) {
    mkdir("dir", 0700);
    CHANGES("dir", open("dir/a", O_WRONLY | O_CREAT, 0600));
    CHANGES("dir", syscall(SYS_rename, "dir/a", "dir/b"));
    CHANGES("dir", syscall(SYS_renameat, AT_FDCWD, "dir/b", AT_FDCWD, "c"));
    CHANGES("dir/d", syscall(SYS_renameat2, AT_FDCWD, "c", AT_FDCWD, "dir/d", 0));
    CHANGES("dir", syscall(SYS_link, "dir/d", "dir/e"));
    CHANGES("dir", linkat(AT_FDCWD, "dir/d", AT_FDCWD, "dir/f", 0));
    CHANGES("dir", syscall(SYS_unlink, "dir/e"));
    CHANGES("dir", unlinkat(AT_FDCWD, "dir/f", 0));
    CHANGES("dir", unlink("dir/missing"));
    mkdir("dir/g", 0700);
    CHANGES("dir", syscall(SYS_rmdir, "dir/g"));
}

CASE(programs_set_times) {
    int fd = open("file", O_RDWR | O_CREAT, 0600);
    syscall(SYS_utime, "file", &(struct utimbuf){1, 2});
    SHOW(status_of("file").st_mtime);
    syscall(SYS_utimes, "file", (struct timeval[]){{3, 0}, {4, 0}});
    SHOW(status_of("file").st_mtime);
    syscall(SYS_futimesat, AT_FDCWD, "file", (struct timeval[]){{5, 0}, {6, 0}});
    futimens(fd, (struct timespec[]){{7, 0}, {0, UTIME_OMIT}});
    SHOW(status_of("file").st_atime * 10 + status_of("file").st_mtime);
    CHANGES("file", utimensat(AT_FDCWD, "file", NULL, 0));
    CHANGES("file", futimens(fd, (struct timespec[]){{0, UTIME_OMIT}, {0, UTIME_NOW}}));
}

CASE(all_forms_of_stat_agree_and_repeat) {
    int fd = open("file", O_RDWR | O_CREAT, 0600), ends[2];
    struct stat forms[3];
    struct statx extended;
    syscall(SYS_stat, "file", &forms[0]);
    syscall(SYS_fstat, fd, &forms[1]);
    syscall(SYS_newfstatat, fd, "", &forms[2], AT_EMPTY_PATH);
    SHOW(memcmp(&forms[0], &forms[1], sizeof forms[0]) | memcmp(&forms[0], &forms[2], sizeof forms[0]));
    statx(AT_FDCWD, "file", 0, STATX_ALL, &extended);
    SHOW(extended.stx_ino == forms[0].st_ino && extended.stx_mtime.tv_nsec == forms[0].st_mtim.tv_nsec);
    REPEATS(forms[0].st_dev + forms[0].st_ino + extended.stx_dev_minor + extended.stx_btime.tv_nsec);
    REPEATS(status_of("/dev/shm").st_dev + status_of("/proc/self").st_dev + status_of("..").st_ino);

    pipe(ends);
    fstat(ends[0], &forms[0]);
    fstat(ends[1], &forms[1]);
    fstat(socket(AF_UNIX, SOCK_STREAM, 0), &forms[2]);
    SHOW(forms[0].st_ino == forms[1].st_ino && S_ISFIFO(forms[0].st_mode));
    REPEATS(forms[0].st_ino + forms[0].st_mtim.tv_nsec + forms[2].st_ino);

    struct statfs space;
    SHOW(statfs("/", &space));
    REPEATS(space.f_bavail + space.f_ffree);
    SHOW(fstatfs(fd, &space));
    REPEATS(space.f_fsid.__val[0]);
}

CASE(reads_and_syncs_of_files) {
    int fd = open("file", O_RDWR | O_CREAT, 0600);
    struct iovec part = {buffer, 9};
    write(fd, "abc", 3);
    SHOW(pread64(fd, buffer, 9, 1));
    SHOW(preadv(fd, &part, 1, 2));
    SHOW(syscall(SYS_preadv2, fd, &part, 1, 0, 0, 0));
    SHOW(fsync(fd));
    SHOW(fdatasync(fd));
    SHOW(msync(mmap(NULL, 3, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0), 3, MS_SYNC));
    SHOW(fsync(999));
    SHOW(fallocate(fd, 0, -1, 5));
    SHOW(fallocate(fd, 0, 0, 5000));
    SHOW(lseek(fd, 0, SEEK_END));
}

CASE(closed_descriptors_end_their_streams) {
    for (int form = 0; form < 4; form++) {
        int ends[2];
        pipe(ends);
        write(ends[1], "x", 1);
        if (form == 0) close(ends[1]);
        if (form == 1) dup2(0, ends[1]);
        if (form == 2) dup3(0, ends[1], 0);
        if (form == 3) syscall(SYS_close_range, ends[1], ends[1], 0);
        SHOW(read(ends[0], buffer, 9));
        SHOW(read(ends[0], buffer, 9));
    }
}

CASE(loop_that_polls_a_file_sees_a_later_write) {
    int fd = open("file", O_RDWR | O_CREAT, 0600);
    struct stat status;
    LATER(20, pwrite(fd, "x", 1, 0); pause_ms(20); mkdir("flag", 0700));
    while (read(fd, buffer, 1) == 0) {}
    SHOW(buffer[0]);
    while (stat("flag", &status) < 0) {}
}

static aio_context_t context;

static void *await_completions(void *events) {
    return (void *)syscall(SYS_io_getevents, context, 2, 4, events, NULL);
}

CASE(linux_aio_completes_requests) {
    int fd = open("file", O_RDWR | O_CREAT, 0600);
    struct io_event events[4];
    struct iocb write = {.aio_lio_opcode = IOCB_CMD_PWRITE, .aio_fildes = fd, .aio_buf = (uintptr_t) "abc", .aio_nbytes = 3};
    struct iocb sync = {.aio_lio_opcode = IOCB_CMD_FSYNC, .aio_fildes = fd};
    void *count;
    SHOW(syscall(SYS_io_setup, 8, &context));
    SHOW(syscall(SYS_io_getevents, context, 1, 4, events, &SPEC_MS(20)));
    pthread_t thread = start_thread(await_completions, events);
    CHANGES("file", syscall(SYS_io_submit, context, 1, (struct iocb *[]){&write}));
    SHOW(syscall(SYS_io_submit, context, 1, (struct iocb *[]){&sync}));
    pthread_join(thread, &count);
    SHOW(count);
    SHOW(events[0].res * 10 + events[1].res);
    SHOW(syscall(SYS_io_submit, 8, 1, (struct iocb *[]){&sync}));
}

CASE(io_destroy_ends_a_wait_for_completions) {
    struct io_event events[4];
    void *count;
    SHOW(syscall(SYS_io_setup, 8, &context));
    pthread_t thread = start_thread(await_completions, events);
    pause_ms(20);
    SHOW(syscall(SYS_io_destroy, context));
    pthread_join(thread, &count);
    SHOW((long)count < 0);
    SHOW(syscall(SYS_io_destroy, context));
}
