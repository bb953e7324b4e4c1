/* SPDX-License-Identifier: MIT */
/* etcd_members.c -- runs the real store and etcd's services on simulated nodes; see
 * etcd_members.h. */
#include "etcd_members.h"

#include <inttypes.h>

#include "byte_order.h"
#include "etcd_fakes.h"
#include "kv_exchange.h"
#include "random_range.h"
#include "services.h"
#include "sim_feature.h"
#include "sim_witness.h"

#define MS SIM_MILLISECOND
#define WALL_START_MS UINT64_C(1700000000000)
#define JOB_MS_MAX 60u
/* The whole store is checked only once in this many steps. Reading it may complete work that the
 * store has put off, so a check at every step would hide bugs in that work. */
#define STEPS_PER_CHECK 64u
#define SIZE_BYTES 8u

/* ---- the ports of the services ---- */

static uint64_t port_now_ns(void *context)
{
    const struct etcd_member *member = context;

    return sim_node_time(member->node, member_now(member));
}

static uint64_t port_now_ms(void *context)
{
    return port_now_ns(context) / MS;
}

static uint64_t port_wall_ms(void *context)
{
    const struct etcd_member *member = context;

    return WALL_START_MS + member_now(member) / MS + (uint64_t)member->wall_offset_ms;
}

static bool port_random(void *context, void *bytes, size_t size)
{
    struct etcd_member *member = context;

    for (size_t i = 0; i < size; i++)
        ((uint8_t *)bytes)[i] = (uint8_t)prng_next(&member->prng);
    return true;
}

static void port_add_job(void *context, enum auth_job_kind, struct auth_job *job)
{
    struct etcd_member *member = context;

    if (list_alone(&member->jobs))
        member->job_ms = port_now_ms(member) + random_magnitude(&member->prng, 0, JOB_MS_MAX);
    list_init(&job->link);
    list_append(&member->jobs, &job->link);
}

static void member_end_job(struct etcd_member *member, bool stops)
{
    struct auth_job *job = list_owner(member->jobs.next, struct auth_job, link);
    bool runs = !stops && job->is_wanted(job);

    list_remove(&job->link);
    if (runs)
        job->run(job->data);
    job->done(job, runs ? AUTH_JOB_DONE : stops ? AUTH_JOB_STOPPED : AUTH_JOB_SKIPPED);
}

static void port_audit(void *, const struct audit_entry *entry)
{
    assert(entry->event != NULL);
}

/* ---- what its lessor asks for ---- */

static struct etcd_checks *member_runs(struct etcd_member *member)
{
    check_lessor_runs(member->members->checks, member->node->id, port_now_ms(member));
    return member->members->checks;
}

/* If the member proposes a command about leases, this tells the checker and the clients.
 * Sometimes it also deposes the leader at once. The command then reaches the log late, through
 * the next leader. */
static void member_on_proposal(struct etcd_member *member, const struct decree_value *value)
{
    struct etcd_members *members = member->members;
    uint8_t op = value->data[1];
    struct command command;
    struct reader reader;

    if ((op != COMMAND_LEASE_EXPIRE && op != COMMAND_LEASE_CHECKPOINT &&
         op != COMMAND_LEASE_RENEW) ||
        !command_decode(value->data, value->size, &command))
        return;
    if (prng_below(&members->prng, 6) == 0)
        etcd_member_depose(member);
    if (op == COMMAND_LEASE_CHECKPOINT) {
        reader_init(&reader, command.u.checkpoint.items.data, command.u.checkpoint.items.size);
        members->on_chance(members->context, member->node->id, command_read_lease(&reader).id);
    } else if (op == COMMAND_LEASE_EXPIRE) {
        check_lessor_expires(member_runs(member), member->node->id, command.u.lease_expire.id);
        members->on_chance(members->context, member->node->id, command.u.lease_expire.id);
    }
}

