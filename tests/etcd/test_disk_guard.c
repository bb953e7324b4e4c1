/* SPDX-License-Identifier: MIT */
/* test_disk_guard.c -- tests that the disk guard stops writes in time, on a disk of any size.
 * There must still be room for a deletion, a checkpoint and the rewrite of a slab file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "arithmetic.h"
#include "disk_guard.h"

#define MIB (UINT64_C(1) << 20)
#define STEP_NS (DISK_GUARD_WAIT_NS / 20)

/* A model of a member's disk. The member writes a checkpoint only when the guard orders one. */
struct model {
    uint64_t disk, segment, file;
    uint64_t journal, tail, unfiled, filed;
    struct disk_guard guard;
    uint64_t now_ns;
};

/* Returns the free space on the disk. The journal also occupies its next segment, which is made
 * in advance. */
static uint64_t room_of(const struct model *model)
{
    uint64_t used = (model->journal / model->segment + 2) * model->segment + model->tail +
                    model->filed;

    assert_true(used <= model->disk);
    return model->disk - used;
}

/* Carries out the guard's orders for one step. Writers offer `offered` bytes, and write as many
 * of them as the guard admits. */
static void take_step(struct model *model, uint64_t offered)
{
    const struct disk_facts facts = {.room = room_of(model),
                                     .journal_room = room_of(model),
                                     .segment = model->segment,
                                     .grown = model->journal -
                                              min_u64(model->journal, model->segment),
                                     .unfiled = model->unfiled,
                                     .largest_file = min_u64(model->filed, model->file)};
    struct disk_orders orders = disk_guard_judge(&model->guard, &facts, model->now_ns += STEP_NS);

    if (orders.trims_journal)
        model->tail = 0;
    if (orders.wants_checkpoint) {
        assert_true(model->unfiled <= room_of(model));
        model->filed += model->unfiled;
        model->unfiled = 0;
        model->tail = min_u64(model->tail + model->journal - model->journal % model->segment,
                              64 * MIB);
        model->journal %= model->segment;
    }
    if (model->guard.is_low)
        assert_true(orders.rewrite_bytes >= facts.largest_file);
    model->journal += min_u64(offered, orders.undecided_bytes);
    model->unfiled += min_u64(offered, orders.undecided_bytes);
}

static void a_load_of_any_speed_leaves_the_room_to_free_room(void **)
{
    for (uint64_t disk = 32 * MIB; disk < 4000 * MIB; disk += disk / 7) {
        for (uint64_t offered = MIB / 4; offered <= 256 * MIB; offered *= 4) {
            struct model model = {.disk = disk,
                                  .segment = min_u64(disk_guard_file_bytes(disk), 16 * MIB),
                                  .file = min_u64(disk_guard_file_bytes(disk), 64 * MIB)};

            while (!model.guard.is_low)
                take_step(&model, offered);
            assert_true(room_of(&model) >= model.unfiled + model.file);
            assert_true(model.filed + model.unfiled + 7 * model.segment + model.file >= disk);
            model.filed /= 2;
            take_step(&model, 0);
            assert_false(model.guard.is_low);
        }
    }
}

static void writes_wait_before_they_are_refused(void **)
{
    struct disk_facts facts = {.room = UINT64_MAX, .journal_room = 16 * MIB, .segment = 16 * MIB};
    struct disk_guard guard = {0};
    struct disk_orders orders = disk_guard_judge(&guard, &facts, 5);

    assert_true(orders.undecided_bytes == 0 && orders.trims_journal && !guard.is_low);
    /* A checkpoint would free nothing, so the idle member must not write one. */
    assert_false(orders.wants_checkpoint);
    (void)disk_guard_judge(&guard, &facts, 5 + DISK_GUARD_WAIT_NS);
    assert_true(guard.is_low);
    facts.journal_room = UINT64_MAX;
    orders = disk_guard_judge(&guard, &facts, 6 + DISK_GUARD_WAIT_NS);
    assert_false(guard.is_low || orders.is_tight || orders.trims_journal);
}

static void peers_pause_only_for_a_checkpoint_that_can_help(void **)
{
    const struct disk_facts scarce = {.room = 60 * MIB,
                                      .journal_room = 60 * MIB,
                                      .segment = 8 * MIB,
                                      .grown = MIB,
                                      .unfiled = 40 * MIB};
    struct disk_facts facts = scarce;
    struct disk_guard guard = {0};

    assert_true(disk_guard_judge(&guard, &facts, 1).refuses_peers);
    assert_false(disk_guard_judge(&guard, &facts, 1 + DISK_GUARD_PAUSE_NS).refuses_peers);
    facts.grown = 0;
    assert_false(disk_guard_judge(&guard, &facts, 2 + DISK_GUARD_PAUSE_NS).refuses_peers);
    assert_true(disk_guard_judge(&guard, &scarce, 3 + DISK_GUARD_PAUSE_NS).refuses_peers);

    facts = scarce;
    facts.unwritten = 21 * MIB; /* The checkpoint does not fit now, so only a deletion can help. */
    assert_false(disk_guard_judge(&guard, &facts, 4 + DISK_GUARD_PAUSE_NS).refuses_peers);
    facts.is_journal_apart = true;
    assert_true(disk_guard_judge(&guard, &facts, 5 + DISK_GUARD_PAUSE_NS).refuses_peers);
}

