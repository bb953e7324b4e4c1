/* SPDX-License-Identifier: MIT */
/* name_lookup.h -- resolves a name on another thread, so that a name server can neither block the loop nor delay its
 * shutdown.
 *
 * The system cannot stop a lookup, and a silent name server keeps it for many seconds. So each lookup has a thread and memory
 * of its own. A cancelled one leaves the loop at once, and its thread frees it later.
 *
 * All calls and callbacks are on the loop's thread.
 */
#ifndef DECREE_LOOP_NAME_LOOKUP_H
#define DECREE_LOOP_NAME_LOOKUP_H

#include <uv.h>

#include "address_list.h"

struct name_lookup;

/* Called once and later, unless the lookup is cancelled; the lookup then frees itself. `error` is 0
 * or an error of libuv. found is borrowed for the call. */
typedef void name_lookup_done(void *context, int error, const struct address_list *found);

/* Begins to resolve `host`. Returns NULL when out of memory. */
struct name_lookup *name_lookup_start(uv_loop_t *loop, const char *host, uint16_t port,
                                      name_lookup_done *done, void *context);

/* Do not call this after done() was called. The loop must run once more afterwards. */
void name_lookup_cancel(struct name_lookup *lookup);

#endif
