/* SPDX-License-Identifier: MIT */
/* etcd_members.h -- runs the real store and etcd's services on the simulated nodes (sim_app.h).
 * An arrow means "calls":
 *
 *     clients -> etcd.h -> kv_backend.h -> engine -> sim_state.h and the log's checkers
 *                  |                         \-> the store, the model and etcd_checks.h
 *                  \-> etcd_fakes.h
 *
 * A checkpoint has three parts: the size of the simulator's own state (8 bytes), that state, and
 * the image of the store.
 *
 * Each start of a member draws small limits at random. So even with a few keys, work takes several
 * turns, answers wait in buffers for their readers (spool.h), and streams reach their limit of
 * unsent bytes.
 */
#ifndef DECREE_SIM_ETCD_MEMBERS_H
#define DECREE_SIM_ETCD_MEMBERS_H

#include "admin.h"
#include "client_budget.h"
#include "etcd_checks.h"
#include "joint_exchange.h"
#include "kv_backend.h"
#include "memory_budget.h"
#include "sim_cluster.h"
#include "sim_node_inside.h"
#include "sim_slabs.h"
#include "slab_folder.h"

#define ETCD_ROTTEN_FILES_MAX 16u

/* The slab files that a fault has damaged, and that a start may still need. */
struct rotten_files {
    uint64_t numbers[ETCD_ROTTEN_FILES_MAX];
    unsigned count;
};

struct etcd_member {
    struct etcd_members *members;
    struct sim_node *node;
    struct prng prng;
    /* The offset of the member's wall clock. It stays the same across restarts. */
    int64_t wall_offset_ms;
    struct rotten_files rotten;
    /* The highest term that a client could have got from this node, and from which member. */
    uint64_t term;
    decree_node_id term_owner;
    /* The following fields last until the next restart. */
    bool began_rotten;
    struct etcd *etcd; /* NULL: the node is down */
    struct kv_backend backend;
    struct joint_exchange joint;
    /* This field and the next two are used only with the option slab_bytes. */
    struct sim_slabs slabs;
    struct slab_folder folder;
    uint64_t slab_job_ms[2]; /* when the first job of each worker runs; 0: it has none */
    /* These are the backend's functions, except that commands are wrapped in the format of
     * sim_machine.h. */
    struct backend_ops ops;
    const struct backend_ops *own_ops;
    struct member_memory memory;
    struct client_budget *budget; /* NULL unless the memory for watches is short */
    struct decree_status status;
    uint64_t leader_changes;
    /* The number (epoch) of the list of members for which kv_backend_follow_roster() was last
     * called. */
    uint64_t epoch;
    struct list_link jobs;
    uint64_t job_ms; /* when the first of `jobs` ends */
    /* This is the longest time between two slices of work. Commands may arrive in between. */
    uint64_t turn_ns;
    /* The number of commands that the member's store has applied. It is an index into
     * model.steps. */
    size_t step;
    size_t turn_step; /* the value of `step` in the member's last turn */
    /* The lessor (lessor.h), which keeps the time of leases, proves by a linearizable read that its
     * member still leads. This is the callback of that read. */
    decree_done *on_proof;
    size_t fragment_bytes; /* 0: the default */
    bool is_busy;          /* Its last turn has left work undone. */
    /* The member is to reload its store, at a moment when its watches are busy; see
     * etcd_member_try_reload(). */
    bool reloads;
    char name[4];
    bool is_stopping, is_halted;
};

struct etcd_members {
    struct sim_app app;
    struct sim_cluster *cluster;
    const struct sim_options *options;
    struct etcd_checks *checks;
    /* Knows whether the cluster would survive the loss of a member's data. It is NULL until
     * etcd_members_disturb() starts the faults. */
    const struct admin *admin;
    struct prng prng;
    struct etcd_member all[SIM_NODES_MAX + 1]; /* by node */
    uint64_t commands;                         /* the number of commands proposed so far */
    bool has_jwts, are_healed;
    /* Members usually draw tiny limits for their work in one turn. If this is set, those that start
     * get normal limits. Drills set it, because they may use a thousand keys. Tiny limits would
     * then need so many turns in a row that the simulator would report a busy loop. */
    bool has_usual_turns;
    /* If this is not NULL, a member that starts gives root this password hash. */
    const char *root_hash;
    /* This is called when a member's services have no work left after a turn, such as events to
     * send to watchers. `revision` is that of the member's store. */
    void (*on_rest)(void *context, unsigned node, int64_t revision);
    /* This is called when a member has applied commands, and its services have not seen them
     * yet. */
    void (*on_steps)(void *context, unsigned node);
    /* This is called when renewing the lease at this node is likely to cause a race. That is so
     * when the lease's time is up at the leader, or when the node proposes the lease's expiry or
     * a lease checkpoint. It is also called with `lease` 0, when the node has lost the lead and
     * does not know it yet. */
    void (*on_chance)(void *context, unsigned node, int64_t lease);
    void *context;
};

/* Call this before the cluster is initialised. The cluster's options must name members->app as
 * their application. `cluster`, `options` and `checks` are borrowed. */
void etcd_members_init(struct etcd_members *members, struct sim_cluster *cluster,
                       const struct sim_options *options, struct etcd_checks *checks);

static inline bool etcd_member_serves(const struct etcd_member *member)
{
    return member->node != NULL && member->node->state == SIM_NODE_UP &&
           member->backend.node.context != NULL && !member->is_stopping &&
           member->node->member.fate == ENGINE_FATE_NONE &&
           member->backend.base.role != BACKEND_GONE;
}

/* Schedules a turn, because a client has given the member something to do. */
static inline void etcd_member_wake(struct etcd_member *member)
{
    sim_node_turn_soon(member->node);
}

static inline uint64_t member_now(const struct etcd_member *member)
{
    return member->members->cluster->world->now_ns;
}

/* ---- etcd_slabs.c ---- */

/* Opens the member's slab files, with small random limits. Returns NULL if the run has no slab
 * files. */
struct slab_folder *etcd_slabs_open(struct etcd_member *member);

/* Lets the store check a part of its slab files, and runs their jobs that are due. Returns the time
 * of the next job. */
uint64_t etcd_slabs_turn(struct etcd_member *member, uint64_t now_ms);

/* Fails the run if the store has found damage that no fault can have made. */
void etcd_slabs_check(struct etcd_member *member);

/* Ends the work on slab files as a crash would, perhaps in the midst of a job. */
void etcd_slabs_halt(struct etcd_member *member);

/* ---- etcd_faults.c ---- */

/* The first function starts the faults that only these members have: jumps of the wall clock,
 * orderly stops, reloads of the store, and deposed leaders. The second function ends these
 * faults. */
void etcd_members_disturb(struct etcd_members *members, const struct admin *admin);
void etcd_members_heal(struct etcd_members *members);

/* Cuts the member off for a while, and lets another member campaign at once. Does nothing if the
 * option `depose` is off, or the faults have ended. */
void etcd_member_depose(struct etcd_member *member);

/* May replace the member's store by a saved and reloaded copy, as loading a peer's checkpoint
 * would. It prefers moments when the member's watches lag. While `reloads` is set, call this
 * before each turn of the member's services. */
void etcd_member_try_reload(struct etcd_member *member);

#endif
