/* SPDX-License-Identifier: MIT */
/* engine_members_inside.h -- the state behind engine_members.h; only the files of the engine include it. */
#ifndef DECREE_NODE_ENGINE_MEMBERS_INSIDE_H
#define DECREE_NODE_ENGINE_MEMBERS_INSIDE_H

#include "engine_marks.h"
#include "engine_members.h"
#include "greeting.h"

#define ENGINE_PEERS_MAX (2 * DECREE_MEMBERS_MAX)

/* In the field last of a heartbeat: the sender knows greetings. */
#define HEARTBEAT_GREETS 1u

enum peer_state {
    PEER_UNKNOWN = 1, /* it has not answered a greeting of this run */
    PEER_RECOGNISED,
    PEER_OLD_RELEASE, /* it sends heartbeats, but no greetings */
    PEER_FOREIGN,     /* it has another cluster's identity, or refuses this node's folder */
    PEER_EMPTIED      /* this node refuses its folder */
};

struct engine_peer {
    decree_node_id id;
    enum peer_state state;
    bool is_member;    /* otherwise a stranger ... */
    uint64_t until_ns; /* ... that is forgotten then */
    bool needs_answer;
    uint64_t heard_ns; /* 0: not since its port has refused a connection */
    uint64_t greeted_ns;
    uint64_t folder; /* from the roster, or else the first that it came with */
    decree_slot applied;
    struct greeting greeting; /* its last one; all zero but the contact before the first */
};

struct engine_follow {
    decree_slot asked; /* the first slot of the last request */
    uint32_t turn;     /* the index of the peer that it went to */
    uint32_t doublings;
    uint64_t again_ns;
    bool answered;
};

struct change_request;
struct engine_repair;

struct engine_members {
    struct engine_members_config config; /* without its pointers to structs */
    struct roster_contact contact;
    uint64_t heartbeat_ns, election_ns;
    struct prng prng;
    uint64_t run, started_ns;
    struct engine_marks marks;

    enum engine_fate fate;
    bool due;         /* the next turn has work here ... */
    uint64_t tick_ns; /* ... or the first one after this time */
    bool unsaved;     /* the standing has changed */
    bool new_roster;  /* the registers, the peers and the owner do not have the latest roster yet */
    bool new_peers;   /* the owner does not have the peers yet */
    bool has_news;    /* all peers get a greeting at once */
    uint64_t applied_epoch;
    struct membership applied; /* the members as the core knows them */
    decree_lsn applied_lsn;    /* a restart knows them too when this record is durable */
    decree_slot recent[2];     /* applied one and two samples ago: the measure of "caught up" */
    uint64_t sampled_ns;
    uint64_t moved_era;
    bool has_led;        /* in this run, before the first roster */
    bool registers_wait; /* they have no members until a peer has accepted this folder */

    uint64_t losses_reported; /* versions of registers */

    struct engine_follow follow;
    struct engine_repair *repair; /* NULL unless the node is in doubt or recovering */
    struct engine_recovery recovery;
    bool keeps_files; /* that were set aside: the node had diverged, and is repaired */
    struct change_request *requests; /* in order; the first is under way */
    bool proposing, reading;         /* for a change */
    bool took_effect;                /* the configuration that was decided last */

    uint32_t peer_count;
    struct engine_peer peers[ENGINE_PEERS_MAX];
    struct standing standing;
    struct roster scratch;
};

/* ---- engine_members.c ---- */

/* After both cores are open. Errors: NOMEM. */
int members_open(struct engine *engine, const struct engine_members_config *config);
void members_start(struct engine *engine);
void members_close(struct engine *engine);

/* Returns true if the message is for the cores or a transfer; else it was handled here, or dropped. */
bool members_receive(struct engine *engine, const struct peer_message *message);
bool members_may_send(const struct engine *engine, const struct peer_message *message);

/* A configuration is decided, with or without effect; and the core has loaded a checkpoint. */
void members_on_configuration(struct engine *engine, const struct decree_value *command);
void members_on_load(struct engine *engine);

/* The end of a turn. */
void members_turn(struct engine *engine);
uint64_t members_wake_at(const struct engine *engine);

/* A roster is decided. It becomes the latest one, unless that is later. */
void members_learn(struct engine *engine, const struct roster *roster);

/* Returns false while the core must stay silent: the node is a newcomer there, or in doubt. */
bool members_takes_part(const struct engine_members *members);

void members_report(const struct engine *engine, enum engine_event_type type, decree_node_id peer,
                    decree_slot slot);
void members_end(struct engine *engine, enum engine_fate fate, decree_node_id peer);

/* ---- engine_peers.c ---- */

/* NULL: unknown. */
struct engine_peer *peers_find(struct engine_members *members, decree_node_id id);

/* Adds a stranger. NULL: there are too many. */
struct engine_peer *peers_add_stranger(struct engine *engine, decree_node_id id);

/* Makes the peers those of the latest roster, and forgets strangers whose time is up. */
void peers_follow_roster(struct engine *engine);
void peers_tick(struct engine *engine);

/* Returns true if messages other than greetings may pass. peer may be NULL. */
bool peers_is_partner(const struct engine_members *members, const struct engine_peer *peer);

void peers_on_heartbeat(struct engine *engine, struct engine_peer *peer,
                        const struct decree_message *heartbeat);
void peers_on_unreachable(struct engine *engine, decree_node_id id);
struct roster_health peers_health(const struct engine *engine);

/* ---- engine_greet.c ---- */

void greet_on_message(struct engine *engine, const struct decree_message *message);
void greet_turn(struct engine *engine);

/* What this node would report of itself. */
void greet_describe(const struct engine *engine, struct greeting *ret_greeting);

/* ---- engine_follow.c ---- */

void follow_on_decision(struct engine *engine, const struct decree_message *message);
void follow_turn(struct engine *engine);

/* Returns true if the node must begin with a checkpoint instead of the log's first slot. */
bool follow_lacks_base(const struct engine_members *members, decree_node_id id, decree_slot slot);

/* ---- engine_change.c, engine_steward.c ---- */

void change_turn(struct engine *engine);
void change_close(struct engine *engine);

/* Makes scratch the beginning of the next roster: the latest, with an identity and with what members have
 * reported of themselves. Returns true if that alone is worth a change. */
bool steward_draft(struct engine *engine);

/* For the leader: returns true if a change is due, and then scratch has it. */
bool steward_next_step(struct engine *engine);

#endif
