/* SPDX-License-Identifier: MIT */
/* peer_proto.c -- see peer_proto.h. Message types have the same numbers in C and in protobuf. */
#include "peer_proto.h"

#include <assert.h>
#include <string.h>

#include "codec.h"
#include "value_block.h"

static const char no_memory[] = "needs too much memory";

/* ---- wrapping ---- */

/* Allocates an empty protobuf message in the arena. Returns NULL when out of memory. */
static void *wrapped_new(struct arena *arena, const ProtobufCMessageDescriptor *descriptor)
{
    ProtobufCMessage *message = arena_alloc(arena, descriptor->sizeof_message);

    if (message != NULL)
        protobuf_c_message_init(descriptor, message);
    return message;
}

/* Converts a ballot to protobuf, and leaves it out if it is zero. Returns false when out of
 * memory. */
static bool wrap_ballot(struct arena *arena, struct decree_ballot ballot,
                        Decree__V1__Ballot **ret_ballot)
{
    Decree__V1__Ballot *wrapped;

    if (ballot.round == 0 && ballot.node == 0)
        return true;
    wrapped = wrapped_new(arena, &decree__v1__ballot__descriptor);
    if (wrapped == NULL)
        return false;
    wrapped->round = ballot.round;
    wrapped->node = ballot.node;
    *ret_ballot = wrapped;
    return true;
}

static ProtobufCBinaryData bytes_of(const struct decree_value *value)
{
    return (ProtobufCBinaryData){value->size, (uint8_t *)(uintptr_t)value->data};
}

static bool wrap_pvalue(struct arena *arena, const struct decree_pvalue *pvalue,
                        Decree__V1__Pvalue **ret_pvalue)
{
    Decree__V1__Pvalue *wrapped = wrapped_new(arena, &decree__v1__pvalue__descriptor);

    if (wrapped == NULL)
        return false;
    wrapped->slot = pvalue->slot;
    wrapped->origin = pvalue->command.origin;
    wrapped->incarnation = pvalue->command.incarnation;
    wrapped->sequence = pvalue->command.sequence;
    if (pvalue->command.value != NULL) {
        wrapped->command_case = DECREE__V1__PVALUE__COMMAND_VALUE;
        wrapped->value = bytes_of(pvalue->command.value);
    }
    *ret_pvalue = wrapped;
    return wrap_ballot(arena, pvalue->ballot, &wrapped->ballot);
}

static bool wrap_pvalues(struct arena *arena, const struct decree_pvalue *pvalues, uint32_t count,
                         Decree__V1__Pvalue ***ret_list)
{
    Decree__V1__Pvalue **list;

    if (count == 0)
        return true;
    if (count > FRAME_PVALUES_MAX)
        return false;
    list = arena_alloc(arena, count * sizeof(Decree__V1__Pvalue *));
    if (list == NULL)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        if (!wrap_pvalue(arena, &pvalues[i], &list[i]))
            return false;
    }
    *ret_list = list;
    return true;
}

static Decree__V1__PaxosMessage *wrap_paxos(struct arena *arena,
                                            const struct decree_message *message)
{
    Decree__V1__PaxosMessage *paxos = wrapped_new(arena, &decree__v1__paxos_message__descriptor);

    if (paxos == NULL)
        return NULL;
    paxos->type = (Decree__V1__PaxosMessage__Type)message->type;
    paxos->slot = message->slot;
    paxos->last = message->last;
    paxos->decided = message->decided;
    paxos->round = message->round;
    paxos->age_ns = message->age_ns;
    paxos->count = message->count;
    paxos->n_pvalues = message->pvalue_count;
    if (!wrap_ballot(arena, message->ballot, &paxos->ballot) ||
        !wrap_pvalues(arena, message->pvalues, message->pvalue_count, &paxos->pvalues))
        return NULL;
    return paxos;
}

static Decree__V1__SynodMessage *wrap_synod(struct arena *arena,
                                            const struct decree_synod_message *message)
{
    Decree__V1__SynodMessage *synod = wrapped_new(arena, &decree__v1__synod_message__descriptor);

    if (synod == NULL || !wrap_ballot(arena, message->ballot, &synod->ballot) ||
        !wrap_ballot(arena, message->voted, &synod->voted))
        return NULL;
    synod->type = (Decree__V1__SynodMessage__Type)message->type;
    if (message->value != NULL) {
        synod->content_case = DECREE__V1__SYNOD_MESSAGE__CONTENT_VALUE;
        synod->value = bytes_of(message->value);
    }
    return synod;
}

