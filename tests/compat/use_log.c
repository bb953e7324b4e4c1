/* SPDX-License-Identifier: MIT */
/* use_log.c -- every function of log.h, as a program calls it that was compiled for release 0.1.0. */
#include "released.h"

#include <decree/log.h>

static void done(void *argument, int error, uint64_t index)
{
    struct outcome *outcome = argument;

    outcome->error = error;
    outcome->number = index;
    sem_post(&outcome->ready);
}

static int follow(void *argument, const struct decree_log_item *item)
{
    struct outcome *outcome = argument;

    outcome->number += item->index;
    if (item->index < 3)
        return 0;
    sem_post(&outcome->ready);
    return 1;
}

static void open_log(struct decree_log **ret_log)
{
    FENCED(struct decree_log_options) options;

    fence(options);
    options.it = (struct decree_log_options){
        .node = {.value_bytes_max = 1000, .log_level = DECREE_LOG_ERROR}};
    assert_int_equal(decree_log_open(ret_log, &options.it, NULL), 0);
    assert_fence(options);
}

static void enter(struct decree_log *log, uint64_t request_id, const char *text, uint64_t index)
{
    struct outcome outcome;

    outcome_begin(&outcome);
    assert_int_equal(decree_log_propose(log, request_id, text, strlen(text), done, &outcome), 0);
    outcome_wait(&outcome);
    assert_int_equal(outcome.error, 0);
    assert_int_equal(outcome.number, index);
}

static void test_items(void **state)
{
    struct decree_log_value values[] = {{(const uint8_t *)"x", 1}, {NULL, 0}};
    struct decree_log_subscription *subscription;
    struct decree_log_batch *batch;
    struct outcome outcome;
    struct decree_log *log;
    char large[1001] = "";

    (void)state;
    open_log(&log);
    enter(log, 17, "hello", 1);
    enter(log, 18, "world", 2);
    enter(log, 17, "hello", 1);
    outcome_begin(&outcome);
    assert_int_equal(decree_log_multi_propose(log, 0, values, 2, done, &outcome), 0);
    outcome_wait(&outcome);
    assert_int_equal(outcome.number, 3);
    assert_int_equal(decree_log_propose(log, 0, large, sizeof(large), done, NULL),
                     DECREE_TOO_LARGE);
    assert_int_equal(decree_log_wait(log, 3, DECREE_LOG_FOREVER), 0);
    assert_int_equal(decree_log_last(log), 3);
    assert_int_equal(decree_log_find(log, 18), 2);
    assert_int_equal(decree_log_self(log), 1);
    assert_int_equal(decree_log_get(log, 1, 100, &batch), 0);
    assert_int_equal(batch->item_count, 3);
    assert_int_equal(batch->last, 3);
    assert_int_equal(batch->local_count, 2);
    assert_int_equal(batch->local[1].request_id, 18);
    assert_int_equal(batch->items[0].index, 1);
    assert_int_equal(batch->items[0].origin, 1);
    assert_int_equal(batch->items[0].request_id, 17);
    assert_memory_equal(batch->items[1].values[0].data, "world", 5);
    assert_int_equal(batch->items[2].value_count, 2);
    decree_log_batch_free(batch);
    outcome_begin(&outcome);
    assert_int_equal(decree_log_read(log, done, &outcome), 0);
    outcome_wait(&outcome);
    assert_int_equal(outcome.number, 3);
    outcome_begin(&outcome);
    assert_int_equal(decree_log_subscribe(log, 1, follow, &outcome, &subscription), 0);
    outcome_wait(&outcome);
    assert_int_equal(outcome.number, 1 + 2 + 3);
    decree_log_unsubscribe(subscription);
    decree_log_close(log);
}

static void test_status(void **state)
{
    FENCED(struct decree_status) status;
    struct decree_log *log;

    (void)state;
    open_log(&log);
    enter(log, 1, "a", 1);
    fence(status);
    decree_log_status(log, &status.it);
    assert_fence(status);
    assert_int_equal(status.it.leader, 1);
    decree_log_close(log);
}

int use_log(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_items),
        cmocka_unit_test(test_status),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
