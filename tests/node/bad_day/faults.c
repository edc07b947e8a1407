// Loaded into a node under test. Files in the directory $FAULTS switch faults on while it runs.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int open_fault(const char *name, int flags) {
    char path[4096];
    snprintf(path, sizeof path, "%s/%s", getenv("FAULTS"), name);
    return open(path, flags | O_CLOEXEC, 0600);
}

static long fault(const char *name) {
    char text[32] = "";
    int file = open_fault(name, O_RDONLY);
    if (file < 0) return 0;
    ssize_t length = read(file, text, sizeof text - 1);
    close(file);
    return length > 0 ? atol(text) : 0;
}

// Whether the file `KIND-THREAD` exists for the calling thread. Such a fault strikes once.
static int strikes(const char *kind) {
    char thread[16] = "", path[4096];
    prctl(PR_GET_NAME, thread);
    snprintf(path, sizeof path, "%s/%s-%s", getenv("FAULTS"), kind, thread);
    return unlink(path) == 0;
}

static void derail_thread(void) {
    if (!fault("derail")) return;
    sem_t never;
    sem_init(&never, 0, 0);
    if (strikes("sleep")) for (;;) sem_wait(&never);
    if (strikes("spin")) for (;;) {}
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *time, struct timespec *rest) {
    derail_thread();
    typeof(&clock_nanosleep) real = dlsym(RTLD_NEXT, "clock_nanosleep");
    return real(clock, flags, time, rest);
}

int nanosleep(const struct timespec *time, struct timespec *rest) {
    derail_thread();
    return syscall(SYS_nanosleep, time, rest);
}

int accept4(int socket, __SOCKADDR_ARG address, socklen_t *length, int flags) {
    derail_thread();
    return syscall(SYS_accept4, socket, address, length, flags);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    derail_thread();
    int result = syscall(SYS_clock_gettime, clock, time);
    if (clock == CLOCK_REALTIME) time->tv_sec += fault("wall");
    return result;
}

int fdatasync(int file) {
    while (fault("hung-disk")) usleep(10000);
    return syscall(SYS_fdatasync, file);
}

// A batch of the log finds no room, or goes astray once: nowhere, into the mark, with a flipped bit, or before a seek to the start.
ssize_t write(int file, const void *bytes, size_t length) {
    static int has_strayed;
    int is_batch = length > 24 && !memcmp(bytes, "PSCB", 4);
    if (is_batch && fault("full-disk")) return errno = ENOSPC, -1;
    long stray = is_batch && !has_strayed ? fault("stray-write") : 0;
    if (!stray) return syscall(SYS_write, file, bytes, length);
    char path[4096];
    snprintf(path, sizeof path, "%s/stray-write", getenv("FAULTS"));
    has_strayed = !unlink(path);
    syscall(SYS_write, stray == 1 ? -1 : stray == 2 ? open_fault("data/p1/synced", O_WRONLY | O_APPEND) : file, bytes, length);
    if (stray == 3) pwrite(file, "\xff", 1, lseek(file, 0, SEEK_CUR) - length + 1);
    if (stray == 4) lseek(file, 0, SEEK_SET);
    return length;
}

// Lists the synced paths in the file `fsyncs`.
int fsync(int file) {
    char link[64], path[4096];
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    int list = open_fault("fsyncs", O_WRONLY | O_APPEND | O_CREAT);
    dprintf(list, "%.*s\n", (int)readlink(link, path, sizeof path), path);
    close(list);
    while (fault("hung-fsync")) usleep(10000);
    return syscall(SYS_fsync, file);
}

int epoll_wait(int poll, struct epoll_event *events, int count, int timeout) {
    while (fault("hung-loop")) usleep(10000);
    return epoll_pwait(poll, events, count, timeout, NULL);
}

// Flips a bit of a request in its first read, which only peeks, or in its second, or a bit of its length.
int recvmmsg(int socket, struct mmsghdr *messages, unsigned count, int flags, struct timespec *timeout) {
    int result = syscall(SYS_recvmmsg, socket, messages, count, flags, timeout);
    if (result > 0 && fault("flip-read") == (flags & MSG_PEEK ? 1 : 2)) *(char *)messages->msg_hdr.msg_iov->iov_base ^= 1;
    if (result > 0 && fault("flip-read") == 3 && !(flags & MSG_PEEK)) messages->msg_len ^= 4;
    return result;
}

// Every name resolves to 127.0.0.N, or not at all. With a negative N, the answer never comes.
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
    char address[32];
    while (fault(name) < 0) poll(NULL, 0, -1);
    long last = fault(name);
    snprintf(address, sizeof address, "127.0.0.%ld", last);
    typeof(&getaddrinfo) real = dlsym(RTLD_NEXT, "getaddrinfo");
    return last ? real(address, service, hints, found) : EAI_NONAME;
}
