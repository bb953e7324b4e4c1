/* SPDX-License-Identifier: MIT */
/* os_common.c -- the functions of os.h that are the same on Linux and on other systems. POSIX lacks
 * some of these calls, or has had them only since 2024, but Linux, macOS and the BSDs agree on
 * them. */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "os.h"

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
#ifdef POSIX_FADV_DONTNEED
    static const int advice[] = {[OS_FILE_IN_ORDER] = POSIX_FADV_SEQUENTIAL,
                                 [OS_FILE_SOON] = POSIX_FADV_WILLNEED,
                                 [OS_FILE_NOT_SOON] = POSIX_FADV_DONTNEED};

    (void)posix_fadvise(file, (off_t)offset, (off_t)size, advice[use]);
#else
    (void)file, (void)offset, (void)size, (void)use;
#endif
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

void *os_map_zeros(size_t size)
{
    void *pages = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    return pages == MAP_FAILED ? NULL : pages;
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
#ifdef TCP_NOTSENT_LOWAT
    (void)setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof(bytes));
#else
    (void)socket;
    (void)bytes;
#endif
}

void os_tcp_probes(int socket, int interval_s, int count)
{
    (void)setsockopt(socket, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof(interval_s));
    (void)setsockopt(socket, IPPROTO_TCP, TCP_KEEPCNT, &count, sizeof(count));
}

/* An eventfd requires a write of eight bytes, and a pipe accepts that too. If the pipe is full,
 * the write may fail without harm, because the pipe is readable already. */
void os_event_raise(const struct os_event *event)
{
    static const uint64_t one = 1;

    while (write(event->raised, &one, sizeof(one)) < 0 && errno == EINTR)
        continue;
}

/* Reads until the event is empty. One read empties an eventfd, and returns only eight bytes,
 * which ends the loop. A pipe may need several reads. */
void os_event_clear(const struct os_event *event)
{
    uint64_t counts[32];

    while (read(event->polled, counts, sizeof(counts)) == (ssize_t)sizeof(counts))
        continue;
}

void os_event_close(struct os_event *event)
{
    if (event->raised != event->polled)
        (void)close(event->raised);
    (void)close(event->polled);
    *event = (struct os_event){-1, -1};
}

int64_t os_wall_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}
