/* SPDX-License-Identifier: MIT */
/* replay.c -- sends each of decree's revisions to etcd as one txn, so that revisions and
 * versions come out equal.
 *
 * A txn must take effect only if etcd is at the previous revision. Two compares ensure that. One
 * is on a key of the previous revision, and fails if etcd is not there yet. The other is on one
 * of the txn's own keys, and fails if etcd is already further. So a txn that arrives twice does
 * no harm. A read at the previous revision would be a simpler guard. But most versions of etcd
 * check such a read only on the member that answers, and the other members would apply the txn.
 *
 * A sync of etcd's log takes long, so many revisions are under way at once. They are called a
 * WINDOW. Concurrent calls reach etcd's log in any order, so each call must be able to make any of
 * the revisions near it. Therefore a few txns are nested in each other's else branches, the latest
 * outermost, which gives a CHAIN. The chain is sent once for each of its new revisions. Each call
 * makes whichever revision is next.
 *
 * The next chain of a window is sent when etcd has read the calls of the previous one, long before
 * it has synced them. That keeps most calls in order. To make up for the others, a chain repeats
 * the last txns of the previous one, and has a spare call. Safety does not depend on the order. A
 * call that arrives too early or too late does nothing, and the next window begins with the first
 * revision that was not made. But a window of several chains must have no PASSING KEY, one that it
 * creates and deletes again, because a late call would create that key once more.
 *
 * A revision that is too large with its compares is sent alone and without them. remote_act()
 * keeps it from arriving twice.
 *
 * etcd accepts 128 ops and 1.5 MiB in a txn. A revision with more ops is split into nested txns.
 * A large deletion is sent in its original form: as the deletion of a range, or as the
 * revocation of a lease.
 */
#include <inttypes.h>

#include "arithmetic.h"
#include "array.h"
#include "index_leaf.h"
#include "kv_repair.h"
#include "replay_inside.h"

/* The mover reads the store's changes in portions of at most this many revisions. */
#define REVISIONS_MAX 1024u
/* Once a portion of changes has reached this size, no further revision is added to it. */
#define PORTION_BYTES ((size_t)1 << 20)
/* At most this many bytes of a revision's deletions are kept in memory. Further deletions are only
 * counted. */
#define DELETED_BYTES_MAX ((size_t)2 << 20)
/* Every etcd accepts a request of this size. If a revision has many ops or was refused, and its
 * txn is larger than this, make_revocation() checks whether it only deletes keys, as the end of a
 * lease does. If so, it tries to make the same revision by revoking that lease. */
#define REQUEST_BYTES ((size_t)1 << 20)
#define CHANGES_PER_LOOK 1024u
#define FLAT_OPS_MAX 120u
/* A nested txn has at most this many ops. etcd adds up the ops of the nesting levels, and three
 * such levels stay below its limit of 128. */
#define NESTED_OPS 32u
/* A long chain makes up for more disorder, so fewer windows end early and wait for a sync. But
 * etcd decodes all txns of a chain, and checks their rights, for the one that it applies. With
 * long chains it spends half again as much on a revision. So they are used only until a window
 * takes less than QUICK_WINDOW_MS, which shows that etcd's syncs are quick. */
#define LONG_CHAIN_REVISIONS 16u
#define SHORT_CHAIN_REVISIONS 6u
#define QUICK_WINDOW_MS 100u
/* A chain of several revisions has at most about this many bytes. */
#define CHAIN_BYTES ((size_t)48 << 10)
/* A revision with more bytes has a window of its own. */
#define LONE_BYTES (REQUEST_BYTES / 4)
#define WINDOW_CALLS_MIN LONG_CHAIN_REVISIONS
/* This bounds the search for passing keys, which takes quadratic time. */
#define WINDOW_CHANGES_MAX 4096u
/* A window is to take about this long, so that its calls end well within their timeout. */
#define WINDOW_MS 1000u
#define COMPARES_MAX 3u
#define RUN_MIN 64u
/* decree's writers stay slowed through errors for this long after etcd's last progress. An error
 * after that time ends the slowing, which is of no use while etcd applies nothing. */
#define LIMIT_KEPT_MS 15000u
/* When the data begins to return to etcd, it is not known yet how fast etcd applies revisions. So
 * the rate of decree's writers is measured for AHEAD_WATCH_MS, and compared with AHEAD_PER_SECOND
 * revisions, which is more than most etcds can apply. Faster writers must leave AHEAD_GAP_US
 * between writes. The operator may still be restoring the etcd that is to get the data. So this
 * limit stays for AHEAD_KEPT_MS even if no etcd answers. */
