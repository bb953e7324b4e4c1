/* SPDX-License-Identifier: MIT */
/* tallies.h -- a machine with a digest of its saved bytes. */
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

/* The right program has the step 3. A changed one also misreads a saved state. */
static int tally_load(void *context, const void *data, size_t size)
{
    struct tally *tally = context;

    if (size != 1)
        return DECREE_CORRUPT;
    tally->sum = (uint8_t)(*(const uint8_t *)data / 3 * tally->step);
    return 0;
}

static void tally_take(void *sum, void *result)
{
    *(int *)sum = *(uint8_t *)result;
}

/* Opens the folder, adds one step, and closes it. Returns the new sum, or a negative error. */
static int tally_add(const char *folder, uint8_t step)
{
    struct tally tally = {.step = step};
    struct decree_node_options options = {.data_dir = folder,
                                          .machine = {.context = &tally,
                                                      .apply = tally_apply,
                                                      .save = tally_save,
                                                      .load = tally_load,
                                                      .digest_version = 7,
                                                      .digest_saved_bytes = true},
                                          .log_level = DECREE_LOG_ERROR};
    struct decree_node *node;
    int sum = 0, r;

    r = decree_node_open(&node, &options, NULL);
    if (r < 0)
        return r;
    r = decree_node_propose_wait(node, "+", 1, 60000, tally_take, &sum);
    decree_node_close(node);
    return r < 0 ? r : sum;
}

#endif
