/* SPDX-License-Identifier: MIT */
/* messages.h -- encodes the messages that members exchange beside the protocols of their cores.
 *
 * Each message has a struct. On the wire it uses the fields of a struct decree_message, because a new type or field
 * would end the connection to an earlier release. Only this codec knows which field holds what:
 *
 *     struct            type             slot    last     round      count            other fields
 *     a note            HEARTBEAT_ACK                     0                           its bytes
 *     greeting.checked  the greeting's note      lsn                                  age_ns: run; from commit a10c4632
 *     heartbeat_extra   HEARTBEAT                greets              0, 1 or 2
 *     the core's flags  HEARTBEAT_ACK                                see paxos/give_way.h
 *     stamp             P2A, P2B, DECISION       lsn                                  age_ns: run
 *     its run alone     see stamp_names_run_in()                                      age_ns: run; from commit a10c4632
 *     a hand-over       HAND_OVER                                    is_requested     see preference.h; from commit 89cd0750
 *     slots_ask         CATCH_UP         first   2^63-1              is_repeated      decided: first - 1
 *     journal_piece     CHECKPOINT       bytes   offset   digest                      its bytes
 *     stream_message    CHECKPOINT       0       index                                its bytes
 *     piece_ask         CHECKPOINT_ASK           offset   digest     count
 *     survey_ask        SURVEY_ASK       first   epoch    question   is_repeated
 *     survey_answer     SURVEY           0       last     question   is_damaged       ballot: promised; decided
 *                                        first            question   slot_count       pvalues: votes; decided
 *
 * Bytes travel as the value of a single pvalue with slot 1, the ballot (1, sender) and the sender as its origin. The
 * answer ACCEPTED of a register has a stamp in first and next. Earlier releases ignore stamps and extras.
 *
 * The notes of the registers have their sender's run in age_ns. Between two members that greet with tells_checked, the
 * answers of the registers have it in their number; see stamp_toggle_run(). Commit f224183a is the first that sends both.
 *
 * NOTES (peer_message_is_greeting()) consist of varints, and begin with their kind. Each release ignores the kinds
 * that it does not know.
 *
 *     1 greeting    flags; the numbers of struct greeting in their order; the sender's contact; and, if the receiver
 *                   is behind, the sender's roster (roster.h)
 *     3 samples     run, epoch, base, kind, the number of samples. Then, for each sample in the order of slots: slot,
 *                   backed, and 8 bytes, little-endian, for each of its digests. Then the flags, unless they are 0. Later
 *                   releases may add bytes after the flags. Commit eca6e676 is the first that sends these notes,
 *                   and commit ce45aad5 the first that sends flags
 *     4 registers   see register/catch_up.h
 *
 * The flags of a greeting:
 *
 *     1    asks               32     lacks_base        4096    leads_first
 *     2    can_load           128    is_volatile       8192    leads_last
 *     4    has_registers      1024   recognises        16384   is_stalled (from commit 89cd0750)
 *     8    is_fresh           2048   can_exchange
 *     16   wants_renewal
 *
 *     64, 256, 512, 2^17      all four are set from release 0.4.0 on; else is_old_release
 *     2^18, 2^19              lacks_part, holds_registers (from commit 2649a295)
 *     2^22                    tells_checked, which is set from release 0.6.0 on (from commit a10c4632)
 *
 * If the sender's machine has versions, the flags also have (from commit f5ac819d):
 *
 *     2^20                    agrees
 *     2^21                    is_before_oldest
 *     bits 32 to 47           its oldest version
 *     bits 48 to 63           its newest version
 *
 * MESSAGES OF STREAMS (state_receiver.h) go only to peers that greet with can_exchange. Numbers are little-endian, and struct
 * stream_message explains the fields.
 *
 *      0  8  XXH3 of all bytes after these, seed 0
 *      8  1  kind: enum stream_kind
 *      9  1  flags: 1 is_part, 2 is_repeated, 4 is_last
 *     10  8  request
 *     18  8  making
 *     26  8  index
 *     34  8  number
 *     42     the body
 */
#ifndef DECREE_MEMBER_MESSAGES_H
#define DECREE_MEMBER_MESSAGES_H

#include "engine_types.h"
#include "journal.h"
#include "roster.h"

