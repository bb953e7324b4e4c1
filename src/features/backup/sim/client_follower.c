/* SPDX-License-Identifier: MIT */
/* client_follower.c -- the simulated client that keeps a backup; see etcd_client.h.
 *
 * It keeps the stream of changes, and continues it at other members. From time to time it replays
 * these changes on the archivist's last snapshot, up to a random revision. It also fills a folder,
 * from which old files are deleted (sim_backup.h).
 */
#include <inttypes.h>

#include "client_archivist.h"
#include "sim_backup.h"

/* A message of the stream of changes, kept for a later replay. */
struct kept_frame {
    struct kept_frame *next;
    struct kv_bytes entries;
    int64_t revision, compacted;
    bool is_late;
};

struct follower {
    struct etcd_client client;
    /* The list of the messages ("frames") that the stream of changes has delivered. last_whole is
     * the last one after which the stream can be resumed. If it is NULL, the next stream begins a
     * new backup. */
    struct kept_frame *first, *last, *last_whole;
    Decree__V1__BackupRequest position; /* the request that resumes the stream after last_whole */
    int64_t first_revision;
    struct sim_backup *folder; /* NULL until follower_act() first runs */
    bool is_deaf;
    bool has_caught_up; /* The backup has reached the store's revision in the run's last phase. */
    bool is_foreign;    /* The request has a wrong digest, as if the backup had another history. */
    uint64_t due_ns;
};

/* Returns true if the backup knows the exact users and leases at this revision.
 *
 * A frame is one message of the stream of changes. It has is_late if its changes were made before
 * the stream was opened. It then lacks the changes of users and the ends of leases. So users and
 * leases are unknown for all revisions from the end of the previous frame to the end of that
 * frame. */
static bool follower_has_seen(const struct follower *follower, int64_t revision)
{
    int64_t before = follower->first_revision;

    for (const struct kept_frame *frame = follower->first; frame != NULL; frame = frame->next) {
        if (frame->is_late && before <= revision && revision <= frame->revision + 1)
            return false;
        before = frame->revision;
    }
    return true;
}

static const char *follower_replay(const struct follower *follower, struct kv *kv, int64_t until)
{
    const char *fault = NULL;
    struct change_replay replay;
    uint64_t stand_ins;

    change_replay_begin(&replay, kv, until);
    for (const struct kept_frame *frame = follower->first;
         fault == NULL && frame != follower->last_whole->next; frame = frame->next)
        fault = change_replay_add(&replay, frame->entries, frame->compacted, frame->is_late);
    return fault != NULL ? fault : change_replay_end(&replay, &stand_ins);
}

static struct saved_snapshot follower_snapshot(const struct etcd_client *client)
{
    return archivist_last(client->clients->all[client->id - 2]);
}

static void follower_restore(struct follower *follower)
{
    struct etcd_client *client = &follower->client;
    struct saved_snapshot base = follower_snapshot(client);
    const char *fault;
    struct kv *kv;
    int64_t until;

    if (follower->last_whole == NULL || base.revision < follower->first_revision ||
        base.revision > follower->position.revision ||
        (kv = archivist_restore(client, base)) == NULL)
        return;
    until = (int64_t)random_between(&client->prng, (uint64_t)base.revision,
                                    (uint64_t)follower->position.revision);
    client_trace(client, 0, "RESTORES backup @%" PRId64 " from @%" PRId64, until, base.revision);
    fault = follower_replay(follower, kv, until);
    if (fault == NULL)
        check_backup_restored(client->clients->checks, kv, until,
                              follower_has_seen(follower, until));
    else
        etcd_checks_fail(client->clients->checks, "restores",
                         "a backup cannot be restored to revision %" PRId64
                         ": %s; expected each revision behind its snapshot",
                         until, fault);
    kv_free(kv);
}

/* Opens the stream of changes. Sometimes it asks with a wrong digest, as a backup of another
 * history would. */
static void follower_open(struct follower *follower)
{
    struct etcd_client *client = &follower->client;
    struct byte_buffer *out = &client->clients->out;
    Decree__V1__BackupRequest request = DECREE__V1__BACKUP_REQUEST__INIT;

    sim_backup_begin_stream(follower->folder, follower->last_whole == NULL);
    follower->last = follower->last_whole;
    if (follower->last != NULL) {
        follower->last->next = NULL;
        request = follower->position;
    }
    follower->is_foreign = request.digest != 0 && client_one_in(client, 6);
    request.digest += follower->is_foreign;
    follower->is_deaf = false;
    client_open(client, "/decree.v1.Backup/Follow", NULL);
    client_trace(client, client->node, "follows from %" PRId64 "%s", request.revision,
                 follower->is_foreign ? " of another history" : "");
    byte_buffer_grew(
        out, protobuf_c_message_pack(
                 &request.base,
                 byte_buffer_reserve(out, protobuf_c_message_get_packed_size(&request.base) + 1)));
    client_send(client);
}

static struct kv *follower_load(void *client, struct saved_snapshot saved)
{
    return archivist_restore(client, saved);
}

