/* SPDX-License-Identifier: MIT */
/* lock_keys.c -- see lock_keys.h. */
#include "lock_keys.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct lock_prefix lock_prefix_write(uint8_t *bytes, struct kv_bytes name)
{
    size_t size = name.size + 1;

    if (name.size > 0) {
        memcpy(bytes, name.data, name.size);
        memcpy(bytes + size, name.data, name.size);
    }
    bytes[name.size] = '/';
    bytes[size + name.size] = '/' + 1;
    return (struct lock_prefix){bytes, bytes + size, size};
}

enum etcd_error lock_prefix_judge(const struct lock_prefix *prefix, const struct kv *kv,
                                  const struct caller *caller)
{
    const struct kv_bytes begin = {prefix->begin, prefix->size}, end = {prefix->end, prefix->size};
    struct command_caller named = caller_for_command(caller);

    return etcd_error_of_kv(kv_permits_keys(kv, &named, AUTH_READ, begin, end));
}

size_t lock_lease_write(char *digits, int64_t lease)
{
    uint64_t magnitude = lease < 0 ? 0 - (uint64_t)lease : (uint64_t)lease;
    char text[LOCK_LEASE_DIGITS + 1];
    int size = snprintf(text, sizeof(text), "%s%" PRIx64, lease < 0 ? "-" : "", magnitude);

    assert(size > 0);
    assert((size_t)size <= LOCK_LEASE_DIGITS);
    memcpy(digits, text, (size_t)size);
    return (size_t)size;
}

/* ---- looking ---- */

static void keep_pair(void *context, const struct kv_pair *pair)
{
    *(struct kv_pair *)context = *pair;
}

bool lock_key_get(const struct kv *kv, struct kv_bytes key, bool with_value,
                  struct kv_pair *ret_pair)
{
    const struct kv_range_request request = {.key = key, .keys_only = !with_value};
    struct kv_range_result result = {};

    (void)kv_range(kv, &request, keep_pair, ret_pair, &result);
    return result.count == 1;
}

bool lock_is_alone(const struct kv *kv, const struct lock_prefix *prefix)
{
    struct kv_range_request request = {.key = {prefix->begin, prefix->size},
                                       .range_end = {prefix->end, prefix->size},
                                       .count_only = true};
    struct kv_range_result result;

    (void)kv_range(kv, &request, NULL, NULL, &result);
    return result.count == 1;
}

bool lock_is_there(const struct kv *kv, struct kv_bytes key, int64_t revision)
{
    struct kv_pair pair;

    return lock_key_get(kv, key, false, &pair) && pair.create_revision == revision;
}

/* ---- commands ---- */

static struct command_compare made_at(struct kv_bytes key, int64_t revision)
{
    return (struct command_compare){
        .target = COMPARE_CREATE, .result = COMPARE_EQUAL, .key = key, .number = revision};
}

static struct command put_of(const struct lock_entry *entry)
{
    return (struct command){
        .op = COMMAND_PUT,
        .u.put = {.key = entry->key,
                  .value = entry->value,
                  .lease = entry->lease,
                  .ignore_lease = entry->lease == 0},
    };
}

/* Builds a txn that performs parts->change only if the key's create revision is `revision`. */
static struct command *change_if_made(struct lock_command *parts, struct kv_bytes key,
                                      int64_t revision)
{
    assert(key.size > 0);
    parts->made = made_at(key, revision);
    parts->txn = (struct command){
        .op = COMMAND_TXN,
        .u.txn = {.compares = &parts->made,
                  .compare_count = 1,
                  .success = &parts->change,
                  .success_count = 1},
    };
    return &parts->txn;
}

/* The txn puts the key if it does not exist. Otherwise it gets the key, and puts it again, which
 * shows lock_withdraw() that the key is shared. A value may fill a whole request, so it must not be in
 * both branches: a txn that sets one always gets and puts. */
struct command *lock_enter(struct lock_command *parts, const struct lock_entry *entry)
{
    struct command *command = change_if_made(parts, entry->key, 0);
    const struct command touch = {
        .op = COMMAND_PUT,
        .u.put = {.key = entry->key, .ignore_value = true, .ignore_lease = true}};

    assert(entry->lease != 0);
    parts->change = put_of(entry);
    parts->otherwise[0] = (struct command){.op = COMMAND_RANGE,
                                           .u.range = {.key = entry->key, .keys_only = true}};
    parts->otherwise[1] = entry->sets_value ? parts->change : touch;
    command->u.txn.failure = parts->otherwise;
    command->u.txn.failure_count = 2;
    if (entry->sets_value)
        command->u.txn = (struct command_txn){.success = parts->otherwise, .success_count = 2};
    return command;
}

int64_t lock_entered(const struct kv_result *outcome, bool *ret_made)
{
    const struct kv_op_result *get = &outcome->ops[0];

    assert(outcome->error == KV_OK);
    *ret_made = outcome->op_count == 1 || get->pair_count == 0;
    return *ret_made ? outcome->revision : outcome->pairs[get->first_pair].create_revision;
}

struct command *lock_release(struct lock_command *parts, struct kv_bytes key, int64_t revision)
{
    parts->change = (struct command){.op = COMMAND_DELETE_RANGE, .u.delete_range = {.key = key}};
    return change_if_made(parts, key, revision);
}

struct command *lock_withdraw(struct lock_command *parts, const struct lock_prefix *prefix,
                              struct kv_bytes key, int64_t revision)
{
    struct command *command = lock_release(parts, key, revision);

    parts->is_held[0] = (struct command_compare){
        .target = COMPARE_MOD, .result = COMPARE_GREATER, .key = key, .number = revision};
    parts->is_held[1] = (struct command_compare){.target = COMPARE_CREATE,
                                                 .result = COMPARE_GREATER,
                                                 .key = {prefix->begin, prefix->size},
                                                 .range_end = {prefix->end, prefix->size},
                                                 .number = revision - 1};
    parts->otherwise[0] = (struct command){.op = COMMAND_TXN,
                                           .u.txn = {.compares = parts->is_held,
                                                     .compare_count = 2,
                                                     .failure = &parts->change,
                                                     .failure_count = 1}};
    command->u.txn.success = parts->otherwise;
    return command;
}

struct command *lock_proclaim(struct lock_command *parts, const struct lock_entry *entry,
                              int64_t revision)
{
    parts->change = put_of(entry);
    return change_if_made(parts, entry->key, revision);
}
