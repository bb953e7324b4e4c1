/* SPDX-License-Identifier: MIT */
/* kv_slab_files_test.c -- a store whose full slabs move to files answers like a store in memory,
 * however long writing takes, also when it fails, and under compaction. The fake files are memory:
 * finish() copies the slab, then the store frees its own bytes, so AddressSanitizer reports any
 * reader that still uses them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "image.h"
#include "kv_help.h"
#include "kv_inside.h"
#include "prng.h"

#define KEYS 40u
#define VALUE_BYTES_MAX 3000u
#define BLOCK_BYTES 15000u

struct fake_files {
    struct prng prng;
    const uint8_t *slab;
    size_t size;
    unsigned delay;   /* calls of finish() before it is done */
    unsigned refused; /* in a hundred */
    uint64_t bytes;   /* in files now */
    unsigned written, unmapped;
    uint64_t held, freed_bytes, bytes_max;
};

static void files_write(void *context, const uint8_t *bytes, size_t size)
{
    struct fake_files *files = context;

    assert_null(files->slab);
    assert_true(size > 0);
    files->slab = bytes;
    files->size = size;
    files->delay = (unsigned)prng_below(&files->prng, 20);
}

static bool files_finish(void *context, bool wait, const uint8_t **ret_mapped)
{
    struct fake_files *files = context;
    uint8_t *copy = NULL;

    assert_non_null(files->slab);
    if (!wait && files->delay-- > 0)
        return false;
    if (prng_below(&files->prng, 100) >= files->refused) {
        copy = malloc(files->size);
        assert_non_null(copy);
        memcpy(copy, files->slab, files->size);
        files->bytes += files->size;
        files->written++;
    }
    files->slab = NULL;
    *ret_mapped = copy;
    return true;
}

static void files_unmap(void *context, const uint8_t *copy, size_t size)
{
    struct fake_files *files = context;

    assert_true(files->bytes >= size);
    files->bytes -= size;
    files->unmapped++;
    free((uint8_t *)(uintptr_t)copy);
}

static uint64_t files_held(void *context)
{
    const struct fake_files *files = context;

    return files->held;
}

/* The store may rely on no byte of a new slab, or of a discarded one. */
static void files_spoil(void *context, uint8_t *bytes, size_t size)
{
    const struct fake_files *files = context;

    assert_ptr_not_equal(bytes, files->slab);
    memset(bytes, 0xee, size);
}

static void files_discard(void *context, uint8_t *bytes, size_t size, bool has_file)
{
    struct fake_files *files = context;

    files_spoil(files, bytes, size);
    files->freed_bytes += has_file ? 0 : size;
}

static struct kv *new_with(struct fake_files *files, uint32_t slabs_in_memory)
{
    struct kv_slab_file_port port = {.context = files,
                                     .slabs_in_memory = slabs_in_memory,
                                     .write = files_write,
                                     .finish = files_finish,
                                     .unmap = files_unmap,
                                     .bytes_held = files_held,
                                     .bytes_max = files->bytes_max,
                                     .prepare = files_spoil,
                                     .discard = files_discard};
    struct kv_options options = {.slab_files = &port};
    struct kv *kv = kv_new(&options);

    assert_non_null(kv);
    return kv;
}

/* ---- two stores with the same history ---- */

struct pair {
    struct kv *plain, *with_files;
    struct fake_files files;
    struct prng prng;
};

static void apply_both(struct pair *pair, const struct command *command)
{
    struct kv_result a = apply(pair->plain, command), b = apply(pair->with_files, command);

    assert_int_equal(a.error, b.error);
    assert_int_equal(a.revision, b.revision);
    assert_int_equal(a.deleted, b.deleted);
    assert_int_equal(a.pair_count, b.pair_count);
    for (size_t i = 0; i < a.pair_count; i++) {
        assert_int_equal(a.pairs[i].mod_revision, b.pairs[i].mod_revision);
        assert_int_equal(a.pairs[i].value.size, b.pairs[i].value.size);
        assert_memory_equal(a.pairs[i].value.data, b.pairs[i].value.data, a.pairs[i].value.size);
    }
}

