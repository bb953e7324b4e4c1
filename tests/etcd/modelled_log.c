/* SPDX-License-Identifier: MIT */
/* modelled_log.c -- two members on a model of their log; see modelled_log.h. */
#include "modelled_log.h"

#include <stdio.h>

#include "arithmetic.h"
#include "etcd_fakes.h"
#include "protobuf_wire.h"

#define US_PER_MS 1000u
#define TURN_US 250u
#define OPERATIONS_MAX (2 * SHARED_CALLS_MAX)
#define VALUE_BYTES_MAX (1u << 20)

struct shared_member {
    struct backend backend; /* must be the first field */
    struct kv *kv;
    struct etcd *etcd;
};

struct operation {
    struct decree_value *command; /* NULL for a read */
    const struct backend *origin;
    decree_done *done;
    void *argument;
    uint64_t due_us;
};

struct seat { /* one of a crowd's calls */
    struct crowd *crowd;
    struct channel_peer peer;
    struct grpc_local *local;
    uint64_t begins_us;
    bool has_left;
};

static struct {
    struct modelled_log_options options;
    struct shared_member members[SHARED_MEMBERS];
    struct operation operations[OPERATIONS_MAX];
    struct seat seats[SHARED_CALLS_MAX];
    struct roster roster;
    unsigned first, end, seat_count;
    uint64_t now_us, carried_us;
} shared;

/* ---- the log ---- */

static int propose(struct backend *backend, struct decree_value *command, decree_done *done,
                   void *argument)
{
    if (shared.end - shared.first >= shared.options.room)
        return DECREE_FULL;
    shared.carried_us = max_u64(shared.carried_us, shared.now_us);
    if (command != NULL)
        shared.carried_us += (uint64_t)command->size * US_PER_MS / shared.options.bytes_per_ms;
    if (command != NULL && command->data[1] == COMMAND_TXN)
        shared.carried_us += shared.options.txn_ms * US_PER_MS;
    shared.operations[shared.end++ % OPERATIONS_MAX] = (struct operation){
        decree_value_ref(command), backend, done, argument,
        shared.carried_us + shared.options.delay_ms * US_PER_MS};
    return 0;
}

static int begin_read(struct backend *backend, decree_done *done, void *argument)
{
    return propose(backend, NULL, done, argument);
}

static void complete_first(int error)
{
    const struct operation operation = shared.operations[shared.first++ % OPERATIONS_MAX];
    struct decree_value *command = operation.command;

    for (unsigned i = 0; i < SHARED_MEMBERS; i++) {
        struct shared_member *member = &shared.members[i];
        struct kv_result result = {0};

        if (command != NULL && error == 0) {
            kv_apply(member->kv, command->data, command->size, &result);
            backend_report_leases(&member->backend, command->data, command->size, &result);
        }
        if (operation.origin == &member->backend)
            operation.done(operation.argument, error, shared.first, &result);
    }
    decree_value_unref(command);
}

void modelled_log_apply(const struct command *command)
{
    assert(shared.first == shared.end);
    shared.operations[shared.end++ % OPERATIONS_MAX] = (struct operation){
        .command = command_value(command)};
    complete_first(0);
}

/* ---- the members ---- */

static const struct kv *get_kv(struct backend *backend)
{
    return ((struct shared_member *)backend)->kv;
}

static uint64_t get_term(struct backend *)
{
    return 1;
}

static void get_status(struct backend *, struct backend_status *ret_status)
{
    *ret_status = (struct backend_status){.leader_id = SHARED_MEMBERS + 1, .expects_leader = true};
}

static const struct roster *get_roster(struct backend *)
{
    return &shared.roster;
}

static struct engine_progress get_progress(struct backend *backend, decree_node_id member)
{
    (void)backend, (void)member;
    return (struct engine_progress){.heard = true, .caught_up = true};
}

static uint64_t now_ms(void *)
{
    return shared.now_us / US_PER_MS;
}

static uint64_t now_ns(void *)
{
    return shared.now_us * 1000;
}

static bool draw_bytes(void *, void *bytes, size_t size)
{
    memset(bytes, 7, size);
    return true;
}

struct modelled_log_options *modelled_log_open(uint64_t bytes_per_ms, uint64_t delay_ms,
                                               uint32_t light_bytes)
{
    static const struct backend_ops ops = {.propose = propose,
                                           .read = begin_read,
                                           .kv = get_kv,
                                           .term = get_term,
                                           .status = get_status,
                                           .roster = get_roster,
                                           .progress = get_progress};

    memset(&shared, 0, sizeof(shared));
    shared.options = (struct modelled_log_options){
        .bytes_per_ms = bytes_per_ms, .delay_ms = delay_ms, .room = OPERATIONS_MAX};
    roster_init(&shared.roster, SHARED_MEMBERS, (struct roster_quorums){0, 0});
    shared.now_us = US_PER_MS;
    for (unsigned i = 0; i < SHARED_MEMBERS; i++) {
        struct shared_member *member = &shared.members[i];
        const struct etcd_options options = {
            .backend = &member->backend,
            .ports = {.clock = {.now_ms = now_ms, .now_ns = now_ns},
                      .wall_ms = now_ms,
                      .random = draw_bytes,
                      .crypto = &etcd_fake_crypto},
            .settings = {SETTINGS_DEFAULTS},
            .light_bytes = light_bytes,
            .read_turn_ns = light_bytes};
        int error;

        member->backend = (struct backend){.ops = &ops, .role = BACKEND_VOTER, .member_id = i + 1};
        shared.roster.members[i].public_id = i + 1;
        member->kv = kv_new(NULL);
        error = etcd_new(&member->etcd, &options);
        assert(error == 0);
    }
    return &shared.options;
}

