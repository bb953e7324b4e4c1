/* SPDX-License-Identifier: MIT */
/* check_load.h -- writes new keys through many clients, each with its own thread and connection. */
#ifndef DECREE_CMD_CHECK_LOAD_H
#define DECREE_CMD_CHECK_LOAD_H

#include "check_tally.h"
#include "client_options.h"

struct check_load {
    const char *prefix;
    uint32_t clients;
    size_t key_bytes, value_bytes; /* of a key without the prefix; at least 8 */
    uint32_t writes_per_s;         /* for duration_ms; 0: `writes` writes without pauses */
    uint64_t duration_ms, writes;
};

/* Returns 0, or an exit status after an error text on stderr. SIGINT and SIGTERM end the load as a failure, so that
 * the caller can delete the keys. Failed writes only count in the tally. */
int check_load_run(const struct check_load *load, const struct client_settings *settings,
                   struct check_tally *tally);

#endif
