/* SPDX-License-Identifier: MIT */
/* test_schedule_writes.c -- tests the schedule when writes are refused, fail or wait for a segment. */
#include "schedule_bed.h"

/* ---- direct writes ---- */

static struct job *append_and_flush(void)
{
    (void)sleeps(WORKER_WRITER);
    append(true);
    return schedule_flush(&schedule, now_ns);
}

static void write_and_sync(void)
{
    succeed(JOB_WRITE);
    succeed(JOB_SYNC);
    assert_int_equal(reported(), schedule.appended);
}

static void refuse_direct_write(int error)
{
    struct job *job = append_and_flush();

    assert_non_null(job);
    job->outcome.result = error;
    done(WORKER_OWNER);
    assert_int_equal(reported(), schedule.appended - 1);
    write_and_sync();
}

static void test_sixteen_refusals_in_a_row_end_direct_writes(void **)
{
    for (int i = 0; i < 20; i++)
        refuse_direct_write(DECREE_FULL);
    for (int i = 0; i < 16; i++)
        refuse_direct_write(DECREE_IO);
    assert_null(append_and_flush());
}

static void test_a_refused_record_is_written_before_a_later_one(void **)
{
    append_and_flush()->outcome.result = DECREE_IO;
    append(false);
    done(WORKER_OWNER);
    for (decree_lsn lsn = 2; lsn <= 3; lsn++) {
        assert_int_equal(take(WORKER_WRITER, JOB_WRITE)->u.write.records->lsn, lsn);
        done(WORKER_WRITER);
        succeed(JOB_SYNC);
        assert_int_equal(reported(), lsn);
        now_ns += IDLE_NS;
    }
}

static void test_the_owner_writes_only_soon_after_a_sync(void **)
{
    now_ns += IDLE_NS;
    append(true);
    assert_null(schedule_flush(&schedule, now_ns));
    write_and_sync();
    become_idle();
    assert_null(append_and_flush());
    write_and_sync();
    assert_non_null(append_and_flush());
}

static void test_the_owner_does_not_write_through_the_page_cache(void **)
{
    append(true);
    take(WORKER_WRITER, JOB_WRITE)->outcome.is_direct = false;
    done(WORKER_WRITER);
    succeed(JOB_SYNC);
    assert_null(append_and_flush());
}

/* A direct write would make only its own records durable. */
static void test_the_owner_does_not_write_behind_unsynced_records(void **)
{
    for (int i = 0; i < 2; i++) {
        append(false);
        schedule_write(&schedule);
        succeed(JOB_WRITE);
        now_ns += MS;
    }
    assert_int_equal(sleeps(WORKER_WRITER), now_ns - 2 * MS + IDLE_NS);
    assert_null(append_and_flush());
}

static void test_a_late_request_for_a_sync_wakes_nobody(void **)
{
    append(false);
    now_ns += IDLE_NS;
    write_and_sync();
    (void)sleeps(WORKER_WRITER);
    assert_true(schedule_append(&schedule, NULL, 0, 2, now_ns));
    assert_false(schedule.flush_is_due);
    assert_null(schedule_flush(&schedule, now_ns));
    assert_int_equal(schedule.wakes, 0);
}

static void test_an_owner_that_never_flushes_wakes_the_writer_at_once(void **)
{
    schedule.is_flushed = false;
    append(true);
    assert_int_equal(schedule.wakes, 1u << WORKER_WRITER);
}

static void end_direct_write(struct job *job)
{
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
    job->outcome = (struct job_outcome){.count = 1};
    done(WORKER_OWNER);
    assert_int_equal(schedule.wakes, 1u << WORKER_WRITER);
}

static void order_members(bool flags)
{
    schedule_members(&schedule,
                     &(struct journal_members){.contents = decree_value_copy(flags ? "y" : "n", 1),
                                               .binding = flags,
                                               .repaired = flags,
                                               .recovered = flags});
}

