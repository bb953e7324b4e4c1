/* SPDX-License-Identifier: MIT */
/* image_test.c -- tests images of a store in the cases that random histories
 * (kv_history_image.c) do not reach.
 *
 * Some stores are much larger than a slice and a slab, and are changed and compacted while their
 * image is written. Other tests cover edge cases, the bounds of size, memory and files, and the
 * message for each kind of damage. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "image.h"
#include "image_format.h"
#include "kv_help.h"
#include "kv_inside.h"
#include "prng.h"
#include "slab_bed.h"

#define PORTION 100000u

struct bytes {
    uint8_t *data;
    size_t size, capacity;
};

static void *not_null(void *memory)
{
    assert_non_null(memory);
    return memory;
}

static void read_some(struct image_writer *writer, struct bytes *bytes)
{
    size_t got;

    if (bytes->capacity - bytes->size < PORTION) {
        bytes->capacity = 2 * bytes->capacity + PORTION;
        bytes->data = not_null(realloc(bytes->data, bytes->capacity));
    }
    assert_true(image_writer_read(writer, bytes->data + bytes->size, PORTION, &got));
    bytes->size += got;
}

static struct bytes write_image(const struct kv *kv)
{
    struct image_writer *writer = not_null(image_writer_new(kv));
    struct bytes bytes = {0};

    while (!image_writer_is_done(writer))
        read_some(writer, &bytes);
    image_writer_free(writer);
    return bytes;
}

static struct bytes write_snapshot(const struct kv *kv)
{
    struct snapshot_writer *writer = not_null(snapshot_writer_new(kv));
    struct bytes bytes = {0};
    size_t got;

    while (snapshot_writer_measure(writer)) {}
    bytes.data = not_null(malloc((size_t)snapshot_writer_left(writer)));
    for (; snapshot_writer_left(writer) > 0; bytes.size += got)
        assert_true(snapshot_writer_read(writer, bytes.data + bytes.size,
                                         (size_t)snapshot_writer_left(writer), &got));
    snapshot_writer_free(writer);
    return bytes;
}

static struct kv *load_with(const struct bytes *bytes, const struct kv_options *options)
{
    struct image_loader *loader = not_null(image_loader_new(options));
    struct kv *kv = NULL;
    uint64_t offset;

    (void)image_loader_add(loader, bytes->data, bytes->size);
    if (image_loader_finish(loader, &kv) != SNAPSHOT_OK)
        fail_msg("%s", image_loader_reason(loader, &offset));
    image_loader_free(loader);
    return kv;
}

static void assert_same(const struct kv *a, const struct bytes *expected)
{
    struct bytes bytes = write_snapshot(a);

    assert_int_equal(bytes.size, expected->size);
    assert_memory_equal(bytes.data, expected->data, bytes.size);
    free(bytes.data);
}

/* Loads an image of the store, compares, and frees the copy. Returns the size of the image. */
static size_t check_copy(const struct kv *kv)
{
    struct bytes bytes = write_image(kv), expected = write_snapshot(kv);
    struct kv *copy = load_with(&bytes, NULL);

    assert_same(copy, &expected);
    assert_true(hash_of(copy) == hash_of(kv));
    assert_int_equal(put(copy, "after", "1").error, KV_OK);
    kv_free(copy);
    free(bytes.data);
    free(expected.data);
    return bytes.size;
}

static void put_bytes(struct kv *kv, struct kv_bytes key, size_t value_size, int64_t lease)
{
    struct command command = {.op = COMMAND_PUT};
    uint8_t *value = not_null(calloc(1, value_size + 1)), *data;
    struct kv_result result;

    command.u.put = (struct command_put){.key = key, .value = {value, value_size}, .lease = lease};
    data = not_null(malloc(command_size(&command)));
    command_encode(&command, data, command_size(&command));
    kv_apply(kv, data, command_size(&command), &result);
    assert_int_equal(result.error, KV_OK);
    free(data);
    free(value);
}

