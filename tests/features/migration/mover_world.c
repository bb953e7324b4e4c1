/* SPDX-License-Identifier: MIT */
/* mover_world.c -- see mover_world.h. */
#include "mover_world.h"

#include "checksum.h"

#define FIRST_IDENTITY 77u
#define OLD_VERSION "\022\0063.5.16" /* This field replaces the version in an answer of Status. */

struct world world;

/* ---- stores and clients ---- */

enum kv_error apply_to(struct kv *kv, const struct command *command)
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

enum migration_phase phase(void)
{
    return (enum migration_phase)kv_migration(world.decree)->phase;
}

bool decree_has_data(void)
{
    return !world.is_decree_lost &&
           (phase() == MIGRATION_SERVING || phase() == MIGRATION_RETURNING ||
            phase() == MIGRATION_CLOSED || phase() == MIGRATION_RECALLING);
}

static void add_to_sum(void *context, const struct kv_pair *pair)
{
    uint64_t *sum = context;

    *sum = checksum(pair->value.data, pair->value.size, *sum + (uint64_t)pair->mod_revision);
}

uint64_t sum_of_keys(const struct kv *kv)
{
    struct kv_range_result result;
    uint64_t sum = 0;

    assert_int_equal(kv_range(kv,
                              &(struct kv_range_request){.key = TEXT("k"), .range_end = TEXT("l")},
                              add_to_sum, &sum, &result),
                     KV_OK);
    return sum;
}

static bool etcd_answers(const char *path, const ProtobufCMessage *request, const char *token);

static bool root_logs_in(void)
{
    Etcdserverpb__AuthenticateRequest login = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
    char name[] = "root", password[] = ROOT_PASSWORD;

    login.name = name;
    login.password = password;
    return etcd_answers("/etcdserverpb.Auth/Authenticate", &login.base, "");
}

/* A lock does not stop calls for leases. These come only through decree, whose relay repeats what a lock has swallowed. */
static enum kv_error write_to_etcd(struct command command, bool is_root)
{
    bool is_for_keys = command.op == COMMAND_PUT || command.op == COMMAND_DELETE_RANGE;

    if (world.is_etcd_lost)
        return KV_OUT_OF_TURN;
    if (world.has_users && !is_for_keys) {
        if (!world.is_decree_lost && phase() != MIGRATION_NONE &&
            !migration_relays(kv_migration(world.decree)))
            return KV_OUT_OF_TURN;
        command.caller.kind = CALLER_SERVER;
    } else if (world.has_users) {
        if (is_root && !root_logs_in())
            return KV_OUT_OF_TURN;
        command.caller = (struct command_caller){CALLER_USER,
                                                 is_root ? TEXT("root") : TEXT("alice"),
                                                 kv_auth_revision(world.backend.kv)};
    }
    return apply_to(world.backend.kv, &command);
}

void write_somewhere(void)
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
    error = write_to_etcd(command, (draw >> 32) % 2 == 0);
    assert_false(error == KV_OK && decree_has_data());
    command.caller.kind = CALLER_SERVER;
    if (error != KV_OK && phase() != MIGRATION_NONE && !world.is_decree_lost) {
        error = apply_to(world.decree, &command);
        assert_false(error == KV_OK && !decree_has_data());
    }
    while (kv_tidy(world.decree)) {}
    if (error == KV_OK) {
        assert_int_equal(apply_to(world.truth, &command), KV_OK);
        world.writes++;
        assert_in_range(kv_revision(world.truth), 0, REVISIONS_MAX - 1);
        world.sums[kv_revision(world.truth)] = sum_of_keys(world.truth);
    }
}

