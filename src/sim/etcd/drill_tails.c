/* SPDX-License-Identifier: MIT */
/* drill_tails.c -- looks for the writes that the database of a crashed etcd lacks (the checker
 * "tails"); see drill.h and etcd_tail.h.
 *
 * The run's commands are written as etcd's Raft log, with changes of leader and a torn end. The
 * database is the store after some of them. The model knows the first later command that has changed
 * anything. The search must find that command, and must not report a plain request that had no
 * effect.
 */
#include "drill.h"

#include "arithmetic.h"
#include "byte_order.h"
#include "etcd_fakes.h"
#include "etcd_tail.h"

#define ENTRIES_MAX 8u

enum { RECORD_IDENTITY = 1, RECORD_ENTRY, RECORD_STATE, RECORD_SEED, RECORD_SNAPSHOT };

struct raft_log {
    struct drill *drill;
    struct byte_buffer file;
    struct crc32c crc;
    int64_t term;
};

/* ---- the truth ---- */

static bool step_has_effect(const struct model *model, size_t at)
{
    const struct model_step *step = &model->steps[at], *before = step - 1;

    return step->revision != before->revision || step->compacted != before->compacted ||
           step->rights->revision != before->rights->revision ||
           step->rights->is_enabled != before->rights->is_enabled ||
           model_lease_at(model, step->op->lease, at) !=
               model_lease_at(model, step->op->lease, at - 1);
}

/* Returns true if etcd's database file alone cannot show whether etcd refused this request. Even
 * if the request had no effect, etcd_tail_count() may then count it as a write that is in the
 * Raft log but missing from the database. */
static bool step_is_unclear(const struct model_step *step)
{
    return step->rights->is_enabled || step->op->kind == COMMAND_AUTH ||
           step->error == KV_COMPACTED;
}

/* ---- writing the log ---- */

/* Appends drill->out as the data of a record. */
static void log_add_record(struct raft_log *log, int64_t type)
{
    static const uint8_t zeros[8];
    struct byte_buffer *out = &log->drill->out;
    uint64_t head, padding;

    if (out->size > 0)
        crc32c_add(&log->crc, out->data, out->size);
    pb_wrap(out, 3, 0);
    pb_number(out, 1, type);
    pb_number(out, 2, log->crc.sum);
    padding = (8 - out->size % 8) % 8;
    head = little_endian(out->size | (padding != 0 ? (0x80 | padding) << 56 : 0));
    byte_buffer_append(&log->file, &head, sizeof(head));
    byte_buffer_append(&log->file, out->data, out->size);
    byte_buffer_append(&log->file, zeros, (size_t)padding);
    out->size = 0;
}

/* Returns the op's field in etcd's InternalRaftRequest, or 0 if etcd has no such request. */
static unsigned request_field(const struct model_op *op)
{
    static const unsigned of_kinds[COMMAND_AUTH] = {
        [COMMAND_PUT] = 4,     [COMMAND_DELETE_RANGE] = 5, [COMMAND_TXN] = 6,
        [COMMAND_COMPACT] = 7, [COMMAND_LEASE_GRANT] = 8,  [COMMAND_LEASE_REVOKE] = 9};
    static const unsigned of_actions[AUTH_LOGIN + 1] = {[AUTH_ENABLE] = 1000,
                                                        [AUTH_DISABLE] = 1011,
                                                        [AUTH_USER_ADD] = 1100,
                                                        [AUTH_USER_DELETE] = 1101,
                                                        [AUTH_USER_SET_PASSWORD] = 1103,
                                                        [AUTH_USER_GRANT_ROLE] = 1104,
                                                        [AUTH_USER_REVOKE_ROLE] = 1105,
                                                        [AUTH_ROLE_ADD] = 1200,
                                                        [AUTH_ROLE_DELETE] = 1201,
                                                        [AUTH_ROLE_GRANT] = 1203,
                                                        [AUTH_ROLE_REVOKE] = 1204};

    return op->kind == COMMAND_AUTH ? of_actions[op->action] : of_kinds[op->kind];
}

static void log_add_entry(struct raft_log *log, size_t index, const struct model_op *op,
                          struct model_caller caller)
{
    struct byte_buffer *out = &log->drill->out;
    size_t from;

    if (request_field(op) != 0) {
        (void)pb_request(out, op, false);
        pb_wrap(out, request_field(op), 0);
    }
    from = out->size;
    pb_string(out, 2,
              caller.user == MODEL_NOBODY
                  ? ""
                  : model_user_name(caller.user < MODEL_NAMES ? caller.user : MODEL_ROOT));
    pb_number(out, 3, (int64_t)caller.revision);
    pb_wrap(out, 100, from);
    pb_wrap(out, 4, 0);
    pb_number(out, 2, log->term);
    pb_number(out, 3, (int64_t)index);
    log_add_record(log, RECORD_ENTRY);
}

