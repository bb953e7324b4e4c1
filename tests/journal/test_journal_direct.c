/* SPDX-License-Identifier: MIT */
/* test_journal_direct.c -- the thread that owns the journal writes small batches itself, and the
 * journal's thread takes over when that fails. After each test the power fails, and all records
 * that were reported durable must be on the disk. */
#include <errno.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "fake_direct.h"
#include "journal_fixture.h"
#include "journal_thread.h"

#define VALUE_MAX 100u

static struct {
    struct fixture fixture;
    struct fake_direct fake;
    struct journal_thread *thread;
    struct journal *port;
    decree_lsn appended, persisted;
    uint32_t answers;
    int trouble_errno; /* the last one that was not 0 */
    atomic_int fatals;
} owner;

static void on_wake(void *context)
{
    (void)context; /* nothing to do, because the test polls */
}

static void on_fatal(void *context, const char *text)
{
    (void)context, (void)text;
    atomic_fetch_add(&owner.fatals, 1);
}

static void on_persisted(void *, decree_lsn lsn)
{
    assert_in_range(lsn, owner.persisted + 1, owner.appended);
    owner.persisted = lsn;
}

static void on_fetched(void *context, decree_node_id to, const struct decree_pvalue *pvalues,
                       uint32_t count)
{
    (void)context, (void)to, (void)pvalues, (void)count;
    owner.answers++;
}

static void on_trouble(void *context, int system_errno, const char *text)
{
    (void)context, (void)text;
    if (system_errno != 0)
        owner.trouble_errno = system_errno;
}

static int start_owner(void **)
{
    struct disk_journal_options disk = {.fs = &owner.fake.gated.fs,
                                        .directory = FIXTURE_DIRECTORY,
                                        .member_name = "n1",
                                        .member_id = 1,
                                        .segment_bytes = 8 * (uint64_t)FIXTURE_SEGMENT_BYTES,
                                        .value_bytes_max = FIXTURE_VALUE_MAX};
    struct journal_thread_options options = {
        .sink = {.persisted = on_persisted, .fetched = on_fetched, .trouble = on_trouble},
        .wake = on_wake,
        .fatal = on_fatal,
        .is_flushed = true};
    struct disk_journal *journal;

    memset(&owner, 0, sizeof(owner));
    fixture_init(&owner.fixture, 1, VALUE_MAX);
    fake_direct_init(&owner.fake, owner.fixture.disk);
    assert_int_equal(disk_journal_open(&journal, &disk, &owner.fixture.error), 0);
    assert_int_equal(disk_journal_recover(journal, NULL, NULL, &owner.fixture.error), 0);
    disk_journal_write_directly(journal);
    assert_int_equal(journal_thread_start(&owner.thread, journal, &options), 0);
    owner.port = journal_thread_port(owner.thread);
    return 0;
}

/* Checks a copy of the disk after a power failure. */
static void check_durable(decree_lsn lsn)
{
    struct fixture copy;

    fixture_init(&copy, 2, VALUE_MAX);
    fake_disk_free(copy.disk);
    pthread_mutex_lock(&owner.fake.gated.mutex);
    copy.disk = fake_disk_copy(owner.fixture.disk, lsn);
    pthread_mutex_unlock(&owner.fake.gated.mutex);
    fake_disk_crash(copy.disk);
    assert_int_equal(fixture_open(&copy), 0);
    assert_in_range(copy.restored, lsn, owner.appended);
    fixture_release(&copy);
}

static int stop_owner(void **)
{
    check_durable(owner.persisted);
    owner.port->ops->close(owner.port);
    check_durable(atomic_load(&owner.fatals) == 0 ? owner.appended : owner.persisted);
    gated_fs_release(&owner.fake.gated);
    fixture_release(&owner.fixture);
    return 0;
}

