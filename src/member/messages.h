/* SPDX-License-Identifier: MIT */
/* messages.h -- encodes the values of the messages in base/port/member_message.h, and builds these messages.
 *
 * That file has the types and their fields.
 *
 * GREETINGS, SAMPLES AND THE SIDE CORE'S LISTS are called notes. Their values consist of varints. The first is a number for the
 * kind:
 *
 *     1 greeting    flags; the numbers of struct greeting in their order; the sender's contact; and, if the receiver
 *                   is behind, the sender's roster (roster.h)
 *     3 samples     run, epoch, base, kind, the number of samples. Then, for each sample in the order of slots: slot,
 *                   backed, and 8 bytes, little-endian, for each of its digests. Then the flags, unless they are 0. Later
 *                   releases may add bytes after the flags. Commit eca6e676 is the first that sends these notes,
 *                   and commit ce45aad5 the first that sends flags
 *     4 list        see side_core_on_note()
 *
 * The flags of a greeting:
 *
 *     1    asks               32     lacks_base        4096    leads_first
 *     2    can_load           128    is_volatile       8192    leads_last
 *     4    has_side_core      1024   recognises        16384   is_stalled (from commit 89cd0750)
 *     8    is_fresh           2048   can_exchange
 *     16   wants_renewal
 *
 *     2^18, 2^19              lacks_part, has_side_data (from commit 2649a295)
 *     2^24                    has_open_port (from 0.7.0)
 *     2^25, 2^26              is_server, is_program (from 0.7.0)
 *     64, 256, 512, 2^17, 2^22, 2^23   always set, for PROTOCOL_0_6
 *
 * If the sender's machine has versions, the flags also have (from commit f5ac819d):
 *
 *     2^20                    agrees
 *     2^21                    is_before_oldest
 *     bits 32 to 47           its oldest version
 *     bits 48 to 63           its newest version
 *
 * MESSAGES OF STREAMS (state_receiver.h) have these bytes. Those without is_checkpoint go only to peers that greet with
 * can_exchange. Numbers are little-endian, and struct stream_message explains the fields.
 *
 *      0  8  XXH3 of all bytes after these, seed 0
 *      8  1  kind: enum stream_kind
 *      9  1  flags: 1 is_part, 2 is_repeated, 4 is_last, 8 is_checkpoint (from PROTOCOL_0_7)
 *     10  8  request
 *     18  8  making
 *     26  8  index
 *     34  8  number
 *     42     the body
 */
#ifndef DECREE_MEMBER_MESSAGES_H
#define DECREE_MEMBER_MESSAGES_H

#include "arithmetic.h"
#include "engine_types.h"
#include "journal.h"
#include "peer_message.h"
#include "roster.h"

/* The highest incarnation (count of a node's starts) that a greeting may report. The side core has
 * only 24 bits for that number. */
#define GREETING_INCARNATION_MAX (UINT64_C(1) << 24)
#define SAMPLES_IN_NOTE 16u
/* A checkpoint is written and sent in pieces of this size. */
#define PIECE_BYTES (128u << 10)

/* Returns a message without fields, which takes over the reference on `value`. The engine fills in
 * the sender. */
static inline struct peer_letter letter_of(enum member_message_type type, decree_node_id to,
                                           struct decree_value *value)
{
    return (struct peer_letter){.protocol = PEER_MEMBER,
                                .u.member = {.type = type, .to = to, .value = value}};
}

/* ---- notes: greetings, and checksums for the comparison of members ---- */

struct journal_position { /* how far a node's journal has come */
    /* A random id for one start of the node. It is never 0 when a sender describes its own
     * journal. */
    uint64_t run;
    uint64_t incarnation; /* 0: the sender does not report its journal's progress yet */
    decree_lsn lsn;       /* the last durable record */
};

static inline struct stamp stamp_of_position(struct journal_position position)
{
    return (struct stamp){position.lsn, position.run & STAMP_RUN_MASK};
}

