/* SPDX-License-Identifier: MIT */
/* test_tasks.c -- tests the scheduler of tasks: their order, the time budget of a turn, when the
 * next turn is due, and stopping. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "tasks.h"

#define MS_NS UINT64_C(1000000)

static struct world {
    struct tasks tasks;
    struct worker {
        struct task task;
        unsigned runs_left;
        uint64_t cost_ns;
        bool is_bulk;
    } workers[5];
    uint64_t now_ns, writes, rest_ms;
    unsigned wakes, slices;
    char trace[32]; /* a to e: a worker has run; A to E: it was dropped */
} world;

static uint64_t read_ns(void *context)
{
    return ((struct world *)context)->now_ns;
}

static uint64_t read_ms(void *context)
{
    return read_ns(context) / MS_NS;
}

static void wake(void *context)
{
    ((struct world *)context)->wakes++;
}

static void run(struct task *task)
{
    struct worker *worker = list_owner(task, struct worker, task);

    world.trace[strlen(world.trace)] = (char)('a' + (worker - world.workers));
    if (worker->is_bulk) {
        tasks_note_bulk(&world.tasks, world.writes);
        world.slices = tasks_bulk_slices(&world.tasks, 3);
        tasks_shorten_turn(&world.tasks);
    }
    world.now_ns += worker->cost_ns;
    if (worker->is_bulk)
        world.rest_ms = tasks_rest_ms(&world.tasks, world.now_ns - worker->cost_ns);
    if (worker->runs_left-- > 1)
        tasks_add(&world.tasks, task);
}

static void drop(struct task *task)
{
    world.trace[strlen(world.trace)] = (char)('A' + (list_owner(task, struct worker, task) -
                                                     world.workers));
}

static struct task *task_of(char name)
{
    return &world.workers[name - 'a'].task;
}

static void open_world(uint32_t steps_max)
{
    world = (struct world){.now_ns = 1000 * MS_NS};
    tasks_init(&world.tasks, &(struct task_clock){&world, read_ms, read_ns, wake}, steps_max);
    for (size_t i = 0; i < 5; i++) {
        task_init(&world.workers[i].task, run, drop);
        world.workers[i].runs_left = 1;
    }
}

static const char *turn(void)
{
    memset(world.trace, 0, sizeof(world.trace));
    tasks_turn(&world.tasks);
    return world.trace;
}

static void test_a_round_runs_each_task_once_in_order(void **)
{
    open_world(0);
    world.workers[1].runs_left = 2;
    tasks_add(&world.tasks, task_of('b'));
    tasks_add(&world.tasks, task_of('a'));
    tasks_add(&world.tasks, task_of('b'));
    assert_int_equal(world.wakes, 1);
    assert_string_equal(turn(), "ba");
    assert_int_equal(tasks_next_ms(&world.tasks), 0);
    assert_string_equal(turn(), "b");
    assert_true(tasks_next_ms(&world.tasks) == TASKS_NEVER);
}

static void test_the_budget_ends_a_turn_and_starves_nobody(void **)
{
    for (uint32_t steps_max = 0; steps_max <= 2; steps_max += 2) {
        open_world(steps_max);
        for (size_t i = 0; i < 3; i++) {
            world.workers[i].runs_left = 2;
            world.workers[i].cost_ns = steps_max == 0 ? 600000 : 0;
            tasks_add(&world.tasks, &world.workers[i].task);
        }
        assert_string_equal(turn(), "ab");
        assert_int_equal(tasks_next_ms(&world.tasks), 0);
        assert_string_equal(turn(), "c");
        assert_string_equal(turn(), "ab");
    }
}

