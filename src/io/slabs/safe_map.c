/* SPDX-License-Identifier: MIT */
/* safe_map.c -- see safe_map.h. The handler of SIGBUS finds the faulting mapping in a table,
 * which it reads without a lock. It replaces the bad page with a page of zeros. When the handler
 * returns, the interrupted read is repeated and sees the zeros. */
#include "safe_map.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "sudden_end.h"

/* The limit for the number of mappings. Linux allows about as many by default. */
#define MAPPINGS_MAX 65536u

/* After a fault in a writable mapping, a piece of this size is copied to memory. Each piece counts
 * toward the kernel's limit on mappings, so copying single pages would reach that limit too
 * soon. */
#define RESCUED_BYTES ((size_t)64 << 10)

#define READ_BYTES 16384u

static struct mapping {
    _Atomic uintptr_t begin; /* the mapping's address; 0 if the entry is free */
    _Atomic size_t size;
    _Atomic bool is_writable;
    uint64_t *_Atomic owners_faults;
    /* Counts the faults. It is incremented both before and after a page is replaced with zeros. So
     * whenever a reader sees such zeros, `faults` is greater than `healed`. */
    _Atomic uint32_t faults;
    _Atomic uint32_t healed; /* the value of `faults` when the file was last mapped */
} mappings[MAPPINGS_MAX];
static _Atomic size_t mapping_count;
static size_t next_to_trim, page_bytes;
static struct sigaction earlier_action;
static pthread_once_t handler_once = PTHREAD_ONCE_INIT;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static void *map_zeros(void *at, size_t size)
{
    return mmap(at, size, PROT_READ,
                MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | (at != NULL ? MAP_FIXED : 0), -1, 0);
}

/* Returns the mapping that contains this address, or NULL. */
static struct mapping *find_mapping(uintptr_t at)
{
    for (size_t i = 0; i < mapping_count; i++) {
        uintptr_t begin = mappings[i].begin;

        if (begin != 0 && at - begin < mappings[i].size)
            return &mappings[i];
    }
    return NULL;
}

static bool replace_page(struct mapping *mapping, uintptr_t page)
{
    uint64_t *owners_faults = mapping->owners_faults;
    bool is_replaced;

    if (owners_faults != NULL)
        (void)__atomic_add_fetch(owners_faults, 1, __ATOMIC_SEQ_CST);
    mapping->faults++;
    is_replaced = map_zeros((void *)page, page_bytes) != MAP_FAILED;
    mapping->faults++;
    return is_replaced;
}

static _Noreturn void end_without_pages(void)
{
    sudden_end(EX_IOERR,
               "the disk has failed to read or write a temporary file that continues the memory; "
               "check the disk, and start again");
}

/* Replaces the pages around a fault in a writable mapping with a copy in memory. Other threads
 * may read meanwhile, so the copy is swapped in atomically. If the fault was a read error of the
 * disk, the copying faults too, and the process ends. */
static void rescue_pages(const struct mapping *mapping, uintptr_t at)
{
    static _Thread_local volatile sig_atomic_t is_copying;
    size_t piece = RESCUED_BYTES > page_bytes ? RESCUED_BYTES : page_bytes;
    size_t offset = (at - mapping->begin) / piece * piece;
    size_t size = mapping->size - offset < piece ? mapping->size - offset : piece;
    void *pages = (void *)(mapping->begin + offset);
    void *copy = is_copying
                     ? MAP_FAILED
                     : mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (copy == MAP_FAILED)
        end_without_pages();
    is_copying = 1;
    atomic_signal_fence(memory_order_seq_cst);
    memcpy(copy, pages, size);
    atomic_signal_fence(memory_order_seq_cst);
    is_copying = 0;
    if (mremap(copy, size, size, MREMAP_MAYMOVE | MREMAP_FIXED, pages) == MAP_FAILED)
        end_without_pages();
}

static void on_bus_error(int number, siginfo_t *info, void *)
{
    uintptr_t at = (uintptr_t)info->si_addr;
    struct mapping *mapping = info->si_code > 0 ? find_mapping(at) : NULL;
    int saved_errno = errno;

    if (mapping != NULL && mapping->is_writable)
        rescue_pages(mapping, at);
    if (mapping != NULL && (mapping->is_writable || replace_page(mapping, at - at % page_bytes))) {
        errno = saved_errno;
        return;
    }
    (void)sigaction(number, &earlier_action, NULL);
    (void)raise(number);
}

static void install_handler(void)
{
    const struct sigaction action = {.sa_sigaction = on_bus_error,
                                     .sa_flags = SA_SIGINFO | SA_NODEFER};

    page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    (void)sigaction(SIGBUS, &action, &earlier_action);
}

/* Maps a file privately, because FUSE with direct_io and 9p refuse a shared mapping. A private
 * mapping that nobody writes to uses the kernel's page cache, just as a shared mapping does. */
