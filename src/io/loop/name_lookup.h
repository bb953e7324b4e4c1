/* SPDX-License-Identifier: MIT */
/* name_lookup.h -- resolves a name on another thread, so that a name server can neither block the loop nor delay its
 * shutdown.
 *
 * The system cannot abort a lookup, and a lookup takes many seconds if the name server is silent.
 * So each lookup has a thread and memory of its own. A cancelled lookup is detached from the loop
 * at once, and its thread frees the memory later.
 *
 * If no thread can start, the last answer for the name is used again. Only a new name is then looked
 * up on the loop. A lookup with the port 0 fails instead, because no connection depends on it.
 *
 * All calls and callbacks are on the loop's thread.
 */
#ifndef DECREE_LOOP_NAME_LOOKUP_H
#define DECREE_LOOP_NAME_LOOKUP_H

#include <uv.h>

#include "address_list.h"

struct name_lookup;

/* Reports the result once, from the loop, unless the lookup was cancelled. The lookup frees itself
 * after this call. `error` is 0 or an error of libuv. found is borrowed for the call. */
typedef void name_lookup_done(void *context, int error, const struct address_list *found);

/* Begins to resolve `host`. Returns NULL when out of memory. */
struct name_lookup *name_lookup_start(uv_loop_t *loop, const char *host, uint16_t port,
                                      name_lookup_done *done, void *context);

/* Cancels a lookup whose done() has not been called yet. The loop must run once more afterwards. */
void name_lookup_cancel(struct name_lookup *lookup);

#endif
