/* SPDX-License-Identifier: MIT */
/* sim_cluster.h -- simulated nodes that replicate a log and serve registers. Each runs the shipped
 * engine, journal and codec, on a simulated network and disk. The engine has two protocol cores,
 * one for the log and one for the registers.
 *
 *     clients -> engine (cores) -> journal -> disk.h
 *                       |  \---> sim_machine.h or broadcasts.h, and the checkers, which observe
 *                       \-> codec -> network.h -> codec -> engine of another node
 *
 * A node is UP, DOWN, or FROZEN, as by SIGSTOP: then it does nothing, its clock runs, and messages
 * to it wait. A restart reads the journal and rebuilds the state machine.
 */
#ifndef DECREE_SIM_CLUSTER_H
#define DECREE_SIM_CLUSTER_H

#include "broadcasts.h"
#include "check_configurations.h"
#include "check_log.h"
#include "check_proposals.h"
#include "engine.h"
#include "sim_app.h"
#include "sim_journal.h"
#include "sim_machine.h"
#include "sim_member.h"
#include "sim_options.h"
#include "sim_state.h"
#include "sim_tally.h"
#include "sim_trace.h"
#include "sim_wire.h"

enum sim_node_state { SIM_NODE_DOWN = 1, SIM_NODE_UP, SIM_NODE_FROZEN };

struct sim_packet;
struct sim_cluster;

/* A sent message, with the set of its receivers. Messages of one turn that differ only in their
 * receiver are printed as one line of the trace. */
struct sim_sending {
    struct decree_message message;
    unsigned to; /* has a bit for each receiver */
};

#define SIM_SENDINGS_MAX 32u
#define SIM_TURN_EVENTS_MAX 8u

/* This is the size of a command without its padding. */
#define SIM_COMMAND_BYTES (SIM_MACHINE_COMMAND_BYTES + BROADCASTS_BYTES)
/* This is the size of a register's value without its padding. */
#define SIM_REGISTER_BYTES 8u

struct sim_node {
    struct sim_cluster *cluster;
    unsigned id;
    struct sim_member member;
    enum sim_node_state state;
    /* The last crash was a loss of power, so writes that were not synced may be gone. */
    bool power_lost;
    uint64_t life; /* This changes with each restart. Events of an earlier life are ignored. */
    struct disk *disk;
    struct disk *copy; /* a saved copy of the disk; see sim_member_copy() */
    struct sim_journal journal;
    struct transport transport;
    struct engine *engine;
    /* These are the versions of the state machine that the node's present program supports. An
     * application (sim_app.h) sets them when the node starts. */
    struct engine_versions versions;
    /* The node's program is too old for a version that the cluster may have agreed to. So the
     * node is allowed to end, or to refuse its start, for that reason. */
    bool may_be_unfit;
    struct sim_machine machine;
    struct sim_state history; /* the decisions so far, which the node saves in its checkpoints */
    /* After damage in the journal, a start opens a second engine. This is the last slot that the
     * first engine had replayed. */
    decree_slot replayed;
    struct sim_tally tally;
    struct prng prng;
    uint64_t turn_at_ns; /* the time of the next turn; UINT64_MAX: none is due */
    /* The times for which a turn of this node is scheduled. The last entry is the earliest. */
    uint64_t turn_events[SIM_TURN_EVENTS_MAX];
    unsigned turn_event_count;
    /* This counts how many turns in a row have asked for another turn without any delay. */
    unsigned restless_turns;
    /* The node's heartbeat interval and election timeout are multiplied by this factor, unless it
     * is 0. */
    unsigned slowness;
    uint64_t boot_ns, clock_offset_ns;
    uint64_t paused_ns; /* the sum of the calls of engine_pause() */
    int64_t clock_skew; /* in parts per million */
    /* These packets have arrived while the node was frozen. */
    struct sim_packet *waiting, **waiting_end;
    struct sim_sending sendings[SIM_SENDINGS_MAX];
    unsigned sending_count;
};

/* Hooks that let a fault strike right when a node does something. Each may be NULL. */
struct sim_watch {
    void *context;
    void (*on_trace)(void *context, struct sim_node *node, const struct decree_trace *trace);
    void (*on_send)(void *context, struct sim_node *node, const struct peer_message *message);
    /* The node sends a promise for a register. */
    void (*on_register_promise)(void *context, struct sim_node *node);
    /* The node begins a checkpoint, has completed one, or changes over to a loaded state. */
    void (*on_checkpoint)(void *context, struct sim_node *node);
    /* The node has loaded a peer's state, and its protocol core has moved to that slot. */
    void (*on_transfer)(void *context, struct sim_node *node);
    /* A node's engine reports an event. This happens only with the option `roster`, where the
     * engines manage their list of members, as in `decree serve`. */
    void (*on_event)(void *context, struct sim_node *node, const struct engine_event *event);
};

/* Hooks through which the interactive lab observes the nodes. Without the lab, they are all
 * zero. */
struct sim_observer {
    void *context;
    void (*on_trace)(void *context, struct sim_node *node, const struct decree_trace *trace);
    /* The node appends a record to its journal. If the node is still down, it is restoring the
     * record from the journal instead. */
    void (*on_record)(void *context, struct sim_node *node, const struct decree_record *record);
    /* Offers the observer the packet in cluster->wire.bytes. If this returns true, the observer
     * has taken the packet, and the network does not get it. */
    bool (*takes_packet)(void *context, struct sim_node *node, unsigned to,
                         const struct peer_message *message);
};

