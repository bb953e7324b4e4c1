/* SPDX-License-Identifier: MIT */
/* kv_build_test.c -- tests that adding changes in bulk gives the same store as adding them one
 * by one, and refuses the same changes. It also tests that building the index is skipped only if
 * that makes no difference to the store. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "kv_build.h"
#include "kv_help.h"
#include "prng.h"
#include "snapshot.h"

#define SEEDS 1000u
#define KEYS 150u
#define CHANGES_MAX 300u
#define KEY_BYTES_MAX 320u
#define LEASES 3
#define SNAPSHOT_BYTES_MAX (1u << 18)

struct story {
    struct kv_change changes[CHANGES_MAX];
    size_t count;
    int64_t compacted;
    char keys[KEYS][KEY_BYTES_MAX];
};

static void spoil(struct kv_change *change, struct prng *prng)
{
    switch (prng_below(prng, 4)) {
    case 0:
        change->pair.version = change->pair.version + 1;
        break;
    case 1:
        change->pair.create_revision += change->pair.version > 1;
        break;
    case 2:
        change->pair.version = 1;
        change->pair.create_revision = change->pair.mod_revision;
        break;
    default:
        change->deleted = true;
    }
}

/* Makes a random list of changes, with two kinds of edge cases for the bulk path. Some keys are
 * longer than the prefix that its sort copies. Some compacted keys have versions near the
 * highest that it accepts. */
static void make_story(struct story *story, struct prng *prng)
{
    struct kv_pair pairs[KEYS] = {0};
    uint64_t keys = 1 + prng_below(prng, KEYS), count = prng_below(prng, CHANGES_MAX);
    uint64_t spoiled = prng_below(prng, 2 * count + 1),
             first_deletion = prng_below(prng, count + 1);
    uint64_t first_lease = prng_below(prng, count + 1);

    story->count = (size_t)count;
    story->compacted = prng_below(prng, 3) == 0 ? -1 : (int64_t)prng_below(prng, count + 2);
    for (size_t i = 0; i < count; i++) {
        uint64_t number = prng_below(prng, keys);
        struct kv_change *change = &story->changes[i];
        struct kv_pair *pair = &pairs[number];
        int64_t revision = (int64_t)i + 2;

        (void)snprintf(story->keys[number], KEY_BYTES_MAX, "%0*u", number % 7 == 0 ? 300 : 1,
                       (unsigned)number);
        if (pair->version == 0) {
            *pair = (struct kv_pair){.key = text(story->keys[number]), .create_revision = revision};
            if (revision <= story->compacted && prng_below(prng, 100) == 0)
                pair->version = (1 << 24) - 3;
        }
        pair->version++;
        pair->mod_revision = revision;
        pair->value = text(story->keys[number]);
        pair->lease = i >= first_lease ? (int64_t)prng_below(prng, LEASES + 1) : 0;
        *change = (struct kv_change){.pair = *pair};
        change->deleted = i >= first_deletion && pair->version > 1 && prng_below(prng, 4) == 0;
        if (change->deleted)
            pair->version = 0;
        if (i == spoiled)
            spoil(change, prng);
        if (change->deleted)
            change->pair = (struct kv_pair){.key = pair->key, .mod_revision = revision};
    }
}

static struct kv *begun(const struct story *story)
{
    struct kv *kv = kv_new(&(struct kv_options){.keys_per_step = 1});

    kv_build_begin(kv, (int64_t)story->count + 1, story->compacted);
    return kv;
}

/* This function and the next add the story's changes to a store. They return the revision of a
 * refused change, or 0. */
static int64_t add_singly(struct kv *kv, const struct story *story, size_t first)
{
    for (size_t i = first; i < story->count; i++)
        if (kv_build_loose_change(kv, &story->changes[i]) != NULL)
            return story->changes[i].pair.mod_revision;
    return 0;
}