static void test_the_end_of_a_direct_write_wakes_the_writer_for_what_has_waited(void **)
{
    struct job *job = append_and_flush();

    schedule_fetch(&schedule, &(struct decree_fetch){2, 1, 1});
    end_direct_write(job);
    succeed(JOB_FETCH);
    job = append_and_flush();
    order_members(false);
    end_direct_write(job);
    succeed(JOB_MEMBERS);
}

/* ---- the writer ---- */

static void test_a_batch_of_several_frames_has_one_sync(void **)
{
    append(false);
    append(true);
    take(WORKER_WRITER, JOB_WRITE)->outcome.count = 1;
    done(WORKER_WRITER);
    schedule_permit(&schedule);
    assert_int_equal(take(WORKER_WRITER, JOB_WRITE)->u.write.records->lsn, 3);
    done(WORKER_WRITER);
    assert_int_equal(take(WORKER_WRITER, JOB_SYNC)->u.sync.count, 2);
}

static void test_a_failed_write_is_repeated_with_pauses_of_up_to_a_second(void **)
{
    static const uint64_t pauses_ms[] = {10, 20, 40, 80, 160, 320, 640, 1000, 1000};

    append(true);
    for (size_t i = 0; i < sizeof(pauses_ms) / sizeof(*pauses_ms); i++) {
        fail_job(WORKER_WRITER, JOB_WRITE, EMFILE, false);
        assert_null(append_and_flush());
        assert_int_equal(reported(), 1);
        assert_int_equal(news.has_trouble, i == 0);
        assert_int_equal(sleeps(WORKER_WRITER), now_ns + pauses_ms[i] * MS);
        now_ns = sleeps(WORKER_WRITER);
    }
    succeed(JOB_WRITE);
    succeed(JOB_SYNC);
    assert_int_equal(reported(), 2);
    assert_true(news.has_trouble && news.trouble.code == 0);
}

static void test_a_failed_journal_takes_nothing_and_reports_the_deepest_cause(void **)
{
    append(true);
    fail_job(WORKER_WRITER, JOB_WRITE, EIO, true);
    fail_job(WORKER_WRITER, JOB_FAIL, ENOENT, true);
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
    assert_null(schedule_flush(&schedule, now_ns));
    assert_false(schedule_append(&schedule, NULL, 0, 0, now_ns));
    assert_int_equal(reported(), 1);
    assert_int_equal(news.trouble.system_errno, ENOENT);
}

static void test_later_members_inherit_the_flags_of_those_that_were_not_written(void **)
{
    struct job *job;

    append(false);
    order_members(true);
    write_and_sync();
    job = take(WORKER_WRITER, JOB_MEMBERS);
    order_members(false);
    job->outcome.result = store_error_set(&job->error, DECREE_IO, EMFILE, "it fails");
    done(WORKER_WRITER);
    now_ns += 250 * MS;
    succeed(JOB_SEAL);
    job = take(WORKER_WRITER, JOB_MEMBERS);
    assert_int_equal(job->u.members.members.contents->data[0], 'n');
    assert_true(job->u.members.members.binding);
    assert_true(job->u.members.members.repaired);
    assert_true(job->u.members.members.recovered);
}

/* ---- the next segment ---- */

static void want_segment(void)
{
    append(true);
    take(WORKER_WRITER, JOB_WRITE)->outcome.wants_segment = true;
    done(WORKER_WRITER);
    succeed(JOB_SYNC);
}

static void order_segment(void)
{
    want_segment();
    take(WORKER_WRITER, JOB_ORDER_SEGMENT)->outcome.is_complete = true;
    done(WORKER_WRITER);
}

static void lack_segment(void)
{
    append(true);
    take(WORKER_WRITER, JOB_WRITE)->outcome.lacks_segment = true;
    done(WORKER_WRITER);
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
}

