/* SPDX-License-Identifier: MIT */
/* replay.c -- sends each of decree's revisions to etcd as one txn, so that revisions and versions come out equal.
 *
 * A txn takes effect only if etcd is at the revision before it. It compares a key of that revision, which fails if etcd is not there
 * yet. And it compares one of its own keys with the state before, which fails if etcd is further. So a txn that comes twice
 * does no harm. A read at the revision before would be a simpler guard, but most versions of etcd
 * check it only on the member that answers, and the others would apply the txn.
 *
 * Calls that are under way together reach etcd's log in any order. So the txns of a window of small revisions are chained by their
 * else branches, the latest first, and the chain is sent once for each of them. Each copy makes whichever revision is next.
 *
 * etcd takes 128 ops in a txn, and 1.5 MiB. A larger revision has nested txns, and a large deletion is sent as what it was: the
 * deletion of a range, or the end of a lease.
 */
#include <inttypes.h>

#include "arena.h"
#include "array.h"
#include "index_leaf.h"
#include "kv_mend.h"
#include "kv_walk.h"
#include "mover_inside.h"

#define REVISIONS_MAX 256u                  /* of a portion */
#define PORTION_BYTES ((size_t)1 << 20)     /* after which it ends with its revision */
#define DELETED_BYTES_MAX ((size_t)2 << 20) /* of a revision; further deletions are only counted */
#define REQUEST_BYTES ((size_t)1 << 20)     /* that etcd surely takes */
#define CHANGES_PER_LOOK 1024u
#define FLAT_OPS_MAX 120u
#define NESTED_OPS 32u /* three levels of them stay below etcd's limit */
#define WINDOW_REVISIONS 16u
#define WINDOW_BYTES ((size_t)48 << 10) /* of a chain */
#define COMPARES_MAX 3u
#define RUN_MIN 64u
#define STAND_IN_SECONDS 60 /* of a lease that has ended in decree by now */
#define PACE_MS 500u
#define DELAY_MS_MAX 512u
#define RESTORE "; go back to an etcd that is restored from a new snapshot of decree"

/* ---- the changes of some revisions ---- */

struct portion {
    int64_t first, last; /* revisions; last is lowered to what the portion has */
    struct byte_buffer
        bytes; /* CHANGEs; the first may be of the revision before, without its value */
    struct kv_walk walk;
    int64_t main;
    size_t main_at, key_at,
        key_size;     /* in bytes: where that revision begins, and the key of its last deletion */
    uint64_t skipped; /* deletions of the last revision that follow those in bytes */
    struct byte_buffer last_key; /* of these */
    bool is_pinned, has_place, is_over, is_abandoned, is_spoiled, is_lost, is_too_large;

    struct kv_change *changes;
    size_t count, room;
    struct arena arena;
};

static void portion_append(struct portion *portion, const struct kv_change *change)
{
    uint8_t *room = byte_buffer_reserve(&portion->bytes, kv_change_bytes_max(change));
    struct writer writer;

    if (room == NULL)
        return;
    writer_init(&writer, room, kv_change_bytes_max(change));
    kv_change_write(&writer, change);
    byte_buffer_grew(&portion->bytes, (size_t)(writer.at - room));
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
    uint64_t spoiled = kv_spoiled_reads(view->kv);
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
    portion->is_spoiled |= kv_spoiled_reads(view->kv) != spoiled;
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
    if (portion->is_spoiled)
        return mover_fail(mover, MOVER_TRIES_AGAIN,
                          "a slab file of this member is damaged; see its log");
    if (portion->is_lost || portion->main == 0)
        return mover_fail(mover, MOVER_GIVES_UP,
                          "decree has compacted the revision %" PRId64 ", which etcd lacks" RESTORE,
                          portion->first);
    portion->last = portion->main;
    reader_init(&reader, portion->bytes.data, portion->bytes.size);
    while (reader_left(&reader) > 0)
        if (!ARRAY_RESERVE(portion->changes, portion->room, portion->count + 1, 256) ||
            !kv_change_read(&reader, &portion->changes[portion->count++]))
            return mover_fail_memory(mover);
    return true;
}

/* ---- leases ---- */

