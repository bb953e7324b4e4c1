/* SPDX-License-Identifier: MIT */
/* kv_backend.c -- implements backend.h with an engine and a store. The services and the node
 * share one thread, so proposals and reads go to the engine directly.
 *
 * The node has its turn near the end of each iteration of the event loop, and then sends what
 * the services have requested so far. A request that comes after that turn is sent in the next
 * one, which is then scheduled at once.
 */
#include "kv_backend.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "engine_registers.h"
#include "image.h"
#include "kv_digest.h"
#include "kv_extension.h"
#include "kv_files.h"
#include "kv_repair.h"
#include "memory_budget.h"
#include "services.h"
#include "slab_folder.h"
#include "snapshot.h"
#include "time_units.h"

/* While jobs work on the slab files, they are polled at this interval. */
#define JOBS_CHECK_MS 2u
/* Slab files that could not be written or read are tried again at this interval. */
#define RETRY_FILES_MS 2000u

static struct kv_backend *kv_backend_of(struct backend *backend)
{
    return (struct kv_backend *)backend;
}

static struct engine *backend_engine(struct backend *backend)
{
    const struct kv_node_port *node = &kv_backend_of(backend)->node;

    return node->context == NULL ? NULL : node->engine(node->context);
}

/* Returns `error`. If it is FULL, this tells the node that the engine has refused the request,
 * so that the node schedules no turn for it. The caller retries whenever the loop's next turn
 * comes. */
static int note_full(struct backend *backend, int error)
{
    const struct kv_node_port *node = &kv_backend_of(backend)->node;

    if (error == DECREE_FULL && node->not_taken != NULL)
        node->not_taken(node->context);
    return error;
}

static void count_write(struct backend *base, enum write_reason reason)
{
    struct kv_backend *backend = kv_backend_of(base);

    if (backend->etcd != NULL)
        write_tally_add(&backend->writes, reason, tasks_now_ms(etcd_tasks(backend->etcd)));
}

static void on_leap_decided(void *backend, int, decree_slot, void *)
{
    kv_backend_of(backend)->is_leaping = false;
    count_write(backend, WRITE_ADMITTED);
}

/* Proposes the leap of a restored store (kv.h). The request that has led here must wait for it, so the
 * result is FULL. The publisher makes such requests until the member serves. */
static int leap_first(struct kv_backend *backend, struct engine *engine)
{
    uint64_t now_ms = etcd_wall_ms(etcd_services(backend->etcd)->ports);
    struct decree_value *value;

    if (backend->is_leaping)
        return note_full(&backend->base, DECREE_FULL);
    value = command_value(&(struct command){
        .op = COMMAND_LEAP, .u.leap = kv_leap_to_clock(now_ms) | KV_LEAP_IF_AWAITED});
    backend->is_leaping = value != nullptr &&
                          engine_propose(engine, value, on_leap_decided, backend) == 0;
    decree_value_unref(value);
    return backend->is_leaping ? DECREE_FULL : note_full(&backend->base, DECREE_FULL);
}

static int propose(struct backend *backend, struct decree_value *command, decree_done *done,
                   void *argument)
{
    struct engine *engine = backend_engine(backend);
    struct write_facts facts = {.awaits_leap = kv_awaits_leap(kv_backend_of(backend)->stores.kv)};

    if (engine == NULL)
        return DECREE_CLOSED;
    if (facts.awaits_leap) {
        count_write(backend, write_admit(&facts));
        return leap_first(kv_backend_of(backend), engine);
    }
    return note_full(backend, engine_propose(engine, command, done, argument));
}

static int read_store(struct backend *backend, decree_done *done, void *argument)
{
    struct engine *engine = backend_engine(backend);

    if (engine == NULL)
        return DECREE_CLOSED;
    if (kv_awaits_leap(kv_backend_of(backend)->stores.kv))
        return leap_first(kv_backend_of(backend), engine);
    return note_full(backend, engine_read(engine, done, argument));
}

