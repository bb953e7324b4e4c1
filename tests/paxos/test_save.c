/* SPDX-License-Identifier: MIT */
/* test_save.c -- loads snapshots that are sound, damaged or untimely; see save.h. */
#include "story.h"

#include "bytes.h"
#include "checksum.h"

/* Where the fields are in a snapshot of three members. */
enum {
    AT_VERSION = 0,
    AT_SIZE = 4,
    AT_SLOT = 8,
    AT_PROPOSALS_MAX = 16,
    AT_COUNT = 20,
    AT_FIRST_ID = 24,
    AT_FIRST_INCARNATION = 32,
    AT_TAIL = 120,
    /* These two hold after a change of members. */
    AT_CONFIGURATION_SIZE = AT_TAIL + 12,
    AT_CONFIGURATION = AT_TAIL + 16
};

static struct snapshot {
    uint8_t bytes[256];
    size_t size;
} snapshot;

/* Saves the core, and replaces it by an empty one. */
static void save_and_forget(void)
{
    take();
    snapshot.size = decree_paxos_save_size(core);
    assert_true(snapshot.size <= sizeof(snapshot.bytes));
    decree_paxos_save(core, snapshot.bytes);
    reopen(NULL);
    boot();
}

static struct decree_pvalue first_change(decree_slot slot)
{
    return change_in(slot, MEMBERS(.epoch = 1, .count = 3, .ids = {1, 2, 5}));
}

/* Changes four bytes, and makes the checksum right again. */
static void rewrite(size_t at, uint32_t number)
{
    struct writer writer;

    writer_init(&writer, snapshot.bytes + at, 4);
    write_u32(&writer, number);
    writer_init(&writer, snapshot.bytes + snapshot.size - 8, 8);
    write_u64(&writer, checksum(snapshot.bytes, snapshot.size - 8, 0));
}

static int load(void)
{
    return TRY(LOAD, .u.load = {snapshot.bytes, snapshot.size});
}

static void test_each_flipped_bit_and_each_truncation_is_noticed(void **)
{
    decree_slot slot = 0;

    learn(command_in(1));
    save_and_forget();
    for (size_t bit = 0; bit < 8 * snapshot.size; bit++) {
        snapshot.bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        assert_int_equal(load(), DECREE_CORRUPT);
        paxos_look_for_twin(core, snapshot.bytes, snapshot.size);
        snapshot.bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    for (size_t size = 0; size < snapshot.size; size++)
        assert_int_equal(decree_paxos_saved_slot(core, snapshot.bytes, size, &slot),
                         DECREE_CORRUPT);
    assert_int_equal(paxos_twin(core), 0);
    assert_int_equal(slot, 0);
    assert_int_equal(decree_paxos_saved_slot(core, snapshot.bytes, snapshot.size, &slot), 0);
    assert_int_equal(slot, 1);
}

static void test_a_snapshot_with_an_impossible_field_changes_nothing(void **)
{
    static const struct {
        size_t at;
        uint32_t number;
    } fields[] = {{AT_VERSION, 3},
                  {AT_SLOT + 4, 1u << 31},
                  {AT_PROPOSALS_MAX, 128},
                  {AT_COUNT, 32},
                  {AT_COUNT, 31},
                  {AT_FIRST_INCARNATION + 4, 1u << 30},
                  {AT_TAIL + 4, 1u << 31},
                  {AT_CONFIGURATION_SIZE, 1},
                  {AT_CONFIGURATION + 16, 1} /* a prepare quorum of 1 */};

    learn(first_change(1));
    save_and_forget();
    lead();
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        struct snapshot sound = snapshot;

        rewrite(fields[i].at, fields[i].number);
        assert_int_equal(load(),
                         fields[i].at == AT_PROPOSALS_MAX ? DECREE_INVALID : DECREE_CORRUPT);
        assert_true(status().leading);
        assert_int_equal(status().decided, 0);
        snapshot = sound;
    }
    assert_int_equal(load(), 0);
    assert_false(status().leading);
    assert_int_equal(members().epoch, 1);
    assert_int_equal(paxos_configured_ballot(core).node, 2);
}

