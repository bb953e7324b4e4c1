/* SPDX-License-Identifier: MIT */
/* client_contend.c -- waits for a lock or for leadership; see client_contend.h. Each step may be
 * repeated at any server, and none deletes a key. */
#include "client_contend.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client_inside.h"
#include "client_watch.h"

/* The client pauses this long after each round through all servers. */
#define CONTEND_PAUSE_MS 100u
#define MALFORMED "the server's answer is malformed"

struct contention {
    struct client *client;
    ProtobufCBinaryData key, value, prefix, prefix_end;
    int64_t lease;
    /* `made` is the revision that created the contender's key. `won` is the revision at which
     * that key became the oldest under its prefix. Each is 0 until then. */
    int64_t made, won;
};

static enum grpc_status contend_fail(struct client *client, enum grpc_status code, const char *text)
{
    client_set_error(client, text);
    return code;
}

/* Returns the revision that created this client's key for the lock or election, or 0 if the
 * response lacks it. */
static int64_t contend_made(const Etcdserverpb__TxnResponse *response)
{
    const Etcdserverpb__ResponseOp *read = response->n_responses == 1 ? response->responses[0]
                                                                      : NULL;

    if (response->succeeded)
        return response->header != NULL ? response->header->revision : 0;
    if (read == NULL || read->response_case != ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE ||
        read->response_range->n_kvs == 0)
        return 0;
    return read->response_range->kvs[0]->create_revision;
}

/* Puts this client's key for the lock or election, or reads it if an earlier attempt has put it. */
static enum grpc_status contend_enter(struct contention *contention)
{
    static const struct client_method method = {"/etcdserverpb.KV/Txn",
                                                &etcdserverpb__txn_response__descriptor, true};
    Etcdserverpb__Compare is_new = ETCDSERVERPB__COMPARE__INIT;
    Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
    Etcdserverpb__RangeRequest get = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RequestOp success = ETCDSERVERPB__REQUEST_OP__INIT, failure = success;
    Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
    Etcdserverpb__TxnResponse *response;
    enum grpc_status code;

    is_new.key = put.key = get.key = contention->key;
    is_new.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__CREATE;
    is_new.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_CREATE_REVISION;
    is_new.create_revision = 0;
    put.value = contention->value;
    put.lease = contention->lease;
    success.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
    success.request_put = &put;
    failure.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
    failure.request_range = &get;
    request.n_compare = request.n_success = request.n_failure = 1;
    request.compare = (Etcdserverpb__Compare *[]){&is_new};
    request.success = (Etcdserverpb__RequestOp *[]){&success};
    request.failure = (Etcdserverpb__RequestOp *[]){&failure};
    code = client_call(contention->client, &method, &request.base, (ProtobufCMessage **)&response);
    if (code != GRPC_OK)
        return code;
    contention->made = contend_made(response);
    etcdserverpb__txn_response__free_unpacked(response, NULL);
    return contention->made > 0 ? GRPC_OK
                                : contend_fail(contention->client, GRPC_INTERNAL, MALFORMED);
}

static bool contend_has_no_event(void *, const Etcdserverpb__WatchResponse *response)
{
    return response->n_events == 0;
}

/* Waits until the key, which exists at `revision`, is deleted. A compaction ends the wait too,
 * since it may hide the deletion. */
static enum grpc_status contend_await_deletion(struct client *client, ProtobufCBinaryData key,
                                               int64_t revision)
{
    static const struct client_watch_sink sink = {.take = contend_has_no_event};
    Etcdserverpb__WatchCreateRequest__FilterType filter =
        ETCDSERVERPB__WATCH_CREATE_REQUEST__FILTER_TYPE__NOPUT;
    Etcdserverpb__WatchCreateRequest request = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    enum grpc_status code;

    request.key = key;
    request.start_revision = revision;
    request.n_filters = 1;
    request.filters = &filter;
    code = client_watch(client, &request, &sink);
    return code == GRPC_CANCELLED || code == GRPC_OUT_OF_RANGE ? GRPC_OK : code;
}

/* Reads the contender's key and the next older one, in one linearizable read. If there is no older
 * key, the contender has won. Otherwise this waits for the deletion of that key. */
static enum grpc_status contend_advance(struct contention *contention)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *response;
    struct client *client = contention->client;
    enum grpc_status code;

    request.key = contention->prefix;
    request.range_end = contention->prefix_end;
    request.max_create_revision = contention->made;
    request.sort_target = ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__CREATE;
    request.sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__DESCEND;
    request.limit = 2;
    request.keys_only = true;
    code = client_range(client, &request, &response);
    if (code != GRPC_OK)
        return code;
    if (response->header == NULL || response->header->revision <= 0)
        code = contend_fail(client, GRPC_INTERNAL, MALFORMED);
    else if (response->n_kvs == 0 || response->kvs[0]->create_revision != contention->made)
        code = contend_fail(client, GRPC_ABORTED, "the session is expired: its key was deleted");
    else if (response->n_kvs == 1)
        contention->won = response->header->revision;
    else
        code = contend_await_deletion(client, response->kvs[1]->key, response->header->revision);
    etcdserverpb__range_response__free_unpacked(response, NULL);
    return code;
}

static enum grpc_status contend_run(struct contention *contention)
{
    while (contention->won == 0) {
        enum grpc_status code = contention->made == 0 ? contend_enter(contention)
                                                      : contend_advance(contention);

        if (code == GRPC_UNAVAILABLE || code == GRPC_DEADLINE_EXCEEDED)
            uv_sleep(CONTEND_PAUSE_MS);
        else if (code != GRPC_OK)
            return code;
    }
    return GRPC_OK;
}

enum grpc_status client_contend(struct client *client, const char *name, const char *value,
                                int64_t lease, struct client_claim *ret_claim)
{
    struct contention contention = {.client = client, .value = client_bytes(value), .lease = lease};
    size_t size = strlen(name) + sizeof("/ffffffffffffffff");
    /* One allocation holds the key, and after it the end of the prefix's range. */
    char *key = calloc(2, size);
    enum grpc_status code;

    if (key == NULL)
        return contend_fail(client, GRPC_RESOURCE_EXHAUSTED, "out of memory for the request");
    snprintf(key, size, "%s/%" PRIx64, name, (uint64_t)lease);
    snprintf(key + size, size, "%s%c", name, '/' + 1);
    contention.key = client_bytes(key);
    contention.prefix = (ProtobufCBinaryData){strlen(name) + 1, contention.key.data};
    contention.prefix_end = client_bytes(key + size);
    code = contend_run(&contention);
    if (code == GRPC_OK)
        *ret_claim = (struct client_claim){key, contention.won};
    else
        free(key);
    return code;
}