static void follower_judge(void *client, const struct kv *kv, int64_t revision)
{
    check_backup_restored(((struct etcd_client *)client)->clients->checks, kv, revision, false);
}

static void follower_make_folder(struct follower *follower)
{
    const struct sim_backup_owner owner = {.cluster = follower->client.clients->members->cluster,
                                           .context = &follower->client,
                                           .load = follower_load,
                                           .judge = follower_judge};

    follower->folder = sim_backup_new(&owner);
}

/* In the run's last phase the backup must reach the store's revision. Without this demand, a member
 * that sends nothing would pass all checks. */
static bool follower_must_catch_up(const struct etcd_client *client)
{
    const struct follower *follower = (const struct follower *)client;

    return client->clients->phase == ETCD_PHASE_PROGRESS && !follower->has_caught_up;
}

static bool follower_waits(const struct etcd_client *client)
{
    return follower_must_catch_up(client) || operator_waits(client);
}

static uint64_t follower_act(struct etcd_client *client)
{
    struct follower *follower = (struct follower *)client;
    const struct sim_options *options = client->clients->options;

    if (follower->folder == NULL)
        follower_make_folder(follower);
    sim_backup_scan(follower->folder);
    if (follower_must_catch_up(client) && follower->last_whole != NULL)
        follower->has_caught_up = follower->position.revision ==
                                  model_now(client_model(client))->revision;
    if (!follower_must_catch_up(client) && !operator_works(client))
        return options->election;
    if (client_now(client) >= follower->due_ns) {
        follower->due_ns = client_now(client) + random_between(&client->prng, 0, options->snapshot);
        follower_restore(follower);
    }
    if (client->stream != NULL && client_one_in(client, follower->is_foreign ? 2 : 16)) {
        client_close(client);
        client_move(client);
        return client_pause(client, options->election);
    }
    if (client_member(client) != NULL && client->stream != NULL)
        operator_listen(client, &follower->is_deaf);
    else if (client->stream == NULL && client_member(client) != NULL)
        follower_open(follower);
    return client_pause(client, 2 * options->heartbeat);
}

static void follower_keep(struct follower *follower, const Decree__V1__BackupChanges *changes)
{
    struct model_heap *heap = &client_model(&follower->client)->heap;
    struct kept_frame *frame = model_new(heap, sizeof(*frame));

    sim_backup_add(follower->folder, changes, follower_snapshot(&follower->client));
    *frame = (struct kept_frame){.revision = changes->revision,
                                 .compacted = changes->compacted,
                                 .is_late = changes->is_late};
    if (changes->entries.len > 0)
        frame->entries = (struct kv_bytes){
            (uint8_t *)model_string(heap, changes->entries.data, changes->entries.len),
            changes->entries.len};
    *(follower->last != NULL ? &follower->last->next : &follower->first) = frame;
    follower->last = frame;
    if (!changes->is_whole)
        return;
    if (follower->last_whole == NULL)
        follower->first_revision = changes->revision;
    follower->last_whole = frame;
    follower->position = (Decree__V1__BackupRequest)DECREE__V1__BACKUP_REQUEST__INIT;
    follower->position.cluster_id = changes->cluster_id;
    follower->position.revision = changes->revision;
    follower->position.digest = changes->digest;
    follower->position.compacted = changes->compacted;
}

static bool follower_receive(struct etcd_client *client, const uint8_t *message, size_t size)
{
    struct follower *follower = (struct follower *)client;
    const Decree__V1__BackupChanges *changes;

    if (follower->is_deaf)
        return false;
    changes = client_read(client, &decree__v1__backup_changes__descriptor, message, size);
    if (changes != NULL && !follower->is_foreign)
        follower_keep(follower, changes);
    else if (changes != NULL && changes->is_proven)
        etcd_checks_fail(client->clients->checks, "restores",
                         "node %u confirms a backup of another history; expected a refusal",
                         client->stream_call.node);
    return true;
}

/* Checks why the stream of changes has ended. If changes that the backup lacks were compacted, it
 * begins anew. */
static void follower_ended(struct etcd_client *client, enum grpc_status status, const char *text)
{
    struct follower *follower = (struct follower *)client;
    int64_t revision = follower->last_whole != NULL ? follower->position.revision : 0;

    if (follower->is_foreign)
        return;
    if (status == GRPC_ABORTED || status == GRPC_OK ||
        (status == GRPC_OUT_OF_RANGE && model_now(client_model(client))->compacted <= revision))
        etcd_checks_fail(client->clients->checks, "restores",
                         "node %u ends a backup at revision %" PRId64
                         " with \"%s\"; expected that it continues",
                         client->stream_call.node, revision, text);
    if (status == GRPC_OUT_OF_RANGE)
        follower->last_whole = NULL;
}

static void follower_release(struct etcd_client *client)
{
    sim_backup_free(((struct follower *)client)->folder);
}

const struct etcd_role etcd_follower = {.size = sizeof(struct follower),
                                        .is_operator = true,
                                        .act = follower_act,
                                        .receive = follower_receive,
                                        .ended = follower_ended,
                                        .release = follower_release,
                                        .waits = follower_waits};
