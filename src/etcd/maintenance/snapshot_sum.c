/* SPDX-License-Identifier: MIT */
/* snapshot_sum.c -- see snapshot_sum.h. */
#include "snapshot_sum.h"

#include <stdlib.h>

/* While a job is under way, its thread owns what this points to. */
struct summed_batch {
    const struct etcd_crypto *crypto;
    struct sha256 *sha256;
    const uint8_t *bytes;
};

struct snapshot_sum {
    const struct etcd_ports *ports;
    void (*rested)(void *context); /* NULL once the owner has freed the sum */
    void *context;
    struct auth_job job;
    struct summed_batch work;
    bool is_busy;
    size_t current, filled; /* the batch that the owner fills, and its bytes */
    uint8_t batches[2][SNAPSHOT_SUM_BATCH_BYTES];
};

static void sum_batch(void *data)
{
    const struct summed_batch *work = data;

    work->crypto->sum_add(work->sha256, work->bytes, SNAPSHOT_SUM_BATCH_BYTES);
}

static bool sum_is_wanted(struct auth_job *job)
{
    return list_owner(job, struct snapshot_sum, job)->rested != NULL;
}

static void sum_job_done(struct auth_job *job, enum auth_job_outcome outcome)
{
    struct snapshot_sum *sum = list_owner(job, struct snapshot_sum, job);

    sum->is_busy = false;
    if (sum->rested == NULL) {
        snapshot_sum_free(sum);
        return;
    }
    /* A snapshot must also succeed if no thread can start. */
    if (outcome != AUTH_JOB_DONE)
        sum_batch(&sum->work);
    sum->rested(sum->context);
}

struct snapshot_sum *snapshot_sum_new(const struct etcd_ports *ports, void (*rested)(void *context),
                                      void *context)
{
    struct snapshot_sum *sum = calloc(1, sizeof(*sum));

    if (sum == NULL)
        return NULL;
    sum->ports = ports;
    sum->rested = rested;
    sum->context = context;
    sum->work = (struct summed_batch){.crypto = ports->crypto, .sha256 = ports->crypto->sum_new()};
    if (sum->work.sha256 != NULL)
        return sum;
    free(sum);
    return NULL;
}

void snapshot_sum_free(struct snapshot_sum *sum)
{
    if (sum == NULL)
        return;
    sum->rested = NULL;
    if (sum->is_busy)
        return;
    sum->work.crypto->sum_free(sum->work.sha256);
    free(sum);
}

bool snapshot_sum_is_busy(const struct snapshot_sum *sum)
{
    return sum->is_busy;
}

bool snapshot_sum_make_room(struct snapshot_sum *sum)
{
    if (sum->filled < SNAPSHOT_SUM_BATCH_BYTES)
        return true;
    if (sum->is_busy)
        return false;
    sum->work.bytes = sum->batches[sum->current];
    sum->current = 1 - sum->current;
    sum->filled = 0;
    sum->is_busy = true;
    sum->job = (struct auth_job){.data = &sum->work,
                                 .size = sizeof(sum->work),
                                 .run = sum_batch,
                                 .is_wanted = sum_is_wanted,
                                 .done = sum_job_done};
    sum->ports->add_job(sum->ports->context, AUTH_JOB_SUM, &sum->job);
    return true;
}

uint8_t *snapshot_sum_buffer(struct snapshot_sum *sum)
{
    return sum->batches[sum->current] + sum->filled;
}

void snapshot_sum_grew(struct snapshot_sum *sum, size_t size)
{
    assert(size <= SNAPSHOT_SUM_BATCH_BYTES - sum->filled);
    sum->filled += size;
}

void snapshot_sum_end(struct snapshot_sum *sum)
{
    assert(!sum->is_busy);
    sum->work.crypto->sum_add(sum->work.sha256, sum->batches[sum->current], sum->filled);
    sum->filled = 0;
    sum->work.crypto->sum_end(sum->work.sha256, snapshot_sum_buffer(sum));
}
