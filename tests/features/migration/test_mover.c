/* SPDX-License-Identifier: MIT */
/* test_mover.c -- a migration there and back against a model of etcd, with one fault at each call of the mover's ports.
 *
 * The model is decree's own services on a store in memory, and the cluster is a bare store. Between two calls a client writes to
 * whichever side takes it. A third store gets each acknowledged write, and the side that serves at the end must equal it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "etcd.h"
#include "etcd_fakes.h"
#include "image.h"
#include "kv_auth.h"
#include "kv_extension.h"
#include "memory_backend.h"
#include "migration.h"
#include "mover.h"
#include "prng.h"
#include "protobuf_wire.h"
#include "rpc.pb-c.h"

#define TEXT(text) ((struct kv_bytes){(const uint8_t *)(text), strlen(text)})
#define STEPS_MAX 400u
#define LEASES_MAX 1024

enum fault {
    FAULT_NONE = 0,
    FAULT_KILL,   /* the mover dies, and the store comes back from an image */
    FAULT_LOSS,   /* the call has its effect, but its answer is lost */
    FAULT_CANCEL, /* the operator calls it off, and begins again later */
    FAULT_STALL,  /* the mover stands still until another has ended the move, and then goes on */
    FAULT_DISARM, /* a person disarms etcd's alarms before the commit */
    FAULTS
};

/* Where the first call of one method is held up, until the way back has ended. */
enum hold { HOLD_NONE = 0, HOLD_BEFORE_PROOF, HOLD_AFTER_PROOF, HOLD_IN_NETWORK, HOLDS };

struct actor {
    struct mover *mover;
    bool is_dead;
    int64_t watch_next; /* 0: no watch */
    bool is_watch_compacted;
    struct byte_buffer message, snapshot;
};

static struct world {
    uv_loop_t loop;
    struct memory_backend backend;
    struct etcd *etcd;
    struct kv *decree, *truth;
    struct prng prng;
    uint64_t now_ms;
    enum fault fault;
    unsigned calls, fault_at, writes;
    bool has_served, is_quiet;
    bool has_other_client, has_new_access, is_stranger;
    enum hold hold;
    const char *held_method;
    struct link_call late; /* in the network */
    uint64_t late_until_ms;
    uint64_t round_ms; /* of each exchange that has many calls */
    uint64_t closed_ms, longest_pause_ms;
    bool is_renewed[LEASES_MAX]; /* in etcd, since decree has last served */
} world;

/* ---- stores and clients ---- */

static enum kv_error apply_to(struct kv *kv, const struct command *command)
{
    size_t size = command_size(command);
    uint8_t *data = malloc(size);
    struct kv_result result;

    command_encode(command, data, size);
    kv_apply(kv, data, size, &result);
    if (kv == world.backend.kv)
        backend_report_leases(&world.backend.base, data, size, &result);
    free(data);
    return result.error;
}

static enum migration_phase phase(void)
{
    return (enum migration_phase)kv_migration(world.decree)->phase;
}

static bool decree_has_data(void)
{
    return phase() == MIGRATION_SERVING || phase() == MIGRATION_RETURNING ||
           phase() == MIGRATION_CLOSED || phase() == MIGRATION_RECALLING;
}

static void write_somewhere(void)
{
    uint64_t draw = prng_next(&world.prng);
    int64_t lease = (int64_t)world.writes / 12 + 1;
    struct kv_lease found;
    char key[8];
    struct command command = {.op = COMMAND_PUT};
    enum kv_error error;

    (void)snprintf(key, sizeof(key), "k%u", (unsigned)(draw >> 8) % 4);
    command.u.put = (struct command_put){.key = TEXT(key),
                                         .value = {(const uint8_t *)&draw, sizeof(draw)}};
    if (!kv_lease(world.truth, lease, &found))
        command = (struct command){.op = COMMAND_LEASE_GRANT,
                                   .u.lease_grant = {lease, (uint64_t)(600 + lease)}};
    else if (draw % 8 == 0 && kv_lease(world.truth, lease - 1, &found))
        command = (struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = lease - 1};
    else if (draw % 8 == 1)
        command = (struct command){.op = COMMAND_DELETE_RANGE, .u.delete_range.key = TEXT(key)};
    else if (draw % 16 == 2 && kv_compacted(world.truth) < kv_revision(world.truth) - 2)
        command = (struct command){.op = COMMAND_COMPACT,
                                   .u.compact = (uint64_t)kv_revision(world.truth) - 1};
    else if (draw % 8 == 3)
        command.u.put.lease = lease;
    error = apply_to(world.backend.kv, &command);
    assert_false(error == KV_OK && decree_has_data());
    if (error != KV_OK && phase() != MIGRATION_NONE) {
        error = apply_to(world.decree, &command);
        assert_false(error == KV_OK && !decree_has_data());
    }
    while (kv_tidy(world.decree)) {}
    if (error == KV_OK) {
        assert_int_equal(apply_to(world.truth, &command), KV_OK);
        world.writes++;
    }
}

