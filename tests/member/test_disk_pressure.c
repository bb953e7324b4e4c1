/* SPDX-License-Identifier: MIT */
/* test_disk_pressure.c -- tests a member whose disk is full (disk_pressure.h). It may drop commands
 * only if no quorum needs its vote. It may give up its state only after a quorum of peers has shown
 * a state that contains it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "disk_pressure.h"

#define MIB (UINT64_C(1) << 20)
#define LATER_NS DISK_PRESSURE_WAIT_NS

static const struct disk_pressure_peers TWO = {.able = 6, .ahead = 6, .quorum = 2};
static const struct disk_pressure_peers ONE = {
    .able = 2, .ahead = 2, .quorum = 2, .is_needed = true};
static const struct disk_room FULL = {0, 2 * MIB, 10 * MIB, true, false, 0};

static bool admits(struct disk_pressure *pressure, const struct disk_pressure_peers *peers,
                   uint64_t bytes, bool is_vote)
{
    return disk_pressure_admits_at_once(pressure, bytes) ||
           disk_pressure_admits(pressure, peers, bytes, is_vote, 0);
}

static struct disk_pressure paused(void)
{
    struct disk_pressure pressure = {.is_measured = false};

    disk_pressure_on_room(&pressure, &FULL, 0, 0);
    assert_false(admits(&pressure, &TWO, MIB, true));
    return pressure;
}

static void commands_take_no_more_than_the_measured_room(void **)
{
    struct disk_pressure pressure = {.is_measured = false};

    assert_true(admits(&pressure, &TWO, 2 * MIB, true));
    disk_pressure_on_room(&pressure, &(struct disk_room){.command_bytes = 3 * MIB}, 0, 0);
    assert_true(admits(&pressure, &TWO, MIB, true));
    assert_false(admits(&pressure, &TWO, MIB, true));
    assert_false(admits(&pressure, &TWO, 1, true));
    assert_false(disk_pressure_is_on(&pressure, &TWO, LATER_NS - 1));
    assert_true(disk_pressure_is_on(&pressure, &TWO, LATER_NS));
    disk_pressure_on_room(&pressure, &(struct disk_room){.command_bytes = UINT64_MAX}, 3 * MIB, 0);
    assert_true(admits(&pressure, &TWO, MIB, true));
}

static void small_commands_have_a_bounded_grace(void **)
{
    struct disk_pressure pressure = {.is_measured = false};

    for (uint64_t i = 0; i < DISK_PRESSURE_GRACE_BYTES / DISK_PRESSURE_SMALL_BYTES; i++) {
        disk_pressure_on_room(&pressure, &FULL, pressure.admitted_bytes, 0);
        assert_true(admits(&pressure, &TWO, DISK_PRESSURE_SMALL_BYTES, false));
    }
    assert_false(admits(&pressure, &TWO, 1, false));
}

static void a_needed_member_votes_but_replays_nothing_large(void **)
{
    struct disk_pressure pressure = paused();

    assert_true(admits(&pressure, &ONE, MIB, true));
    assert_false(admits(&pressure, &ONE, MIB, false));
}

static void votes_after_a_gap_get_a_small_part_of_the_room(void **)
{
    struct disk_pressure pressure = {.is_measured = false};

    assert_false(disk_pressure_rejects_gaps(&pressure, MIB, 0));
    disk_pressure_on_room(&pressure, &(struct disk_room){.beside_bytes = 100 * MIB}, 0, 0);
    assert_false(disk_pressure_rejects_gaps(&pressure, MIB, 0));
    assert_true(disk_pressure_rejects_gaps(&pressure, 10 * MIB, 0));
    assert_true(disk_pressure_rejects_gaps(&pressure, MIB, 90 * MIB));
    assert_true(disk_pressure_rejects_gaps(&pressure, 0, UINT64_MAX));
    pressure.room.is_tight = true;
    assert_true(disk_pressure_rejects_gaps(&pressure, 0, 0));
}

static void changes_that_fit_are_taken_and_end_the_pause(void **)
{
    struct disk_pressure pressure = paused();

    assert_false(disk_pressure_asks(&pressure, &TWO, 0));
    assert_true(disk_pressure_asks(&pressure, &TWO, LATER_NS));
    assert_false(pressure.asks_whole);
    assert_int_equal(disk_pressure_judge(&pressure, &TWO, 1, 11 * MIB, false, LATER_NS),
                     DISK_PRESSURE_DECLINE);
    assert_false(disk_pressure_asks(&pressure, &TWO, 2 * LATER_NS - 1));
    assert_true(disk_pressure_asks(&pressure, &TWO, 2 * LATER_NS));
    assert_int_equal(disk_pressure_judge(&pressure, &TWO, 2, 2 * MIB, false, 2 * LATER_NS),
                     DISK_PRESSURE_TAKE);
    disk_pressure_on_state(&pressure);
    assert_true(admits(&pressure, &TWO, 1, true));
}

/* Every peer answers at once with a state of this size. Returns true if the member gives up its own within a minute. */
static bool gives_up(struct disk_pressure *pressure, const struct disk_pressure_peers *peers,
                     uint64_t bytes)
{
    for (uint64_t now_ns = 0; now_ns < 30 * LATER_NS; now_ns += LATER_NS / 20)
        if (disk_pressure_asks(pressure, peers, now_ns) &&
            disk_pressure_judge(pressure, peers, pressure->asked_seat, bytes, pressure->asks_whole,
                                now_ns) == DISK_PRESSURE_GIVE_UP)
            return pressure->gives_up;
    return false;
}

