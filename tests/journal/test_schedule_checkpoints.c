/* SPDX-License-Identifier: MIT */
/* test_schedule_checkpoints.c -- tests when the schedule wants a checkpoint, and how it writes and sends one. */
#include "schedule_bed.h"

#define MIB (UINT64_C(1) << 20)
#define SECOND (1000 * MS)

/* ---- when a checkpoint is due ---- */

static bool is_due(bool is_smaller)
{
    (void)reported();
    return checkpoint_policy_is_ripe(&schedule.policy, is_smaller) &&
           checkpoint_policy_is_due(&schedule.policy, is_smaller, now_ns);
}

static bool is_due_at(uint64_t bytes)
{
    append(true);
    succeed(JOB_WRITE);
    take(WORKER_WRITER, JOB_SYNC)->outcome.sizes = (struct journal_sizes){.replay_bytes = bytes,
                                                                          .grown_bytes = bytes};
    done(WORKER_WRITER);
    return is_due(false);
}

static void complete_checkpoint(uint64_t bytes)
{
    name_checkpoint()->outcome = (struct job_outcome){.is_complete = true, .bytes = bytes};
    done(WORKER_CHECKPOINTS);
    assert_false(is_due(true)); /* The sizes are out of date until the cut. */
    succeed(JOB_CUT);
}

static void test_the_journal_may_grow_by_an_eighth_of_the_state_within_bounds(void **)
{
    static const uint64_t cases[][2] = {{1, 64}, {800, 100}, {8000, 192}};

    for (int i = 0; i < 3; i++) {
        complete_checkpoint(cases[i][0] * MIB);
        assert_false(is_due_at(cases[i][1] * MIB));
        assert_true(is_due_at(cases[i][1] * MIB + 1));
    }
}

static void test_a_bulk_load_delays_neither_an_urgent_checkpoint_nor_a_chosen_size(void **)
{
    schedule.policy.state_bytes = 100 * MIB;
    assert_false(is_due_at(100 * MIB));
    assert_true(is_due(true));
    schedule.policy.chosen_bytes = 110 * MIB;
    assert_false(is_due_at(110 * MIB));
    assert_true(is_due_at(110 * MIB + 1));
}

static void test_after_a_failure_it_waits_for_growth_or_if_urgent_for_half_a_minute(void **)
{
    assert_true(is_due_at(100 * MIB));
    schedule_checkpoint(&schedule, &(struct checkpoint_order){.cut.first_lsn = 1});
    fail_job(WORKER_CHECKPOINTS, JOB_FINISH, ENOSPC, false);
    now_ns += 29 * SECOND;
    assert_false(is_due(true));
    now_ns += SECOND;
    assert_true(is_due(true));
    assert_false(is_due_at(116 * MIB));
    assert_true(is_due_at(116 * MIB + 1));
}

static void test_damage_that_a_reader_finds_makes_one_due(void **)
{
    schedule_send(&schedule, &(struct send_order){.to = 2});
    take(WORKER_WRITER, JOB_SEND)->outcome.is_damaged = true;
    done(WORKER_WRITER);
    assert_true(is_due(false));
    complete_checkpoint(1);
    assert_false(is_due(false));
    schedule_fetch(&schedule, &(struct decree_fetch){2, 1, 1});
    take(WORKER_WRITER, JOB_FETCH)->outcome.sizes.replays_damage = true;
    done(WORKER_WRITER);
    assert_true(is_due(false));
}

static void test_files_are_checked_until_the_stop(void **)
{
    schedule.limits.check_ns = SECOND;
    for (int is_missing = 0; is_missing <= 1; is_missing++) {
        take(WORKER_SEGMENTS, JOB_CHECK)->outcome.is_damaged = is_missing;
        done(WORKER_SEGMENTS);
        assert_int_equal(is_due(false), is_missing);
        assert_int_equal(sleeps(WORKER_SEGMENTS), now_ns + SECOND);
        now_ns += SECOND;
    }
    schedule_stop(&schedule);
    assert_int_equal(sleeps(WORKER_SEGMENTS), SCHEDULE_NEVER);
}

