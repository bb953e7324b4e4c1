/* SPDX-License-Identifier: MIT */
/* use_extras.c -- member.h, and what release 0.3.0 has added to node.h, log.h and broadcast.h, as a program calls it that was
 * compiled for that release. */
#include "released.h"

#include "notes.h"

#include <decree/broadcast.h>
#include <decree/log.h>
#include <decree/member.h>
#include <decree/version.h>
#include <poll.h>

#define TIMEOUT_MS 60000

DECREE_MACHINE(in_memory, notes_apply, notes_save, notes_load)

/* Posts each time that the node itself becomes the leader. */
static void leader_changed(void *context, struct decree_node *node, decree_node_id leader)
{
    if (leader == decree_node_self(node))
        sem_post(&((struct outcome *)context)->ready);
}

static void handed_over(void *argument, int error, decree_node_id leader, const char *text)
{
    struct outcome *outcome = argument;

    (void)text;
    outcome->error = error;
    outcome->number = leader;
    sem_post(&outcome->ready);
}

static void check_metrics(struct decree_node *node, uint64_t members)
{
    FENCED(struct decree_metrics) metrics;

    fence(metrics);
    metrics.it.struct_size = sizeof(metrics.it);
    /* A busy node answers with earlier values. */
    do
        assert_int_equal(decree_node_metrics(node, &metrics.it), 0);
    while (metrics.it.reads == 0);
    assert_fence(metrics);
    assert_int_equal(metrics.it.members, members);
    assert_int_equal(metrics.it.proposals, 1);
    assert_int_equal(metrics.it.reads, 1);
    assert_in_range(metrics.it.turns, 1, UINT32_MAX);
}

static void test_blocking_calls_and_hand_over(void **state)
{
    struct notes notes[2] = {0};
    struct decree_node *nodes[2];
    struct decree_hub *hub;
    struct outcome outcome;
    char text[NOTES_BYTES];
    const char *why;
    int number = -1;

    (void)state;
    assert_int_equal(decree_hub_new(&hub), 0);
    for (int i = 0; i < 2; i++) {
        struct decree_node_options options = {.name = i == 0 ? "ann" : "bob",
                                              .cluster = "ann,bob",
                                              .hub = hub,
                                              .machine = in_memory(&notes[i]),
                                              .heartbeat_ms = 20,
                                              .log_level = DECREE_LOG_ERROR};

        assert_int_equal(decree_node_open_with(&nodes[i], &options, NULL, NULL), 0);
    }
    assert_int_equal(decree_node_propose_wait(nodes[0], "one", 3, DECREE_FOREVER, notes_take, text),
                     0);
    assert_string_equal(text, "one ");
    assert_int_equal(decree_node_propose_wait(nodes[1], "two", 3, TIMEOUT_MS, NULL, NULL), 0);
    assert_int_equal(decree_node_read_wait(nodes[0], TIMEOUT_MS, notes_take, text), 0);
    assert_string_equal(text, "one two ");
    check_metrics(nodes[0], 2);

    assert_int_equal(decree_node_hand_over_wait(nodes[0], 1, TIMEOUT_MS), 0);
    outcome_begin(&outcome);
    assert_int_equal(decree_node_hand_over(nodes[1], 2, TIMEOUT_MS, handed_over, &outcome), 0);
    outcome_wait(&outcome);
    assert_int_equal(outcome.error, 0);
    assert_int_equal(outcome.number, 2);
    assert_int_equal(decree_node_fate(nodes[0], &number, &why), 0);
    assert_int_equal(number, 0);
    assert_string_equal(why, "");
    decree_node_close(nodes[0]);
    decree_node_close(nodes[1]);
    decree_hub_free(hub);
}

static uint64_t digest(void *context)
{
    return 1 + strlen(((struct notes *)context)->text);
}

static void done(void *argument, int error, decree_slot slot, void *result)
{
    (void)slot;
    assert_int_equal(error, 0);
    *(void **)argument = result;
}