static void change_something(struct pair *pair)
{
    static uint8_t value[VALUE_BYTES_MAX];
    char key[16], end[16];
    struct command command = {.op = COMMAND_PUT};
    uint64_t what = prng_below(&pair->prng, 100);

    snprintf(key, sizeof(key), "key%02u", (unsigned)prng_below(&pair->prng, KEYS));
    memset(value, (int)prng_below(&pair->prng, 256), sizeof(value));
    if (what < 90) {
        command.u.put = (struct command_put){
            .key = text(key),
            .value = {value, (size_t)prng_below(&pair->prng, VALUE_BYTES_MAX)},
            .prev_kv = what < 45};
        if (what >= 80 && kv_revision(pair->plain) > 100) {
            command.u.put.ignore_value = true;
            command.u.put.value.size = 0;
        }
    } else {
        snprintf(end, sizeof(end), "key%02u", (unsigned)prng_below(&pair->prng, KEYS));
        command.op = COMMAND_DELETE_RANGE;
        command.u.delete_range = (struct command_delete_range){
            .key = text(key), .range_end = text(end), .prev_kv = true};
    }
    apply_both(pair, &command);
}

static void assert_same(struct pair *pair)
{
    int64_t revision = kv_revision(pair->plain);
    uint64_t a = 0, b = 0;

    if (revision > 2)
        revision -= (int64_t)prng_below(&pair->prng, (uint64_t)revision - 1);
    assert_int_equal(kv_hash(pair->plain, revision, &a), kv_hash(pair->with_files, revision, &b));
    assert_true(a == b);
}

static void compact_both(struct pair *pair)
{
    struct command command = {.op = COMMAND_COMPACT};
    uint64_t rounds = prng_below(&pair->prng, 40);

    command.u.compact = 1 + prng_below(&pair->prng, (uint64_t)kv_revision(pair->plain));
    apply_both(pair, &command);
    for (uint64_t i = 0; i < rounds; i++) {
        (void)kv_tidy(pair->plain);
        (void)kv_tidy(pair->with_files);
    }
}

static void run_history(uint64_t seed, unsigned *written, unsigned *unmapped)
{
    struct pair pair = {.plain = kv_new(NULL)};

    prng_init(&pair.prng, seed);
    prng_init(&pair.files.prng, seed + 1);
    pair.files.refused = seed % 3 == 0 ? 30 : 0;
    pair.with_files = new_with(&pair.files, (uint32_t)(seed % 2));
    for (unsigned i = 0; i < 1500; i++) {
        pair.files.held = i / 200 % 2 * UINT64_C(500000);
        change_something(&pair);
        if (prng_below(&pair.prng, 100) == 0)
            compact_both(&pair);
        if (prng_below(&pair.prng, 50) == 0)
            assert_same(&pair);
    }
    while (kv_tidy(pair.plain) || kv_tidy(pair.with_files))
        ;
    assert_same(&pair);
    *unmapped += pair.files.unmapped; /* by compaction */
    kv_free(pair.plain);
    kv_free(pair.with_files);
    *written += pair.files.written;
    assert_int_equal(pair.files.bytes, 0);
    assert_null(pair.files.slab);
}

static void nothing_that_can_be_asked_depends_on_the_shelf(void **state)
{
    unsigned written = 0, unmapped = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= 40; seed++)
        run_history(seed, &written, &unmapped);
    assert_true(written > 200);
    assert_true(unmapped > 50);
    assert_true(unmapped < written);
}

static void put_block(struct kv *kv, unsigned number)
{
    static uint8_t value[BLOCK_BYTES];
    char key[16];
    struct command command = {.op = COMMAND_PUT};

    snprintf(key, sizeof(key), "block%u", number);
    command.u.put = (struct command_put){.key = text(key), .value = {value, sizeof(value)}};
    assert_int_equal(apply(kv, &command).error, KV_OK);
}

static void all_but_the_newest_slabs_move_to_files(void **state)
{
    struct fake_files files = {0};
    struct kv *kv = new_with(&files, 2);
    struct kv_stats stats;

    (void)state;
    prng_init(&files.prng, 1);
    for (unsigned i = 0; i < 800; i++)
        put_block(kv, i);
    for (unsigned i = 0; i < 1000; i++)
        (void)kv_tidy(kv);
    kv_stats(kv, &stats);
    assert_int_equal(stats.file_bytes, files.bytes);
    assert_true(stats.record_bytes > UINT64_C(800) * BLOCK_BYTES);
    assert_true(stats.memory_bytes < UINT64_C(4) << 20);
    assert_true(stats.memory_bytes + stats.file_bytes >= stats.record_bytes);
    kv_free(kv);
    assert_int_equal(files.bytes, 0);
}

static void a_compaction_discards_the_slabs_that_are_held(void **state)
{
    struct fake_files files = {.held = UINT64_C(100) << 20};
    struct kv *kv = new_with(&files, 0);
    struct command compact = {.op = COMMAND_COMPACT};

    (void)state;
    for (unsigned i = 0; i < 800; i++)
        put_block(kv, 0);
    compact.u.compact = (uint64_t)kv_revision(kv);
    assert_int_equal(apply(kv, &compact).error, KV_OK);
    while (kv_tidy(kv))
        continue;
    assert_int_equal(files.written, 0);
    assert_true(files.freed_bytes > UINT64_C(700) * BLOCK_BYTES);
    kv_free(kv);
}

