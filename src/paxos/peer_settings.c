/* SPDX-License-Identifier: MIT */
/* peer_settings.c -- compares the peers' settings with this node's; see peer_settings.h. */
#include "peer_settings.h"

#include <assert.h>

#include "time_units.h"

#define LOGARITHM_BITS 5u
#define HEARTBEAT_SHIFT (2 * LOGARITHM_BITS)

uint64_t peer_settings_pack(const struct decree_config *config)
{
    uint64_t ms = (config->heartbeat_every_ns - 1) / MS_NS + 1;

    return (uint64_t)__builtin_ctz(config->proposals_max) |
           (uint64_t)__builtin_ctz(config->log_slots_max) << LOGARITHM_BITS |
           (ms < UINT32_MAX ? ms : UINT32_MAX) << HEARTBEAT_SHIFT;
}

static uint32_t settings_proposals_max(uint64_t packed)
{
    return UINT32_C(1) << (packed & ((1u << LOGARITHM_BITS) - 1));
}

static uint32_t settings_log_slots_max(uint64_t packed)
{
    return settings_proposals_max(packed >> LOGARITHM_BITS);
}

static uint64_t settings_heartbeat_ns(uint64_t packed)
{
    return (packed >> HEARTBEAT_SHIFT & UINT32_MAX) * MS_NS;
}

uint64_t peer_settings_heartbeat_ns(const struct peer_settings *settings,
                                    const struct outbox *outbox)
{
    uint64_t least_ns = outbox->config->heartbeat_every_ns;

    for (uint32_t i = 0; i < settings->count; i++) {
        uint64_t ns = settings_heartbeat_ns(settings->others[i].packed);

        if (ns != 0 && ns < least_ns && membership_has(&outbox->members, settings->others[i].id))
            least_ns = ns;
    }
    return least_ns;
}

/* Returns a member's settings, as peer_settings_pack() encodes them. Returns 0 if they are
 * unknown, or equal to this node's. */
static uint64_t settings_of(const struct peer_settings *settings, decree_node_id id)
{
    for (uint32_t i = 0; i < settings->count; i++)
        if (settings->others[i].id == id)
            return settings->others[i].packed;
    return 0;
}

/* Stores a member's encoded settings, or removes its entry if `packed` is 0. It also forgets
 * members that have left, so there is always room. */
static void settings_replace(struct peer_settings *settings, decree_node_id id, uint64_t packed,
                             const struct outbox *outbox)
{
    for (uint32_t i = settings->count; i-- > 0;)
        if (settings->others[i].id == id ||
            !membership_has(&outbox->members, settings->others[i].id))
            settings->others[i] = settings->others[--settings->count];
    if (packed == 0)
        return;
    assert(settings->count < DECREE_MEMBERS_MAX);
    settings->others[settings->count].id = id;
    settings->others[settings->count++].packed = packed;
}

static void settings_on_news(decree_node_id id, uint64_t packed, struct outbox *outbox)
{
    const struct decree_ballot none = {0};

    if (settings_proposals_max(packed) != outbox->config->proposals_max)
        outbox_trace(outbox, DECREE_TRACE_OTHER_PROPOSALS_MAX, id, none, 0,
                     settings_proposals_max(packed));
    if (settings_log_slots_max(packed) != outbox->config->log_slots_max)
        outbox_trace(outbox, DECREE_TRACE_OTHER_LOG_SLOTS_MAX, id, none, 0,
                     settings_log_slots_max(packed));
}

static void settings_on_heartbeat(struct peer_settings *settings,
                                  const struct decree_message *heartbeat, struct outbox *outbox)
{
    uint64_t packed = heartbeat->slot == peer_settings_pack(outbox->config) ? 0 : heartbeat->slot;
    uint64_t due_ns = outbox->timers_ns[TIMER_HEARTBEAT], next_ns;

    if (packed == settings_of(settings, heartbeat->from))
        return;
    settings_replace(settings, heartbeat->from, packed, outbox);
    if (packed != 0)
        settings_on_news(heartbeat->from, packed, outbox);
    next_ns = outbox->now_ns + peer_settings_heartbeat_ns(settings, outbox);
    if (due_ns != UINT64_MAX && next_ns < due_ns)
        outbox_timer(outbox, TIMER_HEARTBEAT, next_ns);
}

bool peer_settings_admit(struct peer_settings *settings, const struct decree_message *message,
                         struct outbox *outbox)
{
    uint64_t packed;

    if (message->type == DECREE_HEARTBEAT)
        settings_on_heartbeat(settings, message, outbox);
    packed = settings_of(settings, message->from);
    return packed == 0 || (settings_proposals_max(packed) == outbox->config->proposals_max &&
                           settings_log_slots_max(packed) == outbox->config->log_slots_max);
}
