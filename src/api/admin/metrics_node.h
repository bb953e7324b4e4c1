/* SPDX-License-Identifier: MIT */
/* metrics_node.h -- writes the metrics that a server and a node of the library have in common. */
#ifndef DECREE_ADMIN_METRICS_NODE_H
#define DECREE_ADMIN_METRICS_NODE_H

#include "host_metrics.h"
#include "metrics_text.h"
#include "roster.h"

/* Writes the roles, the disk, the peers and the loop of the member with this public id. `breaks` counts
 * the broken links to each of node->public_ids, and may be NULL. */
void metrics_node_put(const struct host_metrics *node, uint64_t member_id, const uint64_t *breaks,
                      struct byte_buffer *out);

/* Writes the members. `emptied` counts those that have lost their data. */
void metrics_roster_put(const struct roster *roster, uint64_t member_id, uint32_t emptied,
                        struct byte_buffer *out);

struct metrics_condition {
    bool has_leader, leads, has_trouble;
};

/* Writes the member's release and condition. */
void metrics_condition_put(struct metrics_condition condition, struct byte_buffer *out);

/* Writes the whole page of a node of the library. */
void metrics_host_put(const struct host *host, struct byte_buffer *out);

#endif
