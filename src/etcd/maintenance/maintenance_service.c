/* SPDX-License-Identifier: MIT */
/* maintenance_service.c -- handles the methods of etcdserverpb.Maintenance, such as Status, Alarm
 * and HashKV.
 *
 *     Alarm       GET: backend.read -> the alarms of the store; else: command -> backend.propose
 *     Defragment  does nothing, because the store frees compacted history by itself
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "async_call.h"
#include "etcd_hash.h"
#include "etcd_version.h"
#include "kv_propose.h"
#include "lessor.h"
#include "method_table.h"
#include "rights.h"
#include "rpc.pb-c.h"
#include "services.h"

#define ALARM_TEXT_BYTES 64u
#define STATUS_ALARMS_MAX 16u /* The response of Status names at most this many alarms. */
#define ALARMS_MAX 1024u      /* Clients can raise at most this many alarms. */

static Etcdserverpb__ResponseHeader maintenance_header(struct grpc_call *call)
{
    return kv_header_message(call, kv_revision(call_kv(call)));
}

/* ---- Status ---- */

/* Formats the raised alarms for Status, and returns their number. The texts are etcd's, and end
 * with a space there too. */
static size_t alarm_texts(struct backend *backend, char texts[STATUS_ALARMS_MAX][ALARM_TEXT_BYTES])
{
    size_t count;
    const struct kv_alarm *alarms = kv_alarms(backend->ops->kv(backend), &count);

    count = count < STATUS_ALARMS_MAX ? count : STATUS_ALARMS_MAX;
    for (size_t i = 0; i < count; i++)
        snprintf(texts[i], ALARM_TEXT_BYTES, "memberID:%" PRIu64 " alarm:%s ", alarms[i].member,
                 alarms[i].type == ALARM_NOSPACE ? "NOSPACE" : "CORRUPT");
    return count;
}

static void fill_status(Etcdserverpb__StatusResponse *response, const struct backend_status *now)
{
    response->version = (char *)(uintptr_t)ETCD_VERSION;
    response->storageversion = (char *)(uintptr_t)ETCD_VERSION;
    response->dbsize = (int64_t)now->storage_bytes;
    response->dbsizeinuse = (int64_t)now->storage_in_use_bytes;
    response->dbsizequota = now->storage_quota_bytes;
    response->journalsize = (int64_t)now->journal_bytes;
    response->checkpointsize = (int64_t)now->checkpoint_bytes;
    response->leader = now->leader_id;
    response->raftindex = now->decided;
    response->raftterm = response->header->raft_term;
    response->raftappliedindex = now->applied;
}

int maintenance_status_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct backend *backend = call_backend(call);
    struct backend_status now;
    Etcdserverpb__ResponseHeader header;
    Etcdserverpb__StatusResponse response = ETCDSERVERPB__STATUS_RESPONSE__INIT;
    Etcdserverpb__DowngradeInfo downgrade = ETCDSERVERPB__DOWNGRADE_INFO__INIT;
    char alarms[STATUS_ALARMS_MAX][ALARM_TEXT_BYTES];
    char *errors[STATUS_ALARMS_MAX + 4];
    const char *trouble = services_trouble(call_services(call));
    size_t alarm_count;

    if (grpc_decode(call, &etcdserverpb__status_request__descriptor, message, size) == NULL)
        return 0;
    backend->ops->status(backend, &now);
    header = backend->embedded_release != nullptr ? kv_header_message(call, 0)
                                                  : maintenance_header(call);
    response.header = &header;
    response.downgradeinfo = &downgrade;
    response.errors = errors;
    response.islearner = backend_role_is_learner(backend->role);
    fill_status(&response, &now);
    if (backend->embedded_release != nullptr)
        response.version = response.storageversion = (char *)(uintptr_t)backend->embedded_release;
    if (now.leader_id == 0)
        errors[response.n_errors++] = (char *)(uintptr_t)(backend->embedded_release != nullptr
                                                              ? "no leader"
                                                              : "etcdserver: no leader");
    if (now.leaderless_reason != NULL && now.leaderless_reason != now.trouble)
        errors[response.n_errors++] = (char *)(uintptr_t)now.leaderless_reason;
    if (now.trouble != NULL)
        errors[response.n_errors++] = (char *)(uintptr_t)now.trouble;
    if (trouble != NULL)
        errors[response.n_errors++] = (char *)(uintptr_t)trouble;
    alarm_count = alarm_texts(backend, alarms);
    for (size_t i = 0; i < alarm_count; i++)
        errors[response.n_errors++] = alarms[i];
    grpc_reply(call, &response.base);
    return 0;
}

