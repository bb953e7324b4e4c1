/* SPDX-License-Identifier: MIT */
/* test_write_admission.c -- each fact gives its reason and verdict, and a wait is reported only while it lasts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "write_admission.h"

#define WINDOW(bytes, undecided, most) \
    {.size = (bytes),                  \
     .has_disk_window = true,          \
     .undecided_bytes = (undecided),   \
     .undecided_bytes_max = (most)}

static void facts_give_their_reason(void **)
{
    static const struct {
        struct write_facts facts;
        const char *name;
        enum write_verdict verdict;
    } CASES[] = {
        {{.size = 100}, "", WRITE_ADMIT},
        {{.is_memory_full = true, .is_queued = true}, "memory_full", WRITE_REFUSE},
        {{.is_disk_low = true, .may_exceed_quota = true}, "disk_low", WRITE_REFUSE},
        {{.exceeds_quota = true, .is_queued = true}, "quota", WRITE_REFUSE},
        {{.meets_damage = true}, "damaged", WRITE_REFUSE},
        {{.is_queued = true, .may_exceed_quota = true, .has_disk_window = true},
         "client_turn",
         WRITE_WAIT},
        {{.may_exceed_quota = true}, "quota_check", WRITE_WAIT},
        {WINDOW(40, 60, 100), "", WRITE_ADMIT},
        {WINDOW(41, 60, 100), "disk_window", WRITE_WAIT},
        {WINDOW(500, 0, 100), "", WRITE_ADMIT},
        {WINDOW(1, 0, 0), "disk_window", WRITE_WAIT},
        {{.is_ahead_of_pace = true}, "disk_pace", WRITE_WAIT},
        {{.awaits_leap = true}, "restored", WRITE_WAIT},
        {{.is_machine_busy = true}, "applying", WRITE_WAIT},
        {{.leads_without_room = true}, "leader_lags", WRITE_WAIT},
        {{.awaits_version = true}, "version", WRITE_WAIT},
        {{.is_founding = true}, "founding", WRITE_WAIT},
        {{.awaits_state_comparison = true}, "comparing", WRITE_WAIT},
        {{.has_old_member = true}, "old_member", WRITE_REFUSE},
        {{.awaits_protocol = true}, "protocol", WRITE_WAIT},
        {{.lacks_time = true}, "clock", WRITE_WAIT},
        {{.awaits_disk = true, .lacks_quorum = true, .lacks_leader = true}, "", WRITE_ADMIT},
        {{.is_stalled = true, .awaits_disk = true, .lacks_leader = true}, "disk_stuck", WRITE_WAIT},
        {{.is_stalled = true, .lacks_quorum = true, .lacks_leader = true}, "no_quorum", WRITE_WAIT},
        {{.is_stalled = true, .lacks_leader = true}, "no_leader", WRITE_WAIT},
        {{.is_stalled = true, .is_window_full = true}, "undecided", WRITE_WAIT},
        {{.is_window_full = true, .awaits_disk = true}, "window", WRITE_WAIT},
    };
    bool is_seen[WRITE_REASONS] = {};

    for (size_t i = 0; i < sizeof(CASES) / sizeof(CASES[0]); i++) {
        enum write_reason reason = write_admit(&CASES[i].facts);

        assert_string_equal(write_reason_row(reason)->name, CASES[i].name);
        assert_int_equal(write_reason_row(reason)->verdict, CASES[i].verdict);
        is_seen[reason] = true;
    }
    for (size_t i = 0; i < WRITE_REASONS; i++)
        assert_true(is_seen[i]);
}

static void only_a_lasting_wait_is_reported(void **)
{
    static const struct {
        uint64_t now_ms;
        enum write_reason answer, lasting;
    } STEPS[] = {
        {1000, WRITE_FOR_WINDOW, WRITE_ADMITTED},
        {2999, WRITE_FOR_WINDOW, WRITE_ADMITTED},
        {3000, WRITE_FOR_DISK_PACE, WRITE_FOR_DISK_PACE},
        {5000, WRITE_FOR_QUOTA, WRITE_FOR_DISK_PACE},
        {5001, WRITE_FOR_QUOTA, WRITE_ADMITTED}, /* the client has given up */
        {5002, WRITE_FOR_WINDOW, WRITE_ADMITTED},
        {7002, WRITE_FOR_WINDOW, WRITE_FOR_WINDOW},
        {7003, WRITE_ADMITTED, WRITE_ADMITTED},
        {7004, WRITE_FOR_WINDOW, WRITE_ADMITTED},
    };
    struct write_tally tally = {};

    for (size_t i = 0; i < sizeof(STEPS) / sizeof(STEPS[0]); i++) {
        write_tally_add(&tally, STEPS[i].answer, STEPS[i].now_ms);
        assert_int_equal(write_tally_lasting(&tally, STEPS[i].now_ms), STEPS[i].lasting);
    }
    assert_int_equal(tally.counts[WRITE_FOR_WINDOW], 5);
    assert_int_equal(tally.counts[WRITE_FOR_QUOTA], 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(facts_give_their_reason),
                                       cmocka_unit_test(only_a_lasting_wait_is_reported)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