/* The highest incarnation (count of a node's starts) that a greeting may report. The registers have
 * only 24 bits for that number. */
#define GREETING_INCARNATION_MAX (UINT64_C(1) << 24)
#define SAMPLES_IN_NOTE 16u
/* A checkpoint is sent in pieces of this size. Its file has pieces of the same size, so nothing is
 * copied. */
#define PIECE_BYTES (128u << 10)
#define STAMP_RUN_MASK ((UINT64_C(1) << 28) - 1)

struct packed { /* a message for a peer; the struct may be copied until packed_seal() */
    struct decree_message message;
    /* This pvalue carries the message's bytes, if it has any, and holds a reference on them. */
    struct decree_pvalue carrier;
};

/* packed_seal() completes the message for the transport. packed_release() drops the reference on
 * its bytes after it is sent. */
const struct decree_message *packed_seal(struct packed *packed, decree_node_id from);
void packed_release(struct packed *packed);

/* ---- notes: greetings, and checksums for the comparison of members ---- */

struct greeting_mark { /* how far a node's journal has come */
    /* A random id for one start of the node. It is never 0 when a sender describes its own
     * journal. */
    uint64_t run;
    uint64_t incarnation; /* 0: the sender does not report its journal's progress yet */
    decree_lsn lsn;       /* the last durable record */
};

/* Says how far the sender's journal is durable. Votes carry this short form of struct
 * greeting_mark, so that peers can detect an old copy of the sender's data (marks.h). */
struct stamp {
    decree_lsn lsn;
    uint64_t run; /* only the bits of STAMP_RUN_MASK; 0: the message does not name its run */
};

static inline struct stamp stamp_of_mark(struct greeting_mark mark)
{
    return (struct stamp){mark.lsn, mark.run & STAMP_RUN_MASK};
}

struct greeting { /* what a node reports of itself to a peer, and what it remembers of that peer */
    bool is_old_release; /* The sender runs a release before 0.4.0, and is refused. */
    bool can_load, has_registers;
    bool holds_registers; /* The sender stores at least one register. */
    /* The sender's machine implements machine_exchange.h. */
    bool can_exchange;
    bool is_fresh;                            /* see standing.h */
    bool is_volatile, lacks_base, lacks_part; /* see engine_members.h */
    /* The sender has lost records. It asks the leader for a new configuration, in which its lost
     * votes do not matter; see RENEWAL in member_repair.h. */
    bool wants_renewal;
    bool leads_first, leads_last;  /* The sender's priority for leading; see preference.h. */
    bool is_stalled;               /* The sender leads, but gets nothing decided; see stall.h. */
    struct version_range versions; /* the versions of its machine */
    /* The sender has durably agreed to the next_version of its roster; see switcher.h. */
    bool agrees;
    /* The sender's program no longer supports the version of the machine that is in force at its
     * applied slot. */
    bool is_before_oldest;
    bool asks; /* The sender asks for a greeting in return. */
    /* The sender has checked that its journal has everything that the receiver remembers of it.
     * So as far as the receiver can know, the sender's data directory is not an old copy
     * (marks.h). */
    bool recognises;
    /* `checked` is the last your_mark that has passed this check. It travels as the stamp of the
     * note, and not in its bytes. */
    bool tells_checked;
    struct stamp checked;
    uint64_t identity, former, epoch; /* These describe the sender's latest roster. */
    uint64_t applied_epoch;
    decree_slot applied;
    /* After a change of voters, each voter must copy the log and the registers. This is the
     * roster's `era` when the sender last finished such a copy, or 0. */
    uint64_t moved_era;
    uint64_t folder, doubt;
    struct greeting_mark mark;
    /* The ids of the receiver's start and of its data directory, as the sender remembers them. 0
     * means that it knows none. */
    uint64_t your_run, your_folder;
    /* The latest point in the receiver's journal that the sender has seen; see marks.h. */
    struct greeting_mark your_mark;
    struct roster_contact contact;
};

struct sample {
    decree_slot slot;
    uint64_t digests[SAMPLE_PARTS];
    /* In a message, bit i is set if the receiver has reported another checksum than digests[i], and
     * a majority of the voters has digests[i]. */
    uint32_t backed;
};

