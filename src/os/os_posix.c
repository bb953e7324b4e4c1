/* SPDX-License-Identifier: MIT */
/* os_posix.c -- implements os.h for systems other than Linux. It has no direct writes, so the
 * journal writes and then syncs. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#if defined(__APPLE__)
#include <dlfcn.h>
#include <malloc/malloc.h>
#elif defined(__FreeBSD__)
#include <malloc_np.h>
#else
#include <malloc.h>
#endif

#include "os.h"

_Static_assert(sizeof(off_t) == 8, "files may be larger than 2 GiB");

#ifdef __APPLE__
/* Keeps this library from being unloaded. OpenSSL keeps a callback into it, and the linker of macOS
 * has no option against unloading. */
__attribute__((constructor)) static void stay_loaded(void)
{
    static const char inside = 0;
    Dl_info library;

    if (dladdr(&inside, &library) != 0)
        (void)dlopen(library.dli_fname, RTLD_LAZY | RTLD_LOCAL | RTLD_NOLOAD | RTLD_NODELETE);
}
#endif

/* ---- files ---- */

/* Unlike Linux, other systems let a signal interrupt a sync. */
static int sync_with(int (*sync)(int file), int file)
{
    while (sync(file) != 0)
        if (errno != EINTR)
            return -errno;
    return 0;
}

#ifdef __APPLE__

/* Syncs a file on macOS with F_FULLFSYNC, because fsync() leaves the data in the disk's cache
 * there. It falls back to fsync() only if the file system does not support F_FULLFSYNC, as on a
 * network file system. After any other error it does not fall back, because a successful fsync()
 * would then hide a loss of data. */
static int sync_fully(int file)
{
    if (fcntl(file, F_FULLFSYNC) != -1)
        return 0;
    return errno == ENOTSUP || errno == ENOTTY || errno == EINVAL ? fsync(file) : -1;
}

int os_sync(int file)
{
    return sync_with(sync_fully, file);
}

int os_sync_whole(int file)
{
    return sync_with(sync_fully, file);
}

int os_reserve(int file, uint64_t bytes)
{
    fstore_t wanted = {.fst_flags = F_ALLOCATEALL, .fst_posmode = F_PEOFPOSMODE};
    struct stat status;

    if (fstat(file, &status) != 0)
        return -errno;
    if ((uint64_t)status.st_size >= bytes)
        return 0;
    wanted.fst_length = (off_t)bytes - status.st_size;
    if (fcntl(file, F_PREALLOCATE, &wanted) == -1)
        return errno == ENOTSUP || errno == ENOTTY || errno == EINVAL ? -EOPNOTSUPP : -errno;
    return ftruncate(file, (off_t)bytes) == 0 ? 0 : -errno;
}

#else

int os_sync(int file)
{
    return sync_with(fdatasync, file);
}

int os_sync_whole(int file)
{
    return sync_with(fsync, file);
}

/* ZFS cannot reserve space, and reports that as EINVAL. */
int os_reserve(int file, uint64_t bytes)
{
    int error;

    do
        error = posix_fallocate(file, 0, (off_t)bytes);
    while (error == EINTR);
    return error == EINVAL ? -EOPNOTSUPP : -error;
}

#endif

int os_write_back(int file)
{
    return sync_with(fsync, file);
}

int os_open_unnamed(const char *)
{
    return -EOPNOTSUPP;
}

/* ---- no direct writes ---- */

bool os_direct_is_durable(const char *, char *ret_kind, size_t kind_bytes)
{
    (void)snprintf(ret_kind, kind_bytes, "unknown");
    return false;
}

int os_direct_open(const char *)
{
    return -EINVAL;
}

bool os_direct_takes_sectors(int)
{
    return false;
}

int os_direct_set(int, bool is_direct)
{
    return is_direct ? -EINVAL : 0;
}

int64_t os_direct_hole(int file, uint64_t offset)
{
    (void)file, (void)offset;
    return -EINVAL;
}

int os_direct_begin(struct os_direct_queue *queue, int file, const void *bytes, size_t size,
                    uint64_t offset, int event)
{
    (void)queue, (void)file, (void)bytes, (void)size, (void)offset, (void)event;
    return -EINVAL;
}

ssize_t os_direct_end(struct os_direct_queue *queue, bool wait)
{
    (void)queue, (void)wait;
    return -EINVAL;
}

void os_direct_release(struct os_direct_queue *) {}

/* ---- memory ---- */

void *os_map_sparse(size_t size)
{
    return os_map_zeros(size);
}

/* Maps fresh pages of zeros over the old ones. If mmap() fails, the range may be left unmapped,
 * and the next access would crash. So the process aborts at once. */
void os_drop_zeros(void *pages, size_t size)
{
    if (mmap(pages, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) ==
        MAP_FAILED)
        abort();
}

void os_want_huge_pages(void *pages, size_t size)
{
    (void)pages, (void)size;
}

void os_trim_heap(void) {}

size_t os_block_bytes(void *block)
{
#ifdef __APPLE__
    return malloc_size(block);
#else
    return malloc_usable_size(block);
#endif
}

/* ---- sockets and events ---- */

/* Sets close-on-exec, and also O_NONBLOCK unless `blocks` is set. This is not atomic with the
 * creation of the descriptor: if another thread starts a program in between, that program
 * inherits the descriptor. */
static bool prepare_descriptor(int descriptor, bool blocks)
{
    return fcntl(descriptor, F_SETFD, FD_CLOEXEC) != -1 &&
           (blocks || fcntl(descriptor, F_SETFL, O_NONBLOCK) != -1);
}

int os_socket(int family, int type, bool blocks)
{
    int descriptor = socket(family, type, 0), error;

    if (descriptor < 0)
        return -1;
/* macOS sends SIGPIPE to the whole process, so blocking it in one thread is not enough. */
#ifdef SO_NOSIGPIPE
    (void)setsockopt(descriptor, SOL_SOCKET, SO_NOSIGPIPE, &(int){1}, sizeof(int));
#endif
    if (prepare_descriptor(descriptor, blocks))
        return descriptor;
    error = errno;
    (void)close(descriptor);
    errno = error;
    return -1;
}

void os_tcp_packets(int, uint32_t *ret_sent, uint32_t *ret_lost)
{
    *ret_sent = *ret_lost = 0;
}

uint64_t os_tcp_acked(int)
{
    return 0;
}

uint64_t os_tcp_waiting(int socket)
{
    int waiting = 0;

#if defined(SO_NWRITE)
    (void)getsockopt(socket, SOL_SOCKET, SO_NWRITE, &waiting, &(socklen_t){sizeof(waiting)});
#elif defined(FIONWRITE)
    (void)ioctl(socket, FIONWRITE, &waiting);
#else
    (void)socket;
#endif
    return waiting > 0 ? (uint64_t)waiting : 0;
}

int os_event_open(struct os_event *ret_event)
{
    int ends[2], error;

    if (pipe(ends) != 0)
        return -errno;
    if (prepare_descriptor(ends[0], false) && prepare_descriptor(ends[1], false)) {
        *ret_event = (struct os_event){.polled = ends[0], .raised = ends[1]};
        return 0;
    }
    error = errno;
    (void)close(ends[0]);
    (void)close(ends[1]);
    return -error;
}

bool os_random(uint64_t *ret_number)
{
    int file = open("/dev/urandom", O_RDONLY | O_CLOEXEC);
    ssize_t got = file < 0 ? -1 : read(file, ret_number, sizeof(*ret_number));

    if (file >= 0)
        (void)close(file);
    return got == (ssize_t)sizeof(*ret_number);
}
