// For LD_PRELOAD: flips a bit in a text whenever the process copies that text, in memory or to or from a file.
//
//   FLIP_TEXT    the text
//   FLIP_FIRST   the first copy to damage, from 0
//   FLIP_CORE    if set, every later copy is damaged too, but only on this core: 0 for lane A's, and 1 for lane B's.
//                A thread that is not pinned could be on either, so its copies are damaged.
//
// Each flip prints `<flip>` on stderr. Writes to stdout are left alone, because the process cannot check them.

#define _GNU_SOURCE
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static const char *text, *core;
static size_t text_length;
static int first_copy, copies, first_processor, processors;

__attribute__((constructor)) static void start(void) {
    cpu_set_t allowed;
    sched_getaffinity(0, sizeof allowed, &allowed);
    processors = CPU_COUNT(&allowed);
    while (!CPU_ISSET(first_processor, &allowed)) first_processor++;
    core = getenv("FLIP_CORE");
    first_copy = atoi(getenv("FLIP_FIRST"));
    text = getenv("FLIP_TEXT");
    text_length = strlen(text);
}

// Lane A stays on the processor that this names, so it gets the same one in every run.
int sched_getcpu(void) { return first_processor; }

static int is_on_defective_core(void) {
    cpu_set_t allowed;
    sched_getaffinity(0, sizeof allowed, &allowed);
    int lane = CPU_ISSET(first_processor, &allowed) ? 0 : 1;
    return CPU_COUNT(&allowed) == processors || lane == atoi(core);
}

static void damage(char *bytes, ssize_t count) {
    for (ssize_t at = 0; text_length && at + (ssize_t)text_length <= count; at++) {
        if (bytes[at] != text[0] || memcmp(bytes + at, text, text_length)) continue;
        if (core && !is_on_defective_core()) return;
        int copy = __atomic_fetch_add(&copies, 1, __ATOMIC_RELAXED);
        if (core ? copy >= first_copy : copy == first_copy) {
            bytes[at + text_length - 1] ^= 1;
            syscall(SYS_write, 2, "<flip>", 6);
        }
    }
}

void *memmove(void *to, const void *from, size_t count) {
    volatile char *target = to;
    const char *source = from;
    if (to < from) {
        for (size_t at = 0; at < count; at++) target[at] = source[at];
    } else {
        for (size_t at = count; at--;) target[at] = source[at];
    }
    damage(to, count);
    return to;
}

void *memcpy(void *to, const void *from, size_t count) { return memmove(to, from, count); }

ssize_t read(int file, void *buffer, size_t size) {
    ssize_t count = syscall(SYS_read, file, buffer, size);
    damage(buffer, count);
    return count;
}

ssize_t pread64(int file, void *buffer, size_t size, off64_t offset) {
    ssize_t count = syscall(SYS_pread64, file, buffer, size, offset);
    damage(buffer, count);
    return count;
}

ssize_t write(int file, const void *bytes, size_t size) {
    if (file <= 2) return syscall(SYS_write, file, bytes, size);
    void *copy = memmove(malloc(size), bytes, size);
    ssize_t count = syscall(SYS_write, file, copy, size);
    free(copy);
    return count;
}
