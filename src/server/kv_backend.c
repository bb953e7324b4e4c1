/* SPDX-License-Identifier: MIT */
/* kv_backend.c -- passes proposals and reads to the engine directly: server and node share the
 * loop's thread.
 *
 * The node's turn, at the end of each iteration of the loop, sends what the services have asked for
 * before it. What they ask for later in the same iteration is sent by the next turn, which then
 * comes at once.
 */
#include "kv_backend.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "host_metrics.h"
#include "image.h"
#include "snapshot_file.h"

#define MS_NS UINT64_C(1000000)

static struct kv_backend *kv_backend_of(struct backend *backend)
{
    return (struct kv_backend *)backend;
}

static struct engine *backend_engine(struct backend *backend)
{
    struct host *host = kv_backend_of(backend)->host;

    return host == NULL ? NULL : host_engine(host);
}

static uint64_t register_bytes(struct backend *backend)
{
    const struct host *host = kv_backend_of(backend)->host;

    return host == NULL ? 0 : host_kept_register_bytes(host);
}

/* After FULL the caller asks again when the loop makes its next turn; none is made for that
 * alone. */
static int note_full(struct backend *backend, int error)
{
    if (error == DECREE_FULL)
        host_not_taken(kv_backend_of(backend)->host);
    return error;
}

static int propose(struct backend *backend, struct decree_value *command, decree_done *done,
                   void *argument)
{
    struct engine *engine = backend_engine(backend);

    return engine == NULL ? DECREE_CLOSED
                          : note_full(backend, engine_propose(engine, command, done, argument));
}

static int read_store(struct backend *backend, decree_done *done, void *argument)
{
    struct engine *engine = backend_engine(backend);

    return engine == NULL ? DECREE_CLOSED : note_full(backend, engine_read(engine, done, argument));
}