static void test_a_segment_is_filled_with_pauses_until_a_write_needs_it(void **)
{
    struct job *job;

    order_segment();
    assert_false(take(WORKER_SEGMENTS, JOB_FILL)->u.fill.hurries);
    now_ns += 3 * MS;
    done(WORKER_SEGMENTS);
    want_segment();
    schedule_trim(&schedule);
    take(WORKER_WRITER, JOB_MAKE_ROOM)->outcome.bytes = 100;
    done(WORKER_WRITER);
    assert_int_equal(sleeps(WORKER_SEGMENTS), now_ns + 3 * MS);
    lack_segment();
    job = take(WORKER_SEGMENTS, JOB_FILL);
    assert_true(job->u.fill.hurries);
    job->outcome.is_complete = true;
    done(WORKER_SEGMENTS);
    assert_true(take(WORKER_WRITER, JOB_TAKE_SEGMENT)->u.is_made);
    done(WORKER_WRITER);
    write_and_sync();
}

static void test_a_segment_hurries_when_the_journal_writes_a_quarter_as_much(void **)
{
    order_segment();
    for (int step = 0; step < 4; step++) {
        struct job *job = take(WORKER_SEGMENTS, JOB_FILL);

        assert_int_equal(job->u.fill.hurries, step == 3);
        job->outcome.bytes = 8192;
        done(WORKER_SEGMENTS);
        append(true);
        take(WORKER_WRITER, JOB_WRITE)->outcome.bytes = 1024;
        done(WORKER_WRITER);
        succeed(JOB_SYNC);
        now_ns += MS;
    }
}

static void test_a_sudden_flood_of_records_hurries_a_segment_at_once(void **)
{
    schedule.limits.hasty_records = 3;
    order_segment();
    for (int i = 0; i < 3; i++)
        append(true);
    write_and_sync();
    assert_true(take(WORKER_SEGMENTS, JOB_FILL)->u.fill.hurries);
}

static void test_a_segment_beyond_the_quota_is_tried_again_after_a_second(void **)
{
    order_segment();
    fail_job(WORKER_SEGMENTS, JOB_FILL, EDQUOT, false);
    succeed(JOB_MAKE_ROOM);
    assert_false(take(WORKER_WRITER, JOB_TAKE_SEGMENT)->u.is_made);
    done(WORKER_WRITER);
    assert_int_equal(reported(), 2);
    assert_false(news.has_trouble);
    now_ns += 999 * MS;
    want_segment();
    (void)sleeps(WORKER_WRITER);
    now_ns += MS;
    order_segment();
}

static void test_a_stop_orders_no_segment(void **)
{
    want_segment();
    assert_false(schedule_has_ended(&schedule, WORKER_WRITER));
    schedule_stop(&schedule);
    (void)sleeps(WORKER_WRITER);
    assert_true(schedule_has_ended(&schedule, WORKER_WRITER));
}

static void test_a_stop_drops_the_segment_and_still_writes_the_records(void **)
{
    order_segment();
    lack_segment();
    schedule_stop(&schedule);
    assert_false(schedule_has_ended(&schedule, WORKER_WRITER));
    (void)take(WORKER_SEGMENTS, JOB_DROP_SEGMENT);
    done(WORKER_SEGMENTS);
    succeed(JOB_TAKE_SEGMENT);
    write_and_sync();
    assert_true(schedule_has_ended(&schedule, WORKER_WRITER));
}

static void test_a_failed_journal_fills_and_awaits_no_segment(void **)
{
    order_segment();
    lack_segment();
    schedule_lack_memory(&schedule);
    succeed(JOB_FAIL);
    schedule.workers[WORKER_SEGMENTS].turn = JOB_FILL;
    (void)take(WORKER_SEGMENTS, JOB_DROP_SEGMENT);
    schedule_stop(&schedule);
    assert_true(schedule_has_ended(&schedule, WORKER_WRITER));
}

static void test_a_failed_sync_is_fatal_unless_it_lacks_room_or_has_not_begun(void **)
{
    static const int causes[] = {ENOSPC, EDQUOT, EMFILE, ENFILE, ENOENT, EACCES, EIO, ETIMEDOUT};

    for (size_t i = 0; i < sizeof(causes) / sizeof(*causes); i++) {
        struct store_error error = {.code = DECREE_IO, .system_errno = causes[i]};

        assert_int_equal(store_error_of_sync(&error), DECREE_IO);
        assert_int_equal(error.fatal, causes[i] == EIO || causes[i] == ETIMEDOUT);
    }
}