static void test_a_permission_that_fails_is_retried_and_warned_of_after_a_minute(void **)
{
    become_idle();
    schedule_permit(&schedule);
    fail_job(WORKER_WRITER, JOB_PERMIT, ENOSPC, false);
    assert_false(checkpoint_policy_warns(&schedule.policy, now_ns));
    schedule_permit(&schedule);
    assert_int_equal(sleeps(WORKER_WRITER), now_ns + 60 * SECOND);
    schedule_permit(&schedule);
    assert_int_equal(schedule.wakes, 0);
    now_ns += 60 * SECOND;
    assert_false(checkpoint_policy_warns(&schedule.policy, now_ns - 1));
    assert_true(checkpoint_policy_warns(&schedule.policy, now_ns));
    assert_false(checkpoint_policy_warns(&schedule.policy, now_ns));
    succeed(JOB_PERMIT);
    schedule_permit(&schedule);
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
}

/* ---- writing ---- */

/* Ends a step that has flushed for 5 ms. */
static void end_flush(struct job *job)
{
    job->outcome.is_named = job->outcome.has_flushed = true;
    now_ns += 5 * MS;
    done(WORKER_CHECKPOINTS);
}

static void fill_disk(void)
{
    append(true);
    fail_job(WORKER_WRITER, JOB_WRITE, ENOSPC, false);
}

static void test_a_checkpoint_pauses_only_beside_a_busy_journal(void **)
{
    end_flush(name_checkpoint());
    assert_int_equal(sleeps(WORKER_CHECKPOINTS), now_ns + 5 * MS);
    now_ns += 100 * MS;
    end_flush(take(WORKER_CHECKPOINTS, JOB_FINISH));
    (void)take(WORKER_CHECKPOINTS, JOB_FINISH);
}

static void test_a_full_disk_finishes_a_named_checkpoint_at_once(void **)
{
    end_flush(name_checkpoint());
    fill_disk();
    assert_int_equal(take(WORKER_CHECKPOINTS, JOB_FINISH)->u.checkpoint.read_number, UINT64_MAX);
}

static void test_a_full_disk_drops_a_checkpoint_without_a_name(void **)
{
    const struct decree_value piece = {.size = 3, .data = (const uint8_t *)"DSUM"};

    schedule_checkpoint(&schedule, &(struct checkpoint_order){.piece = &piece, .first = true});
    (void)take(WORKER_CHECKPOINTS, JOB_PIECE);
    done(WORKER_CHECKPOINTS);
    (void)reported();
    schedule_checkpoint(&schedule, &(struct checkpoint_order){.cut.first_lsn = 1});
    fill_disk();
    (void)take(WORKER_CHECKPOINTS, JOB_DROP_CHECKPOINT);
    done(WORKER_CHECKPOINTS);
    (void)take(WORKER_CHECKPOINTS, JOB_FINISH);
}

static void test_a_stop_leaves_a_named_checkpoint_alone(void **)
{
    end_flush(name_checkpoint());
    schedule_stop(&schedule);
    assert_int_equal(sleeps(WORKER_CHECKPOINTS), SCHEDULE_NEVER);
}

static void test_spare_segments_go_after_ten_idle_seconds(void **)
{
    schedule.limits.spare_bytes = TAIL_BYTES;
    become_idle();
    complete_checkpoint(1);
    assert_int_equal(sleeps(WORKER_WRITER), now_ns - IDLE_NS + 10 * SECOND);
    now_ns = sleeps(WORKER_WRITER);
    assert_int_equal(take(WORKER_WRITER, JOB_CUT)->u.cut.spare_bytes, 0);
    done(WORKER_WRITER);
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
}

/* ---- reading for peers ---- */

static struct job *begin_piece(decree_node_id to, uint64_t digest)
{
    struct job *job;

    schedule_send(&schedule, &(struct send_order){.to = to, .digest = digest});
    job = take(WORKER_WRITER, JOB_SEND);
    job->outcome = (struct job_outcome){.number = 7, .digest = 9};
    return job;
}

/* A peer asks for a piece, a second later. With the digest 0 it begins anew. */
static bool reopens_for(decree_node_id to, uint64_t digest)
{
    bool reopens;

    now_ns += SECOND;
    reopens = begin_piece(to, digest)->u.send.reopens;
    done(WORKER_WRITER);
    return reopens;
}

static void fetch_for(decree_node_id to, uint32_t found)
{
    now_ns += SECOND;
    schedule_fetch(&schedule, &(struct decree_fetch){to, 1, 1});
    take(WORKER_WRITER, JOB_FETCH)->outcome.count = found;
    done(WORKER_WRITER);
}

