/* SPDX-License-Identifier: MIT */
/* node_inside.h -- the functions of node.c for the other files of the public API. */
#ifndef DECREE_NODE_NODE_INSIDE_H
#define DECREE_NODE_NODE_INSIDE_H

#include <decree/node.h>

#include "program_kind.h"

/* Ends the node with DECREE_FATE_FAILED after its present turn. A machine calls this from
 * `apply` if it has no memory for a command. Until the node ends, the machine must ignore
 * commands, save nothing, and complete requests with LOST.
 *
 * The node is the one that runs on the calling thread. It is not an argument, because `apply`
 * may run before decree_node_open() has returned the node.
 */
void node_fail_for_memory(void);

/* Returns true if the caller is the node's loop thread. For a node without a thread, that is the
 * thread that has run it last. */
bool node_is_loop_thread(const struct decree_node *node);

void *node_machine_context(const struct decree_node *node);

/* Returns host_old_member(). */
decree_node_id node_old_member(const struct decree_node *node);

/* In a callback of the node, this updates the result of decree_node_machine_version(), which
 * otherwise changes at the end of a turn. Elsewhere it does nothing. */
void node_publish_version(struct decree_node *node);

struct node_members *node_members_of(struct decree_node *node);
struct node_watch *node_watch_of(struct decree_node *node);

/* Makes every export fail. A broadcast's state names the runs of its members, which a new cluster would count again. */
void node_refuse_exports(struct decree_node *node);

/* Opens the node of a log or a broadcast. The functions in options->members get their own context. */
[[nodiscard]] int node_open_for(struct decree_node **ret_node,
                                const struct decree_node_options *options,
                                enum program_kind program, void *members_context,
                                char **ret_error_text);

/* Works like decree_node_close(), but not for a group. It calls on_closing on the loop thread, when
 * the node refuses new requests but still exists. */
void node_close_with(struct decree_node *node, void (*on_closing)(void *context), void *context);

/* Returns `error`. Unless that is 0, the program gets a copy of `text`, or the usual text if it is empty. */
int node_report_error(int error, const char *text, char **ret_error_text);

struct cluster_spec;
struct host;
struct host_options;
struct host_owner_calls;

/* A group's node has no loop of its own. Through these hooks, the threads that all groups share
 * open its host and run its turns (host_carrier.h). */
struct node_carrier {
    /* Completes the options, and opens the host on the caller's thread. Errors: as host_open(). */
    int (*open)(void *group, struct host_options *options, struct host **ret_host,
                char *error_text);
    /* Begins to run the node's turns. */
    void (*run)(void *group, const struct host_owner_calls *calls, void *context);
    /* Waits until the host is closed, and frees the group. */
    void (*close)(void *group);
};

/* Works like decree_node_open(), for a group. The caller ensures that no other thread opens
 * the same group. `options` already includes the options of the process. The node takes
 * ownership of `group`, and closes it even if the open fails. `known` is the parsed
 * decree_groups_options.cluster, and must outlive the node. options->log gets log_context. */
[[nodiscard]] int node_open_in_group(struct decree_node **ret_node,
                                     const struct node_carrier *carrier, void *group,
                                     const struct cluster_spec *known,
                                     const struct decree_node_options *options, void *log_context,
                                     char **ret_error_text);

#endif
