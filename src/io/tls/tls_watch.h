/* SPDX-License-Identifier: MIT */
/* tls_watch.h -- keeps a context current: reloads files whose contents have changed, renews a
 * self-signed pair, and warns of certificates that expire soon. It reads the files off the loop.
 *
 * All calls and callbacks are on the loop's thread. */
#ifndef DECREE_TLS_TLS_WATCH_H
#define DECREE_TLS_TLS_WATCH_H

#include <uv.h>

#include "tls_context.h"

struct tls_watch;

/* Starts to watch the context, which is borrowed until the watch has closed. Returns NULL when out
 * of memory. */
struct tls_watch *tls_watch_start(uv_loop_t *loop, struct tls_context *context);

/* Checks the files without waiting for the next interval, and logs the outcome even if none has changed. */
void tls_watch_check(struct tls_watch *watch);

/* Begins to close. closed(), which may be NULL, is called later, when the watch has freed
 * itself. */
void tls_watch_close(struct tls_watch *watch, void (*closed)(void *context), void *context);

#endif
