/* SPDX-License-Identifier: MIT */
/* test_snapshot_sum.c -- the sum covers every byte once and in order, whenever and however its jobs end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "etcd_fakes.h"
#include "snapshot_sum.h"

#define BATCH SNAPSHOT_SUM_BATCH_BYTES

static struct {
    struct auth_job *job;
    bool refuses;
    unsigned rests;
} worker;

static void end_job(void)
{
    struct auth_job *job = worker.job;
    bool runs = !worker.refuses && job->is_wanted(job);

    worker.job = NULL;
    if (runs)
        job->run(job->data);
    job->done(job, runs ? AUTH_JOB_DONE : worker.refuses ? AUTH_JOB_NO_ROOM : AUTH_JOB_SKIPPED);
}

static void add_job(void *context, enum auth_job_kind kind, struct auth_job *job)
{
    (void)context, (void)kind;
    assert_null(worker.job);
    worker.job = job;
    if (worker.refuses)
        end_job();
}

static const struct etcd_ports PORTS = {.add_job = add_job, .crypto = &etcd_fake_crypto};

static void rested(void *)
{
    worker.rests++;
}

static struct snapshot_sum *begin(bool refuses)
{
    worker.refuses = refuses;
    worker.rests = 0;
    return snapshot_sum_new(&PORTS, rested, NULL);
}

/* Adds the same bytes to the sum, and to a plain one. */
static void add(struct snapshot_sum *sum, struct sha256 *plain, int byte, size_t size)
{
    assert_true(snapshot_sum_make_room(sum));
    etcd_fake_crypto.sum_add(plain, memset(snapshot_sum_buffer(sum), byte, size), size);
    snapshot_sum_grew(sum, size);
}

static void end(struct snapshot_sum *sum, struct sha256 *plain)
{
    uint8_t expected[SHA256_BYTES];

    etcd_fake_crypto.sum_end(plain, expected);
    snapshot_sum_end(sum);
    assert_memory_equal(snapshot_sum_buffer(sum), expected, SHA256_BYTES);
    snapshot_sum_free(sum);
    etcd_fake_crypto.sum_free(plain);
}

static void test_a_late_thread_still_finds_its_batch(void **)
{
    struct snapshot_sum *sum = begin(false);
    struct sha256 *plain = etcd_fake_crypto.sum_new();

    add(sum, plain, 0, BATCH);
    for (int i = 1; i <= 3; i++) {
        add(sum, plain, i, BATCH);
        assert_true(snapshot_sum_is_busy(sum));
        assert_false(snapshot_sum_make_room(sum));
        end_job();
        assert_int_equal(worker.rests, i);
    }
    end(sum, plain);
}

static void test_the_caller_computes_what_no_thread_takes(void **)
{
    struct snapshot_sum *sum = begin(true);
    struct sha256 *plain = etcd_fake_crypto.sum_new();

    add(sum, plain, 1, BATCH);
    add(sum, plain, 2, BATCH);
    add(sum, plain, 3, 4096);
    end(sum, plain);
}

static void test_a_job_outlasts_its_snapshot(void **)
{
    struct snapshot_sum *sum = begin(false);

    snapshot_sum_grew(sum, BATCH);
    assert_true(snapshot_sum_make_room(sum));
    snapshot_sum_free(sum);
    assert_false(worker.job->is_wanted(worker.job));
    worker.job->run(worker.job->data); /* as if it had begun earlier */
    end_job();
    assert_int_equal(worker.rests, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_late_thread_still_finds_its_batch),
        cmocka_unit_test(test_the_caller_computes_what_no_thread_takes),
        cmocka_unit_test(test_a_job_outlasts_its_snapshot),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