#define AHEAD_WATCH_MS 200u
#define AHEAD_PER_SECOND 1500u
#define AHEAD_GAP_US 1000u
#define AHEAD_KEPT_MS 300000u

/* ---- the changes of some revisions ---- */

static void portion_append(struct portion *portion, const struct kv_change *change)
{
    uint8_t *dest = byte_buffer_reserve(&portion->bytes, kv_change_bytes_max(change));
    struct writer writer;

    if (dest == NULL)
        return;
    writer_init(&writer, dest, kv_change_bytes_max(change));
    kv_change_write(&writer, change);
    byte_buffer_grew(&portion->bytes, (size_t)(writer.at - dest));
    portion->key_size = change->deleted ? change->pair.key.size : 0;
    portion->key_at = portion->bytes.size - portion->key_size;
}

static void portion_take(struct portion *portion, const struct kv_change *change)
{
    struct kv_bytes before = {portion->last_key.data, portion->last_key.size};

    if (change->pair.mod_revision != portion->main) {
        portion->is_over = portion->main != 0 &&
                           (portion->bytes.size >= PORTION_BYTES ||
                            portion->main - portion->first + 1 >= REVISIONS_MAX);
        if (portion->is_over)
            return;
        portion->main = change->pair.mod_revision;
        portion->main_at = portion->bytes.size;
    }
    if (portion->skipped == 0 &&
        (!change->deleted || portion->bytes.size - portion->main_at < DELETED_BYTES_MAX)) {
        portion_append(portion, change);
        return;
    }
    if (portion->skipped++ == 0)
        before = (struct kv_bytes){portion->bytes.data + portion->key_at, portion->key_size};
    portion->is_too_large |= !change->deleted || before.size == 0 ||
                             key_compare(before, change->pair.key) >= 0;
    portion->last_key.size = 0;
    byte_buffer_append(&portion->last_key, change->pair.key.data, change->pair.key.size);
}

static void portion_find_place(struct portion *portion)
{
    struct kv_change change;

    kv_walk_seek(&portion->walk, portion->first - 1);
    if (kv_walk_next(&portion->walk, &change) && change.pair.mod_revision == portion->first - 1 &&
        !change.deleted) {
        change.pair.value.size = 0;
        portion_append(portion, &change);
    }
    kv_walk_seek(&portion->walk, portion->first);
    portion->has_place = true;
}

static void look_at_changes(void *argument, const struct member_view *view)
{
    struct portion *portion = argument;
    uint64_t damaged = kv_damaged_reads(view->kv);
    struct kv_change change;

    if (!portion->is_pinned) {
        (void)kv_walk_init(&portion->walk, view->kv, 0);
        portion->is_lost = portion->first <= kv_forgotten(view->kv) ||
                           portion->last > portion->walk.revision;
        portion->walk.revision = portion->is_lost ? portion->walk.revision : portion->last;
        portion->is_pinned = true;
        kv_pin(view->kv);
    }
    portion->is_over = portion->is_lost || portion->is_abandoned;
    if (!portion->is_over && !kv_walk_is_ready(&portion->walk))
        return;
    if (!portion->is_over && !portion->has_place)
        portion_find_place(portion);
    for (unsigned i = 0; i < CHANGES_PER_LOOK && !portion->is_over; i++) {
        portion->is_over = portion->bytes.failed || !kv_walk_next(&portion->walk, &change);
        if (!portion->is_over)
            portion_take(portion, &change);
    }
    portion->is_damaged |= kv_damaged_reads(view->kv) != damaged;
    if (portion->is_over)
        kv_unpin(portion->walk.kv);
}

static bool portion_read(struct mover *mover, struct portion *portion)
{
    struct reader reader;

    while (!portion->is_over)
        portion->is_abandoned = !mover_visit(mover, look_at_changes, portion);
    if (portion->is_abandoned)
        return false;
    if (portion->bytes.failed || portion->last_key.failed)
        return mover_fail_memory(mover);
    if (portion->is_damaged)
        return mover_fail(mover, MOVER_TRIES_AGAIN,
                          "a slab file of this member is damaged; see its log");
    if (portion->is_lost || portion->main == 0)
        return mover_fail(mover, MOVER_GIVES_UP,
                          "decree has compacted the revision %" PRId64
                          ", which etcd lacks" MOVER_RESTORE,
                          portion->first);
    portion->last = portion->main;
    reader_init(&reader, portion->bytes.data, portion->bytes.size);
    while (reader_left(&reader) > 0)
        if (!ARRAY_RESERVE(portion->changes, portion->capacity, portion->count + 1, 256) ||
            !kv_change_read(&reader, &portion->changes[portion->count++]))
            return mover_fail_memory(mover);
    return true;
}

