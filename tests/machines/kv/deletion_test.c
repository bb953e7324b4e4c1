/* SPDX-License-Identifier: MIT */
/* deletion_test.c -- tests deletions of very many keys. Such a deletion is visible at once, but
 * its tombstones are written a few at a time. kv_history_test.c has further tests of deletions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "kv_help.h"

#define MANY 30000u
#define CHANGES_A_STEP 1024u
#define LEASE 7

static void fill(struct kv *kv, int64_t lease)
{
    struct command command = {.op = COMMAND_LEASE_GRANT, .u.lease_grant = {LEASE, 60}};
    char key[32];

    assert_int_equal(apply(kv, &command).error, KV_OK);
    for (uint32_t i = 0; i < MANY; i++) {
        snprintf(key, sizeof(key), "key/%06u", i);
        command = (struct command){.op = COMMAND_PUT};
        command.u.put = (struct command_put){.key = text(key), .value = text("v"), .lease = lease};
        assert_int_equal(apply(kv, &command).error, KV_OK);
    }
}

static void delete_all(struct kv *kv, bool by_lease)
{
    struct command command = {.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = LEASE};

    if (!by_lease) {
        command = (struct command){.op = COMMAND_DELETE_RANGE};
        command.u.delete_range = (struct command_delete_range){.key = text("key/"),
                                                               .range_end = text("key0")};
    }
    assert_int_equal(apply(kv, &command).deleted, MANY);
}

/* Checks what readers must see at any time after the deletion. */
static void check(const struct kv *kv, int64_t deleted_at)
{
    assert_string_equal(shown_range(kv, "key/", "key0", 0),
                        "key/000005=again 30003 30003 1; count=1");
    assert_string_equal(shown_range(kv, "key/", "key0", deleted_at), "count=0");
    assert_string_equal(shown_range(kv, "key/000001", "key/000003", deleted_at - 1),
                        "key/000001=v 3 3 1; key/000002=v 4 4 1; count=2");
}

static void write_slowly(bool by_lease)
{
    struct kv *kv = kv_new(NULL);
    const struct kv_options at_once = {.keys_per_step = MANY};
    struct kv *other = kv_new(&at_once);
    struct kv_stats before, after;
    unsigned steps = 0;

    fill(kv, by_lease ? LEASE : 0);
    fill(other, by_lease ? LEASE : 0);
    delete_all(kv, by_lease);
    delete_all(other, by_lease);
    assert_int_equal(kv_settled(kv), MANY + 1);
    assert_int_equal(kv_settled(other), MANY + 2);
    (void)put(kv, "key/000005", "again");
    (void)put(other, "key/000005", "again");
    for (kv_stats(kv, &before); kv_settled(kv) < kv_revision(kv); before = after, steps++) {
        if (steps % 8 == 0)
            check(kv, MANY + 2);
        assert_true(kv_tidy(kv));
        kv_stats(kv, &after);
        assert_in_range(after.changes - before.changes, 0, CHANGES_A_STEP);
    }
    assert_in_range(steps, MANY / CHANGES_A_STEP, 2 * MANY / CHANGES_A_STEP);
    check(kv, MANY + 2);
    assert_true(hash_of(kv) == hash_of(other));
    kv_free(other);
    kv_free(kv);
}

static void a_range_is_deleted_a_bit_at_a_time(void **)
{
    write_slowly(false);
}

static void keys_of_a_lease_are_deleted_a_bit_at_a_time(void **)
{
    write_slowly(true);
}

static void put_leased(struct kv *kv, const char *key, int64_t lease)
{
    struct command command = {.op = COMMAND_PUT};

    command.u.put = (struct command_put){.key = text(key), .value = text("v"), .lease = lease};
    assert_int_equal(apply(kv, &command).error, KV_OK);
}

/* A deletion detaches keys from their lease only later, when it writes their tombstones. */
static void a_key_that_is_put_again_keeps_its_new_lease(void **)
{
    struct command revoke = {.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = LEASE};
    struct kv *kv = kv_new(NULL);

    fill(kv, LEASE);
    delete_all(kv, false);
    assert_int_equal(keys_of_lease(kv, LEASE), 0);
    put_leased(kv, "key/000007", LEASE);
    put_leased(kv, "key/000008", 0);
    put_leased(kv, "key/020000", LEASE);
    assert_int_equal(keys_of_lease(kv, LEASE), 2);
    settle(kv);
    assert_int_equal(keys_of_lease(kv, LEASE), 2);
    assert_int_equal(apply(kv, &revoke).deleted, 2);
    assert_string_equal(shown_range(kv, "key/", "key0", 0), "key/000008=v 30004 30004 1; count=1");
    kv_free(kv);
}

