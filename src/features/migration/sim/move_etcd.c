/* SPDX-License-Identifier: MIT */
/* move_etcd.c -- the model of etcd, which is decree's own services on a store in memory; see move_world.h. */
#include <assert.h>

#include "etcd_fakes.h"
#include "move_world.h"
#include "protobuf_wire.h"

/* This is an encoded protobuf field with the version 3.5.16. Appended to an answer of Status, it
 * overrides the real version. */
#define OLD_VERSION "\022\0063.5.16"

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

/* Returns true if etcd has refused a change of users or roles for lack of a login or a right. */
static bool is_change_without_right(const struct link_call *call)
{
    return call->status != GRPC_OK && strstr(call->path, ".Auth/") != NULL &&
           strstr(call->path, "Get") == NULL && strstr(call->path, "List") == NULL &&
           strstr(call->path, "Status") == NULL &&
           (strstr(call->text, "user name is empty") != NULL ||
            strstr(call->text, "permission denied") != NULL);
}

void move_call_etcd(struct move_world *world, struct link_call *call, const char *token)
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
    size_t alarm_count;
    struct wire_item id;
    struct reader reader;

    move_trace(world, SIM_TRACE_EVERYTHING, "etcd is called: %s", call->path);
    if (world->is_etcd_lost) {
        call->status = GRPC_UNAVAILABLE;
        (void)snprintf(call->text, LINK_TEXT_BYTES, "connection refused");
        return;
    }
    if (strstr(call->path, "/Authenticate") != NULL || strstr(call->path, "/UserAdd") != NULL ||
        strstr(call->path, "/UserChangePassword") != NULL)
        world->now_ms += world->hash_ms;
    if (strstr(call->path, "/UserGrantRole") != NULL ||
        strstr(call->path, "/UserRevokeRole") != NULL)
        world->now_ms += world->role_ms;
    world->hashes += strstr(call->path, "/HashKV") != NULL;
    world->snapshots += strstr(call->path, "/Snapshot") != NULL;
    if (world->is_stranger) {
        call->status = GRPC_INVALID_ARGUMENT;
        (void)snprintf(call->text, LINK_TEXT_BYTES, "etcdserver: %s",
                       strstr(call->path, "Authenticate") != NULL ? "authentication failed"
                                                                  : "user name is empty");
        return;
    }
    reader_init(&reader, call->request.data, call->request.size);
    if (strstr(call->path, "KeepAlive") != NULL && wire_next(&reader, &id) &&
        id.number < MOVE_LEASES_MAX)
        world->is_renewed[id.number] = true;
    if (grpc_local_stream(&local, etcd_calls(world->etcd), &request, &events) != 0 &&
        grpc_local_call(etcd_calls(world->etcd), &request) != 0) {
        move_expect(world, false, MOVE_PROGRESS, "the model of etcd cannot take a call");
        on_ended(&answer, GRPC_UNIMPLEMENTED, "");
    }
    for (unsigned turns = 0; !answer.is_over; turns++) {
        move_backend_work(&world->backend, 0);
        etcd_turn(world->etcd);
        world->now_ms += turns > 20;
    }
    if (world->is_old_etcd && call->status == GRPC_OK && strstr(call->path, "/Status") != NULL)
        byte_buffer_append(&call->answer, OLD_VERSION, sizeof(OLD_VERSION) - 1);
    (void)kv_alarms(world->backend.kv, &alarm_count);
    move_expect(world, !world->is_old_etcd || !world->has_users || alarm_count == 0, MOVE_RIGHTS,
                "an etcd 3.5 with users has an alarm, under which it checks no rights");
    move_expect(world, !world->is_old_etcd || alarm_count == 0 || !is_change_without_right(call),
                MOVE_RIGHTS, "under an alarm, only some members of etcd 3.5 refuse this change");
}

bool move_etcd_answers(struct move_world *world, const char *path, const ProtobufCMessage *request,
                       const char *token)
{
    struct link_call call = {0};

    (void)snprintf(call.path, sizeof(call.path), "%s", path);
    byte_buffer_grew(&call.request,
                     protobuf_c_message_pack(request, byte_buffer_reserve(&call.request, 256)));
    move_call_etcd(world, &call, token);
    byte_buffer_release(&call.request);
    byte_buffer_release(&call.answer);
    return call.status == GRPC_OK;
}

static uint64_t now_ms(void *context)
{
    return ((struct move_world *)context)->now_ms;
}

static uint64_t now_ns(void *context)
{
    return move_now_ns(context);
}

static bool draw_bytes(void *context, void *bytes, size_t size)
{
    struct move_world *world = context;

    for (size_t i = 0; i < size; i++)
        ((uint8_t *)bytes)[i] = (uint8_t)prng_next(&world->prng);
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

void move_etcd_open(struct move_world *world)
{
    const struct etcd_options options = {
        .backend = &world->backend.base,
        .ports = {.clock = {.context = world, .now_ms = now_ms, .now_ns = now_ns},
                  .context = world,
                  .wall_ms = now_ms,
                  .random = draw_bytes,
                  .add_job = run_job,
                  .audit = audit,
                  .crypto = &etcd_fake_crypto},
        .settings = {SETTINGS_DEFAULTS}};
    int error;

    move_backend_init(&world->backend);
    error = etcd_new(&world->etcd, &options);
    assert(error == 0);
}

void move_etcd_close(struct move_world *world)
{
    etcd_stop(world->etcd, ETCD_STOP_AT_ONCE);
    move_backend_work(&world->backend, DECREE_LOST);
    etcd_free(world->etcd);
    move_backend_release(&world->backend);
}