static void member_on_proof(void *argument, int error, decree_slot slot, void *result)
{
    struct etcd_member *member = argument;

    check_lessor_is_proven(member_runs(member), member->node->id);
    member->on_proof(etcd_services(member->etcd)->lessor, error, slot, result);
}

/* Wraps the backend's linearizable read, so that the checker sees the lessor's reads. The lessor
 * reads before it proposes that a lease expires. To provoke a race with that proposal, this
 * function sometimes has a client renew the lease at another member. */
static int read_in_view(struct backend *backend, decree_done *done, void *argument)
{
    struct etcd_member *member = list_owner(backend, struct etcd_member, backend.base);
    struct etcd_members *members = member->members;
    int64_t due;
    int error;

    if (argument != etcd_services(member->etcd)->lessor)
        return member->own_ops->read(backend, done, argument);
    error = member->own_ops->read(backend, member_on_proof, member);
    if (error != 0)
        return error;
    member->on_proof = done;
    check_lessor_asks(member_runs(member), member->node->id);
    due = check_lessor_find_due(members->checks, member->node->id);
    if (due != 0 && (members->are_healed || prng_below(&members->prng, 3) == 0))
        members->on_chance(members->context, 1 + member->node->id % members->cluster->node_count,
                           due);
    return 0;
}

/* In one run of four, no lessor can tell another, as with peers of PROTOCOL_0_6. All then use the log. */
static bool tell_in_view(struct backend *backend, uint64_t member_id, struct decree_value *value)
{
    struct etcd_member *member = list_owner(backend, struct etcd_member, backend.base);
    struct sim_cluster *cluster = member->members->cluster;

    if (world_seed(cluster->world, "tells", 0) % 4 == 0 ||
        !member->own_ops->tell(backend, member_id, value))
        return false;
    check_lessor_tells(member->members->checks, member->node->id,
                       sim_cluster_node_of(cluster, backend_find_member(backend, member_id)->id));
    return true;
}

/* ---- the ports of the backend ---- */

static struct kv_options port_store_options(void *context)
{
    struct etcd_member *member = context;
    struct kv_options options = {.folder = member->backend.stores.port.folder,
                                 .seed = prng_next(&member->prng),
                                 .leaf_keys = (uint32_t)member->members->options->leaf_keys};

    if (prng_below(&member->prng, 4) != 0)
        options.keys_per_step = (uint32_t)random_between(&member->prng, 1, 4);
    if (member->members->has_usual_turns)
        options.keys_per_step *= 16;
    return options;
}

/* Returns the node's engine, or NULL if the member has ended. The caller may give the engine work,
 * which needs another turn. This function need not schedule that with sim_node_turn_soon(), because
 * within a turn the node itself asks for the next one. */
static struct engine *port_engine(void *context)
{
    struct etcd_member *member = context;

    if (member->node->member.fate != ENGINE_FATE_NONE)
        return NULL;
    sim_node_set_now(member->node);
    return member->node->engine;
}

static uint64_t port_term(void *context)
{
    return engine_term(((struct etcd_member *)context)->node->engine);
}

static const struct roster *port_roster(void *context)
{
    return engine_roster(((struct etcd_member *)context)->node->engine);
}

static struct engine_progress port_progress(void *context, decree_node_id id)
{
    return engine_progress(((struct etcd_member *)context)->node->engine, id);
}

static int propose_in_envelope(struct backend *backend, struct decree_value *command,
                               decree_done *done, void *argument)
{
    struct etcd_member *member = list_owner(backend, struct etcd_member, backend.base);
    const struct sim_machine_command envelope = {
        .operation = ++member->members->commands, .kind = OPERATION_PUT, .app = command->data};
    struct decree_value *value = sim_machine_encode(&envelope, command->size);
    int error = member->own_ops->propose(backend, value, done, argument);

    decree_value_unref(value);
    if (error == 0)
        member_on_proposal(member, command);
    else
        member->members->checks->crowded_ns = member_now(member);
    return error;
}