static int ask_register(struct backend *backend, const struct decree_register_request *request,
                        decree_register_done *done, void *argument)
{
    struct engine *engine = backend_engine(backend);
    int error = engine == NULL
                    ? DECREE_CLOSED
                    : note_full(backend, engine_register(engine, request, done, argument));

    if (error == 0 && request->value != NULL)
        kv_backend_of(backend)->register_set_bytes += request->value->size;
    return error;
}

static int call_acceptor(struct backend *backend, const struct decree_register_message *message,
                         backend_replied *done, void *argument)
{
    struct engine *engine = backend_engine(backend);

    return engine == NULL
               ? DECREE_CLOSED
               : note_full(backend, engine_register_call(engine, message, done, argument));
}

static const struct kv *get_kv(struct backend *backend)
{
    return kv_backend_of(backend)->stores.kv;
}

static const struct kv_result *query(struct backend *base, const struct decree_value *command)
{
    struct kv_backend *backend = kv_backend_of(base);

    kv_query(backend->stores.kv, command->data, command->size, &backend->result);
    return &backend->result;
}

static uint64_t get_term(struct backend *base)
{
    struct kv_backend *backend = kv_backend_of(base);

    if (backend->node.context != NULL)
        backend->term = max_u64(backend->term, backend->node.term(backend->node.context));
    return backend->term;
}

static const struct roster *get_roster(struct backend *backend)
{
    const struct kv_node_port *node = &kv_backend_of(backend)->node;

    return node->context == NULL ? NULL : node->roster(node->context);
}

static uint64_t public_id(struct backend *backend, decree_node_id id)
{
    const struct roster_member *member = roster_find(get_roster(backend), id);

    return member == NULL ? 0 : member->public_id;
}

/* While commands wait for a repair, this lowers status->applied to the last slot that the store has
 * really applied. Once no command waits, it clears has_held. Call it only while has_held is set,
 * because each call schedules a turn of the loop through backend_engine(). */
static void note_held(struct kv_backend *backend, struct backend_status *status)
{
    const struct engine *engine = backend_engine(&backend->base);

    if (engine == NULL)
        return;
    backend->has_held = engine_machine_slot(engine) < engine_applied(engine);
    if (backend->has_held)
        status->applied = min_u64(status->applied, engine_machine_slot(engine));
}

static void get_status(struct backend *base, struct backend_status *ret_status)
{
    struct kv_backend *backend = kv_backend_of(base);
    const struct kv_node_port *node = &backend->node;
    struct kv_damage damage;
    struct kv_stats stats;

    *ret_status = (struct backend_status){0};
    kv_stats(backend->stores.kv, &stats);
    ret_status->storage_bytes = stats.memory_bytes + stats.file_bytes +
                                backend->quota.register_bytes;
    /* The size of a snapshot's header always counts as used, because even a store without
     * records must save its revisions. */
    ret_status->storage_in_use_bytes = SNAPSHOT_HEADER_BYTES + stats.record_bytes +
                                       backend->quota.register_bytes;
    ret_status->storage_quota_bytes = backend->quota.bytes;
    if (node->context == NULL)
        return;
    ret_status->leader_id = public_id(base, node->status->leader);
    ret_status->expects_leader = ret_status->leader_id != 0 ||
                                 tasks_now_ms(etcd_tasks(backend->etcd)) <
                                     backend->electing_until_ms;
    ret_status->term = node->status->leader_ballot.round;
    ret_status->decided = node->status->decided;
    ret_status->applied = node->status->decided; /* a turn applies all that it decides */
    if (backend->has_held)
        note_held(backend, ret_status);
    if (node->describe != NULL)
        node->describe(node->context, ret_status);
    if (ret_status->trouble == NULL && kv_damage_next(backend->stores.kv, 0, &damage))
        ret_status->trouble =
            damage.read_error != 0
                ? "the disk cannot read a slab file; see slab_unreadable in the log"
                : "a slab file is damaged or missing; see slab_damaged or slab_file_flawed in the log";
}

static struct engine_progress get_progress(struct backend *backend, decree_node_id member)
{
    const struct kv_node_port *node = &kv_backend_of(backend)->node;