static void look_at_times(void *argument, const struct member_view *view)
{
    struct lease_rows *rows = argument;
    struct kv_lease lease;

    for (size_t i = 0; i < rows->count; i++)
        if (kv_lease(view->kv, rows->all[i].id, &lease))
            rows->all[i].number = lease.granted;
}

static bool grant_leases(struct mover *mover, const struct portion *portion)
{
    struct lease_rows rows = {0};
    bool is_done = true;

    for (size_t i = 0; is_done && i < portion->count; i++) {
        const struct kv_pair *pair = &portion->changes[i].pair;

        if (pair->lease != 0 && pair->mod_revision >= portion->first &&
            lease_rows_find(&mover->leases, pair->lease) == NULL)
            is_done = lease_rows_add(&rows, pair->lease, STAND_IN_SECONDS) ||
                      mover_fail_memory(mover);
    }
    lease_rows_sort(&rows);
    if (is_done && rows.count > 0)
        is_done = mover_visit(mover, look_at_times, &rows) &&
                  mover_call_for_leases(mover, LEASES_GRANT, &rows);
    for (size_t i = 0; is_done && i < rows.count; i++)
        is_done = lease_rows_add(&mover->leases, rows.all[i].id, 0) || mover_fail_memory(mover);
    if (rows.count > 0)
        lease_rows_sort(&mover->leases);
    lease_rows_release(&rows);
    return is_done;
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
    const struct kv_change
        *before; /* a change of the revision before; NULL: none is needed or known */
    uint64_t skipped;
    Etcdserverpb__TxnRequest txn;
    Etcdserverpb__Compare compares[COMPARES_MAX], *compare_list[COMPARES_MAX];
    Etcdserverpb__RequestOp earlier, *earlier_list; /* the else branch */
    Etcdserverpb__LeaseRevokeRequest revoke;
    const ProtobufCMessage *request;
};

/* Returns NULL when out of memory; the arena then says so. */
static struct op *op_new(struct arena *arena, Etcdserverpb__RequestOp__RequestCase kind)
{
    struct op *op = arena_alloc(arena, sizeof(*op));

    if (op == NULL)
        return NULL;
    etcdserverpb__request_op__init(&op->op);
    op->op.request_case = kind;
    op->op.request_txn = &op->u.txn; /* and so each member of the union */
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

/* Groups the ops into nested txns, in place, until they are few. Returns their number. */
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
    compare->version = number; /* and so each member of the union */
    txn->compare_list[txn->txn.n_compare++] = compare;
    txn->txn.compare = txn->compare_list;
}

/* A key that exists and is older than the revision has not been changed by it, now or ever. A key that is missing could have been
 * deleted again; then no compare can tell the two states apart, and only remote_act() stops a txn that comes late. */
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

/* The number of deletions of rising keys from this change on. */
static size_t run_at(const struct revision_txn *txn, size_t at)
{
    size_t end = at;

    while (
        end < txn->count && txn->changes[end].deleted &&
        (end == at || key_compare(txn->changes[end - 1].pair.key, txn->changes[end].pair.key) < 0))
        end++;
    return end - at;
}

/* etcd is at the revision before. Sets the end of the range that has just the keys of the run; empty if there is none. */
static bool find_range(struct mover *mover, struct portion *portion, const struct revision_txn *txn,
                       size_t at, size_t run, struct kv_bytes *ret_end)
{
    uint64_t skipped = at + run == txn->count ? txn->skipped : 0;
    struct kv_bytes last = skipped > 0
                               ? (struct kv_bytes){portion->last_key.data, portion->last_key.size}
                               : txn->changes[at + run - 1].pair.key;
    uint8_t *end = arena_alloc(&portion->arena, last.size + 1);
    int64_t count;

    if (end == NULL)
        return mover_fail_memory(mover);
    memcpy(end, last.data, last.size);
    end[last.size] = 0;
    *ret_end = (struct kv_bytes){end, last.size + 1};
    if (!remote_count(&mover->remote, txn->changes[at].pair.key, *ret_end, &count))
        return mover_fail_remote(mover);
    ret_end->size = (uint64_t)count == run + skipped ? ret_end->size : 0;
    return true;
}

