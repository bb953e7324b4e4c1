/* SPDX-License-Identifier: MIT */
/* move_actors.c -- runs movers against the world. It simulates the two interfaces (mover_ports.h) through which a mover
 * reaches etcd and its own member of decree, and the faults that it meets there; see move_world.h. */
#include <assert.h>

#include "arithmetic.h"
#include "kv_extension.h"
#include "move_world.h"

/* ---- faults ---- */

static const char *const TEXTS[] = {
    [MOVE_FAULT_KILL] = "the leader dies",
    [MOVE_FAULT_LOSS] = "an answer is lost",
    [MOVE_FAULT_CANCEL] = "the move is called off",
    [MOVE_FAULT_STALL] = "the leader freezes, and another continues",
    [MOVE_FAULT_DISARM] = "somebody tries to disarm etcd",
    [MOVE_FAULT_RECOVER] = "decree is recovered",
    [MOVE_FAULT_DECREE_LOST] = "decree is lost",
    [MOVE_FAULT_ETCD_LOST] = "etcd is lost",
    [MOVE_FAULT_OF_TEST] = "a test acts"};

/* Runs before an actor calls etcd, reads etcd's watch or proposes a command to decree, and brings
 * about the fault that is due. Returns true if the answer to this call is lost. */
static bool move_meets_fault(struct move_actor *actor, bool is_at_etcd)
{
    struct move_world *world = actor->world;
    enum move_fault fault;

    world->fault_at += world->fault_at != 0 && world->fault_phase != MIGRATION_NONE &&
                       move_phase(world) != world->fault_phase;
    fault = ++world->calls == world->fault_at ? world->fault : MOVE_FAULT_NONE;

    world->now_ms++;
    if (fault != MOVE_FAULT_NONE) {
        world->faults++;
        move_trace(world, SIM_TRACE_EVENTS, "%s", TEXTS[fault]);
        if (world->after_fault != NULL)
            world->after_fault(world->owner);
    }
    if (fault == MOVE_FAULT_DISARM && move_phase(world) == MIGRATION_FENCED && is_at_etcd)
        move_disarm(world);
    if (fault == MOVE_FAULT_CANCEL)
        (void)move_order(world, MIGRATION_CANCEL);
    if (fault == MOVE_FAULT_STALL)
        move_run_until(world, !world->has_served);
    if (fault == MOVE_FAULT_RECOVER) {
        /* Half of the time, this models two recoveries in a row, after which the cluster has
         * forgotten its first identity. It then cannot recognise its own alarms and locks in etcd,
         * because they carry that identity. */
        world->former_identity = world->identity + world->calls % 2;
        world->identity += 2;
    }
    world->is_decree_lost |= fault == MOVE_FAULT_DECREE_LOST;
    world->is_etcd_lost |= fault == MOVE_FAULT_ETCD_LOST;
    actor->is_dead |= world->verdict.failed || fault == MOVE_FAULT_KILL ||
                      fault == MOVE_FAULT_RECOVER || (world->is_decree_lost && !actor->is_operator);
    if (!world->is_quiet && !world->is_decree_lost &&
        (fault != MOVE_FAULT_NONE || world->calls % 4 == 0))
        move_write(world);
    return fault == MOVE_FAULT_LOSS;
}

/* ---- the link ---- */

/* Decides whether the calls reach etcd, and returns true if so. It holds them up if world->hold
 * says so. With terms->may_send, the headers go out before the requests, to start etcd's timeout
 * (remote_act()). As in a real etcd, such calls are dropped once that timeout has passed. */