    return node->context == NULL ? (struct engine_progress){.heard = false}
                                 : node->progress(node->context, member);
}

static int change_members(struct backend *backend, struct roster_change *change,
                          uint64_t timeout_ns, engine_changed *done, void *argument)
{
    struct engine *engine = backend_engine(backend);

    if (engine == NULL)
        return DECREE_CLOSED;
    change->strict = kv_backend_of(backend)->rules.strict;
    change->learners_max = kv_backend_of(backend)->rules.learners_max;
    return note_full(backend, engine_change(engine, change, timeout_ns, done, argument));
}

/* The pace charges each write that it lets pass, so it is asked last. */
static void room(struct backend *base, struct write_facts *facts)
{
    struct kv_backend *backend = kv_backend_of(base);
    const struct kv_node_port *node = &backend->node;
    uint64_t rate;

    kv_quota_room(&backend->quota, facts);
    facts->has_disk_window = true;
    facts->undecided_bytes_max = backend->undecided_bytes_max;
    if (node->context != NULL && node->proposal_bytes != NULL)
        facts->undecided_bytes += node->proposal_bytes(node->context);
    rate = facts->is_paced ? kv_files_write_rate(backend->stores.kv) : UINT64_MAX;
    facts->is_ahead_of_pace = rate != UINT64_MAX && write_admit(facts) == WRITE_ADMITTED &&
                              !write_pace_admits(&backend->write_pace, rate, facts->size,
                                                 tasks_now_ns(etcd_tasks(backend->etcd)));
}

static void hand_over(struct backend *base, uint64_t member_id)
{
    struct engine *engine = backend_engine(base);
    const struct roster_member *member = backend_find_member(base, member_id);

    if (engine != NULL && member != NULL)
        engine_hand_over(engine, member->id);
}

static bool tell_member(struct backend *base, uint64_t member_id, struct decree_value *value)
{
    struct engine *engine = backend_engine(base);
    const struct roster_member *member = backend_find_member(base, member_id);

    return engine != nullptr && member != nullptr && engine_tell(engine, member->id, value);
}

static void on_told_by_peer(void *context, decree_node_id from, const struct decree_value *value)
{
    struct backend *base = context;

    if (kv_backend_of(base)->node.context != nullptr && base->on_lease_message != nullptr)
        base->on_lease_message(base->lease_context, public_id(base, from), value);
}

static const struct backend_ops ops = {.propose = propose,
                                       .read = read_store,
                                       .kv = get_kv,
                                       .query = query,
                                       .term = get_term,
                                       .status = get_status,
                                       .roster = get_roster,
                                       .progress = get_progress,
                                       .change_members = change_members,
                                       .ask_register = ask_register,
                                       .call_acceptor = call_acceptor,
                                       .room = room,
                                       .count_write = count_write,
                                       .tell = tell_member,
                                       .hand_over = hand_over};

/* Logs that a command was skipped because this release does not know it. Only the first such
 * command is logged. If other members have applied it, the comparison of the members' stores
 * will reveal the difference. */
static void note_skipped(struct kv_backend *backend, decree_slot slot)
{
    if (!backend->has_skipped)
        log_warn(backend->stores.logger, "command_skipped",
                 "slot=%" PRIu64 " reason=\"this release does not know the command; check that all "
                 "members run the same one\"",
                 slot);
    backend->has_skipped = true;
}

/* Replaces the store by a new one. A member must never skip a command, so it aborts if there is no
 * memory for that. */
static void renew_store(struct kv_backend *backend)
{
    if (kv_stores_renew(&backend->stores) != 0) {
        log_error(backend->stores.logger, "out_of_memory",
                  "reason=\"there is no room for the new store; the member must stop\"");
        abort();
    }
    backend->result = (struct kv_result){.revision = kv_revision(backend->stores.kv)};
    backend->base.store_changes++;
}

/* Stops the member at a command that needs damaged records, because a member must never skip a
 * command. */