static enum kv_error order(enum migration_kind kind)
{
    Decree__V1__MigrationSource source = DECREE__V1__MIGRATION_SOURCE__INIT;
    struct command command = {
        .op = COMMAND_EXTENSION,
        .caller.kind = CALLER_SERVER,
        .u.extension = {(uint8_t)kind, 0, {1500, 300, kind == MIGRATION_BACK}, {0}}};
    char url[] = "http://etcd:2379", *urls = url;
    uint8_t bytes[64];

    source.urls = &urls;
    source.n_urls = 1;
    source.skip_verify = world.has_new_access;
    if (kind == MIGRATION_FOLLOW)
        command.u.extension.numbers[0] = world.backend.base.cluster_id;
    if (kind == MIGRATION_FOLLOW || (kind == MIGRATION_BACK && world.has_new_access)) {
        command.u.extension.data = (struct kv_bytes){
            bytes, decree__v1__migration_source__pack(&source, bytes)};
    }
    return apply_to(world.decree, &command);
}

static void restart_from_image(void)
{
    struct image_writer *writer = image_writer_new(world.decree);
    struct image_loader *loader = image_loader_new(NULL);
    static uint8_t bytes[1 << 16];
    size_t size;

    while (!image_writer_is_done(writer)) {
        assert_true(image_writer_read(writer, bytes, sizeof(bytes), &size));
        assert_int_equal(image_loader_add(loader, bytes, size), SNAPSHOT_OK);
    }
    image_writer_free(writer);
    kv_free(world.decree);
    assert_int_equal(image_loader_finish(loader, &world.decree), SNAPSHOT_OK);
    image_loader_free(loader);
}

/* ---- faults ---- */

static void run_until(bool has_served);

static void disarm(void)
{
    size_t count;
    const struct kv_alarm *alarms = kv_alarms(world.backend.kv, &count);

    if (count > 0)
        (void)apply_to(world.backend.kv,
                       &(struct command){.op = COMMAND_ALARM,
                                         .u.alarm = {alarms[0].member, ALARM_CORRUPT, false}});
}

/* Comes before each call of a port. Returns true if this call has the fault. */
static bool meets_fault(struct actor *actor, bool is_at_etcd)
{
    bool has_fault = ++world.calls == world.fault_at;

    world.now_ms++;
    if (has_fault && world.fault == FAULT_DISARM && phase() == MIGRATION_FENCED && is_at_etcd)
        disarm();
    if (has_fault && world.fault == FAULT_CANCEL)
        (void)order(MIGRATION_CANCEL);
    if (has_fault && world.fault == FAULT_STALL)
        run_until(!world.has_served);
    actor->is_dead |= has_fault && world.fault == FAULT_KILL;
    if (!world.is_quiet && (has_fault || world.calls % 4 == 0))
        write_somewhere();
    return has_fault;
}

/* ---- the link ---- */

struct answer {
    struct link_call *call;
    bool is_over;
};

static int on_message(void *context, const uint8_t *message, size_t size)
{
    byte_buffer_append(&((struct answer *)context)->call->answer, message, size);
    return 0;
}

static int on_blob(void *context, const uint8_t *message, size_t size)
{
    struct wire_item item;
    struct reader reader;

    reader_init(&reader, message, size);
    while (wire_next(&reader, &item))
        if (item.field == 3)
            (void)on_message(context, item.bytes.data, item.bytes.size);
    return 0;
}

static void on_ended(void *context, enum grpc_status status, const char *text)
{
    struct answer *answer = context;

    answer->call->status = status;
    (void)snprintf(answer->call->text, sizeof(answer->call->text), "%s", text);
    answer->is_over = true;
}