static void put_number(struct kv *kv, uint64_t number, size_t value_size)
{
    char key[32];

    snprintf(key, sizeof(key), "%016" PRIx64, number * UINT64_C(0x9e3779b97f4a7c15));
    put_bytes(kv, text(key), value_size, 0);
}

static void compact(struct kv *kv, int64_t revision)
{
    struct command command = {.op = COMMAND_COMPACT, .u.compact = (uint64_t)revision};

    assert_int_equal(apply(kv, &command).error, KV_OK);
}

static void grant(struct kv *kv, int64_t id)
{
    struct command command = {.op = COMMAND_LEASE_GRANT, .u.lease_grant = {id, 60}};

    assert_int_equal(apply(kv, &command).error, KV_OK);
}

/* ---- edge cases ---- */

static void an_empty_store(void **)
{
    struct kv *kv = not_null(kv_new(NULL));

    assert_true(check_copy(kv) < 1024);
    grant(kv, 7);
    (void)check_copy(kv);
    kv_free(kv);
}

static void nothing_but_tombstones(void **)
{
    struct kv *kv = not_null(kv_new(NULL));

    for (uint64_t i = 0; i < 500; i++)
        put_number(kv, i, 10);
    assert_int_equal(delete_range(kv, "0", "g").deleted, 500);
    (void)check_copy(kv);
    compact(kv, kv_revision(kv)); /* the tombstones of this very revision stay */
    (void)check_copy(kv);
    while (kv_tidy(kv)) {}
    (void)check_copy(kv);
    (void)put(kv, "one", "1");
    compact(kv, kv_revision(kv));
    assert_true(check_copy(kv) < 1024);
    kv_free(kv);
}

/* One key has more revisions than fit into a leaf of the image, and has other keys on both
 * sides. */
static void one_key_with_a_long_history(void **)
{
    struct kv *kv = not_null(kv_new(NULL));

    (void)put(kv, "a", "1");
    (void)put(kv, "c", "1");
    for (int i = 0; i < 20000; i++) {
        (void)put(kv, "b", "2");
        if (i % 5 == 0)
            (void)put(kv, i % 2 == 0 ? "a" : "d", "3");
        if (i % 1000 == 999)
            (void)delete_range(kv, "b", "");
    }
    (void)check_copy(kv);
    compact(kv, 9000);
    (void)check_copy(kv);
    (void)kv_tidy(kv);
    (void)check_copy(kv);
    while (kv_tidy(kv)) {}
    (void)check_copy(kv);
    kv_free(kv);
}

static void values_larger_than_a_slab(void **)
{
    struct kv *kv = not_null(kv_new(NULL));

    for (uint64_t i = 0; i < 6; i++) {
        put_number(kv, i, ((size_t)1 << 20) - 100 + 50 * (size_t)i);
        put_number(kv, 100 + i, 5);
    }
    put_number(kv, 2, (size_t)5 << 20);
    (void)check_copy(kv);
    compact(kv, kv_revision(kv));
    (void)check_copy(kv);
    kv_free(kv);
}

static void keys_of_all_kinds(void **)
{
    struct kv *kv = not_null(kv_new(NULL));
    uint8_t key[600];
    struct prng prng;

    prng_init(&prng, 5);
    for (int i = 0; i < 256; i++) {
        key[0] = (uint8_t)i;
        put_bytes(kv, (struct kv_bytes){key, 1}, 1, 0);
    }
    memset(key, 'p', sizeof(key));
    for (int i = 0; i < 5000; i++) {
        uint64_t number = prng_next(&prng);
        size_t size = 500 + (size_t)(i % 90);

        memcpy(key + 500, &number, sizeof(number)); /* after a long shared prefix */
        put_bytes(kv, (struct kv_bytes){key, size + 8 > 600 ? 600 : size + 8}, 3, 0);
        put_bytes(kv, (struct kv_bytes){(const uint8_t *)&number, 1 + (size_t)i % 8}, 0, 0);
    }
    (void)check_copy(kv);
    kv_free(kv);
}

