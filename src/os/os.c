/* SPDX-License-Identifier: MIT */
/* os.c -- implements os.h, with glibc or musl. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/aio_abi.h>
#include <linux/sockios.h>
#include <malloc.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

#include "os.h"

static_assert(sizeof(off_t) == 8, "files may be larger than 2 GiB");

static int result_of(int outcome)
{
    return outcome < 0 ? -errno : outcome;
}

/* ---- files ---- */

int os_sync(int file)
{
    return result_of(fdatasync(file));
}

int os_sync_whole(int file)
{
    return result_of(fsync(file));
}

int os_write_back(int file)
{
    return result_of(sync_file_range(file, 0, 0,
                                     SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE |
                                         SYNC_FILE_RANGE_WAIT_AFTER));
}

int os_reserve(int file, uint64_t bytes)
{
    int outcome;

    do
        outcome = fallocate(file, 0, 0, (off_t)bytes);
    while (outcome != 0 && errno == EINTR);
    return result_of(outcome);
}

int os_open_unnamed(const char *directory)
{
    return result_of(open(directory, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
}

/* This uses flock() instead of fcntl(). A lock of fcntl() belongs to the whole process, so it
 * would not keep two nodes in one process from opening the same data directory. */
int os_lock(int file)
{
    return flock(file, LOCK_EX | LOCK_NB) == 0 ? 0 : -errno;
}

ssize_t os_write_at(int file, const struct iovec *pieces, int count, uint64_t offset)
{
    ssize_t put;

    do
        put = pwritev(file, pieces, count, (off_t)offset);
    while (put < 0 && errno == EINTR);
    return put < 0 ? -errno : put;
}

void os_file_advise(int file, uint64_t offset, uint64_t size, enum os_file_use use)
{
    static const int advice[] = {[OS_FILE_IN_ORDER] = POSIX_FADV_SEQUENTIAL,
                                 [OS_FILE_SOON] = POSIX_FADV_WILLNEED,
                                 [OS_FILE_NOT_SOON] = POSIX_FADV_DONTNEED};

    (void)posix_fadvise(file, (off_t)offset, (off_t)size, advice[use]);
}

int os_reserve_surely(int file, uint64_t bytes)
{
    static const uint8_t zeros[4096];
    int result = os_reserve(file, bytes);

    if (result != -EOPNOTSUPP)
        return result;
    for (uint64_t at = 0; at < bytes;) {
        struct iovec piece = {(void *)(uintptr_t)zeros,
                              bytes - at < sizeof(zeros) ? (size_t)(bytes - at) : sizeof(zeros)};
        ssize_t put = os_write_at(file, &piece, 1, at);

        if (put <= 0)
            return put < 0 ? (int)put : -EIO;
        at += (uint64_t)put;
    }
    return 0;
}

int os_open_temporary(char *pattern)
{
    int file = mkostemp(pattern, O_CLOEXEC);

    return file < 0 ? -errno : file;
}

/* ---- direct writes: O_DIRECT, O_DSYNC and asynchronous I/O ---- */

/* The file systems that are known by name. Direct writes are used only on those with is_durable.
 *
 * The other file systems lack is_durable for these reasons. FUSE with direct_io only passes O_DSYNC
 * on to its daemon, and virtiofs and 9p only pass it on to their host. overlayfs hides which file
 * system is below it. tmpfs stores nothing durably. The remaining ones gain little from direct
 * writes.
 */
static const struct {
    uint32_t magic; /* see statfs(2) */
    bool is_durable;
    const char *name;
} FILE_SYSTEMS[] = {
    {0xef53, true, "ext4"},       {0x58465342, true, "xfs"},   {0x9123683e, true, "btrfs"},
    {0x65735546, false, "fuse"},  {0x01021997, false, "9p"},   {0x794c7630, false, "overlayfs"},
    {0x01021994, false, "tmpfs"}, {0x6969, false, "nfs"},      {0xff534d42, false, "cifs"},
    {0xfe534d42, false, "smb"},   {0x00c36400, false, "ceph"}, {0x2fc12fc1, false, "zfs"},
    {0xf2f52010, false, "f2fs"},
};

bool os_direct_is_durable(const char *directory, char *ret_kind, size_t kind_bytes)
{
    struct statfs status;

    if (statfs(directory, &status) != 0) {
        (void)snprintf(ret_kind, kind_bytes, "unknown");
        return false;
    }
    for (size_t i = 0; i < sizeof(FILE_SYSTEMS) / sizeof(FILE_SYSTEMS[0]); i++) {
        if (FILE_SYSTEMS[i].magic != (uint32_t)status.f_type)
            continue;
        (void)snprintf(ret_kind, kind_bytes, "%s", FILE_SYSTEMS[i].name);
        return FILE_SYSTEMS[i].is_durable;
    }
    (void)snprintf(ret_kind, kind_bytes, "0x%" PRIx32, (uint32_t)status.f_type);
    return false;
}

/* This also drops the file's pages from the page cache. If the cache has pages in the range of a
 * direct write, the kernel cannot begin that write without making the caller wait. */
int os_direct_open(const char *path)
{
    int file = result_of(open(path, O_RDWR | O_CLOEXEC | O_DIRECT | O_DSYNC));

    if (file >= 0)
        os_file_advise(file, 0, 0, OS_FILE_NOT_SOON);
    return file;
}

/* Writes of single 512-byte sectors are never allowed before Linux 6.6. On those kernels, ext4 may
 * block the caller of an asynchronous write that does not consist of whole blocks. */
bool os_direct_takes_sectors(int file)
{
#ifdef STATX_DIOALIGN
    struct utsname system;
    struct statx status;
    unsigned long major;
    char *rest;

    if (uname(&system) != 0)
        return false;
    major = strtoul(system.release, &rest, 10);
    return (major > 6 || (major == 6 && *rest == '.' && strtoul(rest + 1, NULL, 10) >= 6)) &&
           statx(file, "", AT_EMPTY_PATH, STATX_DIOALIGN, &status) == 0 &&
           (status.stx_mask & STATX_DIOALIGN) != 0 && status.stx_dio_offset_align == 512 &&
           status.stx_dio_mem_align <= 512;
#else
    (void)file;
    return false;
#endif
}

int os_direct_set(int file, bool is_direct)
{
    int flags = fcntl(file, F_GETFL);

    if (flags < 0)
        return -errno;
    return result_of(fcntl(file, F_SETFL, is_direct ? flags | O_DIRECT : flags & ~O_DIRECT));
}

/* SEEK_HOLE also reports reserved space as a hole, as long as none of its pages are in the page
 * cache. */
int64_t os_direct_hole(int file, uint64_t offset)
{
    off_t hole = lseek(file, (off_t)offset, SEEK_HOLE);

    return hole < 0 ? -errno : hole;
}

int os_direct_begin(struct os_direct_queue *queue, int file, const void *bytes, size_t size,
                    uint64_t offset, int event)
{
    struct iocb request = {.aio_lio_opcode = IOCB_CMD_PWRITE,
                           .aio_rw_flags = RWF_NOWAIT,
                           .aio_fildes = (uint32_t)file,
                           .aio_buf = (uintptr_t)bytes,
                           .aio_nbytes = size,
                           .aio_offset = (int64_t)offset,
                           .aio_flags = IOCB_FLAG_RESFD,
                           .aio_resfd = (uint32_t)event};
    struct iocb *requests[] = {&request};

    static_assert(sizeof(queue->context) == sizeof(aio_context_t), "the kernel fills it in");
    if (queue->context == 0 && syscall(SYS_io_setup, 1, &queue->context) != 0)
        return -errno;
    return syscall(SYS_io_submit, queue->context, 1L, requests) == 1 ? 0 : -errno;
}

/* The context of Linux's asynchronous I/O is the address of this ring of events. The kernel fills
 * it, and a process may empty it without a system call. */
struct event_ring {
    unsigned id, size;
    atomic_uint head, tail;
    unsigned magic, compatible_features, other_features, header_bytes;
    struct io_event events[];
};

#define EVENT_RING_MAGIC 0xa10a10a1u

ssize_t os_direct_end(struct os_direct_queue *queue, bool wait)
{
    struct event_ring *ring = (struct event_ring *)queue->context;
    struct timespec no_time = {0};
    struct io_event event = {0};
    long count;

    if (!wait && ring->magic == EVENT_RING_MAGIC && ring->other_features == 0) {
        unsigned head = atomic_load_explicit(&ring->head, memory_order_relaxed);

        if (head == atomic_load_explicit(&ring->tail, memory_order_acquire))
            return -EINPROGRESS;
        event = ring->events[head];
        atomic_store_explicit(&ring->head, (head + 1) % ring->size, memory_order_release);
        return (ssize_t)event.res;
    }
    do
        count = syscall(SYS_io_getevents, queue->context, 1L, 1L, &event, wait ? NULL : &no_time);
    while (count < 0 && errno == EINTR);
    if (count < 0) /* the outcome of the write is unknown */
        return -EIO;
    return count == 0 ? -EINPROGRESS : (ssize_t)event.res;
}

void os_direct_release(struct os_direct_queue *queue)
{
    if (queue->context != 0)
        (void)syscall(SYS_io_destroy, queue->context);
    queue->context = 0;
}

/* ---- memory ---- */

/* This turns off huge pages for the new memory. The kernel merges adjacent mappings into one,
 * which may be large enough for a huge page. That page would make the untouched pages resident
 * too. */
void *os_map_sparse(size_t size)
{
    void *pages = os_map_zeros(size);

    if (pages != NULL)
        (void)madvise(pages, size, MADV_NOHUGEPAGE);
    return pages;
}

void os_drop_zeros(void *pages, size_t size)
{
    (void)madvise(pages, size, MADV_DONTNEED);
}

void os_want_huge_pages(void *pages, size_t size)
{
    (void)madvise(pages, size, MADV_HUGEPAGE);
}

void os_trim_heap(void)
{
#ifdef __GLIBC__
    (void)malloc_trim(0);
#endif
}

size_t os_block_bytes(void *block)
{
    return malloc_usable_size(block);
}

void *os_map_zeros(size_t size)
{
    void *pages = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    return pages == MAP_FAILED ? NULL : pages;
}

/* ---- sockets ---- */

int os_socket(int family, int type, bool blocks)
{
    return socket(family, type | SOCK_CLOEXEC | (blocks ? 0 : SOCK_NONBLOCK), 0);
}

/* The beginning of the kernel's struct tcp_info. It is declared here because glibc's struct ends
 * before bytes_acked, and the kernel's header conflicts with glibc's. */
struct told {
    uint8_t before_retrans[100];
    uint32_t total_retrans;
    uint8_t before_acked[16];
    uint64_t bytes_acked;
    uint8_t before_segs[28];
    uint32_t data_segs_out;
    uint8_t before_dups[56];
    uint32_t dsack_dups; /* packets that arrived twice, so they were only late */
};

void os_tcp_packets(int socket, uint32_t *ret_sent, uint32_t *ret_lost)
{
    struct told told = {0};
    socklen_t size = sizeof(told);

    (void)getsockopt(socket, IPPROTO_TCP, TCP_INFO, &told, &size);
    *ret_sent = told.data_segs_out;
    *ret_lost = told.total_retrans > told.dsack_dups ? told.total_retrans - told.dsack_dups : 0;
}

uint64_t os_tcp_acked(int socket)
{
    struct told told = {0};
    socklen_t size = sizeof(told);

    return getsockopt(socket, IPPROTO_TCP, TCP_INFO, &told, &size) == 0 ? told.bytes_acked : 0;
}

uint64_t os_tcp_waiting(int socket)
{
    int waiting = 0;

    return ioctl(socket, SIOCOUTQ, &waiting) == 0 && waiting > 0 ? (uint64_t)waiting : 0;
}

ssize_t os_send(int socket, const void *bytes, size_t size)
{
    return send(socket, bytes, size, MSG_NOSIGNAL);
}

ssize_t os_receive_now(int socket, void *bytes, size_t size)
{
    return recv(socket, bytes, size, MSG_DONTWAIT);
}

bool os_tcp_is_reset(int socket)
{
    struct sockaddr_storage peer;

    return getpeername(socket, (struct sockaddr *)&peer, &(socklen_t){sizeof(peer)}) != 0;
}

void os_tcp_limit_unsent(int socket, int bytes)
{
    (void)setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof(bytes));
}

void os_tcp_probes(int socket, int interval_s, int count)
{
    (void)setsockopt(socket, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof(interval_s));
    (void)setsockopt(socket, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof(count));
}

/* ---- the rest ---- */

int os_event_open(struct os_event *ret_event)
{
    int descriptor = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

    if (descriptor < 0)
        return -errno;
    *ret_event = (struct os_event){descriptor};
    return 0;
}

void os_event_raise(const struct os_event *event)
{
    (void)eventfd_write(event->descriptor, 1);
}

void os_event_clear(const struct os_event *event)
{
    (void)eventfd_read(event->descriptor, &(eventfd_t){0});
}

void os_event_close(struct os_event *event)
{
    (void)close(event->descriptor);
    event->descriptor = -1;
}

int64_t os_wall_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

bool os_random(uint64_t *ret_number)
{
    return getrandom(ret_number, sizeof(*ret_number), 0) == (ssize_t)sizeof(*ret_number);
}
