/* SPDX-License-Identifier: MIT */
/* serve.h -- runs a whole member in this process: node, store and the port for clients, on one
 * loop. */
#ifndef DECREE_SERVER_SERVE_H
#define DECREE_SERVER_SERVE_H

#include "sentence.h"
#include "serve_options.h"

/* Opens everything, prints one line that begins with 'ready' on standard output, and serves
 * until SIGTERM or SIGINT. Then it accepts no more connections, lets open requests end, syncs
 * the journal and returns 0. A second signal ends the process at once. SIGHUP makes it read the
 * TLS files again, and reopen the audit log.
 *
 * It also returns 0 when the member is removed. It returns a decree_error if it could not start,
 * or if the other members refuse its data directory. error_text, a buffer of SENTENCE_BYTES,
 * explains the error.
 *
 * Flags that act only once are cleared in options->settings when a restart must not repeat them.
 */
[[nodiscard]] int serve_run(struct serve_options *options, char *error_text);

#endif
