/* SPDX-License-Identifier: MIT */
/* mirror.c -- see mirror.h. */
#include "mirror.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <uv.h>

#include "client_connection.h"
#include "client_watch.h"
#include "commands.h"
#include "range_arguments.h"

#define PAGE_KEYS_FIRST 16
#define PAGE_KEYS_MAX 1000
#define PAGE_BYTES ((size_t)4 << 20)
#define RETRY_MS 200u

struct mirror_change {
    Etcdserverpb__RequestOp op;
    Etcdserverpb__PutRequest put;
    Etcdserverpb__DeleteRangeRequest deletion;
};

struct mirror {
    const struct mirror_options *options;
    struct client *source, *destination;
    atomic_size_t *count;
    ProtobufCBinaryData first, end; /* the source's range */
    int64_t next_revision;          /* the destination has all changes before it */
    Etcdserverpb__TxnRequest txn;   /* not sent yet */
    struct mirror_change *changes;  /* one for each of its operations; each owns put.key */
    int status;
};

static bool mirror_fail(struct mirror *mirror, const char *reason)
{
    fprintf(stderr, "decree make-mirror: %s\n", reason);
    mirror->status = EXIT_FAILED;
    return false;
}

static bool mirror_check(struct mirror *mirror, const struct client *client, enum grpc_status code)
{
    if (code == GRPC_OK)
        return true;
    mirror->status = client_failure(client, code);
    if (client == mirror->destination)
        fprintf(stderr, "That server is the destination. Its options begin with --dest-, and "
                        "--max-txn-ops must not exceed its own limit.\n");
    return false;
}

/* ---- writing ---- */

/* A read, which is safe to repeat, replaces a connection that has ended. It needs no right to its key. */
static enum grpc_status mirror_reach(struct mirror *mirror)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *response = NULL;
    enum grpc_status code;

    request.key = mirror->first;
    request.count_only = true;
    code = client_range(mirror->destination, &request, &response);
    etcdserverpb__range_response__free_unpacked(response, NULL);
    return code == GRPC_PERMISSION_DENIED ? GRPC_OK : code;
}

static bool mirror_await_destination(struct mirror *mirror)
{
    for (bool is_first = true;; is_first = false) {
        enum grpc_status code = mirror_reach(mirror);

        if (code != GRPC_UNAVAILABLE && code != GRPC_DEADLINE_EXCEEDED)
            return mirror_check(mirror, mirror->destination, code);
        if (is_first)
            fprintf(stderr, "decree make-mirror: waiting for the destination %s: %s\n",
                    client_endpoint(mirror->destination), client_error_text(mirror->destination));
        uv_sleep(RETRY_MS);
    }
}

static bool mirror_rename(struct mirror *mirror, ProtobufCBinaryData key,
                          ProtobufCBinaryData *ret_key)
{
    const struct mirror_options *options = mirror->options;
    size_t old_size = strlen(options->prefix), new_size = strlen(options->destination_prefix);
    uint8_t *data;

    if (key.len == 0 || key.len < old_size || memcmp(key.data, options->prefix, old_size) != 0)
        return mirror_fail(mirror, "the source has sent a key without the prefix");
    if (key.len == old_size && new_size == 0)
        return mirror_fail(mirror, "a key equals the prefix, so --no-dest-prefix makes it empty; "
                                   "delete that key, or use --dest-prefix");
    data = malloc(new_size + key.len);
    if (data == NULL)
        return mirror_fail(mirror, "out of memory");
    memcpy(data, options->destination_prefix, new_size);
    memcpy(data + new_size, key.data + old_size, key.len - old_size);
    *ret_key = (ProtobufCBinaryData){.len = new_size + key.len - old_size, .data = data};
    return true;
}

/* Borrows the value until the txn is sent. */
static bool mirror_add(struct mirror *mirror, const Mvccpb__KeyValue *pair, bool is_deleted)
{
    struct mirror_change *change = &mirror->changes[mirror->txn.n_success];

    assert(mirror->txn.n_success < mirror->options->txn_ops_max);
    *change = (struct mirror_change){ETCDSERVERPB__REQUEST_OP__INIT,
                                     ETCDSERVERPB__PUT_REQUEST__INIT,
                                     ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT};
    if (!mirror_rename(mirror, pair->key, &change->put.key))
        return false;
    if (is_deleted) {
        change->deletion.key = change->put.key;
        change->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
        change->op.request_delete_range = &change->deletion;
    } else {
        change->put.value = pair->value;
        change->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
        change->op.request_put = &change->put;
    }
    mirror->txn.success[mirror->txn.n_success++] = &change->op;
    return true;
}

static void mirror_clear(struct mirror *mirror)
{
    while (mirror->txn.n_success > 0)
        free(mirror->changes[--mirror->txn.n_success].put.key.data);
}