/* For a revision that is too large for a txn. The hash shows later whether the guess was right. */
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
    if (txn->revoke.id != 0)
        txn->request = &txn->revoke.base;
    mover->work.is_proven = mover->work.is_proven && txn->revoke.id == 0;
    return txn->revoke.id != 0 || txn->skipped == 0 ||
           mover_fail(mover, MOVER_GIVES_UP,
                      "the revision %" PRId64 " is too large for a txn of etcd" RESTORE,
                      txn->changes[0].pair.mod_revision);
}

static bool make_txn(struct mover *mover, struct portion *portion, struct revision_txn *txn)
{
    struct arena *arena = &portion->arena;
    Etcdserverpb__RequestOp **ops = arena_alloc(arena,
                                                txn->count * sizeof(Etcdserverpb__RequestOp *));
    struct kv_bytes end = {0};
    size_t count = 0;

    if (ops == NULL)
        return mover_fail_memory(mover);
    for (size_t at = 0, run; at < txn->count; at += run) {
        run = txn->changes[at].deleted ? run_at(txn, at) : 1;
        end.size = 0;
        if (txn->count > FLAT_OPS_MAX &&
            (run >= RUN_MIN || (txn->skipped > 0 && at + run == txn->count)) &&
            !find_range(mover, portion, txn, at, run, &end))
            return false;
        for (size_t i = 0; i < (end.size > 0 ? 1 : run); i++)
            ops[count++] = op_of_change(arena, &txn->changes[at + i], end);
    }
    etcdserverpb__txn_request__init(&txn->txn);
    txn->txn.success = ops;
    txn->txn.n_success = nest(arena, ops, count);
    add_guards(txn);
    txn->request = &txn->txn.base;
    if (arena->exhausted)
        return mover_fail_memory(mover);
    if ((txn->skipped > 0 && (end.size == 0 || portion->is_too_large)) ||
        (count > FLAT_OPS_MAX && protobuf_c_message_get_packed_size(txn->request) > REQUEST_BYTES))
        return make_revocation(mover, txn);
    return true;
}

/* ---- sending ---- */

/* Returns the revision that a copy of the chain was meant to make when it ran, or 0 if none of its txns did. */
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

/* last is the window's last revision. */
static bool judge_answer(struct mover *mover, const struct remote_call *call, int64_t last)
{
    struct mover_work *work = &mover->work;
    int64_t made = call->response != NULL ? revision_made(call->response, last) : 0;
    int64_t reached = call->response != NULL
                          ? ((const Etcdserverpb__TxnResponse *)call->response)->header->revision
                          : 0;

    if (made != 0 && made == reached)
        return true;
    work->knows_position = false;
    if (made != 0 || (call->response != NULL && reached < last))
        return mover_fail(mover, MOVER_GIVES_UP,
                          "etcd has a change that decree lacks, at about revision %" PRId64
                          ": a client with root's rights has "
                          "written to it, or a lease has ended there" RESTORE,
                          reached);
    if (call->response != NULL)
        return mover_fail(mover, MOVER_TRIES_AGAIN, "etcd is further than expected");
    work->is_prepared = work->is_prepared && strstr(call->wire.text, "corrupt cluster") == NULL;
    if (strstr(call->wire.text, "too large") != NULL ||
        strstr(call->wire.text, "larger than max") != NULL ||
        strstr(call->wire.text, "too many operations") != NULL ||
        strstr(call->wire.text, "duplicate key") != NULL ||
        strstr(call->wire.text, "space exceeded") != NULL)
        return mover_fail(mover, MOVER_GIVES_UP,
                          "etcd refuses the revision %" PRId64
                          ": %s; raise its --max-request-bytes, --max-txn-ops or "
                          "--quota-backend-bytes, and go back again",
                          work->position + 1, call->wire.text);
    return mover_fail(mover, MOVER_TRIES_AGAIN, "%s: Txn: %s", mover->remote.urls[mover->remote.at],
                      call->wire.text[0] != '\0' ? call->wire.text : mover->remote.text);
}

/* A missing key shows that its deletion has come only if the key exists at the start of the window and all through it. */
static bool shows_its_revision(const struct kv_change *start, const struct kv_change *change)
{
    for (const struct kv_change *earlier = start; change->deleted && earlier < change; earlier++)
        if (key_compare(earlier->pair.key, change->pair.key) == 0)
            return false;
    return true;
}