static void test_members_that_go_first_overtake_later_records(void **)
{
    become_idle();
    schedule_members(&schedule, &(struct journal_members){.contents = decree_value_copy("m", 1),
                                                          .goes_first = true});
    append(true);
    succeed(JOB_MEMBERS);
    write_and_sync();
}

static void test_nothing_is_written_while_a_file_is_lost(void **)
{
    schedule.limits.check_ns = MS;
    fail_job(WORKER_SEGMENTS, JOB_CHECK, ENOENT, false);
    assert_null(append_and_flush());
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
    assert_int_equal(reported(), 1);
    assert_true(news.has_trouble && news.trouble.system_errno == ENOENT && !news.trouble.fatal);
    now_ns = sleeps(WORKER_SEGMENTS);
    take(WORKER_SEGMENTS, JOB_CHECK)->outcome.wants_renewal = true;
    done(WORKER_SEGMENTS);
    succeed(JOB_RENEW);
    write_and_sync();
    assert_true(news.has_trouble && news.trouble.code == 0);
}

static void succeed_directly(void)
{
    append_and_flush()->outcome = (struct job_outcome){.count = 1};
    done(WORKER_OWNER);
}

static void test_a_direct_write_that_succeeds_forgives_the_refusals(void **)
{
    for (int i = 0; i < 30; i++) {
        refuse_direct_write(DECREE_IO);
        if (i == 14)
            succeed_directly();
    }
    succeed_directly();
}

static void test_direct_writes_are_tried_again_after_ten_seconds(void **)
{
    for (int is_slow = 0; is_slow <= 1; is_slow++) {
        for (int i = 0; i < 16 && !is_slow; i++)
            refuse_direct_write(DECREE_IO);
        assert_int_equal(schedule_note_wait(&schedule, is_slow ? 0 : now_ns, now_ns), is_slow);
        now_ns += 10000 * MS - 1;
        append(true);
        write_and_sync();
        assert_null(append_and_flush());
        write_and_sync();
        now_ns++;
        succeed_directly();
    }
}

static void test_records_that_follow_a_refusal_join_its_batch(void **)
{
    append_and_flush()->outcome.result = DECREE_IO;
    done(WORKER_OWNER);
    append(true);
    assert_int_equal(take(WORKER_WRITER, JOB_WRITE)->u.write.count, 2);
}

static void test_a_batch_is_as_old_as_its_first_record_and_its_first_write(void **)
{
    uint64_t first_ns = now_ns;

    append(false);
    now_ns += MS;
    for (int i = 0; i < 2; i++) {
        append(false);
        assert_int_equal(sleeps(WORKER_WRITER), first_ns + IDLE_NS);
        schedule_write(&schedule);
        succeed(JOB_WRITE);
        assert_int_equal(schedule.wakes, 1u << WORKER_OWNER); /* It may drop the values now. */
        now_ns += MS;
    }
    now_ns = first_ns + IDLE_NS;
    assert_int_equal(take(WORKER_WRITER, JOB_SYNC)->u.sync.batch_ns, first_ns + MS);
}

static void test_a_write_wakes_the_owner_only_if_it_has_asked_for_that_one(void **)
{
    schedule_write(&schedule);
    append(true);
    succeed(JOB_WRITE);
    assert_int_equal(schedule.wakes, 0);
}

static void test_an_idle_writer_is_woken_for_records_and_not_for_none(void **)
{
    become_idle();
    assert_true(schedule_append(&schedule, NULL, 0, 0, now_ns));
    assert_int_equal(schedule.wakes, 0);
    append(false);
    assert_int_equal(schedule.wakes, 1u << WORKER_WRITER);
}

static void test_a_write_that_succeeds_resets_the_pauses(void **)
{
    for (int i = 0; i < 2; i++) {
        append(true);
        fail_job(WORKER_WRITER, JOB_WRITE, EMFILE, false);
        now_ns += 10 * MS;
        write_and_sync();
    }
    schedule_trim(&schedule);
    succeed(JOB_MAKE_ROOM);
    (void)reported();
    assert_false(news.has_trouble);
}