/* ---- large stores ---- */

/* The image is only as large as what the compaction has left, although the store has not freed
 * the rest yet. */
static void it_has_nothing_that_compaction_gave_up(void **)
{
    struct kv *kv = not_null(kv_new(NULL));
    size_t before, after;

    for (uint64_t round = 0; round < 10; round++)
        for (uint64_t i = 0; i < 5000; i++)
            put_number(kv, i, 200);
    before = check_copy(kv);
    compact(kv, kv_revision(kv));
    after = check_copy(kv);
    assert_in_range(after, 5000 * 216, before / 9);
    for (int i = 0; i < 30; i++) { /* while it is being tidied */
        (void)kv_tidy(kv);
        assert_in_range(check_copy(kv), after - 4096, after + 4096);
    }
    while (kv_tidy(kv)) {}
    assert_in_range(check_copy(kv), after - 4096, after + 4096);
    kv_free(kv);
}

static unsigned slices_of_image(const struct kv *kv)
{
    struct image_writer *writer = not_null(image_writer_new(kv));
    struct bytes bytes = {0};
    unsigned slices = 0;

    for (; !image_writer_is_done(writer); slices++)
        read_some(writer, &bytes);
    image_writer_free(writer);
    free(bytes.data);
    return slices;
}

/* The search for compacted records visits every key, so only an unfinished compaction needs it. */
static void a_finished_compaction_does_not_slow_it_down(void **)
{
    struct kv *kv = not_null(kv_new(NULL));
    unsigned usual;

    for (uint64_t i = 0; i < 20000; i++)
        put_number(kv, i, 1);
    usual = slices_of_image(kv);
    compact(kv, kv_revision(kv));
    assert_true(slices_of_image(kv) > 2 * usual);
    while (kv_tidy(kv)) {}
    assert_in_range(slices_of_image(kv), 1, usual + 2);
    kv_free(kv);
}

static struct kv *large_store(void)
{
    struct kv *kv = not_null(kv_new(NULL));

    for (int64_t id = 1; id <= 300; id++)
        grant(kv, id);
    for (uint64_t i = 0; i < 60000; i++) {
        char key[32];

        put_number(kv, i, 50);
        if (i % 10 != 0)
            continue;
        snprintf(key, sizeof(key), "leased/%" PRIu64, i % 7919);
        put_bytes(kv, text(key), 8, 1 + (int64_t)(i / 10) % 300);
    }
    compact(kv, kv_revision(kv) / 2);
    for (int i = 0; i < 20; i++)
        (void)kv_tidy(kv);
    return kv;
}

static void it_is_of_one_moment_whatever_happens_meanwhile(void **)
{
    struct kv *kv = large_store(), *copy;
    struct bytes expected = write_snapshot(kv), bytes = {0};
    struct image_writer *writer = not_null(image_writer_new(kv));
    struct command revoke = {.op = COMMAND_LEASE_REVOKE};
    uint64_t slices = 0;

    for (; !image_writer_is_done(writer); slices++) {
        read_some(writer, &bytes);
        for (uint64_t i = 0; i < 500; i++)
            put_number(kv, slices * 977 + i * 31, 20);
        revoke.u.lease_revoke = 1 + (int64_t)slices;
        (void)apply(kv, &revoke);
        (void)delete_range(kv, "3", "4");
        compact(kv, kv_revision(kv));
        (void)kv_tidy(kv);
    }
    assert_true(slices > 40);
    image_writer_free(writer);
    copy = load_with(&bytes, NULL);
    assert_same(copy, &expected);
    kv_free(copy);
    while (kv_tidy(kv)) {}
    (void)check_copy(kv);
    kv_free(kv);
    free(bytes.data);
    free(expected.data);
}

/* The deletion's tombstones are written after the image has begun, and must still be in the
 * image. */