static bool wants_spare_file(struct disk_facts facts)
{
    struct disk_guard guard = {0};
    bool wants_at_first;

    facts.journal_room = facts.room;
    facts.segment = 4 * MIB;
    wants_at_first = disk_guard_judge(&guard, &facts, 1).wants_spare_file;
    assert_true(wants_at_first || !facts.has_spare_file);
    return disk_guard_judge(&guard, &facts, 1 + DISK_GUARD_WAIT_NS).wants_spare_file;
}

static void the_spare_file_goes_only_for_a_checkpoint_that_fits_and_frees_space(void **)
{
    struct disk_facts facts = {.room = 64 * MIB, .unfiled = 4 * MIB};

    assert_false(wants_spare_file(facts)); /* There is nothing to free yet. */
    facts.largest_file = 4 * MIB;
    assert_true(wants_spare_file(facts));
    facts.has_spare_file = true;
    facts.room = 0;
    facts.freeable = 8 * MIB;
    assert_true(wants_spare_file(facts)); /* The checkpoint would not fit. */
    facts.unfiled = MIB;
    assert_false(wants_spare_file(facts));
    facts.freeable = 0;
    assert_true(wants_spare_file(facts));
    facts.grown = MIB;
    assert_true(wants_spare_file(facts));
    facts.grown = 8 * MIB;
    assert_false(wants_spare_file(facts));
    facts.has_spare_file = false;
    facts.room = DISK_GUARD_SPARE_FILE_BYTES;
    assert_false(wants_spare_file(facts)); /* The checkpoint gets this room. */
}

static void peers_leave_the_room_for_a_checkpoint_and_a_state_fits_in_the_place_of_the_files(
    void **)
{
    for (uint64_t room = 0; room < 64 * MIB; room += MIB / 2) {
        struct disk_facts facts = {.room = room,
                                   .journal_room = room,
                                   .segment = 4 * MIB,
                                   .unfiled = 2 * MIB,
                                   .voted = MIB,
                                   .filed = 20 * MIB};
        struct disk_orders orders = disk_guard_judge(&(struct disk_guard){0}, &facts, 0), dropped;
        uint64_t needed = facts.segment + facts.unfiled;

        assert_true(orders.peer_bytes == 0 ||
                    2 * (orders.peer_bytes + facts.voted) + needed < room);
        assert_true(orders.beside_bytes == 0 || orders.beside_bytes + needed < room);
        assert_true(orders.instead_bytes > orders.beside_bytes);
        facts = (struct disk_facts){.room = room + facts.filed,
                                    .journal_room = room + facts.filed,
                                    .segment = facts.segment,
                                    .missing = facts.filed};
        dropped = disk_guard_judge(&(struct disk_guard){0}, &facts, 0);
        assert_true(dropped.beside_bytes >= orders.instead_bytes);
        assert_true(dropped.peer_bytes <= orders.peer_bytes);
        assert_int_equal(dropped.instead_bytes, 0);
    }
}

/* The member's slab files and the free space add up to 16 MiB in each case. The largest whole
 * state that it accepts from a peer must be the same, however those 16 MiB are divided. */
static void the_same_whole_state_fits_wherever_the_member_holds_its_own(void **)
{
    for (uint64_t filed = 0; filed <= 16 * MIB; filed += MIB) {
        for (uint64_t unfiled = 0; unfiled <= 8 * MIB; unfiled += MIB) {
            const struct disk_facts facts = {.room = 16 * MIB - filed,
                                             .journal_room = 16 * MIB - filed,
                                             .segment = 4 * MIB,
                                             .unfiled = unfiled,
                                             .filed = filed};
            struct disk_orders orders = disk_guard_judge(&(struct disk_guard){0}, &facts, 0);

            assert_in_range(filed > 0 ? orders.instead_bytes : orders.whole_bytes, 8 * MIB,
                            9 * MIB);
            assert_int_equal(filed > 0 ? orders.whole_bytes : orders.instead_bytes, 0);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_load_of_any_speed_leaves_the_room_to_free_room),
        cmocka_unit_test(writes_wait_before_they_are_refused),
        cmocka_unit_test(peers_pause_only_for_a_checkpoint_that_can_help),
        cmocka_unit_test(the_spare_file_goes_only_for_a_checkpoint_that_fits_and_frees_space),
        cmocka_unit_test(
            peers_leave_the_room_for_a_checkpoint_and_a_state_fits_in_the_place_of_the_files),
        cmocka_unit_test(the_same_whole_state_fits_wherever_the_member_holds_its_own),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