/* ---- the state machine: the simulator's own, and the store ---- */

/* A save or a load of both the simulator's own state and the store. */
struct both_states {
    struct byte_buffer own;
    size_t at;
    void *store;
};

static struct decree_machine store_of(struct etcd_member *member)
{
    return kv_backend_machine(&member->backend);
}

static void *member_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct etcd_member *member = context;
    struct etcd_checks *checks = member_runs(member);
    void *result;

    assert(size > SIM_MACHINE_COMMAND_BYTES + 1);
    /* The slot of a leap has a configuration, which the simulator's own state does not see. */
    if (member->members->options->slab_rot == 0 &&
        data[SIM_MACHINE_COMMAND_BYTES + 1] != COMMAND_LEAP)
        (void)sim_state_machine(member->node).apply(member->node, slot, data, size);
    data += SIM_MACHINE_COMMAND_BYTES;
    size -= SIM_MACHINE_COMMAND_BYTES;
    if (slot > model_now(&checks->model)->slot) {
        decree_node_id origin = member->node->history.decisions[slot - 1].origin;

        etcd_checks_step(checks, slot, sim_cluster_node_of(member->members->cluster, origin), data,
                         size);
        check_lessor_step(checks, member->node->id);
        sim_trace_put(member->members->cluster->trace, member_now(member), 0, "%" PRIu64 ": %s",
                      slot, model_now(&checks->model)->request);
    }
    result = store_of(member).apply(&member->backend, slot, data, size);
    if (checks->verdict->failed || result == EXCHANGE_HELD)
        return result;
    check_applied(checks, member->node->id, ++member->step, result);
    if (member->step % STEPS_PER_CHECK == 0)
        check_store(checks, member->node->id, member->step, member->backend.stores.kv);
    return result;
}

static struct both_states *states_new(void *store)
{
    struct both_states *states = calloc(1, sizeof(*states));

    assert(states != NULL && store != NULL);
    states->store = store;
    return states;
}

static void states_free(struct both_states *states)
{
    byte_buffer_release(&states->own);
    free(states);
}

static struct etcd_member *member_of_node(struct sim_node *node)
{
    return &((struct etcd_members *)node->cluster->options->app->context)->all[node->id];
}

/* Begins to save the simulator's own state, which is the list of all decisions. It leaves out the
 * commands that a damaged store has delayed, so that list and store are of the same moment. */
static void *own_save_begin(void *context)
{
    struct etcd_member *member = member_of_node(context);
    const struct model *model = &member->members->checks->model;
    struct sim_state *history = &member->node->history;
    size_t count = history->count;
    void *save;

    if (member->step < model->step && model->steps[member->step + 1].slot <= count)
        history->count = (size_t)model->steps[member->step + 1].slot - 1;
    save = sim_state_machine(context).save_begin(context);
    history->count = count;
    return save;
}

static void *member_begin_with(struct etcd_member *member, void *store)
{
    struct decree_machine own = sim_state_machine(member->node);
    struct both_states *states;
    uint64_t size = 0;
    size_t part;
    void *save;

    if (store == NULL) /* The store is incomplete, and cannot be saved. */
        return NULL;
    states = states_new(store);
    save = own_save_begin(own.context);
    byte_buffer_append(&states->own, &size, SIZE_BYTES);
    for (int more = 1; more == 1; byte_buffer_grew(&states->own, part))
        more = own.save_next(own.context, save, byte_buffer_reserve(&states->own, 1u << 14),
                             1u << 14, &part);
    own.save_end(own.context, save);
    size = little_endian(states->own.size);
    memcpy(states->own.data, &size, SIZE_BYTES);
    return states;
}

static void *member_save_begin(void *context)
{
    struct etcd_member *member = context;

    return member_begin_with(member, store_of(member).save_begin(&member->backend));
}