static void stop_at_damage(const struct kv_backend *backend)
{
    struct kv_damage damage = {.slab = 0};
    struct slab_folder *folder = backend->stores.port.folder;

    (void)kv_damage_next(backend->stores.kv, 0, &damage);
    folder->disk.report(folder->disk.context, &(struct slab_event){SLAB_TABLE_NEEDED,
                                                                   damage.file,
                                                                   damage.read_error,
                                                                   damage.range.first.main,
                                                                   damage.range.last.main,
                                                                   {NULL, 0},
                                                                   damage.file_bytes});
}

/* Returns true if this is the sole member, and its store lacks no slab. KV_DAMAGED then means a
 * damaged value, which no peer can repair. The result is false while the journal is replayed,
 * because the roster is not known yet. A command that meets damage then waits until the roster
 * is known. */
static bool lacks_value_alone(struct kv_backend *backend)
{
    const struct roster *roster = get_roster(&backend->base);

    return roster != NULL && roster->count == 1 && kv_is_complete(backend->stores.kv);
}

void kv_backend_stop_at_value(const struct kv_backend *backend)
{
    struct slab_folder *folder = backend->stores.port.folder;

    folder->disk.report(folder->disk.context,
                        &(struct slab_event){.kind = SLAB_VALUE_NEEDED,
                                             .file = folder->last_damaged.slab->file->number,
                                             .error = folder->last_damaged.read_error,
                                             .key = folder->last_damaged.key});
}

/* Handles a command that needs a damaged value, on a sole member. The member stops, unless it
 * was started with --accept-damaged-values. Only commands that were in the journal already get
 * here, because kv_files_meets_damage() checks new ones before they are proposed. */
static void apply_alone(struct kv_backend *backend, const uint8_t *data, uint32_t size)
{
    if (backend->losses.stores == NULL || backend->stores.port.folder->last_damaged.read_error != 0)
        kv_backend_stop_at_value(backend);
    kv_losses_accept(&backend->losses, data, size, &backend->result);
}

static void note_leap(struct kv_backend *backend)
{
    backend->base.leapt_from = kv_leapt_from(backend->stores.kv);
    backend->base.leapt_to = kv_revision(backend->stores.kv);
    backend->base.store_changes++;
}

static void *apply_to_store(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct kv_backend *backend = context;
    bool is_leap = size > 1 && data[1] == COMMAND_LEAP;
    bool may_shift = backend->rules.accepts_damage && kv_losses_cover(&backend->losses, slot) &&
                     !is_leap;

    assert(slot > 0);
    backend->stores.applied_bytes += size;
    if (may_shift)
        kv_losses_defer_leap(&backend->losses);
    if (kv_losses_cover(&backend->losses, slot))
        kv_losses_apply(&backend->losses, data, size, &backend->result);
    else if (backend->apply == NULL)
        kv_apply(backend->stores.kv, data, size, &backend->result);
    else
        backend->apply(backend, data, size);
    if (backend->result.error == KV_DAMAGED && lacks_value_alone(backend)) {
        apply_alone(backend, data, size);
        backend->losses.owes_leap = true;
    }
    if (may_shift && backend->losses.owes_leap)
        kv_losses_await_leap(&backend->losses);
    backend->repair_schedule.is_held = backend->result.error == KV_DAMAGED;
    backend->has_held = backend->has_held || backend->repair_schedule.is_held;
    if (backend->repair_schedule.is_held && backend->can_hold)
        return EXCHANGE_HELD;
    if (backend->repair_schedule.is_held)
        stop_at_damage(backend);
    if (backend->result.error == KV_MALFORMED && size > 1 && data[1] == COMMAND_EXTENSION &&
        kv_extension == NULL)
        backend->stores.port.stop(kv_extension_left_out);
    if (backend->result.error == KV_MALFORMED)
        note_skipped(backend, slot);
    if (size > 1 && data[1] == COMMAND_EXTENSION && kv_custody(backend->stores.kv)->needs_store)
        renew_store(backend);
    if (is_leap && backend->result.error == KV_OK)
        note_leap(backend);
    backend_report_leases(&backend->base, data, size, &backend->result);
    return &backend->result;
}

