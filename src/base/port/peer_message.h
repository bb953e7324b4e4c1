/* SPDX-License-Identifier: MIT */
/* peer_message.h -- a message between nodes, in any of the protocols. */
#ifndef DECREE_PORT_PEER_MESSAGE_H
#define DECREE_PORT_PEER_MESSAGE_H

#include <decree/paxos.h>
#include <decree/register.h>
#include <decree/synod.h>

#include "member_message.h"

enum peer_protocol { PEER_PAXOS = 1, PEER_SYNOD, PEER_REGISTER, PEER_MEMBER };

/* PEER_SYNOD_TYPES is one more than the highest type of a synod's messages. PEER_COUNT adds 1 for
 * each row of their table. */
#define PEER_COUNT(name, text, fields) +1
enum { PEER_SYNOD_TYPES = 1 DECREE_SYNOD_MESSAGE_TABLE(PEER_COUNT) };
#undef PEER_COUNT

/* Returns the protocol's name, such as "paxos". The text is static. */
static inline const char *peer_protocol_name(enum peer_protocol protocol)
{
    switch (protocol) {
    case PEER_PAXOS:
        return "paxos";
    case PEER_SYNOD:
        return "synod";
    case PEER_REGISTER:
        return "register";
    case PEER_MEMBER:
        return "member";
    }
    return "?";
}

struct peer_message { /* This struct only borrows the message that it points to. */
    enum peer_protocol protocol;
    union {
        const struct decree_message *paxos;
        const struct decree_synod_message *synod;
        const struct decree_register_message *reg;
        const struct member_message *member;
    } u;
    struct peer_extra extra;
};

/* A message together with its storage, for code that builds or keeps a message. In contrast, struct
 * peer_message only points to a message. */
struct peer_letter {
    enum peer_protocol protocol;
    union {
        struct decree_message paxos;
        struct decree_synod_message synod;
        struct decree_register_message reg;
        struct member_message member;
    } u;
    struct peer_extra extra;
};

/* Returns a peer_message that points to the message stored in `letter`. */
static inline struct peer_message peer_letter_message(const struct peer_letter *letter)
{
    struct peer_message message = {.protocol = letter->protocol, .extra = letter->extra};

    switch (letter->protocol) {
    case PEER_PAXOS:
        message.u.paxos = &letter->u.paxos;
        break;
    case PEER_SYNOD:
        message.u.synod = &letter->u.synod;
        break;
    case PEER_REGISTER:
        message.u.reg = &letter->u.reg;
        break;
    case PEER_MEMBER:
        message.u.member = &letter->u.member;
        break;
    }
    return message;
}

static inline decree_node_id peer_message_from(const struct peer_message *message)
{
    switch (message->protocol) {
    case PEER_PAXOS:
        return message->u.paxos->from;
    case PEER_SYNOD:
        return message->u.synod->from;
    case PEER_REGISTER:
        return message->u.reg->from;
    case PEER_MEMBER:
        return message->u.member->from;
    }
    return 0;
}

static inline decree_node_id peer_message_to(const struct peer_message *message)
{
    switch (message->protocol) {
    case PEER_PAXOS:
        return message->u.paxos->to;
    case PEER_SYNOD:
        return message->u.synod->to;
    case PEER_REGISTER:
        return message->u.reg->to;
    case PEER_MEMBER:
        return message->u.member->to;
    }
    return 0;
}

static inline bool peer_message_is(const struct peer_message *message,
                                   enum member_message_type type)
{
    return message->protocol == PEER_MEMBER && message->u.member->type == type;
}

/* Returns true for small messages that other nodes wait for. They travel on a separate path, so
 * that they overtake large messages. */
static inline bool peer_message_is_urgent(const struct peer_message *message)
{
    if (message->protocol == PEER_MEMBER)
        return member_message_is_note(message->u.member) ||
               peer_message_is(message, MEMBER_CHECKPOINT_ASK) ||
               peer_message_is(message, MEMBER_SURVEY_ASK) ||
               peer_message_is(message, MEMBER_SERVICE) || peer_message_is(message, MEMBER_CLOCK) ||
               peer_message_is(message, MEMBER_URGENT_BUNDLE);
    if (message->protocol != PEER_PAXOS)
        return false;
    switch (message->u.paxos->type) {
    case DECREE_P1A:
    case DECREE_P2B:
    case DECREE_HEARTBEAT:
    case DECREE_HEARTBEAT_ACK:
    case DECREE_READ:
    case DECREE_READ_OK:
    case DECREE_CATCH_UP:
    case DECREE_HAND_OVER:
    case DECREE_CHECKPOINT_ASK:
    case DECREE_SURVEY_ASK:
        return true;
    case DECREE_P1B:
        return message->u.paxos->pvalue_count == 0;
    case DECREE_P2A:
    case DECREE_DECISION:
    case DECREE_PROPOSE:
    case DECREE_CHECKPOINT:
    case DECREE_SURVEY:
    case DECREE_MESSAGE_NONE:
    case DECREE_MESSAGE_TYPES:
        break;
    }
    return false;
}

/* A transport drops a retransmission while more than this many bytes are on their way to its
 * receiver. */
#define PEER_MESSAGE_AGAIN_BYTES (256u << 10)

static inline bool peer_message_is_again(const struct peer_message *message)
{
    return (message->protocol == PEER_PAXOS && message->u.paxos->again) ||
           (message->protocol == PEER_MEMBER && message->u.member->again);
}

#endif
