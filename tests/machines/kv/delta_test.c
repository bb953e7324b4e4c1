/* SPDX-License-Identifier: MIT */
/* delta_test.c -- tests deltas, by which a store that is behind gets the changes that it lacks.
 * The receiver's readers must see first the old state and then the new one. Afterwards the
 * receiver must behave like the sender. The two stores tidy at different times, so their slabs
 * differ. */
#include <stdio.h>
#include <string.h>

#include "auth_help.h"
#include "built_parts.h"
#include "byte_buffer.h"
#include "checksum.h"
#include "delta.h"
#include "kv_build.h"
#include "kv_digest.h"
#include "kv_usage.h"
#include "prng.h"

#define KEYS 40u
#define LEASES 4

static struct prng prng;

static uint64_t draw(uint64_t below)
{
    return prng_below(&prng, below);
}

static struct kv *store_new(uint32_t keys_per_step)
{
    return kv_new(&(struct kv_options){.seed = prng_next(&prng), .keys_per_step = keys_per_step});
}

static uint64_t settled_digest(struct kv *kv)
{
    while (kv_tidy(kv) || kv_digest_prepare(kv)) {}
    assert_true(kv_digest(kv) != 0);
    return kv_digest(kv);
}

static const char *scrub_all(struct kv *kv)
{
    struct scrub_slice slice;

    do
        slice = kv_scrub(kv, 30000);
    while (slice.rot == NULL && slice.left != 0);
    return slice.rot;
}

/* ---- commands ---- */

static struct kv_bytes draw_key(char *key)
{
    (void)snprintf(key, 8, "k%02u", (unsigned)draw(KEYS));
    return text(key);
}

/* Applies one random command to both stores. `second` may be NULL. */
static void apply_random(struct kv *first, struct kv *second)
{
    static const uint8_t value[3000];
    char key[8], other[8];
    struct command ops[2] = {
        {.op = COMMAND_PUT,
         .u.put = {.key = draw_key(key), .value = {value, draw(2) * draw(sizeof(value))}}},
        {.op = COMMAND_PUT, .u.put = {.key = draw_key(other), .value = {value, 5}}}};
    struct command command = ops[0];
    int64_t lease = 1 + (int64_t)draw(LEASES), back = (int64_t)draw(4) * (int64_t)draw(4);
    uint64_t kind = draw(40);

    if (kind < 10)
        command.u.put.lease = lease;
    else if (kind < 15)
        command = (struct command){
            .op = COMMAND_DELETE_RANGE,
            .u.delete_range = {.key = text(key), .range_end = text(kind < 13 ? "" : other)}};
    else if (kind < 18)
        command = (struct command){.op = COMMAND_LEASE_GRANT,
                                   .u.lease_grant = {lease, 5 + draw(9)}};
    else if (kind < 19)
        command = (struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = lease};
    else if (kind < 21 && back < kv_revision(first))
        command = (struct command){.op = COMMAND_COMPACT,
                                   .u.compact = (uint64_t)(kv_revision(first) - back)};
    else if (kind < 25 && strcmp(key, other) != 0)
        command = (struct command){.op = COMMAND_TXN,
                                   .u.txn = {.success = ops, .success_count = 2}};
    else if (kind < 26)
        command = (struct command){.op = COMMAND_AUTH,
                                   .u.auth = {.action = AUTH_ROLE_ADD, .role = text(key)}};
    (void)apply(first, &command);
    if (second != NULL)
        (void)apply(second, &command);
    for (uint64_t i = draw(3) * draw(6); i > 0; i--)
        (void)kv_tidy(second != NULL && draw(2) == 0 ? second : first);
}

/* ---- what readers see ---- */

static void see_bytes(void *context, struct kv_bytes bytes)
{
    *(uint64_t *)context = checksum(bytes.data, bytes.size, *(uint64_t *)context);
}

