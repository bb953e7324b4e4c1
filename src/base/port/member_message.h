/* SPDX-License-Identifier: MIT */
/* member_message.h -- the messages that members exchange beside the protocols of their cores.
 *
 * Each message has a type of its own. A receiver skips a type or a field that it does not know, so a
 * later release adds a row at the end of one of the tables below. io/net/codec.h and proto/decree.proto
 * have the forms on the wire, and member/messages.h has the formats of the values.
 */
#ifndef DECREE_PORT_MEMBER_MESSAGE_H
#define DECREE_PORT_MEMBER_MESSAGE_H

#include <decree/paxos.h>

/* X(type, name). The comments say what the message's value is. */
#define MEMBER_MESSAGE_TABLE(X)                                                       \
    X(UNKNOWN, "unknown")               /* the decoders' result for any other type */ \
    X(GREETING, "greeting")             /* struct greeting */                         \
    X(SAMPLES, "samples")               /* struct samples_note */                     \
    X(REGISTER_LIST, "register_list")   /* a list of register/catch_up.h */           \
    X(STREAM, "stream")                 /* struct stream_message */                   \
    X(CHECKPOINT, "checkpoint")         /* a piece; for PROTOCOL_0_6 */               \
    X(CHECKPOINT_ASK, "checkpoint_ask") /* none; for PROTOCOL_0_6 */                  \
    X(SURVEY_ASK, "survey_ask")         /* none */                                    \
    X(SURVEY, "survey")                 /* none */                                    \
    X(PROBE, "probe")                   /* none; see io/net/peer_links.h */           \
    X(BUNDLE, "bundle")                 /* the messages of many groups */             \
    X(URGENT_BUNDLE, "urgent_bundle")   /* the same */                                \
    X(SERVICE, "service")               /* bytes of the owner; see engine_tell() */   \
    X(CLOCK, "clock")                   /* none */

/* X(type, field of the union below, its name in protobuf, its type in C). Frames have the fields of a
 * type in this order. */
#define MEMBER_FIELD_TABLE(X)                                  \
    X(GREETING, greeting.checked.lsn, checked_lsn, uint64_t)   \
    X(GREETING, greeting.checked.run, checked_run, uint64_t)   \
    X(GREETING, greeting.protocol, protocol, uint32_t)         \
    X(CHECKPOINT, piece.digest, digest, uint64_t)              \
    X(CHECKPOINT, piece.bytes, size, uint64_t)                 \
    X(CHECKPOINT, piece.offset, offset, uint64_t)              \
    X(CHECKPOINT_ASK, piece_ask.digest, digest, uint64_t)      \
    X(CHECKPOINT_ASK, piece_ask.offset, offset, uint64_t)      \
    X(CHECKPOINT_ASK, piece_ask.count, piece_count, uint32_t)  \
    X(SURVEY_ASK, survey_ask.question, question, uint64_t)     \
    X(SURVEY_ASK, survey_ask.epoch, epoch, uint64_t)           \
    X(SURVEY_ASK, survey_ask.first, first, uint64_t)           \
    X(SURVEY_ASK, survey_ask.is_repeated, is_repeated, bool)   \
    X(SURVEY, survey.ask.question, question, uint64_t)         \
    X(SURVEY, survey.ask.first, first, uint64_t)               \
    X(SURVEY, survey.decided, decided, uint64_t)               \
    X(SURVEY, survey.promised.round, promised_round, uint64_t) \
    X(SURVEY, survey.promised.node, promised_node, uint32_t)   \
    X(SURVEY, survey.last, last, uint64_t)                     \
    X(SURVEY, survey.is_damaged, is_damaged, bool)             \
    X(SURVEY, survey.slot_count, slot_count, uint32_t)         \
    X(CLOCK, clock.asked_us, asked_us, uint64_t)               \
    X(CLOCK, clock.wall_us, wall_us, uint64_t)                 \
    X(CLOCK, clock.estimate_us, estimate_us, uint64_t)         \
    X(CLOCK, clock.logged_ms, logged_ms, uint64_t)

/* The same for struct peer_extra: X(field, its name in protobuf, its type in C). */
#define PEER_EXTRA_TABLE(X)                 \
    X(stamp.run, run, uint64_t)             \
    X(stamp.lsn, lsn, uint64_t)             \
    X(greets, greets, bool)                 \
    X(can_load, can_load, bool)             \
    X(has_checkpoint, has_checkpoint, bool) \
    X(is_requested, is_requested, bool)