static void free_space(void)
{
    schedule_trim(&schedule);
    take(WORKER_WRITER, JOB_MAKE_ROOM)->outcome.bytes = 100;
    done(WORKER_WRITER);
}

static void test_the_members_are_retried_after_a_pause_or_when_space_is_freed(void **)
{
    become_idle();
    order_members(false);
    fail_job(WORKER_WRITER, JOB_MEMBERS, EMFILE, false);
    assert_int_equal(sleeps(WORKER_WRITER), now_ns + 250 * MS);
    free_space();
    succeed(JOB_MEMBERS);
}

static void test_a_segment_is_retried_at_once_when_space_is_freed(void **)
{
    order_segment();
    fail_job(WORKER_SEGMENTS, JOB_FILL, EMFILE, false);
    succeed(JOB_TAKE_SEGMENT);
    free_space();
    order_segment();
}

static void test_a_stop_gives_each_failed_write_one_last_attempt(void **)
{
    order_members(false);
    fail_job(WORKER_WRITER, JOB_MEMBERS, EMFILE, false);
    append(true);
    fail_job(WORKER_WRITER, JOB_WRITE, EMFILE, false);
    schedule_fetch(&schedule, &(struct decree_fetch){2, 1, 1});
    schedule_send(&schedule, &(struct send_order){.to = 2});
    schedule_stop(&schedule);
    fail_job(WORKER_WRITER, JOB_MEMBERS, EMFILE, false);
    fail_job(WORKER_WRITER, JOB_WRITE, EMFILE, false);
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
}

static void test_the_first_failure_is_the_one_that_is_reported(void **)
{
    append(true);
    fail_job(WORKER_WRITER, JOB_WRITE, EIO, true);
    schedule_lack_memory(&schedule);
    assert_int_equal(take(WORKER_WRITER, JOB_FAIL)->u.failure->system_errno, EIO);
}

static void test_a_file_that_is_lost_for_good_is_fatal_only_once_the_journal_is_closed(void **)
{
    schedule.limits.check_ns = MS;
    fail_job(WORKER_SEGMENTS, JOB_CHECK, ENOENT, true);
    (void)reported();
    assert_true(news.has_trouble && !news.trouble.fatal);
    succeed(JOB_FAIL);
    (void)reported();
    assert_true(news.has_trouble && news.trouble.fatal);
}

static void test_a_segment_is_taken_or_dropped_although_a_file_is_lost(void **)
{
    order_segment();
    (void)take(WORKER_SEGMENTS, JOB_FILL);
    done(WORKER_SEGMENTS);
    schedule.limits.check_ns = 1000 * MS;
    fail_job(WORKER_SEGMENTS, JOB_CHECK, ENOENT, false);
    schedule_stop(&schedule);
    (void)take(WORKER_SEGMENTS, JOB_DROP_SEGMENT);
    done(WORKER_SEGMENTS);
    succeed(JOB_TAKE_SEGMENT);
}

static void test_each_segment_is_compared_only_with_the_writes_of_its_own_time(void **)
{
    for (int segment = 0; segment < 2; segment++) {
        order_segment();
        for (int step = 0; step < 3; step++) {
            struct job *job = take(WORKER_SEGMENTS, JOB_FILL);

            assert_int_equal(job->u.fill.hurries, step == 2);
            job->outcome = (struct job_outcome){.bytes = 4096u << step, .is_complete = step == 2};
            done(WORKER_SEGMENTS);
            if (step == 2)
                break;
            assert_int_equal(sleeps(WORKER_SEGMENTS), now_ns + MS);
            append(true);
            take(WORKER_WRITER, JOB_WRITE)->outcome.bytes = 8192;
            done(WORKER_WRITER);
            succeed(JOB_SYNC);
            now_ns += MS;
        }
        succeed(JOB_TAKE_SEGMENT);
    }
}