static void append(uint32_t count, bool sync)
{
    struct decree_record records[FIXTURE_BATCH_MAX];

    fixture_records(records, count, owner.appended + 1, VALUE_MAX);
    owner.appended += count;
    owner.port->ops->append(owner.port, records, count, sync ? owner.appended : 0);
    fixture_drop(records, count);
    journal_port_flush(owner.port);
}

/* Runs one turn of the journal's owner. It yields the processor to the journal's thread, as a
 * loop does when it waits. */
static void turn(void)
{
    (void)sched_yield();
    journal_thread_poll(owner.thread);
    journal_port_flush(owner.port);
}

static void await_all(void)
{
    while (owner.persisted < owner.appended)
        turn();
}

/* Appends records until the owner's thread begins a write itself, and sets the outcome of that
 * write. The owner writes by itself only soon after a sync, while the journal's thread sleeps. */
static void begin_write(int outcome)
{
    for (append(1, true); !owner.fake.is_begun; append(1, true))
        await_all();
    owner.fake.outcome = outcome;
}

static uint64_t disk_operations(enum fake_op op)
{
    uint64_t count;

    pthread_mutex_lock(&owner.fake.gated.mutex);
    count = owner.fixture.disk->counts[op];
    pthread_mutex_unlock(&owner.fake.gated.mutex);
    return count;
}

static void test_a_stalled_write_holds_up_neither_the_owner_nor_later_records(void **)
{
    decree_lsn before;

    begin_write(-EINPROGRESS);
    before = owner.persisted;
    for (int i = 0; i < 20; i++) {
        append(2, true);
        turn();
    }
    assert_int_equal(owner.persisted, before);
    owner.fake.outcome = 0;
    journal_thread_poll(owner.thread);
    assert_true(owner.persisted > before);
    check_durable(owner.persisted);
    await_all();
}

static void test_a_fetch_waits_for_the_write_and_is_answered(void **)
{
    struct decree_fetch fetch = {.to = 2, .first = 1, .last = 1};

    append(FIXTURE_BATCH_MAX, true);
    await_all();
    begin_write(-EINPROGRESS);
    owner.port->ops->fetch(owner.port, &fetch);
    for (int i = 0; i < 20; i++)
        turn();
    assert_int_equal(owner.answers, 0);
    owner.fake.outcome = 0;
    while (owner.answers == 0)
        turn();
}

static void test_the_thread_writes_records_that_nobody_waits_for_after_such_a_write(void **)
{
    begin_write(0);
    append(3, false);
    await_all();
}

static void test_a_close_waits_for_the_write(void **)
{
    begin_write(-EINPROGRESS);
    append(3, false);
}

/* The test stops the journal's thread between its write and the sync, and the power fails there. */
static void test_the_thread_repeats_a_refused_write_with_the_same_bytes(void **)
{
    decree_lsn refused;

    begin_write(-EAGAIN);
    refused = owner.appended;
    append(5, true);
    gated_fs_shut(&owner.fake.gated);
    journal_thread_poll(owner.thread);
    gated_fs_wait(&owner.fake.gated);
    assert_int_equal(owner.persisted, refused - 1);
    check_durable(owner.persisted);
    gated_fs_open(&owner.fake.gated);
    await_all();
    assert_int_equal(atomic_load(&owner.fake.repeats), 1);
    assert_int_equal(owner.trouble_errno, 0);
}

static void test_a_full_disk_is_a_pause(void **)
{
    static const int errors[] = {ENOSPC, EDQUOT};

    for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++) {
        begin_write(-errors[i]);
        atomic_store(&owner.fake.write_error, -errors[i]);
        append(5, true);
        await_all();
        /* the journal's thread has got the error too */
        assert_int_equal(atomic_load(&owner.fake.write_error), 0);
        assert_int_equal(atomic_load(&owner.fatals), 0);
    }
}

/* Fails a write with each errno in turn. The journal must fail, and must not report the last
 * record as durable. */
