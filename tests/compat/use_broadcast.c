/* SPDX-License-Identifier: MIT */
/* use_broadcast.c -- every function of broadcast.h and transport.h, as a program calls it that was
 * compiled for release 0.1.0: two members, whose frames the program carries. */
#include "released.h"

#include <decree/broadcast.h>
#include <decree/transport.h>

#define MESSAGES 20

struct member {
    struct decree_transport *transport;
    struct decree_broadcast *broadcast;
    sem_t delivered;
    char texts[MESSAGES];
    uint32_t count;
};

static struct member members[2];

static void send_frame(void *context, decree_node_id to, const uint8_t *frame, size_t size)
{
    assert_ptr_not_equal(context, &members[to - 1]);
    decree_transport_deliver(members[to - 1].transport, frame, size);
}

static void deliver(void *context, decree_node_id origin, const uint8_t *message, uint32_t size)
{
    struct member *member = context;

    assert_int_equal(size, 1);
    assert_in_range(origin, 1, 2);
    member->texts[member->count++] = (char)message[0];
    sem_post(&member->delivered);
}

static void completed(void *argument, int error)
{
    struct outcome *outcome = argument;

    outcome->error = error;
    sem_post(&outcome->ready);
}

static void has_read(void *argument, int error, decree_slot slot, void *result)
{
    assert_null(result);
    (void)slot;
    completed(argument, error);
}

static void open_member(uint32_t i)
{
    static const char *const names[] = {"ann", "bob"};
    struct member *member = &members[i];
    FENCED(struct decree_broadcast_options) options;

    fence(options);
    options.it = (struct decree_broadcast_options){.node = {.name = names[i],
                                                            .cluster = "ann,bob",
                                                            .transport = member->transport,
                                                            .heartbeat_ms = 20,
                                                            .election_ms = 200,
                                                            .value_bytes_max = 1000,
                                                            .log_level = DECREE_LOG_ERROR},
                                                   .deliver = deliver,
                                                   .context = member};
    assert_int_equal(decree_broadcast_open(&member->broadcast, &options.it, NULL), 0);
    assert_fence(options);
    assert_int_equal(decree_broadcast_self(member->broadcast), i + 1);
}

static void assert_counters(struct decree_transport *transport)
{
    FENCED(struct decree_transport_counters) counters;

    fence(counters);
    decree_transport_counters(transport, &counters.it);
    assert_fence(counters);
    assert_true(counters.it.frames_sent > 0);
    assert_true(counters.it.frames_received > 0);
    assert_int_equal(counters.it.garbage, 1);
}

static void assert_reads(struct decree_broadcast *broadcast)
{
    FENCED(struct decree_status) status;
    struct outcome outcome;

    outcome_begin(&outcome);
    assert_int_equal(decree_broadcast_read(broadcast, has_read, &outcome), 0);
    outcome_wait(&outcome);
    assert_int_equal(outcome.error, 0);
    fence(status);
    decree_broadcast_status(broadcast, &status.it);
    assert_fence(status);
    assert_in_range(status.it.leader, 1, 2);
}

static void test_messages_over_the_programs_own_transport(void **state)
{
    char large[1000] = "";

    (void)state;
    for (uint32_t i = 0; i < 2; i++) {
        struct decree_transport_options how = {send_frame, &members[i], 60000};

        assert_int_equal(sem_init(&members[i].delivered, 0, 0), 0);
        assert_int_equal(decree_transport_new(&members[i].transport, &how), 0);
        assert_int_equal(decree_transport_address(members[i].transport), 0);
    }
    for (uint32_t i = 0; i < 2; i++)
        open_member(i);
    assert_int_equal(decree_transport_address(members[1].transport), 2);
    decree_transport_deliver(members[0].transport, (const uint8_t *)"noise", 5);
    decree_transport_deliver(members[1].transport, (const uint8_t *)"noise", 5);
    for (uint32_t i = 0; i < MESSAGES; i++) {
        struct outcome outcome;
        char text = (char)('a' + i);

        outcome_begin(&outcome);
        assert_int_equal(
            decree_broadcast_send(members[i % 2].broadcast, &text, 1, completed, &outcome), 0);
        outcome_wait(&outcome);
        assert_int_equal(outcome.error, 0);
    }
    for (uint32_t i = 0; i < 2 * MESSAGES; i++)
        while (sem_wait(&members[i % 2].delivered) != 0)
            continue;
    assert_memory_equal(members[0].texts, "abcdefghijklmnopqrst", MESSAGES);
    assert_memory_equal(members[1].texts, members[0].texts, MESSAGES);
    assert_int_equal(decree_broadcast_send(members[0].broadcast, large, 1000, NULL, NULL),
                     DECREE_TOO_LARGE);
    assert_reads(members[0].broadcast);
    assert_counters(members[0].transport);
    decree_broadcast_close(members[0].broadcast);
    decree_transport_unreachable(members[1].transport, 1);
    decree_broadcast_close(members[1].broadcast);
    for (uint32_t i = 0; i < 2; i++)
        decree_transport_free(members[i].transport);
}

int use_broadcast(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_messages_over_the_programs_own_transport),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