static void *member_local_begin(void *context)
{
    struct etcd_member *member = context;

    return member_begin_with(member, kv_backend_local_begin(&member->backend));
}

/* Returns the next portion of the saved state. The store's part comes in small portions, so that
 * commands are applied while it is written. */
static int member_save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    struct etcd_member *member = context;
    struct both_states *states = save;
    size_t left = states->own.size - states->at,
           most = (size_t)random_magnitude(&member->prng, 256, 1u << 16);

    if (left == 0)
        return store_of(member).save_next(&member->backend, states->store, data,
                                          size < most ? size : most, ret_size);
    *ret_size = size < left ? size : left;
    memcpy(data, states->own.data + states->at, *ret_size);
    states->at += *ret_size;
    return 1;
}

static void member_save_end(void *context, void *save)
{
    struct etcd_member *member = context;

    store_of(member).save_end(&member->backend, ((struct both_states *)save)->store);
    states_free(save);
}

static uint64_t member_save_size(void *context)
{
    struct etcd_member *member = context;

    return store_of(member).save_size(&member->backend);
}

static void *member_load_begin(void *context)
{
    struct etcd_member *member = context;

    return states_new(store_of(member).load_begin(&member->backend));
}

static int member_load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    struct etcd_member *member = context;
    struct both_states *states = load;

    while (size > 0) {
        uint64_t own_size = SIZE_BYTES;
        size_t part;

        if (states->own.size >= SIZE_BYTES) {
            memcpy(&own_size, states->own.data, SIZE_BYTES);
            own_size = little_endian(own_size);
        }
        part = own_size - states->own.size < size ? (size_t)own_size - states->own.size : size;
        if (part == 0)
            return store_of(member).load_next(&member->backend, states->store, data, size);
        byte_buffer_append(&states->own, data, part);
        data += part;
        size -= part;
    }
    return 0;
}

static int member_load_end(void *context, void *load, bool accept)
{
    struct etcd_member *member = context;
    struct etcd_checks *checks = member->members->checks;
    struct decree_machine own = sim_state_machine(member->node);
    struct both_states *states = load;
    int error = store_of(member).load_end(&member->backend, states->store, accept);

    etcd_slabs_check(member);
    if (error == 0 && accept) {
        load = own.load_begin(own.context);
        if (states->own.size > SIZE_BYTES)
            (void)own.load_next(own.context, load, states->own.data + SIZE_BYTES,
                                states->own.size - SIZE_BYTES);
        error = own.load_end(own.context, load, true);
        member->step = model_step_at(&checks->model, member->node->history.count);
        check_store(checks, member->node->id, member->step, member->backend.stores.kv);
    }
    states_free(states);
    return error;
}

static struct decree_machine app_machine(void *context, struct sim_node *node)
{
    return (struct decree_machine){.context = &((struct etcd_members *)context)->all[node->id],
                                   .apply = member_apply,
                                   .save_begin = member_save_begin,
                                   .save_next = member_save_next,
                                   .save_end = member_save_end,
                                   .save_size = member_save_size,
                                   .load_begin = member_load_begin,
                                   .load_next = member_load_next,
                                   .load_end = member_load_end};
}

/* ---- streams: the simulator's own state goes beside the store's ---- */

/* Ends a load of the simulator's own state, which is the list of all decisions, and checks the
 * store. A damaged store delays commands until its repair (EXCHANGE_HELD), but the node goes on
 * recording their decisions. So the node's list may be longer than the loaded one. The load drops
 * the further decisions, and this function adds them again. */
static int own_load_end(void *context, void *load, bool accept)
{
    struct etcd_member *member = member_of_node(context);
    struct etcd_checks *checks = member->members->checks;
    struct sim_state *history = &member->node->history, before = *history;
    int error;

    if (!accept)
        return sim_state_machine(context).load_end(context, load, false);
    *history = (struct sim_state){.count = 0};
    error = sim_state_machine(context).load_end(context, load, true);
    member->step = model_step_at(&checks->model, history->count);
    check_store(checks, member->node->id, member->step, member->backend.stores.kv);
    while (history->count < before.count)
        sim_witness_command(member->node, history->count + 1, &before.decisions[history->count]);
    sim_state_release(&before);
    return error;
}

