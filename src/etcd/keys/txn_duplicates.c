/* SPDX-License-Identifier: MIT */
/* txn_duplicates.c -- looks for keys that a txn puts twice, or puts and deletes, on some path
 * through its branches.
 *
 * As in etcd, the ops of a branch are read in this order, and each put is compared with all that
 * was read before it:
 *
 *     1. the branch's deletions
 *     2. its nested txns; their two branches are not compared, since only one is taken
 *     3. its puts
 *
 * A deletion whose range_end is a zero byte covers all keys from its key on, and conflicts with a put
 * of any of them. etcd differs here: it takes the zero byte as an ordinary key, so it accepts such
 * txns, and may crash when it applies them.
 *
 * All keys that the txn puts anywhere are sorted once, and numbered in that order. For each branch,
 * one bit set has the keys that it puts, and another those that it deletes. So the work is
 * proportional to the number of ops, however they are nested.
 */
#include "txn_duplicates.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "index_leaf.h"

#define WORD_BITS 64u

struct key_set {          /* a bit set, in which bit n stands for search.keys[n] */
    struct key_set *next; /* the next in the list search.free_sets */
    uint64_t words[];
};

/* What a list of ops does to the keys. If the arena was exhausted, a set is NULL. */
struct effects {
    struct key_set *puts, *deletes;
};

struct duplicate_search {
    struct arena *arena;
    /* The keys of all puts, sorted. If a key occurs twice, key_number() finds its first place. */
    struct kv_bytes *keys;
    size_t key_count;
    struct key_set *free_sets;
    bool found;
};

/* ---- keys ---- */

static size_t count_puts(const struct command *ops, size_t count)
{
    size_t puts = 0;

    for (size_t i = 0; i < count; i++) {
        const struct command_txn *txn = &ops[i].u.txn;

        if (ops[i].op == COMMAND_PUT)
            puts++;
        else if (ops[i].op == COMMAND_TXN)
            puts += count_puts(txn->success, txn->success_count) +
                    count_puts(txn->failure, txn->failure_count);
    }
    return puts;
}

static void gather_keys(struct duplicate_search *search, const struct command *ops, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct command_txn *txn = &ops[i].u.txn;

        if (ops[i].op == COMMAND_PUT) {
            search->keys[search->key_count++] = ops[i].u.put.key;
        } else if (ops[i].op == COMMAND_TXN) {
            gather_keys(search, txn->success, txn->success_count);
            gather_keys(search, txn->failure, txn->failure_count);
        }
    }
}

static int compare_keys(const void *a, const void *b)
{
    return key_compare(*(const struct kv_bytes *)a, *(const struct kv_bytes *)b);
}