static int64_t add_in_bulk(struct kv *kv, const struct story *story, size_t *ret_count)
{
    int64_t refused;
    size_t count = 0;

    while (count < story->count && kv_build_bulk_change(kv, &story->changes[count]))
        count++;
    *ret_count = count;
    return kv_build_end_bulk(kv, &refused) != NULL ? refused : add_singly(kv, story, count);
}

static size_t write_snapshot(const struct kv *kv, uint8_t *data)
{
    struct snapshot_writer *writer = snapshot_writer_new(kv);
    size_t size = 0;

    while (snapshot_writer_measure(writer)) {}
    assert_true(snapshot_writer_left(writer) <= SNAPSHOT_BYTES_MAX);
    for (size_t part; snapshot_writer_left(writer) > 0; size += part)
        assert_true(snapshot_writer_read(writer, data + size, SNAPSHOT_BYTES_MAX - size, &part));
    snapshot_writer_free(writer);
    return size;
}

static void assert_same_snapshot(const struct kv *wanted, const struct kv *got)
{
    static uint8_t wanted_bytes[SNAPSHOT_BYTES_MAX], got_bytes[SNAPSHOT_BYTES_MAX];
    size_t size = write_snapshot(wanted, wanted_bytes);

    assert_int_equal(write_snapshot(got, got_bytes), size);
    assert_true(memcmp(got_bytes, wanted_bytes, size) == 0);
}

static void assert_same_store(const struct kv *wanted, const struct kv *got)
{
    struct kv_stats wanted_stats, got_stats;

    assert_same_snapshot(wanted, got);
    assert_true(hash_of(got) == hash_of(wanted));
    kv_stats(wanted, &wanted_stats);
    kv_stats(got, &got_stats);
    assert_true(got_stats.keys == wanted_stats.keys && got_stats.changes == wanted_stats.changes);
    for (int64_t id = 1; id <= LEASES; id++)
        if (kv_lease(wanted, id, &(struct kv_lease){0}))
            assert_int_equal(keys_of_lease(got, id), keys_of_lease(wanted, id));
}

static int64_t first_leased(const struct story *story)
{
    size_t at = 0;

    while (at < story->count && story->changes[at].pair.lease == 0)
        at++;
    return (int64_t)at + 2;
}

static void the_bulk_acts_as_single_changes_do(void **)
{
    static struct story story;
    unsigned refused_in_bulk = 0, whole_in_bulk = 0, continued = 0;

    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct kv *single, *bulk;
        struct prng prng;
        int64_t refused;
        size_t count;

        prng_init(&prng, seed);
        make_story(&story, &prng);
        single = begun(&story);
        bulk = begun(&story);
        refused = add_singly(single, &story, 0);
        assert_int_equal(add_in_bulk(bulk, &story, &count), refused);
        refused_in_bulk += refused != 0 && refused < (int64_t)count + 2;
        if (refused == 0) {
            ++*(count == story.count ? &whole_in_bulk : &continued);
            assert_int_equal(kv_build_attach_leases_from(bulk, first_leased(&story), 60),
                             kv_build_attach_leases(single, 60));
            assert_same_store(single, bulk);
            while (kv_tidy(single) || kv_tidy(bulk)) {}
            assert_same_store(single, bulk);
        }
        kv_free(single);
        kv_free(bulk);
    }
    assert_true(refused_in_bulk > SEEDS / 20 && whole_in_bulk > SEEDS / 20 &&
                continued > SEEDS / 20);
}

/* ---- skipping the index ---- */

struct meter {
    size_t bytes, peak_bytes;
};

static void *resize_metered(void *context, void *block, size_t size)
{
    struct meter *meter = context;
    max_align_t *head = block != NULL ? (max_align_t *)block - 1 : malloc(sizeof(*head) + size);

    assert_true(head != NULL && (block == NULL) == (size > 0));
    if (block != NULL) {
        memcpy(&size, head, sizeof(size));
        meter->bytes -= size;
        free(head);
        return NULL;
    }
    memcpy(head, &size, sizeof(size));
    meter->bytes += size;
    meter->peak_bytes = meter->bytes > meter->peak_bytes ? meter->bytes : meter->peak_bytes;
    return head + 1;
}