/* Passes commands to the store's prefetch. Like member_apply(), it first strips the head that
 * sim_machine.h puts before each command. */
static void prefetch_unwrapped(void *context, const struct decree_value *const *commands,
                               uint32_t count)
{
    struct decree_value inner[EXCHANGE_PREFETCH_MAX];
    const struct decree_value *unwrapped[EXCHANGE_PREFETCH_MAX];

    for (uint32_t i = 0; i < count; i++) {
        inner[i] = *commands[i];
        if (inner[i].size > SIM_MACHINE_COMMAND_BYTES) {
            inner[i].data += SIM_MACHINE_COMMAND_BYTES;
            inner[i].size -= SIM_MACHINE_COMMAND_BYTES;
        }
        unwrapped[i] = &inner[i];
    }
    kv_exchange_port(context).prefetch(context, unwrapped, count);
}

static bool store_take_spare(void *context, void *take, const uint8_t *command, size_t size)
{
    return size <= SIM_MACHINE_COMMAND_BYTES ||
           kv_exchange_port(context).take_spare(context, take, command + SIM_MACHINE_COMMAND_BYTES,
                                                size - SIM_MACHINE_COMMAND_BYTES);
}

/* Writes the next portion of the store's state for a peer. The portions are small, so that commands
 * and faults come between them. */
static int store_give_next(void *context, void *give, uint8_t *data, size_t size, size_t *ret_size)
{
    struct etcd_member *member = list_owner(context, struct etcd_member, backend);
    size_t most = (size_t)random_magnitude(&member->prng, 64, 1u << 14);

    return kv_exchange_port(context).give_next(context, give, data, size < most ? size : most,
                                               ret_size);
}

/* Runs a slice of the switch to a received store. Sometimes it checks that the store still shows
 * the state of its old slot, as it must until the last slice. */
static int store_take_switch(void *context, void *take, decree_slot slot)
{
    struct etcd_member *member = list_owner(context, struct etcd_member, backend);
    int step = kv_exchange_port(context).take_switch(context, take, slot);

    if (step <= EXCHANGE_DONE)
        return step;
    if (prng_below(&member->prng, 4) != 0)
        return step;
    check_store(member->members->checks, member->node->id, member->step, member->backend.stores.kv);
    return EXCHANGE_WAIT;
}

static struct decree_value *leap_in_envelope(uint64_t leap)
{
    struct decree_value *command = command_value(
                            &(struct command){.op = COMMAND_LEAP, .u.leap = leap}),
                        *value;

    assert(command != nullptr);
    value = sim_machine_encode(
        &(struct sim_machine_command){.kind = OPERATION_PUT, .app = command->data}, command->size);
    decree_value_unref(command);
    return value;
}

/* Every server can leap, also one that the run has started without an exchange. */
static void app_configure(void *, struct sim_node *node, struct engine_config *config,
                          struct engine_checks *)
{
    config->exchange.recovery_command = leap_in_envelope;
    config->recovery_leap = node->member.leap;
}

static struct machine_exchange app_exchange(void *context, struct sim_node *node)
{
    struct etcd_member *member = &((struct etcd_members *)context)->all[node->id];

    member->joint = (struct joint_exchange){.store = kv_exchange_port(&member->backend),
                                            .other = sim_state_machine(node),
                                            .local_begin = member_local_begin,
                                            .owner = member};
    member->joint.store.prefetch = prefetch_unwrapped;
    member->joint.store.give_next = store_give_next;
    member->joint.store.take_spare = store_take_spare;
    member->joint.store.take_switch = store_take_switch;
    member->joint.other.save_begin = own_save_begin;
    member->joint.other.load_end = own_load_end;
    return joint_exchange_port(&member->joint);
}