static bool calls_arrive(struct move_world *world, struct link_call *const *calls, size_t count,
                         const struct link_terms *terms)
{
    enum move_hold hold = world->hold != MOVE_HOLD_NONE &&
                                  strstr(calls[0]->path, world->held_method) != NULL
                              ? world->hold
                              : MOVE_HOLD_NONE;
    enum grpc_status status = GRPC_OK;
    uint64_t until_ms;

    world->hold = hold != MOVE_HOLD_NONE ? MOVE_HOLD_NONE : world->hold;
    if (hold == MOVE_HOLD_BEFORE_PROOF)
        move_run_until(world, false);
    until_ms = terms->may_send != NULL ? world->now_ms + terms->timeout_ms : UINT64_MAX;
    if (terms->may_send != NULL && !terms->may_send(terms->argument))
        status = GRPC_ABORTED;
    if (hold == MOVE_HOLD_AFTER_PROOF)
        move_run_until(world, false);
    if (hold == MOVE_HOLD_IN_NETWORK) {
        memcpy(world->late.path, calls[0]->path, LINK_PATH_BYTES);
        byte_buffer_append(&world->late.request, calls[0]->request.data, calls[0]->request.size);
        (void)snprintf(world->late_token, sizeof(world->late_token), "%s", terms->token);
        world->late_until_ms = until_ms;
        world->now_ms = world->awaits_timeout ? until_ms : world->now_ms;
    }
    if (hold == MOVE_HOLD_IN_NETWORK || world->now_ms >= until_ms)
        status = GRPC_UNAVAILABLE;
    for (size_t i = 0; i < count; i++)
        calls[i]->status = status;
    return status == GRPC_OK;
}

/* Makes the calls. Concurrent calls can reach a real etcd in any order, so one of them may be
 * moved to the front or to the end. */
static void link_exchange(void *context, struct link_call *const *sent, size_t count,
                          const struct link_terms *terms)
{
    struct link_call *calls[LINK_CALLS_MAX];
    struct move_actor *actor = context;
    struct move_world *world = actor->world;
    bool is_lost = move_meets_fault(actor, true);
    size_t early = prng_next(&world->prng) % (2 * count);

    for (size_t i = 0; i < count; i++) {
        size_t place = world->disorder == 0
                           ? i
                           : i - prng_below(&world->prng, min_u64(i, world->disorder) + 1);

        memmove(calls + place + 1, calls + place, (i - place) * sizeof(struct link_call *));
        calls[place] = sent[i];
    }
    world->now_ms += count > 8 || strstr(calls[0]->path, "/Txn") != NULL ? world->round_ms : 0;
    if (!calls_arrive(world, calls, count, terms))
        return;
    if (early < count && !actor->is_dead && !world->delays_one)
        move_call_etcd(world, calls[early], terms->token);
    for (size_t i = 0; i < count; i++) {
        if (i != early && !actor->is_dead)
            move_call_etcd(world, calls[i], terms->token);
        if (is_lost || actor->is_dead)
            calls[i]->status = GRPC_UNAVAILABLE;
    }
    if (early < count && world->delays_one)
        move_call_etcd(world, calls[early], terms->token);
}

static size_t link_calls_max(void *)
{
    return LINK_CALLS_MAX;
}

static uint64_t link_now_ms(void *context)
{
    return ((struct move_actor *)context)->world->now_ms;
}

static void link_rest(void *context, uint64_t ms)
{
    struct move_world *world = ((struct move_actor *)context)->world;

    world->now_ms += ms;
    for (; world->writes_in_rest > 0; world->writes_in_rest--)
        move_write(world);
}

static bool link_connect(void *context, const Decree__V1__MigrationSource *source, const char *url,
                         uint64_t timeout_ms, char *reason)
{
    (void)source, (void)url, (void)timeout_ms;
    ((struct move_actor *)context)->watch_next = 0;
    reason[0] = '\0';
    return true;
}

static void link_watch_open(void *context, struct kv_bytes bytes, const char *)
{
    Etcdserverpb__WatchRequest *request = etcdserverpb__watch_request__unpack(NULL, bytes.size,
                                                                              bytes.data);
    struct move_actor *actor = context;
    struct move_world *world = actor->world;

    actor->watch_next = request->create_request->start_revision;
    actor->is_watch_compacted = actor->watch_next < kv_compacted(world->backend.kv);
    etcdserverpb__watch_request__free_unpacked(request, NULL);
}

static void append_message(struct byte_buffer *buffer, const ProtobufCMessage *message)
{
    byte_buffer_grew(buffer, protobuf_c_message_pack(message, byte_buffer_reserve(buffer, 256)));
}

/* Appends a WatchResponse with one event to the buffer. Concatenated protobuf messages merge, so
 * the buffer decodes as one response with all events. */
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

/* Returns the events of the next revision. They are read from the model's history, which
 * compactions never free. So a compaction takes no events from an open watch. The same holds in the
 * server, where etcd_link.c keeps the messages that it has received. */