static void see_pair(void *context, const struct kv_pair *pair)
{
    *(uint64_t *)context += (uint64_t)(pair->mod_revision * 31 + pair->version * 7 + pair->lease) +
                            pair->value.size;
    see_bytes(context, pair->key);
}

static bool see_change(void *context, const struct kv_change *change)
{
    see_pair(context, &change->pair);
    return true;
}

#if WITH_INSIGHT
static bool see_usage(void *context, struct kv_bytes key, const struct kv_usage *usage)
{
    see_bytes(context, key);
    see_bytes(context, (struct kv_bytes){(const uint8_t *)usage, sizeof(*usage)});
    return true;
}

static void see_all_usage(struct kv *kv, uint64_t *sum)
{
    struct kv_usage_reader usage = {.range_end = {(const uint8_t *)"", 1}};

    while (kv_usage_step(&usage, kv, see_usage, sum)) {}
    byte_buffer_release(&usage.key);
}
#endif

static uint64_t seen(struct kv *kv)
{
    const struct kv_bytes zero = {(const uint8_t *)"", 1};
    struct command_compare compare = {.target = COMPARE_MOD,
                                      .result = COMPARE_LESS,
                                      .key = zero,
                                      .range_end = zero,
                                      .number = kv_revision(kv) + 1};
    struct kv_range_request request = {.key = zero, .range_end = zero};
    uint64_t sum = hash_of(kv) + (uint64_t)kv_revision(kv) + 1000 * kv_auth_revision(kv);
    struct kv_range_result range;
    struct kv_lease lease;

    assert_true(apply(kv, &(struct command){.op = COMMAND_TXN,
                                            .u.txn = {.compares = &compare, .compare_count = 1}})
                    .succeeded);
    assert_int_equal(kv_range(kv, &request, see_pair, &sum, &range), KV_OK);
    sum += range.count;
    kv_changes(kv, kv_compacted(kv), INT64_MAX, see_change, &sum);
    IF_BUILT(INSIGHT, see_all_usage(kv, &sum));
    for (int64_t id = 1; id <= LEASES; id++) {
        sum += kv_lease(kv, id, &lease) ? lease.stamp : 0;
        kv_lease_keys(kv, id, see_bytes, &sum);
    }
    return sum;
}

/* ---- deltas ---- */

/* Writes the delta that `receiver` needs. If is_busy is set, `kv` applies commands meanwhile. */
static void write_delta(struct kv *kv, const struct kv *receiver, bool is_busy,
                        struct byte_buffer *out)
{
    struct delta_writer *writer;
    struct delta_base base;
    size_t size;

    assert_true(delta_base_of(receiver, &base) && delta_can_write(kv, &base));
    writer = delta_writer_new(kv, &base);
    for (; !delta_writer_is_done(writer); byte_buffer_grew(out, size)) {
        assert_true(
            delta_writer_read(writer, byte_buffer_reserve(out, 9000), 1 + draw(9000), &size));
        if (is_busy)
            apply_random(kv, NULL);
    }
    delta_writer_free(writer);
}

/* Applies a delta in slices, and returns the reason for its refusal, or NULL. If `watches` is
 * set, it checks after each slice that readers still see the old state. */
static const char *take_delta(struct kv *kv, const uint8_t *data, size_t size, bool watches)
{
    struct delta_loader *loader = delta_loader_new(kv);
    uint64_t before = watches ? seen(kv) : 0;
    struct kv_stats old, shown;
    const char *fault;

    kv_stats(kv, &old);
    for (size_t at = 0; at < size && delta_loader_fault(loader) == NULL; (void)kv_tidy(kv)) {
        at += delta_loader_add(loader, data + at, 1 + draw(size - at));
        assert_true(!watches || draw(8) != 0 || seen(kv) == before);
    }
    while (delta_loader_check(loader)) {}
    kv_stats(kv, &shown);
    assert_true(shown.changes <= old.changes + old.keys); /* a deletion may have been under way */
    assert_null(kv_scrub(kv, UINT32_MAX).rot);
    fault = delta_loader_fault(loader);
    while (fault == NULL && delta_loader_switch(loader))
        assert_true(!watches || seen(kv) == before);
    delta_loader_free(loader);
    return fault;
}

