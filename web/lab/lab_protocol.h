/* SPDX-License-Identifier: MIT */
/* lab_protocol.h -- the interface between the lab and a simulated cluster.
 *
 * The cluster owns a world, a network and nodes. The lab drives that world, performs the actions on
 * links and messages, and reports them. It adds no event to the world and draws no random number
 * until the player acts, so a seed of `decree sim` keeps its digest.
 */
#ifndef DECREE_LAB_LAB_PROTOCOL_H
#define DECREE_LAB_LAB_PROTOCOL_H

#include "lab_events.h"
#include "lab_script.h"
#include "network.h"

/* In a calm cluster, a message and a sync take these times, plus a random part of up to their
 * SPREAD. */
#define LAB_DELAY_NS (9 * SIM_MILLISECOND)
#define LAB_DELAY_SPREAD_NS (2 * SIM_MILLISECOND)
#define LAB_SYNC_NS (2800 * SIM_MICROSECOND)
#define LAB_SYNC_SPREAD_NS (400 * SIM_MICROSECOND)

struct lab_protocol {
    /* Returns the cluster, or NULL after lab_report_refused(). setup outlives the cluster. */
    void *(*open)(struct lab *lab, const struct lab_setup *setup);

    /* Runs the whole simulation. It is set only for a cluster that calls world_run_until() itself,
     * and so cannot pause. The lab acts from inside those calls. At the time that lab_run() was
     * asked for, it stops the world, and ignores all later reports. It closes the cluster after
     * each play, and opens a new one for the next lab_run(). */
    void (*play)(void *cluster);

    /* Performs an action on a node. Returns NULL, or the reason for a refusal. The lab has checked
     * that the node exists, and its last reported state: it is up for propose, read, timeout and
     * freeze, not down for crash, down for restart, and frozen for thaw. */
    const char *(*act)(void *cluster, const struct lab_action *action);

    /* Reports the members and the nodes that may have changed. The lab calls it before the world's
     * first event, and after each event and action. */
    void (*observe)(void *cluster);

    /* Describes a packet that is being sent or duplicated. message is all zero before. */
    void (*describe)(void *cluster, unsigned from, unsigned to, const uint8_t *bytes, size_t size,
                     struct lab_message *message);

    void (*close)(void *cluster);
};

extern const struct lab_protocol lab_synod_protocol;
extern const struct lab_protocol lab_cluster_protocol; /* "log" and "register" */
extern const struct lab_protocol lab_sim_protocol;

/* Gives the network and its world to the lab. A cluster calls it once, in open or else in play.
 * Earlier packets are not shown; later ones wait until open has returned. Except for "sim", it
 * gives the network the delays of a calm cluster. The world may be released as soon as it runs no
 * more. */
void lab_attach(struct lab *lab, struct network *network);

/* Returns true if a message with this topic is held. */
bool lab_holds(const struct lab *lab, uint64_t topic);

/* Returns true if the lab has performed an action. */
bool lab_has_acted(const struct lab *lab);

#endif