/* As in the replay of a journal: nothing but commands, and the slabs of a burst are held. */
static void slabs_stay_within_their_bound(void **state)
{
    struct fake_files files = {.held = UINT64_MAX, .bytes_max = 2u << 20, .refused = 100};
    struct kv *kv = new_with(&files, 16);
    struct kv_stats stats;

    (void)state;
    prng_init(&files.prng, 1);
    for (unsigned i = 0; i < 400; i++)
        put_block(kv, i);
    kv_stats(kv, &stats);
    assert_true(stats.slab_bytes > 400 * BLOCK_BYTES);
    files.refused = 0;
    kv_retry_files(kv);
    for (unsigned i = 400; i < 1000; i++) {
        put_block(kv, i);
        kv_stats(kv, &stats);
        assert_true(stats.slab_bytes <= files.bytes_max + (1u << 20));
    }
    kv_free(kv);
    assert_int_equal(files.bytes, 0);
}

static void slabs_of_a_pinned_store_move(void **state)
{
    struct fake_files files = {0};
    struct kv *kv = new_with(&files, 0);

    (void)state;
    prng_init(&files.prng, 1);
    for (unsigned i = 0; i < 40; i++)
        put_block(kv, i);
    kv_pin(kv);
    files.written = 0;
    for (unsigned i = 40; i < 400; i++)
        put_block(kv, i);
    for (unsigned i = 0; i < 100; i++)
        (void)kv_tidy(kv);
    assert_true(files.written > 5);
    kv_unpin(kv);
    kv_free(kv);
    assert_int_equal(files.bytes, 0);
}

/* Writing an image takes long, and what is written meanwhile must not fill the memory. */
static void slabs_move_while_an_image_is_written(void **state)
{
    struct fake_files files = {0};
    struct kv *kv = new_with(&files, 0), *copy = NULL;
    struct image_loader *loader = image_loader_new(NULL);
    struct image_writer *writer;
    static uint8_t data[20000];
    uint64_t before;

    (void)state;
    prng_init(&files.prng, 1);
    for (unsigned i = 0; i < 800; i++)
        put_block(kv, i);
    before = hash_of(kv);
    writer = image_writer_new(kv);
    assert_non_null(writer);
    assert_non_null(loader);
    files.written = 0;
    for (unsigned i = 0; !image_writer_is_done(writer); i++) {
        size_t got;

        assert_true(image_writer_read(writer, data, sizeof(data), &got));
        assert_int_equal(image_loader_add(loader, data, got), SNAPSHOT_OK);
        put_block(kv, i);
        (void)kv_tidy(kv);
    }
    assert_true(files.written > 3);
    image_writer_free(writer);
    assert_int_equal(image_loader_finish(loader, &copy), SNAPSHOT_OK);
    image_loader_free(loader);
    assert_true(hash_of(copy) == before);
    kv_free(copy);
    kv_free(kv);
    assert_int_equal(files.bytes, 0);
}

/* Of each MiB of changes one small record is left: that is no reason to keep a file. */
static void a_slab_with_little_left_has_no_file(void **state)
{
    struct fake_files files = {0};
    struct kv *kv = new_with(&files, 2);
    struct kv_stats stats;
    struct command compact = {.op = COMMAND_COMPACT};
    char key[16];

    (void)state;
    prng_init(&files.prng, 1);
    for (unsigned i = 0; i < 20; i++) {
        snprintf(key, sizeof(key), "kept%u", i);
        (void)put(kv, key, "v");
        for (unsigned j = 0; j < 80; j++)
            put_block(kv, 0);
    }
    assert_true(files.written > 10);
    compact.u.compact = (uint64_t)kv_revision(kv);
    assert_int_equal(apply(kv, &compact).error, KV_OK);
    for (unsigned i = 0; i < 2000; i++)
        (void)kv_tidy(kv);
    kv_stats(kv, &stats);
    assert_int_equal(stats.changes, 21);
    assert_in_range(files.written - files.unmapped, 0, 1);
    kv_free(kv);
    assert_int_equal(files.bytes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_that_can_be_asked_depends_on_the_shelf),
        cmocka_unit_test(all_but_the_newest_slabs_move_to_files),
        cmocka_unit_test(a_compaction_discards_the_slabs_that_are_held),
        cmocka_unit_test(slabs_stay_within_their_bound),
        cmocka_unit_test(slabs_of_a_pinned_store_move),
        cmocka_unit_test(slabs_move_while_an_image_is_written),
        cmocka_unit_test(a_slab_with_little_left_has_no_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
