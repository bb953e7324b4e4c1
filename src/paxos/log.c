/* SPDX-License-Identifier: MIT */
/* log.c -- keeps a node's recent slots in memory; log.h has the picture. */
#include "log.h"

#include <assert.h>
#include <string.h>

#include "arithmetic.h"
#include "configuration.h"
#include "message.h"
#include "value.h"

/* The ring of slots starts with SMALL_RING_SLOTS after log_shrink(), and with RECENT_RING_SLOTS
 * after log_keep_recent(). */
#define SMALL_RING_SLOTS 32u
#define RECENT_RING_SLOTS 512u
#define RECENT_SHIFT 6u
/* The log prefetches a slot's value this many slots before it needs that value. */
#define AHEAD_SLOTS 12u

static uint32_t log_value_size(const struct decree_pvalue *pvalue)
{
    return pvalue->command.value == NULL ? 0 : pvalue->command.value->size;
}

static void log_clear(struct decree_pvalue *pvalue)
{
    value_unref(pvalue->command.value);
    memset(pvalue, 0, sizeof(*pvalue));
}

void log_init(struct log *log, struct decree_pvalue *pvalues, uint32_t capacity)
{
    assert(capacity >= 2);
    assert((capacity & (capacity - 1)) == 0);
    *log = (struct log){.pvalues = pvalues,
                        .capacity = capacity,
                        .ring = capacity,
                        .busy_shift = 1,
                        .window = capacity / 2,
                        .first = 1};
}

void log_release(struct log *log)
{
    for (decree_slot slot = log->first; slot <= log->last; slot++)
        log_clear(log_at(log, slot));
}

void log_shrink(struct log *log)
{
    assert(log->first > log->last);
    log->ring = log->capacity < SMALL_RING_SLOTS ? log->capacity : SMALL_RING_SLOTS;
}

void log_keep_recent(struct log *log)
{
    assert(log->first > log->last);
    log->ring = log->capacity < RECENT_RING_SLOTS ? log->capacity : RECENT_RING_SLOTS;
    log->busy_shift = RECENT_SHIFT;
}

/* This keeps invariant R5 of invariants.h: no slot is used that is more than a window ahead. */
bool log_fits(const struct log *log, decree_slot slot)
{
    decree_slot base = log->recorded < log->delivered ? log->recorded : log->delivered;

    return slot <= base + log->window && slot <= NUMBER_MAX;
}

static void log_forget_first(struct log *log)
{
    struct decree_pvalue *oldest = log_at(log, log->first);

    assert(log->first <= log->delivered);
    assert(log->kept_bytes >= log_value_size(oldest));
    log->kept_bytes -= log_value_size(oldest);
    log_clear(oldest);
    log->first++;
    /* Prefetch the slots that will be dropped next, and their values. They are old, so they are
     * probably no longer in the processor's cache. */
    __builtin_prefetch(&log->pvalues[(log->first + 2 * AHEAD_SLOTS) & (log->ring - 1)], 1);
    __builtin_prefetch(log->pvalues[(log->first + AHEAD_SLOTS) & (log->ring - 1)].command.value, 1);
}

static void log_double_ring(struct log *log)
{
    assert(log->ring <= log->capacity / 2);
    assert(log->last < log->first + log->ring);
    for (decree_slot slot = log->first; slot <= log->last; slot++) {
        struct decree_pvalue *old = log_at(log, slot);

        if ((slot & log->ring) == 0)
            continue;
        old[log->ring] = *old;
        memset(old, 0, sizeof(*old));
    }
    log->ring *= 2;
}

static void log_make_room(struct log *log)
{
    if (log->ring < log->capacity && log->first + log->ring - (log->ring >> log->busy_shift) >
                                         min_u64(log->settled, log->delivered))
        log_double_ring(log);
    else
        log_forget_first(log);
}

/* This keeps invariant A3 of invariants.h: a slot's pvalue is replaced only by one of a later
 * ballot. It is dropped only after the slot is decided and delivered. */
void log_accept(struct log *log, const struct decree_pvalue *pvalue)
{
    struct decree_pvalue *held;

    assert(log_fits(log, pvalue->slot));
    assert(pvalue->slot > log->decided);
    assert(!ballot_is_bottom(pvalue->ballot));
    while (pvalue->slot >= log->first + log->ring)
        log_make_room(log);
    held = log_at(log, pvalue->slot);
    assert(held->slot == 0 || held->slot == pvalue->slot);
    log->ahead_bytes = log->ahead_bytes - log_value_size(held) + log_value_size(pvalue);
    value_ref(pvalue->command.value);
    value_unref(held->command.value);
    *held = *pvalue;
    if (pvalue->slot > log->last)
        log->last = pvalue->slot;
}

/* This keeps invariant R4 of invariants.h: log.decided and log.delivered only grow. */
void log_decide(struct log *log, uint64_t epoch)
{
    const struct decree_command *command;
    struct membership next;

    assert(log_may_decide(log));
    log->decided++;
    assert(log->decided <= log->last);
    command = &log_at(log, log->decided)->command;
    if (configuration_is(command) && configuration_of(command, epoch, 0, &next))
        log->end = log->decided;
}

const struct decree_pvalue *log_deliver(struct log *log)
{
    const struct decree_pvalue *next;

    assert(log->delivered < log->decided);
    next = log_at(log, ++log->delivered);
    assert(log->ahead_bytes >= log_value_size(next));
    log->kept_bytes += log_value_size(next);
    log->ahead_bytes -= log_value_size(next);
    /* Prefetch a later value. The journal's thread has read it, so it is in the cache of another
     * processor core. */
    __builtin_prefetch(log->pvalues[(log->delivered + AHEAD_SLOTS) & (log->ring - 1)].command.value,
                       1);
    return next;
}

void log_trim(struct log *log, uint64_t bytes_max)
{
    assert(log->first <= log->delivered + 1);
    while (log->kept_bytes > bytes_max && log->first <= log->settled)
        log_forget_first(log);
}

void log_load(struct log *log, decree_slot slot)
{
    assert(slot > log->delivered);
    for (decree_slot at = log->delivered + 1; at <= slot && at <= log->last; at++)
        log->ahead_bytes -= log_value_size(log_at(log, at));
    for (; log->first <= slot && log->first <= log->last; log->first++)
        log_clear(log_at(log, log->first));
    log->first = slot + 1;
    log->loaded = slot;
    if (log->end <= slot)
        log->end = 0;
    /* kept_bytes counts only delivered slots, and none of them is left. */
    log->kept_bytes = 0;
    log->delivered = slot;
    log->decided = max_u64(log->decided, slot);
    log->recorded = max_u64(log->recorded, slot);
    log->settled = max_u64(log->settled, slot);
    log->last = max_u64(log->last, slot);
    assert(log->decided <= log->last);
    assert(log->end == 0 || log->end == log->decided);
    assert(log->last > slot || log->ahead_bytes == 0);
}

decree_slot log_run(const struct log *log, decree_slot slot, decree_slot last, uint64_t bytes_max)
{
    decree_slot wrap = slot | (log->ring - 1);
    decree_slot end = slot - 1;
    uint64_t bytes = 0;

    assert(slot > 0);
    if (last > wrap)
        last = wrap;
    while (end < last && log_has(log, end + 1)) {
        bytes += log_value_size(log_at(log, end + 1));
        if (bytes > bytes_max && end >= slot)
            break;
        end++;
    }
    return end;
}
