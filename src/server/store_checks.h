/* SPDX-License-Identifier: MIT */
/* store_checks.h -- connects the store and the ordered log of a member with the comparison of members
 * (engine_compare.h), and raises the alarm CORRUPT in a dispute. */
#ifndef DECREE_SERVER_STORE_CHECKS_H
#define DECREE_SERVER_STORE_CHECKS_H

#include "kv_backend.h"
#include "log_backend.h"
#include "setting_table.h"

struct store_checks {
    struct kv_backend *store;
    struct log_backend *log;
    const struct settings *settings;
    bool scrubs_log; /* the pass has left the store behind */
    int64_t compacted;
    bool is_raising;
};

/* Backends and settings are borrowed. Returns the checks for the host's options. */
struct engine_checks store_checks_init(struct store_checks *checks, struct kv_backend *store,
                                       struct log_backend *log, const struct settings *settings);

/* After a turn of the node. Returns true if there is more to do at once. */
bool store_checks_turn(struct store_checks *checks);

#endif
