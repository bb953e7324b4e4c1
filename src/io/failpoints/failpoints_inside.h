/* SPDX-License-Identifier: MIT */
/* failpoints_inside.h -- what failpoints.c and failpoints_fs.c share; nobody else includes it. */
#ifndef DECREE_NODE_FAILPOINTS_INSIDE_H
#define DECREE_NODE_FAILPOINTS_INSIDE_H

#include <stdatomic.h>

#include "failpoints.h"

struct failpoint_arm {
    atomic_int when; /* enum failpoint_when; the journal's thread reads it too */
    uint32_t receivers;
};

struct failpoints {
    struct transport port;
    struct transport *transport; /* the real transport, which `port` wraps */
    struct transport_sink sink;  /* the real sink */
    uint32_t answered;           /* a bit for each peer that answers heartbeats */
    void (*status)(void *context, struct decree_status *ret_status);
    void *status_context;

    struct failpoints_options options;
    struct failpoint_arm arms[FAILPOINTS];
    atomic_bool dead;
    enum failpoint_harm harm;
    /* The failpoint that has been reached, if any. The process dies there once the messages of this
     * turn are flushed. */
    enum failpoint reached;
    decree_slot delivered; /* the last slot whose decision was reported */

    /* The last ballot in which this node has proposed, and the range of slots that it proposed
     * for. */
    struct decree_ballot ballot;
    decree_slot first, last;
    /* The lsn of the record with the node's own vote, while a failpoint waits for that record to
     * become durable. Otherwise it is 0. */
    decree_lsn vote_lsn;

    struct fs fs;
    struct fs_ops fs_ops;
    atomic_int journal_file; /* the descriptor of the journal segment in use, or -1 */
};

void failpoints_die(struct failpoints *failpoints, enum failpoint point, enum failpoint_when when);

/* Fills in failpoints->fs and fs_ops, the file operations that fire the journal's failpoints. */
void failpoints_init_fs(struct failpoints *failpoints);

#endif
