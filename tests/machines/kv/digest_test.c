/* SPDX-License-Identifier: MIT */
/* digest_test.c -- tests that each kind of difference between two stores changes the digest, and
 * that the scrub finds each flipped bit. That equal stores have equal digests is tested in
 * kv_history_test.c. */
#include <string.h>

#include "auth_help.h"
#include "image.h"
#include "kv_digest.h"
#include "kv_inside.h"

static uint64_t settled_digest(struct kv *kv)
{
    while (kv_tidy(kv) || kv_digest_prepare(kv)) {}
    assert_true(kv_digest(kv) != 0);
    return kv_digest(kv);
}

/* Runs a whole pass of the scrub. Returns the damage that it finds, or NULL. */
static const char *scrub_all(struct kv *kv)
{
    struct scrub_slice slice;

    do
        slice = kv_scrub(kv, 3000);
    while (slice.rot == NULL && slice.left != 0);
    return slice.rot;
}

static bool image_is_written(const struct kv *kv)
{
    static uint8_t data[100000];
    struct image_writer *writer = image_writer_new(kv);
    bool works = true;
    size_t size;

    assert_non_null(writer);
    while (works && !image_writer_is_done(writer))
        works = image_writer_read(writer, data, sizeof(data), &size);
    image_writer_free(writer);
    return works;
}

/* Returns a store that fills several slabs. */
static struct kv *filled_store(void)
{
    struct kv *kv = kv_new(NULL);

    for (unsigned i = 0; i < 3000; i++)
        OK(put(kv, numbered(i), "a value that is long enough to fill more than one slab").error);
    assert_true(kv->store.slab_count > 2);
    return kv;
}

/* Applies the command of this kind. `other` selects one of two variants, which differ in one
 * detail. */
static void differ(struct kv *kv, unsigned kind, bool other)
{
    struct command put = {.op = COMMAND_PUT, .u.put = {.key = text("k"), .value = text("v")}};
    struct command commands[] = {
        put,
        put,
        put,
        {.op = COMMAND_LEASE_GRANT, .u.lease_grant = {2, other ? 60 : 61}},
        {.op = COMMAND_COMPACT, .u.compact = other},
        {.op = COMMAND_ALARM, .u.alarm = {other, ALARM_NOSPACE, true}},
        {.op = COMMAND_MEMBER, .u.member = {.id = 1, .name = text(other ? "a" : "b")}},
        {.op = COMMAND_AUTH,
         .u.auth = {.action = AUTH_USER_ADD,
                    .user = text("bob"),
                    .secret = text(other ? "a" : "b")}},
        {.op = COMMAND_AUTH,
         .u.auth = {.action = AUTH_ROLE_GRANT,
                    .role = text("staff"),
                    .permission = {other ? AUTH_READ : AUTH_WRITE, text("k"), text("")}}}};

    commands[0].u.put.value = text(other ? "a" : "b");
    commands[1].u.put.key = text(other ? "a" : "b");
    commands[2].u.put.lease = other;
    OK(as_server(kv, commands[kind]));
}

static void test_each_difference_changes_the_digest(void **)
{
    for (unsigned kind = 0; kind < 9; kind++) {
        struct kv *one = locked_store(), *same = locked_store(), *other = locked_store();

        differ(one, kind, false);
        differ(same, kind, false);
        differ(other, kind, true);
        assert_true(settled_digest(one) == settled_digest(same));
        assert_true(settled_digest(one) != settled_digest(other));
        kv_free(one);
        kv_free(same);
        kv_free(other);
    }
}

/* Members of different releases compare their digests. If this one changes, KV_DIGEST_KIND must rise. */
static void test_the_digest_of_a_known_store_stays_the_same(void **)
{
    struct kv *kv = locked_store();

    for (unsigned kind = 0; kind < 9; kind++)
        differ(kv, kind, true);
    OK(as_server(kv, (struct command){.op = COMMAND_LEASE_RENEW}));
    assert_int_equal(KV_DIGEST_KIND, 2);
    assert_int_equal(settled_digest(kv), UINT64_C(0x7f61ba2d2bd1e549));
    kv_free(kv);
}

static void test_each_flipped_bit_of_a_slab_is_found_and_reaches_no_image(void **)
{
    struct kv *kv = kv_new(NULL);

    OK(put(kv, "key", "first").error);
    OK(put(kv, "key", "second").error);
    OK(delete_range(kv, "key", "").error);
    for (uint32_t bit = 0; bit < 8 * kv->store.slabs[0].used; bit++) {
        uint8_t *byte = &kv->store.slabs[0].bytes[bit / 8];

        assert_null(scrub_all(kv));
        assert_true(image_is_written(kv));
        *byte ^= (uint8_t)(1u << bit % 8);
        assert_false(slab_is_whole(&kv->store.slabs[0]));
        *byte ^= (uint8_t)(1u << bit % 8);
    }
    kv_free(kv);
    for (unsigned round = 0; round < 4; round++) {
        const struct slab *slab;

        kv = filled_store();
        slab = &kv->store.slabs[round < 2 ? 0 : kv->store.slab_count - 1];
        slab->bytes[slab->used - 1] ^= 1;
        if (round % 2 == 0)
            assert_false(image_is_written(kv));
        assert_string_equal(round % 2 == 0 ? kv_scrub(kv, 0).rot : scrub_all(kv),
                            "records in memory have a wrong checksum");
        kv_free(kv);
    }
}

static void test_a_compaction_gives_rot_no_new_checksum(void **)
{
    struct kv *kv = filled_store();
    struct command compact = {.op = COMMAND_COMPACT};

    kv->store.slabs[0].bytes[20] ^= 1; /* in the first value */
    for (unsigned i = 1; i < 3000; i++)
        OK(put(kv, numbered(i), "new").error);
    compact.u.compact = (uint64_t)kv_revision(kv);
    OK(apply(kv, &compact).error);
    while (kv_tidy(kv)) {}
    assert_non_null(scrub_all(kv));
    kv_free(kv);
}

static void test_rot_in_the_index_is_found(void **)
{
    struct kv *kv = filled_store();
    struct index_cursor cursor;

    assert_true(index_seek(&kv->index, text(numbered(1500)), &cursor));
    index_at(&kv->index, &cursor)->word ^= KEY_INDEX_DELETED;
    assert_string_equal(scrub_all(kv), "the index does not match the records");
    kv_free(kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_difference_changes_the_digest),
        cmocka_unit_test(test_each_flipped_bit_of_a_slab_is_found_and_reaches_no_image),
        cmocka_unit_test(test_a_compaction_gives_rot_no_new_checksum),
        cmocka_unit_test(test_rot_in_the_index_is_found),
        cmocka_unit_test(test_the_digest_of_a_known_store_stays_the_same),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
