/* SPDX-License-Identifier: MIT */
/* etcd_wire.c -- see etcd_wire.h. The numbers of the fields are those of proto/rpc.proto. */
#include "etcd_wire.h"

#define AUTH_PATH(method) "/etcdserverpb.Auth/" method

/* ---- fields ---- */

static void pb_varint(struct byte_buffer *out, uint64_t number)
{
    do {
        uint8_t byte = (uint8_t)(number % 128 + (number >= 128 ? 128 : 0));

        byte_buffer_append(out, &byte, 1);
    } while ((number /= 128) > 0);
}

static void pb_any_number(struct byte_buffer *out, unsigned field, int64_t number)
{
    pb_varint(out, (uint64_t)field * 8);
    pb_varint(out, (uint64_t)number);
}

void pb_number(struct byte_buffer *out, unsigned field, int64_t number)
{
    if (number != 0)
        pb_any_number(out, field, number);
}

static void pb_bytes(struct byte_buffer *out, unsigned field, const void *bytes, size_t size)
{
    pb_varint(out, (uint64_t)field * 8 + 2);
    pb_varint(out, size);
    byte_buffer_append(out, bytes, size);
}

void pb_string(struct byte_buffer *out, unsigned field, const char *string)
{
    if (strcmp(string, MODEL_NO_END) == 0)
        pb_bytes(out, field, "", 1);
    else if (string[0] != '\0')
        pb_bytes(out, field, string, strlen(string));
}

void pb_range(struct byte_buffer *out, unsigned field, const char *key, const char *end)
{
    pb_string(out, field, key);
    pb_string(out, field + 1, end);
}

void pb_wrap(struct byte_buffer *out, unsigned field, size_t from)
{
    size_t size = out->size - from, head_size;
    uint8_t head[16];

    pb_varint(out, (uint64_t)field * 8 + 2);
    pb_varint(out, size);
    assert(!out->failed);
    head_size = out->size - from - size;
    memcpy(head, out->data + from + size, head_size);
    memmove(out->data + from + head_size, out->data + from, size);
    memcpy(out->data + from, head, head_size);
}

/* ---- requests ---- */

static void write_txn(struct byte_buffer *out, const struct model_op *op, bool is_serializable)
{
    static const unsigned fields[COMMAND_AUTH + 1] = {
        [COMMAND_RANGE] = 1, [COMMAND_PUT] = 2, [COMMAND_DELETE_RANGE] = 3, [COMMAND_TXN] = 4};

    for (size_t i = 0; i < op->compare_count; i++) {
        const struct model_compare *compare = &op->compares[i];
        size_t from = out->size;

        pb_number(out, 1, compare->result);
        pb_number(out, 2, compare->target);
        pb_string(out, 3, compare->key);
        if (compare->target == COMPARE_VALUE)
            pb_bytes(out, 7, compare->value.data, compare->value.size);
        else
            pb_any_number(out, 4 + compare->target, compare->number);
        pb_string(out, 64, compare->end);
        pb_wrap(out, 1, from);
    }
    for (size_t i = 0; i < op->success_count + op->failure_count; i++) {
        size_t from = out->size;

        (void)pb_request(out, &op->ops[i], is_serializable);
        pb_wrap(out, fields[op->ops[i].kind], from);
        pb_wrap(out, i < op->success_count ? 2 : 3, from);
    }
}

static void write_range(struct byte_buffer *out, const struct model_op *op, bool is_serializable)
{
    static const int64_t orders[] = {0, 2, 1, 2, 1}, targets[] = {0, 0, 3, 2, 4};

    pb_range(out, 1, op->key, op->end);
    pb_number(out, 3, op->limit);
    pb_number(out, 4, op->number);
    pb_number(out, 5, orders[op->order]);
    pb_number(out, 6, targets[op->order]);
    pb_number(out, 7, is_serializable);
    pb_number(out, 8, op->keys_only);
    pb_number(out, 9, op->count_only);
    pb_number(out, 10, op->min_mod);
}

