/* SPDX-License-Identifier: MIT */
/* auto_compactor.h -- compacts the store at the revisions that auto_compaction.h chooses. Only the
 * leader does it, with a command in the log, as for a client's request. */
#ifndef DECREE_ETCD_AUTO_COMPACTOR_H
#define DECREE_ETCD_AUTO_COMPACTOR_H

#include "auto_compaction.h"
#include "backend.h"
#include "logger.h"
#include "tasks.h"

struct auto_compactor {
    struct tasks *tasks;
    struct task check;
    struct auto_compaction compaction;
    struct backend *backend;
    const struct logger *logger;
    int64_t revision;    /* the revision of the compaction under way, or 0 */
    uint64_t started_ms; /* when that compaction was proposed */
    bool is_open;
};

/* Starts the automatic compaction. Does nothing if the mode is AUTO_COMPACTION_OFF. backend and
 * logger are borrowed until it is closed and the backend has completed all that it was asked.
 * Errors: NOMEM. */
[[nodiscard]] int auto_compactor_open(struct auto_compactor *compactor, struct tasks *tasks,
                                      struct backend *backend,
                                      const struct auto_compaction_options *options,
                                      const struct logger *logger);

/* Stops the automatic compaction. Does nothing if it is not open. */
void auto_compactor_close(struct auto_compactor *compactor);

#endif
