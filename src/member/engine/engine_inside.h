/* SPDX-License-Identifier: MIT */
/* engine_inside.h -- the state of an engine; only the files of the engine include it. */
#ifndef DECREE_NODE_ENGINE_INSIDE_H
#define DECREE_NODE_ENGINE_INSIDE_H

#include "engine.h"
#include "engine_abilities.h"
#include "engine_checkpoint.h"
#include "engine_compare_inside.h"
#include "engine_loader.h"
#include "engine_members_inside.h"
#include "engine_registers.h"
#include "engine_transfer.h"
#include "lsn_map.h"

#define NO_PLACE UINT32_MAX

struct waiter {        /* an open proposal or read */
    decree_done *done; /* NULL: the place is free */
    void *argument;
    uint64_t sequence;  /* proposals only */
    uint32_t next_free; /* reads only */
};

struct engine {
    struct decree_paxos *paxos;
    struct journal *journal;
    struct transport *transport;
    struct decree_machine machine;
    struct engine_hooks hooks;
    struct journal_sink journal_sink;
    struct transport_sink transport_sink;

    decree_node_id self;
    uint64_t incarnation;
    uint64_t now_ns, wake_at_ns;
    struct lsn_map lsns;
    decree_lsn persisted, persisted_seen; /* journal's lsns: as reported; as of the last turn */
    decree_lsn persisted_stepped;         /* core's lsn: reported to the core as durable */
    decree_lsn sync_asked;                /* core's lsn: the journal was asked to sync up to it */
    decree_lsn sync_wanted;               /* core's lsn: the engine itself waits for it */
    decree_lsn awaited;                   /* journal's lsn: the last that a sync was asked for */
    decree_slot applied;
    uint64_t vote_bytes_max;
    bool started, busy; /* busy: effects are borrowed, the core must not be stepped */
    bool stepped;       /* since the last take */
    bool full_reported; /* a request was refused, and none was accepted since */

    struct waiter *proposals; /* ring of proposals_max, a power of two */
    uint32_t proposals_max, proposals_open;
    struct waiter *reads; /* table of reads_max */
    uint32_t reads_max, reads_open, reads_free;

    struct engine_registers *registers;    /* NULL: no registers */
    struct engine_members *members;        /* NULL: they cannot change */
    struct engine_compare *compare;        /* NULL: it does not compare */
    bool has_checkpoint, needs_checkpoint; /* needs: a newcomer waits for the first one */
    struct engine_checkpoint checkpoint;
    uint64_t saved_bytes;    /* save_size() of the state in the latest checkpoint; 0: not known */
    uint64_t sized_ns;       /* when save_size() was last asked */
    uint64_t rests_until_ns; /* after a checkpoint */
    uint64_t command_ns;     /* when a record with a value was last appended */
    uint32_t save_refusals;  /* of save_begin(), in a row */
    struct engine_loader loader;
    struct engine_transfer transfer;
    decree_slot machine_slot; /* the machine was loaded with a state that has all slots up to it */
    uint32_t loading_peers;   /* members that can load a checkpoint, as a set; this one too */
    uint32_t asking_again;    /* peers that have asked for the same slots before, as a set */
    uint32_t peers;           /* all members */
    struct engine_abilities abilities;

    struct engine_counters counters;
    uint64_t round, round_sent_ns; /* of the last round of heartbeats */
    struct histogram round_trips[DECREE_MEMBERS_MAX];
};

/* Steps the core at the present time. Errors: as decree_paxos_step(). */
int engine_step(struct engine *engine, struct decree_event *event);

/* The same for events that cannot fail. */
void engine_step_surely(struct engine *engine, struct decree_event *event);

/* Queues a message, unless its receiver must not get it. Returns true if it did. */
bool engine_send(struct engine *engine, const struct peer_message *message);

/* Sends a message of the engine itself at once; fills in its sender. */
void engine_send_now(struct engine *engine, struct decree_message *message);

/* Sends bytes that only engines read, at once. They travel like a greeting, and their first byte is their kind
 * (enum note_kind in greeting.h). Every release ignores the kinds that it does not know. bytes is borrowed. */
void engine_send_note(struct engine *engine, decree_node_id to, struct decree_value *bytes);

/* Has the journal sync all that the core knows. Returns the lsn to wait for; 0: ask after the next take. */
decree_lsn engine_sync_decided(struct engine *engine);

bool engine_can_load(const struct engine *engine);

/* Returns true if this node has never promised or voted: its only records are those of its starts. */
bool engine_is_blank(const struct engine *engine);

/* Before the start: applies all decisions that were restored. */
void engine_apply_all_restored(struct engine *engine);

/* The member in a set, by its seat. */
uint32_t engine_member_bit(decree_node_id id);

/* Completes the proposals with LOST that the core has dropped, because a loaded state contains them. */
void engine_lose_dropped(struct engine *engine);

/* Applies a decision, and completes the proposal if it was made here. */
void engine_hand_out_decision(struct engine *engine, const struct decree_pvalue *decision);

#endif