static void test_a_snapshot_without_a_configuration_keeps_the_members_and_skips_strangers(void **)
{
    struct decree_pvalue again = command_in(1);

    learn(again);
    save_and_forget();
    snapshot.size = AT_TAIL + 12;
    rewrite(AT_SIZE, AT_TAIL + 12);
    rewrite(AT_TAIL, 0);
    rewrite(AT_FIRST_ID, 9);
    assert_int_equal(load(), 0);
    assert_int_equal(members().ids[0], 1);
    again.slot = 2;
    learn(again);
    take();
    assert_int_equal(effects.decision_count, 1);
    assert_null(effects.decisions[0].command.value);
}

static void test_an_empty_snapshot_is_loaded_only_before_the_start(void **)
{
    save_and_forget();
    assert_int_equal(load(), DECREE_MISUSE);
    reopen(NULL);
    assert_int_equal(load(), 0);
}

static void test_a_load_waits_for_room_and_ends_phase_1(void **)
{
    learn(command_in(1));
    save_and_forget();
    campaign();
    fill_messages();
    assert_int_equal(load(), DECREE_FULL);
    take();
    assert_int_equal(load(), 0);
    RECEIVE(2, P1B, .ballot = status().promised, .slot = 1);
    assert_false(status().leading);
}

static void test_a_guest_takes_even_the_first_members_from_a_snapshot(void **)
{
    learn(command_in(1));
    config.self = 4;
    config.member_count = 2;
    save_and_forget();
    assert_int_equal(load(), 0);
    assert_int_equal(members().count, 3);
    assert_int_equal(status().decided, 1);
}

static void test_a_snapshot_of_the_present_configuration_keeps_it(void **)
{
    struct decree_pvalue change = first_change(1);

    learn(change);
    take();
    learn(command_in(2));
    save_and_forget();
    learn(change);
    take();
    assert_int_equal(load(), 0);
    assert_int_equal(status().decided, 2);
    assert_ptr_equal(core->configuration, change.command.value);
}

static void test_a_change_that_a_snapshot_has_overtaken_has_no_effect(void **)
{
    learn(first_change(1));
    save_and_forget();
    learn(command_in(1));
    learn(change_in(2, MEMBERS(.epoch = 1, .count = 1, .ids = {1})));
    assert_int_equal(load(), 0);
    take();
    assert_int_equal(status().decided, 2);
    assert_int_equal(members().epoch, 1);
    assert_int_equal(members().count, 3);
}

static void test_a_snapshot_that_lacks_an_applied_command_completes_no_proposal_twice(void **)
{
    struct decree_pvalue second = alone_pvalue(alone_ballot(1, 2), 1, 1);

    learn(command_in(1));
    learn(command_in(2));
    save_and_forget();
    propose();
    propose();
    learn(second);
    take();
    assert_int_equal(load(), 0);
    second.slot = 3;
    learn(second);
    take();
    assert_true(decree_paxos_is_open(core, 1));
    assert_false(decree_paxos_is_open(core, 2));
}

static void test_decisions_beyond_a_snapshot_are_still_delivered(void **)
{
    const decree_slot saved = OUTBOX_DECISIONS_MAX + 1;

    config.log_slots_max = 4 * OUTBOX_DECISIONS_MAX;
    save_and_forget();
    rewrite(AT_SLOT, (uint32_t)saved);
    for (decree_slot slot = 1; slot <= saved + 1; slot++)
        learn(command_in(slot));
    take();
    assert_int_equal(load(), 0);
    take();
    assert_int_equal(effects.decision_count, 1);
    assert_int_equal(effects.decisions[0].slot, saved + 1);
    assert_int_equal(core->log.settled, saved);
    persist();
    assert_int_equal(core->log.settled, saved + 1);
}

static void test_a_vote_that_a_snapshot_covers_still_restores_its_promise(void **)
{
    learn(command_in(1));
    save_and_forget();
    reopen(NULL);
    assert_int_equal(load(), 0);
    assert_int_equal(TRY(RESTORE, .u.restore = {1, DECREE_RECORD_ACCEPT, {.slot = 1}}),
                     DECREE_CORRUPT);
    STEP(RESTORE, .u.restore = {1, DECREE_RECORD_ACCEPT, {.ballot = {7, 2}, .slot = 1}});
    assert_int_equal(status().promised.round, 7);
    assert_null(paxos_vote(core, 1));
}

