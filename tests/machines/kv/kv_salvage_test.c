/* SPDX-License-Identifier: MIT */
/* kv_salvage_test.c -- tests the salvage of a damaged checkpoint or slab file. Each byte in turn
 * gets a flipped bit, or the file is cut off there. Afterwards each key must either be unchanged
 * or be reported. */
#include "kv_salvage.h"
#include "slab_member.h"

#define KEYS 12u

struct report {
    bool is_named[KEYS];
    int64_t first_lost, last_lost;
    unsigned named_count;
    bool lacks_list;
};

static struct kv_bytes key_of(unsigned number)
{
    static char key[24];

    snprintf(key, sizeof(key), "key%04u", number);
    return text(key);
}

static void note_key(void *context, struct kv_bytes key)
{
    struct report *report = context;

    report->named_count++;
    for (unsigned i = 0; i < KEYS; i++)
        report->is_named[i] |= key_compare(key, key_of(i)) == 0;
}

static void note_loss(void *context, const struct kv_loss *loss)
{
    struct report *report = context;

    if (loss->key.size > 0) {
        note_key(report, loss->key);
    } else {
        report->first_lost = loss->first;
        report->last_lost = loss->last;
    }
}

static bool find(const struct kv *kv, unsigned number, struct record *ret_record)
{
    struct index_cursor cursor;

    return index_seek(&kv->index, key_of(number), &cursor) &&
           key_index_alive(*index_at(&kv->index, &cursor)) &&
           store_read(&kv->store, key_index_last(*index_at(&kv->index, &cursor)), ret_record);
}

static void save_snapshot(const struct kv *kv, struct byte_buffer *out)
{
    struct snapshot_writer *writer = snapshot_writer_new(kv);
    size_t size;

    while (snapshot_writer_measure(writer)) {}
    while (snapshot_writer_left(writer) > 0) {
        assert_true(snapshot_writer_read(writer, byte_buffer_reserve(out, 4096), 4096, &size));
        byte_buffer_grew(out, size);
    }
    snapshot_writer_free(writer);
}

/* Checks that a member could start from a snapshot of the salvaged store. */
static void assert_restorable(const struct kv *kv)
{
    struct snapshot_loader *loader = snapshot_loader_new(NULL);
    struct byte_buffer bytes = {0};
    struct kv *restored;

    save_snapshot(kv, &bytes);
    assert_int_equal(snapshot_loader_add(loader, bytes.data, bytes.size), SNAPSHOT_OK);
    assert_int_equal(snapshot_loader_finish(loader, &restored), SNAPSHOT_OK);
    snapshot_loader_free(loader);
    byte_buffer_release(&bytes);
    kv_free(restored);
}

/* Salvages a store from saved bytes. Returns the number of keys that differ from the model. */
static unsigned salvage(struct member *member, struct kv_bytes saved, bool is_snapshot,
                        struct report *ret_report)
{
    struct kv_salvage salvage = {.saved = saved,
                                 .is_snapshot = is_snapshot,
                                 .report_loss = note_loss,
                                 .report_doubt = note_key,
                                 .context = ret_report};
    struct kv_options options = options_of(member);
    unsigned differing = 0;
    struct kv *kv;

    *ret_report = (struct report){.named_count = 0};
    slab_bed_start(&member->bed, member->limits);
    kv = kv_salvage(&salvage, &options);
    assert_non_null(kv);
    ret_report->lacks_list = salvage.lacks_list;
    for (unsigned i = 0; i < KEYS; i++) {
        struct record was, is;
        bool existed = find(member->plain, i, &was), exists = find(kv, i, &is);

        if (existed == exists && (!exists || (key_compare(was.value, is.value) == 0 &&
                                              was.revision.main == is.revision.main)))
            continue;
        differing++;
        assert_true(ret_report->is_named[i] ||
                    (!exists && was.revision.main >= ret_report->first_lost &&
                     was.revision.main <= ret_report->last_lost));
    }
    assert_restorable(kv);
    kv_free(kv);
    slab_folder_release(&member->bed.folder);
    return differing;
}

/* Returns a member whose slab file still has the put of key0003, although a compaction has
 * removed that key's tombstone. */
static struct member *member_with_a_dead_put(void)
{
    struct member *member = member_new(1, LIMITS);

