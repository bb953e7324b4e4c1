/* SPDX-License-Identifier: MIT */
/* test_schedule.c -- tests the journal's schedule without a disk. Each test supplies the
 * outcomes of jobs, and checks which jobs follow. */
#include "schedule_bed.h"

/* Lets the journal's owner do a write itself. The writer's timer runs out meanwhile, and the
 * writer goes back to sleep. Returns true if the end of the owner's write wakes the writer. */
static bool is_woken_after_lending(void)
{
    struct job *job;

    append(true);
    assert_non_null(job = schedule_flush(&schedule, now_ns));
    job->outcome = (struct job_outcome){.count = job->u.write.count};
    now_ns += MS;
    assert_true(sleeps(WORKER_WRITER) > now_ns);
    done(WORKER_OWNER);
    return schedule.wakes != 0;
}

static void test_a_writer_that_finds_the_segments_lent_is_woken_only_for_work(void **)
{
    assert_false(is_woken_after_lending());
    assert_int_equal(schedule.workers[WORKER_WRITER].asleep_until_ns, now_ns + IDLE_NS);
    schedule.wants_permit = true;
    assert_true(is_woken_after_lending());
    succeed(JOB_PERMIT);
}

static void test_the_owners_writes_wake_no_thread(void **)
{
    for (decree_lsn lsn = 2; lsn < 10; lsn++, now_ns += MS) {
        struct job *job;

        append(true);
        assert_non_null(job = schedule_flush(&schedule, now_ns));
        assert_int_equal(reported(), lsn - 1);
        job->outcome = (struct job_outcome){.count = job->u.write.count};
        done(WORKER_OWNER);
        assert_int_equal(reported(), lsn);
    }
    assert_int_equal(schedule.wakes, 0);
}

static void test_after_a_long_wait_the_writer_takes_over(void **)
{
    assert_false(schedule_note_wait(&schedule, now_ns - 99 * MS, now_ns));
    assert_true(schedule_note_wait(&schedule, now_ns - 100 * MS, now_ns));
    append(true);
    assert_null(schedule_flush(&schedule, now_ns));
    assert_int_equal(schedule.wakes, 1u << WORKER_WRITER);
}

static void test_records_that_nobody_awaits_are_synced_after_the_idle_time(void **)
{
    now_ns += MS;
    append(false);
    assert_int_equal(schedule.wakes, 0);
    assert_int_equal(sleeps(WORKER_WRITER), now_ns + IDLE_NS);
    now_ns += IDLE_NS;
    succeed(JOB_WRITE);
    succeed(JOB_SYNC);
    now_ns += IDLE_NS;
    succeed(JOB_SEAL);
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
}

static void test_nothing_follows_a_failed_sync(void **)
{
    append(true);
    succeed(JOB_WRITE);
    append(true);
    fail_job(WORKER_WRITER, JOB_SYNC, EIO, true);
    assert_null(schedule_flush(&schedule, now_ns));
    succeed(JOB_FAIL);
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
    assert_int_equal(reported(), 1);
    assert_true(news.has_trouble && news.trouble.fatal);
}

/* A write waits for space on a full disk. The cut of the journal must not wait behind that
 * write, because only the cut can free the space. */
static void test_a_write_on_a_full_disk_delays_no_cut(void **)
{
    struct job *job = name_checkpoint();

    append(true);
    fail_job(WORKER_WRITER, JOB_WRITE, ENOSPC, false);
    succeed(JOB_MAKE_ROOM);
    assert_int_equal(reported(), 1);
    assert_int_equal(news.trouble.system_errno, ENOSPC);
    job->outcome.is_complete = true;
    done(WORKER_CHECKPOINTS);
    (void)reported();
    assert_true(news.has_report && news.report.code == 0);
    job = take(WORKER_WRITER, JOB_CUT);
    assert_int_equal(job->u.cut.first_lsn, 1);
    assert_int_equal(job->u.cut.tail_bytes, TAIL_BYTES);
    job->outcome.bytes = 100;
    done(WORKER_WRITER);
    succeed(JOB_WRITE);
    succeed(JOB_SYNC);
    assert_int_equal(reported(), 2);
    assert_true(news.has_trouble && news.trouble.code == 0);
}

static void test_a_cut_keeps_spare_segments(void **)
{
    schedule.limits.spare_bytes = TAIL_BYTES;
    name_checkpoint()->outcome.is_complete = true;
    done(WORKER_CHECKPOINTS);
    (void)reported();
    assert_int_equal(take(WORKER_WRITER, JOB_CUT)->u.cut.spare_bytes, TAIL_BYTES);
    done(WORKER_WRITER);
}

