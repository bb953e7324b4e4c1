/* SPDX-License-Identifier: MIT */
/* use_disk.c -- a machine of disk.h in a node and in the simulator, as a program has it that was compiled for release 0.3.0. */
#include "released.h"

#include "notes.h"

#include <decree/sim.h>

/* The other cases of the program keep their real syncs. */
static bool is_simulated;

int fsync(
    int descriptor) /* NOLINT(readability-inconsistent-declaration-parameter-name): the C library's name is reserved */
{
    return is_simulated ? decree_sim_fsync(descriptor) : fdatasync(descriptor);
}

static int refuse_to_open(void *context, struct decree_position *ret_position)
{
    (void)context, (void)ret_position;
    return DECREE_IO;
}

static const char *explain(void *context)
{
    (void)context;
    return "the notes are mislaid";
}

static void test_a_node_continues_behind_the_position(void **state)
{
    char folder[] = "/tmp/decree-released-XXXXXX", journal[64], text[NOTES_BYTES], *why = NULL;
    struct decree_node_options options = {.data_dir = journal, .log_level = DECREE_LOG_ERROR};
    FENCED(struct decree_disk_machine) machine;
    struct decree_node_extras extras = {.struct_size = sizeof(extras), .disk_machine = &machine.it};
    struct notes notes = {.folder = folder};
    struct decree_node *node;

    (void)state;
    assert_non_null(mkdtemp(folder));
    (void)snprintf(journal, sizeof(journal), "%s/journal", folder);
    fence(machine);
    machine.it = notes_on_disk(&notes);
    for (int run = 0; run < 2; run++) {
        assert_int_equal(decree_node_open_with(&node, &options, &extras, NULL), 0);
        assert_int_equal(
            decree_node_propose_wait(node, "word", 4, DECREE_FOREVER, notes_take, text), 0);
        assert_string_equal(text, run == 0 ? "word " : "word word ");
        decree_node_close(node);
        assert_int_equal(notes_sync(&notes), 0);
    }
    machine.it.open = refuse_to_open;
    machine.it.explain = explain;
    assert_int_equal(decree_node_open_with(&node, &options, &extras, &why), DECREE_IO);
    assert_non_null(strstr(why, "the notes are mislaid"));
    free(why);
    assert_fence(machine);
    remove_folder(journal);
    remove_folder(folder);
}

static void *make(void *context, struct decree_sim *sim, uint32_t node, const char *folder)
{
    struct notes *notes = calloc(1, sizeof(*notes));

    (void)context, (void)sim, (void)node;
    assert_non_null(notes);
    notes->folder = folder;
    return notes;
}

static void release(void *context, void *notes)
{
    (void)context;
    free(notes);
}

static size_t command(void *context, struct decree_sim *sim, uint32_t client, uint8_t *data,
                      size_t size)
{
    (void)context, (void)client, (void)size;
    data[0] = (uint8_t)('a' + decree_sim_random(sim, 26));
    return 1;
}

static uint64_t digest(void *context, void *notes)
{
    uint64_t sum = 1;

    (void)context;
    for (const char *letter = ((struct notes *)notes)->text; *letter != '\0'; letter++)
        sum = 31 * sum + (uint8_t)*letter;
    return sum;
}

static void test_the_simulator_runs_it(void **state)
{
    struct decree_sim_options options = {.close = release,
                                         .command = command,
                                         .digest = digest,
                                         .seeds = 4,
                                         .nodes = 3,
                                         .requests = 60};
    FENCED(struct decree_disk_machine) machine;
    FENCED(struct decree_sim_result) result;

    (void)state;
    fence(machine);
    fence(result);
    machine.it = notes_on_disk(NULL);
    if (decree_sim_run_disk(&options, &machine.it, make, &result.it) != 0)
        fail_msg("%s", result.it.text);
    assert_int_equal(result.it.seeds, 4);
    assert_true(result.it.commands > 0 && result.it.comparisons > 0);

    machine.it.open = refuse_to_open;
    assert_int_equal(decree_sim_run_disk_sized(&options, sizeof(options), &machine.it, make,
                                               &result.it, sizeof(result.it)),
                     DECREE_CONFLICT);
    assert_fence(machine);
    assert_fence(result);
}

int use_disk(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_continues_behind_the_position),
        cmocka_unit_test(test_the_simulator_runs_it),
    };
    int failures;

    is_simulated = true;
    failures = cmocka_run_group_tests(tests, NULL, NULL);
    is_simulated = false;
    return failures;
}