static bool wrap_mark(struct arena *arena, const struct decree_register_mark *mark,
                      Decree__V1__Mark **ret_mark)
{
    Decree__V1__Mark *wrapped;

    if (mark->node == 0 && mark->incarnation == 0 && mark->sequence == 0)
        return true;
    wrapped = wrapped_new(arena, &decree__v1__mark__descriptor);
    if (wrapped == NULL)
        return false;
    wrapped->node = mark->node;
    wrapped->incarnation = mark->incarnation;
    wrapped->sequence = mark->sequence;
    *ret_mark = wrapped;
    return true;
}

static Decree__V1__RegisterMessage *wrap_register(struct arena *arena,
                                                  const struct decree_register_message *message)
{
    Decree__V1__RegisterMessage *reg = wrapped_new(arena,
                                                   &decree__v1__register_message__descriptor);

    if (reg == NULL || !wrap_ballot(arena, message->ballot, &reg->ballot) ||
        !wrap_ballot(arena, message->voted, &reg->voted) ||
        !wrap_mark(arena, &message->mark, &reg->mark))
        return NULL;
    reg->type = (Decree__V1__RegisterMessage__Type)message->type;
    reg->key = (ProtobufCBinaryData){message->key.size, (uint8_t *)(uintptr_t)message->key.data};
    reg->version = message->version;
    reg->number = message->number;
    reg->first = message->first;
    reg->next = message->next;
    reg->decided = message->decided;
    if (message->value != NULL) {
        reg->content_case = DECREE__V1__REGISTER_MESSAGE__CONTENT_VALUE;
        reg->value = bytes_of(message->value);
    }
    return reg;
}

