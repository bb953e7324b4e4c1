/* SPDX-License-Identifier: MIT */
/* floor_rate.c -- measures the latencies that the disk alone causes at a fixed rate.
 *
 *     floor_rate THOUSANDS_PER_SECOND SECONDS DIR
 *
 * Commands of 64 bytes become due at the given rate. Each of three threads appends all due commands to
 * preallocated space, durably and bypassing the page cache. A command is done when two threads have
 * written it. There are no messages.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "floor_disk.h"
#include "latencies.h"

#define MEMBERS 3
#define COMMAND_BYTES 64u
#define BLOCK_BYTES 4096u
#define BATCH_BYTES_MAX (4u << 20)
#define SAMPLE_SECONDS 1e-4 /* one command is timed in each such interval */
#define WARM_UP_SAMPLES 3000u

struct rate_member {
    pthread_t thread;
    int file;
    double *done; /* for each timed command, when this member had written it */
};

static double rate, began;
static size_t sample_count;
static uint8_t *batch;

static double rate_now(void)
{
    struct timespec time;

    (void)clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec + (double)time.tv_nsec / 1e9 - began;
}

static void *rate_run(void *argument)
{
    struct rate_member *member = argument;
    uint64_t written = 0;

    for (size_t sample = 0; sample < sample_count;) {
        uint64_t due = (uint64_t)(rate_now() * rate) * COMMAND_BYTES;
        uint64_t offset = written / BLOCK_BYTES * BLOCK_BYTES;
        size_t bytes;

        if (due == written) {
            usleep(100);
            continue;
        }
        if (due - offset > BATCH_BYTES_MAX)
            due = offset + BATCH_BYTES_MAX;
        written = due;
        bytes = (size_t)(written - offset + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
        errno = ENOSPC; /* a short write sets no errno */
        floor_check(pwrite(member->file, batch, bytes, (off_t)offset) == (ssize_t)bytes, "write");
        while (sample < sample_count &&
               (double)sample * SAMPLE_SECONDS * rate * COMMAND_BYTES < (double)written)
            member->done[sample++] = rate_now();
    }
    return NULL;
}

static void rate_open(struct rate_member *member, const char *directory)
{
    double bytes = (double)sample_count * SAMPLE_SECONDS * rate * COMMAND_BYTES + BATCH_BYTES_MAX;
    char path[PATH_MAX];

    (void)snprintf(path, sizeof(path), "%s/floor-XXXXXX", directory);
    member->file = mkostemp(path, O_DSYNC);
    floor_check(member->file >= 0 && unlink(path) == 0, "make a file in the directory");
    (void)fcntl(member->file, F_SETFL, O_DIRECT);
    (void)fallocate(member->file, 0, 0, (off_t)bytes);
    member->done = calloc(sample_count, sizeof(*member->done));
    floor_check(member->done != NULL, "get memory");
}

static double middle_of(double a, double b, double c)
{
    double low = a < b ? a : b, high = a < b ? b : a;

    return c < low ? low : c > high ? high : c;
}

int main(int argc, char **argv)
{
    static struct latencies latencies;
    static struct rate_member members[MEMBERS];
    double seconds = argc == 4 ? strtod(argv[2], NULL) : 0;

    rate = argc > 1 ? 1000 * strtod(argv[1], NULL) : 0;
    if (!(rate >= 1000 && rate <= 1e7 && seconds > 0 && seconds <= 600)) {
        (void)fputs("usage: floor_rate THOUSANDS_PER_SECOND SECONDS DIR\n", stderr);
        return 64;
    }
    sample_count = WARM_UP_SAMPLES + (size_t)(seconds / SAMPLE_SECONDS) + 1;
    batch = aligned_alloc(BLOCK_BYTES, BATCH_BYTES_MAX);
    floor_check(batch != NULL, "get memory");
    memset(batch, 1, BATCH_BYTES_MAX); /* some disks do not store zeros */
    for (int i = 0; i < MEMBERS; i++)
        rate_open(&members[i], argv[3]);
    began = rate_now();
    for (int i = 0; i < MEMBERS; i++)
        floor_check(pthread_create(&members[i].thread, NULL, rate_run, &members[i]) == 0,
                    "start a thread");
    for (int i = 0; i < MEMBERS; i++)
        (void)pthread_join(members[i].thread, NULL);
    for (size_t i = WARM_UP_SAMPLES; i < sample_count; i++) {
        double done = middle_of(members[0].done[i], members[1].done[i], members[2].done[i]);

        latencies_add(&latencies, (uint64_t)((done - (double)i * SAMPLE_SECONDS) * 1e9));
    }
    printf("p50_us %.0f\np99_us %.0f\np999_us %.0f\n", (double)latencies_below_us(&latencies, 0.5),
           (double)latencies_below_us(&latencies, 0.99),
           (double)latencies_below_us(&latencies, 0.999));
    return 0;
}