static void on_done(void *context, enum grpc_status status, const char *text,
                    const uint8_t *message, size_t size)
{
    (void)on_message(context, message, size);
    on_ended(context, status, text);
}

static void call_model(struct link_call *call, const char *token)
{
    struct answer answer = {call, false};
    const struct grpc_local_events events = {
        strstr(call->path, "Snapshot") != NULL ? on_blob : on_message, on_ended};
    const struct grpc_local_request request = {.path = call->path,
                                               .message = call->request.data,
                                               .size = call->request.size,
                                               .token = token,
                                               .done = on_done,
                                               .context = &answer};
    struct grpc_local *local;
    struct wire_item id;
    struct reader reader;

    if (world.is_stranger) {
        call->status = GRPC_INVALID_ARGUMENT;
        (void)snprintf(call->text, LINK_TEXT_BYTES, "etcdserver: %s",
                       strstr(call->path, "Authenticate") != NULL ? "authentication failed"
                                                                  : "user name is empty");
        return;
    }
    reader_init(&reader, call->request.data, call->request.size);
    if (strstr(call->path, "KeepAlive") != NULL && wire_next(&reader, &id) &&
        id.number < LEASES_MAX)
        world.is_renewed[id.number] = true;
    if (grpc_local_stream(&local, etcd_calls(world.etcd), &request, &events) != 0)
        assert_int_equal(grpc_local_call(etcd_calls(world.etcd), &request), 0);
    for (unsigned turns = 0; !answer.is_over; turns++) {
        if (world.backend.count > 0)
            uv_run(&world.loop, UV_RUN_NOWAIT);
        etcd_turn(world.etcd);
        world.now_ms += turns > 20;
    }
}

/* Returns false if the calls do not reach etcd, which drops them at their deadline if it has had their headers. */
static bool calls_arrive(struct link_call *const *calls, size_t count,
                         const struct link_terms *terms)
{
    enum hold hold = world.hold != HOLD_NONE && strstr(calls[0]->path, world.held_method) != NULL
                         ? world.hold
                         : HOLD_NONE;
    enum grpc_status status = GRPC_OK;
    uint64_t until_ms;

    world.hold = hold != HOLD_NONE ? HOLD_NONE : world.hold;
    if (hold == HOLD_BEFORE_PROOF)
        run_until(false);
    until_ms = terms->may_send != NULL ? world.now_ms + terms->timeout_ms : UINT64_MAX;
    if (terms->may_send != NULL && !terms->may_send(terms->argument))
        status = GRPC_ABORTED;
    if (hold == HOLD_AFTER_PROOF)
        run_until(false);
    if (hold == HOLD_IN_NETWORK) {
        memcpy(world.late.path, calls[0]->path, LINK_PATH_BYTES);
        byte_buffer_append(&world.late.request, calls[0]->request.data, calls[0]->request.size);
        world.late_until_ms = until_ms;
    }
    if (hold == HOLD_IN_NETWORK || world.now_ms >= until_ms)
        status = GRPC_UNAVAILABLE;
    for (size_t i = 0; i < count; i++)
        calls[i]->status = status;
    return status == GRPC_OK;
}

/* Calls that are under way together arrive in any order. */
static void link_exchange(void *context, struct link_call *const *calls, size_t count,
                          const struct link_terms *terms)
{
    struct actor *actor = context;
    bool is_lost = meets_fault(actor, true) && world.fault == FAULT_LOSS;
    size_t early = prng_next(&world.prng) % (2 * count);

    world.now_ms += count > 8 ? world.round_ms : 0;
    if (!calls_arrive(calls, count, terms))
        return;
    if (early < count && !actor->is_dead)
        call_model(calls[early], terms->token);
    for (size_t i = 0; i < count; i++) {
        if (i != early && !actor->is_dead)
            call_model(calls[i], terms->token);
        if (is_lost || actor->is_dead)
            calls[i]->status = GRPC_UNAVAILABLE;
    }
}

static uint64_t now_ms(void *context)
{
    (void)context;
    return world.now_ms;
}

static void link_rest(void *context, uint64_t ms)
{
    (void)context;
    world.now_ms += ms;
}

static bool link_connect(void *context, const Decree__V1__MigrationSource *source, const char *url,
                         uint64_t timeout_ms, char *reason)
{
    (void)source, (void)url, (void)timeout_ms;
    ((struct actor *)context)->watch_next = 0;
    reason[0] = '\0';
    return true;
}

