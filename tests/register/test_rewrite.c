/* SPDX-License-Identifier: MIT */
/* test_rewrite.c -- tests the rewrite of the registers' state into the journal. If the journal
 * is cut where a rewrite began, it must restore the same acceptor as before.
 *
 * The rewrite runs in slices, and operations change the keys between them. Large values make a
 * slice end in the middle of a key. The restored vote of each version is compared with that
 * version's last record in the uncut journal.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "ballot.h"
#include "prng.h"
#include "register_bed.h"
#include "registers_core.h"

/* Three values of this size fill a slice of the rewrite. */
#define LARGE_BYTES 90000u
#define KEYS 2u
#define TURNS 4000u

struct rewriting { /* The state of node 1's rewrite. */
    bool under_way;
    uint64_t first; /* the number of the rewrite's first record */
};

static struct bed *open_bed(uint32_t count, uint64_t keep_versions)
{
    struct decree_registers_config config = {.seed = 1, .keep_versions = keep_versions};
    struct bed *bed = malloc(sizeof(*bed));

    assert_non_null(bed);
    bed_init(bed, count, &config);
    return bed;
}

static void close_bed(struct bed *bed)
{
    bed_release(bed);
    free(bed);
}

/* ---- comparing ---- */

static const struct cell *find_cell(const struct decree_registers *registers,
                                    const struct decree_value *name)
{
    const struct cell *cell = registers->newest_cell;
    struct decree_register_key key = {.data = name->data, .size = name->size};

    while (cell != NULL && !cell_has_name(cell, key))
        cell = cell->next;
    return cell;
}

/* Finds the last vote for a version among all records that the node ever wrote. */
static bool last_vote(const struct bed_node *node, const struct cell *cell, uint64_t version,
                      struct register_record *ret_record)
{
    for (uint64_t i = node->journal_count; i > 0; i--) {
        struct register_record record;

        assert_true(register_record_decode(node->journal[i - 1].value, &record));
        if ((record.kind != REGISTER_VOTE && record.kind != REGISTER_LATE_VOTE &&
             record.kind != REGISTER_LEARNED) ||
            record.version != version || !cell_has_name(cell, record.key))
            continue;
        *ret_record = record;
        return true;
    }
    return false;
}

/* Checks a restored version. It must have its last vote, unless it is compacted. In that case
 * the node must never vote for it again. */
static void check_version(const struct bed_node *node, const struct cell *now,
                          const struct cell *restored, uint64_t version)
{
    const struct cell_version *found = cell_find(restored, version);
    const struct cell_version *before = cell_find(now, version);
    struct register_record vote;

    if (version < restored->first)
        return;
    if (!last_vote(node, now, version, &vote)) {
        assert_true(found == NULL || found->value == NULL);
    } else {
        if (found == NULL || found->value == NULL)
            fail_msg("the vote for version %d is forgotten", (int)version);
        assert_true(ballot_equal(found->voted, vote.ballot));
        assert_int_equal(found->value->size, vote.value_size);
        assert_memory_equal(found->value->data, vote.value, vote.value_size);
    }
    if (version >= now->first && (before == NULL || !before->decided))
        assert_true(ballot_compare(cell_promised(restored, version), cell_promised(now, version)) >=
                    0);
}

static void check_filled(const struct cell *cell)
{
    uint32_t filled = 0;

    for (uint64_t at = cell_next(cell, 0); at != 0 && at <= cell->chosen; at = cell_next(cell, at))
        filled++;
    assert_int_equal(cell->filled, filled);
}

static void check_cell(const struct bed_node *node, const struct cell *now,
                       const struct cell *restored)
{
    if (restored == NULL) {
        assert_int_equal(now->count, 0);
        assert_int_equal(now->first, 1);
        assert_true(ballot_is_bottom(now->promised));
        return;
    }
    check_filled(now);
    check_filled(restored);
    assert_true(ballot_equal(restored->promised, now->promised));
    assert_true(restored->first >= now->forgotten);
    assert_true(restored->first <= (now->chosen > 1 ? now->chosen : 1));
    for (uint64_t version = 1; version <= now->latest + 1; version++)
        check_version(node, now, restored, version);
}

