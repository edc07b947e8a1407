// Preloaded into a node, so that the disk fails to read the file whose inode is $UNREADABLE_INODE.

#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int fails(int file) {
    struct stat found;
    if (fstat(file, &found) != 0 || !S_ISREG(found.st_mode) || found.st_ino != strtoull(getenv("UNREADABLE_INODE"), 0, 10)) return 0;
    errno = EIO;
    return 1;
}

ssize_t read(int file, void *into, size_t length) {
    return fails(file) ? -1 : syscall(SYS_read, file, into, length);
}

ssize_t pread64(int file, void *into, size_t length, off64_t offset) {
    return fails(file) ? -1 : syscall(SYS_pread64, file, into, length, offset);
}
