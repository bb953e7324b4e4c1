/* SPDX-License-Identifier: MIT */
/* history_digest_test.c -- stores with the same history confirm each other's digests, however
 * they have got that history. A store with another history never does. */
#include <stdio.h>

#include "auth_help.h"
#include "byte_buffer.h"
#include "delta.h"
#include "history_digest.h"
#include "image.h"
#include "kv_digest.h"
#include "prng.h"

#define PORTION_BYTES 65536u

static struct prng prng;
static const struct kv_options small_steps = {.keys_per_step = 3};

struct claim { /* A backup's follower sends this to say which history it has. */
    int64_t revision, compacted;
    uint64_t digest;
};

static uint64_t total_at(const struct kv *kv, int64_t revision)
{
    struct history_search *search = history_search_new(kv, revision);
    uint64_t total;

    while (history_search_step(search, &total)) {}
    history_search_free(search);
    return total;
}

static struct claim claim_of(const struct kv *kv)
{
    uint64_t digest = history_digest(kv, total_at(kv, kv_revision(kv)), kv_compacted(kv));

    assert_true(history_is_digest(digest));
    return (struct claim){kv_revision(kv), kv_compacted(kv), digest};
}

static enum history_verdict judge(const struct kv *kv, struct claim claim)
{
    return history_compare(kv, total_at(kv, claim.revision), claim.compacted, claim.digest);
}

static void compact(struct kv *kv, int64_t revision)
{
    (void)apply(kv, &(struct command){.op = COMMAND_COMPACT, .u.compact = (uint64_t)revision});
}

static void tidy(struct kv *kv)
{
    while (kv_tidy(kv) || kv_digest_prepare(kv)) {}
}

/* Saves the store and loads it again, as a restart from a checkpoint does. */
static void reload(struct kv **kv)
{
    static uint8_t data[PORTION_BYTES];
    struct image_writer *writer = image_writer_new(*kv);
    struct image_loader *loader = image_loader_new(&small_steps);
    size_t size;

    while (!image_writer_is_done(writer)) {
        assert_true(image_writer_read(writer, data, sizeof(data), &size));
        assert_int_equal(image_loader_add(loader, data, size), SNAPSHOT_OK);
    }
    image_writer_free(writer);
    kv_free(*kv);
    assert_int_equal(image_loader_finish(loader, kv), SNAPSHOT_OK);
    image_loader_free(loader);
}

/* Brings `kv` up to date by a delta from `sender`. If is_completed is false, the delta is
 * abandoned, which must leave the store as it was. */
static void take_delta(struct kv *kv, const struct kv *sender, bool is_completed)
{
    struct byte_buffer delta = {0};
    struct delta_writer *writer;
    struct delta_loader *loader;
    struct delta_base base;
    size_t size;

    assert_true(delta_base_of(kv, &base));
    writer = delta_writer_new(sender, &base);
    for (; !delta_writer_is_done(writer); byte_buffer_grew(&delta, size))
        assert_true(delta_writer_read(writer, byte_buffer_reserve(&delta, PORTION_BYTES),
                                      PORTION_BYTES, &size));
    delta_writer_free(writer);
    loader = delta_loader_new(kv);
    for (size_t at = 0; at < delta.size;)
        at += delta_loader_add(loader, delta.data + at, delta.size - at);
    while (delta_loader_check(loader)) {}
    assert_null(delta_loader_fault(loader));
    while (is_completed && delta_loader_switch(loader)) {}
    delta_loader_free(loader);
    byte_buffer_release(&delta);
}

/* Makes random changes, the same ones for the same seed. Some delete more than three keys at
 * once, for which the store may put off writing the tombstones. */
static void change_some(struct kv *kv, uint64_t seed, int64_t compacted_max)
{
    struct prng choices;
    char key[8];

    prng_init(&choices, seed);
    for (uint64_t i = prng_below(&choices, 30); i > 0; i--) {
        uint64_t kind = prng_below(&choices, 12);

        (void)snprintf(key, sizeof(key), "k%02u", (unsigned)prng_below(&choices, 20));
        if (kind == 0)
            compact(kv, 1 + (int64_t)prng_below(&choices, (uint64_t)compacted_max));
        else if (kind < 3)
            (void)delete_range(kv, key, kind == 1 ? "" : "l");
        else
            (void)put(kv, key, key + kind % 3);
        if (prng_below(&prng, 2) == 0)
            (void)kv_tidy(kv);
    }
}

