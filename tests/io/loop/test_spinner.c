/* SPDX-License-Identifier: MIT */
/* test_spinner.c -- tests when a loop polls instead of sleeping, with a simulated clock. It also
 * tests that a polling loop still serves its events. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "prng.h"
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

static void test_an_idle_leader_sleeps_although_heartbeats_are_answered_at_once(void **)
{
    struct spin_policy policy = {0};

    for (int beat = 0; beat < 1000; beat++) {
        spin_policy_note_wait(&policy, 100 * MS, LIMIT);
        for (int peer = 0; peer < 6; peer++) {
            spin_policy_note_wait(&policy, 50 * US, LIMIT);
            assert_false(spin_policy_spins(&policy, 0));
        }
    }
}

static void test_a_busy_loop_polls_until_several_waits_were_long(void **)
{
    struct spin_policy policy = busy_policy();

    spin_policy_note_wait(&policy, MS, LIMIT);
    assert_true(spin_policy_spins(&policy, 0));
    for (int i = 0; i < 10; i++)
        spin_policy_note_wait(&policy, MS, LIMIT);
    assert_false(spin_policy_spins(&policy, 0));
}

static void test_a_loop_that_shares_its_core_hardly_ever_polls(void **)
{
    struct spin_policy policy = busy_policy();
    uint64_t now_ns = 0;
    int spins = 0;

    for (; now_ns < 10000 * MS; now_ns += 100 * US) {
        if (!spin_policy_spins(&policy, now_ns))
            continue;
        spins++;
        now_ns += 3 * MS;
        spin_policy_note_yield(&policy, 3 * MS, now_ns);
    }
    assert_in_range(spins, 10, 20);

    /* After the core has been free for a while, one disturbance causes only a short pause. */
    now_ns += 2000 * MS;
    assert_true(spin_policy_spins(&policy, now_ns));
    for (int i = 0; i < 1000; i++)
        spin_policy_note_yield(&policy, 5 * US, now_ns += 5 * US);
    spin_policy_note_yield(&policy, 3 * MS, now_ns);
    assert_true(spin_policy_spins(&policy, now_ns + MS));
}

/* On a busy host, a loop may sleep for some time after a pause in its polling has ended. That
 * time must not count as time in which the core was free, so the pauses must keep growing. */
static void test_sleeping_does_not_show_that_the_core_is_free(void **)
{
    struct spin_policy policy = busy_policy();
    uint64_t now_ns = 0;

    for (int i = 0; i < 12; i++) {
        now_ns = policy.paused_until_ns + 50 * MS;
        spin_policy_note_yield(&policy, 3 * MS, now_ns);
    }
    assert_false(spin_policy_spins(&policy, now_ns + 900 * MS));
}

/* ---- a leader and its clients, in steps of made-up time ---- */

#define STEP (10 * US)
#define STEPS 200000u
#define CALL_STEPS 20u /* A call is answered after this many steps. */

struct clients {
    /* One client calls again after this many steps. With 0 there is no such client. */
    uint32_t think_steps;
    uint32_t random_per_second; /* So many further calls come at random times. */
};

/* Returns the percentage of the time in which the leader would poll. Each call wakes it five times:
 * at its beginning, for two writes to disks, for the answer, and for a vote that comes late. */
static uint32_t polling_percent(struct clients clients)
{
    static bool begins[STEPS];
    struct spin_policy policy = {0};
    uint64_t begun = 0, open = 0, woken_ns = 0;
    uint32_t polled_steps = 0, next_step = 100;
    struct prng prng;

    prng_init(&prng, 1);
    for (uint32_t step = 100; step < STEPS; step++) {
        const bool *begin = &begins[step], *answered = begin - CALL_STEPS;
        uint64_t now_ns = step * STEP;

        begins[step] = prng_below(&prng, 1000 * MS / STEP) < clients.random_per_second;
        if (clients.think_steps != 0 && step == next_step) {
            begins[step] = true;
            next_step += CALL_STEPS + clients.think_steps;
        }
        polled_steps += spin_policy_spins(&policy, now_ns) && now_ns - woken_ns <= LIMIT;
        if (!*begin && !answered[8] && !answered[4] && !*answered && !answered[-8])
            continue;
        begun += *begin;
        open = open + *begin - *answered;
        spin_policy_note_wait(&policy, now_ns - woken_ns, LIMIT);
        spin_policy_note_calls(&policy, begun, open, now_ns, LIMIT);
        woken_ns = now_ns;
    }
    return polled_steps * 100 / STEPS;
}

