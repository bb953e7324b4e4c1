/* SPDX-License-Identifier: MIT */
/* test_limits.c -- tries each limit of the core with the last value that it allows, and the first that it refuses. */
#include "story.h"

#include "bytes.h"
#include "checksum.h"
#include "configuration.h"
#include "message.h"

#define WINDOW 8u /* of the core in story.h */

static bool is_sane(struct decree_message message)
{
    message.from = message.ballot.node = 2;
    message.to = 1;
    return message_is_sane(&message, WINDOW, &core->outbox);
}

#define IS_SANE(...) is_sane((struct decree_message){.type = DECREE_##__VA_ARGS__})

static void test_each_number_of_a_message_may_reach_the_limit(void **)
{
    for (uint64_t n = NUMBER_MAX; n <= NUMBER_MAX + 1; n++) {
        struct decree_pvalue far = command_in(n), high = command_in(1);
        struct decree_pvalue run[] = {command_in(n - 1), far};

        high.ballot.round = n;
        assert_int_equal(IS_SANE(HEARTBEAT, .ballot.round = n), n == NUMBER_MAX);
        assert_int_equal(IS_SANE(READ_OK, .slot = n), n == NUMBER_MAX);
        assert_int_equal(IS_SANE(CATCH_UP, .slot = 1, .last = n), n == NUMBER_MAX);
        assert_int_equal(IS_SANE(HEARTBEAT, .decided = n), n == NUMBER_MAX);
        assert_int_equal(IS_SANE(READ, .round = n), n == NUMBER_MAX);
        assert_int_equal(IS_SANE(DECISION, .pvalues = &far, .pvalue_count = 1), n == NUMBER_MAX);
        assert_int_equal(IS_SANE(DECISION, .pvalues = &high, .pvalue_count = 1), n == NUMBER_MAX);
        assert_int_equal(IS_SANE(P2A, .slot = n - 1, .pvalues = run, .pvalue_count = 2),
                         n == NUMBER_MAX);
    }
}

static void test_slots_begin_at_one_and_where_the_message_says(void **)
{
    struct decree_pvalue second = command_in(2);

    for (decree_slot slot = 0; slot <= 3; slot++) {
        assert_int_equal(IS_SANE(P2B, .slot = slot), slot > 0);
        assert_int_equal(IS_SANE(CATCH_UP, .slot = slot), slot > 0);
        assert_int_equal(IS_SANE(P1B, .slot = slot, .pvalues = &second, .pvalue_count = 1),
                         slot <= 2);
        assert_int_equal(IS_SANE(P2A, .slot = slot, .pvalues = &second, .pvalue_count = 1),
                         slot == 2);
    }
    assert_false(IS_SANE(P2A, .slot = 2, .pvalues = &second));
}

static void test_a_message_may_be_full(void **)
{
    static const uint8_t bytes[CONFIGURATION_BYTES_MAX];
    struct decree_pvalue run[65],
        change = change_in(1, keep(decree_value_copy(bytes, sizeof(bytes))));

    for (uint32_t count = 1; count <= 65; count++) {
        run[count - 1] = command_in(count);
        assert_int_equal(IS_SANE(P2A, .slot = 1, .pvalues = run, .pvalue_count = count),
                         count <= WINDOW);
        assert_int_equal(IS_SANE(P2B, .slot = 1, .count = count), count <= WINDOW);
        assert_int_equal(IS_SANE(PROPOSE, .pvalues = run, .pvalue_count = count), count <= 64);
    }
    assert_true(IS_SANE(DECISION, .pvalues = &change, .pvalue_count = 1));
}

static void test_the_number_behind_a_table_has_no_name(void **)
{
#define NAME(name, text) text,
    static const char *const names[] = {DECREE_TRACE_TABLE(NAME) "?"};
#undef NAME

    for (unsigned i = 0; i < sizeof(names) / sizeof(*names); i++)
        assert_string_equal(decree_trace_name((enum decree_trace_type)(i + 1)), names[i]);
}