static void test_a_failed_checkpoint_brings_no_cut(void **)
{
    schedule_checkpoint(&schedule, &(struct checkpoint_order){.cut.first_lsn = 1});
    fail_job(WORKER_CHECKPOINTS, JOB_FINISH, ENOSPC, false);
    (void)reported();
    assert_int_equal(news.report.code, DECREE_IO);
    (void)sleeps(WORKER_WRITER);
}

static void test_a_checkpoint_that_a_peer_reads_keeps_its_bytes_and_the_tail(void **)
{
    struct job *send, *finish;

    schedule_send(&schedule, &(struct send_order){.to = 2});
    send = take(WORKER_WRITER, JOB_SEND);
    finish = name_checkpoint();
    assert_int_equal(finish->u.checkpoint.read_number, UINT64_MAX);
    done(WORKER_CHECKPOINTS);
    send->outcome = (struct job_outcome){.number = 7, .digest = 9, .bytes = 3 * TAIL_BYTES};
    done(WORKER_WRITER);
    finish = take(WORKER_CHECKPOINTS, JOB_FINISH);
    assert_int_equal(finish->u.checkpoint.read_number, 7);
    finish->outcome.is_complete = true;
    done(WORKER_CHECKPOINTS);
    (void)reported();
    assert_int_equal(take(WORKER_WRITER, JOB_CUT)->u.cut.tail_bytes, 3 * TAIL_BYTES);
}

static void test_the_writer_awaits_no_maker_that_has_ended(void **)
{
    append(true);
    take(WORKER_WRITER, JOB_WRITE)->outcome.wants_segment = true;
    done(WORKER_WRITER);
    succeed(JOB_SYNC);
    take(WORKER_WRITER, JOB_ORDER_SEGMENT)->outcome.is_complete = true;
    append(false);
    schedule_stop(&schedule);
    (void)sleeps(WORKER_SEGMENTS);
    assert_true(schedule_has_ended(&schedule, WORKER_SEGMENTS));
    done(WORKER_WRITER);
    assert_false(take(WORKER_WRITER, JOB_TAKE_SEGMENT)->u.is_made);
    done(WORKER_WRITER);
    succeed(JOB_WRITE);
    succeed(JOB_SYNC);
    (void)sleeps(WORKER_WRITER);
    assert_true(schedule_has_ended(&schedule, WORKER_WRITER));
}

static void test_an_early_write_releases_values_and_reports_nothing(void **)
{
    append(false);
    schedule_write(&schedule);
    assert_int_equal(reported(), 1);
    assert_int_equal(news.released, 1);
    succeed(JOB_WRITE);
    assert_int_equal(reported(), 1);
    assert_int_equal(news.released, 2);
    assert_int_equal(sleeps(WORKER_WRITER), now_ns + IDLE_NS);
}

/* Syncs this many records after this time. Returns true if the next segment is then prepared in
 * a hurry. */
static bool hurries_after(uint64_t duration_ns, unsigned records)
{
    bool hurries;

    now_ns += duration_ns;
    while (records-- > 0)
        append(true);
    succeed(JOB_WRITE);
    succeed(JOB_SYNC);
    hurries = take(WORKER_SEGMENTS, JOB_FILL)->u.fill.hurries;
    done(WORKER_SEGMENTS);
    return hurries;
}

static void test_segments_get_no_zeros_while_records_come_quickly(void **)
{
    schedule.limits.hasty_records = 100;
    schedule.segment.state = SEGMENT_FILLING;
    assert_false(hurries_after(IDLE_NS, 100)); /* the first in a second */
    assert_true(hurries_after(IDLE_NS, 100));
    assert_true(hurries_after(IDLE_NS / 2, 1));
    assert_false(hurries_after(IDLE_NS / 2, 1));

    schedule.limits.record_bytes = 256; /* One large record now counts as many. */
    schedule.written_bytes += UINT64_C(99) * 256;
    assert_true(hurries_after(IDLE_NS, 1));
    schedule.written_bytes += UINT64_C(98) * 256;
    assert_false(hurries_after(IDLE_NS, 1));
}

/* The writer orders a new segment, and takes it after one step of its preparation. Returns true
 * if that step hurries. */
static bool next_segment_hurries(void)
{
    struct job *job;
    bool hurries;

    take(WORKER_WRITER, JOB_ORDER_SEGMENT)->outcome.is_complete = true;
    done(WORKER_WRITER);
    job = take(WORKER_SEGMENTS, JOB_FILL);
    hurries = job->u.fill.hurries;
    job->outcome.is_complete = true;
    done(WORKER_SEGMENTS);
    succeed(JOB_TAKE_SEGMENT);
    return hurries;
}