/* A put alone needs no txn, whose further bytes could make the largest value too large. */
static bool mirror_send(struct mirror *mirror)
{
    Etcdserverpb__TxnResponse *of_txn = NULL;
    Etcdserverpb__PutResponse *of_put = NULL;
    enum grpc_status code;

    assert(mirror->txn.n_success > 0);
    if (mirror->txn.n_success == 1 &&
        mirror->changes[0].op.request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
        code = client_put(mirror->destination, &mirror->changes[0].put, &of_put);
    else
        code = client_txn(mirror->destination, &mirror->txn, &of_txn);
    if (code == GRPC_OK)
        atomic_fetch_add(mirror->count, mirror->txn.n_success);
    etcdserverpb__put_response__free_unpacked(of_put, NULL);
    etcdserverpb__txn_response__free_unpacked(of_txn, NULL);
    mirror_clear(mirror);
    return mirror_check(mirror, mirror->destination, code);
}

/* ---- the present keys ---- */

static bool mirror_copy_page(struct mirror *mirror, const Etcdserverpb__RangeResponse *page)
{
    if (page->header == NULL || page->header->revision == INT64_MAX ||
        (page->more && page->n_kvs == 0))
        return mirror_fail(mirror, "the source's answer is malformed");
    if (mirror->next_revision == 0)
        mirror->next_revision = page->header->revision + 1;
    for (size_t i = 0; i < page->n_kvs; i++)
        if (!mirror_add(mirror, page->kvs[i], false) || !mirror_send(mirror))
            return false;
    return true;
}

/* The next page begins behind this one's last key. Its length follows the size of the values. */
static bool mirror_turn_page(struct mirror *mirror, const Etcdserverpb__RangeResponse *page,
                             Etcdserverpb__RangeRequest *request, uint8_t **cursor)
{
    ProtobufCBinaryData last = page->kvs[page->n_kvs - 1]->key;
    size_t fitting = 1 + PAGE_BYTES /
                             (etcdserverpb__range_response__get_packed_size(page) / page->n_kvs);

    free(*cursor);
    *cursor = calloc(last.len + 1, 1);
    if (*cursor == NULL)
        return mirror_fail(mirror, "out of memory");
    memcpy(*cursor, last.data, last.len);
    request->key = (ProtobufCBinaryData){.len = last.len + 1, .data = *cursor};
    request->limit = fitting < PAGE_KEYS_MAX ? (int64_t)fitting : PAGE_KEYS_MAX;
    request->revision = mirror->next_revision - 1;
    return true;
}

static bool mirror_copy(struct mirror *mirror)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    uint8_t *cursor = NULL;

    request.key = mirror->first;
    request.range_end = mirror->end;
    request.limit = PAGE_KEYS_FIRST;
    for (bool has_more = true; has_more;) {
        Etcdserverpb__RangeResponse *page = NULL;
        enum grpc_status code = client_range(mirror->source, &request, &page);

        if ((code == GRPC_RESOURCE_EXHAUSTED || code == GRPC_DEADLINE_EXCEEDED) &&
            request.limit > PAGE_KEYS_FIRST) {
            request.limit = PAGE_KEYS_FIRST; /* large values may follow small ones */
            continue;
        }
        has_more = mirror_check(mirror, mirror->source, code) && mirror_copy_page(mirror, page) &&
                   page->more && mirror_turn_page(mirror, page, &request, &cursor);
        etcdserverpb__range_response__free_unpacked(page, NULL);
    }
    free(cursor);
    return mirror->status == EXIT_OK;
}

/* ---- the changes ---- */

static void mirror_on_created(void *context)
{
    const struct mirror *mirror = context;

    fprintf(stderr,
            "decree make-mirror: %zu keys are copied; following the changes from revision %" PRId64
            "\n",
            atomic_load(mirror->count), mirror->next_revision);
}

/* A response has whole revisions. */
static bool mirror_on_events(void *context, const Etcdserverpb__WatchResponse *response)
{
    struct mirror *mirror = context;

    if (response->n_events > 0 && !mirror_await_destination(mirror))
        return false;
    for (size_t i = 0; i < response->n_events; i++) {
        const Mvccpb__Event *event = response->events[i];
        bool ends_revision = i + 1 == response->n_events ||
                             response->events[i + 1]->kv->mod_revision != event->kv->mod_revision;

        mirror->next_revision = event->kv->mod_revision;
        if (!mirror_add(mirror, event->kv, event->type == MVCCPB__EVENT__EVENT_TYPE__DELETE))
            return false;
        if ((ends_revision || mirror->txn.n_success == mirror->options->txn_ops_max) &&
            !mirror_send(mirror))
            return false;
    }
    return true;
}

static void mirror_follow(struct mirror *mirror)
{
    const struct client_watch_sink sink = {
        .context = mirror, .created = mirror_on_created, .take = mirror_on_events};
    Etcdserverpb__WatchCreateRequest request = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    enum grpc_status code;

    request.key = mirror->first;
    request.range_end = mirror->end;
    request.start_revision = mirror->next_revision;
    code = client_watch(mirror->source, &request, &sink);
    if (mirror->status == EXIT_OK)
        (void)mirror_check(mirror, mirror->source, code);
    if (code == GRPC_OUT_OF_RANGE)
        fprintf(stderr,
                "Delete the copied keys at the destination, and start again without --rev.\n");
    else
        fprintf(stderr, "To continue, run the command with --rev %" PRId64 "\n",
                mirror->next_revision);
}

int mirror_run(const struct mirror_options *options, struct client *source,
               struct client *destination, atomic_size_t *count)
{
    const struct range_arguments range = {.key = options->prefix, .prefix = true};
    struct mirror mirror = {.options = options,
                            .source = source,
                            .destination = destination,
                            .count = count,
                            .next_revision = options->revision > 1 ? options->revision : 0,
                            .txn = ETCDSERVERPB__TXN_REQUEST__INIT};
    void *memory = NULL;

    assert(options->txn_ops_max > 0);
    mirror.changes = calloc(options->txn_ops_max, sizeof(*mirror.changes));
    mirror.txn.success = calloc(options->txn_ops_max, sizeof(Etcdserverpb__RequestOp *));
    if (mirror.changes == NULL || mirror.txn.success == NULL ||
        !range_of(&range, &mirror.first, &mirror.end, &memory))
        (void)mirror_fail(&mirror, "out of memory");
    else if (mirror_check(&mirror, destination, mirror_reach(&mirror)) &&
             (mirror.next_revision != 0 || mirror_copy(&mirror)))
        mirror_follow(&mirror);
    mirror_clear(&mirror);
    free(mirror.txn.success);
    free(mirror.changes);
    free(memory);
    return mirror.status;
}
