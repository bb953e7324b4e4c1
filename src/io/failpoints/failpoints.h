/* SPDX-License-Identifier: MIT */
/* failpoints.h -- points at which a node can be made to stop as if its power was cut.
 *
 *     core --> engine --> [failpoints] --> transport        p1a p1b p2a p2b decision
 *                         [failpoints] --> files            journal-write journal-sync
 *
 * A point is armed to fire before or after its step. When the node next reaches it, the process
 * kills itself, and nothing is flushed, closed or answered. A point that sends messages may name
 * receivers. Then only those get their messages before the process ends. So a test can produce the
 * hardest case for the protocol: a message that has reached only some members.
 *
 * Failpoints wrap the node's transport and files, so a node without them runs none of this code.
 *
 * A node sends no messages to itself. Its own promise counts as given when its first p1a is about
 * to leave, and its own vote once it is on disk. A leader usually announces decisions late, within
 * other messages. The point "decision" fires as soon as the leader knows a decision, before its own
 * client is answered. The point then sends the decision to the named receivers.
 *
 * Everything runs on the loop's thread, except that the journal's thread passes the journal's
 * points.
 */
#ifndef DECREE_NODE_FAILPOINTS_H
#define DECREE_NODE_FAILPOINTS_H

#include "fs.h"
#include "logger.h"
#include "transport.h"

/* The table of failpoints. Each row is X(name, text, whether the point sends messages, help). */
#define FAILPOINT_TABLE(X)                                                               \
    X(P1A, "p1a", true, "asks for promises: phase 1 of its own ballot")                  \
    X(P1B, "p1b", true, "answers a p1a with its promise")                                \
    X(P2A, "p2a", true, "asks for votes: phase 2")                                       \
    X(P2B, "p2b", true, "answers a p2a with its vote")                                   \
    X(DECISION, "decision", true, "has a decision, and sends it")                        \
    X(JOURNAL_WRITE, "journal-write", false, "writes a batch of records to its journal") \
    X(JOURNAL_SYNC, "journal-sync", false, "syncs its journal")

enum failpoint {
    FAILPOINT_NONE = 0,
#define FAILPOINT_ENUM(name, text, sends, help) FAILPOINT_##name,
    FAILPOINT_TABLE(FAILPOINT_ENUM)
#undef FAILPOINT_ENUM
        FAILPOINTS
};

enum failpoint_when { FAILPOINT_NEVER = 0, FAILPOINT_BEFORE, FAILPOINT_AFTER };

#define FAILPOINT_TO_ALL UINT32_MAX

struct failpoints;

struct failpoints_options {
    decree_node_id self;
    uint32_t member_count;
    const char *name;            /* for log lines; borrowed */
    const struct logger *logger; /* borrowed; may be NULL */
    /* If set, this is called instead of SIGKILL, on any thread. It is for tests. Afterwards no
     * message or write is let through. */
    void (*die)(void *context, enum failpoint point, enum failpoint_when when);
    void *die_context;
};

/* Creates the failpoints of a node, with none armed. Errors: NOMEM. */
[[nodiscard]] int failpoints_new(struct failpoints **ret_failpoints,
                                 const struct failpoints_options *options);

/* Frees the failpoints. Call this after the node is closed. NULL is allowed. */
void failpoints_free(struct failpoints *failpoints);

/* Arms a point, and replaces its earlier setting. `receivers` has the bit 1 << (id - 1) for each
 * member. It is ignored unless `when` is AFTER and the point sends messages. */
void failpoints_arm(struct failpoints *failpoints, enum failpoint point, enum failpoint_when when,
                    uint32_t receivers);
void failpoints_disarm(struct failpoints *failpoints, enum failpoint point);

/* Returns whether the failpoint fires BEFORE or AFTER its step, or NEVER if it is not armed.
 * ret_receivers may be NULL. */
enum failpoint_when failpoints_armed(const struct failpoints *failpoints, enum failpoint point,
                                     uint32_t *ret_receivers);

/* Returns true if each member in `receivers`, except this node, has answered a heartbeat since it
 * was last unreachable. A message to them then leaves this process at once. Otherwise it might
 * still be queued when the process dies. */
bool failpoints_reaches(const struct failpoints *failpoints, uint32_t receivers);

/* A fault that a test injects into the store's next command, at this member only. */
enum failpoint_harm {
    FAILPOINT_SKIP = 1, /* the command is treated as unknown */
    FAILPOINT_FLIP      /* a bit flips in the value that the command has put */
};

/* failpoints_plan_harm() plans a fault for the store's next command. failpoints_take_harm() returns
 * the planned fault once, and 0 afterwards. */
void failpoints_plan_harm(struct failpoints *failpoints, enum failpoint_harm harm);
enum failpoint_harm failpoints_take_harm(struct failpoints *failpoints);

/* Logs a line, and kills the process at once. */
void failpoints_crash(struct failpoints *failpoints);

/* These look up the table of points. failpoint_find() returns NONE for an unknown name. The texts
 * are static. */
enum failpoint failpoint_find(const char *text);
const char *failpoint_name(enum failpoint point);
const char *failpoint_help(enum failpoint point);
bool failpoint_sends(enum failpoint point);

/* ---- for the host, which assembles a node ---- */

/* Returns the system's file operations with the journal's points added. They are valid until
 * failpoints_free(). */
struct fs *failpoints_fs(struct failpoints *failpoints);

/* Wraps a transport, so that outgoing messages pass the points. Call it only once. status() returns
 * the state of the protocol core. */
struct transport *failpoints_transport(struct failpoints *failpoints, struct transport *transport,
                                       void (*status)(void *context,
                                                      struct decree_status *ret_status),
                                       void *status_context);

/* Wraps the receiver of incoming messages (the sink), to note which peers answer heartbeats. `sink`
 * is copied. */
struct transport_sink failpoints_sink(struct failpoints *failpoints,
                                      const struct transport_sink *sink);

/* Fires the failpoints that are due when this slot is decided. Call this from the engine's hook
 * on_decision. */
void failpoints_on_decision(struct failpoints *failpoints, decree_slot slot);

#endif