static void test_a_journal_may_reach_the_limits(void **)
{
    reopen(NULL);
    STEP(RESTORE, .u.restore = {7, DECREE_RECORD_BOOT, {.command.incarnation = NUMBER_MAX - 1}});
    STEP(RESTORE, .u.restore = {8, DECREE_RECORD_BOOT, {.command.incarnation = NUMBER_MAX - 1}});
    STEP(RESTORE,
         .u.restore = {9, DECREE_RECORD_PROMISE, {.ballot = {NUMBER_MAX, 2}, .slot = NUMBER_MAX}});
    assert_int_equal(
        TRY(RESTORE, .u.restore = {10, DECREE_RECORD_BOOT, {.command.incarnation = 1}}),
        DECREE_CORRUPT);
    assert_int_equal(TRY(RESTORE, .u.restore = {10, DECREE_RECORD_ACCEPT, command_in(WINDOW + 1)}),
                     DECREE_CORRUPT);
    assert_int_equal(TRY(RESTORE, .u.restore = {11, DECREE_RECORD_ACCEPT, command_in(WINDOW)}),
                     DECREE_CORRUPT);
    STEP(RESTORE, .u.restore = {10, DECREE_RECORD_ACCEPT, command_in(WINDOW)});
    assert_int_equal(TRY(RESTORE, .u.restore = {11, DECREE_RECORD_DECIDE, {.slot = 1}}),
                     DECREE_CORRUPT);
    assert_int_equal(status().promised.round, NUMBER_MAX);
}

static void test_a_repair_may_adopt_the_highest_promise(void **)
{
    struct decree_pvalue promise = {.ballot = {NUMBER_MAX + 1, 2}};

    assert_int_equal(TRY(ADOPT, .u.fetched = {0, 1, &promise}), DECREE_INVALID);
    promise.ballot.round--;
    STEP(ADOPT, .u.fetched = {0, 1, &promise});
}

/* Starts a new core from a saved state in which the slots up to this one are delivered. */
static void boot_after(decree_slot slot)
{
    size_t size = decree_paxos_save_size(core), sum_at = size - sizeof(uint64_t);
    uint8_t saved[512];
    struct writer writer;

    assert_true(size <= sizeof(saved));
    decree_paxos_save(core, saved);
    writer_init(&writer, saved + 2 * sizeof(uint32_t), sizeof(uint64_t));
    write_u64(&writer, slot);
    writer_init(&writer, saved + sum_at, sizeof(uint64_t));
    write_u64(&writer, checksum(saved, sum_at, 0));
    reopen(NULL);
    STEP(LOAD, .u.load = {saved, size});
    boot();
}

/* The next start would refuse the record of a higher slot. */
static void test_a_leader_stops_at_the_last_slot(void **)
{
    boot_after(NUMBER_MAX - 1);
    campaign();
    receive_promise(NUMBER_MAX - 1);
    propose();
    propose();
    take();
    assert_int_equal(core->log.last, NUMBER_MAX);
}

/* The next start would refuse the promise of a higher round, whichever way it is reached. */
static void test_a_node_campaigns_only_up_to_the_last_round(void **)
{
    for (int way = 0; way < 4; way++) {
        for (uint64_t round = NUMBER_MAX - 1; round <= NUMBER_MAX; round++) {
            reopen(NULL);
            boot();
            if (way == 0)
                RECEIVE(2, P1A, .ballot = {round, 2}, .slot = 1);
            else if (way == 1)
                core->election.highest_round = round;
            else if (way == 2)
                core->configured_ballot.round = round;
            else
                paxos_leap_ballot(core, round);
            persist();
            campaign();
            assert_int_equal(sent(DECREE_P1A), round < NUMBER_MAX ? 2 : 0);
            assert_true(status().promised.round <= NUMBER_MAX);
        }
    }
}