static void test_a_rewrite_has_the_votes_and_not_the_gaps(void **)
{
    vote_for(command_in(2));
    take();
    STEP(REWRITE);
    take();
    assert_int_equal(effects.record_count, 3);
    assert_int_equal(effects.records[0].type, DECREE_RECORD_BOOT);
    assert_int_equal(effects.records[1].type, DECREE_RECORD_PROMISE);
    assert_int_equal(effects.records[2].pvalue.slot, 2);
}

static void rewrite_u64(size_t at, uint64_t number)
{
    rewrite(at, (uint32_t)number);
    rewrite(at + 4, (uint32_t)(number >> 32));
}

static void test_each_number_of_a_snapshot_may_reach_its_limit(void **)
{
    static const struct {
        size_t at;
        uint64_t most;
    } fields[] = {
        {AT_SLOT, INT64_MAX}, {AT_FIRST_INCARNATION, INT64_MAX / 2}, {AT_TAIL, INT64_MAX}};
    decree_slot slot;

    learn(first_change(1));
    save_and_forget();
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        rewrite_u64(fields[i].at, fields[i].most + 1);
        assert_int_equal(decree_paxos_saved_slot(core, snapshot.bytes, snapshot.size, &slot),
                         DECREE_CORRUPT);
        rewrite_u64(fields[i].at, fields[i].most);
        assert_int_equal(decree_paxos_saved_slot(core, snapshot.bytes, snapshot.size, &slot), 0);
    }
}

static void test_a_member_finds_its_own_entry_at_any_place(void **)
{
    const size_t entry_bytes = (AT_TAIL - AT_FIRST_ID) / 3;
    decree_slot slot;

    save_and_forget();
    for (config.self = 1; config.self <= 3; config.self++) {
        reopen(NULL);
        boot();
        for (decree_node_id id = 1; id <= 3; id++) {
            struct snapshot sound = snapshot;
            size_t at = AT_FIRST_INCARNATION + (id - 1) * entry_bytes;

            rewrite_u64(at, INT64_MAX);
            assert_int_equal(decree_paxos_saved_slot(core, snapshot.bytes, snapshot.size, &slot),
                             id == config.self ? DECREE_CORRUPT : 0);
            rewrite_u64(at, 10 + id);
            paxos_look_for_twin(core, snapshot.bytes, snapshot.size);
            snapshot = sound;
        }
        assert_int_equal(paxos_twin(core), 10 + config.self);
    }
}

static void test_a_guest_that_has_loaded_a_snapshot_asks_for_what_follows(void **)
{
    learn(command_in(1));
    config.self = 4;
    save_and_forget();
    assert_int_equal(load(), 0);
    RECEIVE(2, HEARTBEAT, .decided = 2);
    wake_after(50);
    assert_int_equal(sent_to(2, DECREE_CATCH_UP)->slot, 2);
}

static void test_a_snapshot_answers_the_question_for_missing_slots(void **)
{
    learn(command_in(1));
    save_and_forget();
    RECEIVE(2, HEARTBEAT, .decided = 2);
    wake_after(50);
    assert_int_equal(load(), 0);
    take();
    assert_int_equal(sent_to(2, DECREE_CATCH_UP)->slot, 2);
    assert_int_equal(load(), DECREE_MISUSE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_each_flipped_bit_and_each_truncation_is_noticed),
        STORY(test_a_snapshot_with_an_impossible_field_changes_nothing),
        STORY(test_a_snapshot_without_a_configuration_keeps_the_members_and_skips_strangers),
        STORY(test_an_empty_snapshot_is_loaded_only_before_the_start),
        STORY(test_a_load_waits_for_room_and_ends_phase_1),
        STORY(test_a_guest_takes_even_the_first_members_from_a_snapshot),
        STORY(test_a_snapshot_of_the_present_configuration_keeps_it),
        STORY(test_a_change_that_a_snapshot_has_overtaken_has_no_effect),
        STORY(test_a_snapshot_that_lacks_an_applied_command_completes_no_proposal_twice),
        STORY(test_decisions_beyond_a_snapshot_are_still_delivered),
        STORY(test_a_vote_that_a_snapshot_covers_still_restores_its_promise),
        STORY(test_a_rewrite_has_the_votes_and_not_the_gaps),
        STORY(test_each_number_of_a_snapshot_may_reach_its_limit),
        STORY(test_a_member_finds_its_own_entry_at_any_place),
        STORY(test_a_guest_that_has_loaded_a_snapshot_asks_for_what_follows),
        STORY(test_a_snapshot_answers_the_question_for_missing_slots),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
