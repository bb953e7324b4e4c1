/* SPDX-License-Identifier: MIT */
/* synod.h -- single-decree Paxos: a set of nodes chooses one value, once.
 *
 * The protocol of Lamport's "Paxos Made Simple". Like the core in paxos.h it does no I/O: step
 * accepts events, take returns effects. It keeps only the state of one decree, and is implemented
 * in one file.
 *
 *      events                                     effects
 *   message, propose,  -->  decree_synod_step() x N  -->  decree_synod_take() once
 *   persisted, wake                                 record | messages | decided
 *
 * The state that must survive a crash is one record, and each record replaces the one before. Every
 * returned message may be sent at once, because the synod holds a promise or a vote until PERSISTED
 * reports that its record is durable. Messages may be lost, duplicated and reordered.
 *
 * A node that has proposed or voted tries again until it knows the decision. It waits for random
 * and growing times, so that duels end. Any other node, such as one that was away, learns the
 * decision with LEARN, without a ballot of its own; its owner repeats LEARN until the decision is
 * known.
 *
 * The synod has no callbacks. Any thread may use it, but only one at a time.
 */
#ifndef DECREE_SYNOD_H
#define DECREE_SYNOD_H

#include <decree/paxos.h>

#ifdef __cplusplus
extern "C" {
#endif

/* X(name, text, meaning of the fields); all other fields are zero. */
#define DECREE_SYNOD_MESSAGE_TABLE(X)                                            \
    X(PREPARE, "prepare", "ballot asks for a promise")                           \
    X(PROMISE, "promise",                                                        \
      "ballot: promised; voted, value: of the vote that was given last, if any") \
    X(ACCEPT, "accept", "ballot; value: asks for a vote")                        \
    X(ACCEPTED, "accepted", "ballot: the vote was given in it")                  \
    X(REFUSED, "refused", "ballot: the higher one that was promised instead")    \
    X(DECIDED, "decided", "value")                                               \
    X(ASK, "ask", "wants to know what is decided, if anything is")               \
    X(LEARNED, "learned", "the sender has on stable storage what is decided")

enum decree_synod_message_type {
    DECREE_SYNOD_NONE = 0,
#define DECREE_SYNOD_ENUM(name, text, fields) DECREE_SYNOD_##name,
    DECREE_SYNOD_MESSAGE_TABLE(DECREE_SYNOD_ENUM)
#undef DECREE_SYNOD_ENUM
};

struct decree_synod_message {
    enum decree_synod_message_type type;
    decree_node_id from, to;
    struct decree_ballot ballot;
    struct decree_ballot voted;
    struct decree_value *value;
};

struct decree_synod_record { /* the whole state that must survive a crash */
    uint64_t version;        /* grows with every record */
    struct decree_ballot promised;
    struct decree_ballot voted; /* the latest vote; bottom: this node has not voted */
    struct decree_value *value; /* of that vote, or the decision; NULL without either */
    bool decided;
};

enum decree_synod_event_type {
    DECREE_SYNOD_RESTORE = 1, /* the newest record; only as the first event */
    DECREE_SYNOD_MESSAGE,     /* from a peer; invalid ones are ignored */
    DECREE_SYNOD_PROPOSE,     /* a value to choose, if no other is chosen; only once */
    DECREE_SYNOD_PERSISTED, /* the record with this version, or a newer one, is on stable storage */
    DECREE_SYNOD_WAKE,      /* wake_at_ns has passed */
    DECREE_SYNOD_LEARN      /* ask the others for the decision; every node that knows it answers */
};

struct decree_synod_event {
    enum decree_synod_event_type type;
    uint64_t now_ns; /* monotonic; never decreases */
    union {
        struct decree_synod_record restore;
        struct decree_synod_message message;
        struct decree_value *propose;
        uint64_t persisted;
    } u;
};

struct decree_synod_effects {
    const struct decree_synod_record *record; /* to write to stable storage; NULL: no change */
    const struct decree_synod_message *messages;
    uint32_t message_count;
    struct decree_value *decided; /* in every take once it is known; NULL before */
    bool everyone_knows; /* all others have reported that the decision is on their stable storage */
    uint64_t wake_at_ns; /* UINT64_MAX: never */
};

struct decree_synod_config {
    decree_node_id self;
    const decree_node_id *members; /* all members, including self; copied */
    uint32_t member_count;
    uint32_t prepare_quorum; /* default a majority; prepare_quorum + vote_quorum > member_count */
    uint32_t vote_quorum;    /* default a majority */
    uint64_t retry_after_ns; /* the first wait; later ones grow; default 100 ms */
    uint64_t seed;           /* the only source of randomness */
};

struct decree_synod;

/* Checks and copies config. Errors: INVALID, QUORUM, NOMEM. */
int decree_synod_open(struct decree_synod **ret_synod, const struct decree_synod_config *config);

/* Accepts one event. Its pointers must be valid during the call; the synod keeps references to
 * values. Returns 0, MISUSE, or CORRUPT for a record that contradicts itself. After an error
 * nothing has changed. */
int decree_synod_step(struct decree_synod *synod, const struct decree_synod_event *event);

/* Returns all effects that are due. Their pointers are valid until the next step or take. */
void decree_synod_take(struct decree_synod *synod, struct decree_synod_effects *ret_effects);

/* Releases all values and frees the memory. NULL is allowed. */
void decree_synod_close(struct decree_synod *synod);

/* Returns a static name such as "promise", or "?" for a type that is not in the table. */
const char *decree_synod_message_name(enum decree_synod_message_type type);

#ifdef __cplusplus
}
#endif

#endif