enum samples_flag {
    SAMPLES_ASK = 1,  /* The sender holds its requests until it has the receiver's digest. */
    SAMPLES_OFFER = 2 /* The sender's machine has a digest, and the sender heeds SAMPLES_ASK. */
};

struct samples_note {
    uint64_t run, epoch; /* the id of the sender's start, and its roster's epoch */
    /* The checksums over commands cover those after this slot. Two of them can be compared only if
     * they have the same base. */
    decree_slot base;
    uint64_t kind; /* identifies how digests are computed; only equal kinds can be compared */
    uint32_t count, flags;
    struct sample samples[SAMPLES_IN_NOTE];
};

/* These encode a greeting and a list of samples. They return NULL without memory. `roster` may be
 * NULL. */
struct decree_value *greeting_encode(const struct greeting *greeting, const struct roster *roster);
struct decree_value *samples_encode(const struct samples_note *note);

/* These decode untrusted input. They return false if it is invalid or another kind of note, and the
 * output is undefined then. roster->count is 0 if no roster came. */
bool greeting_decode(const struct decree_value *bytes, struct greeting *greeting,
                     struct roster *roster);
bool samples_decode(const struct decree_value *bytes, struct samples_note *note);
bool note_is_of_registers(const struct decree_value *bytes);

/* note_pack() wraps encoded bytes in a message, and takes over the reference on them. note_unpack()
 * returns the bytes of such a message. */
struct packed note_pack(decree_node_id to, struct decree_value *bytes);
const struct decree_value *note_unpack(const struct decree_message *message);

/* ---- additions to the messages of the cores ---- */

struct heartbeat_extra {
    bool greets; /* the sender's release has greetings */
    /* can_load says that the sender can load a checkpoint. has_checkpoint says that it also has a
     * checkpoint of its own. An earlier release reads has_checkpoint only as can_load. */
    bool can_load, has_checkpoint;
};

void heartbeat_extra_pack(struct heartbeat_extra extra, struct decree_message *heartbeat);
struct heartbeat_extra heartbeat_extra_unpack(const struct decree_message *heartbeat);

static inline void hand_over_pack(bool is_requested, struct decree_message *hand_over)
{
    hand_over->count = is_requested;
}

static inline bool hand_over_is_requested(const struct decree_message *hand_over)
{
    return hand_over->count > 0;
}

/* Returns true if messages of this type carry a struct stamp. These are the messages that reveal a
 * vote of their sender. The leader's announcements of decisions are among them, because a decision
 * may rest on the leader's own vote. */
static inline bool stamp_travels_with(enum decree_message_type type)
{
    return type == DECREE_P2A || type == DECREE_P2B || type == DECREE_DECISION;
}

/* Returns true if messages of this type name their sender's run, because only one run of a member may
 * give them (succession.h). Notes have their own rules. Release 0.5.0 names its run only in whole stamps. */
static inline bool stamp_names_run_in(enum decree_message_type type)
{
    return stamp_travels_with(type) || type == DECREE_P1B || type == DECREE_HEARTBEAT_ACK ||
           type == DECREE_READ_OK || type == DECREE_SURVEY_ASK || type == DECREE_SURVEY;
}

static inline void stamp_pack_run(uint64_t run, struct decree_message *message)
{
    if (stamp_names_run_in(message->type))
        message->age_ns = run & STAMP_RUN_MASK;
}

static inline void stamp_pack(struct stamp stamp, struct decree_message *vote)
{
    vote->last = stamp.lsn;
    vote->age_ns = stamp.run;
}

static inline struct stamp stamp_unpack(const struct decree_message *vote)
{
    return (struct stamp){vote->last, vote->age_ns};
}

/* These put a stamp into an ACCEPTED message of the registers, and read it from there. */
void stamp_pack_accepted(struct stamp stamp, struct decree_register_message *vote);
struct stamp stamp_unpack_accepted(const struct decree_register_message *vote);

/* The answers of the registers have no free field, so the whole id of the run is XORed into their
 * number. The sender does that with its own run, and the receiver with the run that counts. Any other
 * run's answer then matches no request. Messages that count in no quorum stay as they are. */
void stamp_toggle_run(uint64_t run, struct decree_register_message *message);

