/* SPDX-License-Identifier: MIT */
/* open.c -- opens and closes a core: checks its configuration, fills in defaults, and allocates
 * all its memory. A core that was opened with an allocator from pages.h can free most of that
 * memory while it is idle; see rest.h. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "core.h"
#include "rest.h"
#include "time_units.h"

#define MIB (1024u * 1024u)
#define TABLES 12u
#define TABLE_ALIGNMENT 64u
#define TABLES_BYTES_MAX (UINT64_C(256) << 30)

struct table {
    void *field; /* the address of the core's pointer to the table */
    size_t bytes;
    /* The table is a queue. It need not be zeroed, because its entries are written before they are
     * read. */
    bool is_queue;
};

static bool core_is_power_of_two(uint32_t number)
{
    assert(number > 0);
    return (number & (number - 1)) == 0;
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

static void *core_allocate(const struct decree_config *config, size_t size, bool is_queue)
{
    void *memory;

    if (config->alloc == NULL)
        return is_queue ? malloc(size) : calloc(1, size);
    memory = config->alloc(config->context, size);
    if (memory != NULL && !is_queue)
        memset(memory, 0, size);
    return memory;
}

static void core_deallocate(const struct decree_config *config, void *memory)
{
    if (config->dealloc == NULL)
        free(memory);
    else if (memory != NULL)
        config->dealloc(config->context, memory);
}

/* ---- the tables ---- */

/* Lists the core's tables in ret_tables. Returns the size of one block that holds them all,
 * including padding for alignment, or SIZE_MAX if that block would be too large. */
static size_t core_list_tables(struct decree_paxos *paxos, struct table ret_tables[TABLES])
{
    const struct decree_config *config = &paxos->config;
    struct outbox *outbox = &paxos->outbox;
    uint64_t total = 0;
    uint32_t count = 0;

#define TABLE(pointer, entries, is_queue)                                                       \
    ret_tables[count++] = (struct table){&(pointer), (entries) * sizeof(*(pointer)), is_queue}, \
    total += (uint64_t)(entries) * sizeof(*(pointer)) + TABLE_ALIGNMENT
    TABLE(outbox->fetches, DECREE_MEMBERS_MAX, false);
    TABLE(outbox->messages, OUTBOX_MESSAGES_MAX, true);
    TABLE(outbox->records, outbox->records_max, true);
    TABLE(outbox->scratch, OUTBOX_SCRATCH_MAX, true);
    TABLE(outbox->decisions, OUTBOX_DECISIONS_MAX, true);
    TABLE(outbox->reads, config->reads_max, false);
    TABLE(paxos->log.pvalues, config->log_slots_max, false);
    TABLE(paxos->scout.pvalues, paxos->scout.window, false);
    TABLE(paxos->replica.proposals, config->proposals_max, false);
    TABLE(paxos->leader.commander.votes, config->log_slots_max, false);
    TABLE(paxos->reads.ring, config->reads_max, false);
    /* This table comes last. So if outbox->held is set, all tables are allocated. */
    TABLE(outbox->held, OUTBOX_HELD_MAX, true);
#undef TABLE
    assert(count == TABLES);
    return total >= min_u64(TABLES_BYTES_MAX, SIZE_MAX / 2) ? SIZE_MAX : (size_t)total;
}

static bool core_take_tables(struct decree_paxos *paxos)
{
    struct table tables[TABLES];
    size_t bytes = core_list_tables(paxos, tables);
    uint8_t *next = paxos->pages == NULL || bytes == SIZE_MAX ? NULL : paxos->pages->take(bytes);

    if (bytes == SIZE_MAX || (paxos->pages != NULL && next == NULL))
        return false;
    for (uint32_t i = 0; i < TABLES; i++) {
        void *memory = next != NULL
                           ? next
                           : core_allocate(&paxos->config, tables[i].bytes, tables[i].is_queue);

        if (memory == NULL)
            return false;
        memcpy(tables[i].field, &memory, sizeof(memory));
        if (next != NULL)
            next += (tables[i].bytes / TABLE_ALIGNMENT + 1) * TABLE_ALIGNMENT;
    }
    return true;
}

static void core_give_tables(struct decree_paxos *paxos)
{
    struct table tables[TABLES];
    size_t bytes = core_list_tables(paxos, tables);

    for (uint32_t i = 0; i < TABLES; i++) {
        void *memory, *none = NULL;

        memcpy(&memory, tables[i].field, sizeof(memory));
        memcpy(tables[i].field, &none, sizeof(none));
        if (paxos->pages == NULL)
            core_deallocate(&paxos->config, memory);
        else if (i == 0)
            pages_give(paxos->pages, memory, bytes);
    }
}

/* ---- the core's struct, and the bitmaps of its two sets of commands behind it ---- */

static size_t core_bytes(const struct decree_config *config)
{
    return sizeof(struct decree_paxos) + (size_t)2 * DECREE_MEMBERS_MAX * config->proposals_max / 8;
}

/* Assigns memory to the bitmaps of the core's two sets of commands (requests.h). That memory
 * directly follows the core's struct. The two bitmaps of each member are adjacent, so a small
 * cluster touches few pages. */
static void core_place_requests(struct decree_paxos *paxos)
{
    uint32_t words = paxos->config.proposals_max / 64;
    uint64_t *bits = (uint64_t *)(void *)(paxos + 1);

    paxos->replica.performed.width = paxos->leader.proposed.width = paxos->config.proposals_max;
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++, bits += (size_t)2 * words) {
        paxos->replica.performed.windows[i].bits = bits;
        paxos->leader.proposed.windows[i].bits = bits + words;
    }
}