static void test_waiting_tasks_cause_no_early_turn(void **)
{
    open_world(0);
    tasks_add_in(&world.tasks, task_of('a'), 50);
    tasks_add_in(&world.tasks, task_of('b'), 30);
    assert_int_equal(world.wakes, 2);
    tasks_add_later(&world.tasks, task_of('c'));
    assert_int_equal(tasks_next_ms(&world.tasks), 1030);
    assert_string_equal(turn(), "c");
    tasks_poll(&world.tasks, task_of('c'));
    assert_int_equal(tasks_next_ms(&world.tasks), 1000 + TASKS_POLL_MS);
    assert_string_equal(turn(), "");
    world.now_ns += 30 * MS_NS;
    assert_string_equal(turn(), "bc");
    assert_int_equal(tasks_next_ms(&world.tasks), 1050);
    task_cancel(task_of('a'));
    assert_true(tasks_next_ms(&world.tasks) == TASKS_NEVER);
}

static void begin_long_round(void)
{
    open_world(1);
    for (size_t i = 0; i < 3; i++) {
        world.workers[i].runs_left = 9;
        tasks_add(&world.tasks, &world.workers[i].task);
    }
    assert_string_equal(turn(), "a");
}

static void test_timers_do_not_wait_for_the_round(void **)
{
    begin_long_round();
    tasks_add_in(&world.tasks, task_of('d'), 5);
    tasks_add_in(&world.tasks, task_of('e'), 4);
    world.now_ns += 5 * MS_NS;
    assert_string_equal(turn(), "edb");
    assert_string_equal(turn(), "c");
}

static void test_tasks_that_try_again_share_the_turns_with_the_round(void **)
{
    char order[9] = "";

    begin_long_round();
    tasks_poll(&world.tasks, task_of('e'));
    world.now_ns += TASKS_POLL_MS * MS_NS;
    for (size_t i = 0; i < 8; i++) {
        if (!task_is_queued(task_of('d')))
            tasks_add_later(&world.tasks, task_of('d'));
        order[i] = turn()[0];
    }
    assert_string_equal(order, "ebdcdadb");
}

static void test_a_stop_drops_all_that_do_not_outlast_it(void **)
{
    open_world(0);
    task_of('c')->outlasts_stop = true;
    tasks_add(&world.tasks, task_of('a'));
    tasks_add_in(&world.tasks, task_of('b'), 5);
    tasks_poll(&world.tasks, task_of('c'));
    tasks_stop(&world.tasks);
    tasks_poll(&world.tasks, task_of('a'));
    assert_string_equal(world.trace, "ABA");
    assert_string_equal(turn(), "c");
}

static unsigned pauses_in(unsigned turns)
{
    unsigned pauses = 0;

    for (unsigned i = 0; i < turns; i++) {
        assert_string_equal(turn(), "a");
        pauses += tasks_take_pause(&world.tasks);
    }
    return pauses;
}

static void test_bulk_work_pauses_only_while_clients_write(void **)
{
    open_world(0);
    world.workers[0].runs_left = 1000;
    world.workers[0].cost_ns = MS_NS / 10;
    tasks_add(&world.tasks, task_of('a'));
    world.writes++;
    assert_int_equal(pauses_in(30), 0);
    world.workers[0].is_bulk = true;
    assert_int_equal(pauses_in(30), 10);
    world.now_ns += 1000 * MS_NS;
    assert_int_equal(pauses_in(30), 0);
    world.writes++;
    assert_int_equal(pauses_in(30), 10);
}

static unsigned slices_after(uint64_t other_work_ns)
{
    world.now_ns += other_work_ns;
    assert_string_equal(turn(), "a");
    return world.slices;
}

static void test_bulk_work_is_brief_beside_few_writes_and_keeps_up_with_many(void **)
{
    open_world(0);
    world.workers[0].runs_left = 1000;
    world.workers[0].cost_ns = MS_NS / 2;
    world.workers[0].is_bulk = true;
    tasks_add(&world.tasks, task_of('a'));
    world.writes++;
    (void)turn();
    assert_int_equal(slices_after(MS_NS / 10), 1);
    assert_int_equal(slices_after(MS_NS / 2), 2);
    assert_int_equal(slices_after(5 * MS_NS), 3);
    assert_int_equal(slices_after(0), 1);
    (void)slices_after(1000 * MS_NS);
    assert_int_equal(slices_after(0), 3);
}