static const char *write_auth(struct byte_buffer *out, const struct model_op *op)
{
    static const char *const paths[] = {[AUTH_ENABLE] = AUTH_PATH("AuthEnable"),
                                        [AUTH_DISABLE] = AUTH_PATH("AuthDisable"),
                                        [AUTH_USER_ADD] = AUTH_PATH("UserAdd"),
                                        [AUTH_USER_DELETE] = AUTH_PATH("UserDelete"),
                                        [AUTH_USER_SET_PASSWORD] = AUTH_PATH("UserChangePassword"),
                                        [AUTH_USER_GRANT_ROLE] = AUTH_PATH("UserGrantRole"),
                                        [AUTH_USER_REVOKE_ROLE] = AUTH_PATH("UserRevokeRole"),
                                        [AUTH_ROLE_ADD] = AUTH_PATH("RoleAdd"),
                                        [AUTH_ROLE_DELETE] = AUTH_PATH("RoleDelete"),
                                        [AUTH_ROLE_GRANT] = AUTH_PATH("RoleGrantPermission"),
                                        [AUTH_ROLE_REVOKE] = AUTH_PATH("RoleRevokePermission")};
    size_t from;

    if (op->action >= AUTH_USER_ADD)
        pb_string(out, 1,
                  op->action >= AUTH_ROLE_ADD ? model_role_name(op->role)
                                              : model_user_name(op->user));
    if (op->action == AUTH_USER_ADD || op->action == AUTH_USER_SET_PASSWORD)
        pb_string(out, 2, PB_PASSWORD);
    if (op->action == AUTH_USER_GRANT_ROLE || op->action == AUTH_USER_REVOKE_ROLE)
        pb_string(out, 2, model_role_name(op->role));
    from = out->size;
    pb_range(out, 2, op->key, op->end);
    if (op->action == AUTH_ROLE_GRANT) {
        pb_number(out, 1, op->access - AUTH_READ);
        pb_wrap(out, 2, from);
    }
    return paths[op->action];
}

const char *pb_request(struct byte_buffer *out, const struct model_op *op, bool is_serializable)
{
    if (op->kind == COMMAND_PUT) {
        pb_string(out, 1, op->key);
        pb_bytes(out, 2, op->value.data, op->value.size);
        pb_number(out, 3, op->lease);
        pb_number(out, 4, op->prev_kv);
        pb_number(out, 5, op->ignore_value);
        pb_number(out, 6, op->ignore_lease);
        return "/etcdserverpb.KV/Put";
    }
    if (op->kind == COMMAND_DELETE_RANGE) {
        pb_range(out, 1, op->key, op->end);
        pb_number(out, 3, op->prev_kv);
        return "/etcdserverpb.KV/DeleteRange";
    }
    if (op->kind == COMMAND_RANGE) {
        write_range(out, op, is_serializable);
        return "/etcdserverpb.KV/Range";
    }
    if (op->kind == COMMAND_TXN) {
        write_txn(out, op, is_serializable);
        return "/etcdserverpb.KV/Txn";
    }
    if (op->kind == COMMAND_AUTH)
        return write_auth(out, op);
    /* Some requests for a lease of one second leave out the TTL. That tests that the member
     * raises a TTL of 0 to one second. */
    if (op->kind != COMMAND_LEASE_GRANT || op->number != 1 || op->lease % 2 == 0)
        pb_number(out, 1, op->kind == COMMAND_LEASE_REVOKE ? op->lease : op->number);
    if (op->kind == COMMAND_LEASE_GRANT) {
        pb_number(out, 2, op->lease);
        return "/etcdserverpb.Lease/LeaseGrant";
    }
    return op->kind == COMMAND_COMPACT ? "/etcdserverpb.KV/Compact"
                                       : "/etcdserverpb.Lease/LeaseRevoke";
}

/* ---- responses ---- */

/* Each message has one field, which holds a part of the response. This strips the tag and the
 * length of each such field. Protobuf reads the concatenated parts as one message. */
void pb_join_chunks(struct byte_buffer *chunks)
{
    size_t joined = 0;

    for (size_t at = 1, size; at < chunks->size; at += size + 1, joined += size) {
        size = 0;
        for (unsigned shift = 0, more = 1; more != 0; shift += 7) {
            more = chunks->data[at] / 128u;
            size += (size_t)(chunks->data[at++] % 128u) << shift;
        }
        assert(size <= chunks->size - at);
        memmove(chunks->data + joined, chunks->data + at, size);
    }
    chunks->size = joined;
}

static void *pb_allocate(void *heap, size_t size)
{
    return model_new(heap, size);
}

static void pb_keep(void *, void *) {}

