/* SPDX-License-Identifier: MIT */
/* etcd_lines.h -- logs the sentences of etcd's log that start scripts wait for, as additional events.
 *
 * Bitnami's script starts a member that has data, and reads its log until one of these lines comes:
 *
 *     line                                                        what the script does
 *     established TCP streaming connection with remote peer       keeps the data
 *     the member has been permanently removed from the cluster    deletes the data, and adds the member again
 *     "error":"cluster ID mismatch"                               likewise
 *     "level":"fatal"                                             likewise
 *
 * The line "established ..." is logged only once the member serves clients. A connection alone proves
 * nothing, because peers also accept one from a removed member. The line about the removal is already part
 * of the event `removed`. The other two are logged only if deleting the data is the right remedy.
 */
#ifndef DECREE_CMD_ETCD_LINES_H
#define DECREE_CMD_ETCD_LINES_H

#include "log_outputs.h"
#include "serve_options.h"

struct etcd_lines {
    struct logger logger; /* The member logs to this. */
    const struct log_outputs *outputs;
    const struct serve_options *options;
    /* Only events from the member's loop change the following fields. */
    /* This has a bit for the seat of each peer that has reported that it belongs to another
     * cluster. */
    uint32_t refusing;
    bool has_link, is_serving, has_told_link, has_told_mismatch;
};

/* Sets up lines->logger, which passes events on to `outputs`. It borrows `outputs` and
 * `options`. */
void etcd_lines_init(struct etcd_lines *lines, const struct log_outputs *outputs,
                     const struct serve_options *options);

/* Logs the "fatal" line that makes a start script delete the data, if that is the remedy. Call this
 * when the member has ended with an error. */
void etcd_lines_tell_failure(const struct etcd_lines *lines, int error, const char *error_text);

#endif