static struct kv *begun_with_leases(const struct story *story, int64_t leases)
{
    struct kv *kv = begun(story);

    for (int64_t id = 1; id <= leases; id++)
        assert_true(kv_build_lease(kv, id, 100));
    return kv;
}

/* Returns true if the store has skipped its index. *ret_count gets the number of changes that the
 * bulk has taken. */
static bool try_skipping(struct kv *kv, const struct story *story, size_t bytes_max,
                         size_t *ret_count)
{
    struct meter meter = {0};
    struct key_states *states = kv_build_new_states(
        kv, (struct key_states_memory){resize_metered, &meter, bytes_max});
    size_t own_bytes = meter.bytes, count = 0;
    bool is_skipped;

    for (; count < story->count && kv_build_bulk_change(kv, &story->changes[count]); count++)
        kv_build_note_change(kv, states, &story->changes[count]);
    is_skipped = count == story->count && kv_build_skip_index(kv, states);
    key_states_free(states);
    assert_true(meter.bytes == 0 && meter.peak_bytes - own_bytes <= bytes_max);
    *ret_count = count;
    return is_skipped;
}

enum outcome { SKIPPED, REFUSED, LACKS_LEASE, HAS_OBSOLETE, LACKS_MEMORY, LEFT_BULK, OUTCOMES };

/* Returns true if a key has more than one change up to the compacted revision. All but the last
 * of them are then obsolete. */
static bool has_obsolete_change(const struct story *story)
{
    const struct kv_change *changes = story->changes;

    for (size_t i = 0; i < story->count && changes[i].pair.mod_revision <= story->compacted; i++)
        for (size_t j = 0; j < i; j++)
            if (changes[j].pair.key.data == changes[i].pair.key.data)
                return true;
    return false;
}

/* Adds the changes one by one. Returns the reason why the store cannot skip building its index,
 * or SKIPPED if there is none. */
static enum outcome outcome_with_index(struct kv *kv, const struct story *story)
{
    if (add_singly(kv, story, 0) != 0)
        return REFUSED;
    if (kv_build_attach_leases(kv, 60) > 0)
        return LACKS_LEASE;
    return has_obsolete_change(story) ? HAS_OBSOLETE : SKIPPED;
}

static void the_index_is_skipped_only_if_it_would_change_nothing(void **)
{
    static struct story story;
    unsigned counts[OUTCOMES] = {0};

    for (uint64_t seed = 1; seed <= 2 * SEEDS; seed++) {
        int64_t leases = LEASES - (seed % 3 == 0);
        size_t bytes_max = seed % 4 == 0 ? (size_t)seed : 1u << 20, count;
        struct kv *single, *bulk;
        enum outcome outcome;
        struct prng prng;

        prng_init(&prng, seed);
        make_story(&story, &prng);
        single = begun_with_leases(&story, leases);
        bulk = begun_with_leases(&story, leases);
        outcome = outcome_with_index(single, &story);
        if (try_skipping(bulk, &story, bytes_max, &count)) {
            assert_int_equal(outcome, SKIPPED);
            assert_same_snapshot(single, bulk);
            assert_true(kv_build_skipped_index(bulk));
            assert_same_store(single, bulk);
        } else if (count < story.count) {
            outcome = LEFT_BULK;
        } else if (outcome == SKIPPED) {
            assert_int_equal(bytes_max, seed);
            outcome = LACKS_MEMORY;
        }
        counts[outcome]++;
        kv_free(single);
        kv_free(bulk);
    }
    for (size_t i = 0; i < OUTCOMES; i++)
        assert_true(counts[i] > SEEDS / 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_bulk_acts_as_single_changes_do),
        cmocka_unit_test(the_index_is_skipped_only_if_it_would_change_nothing)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