/* Restores the records from this one on, and compares the result with the running node. */
static void check_restored(const struct bed *bed, uint64_t first, bool cut)
{
    const struct bed_node *node = &bed->nodes[1];
    struct decree_registers_config config = bed->config;
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_CUT, .now_ns = 1};
    struct decree_registers *restored;

    config.self = 1;
    config.members = bed->members;
    config.member_count = bed->count;
    assert_int_equal(decree_registers_open(&restored, &config), 0);
    if (cut || node->was_cut)
        assert_int_equal(decree_registers_step(restored, &event), 0);
    event.type = DECREE_REGISTER_EVENT_RESTORE;
    for (uint64_t i = first; i <= node->journal_count; i++) {
        event.u.restore = node->journal[i - 1];
        event.u.restore.number = i - first + 1;
        assert_int_equal(decree_registers_step(restored, &event), 0);
    }
    assert_int_equal(restored->incarnation, node->registers->incarnation);
    for (const struct cell *cell = node->registers->newest_cell; cell != NULL; cell = cell->next)
        check_cell(node, cell, find_cell(restored, cell->name));
    decree_registers_close(restored);
}

/* ---- rewriting ---- */

static void begin_rewrite(struct bed *bed, struct rewriting *rewriting)
{
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_REWRITE};

    rewriting->first = bed->nodes[1].journal_count + 1;
    rewriting->under_way = true;
    assert_int_equal(bed_step(bed, 1, &event), 0);
}

static void end_rewrite(struct bed *bed, struct rewriting *rewriting)
{
    while (decree_registers_is_rewriting(bed->nodes[1].registers))
        bed_persist(bed, 1, 0);
    rewriting->under_way = false;
}

/* Delivers a message of this type from node 2 to node 1. */
static void tell(struct bed *bed, enum decree_register_message_type type, uint64_t version,
                 struct decree_value *value)
{
    struct decree_register_message message = {.type = type,
                                              .from = 2,
                                              .to = 1,
                                              .key = bed_key("k"),
                                              .version = version,
                                              .ballot = {.round = 1 << 24, .node = 2},
                                              .value = value};

    if (type == DECREE_REGISTER_COMPACT)
        message.ballot = (struct decree_ballot){0};
    bed_send(bed, &message);
    assert_int_equal(bed_deliver(bed, 2, 1, 0), 0);
}

/* While the rewrite has copied only some of a key's versions, version 13 is chosen, and the
 * versions before it are compacted. The records of that decision and compaction refer to the
 * vote for version 13, which the rewrite appends only later. */
static void test_a_compaction_between_two_slices_is_kept(void **)
{
    static uint8_t bytes[LARGE_BYTES];
    struct decree_value *value = decree_value_copy(bytes, sizeof(bytes));
    struct bed *bed = open_bed(3, 0);
    struct rewriting rewriting;

    assert_int_equal(bed_start(bed, 1), 0);
    for (uint64_t version = 1; version <= 13; version++) {
        tell(bed, DECREE_REGISTER_ACCEPT, version, value);
        if (version < 13)
            tell(bed, DECREE_REGISTER_DECIDED, version, NULL);
    }
    begin_rewrite(bed, &rewriting);
    tell(bed, DECREE_REGISTER_DECIDED, 13, NULL);
    assert_true(decree_registers_is_rewriting(bed->nodes[1].registers));
    tell(bed, DECREE_REGISTER_COMPACT, 13, NULL);
    end_rewrite(bed, &rewriting);
    check_restored(bed, 1, false);
    check_restored(bed, rewriting.first, true);
    close_bed(bed);
    decree_value_unref(value);
}

/* Promises and votes share the journal, and must not wait for the whole rewrite. */
static void test_a_slice_waits_for_the_one_before(void **)
{
    static uint8_t bytes[LARGE_BYTES];
    struct decree_value *value = decree_value_copy(bytes, sizeof(bytes));
    struct bed *bed = open_bed(3, 0);
    struct rewriting rewriting;
    uint64_t records;

    assert_int_equal(bed_start(bed, 1), 0);
    for (uint64_t version = 1; version <= 13; version++)
        tell(bed, DECREE_REGISTER_ACCEPT, version, value);
    begin_rewrite(bed, &rewriting);
    records = bed->nodes[1].journal_count;
    bed_wake(bed, 1);
    assert_int_equal(bed->nodes[1].journal_count, records);
    bed_persist(bed, 1, 0);
    assert_true(bed->nodes[1].journal_count > records);
    end_rewrite(bed, &rewriting);
    check_restored(bed, rewriting.first, true);
    close_bed(bed);
    decree_value_unref(value);
}

