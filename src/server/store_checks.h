/* SPDX-License-Identifier: MIT */
/* store_checks.h -- supplies the checksums of a member's store and ordered log, which the
 * members compare (engine_compare.h). If the checksums differ and no majority of the members
 * agrees on one, it raises the alarm CORRUPT. */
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

/* Returns the digest and scrub functions for the host's options. All arguments are borrowed. */
struct engine_checks store_checks_init(struct store_checks *checks, struct host_store *store,
                                       struct log_backend *log, const struct settings *settings);

/* Reacts to compactions and to differences between the members. Call this after each turn of the
 * node. */
void store_checks_turn(struct store_checks *checks);

#endif