    for (unsigned i = 0; i < KEYS; i++)
        put_number(member, i, i % 2 == 0 ? 130 : 5, 0);
    checkpoint(member);
    apply_both(member,
               &(struct command){.op = COMMAND_DELETE_RANGE, .u.delete_range.key = key_of(3)});
    put_number(member, 4, 140, 0);
    put_number(member, 5, 6, 0);
    compact(member, kv_revision(member->plain) - 1);
    rest(member);
    checkpoint(member);
    cut_power(member);
    member->kv = NULL;
    return member;
}

static void end(struct member *member)
{
    slab_bed_start(&member->bed, member->limits);
    member_free(member);
}

/* Flips a bit in each byte in turn, and salvages the store. Returns the most keys that one flip
 * has cost. */
static unsigned damage_each_byte(struct member *member, struct byte_buffer *saved, bool is_snapshot)
{
    struct report report;
    unsigned most = 0;

    assert_int_equal(
        salvage(member, (struct kv_bytes){saved->data, saved->size}, is_snapshot, &report), 0);
    assert_true(report.named_count == 0 && report.last_lost == 0);
    for (size_t at = 0; at < saved->size; at++) {
        unsigned differing;

        saved->data[at] ^= (uint8_t)(1u << at % 8);
        differing = salvage(member, (struct kv_bytes){saved->data, saved->size}, is_snapshot,
                            &report);
        saved->data[at] ^= (uint8_t)(1u << at % 8);
        most = differing > most ? differing : most;
        (void)salvage(member, (struct kv_bytes){saved->data, at}, is_snapshot, &report);
    }
    return most;
}

static void a_damaged_list_loses_no_key_and_names_the_one_that_returns(void **)
{
    struct member *member = member_with_a_dead_put();
    struct report report;
    struct record record;

    assert_int_equal(damage_each_byte(member, &member->durable, false), 1);
    assert_int_equal(salvage(member, (struct kv_bytes){NULL, 0}, false, &report), 1);
    assert_true(report.is_named[3] && !find(member->plain, 3, &record));
    end(member);
}

static void a_damaged_file_without_its_list_loses_only_what_is_reported(void **)
{
    struct member *member = member_with_a_dead_put();
    const struct disk_names *names = disk_flush(member->bed.disk);
    const struct kv_bytes cut_list = {member->durable.data, member->durable.size - 60};
    uint64_t flips = 0, cheap_flips = 0;
    struct report report;

    for (unsigned i = 0; i < names->count; i++) {
        struct disk_file *file = names->names[i].file;

        for (uint64_t at = 0; !file->is_directory && at < file->size; at++, flips++) {
            file->cache[at] ^= (uint8_t)(1u << at % 8);
            cheap_flips += salvage(member, cut_list, false, &report) <= 2;
            file->cache[at] ^= (uint8_t)(1u << at % 8);
        }
    }
    assert_true(flips > 1000 && cheap_flips > flips * 95 / 100);
    end(member);
}

static void a_file_whose_only_value_is_damaged_loses_its_key(void **)
{
    struct member *member = member_new(1, LIMITS);
    struct report report;
    struct kv_bytes list;

    put_number(member, 0, SLAB_NEAR_VALUE_BYTES_MAX + 1, 0);
    checkpoint(member);
    cut_power(member);
    member->kv = NULL;
    list = (struct kv_bytes){member->durable.data, member->durable.size};
    only_file(member)->cache[only_file(member)->size - 1] ^= 1;
    assert_int_equal(salvage(member, list, false, &report), 1);
    assert_true(report.is_named[0]);
    end(member);
}

static struct member *member_without_files(bool is_compacted)
{
    struct member *member = member_new(1, LIMITS);

    for (unsigned i = 0; i < KEYS + 3; i++)
        put_number(member, i % KEYS, 5, 0);
    apply_both(member,
               &(struct command){.op = COMMAND_DELETE_RANGE, .u.delete_range.key = key_of(3)});
    if (is_compacted)
        compact(member, kv_revision(member->plain) - 1);
    cut_power(member);
    member->kv = NULL;
    return member;
}

/* A flip can give a record an impossible revision, which must not get into the new store. The index
 * is built anew, so damage there puts no key in doubt. */