int kv_backend_init(struct kv_backend *backend, const struct kv_store_port *stores,
                    struct member_memory *memory)
{
    *backend = (struct kv_backend){.base = {.ops = &ops, .role = BACKEND_VOTER, .memory = memory},
                                   .undecided_bytes_max = UINT64_MAX};
    kv_backend_set_quota(backend, 0);
    if (stores->folder != NULL)
        backend->base.damaged_reads = &stores->folder->damaged_reads;
    return kv_stores_init(&backend->stores, stores, memory->logger);
}

void kv_backend_set_quota(struct kv_backend *backend, int64_t bytes)
{
    kv_quota_init(&backend->quota, &backend->base, bytes);
}

/* ---- the node ---- */

bool kv_backend_tidy(struct kv_backend *backend)
{
    bool has_more = kv_stores_free_some(&backend->stores);

    return kv_tidy(backend->stores.kv) || has_more;
}

/* Retries slab files that have failed, if that is due. Returns the milliseconds until it must be
 * called again, or TASKS_NEVER. */
static uint64_t tend_folder(struct kv_backend *backend)
{
    const struct slab_folder *folder = backend->stores.port.folder;
    uint64_t now_ms;

    if (folder == NULL)
        return TASKS_NEVER;
    if (slab_folder_is_busy(folder))
        return JOBS_CHECK_MS;
    if (!folder->is_resting && folder->unread_slabs == 0)
        return TASKS_NEVER;
    now_ms = tasks_now_ms(etcd_tasks(backend->etcd));
    if (now_ms - backend->retried_ms < RETRY_FILES_MS)
        return RETRY_FILES_MS;
    backend->retried_ms = now_ms;
    kv_retry_files(backend->stores.kv);
    return 0;
}

/* Returns true if peers can repair the store, so that a command may wait for that. Peers
 * without streams cannot. In a cluster with such peers the member stops instead. Its
 * checkpoints then hold the whole store, so the restart writes the slab files again. */
static bool can_be_mended(struct kv_backend *backend)
{
    const struct roster *roster = get_roster(&backend->base);

    if (roster == NULL || roster->count == 1)
        return roster == NULL;
    return backend->stores.port.folder->has_lists || !kv_is_complete(backend->stores.kv);
}

/* Frees a slice of the compacted history, unless the compaction has to pause. Returns true if there
 * is more to do at once. *ret_rest_ms is the length of the pause, or TASKS_NEVER without one. */
static bool tidy_at_pace(struct kv_backend *backend, uint64_t *ret_rest_ms)
{
    const struct tasks *tasks = etcd_tasks(backend->etcd);
    struct kv *kv = backend->stores.kv;
    uint64_t now_ns, rest_ns;
    bool has_more;

    *ret_rest_ms = TASKS_NEVER;
    if (!kv_only_compacts(kv)) {
        backend->pace = (struct compaction_pace){0};
        return kv_backend_tidy(backend);
    }
    now_ns = tasks_now_ns(tasks);
    rest_ns = compaction_pace_rest_ns(&backend->pace, kv_forgotten(kv),
                                      backend->stores.applied_bytes, now_ns);
    if (rest_ns > 0) {
        *ret_rest_ms = (rest_ns + MS_NS - 1) / MS_NS;
        kv_tend_files(kv);
        return kv_stores_free_some(&backend->stores);
    }
    has_more = kv_backend_tidy(backend);
    compaction_pace_note_slice(&backend->pace, now_ns, tasks_now_ns(tasks));
    return has_more;
}

/* Frees compacted history after a turn. Watches get their events first, while the store still has
 * the history that a compaction of this turn removes. The quota is checked last, once everything
 * that can be freed has been freed. */
