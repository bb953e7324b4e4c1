/* SPDX-License-Identifier: MIT */
/* store_checks.h -- connects the store and the ordered log of a member with the comparison of members
 * (engine_compare.h), and raises the alarm CORRUPT in a dispute. */
#ifndef DECREE_SERVER_STORE_CHECKS_H
#define DECREE_SERVER_STORE_CHECKS_H

#include "host_store.h"
#include "log_backend.h"
#include "setting_table.h"

struct store_checks {
    struct host_store *store;
    struct log_backend *log;
    const struct settings *settings;
    /* The current pass of the scrub has finished the store, and is now in the ordered log. */
    bool scrubs_log;
    int64_t compacted;
    bool is_raising;
};

/* Backends and settings are borrowed. Returns the checks for the host's options. */
struct engine_checks store_checks_init(struct store_checks *checks, struct host_store *store,
                                       struct log_backend *log, const struct settings *settings);

/* Call this after each turn of the node. */
void store_checks_turn(struct store_checks *checks);

#endif