/* ---- Alarm ---- */

/* The state of an Alarm call. */
struct pending {
    uint64_t member;
    uint32_t type; /* the type of alarms that a GET lists; 0 means any type */
};

static struct pending *pending_of(struct grpc_call *call)
{
    _Static_assert(sizeof(struct pending) <= GRPC_STATE_BYTES, "a call has room for it");
    return (struct pending *)(void *)call->state;
}

/* Responds with the alarms of this type, or with all if `type` is 0. */
static void reply_alarms(struct grpc_call *call, const struct kv_alarm *alarms, size_t count,
                         uint32_t type)
{
    struct byte_buffer *out = kv_reply_begin(call, kv_revision(call_kv(call)));

    for (size_t i = 0, listed = 0; i < count && listed < ALARMS_MAX; i++) {
        size_t begun;

        if (type != 0 && alarms[i].type != type)
            continue;
        begun = message_begin(out, 2);
        number_write(out, 1, alarms[i].member);
        number_write(out, 2, alarms[i].type);
        message_end(out, begun);
        listed++;
    }
    grpc_reply_end(call);
}

static void list_done(struct grpc_call *call)
{
    uint32_t type = pending_of(call)->type;
    const struct kv_alarm *alarms;
    size_t count;

    if (!rights_remain(call))
        return;
    alarms = kv_alarms(call_kv(call), &count);
    reply_alarms(call, alarms, count, type);
}

/* Answers an Alarm call that has raised or disarmed an alarm. As in etcd, the response to
 * ACTIVATE lists the alarm even if it was active before. The response to DEACTIVATE lists it
 * only if it was active. */
static void change_done(struct grpc_call *call, const struct kv_result *outcome)
{
    struct pending pending = *pending_of(call);
    struct kv_alarm alarm = {pending.member, (enum alarm_type)pending.type};

    reply_alarms(call, &alarm, outcome->succeeded ? 1 : 0, 0);
}

static int change_alarm(struct grpc_call *call, bool activate)
{
    struct command command = {.op = COMMAND_ALARM,
                              .u.alarm = {.member = pending_of(call)->member,
                                          .type = (enum alarm_type)pending_of(call)->type,
                                          .activate = activate}};
    size_t count;

    if (!rights_pass(call, rights_on_root(call)))
        return 0;
    if (pending_of(call)->type == 0) {
        reply_alarms(call, NULL, 0, 0);
        return 0;
    }
    (void)kv_alarms(call_kv(call), &count);
    if (activate && count >= ALARMS_MAX) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return 0;
    }
    return kv_propose(call, &command, change_done);
}

int maintenance_alarm_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__AlarmRequest *request = grpc_decode(
        call, &etcdserverpb__alarm_request__descriptor, message, size);
    int action, type;

    if (request == NULL)
        return 0;
    action = (int)request->action;
    type = (int)request->alarm;
    if (action < 0 || action > ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__DEACTIVATE || type < 0 ||
        type > ETCDSERVERPB__ALARM_TYPE__CORRUPT) {
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "decree: unknown alarm or action");
        return 0;
    }
    *pending_of(call) = (struct pending){request->memberid, (uint32_t)type};
    if (action != ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__GET)
        return change_alarm(call, action == ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__ACTIVATE);
    return async_call_read(call, list_done);
}

/* ---- Defragment ---- */

int maintenance_defragment_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    Etcdserverpb__DefragmentResponse response = ETCDSERVERPB__DEFRAGMENT_RESPONSE__INIT;

    if (grpc_decode(call, &etcdserverpb__defragment_request__descriptor, message, size) == NULL)
        return 0;
    grpc_reply(call, &response.base);
    return 0;
}

/* ---- Hash and HashKV ----
 *
 * Both hash this member's own store as it is at one moment. They work in slices, while the store keeps changing.
 *
 * HashKV gives etcd's number. Hash gives decree's own function cut to 32 bits, because etcd's covers the layout of its file.
 */

struct hashing {
    struct deferred_call deferred;
    struct kv_hasher *native; /* Hash uses this hasher, and HashKV the next. */
    struct etcd_hasher *as_etcd;
    int64_t revision, compacted; /* the revisions of the store that is hashed */
};

static void hash_reply(const struct hashing *hashing)
{
    struct grpc_call *call = hashing->deferred.call;
    Etcdserverpb__ResponseHeader header = maintenance_header(call);
    Etcdserverpb__HashResponse all = ETCDSERVERPB__HASH_RESPONSE__INIT;
    Etcdserverpb__HashKVResponse response = ETCDSERVERPB__HASH_KVRESPONSE__INIT;

    all.header = response.header = &header;
    all.hash = response.hash = hashing->native != NULL ? (uint32_t)kv_hasher_sum(hashing->native)
                                                       : etcd_hasher_sum(hashing->as_etcd);
    response.compact_revision = hashing->compacted;
    response.hash_revision = hashing->revision;
    grpc_reply(call, hashing->native != NULL ? &all.base : &response.base);
}

