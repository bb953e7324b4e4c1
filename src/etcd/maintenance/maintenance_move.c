/* SPDX-License-Identifier: MIT */
/* maintenance_move.c -- etcdserverpb.Maintenance/MoveLeader: another member is to lead.
 *
 * Only the leader performs it. First it writes checkpoints of all leases, since no other member
 * knows how much time they have left, and waits up to a second for these. Then it asks the other
 * member to begin phase 1, and repeats that twice a second, because the message may be lost. The
 * call is answered when this member sees the other one lead.
 */
#include <stdlib.h>

#include "kept_call.h"
#include "kv_checks.h"
#include "lessor.h"
#include "maintenance_inside.h"

#define WRITE_STEPS_MAX 100u /* of 10 ms */
#define ASK_AGAIN_STEPS 50u

struct move {
    struct deferred_call deferred;
    struct backend *backend;
    struct lessor *lessor;
    uint64_t target;
    bool has_checkpoints; /* of all leases */
    unsigned steps;       /* until has_checkpoints, and then since that */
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
    if (!move->has_checkpoints) {
        move->has_checkpoints = lessor_has_checkpointed_all(move->lessor) ||
                                move->steps++ >= WRITE_STEPS_MAX;
        if (!move->has_checkpoints)
            return;
        move->steps = 0;
    }
    if (move->steps++ % ASK_AGAIN_STEPS == 0)
        move->backend->ops->hand_over(move->backend, move->target);
}

static enum deferred_state move_step(struct deferred_call *deferred, bool stop)
{
    struct move *move = list_owner(deferred, struct move, deferred);
    bool moved = leader_of(move->backend) == move->target;

    if (!moved && !stop) {
        move_advance(move);
        return DEFERRED_WAITS;
    }
    if (deferred_call_resume(deferred, !moved))
        move_reply(deferred->call);
    free(move);
    return DEFERRED_DONE;
}

static bool is_voter(struct backend *backend, uint64_t id)
{
    const struct roster_member *member = backend_find_member(backend, id);

    return member != NULL && backend_role_of(backend, member) == BACKEND_VOTER;
}

static void move_begin(struct grpc_call *call, uint64_t target)
{
    struct move *move = calloc(1, sizeof(*move));

    if (move == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return;
    }
    grpc_keep(call);
    *move = (struct move){.deferred = {.call = call, .step = move_step},
                          .backend = call_backend(call),
                          .lessor = call_services(call)->lessor,
                          .target = target};
    lessor_checkpoint_all(move->lessor);
    deferred_call_add(&move->deferred);
}

int maintenance_move_leader_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    struct backend *backend = call_backend(call);
    const Etcdserverpb__MoveLeaderRequest *request = grpc_decode(
        call, &etcdserverpb__move_leader_request__descriptor, message, size);

    if (request == NULL)
        return 0;
    if (leader_of(backend) != backend->member_id)
        etcd_fail(call, ETCD_NOT_LEADING);
    else if (!is_voter(backend, request->targetid))
        etcd_fail(call, ETCD_BAD_TRANSFEREE);
    else if (request->targetid == backend->member_id)
        move_reply(call);
    else
        move_begin(call, request->targetid);
    return 0;
}
