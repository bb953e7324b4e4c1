/* SPDX-License-Identifier: MIT */
/* floor_bandwidth.c -- measures how fast the disk can store values for three members that do nothing else.
 *
 *     floor_bandwidth VALUE_BYTES SECONDS DIR [PARTS [work]]
 *
 * Each member is a thread. It appends the values of 100 clients at a time to preallocated space,
 * durably and bypassing the page cache. Nothing is overwritten or deleted meanwhile, because many disks
 * are fast only until their cache is full. The run ends early when it has filled half of the free
 * space. SECONDS is divided into PARTS intervals, and a rate is reported for each complete interval.
 *
 * With "work", further threads also copy the bytes as a real store must. Each member receives the
 * values over loopback. It also writes them a second time, through the page cache, where a store would
 * read them. A thread waits only if it is far ahead of the slowest thread.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "floor_disk.h"

#define MEMBERS 3u
#define CLIENTS 100u
#define RESERVED_BYTES (1u << 30) /* space is reserved in steps of this size */
#define PARTS_MAX 1000u
#define AHEAD_BYTES (32u << 20)
#define BLOCK_BYTES 4096u
#define VALUE_BYTES_MAX (1u << 20)
#define HUGE_PAGE_BYTES ((size_t)2 << 20)

enum bandwidth_job { JOURNAL, STORE, SENDER, RECEIVER, JOBS };

struct bandwidth_thread {
    pthread_t thread;
    enum bandwidth_job job;
    int descriptor;
    _Atomic uint64_t bytes;
    uint64_t reserved;
};

static struct bandwidth_thread threads[JOBS * MEMBERS];
static size_t thread_count, batch_bytes;
static uint64_t file_bytes_max;
static uint8_t *batch;
static atomic_bool has_ended;