static int ask_register(struct backend *backend, const struct decree_register_request *request,
                        decree_register_done *done, void *argument)
{
    struct engine *engine = backend_engine(backend);

    return engine == NULL ? DECREE_CLOSED
                          : note_full(backend, engine_register(engine, request, done, argument));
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

static uint64_t get_term(struct backend *backend)
{
    const struct host *host = kv_backend_of(backend)->host;

    return host == NULL ? 0 : host_latest_status(host)->leader_ballot.round;
}

static uint64_t public_id(const struct kv_backend *backend, decree_node_id id)
{
    const struct roster_member *member = roster_find(host_roster(backend->host), id);

    return member == NULL ? 0 : member->public_id;
}

/* Returns NULL if all members are connected: then they are electing. */
static const char *find_leaderless_reason(struct kv_backend *backend)
{
    char members[KV_BACKEND_REASON_BYTES - 64];

    host_unconnected_members(backend->host, members, sizeof(members));
    if (members[0] == '\0')
        return NULL;
    snprintf(backend->leaderless_reason, sizeof(backend->leaderless_reason),
             "no connection to %s; a majority of the members must run", members);
    return backend->leaderless_reason;
}

static void get_status(struct backend *base, struct backend_status *ret_status)
{
    struct kv_backend *backend = kv_backend_of(base);
    const struct decree_status *status;
    struct kv_stats stats;

    *ret_status = (struct backend_status){0};
    kv_stats(backend->stores.kv, &stats);
    ret_status->storage_bytes = stats.memory_bytes + stats.file_bytes + register_bytes(base);
    ret_status->storage_in_use_bytes = stats.record_bytes + register_bytes(base);
    ret_status->storage_quota_bytes = backend->quota.bytes;
    if (backend->host == NULL)
        return;
    host_disk_bytes(backend->host, &ret_status->journal_bytes, &ret_status->checkpoint_bytes);
    status = host_latest_status(backend->host);
    ret_status->leader_id = public_id(backend, status->leader);
    ret_status->expects_leader = ret_status->leader_id != 0 ||
                                 uv_hrtime() < backend->electing_until_ns;
    ret_status->term = status->leader_ballot.round;
    ret_status->decided = status->decided;
    ret_status->applied = status->decided; /* a turn applies all that it decides */
    ret_status->trouble = host_trouble(backend->host);
    if (host_catching_up(backend->host, backend->catching_up, sizeof(backend->catching_up)))
        ret_status->catching_up = backend->catching_up;
    if (ret_status->trouble == NULL)
        ret_status->trouble = ret_status->catching_up;
    if (status->leader == 0)
        ret_status->leaderless_reason = find_leaderless_reason(backend);
}

static const struct roster *get_roster(struct backend *base)
{
    const struct kv_backend *backend = kv_backend_of(base);

    return backend->host == NULL ? NULL : host_roster(backend->host);
}

static struct engine_progress get_progress(struct backend *backend, decree_node_id member)
{
    const struct host *host = kv_backend_of(backend)->host;

    return host == NULL ? (struct engine_progress){.heard = false} : host_progress(host, member);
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

static bool backend_all_know_users(struct backend *backend, const char **ret_name)
{
    const struct engine *engine = backend_engine(backend);

    *ret_name = NULL;
    return engine != NULL && engine_level(engine, ret_name) >= FEATURES_USERS &&
           engine_roster(engine)->identity != 0;
}

static bool room(struct backend *backend, size_t size)
{
    return kv_quota_room(&kv_backend_of(backend)->quota, size);
}

static void hand_over(struct backend *base, uint64_t member_id)
{
    struct engine *engine = backend_engine(base);
    const struct roster_member *member = backend_find_member(base, member_id);

    if (engine != NULL && member != NULL)
        engine_hand_over(engine, member->id);
}

static bool get_metrics(struct backend *backend, struct host_metrics *ret_metrics)
{
    const struct host *host = kv_backend_of(backend)->host;

    if (host != NULL)
        host_metrics(host, ret_metrics);
    return host != NULL;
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
                                       .all_know_users = backend_all_know_users,
                                       .room = room,
                                       .hand_over = hand_over};

/* No turn tidies the store while the journal is replayed. No watch is open then, which would need the
 * changes that a compaction removes. */
static void tidy_in_replay(struct kv_backend *backend)
{
    const struct member_memory *memory = backend->base.memory;

    if (spill_heap_memory_bytes(memory->stores) > memory->budget.slabs)
        while (!kv_is_tidy(backend->stores.kv) && kv_tidy(backend->stores.kv)) {}
}

/* If other members know the command, the comparison of the stores shows its effect. */
static void note_skipped(struct kv_backend *backend, decree_slot slot)
{
    if (!backend->has_skipped)
        log_warn(backend->stores.logger, "command_skipped",
                 "slot=%" PRIu64 " reason=\"this release does not know the command; check that all "
                 "members run the same one\"",
                 slot);
    backend->has_skipped = true;
}

/* The newest records are in memory, not in a mapped file. */
static bool flip_value(void *context, const struct kv_change *change)
{
    (void)context;
    if (change->pair.value.size > 0)
        *(uint8_t *)(uintptr_t)change->pair.value.data ^= 1;
    return false;
}

/* A command of one byte names only its machine. */
static void apply_with_harm(struct kv_backend *backend, const uint8_t *data, uint32_t size)
{
    enum failpoint_harm harm = failpoints_take_harm(backend->failpoints);
    int64_t next = kv_revision(backend->stores.kv) + 1;

    kv_apply(backend->stores.kv, data, harm == FAILPOINT_SKIP ? 1 : size, &backend->result);
    if (harm == FAILPOINT_FLIP && kv_revision(backend->stores.kv) < next)
        failpoints_plan_harm(backend->failpoints, harm);
    else if (harm == FAILPOINT_FLIP)
        kv_changes(backend->stores.kv, next, next, flip_value, NULL);
}

static void *apply_to_store(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct kv_backend *backend = context;

    assert(slot > 0);
    if (backend->host == NULL)
        tidy_in_replay(backend);
    backend->stores.applied_bytes += size;
    if (backend->failpoints == NULL)
        kv_apply(backend->stores.kv, data, size, &backend->result);
    else
        apply_with_harm(backend, data, size);
    if (backend->result.error == KV_MALFORMED)
        note_skipped(backend, slot);
    backend_report_leases(&backend->base, data, size, &backend->result);
    return &backend->result;
}

int kv_backend_init(struct kv_backend *backend, const char *data_dir, struct member_memory *memory)
{
    *backend = (struct kv_backend){
        .base = {.ops = &ops, .metrics = get_metrics, .role = BACKEND_VOTER, .memory = memory}};
    kv_backend_set_quota(backend, 0);
    return kv_stores_init(&backend->stores, data_dir, memory);
}

int kv_backend_load_base(struct kv_backend *backend, const char *data_dir, char *error_text)
{
    struct kv_options options;
    struct kv_slab_file_port files;
    int error;

    kv_stores_options(&backend->stores, backend->stores.files, &files, &options);
    kv_free(backend->stores.kv);
    backend->stores.kv = NULL;
    error = snapshot_base_load(data_dir, &options, &backend->stores.kv, error_text);
    if (error != 0)
        return error;
    kv_begin_cluster(backend->stores.kv, 0);
    return 0;
}

void kv_backend_set_quota(struct kv_backend *backend, int64_t bytes)
{
    kv_quota_init(&backend->quota, &backend->base, bytes);
}

/* ---- the node ---- */

void kv_backend_attach(struct kv_backend *backend, struct host *host, struct kv_backend_rules rules)
{
    assert(backend->host == NULL);
    backend->host = host;
    backend->rules = rules;
    backend->era = host_roster(host)->era;
    backend->base.cluster_id = host_roster(host)->public_id;
    backend->base.member_id = public_id(backend, host_self(host));
    kv_backend_follow_roster(backend);
}

void kv_backend_follow_roster(struct kv_backend *backend)
{
    const struct roster *roster;
    const struct roster_member *self;
    enum backend_role role;

    if (backend->host == NULL)
        return;
    roster = host_roster(backend->host);
    self = roster_find(roster, host_self(backend->host));
    role = self == NULL ? BACKEND_GONE : backend_role_of(&backend->base, self);
    if (backend->base.role == BACKEND_IN_DOUBT && role != BACKEND_IN_DOUBT)
        backend->base.repairs++;
    backend->base.role = role;
    if (backend->era != roster->era)
        backend->electing_until_ns = uv_hrtime() + backend->rules.election_ms * MS_NS;
    backend->era = roster->era;
}

void kv_backend_follow_registers(struct kv_backend *backend)
{
    backend->quota.register_bytes = register_bytes(&backend->base);
}

/* ---- saving and loading; see struct decree_machine ---- */

static void *save_begin(void *context)
{
    struct kv_backend *backend = context;

    return image_writer_new(backend->stores.kv);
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

    return kv_stores_load_begin(&backend->stores);
}

static int load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    struct kv_backend *backend = context;

    return kv_stores_load_next(&backend->stores, load, data, size);
}

/* The result of the last command borrows from the store that it was applied to. */
static int load_end(void *context, void *load, bool accept)
{
    struct kv_backend *backend = context;
    int error = kv_stores_load_end(&backend->stores, load, accept);

    if (error == 0 && accept) {
        backend->result = (struct kv_result){0};
        backend->base.store_changes++;
    }
    return error;
}

#define INDEX_BYTES 16u /* of a change, about */
#define LEASE_BYTES 64u

/* What compaction has given up counts until it is removed, so the size is known when all is. */
static uint64_t save_size(void *context)
{
    const struct kv_backend *backend = context;
    struct kv_stats stats;

    if (!kv_is_tidy(backend->stores.kv))
        return 0;
    kv_stats(backend->stores.kv, &stats);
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

bool kv_backend_tidy(struct kv_backend *backend)
{
    bool more = kv_stores_free_some(&backend->stores), is_untidy = kv_tidy(backend->stores.kv);
    struct kv_stats stats;

    kv_stats(backend->stores.kv, &stats);
    member_memory_follow(backend->base.memory, &stats);
    if (is_untidy)
        return true;
    if (backend->host != NULL)
        kv_quota_check(&backend->quota);
    return more;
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
    kv_stores_release(&backend->stores);
}
