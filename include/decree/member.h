/* SPDX-License-Identifier: MIT */
/* member.h -- a whole member without a thread, driven by your own event loop.
 *
 *     decree_member_open(&node, &options, &why);
 *     struct pollfd events[] = {{decree_member_fd(node), POLLIN}, ... your own ...};
 *
 *     for (;;) {
 *         poll(events, count, decree_member_run(node));
 *         ... serve your own descriptors; call decree_node_propose() ...
 *     }
 *     decree_node_close(node);
 *
 * The member is a node of node.h, with the same options, files and messages, and all functions of node.h work: reads,
 * registers, changes of members, hand-over, metrics. It catches up, saves its state and repairs itself as any other
 * does, and a cluster may mix both kinds. But apply and all completions run within decree_member_run(), on your
 * thread, so the state needs no lock. Where node.h says "the loop thread", that is yours.
 *
 * Network: with addresses in cluster, the member makes its own connections, and the one descriptor stands for all of
 * them. For your own transport (transport.h), pass what arrives to decree_transport_deliver(); send is called within
 * decree_member_run().
 *
 * Disk: the files in data_dir, or your own storage (storage.h). The member writes and syncs within
 * decree_member_run(), with one sync for all commands since the last call. If your loop must never wait for the disk,
 * set options.disk_threads: the journal and a machine of disk.h then have threads, and everything else stays on yours.
 *
 * Beyond that, only TLS and the lookup of a host name start threads, which end with their task.
 */
#ifndef DECREE_MEMBER_H
#define DECREE_MEMBER_H

#include <decree/node.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Works like decree_node_open(), but starts no thread. It blocks while it replays the
 * journal.
 *
 * If the data directory is new and the cluster has addresses, it also asks the peers about the
 * cluster, and waits up to half a second for silent ones. A member that joins cannot open
 * without an answer, so its peers must not be run by the calling thread.
 *
 * Close the node with decree_node_close(), which also runs the remaining completions.
 */
int decree_member_open(struct decree_node **ret_node, const struct decree_node_options *options,
                       char **ret_error_text);

/* Returns a descriptor that is readable while the member has work: a message, a request of any thread, the end of a
 * write. It stays the same until the node closes. Wait for it with poll(), select(), epoll or kqueue, but not
 * edge-triggered, and neither read nor close it. Errors: MISUSE for a node with a thread. */
int decree_member_fd(const struct decree_node *node);

/* Does the work that is due, and never waits for the network. Returns the milliseconds, from 0
 * to 1000, after which you must call it again, even if the descriptor is not readable. A call
 * without work is cheap. If you call it an election timeout too late, the peers treat this
 * member as failed until you do.
 *
 * Any thread may call this, but only one at a time. That thread must not call the blocking
 * functions, whose names end in _wait. Errors: MISUSE if the node has its own thread, or if
 * called from a callback.
 */
int decree_member_run(struct decree_node *node);

#ifdef __cplusplus
}
#endif

#endif
