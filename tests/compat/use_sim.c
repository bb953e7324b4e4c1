/* SPDX-License-Identifier: MIT */
/* use_sim.c -- every function of sim.h, and a machine that saves and loads, as a program has them that
 * was compiled for release 0.2.0. */
#include "released.h"

#include <decree/sim.h>

struct copy {
    uint64_t sum;
    size_t size;
};

static void *add(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)slot, (void)size;
    *(uint64_t *)context += data[0];
    return context;
}

static void *begin_copy(void *context)
{
    struct copy *copy = calloc(1, sizeof(*copy));

    assert_non_null(copy);
    copy->sum = *(uint64_t *)context;
    return copy;
}

static int save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    (void)context, (void)size;
    memcpy(data, &((struct copy *)save)->sum, sizeof(uint64_t));
    *ret_size = sizeof(uint64_t);
    return 0;
}

static void release(void *context, void *memory)
{
    (void)context;
    free(memory);
}

static int load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    struct copy *copy = load;

    (void)context;
    if (size > sizeof(copy->sum) - copy->size)
        return DECREE_CORRUPT;
    memcpy((uint8_t *)&copy->sum + copy->size, data, size);
    copy->size += size;
    return 0;
}

static int load_end(void *context, void *load, bool accept)
{
    struct copy copy = *(struct copy *)load;

    free(load);
    if (accept && copy.size != sizeof(copy.sum))
        return DECREE_CORRUPT;
    if (accept)
        *(uint64_t *)context = copy.sum;
    return 0;
}

static int open_machine(void *context, struct decree_sim *sim, uint32_t node,
                        struct decree_machine *ret_machine)
{
    (void)context;
    decree_sim_note(sim, "node %u opens", node);
    *ret_machine = (struct decree_machine){.context = calloc(1, sizeof(uint64_t)),
                                           .apply = add,
                                           .save_begin = begin_copy,
                                           .save_next = save_next,
                                           .save_end = release,
                                           .load_begin = begin_copy,
                                           .load_next = load_next,
                                           .load_end = load_end};
    return ret_machine->context == NULL ? DECREE_NOMEM : 0;
}

static size_t command(void *context, struct decree_sim *sim, uint32_t client, uint8_t *data,
                      size_t size)
{
    (void)context, (void)client, (void)size;
    data[0] = (uint8_t)(1 + decree_sim_random(sim, 9));
    return 1;
}

static void fail_at_once(void *context, struct decree_sim *sim, uint32_t node, decree_slot slot,
                         void *state)
{
    (void)context, (void)slot, (void)state;
    decree_sim_fail(sim, "node %u is unwanted", node);
}

static void test_runs(void **state)
{
    FENCED(struct decree_sim_options) options;
    FENCED(struct decree_sim_result) result;

    (void)state;
    fence(options);
    fence(result);
    options.it = (struct decree_sim_options){
        .open = open_machine, .close = release, .command = command, .seeds = 8, .nodes = 3};
    assert_int_equal(decree_sim_run(&options.it, &result.it), 0);
    assert_int_equal(result.it.seeds, 8);
    assert_true(result.it.commands > 0 && result.it.saves > 0 && result.it.comparisons > 0);

    options.it.check = fail_at_once;
    assert_int_equal(
        decree_sim_run_sized(&options.it, sizeof(options.it), &result.it, sizeof(result.it)),
        DECREE_CONFLICT);
    assert_non_null(strstr(result.it.text, "is unwanted"));
    assert_fence(options);
    assert_fence(result);
}

int use_sim(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_runs)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
