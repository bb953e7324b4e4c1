/* SPDX-License-Identifier: MIT */
/* groups.h -- many clusters in one process, on one port, one set of threads and shared syncs.
 *
 *     struct decree_groups_options process = {
 *         .name = "n1",
 *         .cluster = "n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003",
 *         .data_dir = "./n1",
 *     };
 *     decree_groups_open(&groups, &process, NULL);
 *
 *     struct decree_node_options options = {.machine = {.context = &shard, .apply = apply, .digest = digest}};
 *     decree_group_open(&node, groups, "shard-7", &options, NULL);
 *     decree_node_propose(node, "+1", 2, done, NULL);
 *
 * A group is a node of node.h, with its own members, leader, log and machine. All functions of node.h
 * work on it, except decree_node_spin(). Each process opens the group under the same name, at any time.
 *
 * FOUNDERS. A process takes part in a new group only after it has met each of the group's founders. Any
 * contact since its data_dir was made counts. So a lost disk never founds a group a second time.
 *
 * THREADS. Where node.h says "the loop thread", a group uses one of the shared threads, and not always the
 * same one. During decree_group_open(), it uses the caller's thread. The callbacks of one group never run at
 * the same time, but those of different groups may. A slow callback delays the other groups by about 10 ms;
 * then another thread takes over their work.
 *
 * SLEEP. A group without requests falls asleep after an election timeout, and then costs no messages and no
 * CPU time. Its next request wakes it, and no election is needed. It also wakes for its machine's wake_at, and
 * when the process of one of its members fails. After such a failure, and after an open, idle groups wake in batches of about 100.
 *
 * LEADERS spread evenly over the processes by themselves. But a leader that you have chosen, with
 * decree_node_hand_over() or with the option lead, stays until it fails or its group is closed.
 *
 * FATES. A group that has ended must be closed with decree_node_close(). The next step depends on its fate:
 *
 *     OUTDATED, DIVERGED    Open it again, with an empty machine. It repairs itself, also after the loss of a disk.
 *     FAILED                Open it again, with an empty machine. If the disk has failed a sync, all groups have ended:
 *                           first call decree_groups_close() and decree_groups_open().
 *     UNFIT                 Open it with a program that can run the machine's version; see machine.h.
 *     REMOVED               Delete it with decree_group_remove().
 *     EMPTIED               The process has lost its disk. Replace this member at a peer, and open the group with join.
 *     FOREIGN, SUPERSEDED   Do not open it again. The text of the fate says which data to give up.
 */
#ifndef DECREE_GROUPS_H
#define DECREE_GROUPS_H

#include <decree/node.h>

