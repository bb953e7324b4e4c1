/* SPDX-License-Identifier: MIT */
/* use_groups.c -- every function of groups.h, as a program calls it that was compiled for release 0.3.0. */
#include "released.h"

#include "notes.h"

#include <decree/groups.h>

static void count_line(void *context, enum decree_log_level level, const char *line)
{
    (void)level, (void)line;
    __atomic_fetch_add((uint32_t *)context, 1, __ATOMIC_SEQ_CST);
}

static int note_name(void *context, const char *name)
{
    notes_apply(context, 0, (const uint8_t *)name, (uint32_t)strlen(name));
    return 0;
}

static void check_names(struct decree_groups *groups, const char *expected)
{
    struct notes names = {0};

    assert_int_equal(decree_groups_list(groups, note_name, &names), 0);
    assert_string_equal(names.text, expected);
}

/* Opens the group, adds a word, and closes it. */
static void visit(struct decree_groups *groups, const char *name, const char *expected)
{
    struct notes notes = {0};
    struct decree_node_options options = {.machine = {.context = &notes, .apply = notes_apply}};
    FENCED(struct decree_groups_metrics) metrics;
    struct decree_node *node;
    char text[NOTES_BYTES];

    assert_int_equal(decree_group_open(&node, groups, name, &options, NULL, NULL), 0);
    assert_int_equal(decree_node_propose_wait(node, "word", 4, DECREE_FOREVER, notes_take, text),
                     0);
    assert_string_equal(text, expected);
    fence(metrics);
    metrics.it.struct_size = sizeof(metrics.it);
    assert_int_equal(decree_groups_measure(groups, &metrics.it), 0);
    assert_fence(metrics);
    assert_int_equal(metrics.it.open, 1);
    assert_int_equal(decree_group_remove(groups, name, NULL), DECREE_CONFLICT);
    decree_node_close(node);
}

static void test_groups_are_made_recovered_and_removed(void **state)
{
    char folder[] = "/tmp/decree-released-XXXXXX", inner[64];
    FENCED(struct decree_groups_options) options;
    FENCED(struct decree_recovery) recovery;
    struct decree_groups *groups;
    uint32_t lines = 0;

    (void)state;
    assert_non_null(mkdtemp(folder));
    fence(options);
    fence(recovery);
    options.it = (struct decree_groups_options){.struct_size = sizeof(options.it),
                                                .data_dir = folder,
                                                .log_level = DECREE_LOG_INFO,
                                                .log = count_line,
                                                .log_context = &lines};
    assert_int_equal(decree_groups_open(&groups, &options.it, NULL), 0);
    visit(groups, "b", "word ");
    visit(groups, "a", "word ");
    check_names(groups, "a b ");
    assert_int_equal(decree_group_recover(groups, "a", &recovery.it, NULL), 0);
    assert_true(recovery.it.decided + (decree_slot)recovery.it.kept > 0 && !recovery.it.damaged);
    visit(groups, "a", "word word ");
    assert_int_equal(decree_group_remove(groups, "a", NULL), 0);
    check_names(groups, "b ");
    assert_int_equal(decree_group_remove(groups, "b", NULL), 0);
    decree_groups_close(groups);
    assert_fence(options);
    assert_fence(recovery);
    assert_true(lines > 0);
    (void)snprintf(inner, sizeof(inner), "%s/groups", folder);
    remove_folder(inner);
    remove_folder(folder);
}

int use_groups(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_groups_are_made_recovered_and_removed)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
