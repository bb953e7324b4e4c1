/* SPDX-License-Identifier: MIT */
/* log.c -- the ring of slots; see log.h for the picture. */
#include "log.h"

#include <assert.h>
#include <string.h>

#include "arithmetic.h"
#include "ballot.h"
#include "configuration.h"

static uint32_t log_value_size(const struct decree_pvalue *pvalue)
{
    return pvalue->command.value == NULL ? 0 : pvalue->command.value->size;
}

static void log_clear(struct decree_pvalue *pvalue)
{
    decree_value_unref(pvalue->command.value);
    memset(pvalue, 0, sizeof(*pvalue));
}

void log_init(struct log *log, struct decree_pvalue *pvalues, uint32_t capacity)
{
    assert(capacity >= 2);
    assert((capacity & (capacity - 1)) == 0);
    *log = (struct log){
        .pvalues = pvalues, .capacity = capacity, .window = capacity / 2, .first = 1};
}

void log_release(struct log *log)
{
    for (decree_slot slot = log->first; slot <= log->last; slot++)
        log_clear(log_at(log, slot));
}

struct decree_pvalue *log_at(const struct log *log, decree_slot slot)
{
    assert(slot >= log->first);
    assert(slot < log->first + log->capacity);
    return &log->pvalues[slot & (log->capacity - 1)];
}

bool log_has(const struct log *log, decree_slot slot)
{
    return slot >= log->first && slot <= log->last && !ballot_is_bottom(log_at(log, slot)->ballot);
}

/* Invariant R5. */
bool log_fits(const struct log *log, decree_slot slot)
{
    decree_slot base = log->recorded < log->delivered ? log->recorded : log->delivered;

    return slot <= base + log->window;
}

static void log_forget_first(struct log *log)
{
    struct decree_pvalue *oldest = log_at(log, log->first);

    assert(log->first <= log->delivered);
    assert(log->kept_bytes >= log_value_size(oldest));
    log->kept_bytes -= log_value_size(oldest);
    log_clear(oldest);
    log->first++;
}

/* Invariant A3: a slot loses its pvalue only to that of a later ballot, or when it is decided and
 * delivered. */
void log_accept(struct log *log, const struct decree_pvalue *pvalue)
{
    struct decree_pvalue *held;

    assert(log_fits(log, pvalue->slot));
    assert(pvalue->slot > log->decided);
    assert(!ballot_is_bottom(pvalue->ballot));
    while (pvalue->slot >= log->first + log->capacity)
        log_forget_first(log);
    held = log_at(log, pvalue->slot);
    log->ahead_bytes = log->ahead_bytes - log_value_size(held) + log_value_size(pvalue);
    decree_value_ref(pvalue->command.value);
    decree_value_unref(held->command.value);
    *held = *pvalue;
    if (pvalue->slot > log->last)
        log->last = pvalue->slot;
}

/* Invariant R4: decided and delivered only grow. */
void log_decide(struct log *log, uint64_t epoch)
{
    struct membership next;

    assert(log_may_decide(log));
    log->decided++;
    assert(log->decided <= log->last);
    if (configuration_of(&log_at(log, log->decided)->command, epoch, 0, &next))
        log->end = log->decided;
}

const struct decree_pvalue *log_deliver(struct log *log)
{
    const struct decree_pvalue *next;

    assert(log->delivered < log->decided);
    next = log_at(log, ++log->delivered);
    log->kept_bytes += log_value_size(next);
    log->ahead_bytes -= log_value_size(next);
    return next;
}

void log_trim(struct log *log, uint64_t bytes_max)
{
    while (log->kept_bytes > bytes_max && log->first <= log->delivered &&
           log->first <= log->settled)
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
    log->kept_bytes = 0; /* of delivered slots, and none is left */
    log->delivered = slot;
    log->decided = max_u64(log->decided, slot);
    log->recorded = max_u64(log->recorded, slot);
    log->settled = max_u64(log->settled, slot);
    log->last = max_u64(log->last, slot);
}

decree_slot log_run(const struct log *log, decree_slot slot, decree_slot last, uint64_t bytes_max)
{
    decree_slot wrap = slot | (log->capacity - 1);
    decree_slot end = slot - 1;
    uint64_t bytes = 0;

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