/* ---- a member's life ---- */

static uint64_t small_or(struct etcd_member *member, uint64_t low, uint64_t high, uint64_t other)
{
    return prng_below(&member->prng, 3) != 0 ? random_magnitude(&member->prng, low, high) : other;
}

static struct etcd_options member_options(struct etcd_member *member)
{
    const struct etcd_members *members = member->members;
    uint32_t election_ms = (uint32_t)(members->options->election / MS);
    uint32_t token_seconds = prng_below(&member->prng, 4) == 0 ? 2 : 300;
    struct etcd_options options = {
        .backend = &member->backend.base,
        .ports = {.clock = {.context = member, .now_ms = port_now_ms, .now_ns = port_now_ns},
                  .context = member,
                  .wall_ms = port_wall_ms,
                  .random = port_random,
                  .add_job = port_add_job,
                  .audit = port_audit,
                  .crypto = &etcd_fake_crypto},
        .request_timeout_ms = 5000 + 2 * election_ms,
        .settings = {SETTINGS_DEFAULTS},
        .root_hash = members->root_hash,
        .lease_seconds_min = 1};

    options.settings.election_ms = election_ms;
    options.settings.token_seconds = token_seconds;
    options.settings.watch_progress_ms = (uint32_t)random_magnitude(&member->prng, 100, 1000);
    options.turn_steps_max = (uint32_t)small_or(member, 1, 8, 0);
    options.stream_unsent_bytes_max = (size_t)small_or(member, 1, 1024, 0);
    options.watch_fragment_bytes = member->fragment_bytes = (size_t)small_or(member, 64, 512, 0);
    if (sim_diagnosis != NULL && (members->options->inspect != 0 || members->options->outage != 0))
        sim_diagnosis->add_port(&options);
    if (members->has_usual_turns) {
        options.turn_steps_max = 0;
        options.stream_unsent_bytes_max = options.watch_fragment_bytes = member->fragment_bytes = 0;
    }
    if (members->has_jwts)
        options.ports.jwt = etcd_fake_jwt(token_seconds);
    if (members->checks->server_compacts)
        options.compaction = (struct auto_compaction_options){.mode = AUTO_COMPACTION_PERIODIC,
                                                              .period_ms = 1500};
    return options;
}

/* Draws the limits by which a member shares its capacity fairly among clients. In one run of four,
 * they are so small that most calls wait for their turn. The checker "liveness" then shows that no
 * client starves. */
static void draw_shares(struct etcd_member *member, struct etcd_options *options)
{
    if (world_seed(member->members->cluster->world, "shares", 0) % 4 != 0)
        return;
    options->light_bytes = (uint32_t)random_magnitude(&member->prng, 4, 1024);
    options->read_turn_ns = (uint32_t)random_magnitude(&member->prng, 64, 1024);
}

/* In one run of four, a member has so little memory for its clients that new watches are refused,
 * and events wait for room, or leave in small pieces. */
static void draw_budget(struct etcd_member *member)
{
    struct budget_limits limits = {.request_bytes = 1};

    if (world_seed(member->members->cluster->world, "budget", 0) % 4 != 0 ||
        member->members->has_usual_turns)
        return;
    limits.answer_bytes = (size_t)random_magnitude(&member->prng, 16, 8192);
    limits.watch_bytes = (size_t)random_magnitude(&member->prng, 1024, 16384);
    member->budget = malloc(sizeof(*member->budget));
    assert(member->budget != NULL);
    client_budget_init(member->budget, limits);
    grpc_set_budget(etcd_calls(member->etcd), member->budget);
}