/* ---- txns ---- */

struct op {
    Etcdserverpb__RequestOp op;
    union {
        Etcdserverpb__PutRequest put;
        Etcdserverpb__DeleteRangeRequest deletion;
        Etcdserverpb__TxnRequest txn;
    } u;
};

struct revision_txn {
    const struct kv_change *changes;
    size_t count;
    /* This is any one change of the previous revision. add_guards() compares its key to check that
     * etcd has reached that revision. It is NULL if the portion has no such change. */
    const struct kv_change *before;
    uint64_t skipped;
    size_t chain_at; /* The chain in which this txn is new begins at this index of the window. */
    Etcdserverpb__TxnRequest txn;
    Etcdserverpb__Compare compares[COMPARES_MAX], *compare_list[COMPARES_MAX];
    Etcdserverpb__LeaseRevokeRequest revoke;
    const ProtobufCMessage *request;
};

/* Makes an empty op of this kind. Returns NULL when out of memory, and arena->exhausted is then
 * set. */
static struct op *op_new(struct arena *arena, Etcdserverpb__RequestOp__RequestCase kind)
{
    struct op *op = arena_alloc(arena, sizeof(*op));

    if (op == NULL)
        return NULL;
    etcdserverpb__request_op__init(&op->op);
    op->op.request_case = kind;
    /* The pointers of the union overlap, so this works for every kind of op. */
    op->op.request_txn = &op->u.txn;
    if (kind == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
        etcdserverpb__put_request__init(&op->u.put);
    else if (kind == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE)
        etcdserverpb__delete_range_request__init(&op->u.deletion);
    else
        etcdserverpb__txn_request__init(&op->u.txn);
    return op;
}

static Etcdserverpb__RequestOp *op_of_change(struct arena *arena, const struct kv_change *change,
                                             struct kv_bytes end)
{
    struct op *op = op_new(arena, change->deleted
                                      ? ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE
                                      : ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT);

