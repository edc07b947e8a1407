/* Included before each of Lua's files. The meter does not see inside the C library, so these macros charge for the
   functions that can take long. A unit is about the time of a basic block. */

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void pasc_lua_charge(size_t blocks);

static inline void *metered_memcpy(void *to, const void *from, size_t size) {
    pasc_lua_charge(size / 8);
    return memcpy(to, from, size);
}

static inline int metered_memcmp(const void *a, const void *b, size_t size) {
    pasc_lua_charge(size / 8);
    return memcmp(a, b, size);
}

static inline void *metered_memchr(const void *bytes, int wanted, size_t size) {
    char *found = memchr(bytes, wanted, size);
    pasc_lua_charge((found ? (size_t)(found - (const char *)bytes) : size) / 8);
    return found;
}

static inline size_t metered_strlen(const char *string) {
    size_t size = strlen(string);
    pasc_lua_charge(size / 8);
    return size;
}

/* For a function that may look at every byte of a string. */
static inline const char *scanned(const char *string) {
    pasc_lua_charge(strlen(string));
    return string;
}

static inline int metered_sprintf_result(int size) {
    pasc_lua_charge(100 + 16 * (size_t)size);
    return size;
}

/* Takes a round for each bit of the quotient. */
static inline double metered_fmod(double a, double b) {
    pasc_lua_charge(fabs(a / b) < 1e18 ? 50 : 4000);
    return fmod(a, b);
}

/* Long inputs are converted with big numbers. */
static inline double metered_strtod(const char *string, char **end) {
    pasc_lua_charge(20 + 8 * strlen(string));
    return strtod(string, end);
}

#undef memchr
#undef strpbrk
#define memcpy metered_memcpy
#define memcmp metered_memcmp
#define memchr metered_memchr
#define strlen metered_strlen
#define fmod metered_fmod
#define strtod metered_strtod
#define sprintf(...) metered_sprintf_result(sprintf(__VA_ARGS__))
#define strcspn(string, stops) strcspn(scanned(string), stops)
#define strpbrk(string, stops) strpbrk(scanned(string), stops)
#define strtoul(string, end, base) strtoul(scanned(string), end, base)
/* The order of strings must not depend on the locale. */
#define strcoll(a, b) (metered_strlen(a), strcmp(a, b))