static void a_store_catches_up_again_and_again(void **)
{
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct kv *sender, *receiver;

        prng_init(&prng, seed);
        sender = store_new(2 + (uint32_t)draw(9));
        receiver = store_new(2 + (uint32_t)draw(9));
        for (unsigned round = 0; round < 25; round++) {
            struct byte_buffer delta = {0};
            uint64_t before;

            put(sender, "x", "");
            put(receiver, "x", "");
            for (uint64_t i = draw(2) * draw(60); i > 0; i--)
                apply_random(sender, receiver);
            for (uint64_t i = draw(6) * draw(20); i > 0; i--)
                apply_random(sender, NULL);
            write_delta(sender, receiver, true, &delta);
            before = seen(receiver);
            assert_non_null(take_delta(receiver, delta.data, draw(delta.size), false));
            assert_int_equal(seen(receiver), before);
            assert_null(take_delta(receiver, delta.data, delta.size, true));
            delta.size = 0;
            write_delta(sender, receiver, false, &delta);
            assert_null(take_delta(receiver, delta.data, delta.size, false));
            assert_int_equal(seen(receiver), seen(sender));
            if (draw(3) == 0)
                assert_int_equal(settled_digest(receiver), settled_digest(sender));
            assert_null(scrub_all(receiver));
            byte_buffer_release(&delta);
        }
        kv_free(sender);
        kv_free(receiver);
    }
}

static void put_many(struct kv *kv, unsigned count, unsigned step)
{
    char key[16], value[1001];

    memset(value, 'v', sizeof(value) - 1);
    value[sizeof(value) - 1] = '\0';
    for (unsigned i = 0; i < count; i++) {
        (void)snprintf(key, sizeof(key), "k%04u", i * step);
        put(kv, key, value);
    }
}

static void a_delta_has_about_what_was_missed_despite_a_deletion_and_a_compaction(void **)
{
    struct kv *sender = store_new(0), *receiver = store_new(0);
    struct byte_buffer delta = {0};
    struct kv_stats stats;

    put_many(sender, 4000, 1);
    put_many(receiver, 4000, 1);
    assert_int_equal(delete_range(sender, "k2", "k4").deleted, 2000);
    put_many(sender, 100, 17);
    apply(sender,
          &(struct command){.op = COMMAND_COMPACT, .u.compact = (uint64_t)kv_revision(sender)});
    (void)settled_digest(sender);
    write_delta(sender, receiver, false, &delta);
    assert_in_range(delta.size, 100 * 1000, 104 * 1000);
    assert_null(take_delta(receiver, delta.data, delta.size, false));
    kv_stats(receiver, &stats);
    assert_in_range(stats.record_bytes, 4100 * 1000, 4200 * 1000);
    assert_int_equal(settled_digest(receiver), settled_digest(sender));
    byte_buffer_release(&delta);
    kv_free(sender);
    kv_free(receiver);
}

static void a_store_with_another_past_refuses_a_delta(void **)
{
    for (unsigned compacts = 0; compacts < 2; compacts++) {
        struct kv *sender = store_new(0), *receiver = store_new(0);
        struct byte_buffer delta = {0};
        uint64_t before;

        put(sender, "a", "one");
        put(receiver, "a", "two");
        put(sender, "b", "1");
        put(sender, "b", "2");
        if (compacts != 0)
            apply(sender, &(struct command){.op = COMMAND_COMPACT, .u.compact = 4});
        before = settled_digest(receiver);
        write_delta(sender, receiver, false, &delta);
        assert_string_equal(take_delta(receiver, delta.data, delta.size, true),
                            "the records would differ from the sender's");
        assert_int_equal(settled_digest(receiver), before);
        byte_buffer_release(&delta);
        kv_free(sender);
        kv_free(receiver);
    }
}

