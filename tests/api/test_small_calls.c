/* SPDX-License-Identifier: MIT */
/* test_small_calls.c -- the public functions that bindings call, and that no cluster of the other tests needs. */
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <decree/broadcast.h>
#include <decree/log.h>
#include <decree/machine.h>

static void post_if_leader(void *context, struct decree_node *node, decree_node_id leader)
{
    if (leader == decree_node_self(node))
        sem_post(context);
}

static void await_post(sem_t *posted)
{
    while (sem_wait(posted) != 0) {}
}

static void deliver(void *, decree_node_id, const uint8_t *, uint32_t) {}

static void a_log_and_a_broadcast_report_their_leader(void **)
{
    struct decree_log_options log_options = {.node.log_level = DECREE_LOG_ERROR};
    struct decree_broadcast_options options = {.node.log_level = DECREE_LOG_ERROR,
                                               .deliver = deliver};
    sem_t leads;
    struct decree_broadcast *broadcast;
    struct decree_status status;
    struct decree_log *log;

    log_options.node.leader_changed = options.node.leader_changed = post_if_leader;
    log_options.node.context = options.node.context = &leads;
    assert_int_equal(sem_init(&leads, 0, 0), 0);
    assert_int_equal(decree_log_open(&log, &log_options, nullptr), 0);
    await_post(&leads);
    do
        decree_log_status(log, &status);
    while (status.leader == 0);
    assert_int_equal(status.leader, decree_log_self(log));
    decree_log_close(log);
    assert_int_equal(decree_broadcast_open(&broadcast, &options, nullptr), 0);
    await_post(&leads);
    decree_broadcast_close(broadcast);
    sem_destroy(&leads);
}

static void *apply(void *, decree_slot, const uint8_t *, uint32_t)
{
    return nullptr;
}

static void never_done(void *, int, const char *)
{
    fail();
}

static void a_long_spin_and_an_unknown_version_are_refused(void **)
{
    struct decree_node_options options = {.machine.apply = apply, .log_level = DECREE_LOG_ERROR};
    struct decree_node *node;

    assert_int_equal(decree_node_open(&node, &options, nullptr), 0);
    assert_int_equal(decree_node_spin(node, 10001), DECREE_INVALID);
    assert_int_equal(decree_node_spin(node, 10), 0);
    assert_int_equal(decree_node_switch(node, 3, 60000, never_done, nullptr), DECREE_INVALID);
    decree_node_close(node);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_log_and_a_broadcast_report_their_leader),
        cmocka_unit_test(a_long_spin_and_an_unknown_version_are_refused),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