static void tidy_between_turns(struct task *task)
{
    struct kv_backend *backend = list_owner(task, struct kv_backend, tidying);
    uint64_t wait_ms, rest_ms;
    bool has_more;

    if (backend->repair_schedule.is_held && !can_be_mended(backend) && !lacks_value_alone(backend))
        stop_at_damage(backend);
    etcd_follow(backend->etcd);
    has_more = tidy_at_pace(backend, &rest_ms);
    wait_ms = min_u64(rest_ms, tend_folder(backend));
    if (backend->upkeep != NULL)
        wait_ms = min_u64(wait_ms, backend->upkeep(backend));
    if (!has_more && rest_ms == TASKS_NEVER && backend->node.context != NULL &&
        !kv_waits(backend->stores.kv))
        kv_quota_check(&backend->quota);
    if (kv_digest_prepare(backend->stores.kv) || has_more || wait_ms == 0)
        tasks_add(etcd_tasks(backend->etcd), task);
    else if (wait_ms != TASKS_NEVER)
        tasks_add_in(etcd_tasks(backend->etcd), task, wait_ms);
}

void kv_backend_attach(struct kv_backend *backend, const struct kv_node_port *node,
                       struct etcd *etcd, struct kv_backend_rules rules)
{
    struct engine *engine = node->engine(node->context);

    assert(backend->node.context == NULL && node->context != NULL);
    if (engine != nullptr)
        engine_listen(engine, on_told_by_peer, &backend->base);
    backend->node = *node;
    backend->etcd = etcd;
    backend->rules = rules;
    backend->era = get_roster(&backend->base)->era;
    backend->term = node->term(node->context);
    if (backend->stores.port.folder != NULL)
        slab_folder_start(backend->stores.port.folder);
    if (rules.accepts_damage && get_roster(&backend->base)->count == 1 &&
        kv_losses_begin(&backend->losses, &backend->stores,
                        max_u64(node->status->accepted, node->status->decided))) {
        kv_losses_await_leap(&backend->losses);
        backend->base.store_changes++;
    }
    task_init(&backend->tidying, tidy_between_turns, NULL);
    backend->tidying.outlasts_stop = true; /* the node of a removed member keeps running */
    kv_backend_follow_roster(backend);
}

bool kv_backend_is_accepting_damage(struct kv_backend *backend)
{
    const struct slab_folder *folder = backend->stores.port.folder;
    const struct engine *engine = backend->losses.stores != NULL ? backend_engine(&backend->base)
                                                                 : NULL;

    return engine != NULL && (engine_machine_slot(engine) < backend->losses.last_slot ||
                              folder->wants_list || folder->wanted_in_list);
}

void kv_backend_follow_roster(struct kv_backend *backend)
{
    const struct roster *roster = get_roster(&backend->base);
    const struct roster_member *self;
    enum backend_role role;

    if (roster == NULL)
        return;
    self = roster_find(roster, backend->node.self);
    backend->base.cluster_id = roster->public_id;
    if (self != NULL)
        backend->base.member_id = self->public_id;
    role = self == NULL ? BACKEND_GONE : backend_role_of(&backend->base, self);
    if (backend->base.role == BACKEND_IN_DOUBT && role != BACKEND_IN_DOUBT)
        backend->base.repairs++;
    backend->base.role = role;
    if (backend->era != roster->era)
        backend->electing_until_ms = tasks_now_ms(etcd_tasks(backend->etcd)) +
                                     backend->rules.election_ms;
    backend->era = roster->era;
}

void kv_backend_after_turn(struct kv_backend *backend)
{
    /* The first turn happens while the node starts, before the services are attached. */
    if (backend->etcd == NULL)
        return;
    /* The end of a repair brings no new roster, so check the role in each turn. */
    if (backend->base.role == BACKEND_IN_DOUBT)
        kv_backend_follow_roster(backend);
    tidy_between_turns(&backend->tidying);
}

/* ---- saving and loading; see struct decree_machine ---- */

static void *save_begin(void *context)
{
    struct kv_backend *backend = context;

    return image_writer_new(backend->stores.kv);
}

void *kv_backend_local_begin(void *context)
{
    struct kv_backend *backend = context;
    struct slab_folder *folder = backend->stores.port.folder;
    struct kv *kv = backend->stores.kv;

    if (folder == NULL)
        return image_writer_new(kv);
    folder->has_lists = true;
    if (image_should_be_list(kv))
        return kv_files_lag(kv) ? NULL : image_writer_new_list(kv);
    slab_folder_begin_checkpoint(folder);
    return image_writer_new(kv);
}