static void it_begins_amid_a_large_deletion(void **)
{
    struct kv *kv = kv_new(NULL), *twin = kv_new(NULL), *copy;
    struct image_writer *writer;
    struct bytes bytes = {0}, expected;

    for (uint64_t i = 0; i < 20000; i++) {
        put_number(kv, i, 20);
        put_number(twin, i, 20);
    }
    (void)delete_range(kv, "0", "z");
    (void)delete_range(twin, "0", "z");
    assert_true(kv_settled(kv) < kv_revision(kv));
    expected = write_snapshot(twin);
    writer = not_null(image_writer_new(kv));
    while (!image_writer_is_done(writer)) {
        read_some(writer, &bytes);
        put_number(kv, bytes.size, 20);
    }
    image_writer_free(writer);
    copy = load_with(&bytes, NULL);
    assert_same(copy, &expected);
    kv_free(copy);
    kv_free(twin);
    kv_free(kv);
    free(bytes.data);
    free(expected.data);
}

static uint64_t count_of(const struct kv *kv, const char *key, const char *range_end)
{
    struct kv_range_request request = {
        .key = text(key), .range_end = text(range_end), .count_only = true};
    struct kv_range_result result;

    assert_int_equal(kv_range(kv, &request, NULL, NULL, &result), KV_OK);
    return result.count;
}

/* Compares the numbers of keys in several ranges. The index counts them without visiting the
 * keys, so its counts must have been loaded right. */
static void assert_same_counts(const struct kv *a, const struct kv *b)
{
    static const char *const keys[] = {"0", "1f", "3", "77", "9abc", "d", "leased/4", "z"};

    for (size_t i = 0; i + 1 < sizeof(keys) / sizeof(keys[0]); i++)
        for (size_t j = i + 1; j < sizeof(keys) / sizeof(keys[0]); j++)
            assert_int_equal(count_of(a, keys[i], keys[j]), count_of(b, keys[i], keys[j]));
}

/* The same commands, on the store and on its copy, have the same results; compactions too. */
static void the_copy_lives_on_like_the_original(void **)
{
    struct kv *kv = large_store(), *copy;
    struct bytes bytes = write_image(kv);
    struct prng prng;

    prng_init(&prng, 9);
    copy = load_with(&bytes, NULL);
    free(bytes.data);
    assert_same_counts(kv, copy);
    for (int i = 0; i < 5000; i++) {
        struct command command = {.op = COMMAND_DELETE_RANGE};
        uint64_t number = prng_below(&prng, 70000);
        struct kv_result a, b;
        char key[32];

        snprintf(key, sizeof(key), "%016" PRIx64, number * UINT64_C(0x9e3779b97f4a7c15));
        if (i % 3 == 0)
            command.u.delete_range = (struct command_delete_range){.key = text(key),
                                                                   .prev_kv = true};
        else if (i % 500 == 1)
            command = (struct command){.op = COMMAND_COMPACT,
                                       .u.compact = (uint64_t)kv_revision(kv) - 50};
        else if (i % 50 == 1)
            command = (struct command){.op = COMMAND_LEASE_REVOKE,
                                       .u.lease_revoke = (int64_t)(number % 300)};
        else
            command = (struct command){
                .op = COMMAND_PUT,
                .u.put = {.key = text(key), .value = text("v"), .prev_kv = true}};
        a = apply(kv, &command);
        b = apply(copy, &command);
        assert_int_equal(a.error, b.error);
        assert_int_equal(a.revision, b.revision);
        assert_int_equal(a.deleted, b.deleted);
        assert_int_equal(a.pair_count, b.pair_count);
        if (a.pair_count > 0)
            assert_int_equal(a.pairs[0].version, b.pairs[0].version);
        if (i % 7 == 0)
            (void)kv_tidy(i % 2 == 0 ? kv : copy);
    }
    assert_same_counts(kv, copy);
    bytes = write_snapshot(kv);
    assert_same(copy, &bytes);
    free(bytes.data);
    while (kv_tidy(kv) || kv_tidy(copy)) {}
    bytes = write_snapshot(kv);
    assert_same(copy, &bytes);
    free(bytes.data);
    while (kv_free_some(kv)) {}
    kv_free(copy);
}

