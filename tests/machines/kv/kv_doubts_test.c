/* SPDX-License-Identifier: MIT */
/* kv_doubts_test.c -- tests a store that has damaged records and no peer to repair them from.
 * The store drops those records, and replays its journal. Each key must then either have its
 * value from before the damage, or be named in a report. It must still be possible to save the
 * store in all its forms. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "auth_help.h"
#include "disk_file.h"
#include "disk_names.h"
#include "image.h"
#include "kv_doubts.h"
#include "kv_help.h"
#include "kv_inside.h"
#include "kv_repair.h"
#include "prng.h"
#include "slab_bed.h"

#define KEYS 12u
#define FILED_WRITES 30u
#define JOURNAL_MAX 12u
#define LARGE_BYTES 130u
#define SAVED_BYTES 65536u

static const struct slab_limits LIMITS = {.held = 1 << 20, .file = 1 << 16, .block = 64};
static const uint8_t NAMES[KEYS] = {'a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i', 'j', 'k', 'l'};

struct story {
    struct prng prng;
    struct slab_bed bed;
    struct kv *kv, *whole; /* `whole` has no files, and so no damage */
    uint8_t list[SAVED_BYTES];
    size_t list_size;
    struct {
        uint8_t data[512];
        size_t size;
    } journal[JOURNAL_MAX];
    unsigned journal_count;
    unsigned key_of[FILED_WRITES + 2]; /* the key that each revision has changed */
    bool is_named[KEYS];
    uint64_t reported;
};

static struct kv_bytes key_at(uint64_t number)
{
    return (struct kv_bytes){&NAMES[number], 1};
}

static struct kv_bytes any_key(struct story *story)
{
    return key_at(prng_below(&story->prng, KEYS));
}

static void keep_pair(void *context, const struct kv_pair *pair)
{
    *(struct kv_pair *)context = *pair;
}

static struct kv_pair pair_of(const struct kv *kv, struct kv_bytes key)
{
    struct kv_pair pair = {.version = 0};
    struct kv_reader reader;

    assert_int_equal(kv_reader_init(&reader, kv, &(struct kv_range_request){.key = key}), KV_OK);
    while (kv_reader_step(&reader, keep_pair, &pair)) {}
    return pair;
}

/* ---- before the damage ---- */

static void apply_both(struct story *story, const struct command *command)
{
    assert_int_equal(apply(story->kv, command).revision, apply(story->whole, command).revision);
}

static struct command random_put(struct story *story, uint8_t value[static LARGE_BYTES])
{
    struct kv_bytes key = any_key(story);

    for (size_t i = 0; i < LARGE_BYTES; i++)
        value[i] = (uint8_t)(1 + prng_below(&story->prng, 255));
    return (struct command){
        .op = COMMAND_PUT,
        .u.put = {.key = key, .value = {value, key.data[0] % 2 == 0 ? LARGE_BYTES : 5}}};
}

/* Writes a history in which each revision changes exactly one key. If a key is put with a lease,
 * that lease is revoked right afterwards, which deletes the key. */
static void write_history(struct story *story)
{
    uint8_t value[LARGE_BYTES];

    while (kv_revision(story->kv) < FILED_WRITES) {
        struct command put = random_put(story, value);
        bool is_leased = prng_below(&story->prng, 4) == 0;

        story->key_of[kv_revision(story->kv) + 1] = story->key_of[kv_revision(story->kv) + 2] =
            (unsigned)(put.u.put.key.data - NAMES);
        put.u.put.lease = is_leased;
        if (is_leased)
            apply_both(story,
                       &(struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {1, 60}});
        apply_both(story, &put);
        if (is_leased)
            apply_both(story, &(struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 1});
    }
}

/* Adds a random command to the journal, often a txn. Most of these txns test whether a key's mod
 * revision equals its present one, or that minus one. */
