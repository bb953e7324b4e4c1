/* SPDX-License-Identifier: MIT */
/* put_back.c -- see put_back.h. */
#include "put_back.h"

/* A request stays well below the default limits of a server, which are 128 operations and 1.5 MiB. */
#define BATCH_PAIRS_MAX 48u
#define BATCH_BYTES_MAX ((size_t)256 << 10)

/* The protobuf messages of a txn that puts a key only if it is absent. They point to each other. */
struct guarded_put {
    Etcdserverpb__RequestOp op, put_op, *success[1];
    Etcdserverpb__TxnRequest txn;
    Etcdserverpb__Compare is_absent, *compares[1];
    Etcdserverpb__PutRequest put;
    bool lease_lives;
};

static ProtobufCBinaryData put_bytes(struct kv_bytes bytes)
{
    return (ProtobufCBinaryData){bytes.size, (uint8_t *)(uintptr_t)bytes.data};
}

static enum grpc_status put_look_up_lease(struct put_back *back, int64_t lease)
{
    Etcdserverpb__LeaseTimeToLiveRequest request = ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;
    ProtobufCMessage *response;
    enum grpc_status code;

    if (lease == 0 || lease == back->known_lease)
        return GRPC_OK;
    request.id = lease;
    code = client_request(back->client, &request.base, &response);
    if (code != GRPC_OK)
        return code;
    back->known_lease = lease;
    back->lease_lives = ((Etcdserverpb__LeaseTimeToLiveResponse *)(void *)response)->ttl >= 0;
    protobuf_c_message_free_unpacked(response, NULL);
    return GRPC_OK;
}

/* Builds the txn that puts the key-value pair only if its key is absent. Unless `writes` is set, it
 * has no put, and only tests the key. */
static void put_guard(struct guarded_put *guarded, const struct kv_pair *pair, bool writes)
{
    etcdserverpb__compare__init(&guarded->is_absent);
    guarded->is_absent.key = put_bytes(pair->key);
    guarded->is_absent.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE;
    guarded->is_absent.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION;
    guarded->is_absent.create_revision = 0;
    guarded->compares[0] = &guarded->is_absent;

    etcdserverpb__put_request__init(&guarded->put);
    guarded->put.key = put_bytes(pair->key);
    guarded->put.value = put_bytes(pair->value);
    guarded->put.lease = pair->lease;
    etcdserverpb__request_op__init(&guarded->put_op);
    guarded->put_op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
    guarded->put_op.request_put = &guarded->put;
    guarded->success[0] = &guarded->put_op;

    etcdserverpb__txn_request__init(&guarded->txn);
    guarded->txn.n_compare = 1;
    guarded->txn.compare = guarded->compares;
    guarded->txn.n_success = writes;
    guarded->txn.success = guarded->success;
    etcdserverpb__request_op__init(&guarded->op);
    guarded->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
    guarded->op.request_txn = &guarded->txn;
}

static bool put_was_absent(const Etcdserverpb__TxnResponse *response, size_t index)
{
    return index < response->n_responses &&
           response->responses[index]->response_case ==
               ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN &&
           response->responses[index]->response_txn->succeeded;
}

static enum grpc_status put_batch(struct put_back *back, const struct kv_pair *pairs, size_t count)
{
    Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
    Etcdserverpb__RequestOp *ops[BATCH_PAIRS_MAX], *unused_puts[BATCH_PAIRS_MAX];
    struct guarded_put guarded[BATCH_PAIRS_MAX];
    ProtobufCMessage *response;
    enum grpc_status code;

    for (size_t i = 0; i < count; i++) {
        code = put_look_up_lease(back, pairs[i].lease);
        if (code != GRPC_OK)
            return code;
        guarded[i].lease_lives = pairs[i].lease == 0 || back->lease_lives;
        put_guard(&guarded[i], &pairs[i], guarded[i].lease_lives && !back->is_dry_run);
        ops[i] = &guarded[i].op;
        if (guarded[i].lease_lives && back->is_dry_run)
            unused_puts[request.n_failure++] = &guarded[i].put_op;
    }
    /* A dry run lists its puts in the failure branch. A txn without compares never takes that
     * branch, but the server still checks the rights and the size of the puts. */
    request.failure = unused_puts;
    request.n_success = count;
    request.success = ops;
    code = client_request(back->client, &request.base, &response);
    if (code != GRPC_OK)
        return code;
    for (size_t i = 0; i < count; i++) {
        enum put_fate fate = guarded[i].lease_lives ? PUT_DONE : PUT_LEASE_ENDED;

        back->report(back->context, &pairs[i],
                     put_was_absent((const void *)response, i) ? fate : PUT_EXISTS);
    }
    protobuf_c_message_free_unpacked(response, NULL);
    return GRPC_OK;
}

/* Returns true if a single key-value pair may have caused the request to fail. That pair's lease
 * may have ended since it was looked up, or the server may have lower limits than the default. A
 * request that fails in this way has changed nothing. */
static bool put_is_about_a_pair(const struct put_back *back, enum grpc_status code)
{
    return (code == GRPC_NOT_FOUND || code == GRPC_INVALID_ARGUMENT) &&
           client_failed_in(back->client, "Txn");
}

static enum grpc_status put_singly(struct put_back *back, const struct kv_pair *pairs, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        enum grpc_status code = put_batch(back, &pairs[i], 1);

        if (put_is_about_a_pair(back, code))
            back->report(back->context, &pairs[i],
                         code == GRPC_NOT_FOUND ? PUT_LEASE_ENDED : PUT_REFUSED);
        else if (code != GRPC_OK)
            return code;
    }
    return GRPC_OK;
}

enum grpc_status put_back_pairs(struct put_back *back, const struct kv_pair *pairs, size_t count)
{
    enum grpc_status code = GRPC_OK;

    for (size_t first = 0, end = 0; code == GRPC_OK && first < count; first = end) {
        for (size_t bytes = 0;
             end < count && end - first < BATCH_PAIRS_MAX && bytes < BATCH_BYTES_MAX; end++)
            bytes += 2 * pairs[end].key.size + pairs[end].value.size;
        code = put_batch(back, &pairs[first], end - first);
        if (put_is_about_a_pair(back, code))
            code = put_singly(back, &pairs[first], end - first);
    }
    return code;
}
