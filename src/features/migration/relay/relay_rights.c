/* SPDX-License-Identifier: MIT */
/* relay_rights.c -- see relay_rights.h. */
#include "relay_rights.h"

#include "arena.h"
#include "array.h"
#include "election.pb-c.h"
#include "kv_auth.h"
#include "lock.pb-c.h"
#include "protobuf_wire.h"
#include "rpc.pb-c.h"
#include "services.h"

#define DECODED_BYTES_MAX ((size_t)64 << 20)
#define LEASES_MAX 1024u /* of one request */

struct judge {
    const struct kv *kv;
    struct command_caller caller;
    struct arena *arena;
    struct relay_leases *leases;
};

static bool may_use(const struct judge *judge, enum auth_access access, ProtobufCBinaryData key,
                    ProtobufCBinaryData end)
{
    return kv_permits_keys(judge->kv, &judge->caller, access, (struct kv_bytes){key.data, key.len},
                           (struct kv_bytes){end.data, end.len}) == KV_OK;
}

static bool may_use_key(const struct judge *judge, enum auth_access access, ProtobufCBinaryData key)
{
    return may_use(judge, access, key, (ProtobufCBinaryData){0});
}

/* Only etcd knows which keys a lease has now, so this notes the question. */
static bool may_use_lease(const struct judge *judge, enum auth_access access, int64_t id)
{
    struct relay_leases *leases = judge->leases;

    leases->access = access;
    for (size_t i = 0; i < leases->count; i++)
        if (leases->ids[i] == id)
            return true;
    if (id == 0)
        return true;
    if (leases->count == LEASES_MAX ||
        !ARRAY_RESERVE(leases->ids, leases->room, leases->count + 1, 4))
        return false;
    leases->ids[leases->count++] = id;
    return true;
}

/* The keys of a lock or an election begin with its name and a slash. */
static bool may_contend(const struct judge *judge, enum auth_access access,
                        ProtobufCBinaryData name)
{
    uint8_t *bytes = arena_alloc(judge->arena, 2 * name.len + 2);
    ProtobufCBinaryData key = {name.len + 1, bytes};

    if (bytes == NULL)
        return false;
    if (name.len > 0)
        memcpy(bytes, name.data, name.len);
    bytes[name.len] = '/';
    memcpy(bytes + key.len, bytes, key.len);
    bytes[2 * key.len - 1]++;
    return may_use(judge, AUTH_READ, key, (ProtobufCBinaryData){key.len, bytes + key.len}) &&
           may_use(judge, access, key, (ProtobufCBinaryData){key.len, bytes + key.len});
}

static bool may_request(const struct judge *judge, const void *request);

static bool may_run_ops(const struct judge *judge, Etcdserverpb__RequestOp *const *ops,
                        size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (ops[i]->request_case != ETCDSERVERPB__REQUEST_OP__REQUEST__NOT_SET &&
            !may_request(judge, ops[i]->request_txn))
            return false;
    return true;
}

static bool may_run_txn(const struct judge *judge, const Etcdserverpb__TxnRequest *txn)
{
    for (size_t i = 0; i < txn->n_compare; i++)
        if (!may_use(judge, AUTH_READ, txn->compare[i]->key, txn->compare[i]->range_end))
            return false;
    return may_run_ops(judge, txn->success, txn->n_success) &&
           may_run_ops(judge, txn->failure, txn->n_failure);
}

static bool may_put(const struct judge *judge, const Etcdserverpb__PutRequest *put)
{
    return may_use_key(judge, AUTH_WRITE, put->key) &&
           may_use_lease(judge, AUTH_WRITE, put->lease) &&
           (!put->prev_kv || may_use_key(judge, AUTH_READ, put->key));
}

static bool may_delete(const struct judge *judge, const Etcdserverpb__DeleteRangeRequest *deletion)
{
    return may_use(judge, AUTH_WRITE, deletion->key, deletion->range_end) &&
           (!deletion->prev_kv || may_use(judge, AUTH_READ, deletion->key, deletion->range_end));
}

static bool may_watch(const struct judge *judge, const Etcdserverpb__WatchRequest *watch)
{
    return watch->request_union_case != ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST ||
           may_use(judge, AUTH_READ, watch->create_request->key, watch->create_request->range_end);
}

