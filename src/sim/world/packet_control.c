/* SPDX-License-Identifier: MIT */
/* packet_control.c -- see packet_control.h. The world cannot cancel an event. So the event for
 * an arrival first checks that its packet has not been dropped or rescheduled. */
#include "packet_control.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"

static int control_compare(const void *key, const void *element)
{
    const uint64_t *id = key;
    const struct packet_flight *flight = element;

    return (*id > flight->id) - (*id < flight->id);
}

struct packet_flight *packet_control_find(const struct packet_control *control, uint64_t id)
{
    if (control->count == 0)
        return NULL;
    return bsearch(&id, control->flights, control->count, sizeof(*control->flights),
                   control_compare);
}

/* Removes a packet from those under way, and returns it. The caller frees it. */
static struct network_packet *control_end(struct packet_control *control,
                                          struct packet_flight *flight, enum packet_fate fate)
{
    struct network_packet *packet = flight->packet;
    size_t index = (size_t)(flight - control->flights);

    assert(index < control->count);
    control->owner.ended(control->owner.context, flight, fate);
    control->count--;
    memmove(flight, flight + 1, (control->count - index) * sizeof(*flight));
    return packet;
}

static void control_on_due(void *context, uint64_t id, void *)
{
    struct packet_control *control = context;
    struct packet_flight *flight = packet_control_find(control, id);
    struct network_packet *packet;
    bool is_cut;

    if (flight == NULL || flight->due_ns != control->network->world->now_ns)
        return;
    is_cut = network_is_cut(control->network, flight->packet->from, flight->packet->to);
    packet = control_end(control, flight, is_cut ? PACKET_LOST : PACKET_ARRIVED);
    network_land(control->network, packet);
    free(packet);
}

void packet_control_schedule(struct packet_control *control, struct packet_flight *flight,
                             uint64_t due_ns)
{
    assert(due_ns >= control->network->world->now_ns);
    flight->due_ns = due_ns;
    if (due_ns != NETWORK_NEVER)
        world_at(control->network->world, due_ns, control_on_due, control, flight->id, NULL);
}

static void control_start(struct packet_control *control, struct packet_flight start, bool is_lost)
{
    struct packet_flight *flight;

    ARRAY_EXTEND(control->flights, control->capacity, control->count + 1);
    flight = &control->flights[control->count++];
    *flight = start;
    flight->id = ++control->last_id;
    control->owner.sent(control->owner.context, flight, is_lost);
    if (is_lost)
        free(control_end(control, flight, PACKET_LOST));
    else
        packet_control_schedule(control, flight, flight->due_ns);
}

static void control_carry(void *context, struct network_packet *packet, uint64_t arrival_ns)
{
    struct packet_control *control = context;
    struct packet_flight flight = {.due_ns = arrival_ns, .packet = packet};

    if (packet->number == control->last_number) /* the network has duplicated the packet */
        flight.copy_of = control->last_id;
    control->last_number = packet->number;
    control_start(control, flight, arrival_ns == NETWORK_NEVER);
}

void packet_control_drop(struct packet_control *control, struct packet_flight *flight)
{
    control->network->lost++;
    free(control_end(control, flight, PACKET_DROPPED));
}

void packet_control_duplicate(struct packet_control *control, const struct packet_flight *flight,
                              uint64_t due_ns)
{
    size_t size = sizeof(*flight->packet) + flight->packet->size;
    struct packet_flight copy = {.copy_of = flight->id, .due_ns = due_ns, .packet = malloc(size)};

    assert(copy.packet != NULL);
    memcpy(copy.packet, flight->packet, size);
    control_start(control, copy, false);
}

void packet_control_init(struct packet_control *control, struct network *network,
                         const struct packet_owner *owner)
{
    assert(network->carrier == NULL);
    *control = (struct packet_control){.network = network, .owner = *owner};
    network->carrier = control_carry;
    network->carrier_context = control;
}

void packet_control_release(struct packet_control *control)
{
    for (size_t i = 0; i < control->count; i++)
        free(control->flights[i].packet);
    free(control->flights);
    *control = (struct packet_control){0};
}