/* Adds a put that the cluster has never committed. */
static void log_add_stray(struct raft_log *log, size_t index)
{
    log_add_entry(log, index, drill_put(log->drill, "stray", 1200), (struct model_caller){0});
    log->term++;
}

static void log_add_step(struct raft_log *log, size_t at)
{
    const struct model *model = log->drill->model;
    struct model_op op = *model->steps[at].op;

    if (drill_one_in(log->drill, 8))
        log_add_stray(log, at);
    if (op.kind == COMMAND_LEASE_EXPIRE && step_has_effect(model, at))
        op.kind = COMMAND_LEASE_REVOKE;
    log_add_entry(log, at, &op, model->steps[at].caller);
}

static void log_write(struct raft_log *log, size_t first, size_t last)
{
    struct drill *drill = log->drill;

    log->file.size = 0;
    log->crc.sum = 0;
    log_add_record(log, RECORD_SEED);
    pb_number(&drill->out, 1, 1);
    log_add_record(log, RECORD_IDENTITY);
    pb_number(&drill->out, 1, (int64_t)first - 1);
    pb_number(&drill->out, 2, log->term);
    log_add_record(log, RECORD_SNAPSHOT);
    for (size_t at = first; at <= last; at++)
        log_add_step(log, at);
    pb_number(&drill->out, 3, (int64_t)last);
    log_add_record(log, RECORD_STATE);
    if (drill_one_in(drill, 2))
        return;
    log_add_stray(log, last + 1);
    if (drill_one_in(drill, 2))
        log->file.size -= (size_t)random_between(&drill->prng, 1, 1200);
    else
        memset(log->file.data + (log->file.size / FS_SECTOR_BYTES - 1) * FS_SECTOR_BYTES, 0,
               FS_SECTOR_BYTES);
}

/* ---- the checker ---- */

static int log_read_payload(void *context, const struct etcd_wal_entry *entry,
                            struct kv_bytes *ret_payload)
{
    *ret_payload = (struct kv_bytes){((struct raft_log *)context)->file.data + entry->at,
                                     entry->size};
    return 0;
}

/* Checks which write etcd_tail_count() reports as the first that is in etcd's log but not in its
 * database. The database records the index of the last entry that it has applied. But etcd 3.4 does
 * not update that index when it changes leases. So with 3.4 the search may skip a grant or a
 * revocation that a later one undoes, and only the other writes are checked. */
static void tails_judge(struct drill *drill, const struct etcd_tail_options *options, size_t last)
{
    struct etcd_tail tail = {0};
    bool is_known = true;

    if (etcd_tail_needs_keys(options))
        drill_expect(drill, etcd_tail_count(options, &tail) == 0,
                     "a log is refused; expected a count");
    for (size_t at = (size_t)options->position.index + 1; at <= last; at++) {
        const struct model_step *step = &drill->model->steps[at];
        bool has_effect = step_has_effect(drill->model, at);

        if (at == tail.first) {
            drill_expect(drill, has_effect || !is_known || step_is_unclear(step),
                         "\"%.200s\" counts as a missing write; expected that it has no effect",
                         step->request);
            return;
        }
        if (!options->position.is_exact && step->op->lease != 0 &&
            step->revision == step[-1].revision)
            is_known = false;
        else
            drill_expect(drill, !has_effect,
                         "\"%.200s\" is overlooked; expected that it counts as a missing write",
                         step->request);
    }
    drill_expect(drill, tail.count == 0,
                 "a write outside the log counts as missing; expected none");
}

static void tails_round(struct raft_log *log, const struct kv *kv, size_t applied, size_t last)
{
    struct drill *drill = log->drill;
    struct etcd_wal wal;
    struct etcd_tail_options options = {
        .wal = &wal, .payloads = {log, log_read_payload}, .position.index = applied, .kv = kv};
    struct kv_bytes file;

    options.position.is_exact = drill_one_in(drill, 2);
    options.seems_closed = drill_one_in(drill, 2);
    log_write(log, applied, last);
    file = (struct kv_bytes){log->file.data, log->file.size};
    etcd_wal_init(&wal, applied);
    if (drill_expect(drill,
                     etcd_wal_add(&wal, etcd_fake_file(&file), true) == 0 &&
                         wal.last.index == last && wal.commit == last,
                     "the log of a crashed etcd is misread; expected its entries up to %zu", last))
        tails_judge(drill, &options, last);
    etcd_wal_release(&wal);
}

void drill_tails(struct drill *drill)
{
    struct raft_log log = {.drill = drill, .term = 1};
    struct kv *kv = kv_new(&(struct kv_options){.seed = 1});
    size_t last = drill_member(drill, 1)->step;

    assert(kv != NULL);
    crc32c_init(&log.crc);
    for (size_t applied = 1; applied <= last && drill_goes_on(drill); applied++) {
        drill_replay(drill, kv, applied - 1, applied);
        tails_round(&log, kv, applied,
                    (size_t)min_u64(last, applied + prng_below(&drill->prng, ENTRIES_MAX)));
    }
    byte_buffer_release(&log.file);
    kv_free(kv);
}
