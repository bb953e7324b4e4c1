/* SPDX-License-Identifier: MIT */
/* memory_backend.c -- see memory_backend.h. */
#include "memory_backend.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define RING_OPERATIONS 16384u
#define MEMBER_READY 2u

static struct memory_backend *memory_of(struct backend *backend)
{
    return (struct memory_backend *)backend;
}

static int take(struct memory_backend *backend, struct decree_value *command, decree_done *done,
                void *argument)
{
    struct memory_operation *operation;

    if (backend->count >= backend->room) {
        backend->refused++;
        return DECREE_FULL;
    }
    operation = &backend->operations[(backend->first + backend->count++) % RING_OPERATIONS];
    *operation = (struct memory_operation){decree_value_ref(command), done, argument};
    return 0;
}

static void on_awake(uv_idle_t *idle)
{
    assert(idle->data != NULL);
}

static int propose(struct backend *backend, struct decree_value *command, decree_done *done,
                   void *argument)
{
    uv_idle_start(&memory_of(backend)->awake, on_awake);
    return take(memory_of(backend), command, done, argument);
}

static int read_now(struct backend *backend, decree_done *done, void *argument)
{
    uv_idle_start(&memory_of(backend)->awake, on_awake);
    return take(memory_of(backend), NULL, done, argument);
}

static void finish_first(struct memory_backend *backend, int error)
{
    struct memory_operation operation = backend->operations[backend->first];
    struct kv_result result;

    backend->first = (backend->first + 1) % RING_OPERATIONS;
    backend->count--;
    if (operation.command != NULL && error == 0) {
        kv_apply(backend->kv, operation.command->data, operation.command->size, &result);
        backend_report_leases(&backend->base, operation.command->data, operation.command->size,
                              &result);
        operation.done(operation.argument, 0, ++backend->applied, &result);
    } else {
        operation.done(operation.argument, error, 0, NULL);
    }
    decree_value_unref(operation.command);
}

static bool is_behind(const struct memory_backend *backend)
{
    const struct decree_value *next;
    struct command command;

    if (!backend->lags || backend->count == 0)
        return false;
    next = backend->operations[backend->first].command;
    return next != NULL && command_decode(next->data, next->size, &command) &&
           command.op == COMMAND_AUTH;
}

static void on_check(uv_check_t *check)
{
    struct memory_backend *backend = check->data;

    if (uv_now(check->loop) < backend->worked_ms + backend->pause_ms)
        return;
    backend->worked_ms = uv_now(check->loop);
    uv_idle_stop(&backend->awake);
    while (backend->count > 0 && !backend->held && !is_behind(backend))
        finish_first(backend, 0);
}

static const struct kv *get_kv(struct backend *backend)
{
    return memory_of(backend)->kv;
}

static const struct kv_result *query(struct backend *backend, const struct decree_value *command)
{
    struct memory_backend *memory = memory_of(backend);

    kv_query(memory->kv, command->data, command->size, &memory->result);
    return &memory->result;
}

static uint64_t get_term(struct backend *backend)
{
    (void)backend;
    return 7;
}

static void get_status(struct backend *backend, struct backend_status *ret_status)
{
    struct memory_backend *memory = memory_of(backend);

    *ret_status = (struct backend_status){
        .leader_id = memory->leaderless       ? 0
                     : memory->leader_id != 0 ? memory->leader_id
                                              : backend->member_id,
        .expects_leader = !memory->leaderless,
        .is_disk_full = memory->is_disk_full,
        .term = 8, /* This leader's round is not durable yet, so no answer may show it. */
        .decided = memory->applied + is_behind(memory),
        .applied = memory->applied,
        .storage_bytes = 65536,
        .storage_in_use_bytes = 4096,
        .storage_quota_bytes = memory->quota.bytes,
        .catching_up = memory->receiving ? "receiving a checkpoint from n2: 40 %" : NULL,
    };
}

static const struct roster *get_roster(struct backend *backend)
{
    return &memory_of(backend)->roster;
}

/* The founders run, and no other member ever starts. */
static struct engine_progress get_progress(struct backend *backend, decree_node_id member)
{
    bool runs = roster_added_in(member) == 0 && (member == 1 || !memory_of(backend)->is_cut_off);
    bool is_ahead = member != 1 && is_behind(memory_of(backend));

    return (struct engine_progress){.heard = runs,
                                    .caught_up = runs,
                                    .needs_repair = member == 1 &&
                                                    backend->role == BACKEND_IN_DOUBT,
                                    .applied = runs ? memory_of(backend)->applied + is_ahead : 0};
}

