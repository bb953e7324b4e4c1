/* SPDX-License-Identifier: MIT */
/* test_spinner.c -- when a loop polls, in made-up time; and that a polling loop still serves its events. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "spinner.h"

#define US UINT64_C(1000)
#define MS (1000 * US)
#define LIMIT (250 * US)

static struct spin_policy busy_policy(void)
{
    struct spin_policy policy = {0};

    for (int i = 0; i < 100; i++)
        spin_policy_note_wait(&policy, 50 * US, LIMIT);
    return policy;
}

static void test_an_idle_leader_sleeps_although_heartbeats_are_answered_at_once(void **state)
{
    struct spin_policy policy = {0};

    (void)state;
    for (int beat = 0; beat < 1000; beat++) {
        spin_policy_note_wait(&policy, 100 * MS, LIMIT);
        for (int peer = 0; peer < 6; peer++) {
            spin_policy_note_wait(&policy, 50 * US, LIMIT);
            assert_false(spin_policy_spins(&policy, 0));
        }
    }
}

static void test_a_busy_loop_polls_until_several_waits_were_long(void **state)
{
    struct spin_policy policy = busy_policy();

    (void)state;
    spin_policy_note_wait(&policy, MS, LIMIT);
    assert_true(spin_policy_spins(&policy, 0));
    for (int i = 0; i < 5; i++)
        spin_policy_note_wait(&policy, MS, LIMIT);
    assert_false(spin_policy_spins(&policy, 0));
}

static void test_a_loop_that_shares_its_core_hardly_ever_polls(void **state)
{
    struct spin_policy policy = busy_policy();
    uint64_t now_ns = 0;
    int spins = 0;

    (void)state;
    for (; now_ns < 10000 * MS; now_ns += 100 * US) {
        if (!spin_policy_spins(&policy, now_ns))
            continue;
        spins++;
        now_ns += 3 * MS;
        spin_policy_note_yield(&policy, 3 * MS, now_ns);
    }
    assert_in_range(spins, 10, 20);

    now_ns += 2000 * MS; /* the core has been free for a while: one disturbance costs little */
    assert_true(spin_policy_spins(&policy, now_ns));
    spin_policy_note_yield(&policy, 3 * MS, now_ns);
    assert_true(spin_policy_spins(&policy, now_ns + MS));
}

static void on_tick(uv_timer_t *timer)
{
    int *ticks = timer->data;

    if (++*ticks == 50)
        uv_close((uv_handle_t *)timer, NULL);
}

/* Each spin would last an hour if it ignored the timer. */
static void test_a_spin_ends_when_a_timer_is_due_and_the_spinner_lets_the_loop_end(void **state)
{
    struct spinner spinner;
    uv_timer_t timer;
    uv_loop_t loop;
    int ticks = 0;

    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    spinner_start(&spinner, &loop);
    spinner_set_limit(&spinner, 3600000 * MS);
    spinner.policy = busy_policy();
    uv_timer_init(&loop, &timer);
    timer.data = &ticks;
    uv_timer_start(&timer, on_tick, 1, 1);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(ticks, 50);
    spinner_close(&spinner);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static bool third_look_has_news(void *context)
{
    uv_handle_t *handle = context;
    int *looks = handle->data;

    if (++*looks == 3)
        uv_close(handle, NULL);
    return *looks == 3;
}

static void on_no_wake(uv_async_t *async)
{
    (void)async;
    fail();
}

/* No event ever comes, so the spin would last an hour. */
static void test_news_that_a_look_finds_end_the_spin(void **state)
{
    struct spinner spinner;
    uv_async_t async;
    uv_loop_t loop;
    int looks = 0;

    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    spinner_start(&spinner, &loop);
    assert_int_equal(uv_async_init(&loop, &async, on_no_wake), 0);
    async.data = &looks;
    (void)uv_run(&loop, UV_RUN_NOWAIT); /* a turn with new descriptors has no spin */
    spinner_set_limit(&spinner, 3600000 * MS);
    spinner.policy = busy_policy();
    spinner_set_look(&spinner, third_look_has_news, &async);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(looks, 3);
    spinner_close(&spinner);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* Another program would keep an offered core for a whole time slice. */
static void test_only_a_loop_that_polls_offers_its_core(void **state)
{
    struct spinner spinner = {.policy = busy_policy()};

    (void)state;
    assert_false(spinner_offer(&spinner));
    spinner_set_limit(&spinner, LIMIT);
    assert_true(spinner_offer(&spinner));
    spinner.policy.paused_until_ns = UINT64_MAX;
    assert_false(spinner_offer(&spinner));
    spinner.policy = (struct spin_policy){0};
    assert_false(spinner_offer(&spinner));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_idle_leader_sleeps_although_heartbeats_are_answered_at_once),
        cmocka_unit_test(test_a_busy_loop_polls_until_several_waits_were_long),
        cmocka_unit_test(test_a_loop_that_shares_its_core_hardly_ever_polls),
        cmocka_unit_test(test_a_spin_ends_when_a_timer_is_due_and_the_spinner_lets_the_loop_end),
        cmocka_unit_test(test_news_that_a_look_finds_end_the_spin),
        cmocka_unit_test(test_only_a_loop_that_polls_offers_its_core),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
