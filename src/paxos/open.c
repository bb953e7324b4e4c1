/* SPDX-License-Identifier: MIT */
/* open.c -- opens and closes a core: checks its configuration, fills in defaults, and allocates all
 * its memory. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "core.h"

#define MS_NS UINT64_C(1000000)
#define MIB (1024u * 1024u)

static bool core_is_power_of_two(uint32_t number)
{
    return number > 0 && (number & (number - 1)) == 0;
}

static void core_default_u32(uint32_t *number, uint32_t value)
{
    if (*number == 0)
        *number = value;
}

static void core_default_u64(uint64_t *number, uint64_t value)
{
    if (*number == 0)
        *number = value;
}

static void core_complete_config(struct decree_config *config)
{
    core_default_u32(&config->proposals_max, 4096);
    core_default_u32(&config->log_slots_max, 65536);
    core_default_u32(&config->reads_max, 8192);
    core_default_u32(&config->message_bytes_max, MIB);
    core_default_u32(&config->value_bytes_max, 2 * MIB);
    core_default_u64(&config->proposal_bytes_max, 64 * MIB);
    core_default_u64(&config->log_bytes_max, 16 * MIB);
    core_default_u64(&config->heartbeat_every_ns, 100 * MS_NS);
    core_default_u64(&config->suspect_after_ns, 1000 * MS_NS);
}

static int core_check_config(const struct decree_config *config)
{
    if (!core_is_power_of_two(config->proposals_max) || config->proposals_max < 64 ||
        config->proposals_max > OUTBOX_SCRATCH_MAX ||
        !core_is_power_of_two(config->log_slots_max) || config->log_slots_max < 16 ||
        !core_is_power_of_two(config->reads_max) ||
        config->suspect_after_ns <= config->heartbeat_every_ns ||
        (config->alloc == NULL) != (config->dealloc == NULL))
        return DECREE_INVALID;
    return 0;
}

static void *core_allocate(const struct decree_config *config, size_t count, size_t size)
{
    void *memory;

    if (config->alloc == NULL)
        return calloc(count, size);
    memory = config->alloc(config->context, count * size);
    if (memory != NULL)
        memset(memory, 0, count * size);
    return memory;
}

/* Without zeros, for queues: their entries are written before they are read. */
static void *core_reserve(const struct decree_config *config, size_t count, size_t size)
{
    return config->alloc == NULL ? malloc(count * size)
                                 : config->alloc(config->context, count * size);
}

static void core_deallocate(const struct decree_config *config, void *memory)
{
    if (config->dealloc == NULL)
        free(memory);
    else if (memory != NULL)
        config->dealloc(config->context, memory);
}

static bool core_allocate_requests(struct requests *requests, const struct decree_config *config)
{
    requests->width = config->proposals_max;
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        requests->windows[i].bits = core_allocate(config, config->proposals_max / 64,
                                                  sizeof(uint64_t));
        if (requests->windows[i].bits == NULL)
            return false;
    }
    return true;
}

static bool core_allocate_outbox(struct outbox *outbox, const struct decree_config *config)
{
    outbox->records_max = config->log_slots_max + OUTBOX_STEP_RECORDS;
    outbox->records = core_reserve(config, outbox->records_max, sizeof(*outbox->records));
    outbox->messages = core_reserve(config, OUTBOX_MESSAGES_MAX, sizeof(*outbox->messages));
    outbox->scratch = core_reserve(config, OUTBOX_SCRATCH_MAX, sizeof(*outbox->scratch));
    outbox->decisions = core_reserve(config, OUTBOX_DECISIONS_MAX, sizeof(*outbox->decisions));
    outbox->reads = core_allocate(config, config->reads_max, sizeof(*outbox->reads));
    outbox->fetches = core_allocate(config, DECREE_MEMBERS_MAX, sizeof(*outbox->fetches));
    outbox->held = core_reserve(config, OUTBOX_HELD_MAX, sizeof(*outbox->held));
    return outbox->records != NULL && outbox->messages != NULL && outbox->scratch != NULL &&
           outbox->decisions != NULL && outbox->reads != NULL && outbox->fetches != NULL &&
           outbox->held != NULL;
}

static bool core_allocate_roles(struct decree_paxos *paxos)
{
    const struct decree_config *config = &paxos->config;
    struct decree_pvalue *slots = core_allocate(config, config->log_slots_max, sizeof(*slots));

    log_init(&paxos->log, slots, config->log_slots_max);
    paxos->scout.window = paxos->log.window;
    paxos->scout.pvalues = core_allocate(config, paxos->scout.window, sizeof(*slots));
    paxos->replica.proposals = core_allocate(config, config->proposals_max, sizeof(*slots));
    paxos->leader.commander.votes = core_allocate(config, config->log_slots_max, sizeof(uint32_t));
    paxos->reads.capacity = config->reads_max;
    paxos->reads.ring = core_allocate(config, config->reads_max, sizeof(*paxos->reads.ring));
    return slots != NULL && paxos->scout.pvalues != NULL && paxos->replica.proposals != NULL &&
           paxos->leader.commander.votes != NULL && paxos->reads.ring != NULL &&
           core_allocate_requests(&paxos->replica.performed, config) &&
           core_allocate_requests(&paxos->leader.proposed, config);
}