static void test_a_checkpoint_stays_open_while_its_reader_advances(void **)
{
    become_idle();
    assert_true(reopens_for(2, 0));
    assert_false(reopens_for(2, 9));
    assert_false(reopens_for(3, 0));
    fetch_for(3, 1);
    fetch_for(2, 0);
    assert_int_equal(sleeps(WORKER_WRITER), now_ns + 7 * SECOND);
    fetch_for(2, 1);
    assert_int_equal(sleeps(WORKER_WRITER), now_ns + 10 * SECOND);
    now_ns += 9 * SECOND;
    assert_true(reopens_for(3, 9));
    assert_true(reopens_for(3, 0));
    now_ns += 10 * SECOND;
    succeed(JOB_END_SENDING);
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
}

static void test_a_reader_protects_only_its_own_checkpoint(void **)
{
    struct job *job;

    become_idle();
    assert_true(reopens_for(2, 0));
    (void)begin_piece(2, 9);
    job = name_checkpoint();
    assert_int_equal(job->u.checkpoint.read_number, 7);
    job->outcome.is_complete = true;
    done(WORKER_CHECKPOINTS);
    done(WORKER_WRITER);
    (void)reported();
    assert_int_equal(take(WORKER_WRITER, JOB_CUT)->u.cut.tail_bytes, TAIL_BYTES);
}

static void test_a_fetch_waits_for_earlier_records_and_not_for_later_ones(void **)
{
    append(false);
    for (int i = 0; i < 2; i++)
        schedule_fetch(&schedule, &(struct decree_fetch){2, 11, 1000});
    succeed(JOB_WRITE);
    append(false);
    succeed(JOB_FETCH);
    assert_int_equal(take(WORKER_WRITER, JOB_FETCH)->u.fetch.fetch.last, 74);
}

static void test_too_many_requests_of_peers_are_dropped(void **)
{
    for (uint32_t i = 0; i <= SCHEDULE_FETCHES_MAX; i++)
        schedule_fetch(&schedule, &(struct decree_fetch){2, 1, 1});
    for (uint32_t i = 0; i < SCHEDULE_FETCHES_MAX; i++)
        succeed(JOB_FETCH);
    for (uint32_t i = 0; i <= SCHEDULE_SENDS_MAX; i++)
        schedule_send(&schedule, &(struct send_order){.to = 2});
    for (uint32_t i = 0; i < SCHEDULE_SENDS_MAX; i++)
        succeed(JOB_SEND);
    become_idle();
}

static struct cut_order cut_after(struct cut_order order)
{
    struct cut_order cut;

    schedule_checkpoint(&schedule, &(struct checkpoint_order){.cut = order});
    take(WORKER_CHECKPOINTS, JOB_FINISH)->outcome = (struct job_outcome){.is_complete = true,
                                                                         .bytes = 400 * MIB};
    done(WORKER_CHECKPOINTS);
    (void)reported();
    assert_int_equal(news.checkpoint_bytes, 400 * MIB);
    cut = take(WORKER_WRITER, JOB_CUT)->u.cut;
    done(WORKER_WRITER);
    return cut;
}

/* The state of a peer replaces no records, and makes none be appended again. */
static void test_a_checkpoint_without_a_first_record_keeps_that_of_the_last_one(void **)
{
    assert_int_equal(cut_after((struct cut_order){0}).first_lsn, 1);
    assert_false(is_due_at(1));
    assert_int_equal(
        cut_after((struct cut_order){.first_lsn = 2, .again_bytes = 400 * MIB}).first_lsn, 2);
    assert_int_equal(cut_after((struct cut_order){0}).first_lsn, 2);
    assert_false(is_due_at(100 * MIB));
    assert_true(is_due_at(100 * MIB + 1));
}

static void test_a_start_knows_the_state_and_the_size_of_the_last_checkpoint(void **)
{
    const struct schedule_limits limits = schedule.limits;

    schedule_release(&schedule);
    schedule_init(&schedule, &limits,
                  &(struct schedule_start){.checkpoint_bytes = 800 * MIB,
                                           .state.is_permitted = true,
                                           .is_direct = true});
    assert_true(schedule.is_direct);
    succeed(JOB_ORDER_SEGMENT);
    schedule_permit(&schedule);
    assert_int_equal(sleeps(WORKER_WRITER), SCHEDULE_NEVER);
    assert_false(is_due_at(100 * MIB));
    assert_true(is_due_at(100 * MIB + 1));
}

