/* SPDX-License-Identifier: MIT */
/* client_archivist.c -- see client_archivist.h. */
#include "client_archivist.h"

#include <inttypes.h>

#include "etcd_database.h"
#include "etcd_fakes.h"

#define SNAPSHOT_CONFIRM_FIELD 1003u

struct archivist {
    struct etcd_client client;
    struct saved_snapshot last;
    uint8_t *file; /* the snapshot file that is being received; NULL before its first piece */
    size_t size, received;
    bool is_deaf;
    uint64_t due_ns;
};

/* ---- restoring a snapshot ---- */

struct kv *archivist_restore(struct etcd_client *client, struct saved_snapshot saved)
{
    const struct kv_options options = {.leaf_keys = (uint32_t)client->clients->options->leaf_keys};
    struct kv *kv = kv_new(&options);
    struct etcd_database database = {.reason = ""};

    assert(kv != NULL);
    if (etcd_database_load(etcd_fake_file(&saved.bytes), &database, kv) == 0)
        return kv;
    etcd_checks_fail(client->clients->checks, "restores",
                     "a snapshot is refused: %s; expected that it can be restored",
                     database.reason);
    kv_free(kv);
    return NULL;
}

void operator_listen(struct etcd_client *client, bool *is_deaf)
{
    bool was_deaf = *is_deaf;

    *is_deaf = client_one_in(client, was_deaf ? 2 : 8);
    if (was_deaf && !*is_deaf)
        client_read_on(client);
}

bool operator_works(struct etcd_client *client)
{
    if (client->clients->phase != ETCD_PHASE_WORK)
        client_close(client);
    return client->clients->phase == ETCD_PHASE_WORK;
}

bool operator_waits(const struct etcd_client *client)
{
    return client->stream != NULL;
}

/* ---- the archivist ---- */

struct saved_snapshot archivist_last(const struct etcd_client *client)
{
    return ((const struct archivist *)client)->last;
}

static uint64_t archivist_act(struct etcd_client *client)
{
    struct archivist *archivist = (struct archivist *)client;
    const struct sim_options *options = client->clients->options;

    if (!operator_works(client) || client_member(client) == NULL)
        return options->election;
    if (client->stream != NULL) {
        operator_listen(client, &archivist->is_deaf);
    } else if (client_now(client) >= archivist->due_ns) {
        archivist->due_ns = client_now(client) +
                            random_between(&client->prng, 0, 2 * options->snapshot);
        archivist->is_deaf = client_one_in(client, 2);
        archivist->file = NULL;
        client_open(client, "/etcdserverpb.Maintenance/Snapshot", NULL);
        client_trace(client, client->node, "snapshot");
        pb_number(&client->clients->out, SNAPSHOT_CONFIRM_FIELD, 1);
        client_send(client);
    }
    return client_pause(client, 2 * options->heartbeat);
}

/* Receives a piece of the snapshot. The size of the file is that of the first piece plus its
 * remaining_bytes. The file's SHA-256 follows the last piece. */
static bool archivist_receive(struct etcd_client *client, const uint8_t *message, size_t size)
{
    struct archivist *archivist = (struct archivist *)client;
    const Etcdserverpb__SnapshotResponse *response;

    if (archivist->is_deaf)
        return false;
    response = client_read(client, &etcdserverpb__snapshot_response__descriptor, message, size);
    if (response == NULL)
        return true;
    /* A confirmed snapshot must have all that was acknowledged before its call, as a read must. */
    if (response->confirmation == ETCDSERVERPB__SNAPSHOT_RESPONSE__CONFIRMATION__CONFIRMED)
        client->stream_call.own_step = client->stream_call.floor;
    if (archivist->file == NULL) {
        archivist->size = response->blob.len + (size_t)response->remaining_bytes;
        archivist->file = model_new(&client_model(client)->heap, archivist->size + SHA256_BYTES);
        archivist->received = 0;
    }
    if (archivist->received + response->blob.len + response->remaining_bytes !=
        archivist->size + (archivist->received == archivist->size ? SHA256_BYTES : 0)) {
        etcd_checks_fail(client->clients->checks, "restores",
                         "node %u changes the size of a snapshot; expected that of its first blob",
                         client->stream_call.node);
        return true;
    }
    memcpy(archivist->file + archivist->received, response->blob.data, response->blob.len);
    archivist->received += response->blob.len;
    return true;
}

static void archivist_ended(struct etcd_client *client, enum grpc_status status, const char *)
{
    struct archivist *archivist = (struct archivist *)client;
    struct saved_snapshot saved = {{archivist->file, archivist->size}, 0};
    struct kv *kv;

    if (status != GRPC_OK || client_stream_member(client)->is_stopping ||
        client_stream_member(client)->is_halted)
        return; /* A member that stops drops the pieces that it has not sent. */
    if (archivist->file == NULL || archivist->received != archivist->size + SHA256_BYTES) {
        etcd_checks_fail(client->clients->checks, "restores",
                         "node %u ends a snapshot early; expected all its bytes and their sum",
                         client->stream_call.node);
        return;
    }
    kv = archivist_restore(client, saved);
    if (kv == NULL)
        return;
    saved.revision = kv_revision(kv);
    client_trace(client, client->stream_call.node, "RESTORES snapshot @%" PRId64, saved.revision);
    check_snapshot_restored(client->clients->checks, &client->stream_call, kv);
    archivist->last = saved;
    kv_free(kv);
}

const struct etcd_role etcd_archivist = {.size = sizeof(struct archivist),
                                         .is_operator = true,
                                         .act = archivist_act,
                                         .receive = archivist_receive,
                                         .ended = archivist_ended,
                                         .waits = operator_waits};
