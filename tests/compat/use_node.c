/* SPDX-License-Identifier: MIT */
/* use_node.c -- every function of node.h, as a program calls it that was compiled for release 0.1.0.
 *
 * Each option behind the machine has a value whose effect can be seen: if the library looked for it
 * elsewhere, the test would notice. */
#include "released.h"

#include <sched.h>

struct counter {
    uint64_t sum;
    uint32_t lines;
};

static void *count(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct counter *counter = context;

    assert_true(slot > 0);
    assert_int_equal(size, 1);
    counter->sum += data[0];
    return &counter->sum;
}

static void log_line(void *context, enum decree_log_level level, const char *line)
{
    struct counter *counter = context;

    assert_in_range(level, DECREE_LOG_DEBUG, DECREE_LOG_ERROR);
    assert_non_null(line);
    __atomic_fetch_add(&counter->lines, 1, __ATOMIC_SEQ_CST);
}

static void done(void *argument, int error, decree_slot slot, void *result)
{
    struct outcome *outcome = argument;

    outcome->error = error;
    outcome->number = (uint64_t)slot;
    outcome->result = result;
    sem_post(&outcome->ready);
}

static void registered(void *argument, const struct decree_register_answer *answer)
{
    struct outcome *outcome = argument;

    outcome->error = answer->error;
    outcome->number = answer->version_count == 0 ? 0 : answer->versions[0].version;
    sem_post(&outcome->ready);
}

static void propose(struct decree_node *node, uint8_t number, uint64_t sum)
{
    struct outcome outcome;

    outcome_begin(&outcome);
    assert_int_equal(decree_node_propose(node, &number, 1, done, &outcome), 0);
    outcome_wait(&outcome);
    assert_int_equal(outcome.error, 0);
    assert_int_equal(*(uint64_t *)outcome.result, sum);
    outcome_begin(&outcome);
    assert_int_equal(decree_node_read(node, done, &outcome), 0);
    outcome_wait(&outcome);
    assert_int_equal(outcome.error, 0);
}

static void set_register(struct decree_node *node, uint64_t version)
{
    struct decree_value *value = decree_value_copy("v", 1);
    struct decree_register_request request = {.operation = DECREE_REGISTER_SET,
                                              .key = {.data = (const uint8_t *)"key", .size = 3},
                                              .value = value};
    struct outcome outcome;

    outcome_begin(&outcome);
    assert_int_equal(decree_node_register(node, &request, registered, &outcome), 0);
    outcome_wait(&outcome);
    assert_int_equal(outcome.error, 0);
    assert_int_equal(outcome.number, version);
    decree_value_unref(value);
}

static void test_three_members_in_memory(void **state)
{
    static const char *const names[] = {"ann", "bob", "cid"};
    static const char large[1001];
    struct counter counters[3] = {{0}};
    struct decree_node *nodes[3];
    struct decree_hub *hub;

    (void)state;
    assert_int_equal(decree_hub_new(&hub), 0);
    for (uint32_t i = 0; i < 3; i++) {
        FENCED(struct decree_node_options) options;

        fence(options);
        options.it = (struct decree_node_options){
            .name = names[i],
            .cluster = "ann,bob,cid",
            .hub = hub,
            .machine = {.context = &counters[i], .apply = count},
            .prepare_quorum = 2,
            .vote_quorum = 2,
            .heartbeat_ms = 20,
            .election_ms = 200,
            .value_bytes_max = 1000,
            .register_versions = 3,
            .log_level = DECREE_LOG_INFO,
            .log = log_line,
            .log_context = &counters[i]};
        assert_int_equal(decree_node_open(&nodes[i], &options.it, NULL), 0);
        assert_fence(options);
        assert_int_equal(decree_node_self(nodes[i]), i + 1);
    }
    propose(nodes[0], 5, 5);
    propose(nodes[1], 7, 12);
    for (uint64_t version = 1; version <= 5; version++)
        set_register(nodes[2], version);
    assert_int_equal(decree_node_propose(nodes[0], large, 1001, done, NULL), DECREE_TOO_LARGE);
    for (uint32_t i = 0; i < 3; i++) {
        FENCED(struct decree_status) status;

        fence(status);
        decree_node_status(nodes[i], &status.it);
        /* Registers need no leader, so the third member may not know it yet. */
        while (status.it.leader == 0) {
            sched_yield();
            decree_node_status(nodes[i], &status.it);
        }
        assert_fence(status);
        assert_in_range(status.it.leader, 1, 3);
        assert_int_equal(status.it.incarnation, 1);
    }
    for (uint32_t i = 0; i < 3; i++) {
        decree_node_close(nodes[i]);
        assert_true(counters[i].lines > 0);
    }
    decree_node_close(NULL);
    decree_hub_free(hub);
}

static void test_options_are_read_where_they_are(void **state)
{
    struct counter counter = {0};
    struct decree_register_request get = {.operation = DECREE_REGISTER_GET,
                                          .key = {.data = (const uint8_t *)"key", .size = 3}};
    FENCED(struct decree_node_options) options;
    struct decree_node *node = NULL;
    char *why = NULL;

    (void)state;
    fence(options);
    options.it = (struct decree_node_options){.machine = {.context = &counter, .apply = count},
                                              .prepare_quorum = 7,
                                              .log_level = DECREE_LOG_ERROR};
    assert_int_equal(decree_node_open(&node, &options.it, &why), DECREE_QUORUM);
    assert_non_null(why);
    free(why);
    options.it.prepare_quorum = 0;
    options.it.without_registers = true;
    assert_int_equal(decree_node_open(&node, &options.it, &why), 0);
    assert_int_equal(decree_node_register(node, &get, registered, NULL), DECREE_MISUSE);
    propose(node, 3, 3);
    decree_node_close(node);
}

static void test_a_folder_is_opened_again(void **state)
{
    char folder[] = "/tmp/decree-released-XXXXXX";
    struct decree_node *node;

    (void)state;
    assert_non_null(mkdtemp(folder));
    for (uint64_t run = 1; run <= 3; run++) {
        struct counter counter = {0};
        struct decree_node_options options = {.cluster_token = "token",
                                              .data_dir = folder,
                                              .machine = {.context = &counter, .apply = count},
                                              .log_level = DECREE_LOG_ERROR};

        assert_int_equal(decree_node_open(&node, &options, NULL), 0);
        propose(node, 2, 2 * run);
        decree_node_close(node);
    }
    remove_folder(folder);
}

int use_node(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_three_members_in_memory),
        cmocka_unit_test(test_options_are_read_where_they_are),
        cmocka_unit_test(test_a_folder_is_opened_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