/* Returns true if node 1 answers a query while the records of its rewrite are not durable. */
static bool answers_during_rewrite(bool is_second)
{
    struct decree_value *value = decree_value_copy("v", 1);
    struct bed *bed = open_bed(3, 1);
    const struct bed_link *answers = &bed->links[1][2];
    struct rewriting rewriting;
    bool has_answered;

    assert_int_equal(bed_start(bed, 1), 0);
    for (uint64_t version = 1; version <= 3; version++) {
        tell(bed, DECREE_REGISTER_ACCEPT, version, value);
        tell(bed, DECREE_REGISTER_DECIDED, version, NULL);
    }
    if (is_second) {
        begin_rewrite(bed, &rewriting);
        end_rewrite(bed, &rewriting);
    }
    bed_persist(bed, 1, 0);
    while (answers->count > 0)
        bed_drop(bed, 1, 2, 0);
    begin_rewrite(bed, &rewriting);
    tell(bed, DECREE_REGISTER_QUERY, 0, NULL);
    has_answered = answers->count > 0;
    bed_persist(bed, 1, 0);
    assert_int_equal(answers->count, 1);
    close_bed(bed);
    decree_value_unref(value);
    return has_answered;
}

/* Versions that keep_versions has dropped have no record of that before the first rewrite. */
static void test_an_answer_waits_for_the_rewrite_that_records_a_compaction(void **)
{
    assert_false(answers_during_rewrite(false));
    assert_true(answers_during_rewrite(true));
}

/* ---- random operations ---- */

static void request(struct bed *bed, struct prng *prng)
{
    static const char *const names[KEYS] = {"a", "b"};
    static char large[LARGE_BYTES + 1];
    const char *key = names[prng_below(prng, KEYS)];
    decree_node_id id = (decree_node_id)(1 + prng_below(prng, bed->count));
    uint64_t version = prng_below(prng, 30);

    memset(large, 'x', LARGE_BYTES);
    large[0] = (char)('a' + prng_below(prng, 26));
    if (bed->nodes[id].registers == NULL)
        return;
    switch (prng_below(prng, 8)) {
    case 0:
        bed_forget(bed, id, key, 1 + version);
        return;
    case 1:
        bed_get(bed, id, key, version);
        return;
    case 2:
        bed_set(bed, id, key, "numbered", version);
        return;
    case 3:
        bed_set(bed, id, key, "small", 0);
        return;
    default:
        bed_set(bed, id, key, large, 0);
        return;
    }
}

/* Moves a message of a random link, if it has one. */
static void move_message(struct bed *bed, struct prng *prng)
{
    decree_node_id from = (decree_node_id)(1 + prng_below(prng, bed->count));
    decree_node_id to = (decree_node_id)(1 + prng_below(prng, bed->count));
    uint32_t count = bed->links[from][to].count;

    if (count == 0)
        return;
    if (prng_below(prng, 30) == 0)
        bed_drop(bed, from, to, 0);
    else
        bed_deliver(bed, from, to,
                    prng_below(prng, 4) == 0 ? (uint32_t)prng_below(prng, count) : 0);
}

static void pass_time(struct bed *bed, struct prng *prng)
{
    bed->now_ns += prng_below(prng, 60) * BED_MS;
    for (decree_node_id id = 1; id <= bed->count; id++)
        if (bed->nodes[id].registers != NULL && bed->nodes[id].wake_at_ns <= bed->now_ns)
            bed_wake(bed, id);
}

static void random_turn(struct bed *bed, struct prng *prng)
{
    uint64_t choice = prng_below(prng, 40);

    if (choice < 5)
        request(bed, prng);
    else if (choice < 30)
        move_message(bed, prng);
    else if (choice < 39)
        bed_persist(bed, (decree_node_id)(1 + prng_below(prng, bed->count)), 0);
    else
        pass_time(bed, prng);
}

/* Returns true if a compaction is on its way to node 1, which is the hard case for a rewrite. */
static bool has_compaction(const struct bed *bed)
{
    for (decree_node_id from = 1; from <= bed->count; from++)
        for (uint32_t i = 0; i < bed->links[from][1].count; i++)
            if (bed->links[from][1].messages[i].type == DECREE_REGISTER_COMPACT)
                return true;
    return false;
}