static void link_watch_open(void *context, struct kv_bytes bytes, const char *token)
{
    Etcdserverpb__WatchRequest *request = etcdserverpb__watch_request__unpack(NULL, bytes.size,
                                                                              bytes.data);
    struct actor *actor = context;

    (void)token;
    actor->watch_next = request->create_request->start_revision;
    actor->is_watch_compacted = actor->watch_next < kv_compacted(world.backend.kv);
    etcdserverpb__watch_request__free_unpacked(request, NULL);
}

static void append_message(struct byte_buffer *buffer, const ProtobufCMessage *message)
{
    byte_buffer_grew(buffer, protobuf_c_message_pack(message, byte_buffer_reserve(buffer, 256)));
}

/* Messages of Protocol Buffers merge when they are joined. */
static bool append_event(void *context, const struct kv_change *change)
{
    const struct kv_pair *from = &change->pair;
    Mvccpb__KeyValue pair = {PROTOBUF_C_MESSAGE_INIT(&mvccpb__key_value__descriptor),
                             {from->key.size, (uint8_t *)(uintptr_t)from->key.data},
                             from->create_revision,
                             from->mod_revision,
                             from->version,
                             {from->value.size, (uint8_t *)(uintptr_t)from->value.data},
                             from->lease};
    Etcdserverpb__WatchResponse response = ETCDSERVERPB__WATCH_RESPONSE__INIT;
    Mvccpb__Event event = MVCCPB__EVENT__INIT, *events = &event;

    event.type = change->deleted ? MVCCPB__EVENT__EVENT_TYPE__DELETE
                                 : MVCCPB__EVENT__EVENT_TYPE__PUT;
    event.kv = &pair;
    response.events = &events;
    response.n_events = 1;
    append_message(context, &response.base);
    return true;
}

/* The model never frees its history, as if the link had kept the messages. */
static enum link_news link_watch_next(void *context, uint64_t wait_ms, struct kv_bytes *ret_message,
                                      char *reason)
{
    Etcdserverpb__WatchResponse end = ETCDSERVERPB__WATCH_RESPONSE__INIT;
    struct actor *actor = context;

    reason[0] = '\0';
    if ((meets_fault(actor, true) && world.fault == FAULT_LOSS) || actor->is_dead ||
        actor->watch_next == 0)
        return LINK_END;
    if (actor->watch_next > kv_revision(world.backend.kv)) {
        world.now_ms += wait_ms;
        return LINK_SILENCE;
    }
    actor->message.size = 0;
    end.compact_revision = kv_compacted(world.backend.kv);
    if (actor->is_watch_compacted)
        append_message(&actor->message, &end.base);
    else
        kv_changes(world.backend.kv, actor->watch_next, actor->watch_next, append_event,
                   &actor->message);
    actor->watch_next++;
    *ret_message = (struct kv_bytes){actor->message.data, actor->message.size};
    return LINK_MESSAGE;
}

static void link_watch_close(void *context)
{
    ((struct actor *)context)->watch_next = 0;
}

static int read_snapshot(void *context, uint64_t at, uint8_t *data, size_t size)
{
    memcpy(data, ((struct actor *)context)->snapshot.data + at, size);
    return 0;
}

static bool link_snapshot(void *context, const char *token, link_progress *progress, void *argument,
                          struct bolt_file *ret_file, char *reason)
{
    struct link_call call = {.path = "/etcdserverpb.Maintenance/Snapshot"};
    struct actor *actor = context;

    call_model(&call, token);
    actor->snapshot = call.answer;
    memcpy(reason, call.text, LINK_TEXT_BYTES);
    *ret_file = (struct bolt_file){actor, call.answer.size - call.answer.size % 512, read_snapshot};
    return progress(argument, call.answer.size, call.answer.size) && call.status == GRPC_OK;
}

static void link_snapshot_close(void *context)
{
    byte_buffer_release(&((struct actor *)context)->snapshot);
}

