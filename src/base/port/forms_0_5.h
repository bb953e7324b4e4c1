/* SPDX-License-Identifier: MIT */
/* forms_0_5.h -- converts messages to and from the forms that release 0.5.0 understands.
 *
 * That release ends a connection at a type that it does not know. It has neither struct member_message
 * nor struct peer_extra, and expects their fields in free fields of the log's messages. A member sends
 * these forms until the peer has said that it has types: in a greeting, or in the report of a bundle.
 * It always reads both forms, so the next release can send types alone, and delete this file.
 */
#ifndef DECREE_PORT_FORMS_0_5_H
#define DECREE_PORT_FORMS_0_5_H

#include "peer_message.h"

/* All notes have one form, and differ in their first byte. */
enum { FORM_0_5_SAMPLES = 3, FORM_0_5_REGISTER_LIST = 4 };
enum { FORM_0_5_CAN_LOAD = 1, FORM_0_5_HAS_CHECKPOINT };

struct form_0_5 { /* the storage of a converted message */
    struct peer_letter letter;
    struct decree_pvalue carrier;
};

/* ---- writing ---- */

static inline struct decree_message form_0_5_of_survey(const struct survey_answer *answer)
{
    return (struct decree_message){.type = DECREE_SURVEY,
                                   .ballot = answer->promised,
                                   .slot = answer->ask.first,
                                   .last = answer->last,
                                   .decided = answer->decided,
                                   .round = answer->ask.question,
                                   .count = answer->ask.first == 0 ? answer->is_damaged
                                                                   : answer->slot_count,
                                   .pvalue_count = answer->vote_count,
                                   .pvalues = answer->votes};
}

static inline struct decree_message form_0_5_of_fields(const struct member_message *message)
{
    switch (message->type) {
    case MEMBER_GREETING:
        return (struct decree_message){.type = DECREE_HEARTBEAT_ACK,
                                       .last = message->u.checked.lsn,
                                       .age_ns = message->u.checked.run};
    case MEMBER_SAMPLES:
    case MEMBER_REGISTER_LIST:
    case MEMBER_URGENT_BUNDLE:
        return (struct decree_message){.type = DECREE_HEARTBEAT_ACK};
    case MEMBER_BUNDLE:
        return (struct decree_message){.type = DECREE_DECISION};
    case MEMBER_STREAM:
        return (struct decree_message){.type = DECREE_CHECKPOINT};
    case MEMBER_CHECKPOINT:
        return (struct decree_message){.type = DECREE_CHECKPOINT,
                                       .slot = message->u.piece.bytes,
                                       .last = message->u.piece.offset,
                                       .round = message->u.piece.digest};
    case MEMBER_CHECKPOINT_ASK:
        return (struct decree_message){.type = DECREE_CHECKPOINT_ASK,
                                       .last = message->u.piece_ask.offset,
                                       .round = message->u.piece_ask.digest,
                                       .count = message->u.piece_ask.count};
    case MEMBER_SURVEY_ASK:
        return (struct decree_message){.type = DECREE_SURVEY_ASK,
                                       .slot = message->u.survey_ask.first,
                                       .last = message->u.survey_ask.epoch,
                                       .round = message->u.survey_ask.question,
                                       .count = message->u.survey_ask.is_repeated};
    case MEMBER_SURVEY:
        return form_0_5_of_survey(&message->u.survey);
    case MEMBER_PROBE:
    case MEMBER_UNKNOWN:
    case MEMBER_MESSAGE_NONE:
    case MEMBER_MESSAGE_TYPES:
        break;
    }
    return (struct decree_message){.type = DECREE_P2B,
                                   .slot = 1}; /* A vote in no ballot is ignored. */
}

static inline struct decree_message form_0_5_of_member(const struct member_message *message,
                                                       struct decree_pvalue *carrier)
{
    struct decree_message old = form_0_5_of_fields(message);

    old.from = message->from;
    old.to = message->to;
    old.again = message->again;
    if (message->value == NULL)
        return old;
    *carrier = (struct decree_pvalue){.ballot = {1, old.from},
                                      .slot = 1,
                                      .command = {.origin = old.from, .value = message->value}};
    old.pvalue_count = 1;
    old.pvalues = carrier;
    return old;
}

static inline void form_0_5_add_extra(struct decree_message *old, const struct peer_extra *extra)
{
    if (extra->stamp.run != 0)
        old->age_ns = extra->stamp.run;
    if (extra->stamp.lsn != 0)
        old->last = extra->stamp.lsn;
    if (extra->greets)
        old->last = 1;
    if (extra->can_load)
        old->count = extra->has_checkpoint ? FORM_0_5_HAS_CHECKPOINT : FORM_0_5_CAN_LOAD;
    if (extra->is_requested)
        old->count = 1;
}

/* Returns the form in which a message goes to a peer. It may point into `room`.
 *
 * A heartbeat has both forms for a peer with types. That peer may just have gone back to 0.5.0. Over
 * http and grpc it would then ignore the extra, and report this member as one of an older release. */
static inline struct peer_message form_0_5_write(const struct peer_message *message, bool has_types,
                                                 struct form_0_5 *room)
{
    struct peer_letter *old = &room->letter;

