/* SPDX-License-Identifier: MIT */
/* backup_undo.c -- decree backup undo: brings the keys that some revisions have deleted back
 * into a running cluster.
 *
 * It finds those revisions in the backup's changes. It then restores the store up to the last of
 * them, with all its history. Each key gets the value that it had before the last of those
 * revisions that deleted it.
 *
 * The user must choose the revisions if several have deleted keys with the prefix, or if the
 * backup may lack some of the cluster's revisions.
 *
 * With --to, it instead puts back all keys that the prefix had at that moment. That also works
 * for a deletion that the backup has not recorded.
 */
#include <inttypes.h>

#include <uv.h>

#include <decree/error.h>

#include "array.h"
#include "backup_commands.h"
#include "backup_folder.h"
#include "backup_proof.h"
#include "backup_revisions.h"
#include "backup_store.h"
#include "backup_text.h"
#include "client.h"
#include "client_connection.h"
#include "exit_status.h"
#include "go_quote.h"
#include "kv.h"
#include "message_json.h"
#include "os.h"
#include "output_finish.h"
#include "shown.h"

/* If the command refuses to guess which deletion to undo, it lists at most this many deletions for
 * the user to choose from. */
#define OFFERS_MAX 8u

/* ---- recognising the cluster ---- */

/* This section finds out whether a running cluster is the one that a backup has followed
 * last.
 *
 * The cluster's id is not enough, because clusters that were started with the same flags have
 * the same id. So a member of the cluster is asked to compare its own history with the digest at
 * the backup's end (backup_proof.h).
 *
 * Only root may ask for that. For any other user, the cluster is accepted if a follower is
 * running, and the backup is at the cluster's current revision.
 */

struct cluster_match {
    /* The other fields are valid only if this is OK. Otherwise the client has the error text. */
    enum grpc_status code;

    /* NULL if this is the backup's cluster. Otherwise it says why that is not proved, as text to
     * print after the server's name. */
    const char *objection;

    /* True if this is the backup's cluster, and the backup has reached the revision that the
     * cluster had when backup_match_cluster() was called. */
    bool is_up_to_date;
};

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
            return moments->chains[i].owner.cluster_id;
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
        match->objection = NEEDS_ROOT;
}

/* Checks that the cluster has the backup's history. That may need a test restore, which reads
 * the newest files again. The restore gets a struct backup_folder of its own, so that `folder`
 * stays unchanged. */
static void cluster_match_history(const struct backup_folder *folder, struct client *client,
                                  uint64_t id, struct cluster_match *match)
{
    struct backup_place end = backup_moments_end(&folder->moments);
    struct history_answer answer = backup_ask_history(client, id, 0, &end);
    struct backup_folder own = {.path = folder->path};

    if (answer.code == GRPC_OK && !answer.is_proven &&
        backup_renew_digest(&own, &end, answer.compacted) == 0)
        answer = backup_ask_history(client, id, 0, &end);
    backup_folder_release(&own);
    if (answer.code == GRPC_PERMISSION_DENIED)
        cluster_match_without_root(folder, client, &end, match);
    else if (answer.code == GRPC_ABORTED || answer.code == GRPC_UNIMPLEMENTED)
        match->objection = OTHER;
    else if (answer.code == GRPC_OUT_OF_RANGE)
        match->objection = COMPACTED;
    else if (answer.code != GRPC_OK)
        match->code = answer.code;
    else if (!answer.is_proven)
        match->objection = UNPROVEN;
}

/* Checks whether the client's cluster is the backup's. Reads the folder, and gives a running follower some seconds to
 * catch up. Errors: INVALID if there is no backup, and those of reading. */
static int backup_match_cluster(struct backup_folder *folder, struct client *client,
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
        return sentence_fail(folder->error_text, DECREE_INVALID, "'%.500s' has no backup",
                             folder->path);
    ret_match->is_up_to_date = end.revision >= revision;
    if (cluster_id_of(&folder->moments, &end) != id)
        ret_match->objection = OTHER;
    else
        cluster_match_history(folder, client, id, ret_match);
    ret_match->is_up_to_date = ret_match->is_up_to_date && ret_match->objection == NULL;
    return 0;
}

/* ---- putting pairs back ---- */

/* This section writes deleted pairs to a running cluster, each only if its key is absent and
 * its lease still lives.
 *
 * Each put is wrapped in a txn that checks that the key is absent. So it never overwrites a
 * value that a client has written meanwhile. Several such txns go into one request.
 */

