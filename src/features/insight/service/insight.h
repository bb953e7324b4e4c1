/* SPDX-License-Identifier: MIT */
/* insight.h -- watches over a member, for the service decree.v1.Insight: its load, the growth of its store, its links
 * and its disk. A new trouble goes to the log and to the chronicle. It takes less than a MiB. */
#ifndef DECREE_ETCD_INSIGHT_H
#define DECREE_ETCD_INSIGHT_H

#include "insight_port.h"
#include "logger.h"

struct grpc_call;
struct grpc_server;
struct insight;
struct services;

/* port is copied, and the others are borrowed. Returns NULL when out of memory. */
struct insight *insight_new(const struct services *services, struct grpc_server *calls,
                            const struct insight_port *port, const struct logger *logger);

/* After the tasks have stopped, and the calls are freed. Does nothing with NULL. */
void insight_free(struct insight *insight);

/* Records a large deletion, with its client and user. */
void insight_note_deletion(const struct grpc_call *call, int64_t revision, uint64_t keys);

uint64_t insight_slow_requests(const struct insight *insight);

/* Returns how often the link to this member has broken, in the sense of vitals.h. */
uint64_t insight_link_breaks(const struct insight *insight, uint64_t member_id);

#endif