    if (message->protocol == PEER_SYNOD || (has_types && !message->extra.greets))
        return *message;
    old->extra = has_types ? message->extra : (struct peer_extra){.greets = false};
    if (message->protocol == PEER_REGISTER) {
        old->protocol = PEER_REGISTER;
        old->u.reg = *message->u.reg;
        if (old->u.reg.type == DECREE_REGISTER_ACCEPTED) {
            old->u.reg.first = message->extra.stamp.lsn;
            old->u.reg.next = message->extra.stamp.run;
        }
    } else {
        old->protocol = PEER_PAXOS;
        old->u.paxos = message->protocol == PEER_PAXOS
                           ? *message->u.paxos
                           : form_0_5_of_member(message->u.member, &room->carrier);
        form_0_5_add_extra(&old->u.paxos, &message->extra);
    }
    return peer_letter_message(old);
}

/* ---- reading ---- */

/* Returns the value that a message of the log carries in its only pvalue, or NULL. A bundle has no
 * other sign, so only its receiver can tell it from a note or a decision. */
static inline struct decree_value *form_0_5_value(const struct peer_message *message)
{
    return message->protocol == PEER_PAXOS && message->u.paxos->pvalue_count == 1
               ? message->u.paxos->pvalues[0].command.value
               : NULL;
}

static inline bool form_0_5_is_note(const struct peer_message *message)
{
    return form_0_5_value(message) != NULL && message->u.paxos->type == DECREE_HEARTBEAT_ACK &&
           message->u.paxos->round == 0;
}

static inline bool form_0_5_is_probe(const struct peer_message *message)
{
    return message->protocol == PEER_PAXOS && message->u.paxos->type == DECREE_P2B &&
           message->u.paxos->ballot.round == 0 && message->u.paxos->ballot.node == 0 &&
           message->u.paxos->slot == 1 && message->u.paxos->count == 0;
}

static inline struct survey_answer form_0_5_survey(const struct decree_message *old)
{
    return (struct survey_answer){.ask = {.question = old->round, .first = old->slot},
                                  .decided = old->decided,
                                  .promised = old->ballot,
                                  .last = old->last,
                                  .is_damaged = old->slot == 0 && old->count > 0,
                                  .slot_count = old->slot == 0 ? 0 : old->count,
                                  .vote_count = old->pvalue_count,
                                  .votes = old->pvalues};
}

/* Returns false if the message is one of the log's own. */
static inline bool form_0_5_member(const struct peer_message *message, struct member_message *typed)
{
    const struct decree_message *old = message->u.paxos;
    struct decree_value *value = form_0_5_value(message);

    if (old->type < DECREE_CHECKPOINT && !form_0_5_is_note(message))
        return false;
    *typed = (struct member_message){.from = old->from, .to = old->to, .value = value};
    if (old->type == DECREE_SURVEY) {
        typed->type = MEMBER_SURVEY;
        typed->value = NULL;
        typed->u.survey = form_0_5_survey(old);
    } else if (old->type == DECREE_SURVEY_ASK) {
        typed->type = MEMBER_SURVEY_ASK;
        typed->u.survey_ask = (struct survey_ask){old->round, old->last, old->slot, old->count > 0};
    } else if (old->type == DECREE_CHECKPOINT_ASK) {
        typed->type = MEMBER_CHECKPOINT_ASK;
        typed->u.piece_ask = (struct piece_ask){old->round, old->last, old->count};
    } else if (old->type == DECREE_CHECKPOINT) {
        typed->type = old->slot == 0 ? MEMBER_STREAM : MEMBER_CHECKPOINT;
        typed->u.piece = (struct piece_place){old->round, old->slot, old->last};
    } else if (value == NULL || value->size == 0) {
        typed->type = MEMBER_UNKNOWN;
    } else if (value->data[0] == FORM_0_5_SAMPLES) {
        typed->type = MEMBER_SAMPLES;
    } else if (value->data[0] == FORM_0_5_REGISTER_LIST) {
        typed->type = MEMBER_REGISTER_LIST;
    } else {
        typed->type = MEMBER_GREETING;
        typed->u.checked = (struct stamp){old->last, old->age_ns};
    }
    return true;
}

static inline struct peer_extra form_0_5_extra(const struct decree_message *old)
{
    if (old->type == DECREE_HEARTBEAT)
        return (struct peer_extra){.greets = old->last == 1,
                                   .can_load = old->count >= FORM_0_5_CAN_LOAD,
                                   .has_checkpoint = old->count == FORM_0_5_HAS_CHECKPOINT};
    if (old->type == DECREE_HAND_OVER)
        return (struct peer_extra){.is_requested = old->count > 0};
    if (old->type == DECREE_P2A || old->type == DECREE_P2B || old->type == DECREE_DECISION)
        return (struct peer_extra){.stamp = {old->last, old->age_ns}};
    return (struct peer_extra){.stamp.run = old->age_ns};
}

/* Returns a message of either form in the form with types. It may point into `room`. */
static inline struct peer_message form_0_5_read(const struct peer_message *message,
                                                struct member_message *room)
{
    struct peer_message typed = *message;

    if (peer_extra_is_set(&message->extra))
        return typed;
    if (message->protocol == PEER_REGISTER && message->u.reg->type == DECREE_REGISTER_ACCEPTED)
        typed.extra.stamp = (struct stamp){message->u.reg->first, message->u.reg->next};
    if (message->protocol != PEER_PAXOS)
        return typed;
    if (form_0_5_member(message, room)) {
        typed = (struct peer_message){.protocol = PEER_MEMBER, .u.member = room};
        if (room->type == MEMBER_GREETING) /* Its fields hold `checked`. */
            return typed;
    }
    typed.extra = form_0_5_extra(message->u.paxos);
    return typed;
}

#endif
