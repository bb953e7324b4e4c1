/* SPDX-License-Identifier: MIT */
/* register.h -- leaderless registers: for each key a history of versions. Each version is chosen by
 * a Paxos instance of its own, run by the node that received the request.
 *
 * Like the cores in paxos.h and synod.h they do no I/O: step accepts events, take returns effects.
 * There is no leader, so no operation waits for an election. While a quorum is up, the longest wait
 * is one retransmission.
 *
 *      events                                          effects
 *   message, request,  -->  decree_registers_step() x N  -->  decree_registers_take() once
 *   persisted, wake                                      records | messages | answers
 *
 * Each instance (key, version) has the acceptors of "Paxos Made Simple". To set a key, a node asks
 * for a promise for all its versions, with version 0. It then sets one version after another, in
 * one round trip each, until another node competes. It proposes a version only when it knows that
 * the one before is chosen. So versions have no gaps, unless clients choose the numbers. A member of
 * decree_node or `decree serve` also proposes sets that wait for one key together, as a run.
 * A core of decree_registers_open() does not.
 *
 * Every returned message may be sent at once, because the core holds a promise or a vote until its
 * record is durable. Messages may be lost, duplicated and reordered. A ballot is never used twice,
 * even after a crash: its round is counter << 24 | incarnation, and each start stores its
 * incarnation in a record. A node of decree/node.h uses random bits instead while it cannot exclude
 * that its folder is an old copy.
 *
 * A proposer that is not a member, such as a client of paxoskv's calls, sends through the node that
 * it called: PREPARE and ACCEPT from node 0. The node of its ballots has the bit
 * DECREE_REGISTER_OUTSIDER, so that they differ from those of members. The answers are messages to
 * node 0, which the host matches to the calls by their number. Any answer may be missing.
 */
#ifndef DECREE_REGISTER_H
#define DECREE_REGISTER_H

#include <decree/paxos.h>