/* Sometimes begins a rewrite, or ends one that is complete. After ending one, it checks that the
 * state can be restored without the records before the rewrite. Sometimes it really restarts the
 * node without them. */
static void turn_of_rewrite(struct bed *bed, struct rewriting *rewriting, struct prng *prng,
                            uint32_t *cuts)
{
    if (!rewriting->under_way) {
        if (prng_below(prng, has_compaction(bed) ? 3 : 60) == 0)
            begin_rewrite(bed, rewriting);
        return;
    }
    if (decree_registers_is_rewriting(bed->nodes[1].registers) || prng_below(prng, 20) != 0)
        return;
    rewriting->under_way = false;
    check_restored(bed, rewriting->first, true);
    if (prng_below(prng, 2) == 0)
        return;
    bed_persist(bed, 1, 0);
    bed_crash(bed, 1);
    bed_cut(bed, 1, rewriting->first);
    assert_int_equal(bed_start(bed, 1), 0);
    (*cuts)++;
}

/* No two nodes know different values to be chosen for a version. */
static void check_agreement(const struct bed *bed)
{
    for (const struct cell *a = bed->nodes[1].registers->newest_cell; a != NULL; a = a->next) {
        for (decree_node_id id = 2; id <= bed->count; id++) {
            const struct cell *b = find_cell(bed->nodes[id].registers, a->name);

            for (uint64_t version = 1; b != NULL && version <= a->latest; version++) {
                const struct cell_version *x = cell_find(a, version), *y = cell_find(b, version);

                if (x == NULL || y == NULL || !x->decided || !y->decided)
                    continue;
                assert_int_equal(x->value->size, y->value->size);
                assert_memory_equal(x->value->data, y->value->data, x->value->size);
            }
        }
    }
}

static void test_random_operations_between_the_slices(void **)
{
    uint32_t cuts = 0;

    for (uint64_t seed = 1; seed <= 120; seed++) {
        struct bed *bed = open_bed(3, seed % 3 == 0 ? 0 : 1 + seed % 5);
        struct rewriting rewriting = {.under_way = false};
        struct prng prng;

        prng_init(&prng, seed);
        bed_start_all(bed);
        for (uint32_t turn = 0; turn < TURNS; turn++) {
            random_turn(bed, &prng);
            turn_of_rewrite(bed, &rewriting, &prng, &cuts);
        }
        check_restored(bed, 1, false);
        check_agreement(bed);
        close_bed(bed);
    }
    assert_true(cuts > 40);
}

/* ---- a busy key ---- */

/* With each sync, the key gets a version that is larger than a slice. */
static void rewrite_beside_a_writer(uint64_t keep_versions)
{
    static char large[3 * LARGE_BYTES + 1];
    struct bed *bed = open_bed(1, keep_versions);
    struct rewriting rewriting;

    memset(large, 'x', sizeof(large) - 1);
    bed_start_all(bed);
    for (int i = 0; i < 4; i++)
        assert_non_null(bed_await(bed, 1, bed_set(bed, 1, "k", large, 0)));
    begin_rewrite(bed, &rewriting);
    for (int i = 0; i < 30 && decree_registers_is_rewriting(bed->nodes[1].registers); i++) {
        bed_set(bed, 1, "k", large, 0);
        bed_persist(bed, 1, 0);
    }
    assert_false(decree_registers_is_rewriting(bed->nodes[1].registers));
    check_restored(bed, 1, false);
    check_restored(bed, rewriting.first, true);
    close_bed(bed);
}

static void test_a_rewrite_ends_while_a_key_grows(void **)
{
    rewrite_beside_a_writer(0);
}

static void test_a_rewrite_ends_while_a_key_drops_versions(void **)
{
    rewrite_beside_a_writer(1);
    rewrite_beside_a_writer(3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_compaction_between_two_slices_is_kept),
        cmocka_unit_test(test_a_slice_waits_for_the_one_before),
        cmocka_unit_test(test_random_operations_between_the_slices),
        cmocka_unit_test(test_a_rewrite_ends_while_a_key_grows),
        cmocka_unit_test(test_a_rewrite_ends_while_a_key_drops_versions),
        cmocka_unit_test(test_an_answer_waits_for_the_rewrite_that_records_a_compaction),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