enum kv_error order(enum migration_kind kind)
{
    Decree__V1__MigrationSource source = DECREE__V1__MIGRATION_SOURCE__INIT;
    struct command command = {
        .op = COMMAND_EXTENSION,
        .caller.kind = CALLER_SERVER,
        .u.extension = {(uint8_t)kind, 0, {1500, 300, kind == MIGRATION_BACK}, {0}}};
    char url[] = "http://etcd:2379", *urls = url, root[] = "root", password[] = ROOT_PASSWORD;
    uint8_t bytes[128];

    source.urls = &urls;
    source.n_urls = 1;
    source.skip_verify = world.has_new_access;
    source.fence_identity = FIRST_IDENTITY;
    if (world.has_users) {
        source.user = root;
        source.password = password;
    }
    if (kind == MIGRATION_FOLLOW)
        command.u.extension.numbers[0] = world.backend.base.cluster_id;
    if (kind == MIGRATION_FOLLOW || (kind == MIGRATION_BACK && world.has_new_access)) {
        command.u.extension.data = (struct kv_bytes){
            bytes, decree__v1__migration_source__pack(&source, bytes)};
    }
    return apply_to(world.decree, &command);
}

void restart_from_image(void)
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

void disarm(void)
{
    size_t count;

    for (const struct kv_alarm *alarms; (alarms = kv_alarms(world.backend.kv, &count)), count > 0;)
        (void)apply_to(world.backend.kv,
                       &(struct command){.op = COMMAND_ALARM,
                                         .caller.kind = CALLER_SERVER,
                                         .u.alarm = {alarms[0].member, alarms[0].type, false}});
}

/* Comes before each call of a port. Returns true if the answer to this call is lost. */
static bool meets_fault(struct actor *actor, bool is_at_etcd)
{
    enum fault fault;

    world.fault_at += world.fault_at != 0 && world.fault_phase != MIGRATION_NONE &&
                      phase() != world.fault_phase;
    fault = ++world.calls == world.fault_at ? world.fault : FAULT_NONE;

    world.now_ms++;
    if (fault != FAULT_NONE && world.after_fault != NULL)
        world.after_fault();
    if (fault == FAULT_DISARM && phase() == MIGRATION_FENCED && is_at_etcd)
        disarm();
    if (fault == FAULT_CANCEL)
        (void)order(MIGRATION_CANCEL);
    if (fault == FAULT_STALL)
        run_until(!world.has_served);
    if (fault == FAULT_RECOVER) {
        /* After two recoveries in a row, the cluster does not know its first identity. */
        world.former_identity = world.identity + world.calls % 2;
        world.identity += 2;
    }
    world.is_decree_lost |= fault == FAULT_DECREE_LOST;
    world.is_etcd_lost |= fault == FAULT_ETCD_LOST;
    actor->is_dead |= fault == FAULT_KILL || fault == FAULT_RECOVER ||
                      (world.is_decree_lost && !actor->is_operator);
    if (!world.is_quiet && !world.is_decree_lost && (fault != FAULT_NONE || world.calls % 4 == 0))
        write_somewhere();
    return fault == FAULT_LOSS;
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

void call_model(struct link_call *call, const char *token)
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

    if (world.is_etcd_lost) {
        call->status = GRPC_UNAVAILABLE;
        (void)snprintf(call->text, LINK_TEXT_BYTES, "connection refused");
        return;
    }
    if (strstr(call->path, "/Authenticate") != NULL || strstr(call->path, "/UserAdd") != NULL ||
        strstr(call->path, "/UserChangePassword") != NULL)
        world.now_ms += world.hash_ms;
    if (strstr(call->path, "/UserGrantRole") != NULL ||
        strstr(call->path, "/UserRevokeRole") != NULL)
        world.now_ms += world.role_ms;
    world.hashes += strstr(call->path, "/HashKV") != NULL;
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
    if (world.is_old_etcd && call->status == GRPC_OK && strstr(call->path, "/Status") != NULL)
        byte_buffer_append(&call->answer, OLD_VERSION, sizeof(OLD_VERSION) - 1);
    (void)kv_alarms(world.backend.kv, &alarm_count);
    assert_false(world.is_old_etcd && world.has_users && alarm_count > 0);
}