enum put_fate {
    PUT_DONE = 1,    /* The key was put back, or would be in a dry run. */
    PUT_EXISTS,      /* The key exists again, and is left as it is. */
    PUT_LEASE_ENDED, /* The key's lease has ended, so the key would be gone anyway. */
    /* The server refused the put, for example as too large. The client has the error. */
    PUT_REFUSED
};

struct put_back {
    struct client *client;
    bool is_dry_run;
    void (*report)(void *context, const struct kv_pair *pair, enum put_fate fate);
    void *context;

    int64_t known_lease; /* This caches the last lease that was looked up, or is 0. */
    bool lease_lives;
};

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

/* Writes the deleted key-value pairs back to the cluster, and calls `report` for each in their
 * order. After an error, a pair without a report may or may not be written. */
static enum grpc_status put_back_pairs(struct put_back *back, const struct kv_pair *pairs,
                                       size_t count)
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

/* ---- the command ---- */

struct deletion {
    int64_t revision, time_ms;
    uint64_t keys, file, history;
};

struct undo {
    const struct backup_arguments *arguments;
    struct backup_folder folder;
    struct client *client;

    /* These are the largest deletions of keys with the prefix, in descending order. */
    struct deletion largest[OFFERS_MAX];
    uint64_t deletion_count;
    /* These are the first and the last deletion to undo. Their revision is 0 if there is none. */
    struct deletion first, last;
    /* The revisions to undo exist in several chains of files (backup_moments.h), which users see as
     * "histories". Revision numbers can repeat after a restore of the cluster. */
    bool is_ambiguous;
    struct cluster_match match;

    struct backup_moment moment;
    struct backup_store store;
    struct kv_pair *pairs; /* These point into the restored store. */
    size_t count, capacity;
    bool lacks_memory;
    uint64_t fates[PUT_REFUSED + 1];
};

/* ---- which deletions ---- */

static void undo_offer(struct undo *undo, struct deletion deletion)
{
    undo->deletion_count++;
    for (size_t i = 0; i < OFFERS_MAX; i++) {
        struct deletion displaced = undo->largest[i];

        if (deletion.keys < displaced.keys)
            continue;
        undo->largest[i] = deletion;
        deletion = displaced;
    }
}

static size_t undo_chain_of(const struct undo *undo, uint64_t file)
{
    const struct backup_moments *moments = &undo->folder.moments;
    size_t chain = 0;

    while (chain < moments->chain_count && moments->chains[chain].last.file < file)
        chain++;
    return chain;
}

static bool undo_take_revision(void *context, const struct backup_revision *revision)
{
    struct deletion deletion = {revision->revision, revision->time_ms, revision->deletions,
                                revision->file, revision->history};
    struct undo *undo = context;
    const struct backup_arguments *arguments = undo->arguments;

    if (deletion.keys == 0)
        return true;
    undo_offer(undo, deletion);
    if (arguments->first_revision != 0 && (deletion.revision < arguments->first_revision ||
                                           deletion.revision > arguments->last_revision))
        return true;
    if (arguments->history != 0 &&
        undo_chain_of(undo, arguments->history) != undo_chain_of(undo, deletion.file))
        return true;
    if (undo->first.revision == 0)
        undo->first = deletion;
    undo->is_ambiguous = undo->is_ambiguous || deletion.history != undo->first.history;
    undo->last = deletion;
    return true;
}

/* Returns NULL if it is clear which deletion to undo, and otherwise a text that explains why not.
 * If the user has named revisions, these must include a deletion, and exist in only one history.
 * Otherwise the backup must have exactly one deletion of keys with the prefix, be up to date, and
 * have no gap. */
static const char *undo_objection(const struct undo *undo)
{
    const struct backup_folder *folder = &undo->folder;

    if (undo->first.revision == 0)
        return "the backup has no such deletion at this revision";
    if (undo->arguments->first_revision != 0)
        return undo->is_ambiguous
                   ? "several histories of the backup have such deletions, so choose one"
                   : NULL;
    if (undo->deletion_count > 1)
        return "there are several deletions, so choose one";
    if (folder->damaged_file != 0 || folder->moments.chain_count > 1)
        return "the backup has a gap, and may lack the deletion that you mean. Choose one that it has, or --to TIME";
    if (!undo->match.is_up_to_date)
        return "the backup is not up to date with this cluster, and may lack the deletion that you mean. Choose one that it has, or --to latest";
    return NULL;
}

