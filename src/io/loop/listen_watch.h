/* SPDX-License-Identifier: MIT */
/* listen_watch.h -- warns while a name no longer stands for an address on which a port listens.
 *
 * The port does not follow the name, because a wrong entry in DNS or /etc/hosts would then close a
 * port that works. All calls are on the loop's thread.
 */
#ifndef DECREE_LOOP_LISTEN_WATCH_H
#define DECREE_LOOP_LISTEN_WATCH_H

#include <uv.h>

#include "address_list.h"
#include "logger.h"

struct listen_watch;

/* Adds a watch to a list, which begins as NULL. It copies the name and its addresses. It does
 * nothing if the name is numeric or "localhost", or if memory runs out. */
void listen_watch_add(struct listen_watch **list, uv_loop_t *loop, const char *name,
                      const struct address_list *own, const struct logger *logger);

/* Empties the list. The loop must run once more afterwards. */
void listen_watch_close_all(struct listen_watch **list);

#endif