static bool link_metrics(void *context, const Decree__V1__MigrationSource *source, const char *url,
                         uint64_t timeout_ms, struct byte_buffer *page, char *reason)
{
    char text[400];

    (void)context, (void)source, (void)url, (void)timeout_ms;
    reason[0] = '\0';
    byte_buffer_append(
        page, text,
        (size_t)snprintf(
            text, sizeof(text),
            "etcd_server_id{server_id=\"%llx\"} 1\n"
            "grpc_server_started_total{grpc_service=\"etcdserverpb.Watch\",grpc_type=\"bidi_stream\"} 1.00000%de+06\n"
            "grpc_server_handled_total{grpc_service=\"etcdserverpb.Watch\",grpc_type=\"bidi_stream\"} 1e+06\n",
            (unsigned long long)world.backend.base.member_id, 1 + world.has_other_client));
    return true;
}

/* ---- the member; every mover believes that it leads ---- */

static bool look_at_member(void *context, member_look *look, void *argument)
{
    look(argument, &(struct member_view){.kv = world.decree,
                                         .cluster_id = 1,
                                         .identity = 77,
                                         .leads = true,
                                         .has_leader = true,
                                         .quota_bytes = -1});
    return !((struct actor *)context)->is_dead;
}

static int member_confirm(void *context)
{
    return ((struct actor *)context)->is_dead ? DECREE_LOST : 0;
}

static int member_propose(void *context, const struct command *command, enum kv_error *ret_error)
{
    struct actor *actor = context;
    bool is_lost = meets_fault(actor, false) && world.fault == FAULT_LOSS;
    struct kv *old = world.decree;

    if (actor->is_dead)
        return DECREE_LOST;
    if (migration_serves(kv_migration(old))) {
        memset(world.is_renewed, 0, sizeof(world.is_renewed));
        world.closed_ms = world.now_ms;
    }
    if ((phase() == MIGRATION_CLOSED || phase() == MIGRATION_OPENING) &&
        world.now_ms > world.closed_ms + world.longest_pause_ms)
        world.longest_pause_ms = world.now_ms - world.closed_ms;
    *ret_error = apply_to(old, command);
    if (kv_migration(old)->needs_store) {
        world.decree = kv_new(NULL);
        kv_extension_pass_on(old, world.decree);
        kv_free(old);
    }
    return is_lost ? DECREE_LOST : 0;
}

static void actor_init(struct actor *actor)
{
    const struct link_port link = {
        actor,           now_ms,          link_rest,        link_connect,  link_exchange,
        link_watch_open, link_watch_next, link_watch_close, link_snapshot, link_snapshot_close,
        link_metrics};

    *actor = (struct actor){0};
    actor->mover = mover_new(
        &link, &(struct member_port){actor, look_at_member, member_confirm, member_propose}, NULL);
}

static void actor_release(struct actor *actor)
{
    mover_free(actor->mover);
    byte_buffer_release(&actor->message);
}

/* ---- runs ---- */

static uint64_t now_ns(void *context)
{
    return now_ms(context) * 1000000;
}

static bool draw_bytes(void *context, void *bytes, size_t size)
{
    (void)context;
    for (size_t i = 0; i < size; i++)
        ((uint8_t *)bytes)[i] = (uint8_t)prng_next(&world.prng);
    return true;
}

static void run_job(void *context, enum auth_job_kind kind, struct auth_job *job)
{
    (void)context, (void)kind;
    job->run(job->data);
    job->done(job, AUTH_JOB_DONE);
}

static void audit(void *context, const struct audit_entry *entry)
{
    (void)context, (void)entry;
}

static void world_init(enum fault fault, unsigned fault_at)
{
    const struct etcd_options options = {.backend = &world.backend.base,
                                         .ports = {.clock = {.now_ms = now_ms, .now_ns = now_ns},
                                                   .wall_ms = now_ms,
                                                   .random = draw_bytes,
                                                   .add_job = run_job,
                                                   .audit = audit,
                                                   .crypto = &etcd_fake_crypto},
                                         .settings = {SETTINGS_DEFAULTS}};

    world = (struct world){.now_ms = 1000,
                           .fault = fault,
                           .fault_at = fault_at,
                           .decree = kv_new(NULL),
                           .truth = kv_new(NULL)};
    prng_init(&world.prng, 1);
    uv_loop_init(&world.loop);
    memory_backend_init(&world.backend, &world.loop, NULL);
    assert_int_equal(etcd_new(&world.etcd, &options), 0);
    for (unsigned i = 0; i < 30; i++)
        write_somewhere();
}