static void write_to_journal(struct story *story)
{
    uint8_t values[3][LARGE_BYTES];
    struct command puts[] = {random_put(story, values[0]), random_put(story, values[1])};
    struct command_compare compare = {.key = any_key(story), .target = COMPARE_MOD};
    struct command command = {
        .op = COMMAND_TXN,
        .u.txn = {&compare, &puts[0], &puts[1], 1, 1, (size_t)prng_below(&story->prng, 2)}};
    uint64_t what = prng_below(&story->prng, 8);

    compare.number = pair_of(story->whole, compare.key).mod_revision - (what == 0);
    if (what == 1 || what == 2) {
        compare.target = COMPARE_VALUE;
        compare.result = COMPARE_LESS;
        compare.value = random_put(story, values[2]).u.put.value;
    } else if (what == 3) {
        command = (struct command){.op = COMMAND_PUT,
                                   .u.put = {.key = compare.key, .ignore_value = true}};
    } else if (what == 4) {
        command = (struct command){.op = COMMAND_DELETE_RANGE, .u.delete_range.key = compare.key};
    }
    story->journal[story->journal_count].size = command_size(&command);
    command_encode(&command, story->journal[story->journal_count++].data, command_size(&command));
    (void)apply(story->whole, &command);
}

static size_t read_image(struct story *story, struct image_writer *writer, uint8_t *data)
{
    size_t all = 0, size;

    for (; !image_writer_is_done(writer); all += size) {
        assert_true(image_writer_read(writer, data + all, SAVED_BYTES - all, &size));
        while (sim_slabs_run(&story->bed.slabs, true) || sim_slabs_run(&story->bed.slabs, false)) {}
        (void)kv_tidy(story->kv);
    }
    image_writer_free(writer);
    return all;
}

static struct kv *load_image(const struct kv_options *options, const uint8_t *data, size_t size)
{
    struct image_loader *loader = image_loader_new(options);
    struct kv *kv;

    assert_int_equal(image_loader_add(loader, data, size), SNAPSHOT_OK);
    assert_int_equal(image_loader_finish(loader, &kv), SNAPSHOT_OK);
    image_loader_free(loader);
    return kv;
}

static void save_and_stop(struct story *story)
{
    story->list_size = read_image(story, image_writer_new_list(story->kv), story->list);
    slab_folder_on_durable(&story->bed.folder);
    kv_free(story->kv);
    slab_folder_release(&story->bed.folder);
}

static void start(struct story *story)
{
    story->kv = load_image(&(struct kv_options){.folder = slab_bed_start(&story->bed, LIMITS)},
                           story->list, story->list_size);
    slab_folder_start(&story->bed.folder);
}

/* Changes one byte, or zeroes a run of them. */
static void harm(struct story *story, bool is_one_byte)
{
    const struct disk_names *names = disk_flush(story->bed.disk);
    struct disk_file *file = names->names[names->names[0].file->is_directory].file;
    uint64_t at = prng_below(&story->prng, file->size);

    if (is_one_byte)
        file->cache[at] ^= (uint8_t)(1 + prng_below(&story->prng, 255));
    else
        memset(file->cache + at, 0, (size_t)prng_below(&story->prng, file->size - at));
}

/* Damages the last record of this key. */
static void harm_last(struct story *story, struct kv_bytes key)
{
    const struct disk_names *names = disk_flush(story->bed.disk);
    struct disk_file *file = names->names[names->names[0].file->is_directory].file;
    uint64_t at = file->size - key.size;

    while (memcmp(file->cache + at, key.data, key.size) != 0)
        assert_true(at-- > 0);
    file->cache[at] ^= 1;
}

/* ---- afterwards ---- */

/* Notes the keys that a reported loss names. A report names keys both by their revisions and by
 * the key's bytes. Either may be the damaged part of the record, so both ways count. */
static void note_loss(void *context, const struct kv_loss *loss)
{
    struct story *story = context;

    story->reported += loss->count;
    for (int64_t revision = loss->first; revision <= loss->last; revision++)
        story->is_named[story->key_of[revision]] = true;
    if (loss->key.size == 1 && memchr(NAMES, loss->key.data[0], KEYS) != NULL)
        story->is_named[loss->key.data[0] - 'a'] = true;
}