struct sim_cluster {
    struct world *world;
    const struct sim_options *options;
    struct verdict *verdict;
    struct sim_trace *trace;
    struct network network;
    struct sim_wire wire;
    unsigned node_count;
    struct sim_node nodes[SIM_NODES_MAX + 1]; /* by id; 0 is not used */
    struct agreement agreement;
    struct apply_order apply_order;
    struct exactly_once exactly_once;
    struct durability durability;
    struct ballots ballots;
    struct configurations configurations;
    struct broadcasts broadcasts;
    struct proposals proposals;
    uint64_t crashes, checkpoints, transfers, disk_errors, unfit_programs;
    /* This counts the messages in which nodes have copied registers to each other, during
     * changes of members and repairs. */
    uint64_t register_pages;
    struct sim_member_counts counts;
    bool has_spread; /* A node has passed a wrong state to another node in a checkpoint. */
    /* A node has loaded a checkpoint that lacks the checksum over the decided commands, by which
     * members compare their logs (struct command_sum). */
    bool has_lacked_sum;
    uint32_t cloned_seats; /* the seats of the members that have had a second run */
    struct sim_watch watch;
    struct sim_observer observer;
    struct roster roster; /* the latest roster that any node has applied */
};

/* Starts all nodes. The arguments are borrowed until the cluster is released. */
void sim_cluster_init(struct sim_cluster *cluster, struct world *world,
                      const struct sim_options *options, struct verdict *verdict,
                      struct sim_trace *trace);
void sim_cluster_release(struct sim_cluster *cluster);

struct sim_node *sim_cluster_node(struct sim_cluster *cluster, unsigned id);

/* Returns the number of the node that runs this member; 0: none. */
unsigned sim_cluster_node_of(const struct sim_cluster *cluster, decree_node_id member);

/* Returns a random one of those nodes in `set` that run a member. There must be at least one. */
unsigned sim_cluster_draw_used(const struct sim_cluster *cluster, unsigned set, struct prng *prng);

/* sim_node_init() leaves the node in the state DOWN. sim_node_receive() passes it a packet that has
 * arrived. Only sim_cluster.c calls these three functions. */
void sim_node_init(struct sim_node *node, struct sim_cluster *cluster, unsigned id);
void sim_node_release(struct sim_node *node);
void sim_node_receive(struct sim_node *node, unsigned from, const uint8_t *bytes, size_t size);

/*
 * Ends a node, frozen or not. With power_lost, its disk may lose writes that were not synced. A
 * node that is already down stays down, and any planned restart is cancelled.
 */
void sim_node_crash(struct sim_node *node, bool power_lost);

/* Starts a node that is down. If its disk fails, the node tries again by itself. */
void sim_node_restart(struct sim_node *node);

void sim_node_freeze(struct sim_node *node);
void sim_node_thaw(struct sim_node *node);

/*
 * These make a client's request. They return CLOSED if the node is down or frozen, or the engine's
 * error. `done` is never called before they return.
 */
[[nodiscard]] int sim_node_propose(struct sim_node *node, struct decree_value *value,
                                   decree_done *done, void *argument);
[[nodiscard]] int sim_node_read(struct sim_node *node, decree_done *done, void *argument);

/* Works like sim_node_propose() for an operation on registers. Its deadline is in the world's
 * time. */
[[nodiscard]] int sim_node_register(struct sim_node *node,
                                    const struct decree_register_request *request,
                                    decree_register_done *done, void *argument);

/*
 * Asks a node to hand the lead over to `to`, as an operator may ask any node at any time. Does
 * nothing if the node is down or frozen.
 */
void sim_node_hand_over(struct sim_node *node, unsigned to);

/* sim_node_campaign() makes the node begin phase 1, if it can. sim_node_wake() makes it check the
 * timers of its cores. The node must be up. */
void sim_node_campaign(struct sim_node *node);
void sim_node_wake(struct sim_node *node);

/* Asks a node to change the configuration to `members`. Configurations are numbered, and this
 * function sets the number members->epoch to one above the latest that the node knows. Does nothing
 * if the node is down or frozen. */
void sim_node_configure(struct sim_node *node, struct decree_members *members);

/* Asks a node for a change of the roster. The errors are those of sim_node_propose(). */
[[nodiscard]] int sim_node_change(struct sim_node *node, const struct roster_change *change,
                                  uint64_t timeout_ns, engine_changed *done, void *argument);

/* Returns the node's status, which is all zero if the node is not up. */
struct decree_status sim_node_status(const struct sim_node *node);

/* Returns the number of the leader's node if all nodes in `set` are up and agree on one leader,
 * which is in the set too. Otherwise it returns 0. `set` has a bit for each node. */
unsigned sim_cluster_leader(const struct sim_cluster *cluster, unsigned set);

/* Returns the node that leads in the highest ballot, whatever the others think, or 0. */
unsigned sim_cluster_top_leader(const struct sim_cluster *cluster);

/* Returns the set of all nodes. */
unsigned sim_cluster_everyone(const struct sim_cluster *cluster);

/* Returns the retransmission interval of the registers. */
uint64_t sim_cluster_retry_ns(const struct sim_cluster *cluster);

#endif
