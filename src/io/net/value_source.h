/* SPDX-License-Identifier: MIT */
/* value_source.h -- supplies the bytes that any program can request on a transport's port: the
 * chosen value of a synod, or the roster of a cluster whose members can change.
 *
 *     all           GET /value, GET /roster       200 and the bytes, or 503
 *     http, grpc    decree.v1.Synod/GetValue      the value's bytes, or UNAVAILABLE
 */
#ifndef DECREE_NET_VALUE_SOURCE_H
#define DECREE_NET_VALUE_SOURCE_H

#include <decree/paxos.h>

struct value_source {
    void *context;
    /* Returns the value, or NULL if this node has none now. The caller borrows the value for the
     * request. Called on the loop's thread. */
    struct decree_value *(*value)(void *context);
    /* Is called before value() if a GET /roster has a query string. The query is untrusted. May
     * be NULL. */
    void (*on_query)(void *context, const char *query, size_t size);
};

#endif
