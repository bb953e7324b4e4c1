/* SPDX-License-Identifier: MIT */
/* synod_lines.h -- prints each step of a synod as a line on stdout. It has three modes: text for
 * people, JSON for programs, and one that prints only the chosen value. These are the first two:
 *
 *        3.004  prepare  ballot 1 of :5001: promised here, asks the others for promises
 *     {"time":3.004,"event":"prepare","ballot":{"round":1,"node":":5001"}}
 *
 * Times are seconds since the start.
 */
#ifndef DECREE_CMD_SYNOD_LINES_H
#define DECREE_CMD_SYNOD_LINES_H

#include "synod_arguments.h"

struct synod_lines {
    const struct synod_arguments *arguments; /* borrowed */
    uint64_t began_ns;
};

/* Initialises the printer. The printed times count from this call. */
void synod_lines_init(struct synod_lines *lines, const struct synod_arguments *arguments);

/* Prints which node this is. Call it once the node listens. */
void synod_lines_start(const struct synod_lines *lines);

/* Prints one step. This is the observer of a synod_host, and its context is the struct
 * synod_lines. */
void synod_lines_print(void *context, const struct synod_happening *happening);

double synod_seconds_since(uint64_t began_ns);

#endif