static void members_agree_in_random_histories(void **)
{
    struct kv *first = kv_new(NULL), *second = kv_new(&small_steps);
    unsigned confirmed_across_compactions = 0;

    prng_init(&prng, 1);
    (void)put(first, "x", "");
    (void)put(second, "x", "");
    for (uint64_t round = 0; round < 600; round++) {
        struct claim claim = claim_of(first);
        uint64_t fate = prng_below(&prng, 5);
        enum history_verdict verdict;

        assert_int_equal(claim_of(second).digest, claim.digest);
        change_some(first, round, claim.revision);
        if (fate <= 1)
            take_delta(second, first, fate == 0);
        if (fate != 0)
            change_some(second, round, claim.revision);
        if (fate == 2)
            reload(&second);
        verdict = judge(second, claim);
        if (kv_compacted(second) != claim.compacted && (fate == 0 || fate == 2)) {
            assert_int_equal(verdict, HISTORY_UNKNOWN);
            continue;
        }
        assert_int_equal(verdict, HISTORY_SAME);
        confirmed_across_compactions += kv_compacted(second) != claim.compacted;
    }
    assert_true(confirmed_across_compactions > 20);
    kv_free(first);
    kv_free(second);
}

/* Returns a store whose history depends on `key`. All such stores have the same keys at revision
 * 5, and the same last change. */
static struct kv *fork_with(const char *key)
{
    struct kv *kv = kv_new(NULL);

    (void)put(kv, "seed", "");
    (void)put(kv, key, "");
    (void)delete_range(kv, key, "");
    (void)put(kv, "ready", "");
    return kv;
}

static void a_fork_differs_also_when_a_compaction_has_removed_the_difference(void **)
{
    struct kv *own = fork_with("a"), *same = fork_with("a"), *other = fork_with("b");
    struct claim claim = claim_of(own);

    compact(same, claim.revision);
    compact(other, claim.revision);
    tidy(same);
    tidy(other);
    assert_int_equal(judge(same, claim), HISTORY_SAME);
    assert_int_equal(judge(other, claim), HISTORY_OTHER);
    assert_int_equal(judge(own, claim_of(same)), HISTORY_OTHER); /* it lacks that compaction */
    kv_free(own);
    kv_free(same);
    kv_free(other);
}

static void a_digest_for_an_untrimmed_compaction_can_only_confirm(void **)
{
    struct kv *own = fork_with("a"), *same = fork_with("a"), *other = fork_with("b");
    struct claim claim = {5, 2, 0};
    uint64_t total = total_at(own, claim.revision);

    compact(own, claim.compacted);
    compact(same, claim.compacted);
    compact(other, claim.compacted);
    claim.digest = history_digest(own, total, claim.compacted);
    assert_int_equal(judge(same, claim), HISTORY_SAME);
    assert_int_equal(judge(other, claim), HISTORY_UNKNOWN);
    reload(&same);
    assert_int_equal(judge(same, claim), HISTORY_UNKNOWN);
    kv_free(own);
    kv_free(same);
    kv_free(other);
}

static void the_oldest_notes_go_first(void **)
{
    struct kv *kv = kv_new(NULL);
    struct claim claims[20];
    char key[8];

    for (unsigned i = 0; i < 20; i++) {
        (void)snprintf(key, sizeof(key), "k%u", i % 3);
        (void)put(kv, key, "");
    }
    for (unsigned i = 0; i < 20; i++) {
        compact(kv, i + 1);
        claims[i] = claim_of(kv);
    }
    for (unsigned i = 0; i < 20; i++)
        assert_int_equal(judge(kv, claims[i]), i < 4 ? HISTORY_UNKNOWN : HISTORY_SAME);
    kv_free(kv);
}

/* Backups store the digest, so it must be the same in later releases and on all processors. */
static void a_digest_never_changes(void **)
{
    struct kv *kv = fork_with("a");

    assert_int_equal(claim_of(kv).digest, UINT64_C(0xae66f4efdbbcf17c));
    kv_free(kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(members_agree_in_random_histories),
        cmocka_unit_test(a_fork_differs_also_when_a_compaction_has_removed_the_difference),
        cmocka_unit_test(a_digest_for_an_untrimmed_compaction_can_only_confirm),
        cmocka_unit_test(the_oldest_notes_go_first),
        cmocka_unit_test(a_digest_never_changes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