#ifdef __cplusplus
extern "C" {
#endif

struct decree_groups;

struct decree_groups_options { /* strings and structs are copied; 0 and NULL mean the default */
    /* The name of this process, and of its member in each group. The default is the first name in
     * cluster. */
    const char *name;
    /* The addresses of this process and of others, as "name=host:port,...". A group can refer to
     * these processes by name alone. They are also the default members of a new group. Default:
     * "n1", a process without a network. */
    const char *cluster;
    const char *cluster_token; /* processes with another token are refused; default "decree" */
    const char *data_dir;      /* required; created if missing */
    const char *network;       /* "tcp", "http" or "grpc"; default tcp */
    const char *listen;        /* the address to listen on; see decree_node_options */
    struct decree_hub *hub;    /* a network in memory, instead of sockets */
    const struct decree_tls_options *tls;
    /* These times apply to all groups, and must be the same at all processes. The defaults are 100
     * and 1000. */
    uint32_t heartbeat_ms, election_ms;
    enum decree_log_level log_level; /* default: WARN */
    /* Receives log lines, on any thread; NULL: standard error. Those of a group have its name. */
    void (*log)(void *context, enum decree_log_level level, const char *line);
    void *context; /* of log */
};

/* Locks the data directory, listens, and starts the threads. No group runs yet. ret_error_text and the
 * errors are those of decree_node_open(). A full disk is no error if the directory has been used before,
 * so you can list and remove groups. */
int decree_groups_open(struct decree_groups **ret_groups,
                       const struct decree_groups_options *options, char **ret_error_text);

/* Opens the group, and first creates it if this process does not have it. name has up to 64 bytes: letters of
 * any script, digits and - _ . : @ + /. Blocks while it replays the group into the machine, but the other
 * groups continue. Any thread may call this, and several threads open many groups faster than one.
 *
 * After a crash during the first open, the group exists with its members, or not at all.
 *
 * Some options differ from those of a node:
 *
 *     cluster         Lists the founders, in the same order at each of them. A founder that is in
 *                     decree_groups_options.cluster needs no address. With NULL, an existing group takes its
 *                     members from disk, and a new group takes all of decree_groups_options.cluster.
 *     cluster_token   Defaults to the token on disk, or else to that of the process; see decree_group_remove().
 *     journal_bytes   Defaults to 8 MiB, or to the size of the state if that is more.
 *
 * Leave these options empty, because they belong to the process: name, data_dir, network, hub, transport, tls,
 * heartbeat_ms, election_ms, listen and storage. A group has neither metrics_listen nor a socket for commands.
 *
 * To join a group after a change has added this process, set members.join. Also set cluster_token, if the group has
 * its own. options.cluster then only says whom to ask: list this process and at least one running member, in any
 * order. With NULL, all of decree_groups_options.cluster are asked. The open waits up to 4 s for an answer, and takes
 * the members and quorums from it. Later opens ignore join. On a hub, set members.join_as instead, as for a node.
 *
 * decree_node_close() closes the group, and keeps its data. Errors: those of decree_node_open(); CONFLICT:
 * the group is open; FULL: the disk is too full to store the records that remain from when this group, or
 * another, was last open; try again when there is room.
 */
int decree_group_open(struct decree_node **ret_node, struct decree_groups *groups, const char *name,
                      const struct decree_node_options *options, char **ret_error_text);

/* Deletes the data of a closed group from this process. To end a group, do that at all its
 * members. To leave a group that continues, first remove this member with decree_node_change().
 *
 * If you create a group under the same name again, it has none of the old data, and it ignores
 * processes that still have the old group. But it may join any later group of that name that the
 * peers have created meanwhile. To prevent that, give each new group its own cluster_token, of
 * up to 64 bytes. An open then fails with IDENTITY if the group on disk has another token.
 *
 * Errors: NOT_FOUND, INVALID, CONFLICT, CORRUPT, IO, NOMEM.
 */
int decree_group_remove(struct decree_groups *groups, const char *name, char **ret_error_text);

/* Works like decree_node_recover(), for a closed group. Errors: those of that function, INVALID,
 * CONFLICT, FULL. */
int decree_group_recover(struct decree_groups *groups, const char *name,
                         struct decree_recovery *ret_recovery, char **ret_error_text);

/* Calls each() with the name of every group that this process has on disk, open or not, in the order of
 * strcmp(). each() runs on the caller's thread, and may open or remove groups. If it returns anything but
 * 0, the list ends with that result. Errors: IO, NOMEM. */
int decree_groups_list(struct decree_groups *groups, int (*each)(void *context, const char *name),
                       void *context);

struct decree_groups_metrics {
    /* The numbers of groups that are open now, and that are not asleep. */
    uint64_t open, awake;
    /* The syncs of the shared journal since the open, and its size. Both may be a heartbeat old. */
    uint64_t syncs, journal_bytes;
};

/* Fills in the metrics. Any thread may call this. */
void decree_groups_measure(struct decree_groups *groups, struct decree_groups_metrics *ret_metrics);

/* Closes the groups that are still open, as decree_node_close() does, and frees all. Do not call this from
 * a callback. The caller ensures that no other call for these groups runs at the same time or later. NULL is
 * allowed. */
void decree_groups_close(struct decree_groups *groups);

#ifdef __cplusplus
}
#endif

#endif
