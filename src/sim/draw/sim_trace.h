/* SPDX-License-Identifier: MIT */
/* sim_trace.h -- the run as a table for people: time, a column per node, and a margin for the
 * network.
 *
 *      time ms | n1                 | n2                 | n3                 |
 *      503.112 | p1a 1.1 >*         |                    |                    |
 *      503.498 |                    | promised 1.1       | promised 1.1       |
 *      504.020 |                    | p1b 1.1 >1         | CRASH              | cut 1-2
 *
 * What happens at one moment shares a line where it fits.
 */
#ifndef DECREE_SIM_TRACE_H
#define DECREE_SIM_TRACE_H

#include <stdio.h>

#include "sim_svg.h"

#define SIM_TRACE_CELL_MAX 64u

enum sim_trace_detail {
    SIM_TRACE_NOTHING = 0,
    SIM_TRACE_EVENTS,
    SIM_TRACE_EVERYTHING /* heartbeats too */
};

/* A listener gets the full text of each event, which sim_trace_put() and sim_trace_mark() record.
 * It does not get the network messages of sim_trace_send(). A zeroed struct means that there is no
 * listener. */
struct sim_trace_listener {
    void *context;
    void (*on_event)(void *context, unsigned node, const char *text);
    bool wants_protocol;
};

struct sim_trace {
    struct sim_trace_listener listener;
    enum sim_trace_detail detail;
    FILE *out;
    /* The diagram that also gets the events. It is borrowed, and NULL at first. */
    struct sim_svg *svg;
    unsigned node_count, width;
    uint64_t at_ns;
    bool pending;
    /* The pending line, with a cell for each node. Cell 0 is the margin. */
    char cells[SIM_NODES_MAX + 1][SIM_TRACE_CELL_MAX];
};

/* `out` is borrowed. With SIM_TRACE_NOTHING the trace prints nothing, but a diagram or a listener
 * still gets the events. */
void sim_trace_init(struct sim_trace *trace, FILE *out, enum sim_trace_detail detail,
                    unsigned node_count);

/* The first function returns true if the trace is printed, or has a diagram or a listener. The
 * second says whether the protocol's steps, such as promises and votes, are to be recorded as
 * events too. It differs from the first only in that a listener must have set wants_protocol. */
bool sim_trace_wants(const struct sim_trace *trace);
bool sim_trace_wants_protocol(const struct sim_trace *trace);

/* These record an event at this node. Node 0 stands for an event that belongs to no node. */
__attribute__((format(printf, 5, 6))) void sim_trace_mark(struct sim_trace *trace, uint64_t now_ns,
                                                          unsigned node, enum sim_mark mark,
                                                          const char *format, ...);
#define sim_trace_put(trace, now_ns, node, ...) \
    sim_trace_mark(trace, now_ns, node, SIM_MARK_NOTE, __VA_ARGS__)

/* Prints that the node sends a message, perhaps to several receivers. The diagram does not get it
 * from here, but from sim_svg_sent(). */
__attribute__((format(printf, 4, 5))) void sim_trace_send(struct sim_trace *trace, uint64_t now_ns,
                                                          unsigned node, const char *format, ...);

/* Switches the trace off, so that it does not show the cleanup after a run. */
void sim_trace_stop(struct sim_trace *trace);

/* Prints the pending line. */
void sim_trace_flush(struct sim_trace *trace);

#endif