static void world_release(void)
{
    etcd_stop(world.etcd, ETCD_STOP_AT_ONCE);
    memory_backend_close(&world.backend);
    uv_run(&world.loop, UV_RUN_DEFAULT);
    etcd_free(world.etcd);
    memory_backend_release(&world.backend);
    assert_int_equal(uv_loop_close(&world.loop), 0);
    kv_free(world.decree);
    kv_free(world.truth);
}

/* Some member lifts the fences that came late. Then one side takes writes, and has all earlier ones. */
static void assert_one_side_has_all(void)
{
    const struct kv *kv = decree_has_data() ? world.decree : world.backend.kv;
    struct kv_lease lease, twin;
    uint64_t hashes[2];
    struct actor tender;
    unsigned writes;

    actor_init(&tender);
    world.is_quiet = true;
    (void)mover_tend(tender.mover);
    (void)mover_tend(tender.mover);
    world.is_quiet = false;
    actor_release(&tender);
    writes = world.writes;
    write_somewhere();
    assert_int_equal(world.writes, writes + 1);
    assert_int_equal(kv_revision(kv), kv_revision(world.truth));
    assert_int_equal(kv_compacted(kv), kv_compacted(world.truth));
    assert_true(kv_hash(kv, 0, &hashes[0]) == KV_OK &&
                kv_hash(world.truth, 0, &hashes[1]) == KV_OK);
    assert_int_equal(hashes[0], hashes[1]);
    for (size_t at = 0; kv_next_lease(world.truth, &at, &lease);)
        assert_true(kv_lease(kv, lease.id, &twin) && twin.granted == lease.granted);
}

/* The operator repeats the order whenever the migration rests at the wrong end. No mover may give up. */
static void run_until(bool has_served)
{
    struct actor actor;
    unsigned steps = 0;

    actor_init(&actor);
    for (; world.has_served != has_served; steps++) {
        assert_in_range(steps, 0, STEPS_MAX);
        if (phase() == (has_served ? MIGRATION_SERVING : MIGRATION_PASSING)) {
            world.has_served = has_served;
        } else if (phase() == MIGRATION_SERVING || phase() == MIGRATION_PASSING ||
                   phase() == MIGRATION_NONE) {
            for (unsigned i = 0; i < 20; i++)
                write_somewhere();
            assert_int_equal(order(has_served ? MIGRATION_FOLLOW : MIGRATION_BACK), KV_OK);
            assert_true(!has_served || order(MIGRATION_CUT_OVER) == KV_OK);
        }
        if (!mover_step(actor.mover)) {
            actor_release(&actor);
            actor_init(&actor);
            restart_from_image();
        }
        if (kv_migration(world.decree)->failure.size > 0)
            fail_msg("fault %d at %u: %.*s", world.fault, world.fault_at,
                     (int)kv_migration(world.decree)->failure.size,
                     (const char *)kv_migration(world.decree)->failure.data);
    }
    actor_release(&actor);
}

/* A new leader finds etcd serving. */
static void assert_leases_were_renewed(void)
{
    struct kv_lease lease;
    struct actor actor;

    actor_init(&actor);
    assert_true(mover_step(actor.mover));
    actor_release(&actor);
    for (size_t at = 0; kv_next_lease(world.decree, &at, &lease);)
        assert_true(world.is_renewed[lease.id]);
    assert_int_equal(kv_migration(world.decree)->owes_renewals, 0);
}

/* Returns the number of calls. */
static unsigned run(enum fault fault, unsigned fault_at)
{
    struct kv_user user;
    unsigned calls;

    world_init(fault, fault_at);
    run_until(true);
    world.fault_at *= world.fault_at > world.calls + 20; /* the judges have no faults */
    assert_one_side_has_all();
    run_until(false);
    calls = world.calls;
    world.fault_at = 0;
    assert_leases_were_renewed();
    assert_one_side_has_all();
    assert_false(kv_auth_is_enabled(world.backend.kv));
    assert_true(!kv_user_at(world.backend.kv, 0, &user));
    world_release();
    return calls;
}

static void one_side_serves_after_a_fault_at_any_step(void **state)
{
    unsigned calls = run(FAULT_NONE, 0);

    (void)state;
    print_message("%u calls\n", calls);
    for (enum fault fault = FAULT_KILL; fault < FAULTS; fault++)
        for (unsigned at = 1; at <= calls; at++)
            (void)run(fault, at);
}

