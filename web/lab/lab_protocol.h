/* SPDX-License-Identifier: MIT */
/* lab_protocol.h -- the interface between the lab and a simulated cluster.
 *
 * The cluster owns a world, a network and nodes. The lab drives that world, performs the actions
 * on links and messages, and reports them. Until the player acts, the lab adds no event to the
 * world and draws no random number. So a seed gives the same run here as in `decree sim`.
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

    /* Runs the whole simulation. It is set only for a cluster that calls world_run_until()
     * itself, and so cannot pause.
     *
     * The lab performs its actions from inside those calls. When the time that was passed to
     * lab_run() is reached, the lab stops the world, and ignores all later reports. The lab
     * closes the cluster after each play(), and opens a new one for the next lab_run().
     */
    void (*play)(void *cluster);

    /* Performs an action on a node. Returns NULL, or the reason for a refusal. The lab has already
     * checked that the node exists, and that its last reported state fits the action:
     *
     *     propose, read, timeout, freeze   the node is up
     *     crash                            the node is not down
     *     restart                          the node is down
     *     thaw                             the node is frozen
     */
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

/* Gives the network and its world to the lab. A cluster calls this once, either in open() or in
 * play(). Packets that were sent before the call are not shown. Later packets wait until open()
 * has returned.
 *
 * Unless the protocol is "sim", this also gives the network the delays of a calm cluster. The
 * cluster may release the world as soon as the world no longer runs.
 */
void lab_attach(struct lab *lab, struct network *network);

/* Returns true if a message with this topic is held. */
bool lab_holds(const struct lab *lab, uint64_t topic);

/* Returns true if the lab has performed an action. */
bool lab_has_acted(const struct lab *lab);

/* Returns true if the lab's checker has seen two values in one instance. */
bool lab_has_conflict(const struct lab *lab);

#endif
