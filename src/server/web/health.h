/* SPDX-License-Identifier: MIT */
/* health.h -- serves the HTTP paths that report whether this member can do its work, for load
 * balancers and supervisors.
 *
 *     GET /health      {"health":"true","reason":""}, or 503 with "false" and the reason
 *                      ?serializable=true asks this member alone, ?exclude=NOSPACE ignores an alarm
 *     GET /livez       ok: the process serves; otherwise a supervisor restarts it
 *     GET /readyz      ok: its cluster also decides commands; otherwise a load balancer avoids it
 *                      both take ?verbose and ?exclude=NAME, and have their checks as sub-paths:
 *                      /readyz/linearizable_read
 *
 * A check that reads calls the same method as a client would, but the metrics do not count that call.
 */
#ifndef DECREE_SERVER_HEALTH_H
#define DECREE_SERVER_HEALTH_H

#include "byte_buffer.h"
#include "http_call.h"

#define HEALTH_CHECKS 4u

/* The outcomes of one check of /livez or /readyz. */
struct health_tally {
    uint64_t successes, failures;
    bool has_passed; /* the result of the latest check */
};

/* The outcomes of all health checks, for the metrics. The struct is all zero at first. */
struct health_tallies {
    struct health_tally livez[HEALTH_CHECKS], readyz[HEALTH_CHECKS];
};

/* Writes etcd's metrics of the checks that have been made. */
void health_put_metrics(const struct health_tallies *tallies, struct byte_buffer *out);

/* These handle /health, /livez and /readyz. Their context is a struct web. */
void health(struct http_call *call);
void livez(struct http_call *call);
void readyz(struct http_call *call);

#endif