static void undo_print_offer(const struct undo *undo, const struct deletion *deletion)
{
    size_t chains = undo->folder.moments.chain_count;

    fprintf(stderr, "  --revision %" PRId64, deletion->revision);
    if (chains > 1)
        fprintf(stderr, "@%" PRIu64, deletion->history);
    fprintf(stderr, " (%" PRIu64 " key%s, %s%s)\n", deletion->keys, deletion->keys == 1 ? "" : "s",
            backup_time_text(deletion->time_ms).text,
            undo_chain_of(undo, deletion->file) + 1 < chains ? ", before a gap or a restore" : "");
}

static int undo_refuse_choice(const struct undo *undo)
{
    const struct backup_arguments *arguments = undo->arguments;

    if (undo->deletion_count == 0)
        return command_fail(
            EXIT_USAGE,
            "%s: the backup %shas no deletion of keys with the prefix '%s'. --to latest puts back what it has last seen\n",
            arguments->command,
            undo->match.is_up_to_date ? "" : "is not up to date with this cluster, and so far ",
            arguments->second);
    fprintf(stderr, "%s: %s. The largest deletions of keys with this prefix are:\n",
            arguments->command, undo_objection(undo));
    for (size_t i = 0; i < OFFERS_MAX && undo->largest[i].keys > 0; i++)
        undo_print_offer(undo, &undo->largest[i]);
    return command_fail(EXIT_USAGE,
                        "`decree backup changes %s %s --deletions` lists all, and --revision "
                        "FIRST-LAST undoes several\n",
                        shown_word(arguments->folder, "DIR").text,
                        shown_word(arguments->second, "PREFIX").text);
}

/* ---- their keys and values ---- */

/* Fails if the user has named revisions that this chain of files lacks, because these may have
 * deleted keys too. There are two exceptions. The range may include revision 1, which is the empty
 * store. And it may go past the end of an up-to-date backup, because no later revision exists. */
static int undo_check_range(struct undo *undo, size_t index)
{
    const struct backup_arguments *arguments = undo->arguments;
    const struct backup_chain *chain = &undo->folder.moments.chains[index];
    bool has_first = chain->first_revision == 1 ||
                     chain->first_revision < arguments->first_revision;
    bool has_last = arguments->last_revision <= chain->last.revision ||
                    (index + 1 == undo->folder.moments.chain_count && undo->match.is_up_to_date);

    if (arguments->first_revision == 0 || (has_first && has_last))
        return 0;
    return sentence_fail(undo->folder.error_text, DECREE_INVALID,
                         "this history of the backup can undo only the revisions %" PRId64
                         "-%" PRId64 ", so choose among those",
                         chain->first_revision + 1, chain->last.revision);
}

/* Sets undo->moment to the revision of the last deletion to undo. The store must be restored from a
 * snapshot that is older than the first deletion to undo, because a later snapshot may lack the
 * deleted values. */
static int undo_find_moment(struct undo *undo)
{
    struct backup_folder *folder = &undo->folder;
    const struct backup_moments *moments = &folder->moments;
    const struct backup_base *base = NULL;
    size_t chain;
    int error;

    folder->moments.wish = (struct backup_wish){WISH_REVISION, .revision = undo->last.revision};
    error = backup_folder_read(folder);
    if (error != 0)
        return error;
    chain = undo_chain_of(undo, undo->last.file);
    for (size_t i = 0; i < moments->base_count; i++)
        if (moments->bases[i].chain == chain && moments->bases[i].file <= undo->first.file &&
            moments->bases[i].full.revision < undo->first.revision)
            base = &moments->bases[i];
    if (base == NULL || !backup_moments_find(moments, chain, &undo->moment))
        return sentence_fail(folder->error_text, DECREE_INVALID,
                             "the backup does not have every revision from %" PRId64 " to %" PRId64
                             "; `decree backup list %.500s` shows all that it has",
                             undo->first.revision - 1, undo->last.revision, folder->path);
    undo->moment.base = *base;
    return undo_check_range(undo, chain);
}

static void undo_add_pair(void *context, const struct kv_pair *pair)
{
    struct undo *undo = context;

    if (!kv_bytes_begin_with(pair->key, undo->arguments->second))
        return;
    if (ARRAY_RESERVE(undo->pairs, undo->capacity, undo->count + 1, 256))
        undo->pairs[undo->count++] = *pair;
    else
        undo->lacks_memory = true;
}

