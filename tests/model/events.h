/* SPDX-License-Identifier: MIT */
/* events.h -- writes the trace for replay.pml: one event in a line, as words.
 *
 *     vote n2 b3.1 17 c1.2.5      member 2 votes in ballot 3 of member 1, in slot 17, for a command
 *
 * The first word names the event; replay.py lists the events. The others are numbers, or begin with a letter:
 *
 *     n   a member's id               b   a ballot: round and member; b0.0 is none
 *     v   voters: ids with commas     c   a command: origin, incarnation and sequence; c0.0.0 is a no-op
 *     m   a p1b: a digest of its contents
 */
#ifndef DECREE_TESTS_MODEL_EVENTS_H
#define DECREE_TESTS_MODEL_EVENTS_H

#include <decree/paxos.h>
#include <stdio.h>

#include "membership.h"

void events_open(FILE *out);

/* Writes one event. Each letter of `kinds` describes one argument: n is a decree_node_id, b a
 * struct decree_ballot, and # a uint64_t. The others are pointers: c to a command, v to a
 * membership (its voters and both quorums), and m to a message. */
void events_put(const char *name, const char *kinds, ...);

/* Ends the trace, because the run does something that the model does not cover. */
void events_cut(decree_node_id member, const char *reason);

#endif