static void chain(struct revision_txn *txn, struct revision_txn *earlier)
{
    etcdserverpb__request_op__init(&txn->earlier);
    txn->earlier.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_TXN;
    txn->earlier.request_txn = &earlier->txn;
    txn->earlier_list = &txn->earlier;
    txn->txn.failure = &txn->earlier_list;
    txn->txn.n_failure = 1;
}

/* Returns the number of txns, or 0 after a failure. The ops of nested txns add up in etcd's limit, so a revision with many changes
 * stays alone. */
static size_t make_window(struct mover *mover, struct portion *portion, size_t at,
                          struct revision_txn *txns)
{
    size_t count = 0, ops = 0, bytes = 0;

    for (size_t end = at; at < portion->count && count < WINDOW_REVISIONS; at = end) {
        const struct kv_change *first = &portion->changes[at];

        for (; end < portion->count &&
               portion->changes[end].pair.mod_revision == first->pair.mod_revision;
             end++)
            bytes += kv_change_bytes_max(&portion->changes[end]) +
                     COMPARES_MAX * portion->changes[end].pair.key.size;
        ops += end - at > COMPARES_MAX ? end - at : COMPARES_MAX;
        if (count > 0 && (ops > FLAT_OPS_MAX || bytes > WINDOW_BYTES ||
                          !shows_its_revision(txns[0].changes, first - 1)))
            break;
        txns[count] = (struct revision_txn){.changes = first,
                                            .count = end - at,
                                            .before = at > 0 ? first - 1 : NULL,
                                            .skipped = end == portion->count ? portion->skipped
                                                                             : 0};
        if (!make_txn(mover, portion, &txns[count]))
            return 0;
        if (count > 0)
            chain(&txns[count], &txns[count - 1]);
        count++;
    }
    return count;
}

/* etcd is at the revision before the change `at`. */
static bool send_window(struct mover *mover, struct portion *portion, size_t at)
{
    struct revision_txn txns[WINDOW_REVISIONS];
    struct remote_call calls[WINDOW_REVISIONS];
    size_t count = make_window(mover, portion, at, txns);
    int64_t last = mover->work.position + (int64_t)count;
    bool is_fine = true;

    if (count == 0 || !mover_may_act(mover))
        return false;
    for (size_t i = 0; i < count; i++)
        calls[i].request = txns[count - 1].request;
    (void)remote_act(&mover->remote, calls, count);
    for (size_t i = 0; i < count && is_fine; i++)
        is_fine = judge_answer(mover, &calls[i], last);
    remote_release(calls, count);
    arena_reset(&portion->arena);
    if (is_fine)
        mover->work.position = last;
    return is_fine;
}

/* etcd takes one txn after the other, which may be slower than decree's clients write. Then these are delayed. The floor follows
 * etcd, so that compactions free what it has. */
static bool keep_pace(struct mover *mover)
{
    struct mover_work *work = &mover->work;
    int64_t sent = work->position - work->paced_position,
            written = mover->revision - work->paced_revision;
    uint64_t delay_ms = mover->state.delay_ms;

    mover->progress.etcd_revision = work->position;
    if (mover->state.phase != MIGRATION_RETURNING || mover_now_ms(mover) < work->paced_ms + PACE_MS)
        return true;
    if (work->paced_ms != 0 && written > sent / 3 * 2 &&
        mover->revision - work->position > (int64_t)REMOTE_BATCH)
        delay_ms = delay_ms == 0 ? 4 : delay_ms < DELAY_MS_MAX ? 2 * delay_ms : delay_ms;
    else if (written < sent / 4)
        delay_ms /= 2;
    work->paced_ms = mover_now_ms(mover);
    work->paced_position = work->position;
    work->paced_revision = mover->revision;
    return mover_propose(mover, MIGRATION_HOLD, (uint64_t)work->position + 1, delay_ms, 0,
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
        is_fine = portion_read(mover, &portion) && grant_leases(mover, &portion) &&
                  send_portion(mover, &portion);
        arena_release(&portion.arena);
        byte_buffer_release(&portion.bytes);
        byte_buffer_release(&portion.last_key);
        free(portion.changes);
    }
    return is_fine;
}