static void test_a_segment_that_a_start_finds_missing_gets_no_zeros(void **)
{
    const struct schedule_limits limits = schedule.limits;

    schedule_release(&schedule);
    schedule_init(&schedule, &limits, &(struct schedule_start){.needed_lsn = 1});
    assert_true(next_segment_hurries());
    schedule.segment.state = SEGMENT_WANTED;
    assert_false(next_segment_hurries());
}

/* One cut deletes only a few segments, so that writes need not wait for long. */
static void test_cuts_go_on_with_pauses_until_one_frees_nothing(void **)
{
    now_ns += IDLE_NS;
    succeed(JOB_SEAL);
    name_checkpoint()->outcome.is_complete = true;
    done(WORKER_CHECKPOINTS);
    (void)reported();
    for (int i = 0; i < 3; i++) {
        take(WORKER_WRITER, JOB_CUT)->outcome.bytes = 100;
        done(WORKER_WRITER);
        assert_in_range(sleeps(WORKER_WRITER), now_ns + 1, now_ns + 1000 * MS);
        now_ns = sleeps(WORKER_WRITER);
    }
    succeed(JOB_CUT);
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
}

static void test_a_tail_that_a_peer_needs_no_more_is_cut_at_once(void **)
{
    schedule_keep_tail(&schedule, UINT64_C(3) * TAIL_BYTES);
    for (uint64_t tails = 2; tails > 0; tails--) {
        (void)sleeps(WORKER_WRITER);
        schedule_keep_tail(&schedule, tails * TAIL_BYTES);
        assert_int_equal(schedule.wakes, 1u << WORKER_WRITER);
        assert_int_equal(take(WORKER_WRITER, JOB_CUT)->u.cut.tail_bytes, tails * TAIL_BYTES);
        done(WORKER_WRITER);
    }
    schedule_keep_tail(&schedule, 0); /* The journal keeps TAIL_BYTES anyway. */
    (void)sleeps(WORKER_WRITER);
}

/* A member relies on this answer before it acts on the contents of the file "members". */
static void test_the_members_count_as_kept_only_after_their_write(void **)
{
    schedule_members(&schedule, &(struct journal_members){.contents = decree_value_copy("m", 1)});
    assert_false(schedule_has_kept_members(&schedule));
    fail_job(WORKER_WRITER, JOB_MEMBERS, EMFILE, false);
    assert_false(schedule_has_kept_members(&schedule));
    now_ns += 1000 * MS;
    succeed(JOB_SEAL);
    (void)take(WORKER_WRITER, JOB_MEMBERS);
    assert_false(schedule_has_kept_members(&schedule));
    done(WORKER_WRITER);
    assert_true(schedule_has_kept_members(&schedule));
    append(true);
    fail_job(WORKER_WRITER, JOB_WRITE, EIO, true);
    assert_false(schedule_has_kept_members(&schedule));
}

static void test_a_repeated_request_for_a_sync_costs_no_second_flush(void **)
{
    append(true);
    assert_true(schedule.flush_is_due);
    assert_non_null(schedule_flush(&schedule, now_ns));
    for (decree_lsn lsn = 0; lsn <= schedule.appended; lsn++) {
        assert_true(schedule_append(&schedule, NULL, 0, lsn, now_ns));
        assert_false(schedule.flush_is_due);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_the_owners_writes_wake_no_thread),
        STORY(test_a_writer_that_finds_the_segments_lent_is_woken_only_for_work),
        STORY(test_after_a_long_wait_the_writer_takes_over),
        STORY(test_records_that_nobody_awaits_are_synced_after_the_idle_time),
        STORY(test_nothing_follows_a_failed_sync),
        STORY(test_a_write_on_a_full_disk_delays_no_cut),
        STORY(test_a_cut_keeps_spare_segments),
        STORY(test_a_failed_checkpoint_brings_no_cut),
        STORY(test_a_checkpoint_that_a_peer_reads_keeps_its_bytes_and_the_tail),
        STORY(test_the_writer_awaits_no_maker_that_has_ended),
        STORY(test_an_early_write_releases_values_and_reports_nothing),
        STORY(test_segments_get_no_zeros_while_records_come_quickly),
        STORY(test_a_segment_that_a_start_finds_missing_gets_no_zeros),
        STORY(test_cuts_go_on_with_pauses_until_one_frees_nothing),
        STORY(test_a_tail_that_a_peer_needs_no_more_is_cut_at_once),
        STORY(test_the_members_count_as_kept_only_after_their_write),
        STORY(test_a_repeated_request_for_a_sync_costs_no_second_flush),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
