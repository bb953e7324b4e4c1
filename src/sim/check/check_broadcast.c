/* SPDX-License-Identifier: MIT */
/* check_broadcast.c -- checks the properties of total order broadcast; see check_broadcast.h. */
#include "check_broadcast.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "checksum.h"

#define ANYBODY 0u

void broadcast_checks_release(struct broadcast_checks *checks)
{
    free(checks->order);
    free(checks->anywhere);
    message_table_release(&checks->last_life);
    message_table_release(&checks->sums);
    message_table_release(&checks->delivered);
}

void broadcast_checks_on_boot(struct broadcast_checks *checks, unsigned node)
{
    assert(node >= 1 && node <= SIM_NODES_MAX);
    checks->lives[node]++;
    checks->places[node] = 0;
    memset(checks->last[node], 0, sizeof(checks->last[node]));
}

void total_order_on_deliver(struct broadcast_checks *checks, uint64_t now_ns, unsigned node,
                            const struct message_name *name)
{
    uint64_t place;
    const struct message_name *first;

    assert(node >= 1 && node <= SIM_NODES_MAX);
    place = checks->places[node]++;
    if (place >= checks->order_count) {
        ARRAY_EXTEND(checks->order, checks->order_capacity, checks->order_count + 1);
        checks->order[checks->order_count++] = *name;
        return;
    }
    first = &checks->order[place];
    if (first->origin != name->origin || first->incarnation != name->incarnation ||
        first->sequence != name->sequence)
        verdict_fail(checks->verdict, "total_order", now_ns,
                     "node %u: message %" PRIu64 " that it delivers is <%" PRIu64 ",%" PRIu64
                     ",%" PRIu64 ">; expected <%" PRIu64 ",%" PRIu64 ",%" PRIu64
                     ">, as at another node",
                     node, place + 1, name->origin, name->incarnation, name->sequence,
                     first->origin, first->incarnation, first->sequence);
}

void no_duplication_on_deliver(struct broadcast_checks *checks, uint64_t now_ns, unsigned node,
                               const struct message_name *name)
{
    uint64_t *life = message_table_at(&checks->last_life, node, name);

    assert(node >= 1 && node <= SIM_NODES_MAX);
    if (*life == checks->lives[node])
        verdict_fail(checks->verdict, "no_duplication", now_ns,
                     "node %u: delivers <%" PRIu64 ",%" PRIu64 ",%" PRIu64
                     "> again; expected it once",
                     node, name->origin, name->incarnation, name->sequence);
    *life = checks->lives[node];
}

static uint64_t sum_of(const uint8_t *bytes, uint32_t size)
{
    return checksum(bytes, size, 2) | 1;
}

void no_creation_on_broadcast(struct broadcast_checks *checks, uint64_t now_ns,
                              const struct message_name *name, const uint8_t *bytes, uint32_t size)
{
    uint64_t *sum = message_table_at(&checks->sums, ANYBODY, name);

    if (*sum != 0)
        verdict_fail(checks->verdict, "no_creation", now_ns,
                     "node %" PRIu64 ": broadcasts <%" PRIu64 ",%" PRIu64 ",%" PRIu64
                     "> again; expected a new name for each message",
                     name->origin, name->origin, name->incarnation, name->sequence);
    *sum = sum_of(bytes, size);
}

void no_creation_on_deliver(struct broadcast_checks *checks, uint64_t now_ns, unsigned node,
                            const struct message_name *name, const uint8_t *bytes, uint32_t size)
{
    uint64_t sum = *message_table_at(&checks->sums, ANYBODY, name);

    if (sum == sum_of(bytes, size))
        return;
    verdict_fail(checks->verdict, "no_creation", now_ns,
                 "node %u: delivers <%" PRIu64 ",%" PRIu64 ",%" PRIu64
                 "> %s; expected what node %" PRIu64 " broadcast",
                 node, name->origin, name->incarnation, name->sequence,
                 sum == 0 ? "which no node broadcast" : "with other bytes", name->origin);
}

void fifo_on_deliver(struct broadcast_checks *checks, uint64_t now_ns, unsigned node,
                     const struct message_name *name)
{
    struct message_name *last;
    uint64_t next;

    assert(node >= 1 && node <= SIM_NODES_MAX);
    if (name->origin == 0 || name->origin > DECREE_MEMBERS_MAX) {
        verdict_fail(checks->verdict, "fifo", now_ns,
                     "node %u: origin %" PRIu64 "; expected a node", node, name->origin);
        return;
    }
    last = &checks->last[node][name->origin];
    next = name->incarnation == last->incarnation ? last->sequence + 1 : 1;
    if (name->incarnation < last->incarnation || name->sequence != next)
        verdict_fail(checks->verdict, "fifo", now_ns,
                     "node %u: delivers <%" PRIu64 ",%" PRIu64 ",%" PRIu64 "> after <%" PRIu64
                     ",%" PRIu64 ",%" PRIu64 ">; expected message %" PRIu64 " of a life, in order",
                     node, name->origin, name->incarnation, name->sequence, name->origin,
                     last->incarnation, last->sequence, next);
    *last = *name;
}

void uniform_agreement_on_deliver(struct broadcast_checks *checks, unsigned node,
                                  const struct message_name *name)
{
    uint64_t *anybody = message_table_at(&checks->delivered, ANYBODY, name);

    assert(node >= 1 && node <= SIM_NODES_MAX);
    if (*anybody == 0) {
        ARRAY_EXTEND(checks->anywhere, checks->anywhere_capacity, checks->anywhere_count + 1);
        checks->anywhere[checks->anywhere_count++] = *name;
    }
    *anybody = 1;
    *message_table_at(&checks->delivered, node, name) = checks->lives[node];
}

void uniform_agreement_finish(struct broadcast_checks *checks, uint64_t now_ns, unsigned node)
{
    for (uint64_t i = 0; i < checks->anywhere_count; i++) {
        const struct message_name *name = &checks->anywhere[i];

        if (*message_table_at(&checks->delivered, node, name) == checks->lives[node])
            continue;
        verdict_fail(checks->verdict, "uniform_agreement", now_ns,
                     "node %u: has not delivered <%" PRIu64 ",%" PRIu64 ",%" PRIu64
                     ">; expected that it does what some node did",
                     node, name->origin, name->incarnation, name->sequence);
        return;
    }
}
