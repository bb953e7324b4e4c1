/* SPDX-License-Identifier: MIT */
/* relay_rights.c -- see relay_rights.h. */
#include "relay_rights.h"

#include "array.h"
#include "election.pb-c.h"
#include "kv_auth.h"
#include "lock.pb-c.h"
#include "lock_keys.h"
#include "rpc.pb-c.h"
#include "services.h"
#include "txn_request.h"

#define DECODED_BYTES_MAX ((size_t)64 << 20)
#define LEASES_MAX 1024u /* A request may name at most this many leases. */
/* This limits the ops of a txn, to bound decree's work. etcd checks its own, lower limit. */
#define TXN_OPS_MAX 65536u

#define IS(name) (((const ProtobufCMessage *)request)->descriptor == &name##__descriptor)
#define AS(type) ((const type *)request)

struct judge {
    const struct kv *users;
    struct command_caller caller;
    struct arena *arena;
    struct relay_leases *leases;
};

static struct kv_bytes bytes_of(ProtobufCBinaryData data)
{
    return (struct kv_bytes){data.data, data.len};
}

static enum etcd_error verdict_of(bool is_allowed)
{
    return is_allowed ? ETCD_OK : ETCD_PERMISSION_DENIED;
}

static bool may_use(const struct judge *judge, enum auth_access access, struct kv_bytes key,
                    struct kv_bytes end)
{
    return kv_permits_keys(judge->users, &judge->caller, access, key, end) == KV_OK;
}

/* Adds the lease to those that are checked later, because only etcd knows which keys it has now. */
static bool note_lease(void *context, enum auth_access access, int64_t id)
{
    struct relay_leases *leases = context;

    leases->access = access;
    for (size_t i = 0; i < leases->count; i++)
        if (leases->ids[i] == id)
            return true;
    if (id == 0)
        return true;
    if (leases->count == LEASES_MAX ||
        !ARRAY_RESERVE(leases->ids, leases->capacity, leases->count + 1, 4))
        return false;
    leases->ids[leases->count++] = id;
    return true;
}

/* ---- requests that are commands: the store judges them, as if it had to apply them ---- */

static enum etcd_error judge_command(const struct judge *judge, struct command command)
{
    command.caller = judge->caller;
    return etcd_error_of_kv(kv_judge_with_leases(
        judge->users, &command, &(struct kv_lease_judge){note_lease, judge->leases}));
}

static enum etcd_error judge_txn(const struct judge *judge, const struct byte_buffer *message)
{
    struct txn_request *txn;
    struct command decoded;
    uint8_t *encoded;
    size_t size;
    enum etcd_error error = txn_request_read(judge->arena, TXN_OPS_MAX, message->data,
                                             message->size, &txn);

    if (error != ETCD_OK || txn == NULL)
        return error != ETCD_OK ? error : ETCD_MALFORMED_REQUEST;
    size = command_size(&txn->command);
    encoded = arena_alloc(judge->arena, size);
    if (encoded == NULL)
        return ETCD_NO_MEMORY;
    command_encode(&txn->command, encoded, size);
    return command_decode(encoded, size, &decoded) ? judge_command(judge, decoded)
                                                   : ETCD_MALFORMED_REQUEST;
}

static enum etcd_error judge_put(const struct judge *judge, const Etcdserverpb__PutRequest *put)
{
    return judge_command(judge, (struct command){.op = COMMAND_PUT,
                                                 .u.put = {.key = bytes_of(put->key),
                                                           .lease = put->lease,
                                                           .prev_kv = put->prev_kv}});
}

static enum etcd_error judge_deletion(const struct judge *judge, ProtobufCBinaryData key,
                                      ProtobufCBinaryData end, bool prev_kv)
{
    return judge_command(
        judge, (struct command){.op = COMMAND_DELETE_RANGE,
                                .u.delete_range = {bytes_of(key), bytes_of(end), prev_kv}});
}

/* ---- locks and elections ---- */

/* Returns true if the caller may use a lock or election of this name. etcd creates a key for it
 * with the name as a prefix, so the caller needs the right for all keys with that prefix. */
static bool may_contend(const struct judge *judge, enum auth_access access,
                        ProtobufCBinaryData name, int64_t lease)
{
    uint8_t *bytes = arena_alloc(judge->arena, 2 * name.len + 2);
    struct lock_prefix prefix;

    if (bytes == NULL)
        return false;
    prefix = lock_prefix_write(bytes, bytes_of(name));
    return may_use(judge, access, (struct kv_bytes){prefix.begin, prefix.size},
                   (struct kv_bytes){prefix.end, prefix.size}) &&
           note_lease(judge->leases, AUTH_WRITE, lease);
}

/* Returns true if the caller may use the key of an election's leader. In Proclaim and Resign, etcd
 * also renews the lease that the request names. So the lease is checked as for any renewal, which
 * needs the right to write all its keys. */
static bool may_lead(const struct judge *judge, const V3electionpb__LeaderKey *leader)
{
    return leader != NULL &&
           may_use(judge, AUTH_READ_WRITE, bytes_of(leader->key), (struct kv_bytes){0}) &&
           note_lease(judge->leases, AUTH_WRITE, leader->lease);
}