static void damage_records_and_index(struct member *member)
{
    uint8_t *data = member->durable.data;
    struct kv_bytes saved = {data, member->durable.size};
    struct report report;

    for (size_t at = IMAGE_HEADER_BYTES, size; at < saved.size; at += size) {
        unsigned kind = data[at + 4];

        size = image_get_u32(data + at);
        at += IMAGE_CHUNK_HEAD_BYTES;
        for (size_t i = 0; kind >= IMAGE_RECORDS && i < 8 * size;
             i += kind == IMAGE_RECORDS ? 1 : 65) {
            data[at + i / 8] ^= (uint8_t)(1u << i % 8);
            (void)salvage(member, saved, false, &report);
            data[at + i / 8] ^= (uint8_t)(1u << i % 8);
            assert_int_equal(report.named_count > 0 || report.last_lost > 0, kind == IMAGE_RECORDS);
        }
    }
}

static void damage_image(struct member *member)
{
    struct image_writer *writer = image_writer_new(member->plain);
    size_t size;

    while (!image_writer_is_done(writer)) {
        assert_true(
            image_writer_read(writer, byte_buffer_reserve(&member->durable, 4096), 4096, &size));
        byte_buffer_grew(&member->durable, size);
    }
    image_writer_free(writer);
    assert_in_range(damage_each_byte(member, &member->durable, false), 1, KEYS - 1);
    damage_records_and_index(member);
    end(member);
}

static void a_damaged_image_loses_only_what_is_reported(void **)
{
    damage_image(member_without_files(false));
    damage_image(member_without_files(true));
}

static void a_damaged_snapshot_loses_only_what_is_reported(void **)
{
    struct member *member = member_without_files(false);
    struct report report;

    save_snapshot(member->plain, &member->durable);
    assert_int_not_equal(damage_each_byte(member, &member->durable, true), 0);
    (void)salvage(member, (struct kv_bytes){member->durable.data, member->durable.size - 1}, true,
                  &report);
    assert_false(report.lacks_list); /* a snapshot needs no slab files */
    end(member);
}

static void a_damaged_record_is_reported_between_its_neighbours(void **)
{
    struct member *member = member_new(1, LIMITS);
    struct report report;
    uint8_t *table;

    for (unsigned i = 0; i < KEYS; i++)
        put_number(member, i, 5, 0);
    checkpoint(member);
    cut_power(member);
    member->kv = NULL;
    table = only_file(member)->cache + SLAB_FILE_HEADER_BYTES;
    for (size_t i = 0; i + 1 < KEYS; i++) {
        uint8_t *item = table + image_get_u32(table + i * SLAB_ENTRY_BYTES + 4);
        int64_t revision = (int64_t)i + 2;

        *item ^= 1;
        assert_int_equal(salvage(member, (struct kv_bytes){NULL, 0}, false, &report), 1);
        assert_int_equal(report.first_lost, revision - 1);
        assert_int_equal(report.last_lost, revision + 1);
        *item ^= 1;
    }
    end(member);
}

/* A client stores another store's slab file as a value. More slabs follow in the same file. */
static void a_table_inside_a_value_gives_no_records(void **)
{
    struct member *other = member_new(2, LIMITS), *member;
    struct slab_limits limits = LIMITS;
    struct kv_bytes value;
    struct report report;

    limits.file = 1 << 20;
    member = member_new(1, limits);
    put_number(other, 1, 5, 0);
    checkpoint(other);
    value = (struct kv_bytes){only_file(other)->cache, (size_t)only_file(other)->size};
    assert_true(value.size <= SLAB_NEAR_VALUE_BYTES_MAX);
    apply_both(member,
               &(struct command){.op = COMMAND_PUT, .u.put = {.key = key_of(0), .value = value}});
    member_free(other);
    for (unsigned i = 2; i < 2 * KEYS; i++)
        put_number(member, i, 4000, 0);
    checkpoint(member);
    cut_power(member);
    member->kv = NULL;
    assert_true(image_get_u32(only_file(member)->cache + SLAB_FILE_HEADER_BYTES + 4) <
                (2 * KEYS - 1) * SLAB_ENTRY_BYTES);
    assert_int_equal(salvage(member, (struct kv_bytes){NULL, 0}, false, &report), 0);
    assert_int_equal(report.last_lost, 0);
    end(member);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_damaged_list_loses_no_key_and_names_the_one_that_returns),
        cmocka_unit_test(a_damaged_file_without_its_list_loses_only_what_is_reported),
        cmocka_unit_test(a_file_whose_only_value_is_damaged_loses_its_key),
        cmocka_unit_test(a_damaged_image_loses_only_what_is_reported),
        cmocka_unit_test(a_damaged_snapshot_loses_only_what_is_reported),
        cmocka_unit_test(a_damaged_record_is_reported_between_its_neighbours),
        cmocka_unit_test(a_table_inside_a_value_gives_no_records),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
