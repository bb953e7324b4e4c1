/* SPDX-License-Identifier: MIT */
/* sim_describe.h -- messages and events of the core in a few characters, for the columns of the
 * trace.
 */
#ifndef DECREE_SIM_DESCRIBE_H
#define DECREE_SIM_DESCRIBE_H

#include <decree/register.h>

/* Describes a message of the log, such as "p2a 5..9", "p1a 3.n1" or "heartbeat 17". */
void sim_describe_message(char *text, size_t size, const struct decree_message *message);

/* Describes a message of the registers by its type, key, version and ballot, such as "prepare k0/0
 * 1.2". The ballot's incarnation is left out. */
void sim_describe_register_message(char *text, size_t size,
                                   const struct decree_register_message *message);

/* Returns true if both messages have the same description. Their receivers may differ. */
bool sim_describe_alike(const struct decree_message *a, const struct decree_message *b);

/* Describes an event of the core, such as "adopted 3.n1 from 8" or "decided 9". */
void sim_describe_trace(char *text, size_t size, const struct decree_trace *trace);

/* Describes a set of nodes as "2,3", or as "*" if it equals `everyone`. Both sets have a bit for
 * each node. */
void sim_describe_set(char *text, size_t size, unsigned set, unsigned everyone);

#endif