static void note_doubt(void *context, struct kv_bytes key, struct kv_bytes range_end)
{
    assert_true(key.size == 1 && range_end.size == 0);
    ((struct story *)context)->is_named[key.data[0] - 'a'] = true;
}

static uint64_t give_up_and_replay(struct story *story)
{
    struct kv_doubts doubts = {.name = note_doubt, .context = story};
    uint64_t lost = kv_give_up_damage(story->kv, note_loss, story);
    struct kv_result result;

    assert_int_equal(lost, story->reported);
    if (lost > 0)
        kv_doubts_note_loss(&doubts, story->kv);
    for (unsigned i = 0; i < story->journal_count; i++) {
        const uint8_t *data = story->journal[i].data;

        kv_doubts_apply(&doubts, story->kv, data, story->journal[i].size, &result);
        if (result.error == KV_DAMAGED)
            kv_doubts_apply_despite_damage(&doubts, story->kv, data, story->journal[i].size,
                                           &result);
        assert_int_not_equal(result.error, KV_DAMAGED);
    }
    kv_doubts_release(&doubts);
    return lost;
}

/* Checks that each key has its old value, or was named in a report. A value that is still
 * damaged fails its reads. Returns the number of named keys. */
static unsigned assert_same_or_named(struct story *story)
{
    unsigned named = 0;

    for (unsigned i = 0; i < KEYS; i++) {
        uint64_t spoiled = kv_damaged_reads(story->kv);
        struct kv_pair pair = pair_of(story->kv, key_at(i));

        named += story->is_named[i];
        if (!story->is_named[i] && kv_damaged_reads(story->kv) == spoiled)
            assert_int_equal(key_compare(pair.value, pair_of(story->whole, key_at(i)).value), 0);
    }
    return named;
}

static void assert_copies_load(struct story *story)
{
    static uint8_t data[SAVED_BYTES];
    struct snapshot_writer *writer = snapshot_writer_new(story->kv);
    struct snapshot_loader *loader = snapshot_loader_new(NULL);
    struct kv *copies[2];
    size_t size;

    while (snapshot_writer_measure(writer)) {}
    while (snapshot_writer_left(writer) > 0) {
        assert_true(snapshot_writer_read(writer, data, sizeof(data), &size));
        assert_int_equal(snapshot_loader_add(loader, data, size), SNAPSHOT_OK);
    }
    assert_int_equal(snapshot_loader_finish(loader, &copies[0]), SNAPSHOT_OK);
    snapshot_writer_free(writer);
    snapshot_loader_free(loader);
    copies[1] = load_image(NULL, data, read_image(story, image_writer_new(story->kv), data));
    for (size_t i = 0; i < 2; i++) {
        assert_true(hash_of(copies[i]) == hash_of(story->kv));
        kv_free(copies[i]);
    }
}

static void each_key_is_as_before_or_named(void **)
{
    static struct story story;

    for (uint64_t seed = 1; seed <= 2000; seed++) {
        bool is_one_byte = seed % 2 == 0, has_copy = false;
        uint64_t lost;
        unsigned named;

        story = (struct story){.whole = kv_new(NULL)};
        prng_init(&story.prng, seed);
        story.kv = kv_new(&(struct kv_options){.folder = slab_bed_start(&story.bed, LIMITS)});
        write_history(&story);
        save_and_stop(&story);
        for (uint64_t count = prng_below(&story.prng, JOURNAL_MAX); count > 0; count--) {
            write_to_journal(&story);
            has_copy |= story.journal[story.journal_count - 1].data[1] == COMMAND_PUT;
        }
        harm(&story, is_one_byte);
        start(&story);
        lost = give_up_and_replay(&story);
        named = assert_same_or_named(&story);
        /* a damaged offset affects the two records beside it */
        assert_true(!is_one_byte || lost <= 2);
        assert_true(!is_one_byte || lost > 0 || has_copy || named == 0);
        if (lost > 0) {
            assert_copies_load(&story);
            if (seed % 4 < 2) { /* The next start has to finish the compaction. */
                save_and_stop(&story);
                start(&story);
            }
            while (kv_tidy(story.kv) || sim_slabs_run(&story.bed.slabs, true) ||
                   sim_slabs_run(&story.bed.slabs, false)) {}
            assert_true(kv_is_tidy(story.kv));
            assert_copies_load(&story);
            save_and_stop(&story);
            start(&story);
            assert_true(kv_is_complete(story.kv));
            assert_same_or_named(&story);
        }
        kv_free(story.kv);
        kv_free(story.whole);
        slab_bed_release(&story.bed);
    }
}

