/* SPDX-License-Identifier: MIT */
/* test_engine_flow.c -- a member that is behind takes as much as its link and its memory allow. */
#include "engine_inside.h"
#include "stream_bed.h"

#define LARGE_BYTES (1u << 20)

static unsigned requests;
static uint64_t widest_window;

static void lose_first_request(struct letter *letter)
{
    struct stream_message message;

    if (is_stream_message(letter, &message) && message.kind == STREAM_REQUEST)
        letter->is_lost = requests++ == 0;
}

static void a_lost_request_for_a_state_is_repeated(void **)
{
    on_letter = lose_first_request;
    (void)begin_stream();
    assert_int_equal(requests, 2);
    assert_int_equal(n5->takes, 1);
}

static void note_window(struct letter *letter)
{
    struct stream_message message;

    if (is_stream_message(letter, &message) && message.kind == STREAM_ASK)
        widest_window = max_u64(widest_window, message.number - message.index);
}

static void a_stream_widens_on_a_quick_link(void **)
{
    on_letter = note_window;
    (void)begin_stream();
    RUN_UNTIL(has_caught_up(n5));
    assert_in_range(widest_window, 2 * STREAM_PIECES_FIRST, STREAM_PIECES_MAX);
}

static void propose_large(void)
{
    static uint8_t command[LARGE_BYTES];
    struct decree_value *value;
    int outcome = 1;

    command[0] = (uint8_t)nodes[0].commands;
    value = decree_value_copy(command, sizeof(command));
    assert_int_equal(engine_propose(nodes[0].engine, value, on_done, &outcome), 0);
    decree_value_unref(value);
    RUN_UNTIL(outcome == 0);
}

static void waiting_commands_take_bounded_memory_and_do_not_block_the_repair(void **)
{
    engine_campaign(nodes[0].engine);
    RUN_UNTIL(leader_of(n5) == 1);
    n5->is_damaged = true;
    while (nodes[0].commands < BACKLOG_BYTES_MAX / LARGE_BYTES + 6)
        propose_large();
    run(2 * SECOND_NS);
    assert_in_range(n5->engine->backlog.bytes, BACKLOG_BYTES_MAX,
                    BACKLOG_BYTES_MAX + 3 * LARGE_BYTES);
    assert_true(engine_progress(n4->engine, 5).cannot_vote);
    n5->can_repair_part = true;
    RUN_UNTIL(has_caught_up(n5));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_lost_request_for_a_state_is_repeated),
        CASE(a_stream_widens_on_a_quick_link),
        CASE(waiting_commands_take_bounded_memory_and_do_not_block_the_repair),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