/* Runs 300 turns with 0.1 ms of work each, and returns the sum of the pauses that they ask for. */
static uint64_t rests_ms(uint64_t writes, uint64_t other_work_ns)
{
    uint64_t sum_ms = 0;

    for (int i = 0; i < 300; i++) {
        world.writes += writes;
        (void)turn();
        sum_ms += world.rest_ms;
        world.now_ns += world.rest_ms * MS_NS + other_work_ns;
    }
    return sum_ms;
}

static void test_patient_work_has_a_third_of_the_time_while_clients_write(void **)
{
    open_world(0);
    world.workers[0].runs_left = 10000;
    world.workers[0].cost_ns = MS_NS / 10;
    world.workers[0].is_bulk = true;
    tasks_add(&world.tasks, task_of('a'));
    assert_int_equal(rests_ms(0, 0), 0);
    assert_in_range(rests_ms(1, 0), 59, 60);
    assert_in_range(rests_ms(1, MS_NS / 10), 30, 33); /* other work shortens the pauses */
    assert_int_equal(rests_ms(1, MS_NS / 5), 0);
    world.workers[0].cost_ns = 1000 * MS_NS;
    (void)turn();
    assert_int_equal(world.rest_ms, 10);
}

static void test_many_bulk_tasks_delay_a_write_no_more_than_one(void **)
{
    open_world(0);
    for (size_t i = 0; i < 5; i++) {
        world.workers[i].runs_left = 100;
        world.workers[i].cost_ns = MS_NS / 10;
        world.workers[i].is_bulk = true;
        tasks_add(&world.tasks, &world.workers[i].task);
    }
    assert_string_equal(turn(), "abcde");
    world.writes++;
    assert_string_equal(turn(),
                        "abcde"); /* The turn that first sees a write has its full length. */
    assert_string_equal(turn(), "a");
    assert_string_equal(turn(), "b");
    world.now_ns += MS_NS; /* Other work earns a longer turn. */
    assert_string_equal(turn(), "cde");
}

static void test_timed_tasks_share_a_wake_up(void **)
{
    open_world(0);
    tasks_add_in(&world.tasks, task_of('a'), 1000);
    assert_int_equal(tasks_latest_ms(&world.tasks), 2025);
    world.now_ns = 1990 * MS_NS;
    tasks_add_in(&world.tasks, task_of('b'), 12); /* It is due after a, but can wait less. */
    assert_int_equal(world.wakes, 2);
    assert_int_equal(tasks_next_ms(&world.tasks), 2000);
    assert_int_equal(tasks_latest_ms(&world.tasks), 2005);
    assert_string_equal(turn(), "");
    world.now_ns = 2005 * MS_NS;
    assert_string_equal(turn(), "ab");
    assert_true(tasks_latest_ms(&world.tasks) == TASKS_NEVER);
    tasks_add_first(&world.tasks, task_of('a'));
    assert_int_equal(tasks_latest_ms(&world.tasks), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_round_runs_each_task_once_in_order),
        cmocka_unit_test(test_bulk_work_pauses_only_while_clients_write),
        cmocka_unit_test(test_bulk_work_is_brief_beside_few_writes_and_keeps_up_with_many),
        cmocka_unit_test(test_patient_work_has_a_third_of_the_time_while_clients_write),
        cmocka_unit_test(test_the_budget_ends_a_turn_and_starves_nobody),
        cmocka_unit_test(test_waiting_tasks_cause_no_early_turn),
        cmocka_unit_test(test_timers_do_not_wait_for_the_round),
        cmocka_unit_test(test_tasks_that_try_again_share_the_turns_with_the_round),
        cmocka_unit_test(test_many_bulk_tasks_delay_a_write_no_more_than_one),
        cmocka_unit_test(test_timed_tasks_share_a_wake_up),
        cmocka_unit_test(test_a_stop_drops_all_that_do_not_outlast_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
