/* SPDX-License-Identifier: MIT */
/* core.h -- defines the state of a Paxos core, which consists of its roles and their outbox. open.c
 * opens and closes it, paxos.c processes events, and take.c returns their effects to the caller. */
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

/* A change of members may end the leader's ballot. The leader then runs phase 1 again, among the
 * new members. Meanwhile this struct describes the ballot that has ended; see
 * leadership_succeed(). */
struct succession {
    struct decree_ballot ballot; /* the ballot that has ended; all zero: none */
    decree_slot decided;         /* the last decided slot when it ended */
    /* Until this time, heartbeats may still report `ballot` as the leading one, even though the
     * next phase 1 has not begun. */
    uint64_t until_ns;
    bool lacks_quorum; /* The next phase 1 waits for new members to answer a heartbeat. */
};

struct decree_paxos {
    struct decree_config config;
    const struct pages *pages; /* allocates the tables (rest.h); may be NULL */
    bool started;
    /* The BOOT record of this start is durable. Before that, the node only answers messages, and
     * sends none on its own initiative. */
    bool speaking;
    bool passive; /* The core never tries to become leader. */
    bool absent;  /* Nor does it while this is set. */
    /* The core waits this much longer than others before it tries to become leader. */
    uint64_t reluctance_ns;
    /* Since this time, the node could have tried to become leader but has let others go first. It
     * is 0 if the node is not waiting. */
    uint64_t could_scout_ns;
    /* The present members were chosen in this ballot. It is all zero if they come from `config`. */
    struct decree_ballot configured_ballot;
    /* The command that has set the present members, or NULL if they come from `config`. */
    struct decree_value *configuration;
    /* The first slot that belongs to the present configuration, as far as this node knows. */
    decree_slot configured;
    decree_lsn decide_lsn;   /* the lsn of a DECIDE record that is not durable yet, or 0 */
    decree_slot decide_slot; /* the slot of the record at decide_lsn */
    /* The lsn of the latest DECIDE record, which may be later than decide_lsn. */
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

/* Passes the durable replies of this node's acceptor to its own scout and commander, and ends the
 * node's ballot if the acceptor has promised a higher one. Call it after each event. */
void core_settle(struct decree_paxos *paxos);

#endif