static void test_the_defaults_are_those_of_the_header(void **)
{
    const struct decree_config *full;

    config = (struct decree_config){.self = 1, .members = config.members, .member_count = 3};
    reopen(NULL);
    full = paxos_config(core);
    assert_int_equal(full->proposals_max, 4096);
    assert_int_equal(full->log_slots_max, 65536);
    assert_int_equal(full->reads_max, 8192);
    assert_int_equal(full->message_bytes_max, 1 << 20);
    assert_int_equal(full->value_bytes_max, 2 << 20);
    assert_int_equal(full->proposal_bytes_max, 64 << 20);
    assert_int_equal(full->log_bytes_max, 16 << 20);
    assert_int_equal(full->heartbeat_every_ns, 100 * ALONE_MS);
    assert_int_equal(full->suspect_after_ns, 1000 * ALONE_MS);
    assert_ptr_not_equal(full->members, config.members);
}

static void test_a_core_has_at_most_8192_proposals(void **)
{
    struct decree_paxos *refused = NULL;

    config.proposals_max = 8192;
    reopen(NULL);
    config.proposals_max *= 2;
    assert_int_equal(decree_paxos_open(&refused, &config), DECREE_INVALID);
}

static void test_proposals_may_fill_their_bytes(void **)
{
    struct decree_value *two = keep(decree_value_copy("ab", 2));

    config.value_bytes_max = 2;
    config.proposal_bytes_max = 3;
    reopen(NULL);
    boot();
    assert_int_equal(TRY(PROPOSE, .u.propose = keep(decree_value_copy("abc", 3))),
                     DECREE_TOO_LARGE);
    STEP(PROPOSE, .u.propose = two);
    assert_int_equal(TRY(PROPOSE, .u.propose = two), DECREE_FULL);
    propose();
}

static struct decree_members largest_cluster(decree_node_id shift)
{
    static const uint8_t notes[DECREE_NOTES_MAX + 1];
    struct decree_members next = {.epoch = members().epoch + 1,
                                  .count = DECREE_MEMBERS_MAX,
                                  .notes = notes,
                                  .notes_size = DECREE_NOTES_MAX};

    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        next.ids[i] = (i + shift) % DECREE_MEMBERS_MAX + 1;
    return next;
}

static void test_the_largest_configuration_is_decided_saved_and_loaded(void **)
{
    static uint8_t saved[2 * DECREE_NOTES_MAX];
    struct decree_members next = largest_cluster(5);
    size_t size;

    learn(change_in(1, keep(decree_members_encode(&next))));
    take();
    next.notes_size++;
    assert_int_equal(TRY(CONFIGURE, .u.configure = keep(decree_members_encode(&next))),
                     DECREE_TOO_LARGE);
    size = decree_paxos_save_size(core);
    decree_paxos_save(core, saved);
    reopen(NULL);
    STEP(LOAD, .u.load = {saved, size});
    assert_int_equal(members().count, DECREE_MEMBERS_MAX);
    assert_int_equal(members().notes_size, DECREE_NOTES_MAX);
    assert_memory_equal(members().ids, next.ids, sizeof(next.ids));
}

static void test_an_outbox_may_be_filled_to_its_last_place(void **)
{
    struct outbox *outbox = &core->outbox;

    fill_messages();
    assert_int_equal(outbox->message_count, OUTBOX_MESSAGES_MAX);
    take();
    outbox_begin(outbox);
    assert_true(outbox_has_room(outbox, config.log_slots_max));
    assert_false(outbox_has_room(outbox, config.log_slots_max + 1));
}

/* Takes the effects, and then appends records until only this many more fit. */
static void leave_records(uint32_t count)
{
    take();
    for (uint32_t i = count; i < core->outbox.records_max; i++)
        assert_true(paxos_append_memo(core, command_in(1).command.value));
}

static void test_a_rewrite_needs_room_for_exactly_its_records(void **)
{
    vote_for(command_in(1));
    leave_records(2);
    assert_int_equal(TRY(REWRITE), DECREE_FULL);
    leave_records(3);
    STEP(REWRITE);
}

static void test_a_sync_is_asked_for_only_beyond_a_limit_of_bytes(void **)
{
    for (int limit = 0; limit < 2; limit++) {
        config.log_bytes_max = limit == 0 ? 2 : 0;
        config.proposal_bytes_max = limit == 0 ? 0 : 2;
        reopen(NULL);
        boot();
        for (decree_slot slot = 1; slot <= 3; slot++) {
            learn(command_in(slot));
            take();
            assert_int_equal(effects.sync_lsn, slot == 3 ? status().appended : 0);
        }
    }
}

