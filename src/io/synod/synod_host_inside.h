/* SPDX-License-Identifier: MIT */
/* synod_host_inside.h -- the inside of struct synod_host, for its two files alone. */
#ifndef DECREE_NODE_SYNOD_HOST_INSIDE_H
#define DECREE_NODE_SYNOD_HOST_INSIDE_H

#include "host_common.h"
#include "synod_host.h"
#include "synod_journal.h"
#include "value_source.h"

struct synod_host {
    struct host_common common;
    struct synod_spec spec;
    struct decree_synod *synod;
    struct synod_journal journal;
    struct value_source value_source;
    const struct logger *logger;
    void (*observe)(void *context, const struct synod_happening *happening);
    void *observe_context;

    bool restored; /* from the disk, and the observer does not know yet */
    struct decree_value *first;
    struct decree_value *decided; /* borrowed from the core */
    bool everyone_knows;
    uint64_t propose_at_ns, ask_at_ns, wake_at_ns; /* UINT64_MAX: never */
    uint64_t ask_again_ns;                         /* the wait before the next question */
    decree_node_id told_by;                        /* the node that reported the decision */
};

/* The context of these is the host. */
void synod_host_turn(void *context);
void synod_host_on_timer(void *context);
void synod_host_on_message(void *context, const struct peer_message *message);
void synod_host_on_persisted(void *context, decree_lsn lsn);
void synod_host_notice(struct synod_host *host, const struct synod_happening *happening);

#endif