static enum link_news link_watch_next(void *context, uint64_t wait_ms, struct kv_bytes *ret_message,
                                      char *reason)
{
    Etcdserverpb__WatchResponse end = ETCDSERVERPB__WATCH_RESPONSE__INIT;
    struct move_actor *actor = context;
    struct move_world *world = actor->world;

    reason[0] = '\0';
    if (move_meets_fault(actor, true) || actor->is_dead || world->is_etcd_lost ||
        actor->watch_next == 0)
        return LINK_END;
    if (actor->watch_next > kv_revision(world->backend.kv)) {
        world->now_ms += wait_ms;
        return LINK_SILENCE;
    }
    actor->message.size = 0;
    end.compact_revision = kv_compacted(world->backend.kv);
    if (actor->is_watch_compacted)
        append_message(&actor->message, &end.base);
    else
        kv_changes(world->backend.kv, actor->watch_next, actor->watch_next, append_event,
                   &actor->message);
    actor->watch_next++;
    *ret_message = (struct kv_bytes){actor->message.data, actor->message.size};
    return LINK_MESSAGE;
}

static void link_watch_close(void *context)
{
    ((struct move_actor *)context)->watch_next = 0;
}

static int read_snapshot(void *context, uint64_t at, uint8_t *data, size_t size)
{
    memcpy(data, ((struct move_actor *)context)->snapshot.data + at, size);
    return 0;
}

/* Checks that the status shows no estimate of when etcd will have caught up. etcd gets no
 * changes while it sends a snapshot, so an estimate would be wrong. */
static void check_no_estimate(struct move_world *world)
{
    struct kv_bytes bytes = kv_migration(world->decree)->note;
    Decree__V1__MigrationProgress *note = decree__v1__migration_progress__unpack(NULL, bytes.size,
                                                                                 bytes.data);

    move_expect(world, note == NULL || note->left_ms == 0, MOVE_REPORTS,
                "the status has an estimate while etcd sends a snapshot");
    remote_free(note);
}

static bool link_snapshot(void *context, const char *token, link_progress *progress, void *argument,
                          struct bolt_file *ret_file, char *reason)
{
    struct link_call call = {.path = "/etcdserverpb.Maintenance/Snapshot"};
    struct move_actor *actor = context;
    struct move_world *world = actor->world;

    check_no_estimate(world);
    move_call_etcd(world, &call, token);
    if (world->on_snapshot != NULL)
        world->on_snapshot(&call.answer);
    actor->snapshot = call.answer;
    memcpy(reason, call.text, LINK_TEXT_BYTES);
    *ret_file = (struct bolt_file){actor, call.answer.size - call.answer.size % 512, read_snapshot};
    return progress(argument, call.answer.size, call.answer.size) && call.status == GRPC_OK;
}

static void link_snapshot_close(void *context)
{
    byte_buffer_release(&((struct move_actor *)context)->snapshot);
}

static bool link_metrics(void *context, const Decree__V1__MigrationSource *source, const char *url,
                         uint64_t timeout_ms, struct byte_buffer *page, char *reason)
{
    static const char early_login[] =
        "grpc_server_started_total{grpc_service=\"etcdserverpb.Auth\",grpc_type=\"unary\"} 1\n";
    struct move_world *world = ((struct move_actor *)context)->world;
    char text[512];

    (void)source, (void)url, (void)timeout_ms;
    reason[0] = '\0';
    byte_buffer_append(
        page, text,
        (size_t)snprintf(
            text, sizeof(text),
            "etcd_server_id{server_id=\"%llx\"} 1\n"
            "etcd_server_client_requests_total{type=\"stream\"} 7\n"
            "grpc_server_started_total{grpc_service=\"etcdserverpb.Watch\",grpc_type=\"bidi_stream\"} 1.00000%de+06\n"
            "grpc_server_handled_total{grpc_service=\"etcdserverpb.Watch\",grpc_type=\"bidi_stream\"} 1e+06\n",
            (unsigned long long)world->backend.base.member_id, 1 + world->has_other_client));
    if (++world->metrics_pages == world->low_page)
        byte_buffer_append(page, early_login, sizeof(early_login) - 1);
    if (world->has_high_pages && world->metrics_pages % 2 == 0)
        byte_buffer_append(
            page, text,
            (size_t)snprintf(text, sizeof(text),
                             "etcd_server_client_requests_total{type=\"unary\"} %u\n",
                             world->metrics_pages));
    return true;
}

/* ---- the member; every mover believes that it leads ---- */