    if (op != NULL && change->deleted) {
        op->u.deletion.key = remote_bytes(change->pair.key);
        op->u.deletion.range_end = remote_bytes(end);
    } else if (op != NULL) {
        op->u.put.key = remote_bytes(change->pair.key);
        op->u.put.value = remote_bytes(change->pair.value);
        op->u.put.lease = change->pair.lease;
    }
    return op != NULL ? &op->op : NULL;
}

/* Groups the ops into nested txns, in place, until they fit into etcd's limit for one txn. Returns
 * how many ops are left at the top level. */
static size_t nest(struct arena *arena, Etcdserverpb__RequestOp **ops, size_t count)
{
    for (size_t most = FLAT_OPS_MAX; count > most && !arena->exhausted; most = NESTED_OPS) {
        size_t groups = 0;

        for (size_t at = 0; at < count; at += NESTED_OPS) {
            size_t size = count - at < NESTED_OPS ? count - at : NESTED_OPS;
            struct op *group = op_new(arena, ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN);
            Etcdserverpb__RequestOp **list = arena_alloc(arena,
                                                         size * sizeof(Etcdserverpb__RequestOp *));

            if (group == NULL || list == NULL)
                return 0;
            memcpy(list, ops + at, size * sizeof(Etcdserverpb__RequestOp *));
            group->u.txn.success = list;
            group->u.txn.n_success = size;
            ops[groups++] = &group->op;
        }
        count = groups;
    }
    return count;
}

static void add_compare(struct revision_txn *txn, struct kv_bytes key,
                        Etcdserverpb__Compare__CompareTarget target,
                        Etcdserverpb__Compare__CompareResult result, int64_t number)
{
    Etcdserverpb__Compare *compare = &txn->compares[txn->txn.n_compare];

    etcdserverpb__compare__init(compare);
    compare->key = remote_bytes(key);
    compare->target = target;
    compare->result = result;
    compare->target_union_case = target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD
                                     ? ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION
                                     : ETCDSERVERPB__COMPARE__TARGET_UNION_VERSION;
    /* All numeric members of the union share their memory, so setting `version` works whichever
     * field is compared. */
    compare->version = number;
    txn->compare_list[txn->txn.n_compare++] = compare;
    txn->txn.compare = txn->compare_list;
}

/* Adds the compares that let the txn apply only if etcd is at the previous revision. To show that
 * the txn has not run yet, they test one of its keys. If possible, that is a key that existed
 * before, and it must be older than this revision. If the txn only creates keys, the compares can
 * only require that one of them is missing. That is no proof, because the key may have been deleted
 * again. Then only the time limit of remote_act() keeps a delayed copy of the txn from applying a
 * second time. */
static void add_guards(struct revision_txn *txn)
{
    const struct kv_change *change = txn->changes;
    int64_t revision = change->pair.mod_revision;

    if (txn->before != NULL)
        add_compare(txn, txn->before->pair.key, ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD,
                    ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL,
                    txn->before->deleted ? 0 : revision - 1);
    while (change < txn->changes + txn->count - 1 && change->pair.version == 1)
        change++;
    add_compare(txn, change->pair.key, ETCDSERVERPB__COMPARE__COMPARE_TARGET__VERSION,
                change->pair.version == 1 ? ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL
                                          : ETCDSERVERPB__COMPARE__COMPARE_RESULT__GREATER,
                0);
    add_compare(txn, change->pair.key, ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD,
                ETCDSERVERPB__COMPARE__COMPARE_RESULT__LESS, revision);
}

/* Returns how many changes from `at` on are deletions with ascending keys. */
static size_t run_at(const struct revision_txn *txn, size_t at)
{
    size_t end = at;

    while (
        end < txn->count && txn->changes[end].deleted &&
        (end == at || key_compare(txn->changes[end - 1].pair.key, txn->changes[end].pair.key) < 0))
        end++;
    return end - at;
}

static bool says_too_large(const char *text)
{
    return strstr(text, "too large") != NULL || strstr(text, "larger than max") != NULL;
}

/* Checks whether `run` deletions, from the index `at` on, can be sent as the deletion of one
 * range. They can if etcd has no other keys in that range. *ret_end is set to the range's end,
 * or is empty if they cannot. etcd must be at the previous revision. */
static bool find_range(struct mover *mover, struct portion *portion, const struct revision_txn *txn,
                       size_t at, size_t run, struct kv_bytes *ret_end)
{
    uint64_t skipped = at + run == txn->count ? txn->skipped : 0;
    struct kv_bytes last = skipped > 0
                               ? (struct kv_bytes){portion->last_key.data, portion->last_key.size}
                               : txn->changes[at + run - 1].pair.key;
    uint8_t *end = arena_alloc(&portion->arena, last.size + 1);
    int64_t count = 0;

    if (end == NULL)
        return mover_fail_memory(mover);
    memcpy(end, last.data, last.size);
    end[last.size] = 0;
    *ret_end = (struct kv_bytes){end, last.size + 1};
    if (!remote_count(&mover->remote, txn->changes[at].pair.key, *ret_end, &count) &&
        !says_too_large(mover->remote.text))
        return mover_fail_remote(mover);
    ret_end->size = (uint64_t)count == run + skipped ? ret_end->size : 0;
    return true;
}

/* Handles a revision that is too large for a txn. If the revision only deletes keys, this guesses
 * that it came from the end of a lease. The txn is then replaced with a revocation of the first
 * key's lease. The hashes of etcd's store and decree's are compared again later, which shows
 * whether the guess was right. */
static bool make_revocation(struct mover *mover, struct revision_txn *txn)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *response;

    request.key = remote_bytes(txn->changes[0].pair.key);
    response = remote_ask(&mover->remote, &request.base);
    if (response == NULL)
        return mover_fail_remote(mover);
    etcdserverpb__lease_revoke_request__init(&txn->revoke);
    txn->revoke.id = response->n_kvs == 1 && run_at(txn, 0) == txn->count ? response->kvs[0]->lease
                                                                          : 0;
    remote_free(response);
    /* Revoking the lease reproduces this revision only if the lease has as many keys as the
     * revision deletes. Check that only if the txn has all the deletions, because only then can it
     * be sent instead. */
    if (txn->revoke.id != 0 && txn->skipped == 0) {
        struct lease_row row = {.id = txn->revoke.id};

        if (!mover_call_for_leases(mover, LEASES_COUNT_KEYS,
                                   &(struct lease_rows){.all = &row, .count = 1}))
            return false;
        if ((uint64_t)row.number != txn->count)
            txn->revoke.id = 0;
    }
    if (txn->revoke.id != 0) {
        txn->request = &txn->revoke.base;
        mover->work.is_proven = false;
        return replay_note_revocation(mover, txn->revoke.id);
    }
    return txn->skipped == 0 ||
           mover_fail(mover, MOVER_GIVES_UP,
                      "the revision %" PRId64 " is too large for a txn of etcd" MOVER_RESTORE,
                      txn->changes[0].pair.mod_revision);
}

