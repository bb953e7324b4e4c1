/* SPDX-License-Identifier: MIT */
/* sim_svg.h -- draws a part of a run as a message diagram. Each node has a vertical line, time runs
 * downwards, and each message is an arrow.
 *
 * sim_svg_sent(), sim_svg_watch() and sim_svg_mark() record the events within a window of time.
 * sim_svg_draw() then writes one self-contained SVG file.
 *
 * Time is not to scale. Events at different times are at different heights, in order, and long
 * silences are cut short. Equal runs give equal files, byte for byte.
 */
#ifndef DECREE_SIM_SVG_H
#define DECREE_SIM_SVG_H

#include <stdio.h>

#include "network.h"

#define SIM_SVG_TEXT_MAX 40u

enum sim_svg_kind { /* what a message is for */
                    SIM_SVG_PHASE_1 = 1,
                    SIM_SVG_PHASE_2,
                    SIM_SVG_DECISION,
                    SIM_SVG_FORWARD,
                    SIM_SVG_OTHER
};

enum sim_mark {
    SIM_MARK_NOTE = 1, /* a step of the protocol */
    SIM_MARK_LEADS,
    SIM_MARK_DECIDED,
    SIM_MARK_SYNCED, /* records are on stable storage */
    SIM_MARK_UP,     /* the node has started, or is not frozen any more */
    SIM_MARK_DOWN,
    SIM_MARK_FROZEN
};

struct sim_svg_message {
    uint64_t number; /* the number of the packet that carries the message */
    unsigned from, to;
    enum sim_svg_kind kind;
    uint64_t sent_ns, arrived_ns; /* arrived_ns is 0 if the message has not arrived */
    uint64_t again_ns;            /* when a duplicate arrived; 0 if none did */
    uint64_t lost_ns;
    char text[SIM_SVG_TEXT_MAX];
};

struct sim_svg_mark {
    uint64_t at_ns;
    unsigned node; /* 0 for an event that belongs to no node */
    enum sim_mark mark;
    char text[SIM_SVG_TEXT_MAX];
};

/* The part of the run that is drawn. A field that is 0 takes its default. */
struct sim_svg_window {
    uint64_t from_ns, to_ns; /* default: all of the run */
    /* Only the first events_max messages and marks are drawn. The default is 120. */
    uint32_t events_max;
};

struct sim_svg {
    struct sim_svg_window window;
    unsigned node_count;
    uint32_t event_count;
    /* This array and `marks` each have room for events_max entries. */
    struct sim_svg_message *messages;
    struct sim_svg_mark *marks;
    uint32_t message_count, mark_count;
    /* The state of each node when the window begins: UP, DOWN or FROZEN. */
    enum sim_mark first_states[SIM_NODES_MAX + 1];
    enum sim_mark states[SIM_NODES_MAX + 1];
};

void sim_svg_init(struct sim_svg *svg, const struct sim_svg_window *window, unsigned node_count);
void sim_svg_release(struct sim_svg *svg);

/* Records a message that is sent, and copies its text. The network reports its arrival or loss
 * later, by message->number. */
void sim_svg_sent(struct sim_svg *svg, uint64_t now_ns, const struct sim_svg_message *message);

/* Subscribes to the network's reports of arrived and lost packets. If `svg` is NULL, nobody gets
 * these reports. */
void sim_svg_watch(struct sim_svg *svg, struct network *network);

void sim_svg_mark(struct sim_svg *svg, uint64_t now_ns, unsigned node, enum sim_mark mark,
                  const char *text);

/* Writes the SVG file. `title` is the command line that repeats this run. */
void sim_svg_draw(const struct sim_svg *svg, FILE *out, const char *title);

#endif