/* ---- files ---- */

/* The disk is as slow as possible: a job of the slab files runs only when the loader waits for
 * it. */
static void memory_is_bounded_if_the_disk_is_slow(void **)
{
    const struct slab_limits limits = {
        .held = 2 << 20, .most = 13 << 20, .file = 2 << 20, .block = 4096};
    struct slab_bed bed = {0};
    struct kv_options options = {.folder = slab_bed_start(&bed, limits)};
    struct kv *kv = not_null(kv_new(NULL)), *copy;
    struct bytes bytes, expected;
    struct kv_stats stats;

    for (uint64_t i = 0; i < 40; i++)
        put_number(kv, i, (size_t)1000 << 10);
    bytes = write_image(kv);
    expected = write_snapshot(kv);
    kv_free(kv);
    copy = load_with(&bytes, &options);
    free(bytes.data);
    kv_stats(copy, &stats);
    assert_in_range(stats.file_bytes >> 20, 25, 30);
    assert_true(stats.memory_bytes < (UINT64_C(15) << 20));
    assert_same(copy, &expected);
    free(expected.data);
    kv_free(copy);
    slab_bed_release(&bed);
}

/* ---- damage ---- */

static void expect(struct bytes bytes, enum snapshot_error error, const char *reason,
                   uint64_t offset)
{
    struct image_loader *loader = not_null(image_loader_new(NULL));
    struct kv *kv = NULL;
    uint64_t at;

    (void)image_loader_add(loader, bytes.data, bytes.size);
    assert_int_equal(image_loader_finish(loader, &kv), error);
    assert_null(kv);
    assert_string_equal(image_loader_reason(loader, &at), reason);
    assert_int_equal(at, offset);
    image_loader_free(loader);
}

static void expect_flip(struct bytes bytes, size_t at, enum snapshot_error error,
                        const char *reason, uint64_t offset)
{
    bytes.data[at] ^= 1;
    expect(bytes, error, reason, offset);
    bytes.data[at] ^= 1;
}

static void damage_is_called_by_name_and_place(void **)
{
    struct kv *kv = not_null(kv_new(NULL));
    struct bytes bytes;
    size_t slab = IMAGE_HEADER_BYTES + IMAGE_CHUNK_HEAD_BYTES + SNAPSHOT_UNIT, records, end;

    (void)put(kv, "a", "1");
    (void)put(kv, "b", "2");
    bytes = write_image(kv);
    kv_free(kv);
    records = slab + IMAGE_CHUNK_HEAD_BYTES + 4;
    end = bytes.size - IMAGE_CHUNK_HEAD_BYTES - IMAGE_END_BYTES;
    expect((struct bytes){bytes.data, 0, 0}, SNAPSHOT_FOREIGN, "it is too short for an image", 0);
    expect((struct bytes){bytes.data, 20, 0}, SNAPSHOT_FOREIGN, "it is too short for an image", 0);
    expect((struct bytes){bytes.data, bytes.size - 1, 0}, SNAPSHOT_CUT_OFF,
           "it ends here, and should go on", end);
    expect((struct bytes){bytes.data, end, 0}, SNAPSHOT_CUT_OFF, "it ends here, and should go on",
           end);
    expect_flip(bytes, 0, SNAPSHOT_FOREIGN, "this is no image of decree", 0);
    expect_flip(bytes, 8, SNAPSHOT_VERSION, "it was written by a later version of decree", 0);
    expect_flip(bytes, 13, SNAPSHOT_DAMAGED, "the checksum of the header is wrong", 0);
    expect_flip(bytes, 200, SNAPSHOT_DAMAGED, "a checksum is wrong", IMAGE_HEADER_BYTES);
    expect_flip(bytes, slab + 4, SNAPSHOT_DAMAGED, "the head of a chunk makes no sense", slab);
    expect_flip(bytes, records + 20, SNAPSHOT_DAMAGED, "a checksum is wrong", records);
    expect_flip(bytes, end + 20, SNAPSHOT_DAMAGED, "a checksum is wrong", end);
    bytes.data = not_null(realloc(bytes.data, bytes.size + 1));
    bytes.data[bytes.size] = 0;
    expect((struct bytes){bytes.data, bytes.size + 1, 0}, SNAPSHOT_DAMAGED,
           "there is more behind its end", bytes.size);
    free(bytes.data);
}

