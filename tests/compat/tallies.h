/* SPDX-License-Identifier: MIT */
/* tallies.h -- a machine with a digest, for the programs of release 0.5.0 and later ones. */
#ifndef DECREE_TESTS_TALLIES_H
#define DECREE_TESTS_TALLIES_H

#include <decree/node.h>
#include <stdlib.h>

struct tally {
    uint8_t step; /* Each command adds this, so another step stands for a changed program. */
    uint8_t sum;
};

static void *tally_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct tally *tally = context;

    (void)slot;
    (void)data;
    (void)size;
    tally->sum = (uint8_t)(tally->sum + tally->step);
    return &tally->sum;
}

static int tally_save(void *context, void **ret_data, size_t *ret_size)
{
    uint8_t *saved = malloc(1);

    if (saved == NULL)
        return DECREE_NOMEM;
    *saved = ((struct tally *)context)->sum;
    *ret_data = saved;
    *ret_size = 1;
    return 0;
}

static uint64_t tally_digest(void *context)
{
    return decree_buffer_digest(context, tally_save);
}

static void tally_take(void *sum, void *result)
{
    *(int *)sum = *(uint8_t *)result;
}

/* Opens the folder, adds one step, and closes it. Returns the new sum, or a negative error. */
static int tally_add(const char *folder, uint8_t step, struct decree_node_extras *extras)
{
    struct tally tally = {.step = step};
    struct decree_node_options options = {.data_dir = folder,
                                          .machine = {.context = &tally, .apply = tally_apply},
                                          .log_level = DECREE_LOG_ERROR};
    struct decree_node *node;
    int sum = 0, r;

    extras->struct_size = sizeof(*extras);
    extras->digest = tally_digest;
    r = decree_node_open_with(&node, &options, extras, NULL);
    if (r < 0)
        return r;
    r = decree_node_propose_wait(node, "+", 1, 60000, tally_take, &sum);
    decree_node_close(node);
    return r < 0 ? r : sum;
}

#endif
