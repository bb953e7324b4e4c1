/* SPDX-License-Identifier: MIT */
/* backup_heir.c -- see backup_heir.h. */
#include "backup_heir.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include <decree/error.h>

#include "client_connection.h"
#include "client_inside.h"
#include "directory.h"
#include "snapshot_extras.h"

#define REFUSAL_NAME "backup.refusal"

struct heir_round {
    struct heir_search *search;
    struct backup_folder *folder;
    struct client *client;
    const struct backup_place *end;
};

/* ---- the refusal ---- */

static struct backup_path heir_refusal_path(const char *folder)
{
    struct backup_path path;

    (void)snprintf(path.text, sizeof(path.text), "%s/" REFUSAL_NAME, folder);
    return path;
}

void backup_read_refusal(struct heir_search *search, const char *folder)
{
    FILE *file = fopen(heir_refusal_path(folder).text, "re");
    char head[2] = {};
    bool has_head;

    if (file == nullptr)
        return;
    has_head = fread(head, sizeof(head), 1, file) == 1 && head[1] == ' ';
    search->has_forked = head[0] == '1';
    if (!has_head || fgets(search->refusal, sizeof(search->refusal), file) == nullptr)
        (void)sentence_fail(search->refusal, 0, "the endpoints lead to another store");
    (void)fclose(file);
}

void backup_end_refusal(struct heir_search *search, const char *folder)
{
    if (search->refusal[0] != '\0' && unlink(heir_refusal_path(folder).text) != 0 &&
        errno != ENOENT)
        return;
    *search = (struct heir_search){.owner = search->owner};
}

/* If the file cannot be written, `status` still fails once the backup is older than --max-age. */
static enum heir_result heir_refuse(struct heir_search *search, struct backup_folder *folder,
                                    const char *endpoint, const struct history_answer *store,
                                    const char *reason)
{
    struct store_error ignored = {};
    char text[SENTENCE_BYTES + 2];

    (void)sentence_fail(
        folder->error_text, 0,
        "%.200s has another store than this backup: cluster %" PRIx64
        " %s. The backup stays as it is. If that store has "
        "lost its data, restore this backup. If the address is wrong, correct --endpoints. To back that store up, stop "
        "the follower, move '%.300s' away, and start it again",
        endpoint, store->owner.cluster_id, reason, folder->path);
    (void)snprintf(text, sizeof(text), "%d %s", search->has_forked, folder->error_text);
    if (strcmp(search->refusal, folder->error_text) == 0 &&
        access(heir_refusal_path(folder->path).text, F_OK) == 0)
        return HEIR_REFUSED;
    (void)directory_replace(&(struct directory){fs_system(), folder->path, &ignored}, REFUSAL_NAME,
                            text, strlen(text));
    memcpy(search->refusal, folder->error_text, SENTENCE_BYTES);
    return HEIR_REFUSED;
}

/* ---- the proof ---- */

/* Asks the endpoints until one of this store confirms the digest. Returns OK, ABORTED if most of them
 * deny it, or UNAVAILABLE. */
static enum grpc_status heir_ask_proof(struct client *client, struct backup_owner store,
                                       const struct backup_place *place)
{
    size_t servers = client_endpoint_count(client), denials = 0;

    for (size_t i = 0; i < servers; i++) {
        struct history_answer answer = backup_ask_history(client, store.cluster_id, 0, place);

        if (answer.code == GRPC_OK && answer.is_proven && backup_owner_is(store, answer.owner))
            return GRPC_OK;
        if (answer.code == GRPC_OK)
            client_next(client);
        denials += answer.code == GRPC_OK || answer.code == GRPC_ABORTED;
    }
    return 2 * denials > servers ? GRPC_ABORTED : GRPC_UNAVAILABLE;
}

/* Asks whether the store descends from this revision of a chain. The results are those of heir_ask_proof().
 *
 * All stores without keys have the same digest. So that one counts only for a leap from the backup's end. */