static bool may_lead(const struct judge *judge, const V3electionpb__LeaderKey *leader)
{
    return leader != NULL && may_use_key(judge, AUTH_READ, leader->key) &&
           may_use_key(judge, AUTH_WRITE, leader->key) &&
           may_use_lease(judge, AUTH_WRITE, leader->lease);
}

#define IS(name) (((const ProtobufCMessage *)request)->descriptor == &name##__descriptor)
#define AS(type) ((const type *)request)

static bool may_request_lock(const struct judge *judge, const void *request)
{
    if (IS(v3lockpb__lock_request))
        return may_contend(judge, AUTH_WRITE, AS(V3lockpb__LockRequest)->name) &&
               may_use_lease(judge, AUTH_WRITE, AS(V3lockpb__LockRequest)->lease);
    if (IS(v3lockpb__unlock_request))
        return may_use_key(judge, AUTH_WRITE, AS(V3lockpb__UnlockRequest)->key);
    if (IS(v3electionpb__campaign_request))
        return may_contend(judge, AUTH_WRITE, AS(V3electionpb__CampaignRequest)->name) &&
               may_use_lease(judge, AUTH_WRITE, AS(V3electionpb__CampaignRequest)->lease);
    if (IS(v3electionpb__leader_request))
        return may_contend(judge, AUTH_READ, AS(V3electionpb__LeaderRequest)->name);
    if (IS(v3electionpb__proclaim_request))
        return may_lead(judge, AS(V3electionpb__ProclaimRequest)->leader);
    return IS(v3electionpb__resign_request) &&
           may_lead(judge, AS(V3electionpb__ResignRequest)->leader);
}

/* All other requests are for root alone. */
static bool may_request(const struct judge *judge, const void *request)
{
    if (IS(etcdserverpb__range_request))
        return may_use(judge, AUTH_READ, AS(Etcdserverpb__RangeRequest)->key,
                       AS(Etcdserverpb__RangeRequest)->range_end);
    if (IS(etcdserverpb__put_request))
        return may_put(judge, request);
    if (IS(etcdserverpb__delete_range_request))
        return may_delete(judge, request);
    if (IS(etcdserverpb__txn_request))
        return may_run_txn(judge, request);
    if (IS(etcdserverpb__watch_request))
        return may_watch(judge, request);
    if (IS(etcdserverpb__lease_revoke_request))
        return may_use_lease(judge, AUTH_WRITE, AS(Etcdserverpb__LeaseRevokeRequest)->id);
    if (IS(etcdserverpb__lease_keep_alive_request))
        return may_use_lease(judge, AUTH_WRITE, AS(Etcdserverpb__LeaseKeepAliveRequest)->id);
    if (IS(etcdserverpb__lease_time_to_live_request))
        return !AS(Etcdserverpb__LeaseTimeToLiveRequest)->keys ||
               may_use_lease(judge, AUTH_READ, AS(Etcdserverpb__LeaseTimeToLiveRequest)->id);
    return IS(etcdserverpb__lease_grant_request) || may_request_lock(judge, request);
}

/* protobuf-c calls itself for each nested message, however deep they are. */
static bool is_shallow(const uint8_t *message, size_t size, unsigned depth)
{
    struct wire_item op, inner;
    struct reader ops, fields;

    reader_init(&ops, message, size);
    while (depth < COMMAND_DEPTH_MAX && wire_next(&ops, &op)) {
        if (!op.is_bytes || (op.field != 2 && op.field != 3))
            continue;
        reader_init(&fields, op.bytes.data, op.bytes.size);
        while (wire_next(&fields, &inner))
            if (inner.field == 4 && inner.is_bytes &&
                !is_shallow(inner.bytes.data, inner.bytes.size, depth + 1))
                return false;
        if (fields.failed)
            return false;
    }
    return depth < COMMAND_DEPTH_MAX && !ops.failed;
}

