/* SPDX-License-Identifier: MIT */
/* synod_host.h -- one synod on a libuv loop, with a real clock, disk and network.
 *
 *     sockets, timer, journal thread --> the callbacks of one iteration of the loop --> one turn
 *
 *     turn:  journal_thread_poll               what has become durable
 *            propose, ask                      when their time has come
 *            take -> journal, transport        a record; messages
 *            observer                          what happened, for people
 *
 * A uv_prepare handle runs the turn once, after all callbacks of an iteration. A node may have
 * missed the decision, so it asks the others for it at its start, and repeats that until it knows
 * the value. Everything runs on the loop's thread, which must ignore or block SIGPIPE.
 */
#ifndef DECREE_NODE_SYNOD_HOST_H
#define DECREE_NODE_SYNOD_HOST_H

#include <uv.h>

#include <decree/synod.h>

#include "fs.h"
#include "logger.h"
#include "peer_network.h"
#include "synod_spec.h"

#define SYNOD_VALUE_BYTES_MAX (1u << 20)

/* The steps of a synod that the observer is told about, as X(name, text). The comments refer to the
 * fields of struct synod_happening. `peer` is the other node, or 0. */
#define SYNOD_HAPPENING_TABLE(X)                                                                   \
    X(RESTORED, "restored")     /* Read from disk: the promised `ballot`, `voted` and `value`. */  \
    X(PROPOSING, "propose")     /* The time has come to propose `value`. */                        \
    X(PREPARING, "prepare")     /* This node asks the others to promise its new `ballot`. */       \
    X(PROMISE_HEARD, "promise") /* `peer` has promised; `voted` and `value` are its last vote. */  \
    X(PROMISE_GIVEN, "promise") /* This node has promised `peer`, and sent its last vote. */       \
    X(ACCEPTING, "accept")      /* A quorum has promised; this node asks for votes for `value`. */ \
    X(VOTE_HEARD, "vote")       /* `peer` has voted in this node's ballot. */                      \
    X(VOTE_GIVEN, "vote")       /* This node has voted for `value` in the ballot of `peer`. */     \
    X(REFUSAL_HEARD, "refuse")  /* `peer` refuses, because it has promised the higher `ballot`. */ \
    X(REFUSAL_GIVEN, "refuse")  /* This node refuses `peer`; it has promised a higher `ballot`. */ \
    X(CHOSEN, "chosen")         /* `value` is chosen; `peer` reported that, unless it is 0. */     \
    X(TOLD, "told")             /* Every node has the chosen value on disk. */

enum synod_happening_type {
    SYNOD_HAPPENING_NONE = 0,
#define SYNOD_HAPPENING_ENUM(name, text) SYNOD_##name,
    SYNOD_HAPPENING_TABLE(SYNOD_HAPPENING_ENUM)
#undef SYNOD_HAPPENING_ENUM
};

/* One step of a synod. The observer borrows the struct for the duration of its call. */
struct synod_happening {
    enum synod_happening_type type;
    decree_node_id peer;
    struct decree_ballot ballot, voted;
    const struct decree_value *value;
    bool decided;
};

struct synod_host;

struct synod_host_options { /* The host copies these options, but only borrows `fs` and `logger`. */
    struct synod_spec spec;
    enum peer_network kind;
    struct tls_policy tls; /* The owner reloads the TLS context when necessary. */
    const char *data_dir;  /* The directory and its parents are created if they are missing. */
    /* This is the value to propose, to which the host takes a reference. If it is NULL, the node
     * proposes no value of its own. */
    struct decree_value *first;
    /* The node proposes after this delay, unless it knows the chosen value by then. */
    uint64_t propose_after_ns;
    struct fs *fs; /* NULL: the operating system's files */
    const struct logger *logger;
    /* This is called when the journal has failed, as in host.h. It gets observe_context. The node
     * gives no promise or vote afterwards. */
    void (*journal_failed)(void *context, const char *sentence);
    void (*observe)(void *context, const struct synod_happening *happening); /* may be NULL */
    void *observe_context;
};

/* Opens the data directory, restores the state, and begins to listen. It runs the loop only to
 * clean up after a failure. Errors, with a reason in `sentence` (SENTENCE_BYTES): INVALID, NOMEM,
 * IO, LOCKED, IDENTITY, VERSION, CORRUPT. */
[[nodiscard]] int synod_host_open(struct synod_host **ret_host, uv_loop_t *loop,
                                  const struct synod_host_options *options, char *sentence);

/* Returns the chosen value, which is borrowed, or NULL if this node does not know of one. */
struct decree_value *synod_host_value(const struct synod_host *host);

/* Begins to close the host. The queued records are still written to the disk. Then the loop calls
 * closed(context), and the host is freed. Do not call this from observe(). */
void synod_host_close(struct synod_host *host, void (*closed)(void *context), void *context);

/* Returns the text of SYNOD_HAPPENING_TABLE for this type, such as "propose". */
const char *synod_happening_name(enum synod_happening_type type);

#endif