#ifdef __cplusplus
extern "C" {
#endif

#define DECREE_REGISTER_KEY_BYTES_MAX 4096u
#define DECREE_REGISTER_VERSION_MAX (UINT64_C(1) << 62)  /* the highest in a request */
#define DECREE_REGISTER_OUTSIDER UINT32_C(0x80000000)    /* in ballots of proposers outside */
#define DECREE_REGISTER_HISTORY_MAX 1024u                /* versions in one answer */
#define DECREE_REGISTER_HISTORY_BYTES_MAX (1024u * 1024) /* of values, unless one has more */

/* A key has 1 to DECREE_REGISTER_KEY_BYTES_MAX bytes, which belong to the caller. */
struct decree_register_key {
    const uint8_t *data;
    uint32_t size;
};

/* The proposal of a value; it distinguishes equal values. All zero if the proposer is not a node,
 * such as a client of paxoskv's calls. Bits 24 to 31 of incarnation are the place in a run. If
 * bits 61 to 63 of sequence are above 1, the vote is for no value, but for example for a deletion. */
struct decree_register_mark {
    decree_node_id node;
    uint64_t incarnation, sequence;
};

/* X(name, text, meaning of the fields). All messages have key. All have number, which the sender
 * chooses and the answer repeats, except DECIDED and COMPACT when they are not answers. A request
 * can also be answered with DECIDED and the value. In a member's request, first is the era of its
 * configuration, 0 until the voters change, and next is 1 if the request is part of a repair. All
 * other fields are zero, but for runs: each ACCEPT before the last has number 0 and gets no answer,
 * and first in a DECIDED is the first version of the run. */
#define DECREE_REGISTER_MESSAGE_TABLE(X)                                                          \
    X(QUERY, "query", "version, or 0: the latest with a vote")                                    \
    X(STATE, "state",                                                                             \
      "version: the one asked for, or the latest with a vote, 0: none; ballot: promised; voted, " \
      "value, mark: of the vote, if any; decided: its value is chosen; first: oldest version "    \
      "kept; next: the lowest version above with a vote, 0: none; or, for the latest, the "       \
      "highest that a client has named")                                                          \
    X(PREPARE, "prepare", "version, or 0: every version; ballot asks for a promise")              \
    X(PROMISE, "promise", "as state; ballot: the one promised")                                   \
    X(ACCEPT, "accept",                                                                           \
      "version, ballot, value, mark: asks for a vote; from the ballot's owner, "                  \
      "or a node that saw a vote in it; voted: ballot in which the version below was chosen")     \
    X(ACCEPTED, "accepted", "version; ballot: the vote was given in it")                          \
    X(REFUSED, "refused",                                                                         \
      "version; ballot: promised instead; first: if above version, that is compacted")            \
    X(DECIDED, "decided",                                                                         \
      "version, ballot: chosen in it; value and mark, or neither if the receiver voted in it")    \
    X(COMPACT, "compact", "version: those below it are not wanted; the answer is a state")        \
    X(PULL, "pull", "version: the page of a copy of all keys that is wanted; key: not used")      \
    X(PAGE, "page",                                                                               \
      "version: as in pull; next: names the copy; value: its bytes, if any; decided: the last")

enum decree_register_message_type {
    DECREE_REGISTER_NONE = 0,
#define DECREE_REGISTER_ENUM(name, text, fields) DECREE_REGISTER_##name,
    DECREE_REGISTER_MESSAGE_TABLE(DECREE_REGISTER_ENUM)
#undef DECREE_REGISTER_ENUM
        DECREE_REGISTER_MESSAGE_TYPES
};

struct decree_register_message {
    enum decree_register_message_type type;
    decree_node_id from, to;
    struct decree_register_key key;
    uint64_t version;
    uint64_t number;
    uint64_t first, next;
    struct decree_ballot ballot;
    struct decree_ballot voted;
    struct decree_register_mark mark;
    struct decree_value *value;
    bool decided;
};

enum decree_register_operation {
    DECREE_REGISTER_SET = 1, /* version 0: appends the next one */
    DECREE_REGISTER_GET,     /* version 0: the latest */
    DECREE_REGISTER_CAS,     /* appends a version if expected is the latest; 0: if there is none */
    DECREE_REGISTER_HISTORY, /* up to limit existing versions, from version on */
    DECREE_REGISTER_FORGET,  /* discards versions below version, but never the latest */
    /* Discards all versions; the key then counts as absent. The deletion takes the next version number,
     * and later sets continue behind it. All members must run release 0.3.0 or a later one: decree_node
     * checks that, but the owner of a core must see to it. */
    DECREE_REGISTER_DELETE
};

struct decree_register_request {
    enum decree_register_operation operation;
    struct decree_register_key key;
    uint64_t version;  /* see the operation */
    uint64_t expected; /* CAS only */
    uint32_t limit;    /* HISTORY only; 0: as many as fit into one answer */
    struct decree_value *value;
    uint64_t name;        /* chosen by the caller, repeated in the answer */
    uint64_t deadline_ns; /* the request then ends with LOST; 0: never */
};

struct decree_register_version {
    uint64_t version;
    struct decree_value *value;
};

struct decree_register_answer {
    uint64_t name;
    /* 0 or one of these:
     *   CONFLICT   a SET of a version that has another value, or a CAS whose expected version is
     *              not the latest; versions has the existing value
     *   NOT_FOUND  the version or the key does not exist; a deleted key does not
     *   COMPACTED  the version is discarded, by FORGET or DELETE
     *   CORRUPT    the value of the version was damaged at all members, and is lost
     *   LOST       the deadline has passed, or the versions that would show the outcome are
     *              compacted; the outcome of a SET, CAS or DELETE is unknown */
    int error;
    /* SET, CAS, DELETE: the new version; GET: the version found; HISTORY: oldest first, possibly none. */
    const struct decree_register_version *versions;
    uint32_t version_count;
    uint64_t latest; /* the highest version known to be chosen; 0 if there is none */
    uint32_t rounds; /* number of round trips */
};

/* A record of the state that must survive a crash. The host does not interpret its bytes. */
struct decree_register_record {
    uint64_t number; /* dense, from 1 */
    struct decree_value *value;
};

enum decree_register_event_type {
    DECREE_REGISTER_EVENT_RESTORE = 1, /* one record, oldest first; only before START */
    DECREE_REGISTER_EVENT_START,
    DECREE_REGISTER_EVENT_MESSAGE,
    DECREE_REGISTER_EVENT_REQUEST,
    DECREE_REGISTER_EVENT_PERSISTED, /* every record up to this number is on stable storage */
    DECREE_REGISTER_EVENT_WAKE,
    /* Append again what the journal needs after a cut: this take, and the next ones, return these
     * records beside others, while decree_registers_is_rewriting(). When they are durable, the records
     * before this event may be deleted. */
    DECREE_REGISTER_EVENT_REWRITE,
    DECREE_REGISTER_EVENT_CUT /* before the first RESTORE: earlier records were deleted */
};

struct decree_register_event {
    enum decree_register_event_type type;
    uint64_t now_ns; /* monotonic; never decreases */
    union {
        struct decree_register_record restore;
        struct decree_register_message message;
        struct decree_register_request request;
        uint64_t persisted;
    } u;
};

struct decree_register_effects {
    const struct decree_register_record *records;
    const struct decree_register_message *messages;
    const struct decree_register_answer *answers;
    uint32_t record_count, message_count, answer_count;
    /* Sync up to this record now, because a message or answer waits for it; 0: no need. */
    uint64_t sync_number;
    uint64_t wake_at_ns; /* UINT64_MAX: never */
};

struct decree_registers_config { /* 0 means the default */
    decree_node_id self;
    const decree_node_id *members; /* all members, including self; copied */
    uint32_t member_count;
    uint32_t prepare_quorum, vote_quorum; /* default majorities; their sum exceeds member_count */
    uint32_t requests_max;                /* open at once; default 4096 */
    uint32_t value_bytes_max;             /* of one value; default 1 MiB */
    uint64_t keep_versions;               /* of each key; default 0: all */
    uint64_t retry_after_ns;              /* before a retransmission; default 100 ms */
    uint64_t seed;                        /* the only source of randomness */
};

struct decree_registers;

/* Checks and copies config. Errors: INVALID, QUORUM, NOMEM. */
int decree_registers_open(struct decree_registers **ret_registers,
                          const struct decree_registers_config *config);

/* Accepts one event. Its pointers must be valid during the call; the core keeps references to
 * values. Invalid messages are ignored. Returns 0 or one of these errors, after which nothing has
 * changed:
 *   FULL       for MESSAGE, which may then be dropped, and REQUEST
 *   INVALID    for REQUEST: the key or version
 *   TOO_LARGE  for REQUEST: the value
 *   CORRUPT    for RESTORE
 *   NOMEM, MISUSE */
int decree_registers_step(struct decree_registers *registers,
                          const struct decree_register_event *event);

/* Returns all effects that are due. Their pointers are valid until the next step or take. */
void decree_registers_take(struct decree_registers *registers,
                           struct decree_register_effects *ret_effects);

/* Returns true until the take that returns the last record of a REWRITE. */
bool decree_registers_is_rewriting(const struct decree_registers *registers);

/* Releases all values and frees the memory. NULL is allowed. */
void decree_registers_close(struct decree_registers *registers);

/* Returns a static name such as "promise", or "?" for a type that is not in the table. */
const char *decree_register_message_name(enum decree_register_message_type type);

#ifdef __cplusplus
}
#endif

#endif
