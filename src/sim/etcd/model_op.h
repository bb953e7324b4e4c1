/* SPDX-License-Identifier: MIT */
/* model_op.h -- requests and key-value pairs as the model of the store sees them, and their form as text.
 *
 * A client's request and a command of the log are both converted to a model_op. Two ops are equal if
 * their texts are. A member's response and the model's result are compared as texts too, so the
 * report of a failure can show both. For example:
 *
 *     request   txn if k1 mod = 4 then put k1 v17 lease 3, else range k0..k5 limit 2,
 *     result    then (put [k1 v9 c2 m4 n3 l0];) @5
 *
 * The brackets hold a pair: its key, its value, its create revision (c), its mod revision (m), its
 * version (n) and its lease (l). Keys are strings.
 */
#ifndef DECREE_SIM_MODEL_OP_H
#define DECREE_SIM_MODEL_OP_H

#include "byte_buffer.h"
#include "kv.h"

/* A range with this end includes all keys from its start on. */
#define MODEL_NO_END "~"
/* Clients choose lease ids below this. A higher one is the server's choice. */
#define MODEL_LEASE_IDS 100000
/* The model has this many users, and as many roles. */
#define MODEL_NAMES 4u
/* This is the number of the user root, and of the role root. */
#define MODEL_ROOT 0u
#define MODEL_NOBODY MODEL_NAMES
#define MODEL_SERVER (MODEL_NAMES + 1)

enum model_order {
    MODEL_BY_KEY = 0,
    MODEL_BY_KEY_DOWN,
    MODEL_BY_MOD,
    MODEL_BY_CREATE_DOWN,
    MODEL_BY_VALUE
};

struct model_pair {
    const char *key;
    struct kv_bytes value;
    /* A version of 0 means that the key was deleted at the revision `mod`. */
    int64_t create, mod, version, lease;
};

struct model_compare {
    enum compare_target target;
    enum compare_result result;
    const char *key, *end;
    struct kv_bytes value;
    int64_t number;
};

struct model_op {
    enum command_op kind;
    const char *key, *end; /* end is empty for one key */
    struct kv_bytes value;
    int64_t lease;
    /* This is the revision of a range or a compaction, or the seconds of a grant. */
    int64_t number;
    int64_t limit, min_mod;
    enum model_order order;
    bool prev_kv, ignore_value, ignore_lease, keys_only, count_only;
    struct model_compare *compares;
    struct model_op *ops; /* The ops for success come first, and then those for failure. */
    size_t compare_count, success_count, failure_count;
    enum auth_action action;
    enum auth_access access;
    unsigned user, role;
};

struct model_caller {
    unsigned user;     /* may also be MODEL_NOBODY or MODEL_SERVER */
    uint64_t revision; /* the auth revision at which the user logged in */
};

/* ---- memory that lasts for a run ---- */

/* Memory that is freed all at once. It is empty when it is all zero. */
struct model_heap {
    struct model_block *blocks;
    size_t left;
};

/* Returns zeroed memory. */
void *model_new(struct model_heap *heap, size_t size);
char *model_string(struct model_heap *heap, const void *bytes, size_t size);
void model_heap_release(struct model_heap *heap);

/* Returns the array, grown if necessary, so that it has room for count + 1 elements. */
void *model_grow(void *array, size_t count, size_t element_size);

/* ---- ops ---- */

const char *model_user_name(unsigned user);
const char *model_role_name(unsigned role);

bool model_pairs_are_equal(const struct model_pair *a, const struct model_pair *b);
bool model_range_has(const char *key, const char *end, const char *other);

/* Returns true if the op counts as a write. As in etcd, that includes any txn with another txn in
 * it. */
bool model_op_writes(const struct model_op *op);

/* Converts a decoded command. The op keeps no pointer into it. */
void model_op_of_command(struct model_heap *heap, const struct command *command,
                         struct model_op *ret_op);
struct model_caller model_caller_of_command(const struct command *command);

/* ---- texts ---- */

void text_add(struct byte_buffer *text, const char *words);
void text_add_number(struct byte_buffer *text, const char *words, int64_t number);
void text_add_pair(struct byte_buffer *text, const struct model_pair *pair);
void text_add_op(struct byte_buffer *text, const struct model_op *op);
void text_add_error(struct byte_buffer *text, enum kv_error error);

/* Empties the text. Returns its former contents, which are valid until something is added. */
const char *text_take(struct byte_buffer *text);

#endif