/* Finds the first chunk of a kind, and returns where its contents begin. */
static uint8_t *contents_of(struct bytes bytes, enum image_kind kind)
{
    size_t at = IMAGE_HEADER_BYTES;

    while (bytes.data[at + 4] != (uint8_t)kind)
        at += IMAGE_CHUNK_HEAD_BYTES + image_get_u32(bytes.data + at);
    return bytes.data + at + IMAGE_CHUNK_HEAD_BYTES;
}

/* Makes all checksums right again. */
static void sum_again(struct bytes bytes)
{
    uint64_t sum = checksum(bytes.data, IMAGE_HEADER_SUMMED, 0);
    size_t at = IMAGE_HEADER_BYTES;

    while (at < bytes.size) {
        uint8_t *chunk = bytes.data + at, *contents = chunk + IMAGE_CHUNK_HEAD_BYTES;
        uint32_t size = image_get_u32(chunk);

        sum = image_chunk_checksum(chunk, contents, size, sum);
        image_put_u64(chunk + IMAGE_CHUNK_SUMMED, sum);
        at += IMAGE_CHUNK_HEAD_BYTES + size;
    }
}

static void contradictions_are_found_though_the_checksums_are_right(void **)
{
    struct kv *kv = not_null(kv_new(NULL));
    uint8_t *contents;
    struct bytes bytes;

    (void)put(kv, "a", "1"); /* its record is six bytes: the flags, 02, 01 'a', 02, 01 '1' */
    (void)put(kv, "b", "2");
    bytes = write_image(kv);
    kv_free(kv);
    contents = contents_of(bytes, IMAGE_RECORDS);
    contents[9] = 2; /* the revision of the second record */
    sum_again(bytes);
    expect(bytes, SNAPSHOT_DAMAGED, "a record is not in order",
           (uint64_t)(contents - bytes.data) - IMAGE_CHUNK_HEAD_BYTES);
    contents[9] = 3;
    contents = contents_of(bytes, IMAGE_LEAVES);
    /* another offset */
    contents[image_get_u32(contents - IMAGE_CHUNK_HEAD_BYTES) - 8] ^= 1 << KEY_INDEX_SHIFT;
    sum_again(bytes);
    expect(bytes, SNAPSHOT_DAMAGED, "the index does not match the records",
           bytes.size - IMAGE_CHUNK_HEAD_BYTES - IMAGE_END_BYTES);
    free(bytes.data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_empty_store),
        cmocka_unit_test(nothing_but_tombstones),
        cmocka_unit_test(one_key_with_a_long_history),
        cmocka_unit_test(values_larger_than_a_slab),
        cmocka_unit_test(keys_of_all_kinds),
        cmocka_unit_test(it_has_nothing_that_compaction_gave_up),
        cmocka_unit_test(it_is_of_one_moment_whatever_happens_meanwhile),
        cmocka_unit_test(it_begins_amid_a_large_deletion),
        cmocka_unit_test(the_copy_lives_on_like_the_original),
        cmocka_unit_test(memory_is_bounded_if_the_disk_is_slow),
        cmocka_unit_test(damage_is_called_by_name_and_place),
        cmocka_unit_test(contradictions_are_found_though_the_checksums_are_right),
        cmocka_unit_test(a_finished_compaction_does_not_slow_it_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