struct memory_change {
    struct memory_backend *backend;
    struct roster_change change;
    engine_changed *done;
    void *argument;
};

static void apply_change(struct memory_backend *backend, const struct roster_change *change,
                         struct roster_outcome *outcome)
{
    struct roster next = backend->roster;
    uint32_t seats = 0;

    for (uint32_t i = 0; i < next.count; i++)
        if (get_progress(&backend->base, next.members[i].id).heard)
            seats |= 1u << roster_seat(next.members[i].id);
    next.epoch++;
    if (!roster_change_apply(&next, change, (struct roster_health){seats, seats}, &backend->prng,
                             outcome))
        return;
    if ((next.flags & ROSTER_MOVING) != 0)
        roster_settle(&next);
    backend->roster = next;
}

static void on_change_due(void *argument, int error, decree_slot slot, void *result)
{
    struct memory_change *pending = argument;
    struct roster_outcome outcome;

    (void)slot;
    (void)result;
    if (error == 0)
        apply_change(pending->backend, &pending->change, &outcome);
    pending->done(pending->argument, error, error == 0 ? &outcome : NULL);
    free(pending);
}

static int change_members(struct backend *backend, struct roster_change *change,
                          uint64_t timeout_ns, engine_changed *done, void *argument)
{
    struct memory_change *pending = malloc(sizeof(*pending));
    int error;

    (void)timeout_ns;
    if (pending == NULL)
        return DECREE_NOMEM;
    change->strict = true;
    change->learners_max = 1;
    *pending = (struct memory_change){memory_of(backend), *change, done, argument};
    error = read_now(backend, on_change_due, pending);
    if (error != 0)
        free(pending);
    return error;
}

static void init_roster(struct memory_backend *backend)
{
    prng_init(&backend->prng, 1);
    roster_init(&backend->roster, 3, (struct roster_quorums){0, 0});
    backend->roster.public_id = backend->base.cluster_id;
    for (uint32_t i = 0; i < backend->roster.count; i++) {
        struct roster_member *member = &backend->roster.members[i];

        member->flags |= ROSTER_STARTED;
        member->public_id = i == 0 ? backend->base.member_id : i + 1;
        member->contact = (struct roster_contact){.host = "127.0.0.1",
                                                  .port = (uint16_t)(2380 + 2 * i)};
        (void)snprintf(member->contact.name, sizeof(member->contact.name), "n%u", i + 1);
    }
}

static void room(struct backend *backend, struct write_facts *facts)
{
    kv_quota_room(&memory_of(backend)->quota, facts);
}

/* Only one is ready to lead. */
static void hand_over(struct backend *backend, uint64_t member_id)
{
    if (member_id == MEMBER_READY)
        memory_of(backend)->leader_id = member_id;
}

static const struct backend_ops OPS = {.propose = propose,
                                       .read = read_now,
                                       .kv = get_kv,
                                       .query = query,
                                       .term = get_term,
                                       .status = get_status,
                                       .roster = get_roster,
                                       .progress = get_progress,
                                       .change_members = change_members,
                                       .room = room,
                                       .hand_over = hand_over};

void memory_backend_init(struct memory_backend *backend, uv_loop_t *loop,
                         const struct kv_options *store)
{
    *backend = (struct memory_backend){
        .base = {.ops = &OPS,
                 .role = BACKEND_VOTER,
                 .client_url = "http://127.0.0.1:2379",
                 .cluster_id = backend_cluster_id("decree"),
                 .member_id = backend_member_id("decree", "n1")},
        .kv = kv_new(store),
        .operations = calloc(RING_OPERATIONS, sizeof(struct memory_operation)),
        .room = RING_OPERATIONS,
    };
    init_roster(backend);
    kv_quota_init(&backend->quota, &backend->base, 0);
    assert(backend->kv != NULL);
    assert(backend->operations != NULL);
    uv_check_init(loop, &backend->check);
    uv_idle_init(loop, &backend->awake);
    backend->check.data = backend;
    backend->awake.data = backend;
    uv_check_start(&backend->check, on_check);
}

void memory_backend_close(struct memory_backend *backend)
{
    while (backend->count > 0)
        finish_first(backend, DECREE_LOST);
    uv_close((uv_handle_t *)&backend->check, NULL);
    uv_close((uv_handle_t *)&backend->awake, NULL);
}

void memory_backend_release(struct memory_backend *backend)
{
    kv_free(backend->kv);
    free(backend->operations);
}
