/* SPDX-License-Identifier: MIT */
/* backup_proof.c -- see backup_proof.h. */
#include "backup_proof.h"

#include <inttypes.h>

#include <decree/error.h>

#include "backup_store.h"
#include "client_backup.h"

/* The server reads its whole store for the hash. It gets this time, and as much as a slow disk needs for the backup's size. */
#define HASH_MS_MIN 30000u
#define HASH_BYTES_PER_MS 4000u

static int proof_find_moment(struct backup_folder *folder, const struct backup_place *end,
                             struct backup_moment *ret_moment)
{
    const struct backup_moments *moments = &folder->moments;
    int error = backup_folder_read_newest(folder);

    if (error != 0)
        return error;
    if (moments->base_count == 0 ||
        moments->bases[moments->base_count - 1].chain != moments->chain_count - 1)
        return sentence_fail(folder->sentence, DECREE_NOT_FOUND,
                             "the newest changes have no full snapshot");
    *ret_moment = backup_moments_last_of(moments, moments->base_count - 1);
    if (folder->damaged_file >= ret_moment->base.file || ret_moment->place.file != end->file ||
        ret_moment->place.revision != end->revision)
        return sentence_fail(folder->sentence, DECREE_CORRUPT,
                             "the newest changes are not as they were written");
    return 0;
}

static int proof_hash_backup(struct backup_proof *proof, struct backup_folder *folder,
                             const struct backup_moment *moment, int64_t compacted)
{
    struct backup_store store;
    uint64_t hash = 0;
    int error = backup_store_open(&store, folder, moment, NULL);

    if (error == 0) {
        change_replay_compact(store.file.kv, compacted);
        (void)kv_hash(store.file.kv, 0, &hash);
        *proof = (struct backup_proof){
            .revision = moment->revision, .compacted = compacted, .hash = (uint32_t)hash};
    }
    backup_store_close(&store);
    return error;
}

enum proof_result backup_prove(struct backup_proof *proof, struct backup_folder *folder,
                               const struct backup_place *end, struct client *client)
{
    struct backup_moment moment = {0};
    uint64_t timeout_ms;
    int64_t compacted;
    uint32_t hash;

    if (proof_find_moment(folder, end, &moment) != 0)
        return PROOF_FAILED;
    timeout_ms = HASH_MS_MIN + (moment.base.full.bytes + moment.place.end) / HASH_BYTES_PER_MS;
    proof->code = client_backup_hash(client, moment.revision, timeout_ms, &hash, &compacted);
    if (proof->code == GRPC_OUT_OF_RANGE) {
        (void)sentence_fail(folder->sentence, 0,
                            "%s does not have revision %" PRId64 ", where the backup ends",
                            client_endpoint(client), moment.revision);
        return PROOF_FAILED;
    }
    if (proof->code != GRPC_OK)
        return PROOF_UNANSWERED;
    if ((proof->revision != moment.revision || proof->compacted != compacted) &&
        proof_hash_backup(proof, folder, &moment, compacted) != 0)
        return PROOF_FAILED;
    if (proof->hash == hash)
        return PROOF_SAME;
    (void)sentence_fail(
        folder->sentence, 0,
        "%s: the cluster has another history than the backup up to revision %" PRId64,
        client_endpoint(client), moment.revision);
    return PROOF_FAILED;
}
