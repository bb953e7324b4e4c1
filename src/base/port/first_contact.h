/* SPDX-License-Identifier: MIT */
/* first_contact.h -- reads what a peer of PROTOCOL_0_6 sends before it has heard this node.
 *
 * Until then, it puts the value of a greeting or a bundle into a message of the log, and sends no struct
 * peer_extra. This node's answer ends that. So only the greeting and the bundle have to be read. All
 * else that names no run is dropped, and the peer repeats it.
 */
#ifndef DECREE_PORT_FIRST_CONTACT_H
#define DECREE_PORT_FIRST_CONTACT_H

#include "peer_message.h"

/* Returns the value that a message of the log carries in its only pvalue, or NULL. */
static inline struct decree_value *first_contact_value(const struct peer_message *message)
{
    return message->protocol == PEER_PAXOS && message->u.paxos->pvalue_count == 1
               ? message->u.paxos->pvalues[0].command.value
               : nullptr;
}

/* Returns true for a note or an urgent bundle. */
static inline bool first_contact_is_note(const struct peer_message *message)
{
    return first_contact_value(message) != nullptr &&
           message->u.paxos->type == DECREE_HEARTBEAT_ACK && message->u.paxos->round == 0;
}

/* Returns a note as a greeting. greeting_decode() refuses the value of any other note. */
static inline struct member_message first_contact_greeting(const struct peer_message *note)
{
    const struct decree_message *carrier = note->u.paxos;

    return (struct member_message){.type = MEMBER_GREETING,
                                   .from = carrier->from,
                                   .to = carrier->to,
                                   .value = first_contact_value(note),
                                   .u.greeting.checked = {carrier->last, carrier->age_ns}};
}

/* Without its extra, such a heartbeat would seem to say that the peer has no greetings. */
static inline bool first_contact_is_heartbeat(const struct peer_message *message)
{
    return message->protocol == PEER_PAXOS && message->u.paxos->type == DECREE_HEARTBEAT &&
           message->u.paxos->last == 1 && !message->extra.greets;
}

#endif
