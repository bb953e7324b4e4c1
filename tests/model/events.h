/* SPDX-License-Identifier: MIT */
/* events.h -- writes the trace for replay.pml. Each line is one event, and consists of words:
 *
 *     vote n2 b3.1 17 c1.2.5      member 2 votes in ballot 3 of member 1, in slot 17, for a command
 *
 * The first word names the event; replay.py lists the events. Each further word is a number, or
 * begins with a letter that says what it is:
 *
 *     n   a member's id
 *     b   a ballot: round and member; b0.0 is none
 *     c   a command: origin, incarnation and sequence; c0.0.0 is a no-op
 *     v   voters: their ids, separated by commas
 *     m   a p1b: a digest of its contents
 */
#ifndef DECREE_TESTS_MODEL_EVENTS_H
#define DECREE_TESTS_MODEL_EVENTS_H

#include <decree/paxos.h>
#include <stdio.h>

#include "membership.h"

void events_open(FILE *out);

/* Writes one event. Each letter of `kinds` gives the type of one further argument:
 *
 *     n   a decree_node_id
 *     b   a struct decree_ballot
 *     #   a uint64_t
 *     c   a pointer to a command
 *     v   a pointer to a membership; its voters and both quorums are written
 *     m   a pointer to a message
 */
void events_put(const char *name, const char *kinds, ...);

/* Ends the trace, because the run does something that the model does not cover. */
void events_cut(decree_node_id member, const char *reason);

#endif