static void core_connect_roles(struct decree_paxos *paxos)
{
    struct outbox *outbox = &paxos->outbox;

    log_init(&paxos->log, NULL, paxos->config.log_slots_max);
    paxos->scout.window = paxos->log.window;
    paxos->reads.capacity = paxos->config.reads_max;
    outbox->records_max = paxos->config.log_slots_max + OUTBOX_STEP_RECORDS;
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
                     struct membership *members, const struct pages *pages)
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
    paxos = pages != NULL ? pages->take(core_bytes(&full))
                          : core_allocate(&full, core_bytes(&full), false);
    if (paxos == NULL)
        return DECREE_NOMEM;
    paxos->outbox.members = *members;
    paxos->config = full;
    paxos->pages = pages;
    paxos->config.members = paxos->outbox.members.ids;
    core_connect_roles(paxos);
    core_place_requests(paxos);
    if (pages != NULL)
        log_shrink(&paxos->log);
    if (!core_take_tables(paxos)) {
        decree_paxos_close(paxos);
        return DECREE_NOMEM;
    }
    *ret_paxos = paxos;
    return 0;
}

static int core_open_guest(struct decree_paxos **ret_paxos, const struct decree_config *config,
                           const struct pages *pages)
{
    struct membership members;
    int error;

    if (config->self == 0 || config->members == NULL || config->member_count == 0 ||
        !membership_init(&members, config->members, config->member_count, config->members[0]) ||
        membership_has(&members, config->self))
        return DECREE_INVALID;
    members.self = DECREE_MEMBERS_MAX;
    error = core_open(ret_paxos, config, &members, pages);
    if (error == 0)
        (*ret_paxos)->catchup.is_guest = true;
    return error;
}

int paxos_open_in(struct decree_paxos **ret_paxos, const struct decree_config *config,
                  bool is_guest, const struct pages *pages)
{
    struct membership members;

    if (is_guest)
        return core_open_guest(ret_paxos, config, pages);
    return membership_init(&members, config->members, config->member_count, config->self)
               ? core_open(ret_paxos, config, &members, pages)
               : DECREE_INVALID;
}

int decree_paxos_open(struct decree_paxos **ret_paxos, const struct decree_config *config)
{
    return paxos_open_in(ret_paxos, config, false, NULL);
}

int decree_paxos_open_guest(struct decree_paxos **ret_paxos, const struct decree_config *config)
{
    return paxos_open_in(ret_paxos, config, true, NULL);
}

static void core_drop_values(struct decree_paxos *paxos)
{
    decree_value_unref(paxos->configuration);
    /* A core without tables has no values to release. The tables are missing if opening the core
     * has failed, or if paxos_rest() has freed them. */
    if (paxos->outbox.held == NULL)
        return;
    outbox_release(&paxos->outbox);
    log_release(&paxos->log);
    scout_forget(&paxos->scout);
    replica_release(&paxos->replica, paxos->config.proposals_max);
}

void decree_paxos_close(struct decree_paxos *paxos)
{
    struct decree_config config;

    if (paxos == NULL)
        return;
    config = paxos->config;
    core_drop_values(paxos);
    core_give_tables(paxos);
    if (paxos->pages != NULL)
        paxos->pages->give(paxos, core_bytes(&config));
    else
        core_deallocate(&config, paxos);
}

/* ---- freeing the tables of an idle core (rest.h) ---- */

bool paxos_is_calm(const struct decree_paxos *paxos)
{
    const struct outbox *outbox = &paxos->outbox;
    const struct log *log = &paxos->log;
    struct decree_status status;

    /* A leader is not calm (idle) while it has votes in slots that are not durably decided, but a
     * follower may be. A follower can keep votes of an old ballot indefinitely, for slots that the
     * present leader has not used yet. */
    decree_paxos_status(paxos, &status);
    if (status.leading && log->last != log->settled)
        return false;
    for (enum timer timer = TIMER_PREPARE; timer < TIMERS; timer++)
        if (outbox->timers_ns[timer] != UINT64_MAX)
            return false;
    /* A scout and an open proposal each have a timer. */
    assert(!paxos->scout.running && paxos->replica.first == paxos->replica.next);
    assert(paxos->replica.configured == NULL);
    return paxos->speaking && (outbox->taken || outbox->held == NULL) && !paxos->scout.holding &&
           log->settled == log->delivered && outbox->persisted == outbox->appended &&
           outbox->held_first == outbox->held_end && paxos->reads.first == paxos->reads.end;
}

/* A core with votes for undecided slots keeps its tables, because its next promise must report
 * those votes. */
void paxos_rest(struct decree_paxos *paxos)
{
    if (paxos->pages == NULL || paxos->outbox.held == NULL || !paxos_is_calm(paxos) ||
        paxos->log.last != paxos->log.settled)
        return;
    assert(paxos->log.delivered == paxos->log.last);
    assert(paxos->log.ahead_bytes == 0);
    assert(paxos->replica.bytes == 0);
    outbox_release(&paxos->outbox);
    log_release(&paxos->log);
    paxos->log.first = paxos->log.last + 1;
    paxos->log.kept_bytes = 0;
    log_shrink(&paxos->log);
    core_give_tables(paxos);
}

void paxos_keep_recent(struct decree_paxos *paxos)
{
    log_keep_recent(&paxos->log);
}

void paxos_announce_promptly(struct decree_paxos *paxos)
{
    paxos->leader.commander.is_prompt = true;
}

bool paxos_rise(struct decree_paxos *paxos)
{
    if (paxos->outbox.held != NULL)
        return true;
    /* Restores the state from before paxos_rest(). */
    paxos->outbox.taken = true;
    return core_take_tables(paxos);
}

void paxos_trim(struct decree_paxos *paxos)
{
    pages_trim(paxos->pages, paxos, core_bytes(&paxos->config));
}