/* Returns the index in search->keys of the first key that does not sort before `key`. */
static size_t key_number(const struct duplicate_search *search, struct kv_bytes key)
{
    size_t low = 0, high = search->key_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (key_compare(search->keys[middle], key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* ---- sets of keys ---- */

static size_t word_count(const struct duplicate_search *search)
{
    return (search->key_count + WORD_BITS - 1) / WORD_BITS;
}

/* Returns an empty set; NULL when the arena is exhausted. */
static struct key_set *key_set_take(struct duplicate_search *search)
{
    struct key_set *set = search->free_sets;
    size_t size = word_count(search) * sizeof(set->words[0]);

    if (set != NULL)
        search->free_sets = set->next;
    else
        set = arena_alloc(search->arena, sizeof(*set) + size);
    if (set != NULL)
        memset(set->words, 0, size);
    return set;
}

static void key_set_give(struct duplicate_search *search, struct key_set *set)
{
    if (set == NULL)
        return;
    set->next = search->free_sets;
    search->free_sets = set;
}

static void key_set_add(struct key_set *set, size_t from, size_t to)
{
    while (from < to) {
        if (from % WORD_BITS == 0 && to - from >= WORD_BITS) {
            set->words[from / WORD_BITS] = UINT64_MAX;
            from += WORD_BITS;
        } else {
            set->words[from / WORD_BITS] |= UINT64_C(1) << from % WORD_BITS;
            from++;
        }
    }
}

static bool key_set_has(const struct key_set *set, size_t number)
{
    return (set->words[number / WORD_BITS] >> number % WORD_BITS & 1) != 0;
}

/* ---- what ops do ---- */

static bool is_complete(const struct effects *effects)
{
    return effects->puts != NULL && effects->deletes != NULL;
}

static void effects_release(struct duplicate_search *search, struct effects *effects)
{
    key_set_give(search, effects->puts);
    key_set_give(search, effects->deletes);
}

static void effects_merge(const struct duplicate_search *search, struct effects *effects,
                          const struct effects *other)
{
    for (size_t i = 0; i < word_count(search); i++) {
        effects->puts->words[i] |= other->puts->words[i];
        effects->deletes->words[i] |= other->deletes->words[i];
    }
}

/* Returns true if a key that the later ops put is put or deleted by the earlier ones. */
static bool has_duplicate(const struct duplicate_search *search, const struct effects *earlier,
                          const struct effects *later)
{
    for (size_t i = 0; i < word_count(search); i++)
        if ((later->puts->words[i] & (earlier->puts->words[i] | earlier->deletes->words[i])) != 0)
            return true;
    return false;
}

static void add_deletion(const struct duplicate_search *search, struct effects *effects,
                         const struct command_delete_range *range)
{
    const struct kv_bytes *end = &range->range_end;
    size_t from = key_number(search, range->key), to = search->key_count;

    if (end->size == 0)
        to = from < to && key_compare(search->keys[from], range->key) == 0 ? from + 1 : from;
    else if (end->size > 1 || end->data[0] != 0)
        to = key_number(search, *end);
    key_set_add(effects->deletes, from, to);
}

static struct effects effects_of_ops(struct duplicate_search *search, const struct command *ops,
                                     size_t count);

static void add_nested_txn(struct duplicate_search *search, struct effects *effects,
                           const struct command_txn *txn)
{
    struct effects either = effects_of_ops(search, txn->success, txn->success_count);
    struct effects failure = effects_of_ops(search, txn->failure, txn->failure_count);

    if (is_complete(&either) && is_complete(&failure)) {
        effects_merge(search, &either, &failure);
        search->found = search->found || has_duplicate(search, effects, &either);
        effects_merge(search, effects, &either);
    }
    effects_release(search, &either);
    effects_release(search, &failure);
}

static void add_put_key(struct duplicate_search *search, struct effects *effects,
                        struct kv_bytes key)
{
    size_t number = key_number(search, key);

    search->found = search->found || key_set_has(effects->puts, number) ||
                    key_set_has(effects->deletes, number);
    key_set_add(effects->puts, number, number + 1);
}

static struct effects effects_of_ops(struct duplicate_search *search, const struct command *ops,
                                     size_t count)
{
    struct effects effects = {key_set_take(search), key_set_take(search)};

    if (!is_complete(&effects))
        return effects;
    for (size_t i = 0; i < count; i++)
        if (ops[i].op == COMMAND_DELETE_RANGE)
            add_deletion(search, &effects, &ops[i].u.delete_range);
    for (size_t i = 0; i < count && !search->found; i++)
        if (ops[i].op == COMMAND_TXN)
            add_nested_txn(search, &effects, &ops[i].u.txn);
    for (size_t i = 0; i < count && !search->found; i++)
        if (ops[i].op == COMMAND_PUT)
            add_put_key(search, &effects, ops[i].u.put.key);
    return effects;
}

static void search_branch(struct duplicate_search *search, const struct command *ops, size_t count)
{
    struct effects effects = effects_of_ops(search, ops, count);

    effects_release(search, &effects);
}

bool txn_has_duplicates(struct arena *arena, const struct command_txn *txn)
{
    struct duplicate_search search = {.arena = arena};
    size_t puts = count_puts(txn->success, txn->success_count) +
                  count_puts(txn->failure, txn->failure_count);

    if (puts == 0)
        return false;
    search.keys = arena_alloc(arena, puts * sizeof(search.keys[0]));
    if (search.keys == NULL)
        return false;
    gather_keys(&search, txn->success, txn->success_count);
    gather_keys(&search, txn->failure, txn->failure_count);
    assert(search.key_count == puts);
    qsort(search.keys, search.key_count, sizeof(search.keys[0]), compare_keys);
    search_branch(&search, txn->success, txn->success_count);
    if (!search.found)
        search_branch(&search, txn->failure, txn->failure_count);
    return search.found;
}
