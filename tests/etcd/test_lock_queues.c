/* SPDX-License-Identifier: MIT */
/* test_lock_queues.c -- the keys of a lock are found by their age as the store has them, and each
 * question reads only a few. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "index_leaf.h"
#include "lock_queues.h"
#include "prng.h"

static struct kv *kv;
static struct lock_queues queues;
static struct backend backend;
static const struct lock_prefix PREFIX = {(const uint8_t *)"l/", (const uint8_t *)"l0", 2};

static const struct kv *get_kv(struct backend *)
{
    return kv;
}

static int setup(void **)
{
    static const struct backend_ops OPS = {.kv = get_kv};

    kv = kv_new(&(struct kv_options){.keys_per_step = 4});
    backend = (struct backend){.ops = &OPS};
    lock_queues_init(&queues, &backend, 1);
    return 0;
}

static int teardown(void **)
{
    lock_queues_release(&queues);
    kv_free(kv);
    return 0;
}

static void apply(struct command command)
{
    struct decree_value *value = command_value(&command);
    struct kv_result result;

    kv_apply(kv, value->data, value->size, &result);
    decree_value_unref(value);
}

/* The result is valid for the next three calls. */
static struct kv_bytes key_of(const char *prefix, uint64_t number)
{
    static char keys[4][64];
    static unsigned next;
    char *key = keys[next++ % 4];

    return (struct kv_bytes){(uint8_t *)key,
                             (size_t)snprintf(key, 64, "%s%x", prefix, (unsigned)number)};
}

static struct command put_of(struct kv_bytes key)
{
    return (struct command){.op = COMMAND_PUT, .u.put = {.key = key, .value = key}};
}

static struct command deletion_of(struct kv_bytes key, struct kv_bytes end)
{
    return (struct command){.op = COMMAND_DELETE_RANGE, .u.delete_range = {key, end}};
}

struct wanted {
    int64_t before;
    struct kv_pair first, last;
};

static void note_pair(void *context, const struct kv_pair *pair)
{
    struct wanted *wanted = context;

    if (wanted->first.key.size == 0 || pair->create_revision < wanted->first.create_revision)
        wanted->first = *pair;
    if (pair->create_revision < wanted->before &&
        pair->create_revision >= wanted->last.create_revision)
        wanted->last = *pair;
}

static void compare_with_the_store(int64_t before, bool asks_first)
{
    const struct kv_range_request all = {.key = {PREFIX.begin, 2}, .range_end = {PREFIX.end, 2}};
    struct wanted wanted = {.before = before};
    const struct kv_pair *right = asks_first ? &wanted.first : &wanted.last;
    struct kv_pair found = {};

    assert_int_equal(kv_range(kv, &all, note_pair, &wanted, &(struct kv_range_result){}), KV_OK);
    assert_int_equal(asks_first ? lock_first(&queues, &PREFIX, &found)
                                : lock_before(&queues, &PREFIX, before, &found),
                     right->key.size > 0);
    assert_int_equal(key_compare(found.key, right->key), 0);
    assert_int_equal(found.create_revision, right->create_revision);
    assert_true(!asks_first || key_compare(found.value, right->value) == 0);
}

static void change_at_random(struct prng *prng)
{
    uint64_t kind = prng_below(prng, 200);
    struct kv_bytes key = key_of("l/", prng_below(prng, 60));
    struct kv_bytes other = key_of("l/", prng_below(prng, 60));
    const struct command both[] = {put_of(key), put_of(other)};

    if (kind < 70)
        apply(put_of(key));
    else if (kind < 90 && key_compare(key, other) != 0)
        apply((struct command){.op = COMMAND_TXN, .u.txn = {.success = both, .success_count = 2}});
    else if (kind < 160)
        apply(deletion_of(key, (struct kv_bytes){}));
    else if (kind < 185)
        apply(put_of(key_of("l", kind)));
    else if (kind < 186)
        apply(put_of(key_of("l/a key with a very long tail", 0)));
    else if (kind < 190)
        apply(deletion_of(key, other));
    else if (kind < 193)
        apply((struct command){.op = COMMAND_COMPACT, .u.compact = (uint64_t)kv_revision(kv)});
    else
        while (kv_tidy(kv)) {}
}

static void test_the_answers_are_those_of_the_store(void **)
{
    struct prng prng;

    prng_init(&prng, 1);
    for (unsigned step = 0; step < 30000; step++) {
        int64_t age = (int64_t)prng_below(&prng, prng_below(&prng, 2) == 0 ? 3 : 200);

        change_at_random(&prng);
        if (prng_below(&prng, 3) == 0)
            compare_with_the_store(kv_revision(kv) > age ? kv_revision(kv) - age : 1,
                                   prng_below(&prng, 2) == 0);
    }
}

static void test_a_replaced_store_is_read_again(void **)
{
    for (unsigned round = 0; round < 2; round++) {
        kv_free(kv);
        kv = kv_new(nullptr);
        backend.store_changes++;
        for (unsigned i = 0; i < 20; i++)
            apply(put_of(key_of("l/", round == 0 || i == 10 ? i : 20 - i)));
        compare_with_the_store(1, true);
    }
}

/* Each waiter looks ahead when it enters, and when the key ahead is gone. An observer looks then too. */
static void test_each_waiter_costs_a_few_reads(void **)
{
    constexpr unsigned WAITERS = 2000;
    struct kv_pair pair;

    for (unsigned i = 0; i < WAITERS; i++) {
        apply(put_of(key_of("l/", i * 7919 % WAITERS)));
        assert_int_equal(lock_before(&queues, &PREFIX, kv_revision(kv), &pair), i > 0);
    }
    for (unsigned i = WAITERS / 2; i < WAITERS - 1; i++) { /* These give up. */
        apply(deletion_of(key_of("l/", i * 7919 % WAITERS), (struct kv_bytes){}));
        assert_true(lock_before(&queues, &PREFIX, i + 3, &pair));
        assert_int_equal(pair.create_revision, WAITERS / 2 + 1);
    }
    for (unsigned i = 0; i < WAITERS / 2; i++) {
        assert_true(lock_first(&queues, &PREFIX, &pair));
        assert_int_equal(pair.create_revision, i + 2);
        assert_false(lock_before(&queues, &PREFIX, i + 2, &pair));
        apply(deletion_of(key_of("l/", i * 7919 % WAITERS), (struct kv_bytes){}));
    }
    assert_in_range(queues.reads, WAITERS, 10 * WAITERS);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(test_##name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(the_answers_are_those_of_the_store),
        TEST(a_replaced_store_is_read_again),
        TEST(each_waiter_costs_a_few_reads),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
