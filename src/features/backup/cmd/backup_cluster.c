/* SPDX-License-Identifier: MIT */
/* backup_cluster.c -- see backup_cluster.h. */
#include "backup_cluster.h"

#include <decree/error.h>
#include <uv.h>

#include "backup_proof.h"
#include "backup_text.h"
#include "os.h"

/* If `decree backup --follow` is running, the command waits up to CATCH_UP_MS for the backup to catch
 * up with the cluster. It checks the backup every CATCH_UP_STEP_MS. */
#define CATCH_UP_MS 5000
#define CATCH_UP_STEP_MS 200
/* If the backup's last frame is older than this, `decree backup --follow` is taken not to be
 * running. */
#define FRESH_MS 10000

static const char OTHER[] =
    "is not of the cluster that this backup has followed last, or has another history";
static const char COMPACTED[] =
    "has compacted the revision at which the backup ends, so nothing proves that it is the same cluster";
static const char UNPROVEN[] = "does not prove to have the backup's history";
static const char NEEDS_ROOT[] =
    "proves its history only to root, and no follower of this backup is at its revision";

/* Gets the cluster's id and revision with an empty txn, which is a linearizable read that needs no rights. */
static enum grpc_status cluster_ask_position(struct client *client, uint64_t *ret_id,
                                             int64_t *ret_revision)
{
    Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
    const Etcdserverpb__ResponseHeader *header;
    ProtobufCMessage *response;
    enum grpc_status code = client_request(client, &request.base, &response);

    if (code != GRPC_OK)
        return code;
    header = ((Etcdserverpb__TxnResponse *)(void *)response)->header;
    *ret_id = header != NULL ? header->cluster_id : 0;
    *ret_revision = header != NULL ? header->revision : 0;
    protobuf_c_message_free_unpacked(response, NULL);
    return GRPC_OK;
}

static int cluster_await_follower(struct backup_folder *folder, int64_t revision)
{
    for (int64_t until_ms = backup_steady_ms() + CATCH_UP_MS;; uv_sleep(CATCH_UP_STEP_MS)) {
        int error = backup_folder_read(folder);

        if (error != 0 || backup_moments_end(&folder->moments).revision >= revision ||
            backup_steady_ms() >= until_ms || !backup_folder_is_followed(folder))
            return error;
    }
}

static uint64_t cluster_id_of(const struct backup_moments *moments, const struct backup_place *end)
{
    for (size_t i = 0; i < moments->chain_count; i++)
        if (moments->chains[i].last.file == end->file)
            return moments->chains[i].cluster_id;
    return 0;
}

static void cluster_match_without_root(const struct backup_folder *folder, struct client *client,
                                       const struct backup_place *end, struct cluster_match *match)
{
    int64_t revision = 0;
    uint64_t id;

    match->code = cluster_ask_position(client, &id, &revision);
    if (!match->is_up_to_date || end->revision > revision || !backup_folder_is_followed(folder) ||
        llabs(os_wall_ms() - end->time_ms) > FRESH_MS)
        match->doubt = NEEDS_ROOT;
}

/* Checks that the cluster has the backup's history. That may need a test restore, which reads
 * the newest files again. The restore gets a struct backup_folder of its own, so that `folder`
 * stays unchanged. */
static void cluster_match_history(const struct backup_folder *folder, struct client *client,
                                  uint64_t id, struct cluster_match *match)
{
    struct backup_place end = backup_moments_end(&folder->moments);
    struct history_answer answer = backup_ask_history(client, id, &end);
    struct backup_folder own = {.path = folder->path};

    if (answer.code == GRPC_OK && !answer.compares_digests)
        answer.is_proven = backup_compare_hashes(&own, &end, client, &answer.code) == PROOF_SAME;
    else if (answer.code == GRPC_OK && !answer.is_proven &&
             backup_renew_digest(&own, &end, answer.compacted) == 0)
        answer = backup_ask_history(client, id, &end);
    backup_folder_release(&own);
    if (answer.code == GRPC_PERMISSION_DENIED)
        cluster_match_without_root(folder, client, &end, match);
    else if (answer.code == GRPC_ABORTED || answer.code == GRPC_UNIMPLEMENTED)
        match->doubt = OTHER;
    else if (answer.code == GRPC_OUT_OF_RANGE)
        match->doubt = COMPACTED;
    else if (answer.code != GRPC_OK)
        match->code = answer.code;
    else if (!answer.is_proven)
        match->doubt = UNPROVEN;
}

int backup_match_cluster(struct backup_folder *folder, struct client *client,
                         struct cluster_match *ret_match)
{
    struct backup_place end;
    int64_t revision = 0;
    uint64_t id = 0;
    int error;

    *ret_match = (struct cluster_match){.code = cluster_ask_position(client, &id, &revision)};
    if (ret_match->code != GRPC_OK)
        return 0;
    error = cluster_await_follower(folder, revision);
    if (error != 0)
        return error;
    end = backup_moments_end(&folder->moments);
    if (end.file == 0)
        return sentence_fail(folder->sentence, DECREE_INVALID, "'%.500s' has no backup",
                             folder->path);
    ret_match->is_up_to_date = end.revision >= revision;
    if (cluster_id_of(&folder->moments, &end) != id)
        ret_match->doubt = OTHER;
    else
        cluster_match_history(folder, client, id, ret_match);
    ret_match->is_up_to_date = ret_match->is_up_to_date && ret_match->doubt == NULL;
    return 0;
}