/* A key was created at the revisions 2 and 4, and the tombstone between them is lost. Only the
 * sender still has the first put. */
static void a_compacted_put_without_its_tombstone_does_not_count(void **)
{
    struct kv *sender = store_new(0), *receiver = store_new(0);
    const struct kv_change first = {.pair = {text("a"), text("one"), 2, 2, 1, 0}};
    const struct kv_change second = {.pair = {text("a"), text("two"), 4, 4, 1, 0}};
    struct byte_buffer delta = {0};

    kv_build_begin(sender, 4, 4);
    kv_build_begin(receiver, 4, 4);
    assert_null(kv_build_loose_change(sender, &first));
    assert_null(kv_build_loose_change(sender, &second));
    assert_null(kv_build_loose_change(receiver, &second));
    put(sender, "b", "1");
    write_delta(sender, receiver, false, &delta);
    assert_null(take_delta(receiver, delta.data, delta.size, true));
    assert_int_equal(settled_digest(receiver), settled_digest(sender));
    byte_buffer_release(&delta);
    kv_free(sender);
    kv_free(receiver);
}

/* The reader's first slice runs after the delta's records were added, but before they become
 * visible. */
static void a_reader_in_slices_keeps_its_moment(void **)
{
    struct kv *sender = store_new(0), *receiver = store_new(2);
    struct kv_range_request request = {.key = text("k"), .range_end = text("l")};
    uint64_t expected = 0, sum = 0;
    struct byte_buffer delta = {0};
    struct delta_loader *loader;
    struct kv_range_result range;
    struct kv_reader reader;

    put_many(sender, 10, 1);
    put_many(receiver, 10, 1);
    put_many(sender, 12, 1);
    write_delta(sender, receiver, false, &delta);
    assert_int_equal(kv_range(receiver, &request, see_pair, &expected, &range), KV_OK);
    loader = delta_loader_new(receiver);
    for (size_t at = 0; at < delta.size;)
        at += delta_loader_add(loader, delta.data + at, delta.size - at);
    while (delta_loader_check(loader)) {}
    assert_int_equal(kv_reader_init(&reader, receiver, &request), KV_OK);
    assert_true(kv_reader_step(&reader, see_pair, &sum));
    while (delta_loader_switch(loader)) {}
    while (kv_reader_step(&reader, see_pair, &sum)) {}
    assert_int_equal(sum, expected);
    delta_loader_free(loader);
    byte_buffer_release(&delta);
    kv_free(sender);
    kv_free(receiver);
}

/* The member serves its clients between the calls, however many bytes have arrived at once. */
static void a_delta_is_taken_in_slices(void **)
{
    struct kv *sender = store_new(0), *receiver = store_new(10);
    struct byte_buffer delta = {0};
    struct delta_loader *loader;
    unsigned adds = 0, switches = 0;

    put_many(sender, 300, 1);
    put_many(receiver, 300, 1);
    put_many(sender, 300, 2);
    write_delta(sender, receiver, false, &delta);
    loader = delta_loader_new(receiver);
    for (size_t at = 0; at < delta.size && delta_loader_fault(loader) == NULL; adds++)
        at += delta_loader_add(loader, delta.data + at, delta.size - at);
    while (delta_loader_check(loader)) {}
    while (delta_loader_switch(loader))
        switches++;
    assert_in_range(adds, 20, 100);
    assert_in_range(switches, 20, 100);
    delta_loader_free(loader);
    byte_buffer_release(&delta);
    kv_free(sender);
    kv_free(receiver);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_store_catches_up_again_and_again),
        cmocka_unit_test(a_delta_has_about_what_was_missed_despite_a_deletion_and_a_compaction),
        cmocka_unit_test(a_store_with_another_past_refuses_a_delta),
        cmocka_unit_test(a_compacted_put_without_its_tombstone_does_not_count),
        cmocka_unit_test(a_reader_in_slices_keeps_its_moment),
        cmocka_unit_test(a_delta_is_taken_in_slices),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