static void a_silent_watcher_of_etcd_prevents_the_cut_over(void **state)
{
    struct actor actor;

    (void)state;
    world_init(FAULT_NONE, 0);
    world.has_other_client = true;
    actor_init(&actor);
    assert_true(order(MIGRATION_FOLLOW) == KV_OK && order(MIGRATION_CUT_OVER) == KV_OK);
    for (unsigned steps = 0; kv_migration(world.decree)->wants_cut_over != 0; steps++)
        assert_true(steps < STEPS_MAX && mover_step(actor.mover));
    assert_int_equal(phase(), MIGRATION_FOLLOWING);
    actor_release(&actor);
    assert_one_side_has_all();
    world_release();
}

static enum kv_error enter(uint64_t attempt, enum migration_phase next)
{
    return apply_to(
        world.decree,
        &(struct command){.op = COMMAND_EXTENSION,
                          .u.extension = {MIGRATION_ENTER, attempt, {next, 1, 0}, {0}}});
}

/* etcd was open in between, so the first mover's knowledge is old. */
static void a_commit_of_an_earlier_try_is_void(void **state)
{
    (void)state;
    world_init(FAULT_NONE, 0);
    assert_true(order(MIGRATION_FOLLOW) == KV_OK && order(MIGRATION_CUT_OVER) == KV_OK);
    for (uint64_t attempt = 1; attempt <= 4; attempt++)
        assert_int_equal(enter(attempt, attempt % 2 == 1 ? MIGRATION_FOLLOWING : MIGRATION_FENCED),
                         KV_OK);
    assert_int_equal(enter(3, MIGRATION_SERVING), KV_OUT_OF_TURN);
    assert_int_equal(enter(5, MIGRATION_SERVING), KV_OK);
    world_release();
}

static void write_to_decree(struct command command)
{
    assert_true(apply_to(world.decree, &command) == KV_OK &&
                apply_to(world.truth, &command) == KV_OK);
}

static void world_init_serving(void)
{
    world_init(FAULT_NONE, 0);
    run_until(true);
    world.is_quiet = true;
}

/* A lock that was taken and released leaves no trace that a compare could see. */
static void a_late_call_changes_nothing(void **state)
{
    static const char *const methods[] = {"/Txn", "/AuthEnable", "/LeaseGrant"};

    (void)state;
    for (unsigned i = 0; i < 3 * (HOLDS - 1); i++) {
        struct kv_lease lease;

        world_init_serving();
        write_to_decree((struct command){.op = COMMAND_PUT, .u.put.key = TEXT("lock")});
        write_to_decree(
            (struct command){.op = COMMAND_DELETE_RANGE, .u.delete_range.key = TEXT("lock")});
        write_to_decree((struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {99, 600}});
        write_to_decree(
            (struct command){.op = COMMAND_PUT, .u.put = {.key = TEXT("held"), .lease = 99}});
        write_to_decree((struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 99});
        world.held_method = methods[i % 3];
        world.hold = (enum hold)(1 + i / 3);
        assert_int_equal(order(MIGRATION_BACK), KV_OK);
        run_until(false);
        assert_int_equal(world.hold, HOLD_NONE);
        if (world.now_ms < world.late_until_ms)
            call_model(&world.late, "");
        byte_buffer_release(&world.late.request);
        byte_buffer_release(&world.late.answer);
        assert_false(kv_auth_is_enabled(world.backend.kv) ||
                     kv_lease(world.backend.kv, 99, &lease));
        assert_one_side_has_all();
        world_release();
    }
}

static void grant_many_leases(uint64_t seconds)
{
    for (int64_t id = 100; id < 500; id++)
        write_to_decree(
            (struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {id, seconds}});
}

static void renewals_that_are_owed_outlast_the_leader(void **state)
{
    struct actor actor;

    (void)state;
    world_init_serving();
    grant_many_leases(600);
    assert_int_equal(order(MIGRATION_BACK), KV_OK);
    actor_init(&actor);
    for (unsigned steps = 0; phase() != MIGRATION_PASSING; steps++)
        assert_true(steps < STEPS_MAX && mover_step(actor.mover));
    actor_release(&actor);
    assert_false(world.is_renewed[100]);
    restart_from_image();
    assert_leases_were_renewed();
    world_release();
}

