/* SPDX-License-Identifier: MIT */
/* model_op.c -- converts commands to the model's ops, and writes ops as text; see model_op.h. */
#include "model_op.h"

#include "checksum.h"

#define BLOCK_BYTES (32u * 1024)
#define VALUE_SHOWN_BYTES 6u

/* ---- memory ---- */

struct model_block {
    struct model_block *next;
    uint8_t bytes[];
};

void *model_new(struct model_heap *heap, size_t size)
{
    size = (size + 7) / 8 * 8;
    if (heap->blocks == NULL || size > heap->left) {
        size_t bytes = size > BLOCK_BYTES ? size : BLOCK_BYTES;
        struct model_block *block = malloc(sizeof(*block) + bytes);

        assert(block != NULL);
        block->next = heap->blocks;
        *heap = (struct model_heap){block, bytes};
    }
    heap->left -= size;
    return memset(heap->blocks->bytes + heap->left, 0, size);
}

char *model_string(struct model_heap *heap, const void *bytes, size_t size)
{
    char *string = model_new(heap, size + 1);

    return size > 0 ? memcpy(string, bytes, size) : string;
}

void model_heap_release(struct model_heap *heap)
{
    while (heap->blocks != NULL) {
        struct model_block *block = heap->blocks;

        heap->blocks = block->next;
        free(block);
    }
}

void *model_grow(void *array, size_t count, size_t element_size)
{
    if ((count & (count - 1)) == 0)
        array = realloc(array, (count == 0 ? 1 : 2 * count) * element_size);
    assert(array != NULL);
    return array;
}

/* ---- ops ---- */

const char *model_user_name(unsigned user)
{
    static const char *const names[] = {"root", "u1", "u2", "u3", "nobody", "the server"};

    assert(user <= MODEL_SERVER);
    return names[user];
}

const char *model_role_name(unsigned role)
{
    static const char *const names[] = {"root", "r1", "r2", "r3"};

    assert(role < MODEL_NAMES);
    return names[role];
}

static unsigned number_of_name(struct kv_bytes name)
{
    return name.size == 2 ? (unsigned)(name.data[1] - '0') % MODEL_NAMES : MODEL_ROOT;
}

bool model_pairs_are_equal(const struct model_pair *a, const struct model_pair *b)
{
    return strcmp(a->key, b->key) == 0 && a->create == b->create && a->mod == b->mod &&
           a->version == b->version && a->lease == b->lease && a->value.size == b->value.size &&
           (a->value.size == 0 || memcmp(a->value.data, b->value.data, a->value.size) == 0);
}

bool model_range_has(const char *key, const char *end, const char *other)
{
    int order = strcmp(other, key);

    return end[0] == '\0' ? order == 0 : order >= 0 && strcmp(other, end) < 0;
}

bool model_op_writes(const struct model_op *op)
{
    for (size_t i = 0; i < op->success_count + op->failure_count; i++)
        if (op->ops[i].kind != COMMAND_RANGE)
            return true;
    return op->kind != COMMAND_RANGE && op->kind != COMMAND_TXN;
}

static const char *key_of(struct model_heap *heap, struct kv_bytes key)
{
    return key.size == 1 && key.data[0] == 0 ? MODEL_NO_END
                                             : model_string(heap, key.data, key.size);
}

static struct kv_bytes value_of(struct model_heap *heap, struct kv_bytes value)
{
    return (struct kv_bytes){(uint8_t *)model_string(heap, value.data, value.size), value.size};
}

static void op_of_txn(struct model_heap *heap, const struct command_txn_body *body,
                      struct model_op *op)
{
    size_t count = body->success_count + body->failure_count;
    struct reader reader;

    op->compare_count = body->compare_count;
    op->success_count = body->success_count;
    op->failure_count = body->failure_count;
    op->compares = model_new(heap, body->compare_count * sizeof(*op->compares));
    op->ops = model_new(heap, count * sizeof(*op->ops));
    reader_init(&reader, body->items.data, body->items.size);
    for (size_t i = 0; i < body->compare_count; i++) {
        struct command_compare read = command_read_compare(&reader);

        op->compares[i] = (struct model_compare){
            (enum compare_target)read.target, (enum compare_result)read.result,
            key_of(heap, read.key),           key_of(heap, read.range_end),
            value_of(heap, read.value),       read.number};
    }
    for (size_t i = 0; i < count; i++) {
        struct command inner = command_read_op(&reader);

        model_op_of_command(heap, &inner, &op->ops[i]);
    }
}

