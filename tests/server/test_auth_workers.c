/* SPDX-License-Identifier: MIT */
/* test_auth_workers.c -- the queue of the threads that hash passwords: order, bound, and closing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "auth_workers.h"

#define JOBS (AUTH_JOBS_MAX + 2)

static struct {
    uv_loop_t loop;
    struct loop_part part;
    struct auth_workers workers;
    unsigned ended;
    struct test_job {
        struct auth_job job;
        unsigned runs, place;
        enum auth_job_outcome outcome;
        bool is_gone;
    } jobs[JOBS];
} world;

static uv_sem_t running, released;

static void count_run(void *data)
{
    ++*(unsigned *)data;
}

static void run_until_released(void *data)
{
    uv_sem_post(&running);
    uv_sem_wait(&released);
    count_run(data);
    uv_sem_post(&running);
}

static bool is_wanted(struct auth_job *job)
{
    return !((struct test_job *)job)->is_gone;
}

static void on_done(struct auth_job *base, enum auth_job_outcome outcome)
{
    struct test_job *job = (struct test_job *)base;

    assert_int_equal(job->outcome, 0);
    job->outcome = outcome;
    job->place = world.ended++;
}

static void add_job(unsigned index, uint64_t lane, void (*run)(void *data))
{
    struct test_job *job = &world.jobs[index];

    job->job = (struct auth_job){.lane = lane,
                                 .data = &job->runs,
                                 .size = sizeof(job->runs),
                                 .run = run,
                                 .may_be_abandoned = run == run_until_released,
                                 .is_wanted = is_wanted,
                                 .done = on_done};
    auth_workers_add(&world.workers, &job->job);
}

static void world_open(uint32_t threads)
{
    static const struct loop_part_calls calls = {NULL, NULL};

    memset(&world, 0, sizeof(world));
    uv_loop_init(&world.loop);
    loop_part_start(&world.part, &world.loop, &calls, NULL);
    auth_workers_start(&world.workers, &world.loop, &world.part, threads);
}

static void on_closed(void *) {}

static void world_close(void)
{
    auth_workers_close(&world.workers);
    loop_part_close(&world.part, on_closed, NULL);
    uv_run(&world.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&world.loop), 0);
}

static void test_a_flood_delays_and_loses_only_its_own_jobs(void **)
{
    world_open(1);
    for (unsigned i = 0; i < JOBS; i++)
        add_job(i, i == JOBS - 1, count_run);
    assert_int_equal(world.ended, 1);
    assert_int_equal(world.jobs[JOBS - 2].outcome, AUTH_JOB_NO_ROOM);
    for (unsigned i = 20; i < JOBS - 1; i++)
        world.jobs[i].is_gone = true;
    while (world.ended < JOBS)
        uv_run(&world.loop, UV_RUN_ONCE);
    assert_int_equal(world.jobs[JOBS - 1].place, 3);
    for (unsigned i = 0; i < JOBS; i++)
        assert_int_equal(world.jobs[i].runs, !world.jobs[i].is_gone);
    world_close();
}

static void test_a_client_at_the_host_of_a_flood_does_not_wait_for_all_of_it(void **)
{
    world_open(1);
    for (unsigned i = 0; i <= 200; i++)
        add_job(i, 0, count_run);
    while (world.ended <= 200)
        uv_run(&world.loop, UV_RUN_ONCE);
    assert_int_equal(world.jobs[200].place, 1);
    for (unsigned i = 0; i <= 200; i++)
        assert_int_equal(world.jobs[i].runs, 1);
    world_close();
}

static void test_closing_does_not_wait_for_a_long_job(void **)
{
    uv_sem_init(&running, 0);
    uv_sem_init(&released, 0);
    world_open(AUTH_WORKERS_MAX);
    add_job(0, 0, run_until_released);
    uv_sem_wait(&running);
    for (unsigned i = 1; i < 50; i++)
        add_job(i, 0, count_run);
    while (world.ended < 20)
        uv_run(&world.loop, UV_RUN_ONCE);
    world_close();
    assert_int_equal(world.ended, 50);
    assert_int_equal(world.jobs[0].outcome, AUTH_JOB_STOPPED);
    uv_sem_post(&released);
    uv_sem_wait(&running);
    assert_int_equal(world.jobs[0].runs, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_flood_delays_and_loses_only_its_own_jobs),
        cmocka_unit_test(test_a_client_at_the_host_of_a_flood_does_not_wait_for_all_of_it),
        cmocka_unit_test(test_closing_does_not_wait_for_a_long_job),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