static enum deferred_state hash_step(struct deferred_call *deferred, bool stop)
{
    struct hashing *hashing = list_owner(deferred, struct hashing, deferred);

    if (!stop && (hashing->native != NULL ? kv_hasher_step(hashing->native)
                                          : etcd_hasher_step(hashing->as_etcd)))
        return DEFERRED_WORKS;
    if (deferred_call_resume(deferred, stop))
        hash_reply(hashing);
    kv_hasher_free(hashing->native);
    etcd_hasher_free(hashing->as_etcd);
    free(hashing);
    return DEFERRED_DONE;
}

/* Begins to hash the store up to a revision; 0 means the newest. */
static void hash_begin(struct grpc_call *call, int64_t revision, bool is_native)
{
    const struct kv *kv = call_kv(call);
    struct hashing *hashing = calloc(1, sizeof(*hashing));
    enum kv_error error = KV_OK;

    if (hashing != NULL)
        error = is_native ? kv_hasher_new(kv, revision, &hashing->native)
                          : etcd_hasher_new(kv, revision, &hashing->as_etcd);
    if (hashing == NULL || (hashing->native == NULL && hashing->as_etcd == NULL)) {
        etcd_fail(call, error == KV_OK ? ETCD_NO_MEMORY : etcd_error_of_kv(error));
        free(hashing);
        return;
    }
    hashing->deferred = (struct deferred_call){.call = call, .step = hash_step};
    hashing->revision = revision > 0 ? revision : kv_revision(kv);
    hashing->compacted = kv_compacted(kv);
    grpc_keep(call);
    grpc_lift_own_deadline(call);
    deferred_call_add(&hashing->deferred);
}

int maintenance_hash_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    if (grpc_decode(call, &etcdserverpb__hash_request__descriptor, message, size) != NULL)
        hash_begin(call, 0, true);
    return 0;
}

/* Handles HashKV. The hashes of two members can be compared only if their revision and
 * compact_revision are equal, because compacted revisions are not hashed. */
int maintenance_hash_kv_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__HashKVRequest *request = grpc_decode(
        call, &etcdserverpb__hash_kvrequest__descriptor, message, size);

    if (request != NULL)
        hash_begin(call, request->revision, false);
    return 0;
}

/* ---- MoveLeader ----
 *
 * Only the leader performs it. First it writes checkpoints of all leases, since no other member
 * knows how much time they have left, and waits up to a second for these. Then it asks the other
 * member to begin phase 1, and repeats that twice a second, because the message may be lost. The
 * call is answered when this member sees the other one lead. It is refused if the other one
 * declines the lead for a second.
 */

#define ASK_AGAIN_STEPS 50u
/* If the target of MoveLeader declines to lead, the call waits for this many steps of 10 ms before
 * it fails, because the target's reason may soon be gone. */
#define DECLINED_STEPS_MAX 100u

/* The state of a MoveLeader call. */
struct move {
    struct deferred_call deferred;
    struct backend *backend;
    const struct services *services;
    uint64_t target;
    bool has_checkpoints;    /* The remaining times of all leases are in the log. */
    unsigned steps;          /* the steps since then */
    unsigned declined_steps; /* the steps in a row in which the target has declined the lead */
};

static uint64_t leader_of(struct backend *backend)
{
    struct backend_status status;

    backend->ops->status(backend, &status);
    return status.leader_id;
}

static void move_reply(struct grpc_call *call)
{
    Etcdserverpb__MoveLeaderResponse response = ETCDSERVERPB__MOVE_LEADER_RESPONSE__INIT;

    grpc_reply(call, &response.base);
}

static void move_advance(struct move *move)
{
    move->has_checkpoints |= !lessor_awaits_checkpoints(move->services->lessor);
    if (move->has_checkpoints && move->steps++ % ASK_AGAIN_STEPS == 0)
        move->backend->ops->hand_over(move->backend, move->target);
}

/* Makes MoveLeader wait one more step for a target that declines to lead. After DECLINED_STEPS_MAX
 * such steps, it fails the call. */
static enum deferred_state move_await_consent(struct move *move, const struct roster_member *target)
{
    char text[ROSTER_NAME_BYTES + 256];