static void op_of_keys(struct model_heap *heap, const struct command *command, struct model_op *op)
{
    if (command->op == COMMAND_PUT) {
        op->key = key_of(heap, command->u.put.key);
        op->value = value_of(heap, command->u.put.value);
        op->lease = command->u.put.lease;
        op->prev_kv = command->u.put.prev_kv;
        op->ignore_value = command->u.put.ignore_value;
        op->ignore_lease = command->u.put.ignore_lease;
    } else if (command->op == COMMAND_DELETE_RANGE) {
        op->key = key_of(heap, command->u.delete_range.key);
        op->end = key_of(heap, command->u.delete_range.range_end);
        op->prev_kv = command->u.delete_range.prev_kv;
    } else if (command->op == COMMAND_RANGE) {
        op->key = key_of(heap, command->u.range.key);
        op->end = key_of(heap, command->u.range.range_end);
        op->limit = (int64_t)command->u.range.limit;
        op->number = (int64_t)command->u.range.revision;
        op->keys_only = command->u.range.keys_only;
        op->count_only = command->u.range.count_only;
    }
}

void model_op_of_command(struct model_heap *heap, const struct command *command,
                         struct model_op *ret_op)
{
    *ret_op = (struct model_op){.kind = command->op, .key = "", .end = ""};
    if (command->op == COMMAND_TXN) {
        op_of_txn(heap, &command->u.txn_body, ret_op);
    } else if (command->op == COMMAND_COMPACT) {
        ret_op->number = (int64_t)command->u.compact;
    } else if (command->op == COMMAND_LEASE_GRANT) {
        ret_op->lease = command->u.lease_grant.id;
        ret_op->number = (int64_t)command->u.lease_grant.seconds;
    } else if (command->op == COMMAND_LEASE_REVOKE) {
        ret_op->lease = command->u.lease_revoke;
    } else if (command->op == COMMAND_LEASE_EXPIRE) {
        ret_op->lease = command->u.lease_expire.id;
    } else if (command->op == COMMAND_AUTH) {
        ret_op->action = command->u.auth.action;
        ret_op->user = number_of_name(command->u.auth.user);
        ret_op->role = number_of_name(command->u.auth.role);
        ret_op->access = ret_op->action == AUTH_ROLE_GRANT ? command->u.auth.permission.access : 0;
        ret_op->key = key_of(heap, command->u.auth.permission.key);
        ret_op->end = key_of(heap, command->u.auth.permission.range_end);
    } else {
        op_of_keys(heap, command, ret_op);
    }
}

struct model_caller model_caller_of_command(const struct command *command)
{
    const struct command_caller *caller = &command->caller;

    if (caller->kind == CALLER_USER)
        return (struct model_caller){number_of_name(caller->user), caller->revision};
    return (struct model_caller){caller->kind == CALLER_SERVER ? MODEL_SERVER : MODEL_NOBODY, 0};
}

/* ---- texts ---- */

void text_add(struct byte_buffer *text, const char *words)
{
    byte_buffer_append(text, words, strlen(words));
}

/* Appends the words and the number. It avoids snprintf(), which would take a tenth of a run's
 * time. */
void text_add_number(struct byte_buffer *text, const char *words, int64_t number)
{
    uint64_t rest = number < 0 ? -(uint64_t)number : (uint64_t)number;
    char digits[24], *end = digits + sizeof(digits), *at = end;

    do
        *--at = (char)('0' + rest % 10);
    while ((rest /= 10) > 0);
    if (number < 0)
        *--at = '-';
    text_add(text, words);
    byte_buffer_append(text, at, (size_t)(end - at));
}

/* Appends a value. A long one is shown as its beginning and a checksum. */
static void text_add_value(struct byte_buffer *text, struct kv_bytes value)
{
    text_add(text, " ");
    byte_buffer_append(text, value.data,
                       value.size < VALUE_SHOWN_BYTES ? value.size : VALUE_SHOWN_BYTES);
    if (value.size > VALUE_SHOWN_BYTES)
        text_add_number(text, "#", (int64_t)(checksum(value.data, value.size, 0) % 10000));
}