static bool etcd_answers(const char *path, const ProtobufCMessage *request, const char *token)
{
    struct link_call call = {0};

    (void)snprintf(call.path, sizeof(call.path), "%s", path);
    byte_buffer_grew(&call.request,
                     protobuf_c_message_pack(request, byte_buffer_reserve(&call.request, 256)));
    call_model(&call, token);
    byte_buffer_release(&call.request);
    byte_buffer_release(&call.answer);
    return call.status == GRPC_OK;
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
        (void)snprintf(world.late_token, sizeof(world.late_token), "%s", terms->token);
        world.late_until_ms = until_ms;
        world.now_ms = world.awaits_timeout ? until_ms : world.now_ms;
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
    bool is_lost = meets_fault(actor, true);
    size_t early = prng_next(&world.prng) % (2 * count);

    world.now_ms += count > 8 ? world.round_ms : 0;
    if (!calls_arrive(calls, count, terms))
        return;
    if (early < count && !actor->is_dead && !world.delays_one)
        call_model(calls[early], terms->token);
    for (size_t i = 0; i < count; i++) {
        if (i != early && !actor->is_dead)
            call_model(calls[i], terms->token);
        if (is_lost || actor->is_dead)
            calls[i]->status = GRPC_UNAVAILABLE;
    }
    if (early < count && world.delays_one)
        call_model(calls[early], terms->token);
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
    for (; world.writes_in_rest > 0; world.writes_in_rest--)
        write_somewhere();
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
    if (meets_fault(actor, true) || actor->is_dead || world.is_etcd_lost || actor->watch_next == 0)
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

/* etcd does not catch up while it sends a snapshot, so the user must see no time for that. */
static void assert_no_estimate(void)
{
    struct kv_bytes bytes = kv_migration(world.decree)->note;
    Decree__V1__MigrationProgress *note = decree__v1__migration_progress__unpack(NULL, bytes.size,
                                                                                 bytes.data);

    assert_int_equal(note->left_ms, 0);
    remote_free(note);
}

static bool link_snapshot(void *context, const char *token, link_progress *progress, void *argument,
                          struct bolt_file *ret_file, char *reason)
{
    struct link_call call = {.path = "/etcdserverpb.Maintenance/Snapshot"};
    struct actor *actor = context;

    assert_no_estimate();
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
    if (world.metrics_pages != 0 && ++world.metrics_pages % 2 == 0)
        byte_buffer_append(
            page, text,
            (size_t)snprintf(text, sizeof(text),
                             "etcd_server_client_requests_total{type=\"unary\"} %u\n",
                             world.metrics_pages));
    return true;
}

/* ---- the member; every mover believes that it leads ---- */

static bool look_at_member(void *context, member_look *look, void *argument)
{
    look(argument, &(struct member_view){.kv = world.decree,
                                         .cluster_id = 1,
                                         .identity = world.identity,
                                         .former_identity = world.former_identity,
                                         .all_are_after_0_3 = true,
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
    bool is_lost = meets_fault(actor, false);
    struct kv *old = world.decree;

    if (actor->is_dead)
        return DECREE_LOST;
    if (migration_serves(kv_migration(old)))
        memset(world.is_renewed, 0, sizeof(world.is_renewed));
    if (!migration_pauses(kv_migration(old)))
        world.closed_ms = world.now_ms;
    if (world.now_ms > world.closed_ms + world.longest_pause_ms)
        world.longest_pause_ms = world.now_ms - world.closed_ms;
    world.pauses += phase() == MIGRATION_FENCED;
    *ret_error = apply_to(old, command);
    if (kv_migration(old)->needs_store) {
        world.decree = kv_new(NULL);
        kv_extension_pass_on(old, world.decree);
        kv_free(old);
    }
    return is_lost ? DECREE_LOST : 0;
}

struct link_port actor_link(struct actor *actor)
{
    return (struct link_port){
        actor,           now_ms,          link_rest,        link_connect,  link_exchange,
        link_watch_open, link_watch_next, link_watch_close, link_snapshot, link_snapshot_close,
        link_metrics};
}

void actor_init(struct actor *actor)
{
    const struct link_port link = actor_link(actor);

    *actor = (struct actor){0};
    actor->mover = mover_new(
        &link, &(struct member_port){actor, look_at_member, member_confirm, member_propose}, NULL);
}

void actor_release(struct actor *actor)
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

void world_init(enum fault fault, unsigned fault_at)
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
                           .identity = FIRST_IDENTITY,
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

void world_add_users(void)
{
    Etcdserverpb__AuthUserAddRequest root = ETCDSERVERPB__AUTH_USER_ADD_REQUEST__INIT;
    char name[] = "root", password[] = ROOT_PASSWORD;
    const struct command_auth changes[] = {
        {.action = AUTH_USER_GRANT_ROLE, .user = TEXT("root"), .role = TEXT("root")},
        {.action = AUTH_USER_ADD, .user = TEXT("alice"), .no_password = true},
        {.action = AUTH_ROLE_ADD, .role = TEXT("staff")},
        {.action = AUTH_ROLE_GRANT,
         .role = TEXT("staff"),
         .permission = {AUTH_READ_WRITE, TEXT("k"), TEXT("l")}},
        {.action = AUTH_USER_GRANT_ROLE, .user = TEXT("alice"), .role = TEXT("staff")},
        {.action = AUTH_ENABLE}};

    root.name = name;
    root.password = password;
    assert_true(etcd_answers("/etcdserverpb.Auth/UserAdd", &root.base, ""));
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++)
        assert_int_equal(
            apply_to(world.backend.kv, &(struct command){.op = COMMAND_AUTH, .u.auth = changes[i]}),
            KV_OK);
    world.has_users = true;
}

void assert_users_are_as_at_first(void)
{
    const struct kv *kv = world.backend.kv;
    struct kv_user user;
    struct kv_role role;

    assert_int_equal(kv_auth_is_enabled(kv), world.has_users);
    assert_false(kv_user_at(kv, world.has_users ? 2 : 0, &user));
    for (size_t i = 0; kv_role_at(kv, i, &role); i++)
        assert_in_range(role.name.size, strlen("root"), strlen("staff"));
    assert_true(!world.has_users ||
                (root_logs_in() && kv_user(kv, TEXT("alice"), &user) && user.role_count == 1));
}

/* The client rests while the guard has its turn. Each later write asserts that etcd refuses it. */
void assert_etcd_is_fenced_again(void)
{
    struct actor actor;

    actor_init(&actor);
    world.is_quiet = true;
    assert_true(mover_step(actor.mover));
    world.is_quiet = false;
    actor_release(&actor);
    for (unsigned i = 0; i < 8; i++)
        write_somewhere();
}

void world_release(void)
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
void assert_one_side_has_all(void)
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
void run_until(bool has_served)
{
    struct actor actor;
    unsigned steps = 0;

    actor_init(&actor);
    for (; world.has_served != has_served && !world.is_decree_lost && !world.is_etcd_lost;
         steps++) {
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
        if (world.former_identity != 0 && phase() == MIGRATION_FOLLOWING &&
            kv_migration(world.decree)->failure.size > 20 &&
            memcmp(kv_migration(world.decree)->failure.data, "decree was recovered", 20) == 0)
            assert_int_equal(order(MIGRATION_CUT_OVER), KV_OK);
        if (kv_migration(world.decree)->failure.size > 0)
            fail_msg("fault %d at %u: %.*s", world.fault, world.fault_at,
                     (int)kv_migration(world.decree)->failure.size,
                     (const char *)kv_migration(world.decree)->failure.data);
    }
    actor_release(&actor);
}