struct greeting { /* what a node reports of itself to a peer, and what it remembers of that peer */
    bool can_load, has_side_core;
    bool has_side_data; /* The sender's side core stores something. */
    /* The sender's machine implements machine_exchange.h. */
    bool can_exchange;
    bool is_fresh;                                           /* see member_metadata.h */
    bool is_volatile, lacks_base, lacks_part, has_open_port; /* see engine_members.h */
    bool is_server,
        is_program; /* the sender's enum holder (member_metadata.h); neither if it is unknown */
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
     * (rollback_check.h). */
    bool recognises;
    /* The next two are fields of the message, and not of its value. `checked` is the last
     * your_position that has passed this check. */
    struct stamp checked;
    uint32_t protocol;                /* see protocol.h; 0: older than all that have a number */
    uint64_t identity, former, epoch; /* These describe the sender's latest roster. */
    uint64_t applied_epoch;
    decree_slot applied;
    /* After a change of voters, each voter must copy the data of both cores. This is the
     * roster's `era` when the sender last finished such a copy, or 0. */
    uint64_t moved_era;
    uint64_t folder, repair_incarnation;
    struct journal_position position;
    /* The ids of the receiver's start and of its data directory, as the sender remembers them. 0
     * means that it knows none. */
    uint64_t your_run, your_folder;
    /* The latest point in the receiver's journal that the sender has seen; see rollback_check.h. */
    struct journal_position your_position;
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

/* ---- which messages have a stamp in their struct peer_extra ---- */

/* Returns true if messages of this type have a whole stamp. These are the messages that reveal a
 * vote of their sender. The leader's announcements of decisions are among them, because a decision
 * may rest on the leader's own vote. */
static inline bool stamp_travels_with(enum decree_message_type type)
{
    return type == DECREE_P2A || type == DECREE_P2B || type == DECREE_DECISION;
}

/* ---- a state transfer as a stream; see state_receiver.h ---- */

#define STREAM_HEAD_BYTES 42u
/* A message has at most this many bytes in its body, unless that is a piece of a checkpoint. */
#define STREAM_BODY_BYTES (PIECE_BYTES - STREAM_HEAD_BYTES)
/* The sender of a state sends this many pieces before the first STREAM_ASK. */
#define STREAM_PIECES_FIRST 2u
/* At most this many pieces of a state transfer are in flight, or wait for the machine to load
 * them. */
#define STREAM_PIECES_MAX 32u
/* The same limit for a checkpoint, whose pieces wait in the queue of the sender's journal. */
#define STREAM_CHECKPOINT_PIECES_MAX 16u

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
    /* The stream is a checkpoint's file, for which the sender keeps no state. It has only two kinds.
     * STREAM_ASK asks for the pieces from `index` to before `number`. In STREAM_PIECE, `number` is the
     * file's exact size. `making` is the file's checksum, and the other fields are 0. */
    bool is_checkpoint;
    /* Two ids identify a stream. The receiver chooses `request` when it asks for a state. The
     * sender chooses a new `making` for each of its attempts to answer that request. 0 means
     * unknown. */
    uint64_t request, making;
    uint64_t index, number;
    const uint8_t *body; /* borrowed */
    size_t size;
};

/* Returns true if a peer's piece has the size that belongs to its place in its checkpoint. */
static inline bool stream_piece_fits(const struct stream_message *piece)
{
    return piece->making != 0 && piece->size > 0 && piece->index <= piece->number / PIECE_BYTES &&
           piece->size == min_u64(piece->number - piece->index * PIECE_BYTES, PIECE_BYTES);
}

/* Writes the header and the checksum of a message into `bytes`. That value comes from value_new(),
 * and has the body in its place already. */
void stream_seal(struct decree_value *bytes, const struct stream_message *message);

/* Encodes a message of a state transfer into a new value, with a copy of its body. Returns NULL
 * without memory. */
struct decree_value *stream_encode(const struct stream_message *message);

/* Decodes untrusted bytes, from which *ret_stream borrows its body. Returns false if they are damaged. */
bool stream_decode(const struct decree_value *bytes, struct stream_message *ret_stream);

#endif