static void text_add_range(struct byte_buffer *text, const char *words, const char *key,
                           const char *end)
{
    text_add(text, words);
    text_add(text, key);
    if (end[0] == '\0')
        return;
    text_add(text, "..");
    text_add(text, end);
}

void text_add_pair(struct byte_buffer *text, const struct model_pair *pair)
{
    text_add_range(text, " [", pair->key, "");
    text_add_value(text, pair->value);
    text_add_number(text, " c", pair->create);
    text_add_number(text, " m", pair->mod);
    text_add_number(text, " n", pair->version);
    text_add_number(text, " l", pair->lease);
    text_add(text, "]");
}

static void text_add_txn(struct byte_buffer *text, const struct model_op *op)
{
    static const char *const targets[] = {" version", " create", " mod", " value", " lease"};
    static const char *const results[] = {" =", " >", " <", " !="};

    for (size_t i = 0; i < op->compare_count; i++) {
        const struct model_compare *compare = &op->compares[i];

        text_add_range(text, " if ", compare->key, compare->end);
        text_add(text, targets[compare->target % 5]);
        text_add(text, results[compare->result % 4]);
        if (compare->target == COMPARE_VALUE)
            text_add_value(text, compare->value);
        else
            text_add_number(text, " ", compare->number);
    }
    for (size_t i = 0; i < op->success_count + op->failure_count; i++) {
        text_add(text, i == op->success_count ? " else " : i == 0 ? " then " : " ");
        text_add_op(text, &op->ops[i]);
        text_add(text, ",");
    }
}

static void text_add_if(struct byte_buffer *text, const char *words, int64_t number)
{
    if (number != 0)
        text_add_number(text, words, number);
}

static void text_add_auth(struct byte_buffer *text, const struct model_op *op)
{
    static const char *const actions[] = {
        "",          " enable",    " disable",   " add-user", " delete-user",
        " password", " give-role", " take-role", " add-role", " delete-role",
        " grant",    " revoke",    " login"};

    text_add(text, actions[op->action]);
    text_add_if(text, " u", op->user);
    text_add_if(text, " r", op->role);
    text_add_if(text, " access ", op->access);
}

void text_add_op(struct byte_buffer *text, const struct model_op *op)
{
    static const char *const kinds[] = {"",
                                        "put",
                                        "delete",
                                        "range",
                                        "txn",
                                        "compact",
                                        "grant",
                                        "revoke",
                                        "checkpoint",
                                        "alarm",
                                        "begin",
                                        "expire",
                                        "member",
                                        "renewals",
                                        "question",
                                        "auth",
                                        [COMMAND_LEAP] = "leap"};
    bool is_chosen = op->kind == COMMAND_LEASE_GRANT && op->lease >= MODEL_LEASE_IDS;

    text_add(text, kinds[op->kind]);
    if (op->kind == COMMAND_AUTH)
        text_add_auth(text, op);
    if (op->key[0] != '\0')
        text_add_range(text, " ", op->key, op->end);
    if (op->kind == COMMAND_PUT)
        text_add_value(text, op->value);
    text_add_if(text, " lease ", is_chosen ? 0 : op->lease);
    text_add_if(text, op->kind == COMMAND_LEASE_GRANT ? " for " : " at ", op->number);
    text_add_if(text, " limit ", op->limit);
    text_add_if(text, " min_mod ", op->min_mod);
    text_add_if(text, " order ", op->order);
    text_add(text, op->prev_kv ? " prev_kv" : op->keys_only ? " keys_only" : "");
    text_add(text, op->ignore_value ? " ignore_value" : op->count_only ? " count_only" : "");
    text_add(text, op->ignore_lease ? " ignore_lease" : "");
    text_add_txn(text, op);
}

void text_add_error(struct byte_buffer *text, enum kv_error error)
{
    text_add(text, "error: ");
    text_add(text, kv_error_text(error));
}

const char *text_take(struct byte_buffer *text)
{
    byte_buffer_append(text, "", 1);
    assert(!text->failed);
    text->size = 0;
    return (const char *)text->data;
}
