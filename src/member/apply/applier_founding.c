/* SPDX-License-Identifier: MIT */
/* applier_founding.c -- loads the first state of a new cluster into a machine on disk; see applier_founding.h. */
#include "applier_founding.h"

#include <stdio.h>
#include <stdlib.h>

#include "applier_state.h"
#include "arithmetic.h"

struct applier_founding {
    struct machine_job job;
    struct decree_position position;
    size_t head_left; /* The stream begins with the old position, which the machine does not get. */
};

struct applier_founding *applier_founding_new(const struct decree_disk_machine *machine,
                                              void *context,
                                              const struct decree_machine_versions *versions,
                                              uint32_t version, struct decree_position position)
{
    struct applier_founding *founding = malloc(sizeof(*founding));

    if (founding == nullptr)
        return nullptr;
    machine_job_init(&founding->job, machine, context, versions);
    founding->job.version = version;
    founding->position = position;
    founding->head_left = APPLIER_HEAD_BYTES;
    return founding;
}

static int founding_run(struct applier_founding *founding, enum job_kind kind)
{
    founding->job.kind = kind;
    machine_job_run(&founding->job);
    return founding->job.error;
}

int applier_founding_begin(struct applier_founding *founding)
{
    const struct decree_position *found = &founding->job.position;
    int error = founding_run(founding, JOB_OPEN);

    if (error != 0)
        return error;
    if (found->slot == 0 ||
        (found->slot == founding->position.slot && found->history == founding->position.history))
        return founding_run(founding, JOB_LOAD_BEGIN);
    (void)snprintf(founding->job.text, sizeof(founding->job.text),
                   "its files have a state already, which stays; move them away");
    return DECREE_IDENTITY;
}

int applier_founding_add(struct applier_founding *founding, const uint8_t *data, size_t size)
{
    size_t skipped = (size_t)min_u64(founding->head_left, size);

    founding->head_left -= skipped;
    founding->job.buffer = (uint8_t *)(uintptr_t)data + skipped;
    founding->job.size = size - skipped;
    return size == skipped ? 0 : founding_run(founding, JOB_LOAD_NEXT);
}

int applier_founding_end(struct applier_founding *founding,
                         uint8_t ret_head[static APPLIER_HEAD_BYTES])
{
    founding->job.position = founding->position;
    applier_write_head(founding->position, ret_head);
    return founding_run(founding, JOB_LOAD_END);
}

const char *applier_founding_reason(const struct applier_founding *founding)
{
    return founding->job.text;
}

void applier_founding_free(struct applier_founding *founding)
{
    machine_job_close(&founding->job);
    free(founding);
}