/* ---- slots and checkpoints ---- */

/* Asks for the decided slots from `first` on. */
struct slots_ask {
    decree_slot first;
    bool is_repeated;
};

struct piece_ask {
    uint64_t digest; /* the digest of the checkpoint */
    uint64_t offset;
    uint32_t count; /* the number of pieces */
};

struct packed slots_ask_pack(decree_node_id to, struct slots_ask ask);
struct slots_ask slots_ask_unpack(const struct decree_message *message);
struct packed piece_ask_pack(decree_node_id to, struct piece_ask ask);
struct piece_ask piece_ask_unpack(const struct decree_message *message);
struct packed piece_pack(decree_node_id to, const struct journal_piece *piece);

/* Returns false if the piece is invalid. Its value is borrowed from the message. */
bool piece_unpack(const struct decree_message *message, struct journal_piece *piece);

/* ---- a state transfer as a stream; see state_receiver.h ---- */

#define STREAM_HEAD_BYTES 42u
/* A message of a state transfer has at most this many bytes in its body. */
#define STREAM_BODY_BYTES (PIECE_BYTES - STREAM_HEAD_BYTES)
/* The sender of a state sends this many pieces before the first STREAM_ASK. */
#define STREAM_PIECES_FIRST 2u
/* At most this many pieces of a state transfer are in flight, or wait for the machine to load
 * them. */
#define STREAM_PIECES_MAX 32u

enum stream_kind {
    /* The receiver of the state sends the first three kinds. */
    /* Asks a peer for its state, which must include at least the slot `index`. `number` is the
     * last slot that the asking member's state machine has applied. The body describes what that
     * machine has already (struct exchange_hint). */
    STREAM_REQUEST = 1,
    /* All pieces before `index` have come, and all pieces before `number` may be sent. */
    STREAM_ASK,
    STREAM_STOP,
    /* The sender of the state sends the remaining kinds. */
    STREAM_OFFER, /* `number` is the sender's applied slot. */
    /* Carries the piece with this `index`. `number` is the approximate size of the whole stream. */
    STREAM_PIECE,
    /* The sender answers a repeated STREAM_ASK with this, to show that the stream still exists. */
    STREAM_ALIVE,
    STREAM_GONE /* the state transfer has failed or ended, or its sender does not know it */
};

struct stream_message {
    enum stream_kind kind;
    /* In STREAM_REQUEST and STREAM_ASK, this asks for only a part of the machine's state, without
     * that of the Paxos core. */
    bool is_part;
    bool is_repeated; /* This STREAM_ASK is repeated, because no answer has come. */
    bool is_last;     /* This piece is the last one. */
    /* Two ids identify a stream. The receiver chooses `request` when it asks for a state. The
     * sender chooses a new `making` for each of its attempts to answer that request. 0 means
     * unknown. */
    uint64_t request, making;
    uint64_t index, number;
    const uint8_t *body; /* borrowed */
    size_t size;
};

/* Writes the header and the checksum of a message into `bytes`. That value comes from value_new(),
 * and has the body in its place already. */
void stream_seal(struct decree_value *bytes, const struct stream_message *message);

/* Encodes a message of a state transfer into a new value, with a copy of its body. Returns NULL
 * without memory. */
struct decree_value *stream_encode(const struct stream_message *message);

/* Wraps an encoded message of a state transfer for the transport, and takes over the reference on
 * `bytes`. is_again becomes the field `again` of struct decree_message. */
struct packed stream_pack(decree_node_id to, struct decree_value *bytes, bool is_again);

/* Decodes a message of a state transfer, and returns its bytes, which are borrowed from `message`.
 * Returns NULL if it is another kind of message, or is damaged. */
struct decree_value *stream_unpack(const struct decree_message *message,
                                   struct stream_message *ret_stream);

/* ---- a damaged member asks the others for their votes; see member_repair.h ---- */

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

struct packed survey_ask_pack(decree_node_id to, struct survey_ask ask);
struct survey_ask survey_ask_unpack(const struct decree_message *message);
struct packed survey_answer_pack(decree_node_id to, const struct survey_answer *answer);
struct survey_answer survey_answer_unpack(const struct decree_message *message);

#endif