static bool may_request_lock(const struct judge *judge, const void *request)
{
    if (IS(v3lockpb__lock_request))
        return may_contend(judge, AUTH_READ_WRITE, AS(V3lockpb__LockRequest)->name,
                           AS(V3lockpb__LockRequest)->lease);
    if (IS(v3electionpb__campaign_request))
        return may_contend(judge, AUTH_READ_WRITE, AS(V3electionpb__CampaignRequest)->name,
                           AS(V3electionpb__CampaignRequest)->lease);
    if (IS(v3electionpb__leader_request))
        return may_contend(judge, AUTH_READ, AS(V3electionpb__LeaderRequest)->name, 0);
    if (IS(v3electionpb__proclaim_request))
        return may_lead(judge, AS(V3electionpb__ProclaimRequest)->leader);
    return IS(v3electionpb__resign_request) &&
           may_lead(judge, AS(V3electionpb__ResignRequest)->leader);
}

/* ---- all requests ---- */

static bool may_watch(const struct judge *judge, const Etcdserverpb__WatchRequest *watch)
{
    return watch->request_union_case != ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST ||
           may_use(judge, AUTH_READ, bytes_of(watch->create_request->key),
                   bytes_of(watch->create_request->range_end));
}

/* Checks the rights of a request that is no command of the store. Requests that are not listed here are for root alone. */
static bool may_ask(const struct judge *judge, const void *request)
{
    if (IS(etcdserverpb__range_request))
        return may_use(judge, AUTH_READ, bytes_of(AS(Etcdserverpb__RangeRequest)->key),
                       bytes_of(AS(Etcdserverpb__RangeRequest)->range_end));
    if (IS(etcdserverpb__watch_request))
        return may_watch(judge, request);
    if (IS(etcdserverpb__lease_keep_alive_request))
        return note_lease(judge->leases, AUTH_WRITE, AS(Etcdserverpb__LeaseKeepAliveRequest)->id);
    if (IS(etcdserverpb__lease_time_to_live_request))
        return !AS(Etcdserverpb__LeaseTimeToLiveRequest)->keys ||
               note_lease(judge->leases, AUTH_READ, AS(Etcdserverpb__LeaseTimeToLiveRequest)->id);
    return may_request_lock(judge, request);
}

/* Checks the rights of a decoded request. `message` has the bytes of it that etcd will get. */
static enum etcd_error judge_request(const struct judge *judge, const void *request,
                                     const struct byte_buffer *message)
{
    if (IS(etcdserverpb__txn_request))
        return judge_txn(judge, message);
    if (IS(etcdserverpb__put_request))
        return judge_put(judge, request);
    if (IS(etcdserverpb__delete_range_request))
        return judge_deletion(judge, AS(Etcdserverpb__DeleteRangeRequest)->key,
                              AS(Etcdserverpb__DeleteRangeRequest)->range_end,
                              AS(Etcdserverpb__DeleteRangeRequest)->prev_kv);
    if (IS(v3lockpb__unlock_request))
        return judge_deletion(judge, AS(V3lockpb__UnlockRequest)->key, (ProtobufCBinaryData){0},
                              false);
    if (IS(etcdserverpb__lease_grant_request))
        return judge_command(judge, (struct command){.op = COMMAND_LEASE_GRANT});
    if (IS(etcdserverpb__lease_revoke_request))
        return judge_command(
            judge, (struct command){.op = COMMAND_LEASE_REVOKE,
                                    .u.lease_revoke = AS(Etcdserverpb__LeaseRevokeRequest)->id});
    return verdict_of(may_ask(judge, request));
}

/* ---- messages ---- */

/* Returns true if the txn is nested less deeply than COMMAND_DEPTH_MAX. protobuf-c would recurse without a limit. */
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

/* Replaces the message with an encoding of the request, without unknown fields. The request must borrow nothing from the
 * message. */
static enum etcd_error write_anew(ProtobufCMessage *request, struct byte_buffer *message)
{
    uint8_t *dest;

    drop_unknown_fields(request);
    message->size = 0;
    dest = byte_buffer_reserve(message, protobuf_c_message_get_packed_size(request));
    if (dest == NULL)
        return ETCD_NO_MEMORY;
    byte_buffer_grew(message, protobuf_c_message_pack(request, dest));
    return ETCD_OK;
}

/* This parses the Authenticate request by hand, because protobuf-c would cut a name or a password
 * at a zero byte. */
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

enum etcd_error relay_rights_judge(const struct kv *users, struct command_caller caller,
                                   const ProtobufCMessageDescriptor *type,
                                   struct byte_buffer *message, struct relay_leases *leases)
{
    struct arena arena;
    const struct judge judge = {users, caller, &arena, leases};
    enum kv_error error = kv_permits_user(users, &caller);
    ProtobufCMessage *request;
    enum etcd_error verdict;

    if (error != KV_OK || kv_permits_root(users, &caller) == KV_OK)
        return etcd_error_of_kv(error);
    if (type == &etcdserverpb__txn_request__descriptor &&
        !is_shallow(message->data, message->size, 0))
        return ETCD_MALFORMED_REQUEST;
    arena_init_small(&arena, DECODED_BYTES_MAX);
    request = protobuf_c_message_unpack(type, &arena.allocator, message->size, message->data);
    verdict = request != NULL ? write_anew(request, message) : ETCD_MALFORMED_REQUEST;
    if (verdict == ETCD_OK)
        verdict = judge_request(&judge, request, message);
    arena_release(&arena);
    return verdict;
}

bool relay_rights_cover_lease(const struct kv *users, struct command_caller caller,
                              enum auth_access access, struct kv_bytes answer)
{
    struct wire_item item;
    struct reader reader;

    reader_init(&reader, answer.data, answer.size);
    while (wire_next(&reader, &item))
        if (item.field == 5 &&
            kv_permits_keys(users, &caller, access, item.bytes, (struct kv_bytes){0}) != KV_OK)
            return false;
    return !reader.failed;
}
