/* SPDX-License-Identifier: MIT */
/* use_machine.c -- machine.h, and what release 0.4.0 has added to node.h, groups.h and sim.h, as a program calls it that was
 * compiled for that release. */
#include "released.h"

#include "editions.h"

#include <decree/groups.h>
#include <decree/sim.h>
#include <decree/version.h>

#define TIMEOUT_MS 60000

DECREE_MACHINE(in_memory, edition_apply, notes_save, notes_load)

static void done(void *argument, int error, const char *text)
{
    struct outcome *outcome = argument;

    (void)text;
    outcome->error = error;
    sem_post(&outcome->ready);
}

static void add(struct decree_node *node, const char *word, const char *expected)
{
    char text[NOTES_BYTES];

    assert_int_equal(
        decree_node_propose_wait(node, word, strlen(word), TIMEOUT_MS, notes_take, text), 0);
    assert_string_equal(text, expected);
}

static void switch_and_save(struct decree_node *node)
{
    struct outcome outcome;

    add(node, "old", "old ");
    assert_int_equal(decree_node_machine_version(node), 1);
    assert_int_equal(decree_node_member_version(node, decree_node_self(node)), 2);
    assert_int_equal(decree_node_switch(node, 3, TIMEOUT_MS, done, NULL), DECREE_INVALID);
    outcome_begin(&outcome);
    assert_int_equal(decree_node_switch(node, 2, TIMEOUT_MS, done, &outcome), 0);
    outcome_wait(&outcome);
    assert_int_equal(outcome.error, 0);
    assert_int_equal(decree_node_machine_version(node), 2);
    add(node, "new", "old converted new;");
    outcome_begin(&outcome);
    assert_int_equal(decree_node_save(node, TIMEOUT_MS, done, &outcome), 0);
    outcome_wait(&outcome);
    assert_int_equal(outcome.error, 0);
}

static void test_a_machine_is_switched_and_saved(void **state)
{
    char folder[] = "/tmp/decree-released-XXXXXX", *why = NULL;
    struct edition edition = {.version = 0};
    struct decree_node_options options = {
        .data_dir = folder, .machine = in_memory(&edition), .log_level = DECREE_LOG_ERROR};
    FENCED(struct decree_machine_versions) versions;
    FENCED(struct decree_node_extras) extras;
    struct decree_node *node;

    (void)state;
    assert_non_null(mkdtemp(folder));
    fence(versions);
    fence(extras);
    versions.it = edition_versions();
    extras.it = (struct decree_node_extras){.struct_size = sizeof(extras.it),
                                            .versions = &versions.it};
    assert_int_equal(decree_node_open_with(&node, &options, &extras.it, NULL), 0);
    switch_and_save(node);
    decree_node_close(node);

    edition = (struct edition){.version = 0};
    assert_int_equal(decree_node_open_with(&node, &options, NULL, NULL), DECREE_VERSION);
    assert_int_equal(decree_node_open_with(&node, &options, &extras.it, NULL), 0);
    add(node, "more", "old converted new;more;");
    assert_int_equal(edition.loaded, 2);
    assert_int_equal(decree_node_switch_wait(node, 0, TIMEOUT_MS, NULL), 0);
    assert_int_equal(decree_node_switch_wait(node, 3, TIMEOUT_MS, &why), DECREE_INVALID);
    assert_non_null(why);
    free(why);
    assert_int_equal(decree_node_save_wait(node, TIMEOUT_MS, NULL), 0);
    decree_node_close(node);
    assert_fence(versions);
    assert_fence(extras);
    remove_folder(folder);
}