static void test_a_complete_checkpoint_forgets_the_failure_and_the_burst_before_it(void **)
{
    schedule.policy.state_bytes = 1000 * MIB;
    assert_false(is_due_at(200 * MIB));
    schedule_checkpoint(&schedule, &(struct checkpoint_order){.cut.first_lsn = 1});
    fail_job(WORKER_CHECKPOINTS, JOB_FINISH, EMFILE, false);
    assert_false(is_due(false));
    complete_checkpoint(1);
    now_ns += SECOND;
    assert_false(is_due_at(100 * MIB));
    now_ns += SECOND;
    assert_true(is_due_at(100 * MIB));
}

static void test_a_full_disk_in_the_past_does_not_cancel_a_new_checkpoint(void **)
{
    const struct decree_value piece = {.size = 4, .data = (const uint8_t *)"DSUM"};

    fill_disk();
    schedule_checkpoint(&schedule, &(struct checkpoint_order){.piece = &piece, .first = true});
    assert_ptr_equal(take(WORKER_CHECKPOINTS, JOB_PIECE)->u.checkpoint.piece, &piece);
}

static void test_a_journal_counts_as_busy_for_less_than_100_ms(void **)
{
    now_ns += 95 * MS;
    end_flush(name_checkpoint());
    (void)take(WORKER_CHECKPOINTS, JOB_FINISH);
}

static void test_a_large_checkpoint_stays_open_longer(void **)
{
    become_idle();
    begin_piece(2, 0)->outcome.bytes = 20000000;
    done(WORKER_WRITER);
    assert_int_equal(sleeps(WORKER_WRITER), now_ns + 11 * SECOND);
    now_ns += 11 * SECOND - 1;
    assert_false(begin_piece(2, 9)->u.send.reopens);
}

static void test_a_checkpoint_belongs_to_the_last_peer_that_has_read_it(void **)
{
    become_idle();
    assert_true(reopens_for(2, 0));
    assert_false(reopens_for(3, 9));
    assert_int_equal(sleeps(WORKER_WRITER), now_ns + 10 * SECOND);
    assert_false(reopens_for(2, 0));
    assert_true(reopens_for(3, 0));
}

static void test_a_tail_that_stays_or_grows_brings_no_cut(void **)
{
    for (uint64_t i = 4; i <= 6; i++) {
        schedule_keep_tail(&schedule, i / 2 * TAIL_BYTES);
        (void)sleeps(WORKER_WRITER);
    }
}

static void test_a_cut_that_frees_nothing_and_ends_no_checkpoint_wakes_nobody(void **)
{
    schedule_trim(&schedule);
    schedule.wakes = 0;
    succeed(JOB_MAKE_ROOM);
    assert_int_equal(schedule.wakes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_the_journal_may_grow_by_an_eighth_of_the_state_within_bounds),
        STORY(test_a_bulk_load_delays_neither_an_urgent_checkpoint_nor_a_chosen_size),
        STORY(test_after_a_failure_it_waits_for_growth_or_if_urgent_for_half_a_minute),
        STORY(test_damage_that_a_reader_finds_makes_one_due),
        STORY(test_files_are_checked_until_the_stop),
        STORY(test_a_permission_that_fails_is_retried_and_warned_of_after_a_minute),
        STORY(test_a_checkpoint_pauses_only_beside_a_busy_journal),
        STORY(test_a_full_disk_finishes_a_named_checkpoint_at_once),
        STORY(test_a_full_disk_drops_a_checkpoint_without_a_name),
        STORY(test_a_stop_leaves_a_named_checkpoint_alone),
        STORY(test_spare_segments_go_after_ten_idle_seconds),
        STORY(test_a_checkpoint_stays_open_while_its_reader_advances),
        STORY(test_a_reader_protects_only_its_own_checkpoint),
        STORY(test_a_fetch_waits_for_earlier_records_and_not_for_later_ones),
        STORY(test_too_many_requests_of_peers_are_dropped),
        STORY(test_a_checkpoint_without_a_first_record_keeps_that_of_the_last_one),
        STORY(test_a_start_knows_the_state_and_the_size_of_the_last_checkpoint),
        STORY(test_a_complete_checkpoint_forgets_the_failure_and_the_burst_before_it),
        STORY(test_a_full_disk_in_the_past_does_not_cancel_a_new_checkpoint),
        STORY(test_a_journal_counts_as_busy_for_less_than_100_ms),
        STORY(test_a_large_checkpoint_stays_open_longer),
        STORY(test_a_checkpoint_belongs_to_the_last_peer_that_has_read_it),
        STORY(test_a_tail_that_stays_or_grows_brings_no_cut),
        STORY(test_a_cut_that_frees_nothing_and_ends_no_checkpoint_wakes_nobody),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