static void app_start(void *context, struct sim_node *node)
{
    struct etcd_members *members = context;
    struct etcd_member *member = &members->all[node->id];
    struct kv_store_port stores = {.context = member, .options = port_store_options};
    struct etcd_options options;
    int error;

    *member = (struct etcd_member){
        .members = members,
        .node = node,
        .wall_offset_ms = member->wall_offset_ms,
        .term = member->term,
        .term_owner = node->member.folder == SIM_FOLDER_WHOLE ? member->term_owner : 0,
        .rotten = member->rotten,
        .name = {'n', (char)('0' + node->id)},
        .memory.spool_heap.resize = libc_resize};
    prng_init(&member->prng,
              world_seed(members->cluster->world, "etcd", node->id * 100000 + node->life));
    list_init(&member->jobs);
    member->turn_ns = prng_below(&member->prng, 2) == 0 ? 1 : members->options->heartbeat;
    member->memory.budget.answers = member->memory.budget.spools = UINT32_MAX;
    member->memory.budget.whole_answer = small_or(member, 64, 4096, UINT32_MAX);
    member->memory.budget.whole_event = small_or(member, 4, 4096, UINT32_MAX);
    member->memory.budget.stream_answers = member->memory.budget.whole_answer;
    stores.folder = etcd_slabs_open(member);
    error = kv_backend_init(&member->backend, &stores, &member->memory);
    assert(error == 0);
    member->own_ops = member->backend.base.ops;
    member->ops = *member->own_ops;
    member->ops.propose = propose_in_envelope;
    member->ops.read = read_in_view;
    member->ops.tell = tell_in_view;
    member->backend.base.ops = &member->ops;
    options = member_options(member);
    draw_shares(member, &options);
    error = etcd_new(&member->etcd, &options);
    assert(error == 0);
    draw_budget(member);
}

static void member_attach(struct etcd_member *member)
{
    const struct kv_node_port node = {.context = member,
                                      .self = member->node->member.id,
                                      .status = &member->status,
                                      .engine = port_engine,
                                      .roster = port_roster,
                                      .term = port_term,
                                      .progress = port_progress};
    const struct kv_backend_rules rules = {
        .election_ms = (uint32_t)(member->members->options->election / MS)};
    int error;

    /* A node cannot remember its term if it has got another folder. */
    if (member->term_owner != node.self)
        member->term = 1;
    member->term_owner = node.self;
    kv_backend_attach(&member->backend, &node, member->etcd, rules);
    error = etcd_serve(member->etcd, member->name, "http://sim", 1);
    assert(error == 0);
}

/* Checks the term that an answer would have now, because no client may ask just after a crash. */
static void member_check_term(struct etcd_member *member)
{
    uint64_t term = member->ops.term(&member->backend.base);

    if (term < member->term && member->members->options->terms != 0)
        etcd_checks_fail(member->members->checks, "headers",
                         "the term of node %u falls; expected that it never does",
                         member->node->id);
    member->term = term;
}

static void member_restart(void *context, uint64_t life, void *)
{
    struct sim_node *node = context;

    if (life == node->life)
        sim_node_restart(node);
}

static void member_exit(void *context, uint64_t life, void *)
{
    struct etcd_member *member = context;
    struct sim_node *node = member->node;

    if (life != node->life)
        return;
    sim_node_crash(node, false);
    world_at(node->cluster->world,
             member_now(member) +
                 random_between(&member->prng, 0, member->members->options->crash_time),
             member_restart, node, node->life, NULL);
}

/* Runs a turn of the member, in the order of the server's loop: the node, the backend, the workers,
 * and the services' tasks. */
