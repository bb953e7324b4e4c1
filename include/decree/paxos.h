/* SPDX-License-Identifier: MIT */
/* paxos.h -- the Paxos core: a replicated log that does no I/O.
 *
 * It has no threads, clock or global variables, and allocates nothing after decree_paxos_open().
 * The same config, seed and events have the same effects, byte for byte.
 *
 *      events                                     effects
 *   message, propose,  -->  decree_paxos_step() x N  -->  decree_paxos_take() once
 *   read, persisted, wake                       records | messages | decisions | reads
 *        ^                                        |          |          |
 *        +---- PERSISTED{lsn} ------- journal <---+     transport   state machine
 *
 * Five rules hold, and each has a test of the same name:
 *  1. SEND-NOW      Every returned message may be sent at once. The core holds messages that a
 *                   crash could make false (p1a, p1b, p2b) until their records are durable.
 *  2. APPEND-ORDER  Write records to the journal in the given order. lsns have no gaps.
 *  3. APPLY-ORDER   Decisions are in the order of slots, without gaps, and come once in each run.
 *                   Apply them at once.
 *  4. BORROW        Pointers in an event must be valid during the call. Pointers in effects are
 *                   valid until the next decree_paxos_step() or decree_paxos_take(). To keep a
 *                   value, call decree_value_ref().
 *  5. ALL-OR-NONE   A decree_paxos_step() that returns an error has changed nothing. Only
 *                   RESTORE, MESSAGE, PROPOSE, READ, FETCHED, LOAD and REWRITE can return
 *                   DECREE_FULL. Then call take, or wait for the journal, and repeat the event. PERSISTED and WAKE free
 *                   space, so they never return it.
 *
 * The protocol is the one of van Renesse and Altinbuken, "Paxos Made Moderately Complex" (PMMC),
 * with flexible quorums (Howard et al.), runs of slots per message, and a leader chosen by quorum
 * connection (OmniPaxos). Any thread may use a core, but only one at a time.
 */
#ifndef DECREE_PAXOS_H
#define DECREE_PAXOS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <decree/error.h>