static void test_a_change_is_awaited_and_waits_are_ended(void **state)
{
    struct edition edition = {.version = 0};
    struct decree_node_options options = {.name = "ann",
                                          .cluster = "ann",
                                          .machine = in_memory(&edition),
                                          .heartbeat_ms = 20,
                                          .log_level = DECREE_LOG_ERROR};
    FENCED(struct decree_change) change;
    struct decree_node *node;
    decree_node_id added = 0;
    char *why = NULL;

    (void)state;
    assert_int_equal(decree_hub_new(&options.hub), 0);
    assert_int_equal(decree_node_open_with(&node, &options, NULL, NULL), 0);
    fence(change);
    change.it = (struct decree_change){.kind = DECREE_CHANGE_ADD_LEARNER, .to = "bob"};
    assert_int_equal(decree_node_change_wait(node, &change.it, &added, NULL), 0);
    assert_true(added > DECREE_MEMBERS_MAX);
    assert_int_equal(decree_node_settle_wait(node, TIMEOUT_MS), 0);
    change.it.to = NULL;
    assert_int_equal(decree_node_change_wait(node, &change.it, NULL, &why), DECREE_INVALID);
    assert_non_null(why);
    free(why);
    assert_fence(change);
    decree_node_end_waits(node);
    assert_int_equal(decree_node_read_wait(node, TIMEOUT_MS, NULL, NULL), DECREE_CLOSED);
    decree_node_close(node);
    decree_hub_free(options.hub);
}

static void test_a_process_waits_for_founders(void **state)
{
    char folder[] = "/tmp/decree-released-XXXXXX", inner[64];
    struct edition edition = {.version = 0};
    struct decree_node_options options = {.machine = in_memory(&edition)};
    FENCED(struct decree_groups_options) process;
    struct decree_groups *groups;
    struct decree_node *node;

    (void)state;
    assert_non_null(mkdtemp(folder));
    fence(process);
    process.it = (struct decree_groups_options){
        .struct_size = sizeof(process.it), .data_dir = folder, .waits_for_founders = true};
    assert_int_equal(decree_groups_open(&groups, &process.it, NULL), 0);
    assert_int_equal(decree_group_open(&node, groups, "a", &options, NULL, NULL), 0);
    add(node, "word", "word ");
    decree_node_close(node);
    assert_int_equal(decree_group_remove(groups, "a", NULL), 0);
    decree_groups_close(groups);
    assert_fence(process);
    (void)snprintf(inner, sizeof(inner), "%s/groups", folder);
    remove_folder(inner);
    remove_folder(folder);
}

/* The context counts the machines of the new and of the old program. */
static int open_machine(void *context, struct decree_sim *sim, uint32_t node,
                        struct decree_machine *ret_machine)
{
    struct edition *edition = calloc(1, sizeof(*edition));

    (void)node;
    assert_non_null(edition);
    ((uint32_t *)context)[decree_sim_is_old(sim)]++;
    *ret_machine = in_memory(edition);
    return 0;
}

static void release(void *context, void *edition)
{
    (void)context;
    free(edition);
}

static size_t command(void *context, struct decree_sim *sim, uint32_t client, uint8_t *data,
                      size_t size)
{
    (void)context, (void)client, (void)size;
    data[0] = (uint8_t)('a' + decree_sim_random(sim, 26));
    return 1;
}

static void test_the_simulator_upgrades_a_machine(void **state)
{
    struct decree_machine_versions versions = edition_versions();
    FENCED(struct decree_sim_options) options;
    FENCED(struct decree_sim_result) result;
    uint32_t opens[2] = {0, 0};

    (void)state;
    fence(options);
    fence(result);
    options.it = (struct decree_sim_options){.context = opens,
                                             .open = open_machine,
                                             .close = release,
                                             .command = command,
                                             .seeds = 4,
                                             .nodes = 3,
                                             .requests = 60,
                                             .versions = &versions};
    if (decree_sim_run(&options.it, &result.it) != 0)
        fail_msg("%s", result.it.text);
    assert_in_range(result.it.switches, 1, 4);
    assert_true(opens[0] > 0 && opens[1] > 0);
    assert_fence(options);
    assert_fence(result);
}

static void test_the_library_is_later_than_the_headers(void **state)
{
    (void)state;
    assert_true(decree_version_number() > DECREE_VERSION_NUMBER);
}

int use_machine(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_machine_is_switched_and_saved),
        cmocka_unit_test(test_a_change_is_awaited_and_waits_are_ended),
        cmocka_unit_test(test_a_process_waits_for_founders),
        cmocka_unit_test(test_the_simulator_upgrades_a_machine),
        cmocka_unit_test(test_the_library_is_later_than_the_headers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