static void the_state_goes_only_if_able_voters_with_a_later_one_are_a_quorum(void **)
{
    for (uint32_t able = 0; able < 16; able++) {
        for (uint32_t ahead = 0; ahead < 16; ahead++) {
            const struct disk_pressure_peers peers = {.able = able, .ahead = ahead, .quorum = 3};
            struct disk_pressure fitting = paused(), too_large = paused();

            assert_int_equal(gives_up(&fitting, &peers, 10 * MIB),
                             __builtin_popcount(able & ahead) >= 3);
            assert_false(gives_up(&too_large, &peers, 10 * MIB + 1));
        }
    }
}

static void a_member_without_files_takes_a_whole_state_beside_its_own(void **)
{
    struct disk_pressure pressure = paused();

    disk_pressure_on_room(
        &pressure, &(struct disk_room){.beside_bytes = 2 * MIB, .whole_bytes = 6 * MIB}, 0, 0);
    assert_false(gives_up(&pressure, &TWO, 6 * MIB + 1));
    assert_int_equal(disk_pressure_judge(&pressure, &TWO, 1, 6 * MIB + 1, true, LATER_NS),
                     DISK_PRESSURE_DECLINE);
    assert_int_equal(disk_pressure_judge(&pressure, &TWO, 1, 6 * MIB, false, LATER_NS),
                     DISK_PRESSURE_DECLINE);
    assert_true(disk_pressure_asks(&pressure, &TWO, LATER_NS));
    assert_true(pressure.asks_whole);
    assert_int_equal(disk_pressure_judge(&pressure, &TWO, 2, 6 * MIB, true, LATER_NS),
                     DISK_PRESSURE_TAKE);
}

static void a_peer_that_returns_is_asked_for_its_proof(void **)
{
    for (uint32_t first = 2; first <= 4; first += 2) {
        struct disk_pressure pressure = paused();

        assert_false(
            gives_up(&pressure, &(struct disk_pressure_peers){first, first, 0, 2, true}, 5 * MIB));
        pressure.ask_ns = 0;
        assert_true(gives_up(&pressure, &TWO, 5 * MIB));
    }
}

static void old_proofs_and_mere_changes_prove_nothing(void **)
{
    struct disk_pressure pressure = paused();
    uint64_t late_ns = DISK_PRESSURE_PROOF_NS;

    assert_int_equal(disk_pressure_judge(&pressure, &TWO, 1, 5 * MIB, false, 0),
                     DISK_PRESSURE_DECLINE);
    assert_int_equal(disk_pressure_judge(&pressure, &TWO, 2, 5 * MIB, true, 0),
                     DISK_PRESSURE_DECLINE);
    assert_int_equal(disk_pressure_judge(&pressure, &TWO, 1, 5 * MIB, false, 0),
                     DISK_PRESSURE_DECLINE);
    assert_int_equal(disk_pressure_judge(&pressure, &TWO, 1, 5 * MIB, true, late_ns),
                     DISK_PRESSURE_DECLINE);
    assert_int_equal(disk_pressure_judge(&pressure, &TWO, 2, 5 * MIB, true, late_ns),
                     DISK_PRESSURE_GIVE_UP);
}

static void a_stuck_journal_gets_room_although_no_slot_is_missing(void **)
{
    struct disk_pressure pressure = {.is_measured = false};

    disk_pressure_on_room(&pressure, &(struct disk_room){0, 2 * MIB, 10 * MIB, true, true, 0}, 0,
                          0);
    assert_true(gives_up(&pressure,
                         &(struct disk_pressure_peers){.able = 6, .level = 6, .quorum = 2}, MIB));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(commands_take_no_more_than_the_measured_room),
        cmocka_unit_test(small_commands_have_a_bounded_grace),
        cmocka_unit_test(a_needed_member_votes_but_replays_nothing_large),
        cmocka_unit_test(votes_after_a_gap_get_a_small_part_of_the_room),
        cmocka_unit_test(changes_that_fit_are_taken_and_end_the_pause),
        cmocka_unit_test(the_state_goes_only_if_able_voters_with_a_later_one_are_a_quorum),
        cmocka_unit_test(a_member_without_files_takes_a_whole_state_beside_its_own),
        cmocka_unit_test(a_peer_that_returns_is_asked_for_its_proof),
        cmocka_unit_test(old_proofs_and_mere_changes_prove_nothing),
        cmocka_unit_test(a_stuck_journal_gets_room_although_no_slot_is_missing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
