/* SPDX-License-Identifier: MIT */
/* node_members.h -- passes the list of members, and requests to change it, between a node's loop
 * and the program's threads.
 *
 *     any thread                                        loop thread
 *     node_members_change:  parse, queue, wake  ------>  engine_change ... the completion
 *     node_members_copy  <----- the list, under a lock  <----- after each turn
 */
#ifndef DECREE_NODE_NODE_MEMBERS_H
#define DECREE_NODE_NODE_MEMBERS_H

#include "host.h"
#include "linked_list.h"

struct node_change;

/* This stands for a thread that blocks in a function of node_wait.c. */
struct node_sleeper {
    struct list_link link;
    uv_cond_t woken;
};

/* This lists the threads that block in node_wait.c. While `lock` is held, no other lock is taken,
 * and no callback runs. */
struct node_waits {
    uv_mutex_t lock;
    struct list_link sleepers;
    bool is_changing;      /* A change of members is under way, or this node is not in the list. */
    atomic_bool are_ended; /* decree_node_end_waits() sets this. */
};

struct node_members {
    struct decree_member_options options;
    void *context;                      /* of the functions in `options` */
    struct decree_transport *transport; /* the program's own transport, or NULL */
    /* For a node in a group (groups.c), this is the parsed decree_groups_options.cluster. Otherwise
     * it is NULL. */
    const struct cluster_spec *known;
    struct host *host; /* NULL while the node opens or closes */
    uv_async_t wake;
    /* A node in a group (groups.c) has no event loop, so it is woken through this carrier instead
     * of `wake`. */
    struct host_carrier *carrier;
    /* For a group, this is the highest slot that was decided when the members' progress was last
     * copied into `list`. */
    decree_slot decided;
    /* A busy node in a group (groups.c) does not copy the members' progress into `list` again
     * before this time. */
    uint64_t progress_ns;
    atomic_bool has_ended; /* the node takes no more changes */
    /* This is 0 until the node ends. It is set once, after fate_errno and fate_text. */
    _Atomic enum decree_fate fate;
    int fate_errno;
    const char *fate_text; /* belongs to the host */
    struct node_waits waits;
    uv_mutex_t lock;
    /* The lock guards the following fields. The loop thread reads the list without it. */
    struct decree_member_list list;
    /* This has the newest machine version that each listed member can run. It is updated after each
     * turn. */
    struct {
        decree_node_id id;
        uint32_t newest;
    } versions[DECREE_MEMBERS_MAX];
    /* These requests to change the members are not completed yet. The oldest is first. */
    struct node_change *changes;
};

/* Initialises the struct, and sets the callbacks for members in host_options. Errors: NOMEM. */
[[nodiscard]] int node_members_init(struct node_members *members,
                                    const struct decree_node_options *options,
                                    struct host_options *host_options);
void node_members_release(struct node_members *members);

/* The loop thread calls the first function after host_open(), the second after each turn, and the
 * third before host_close(). The loop must already have an async handle. */
void node_members_start(struct node_members *members, uv_loop_t *loop, struct host *host);
void node_members_turn(struct node_members *members);
void node_members_stop(struct node_members *members);

/* Updates the list of members at once, instead of after the turn. Call it on the loop thread. */
void node_members_publish(void *context);

/* Wakes all threads that block in node_wait.c, so that they check their conditions again. */
void node_waits_wake(struct node_waits *waits);

/* Passes the queued changes of members to the engine. A group, which has no loop, calls this when a
 * request has woken it. */
void node_members_on_call(struct node_members *members);

/* Returns true if the program's transport carries only the founders. */
bool node_members_are_fixed(const struct node_members *members);

/* Implements decree_node_member_version(). */
uint32_t node_members_version(struct node_members *members, decree_node_id id);

/* These implement decree_node_members() and decree_node_change(). */
void node_members_copy(struct node_members *members, struct decree_member_list *ret_list);
[[nodiscard]] int node_members_change(struct node_members *members,
                                      const struct decree_change *given, decree_change_done *done,
                                      void *argument);

#endif
