/* SPDX-License-Identifier: MIT */
/* safe_map.c -- see safe_map.h. The handler finds the mapping in a table that it reads without a lock, and puts a page of zeros
 * in the place of the bad one. The read is then repeated. */
#include "safe_map.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define MAPPINGS_MAX 32768u /* half of what Linux allows by default */

static struct {
    _Atomic uintptr_t begin; /* 0: free */
    _Atomic size_t size;
} mappings[MAPPINGS_MAX];
static _Atomic size_t mapping_count;
static size_t next_to_trim, page_bytes;
static struct sigaction earlier_action;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static void *map_zeros(void *at, size_t size)
{
    return mmap(at, size, PROT_READ,
                MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | (at != NULL ? MAP_FIXED : 0), -1, 0);
}

static void on_bus_error(int number, siginfo_t *info, void *context)
{
    uintptr_t at = (uintptr_t)info->si_addr;
    int saved_errno = errno;

    (void)context;
    for (size_t i = 0; info->si_code > 0 && i < mapping_count; i++) {
        uintptr_t begin = mappings[i].begin;

        if (begin != 0 && at - begin < mappings[i].size &&
            map_zeros((void *)(at - at % page_bytes), page_bytes) != MAP_FAILED) {
            errno = saved_errno;
            return;
        }
    }
    (void)sigaction(number, &earlier_action, NULL);
    (void)raise(number);
}

static void install_handler(void)
{
    const struct sigaction action = {.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO};

    page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    (void)sigaction(SIGBUS, &action, &earlier_action);
}

/* A private mapping that nobody writes to shows the pages of the kernel's cache, as a shared one does. But FUSE with direct_io
 * and 9p refuse a shared one. */
static void *map_pages(int file, size_t size, uint64_t offset)
{
    return mmap(NULL, size, PROT_READ, MAP_PRIVATE, file, (off_t)offset);
}

/* The part behind the end of a short file is replaced at once, so that it takes one mapping, and no signals. */
static void *map_file(int file, size_t size)
{
    struct stat status;
    uint8_t *mapped = file < 0 ? map_zeros(NULL, size) : map_pages(file, size, 0);
    size_t kept;

    if (mapped == MAP_FAILED || file < 0 || fstat(file, &status) != 0 ||
        (uint64_t)status.st_size >= size)
        return mapped;
    kept = ((size_t)status.st_size + page_bytes - 1) / page_bytes * page_bytes;
    if (kept < size)
        (void)map_zeros(mapped + kept, size - kept);
    return mapped;
}

int safe_map(int file, size_t size, const uint8_t **ret_mapped)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    void *mapped;
    size_t at = 0;
    int error = 0;

    (void)pthread_once(&once, install_handler);
    pthread_mutex_lock(&mutex);
    while (at < mapping_count && mappings[at].begin != 0)
        at++;
    if (at == MAPPINGS_MAX) {
        error = ENOMEM;
    } else if ((mapped = map_file(file, size)) == MAP_FAILED) {
        error = errno;
    } else {
        mappings[at].size = size;
        mappings[at].begin = (uintptr_t)mapped;
        mapping_count += at == mapping_count;
        *ret_mapped = mapped;
    }
    pthread_mutex_unlock(&mutex);
    return error;
}

void safe_unmap(const uint8_t *mapped, size_t size)
{
    pthread_mutex_lock(&mutex);
    for (size_t i = 0; i < mapping_count; i++)
        if (mappings[i].begin == (uintptr_t)mapped)
            mappings[i].begin = 0;
    pthread_mutex_unlock(&mutex);
    (void)munmap((void *)(uintptr_t)mapped, size);
}

void safe_map_trim(size_t one_in)
{
    for (size_t left = (mapping_count + one_in - 1) / one_in; left > 0; left--) {
        pthread_mutex_lock(&mutex);
        next_to_trim = (next_to_trim + 1) % mapping_count;
        if (mappings[next_to_trim].begin != 0)
            (void)madvise((void *)mappings[next_to_trim].begin, mappings[next_to_trim].size,
                          MADV_DONTNEED);
        pthread_mutex_unlock(&mutex);
    }
}

void safe_map_admit_thread(void)
{
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, SIGBUS);
    (void)pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
}
