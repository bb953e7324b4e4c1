/* SPDX-License-Identifier: MIT */
/* volatile_journal.c -- reports every record as durable at once, and stores nothing.
 *
 * A node without a data directory forgets its votes when its process ends. So its peers refuse it
 * after a restart (peers.h). If a peer asks for slots that the core no longer has in memory, the
 * node cannot supply them, and logs a warning.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "host_inside.h"

struct volatile_journal {
    struct journal base;
    const struct journal_sink *sink;
    const struct logger *logger;
    decree_lsn appended;
};

static void append(struct journal *journal, const struct decree_record *records, uint32_t count,
                   decree_lsn sync_lsn)
{
    struct volatile_journal *self = (struct volatile_journal *)journal;

    (void)sync_lsn;
    (void)records;
    self->appended += count;
    if (count > 0)
        self->sink->persisted(self->sink->context, self->appended);
}

static void fetch(struct journal *journal, const struct decree_fetch *fetch)
{
    struct volatile_journal *self = (struct volatile_journal *)journal;

    log_warn(self->logger, "peer_too_far_behind",
             "peer=%" PRIu32 " slot=%" PRIu64
             " reason=\"this node has no data directory, and has dropped the slot from "
             "memory\"",
             fetch->to, fetch->first);
}

static void close_journal(struct journal *journal)
{
    free(journal);
}

static const struct journal_ops volatile_ops = {
    .append = append, .fetch = fetch, .close = close_journal};

int host_open_volatile_journal(struct host *host)
{
    struct volatile_journal *self = malloc(sizeof(*self));

    if (self == NULL)
        return DECREE_NOMEM;
    *self = (struct volatile_journal){.base = {.ops = &volatile_ops},
                                      .sink = engine_journal_sink(host->engine),
                                      .logger = host->logger};
    host->common.journal = &self->base;
    return 0;
}