    if (move->declined_steps++ < DECLINED_STEPS_MAX)
        return DEFERRED_WAITS;
    (void)snprintf(
        text, sizeof(text),
        "decree: %s declines the lead while it receives a peer's state, or has no room on its disk; "
        "choose another member, or see `decree diagnose`",
        target->contact.name);
    if (deferred_call_resume(&move->deferred, false))
        grpc_fail(move->deferred.call, GRPC_FAILED_PRECONDITION, text);
    return DEFERRED_DONE;
}

static enum deferred_state move_step(struct deferred_call *deferred, bool stop)
{
    struct move *move = list_owner(deferred, struct move, deferred);
    bool moved = leader_of(move->backend) == move->target;

    if (!moved && !stop && move->backend->lead_refusal != nullptr) {
        if (deferred_call_resume(deferred, false))
            grpc_fail(deferred->call, GRPC_FAILED_PRECONDITION, move->backend->lead_refusal);
        return DEFERRED_DONE;
    }
    if (!moved && !stop) {
        const struct roster_member *target = backend_find_member(move->backend, move->target);

        if (target != NULL && move->backend->ops->progress(move->backend, target->id).declines_lead)
            return move_await_consent(move, target);
        move->declined_steps = 0;
        move_advance(move);
        return DEFERRED_WAITS;
    }
    if (moved && move->services->hooks.on_lead_moved != NULL)
        move->services->hooks.on_lead_moved(move->services);
    if (deferred_call_resume(deferred, !moved))
        move_reply(deferred->call);
    return DEFERRED_DONE;
}

static bool is_voter(struct backend *backend, uint64_t id)
{
    const struct roster_member *member = backend_find_member(backend, id);

    return member != NULL && backend_role_of(backend, member) == BACKEND_VOTER;
}

static void move_begin(struct grpc_call *call, uint64_t target)
{
    struct move *move = (struct move *)(void *)call->state;

    _Static_assert(sizeof(*move) <= GRPC_STATE_BYTES, "a call has room for it");
    grpc_keep(call);
    *move = (struct move){.deferred = {.call = call, .step = move_step},
                          .backend = call_backend(call),
                          .services = call_services(call),
                          .target = target};
    lessor_checkpoint_all(move->services->lessor);
    deferred_call_add(&move->deferred);
}

int maintenance_move_leader_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct backend *backend = call_backend(call);
    const Etcdserverpb__MoveLeaderRequest *request = grpc_decode(
        call, &etcdserverpb__move_leader_request__descriptor, message, size);

    if (request == NULL)
        return 0;
    if (leader_of(backend) != backend->member_id && backend->embedded_release == nullptr)
        etcd_fail(call, ETCD_NOT_LEADING);
    else if (!is_voter(backend, request->targetid))
        etcd_fail(call, ETCD_BAD_TRANSFEREE);
    else if (request->targetid == leader_of(backend))
        move_reply(call);
    else
        move_begin(call, request->targetid);
    return 0;
}

/* ---- Downgrade ----
 *
 * decree reports only one storage version. So a downgrade to any version is refused, and none is
 * ever under way. The checks come in etcd's order.
 */

/* Returns the text after a number, or NULL if the text does not begin with one. */
static const char *skip_number(const char *text)
{
    size_t digits = strspn(text, "0123456789");

    return digits == 0 || (digits > 1 && text[0] == '0') ? NULL : text + digits;
}

/* Accepts "3.5" and "3.5.2". The second form may have a suffix such as "-rc.1" or "+build". */
static bool is_version(const char *text)
{
    const char *at = skip_number(text);

    if (at == NULL || *at != '.')
        return false;
    at = skip_number(at + 1);
    if (at == NULL || *at == '\0')
        return at != NULL;
    at = *at == '.' ? skip_number(at + 1) : NULL;
    return at != NULL && (*at == '\0' || *at == '-' || *at == '+');
}

int maintenance_downgrade_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__DowngradeRequest *request = grpc_decode(
        call, &etcdserverpb__downgrade_request__descriptor, message, size);
    int action;

    if (request == NULL)
        return 0;
    action = (int)request->action;
    if (action == ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__CANCEL)
        etcd_fail(call, ETCD_NO_DOWNGRADE);
    else if (action != ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__VALIDATE &&
             action != ETCDSERVERPB__DOWNGRADE_REQUEST__DOWNGRADE_ACTION__ENABLE)
        etcd_fail(call, ETCD_UNKNOWN_METHOD);
    else
        etcd_fail(call,
                  is_version(request->version) ? ETCD_DOWNGRADE_TARGET : ETCD_DOWNGRADE_FORMAT);
    return 0;
}