static void a_put_that_lacks_its_lease_after_a_gap_is_named(void **)
{
    static struct story story;
    struct kv_doubts doubts = {.name = note_doubt, .context = &story};
    struct command put = {.op = COMMAND_PUT, .u.put = {.key = key_at(0), .lease = 1}};
    struct kv *kv = kv_new(NULL);
    struct kv_result result;
    uint8_t data[64];

    command_encode(&put, data, command_size(&put));
    kv_doubts_apply(&doubts, kv, data, command_size(&put), &result);
    assert_false(story.is_named[0]);
    kv_doubts_note_loss(&doubts, kv);
    kv_doubts_apply(&doubts, kv, data, command_size(&put), &result);
    assert_true(story.is_named[0] && result.error == KV_LEASE_NOT_FOUND);
    kv_doubts_release(&doubts);
    kv_free(kv);
}

/* The gap had the revocation of the lease, so the put has failed originally. A loss of records
 * hides no revocation. */
static void a_put_that_finds_its_lease_after_a_gap_is_named(void **)
{
    static struct story story;
    struct kv_doubts doubts = {.name = note_doubt, .context = &story};
    struct command put = {.op = COMMAND_PUT, .u.put = {.key = key_at(0), .lease = 1}};
    struct kv *kv = kv_new(NULL);
    struct kv_result result;
    uint8_t data[64];

    (void)apply(kv, &(struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {1, 60}});
    command_encode(&put, data, command_size(&put));
    kv_doubts_note_loss(&doubts, kv);
    kv_doubts_apply(&doubts, kv, data, command_size(&put), &result);
    assert_false(story.is_named[0]);
    kv_doubts_note_gap(&doubts, kv);
    kv_doubts_apply(&doubts, kv, data, command_size(&put), &result);
    assert_true(story.is_named[0] && result.error == KV_OK);
    kv_doubts_release(&doubts);
    kv_free(kv);
}

/* The gap had a renewal that made the expiry void. Without it, the expiry deletes the key. */
static void the_keys_of_a_lease_that_expires_after_a_gap_are_named(void **)
{
    static struct story story;
    struct kv_doubts doubts = {.name = note_doubt, .context = &story};
    struct kv *kv = kv_new(NULL);

    for (unsigned key = 0; key < 2; key++) {
        struct command expiry = {.op = COMMAND_LEASE_EXPIRE, .u.lease_expire = {1, key + 1}};
        struct kv_result result;
        uint8_t data[64];

        (void)apply(kv, &(struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {1, 60}});
        (void)apply(
            kv, &(struct command){.op = COMMAND_PUT, .u.put = {.key = key_at(key), .lease = 1}});
        if (key == 1)
            kv_doubts_note_loss(&doubts, kv);
        command_encode(&expiry, data, command_size(&expiry));
        kv_doubts_apply(&doubts, kv, data, command_size(&expiry), &result);
        assert_int_equal(pair_of(kv, key_at(key)).version, 0);
        assert_int_equal(story.is_named[key], key == 1);
    }
    kv_doubts_release(&doubts);
    kv_free(kv);
}