static enum grpc_status heir_prove_revision(const struct heir_round *round,
                                            const struct history_answer *store, size_t chain,
                                            int64_t revision, bool is_end)
{
    struct backup_folder *folder = round->folder;
    struct backup_place place = {.revision = revision};
    struct backup_moment moment;
    int error;

    folder->moments.wish = (struct backup_wish){.kind = WISH_REVISION, .revision = revision};
    error = backup_folder_read_between(folder, 0, UINT64_MAX);
    if (error == 0 && (chain >= folder->moments.chain_count ||
                       !backup_moments_find(&folder->moments, chain, &moment)))
        return GRPC_ABORTED;
    if (error == 0)
        error = backup_digest_at(folder, &moment, store->compacted, &place);
    if (error != 0)
        return error == DECREE_IO || error == DECREE_NOMEM ? GRPC_UNAVAILABLE : GRPC_ABORTED;
    if (history_is_of_nothing(place.proof) && !(is_end && store->compacted > revision))
        return GRPC_ABORTED;
    return heir_ask_proof(round->client, store->owner, &place);
}

/* Tries each revision that the store may descend from. */
static enum grpc_status heir_prove(const struct heir_round *round,
                                   const struct history_answer *store)
{
    const struct backup_moments *moments = &round->folder->moments;
    enum grpc_status code = GRPC_ABORTED;
    bool is_newest = true;

    for (size_t i = moments->chain_count; code == GRPC_ABORTED && i-- > 0;) {
        struct backup_chain chain = i < moments->chain_count ? moments->chains[i]
                                                             : (struct backup_chain){};
        int64_t last = chain.last.revision,
                from = backup_leapt_from(store->leapt_from, store->compacted, last);

        if (chain.first_revision == 0)
            continue;
        if (from >= chain.first_revision && from != last)
            code = heir_prove_revision(round, store, i, from, false);
        if (code == GRPC_ABORTED &&
            (is_newest || from == last ||
             (chain.owner.identity != 0 && chain.owner.identity == store->owner.identity)))
            code = heir_prove_revision(round, store, i, last, is_newest);
        is_newest = false;
    }
    return code;
}

/* ---- the search ---- */

/* If the changes are lost, the last snapshot still names its cluster. */
void backup_begin_search(struct heir_search *search, struct backup_folder *folder)
{
    const struct backup_moments *moments = &folder->moments;
    struct snapshot_extras extras;

    backup_read_refusal(search, folder->path);
    if (moments->chain_count > 0)
        search->owner = moments->chains[moments->chain_count - 1].owner;
    else if (folder->last_snapshot != 0 &&
             snapshot_extras_read(
                 backup_path(folder->path, folder->last_snapshot, BACKUP_SNAPSHOT).text, nullptr,
                 &extras, folder->error_text) == 0)
        search->owner.identity = extras.identity;
}

static enum heir_result heir_accept(const struct heir_round *round,
                                    const struct history_answer *store, const char *reason)
{
    round->search->owner = store->owner;
    round->search->has_forked = false;
    (void)sentence_fail(round->folder->error_text, 0, "%s: %s", client_endpoint(round->client),
                        reason);
    return HEIR_FOUND;
}

/* Judges a store that has the owner's identity, or was recovered from it. */
static enum heir_result heir_judge_owner(const struct heir_round *round,
                                         const struct history_answer *store)
{
    struct heir_search *search = round->search;
    enum grpc_status code = GRPC_OK;

    if (search->owner.identity != 0 && store->former == search->owner.identity &&
        !search->has_forked)
        return heir_accept(round, store, "the cluster was recovered from this backup's");
    if (!backup_owner_is(search->owner, store->owner))
        return HEIR_REFUSED;
    if (round->end->file != 0)
        code = backup_ask_history(round->client, store->owner.cluster_id, 0, round->end).code;
    if (code == GRPC_ABORTED && !search->has_forked)
        search->refusal[0] = '\0';
    search->has_forked = search->has_forked || code == GRPC_ABORTED;
    if (code == GRPC_OUT_OF_RANGE && !search->has_forked)
        return heir_accept(round, store, "a compaction has removed changes that the backup lacks");
    return code == GRPC_ABORTED || code == GRPC_OUT_OF_RANGE ||
                   (search->has_forked && round->end->file == 0)
               ? HEIR_REFUSED
               : HEIR_UNKNOWN;
}