/* Votes are held as one only if they go to one member in one ballot, and their slots touch. */
static void test_a_vote_joins_only_its_direct_predecessor(void **)
{
    const struct held first = {
        .type = DECREE_P2B, .to = 2, .ballot = {1, 2}, .slot = 1, .count = 1};

    for (int odd = 0; odd <= 8; odd++) {
        struct held one = first, two = first;

        one.type = odd == 1 ? DECREE_P1B : one.type;
        two.type = odd == 2 ? DECREE_P1B : two.type;
        two.to += odd == 3;
        two.ballot.round += odd == 4;
        two.slot += odd == 5 ? 2 : 1;
        two.count -= odd == 6;
        reopen(NULL);
        outbox_hold(&core->outbox, &one);
        core->outbox.turn += odd == 7;
        if (odd == 8)
            assert_non_null(outbox_next_released(&core->outbox));
        outbox_hold(&core->outbox, &two);
        assert_int_equal(core->outbox.held_end, odd == 0 ? 1 : 2);
    }
}

/* With 31 members, a loop that goes one too far leaves its array. The clock is young, so stray numbers look like recent times. */
static void test_the_largest_cluster_serves_each_member_once(void **)
{
    const uint32_t peers = DECREE_MEMBERS_MAX - 1;
    struct decree_members all = largest_cluster(0);

    now_ms = 1;
    config.members = all.ids;
    config.member_count = config.self = DECREE_MEMBERS_MAX;
    reopen(NULL);
    boot();
    assert_int_equal(sent(DECREE_HEARTBEAT), peers);
    learn(command_in(1));
    for (decree_node_id id = 1; id <= peers; id++) {
        RECEIVE(id, HEARTBEAT_ACK, .round = core->election.round, .ballot = {1, 2});
        RECEIVE(id, CATCH_UP, .slot = 1, .last = 1);
    }
    assert_int_equal(election_reached(&core->election, &core->outbox), INT32_MAX);
    take();
    assert_int_equal(effects.message_count, peers);
    STEP(CAMPAIGN);
    persist();
    assert_int_equal(effects.message_count, peers);
    for (decree_node_id id = 1; id <= peers; id++)
        RECEIVE(id, P1B, .ballot = status().promised, .slot = 2);
    propose();
    persist();
    wake_after(100);
    wake_after(100);
    assert_int_equal(sent(DECREE_P2A), peers);
    for (decree_node_id id = 1; id <= peers; id++)
        RECEIVE(id, P2B, .ballot = status().promised, .slot = 2, .count = 1);
    take();
    wake_after(2);
    assert_int_equal(effects.message_count, peers);
    assert_int_equal(sent(DECREE_DECISION), peers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(test_each_number_of_a_message_may_reach_the_limit),
        STORY(test_slots_begin_at_one_and_where_the_message_says),
        STORY(test_a_message_may_be_full),
        STORY(test_the_number_behind_a_table_has_no_name),
        STORY(test_a_journal_may_reach_the_limits),
        STORY(test_a_repair_may_adopt_the_highest_promise),
        STORY(test_a_leader_stops_at_the_last_slot),
        STORY(test_a_node_campaigns_only_up_to_the_last_round),
        STORY(test_the_defaults_are_those_of_the_header),
        STORY(test_a_core_has_at_most_8192_proposals),
        STORY(test_proposals_may_fill_their_bytes),
        STORY(test_the_largest_configuration_is_decided_saved_and_loaded),
        STORY(test_an_outbox_may_be_filled_to_its_last_place),
        STORY(test_a_rewrite_needs_room_for_exactly_its_records),
        STORY(test_a_sync_is_asked_for_only_beyond_a_limit_of_bytes),
        STORY(test_a_vote_joins_only_its_direct_predecessor),
        STORY(test_the_largest_cluster_serves_each_member_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