static bool make_txn(struct mover *mover, struct portion *portion, struct revision_txn *txn)
{
    struct arena *arena = &portion->arena;
    Etcdserverpb__RequestOp **ops = arena_alloc(arena,
                                                txn->count * sizeof(Etcdserverpb__RequestOp *));
    bool was_refused = txn->changes[0].pair.mod_revision == mover->work.bare_revision;
    struct kv_bytes end = {0};
    size_t count = 0;

    if (ops == NULL)
        return mover_fail_memory(mover);
    for (size_t at = 0, run; at < txn->count; at += run) {
        run = txn->changes[at].deleted ? run_at(txn, at) : 1;
        end.size = 0;
        if (((txn->count > FLAT_OPS_MAX && run >= RUN_MIN) || (was_refused && run > 1) ||
             (txn->skipped > 0 && at + run == txn->count)) &&
            !find_range(mover, portion, txn, at, run, &end))
            return false;
        for (size_t i = 0; i < (end.size > 0 ? 1 : run); i++)
            ops[count++] = op_of_change(arena, &txn->changes[at + i], end);
    }
    etcdserverpb__txn_request__init(&txn->txn);
    txn->txn.success = ops;
    txn->txn.n_success = nest(arena, ops, count);
    txn->request = &txn->txn.base;
    if (!was_refused)
        add_guards(txn);
    else if (txn->count == 1 && !txn->changes[0].deleted && ops[0] != NULL)
        txn->request = &ops[0]->request_put->base;
    if (arena->exhausted)
        return mover_fail_memory(mover);
    if ((txn->skipped > 0 && (end.size == 0 || portion->is_too_large)) ||
        ((count > FLAT_OPS_MAX || (was_refused && count > 1)) &&
         protobuf_c_message_get_packed_size(txn->request) > REQUEST_BYTES))
        return make_revocation(mover, txn);
    return true;
}

/* ---- sending ---- */

/* Returns the revision that one call has made in etcd, or 0 if it has made none. The call's request
 * nests the txns of successive revisions up to `last`, each in the else branch of the next. At most
 * one of them applies, and `message` is the response that shows which. */
static int64_t revision_made(const ProtobufCMessage *message, int64_t last)
{
    const Etcdserverpb__TxnResponse *response = (const void *)message;

    if (message->descriptor != &etcdserverpb__txn_response__descriptor)
        return last;
    for (; !response->succeeded; last--) {
        if (response->n_responses != 1 || response->responses[0]->response_case !=
                                              ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_TXN)
            return 0;
        response = response->responses[0]->response_txn;
    }
    return last;
}

static bool judge_refusal(struct mover *mover, const struct remote_call *call)
{
    struct mover_work *work = &mover->work;
    const char *text = call->wire.text;

    work->is_prepared = work->is_prepared && strstr(text, "corrupt cluster") == NULL;
    if (says_too_large(text) && work->bare_revision != work->position + 1)
        work->bare_revision = work->position + 1;
    else if (says_too_large(text) || strstr(text, "too many operations") != NULL ||
             strstr(text, "duplicate key") != NULL || strstr(text, "space exceeded") != NULL)
        return mover_fail(
            mover, MOVER_GIVES_UP,
            "etcd refuses the revision %" PRId64
            ": %s; raise its --max-request-bytes, --max-txn-ops or --quota-backend-bytes, and go back again",
            work->position + 1, text);
    return mover_fail(mover, MOVER_TRIES_AGAIN, "%s: Txn: %s", mover->remote.urls[mover->remote.at],
                      text[0] != '\0' ? text : mover->remote.text);
}

static bool fail_foreign_change(struct mover *mover, int64_t revision)
{
    return mover_fail(mover, MOVER_GIVES_UP,
                      "etcd has a change that decree lacks, at about revision %" PRId64
                      ": somebody has written to it, or a lease has ended there" MOVER_RESTORE,
                      revision);
}

/* Works out from the answers which revision etcd has reached, and sets work.position on success.
 * Each call carries the txns of several revisions, and `lasts` has the highest of them for each
 * call. */
static bool judge_answers(struct mover *mover, const struct remote_call *calls,
                          const int64_t *lasts, size_t count)
{
    struct mover_work *work = &mover->work;
    int64_t position = work->position, highest = 0;

    work->knows_position = false;
    for (size_t i = 0; i < count; i++) {
        const Etcdserverpb__TxnResponse *response = (const void *)calls[i].response;
        int64_t made;

        if (response == NULL)
            return judge_refusal(mover, &calls[i]);
        made = revision_made(calls[i].response, lasts[i]);
        if (made != 0 && made != response->header->revision)
            return fail_foreign_change(mover, response->header->revision);
        position += made != 0;
        highest = response->header->revision > highest ? response->header->revision : highest;
    }
    if (position == work->position || highest != position)
        return highest < lasts[count - 1]
                   ? fail_foreign_change(mover, highest)
                   : mover_fail(mover, MOVER_TRIES_AGAIN, "etcd is further than expected");
    work->position = position;
    work->knows_position = true;
    return true;
}