struct heir_candidate {
    struct history_answer store;
    struct backup_path endpoint;
};

static enum heir_result heir_judge_stranger(const struct heir_round *round,
                                            const struct heir_candidate *candidate, size_t votes)
{
    const struct history_answer *store = &candidate->store;
    struct heir_search *search = round->search;
    struct backup_folder *folder = round->folder;
    const char *reason = "does not prove that it was restored from it";
    enum grpc_status code = GRPC_ABORTED;

    if (backup_folder_list(folder) == 0 && folder->last_snapshot == 0 && folder->count <= 1 &&
        backup_folder_read(folder) == 0 && folder->moments.lost_base == 0)
        return heir_accept(round, store, "the folder has no backup yet");
    if (2 * votes <= client_endpoint_count(round->client))
        reason = "is not behind most of the endpoints";
    else if (!backup_owner_is(search->refused.owner, store->owner) ||
             search->refused.compacted != store->compacted)
        code = backup_folder_read(folder) == 0 ? heir_prove(round, store) : GRPC_UNAVAILABLE;
    if (code == GRPC_OK)
        return heir_accept(round, store, "the cluster has proved that it continues this backup");
    if (code == GRPC_ABORTED && 2 * votes > client_endpoint_count(round->client))
        search->refused = *store;
    return heir_refuse(search, folder, candidate->endpoint.text, store, reason);
}

static size_t heir_count_votes(const struct heir_candidate *candidates, size_t count, size_t index)
{
    size_t votes = 0;

    for (size_t i = 0; i < count; i++)
        votes += backup_owner_is(candidates[index].store.owner, candidates[i].store.owner);
    return votes;
}

static enum heir_result heir_ask_all(const struct heir_round *round,
                                     struct heir_candidate *candidates)
{
    size_t count = 0, best = 0;

    for (size_t left = client_endpoint_count(round->client); left > 0; left--) {
        struct heir_candidate *next = &candidates[count];
        enum heir_result result;

        next->store = backup_ask_history(round->client, 0, 0, &(struct backup_place){});
        (void)snprintf(next->endpoint.text, PATH_MAX, "%s", client_endpoint(round->client));
        if (next->store.code != GRPC_OK)
            continue;
        result = heir_judge_owner(round, &next->store);
        if (result != HEIR_REFUSED)
            return result;
        /* The client has moved on by itself if the owner has refused a second question. */
        if (round->end->file == 0 || !backup_owner_is(round->search->owner, next->store.owner))
            client_next(round->client);
        count++;
    }
    for (size_t i = 0; i < count; i++)
        if (heir_count_votes(candidates, count, i) > heir_count_votes(candidates, count, best))
            best = i;
    return count == 0 ? HEIR_UNKNOWN
                      : heir_judge_stranger(round, &candidates[best],
                                            heir_count_votes(candidates, count, best));
}

enum heir_result backup_find_heir(struct heir_search *search, struct backup_folder *folder,
                                  struct client *client, const struct backup_place *end)
{
    const struct heir_round round = {search, folder, client, end};
    struct heir_candidate *candidates = calloc(client_endpoint_count(client), sizeof(*candidates));
    enum heir_result result = candidates != nullptr ? heir_ask_all(&round, candidates)
                                                    : HEIR_UNKNOWN;

    free(candidates);
    folder->moments.wish = (struct backup_wish){};
    return result;
}