void *pb_read(struct model_heap *heap, const ProtobufCMessageDescriptor *descriptor,
              const uint8_t *message, size_t size)
{
    ProtobufCAllocator allocator = {pb_allocate, pb_keep, heap};

    return protobuf_c_message_unpack(descriptor, &allocator, size, message);
}

struct model_pair pb_pair(struct model_heap *heap, const Mvccpb__KeyValue *pair)
{
    if (pair == NULL)
        return (struct model_pair){.key = NULL};
    return (struct model_pair){model_string(heap, pair->key.data, pair->key.len),
                               {pair->value.data, pair->value.len},
                               pair->create_revision,
                               pair->mod_revision,
                               pair->version,
                               pair->lease};
}

struct result {
    struct byte_buffer *text;
    struct model_heap *heap;
};

static void add_pairs(struct result out, const char *words, Mvccpb__KeyValue *const *pairs,
                      size_t count)
{
    text_add(out.text, words);
    for (size_t i = 0; i < count; i++) {
        struct model_pair pair = pb_pair(out.heap, pairs[i]);

        text_add_pair(out.text, &pair);
    }
}

static void add_response(struct result out, enum command_op kind, const void *response)
{
    const Etcdserverpb__PutResponse *put = response;
    const Etcdserverpb__DeleteRangeResponse *deletion = response;
    const Etcdserverpb__RangeResponse *range = response;
    const Etcdserverpb__LeaseGrantResponse *grant = response;
    const Etcdserverpb__TxnResponse *txn = response;

    if (kind == COMMAND_PUT) {
        add_pairs(out, "put", &put->prev_kv, put->prev_kv != NULL);
    } else if (kind == COMMAND_DELETE_RANGE) {
        add_pairs(out, "delete", deletion->prev_kvs, deletion->n_prev_kvs);
        text_add_number(out.text, " count ", deletion->deleted);
    } else if (kind == COMMAND_RANGE) {
        add_pairs(out, "range", range->kvs, range->n_kvs);
        text_add_number(out.text, range->more ? " more, count " : " count ", range->count);
    } else if (kind == COMMAND_LEASE_GRANT) {
        text_add_number(out.text, "lease ", grant->id);
        text_add_number(out.text, " for ", grant->ttl);
    } else if (kind == COMMAND_TXN) {
        static const enum command_op kinds[] = {0, COMMAND_RANGE, COMMAND_PUT, COMMAND_DELETE_RANGE,
                                                COMMAND_TXN};

        text_add(out.text, txn->succeeded ? "then (" : "else (");
        for (size_t i = 0; i < txn->n_responses; i++) { /* the responses share a union */
            add_response(out, kinds[txn->responses[i]->response_case],
                         txn->responses[i]->response_txn);
            text_add(out.text, ";");
        }
        text_add(out.text, ")");
    }
}

/* Where only the header of a response matters, it is decoded as a CompactionResponse. That works
 * because every response begins with its header, and a CompactionResponse has nothing else. */
void pb_add_result(struct byte_buffer *text, struct model_heap *heap, const struct model_op *op,
                   const uint8_t *message, size_t size)
{
    static const ProtobufCMessageDescriptor *const descriptors[COMMAND_AUTH + 1] = {
        [COMMAND_PUT] = &etcdserverpb__put_response__descriptor,
        [COMMAND_DELETE_RANGE] = &etcdserverpb__delete_range_response__descriptor,
        [COMMAND_RANGE] = &etcdserverpb__range_response__descriptor,
        [COMMAND_TXN] = &etcdserverpb__txn_response__descriptor,
        [COMMAND_LEASE_GRANT] = &etcdserverpb__lease_grant_response__descriptor};
    const ProtobufCMessageDescriptor *descriptor =
        descriptors[op->kind] != NULL ? descriptors[op->kind]
                                      : &etcdserverpb__compaction_response__descriptor;
    const char *response = pb_read(heap, descriptor, message, size);
    const Etcdserverpb__ResponseHeader *header = NULL;

    if (response != NULL)
        header = *(
            Etcdserverpb__ResponseHeader *const *)(const void *)(response +
                                                                 descriptor->fields[0].offset);
    if (header == NULL) {
        text_add(text, "a malformed response");
        return;
    }
    add_response((struct result){text, heap}, op->kind, response);
    text_add_number(text, " @", header->revision);
}
