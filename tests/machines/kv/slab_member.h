/* SPDX-License-Identifier: MIT */
/* slab_member.h -- for tests of slab files: a store on a simulated disk, with its journal, its checkpoint, and a model. */
#ifndef DECREE_TESTS_SLAB_MEMBER_H
#define DECREE_TESTS_SLAB_MEMBER_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "disk_file.h"
#include "disk_names.h"
#include "fs_util.h"
#include "image.h"
#include "image_format.h"
#include "kv_digest.h"
#include "kv_files.h"
#include "kv_help.h"
#include "kv_inside.h"
#include "kv_repair.h"
#include "prng.h"
#include "slab_bed.h"

#define LOG_MAX 4096u

static const struct slab_limits LIMITS = {
    .held = 1 << 20, .file = 1 << 16, .slack = 4096, .block = 64};

/* A member has a store with files, its journal and its checkpoint. A second store without files is the model. */
struct member {
    struct kv *kv, *plain;
    struct slab_bed bed;
    struct slab_limits limits;
    struct prng prng;
    struct byte_buffer log[LOG_MAX], durable, saved;
    size_t count, durable_count, saved_count;
    struct image_writer *writer;
    bool is_saved; /* a checkpoint is written, and may already have its final name */
};

static inline struct kv_options options_of(struct member *member)
{
    return (struct kv_options){.folder = &member->bed.folder, .keys_per_step = 4};
}

static inline struct member *member_new(uint64_t seed, struct slab_limits limits)
{
    struct member *member = calloc(1, sizeof(*member));
    struct kv_options options = options_of(member);

    member->bed.lives = seed << 8;
    member->limits = limits;
    prng_init(&member->prng, seed);
    slab_bed_start(&member->bed, limits);
    member->kv = kv_new(&options);
    member->plain = kv_new(NULL);
    return member;
}

static inline void member_free(struct member *member)
{
    image_writer_free(member->writer);
    kv_free(member->kv);
    kv_free(member->plain);
    slab_bed_release(&member->bed);
    for (size_t i = 0; i < member->count; i++)
        byte_buffer_release(&member->log[i]);
    byte_buffer_release(&member->durable);
    byte_buffer_release(&member->saved);
    free(member);
}

static inline void apply_both(struct member *member, const struct command *command)
{
    struct byte_buffer *bytes = &member->log[member->count++];
    size_t size = command_size(command);
    struct kv_result a, b;

    assert_true(member->count < LOG_MAX);
    command_encode(command, byte_buffer_reserve(bytes, size), size);
    byte_buffer_grew(bytes, size);
    kv_apply(member->plain, bytes->data, size, &a);
    kv_apply(member->kv, bytes->data, size, &b);
    assert_true(a.error == b.error && a.revision == b.revision && a.deleted == b.deleted);
    for (size_t i = 0; a.unread == 0 && b.unread == 0 && i < a.pair_count; i++)
        assert_int_equal(key_compare(a.pairs[i].value, b.pairs[i].value), 0);
}

static inline void put_number(struct member *member, uint64_t number, size_t size, int64_t lease)
{
    static uint8_t value[4096];
    char key[24];

    snprintf(key, sizeof(key), "key%04u", (unsigned)number);
    memset(value, (int)member->count % 255 + 1, size);
    apply_both(
        member,
        &(struct command){
            .op = COMMAND_PUT,
            .u.put = {.key = text(key), .value = {value, size}, .lease = lease, .prev_kv = true}});
}

static inline void compact(struct member *member, int64_t revision)
{
    apply_both(member, &(struct command){.op = COMMAND_COMPACT, .u.compact = (uint64_t)revision});
}

/* Runs the store and its workers until they have nothing to do. */
static inline void rest(struct member *member)
{
    do
        while (sim_slabs_run(&member->bed.slabs, true) ||
               sim_slabs_run(&member->bed.slabs, false)) {}
    while (kv_tidy(member->kv) || slab_folder_is_busy(&member->bed.folder));
}

static inline void save_some(struct member *member)
{
    size_t size = 0;
    bool goes_on;

    if (member->writer == NULL) {
        member->writer = image_writer_new_list(member->kv);
        member->saved.size = 0;
        member->saved_count = member->count;
    }
    goes_on = image_writer_read(member->writer, byte_buffer_reserve(&member->saved, 300), 300,
                                &size);
    byte_buffer_grew(&member->saved, size);
    member->is_saved = goes_on && image_writer_is_done(member->writer);
    if (goes_on && !member->is_saved)
        return;
    image_writer_free(member->writer);
    member->writer = NULL;
}

static inline void give_name(struct member *member)
{
    member->durable.size = 0;
    byte_buffer_append(&member->durable, member->saved.data, member->saved.size);
    member->durable_count = member->saved_count;
    member->is_saved = false;
}

static inline void checkpoint(struct member *member)
{
    while (!member->is_saved) {
        save_some(member);
        rest(member);
    }
    give_name(member);
    slab_folder_on_durable(&member->bed.folder);
    rest(member);
}

