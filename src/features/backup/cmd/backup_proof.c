/* SPDX-License-Identifier: MIT */
/* backup_proof.c -- see backup_proof.h. */
#include "backup_proof.h"

#include <decree/error.h>

#include "backup_store.h"
#include "client_backup.h"
#include "client_inside.h"

/* A member gets this long to answer whether it has the backup's history. */
#define ANSWER_MS 10000u

static bool proof_take_answer(void *context, const Decree__V1__BackupChanges *changes)
{
    *(struct history_answer *)context = (struct history_answer){
        .is_proven = changes->is_proven,
        .owner = {changes->cluster_id, changes->identity},
        .former = changes->former,
        .leapt_from = changes->leapt_from,
        .compacted = changes->compacted,
        .run = changes->run};
    return false;
}

static struct history_answer proof_ask(struct client *client,
                                       const Decree__V1__BackupRequest *request)
{
    struct history_answer answer = {.code = GRPC_UNAVAILABLE};
    enum grpc_status code = client_backup_follow(client, request, ANSWER_MS, proof_take_answer,
                                                 &answer);

    if (answer.code != GRPC_OK && code != GRPC_OK)
        answer.code = code;
    if (answer.code == GRPC_OK && answer.run != request->run) {
        client_set_error(client, "only other members answer at this address");
        answer.code = GRPC_FAILED_PRECONDITION;
    }
    return answer;
}

struct history_answer backup_ask_history(struct client *client, uint64_t cluster_id, uint64_t run,
                                         const struct backup_place *end)
{
    Decree__V1__BackupRequest request = DECREE__V1__BACKUP_REQUEST__INIT;
    struct history_answer answer;
    size_t calls = 0, silences = 0;

    request.cluster_id = cluster_id;
    request.revision = end->revision;
    request.compacted = end->compacted;
    request.digest = history_is_digest(end->proof) ? end->proof : 0;
    request.run = run;
    request.wants_extras = true;
    do
        answer = proof_ask(client, &request);
    while (run != 0 && ++calls < CLIENT_SEARCH_CALLS_MAX &&
           (answer.code == GRPC_FAILED_PRECONDITION ||
            client_passes_silence(client, answer.code, &silences)));
    return answer;
}

static int proof_find_moment(struct backup_folder *folder, const struct backup_place *end,
                             struct backup_moment *ret_moment)
{
    const struct backup_moments *moments = &folder->moments;
    int error = backup_folder_read_newest(folder);

    if (error != 0)
        return error;
    if (moments->base_count == 0 ||
        moments->bases[moments->base_count - 1].chain != moments->chain_count - 1)
        return sentence_fail(folder->error_text, DECREE_NOT_FOUND,
                             "the newest changes have no full snapshot");
    *ret_moment = backup_moments_last_of(moments, moments->base_count - 1);
    if (folder->damaged_file >= ret_moment->base.file || ret_moment->place.file != end->file ||
        ret_moment->place.revision != end->revision)
        return sentence_fail(folder->error_text, DECREE_CORRUPT,
                             "the newest changes are not as they were written");
    if (ret_moment->revision != end->revision)
        return sentence_fail(folder->error_text, DECREE_NOT_FOUND,
                             "the newest changes end before their full snapshot");
    return 0;
}

static int proof_take_digest(const struct kv *kv, struct backup_place *end)
{
    struct history_search *search = history_search_new(kv, end->revision);
    uint64_t total;

    if (search == NULL)
        return DECREE_NOMEM;
    while (history_search_step(search, &total)) {}
    history_search_free(search);
    end->compacted = kv_compacted(kv);
    end->proof = history_digest(kv, total, end->compacted);
    return end->proof != 0 ? 0 : DECREE_IO;
}

int backup_digest_at(struct backup_folder *folder, const struct backup_moment *moment,
                     int64_t compacted, struct backup_place *ret_place)
{
    struct backup_store store;
    int error = backup_store_open(&store, folder, moment, NULL);

    if (error == 0 && compacted > moment->revision && compacted - moment->revision <= KV_BUMP_MAX)
        kv_leap(store.file.kv, compacted - moment->revision);
    if (error == 0) {
        change_replay_compact(store.file.kv, compacted);
        ret_place->revision = kv_revision(store.file.kv);
        error = sentence_explain(folder->error_text, proof_take_digest(store.file.kv, ret_place));
    }
    backup_store_close(&store);
    return error;
}

int backup_renew_digest(struct backup_folder *folder, struct backup_place *end, int64_t compacted)
{
    struct backup_moment moment = {0};
    int error = proof_find_moment(folder, end, &moment);

    return error != 0
               ? error
               : backup_digest_at(folder, &moment,
                                  compacted < end->revision ? compacted : end->revision, end);
}
