/* SPDX-License-Identifier: MIT */
/* floor_bandwidth.c -- how many values the disk takes from three members, if they do nothing else:
 * floor_bandwidth VALUE_BYTES SECONDS DIR.
 *
 * Each member is a thread. It appends the values of 100 clients at a time, durably and past the page
 * cache, into space that is reserved. The run ends early when the files have 1 GiB each.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "floor_disk.h"

#define MEMBERS 3
#define CLIENTS 100u
#define FILE_BYTES (1u << 30)
#define BLOCK_BYTES 4096u
#define VALUE_BYTES_MAX (1u << 20)
#define HUGE_PAGE_BYTES ((size_t)2 << 20)

struct bandwidth_member {
    pthread_t thread;
    int file;
    const uint8_t *batch;
    size_t batch_bytes;
    double ends;
    uint64_t batches;
};

static double bandwidth_now(void)
{
    struct timespec time;

    (void)clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

static void bandwidth_open(struct bandwidth_member *member, const char *directory)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof(path), "%s/floor-XXXXXX", directory);
    member->file = mkostemp(path, O_DSYNC);
    floor_check(member->file >= 0 && unlink(path) == 0, "make a file in the directory");
    (void)fcntl(member->file, F_SETFL, O_DIRECT);
    (void)fallocate(member->file, 0, 0, FILE_BYTES);
}

static void *bandwidth_run(void *argument)
{
    struct bandwidth_member *member = argument;
    size_t bytes = member->batch_bytes;

    do {
        errno = ENOSPC; /* a short write sets none */
        floor_check(write(member->file, member->batch, bytes) == (ssize_t)bytes, "write");
    } while ((++member->batches + 1) * bytes <= FILE_BYTES && bandwidth_now() < member->ends);
    return NULL;
}

static uint8_t *bandwidth_new_batch(size_t bytes)
{
    size_t room = (bytes / HUGE_PAGE_BYTES + 1) * HUGE_PAGE_BYTES;
    uint8_t *batch = aligned_alloc(HUGE_PAGE_BYTES, room);

    if (batch == NULL)
        return NULL;
    (void)madvise(batch, room, MADV_HUGEPAGE);
    return memset(batch, 1, room); /* some disks do not store zeros */
}

int main(int argc, char **argv)
{
    size_t value_bytes = argc == 4 ? strtoul(argv[1], NULL, 10) : 0;
    double seconds = argc == 4 ? strtod(argv[2], NULL) : 0, began, values = 0;
    struct bandwidth_member members[MEMBERS];
    uint8_t *batch;

    if (value_bytes == 0 || value_bytes > VALUE_BYTES_MAX || value_bytes % BLOCK_BYTES != 0 ||
        !(seconds > 0 && seconds < 3600)) {
        (void)fputs(
            "usage: floor_bandwidth VALUE_BYTES SECONDS DIR; a value has 1 to 256 times 4096 bytes\n",
            stderr);
        return 64;
    }
    batch = bandwidth_new_batch(CLIENTS * value_bytes);
    floor_check(batch != NULL, "get memory");
    for (int i = 0; i < MEMBERS; i++) {
        members[i] = (struct bandwidth_member){.batch = batch,
                                               .batch_bytes = CLIENTS * value_bytes};
        bandwidth_open(&members[i], argv[3]);
    }
    began = bandwidth_now();
    for (int i = 0; i < MEMBERS; i++) {
        members[i].ends = began + seconds;
        floor_check(pthread_create(&members[i].thread, NULL, bandwidth_run, &members[i]) == 0,
                    "start a thread");
    }
    for (int i = 0; i < MEMBERS; i++) {
        (void)pthread_join(members[i].thread, NULL);
        values += (double)members[i].batches * CLIENTS / MEMBERS;
    }
    seconds = bandwidth_now() - began;
    printf("mean_us %.1f\nper_second %.0f\n", seconds * CLIENTS / values * 1e6, values / seconds);
    free(batch);
    return 0;
}