static void test_a_loop_polls_for_a_client_that_calls_again_at_once(void **)
{
    assert_in_range(polling_percent((struct clients){.think_steps = 3}), 99, 100);
    assert_in_range(polling_percent((struct clients){.think_steps = 24}), 99, 100);
    assert_in_range(polling_percent((struct clients){3, .random_per_second = 100}), 95, 100);
}

/* The client pauses for longer than the limit between its calls. But a late vote wakes the loop
 * during each pause, so each single wait is shorter than the limit. The loop must sleep
 * nevertheless. */
static void test_a_loop_sleeps_for_a_client_that_pauses_between_its_calls(void **)
{
    assert_int_equal(polling_percent((struct clients){.think_steps = 26}), 0);
}

static void test_a_loop_sleeps_for_calls_that_come_at_random_at_any_rate(void **)
{
    for (uint32_t rate = 100; rate < 60000; rate *= 2)
        assert_in_range(polling_percent((struct clients){.random_per_second = rate}), 0, 2);
}

/* A follower hears of each decision only with the next write, so it always has one call open. It
 * must measure the time between calls from its own last write to the disk instead. */
static void test_a_follower_counts_the_time_between_calls_from_its_own_write(void **)
{
    struct spin_policy policy = busy_policy();
    uint64_t now_ns = 0, slot = 0;

    while (slot < 100) {
        spin_policy_note_calls(&policy, ++slot, 1, now_ns += LIMIT - US, LIMIT);
        spin_policy_note_calls(&policy, slot, 1, now_ns += LIMIT - US, LIMIT);
    }
    assert_true(spin_policy_spins(&policy, now_ns));
    while (slot < 102)
        spin_policy_note_calls(&policy, ++slot, 1, now_ns += LIMIT, LIMIT);
    assert_false(spin_policy_spins(&policy, now_ns));
}

/* ---- a real loop ---- */

static void on_tick(uv_timer_t *timer)
{
    int *ticks = timer->data;

    if (++*ticks == 50)
        uv_close((uv_handle_t *)timer, NULL);
}

/* Each spin would last an hour if it ignored the timer. */
static void test_a_spin_ends_when_a_timer_is_due_and_the_spinner_lets_the_loop_end(void **)
{
    struct spinner spinner;
    uv_timer_t timer;
    uv_loop_t loop;
    int ticks = 0;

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

static void on_no_wake(uv_async_t *)
{
    fail();
}

/* No event ever comes. So only the callback of spinner_set_look() can end the spin, which would
 * otherwise last an hour. */
static void test_news_that_a_look_finds_end_the_spin(void **)
{
    struct spinner spinner;
    uv_async_t async;
    uv_loop_t loop;
    int looks = 0;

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

/* A loop that does not poll must not yield its core, because another program would keep the core
 * for a whole time slice. */
static void test_only_a_loop_that_polls_offers_its_core(void **)
{
    struct spinner spinner = {.policy = busy_policy()};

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
        cmocka_unit_test(test_sleeping_does_not_show_that_the_core_is_free),
        cmocka_unit_test(test_a_loop_polls_for_a_client_that_calls_again_at_once),
        cmocka_unit_test(test_a_loop_sleeps_for_a_client_that_pauses_between_its_calls),
        cmocka_unit_test(test_a_loop_sleeps_for_calls_that_come_at_random_at_any_rate),
        cmocka_unit_test(test_a_follower_counts_the_time_between_calls_from_its_own_write),
        cmocka_unit_test(test_a_spin_ends_when_a_timer_is_due_and_the_spinner_lets_the_loop_end),
        cmocka_unit_test(test_news_that_a_look_finds_end_the_spin),
        cmocka_unit_test(test_only_a_loop_that_polls_offers_its_core),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
