/* SPDX-License-Identifier: MIT */
/* etcd_lines.h -- adds the sentences of etcd's log that start scripts wait for, as events of their own.
 *
 * Bitnami's script starts a member that has data, and reads its log until one of these comes:
 *
 *     established TCP streaming connection with remote peer       it keeps the data
 *     the member has been permanently removed from the cluster    it deletes the data, and adds the member again
 *     "error":"cluster ID mismatch"                               likewise
 *     "level":"fatal"                                             likewise
 *
 * So the first comes only when the member serves, since peers accept the connections of a removed member too. The last two
 * come only if other data are the remedy. The event `removed` has the second already.
 */
#ifndef DECREE_CMD_ETCD_LINES_H
#define DECREE_CMD_ETCD_LINES_H

#include "log_outputs.h"
#include "serve_options.h"

struct etcd_lines {
    struct logger logger; /* give this to others */
    const struct log_outputs *outputs;
    const struct serve_options *options;
    /* The events that change these come from the member's loop. */
    uint32_t refusing; /* a bit for the seat of each peer that takes this member for a stranger */
    bool has_link, is_serving, has_told_link, has_told_mismatch;
};

/* Borrows both. */
void etcd_lines_init(struct etcd_lines *lines, const struct log_outputs *outputs,
                     const struct serve_options *options);

/* The member has ended with this error. */
void etcd_lines_tell_failure(const struct etcd_lines *lines, int error, const char *sentence);

#endif