static void core_connect_roles(struct decree_paxos *paxos)
{
    struct outbox *outbox = &paxos->outbox;

    outbox->config = &paxos->config;
    prng_init(&outbox->prng, paxos->config.seed);
    for (int i = 0; i < TIMERS; i++)
        outbox->timers_ns[i] = UINT64_MAX;
    paxos->acceptor.log = &paxos->log;
    paxos->leader.commander.log = &paxos->log;
    paxos->leader.scout = &paxos->scout;
    paxos->leader.acceptor = &paxos->acceptor;
    paxos->replica.log = &paxos->log;
    paxos->replica.first = paxos->replica.next = 1;
    paxos->catchup.log = &paxos->log;
    paxos->catchup.grace_ns = paxos->config.heartbeat_every_ns / 4;
}

static int core_open(struct decree_paxos **ret_paxos, const struct decree_config *config,
                     struct membership *members)
{
    struct decree_config full = *config;
    struct decree_paxos *paxos;
    int error;

    if (membership_has(members, READS_NOBODY) || config->self == READS_NOBODY)
        return DECREE_INVALID;
    if (!membership_set_quorums(members, config->prepare_quorum, config->vote_quorum))
        return DECREE_QUORUM;
    core_complete_config(&full);
    error = core_check_config(&full);
    if (error != 0)
        return error;
    paxos = core_allocate(&full, 1, sizeof(*paxos));
    if (paxos == NULL)
        return DECREE_NOMEM;
    paxos->outbox.members = *members;
    paxos->config = full;
    paxos->config.members = paxos->outbox.members.ids;
    core_connect_roles(paxos);
    if (!core_allocate_roles(paxos) || !core_allocate_outbox(&paxos->outbox, &paxos->config)) {
        decree_paxos_close(paxos);
        return DECREE_NOMEM;
    }
    *ret_paxos = paxos;
    return 0;
}

int decree_paxos_open(struct decree_paxos **ret_paxos, const struct decree_config *config)
{
    struct membership members;

    return membership_init(&members, config->members, config->member_count, config->self)
               ? core_open(ret_paxos, config, &members)
               : DECREE_INVALID;
}

int decree_paxos_open_guest(struct decree_paxos **ret_paxos, const struct decree_config *config)
{
    struct membership members;
    int error;

    if (config->self == 0 || config->member_count == 0 ||
        !membership_init(&members, config->members, config->member_count, config->members[0]) ||
        membership_has(&members, config->self))
        return DECREE_INVALID;
    members.self = DECREE_MEMBERS_MAX;
    error = core_open(ret_paxos, config, &members);
    if (error == 0)
        (*ret_paxos)->catchup.is_guest = true;
    return error;
}

static void core_drop_values(struct decree_paxos *paxos)
{
    if (paxos->outbox.held == NULL) /* open has failed: there are no values yet */
        return;
    outbox_release(&paxos->outbox);
    log_release(&paxos->log);
    scout_forget(&paxos->scout);
    replica_release(&paxos->replica, paxos->config.proposals_max);
    decree_value_unref(paxos->configuration);
}

void decree_paxos_close(struct decree_paxos *paxos)
{
    struct decree_config config;

    if (paxos == NULL)
        return;
    config = paxos->config;
    core_drop_values(paxos);
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        core_deallocate(&config, paxos->replica.performed.windows[i].bits);
        core_deallocate(&config, paxos->leader.proposed.windows[i].bits);
    }
    core_deallocate(&config, paxos->log.pvalues);
    core_deallocate(&config, paxos->scout.pvalues);
    core_deallocate(&config, paxos->replica.proposals);
    core_deallocate(&config, paxos->leader.commander.votes);
    core_deallocate(&config, paxos->reads.ring);
    core_deallocate(&config, paxos->outbox.records);
    core_deallocate(&config, paxos->outbox.messages);
    core_deallocate(&config, paxos->outbox.scratch);
    core_deallocate(&config, paxos->outbox.decisions);
    core_deallocate(&config, paxos->outbox.reads);
    core_deallocate(&config, paxos->outbox.fetches);
    core_deallocate(&config, paxos->outbox.held);
    core_deallocate(&config, paxos);
}