static double bandwidth_now(void)
{
    struct timespec time;

    (void)clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

static int bandwidth_open(const char *directory, bool is_direct)
{
    char path[PATH_MAX];
    int file;

    (void)snprintf(path, sizeof(path), "%s/floor-XXXXXX", directory);
    file = mkostemp(path, is_direct ? O_DSYNC : 0);
    floor_check(file >= 0 && unlink(path) == 0, "make a file in the directory");
    if (is_direct)
        (void)fcntl(file, F_SETFL, O_DIRECT);
    return file;
}

static void bandwidth_add(enum bandwidth_job job, int descriptor)
{
    threads[thread_count].job = job;
    threads[thread_count++].descriptor = descriptor;
}

static bool bandwidth_is_ahead(const struct bandwidth_thread *own)
{
    for (size_t i = 0; thread_count > MEMBERS && i < thread_count; i++)
        if (own->bytes > threads[i].bytes + AHEAD_BYTES)
            return true;
    return false;
}

static void bandwidth_receive(struct bandwidth_thread *own)
{
    uint8_t buffer[256u << 10];

    for (ssize_t size; (size = read(own->descriptor, buffer, sizeof(buffer))) > 0;)
        own->bytes += (size_t)size;
}

static void bandwidth_write(struct bandwidth_thread *own)
{
    off_t offset = (off_t)own->bytes, size = (off_t)batch_bytes;

    if (own->job != SENDER && own->bytes + batch_bytes > own->reserved) {
        uint64_t left = file_bytes_max - own->reserved,
                 more = left < RESERVED_BYTES ? left : RESERVED_BYTES;

        (void)fallocate(own->descriptor, 0, (off_t)own->reserved, (off_t)more);
        own->reserved += more;
    }
    errno = ENOSPC; /* a short write sets no errno */
    floor_check(write(own->descriptor, batch, batch_bytes) == (ssize_t)batch_bytes, "write");
    own->bytes += batch_bytes;
    if (own->job == STORE)
        (void)sync_file_range(own->descriptor, offset, size, SYNC_FILE_RANGE_WRITE);
}

static void *bandwidth_run(void *argument)
{
    struct bandwidth_thread *own = argument;

    if (own->job == RECEIVER) {
        bandwidth_receive(own);
        return NULL;
    }
    do {
        if (bandwidth_is_ahead(own))
            (void)usleep(1000);
        else
            bandwidth_write(own);
    } while (own->bytes + batch_bytes <= file_bytes_max && !has_ended);
    has_ended = true;
    if (own->job == STORE)
        floor_check(fdatasync(own->descriptor) == 0, "sync");
    if (own->job == SENDER)
        (void)shutdown(own->descriptor, SHUT_WR);
    return NULL;
}

static uint8_t *bandwidth_new_batch(size_t bytes)
{
    size_t room = (bytes / HUGE_PAGE_BYTES + 1) * HUGE_PAGE_BYTES;
    uint8_t *pages = aligned_alloc(HUGE_PAGE_BYTES, room);

    if (pages == NULL)
        return NULL;
    (void)madvise(pages, room, MADV_HUGEPAGE);
    return memset(pages, 1, room); /* some disks do not store zeros */
}

static void bandwidth_add_member(const char *directory, bool works)
{
    int connection[2];

    bandwidth_add(JOURNAL, bandwidth_open(directory, true));
    if (!works)
        return;
    floor_connect(connection);
    bandwidth_add(STORE, bandwidth_open(directory, false));
    bandwidth_add(SENDER, connection[0]);
    bandwidth_add(RECEIVER, connection[1]);
}

static double bandwidth_values(void)
{
    double bytes = 0;

    for (size_t i = 0; i < thread_count; i++)
        bytes += (double)threads[i].bytes;
    return bytes / (double)thread_count / (double)batch_bytes * CLIENTS;
}

static void bandwidth_run_parts(double seconds, unsigned long parts)
{
    for (unsigned long part = 1; part <= parts; part++) {
        double began = bandwidth_now(), before = bandwidth_values();

        while (!has_ended && bandwidth_now() < began + seconds / (double)parts)
            (void)usleep(10000);
        if (!has_ended)
            printf("part_%lu %.0f\n", part,
                   (bandwidth_values() - before) / (bandwidth_now() - began));
    }
    has_ended = true;
}

int main(int argc, char **argv)
{
    bool works = argc == 6 && strcmp(argv[5], "work") == 0;
    size_t value_bytes = argc == 4 || argc == 5 || works ? strtoul(argv[1], NULL, 10) : 0;
    unsigned long parts = argc > 4 ? strtoul(argv[4], NULL, 10) : 1;
    double seconds = value_bytes > 0 ? strtod(argv[2], NULL) : 0, began;
    struct statvfs space;

    if (value_bytes > VALUE_BYTES_MAX || value_bytes % BLOCK_BYTES != 0 || parts == 0 ||
        parts > PARTS_MAX || !(seconds > 0 && seconds < 3600)) {
        (void)fputs(
            "usage: floor_bandwidth VALUE_BYTES SECONDS DIR [PARTS [work]]; a value has 1 to 256 times 4096 bytes\n",
            stderr);
        return 64;
    }
    floor_check(statvfs(argv[3], &space) == 0, "measure the free space");
    file_bytes_max = (uint64_t)space.f_bavail * space.f_frsize / 2 / MEMBERS / (works ? 2 : 1);
    batch_bytes = CLIENTS * value_bytes;
    batch = bandwidth_new_batch(batch_bytes);
    floor_check(batch != NULL, "get memory");
    for (unsigned i = 0; i < MEMBERS; i++)
        bandwidth_add_member(argv[3], works);
    began = bandwidth_now();
    for (size_t i = 0; i < thread_count; i++)
        floor_check(pthread_create(&threads[i].thread, NULL, bandwidth_run, &threads[i]) == 0,
                    "start a thread");
    bandwidth_run_parts(seconds, parts);
    for (size_t i = 0; i < thread_count; i++)
        (void)pthread_join(threads[i].thread, NULL);
    seconds = bandwidth_now() - began;
    printf("mean_us %.1f\nper_second %.0f\n", seconds * CLIENTS / bandwidth_values() * 1e6,
           bandwidth_values() / seconds);
    free(batch);
    return 0;
}
