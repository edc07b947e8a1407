// Preloaded into a node to give it a wrong wall clock and a slow disk. See faults.py.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static int (*real_clock)(clockid_t, struct timespec *);
static long clock_offset_seconds;
static const char *delay_file;

__attribute__((constructor)) static void configure(void) {
    real_clock = dlsym(RTLD_NEXT, "clock_gettime");
    clock_offset_seconds = atol(getenv("CLOCK_OFFSET_SECONDS"));
    delay_file = getenv("SYNC_DELAY_FILE");
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = real_clock(clock, time);
    if (clock == CLOCK_REALTIME) time->tv_sec += clock_offset_seconds;
    return result;
}

// The size of the file is the delay in milliseconds. The test can change it atomically, and so release a sync that hangs.
static void delay(void) {
    struct stat file;
    for (long waited_ms = 0; stat(delay_file, &file) == 0 && waited_ms < file.st_size; waited_ms += 50) {
        long left_ms = file.st_size - waited_ms;
        usleep(1000 * (left_ms < 50 ? left_ms : 50));
    }
}

int fsync(int file) {
    delay();
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    delay();
    return syscall(SYS_fdatasync, file);
}