/* Returns true if this change deletes a key that an earlier change, from `start` on, has created.
 * A compare then cannot tell the time before the creation from the time after the deletion. */
static bool ends_passing_key(const struct kv_change *start, const struct kv_change *change)
{
    for (const struct kv_change *earlier = start; change->deleted && earlier < change; earlier++)
        if (earlier->pair.version == 1 && key_compare(earlier->pair.key, change->pair.key) == 0)
            return true;
    return false;
}

struct chain_link {
    Etcdserverpb__TxnRequest txn;
    Etcdserverpb__RequestOp earlier, *earlier_list; /* This is the else branch. */
};

/* Joins the txns into one request, in which each is the else branch of the next. Returns NULL when out of memory. */
static const ProtobufCMessage *make_chain(struct arena *arena, const struct revision_txn *txns,
                                          size_t count)
{
    struct chain_link *links;

    if (count == 1)
        return txns[0].request;
    links = arena_alloc(arena, count * sizeof(*links));
    for (size_t i = 0; links != NULL && i < count; i++) {
        links[i].txn = txns[i].txn;
        if (i == 0)
            continue;
        etcdserverpb__request_op__init(&links[i].earlier);
        links[i].earlier.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
        links[i].earlier.request_txn = &links[i - 1].txn;
        links[i].earlier_list = &links[i].earlier;
        links[i].txn.failure = &links[i].earlier_list;
        links[i].txn.n_failure = 1;
    }
    return links != NULL ? &links[count - 1].txn.base : NULL;
}

struct load {
    size_t revisions, ops, bytes;
};

static struct load load_with(struct load load, const struct kv_change *changes, size_t count)
{
    load.revisions++;
    load.ops += count > COMPARES_MAX ? count : COMPARES_MAX;
    for (size_t i = 0; i < count; i++)
        load.bytes += kv_change_bytes_max(&changes[i]) + COMPARES_MAX * changes[i].pair.key.size;
    return load;
}

struct window {
    struct revision_txn *txns;
    size_t count;
    /* Each revision has a call, and each chain but the first has a spare one. */
    size_t calls, calls_max;
    struct load chain; /* the load of the last chain */
    size_t chain_revisions_max;
    bool has_passing_key;
    bool is_full; /* The window ends only because of calls_max. */
};

/* Returns true if `times` such loads fit into a chain. etcd counts the ops of nested txns together
 * against its limit. */
static bool load_fits(const struct window *window, struct load load, size_t times)
{
    return times * load.revisions <= window->chain_revisions_max &&
           times * load.ops <= FLAT_OPS_MAX && times * load.bytes <= CHAIN_BYTES;
}

/* A revision with many changes or bytes is sent alone. make_txn() may have to ask etcd about it,
 * which needs an etcd at the previous revision. */
static bool is_lone(const struct mover *mover, const struct revision_txn *txn)
{
    struct load load = load_with((struct load){0}, txn->changes, txn->count);

    return load.ops > FLAT_OPS_MAX || load.bytes > LONE_BYTES ||
           txn->changes[0].pair.mod_revision == mover->work.bare_revision;
}

/* Begins a chain with this txn, and with as many earlier ones as fill it by half. */
static void begin_chain(struct window *window, struct revision_txn *txn)
{
    window->chain = load_with((struct load){0}, txn->changes, txn->count);
    for (txn->chain_at = window->count; txn->chain_at > 0; txn->chain_at--) {
        const struct revision_txn *earlier = &window->txns[txn->chain_at - 1];
        struct load longer = load_with(window->chain, earlier->changes, earlier->count);

        if (!load_fits(window, longer, 2))
            break;
        window->chain = longer;
    }
}

/* Gives a further txn a chain and its calls. Returns false if it has to wait for the next window. */
static bool window_admit(struct window *window, struct revision_txn *txn)
{
    const struct kv_change *start = window->txns[0].changes;
    size_t calls = window->calls + 1;

    window->chain = load_with(window->chain, txn->changes, txn->count);
    txn->chain_at = txn[-1].chain_at;
    if (!load_fits(window, window->chain, 1)) {
        begin_chain(window, txn);
        calls++;
    }
    for (size_t i = 0; i < txn->count; i++)
        window->has_passing_key |= ends_passing_key(start, &txn->changes[i]);
    window->is_full = calls > window->calls_max;
    if (window->is_full || (size_t)(txn->changes - start) > WINDOW_CHANGES_MAX ||
        (window->has_passing_key && txn->chain_at > 0) || ends_passing_key(start, txn->before))
        return false;
    window->calls = calls;
    return true;
}

