/* SPDX-License-Identifier: MIT */
/* move_backend.c -- see move_backend.h. */
#include "move_backend.h"

#include <assert.h>

#define TERM 7u

static struct move_backend *own(struct backend *base)
{
    return (struct move_backend *)base;
}

static int propose(struct backend *base, struct decree_value *command, decree_done *done,
                   void *argument)
{
    struct move_backend *backend = own(base);

    if (backend->count == MOVE_OPERATIONS_MAX)
        return DECREE_FULL;
    backend->operations[(backend->first + backend->count++) % MOVE_OPERATIONS_MAX] =
        (struct move_operation){decree_value_ref(command), done, argument};
    return 0;
}

static int begin_read(struct backend *base, decree_done *done, void *argument)
{
    return propose(base, NULL, done, argument);
}

void move_backend_work(struct move_backend *backend, int error)
{
    while (backend->count > 0) {
        const struct move_operation operation = backend->operations[backend->first];
        struct decree_value *command = operation.command;
        struct kv_result result;

        backend->first = (backend->first + 1) % MOVE_OPERATIONS_MAX;
        backend->count--;
        if (command != NULL && error == 0) {
            kv_apply(backend->kv, command->data, command->size, &result);
            backend_report_leases(&backend->base, command->data, command->size, &result);
            operation.done(operation.argument, 0, ++backend->applied, &result);
        } else {
            operation.done(operation.argument, error, 0, NULL);
        }
        decree_value_unref(command);
    }
}

static const struct kv *get_kv(struct backend *base)
{
    return own(base)->kv;
}

static uint64_t get_term(struct backend *)
{
    return TERM;
}

static void get_status(struct backend *base, struct backend_status *ret_status)
{
    *ret_status = (struct backend_status){.leader_id = base->member_id,
                                          .expects_leader = true,
                                          .term = TERM,
                                          .decided = own(base)->applied,
                                          .applied = own(base)->applied,
                                          .storage_bytes = 65536,
                                          .storage_in_use_bytes = 4096};
}

static const struct roster *get_roster(struct backend *base)
{
    return &own(base)->roster;
}

static struct engine_progress get_progress(struct backend *base, decree_node_id)
{
    return (struct engine_progress){
        .heard = true, .caught_up = true, .applied = own(base)->applied};
}

static const struct backend_ops OPS = {.propose = propose,
                                       .read = begin_read,
                                       .kv = get_kv,
                                       .term = get_term,
                                       .status = get_status,
                                       .roster = get_roster,
                                       .progress = get_progress};

void move_backend_init(struct move_backend *backend)
{
    struct roster_member *member = &backend->roster.members[0];

    *backend = (struct move_backend){.base = {.ops = &OPS,
                                              .role = BACKEND_VOTER,
                                              .client_url = "http://etcd:2379",
                                              .cluster_id = backend_cluster_id("etcd"),
                                              .member_id = backend_member_id("etcd", "n1")},
                                     .kv = kv_new(NULL)};
    assert(backend->kv != NULL);
    roster_init(&backend->roster, 1, (struct roster_quorums){0, 0});
    backend->roster.public_id = backend->base.cluster_id;
    member->flags |= ROSTER_STARTED;
    member->public_id = backend->base.member_id;
    member->contact = (struct roster_contact){.name = "n1", .host = "etcd", .port = 2380};
}

void move_backend_release(struct move_backend *backend)
{
    assert(backend->count == 0);
    kv_free(backend->kv);
}
