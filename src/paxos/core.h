/* SPDX-License-Identifier: MIT */
/* core.h -- the state of a Paxos core: its roles and their outbox. open.c opens and closes it,
 * paxos.c processes events, and take.c returns their effects to the caller. */
#ifndef DECREE_PAXOS_CORE_H
#define DECREE_PAXOS_CORE_H

#include "acceptor.h"
#include "catchup.h"
#include "election.h"
#include "give_way.h"
#include "leader.h"
#include "numbers.h"
#include "pages.h"
#include "peer_settings.h"
#include "reads.h"
#include "replica.h"
#include "scout.h"

/* This describes a leader whose ballot has ended because the configuration changed, and that now
 * scouts in the new one; see leadership_succeed(). */
struct succession {
    struct decree_ballot ballot; /* the ballot that has ended; all zero: none */
    decree_slot decided;         /* the last decided slot at that time */
    uint64_t until_ns;           /* the next scout must have begun by then */
};

struct decree_paxos {
    struct decree_config config;
    const struct pages *pages; /* allocates the tables (rest.h); may be NULL */
    bool started;
    bool speaking; /* the BOOT record is durable, so this node may send messages of its own */
    bool passive;  /* the core starts no scout */
    /* The core waits this much longer than others before it scouts. */
    uint64_t reluctance_ns;
    /* From this time on, the node could have scouted but has let others go first. It is 0 if the
     * node is not waiting. */
    uint64_t could_scout_ns;
    /* The present members were chosen in this ballot. It is bottom if they come from `config`. */
    struct decree_ballot configured_ballot;
    /* This command has set the present members. It is NULL if they come from `config`. */
    struct decree_value *configuration;
    decree_slot configured;  /* the first slot that these members govern, as far as is known */
    decree_lsn decide_lsn;   /* the lsn of a DECIDE record that is not durable yet, or 0 */
    decree_slot decide_slot; /* the slot of that record */
    /* This is the lsn of the latest DECIDE record, which may be later than decide_lsn. */
    decree_lsn recorded_lsn;
    decree_slot traced; /* decisions are traced up to this slot */
    struct numbers numbers;
    struct outbox outbox;
    struct log log;
    struct acceptor acceptor;
    struct scout scout;
    struct leader leader;
    struct replica replica;
    struct election election;
    struct give_way give_way;
    struct catchup catchup;
    struct reads reads;
    struct succession succession;
    struct peer_settings peer_settings;
};

/* After each event: gives the durable replies of this node's acceptor to its scout and commander,
 * and ends the node's ballot if the acceptor has promised a higher one. */
void core_settle(struct decree_paxos *paxos);

#endif