static bool undo_take_change(void *context, const struct kv_change *change)
{
    struct undo *undo = context;
    const struct kv_range_request before = {.key = change->pair.key,
                                            .revision = change->pair.mod_revision - 1};
    struct kv_range_result result;

    if (change->deleted && kv_bytes_begin_with(before.key, undo->arguments->second))
        (void)kv_range(undo->store.file.kv, &before, undo_add_pair, undo, &result);
    return !undo->lacks_memory;
}

static int undo_compare_keys(const struct kv_pair *a, const struct kv_pair *b)
{
    int order = memcmp(a->key.data, b->key.data,
                       a->key.size < b->key.size ? a->key.size : b->key.size);

    return order != 0 ? order : (a->key.size > b->key.size) - (a->key.size < b->key.size);
}

/* Sorts by key, and within a key the newest value first. */
static int undo_compare_pairs(const void *left, const void *right)
{
    const struct kv_pair *a = left, *b = right;
    int order = undo_compare_keys(a, b);

    return order != 0 ? order
                      : (a->mod_revision < b->mod_revision) - (a->mod_revision > b->mod_revision);
}

/* Collects all key-value pairs whose key has the user's prefix. It reads from the prefix to the
 * last key of the store, and undo_add_pair() skips the keys without the prefix. */
static void undo_add_prefix(struct undo *undo)
{
    const struct kv_bytes zero = {(const uint8_t *)"", 1};
    size_t size = strlen(undo->arguments->second);
    struct kv_range_request request = {.key = {(const uint8_t *)undo->arguments->second, size},
                                       .range_end = zero};
    struct kv_range_result result;

    request.key = size > 0 ? request.key : zero;
    (void)kv_range(undo->store.file.kv, &request, undo_add_pair, undo, &result);
}

/* Restores the store, and collects the pairs to put back. The caller must close undo->store, even after an error. */
static int undo_collect_pairs(struct undo *undo)
{
    const struct backup_moment *moment = &undo->moment;
    int error = backup_store_load(&undo->store, &undo->folder, moment, NULL);
    size_t kept = 0;

    undo->store.keeps_history = true;
    if (error == 0)
        error = backup_store_replay(&undo->store, &undo->folder, moment);
    if (error != 0)
        return error;
    if (undo->arguments->to != NULL)
        undo_add_prefix(undo);
    else
        kv_changes(undo->store.file.kv, undo->first.revision, undo->last.revision, undo_take_change,
                   undo);
    if (undo->lacks_memory)
        return sentence_explain(undo->folder.error_text, DECREE_NOMEM);
    if (undo->count > 0)
        qsort(undo->pairs, undo->count, sizeof(undo->pairs[0]), undo_compare_pairs);
    for (size_t i = 0; i < undo->count; i++)
        if (kept == 0 || undo_compare_keys(&undo->pairs[kept - 1], &undo->pairs[i]) != 0)
            undo->pairs[kept++] = undo->pairs[i];
    undo->count = kept;
    return 0;
}

/* ---- the cluster; these return an exit status ---- */

static void undo_report_pair(void *context, const struct kv_pair *pair, enum put_fate fate)
{
    static const char *const words[] = {
        [PUT_DONE] = "would come back",
        [PUT_EXISTS] = "exists, and stays as it is",
        [PUT_LEASE_ENDED] = "stays deleted, because its lease has ended"};
    struct undo *undo = context;
    bool is_shown = undo->arguments->settings.format != OUTPUT_JSON &&
                    (fate != PUT_DONE || undo->arguments->is_dry_run);
    char *quoted;

    undo->fates[fate]++;
    if (!is_shown && fate != PUT_REFUSED)
        return;
    quoted = go_quote(pair->key.data, pair->key.size);
    if (fate == PUT_REFUSED)
        fprintf(stderr, "%s: %s is refused: %s\n", undo->arguments->command,
                quoted != NULL ? quoted : "?", client_error_text(undo->client));
    else
        printf("%s %s\n", quoted != NULL ? quoted : "?", words[fate]);
    free(quoted);
}