enum member_message_type {
    MEMBER_MESSAGE_NONE = 0,
#define MEMBER_MESSAGE_ENUM(type, name) MEMBER_##type,
    MEMBER_MESSAGE_TABLE(MEMBER_MESSAGE_ENUM)
#undef MEMBER_MESSAGE_ENUM
        MEMBER_MESSAGE_TYPES
};

/* Says how far the sender's journal is durable, so that peers can detect an old copy of its data
 * (member/peers/rollback_check.h), and which run of the member sends
 * (member/peers/succession.h). */
struct stamp {
    decree_lsn lsn; /* 0: the message does not say */
    uint64_t run;   /* only the bits of STAMP_RUN_MASK; 0: the message does not say */
};

#define STAMP_RUN_MASK ((UINT64_C(1) << 28) - 1)

/* A member adds these fields to a message of any protocol, because the cores do not know them. */
struct peer_extra {
    struct stamp stamp;
    /* In a heartbeat: the sender has greetings, can load a checkpoint, and has a checkpoint too. */
    bool greets, can_load, has_checkpoint;
    bool is_requested; /* In a hand-over: an operator has asked for it; see preference.h. */
};

struct greeting_fields {
    struct stamp checked; /* see struct greeting */
    uint32_t protocol;    /* see protocol.h. Commit 05eea47e is the first that sends it. */
};

struct piece_place {
    uint64_t digest, bytes; /* the checksum and the size of the whole checkpoint */
    uint64_t offset;
};

struct piece_ask {
    uint64_t digest; /* the digest of the checkpoint */
    uint64_t offset;
    uint32_t count; /* the number of pieces */
};

/* A damaged member asks the others for their votes; see member/repair/member_repair.h. */
struct survey_ask {
    uint64_t question; /* the number of the question */
    uint64_t epoch;    /* the epoch of the sender's roster */
    /* Asks for the votes from this slot on. With 0, it asks only how far the peer's promises,
     * decisions and votes go. */
    decree_slot first;
    bool is_repeated;
};

struct survey_answer {
    struct survey_ask ask; /* Of this struct, only `question` and `first` are sent. */
    decree_slot decided;
    /* These fields answer a question with `first` = 0. */
    struct decree_ballot promised;
    decree_slot last; /* the last slot with a vote */
    bool is_damaged;
    /* These fields answer a question for the votes in a range of slots. */
    uint32_t slot_count, vote_count;
    const struct decree_pvalue *votes; /* borrowed */
};

/* A question for a voter's clocks, or its answer; see member/clock/timekeeper.h. It needs PROTOCOL_0_7. */
struct clock_fields {
    uint64_t asked_us; /* the asker's monotonic clock, which the answer repeats */
    /* These count from 1970, and are 0 in a question. An answer has at least wall_us. */
    uint64_t wall_us, estimate_us, logged_ms;
};

struct member_message {
    enum member_message_type type;
    decree_node_id from, to;
    bool again;                 /* as in struct decree_message */
    struct decree_value *value; /* NULL in place of an empty one */
    union {
        struct greeting_fields greeting;
        struct piece_place piece;
        struct piece_ask piece_ask;
        struct survey_ask survey_ask;
        struct survey_answer survey;
        struct clock_fields clock;
    } u;
};

/* The text is static. */
static inline const char *member_message_name(enum member_message_type type)
{
#define MEMBER_MESSAGE_NAME(type, name) name,
    static const char names[][16] = {"", MEMBER_MESSAGE_TABLE(MEMBER_MESSAGE_NAME)};
#undef MEMBER_MESSAGE_NAME

    return names[type];
}

/* Returns true for the notes: the messages that also pass between nodes that do not work together. */
static inline bool member_message_is_note(const struct member_message *message)
{
    return message->type == MEMBER_GREETING || message->type == MEMBER_SAMPLES ||
           message->type == MEMBER_REGISTER_LIST;
}

/* Drops the references that a decoded message holds. */
static inline void member_message_drop(const struct member_message *message)
{
    decree_value_unref(message->value);
    for (uint32_t i = 0; message->type == MEMBER_SURVEY && i < message->u.survey.vote_count; i++)
        decree_value_unref(message->u.survey.votes[i].command.value);
}

static inline bool peer_extra_is_set(const struct peer_extra *extra)
{
#define PEER_EXTRA_IS_SET(field, name, c_type) || extra->field != 0
    return false PEER_EXTRA_TABLE(PEER_EXTRA_IS_SET);
#undef PEER_EXTRA_IS_SET
}

#endif