static bool look_at_member(void *context, member_look *look, void *argument)
{
    struct move_world *world = ((struct move_actor *)context)->world;

    look(argument, &(struct member_view){.kv = world->decree,
                                         .cluster_id = 1,
                                         .identity = world->identity,
                                         .former_identity = world->former_identity,
                                         .leads = true,
                                         .has_leader = true,
                                         .quota_bytes = -1});
    return !((struct move_actor *)context)->is_dead;
}

static int member_confirm(void *context)
{
    return ((struct move_actor *)context)->is_dead ? DECREE_LOST : 0;
}

/* While decree's writers are slowed for etcd to catch up, this notes the latest time until which a
 * write may be held. If state->delay_ms is lowered, the writes that are already held keep their
 * times. They are released early only if it becomes 0. */
static void note_limit(struct move_world *world, const struct migration *state)
{
    uint64_t delay_ms = (state->delay_ms & MIGRATION_GAP) != 0 ? migration_longest_delay_ms(state)
                                                               : state->delay_ms;

    if (delay_ms == 0 || world->now_ms + delay_ms >= world->due_ms) {
        world->due_ms = world->now_ms + delay_ms;
        world->held_ms = delay_ms;
    }
}

/* Checks that etcd has each of decree's leases, with the same TTL. This is done as soon as the
 * migration back to etcd commits, because most runs lose etcd or decree before they end. */
static void check_returned_leases(struct move_world *world)
{
    struct kv_lease lease, twin;

    for (size_t at = 0; kv_next_lease(world->decree, &at, &lease);)
        move_expect(world,
                    kv_lease(world->backend.kv, lease.id, &twin) && twin.granted == lease.granted,
                    MOVE_DATA, "etcd takes over without a lease, or with another time");
}

static int member_propose(void *context, const struct command *command, enum kv_error *ret_error)
{
    struct move_actor *actor = context;
    struct move_world *world = actor->world;
    bool is_lost = move_meets_fault(actor, false);
    struct kv *old = world->decree;
    enum migration_phase before = move_phase(world);

    if (actor->is_dead)
        return DECREE_LOST;
    if (migration_serves(kv_migration(old)))
        memset(world->is_renewed, 0, sizeof(world->is_renewed));
    if (!migration_pauses(kv_migration(old)))
        world->closed_ms = world->now_ms;
    if (world->now_ms > world->closed_ms + world->longest_pause_ms)
        world->longest_pause_ms = world->now_ms - world->closed_ms;
    world->pauses += move_phase(world) == MIGRATION_FENCED;
    note_limit(world, kv_migration(old));
    *ret_error = move_apply(world, old, command);
    if (move_phase(world) == MIGRATION_CLOSED && world->held_ms > world->held_at_pause_ms)
        world->held_at_pause_ms = world->held_ms;
    if (kv_migration(old)->needs_store) {
        world->decree = kv_new(NULL);
        kv_extension_pass_on(old, world->decree);
        kv_free(old);
    }
    if (before == MIGRATION_CLOSED && move_phase(world) == MIGRATION_OPENING)
        check_returned_leases(world);
    if (move_phase(world) != before)
        move_trace(world, SIM_TRACE_EVENTS, "the phase begins");
    return is_lost ? DECREE_LOST : 0;
}

struct link_port move_actor_link(struct move_actor *actor)
{
    return (struct link_port){actor,           link_now_ms,         link_rest,
                              link_connect,    link_exchange,       link_calls_max,
                              link_watch_open, link_watch_next,     link_watch_close,
                              link_snapshot,   link_snapshot_close, link_metrics,
                              link_watch_close};
}

void move_actor_init(struct move_world *world, struct move_actor *actor)
{
    const struct link_port link = move_actor_link(actor), second_link = move_voters_link(link);

    *actor = (struct move_actor){.world = world};
    actor->mover = mover_new(
        &link, &second_link,
        &(struct member_port){actor, look_at_member, member_confirm, member_propose}, NULL);
    assert(actor->mover != NULL);
}

void move_step(struct move_actor *actor)
{
    move_expect(actor->world, mover_step(actor->mover), MOVE_PROGRESS,
                "a mover stops although its member runs");
}

void move_actor_release(struct move_actor *actor)
{
    mover_free(actor->mover);
    byte_buffer_release(&actor->message);
}

