/* SPDX-License-Identifier: MIT */
/* turn_meter.c -- a library that measures the longest turn of a program's event loop.
 *
 *     TURN_METER_FILE=FILE LD_PRELOAD=turn_meter.so decree serve ...
 *
 * A turn lasts from a return of epoll_wait() to the thread's next call of it. It is measured in the
 * thread's CPU time, so waiting for a core or for the disk does not count. FILE must exist and have
 * 8 bytes. They hold the longest turn in nanoseconds, and a reader may set them to 0 at any time.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))

static int (*real_pwait)(int, struct epoll_event *, int, int, const sigset_t *);
static _Atomic uint64_t *longest_ns;
static _Thread_local uint64_t began_ns;

__attribute__((constructor)) static void open_meter(void)
{
    const char *path = getenv("TURN_METER_FILE");
    int file = path != NULL ? open(path, O_RDWR) : -1;

    *(void **)&real_pwait = dlsym(RTLD_NEXT, "epoll_pwait");
    longest_ns = mmap(NULL, sizeof(*longest_ns), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (longest_ns == MAP_FAILED) {
        perror("TURN_METER_FILE");
        _exit(1);
    }
    close(file);
}

static uint64_t thread_ns(void)
{
    struct timespec time;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
}

EXPORTED int epoll_pwait(int epfd, struct epoll_event *events, int maxevents, int timeout,
                         const sigset_t *ss)
{
    uint64_t took_ns = began_ns != 0 ? thread_ns() - began_ns : 0, known_ns = *longest_ns;
    int result;

    while (took_ns > known_ns && !atomic_compare_exchange_weak(longest_ns, &known_ns, took_ns))
        continue;
    result = real_pwait(epfd, events, maxevents, timeout, ss);
    began_ns = thread_ns();
    return result;
}

EXPORTED int epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout)
{
    return epoll_pwait(epfd, events, maxevents, timeout, NULL);
}
