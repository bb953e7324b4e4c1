/* SPDX-License-Identifier: MIT */
/* sim_mixed.c -- see sim_mixed.h. */
#include "sim_mixed.h"

#include <assert.h>

#include "checksum.h"
#include "messages.h"

static bool mixed_is_old(const struct sim_node *node)
{
    const struct sim_options *options = node->cluster->options;
    struct prng prng;

    if (options->old_forms == 0)
        return false;
    prng_init(&prng, checksum("forms", 5, options->seed ^ (node->life << 8 | node->id) << 32));
    return prng_chance(&prng, (uint32_t)options->old_forms);
}

/* Returns the message as it is, or a greeting without has_types. The caller frees room->carrier's value. */
static struct peer_message mixed_hide_types(const struct peer_message *message,
                                            struct form_0_5 *room)
{
    struct member_message read;
    struct peer_message typed = form_0_5_read(message, &read);
    struct greeting greeting;
    struct roster roster;

    room->carrier.command.value = NULL;
    if (!peer_message_is(&typed, MEMBER_GREETING) ||
        !greeting_decode(typed.u.member->value, &greeting, &roster))
        return *message;
    assert(typed.u.member == &read); /* The greeting had the old form. */
    greeting.has_types = false;
    read.value = greeting_encode(&greeting, roster.count > 0 ? &roster : NULL);
    assert(read.value != NULL);
    return form_0_5_write(&typed, false, room);
}

int sim_mixed_write(struct sim_node *node, const struct peer_message *message)
{
    struct peer_message old;
    struct form_0_5 room;
    int error;

    if (!mixed_is_old(node))
        return sim_wire_write(&node->cluster->wire, message);
    old = mixed_hide_types(message, &room);
    error = sim_wire_write(&node->cluster->wire, &old);
    decree_value_unref(room.carrier.command.value);
    return error;
}

void sim_mixed_deliver(struct sim_node *node, const struct peer_message *message)
{
    const struct transport_sink *sink = engine_transport_sink(node->engine);
    struct peer_message old;
    struct form_0_5 room;

    if (!mixed_is_old(node)) {
        sink->message(sink->context, message);
    } else if (message->protocol != PEER_MEMBER && !peer_extra_is_set(&message->extra)) {
        old = mixed_hide_types(message, &room);
        sink->message(sink->context, &old);
        decree_value_unref(room.carrier.command.value);
    }
}