/* A lease ends while a deletion of its keys is being written, and a new lease gets the same id. */
static void a_lease_may_end_before_its_deleted_keys_leave_it(void **)
{
    struct command revoke = {.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = LEASE};
    struct command grant = {.op = COMMAND_LEASE_GRANT, .u.lease_grant = {LEASE, 60}};
    struct kv *kv = kv_new(NULL);

    fill(kv, LEASE);
    delete_all(kv, false);
    put_leased(kv, "key/000007", LEASE);
    assert_int_equal(apply(kv, &revoke).deleted, 1);
    assert_int_equal(apply(kv, &grant).error, KV_OK);
    put_leased(kv, "key/000009", LEASE);
    settle(kv);
    assert_int_equal(keys_of_lease(kv, LEASE), 1);
    kv_free(kv);
}

/* Keys without the ending lease lie between the keys that have it. The test varies how many of
 * them there are. */
static void the_end_of_a_lease_spares_keys_of_others(void **)
{
    static const uint32_t every[] = {2, 3, 64, 97, 1000};
    struct command revoke = {.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = LEASE};
    const struct kv_range_request all = {
        .key = text("key/"), .range_end = text("key0"), .count_only = true};
    struct kv_range_result result;
    char key[32], expected[64];

    for (size_t i = 0; i < sizeof(every) / sizeof(every[0]); i++) {
        struct kv *kv = kv_new(NULL);
        uint32_t others = (MANY + every[i] - 1) / every[i];

        fill(kv, LEASE);
        for (uint32_t j = 0; j < MANY; j += every[i]) {
            snprintf(key, sizeof(key), "key/%06u", j);
            put_leased(kv, key, 0);
        }
        assert_int_equal(apply(kv, &revoke).deleted, MANY - others);
        for (uint32_t j = 0; j < MANY; j += every[i]) {
            snprintf(key, sizeof(key), "key/%06u", j);
            snprintf(expected, sizeof(expected), "%s=v %u %u 2; count=1", key, j + 2,
                     MANY + 2 + j / every[i]);
            assert_string_equal(shown_range(kv, key, "", 0), expected);
        }
        settle(kv);
        assert_int_equal(kv_range(kv, &all, NULL, NULL, &result), KV_OK);
        assert_int_equal(result.count, others);
        kv_free(kv);
    }
}

static void count_pair(void *count, const struct kv_pair *)
{
    ++*(unsigned *)count;
}

static void a_range_passes_many_deleted_keys_in_one_step(void **)
{
    const struct kv_range_request all = {.key = text("key/"), .range_end = text("key0")};
    struct kv *kv = kv_new(nullptr);

    fill(kv, 0);
    put(kv, "later", "v");
    delete_range(kv, "key/", "key/000065");
    delete_range(kv, "key/000066", "key/020000");
    delete_range(kv, "key/020002", "key0");
    for (unsigned is_settled = 0; is_settled < 2; is_settled++) {
        struct kv_reader reader;
        unsigned count = 0;

        assert_int_equal(kv_reader_init(&reader, kv, &all), KV_OK);
        assert_false(kv_reader_step(&reader, count_pair, &count));
        assert_int_equal(count, 3);
        assert_string_equal(shown_range(kv, "key/", "key/020001", 0),
                            "key/000065=v 67 67 1; key/020000=v 20002 20002 1; count=2");
        assert_string_equal(shown_range(kv, "key/000066", "key/020000", 0), "count=0");
        assert_string_equal(shown_range(kv, "key/020002", "m", 0),
                            "later=v 30002 30002 1; count=1");
        settle(kv);
    }
    kv_free(kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_range_is_deleted_a_bit_at_a_time),
        cmocka_unit_test(keys_of_a_lease_are_deleted_a_bit_at_a_time),
        cmocka_unit_test(a_key_that_is_put_again_keeps_its_new_lease),
        cmocka_unit_test(a_lease_may_end_before_its_deleted_keys_leave_it),
        cmocka_unit_test(the_end_of_a_lease_spares_keys_of_others),
        cmocka_unit_test(a_range_passes_many_deleted_keys_in_one_step),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