/* The gap gave alice the right to revoke the lease. Without that right, its two keys survive. */
static void the_keys_of_a_lease_whose_revocation_fails_after_a_gap_are_named(void **)
{
    static struct story story;
    struct kv_doubts doubts = {.name = note_doubt, .context = &story};
    struct kv *kv = locked_store();
    struct command revocation = {
        .op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 1, .caller = caller_of(kv, "alice")};
    struct kv_result result;
    uint8_t data[64];

    for (unsigned key = 0; key < 3; key++)
        OK(as_server(kv, (struct command){.op = COMMAND_PUT,
                                          .u.put = {.key = key_at(key), .lease = key < 2}}));
    command_encode(&revocation, data, command_size(&revocation));
    kv_doubts_apply(&doubts, kv, data, command_size(&revocation), &result);
    DENIED(result.error);
    assert_false(story.is_named[0] || story.is_named[1]);
    kv_doubts_note_loss(&doubts, kv);
    kv_doubts_apply(&doubts, kv, data, command_size(&revocation), &result);
    DENIED(result.error);
    assert_true(story.is_named[0] && story.is_named[1]);
    assert_false(story.is_named[2]);
    kv_doubts_release(&doubts);
    kv_free(kv);
}

/* alice may use a lease only if she may write all its keys. A lost key of the lease may have
 * refused her commands. */
static void the_keys_of_a_lease_that_a_lost_key_has_protected_are_named(void **)
{
    static struct story story;
    struct kv_doubts doubts = {.name = note_doubt, .context = &story};
    struct kv *kv = locked_store();
    struct command commands[] = {{.op = COMMAND_PUT, .u.put = {.key = key_at(1), .lease = 1}},
                                 {.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 1}};
    struct kv_result result;
    uint8_t data[64];

    OK(grant(kv, "staff", AUTH_WRITE, "a", "c"));
    OK(as_server(kv, (struct command){.op = COMMAND_PUT, .u.put = {.key = key_at(0), .lease = 1}}));
    kv_doubts_note_loss(&doubts, kv);
    for (unsigned i = 0; i < 2; i++) {
        commands[i].caller = caller_of(kv, "alice");
        command_encode(&commands[i], data, command_size(&commands[i]));
        kv_doubts_apply(&doubts, kv, data, command_size(&commands[i]), &result);
        OK(result.error);
        assert_true(story.is_named[1]);
        assert_int_equal(story.is_named[0], i == 1);
    }
    kv_doubts_release(&doubts);
    kv_free(kv);
}

/* The entry of the second key points to the third key's record, which reads well. */
static void a_damaged_offset_does_not_pass_one_key_off_as_another(void **)
{
    static struct story story;
    const struct disk_names *names;
    uint8_t *entry;

    story.whole = kv_new(NULL);
    story.kv = kv_new(&(struct kv_options){.folder = slab_bed_start(&story.bed, LIMITS)});
    for (unsigned key = 0; key < KEYS; key++) {
        story.key_of[key + 2] = key;
        apply_both(&story, &(struct command){.op = COMMAND_PUT,
                                             .u.put = {.key = key_at(key), .value = text("v")}});
    }
    save_and_stop(&story);
    names = disk_flush(story.bed.disk);
    entry = names->names[names->names[0].file->is_directory].file->cache + SLAB_FILE_HEADER_BYTES +
            SLAB_ENTRY_BYTES;
    memcpy(entry + 4, entry + SLAB_ENTRY_BYTES + 4, 4);
    start(&story);
    assert_int_equal(give_up_and_replay(&story), 2);
    assert_true(assert_same_or_named(&story) <= 3);
    kv_free(story.kv);
    kv_free(story.whole);
    slab_bed_release(&story.bed);
}

/* The lost record is the deletion of a revoked lease's key, so the key and its lease come back. The
 * journal has a put that had failed for lack of that lease. */
