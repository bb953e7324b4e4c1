/* SPDX-License-Identifier: MIT */
/* test_loop_part.c -- a part has its turns and its timer, and ends when its last hold is released. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "loop_part.h"

struct owner {
    struct loop_part part;
    unsigned turns, timers, closed;
};

static void on_turn(void *context)
{
    struct owner *owner = context;

    owner->turns++;
    if (owner->turns == 3)
        loop_part_stay_awake(&owner->part, false);
}

static void on_closed(void *context)
{
    struct owner *owner = context;

    owner->closed++;
}

static void on_timer(void *context)
{
    struct owner *owner = context;

    owner->timers++;
    loop_part_close(&owner->part, on_closed, owner);
}

static const struct loop_part_calls CALLS = {on_turn, on_timer};

/* The loop does not wait for the timer while the part is awake. */
static void test_turns_then_timer_then_end(void **)
{
    struct owner owner = {0};
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_part_start(&owner.part, &loop, &CALLS, &owner);
    loop_part_set_timer(&owner.part, 60000, 0);
    loop_part_stay_awake(&owner.part, true);
    while (loop_part_is_awake(&owner.part))
        uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(owner.turns, 3);
    assert_int_equal(owner.timers, 0);
    loop_part_set_timer(&owner.part, 1, 0);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(owner.timers, 1);
    assert_int_equal(owner.closed, 1);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void test_closed_waits_for_every_hold(void **)
{
    struct owner owner = {0};
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_part_start(&owner.part, &loop, &CALLS, &owner);
    loop_part_hold(&owner.part);
    loop_part_close(&owner.part, on_closed, &owner);
    loop_part_stay_awake(&owner.part, true);
    loop_part_set_timer(&owner.part, 1, 1);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(owner.turns + owner.timers, 0);
    assert_int_equal(owner.closed, 0);
    loop_part_let_go(&owner.part);
    assert_int_equal(owner.closed, 1);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void test_closed_waits_for_inner_part(void **)
{
    struct owner outer = {0};
    struct loop_part inner;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_part_start(&outer.part, &loop, &CALLS, &outer);
    loop_part_start(&inner, &loop, &CALLS, &outer);
    loop_part_hold(&outer.part);
    loop_part_close(&outer.part, on_closed, &outer);
    uv_run(&loop, UV_RUN_NOWAIT);
    assert_int_equal(outer.closed, 0);
    loop_part_close(&inner, loop_part_inner_closed, &outer.part);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(outer.closed, 1);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_turns_then_timer_then_end),
        cmocka_unit_test(test_closed_waits_for_every_hold),
        cmocka_unit_test(test_closed_waits_for_inner_part),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