static void a_new_access_remembers_that_etcd_was_changed(void **state)
{
    struct actor actor;

    (void)state;
    for (unsigned cancels_at_once = 0; cancels_at_once < 2; cancels_at_once++) {
        world_init_serving();
        assert_int_equal(order(MIGRATION_BACK), KV_OK);
        actor_init(&actor);
        for (unsigned steps = 0; !kv_auth_is_enabled(world.backend.kv); steps++)
            assert_true(steps < STEPS_MAX && mover_step(actor.mover));
        world.has_new_access = true;
        assert_int_equal(order(MIGRATION_BACK), KV_OK);
        assert_int_equal(kv_migration(world.decree)->source_id, world.backend.base.cluster_id);
        for (unsigned steps = 0; cancels_at_once == 0 && steps < 3; steps++)
            assert_true(mover_step(actor.mover));
        assert_int_equal(order(MIGRATION_CANCEL), KV_OK);
        for (unsigned steps = 0; phase() != MIGRATION_SERVING; steps++)
            assert_true(steps < STEPS_MAX && mover_step(actor.mover));
        actor_release(&actor);
        assert_false(kv_auth_is_enabled(world.backend.kv));
        assert_one_side_has_all();
        world_release();
    }
}

/* The right etcd is still locked, and has no fence. */
static void a_refusal_of_another_etcd_ends_no_recall(void **state)
{
    struct actor actor;

    (void)state;
    world_init_serving();
    assert_int_equal(order(MIGRATION_BACK), KV_OK);
    actor_init(&actor);
    for (unsigned steps = 0; !kv_auth_is_enabled(world.backend.kv); steps++)
        assert_true(steps < STEPS_MAX && mover_step(actor.mover));
    world.has_new_access = world.is_stranger = true;
    assert_true(order(MIGRATION_BACK) == KV_OK && order(MIGRATION_CANCEL) == KV_OK);
    for (unsigned steps = 0; steps < 20; steps++)
        assert_true(mover_step(actor.mover));
    assert_int_equal(phase(), MIGRATION_RECALLING);
    actor_release(&actor);
    world_release();
}

static void add_many_users(void)
{
    struct command command = {.op = COMMAND_AUTH,
                              .u.auth = {.action = AUTH_ROLE_ADD, .role = TEXT("staff")}};
    char name[8];

    write_to_decree(command);
    for (unsigned i = 0; i < 150; i++) {
        (void)snprintf(name, sizeof(name), "u%u", i);
        command.u.auth = (struct command_auth){
            .action = AUTH_USER_ADD, .user = TEXT(name), .no_password = true};
        write_to_decree(command);
        command.u.auth = (struct command_auth){
            .action = AUTH_USER_GRANT_ROLE, .user = TEXT(name), .role = TEXT("staff")};
        write_to_decree(command);
    }
}

static void a_return_that_does_not_fit_into_the_pause_is_refused(void **state)
{
    struct actor actor;

    (void)state;
    for (unsigned has_users = 0; has_users < 2; has_users++) {
        struct kv_bytes failure;

        world_init_serving();
        if (has_users)
            add_many_users();
        else
            grant_many_leases(60);
        world.round_ms = 400;
        assert_int_equal(order(MIGRATION_BACK), KV_OK);
        actor_init(&actor);
        for (unsigned steps = 0; phase() != MIGRATION_SERVING && phase() != MIGRATION_PASSING;
             steps++)
            assert_true(steps < STEPS_MAX && mover_step(actor.mover));
        actor_release(&actor);
        assert_in_range(world.longest_pause_ms, 0, 1500 + world.round_ms);
        failure = kv_migration(world.decree)->failure;
        assert_true(failure.size > 11 &&
                    memcmp(failure.data + failure.size - 11, "--max-pause", 11) == 0);
        world_release();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_commit_of_an_earlier_try_is_void),
        cmocka_unit_test(a_late_call_changes_nothing),
        cmocka_unit_test(a_return_that_does_not_fit_into_the_pause_is_refused),
        cmocka_unit_test(a_new_access_remembers_that_etcd_was_changed),
        cmocka_unit_test(a_refusal_of_another_etcd_ends_no_recall),
        cmocka_unit_test(renewals_that_are_owed_outlast_the_leader),
        cmocka_unit_test(a_silent_watcher_of_etcd_prevents_the_cut_over),
        cmocka_unit_test(one_side_serves_after_a_fault_at_any_step)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