static void test_a_member_runs_in_the_callers_loop(void **state)
{
    struct notes notes = {0};
    struct decree_node_options options = {.machine = in_memory(&notes),
                                          .log_level = DECREE_LOG_ERROR};
    FENCED(struct decree_node_extras) extras;
    struct pollfd event = {.events = POLLIN};
    struct decree_node *node;
    void *result = NULL;
    char *why = NULL;
    int wait_ms = 0;

    (void)state;
    fence(extras);
    extras.it = (struct decree_node_extras){.struct_size = sizeof(extras.it), .lead = "sometimes"};
    assert_int_equal(decree_member_open(&node, &options, &extras.it, &why), DECREE_INVALID);
    assert_non_null(strstr(why, "lead"));
    free(why);
    extras.it.lead = "first";
    assert_int_equal(decree_member_open(&node, &options, &extras.it, NULL), 0);
    assert_fence(extras);
    decree_node_compare_states(node, digest, 1);
    assert_true((event.fd = decree_member_fd(node)) >= 0);
    assert_int_equal(decree_node_propose(node, "one", 3, done, &result), 0);
    while (result == NULL) {
        assert_in_range(wait_ms, 0, 1000);
        (void)poll(&event, 1, wait_ms);
        wait_ms = decree_member_run(node);
    }
    assert_ptr_equal(result, &notes);
    assert_string_equal(notes.text, "one ");
    decree_node_close(node);
}

/* DECREE_MACHINE() has put these calls into the program. */
static void test_a_state_passes_through_a_buffer(void **state)
{
    static uint8_t bytes[128 << 10];
    struct notes from = {.text = "saved "}, to = {0};
    struct decree_machine machine = decree_buffer_machine(&from, notes_apply, in_memory_save_begin,
                                                          in_memory_load_end);
    void *save = decree_buffer_save(&from, notes_save), *load = machine.load_begin(&to);
    size_t size = 0;

    (void)state;
    assert_int_equal(machine.save_next(&from, save, bytes, sizeof(bytes), &size), 0);
    machine.save_end(&from, save);
    assert_int_equal(machine.load_next(&to, load, bytes, size), 0);
    assert_int_equal(decree_buffer_load(&to, load, true, notes_load), 0);
    assert_string_equal(to.text, "saved ");
}

static void deliver(void *context, decree_node_id origin, const uint8_t *message, uint32_t size)
{
    (void)context, (void)origin, (void)message, (void)size;
}

static void test_a_log_and_a_broadcast_take_extras(void **state)
{
    struct decree_log_options log_options = {.node.log_level = DECREE_LOG_ERROR};
    struct decree_broadcast_options options = {.node.log_level = DECREE_LOG_ERROR,
                                               .deliver = deliver};
    FENCED(struct decree_node_extras) extras;
    struct decree_broadcast *broadcast;
    struct decree_log *log;
    struct outcome leads;

    (void)state;
    fence(extras);
    extras.it = (struct decree_node_extras){
        .struct_size = sizeof(extras.it), .leader_changed = leader_changed, .context = &leads};
    outcome_begin(&leads);
    assert_int_equal(decree_log_open_with(&log, &log_options, &extras.it, NULL), 0);
    outcome_wait(&leads);
    decree_log_close(log);
    outcome_begin(&leads);
    assert_int_equal(decree_broadcast_open_with(&broadcast, &options, &extras.it, NULL), 0);
    outcome_wait(&leads);
    decree_broadcast_close(broadcast);
    assert_fence(extras);
}

static void test_the_library_is_later_than_the_headers(void **state)
{
    (void)state;
    assert_true(decree_version_number() > DECREE_VERSION_NUMBER);
}

int use_extras(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_blocking_calls_and_hand_over),
        cmocka_unit_test(test_a_member_runs_in_the_callers_loop),
        cmocka_unit_test(test_a_state_passes_through_a_buffer),
        cmocka_unit_test(test_a_log_and_a_broadcast_take_extras),
        cmocka_unit_test(test_the_library_is_later_than_the_headers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