/* Builds the txns for the next revisions, from the change `at` on. */
static bool make_window(struct mover *mover, struct portion *portion, size_t at,
                        struct window *window)
{
    for (size_t end = at; at < portion->count; at = end) {
        struct revision_txn *txn = &window->txns[window->count];
        const struct kv_change *first = &portion->changes[at];

        while (end < portion->count &&
               portion->changes[end].pair.mod_revision == first->pair.mod_revision)
            end++;
        *txn = (struct revision_txn){.changes = first,
                                     .count = end - at,
                                     .before = at > 0 ? first - 1 : NULL,
                                     .skipped = end == portion->count ? portion->skipped : 0};
        if (window->count > 0 &&
            (is_lone(mover, txn - 1) || is_lone(mover, txn) ||
             replay_may_correct_leases(mover, portion, at, end) || !window_admit(window, txn)))
            break;
        if (window->count == 0) {
            begin_chain(window, txn);
            window->calls = 1;
            if (!replay_correct_leases(mover, portion, at, end))
                return false;
        }
        replay_note_changes(mover, portion, at, end);
        if (!make_txn(mover, portion, txn))
            return false;
        window->count++;
    }
    return true;
}

/* Gives each call its chain, and sets `lasts` to the highest revision of each. */
static void make_calls(struct arena *arena, const struct window *window, struct remote_call *calls,
                       int64_t *lasts)
{
    size_t at = 0;

    for (size_t first = 0, end; first < window->count; first = end) {
        size_t chain_at = window->txns[first].chain_at;
        const ProtobufCMessage *chain;

        for (end = first + 1; end < window->count && window->txns[end].chain_at == chain_at;)
            end++;
        chain = make_chain(arena, &window->txns[chain_at], end - chain_at);
        for (size_t left = end - first + (first > 0); left > 0; left--, at++) {
            calls[at].request = chain;
            lasts[at] = window->txns[end - 1].changes[0].pair.mod_revision;
        }
    }
    assert(at == window->calls);
}

/* Returns the most calls that the next window may have. It is shorter if the pause ends soon. */
static size_t window_calls_max(const struct mover *mover)
{
    const struct link_port *link = &mover->remote.link;
    uint64_t calls = mover->work.window_calls * remote_left_ms(&mover->remote, WINDOW_MS) /
                     WINDOW_MS;

    return (size_t)min_u64(max_u64(calls, WINDOW_CALLS_MIN), link->calls_max(link->context));
}

/* Adapts the length of windows. If many calls did nothing, the next window is up to half
 * shorter. Otherwise it is to take WINDOW_MS. It doubles at most, and grows slowly once
 * calls were wasted, because they cost etcd as much as the others. */
static void fit_window(struct mover_work *work, const struct window *window, size_t made,
                       uint64_t took_ms)
{
    uint64_t least_ms = work->has_wasted_calls ? WINDOW_MS / 8 * 7 : WINDOW_MS / 2;

    work->has_quick_syncs |= made > 0 && took_ms < QUICK_WINDOW_MS;
    if (8 * made < 7 * window->count) {
        work->window_calls = max_u64(window->calls * made / window->count, window->calls / 2);
        work->has_wasted_calls = true;
    } else if (window->is_full || took_ms > WINDOW_MS) {
        work->window_calls = window->calls_max * WINDOW_MS / max_u64(took_ms, least_ms);
    }
}

/* Sends etcd many revisions at once, beginning with the change at the index `at`. etcd must be
 * at the revision before that change. */
static bool send_window(struct mover *mover, struct portion *portion, size_t at)
{
    struct arena *arena = &portion->arena;
    struct window window = {.calls_max = window_calls_max(mover),
                            .chain_revisions_max = mover->work.has_quick_syncs
                                                       ? SHORT_CHAIN_REVISIONS
                                                       : LONG_CHAIN_REVISIONS};
    struct remote_call *calls = arena_alloc(arena, window.calls_max * sizeof(*calls));
    int64_t *lasts = arena_alloc(arena, window.calls_max * sizeof(*lasts));
    int64_t position = mover->work.position;
    uint64_t began_ms;
    bool is_fine;

    /* The txn after the last one is begun before it is turned away. */
    window.txns = arena_alloc(arena, (window.calls_max + 1) * sizeof(*window.txns));
    if (arena->exhausted)
        return mover_fail_memory(mover);
    if (!make_window(mover, portion, at, &window))
        return false;
    make_calls(arena, &window, calls, lasts);
    if (arena->exhausted)
        return mover_fail_memory(mover);
    began_ms = mover_now_ms(mover);
    (void)remote_act_in_order(&mover->remote, calls, window.calls);
    is_fine = judge_answers(mover, calls, lasts, window.calls);
    remote_release(calls, window.calls);
    arena_reset(arena);
    fit_window(&mover->work, &window, (size_t)(mover->work.position - position),
               mover_now_ms(mover) - began_ms);
    return is_fine;
}