#ifdef __cplusplus
extern "C" {
#endif

#define DECREE_MEMBERS_MAX 31u

typedef uint32_t decree_node_id; /* a member, from 1; 0: no member */
typedef uint64_t decree_slot;    /* a place in the log, from 1; 0: before the first */
typedef uint64_t decree_lsn;     /* a position in this node's journal, from 1; 0: no position */

struct decree_ballot { /* ordered by round, then node; all zero is the bottom ballot */
    uint64_t round;
    decree_node_id node;
};

/* Immutable, reference-counted bytes. refs is not atomic: only the core's thread changes it. */
struct decree_value {
    uint32_t refs;
    uint32_t size; /* bytes */
    const uint8_t *data;
    void (*release)(struct decree_value *value); /* called when refs becomes 0 */
};

/* PMMC's command <client, cid, operation>. A no-op has origin 0 and no value. */
struct decree_command {
    decree_node_id origin; /* the node where it was proposed */
    uint64_t incarnation;  /* of that node; each start has a higher one */
    uint64_t sequence;     /* without gaps in each incarnation; a bare core begins at 1 */
    struct decree_value *value;
};

/* In the incarnation of a command: its value is a new configuration; see decree_paxos_members(). */
#define DECREE_CONFIGURES (UINT64_C(1) << 63)
/* In the incarnation of a command: it was proposed with DECREE_EVENT_PROPOSE_WRAPPED. */
#define DECREE_WRAPPED (UINT64_C(1) << 62)

#define DECREE_NOTES_MAX 65536u /* bytes */

/* The members, and how many of them are enough. */
struct decree_members {
    uint64_t epoch; /* counts the configurations; that of struct decree_config has 0 */
    uint32_t count;
    decree_node_id ids[DECREE_MEMBERS_MAX];
    uint32_t
        learners; /* a set: bit i stands for ids[i]; they learn all decisions, and have no vote */
    uint32_t prepare_quorum, vote_quorum; /* of the voters; 0: a majority */
    const void *notes;                    /* of the host, such as addresses */
    size_t notes_size;
};

struct decree_pvalue { /* PMMC's triple <ballot, slot, command> */
    struct decree_ballot ballot;
    decree_slot slot;
    struct decree_command command;
};

/* X(name, text, meaning of the fields). All messages have decided: the sender knows that every
 * slot up to it is decided. A heartbeat_ack mostly leaves it at zero. All other fields are zero.
 * The last four types are not for the core, and are ignored. Only a node of release 0.6.0 (PROTOCOL_0_6) may send
 * them, before it has heard its peer. */
#define DECREE_MESSAGE_TABLE(X)                                                                  \
    X(P1A, "p1a",                                                                                \
      "ballot asks for a promise; slot: first slot wanted; count: 1 if it was asked for before") \
    X(P1B, "p1b",                                                                                \
      "ballot: promised; round: epoch; slot: first slot answered for, 0: refused; last: "        \
      "highest accepted; "                                                                       \
      "pvalues: the first run accepted in [slot, last], ask again past it")                      \
    X(P2A, "p2a", "ballot; slot: first of the run; pvalues: the run, one per slot")              \
    X(P2B, "p2b",                                                                                \
      "ballot: promised; slot, count: the run voted for, none if the ballot is higher")          \
    X(DECISION, "decision",                                                                      \
      "ballot: what was accepted in it up to decided is decided; pvalues: decided"               \
      " whatever their ballot")                                                                  \
    X(CATCH_UP, "catch_up",                                                                      \
      "slot: first decided slot wanted; last: no need for slots past it;"                        \
      " count: 1 if it was asked for before")                                                    \
    X(PROPOSE, "propose", "pvalues: commands to be ordered, slot and ballot unset")              \
    X(HEARTBEAT, "heartbeat",                                                                    \
      "round; ballot: of the leader that the sender is or hears, with a quorum,"                 \
      " or bottom; age_ns: since it was heard; slot: some settings of the sender, 0: unknown;"   \
      " count, last: for the host alone")                                                        \
    X(HEARTBEAT_ACK, "heartbeat_ack", "round: the one answered; ballot: promised; count: hints") \
    X(READ, "read", "round: the asker's number")                                                 \
    X(READ_OK, "read_ok",                                                                        \
      "round: the one asked with; slot: apply up to here, then answer; ballot: of the leader, "  \
      "if it answers itself")                                                                    \
    X(HAND_OVER, "hand_over", "ballot: of the leader, which asks the receiver to lead instead")  \
    X(CHECKPOINT, "checkpoint",                                                                  \
      "for the host, for a member that lacks slots which its peers have deleted: a piece of a"   \
      " checkpoint; round: its digest; slot: its bytes; last: the piece's offset;"               \
      " pvalues: one, with the piece as its value")                                              \
    X(CHECKPOINT_ASK, "checkpoint_ask",                                                          \
      "for the host; round: the digest; last: the offset of the first piece wanted;"             \
      " count: of pieces")                                                                       \
    X(SURVEY_ASK, "survey_ask",                                                                  \
      "for the host of a member that has lost records; round: the asker's number; last: its"     \
      " epoch; slot: first slot wanted, 0: the bounds; count: 1 if it was asked for before")     \
    X(SURVEY, "survey",                                                                          \
      "for the host; round, slot: as asked; the bounds: ballot: promised, last: highest"         \
      " accepted, count: 1 if records are lost; else pvalues: the votes in count slots")

enum decree_message_type {
    DECREE_MESSAGE_NONE = 0,
#define DECREE_MESSAGE_ENUM(name, text, fields) DECREE_##name,
    DECREE_MESSAGE_TABLE(DECREE_MESSAGE_ENUM)
#undef DECREE_MESSAGE_ENUM
        DECREE_MESSAGE_TYPES
};

struct decree_message {
    enum decree_message_type type;
    decree_node_id from, to;
    struct decree_ballot ballot;
    decree_slot slot;
    decree_slot last;
    decree_slot decided;
    uint64_t round;
    uint64_t age_ns;
    uint32_t count;
    uint32_t pvalue_count;
    const struct decree_pvalue *pvalues;
    /* The message was sent before. A transport drops it while much data is still under way to the
     * receiver, because on a slow link this includes the first copy. This field is not sent. */
    bool again;
};

/* The records that must survive a crash, and that RESTORE returns to the core.
 *   BOOT     pvalue.command.incarnation is that of this run, or a further one for a long run
 *   PROMISE  pvalue.ballot is promised; if it is the node's own ballot, it is claimed
 *   ACCEPT   the pvalue is accepted, and its ballot promised; replaces the slot's earlier pvalue
 *   DECIDE   every slot up to pvalue.slot is decided, with the pvalue that it accepted last
 *   FOREIGN  bytes of another writer of the same journal, in pvalue.command.value. The core never
 *            returns such a record, ignores it at RESTORE, and does not count its lsn */
enum decree_record_type {
    DECREE_RECORD_BOOT = 1,
    DECREE_RECORD_PROMISE,
    DECREE_RECORD_ACCEPT,
    DECREE_RECORD_DECIDE,
    DECREE_RECORD_FOREIGN
};

struct decree_record {
    decree_lsn lsn;
    enum decree_record_type type;
    struct decree_pvalue pvalue;
};

enum decree_event_type {
    DECREE_EVENT_RESTORE = 1, /* one journal record, oldest first; only before START */
    DECREE_EVENT_START,       /* all records are restored; the core may now send messages */
    DECREE_EVENT_MESSAGE,     /* from a peer; old or invalid ones are counted, and are no errors */
    DECREE_EVENT_PROPOSE,     /* a command for the log; see decree_paxos_last_sequence() */
    DECREE_EVENT_READ,      /* a linearizable read; effects.reads has it when it may be answered */
    DECREE_EVENT_PERSISTED, /* every record up to lsn is on stable storage */
    DECREE_EVENT_FETCHED,   /* decided pvalues for a decree_fetch, by slot, without gaps */
    DECREE_EVENT_UNREACHABLE, /* a hint: this peer's port refuses connections */
    DECREE_EVENT_CAMPAIGN,  /* begin phase 1 now, whichever node leads; ignored without a quorum */
    DECREE_EVENT_HAND_OVER, /* ask this peer to lead instead; ignored unless this node leads */
    DECREE_EVENT_WAKE,      /* wake_at_ns has passed */
    DECREE_EVENT_LOAD, /* the state machine was loaded from a snapshot, see decree_paxos_save() */
    DECREE_EVENT_REWRITE,   /* append the records again that the journal needs after a cut */
    DECREE_EVENT_CONFIGURE, /* a command that replaces the members; see decree_paxos_members() */
    /* In u.fetched: decided pvalues from any node, by slot, from the next one or an earlier one on. The
     * core takes as many as it can. For a node that does not know the present members yet. */
    DECREE_EVENT_LEARN,
    /* In u.fetched: one vote of another node becomes this node's; with slot 0, only its promise. For a
     * node that has lost records. Both events may return FULL and INVALID. */
    DECREE_EVENT_ADOPT,
    /* Works like PROPOSE, but the command gets the flag DECREE_WRAPPED, by which a host can tell its own
     * form of commands from the program's. No member may run release 0.6.0 (PROTOCOL_0_6) then. */
    DECREE_EVENT_PROPOSE_WRAPPED
};

/* A peer needs decided slots that this node has only in its journal. The host reads them and passes
 * them to the core as FETCHED. It may pass fewer slots or none: the peer asks again. If last is below
 * first, the journal does not have the slots, and the host may send a snapshot. */
struct decree_fetch {
    decree_node_id to;
    decree_slot first, last;
};

struct decree_event {
    enum decree_event_type type;
    uint64_t now_ns; /* monotonic; the core's only clock; never decreases */
    union {
        struct decree_record restore;
        struct decree_message message;
        struct decree_value *propose;
        uint64_t read; /* the host's number for the read */
        decree_lsn persisted;
        struct {
            decree_node_id to;
            uint32_t count;
            const struct decree_pvalue *pvalues;
        } fetched;
        decree_node_id unreachable;
        decree_node_id hand_over;
        struct {
            const uint8_t *data; /* from decree_paxos_save() */
            size_t size;
        } load;
        struct decree_value *configure; /* from decree_members_encode() */
    } u;
};

struct decree_effects {
    const struct decree_record *records;
    const struct decree_message *messages;
    /* If a command is decided twice, its second decision is a no-op. */
    const struct decree_pvalue *decisions;
    /* Answer these reads after you have applied the decisions of the same effects. */
    const uint64_t *reads;
    const struct decree_fetch *fetches;
    uint32_t record_count, message_count, decision_count, read_count, fetch_count;
    /* Sync up to this lsn now, because a message or answer waits; 0: no need. */
    decree_lsn sync_lsn;
    /* Send WAKE at this time, or at once if it has passed; UINT64_MAX: never. */
    uint64_t wake_at_ns;
};

/* The core's actions, for logs and tests: X(name, text). The comments say which of ballot, slot,
 * count and node are set. */
#define DECREE_TRACE_TABLE(X)                                             \
    X(BOOTED, "booted")           /* count: incarnation */                \
    X(SCOUTING, "scouting")       /* phase 1 begins for ballot */         \
    X(PROMISED, "promised")       /* the acceptor adopted ballot */       \
    X(ADOPTED, "adopted")         /* phase 1 done; slot: first new one */ \
    X(PREEMPTED, "preempted")     /* by ballot */                         \
    X(RESIGNED, "resigned")       /* count: enum decree_resigned */       \
    X(FOLLOWING, "following")     /* a leader with ballot was heard */    \
    X(LEADERLESS, "leaderless")   /* no leader is heard */                \
    X(ACCEPTED, "accepted")       /* count slots from slot, in ballot */  \
    X(DECIDED, "decided")         /* every slot up to slot */             \
    X(CATCHING_UP, "catching_up") /* from node, starting with slot */     \
    X(DROPPED, "dropped")         /* a useless message; node: sender */   \
    X(CONFIGURED, "configured")   /* count: epoch; from slot */           \
    /* node is ignored from now on, because its setting is count */       \
    X(OTHER_PROPOSALS_MAX, "other_proposals_max")                         \
    X(OTHER_LOG_SLOTS_MAX, "other_log_slots_max")

enum decree_trace_type {
    DECREE_TRACE_NONE = 0,
#define DECREE_TRACE_ENUM(name, text) DECREE_TRACE_##name,
    DECREE_TRACE_TABLE(DECREE_TRACE_ENUM)
#undef DECREE_TRACE_ENUM
};

enum decree_resigned { /* why a leader or scout gives up its ballot by itself */
                       DECREE_RESIGNED_JOURNAL, /* the journal is stalled */
                       DECREE_RESIGNED_CATCH_UP, /* no other node has the slots that this one lacks */
                       DECREE_RESIGNED_LOAD      /* a snapshot was loaded */
};

struct decree_trace {
    enum decree_trace_type type;
    decree_node_id node;
    struct decree_ballot ballot;
    decree_slot slot;
    uint64_t count;
};

/* All limits. They determine the core's memory, which is allocated at open. 0 means the default.
 * proposals_max and log_slots_max must be the same on all members, and must never change: a core
 * ignores a member whose heartbeats report other ones, and says so in its trace. The other limits and
 * the times may differ. All members then send heartbeats as often as the fastest one. */
struct decree_config {
    decree_node_id self;
    const decree_node_id *members; /* all members, including self; copied */
    uint32_t member_count;
    uint32_t prepare_quorum;     /* q1; default a majority; q1 + q2 > member_count */
    uint32_t vote_quorum;        /* q2; default a majority */
    uint32_t proposals_max;      /* of this node; a power of two, 64 to 8192; default 4096 */
    uint32_t log_slots_max;      /* kept in memory; a power of two from 16; default 65536 */
    uint32_t reads_max;          /* unanswered; a power of two; default 8192 */
    uint32_t message_bytes_max;  /* of values in one message, or one value; default 1 MiB */
    uint32_t value_bytes_max;    /* of one command of this node; default 2 MiB */
    uint64_t proposal_bytes_max; /* of this node's undecided proposals; default 64 MiB */
    uint64_t log_bytes_max;      /* of decided values kept for peers; default 16 MiB */
    uint64_t heartbeat_every_ns; /* default 100 ms */
    uint64_t suspect_after_ns;   /* election timeout; default 1 s */
    /* This node opens a ballot only while a proposal of its own waits, or after CAMPAIGN. */
    bool scout_on_demand;
    uint64_t seed;                              /* the only source of randomness */
    void *(*alloc)(void *context, size_t size); /* NULL: malloc */
    void (*dealloc)(void *context, void *memory);
    /* May be NULL; must not call the core. */
    void (*trace)(void *context, const struct decree_trace *trace);
    void *context;
};

struct decree_status {     /* a copy, for users, metrics and routing */
    decree_node_id leader; /* 0: unknown */
    struct decree_ballot leader_ballot;
    struct decree_ballot promised;
    bool leading;          /* this node's ballot was adopted, and it reaches a vote quorum */
    bool quorum_connected; /* this node reaches enough members to lead */
    uint64_t incarnation;
    decree_slot decided;   /* every slot up to it is decided and was returned */
    decree_slot accepted;  /* highest slot accepted */
    decree_slot log_first; /* oldest slot still in memory */
    uint32_t proposals;    /* of this node, undecided */
    decree_lsn appended, persisted;
    uint64_t held; /* number of replies that wait for durable records */
    uint64_t dropped_messages;
};

struct decree_paxos;

/* Checks and copies config, and allocates all memory. Errors: INVALID, QUORUM, NOMEM. */
int decree_paxos_open(struct decree_paxos **ret_paxos, const struct decree_config *config);

/* Accepts one event. Returns 0, FULL, MISUSE, TOO_LARGE or CORRUPT (only for RESTORE). After an
 * error nothing has changed. */
int decree_paxos_step(struct decree_paxos *paxos, const struct decree_event *event);

/* Returns all effects that are due at the time of the last event. Their pointers are valid until
 * the next step or take. */
void decree_paxos_take(struct decree_paxos *paxos, struct decree_effects *ret_effects);

/* Releases all values and frees the memory. NULL is allowed. */
void decree_paxos_close(struct decree_paxos *paxos);

/* CHANGES OF MEMBERS. CONFIGURE proposes a new configuration, like any other command, at any node. To
 * change the present one, copy it, change what should differ, and add 1 to its epoch. If it is decided
 * while another one is in force than the one that it was made from, it has no effect.
 *
 * It is the last command of the present configuration: the new one governs all later slots, and its
 * leader needs a phase 1 among its voters. All nodes change over when they deliver the command. A node
 * that has left the members takes no further part; the host should close it.
 *
 * CONFIGURE also returns INVALID and QUORUM, and TOO_LARGE for the notes. The notes in ret_members are valid until the next step or
 * take. */
void decree_paxos_members(const struct decree_paxos *paxos, struct decree_members *ret_members);

/* Returns the value of such a command, with one reference, or NULL without memory. */
struct decree_value *decree_members_encode(const struct decree_members *members);

/* Opens a node that is not a member yet: config.members are the present ones, without self. It only
 * listens until LOAD or LEARN makes it a member; for LEARN, config.members are the first ones.
 * Errors: those of decree_paxos_open(). */
int decree_paxos_open_guest(struct decree_paxos **ret_paxos, const struct decree_config *config);

/* SNAPSHOTS. A snapshot of the state machine replaces the log up to a slot. It must also hold what
 * decree_paxos_save() writes: the slot, and which commands were performed, so that none is performed
 * twice. Take both at the same time, when all decisions were applied.
 *
 * To cut the journal: 1. save; 2. step REWRITE and take: these records, and all later ones, are what
 * the journal needs beside the snapshot; 3. when they and the snapshot are durable, delete the records
 * before them. To restart: step LOAD, then RESTORE for each record that is left, then START.
 *
 * To bring a node up to date whose peers have cut their journals: load a peer's snapshot into its state
 * machine, make it durable, and step LOAD. Proposals of the node that the snapshot contains are
 * dropped, and their results are unknown.
 *
 * LOAD returns CORRUPT for damaged bytes, INVALID if proposals_max differs, and MISUSE for a slot that
 * was already returned. REWRITE returns FULL while decisions wait, and both do without room: take, and
 * repeat. */
size_t decree_paxos_save_size(const struct decree_paxos *paxos);
void decree_paxos_save(const struct decree_paxos *paxos, uint8_t *data);

/* Returns whether this node's proposal with this sequence number still waits for its decision. */
bool decree_paxos_is_open(const struct decree_paxos *paxos, uint64_t sequence);

/* Checks what decree_paxos_save() wrote, and returns its slot. Errors: those of LOAD, without MISUSE and
 * FULL. */
int decree_paxos_saved_slot(const struct decree_paxos *paxos, const uint8_t *data, size_t size,
                            decree_slot *ret_slot);

/* Returns the sequence number of the last accepted PROPOSE, or 0 before the first. The decision
 * with this node's id, its incarnation and this number is the outcome of that proposal. */
uint64_t decree_paxos_last_sequence(const struct decree_paxos *paxos);

/* Copies the status after the last step. */
void decree_paxos_status(const struct decree_paxos *paxos, struct decree_status *ret_status);

/* Returns -1, 0 or 1 if a is lower than, equal to or higher than b. */
int decree_ballot_compare(struct decree_ballot a, struct decree_ballot b);

struct decree_value *decree_value_ref(struct decree_value *value); /* NULL is allowed */
void decree_value_unref(struct decree_value *value);               /* NULL is allowed */

/* Returns a new value with a copy of the bytes and one reference, or NULL without memory. */
struct decree_value *decree_value_copy(const void *data, uint32_t size);

/* Return static names such as "p1a" and "adopted", or "?" for a type that is not in the table. */
const char *decree_message_name(enum decree_message_type type);
const char *decree_trace_name(enum decree_trace_type type);

#ifdef __cplusplus
}
#endif

#endif