static void a_put_whose_lease_a_loss_has_revived_is_named(void **)
{
    static struct story story;
    struct command leased = {.op = COMMAND_PUT, .u.put = {.key = text("leased"), .lease = 1}};

    story.kv = kv_new(&(struct kv_options){.folder = slab_bed_start(&story.bed, LIMITS)});
    OK(apply(story.kv, &(struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {1, 60}})
           .error);
    OK(apply(story.kv, &leased).error);
    OK(apply(story.kv, &(struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 1}).error);
    leased.u.put.key = key_at(1);
    assert_int_equal(apply(story.kv, &leased).error, KV_LEASE_NOT_FOUND);
    story.journal[0].size = command_size(&leased);
    command_encode(&leased, story.journal[story.journal_count++].data, command_size(&leased));
    save_and_stop(&story);
    harm_last(&story, text("leased"));
    start(&story);
    assert_int_equal(give_up_and_replay(&story), 1);
    assert_int_equal(pair_of(story.kv, key_at(1)).lease, 1);
    assert_true(story.is_named[1]);
    kv_free(story.kv);
    slab_bed_release(&story.bed);
}

/* The lease that comes back counts as granted at that moment. Only an expiry from then on ends it. */
static void a_revived_lease_outlives_an_earlier_expiry(void **)
{
    static struct story story;
    struct command leased = {.op = COMMAND_PUT, .u.put = {.key = text("leased"), .lease = 1}};

    story.kv = kv_new(&(struct kv_options){.folder = slab_bed_start(&story.bed, LIMITS)});
    OK(as_server(story.kv, (struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {1, 60}}));
    OK(as_server(story.kv, leased));
    OK(as_server(story.kv, (struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 1}));
    OK(as_server(story.kv, (struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {2, 60}}));
    save_and_stop(&story);
    harm_last(&story, text("leased"));
    start(&story);
    assert_int_equal(give_up_and_replay(&story), 1);
    for (uint64_t stamp = 1; stamp <= 2; stamp++) {
        (void)as_server(story.kv,
                        (struct command){.op = COMMAND_LEASE_EXPIRE, .u.lease_expire = {1, stamp}});
        assert_int_equal(pair_of(story.kv, text("leased")).lease, stamp == 1);
    }
    kv_free(story.kv);
    slab_bed_release(&story.bed);
}

/* A gap may have shifted the compacted revision, and so decide whether such a txn fails. */
static void a_put_beside_a_read_of_the_past_is_named_only_after_a_gap(void **)
{
    static struct story story;
    struct kv_doubts doubts = {.name = note_doubt, .context = &story};
    struct command ops[] = {{.op = COMMAND_RANGE, .u.range = {.key = key_at(1), .revision = 1}},
                            {.op = COMMAND_PUT, .u.put.key = key_at(0)}};
    struct command txn = {.op = COMMAND_TXN, .u.txn = {NULL, ops, NULL, 0, 2, 0}};
    struct kv *kv = kv_new(NULL);
    struct kv_result result;
    uint8_t data[128];

    command_encode(&txn, data, command_size(&txn));
    kv_doubts_apply(&doubts, kv, data, command_size(&txn), &result);
    assert_false(story.is_named[0]);
    kv_doubts_note_gap(&doubts, kv);
    kv_doubts_apply(&doubts, kv, data, command_size(&txn), &result);
    assert_true(story.is_named[0]);
    kv_doubts_release(&doubts);
    kv_free(kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_key_is_as_before_or_named),
        cmocka_unit_test(a_put_that_lacks_its_lease_after_a_gap_is_named),
        cmocka_unit_test(a_put_that_finds_its_lease_after_a_gap_is_named),
        cmocka_unit_test(the_keys_of_a_lease_that_expires_after_a_gap_are_named),
        cmocka_unit_test(the_keys_of_a_lease_whose_revocation_fails_after_a_gap_are_named),
        cmocka_unit_test(the_keys_of_a_lease_that_a_lost_key_has_protected_are_named),
        cmocka_unit_test(a_damaged_offset_does_not_pass_one_key_off_as_another),
        cmocka_unit_test(a_put_whose_lease_a_loss_has_revived_is_named),
        cmocka_unit_test(a_put_beside_a_read_of_the_past_is_named_only_after_a_gap),
        cmocka_unit_test(a_revived_lease_outlives_an_earlier_expiry),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