static uint64_t delay_of(const struct mover *mover)
{
    uint64_t gap_us = mover->work.pace.gap_us;

    return gap_us == 0 ? 0 : MIGRATION_GAP | gap_us;
}

bool replay_limit_ahead(struct mover *mover)
{
    struct mover_work *work = &mover->work;
    uint64_t began_ms = mover_now_ms(mover);
    int64_t revision = mover->revision;

    if (work->limited_until_ms != 0)
        return true;
    for (uint64_t now_ms; (now_ms = mover_now_ms(mover)) < began_ms + AHEAD_WATCH_MS;) {
        mover_rest(mover, began_ms + AHEAD_WATCH_MS - now_ms);
        if (!mover_is_current(mover))
            return false;
    }
    if ((uint64_t)(mover->revision - revision) * 1000 <=
        AHEAD_PER_SECOND * (mover_now_ms(mover) - began_ms))
        return true;
    work->pace.gap_us = AHEAD_GAP_US;
    work->limited_until_ms = mover_now_ms(mover) + AHEAD_KEPT_MS;
    mover->progress.slowed_ms = migration_longest_delay_ms(&mover->state);
    return mover_propose(mover, MIGRATION_HOLD, mover->state.floor, delay_of(mover), 0,
                         (struct kv_bytes){0});
}

/* Slows decree's writers down if etcd cannot keep up with them. decree keeps compacted history for
 * as long as etcd lacks it, so this function also raises migration.floor, to free the part that
 * etcd has received. */
static bool keep_pace(struct mover *mover)
{
    struct pace *pace = &mover->work.pace;
    int64_t position = mover->work.position;

    mover->progress.etcd_revision = position;
    if (mover->state.phase != MIGRATION_RETURNING || mover->work.has_last_delay ||
        mover_now_ms(mover) < pace->at_ms + PACE_MS)
        return true;
    pace_update(pace, mover_now_ms(mover), position, mover->revision);
    if (pace->is_hopeless)
        return mover_fail(mover, MOVER_GIVES_UP,
                          "etcd cannot catch up: it takes %" PRIu64
                          " revisions a second, and the writers make %" PRIu64
                          " although each write waits up to %" PRIu64
                          " ms; stop some writers, or let writes wait longer "
                          "with --max-pause",
                          pace->sent, pace->written, migration_longest_delay_ms(&mover->state));
    mover->work.limited_until_ms = mover_now_ms(mover) + LIMIT_KEPT_MS;
    mover->progress.left_ms = pace->left_ms;
    mover->progress.limit_per_second = pace_limit(pace);
    if (pace->gap_us > 0)
        mover->progress.slowed_ms = migration_longest_delay_ms(&mover->state);
    return mover_propose(mover, MIGRATION_HOLD, (uint64_t)position + 1, delay_of(mover), 0,
                         (struct kv_bytes){0}) &&
           mover_note(mover, mover->progress.activity);
}

static bool send_portion(struct mover *mover, struct portion *portion)
{
    size_t at = 0;

    while (mover->work.position < portion->last) {
        while (portion->changes[at].pair.mod_revision <= mover->work.position)
            at++;
        if (!send_window(mover, portion, at) || !keep_pace(mover))
            return false;
    }
    return true;
}

bool replay_up_to(struct mover *mover, int64_t revision)
{
    bool is_fine = true;

    while (is_fine && mover->work.position < revision) {
        struct portion portion = {.first = mover->work.position + 1, .last = revision};

        arena_init(&portion.arena, SIZE_MAX / 2);
        is_fine = portion_read(mover, &portion) && replay_grant_leases(mover, &portion) &&
                  send_portion(mover, &portion);
        arena_release(&portion.arena);
        byte_buffer_release(&portion.bytes);
        byte_buffer_release(&portion.last_key);
        lease_rows_release(&portion.leases);
        free(portion.changes);
    }
    return is_fine;
}
