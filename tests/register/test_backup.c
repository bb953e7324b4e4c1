/* SPDX-License-Identifier: MIT */
/* test_backup.c -- tests what a backup holds of a member's registers, and that a damaged backup
 * is refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "byte_buffer.h"
#include "bytes.h"
#include "checksum.h"
#include "register_backup.h"
#include "register_bed.h"
#include "registers_core.h"

static int open_bed(void **state)
{
    static const struct decree_registers_config config = {.seed = 1};
    struct bed *bed = malloc(sizeof(*bed));

    assert_non_null(bed);
    bed_init(bed, 3, &config);
    bed_start_all(bed);
    *state = bed;
    return 0;
}

static int close_bed(void **state)
{
    bed_release(*state);
    free(*state);
    return 0;
}

static void set_versions(struct bed *bed, const char *key, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        bed->nodes[1].answer_count = 0;
        assert_int_equal(bed_await(bed, 1, bed_set(bed, 1, key, "value", 0))->error, 0);
    }
}

/* Returns the bytes of a backup, and frees it. */
static struct byte_buffer bytes_of(struct register_backup *backup,
                                   const struct decree_registers *core)
{
    struct byte_buffer bytes = {0};
    size_t size;

    while (register_backup_copy(backup, core) != 0) {}
    for (int more = 1; more != 0; byte_buffer_grew(&bytes, size))
        more = register_backup_read(backup, byte_buffer_reserve(&bytes, 7), 7, &size);
    register_backup_free(backup);
    return bytes;
}

/* Returns a new core that is restored from a backup, or NULL if the bytes are refused. */
static struct decree_registers *seeded(struct byte_buffer bytes, struct register_totals *ret_totals)
{
    static const decree_node_id self = 1;
    struct decree_registers_config config = {.self = self, .members = &self, .member_count = 1};
    struct decree_registers *core;
    struct register_seeding *seeding;

    assert_int_equal(decree_registers_open(&core, &config), 0);
    seeding = register_seeding_new(core);
    for (size_t at = 0; at < bytes.size; at += 5)
        (void)register_seeding_add(seeding, bytes.data + at,
                                   bytes.size - at < 5 ? bytes.size - at : 5);
    if (!register_seeding_end(seeding, ret_totals)) {
        decree_registers_close(core);
        core = NULL;
    }
    register_seeding_free(seeding);
    return core;
}

static void test_a_vote_without_a_decision_is_in_it(void **state)
{
    struct bed *bed = *state;
    struct decree_registers *source = bed->nodes[2].registers, *core;
    struct register_totals totals;
    struct byte_buffer bytes;

    set_versions(bed, "k", 3);
    assert_int_equal(registers_find_cell(source, bed_key("k"))->chosen, 2);
    bytes = bytes_of(register_backup_new(source), source);
    core = seeded(bytes, &totals);
    assert_true(totals.keys == 1 && !totals.is_confirmed);
    assert_int_equal(registers_find_cell(core, bed_key("k"))->chosen, 3);
    decree_registers_close(core);
    for (size_t i = 0; i < 8 * bytes.size; i++) {
        bytes.data[i / 8] ^= (uint8_t)(1u << i % 8);
        assert_null(seeded(bytes, &totals));
        bytes.data[i / 8] ^= (uint8_t)(1u << i % 8);
    }
    while (bytes.size-- > 0)
        assert_null(seeded(bytes, &totals));
    byte_buffer_release(&bytes);
}

static void test_a_compaction_may_overtake_the_copy(void **state)
{
    struct bed *bed = *state;
    struct decree_registers *source = bed->nodes[1].registers, *core;
    struct register_backup *backup;
    struct register_totals totals;
    struct byte_buffer bytes;
    const struct cell *cell;

    set_versions(bed, "old", 1);
    set_versions(bed, "long", 2500);
    backup = register_backup_new(source);
    assert_int_equal(register_backup_copy(backup, source), 1);
    assert_int_equal(bed_await(bed, 1, bed_forget(bed, 1, "long", 2400))->error, 0);
    bytes = bytes_of(backup, source);
    core = seeded(bytes, &totals);
    cell = registers_find_cell(core, bed_key("long"));
    assert_true(totals.keys == 2 && cell->first == 2400 && cell->count == 101);
    decree_registers_close(core);
    byte_buffer_release(&bytes);
}

/* Returns true if a backup with these entries and a right sum is accepted. Each entry is a letter
 * for its kind (key, value, named, deletion, loss), a digit for the version, and one for the size. */
static bool is_accepted(const char *entries)
{
    static const char tags[] = ".kvndl?";
    uint8_t bytes[128] = "DREG\1\1";
    uint64_t sum = checksum(bytes, 6, 0);
    struct register_seeding *seeding = register_seeding_new(NULL);
    struct register_totals totals;
    struct writer writer;
    bool is_whole;

    writer_init(&writer, bytes + 6, sizeof(bytes) - 6);
    for (size_t at = 0; at < strlen(entries); at += 4) {
        const char *entry = entries + at;
        const uint8_t head[] = {(uint8_t)(strchr(tags, entry[0]) - tags), (uint8_t)(entry[1] - '0'),
                                (uint8_t)(entry[2] - '0')};

        write_bytes(&writer, head, sizeof(head));
        write_bytes(&writer, entry, head[2]);
        sum = checksum(head, sizeof(head), sum);
        sum = head[2] > 0 ? checksum(entry, head[2], sum) : sum;
    }
    write_u8(&writer, 0);
    write_u64(&writer, checksum("", 1, sum));
    (void)register_seeding_add(seeding, bytes, (size_t)(writer.at - bytes));
    is_whole = register_seeding_end(seeding, &totals);
    register_seeding_free(seeding);
    return is_whole;
}

static void test_a_right_sum_excuses_no_wrong_entry(void **)
{
    assert_true(is_accepted("k21 v21 v30 n51 d60 l70 k12 v11"));
    assert_false(is_accepted("k11 v21 v21")); /* Versions must rise. */
    assert_false(is_accepted("k11 v21 v11"));
    assert_false(is_accepted("k21 v11"));
    assert_false(is_accepted("k01 v11"));
    assert_false(is_accepted("v11")); /* A version needs a key, and a key needs a version. */
    assert_false(is_accepted("k10 v11"));
    assert_false(is_accepted("k11"));
    assert_false(is_accepted("k11 k12 v11"));
    assert_false(is_accepted("k11 d11")); /* A deletion and a loss have no value. */
    assert_false(is_accepted("k11 l11"));
    assert_false(is_accepted("k11 ?10"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_vote_without_a_decision_is_in_it, open_bed,
                                        close_bed),
        cmocka_unit_test_setup_teardown(test_a_compaction_may_overtake_the_copy, open_bed,
                                        close_bed),
        cmocka_unit_test(test_a_right_sum_excuses_no_wrong_entry),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
