/* SPDX-License-Identifier: MIT */
/* demo_cluster.h -- runs three `decree serve` processes of this same program, in a temporary
 * folder.
 *
 * Each is a child process in a session of its own, so that a Ctrl-C in the terminal reaches only
 * the demo. Unless the cluster is to be kept, the children end with the demo, however it ends. Only
 * the main thread may call these functions.
 */
#ifndef DECREE_CMD_DEMO_CLUSTER_H
#define DECREE_CMD_DEMO_CLUSTER_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define DEMO_NODES 3u
#define DEMO_PATH_BYTES 512u
#define DEMO_FOLDER_PREFIX "decree-demo-"

struct demo_node {
    char name[8];
    char endpoint[32]; /* the address for clients */
    uint16_t client_port, peer_port;
    pid_t pid; /* 0: not running */
};

struct demo_cluster {
    char directory[DEMO_PATH_BYTES]; /* empty until the folder is made */
    char endpoints[160];
    bool keep;
    struct demo_node nodes[DEMO_NODES];
};

/* Returns the directory in which the demo makes its temporary folders. */
const char *demo_cluster_root(void);

/* Makes the folder, and chooses free ports. Returns 0 or a negative errno. */
[[nodiscard]] int demo_cluster_init(struct demo_cluster *cluster, bool keep);

/* Starts a node that is not running. Returns 0 or a negative errno. */
[[nodiscard]] int demo_node_start(struct demo_cluster *cluster, size_t index);

/* Sends SIGKILL to the node, and waits for its end. */
void demo_node_kill(struct demo_node *node);

/* Sends SIGTERM to the node, and waits for its end. Returns its exit status, or -1 if it had to be
 * killed after timeout_ms. */
[[nodiscard]] int demo_node_stop(struct demo_node *node, uint64_t timeout_ms);

/* Returns true if a node that should be running has ended by itself. */
bool demo_node_has_died(struct demo_node *node);

/* Prints the last lines of a node's log to stderr. */
void demo_node_print_log(const struct demo_cluster *cluster, size_t index);

/* Ends the nodes that still run. With remove_directory, it also deletes the folder. */
void demo_cluster_release(struct demo_cluster *cluster, bool remove_directory);

#endif