static uint64_t app_turn(void *context, struct sim_node *node)
{
    struct etcd_members *members = context;
    struct etcd_member *member = &members->all[node->id];
    uint64_t now_ms = port_now_ms(member), next_ms, job_ms;
    decree_node_id leader = member->status.leader;

    engine_status(node->engine, &member->status);
    member->leader_changes += member->status.leader != 0 && member->status.leader != leader;
    if (member->backend.node.context == NULL)
        member_attach(member);
    if (member->epoch != port_roster(member)->epoch)
        kv_backend_follow_roster(&member->backend);
    member->epoch = port_roster(member)->epoch;
    member_check_term(member);
    check_lessor_runs(members->checks, node->id, now_ms);
    if (member->reloads)
        etcd_member_try_reload(member);
    if (member->turn_step != member->step)
        members->on_steps(members->context, node->id);
    member->turn_step = member->step;
    kv_backend_after_turn(&member->backend);
    if (!list_alone(&member->jobs) && member->job_ms <= now_ms)
        member_end_job(member, false);
    etcd_turn(member->etcd);
    if (etcd_has_stopped(member->etcd))
        world_at(node->cluster->world, member_now(member), member_exit, member, node->life, NULL);
    job_ms = etcd_slabs_turn(member, now_ms);
    next_ms = etcd_next_ms(member->etcd);
    member->is_busy = next_ms <= now_ms;
    if (!member->is_busy)
        members->on_rest(members->context, node->id, kv_revision(member->backend.stores.kv));
    if (members->options->timer_slack != 0)
        next_ms = tasks_latest_ms(etcd_tasks(member->etcd));
    if (!list_alone(&member->jobs) && member->job_ms < next_ms)
        next_ms = member->job_ms;
    next_ms = job_ms < next_ms ? job_ms : next_ms;
    if (next_ms <= now_ms && !members->are_healed)
        return port_now_ns(member) + random_magnitude(&member->prng, 1, member->turn_ns);
    return next_ms == TASKS_NEVER ? UINT64_MAX : next_ms * MS;
}

/* Returns true if a failed write of a slab file explains why the store has refused a peer's state.
 * Only a slab file can mark a value as damaged, so the store must refuse a state with damaged
 * values if it cannot write their file. Each failed write excuses one refusal. */
static bool app_explains_refusal(void *context, struct sim_node *node, int error)
{
    struct sim_slabs *slabs = &((struct etcd_members *)context)->all[node->id].slabs;
    bool has_failed = slabs->has_failed_to_inherit;

    slabs->has_failed_to_inherit = false;
    return has_failed && error == DECREE_CORRUPT;
}

static void app_halt(void *context, struct sim_node *node)
{
    struct etcd_member *member = &((struct etcd_members *)context)->all[node->id];

    member->is_halted = true;
    etcd_slabs_halt(member);
    etcd_stop(member->etcd, ETCD_STOP_AT_ONCE);
    kv_backend_detach(&member->backend);
}

static void app_stop(void *context, struct sim_node *node)
{
    struct etcd_member *member = &((struct etcd_members *)context)->all[node->id];

    app_halt(context, node);
    while (!list_alone(&member->jobs))
        member_end_job(member, true);
    etcd_free(member->etcd);
    member->etcd = NULL;
    assert(member->budget == NULL || member->budget->port.bytes[BUDGET_WATCHES] == 0);
    free(member->budget);
    member->budget = NULL;
    kv_backend_release(&member->backend);
    if (member->members->options->slab_bytes != 0)
        slab_folder_release(&member->folder);
}

void etcd_members_init(struct etcd_members *members, struct sim_cluster *cluster,
                       const struct sim_options *options, struct etcd_checks *checks)
{
    *members = (struct etcd_members){.app = {.context = members,
                                             .start = app_start,
                                             .halt = app_halt,
                                             .stop = app_stop,
                                             .machine = app_machine,
                                             .exchange = app_exchange,
                                             .configure = app_configure,
                                             .explains_refusal = app_explains_refusal,
                                             .turn = app_turn},
                                     .cluster = cluster,
                                     .options = options,
                                     .checks = checks};
    prng_init(&members->prng, options->seed);
    members->has_jwts = prng_below(&members->prng, 3) == 0;
    checks->server_compacts = options->compact != 0 && prng_below(&members->prng, 8) == 0;
}
