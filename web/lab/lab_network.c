/* SPDX-License-Identifier: MIT */
/* lab_network.c -- reports messages and links, and performs the player's actions on them. */
#include <stdio.h>

#include "arithmetic.h"
#include "lab_state.h"

/* The least time between two arrivals over one link of a calm cluster. */
#define LINK_GAP_NS (200 * SIM_MICROSECOND)
#define DELIVERY_NS (500 * SIM_MICROSECOND)
#define DELIVERY_GAP_NS (10 * SIM_MICROSECOND)
#define FLIGHTS_MAX 2048u /* a calm run ends when more messages are under way */

/* --- messages as events --- */

static struct lab_field *message_add_field(struct lab_message *message, const char *name,
                                           bool is_text)
{
    assert(message->field_count < LAB_FIELDS_MAX);
    message->fields[message->field_count] = (struct lab_field){.name = name, .is_text = is_text};
    return &message->fields[message->field_count++];
}

void lab_message_number(struct lab_message *message, const char *name, uint64_t number)
{
    message_add_field(message, name, false)->number = number;
}

void lab_message_text(struct lab_message *message, const char *name, const char *text)
{
    snprintf(message_add_field(message, name, true)->text, LAB_TEXT_BYTES, "%s", text);
}

void lab_message_ballot(struct lab_message *message, const char *name, struct lab_ballot ballot)
{
    lab_ballot_text(ballot, message_add_field(message, name, true)->text);
}

static void message_write(struct byte_buffer *line, const struct lab_message *message)
{
    lab_json_text(line, "protocol", message->protocol);
    lab_json_text(line, "type", message->type);
    lab_json_text(line, "kind", message->kind);
    lab_json_ballot(line, "ballot", message->ballot);
    lab_json_votes(line, "votes", message->votes, message->vote_count, false);
    lab_json_raw(line, "fields", "{");
    for (unsigned i = 0; i < message->field_count; i++) {
        const struct lab_field *field = &message->fields[i];

        if (field->is_text)
            lab_json_text(line, field->name, field->text);
        else
            lab_json_number(line, field->name, field->number);
    }
    lab_json_close(line, '}');
}

static void flight_write(struct byte_buffer *line, const struct packet_flight *flight)
{
    lab_json_number(line, "id", flight->id);
    if (flight->due_ns == NETWORK_NEVER)
        lab_json_raw(line, "due", "null");
    else
        lab_json_number(line, "due", flight->due_ns);
}

static uint64_t flight_calm_due_ns(struct lab *lab, const struct packet_flight *flight,
                                   const struct lab_message *message)
{
    struct lab_link *link = &lab->pass.links[flight->packet->from][flight->packet->to];

    if (lab->setup.hold_messages && strcmp(message->kind, "routine") != 0)
        return NETWORK_NEVER;
    if (flight->copy_of != 0)
        return flight->due_ns;
    link->last_due_ns = max_u64(flight->due_ns, link->last_due_ns + LINK_GAP_NS);
    return link->last_due_ns;
}

static void flight_on_sent(void *context, struct packet_flight *flight, bool is_lost)
{
    struct lab *lab = context;
    const struct network_packet *packet = flight->packet;
    struct lab_message message = {0};

    lab->protocol->describe(lab->pass.cluster, packet->from, packet->to, packet->bytes,
                            packet->size, &message);
    assert(message.kind != NULL);
    flight->topic = message.topic;
    /* A lost message needs a due time too. Without one, it would be shown as held. */
    if (is_lost)
        flight->due_ns = lab->pass.now_ns + LAB_DELAY_NS;
    else if (lab->setup.protocol != LAB_SIM)
        flight->due_ns = flight_calm_due_ns(lab, flight, &message);
    if (!lab_event_begin(lab, "sent"))
        return;
    flight_write(&lab->line, flight);
    lab_json_number(&lab->line, "from", packet->from);
    lab_json_number(&lab->line, "to", packet->to);
    message_write(&lab->line, &message);
    if (flight->copy_of != 0)
        lab_json_number(&lab->line, "copyOf", flight->copy_of);
    lab_event_finish(lab);
}

static void flight_on_ended(void *context, const struct packet_flight *flight,
                            enum packet_fate fate)
{
    static const char *const fates[] = {
        [PACKET_ARRIVED] = "arrived", [PACKET_LOST] = "lost", [PACKET_DROPPED] = "dropped"};
    struct lab *lab = context;

    if (fate == PACKET_ARRIVED && lab->pass.nodes[flight->packet->to].process == LAB_DOWN)
        fate = PACKET_LOST;
    if (!lab_event_begin(lab, "ended"))
        return;
    lab_json_number(&lab->line, "id", flight->id);
    lab_json_text(&lab->line, "fate", fates[fate]);
    lab_event_finish(lab);
}