/* ---- runs ---- */

/* Lets a new mover (mover.h) make one step, in which it must make etcd refuse writes. The client
 * makes no writes during that step. Afterwards the client tries several, and move_write() fails the
 * run if etcd accepts one. */
void move_check_fence(struct move_world *world)
{
    struct move_actor actor;

    move_actor_init(world, &actor);
    world->is_quiet = true;
    move_step(&actor);
    world->is_quiet = false;
    move_actor_release(&actor);
    for (unsigned i = 0; i < 8; i++)
        move_write(world);
}

/* Checks the end of a move. First a member gets the chance to disarm any alarm that a delayed call
 * has raised in etcd after its cut-over was called off. Then one side must accept a write, and must
 * have all earlier writes. */
void move_check_one_side_has_all(struct move_world *world)
{
    const struct kv *kv = move_decree_has_data(world) ? world->decree : world->backend.kv;
    struct kv_lease lease, twin;
    uint64_t hashes[2];
    struct move_actor tender;
    unsigned writes;

    move_actor_init(world, &tender);
    world->is_quiet = true;
    (void)mover_tend(tender.mover);
    (void)mover_tend(tender.mover);
    world->is_quiet = false;
    move_actor_release(&tender);
    writes = world->writes;
    move_write(world);
    move_expect(world, world->writes == writes + 1, MOVE_WAY_OUT,
                "no side takes a write after the move");
    move_expect(world,
                kv_revision(kv) == kv_revision(world->truth) &&
                    kv_compacted(kv) == kv_compacted(world->truth),
                MOVE_DATA, "the side that serves has other revisions than the client has made");
    move_expect(world,
                kv_hash(kv, 0, &hashes[0]) == KV_OK &&
                    kv_hash(world->truth, 0, &hashes[1]) == KV_OK && hashes[0] == hashes[1],
                MOVE_DATA, "the side that serves has another history than the client has made");
    for (size_t at = 0; kv_next_lease(world->truth, &at, &lease);)
        move_expect(world, kv_lease(kv, lease.id, &twin) && twin.granted == lease.granted,
                    MOVE_DATA, "a lease is missing, or has another time");
}

static void insist(struct move_world *world, enum migration_kind kind)
{
    move_expect(world, move_order(world, kind) == KV_OK, MOVE_WAY_OUT,
                "decree refuses the command that the manual names");
}

/* Runs the migration until decree serves if has_served is true, or else until etcd serves again.
 * Whenever the other side serves and no move is under way, the simulated operator orders the move
 * again. The run fails if the migration gives up. */
void move_run_until(struct move_world *world, bool has_served)
{
    struct move_actor actor;
    unsigned steps = 0;

    move_actor_init(world, &actor);
    for (; world->has_served != has_served && !world->is_decree_lost && !world->is_etcd_lost &&
           !world->verdict.failed;
         steps++) {
        move_expect(world, steps <= MOVE_STEPS_MAX, MOVE_PROGRESS, "the move does not end");
        if (move_phase(world) == (has_served ? MIGRATION_SERVING : MIGRATION_PASSING)) {
            world->has_served = has_served;
        } else if (move_phase(world) == MIGRATION_SERVING ||
                   move_phase(world) == MIGRATION_PASSING || move_phase(world) == MIGRATION_NONE) {
            for (unsigned i = 0; i < 20; i++)
                move_write(world);
            insist(world, has_served ? MIGRATION_FOLLOW : MIGRATION_BACK);
            if (has_served)
                insist(world, MIGRATION_CUT_OVER);
        }
        if (!mover_step(actor.mover)) {
            move_actor_release(&actor);
            move_actor_init(world, &actor);
            move_restart(world);
        }
        if (world->former_identity != 0 && move_phase(world) == MIGRATION_FOLLOWING &&
            kv_migration(world->decree)->failure.size > 20 &&
            memcmp(kv_migration(world->decree)->failure.data, "decree was recovered", 20) == 0)
            insist(world, MIGRATION_CUT_OVER);
        if (kv_migration(world->decree)->failure.size > 0)
            verdict_fail(&world->verdict, MOVE_PROGRESS, move_now_ns(world),
                         "decree gives up: %.*s", (int)kv_migration(world->decree)->failure.size,
                         (const char *)kv_migration(world->decree)->failure.data);
    }
    move_actor_release(&actor);
}