static void undo_print_sums(const struct undo *undo)
{
    bool is_dry_run = undo->arguments->is_dry_run;
    const uint64_t *fates = undo->fates;

    if (undo->arguments->settings.format == OUTPUT_JSON) {
        struct json_writer json = json_line_begin_object();

        json_put_signed(&json, "revision", undo->moment.revision);
        json_put_bool(&json, "dryRun", is_dry_run);
        json_put_unsigned(&json, "keys", undo->count);
        json_put_unsigned(&json, "putBack", fates[PUT_DONE]);
        json_put_unsigned(&json, "existing", fates[PUT_EXISTS]);
        json_put_unsigned(&json, "leaseEnded", fates[PUT_LEASE_ENDED]);
        json_line_end_object(&json);
        return;
    }
    if (undo->arguments->to != NULL)
        printf("Keys at revision %" PRId64 ": %zu\n", undo->moment.revision, undo->count);
    else if (undo->first.revision == undo->last.revision)
        printf("Keys deleted at revision %" PRId64 " (%s): %zu\n", undo->first.revision,
               backup_time_text(undo->first.time_ms).text, undo->count);
    else
        printf("Keys deleted at revisions %" PRId64 " to %" PRId64 ": %zu\n", undo->first.revision,
               undo->last.revision, undo->count);
    printf("%s: %" PRIu64 "; existing: %" PRIu64 "; with an ended lease: %" PRIu64 "\n",
           is_dry_run ? "Nothing was changed. To put back" : "Put back", fates[PUT_DONE],
           fates[PUT_EXISTS], fates[PUT_LEASE_ENDED]);
}

static int undo_put_back(struct undo *undo)
{
    struct put_back back = {.client = undo->client,
                            .is_dry_run = undo->arguments->is_dry_run,
                            .report = undo_report_pair,
                            .context = undo};
    enum grpc_status code = put_back_pairs(&back, undo->pairs, undo->count);
    int status;

    if (code != GRPC_OK) {
        status = client_failure(undo->client, code);
        if (!back.is_dry_run)
            fprintf(stderr,
                    "At least %" PRIu64 " of %zu keys are back. The same command continues.\n",
                    undo->fates[PUT_DONE], undo->count);
        return status;
    }
    undo_print_sums(undo);
    status = output_finish();
    return undo->fates[PUT_REFUSED] > 0 ? EXIT_FAILED : status;
}

static int undo_fail(const struct undo *undo, int error)
{
    return command_fail(exit_status(error), "%s: %s\n", undo->arguments->command,
                        undo->folder.error_text);
}

static int undo_check_cluster(struct undo *undo)
{
    const struct backup_arguments *arguments = undo->arguments;
    int error = backup_match_cluster(&undo->folder, undo->client, &undo->match);

    if (error != 0)
        return undo_fail(undo, error);
    if (undo->match.code != GRPC_OK)
        return client_failure(undo->client, undo->match.code);
    if (undo->match.objection == NULL || arguments->allows_other_cluster)
        return EXIT_OK;
    return command_fail(EXIT_FAILED,
                        "%s: %s %s. Check --endpoints; --other-cluster writes to it anyway\n",
                        arguments->command, client_endpoint(undo->client), undo->match.objection);
}

static int undo_choose(struct undo *undo)
{
    const struct backup_arguments *arguments = undo->arguments;
    /* backup_revisions_visit() gets its own struct, because it would reset what undo->folder has read. */
    struct backup_folder walked = {.path = arguments->folder};
    int error;

    if (arguments->to != NULL) {
        error = backup_moment_find(&undo->folder, arguments->to, &undo->moment);
        return error != 0 ? undo_fail(undo, error) : EXIT_OK;
    }
    error = backup_revisions_visit(&walked, arguments->second, undo_take_revision, undo);
    backup_folder_release(&walked);
    if (error != 0)
        return command_fail(exit_status(error), "%s: %s\n", arguments->command, walked.error_text);
    if (undo_objection(undo) != NULL)
        return undo_refuse_choice(undo);
    error = undo_find_moment(undo);
    return error != 0 ? undo_fail(undo, error) : EXIT_OK;
}

static int undo_run(struct undo *undo)
{
    int error, status = undo_check_cluster(undo);

    if (status == EXIT_OK)
        status = undo_choose(undo);
    if (status != EXIT_OK)
        return status;
    error = undo_collect_pairs(undo);
    status = error != 0 ? undo_fail(undo, error) : undo_put_back(undo);
    backup_store_close(&undo->store);
    return status;
}

int backup_undo(const struct backup_arguments *arguments)
{
    struct undo undo = {.arguments = arguments, .folder.path = arguments->folder};
    int status = client_connect(&arguments->settings, &undo.client);

    if (status != EXIT_OK)
        return status;
    status = undo_run(&undo);
    free(undo.pairs);
    backup_folder_release(&undo.folder);
    client_free(undo.client);
    return status;
}