void lab_network_attach(struct lab *lab)
{
    const struct network_weather calm = {.delay_ns = LAB_DELAY_NS,
                                         .delay_spread_ns = LAB_DELAY_SPREAD_NS};
    const struct packet_owner owner = {lab, flight_on_sent, flight_on_ended};

    if (lab->setup.protocol != LAB_SIM)
        network_set_weather(lab->pass.network, &calm);
    packet_control_init(&lab->pass.packets, lab->pass.network, &owner);
}

bool lab_holds(const struct lab *lab, uint64_t topic)
{
    const struct packet_control *packets = &lab->pass.packets;

    for (size_t i = 0; i < packets->count; i++)
        if (packets->flights[i].due_ns == NETWORK_NEVER && packets->flights[i].topic == topic)
            return true;
    return false;
}

/* --- links --- */

static void link_report(struct lab *lab, unsigned from, unsigned to, bool is_cut)
{
    lab->pass.links[from][to].is_cut = is_cut;
    if (!lab_event_begin(lab, "link"))
        return;
    lab_json_number(&lab->line, "from", from);
    lab_json_number(&lab->line, "to", to);
    lab_json_bool(&lab->line, "cut", is_cut);
    lab_event_finish(lab);
}

void lab_network_observe(struct lab *lab)
{
    const struct network *network = lab->pass.network;

    for (unsigned from = 1; from <= network->node_count; from++) {
        for (unsigned to = 1; to <= network->node_count; to++) {
            bool is_cut = network->links[from][to].cut != 0;

            if (from != to && is_cut != lab->pass.links[from][to].is_cut)
                link_report(lab, from, to, is_cut);
        }
    }
    if (lab->setup.protocol != LAB_SIM && lab->pass.packets.count > FLIGHTS_MAX)
        lab_end_at_limit(lab, "messages");
}

/* --- actions --- */

static const char *link_act(struct network *network, const struct lab_action *action)
{
    if (action->node == action->to)
        return "no-such-link";
    if (action->network_verb == LAB_CUT) {
        network_cut(network, action->node, action->to, NETWORK_CUT_SCRIPT);
        return NULL;
    }
    network_mend(network, action->node, action->to, NETWORK_CUT_SCRIPT);
    network_mend(network, action->node, action->to, NETWORK_CUT_PARTITION);
    network_mend(network, action->node, action->to, NETWORK_CUT_CLOG);
    return NULL;
}

static void flight_schedule(struct lab *lab, struct packet_flight *flight, uint64_t due_ns)
{
    if (due_ns == flight->due_ns)
        return;
    packet_control_schedule(&lab->pass.packets, flight, due_ns);
    if (!lab_event_begin(lab, "due"))
        return;
    flight_write(&lab->line, flight);
    lab_event_finish(lab);
}

/* Returns the arrival time of a message that the player delivers now. Messages arrive one by one,
 * in the order of these deliveries. */
static uint64_t next_delivery_ns(struct lab_pass *pass)
{
    uint64_t due_ns = max_u64(pass->now_ns + DELIVERY_NS, pass->last_delivery_ns + DELIVERY_GAP_NS);

    pass->last_delivery_ns = min_u64(due_ns, pass->now_ns + SIM_MILLISECOND);
    return pass->last_delivery_ns;
}

/* Returns the arrival time of a duplicate. It travels the whole link, behind its original. The
 * duplicate of a held message is held too. */
static uint64_t copy_due_ns(const struct lab_pass *pass, const struct packet_flight *flight)
{
    uint64_t jitter_ns = world_seed(pass->network->world, "copy", pass->packets.last_id) %
                         LAB_DELAY_SPREAD_NS;

    if (flight->due_ns == NETWORK_NEVER)
        return NETWORK_NEVER;
    return max_u64(pass->now_ns + LAB_DELAY_NS, flight->due_ns + LAB_DELAY_SPREAD_NS) + jitter_ns;
}

const char *lab_network_act(struct lab *lab, const struct lab_action *action)
{
    struct lab_pass *pass = &lab->pass;
    struct packet_flight *flight = packet_control_find(&pass->packets, action->message);

    if (flight == NULL && action->network_verb != LAB_CUT && action->network_verb != LAB_MEND)
        return "no-such-message";
    switch (action->network_verb) {
    case LAB_CUT:
    case LAB_MEND:
        return link_act(pass->network, action);
    case LAB_DELIVER:
        flight_schedule(lab, flight, min_u64(flight->due_ns, next_delivery_ns(pass)));
        break;
    case LAB_HOLD:
        flight_schedule(lab, flight, NETWORK_NEVER);
        break;
    case LAB_DELAY:
        if (action->until_ns < pass->now_ns)
            return "time-passed";
        flight_schedule(lab, flight, action->until_ns);
        break;
    case LAB_DROP:
        packet_control_drop(&pass->packets, flight);
        break;
    case LAB_DUPLICATE:
        packet_control_duplicate(&pass->packets, flight, copy_due_ns(pass, flight));
        break;
    }
    return NULL;
}
