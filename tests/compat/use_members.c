/* SPDX-License-Identifier: MIT */
/* use_members.c -- the functions for members that release 0.2.0 has added, as a program calls them that
 * was compiled for it. */
#include "released.h"

#include <decree/broadcast.h>
#include <decree/log.h>
#include <decree/transport.h>
#include <decree/version.h>
#include <sched.h>

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)slot, (void)data, (void)size;
    return context;
}

static void note_members(void *context, const struct decree_member_list *list)
{
    __atomic_store_n((uint32_t *)context, list->count, __ATOMIC_SEQ_CST);
}

static void changed(void *argument, int error, decree_node_id added, const char *text)
{
    struct outcome *outcome = argument;

    (void)text;
    outcome->error = error;
    outcome->number = added;
    sem_post(&outcome->ready);
}

static void send_nowhere(void *context, decree_node_id to, const uint8_t *frame, size_t size)
{
    (void)context, (void)to, (void)frame, (void)size;
}

static void check_members(struct decree_node *node, uint32_t count)
{
    FENCED(struct decree_member_list) list;

    fence(list);
    decree_node_members(node, &list.it);
    assert_fence(list);
    assert_int_equal(list.it.count, count);
    assert_int_equal(list.it.members[0].role, DECREE_ROLE_VOTER);
    if (count == 2) {
        assert_int_equal(list.it.members[1].role, DECREE_ROLE_LEARNER);
        assert_string_equal(list.it.members[1].name, "bob");
    }
}

static void add_learner(struct decree_node *node)
{
    FENCED(struct decree_change) change;
    struct outcome outcome;

    fence(change);
    change.it = (struct decree_change){.kind = DECREE_CHANGE_ADD_LEARNER, .to = "bob"};
    outcome_begin(&outcome);
    assert_int_equal(decree_node_change(node, &change.it, changed, &outcome), 0);
    outcome_wait(&outcome);
    assert_int_equal(outcome.error, 0);
    assert_true(outcome.number > DECREE_MEMBERS_MAX);
}

static void test_a_member_is_added_and_a_folder_recovered(void **state)
{
    char folder[] = "/tmp/decree-released-XXXXXX";
    struct decree_transport_options how = {.send = send_nowhere};
    FENCED(struct decree_node_options) options;
    FENCED(struct decree_recovery) recovery;
    struct decree_transport *transport;
    struct decree_node *node;
    uint32_t count = 0;

    (void)state;
    assert_non_null(mkdtemp(folder));
    assert_int_equal(decree_transport_new(&transport, &how), 0);
    decree_transport_allow_any_id(transport);
    fence(options);
    options.it = (struct decree_node_options){
        .cluster = "ann",
        .data_dir = folder,
        .transport = transport,
        .machine = {.apply = apply},
        .log_level = DECREE_LOG_ERROR,
        .members = {.changed = note_members, .context = &count}};
    assert_int_equal(decree_node_open(&node, &options.it, NULL), 0);
    assert_fence(options);
    assert_int_equal(decree_node_spin(node, 10001), DECREE_INVALID);
    add_learner(node);
    check_members(node, 2);
    while (__atomic_load_n(&count, __ATOMIC_SEQ_CST) != 2)
        sched_yield();
    decree_node_close(node);

    fence(recovery);
    assert_int_equal(decree_node_recover(folder, &recovery.it, NULL), 0);
    assert_fence(recovery);
    assert_true(recovery.it.decided > 0);
    assert_false(recovery.it.damaged);
    decree_transport_free(transport);
    remove_folder(folder);
}

static void test_the_last_options_are_read_where_they_are(void **state)
{
    FENCED(struct decree_node_options) options;
    struct decree_node *node;
    char *why = NULL;

    (void)state;
    fence(options);
    options.it = (struct decree_node_options){.cluster = "ann=127.0.0.1:1,bob=127.0.0.1:2",
                                              .machine = {.apply = apply},
                                              .log_level = DECREE_LOG_ERROR,
                                              .tls = {.certs_dir = "/missing-certificates"}};
    assert_int_not_equal(decree_node_open(&node, &options.it, &why), 0);
    assert_non_null(strstr(why, "/missing-certificates"));
    free(why);
}

static void test_a_log_keeps_its_last_items(void **state)
{
    FENCED(struct decree_log_options) options;
    struct decree_log *log;

    (void)state;
    fence(options);
    options.it = (struct decree_log_options){.node = {.log_level = DECREE_LOG_ERROR},
                                             .keep_items = 2};
    assert_int_equal(decree_log_open(&log, &options.it, NULL), 0);
    assert_fence(options);
    for (uint64_t request_id = 1; request_id <= 5; request_id++)
        assert_int_equal(decree_log_propose(log, request_id, "x", 1, NULL, NULL), 0);
    assert_int_equal(decree_log_wait(log, 5, DECREE_LOG_FOREVER), 0);
    while (decree_log_first(log) != 4)
        sched_yield();
    check_members(decree_log_node(log), 1);
    decree_log_close(log);
}

static void deliver(void *context, decree_node_id origin, const uint8_t *message, uint32_t size)
{
    (void)context, (void)origin, (void)message, (void)size;
}

static void test_a_broadcast_has_a_node(void **state)
{
    FENCED(struct decree_broadcast_options) options;
    struct decree_broadcast *broadcast;

    (void)state;
    fence(options);
    options.it = (struct decree_broadcast_options){.node = {.log_level = DECREE_LOG_ERROR},
                                                   .deliver = deliver};
    assert_int_equal(decree_broadcast_open(&broadcast, &options.it, NULL), 0);
    check_members(decree_broadcast_node(broadcast), 1);
    decree_broadcast_close(broadcast);
}

static void test_the_library_is_later_than_the_headers(void **state)
{
    (void)state;
    assert_true(decree_version_number() > DECREE_VERSION_NUMBER);
    assert_string_not_equal(decree_version(), DECREE_VERSION_STRING);
}

int use_members(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_member_is_added_and_a_folder_recovered),
        cmocka_unit_test(test_the_last_options_are_read_where_they_are),
        cmocka_unit_test(test_a_log_keeps_its_last_items),
        cmocka_unit_test(test_a_broadcast_has_a_node),
        cmocka_unit_test(test_the_library_is_later_than_the_headers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