static void drop_unknown_fields(ProtobufCMessage *message)
{
    message->n_unknown_fields = 0;
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &message->descriptor->fields[i];
        const void *quantifier = (char *)message + field->quantifier_offset;
        void *member = (char *)message + field->offset;

        if (field->type != PROTOBUF_C_TYPE_MESSAGE ||
            ((field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
             *(const uint32_t *)quantifier != field->id))
            continue;
        if (field->label == PROTOBUF_C_LABEL_REPEATED)
            for (size_t k = 0; k < *(const size_t *)quantifier; k++)
                drop_unknown_fields((*(ProtobufCMessage ***)member)[k]);
        else if (*(ProtobufCMessage **)member != NULL)
            drop_unknown_fields(*(ProtobufCMessage **)member);
    }
}

/* The request is in an arena, and borrows nothing from the message. */
static enum etcd_error write_anew(ProtobufCMessage *request, struct byte_buffer *message)
{
    uint8_t *room;

    drop_unknown_fields(request);
    message->size = 0;
    room = byte_buffer_reserve(message, protobuf_c_message_get_packed_size(request));
    if (room == NULL)
        return ETCD_NO_MEMORY;
    byte_buffer_grew(message, protobuf_c_message_pack(request, room));
    return ETCD_OK;
}

/* protobuf-c would cut a name or a password at a zero byte. */
enum etcd_error relay_rights_write_login(struct byte_buffer *message)
{
    static const struct wire_field fields[] = {{WIRE_BYTES, 0},
                                               {WIRE_BYTES, sizeof(struct kv_bytes)}};
    struct kv_bytes texts[2] = {{0}};
    struct byte_buffer plain = {0};
    struct writer writer;

    if (!wire_read(message->data, message->size, fields, 2, texts))
        return ETCD_MALFORMED_REQUEST;
    plain.size = wire_bytes_size(texts[0].size) + wire_bytes_size(texts[1].size);
    plain.capacity = plain.size + 1;
    plain.data = malloc(plain.capacity);
    if (plain.data == NULL)
        return ETCD_NO_MEMORY;
    writer_init(&writer, plain.data, plain.size);
    wire_write_bytes(&writer, 1, texts[0]);
    wire_write_bytes(&writer, 2, texts[1]);
    explicit_bzero(message->data, message->size);
    byte_buffer_release(message);
    *message = plain;
    return ETCD_OK;
}

struct command_caller relay_rights_caller(const struct grpc_call *call)
{
    const char *name = call->has_token || !call_settings(call)->cert_auth
                           ? NULL
                           : grpc_call_peer(call)->common_name;

    if (name == NULL || name[0] == '\0')
        return (struct command_caller){.kind = CALLER_NOBODY};
    return (struct command_caller){CALLER_USER, {(const uint8_t *)name, strlen(name)}, UINT64_MAX};
}

enum etcd_error relay_rights_judge(struct grpc_call *call, const struct kv *users,
                                   struct byte_buffer *message, struct relay_leases *leases)
{
    const struct method *method = call_method(call);
    struct arena arena;
    const struct judge judge = {users, relay_rights_caller(call), &arena, leases};
    enum kv_error error = kv_permits_user(users, &judge.caller);
    ProtobufCMessage *request;
    enum etcd_error verdict;

    if (error != KV_OK || kv_permits_root(users, &judge.caller) == KV_OK)
        return etcd_error_of_kv(error);
    if (method->keys == METHOD_HAS_TXN && !is_shallow(message->data, message->size, 0))
        return ETCD_MALFORMED_REQUEST;
    arena_init_small(&arena, DECODED_BYTES_MAX);
    request = protobuf_c_message_unpack(grpc_method_descriptor(call->server, method->path)->input,
                                        &arena.allocator, message->size, message->data);
    verdict = request == NULL                ? ETCD_MALFORMED_REQUEST
              : may_request(&judge, request) ? write_anew(request, message)
                                             : ETCD_PERMISSION_DENIED;
    arena_release(&arena);
    return verdict;
}

bool relay_rights_cover_lease(const struct grpc_call *call, const struct kv *users,
                              enum auth_access access, struct kv_bytes answer)
{
    const struct command_caller caller = relay_rights_caller(call);
    struct wire_item item;
    struct reader reader;

    reader_init(&reader, answer.data, answer.size);
    while (wire_next(&reader, &item))
        if (item.field == 5 &&
            kv_permits_keys(users, &caller, access, item.bytes, (struct kv_bytes){0}) != KV_OK)
            return false;
    return !reader.failed;
}