void kv_backend_on_checkpoint(void *context)
{
    struct slab_folder *folder = ((struct kv_backend *)context)->stores.port.folder;

    if (folder != NULL)
        slab_folder_on_durable(folder);
}

bool kv_backend_wants_checkpoint(void *context)
{
    const struct kv_backend *backend = context;
    const struct slab_folder *folder = backend->stores.port.folder;

    return folder != NULL && slab_folder_wants_list(folder) && kv_is_tidy(backend->stores.kv);
}

static int save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    assert(context != NULL);
    if (!image_writer_read(save, data, size, ret_size))
        return DECREE_NOMEM;
    return image_writer_is_done(save) ? 0 : 1;
}

static void save_end(void *context, void *save)
{
    assert(context != NULL);
    image_writer_free(save);
}

static void *load_begin(void *context)
{
    struct kv_backend *backend = context;

    return kv_stores_load_begin(&backend->stores, NULL);
}

static int load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    struct kv_backend *backend = context;

    return kv_stores_load_next(&backend->stores, load, data, size);
}

/* Ends the load of a state. The result of the last command points into the old store, so it is
 * cleared here. */
static int load_end(void *context, void *load, bool accept)
{
    struct kv_backend *backend = context;
    struct slab_folder *folder = backend->stores.port.folder;
    int error = kv_stores_load_end(&backend->stores, load, accept);

    if (error == 0 && accept) {
        backend->result = (struct kv_result){0};
        kv_repair_schedule_release(&backend->repair_schedule);
        if (folder != NULL && !folder->has_lists)
            folder->wants_list = image_should_be_list(backend->stores.kv);
        backend->base.store_changes++;
    }
    return error;
}

#define INDEX_BYTES 16u /* the approximate size of a change's index entry */
#define LEASE_BYTES 64u
/* A checkpoint that only lists the slab files needs about one byte for every BYTES_PER_LISTED bytes
 * of records in those files. */
#define BYTES_PER_LISTED 16384u

/* Estimates the size of the saved state. Returns 0, for unknown, while a compaction is still
 * freeing records, because the store's statistics count those too. */
static uint64_t save_size(void *context)
{
    const struct kv_backend *backend = context;
    const struct slab_folder *folder = backend->stores.port.folder;
    struct kv_stats stats;

    if (!kv_is_tidy(backend->stores.kv))
        return 0;
    kv_stats(backend->stores.kv, &stats);
    if (image_should_be_list(backend->stores.kv) && folder->has_lists)
        return 1 + stats.record_bytes / BYTES_PER_LISTED + stats.leases * LEASE_BYTES;
    return 1 + stats.record_bytes + stats.changes * INDEX_BYTES + stats.leases * LEASE_BYTES;
}

struct decree_machine kv_backend_machine(struct kv_backend *backend)
{
    return (struct decree_machine){.context = backend,
                                   .apply = apply_to_store,
                                   .save_begin = save_begin,
                                   .save_next = save_next,
                                   .save_end = save_end,
                                   .load_begin = load_begin,
                                   .load_next = load_next,
                                   .load_end = load_end,
                                   .save_size = save_size};
}

int kv_backend_set_client_urls(struct kv_backend *backend, const char *urls)
{
    size_t size = strlen(urls);

    if (size >= sizeof(backend->client_urls))
        return DECREE_TOO_LARGE;
    memcpy(backend->client_urls, urls, size + 1);
    backend->client_url_count = size > 0;
    backend->base.client_url = size > 0 ? backend->client_urls : NULL;
    for (size_t i = 0; i < size; i++) {
        if (urls[i] != ',')
            continue;
        backend->client_urls[i] = '\0';
        backend->client_url_count++;
    }
    return 0;
}

void kv_backend_release(struct kv_backend *backend)
{
    kv_repair_schedule_release(&backend->repair_schedule);
    kv_losses_release(&backend->losses);
    kv_stores_release(&backend->stores);
}