static void test_the_bytes_of_a_write_count_towards_the_pace_since_the_start(void **)
{
    struct schedule_limits limits = schedule.limits;

    limits.hasty_records = 3;
    limits.record_bytes = 100;
    for (uint64_t bytes = 100; bytes <= 200; bytes += 100) {
        schedule_release(&schedule);
        schedule_init(&schedule, &limits, &(struct schedule_start){.lsn = 1000});
        now_ns = IDLE_NS;
        append(true);
        take(WORKER_WRITER, JOB_WRITE)->outcome.bytes = bytes;
        done(WORKER_WRITER);
        succeed(JOB_SYNC);
        assert_int_equal(schedule.pace.is_hasty, bytes == 200);
    }
}

static void test_an_error_forgets_the_one_before_it(void **)
{
    struct store_error error = {.fatal = true};

    assert_int_equal(store_error_set(&error, DECREE_IO, EIO, "%s fails", "it"), DECREE_IO);
    assert_string_equal(error.text, "it fails");
    assert_false(error.fatal);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_sixteen_refusals_in_a_row_end_direct_writes),
        STORY(test_a_refused_record_is_written_before_a_later_one),
        STORY(test_the_owner_writes_only_soon_after_a_sync),
        STORY(test_the_owner_does_not_write_through_the_page_cache),
        STORY(test_the_owner_does_not_write_behind_unsynced_records),
        STORY(test_a_late_request_for_a_sync_wakes_nobody),
        STORY(test_an_owner_that_never_flushes_wakes_the_writer_at_once),
        STORY(test_the_end_of_a_direct_write_wakes_the_writer_for_what_has_waited),
        STORY(test_a_batch_of_several_frames_has_one_sync),
        STORY(test_a_failed_write_is_repeated_with_pauses_of_up_to_a_second),
        STORY(test_a_failed_journal_takes_nothing_and_reports_the_deepest_cause),
        STORY(test_later_members_inherit_the_flags_of_those_that_were_not_written),
        STORY(test_a_segment_is_filled_with_pauses_until_a_write_needs_it),
        STORY(test_a_segment_hurries_when_the_journal_writes_a_quarter_as_much),
        STORY(test_a_sudden_flood_of_records_hurries_a_segment_at_once),
        STORY(test_a_segment_beyond_the_quota_is_tried_again_after_a_second),
        STORY(test_a_stop_orders_no_segment),
        STORY(test_a_stop_drops_the_segment_and_still_writes_the_records),
        STORY(test_a_failed_journal_fills_and_awaits_no_segment),
        STORY(test_a_failed_sync_is_fatal_unless_it_lacks_room_or_has_not_begun),
        STORY(test_members_that_go_first_overtake_later_records),
        STORY(test_nothing_is_written_while_a_file_is_lost),
        STORY(test_a_direct_write_that_succeeds_forgives_the_refusals),
        STORY(test_direct_writes_are_tried_again_after_ten_seconds),
        STORY(test_records_that_follow_a_refusal_join_its_batch),
        STORY(test_a_batch_is_as_old_as_its_first_record_and_its_first_write),
        STORY(test_a_write_wakes_the_owner_only_if_it_has_asked_for_that_one),
        STORY(test_an_idle_writer_is_woken_for_records_and_not_for_none),
        STORY(test_a_write_that_succeeds_resets_the_pauses),
        STORY(test_the_members_are_retried_after_a_pause_or_when_space_is_freed),
        STORY(test_a_segment_is_retried_at_once_when_space_is_freed),
        STORY(test_a_stop_gives_each_failed_write_one_last_attempt),
        STORY(test_the_first_failure_is_the_one_that_is_reported),
        STORY(test_a_file_that_is_lost_for_good_is_fatal_only_once_the_journal_is_closed),
        STORY(test_a_segment_is_taken_or_dropped_although_a_file_is_lost),
        STORY(test_each_segment_is_compared_only_with_the_writes_of_its_own_time),
        STORY(test_the_bytes_of_a_write_count_towards_the_pace_since_the_start),
        STORY(test_an_error_forgets_the_one_before_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