static void *map_pages(int file, size_t size)
{
    return mmap(NULL, size, PROT_READ, MAP_PRIVATE, file, 0);
}

/* Maps `size` bytes of a file. If the file is shorter, the missing part is mapped as zeros right
 * away. That takes just one more mapping, and reading there raises no SIGBUS. */
static void *map_file(int file, size_t size)
{
    struct stat status;
    uint8_t *mapped = file < 0 ? map_zeros(NULL, size) : map_pages(file, size);
    size_t kept;

    if (mapped == MAP_FAILED || file < 0 || fstat(file, &status) != 0 ||
        (uint64_t)status.st_size >= size)
        return mapped;
    kept = ((size_t)status.st_size + page_bytes - 1) / page_bytes * page_bytes;
    if (kept < size)
        (void)map_zeros(mapped + kept, size - kept);
    return mapped;
}

/* Enters a mapping in the table. If the table is full, it unmaps the pages and returns false. */
static bool add_mapping(void *mapped, size_t size, bool is_writable, uint64_t *faults)
{
    size_t at = 0;

    pthread_mutex_lock(&mutex);
    while (at < mapping_count && mappings[at].begin != 0)
        at++;
    if (at < MAPPINGS_MAX) {
        mappings[at].size = size;
        mappings[at].is_writable = is_writable;
        mappings[at].owners_faults = faults;
        mappings[at].faults = mappings[at].healed = 0;
        mappings[at].begin = (uintptr_t)mapped;
        mapping_count += at == mapping_count;
    }
    pthread_mutex_unlock(&mutex);
    if (at == MAPPINGS_MAX)
        (void)munmap(mapped, size);
    return at < MAPPINGS_MAX;
}

int safe_map(int file, size_t size, uint64_t *faults, const uint8_t **ret_mapped)
{
    void *mapped;

    (void)pthread_once(&handler_once, install_handler);
    mapped = map_file(file, size);
    if (mapped == MAP_FAILED)
        return errno;
    if (!add_mapping(mapped, size, false, faults))
        return ENOMEM;
    *ret_mapped = mapped;
    return 0;
}

uint8_t *safe_map_writable(int file, size_t size)
{
    void *mapped;

    (void)pthread_once(&handler_once, install_handler);
    mapped = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    return mapped != MAP_FAILED && add_mapping(mapped, size, true, NULL) ? mapped : NULL;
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

bool safe_map_has_faults(const uint8_t *byte)
{
    const struct mapping *mapping = find_mapping((uintptr_t)byte);

    return mapping != NULL && mapping->faults != mapping->healed;
}

/* Tries to read the bytes with pread(), in order to learn the cause of a fault, which SIGBUS
 * does not tell. Returns 0, SAFE_MAP_SHORT or an errno. */
static int try_reading(int file, size_t offset, size_t size)
{
    uint8_t ignored[READ_BYTES];

    for (size_t end = offset + size; offset < end;) {
        ssize_t got = pread(file, ignored, end - offset < READ_BYTES ? end - offset : READ_BYTES,
                            (off_t)offset);

        if (got == 0)
            return SAFE_MAP_SHORT;
        if (got < 0 && errno != EINTR)
            return errno;
        offset += got > 0 ? (size_t)got : 0;
    }
    return 0;
}

/* Maps the file afresh over its old mapping. The new mapping is made elsewhere and then moved. A
 * direct mmap() at the old address could leave that range unmapped if it failed, and other
 * threads would then crash. */
static int map_again(const struct mapping *mapping, int file)
{
    size_t size = mapping->size;
    void *fresh = map_pages(file, size);
    int error;

    if (fresh == MAP_FAILED)
        return errno;
    if (mremap(fresh, size, size, MREMAP_MAYMOVE | MREMAP_FIXED, (void *)mapping->begin) !=
        MAP_FAILED)
        return 0;
    error = errno;
    (void)munmap(fresh, size);
    return error;
}

int safe_map_reread(int file, const uint8_t *bytes, size_t size)
{
    struct mapping *mapping = find_mapping((uintptr_t)bytes);
    const volatile uint8_t *read = bytes;
    uint32_t faults = mapping->faults;
    int error = try_reading(file, (uintptr_t)bytes - mapping->begin, size);

    if (error != 0 || (error = map_again(mapping, file)) != 0)
        return error;
    mapping->healed = faults;
    for (size_t at = 0; at < size && mapping->faults == faults;
         at += page_bytes - (uintptr_t)(bytes + at) % page_bytes)
        (void)read[at];
    return mapping->faults == faults ? 0 : EIO;
}

void safe_map_trim(size_t one_in)
{
    for (size_t left = (mapping_count + one_in - 1) / one_in; left > 0; left--) {
        pthread_mutex_lock(&mutex);
        next_to_trim = (next_to_trim + 1) % mapping_count;
        if (mappings[next_to_trim].begin != 0 && !mappings[next_to_trim].is_writable)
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