static void wrap_member_fields(const struct member_message *message,
                               Decree__V1__MemberMessage *member)
{
#define FIELD_WRAP(of, field, name, c_type) \
    if (message->type == MEMBER_##of)       \
        member->name = message->u.field;
    MEMBER_FIELD_TABLE(FIELD_WRAP)
#undef FIELD_WRAP
}

static Decree__V1__MemberMessage *wrap_member(struct arena *arena,
                                              const struct member_message *message)
{
    Decree__V1__MemberMessage *member = wrapped_new(arena, &decree__v1__member_message__descriptor);
    const struct survey_answer *survey = &message->u.survey;

    if (member == NULL)
        return NULL;
    member->type = (char *)(uintptr_t)member_message_name(message->type);
    wrap_member_fields(message, member);
    if (message->value != NULL)
        member->value = bytes_of(message->value);
    if (message->type != MEMBER_SURVEY)
        return member;
    member->n_votes = survey->vote_count;
    return wrap_pvalues(arena, survey->votes, survey->vote_count, &member->votes) ? member : NULL;
}

static bool wrap_extra(struct arena *arena, const struct peer_extra *extra,
                       Decree__V1__Extra **ret_extra)
{
    Decree__V1__Extra *wrapped;

    if (!peer_extra_is_set(extra))
        return true;
    wrapped = wrapped_new(arena, &decree__v1__extra__descriptor);
    if (wrapped == NULL)
        return false;
#define EXTRA_WRAP(field, name, c_type) wrapped->name = extra->field;
    PEER_EXTRA_TABLE(EXTRA_WRAP)
#undef EXTRA_WRAP
    *ret_extra = wrapped;
    return true;
}

Decree__V1__Message *peer_proto_wrap(struct arena *arena, uint64_t cluster_id,
                                     const struct peer_message *message)
{
    Decree__V1__Message *wrapped = wrapped_new(arena, &decree__v1__message__descriptor);
    bool done = false;

    if (wrapped == NULL)
        return NULL;
    wrapped->cluster_id = cluster_id;
    wrapped->sender = peer_message_from(message);
    wrapped->receiver = peer_message_to(message);
    switch (message->protocol) {
    case PEER_PAXOS:
        wrapped->protocol_case = DECREE__V1__MESSAGE__PROTOCOL_PAXOS;
        wrapped->paxos = wrap_paxos(arena, message->u.paxos);
        done = wrapped->paxos != NULL;
        break;
    case PEER_SYNOD:
        wrapped->protocol_case = DECREE__V1__MESSAGE__PROTOCOL_SYNOD;
        wrapped->synod = wrap_synod(arena, message->u.synod);
        done = wrapped->synod != NULL;
        break;
    case PEER_REGISTER:
        wrapped->protocol_case = DECREE__V1__MESSAGE__PROTOCOL_REGISTER;
        wrapped->register_ = wrap_register(arena, message->u.reg);
        done = wrapped->register_ != NULL;
        break;
    case PEER_MEMBER:
        wrapped->protocol_case = DECREE__V1__MESSAGE__PROTOCOL_MEMBER;
        wrapped->member = wrap_member(arena, message->u.member);
        done = wrapped->member != NULL;
        break;
    }
    return done && wrap_extra(arena, &message->extra, &wrapped->extra) ? wrapped : NULL;
}

/* ---- unwrapping ---- */

static struct decree_ballot unwrap_ballot(const Decree__V1__Ballot *ballot)
{
    return ballot == NULL ? (struct decree_ballot){0}
                          : (struct decree_ballot){ballot->round, ballot->node};
}

/* Allocates one block for all values of a message, or sets *ret_block to NULL if it has none.
 * Returns false when out of memory. */
static bool make_value_block(Decree__V1__Pvalue *const *list, size_t length,
                             struct value_block **ret_block)
{
    uint32_t count = 0;
    size_t size = 0;

    for (size_t i = 0; i < length; i++) {
        if (list[i]->command_case != DECREE__V1__PVALUE__COMMAND_VALUE)
            continue;
        count++;
        size += list[i]->value.len;
    }
    *ret_block = count > 0 ? value_block_new(count, size, NULL) : NULL;
    return count == 0 || *ret_block != NULL;
}

static void unwrap_pvalue(const Decree__V1__Pvalue *wrapped, struct value_block *block,
                          struct decree_pvalue *ret_pvalue)
{
    *ret_pvalue = (struct decree_pvalue){
        .ballot = unwrap_ballot(wrapped->ballot),
        .slot = wrapped->slot,
        .command = {wrapped->origin, wrapped->incarnation, wrapped->sequence, NULL}};
    if (wrapped->command_case == DECREE__V1__PVALUE__COMMAND_VALUE)
        ret_pvalue->command.value = value_block_add(block, wrapped->value.data,
                                                    (uint32_t)wrapped->value.len);
}

static const char *unwrap_pvalues(struct arena *arena, Decree__V1__Pvalue *const *list,
                                  size_t length, const struct decree_pvalue **ret_pvalues)
{
    struct decree_pvalue *pvalues;
    struct value_block *block;

    if (length == 0)
        return NULL;
    pvalues = arena_alloc(arena, length * sizeof(*pvalues));
    if (pvalues == NULL || !make_value_block(list, length, &block))
        return no_memory;
    for (size_t i = 0; i < length; i++)
        unwrap_pvalue(list[i], block, &pvalues[i]);
    *ret_pvalues = pvalues;
    return NULL;
}

static const char *unwrap_paxos(struct arena *arena, const Decree__V1__PaxosMessage *paxos,
                                struct decree_message *message)
{
    if ((int)paxos->type <= 0 || (int)paxos->type >= (int)DECREE_MESSAGE_TYPES)
        return "paxos.type: unknown";
    message->type = (enum decree_message_type)paxos->type;
    message->ballot = unwrap_ballot(paxos->ballot);
    message->slot = paxos->slot;
    message->last = paxos->last;
    message->decided = paxos->decided;
    message->round = paxos->round;
    message->age_ns = paxos->age_ns;
    message->count = paxos->count;
    if (paxos->n_pvalues > FRAME_PVALUES_MAX)
        return "paxos.pvalues: too many";
    message->pvalue_count = (uint32_t)paxos->n_pvalues;
    return unwrap_pvalues(arena, paxos->pvalues, paxos->n_pvalues, &message->pvalues);
}

/* Copies a protobuf message's value into a decree_value, if has_value is set. Returns an error
 * text, or NULL. */
static const char *unwrap_value(bool has_value, const ProtobufCBinaryData *bytes,
                                struct decree_value **ret_value)
{
    struct value_block *block;

    *ret_value = NULL;
    if (!has_value)
        return NULL;
    block = value_block_new(1, bytes->len, NULL);
    if (block == NULL)
        return no_memory;
    *ret_value = value_block_add(block, bytes->data, (uint32_t)bytes->len);
    return NULL;
}

static const char *unwrap_synod(const Decree__V1__SynodMessage *synod,
                                struct decree_synod_message *message)
{
    if ((int)synod->type <= 0 || (int)synod->type >= (int)PEER_SYNOD_TYPES)
        return "synod.type: unknown";
    message->type = (enum decree_synod_message_type)synod->type;
    message->ballot = unwrap_ballot(synod->ballot);
    message->voted = unwrap_ballot(synod->voted);
    return unwrap_value(synod->content_case == DECREE__V1__SYNOD_MESSAGE__CONTENT_VALUE,
                        &synod->value, &message->value);
}

static const char *unwrap_register(const Decree__V1__RegisterMessage *reg,
                                   struct decree_register_message *message)
{
    if ((int)reg->type <= 0 || (int)reg->type >= (int)DECREE_REGISTER_MESSAGE_TYPES)
        return "register.type: unknown";
    if (reg->key.len == 0 || reg->key.len > DECREE_REGISTER_KEY_BYTES_MAX)
        return "register.key: must have 1 to 4096 bytes";
    message->type = (enum decree_register_message_type)reg->type;
    message->key = (struct decree_register_key){reg->key.data, (uint32_t)reg->key.len};
    message->version = reg->version;
    message->number = reg->number;
    message->first = reg->first;
    message->next = reg->next;
    message->ballot = unwrap_ballot(reg->ballot);
    message->voted = unwrap_ballot(reg->voted);
    message->decided = reg->decided;
    if (reg->mark != NULL)
        message->mark = (struct decree_register_mark){reg->mark->node, reg->mark->incarnation,
                                                      reg->mark->sequence};
    return unwrap_value(reg->content_case == DECREE__V1__REGISTER_MESSAGE__CONTENT_VALUE,
                        &reg->value, &message->value);
}

static void unwrap_member_fields(const Decree__V1__MemberMessage *member,
                                 struct member_message *message)
{
#define FIELD_UNWRAP(of, field, name, c_type) \
    if (message->type == MEMBER_##of)         \
        message->u.field = member->name;
    MEMBER_FIELD_TABLE(FIELD_UNWRAP)
#undef FIELD_UNWRAP
}

static const char *unwrap_member(struct arena *arena, const Decree__V1__MemberMessage *member,
                                 struct member_message *message)
{
    message->type = MEMBER_MESSAGE_TYPES - 1;
    while (message->type > MEMBER_UNKNOWN &&
           strcmp(member->type, member_message_name(message->type)) != 0)
        message->type--;
    if (message->type == MEMBER_UNKNOWN)
        return NULL;
    unwrap_member_fields(member, message);
    if (message->type != MEMBER_SURVEY)
        return unwrap_value(member->value.len > 0, &member->value, &message->value);
    if (member->n_votes > FRAME_PVALUES_MAX)
        return "member.votes: too many";
    message->u.survey.vote_count = (uint32_t)member->n_votes;
    return unwrap_pvalues(arena, member->votes, member->n_votes, &message->u.survey.votes);
}

static struct peer_extra unwrap_extra(const Decree__V1__Extra *wrapped)
{
    struct peer_extra extra = {.greets = false};

    if (wrapped == NULL)
        return extra;
#define EXTRA_UNWRAP(field, name, c_type) extra.field = wrapped->name;
    PEER_EXTRA_TABLE(EXTRA_UNWRAP)
#undef EXTRA_UNWRAP
    return extra;
}

const char *peer_proto_unwrap(struct arena *arena, const Decree__V1__Message *message,
                              struct peer_letter *ret_decoded)
{
    decree_node_id from = message->sender, to = message->receiver;

    ret_decoded->extra = unwrap_extra(message->extra);
    switch (message->protocol_case) {
    case DECREE__V1__MESSAGE__PROTOCOL_PAXOS:
        ret_decoded->protocol = PEER_PAXOS;
        ret_decoded->u.paxos = (struct decree_message){.from = from, .to = to};
        return unwrap_paxos(arena, message->paxos, &ret_decoded->u.paxos);
    case DECREE__V1__MESSAGE__PROTOCOL_SYNOD:
        ret_decoded->protocol = PEER_SYNOD;
        ret_decoded->u.synod = (struct decree_synod_message){.from = from, .to = to};
        return unwrap_synod(message->synod, &ret_decoded->u.synod);
    case DECREE__V1__MESSAGE__PROTOCOL_REGISTER:
        ret_decoded->protocol = PEER_REGISTER;
        ret_decoded->u.reg = (struct decree_register_message){.from = from, .to = to};
        return unwrap_register(message->register_, &ret_decoded->u.reg);
    case DECREE__V1__MESSAGE__PROTOCOL_MEMBER:
        ret_decoded->protocol = PEER_MEMBER;
        ret_decoded->u.member = (struct member_message){.from = from, .to = to};
        return unwrap_member(arena, message->member, &ret_decoded->u.member);
    case DECREE__V1__MESSAGE__PROTOCOL__NOT_SET:
    case _DECREE__V1__MESSAGE__PROTOCOL__CASE_IS_INT_SIZE:
        break;
    }
    return "no paxos, synod or register message";
}

void peer_proto_drop(const struct peer_letter *decoded)
{
    switch (decoded->protocol) {
    case PEER_PAXOS:
        for (uint32_t i = 0; i < decoded->u.paxos.pvalue_count; i++)
            decree_value_unref(decoded->u.paxos.pvalues[i].command.value);
        break;
    case PEER_SYNOD:
        decree_value_unref(decoded->u.synod.value);
        break;
    case PEER_REGISTER:
        decree_value_unref(decoded->u.reg.value);
        break;
    case PEER_MEMBER:
        member_message_drop(&decoded->u.member);
        break;
    }
}