void modelled_log_close(void)
{
    for (unsigned i = 0; i < SHARED_MEMBERS; i++)
        etcd_stop(shared.members[i].etcd, ETCD_STOP_AT_ONCE);
    while (shared.first != shared.end)
        complete_first(DECREE_LOST);
    for (unsigned i = 0; i < SHARED_MEMBERS; i++) {
        etcd_free(shared.members[i].etcd);
        kv_free(shared.members[i].kv);
    }
}

struct grpc_server *modelled_log_calls(unsigned member)
{
    return etcd_calls(shared.members[member].etcd);
}

struct backend *modelled_log_backend(unsigned member)
{
    return &shared.members[member].backend;
}

/* ---- the crowds ---- */

static void note_wait(const struct seat *seat)
{
    seat->crowd->longest_ms = max_u64(seat->crowd->longest_ms,
                                      (shared.now_us - seat->begins_us) / US_PER_MS);
}

static void on_answer(void *context, enum grpc_status status, const char *text,
                      const uint8_t *message, size_t size)
{
    struct seat *seat = context;

    (void)text, (void)message, (void)size;
    seat->crowd->answers += status == GRPC_OK;
    seat->crowd->failures += status != GRPC_OK;
    note_wait(seat);
    seat->local = NULL;
    seat->begins_us = shared.now_us + (uint64_t)seat->crowd->pause_ms * US_PER_MS;
}

static void begin_call(struct seat *seat)
{
    static uint8_t value[VALUE_BYTES_MAX], message[VALUE_BYTES_MAX + 64];
    const struct crowd *crowd = seat->crowd;
    const char *key = crowd->key != NULL ? crowd->key : seat->peer.address;
    struct grpc_local_request request = {.path = crowd->value_bytes > 0 ? "/etcdserverpb.KV/Put"
                                                                        : "/etcdserverpb.KV/Range",
                                         .message = message,
                                         .peer = &seat->peer,
                                         .done = on_answer,
                                         .context = seat};
    struct writer writer;
    int error;

    writer_init(&writer, message, sizeof(message));
    wire_write_bytes(&writer, 1, (struct kv_bytes){(const uint8_t *)key, strlen(key)});
    wire_write_bytes(&writer, 2, (struct kv_bytes){value, crowd->value_bytes});
    if (crowd->range_end != NULL)
        wire_write_bytes(
            &writer, 2,
            (struct kv_bytes){(const uint8_t *)crowd->range_end, strlen(crowd->range_end)});
    request.size = (size_t)(writer.at - message);
    if (crowd->path != NULL) {
        request.path = crowd->path;
        request.message = crowd->request.data;
        request.size = crowd->request.size;
    }
    seat->begins_us = shared.now_us;
    error = grpc_local_begin(&seat->local, etcd_calls(shared.members[crowd->member].etcd),
                             &request);
    assert(error == 0);
}

void modelled_log_join(struct crowd *crowd)
{
    unsigned first_port = shared.seat_count;

    assert(shared.seat_count + crowd->calls <= SHARED_CALLS_MAX);
    assert(crowd->value_bytes <= VALUE_BYTES_MAX);
    for (unsigned i = 0; i < crowd->calls; i++) {
        struct seat *seat = &shared.seats[shared.seat_count++];

        seat->crowd = crowd;
        seat->begins_us = shared.now_us + (uint64_t)i * crowd->pause_ms * US_PER_MS / crowd->calls;
        (void)snprintf(seat->peer.address, sizeof(seat->peer.address), "%s:%u", crowd->host,
                       first_port + i % crowd->connections);
    }
}

void modelled_log_leave(const struct crowd *crowd)
{
    for (struct seat *seat = shared.seats; seat < shared.seats + shared.seat_count; seat++) {
        if (seat->crowd != crowd)
            continue;
        if (seat->local != NULL)
            grpc_local_cancel(seat->local);
        seat->local = NULL;
        seat->has_left = true;
    }
}

static void take_turn(void)
{
    shared.now_us += TURN_US;
    for (struct seat *seat = shared.seats; seat < shared.seats + shared.seat_count; seat++)
        if (seat->local == NULL && !seat->has_left && seat->begins_us <= shared.now_us)
            begin_call(seat);
    while (!shared.options.is_stalled && shared.first != shared.end &&
           shared.operations[shared.first % OPERATIONS_MAX].due_us <= shared.now_us)
        complete_first(0);
    for (unsigned i = 0; i < SHARED_MEMBERS; i++)
        etcd_turn(shared.members[i].etcd);
}

uint64_t modelled_log_run(uint64_t ms)
{
    uint64_t throttles = shared.members[0].backend.throttles,
             end_us = shared.now_us + ms * US_PER_MS;

    for (struct seat *seat = shared.seats; seat < shared.seats + shared.seat_count; seat++)
        seat->crowd->answers = seat->crowd->failures = seat->crowd->longest_ms = 0;
    while (shared.now_us < end_us)
        take_turn();
    for (const struct seat *seat = shared.seats; seat < shared.seats + shared.seat_count; seat++)
        if (seat->local != NULL)
            note_wait(seat);
    return shared.members[0].backend.throttles - throttles;
}