static void check_failed_syncs(void (*fail_write)(int error))
{
    static const int errors[] = {EIO, ENODATA, ENOLINK, ETIMEDOUT, EILSEQ, EROFS, EINVAL};

    for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++) {
        start_owner(NULL);
        fail_write(-errors[i]);
        while (journal_thread_failure(owner.thread) == NULL && owner.persisted < owner.appended)
            turn();
        assert_int_equal(owner.persisted, owner.appended - 1);
        assert_int_equal(journal_thread_failure(owner.thread)->system_errno, errors[i]);
        assert_int_equal(atomic_load(&owner.fatals), 1);
        stop_owner(NULL);
    }
}

static void test_any_other_error_of_the_owners_write_is_a_failed_sync(void **)
{
    check_failed_syncs(begin_write);
}

static void fail_write_of_thread(int error)
{
    owner.fake.begin_error = -ENOSYS;
    append(1, true);
    await_all();
    atomic_store(&owner.fake.write_error, error);
    append(1, true);
}

static void test_any_other_error_of_the_threads_write_is_a_failed_sync(void **)
{
    check_failed_syncs(fail_write_of_thread);
}

static void test_a_file_system_that_refuses_the_first_direct_write_gets_cached_ones(void **)
{
    atomic_store(&owner.fake.write_error, -EINVAL);
    append(1, true);
    await_all();
    assert_int_equal(atomic_load(&owner.fatals), 0);
}

static void test_a_kernel_without_asynchronous_writes_leaves_them_to_the_thread(void **)
{
    owner.fake.begin_error = -ENOSYS;
    while (owner.fake.begins < 3) {
        append(1, true);
        await_all();
    }
}

static void test_a_file_system_without_direct_writes_gets_cached_ones_and_syncs(void **)
{
    atomic_store(&owner.fake.attach_error, -EINVAL);
    for (int i = 0; i < 20; i++) {
        append(1, true);
        await_all();
        check_durable(owner.persisted);
    }
    assert_int_equal(owner.fake.begins, 0);
}

static void test_the_owners_writes_continue_through_several_segments(void **)
{
    struct journal_metrics metrics;
    uint64_t segments = disk_operations(FAKE_RENAME);

    while (disk_operations(FAKE_RENAME) < segments + 3) {
        append(FIXTURE_BATCH_MAX, true);
        await_all();
    }
    begin_write(0);
    await_all();
    journal_thread_metrics(owner.thread, &metrics);
    assert_int_equal(metrics.direct_batches, owner.fake.begins);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, start_owner, stop_owner)

static void test_the_owners_writes_count_in_the_metrics(void **)
{
    struct journal_metrics before, after;

    begin_write(0);
    journal_thread_metrics(owner.thread, &before);
    await_all();
    journal_thread_metrics(owner.thread, &after);
    assert_true(after.written_bytes > before.written_bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_a_stalled_write_holds_up_neither_the_owner_nor_later_records),
        STORY(test_a_fetch_waits_for_the_write_and_is_answered),
        STORY(test_the_thread_writes_records_that_nobody_waits_for_after_such_a_write),
        STORY(test_a_close_waits_for_the_write),
        STORY(test_the_thread_repeats_a_refused_write_with_the_same_bytes),
        STORY(test_a_full_disk_is_a_pause),
        cmocka_unit_test(test_any_other_error_of_the_owners_write_is_a_failed_sync),
        cmocka_unit_test(test_any_other_error_of_the_threads_write_is_a_failed_sync),
        STORY(test_a_file_system_that_refuses_the_first_direct_write_gets_cached_ones),
        STORY(test_a_kernel_without_asynchronous_writes_leaves_them_to_the_thread),
        STORY(test_a_file_system_without_direct_writes_gets_cached_ones_and_syncs),
        STORY(test_the_owners_writes_continue_through_several_segments),
        STORY(test_the_owners_writes_count_in_the_metrics),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
