/* SPDX-License-Identifier: MIT */
/* greeting.h -- what a node reports of itself to a peer, and what it remembers of that peer.
 *
 * A greeting is the value of a heartbeat_ack for round 0 (peer_message_is_greeting()). Releases without
 * greetings ignore such a message, whereas a new type of message would end their connection.
 *
 * BYTES. Varints: NOTE_GREETING, then the numbers of struct greeting in their order; the sender's contact; and,
 * if the receiver is behind, the sender's roster (roster.h).
 */
#ifndef DECREE_NODE_GREETING_H
#define DECREE_NODE_GREETING_H

#include "roster.h"

/* The first byte of the value. Other notes between engines travel like greetings. */
enum note_kind { NOTE_GREETING = 1, NOTE_SAMPLES = 3, NOTE_REGISTERS = 4 };

enum greeting_flag {
    GREETING_ASKS = 1 << 0,       /* for a greeting in return */
    GREETING_LOADS = 1 << 1,      /* the sender can load a checkpoint */
    GREETING_REGISTERS = 1 << 2,  /* it serves registers */
    GREETING_FRESH = 1 << 3,      /* see standing.h */
    GREETING_RENEW = 1 << 4,      /* it is in doubt, and asks the leader for a move */
    GREETING_LACKS_BASE = 1 << 5, /* see engine_members.h */
    GREETING_USERS =
        1 << 6, /* its release applies commands of users; see engine_all_know_users() */
    GREETING_VOLATILE = 1 << 7, /* see engine_members.h */
    GREETING_RUNS =
        1 << 8, /* its release knows runs of a register's versions; see register/run.h */
    GREETING_RELEASE_3 = 1 << 9,  /* its release is 0.3.0 or later */
    GREETING_RECOGNISES = 1 << 10 /* it has found the receiver's mark of it in its lineage */
};

#define GREETING_INCARNATION_MAX (UINT64_C(1) << 24) /* the limit of the registers */

struct greeting_mark {    /* how far a node's journal has come */
    uint64_t run;         /* random, of each start; never 0 in a sender's own mark */
    uint64_t incarnation; /* 0: the sender gives no marks yet */
    decree_lsn lsn;       /* durable */
};

struct greeting {
    uint64_t flags;
    uint64_t identity, former, epoch; /* of the sender's latest roster */
    uint64_t applied_epoch;
    decree_slot applied;
    uint64_t moved_era; /* the sender has done its part of this move; 0: of none */
    uint64_t folder, doubt;
    struct greeting_mark mark;
    /* What the sender knows of the receiver; 0: nothing. */
    uint64_t your_run, your_folder;
    struct greeting_mark your_mark; /* see engine_marks.h */
    struct roster_contact contact;
};

/* roster may be NULL. Returns NULL without memory. */
struct decree_value *greeting_encode(const struct greeting *greeting, const struct roster *roster);

/* Input is untrusted. Returns false if it is invalid. roster->count is 0 if none came. */
bool greeting_decode(const struct decree_value *bytes, struct greeting *greeting,
                     struct roster *roster);

#endif
