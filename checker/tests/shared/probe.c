// Usage: probe FEATURE. Exits with 0 if Linux offers the feature, and else prints the call that failed.
// In C, because only a process with one thread can enter a user namespace. See machine.rs.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/if_tun.h>
#include <linux/seccomp.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define CHECK(call) check(call, #call)

static long check(long result, const char *call) {
    if (result < 0) {
        perror(call);
        exit(1);
    }
    return result;
}

static void require_x86_64(void) {
#ifndef __x86_64__
    fputs("the processor is not x86-64\n", stderr);
    exit(1);
#endif
}

// Returns as process 1 of new namespaces. No later call has an effect outside them.
static void enter_sandbox(void) {
    unsigned user = geteuid();
    unsigned group = getegid();
    CHECK(unshare(CLONE_NEWUSER));
    CHECK(dprintf(CHECK(open("/proc/self/setgroups", O_WRONLY)), "deny"));
    CHECK(dprintf(CHECK(open("/proc/self/uid_map", O_WRONLY)), "0 %u 1", user));
    CHECK(dprintf(CHECK(open("/proc/self/gid_map", O_WRONLY)), "0 %u 1", group));
    CHECK(unshare(CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWPID | CLONE_NEWIPC | CLONE_NEWUTS));
    if (CHECK(fork()) > 0) {
        int status;
        CHECK(wait(&status));
        exit(status != 0);
    }

    CHECK(mount(NULL, "/", NULL, MS_PRIVATE | MS_REC, NULL));
    CHECK(mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL));
    struct ifreq device = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    CHECK(ioctl(CHECK(open("/dev/net/tun", O_RDWR)), TUNSETIFF, &device));
}

static void mount_fuse(void) {
    char options[80];
    long device = CHECK(open("/dev/fuse", O_RDWR));
    snprintf(options, sizeof options, "fd=%ld,rootmode=40000,user_id=0,group_id=0", device);
    CHECK(mount("probe", ".", "fuse", MS_NOSUID | MS_NODEV, options));
}

static void install_filter(unsigned flags) {
    struct sock_filter allow = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
    struct sock_fprog program = {.len = 1, .filter = &allow};
    CHECK(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0));
    CHECK(syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program));
}

// Overwrites the first byte of this process's vDSO with the same value.
static void write_vdso(void) {
    require_x86_64();
    off_t vdso = getauxval(AT_SYSINFO_EHDR);
    CHECK(pwrite(CHECK(open("/proc/self/mem", O_RDWR)), "\177", 1, vdso));
}

int main(int count, char **arguments) {
    const char *feature = count == 2 ? arguments[1] : "";
    enter_sandbox();
    if (strcmp(feature, "Disk") == 0) {
        mount_fuse();
    } else if (strcmp(feature, "Seccomp") == 0) {
        install_filter(SECCOMP_FILTER_FLAG_NEW_LISTENER);
    } else if (strcmp(feature, "TimeOfDay") == 0) {
        write_vdso();
    } else if (strcmp(feature, "Scheduler") == 0) {
        write_vdso();
        install_filter(0);
        CHECK(personality(ADDR_NO_RANDOMIZE));
        CHECK(ptrace(PTRACE_TRACEME, 0, NULL, NULL));
    } else if (strcmp(feature, "Sandbox") != 0) {
        fprintf(stderr, "unknown feature '%s'\n", feature);
        return 1;
    }
    return 0;
}