static inline void cut_power(struct member *member)
{
    member->bed.slabs.changes_left = prng_below(&member->prng, 6);
    (void)sim_slabs_run(&member->bed.slabs, prng_below(&member->prng, 2) == 0);
    member->bed.slabs.changes_left = 0;
    image_writer_free(member->writer);
    member->writer = NULL;
    kv_free(member->kv);
    slab_folder_release(&member->bed.folder);
    disk_crash(member->bed.disk);
    if (member->is_saved && prng_below(&member->prng, 2) == 0)
        give_name(member);
    member->is_saved = false;
}

static inline enum snapshot_error load(struct member *member, struct kv **ret_kv)
{
    struct kv_options options = options_of(member);
    struct image_loader *loader = image_loader_new(&options);
    enum snapshot_error error;

    (void)image_loader_add(loader, member->durable.data, member->durable.size);
    error = image_loader_finish(loader, ret_kv);
    image_loader_free(loader);
    return error;
}

static inline void start(struct member *member)
{
    struct kv_options options = options_of(member);
    struct kv *twin;
    struct kv_result result;

    slab_bed_start(&member->bed, member->limits);
    if (member->durable.size == 0) {
        member->kv = kv_new(&options);
    } else {
        assert_int_equal(load(member, &member->kv), SNAPSHOT_OK);
        /* load a second time, as a start does after damage in the journal */
        assert_int_equal(load(member, &twin), SNAPSHOT_OK);
        kv_free(twin);
    }
    for (size_t i = member->durable_count; i < member->count; i++)
        kv_apply(member->kv, member->log[i].data, member->log[i].size, &result);
    slab_folder_start(&member->bed.folder);
}

static inline void assert_same(struct member *member)
{
    assert_true(kv_is_complete(member->kv));
    assert_true(hash_of(member->kv) == hash_of(member->plain));
    for (int64_t id = 1; id <= 2; id++)
        assert_int_equal(keys_of_lease(member->kv, id), keys_of_lease(member->plain, id));
    assert_int_equal(member->bed.slabs.events[SLAB_VALUE_DAMAGED], 0);
}

static inline void assert_same_at_rest(struct member *member)
{
    struct kv_stats a, b;
    struct scrub_slice slice;

    rest(member);
    while (kv_digest_prepare(member->kv) || kv_tidy(member->plain) ||
           kv_digest_prepare(member->plain)) {}
    assert_same(member);
    assert_true(kv_digest(member->kv) == kv_digest(member->plain) && kv_digest(member->kv) != 0);
    kv_stats(member->kv, &a);
    kv_stats(member->plain, &b);
    assert_true(a.keys == b.keys && a.changes == b.changes && a.record_bytes == b.record_bytes);
    do {
        slice = kv_scrub(member->kv, 1 << 20);
        assert_null(slice.rot);
        rest(member);
    } while (slice.left != 0);
}

static inline uint64_t folder_bytes(struct member *member)
{
    const struct disk_names *names = disk_flush(member->bed.disk);
    uint64_t bytes = 0;

    for (unsigned i = 0; i < names->count; i++)
        bytes += names->names[i].file->size;
    return bytes;
}

/* An image for a peer is written while slabs move, and while files are rewritten. */
static inline void copy_by_image(struct member *member)
{
    struct image_writer *writer = image_writer_new(member->kv);
    struct image_loader *loader = image_loader_new(NULL);
    uint64_t hash = hash_of(member->plain);
    uint8_t data[1000];
    struct kv *copy;
    size_t size;

    while (!image_writer_is_done(writer)) {
        assert_true(image_writer_read(writer, data, sizeof(data), &size));
        assert_int_equal(image_loader_add(loader, data, size), SNAPSHOT_OK);
        (void)sim_slabs_run(&member->bed.slabs, prng_below(&member->prng, 2) == 0);
        (void)kv_tidy(member->kv);
    }
    assert_int_equal(image_loader_finish(loader, &copy), SNAPSHOT_OK);
    assert_true(hash_of(copy) == hash);
    image_writer_free(writer);
    image_loader_free(loader);
    kv_free(copy);
}

/* Returns a member with one slab file, which has small and large values, tombstones and dead
 * records. */
static inline struct member *member_with_a_file(void)
{
    struct member *member = member_new(1, LIMITS);

    for (unsigned i = 0; i < 8; i++)
        put_number(member, i % 6, i % 2 == 0 ? 130 : 5, 0);
    apply_both(member, &(struct command){.op = COMMAND_DELETE_RANGE,
                                         .u.delete_range.key = text("key0003")});
    checkpoint(member);
    compact(member, 8);
    rest(member);
    checkpoint(member);
    return member;
}

static inline struct disk_file *only_file(struct member *member)
{
    const struct disk_names *names = disk_flush(member->bed.disk);

    assert_int_equal(names->count, 2);
    return names->names[names->names[0].file->is_directory].file;
}

#endif
