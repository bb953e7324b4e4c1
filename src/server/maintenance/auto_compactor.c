/* SPDX-License-Identifier: MIT */
/* auto_compactor.c -- see auto_compactor.h. */
#include "auto_compactor.h"

#include <assert.h>
#include <inttypes.h>

#include "kv_propose.h"
#include "rights.h"

static uint64_t clock_ms(void)
{
    return uv_hrtime() / 1000000;
}

static bool leads(const struct auto_compactor *compactor)
{
    struct backend_status status;

    compactor->backend->ops->status(compactor->backend, &status);
    return status.leader_id == compactor->backend->member_id;
}

static void log_compaction_failed(struct auto_compactor *compactor, const char *reason)
{
    log_warn(compactor->logger, "auto_compaction_failed", "revision=%" PRId64 " reason=\"%s\"",
             compactor->revision, reason);
    compactor->revision = 0;
}

static void on_compacted(void *argument, int error, decree_slot slot, void *result)
{
    struct auto_compactor *compactor = argument;
    const struct kv_result *outcome = result;
    uint64_t now_ms = clock_ms();

    (void)slot;
    assert(compactor->revision > 0);
    if (error != 0) {
        log_compaction_failed(compactor, decree_error_text(error));
        return;
    }
    if (outcome->error != KV_OK && outcome->error != KV_COMPACTED) {
        log_compaction_failed(compactor, "the store refused the compaction");
        return;
    }
    auto_compaction_done(&compactor->compaction, now_ms, compactor->revision);
    log_info(compactor->logger, "auto_compacted", "revision=%" PRId64 " took_ms=%" PRIu64,
             compactor->revision, now_ms - compactor->started_ms);
    compactor->revision = 0;
}

static void compactor_propose(struct auto_compactor *compactor, int64_t revision)
{
    const struct kv *kv = compactor->backend->ops->kv(compactor->backend);
    const struct command command = {
        .op = COMMAND_COMPACT, .caller = rights_server_caller(kv), .u.compact = (uint64_t)revision};
    int error;

    compactor->revision = revision;
    compactor->started_ms = clock_ms();
    error = kv_offer(compactor->backend, &command, on_compacted, compactor);
    if (error != 0)
        log_compaction_failed(compactor, decree_error_text(error));
}

static void check_compaction(void *context)
{
    struct auto_compactor *compactor = context;
    struct backend *backend = compactor->backend;
    int64_t revision = auto_compaction_tick(&compactor->compaction, clock_ms(),
                                            kv_revision(backend->ops->kv(backend)),
                                            leads(compactor) && compactor->revision == 0);

    if (revision > 0)
        compactor_propose(compactor, revision);
}

int auto_compactor_open(struct auto_compactor *compactor, uv_loop_t *loop, struct backend *backend,
                        const struct auto_compaction_options *options, const struct logger *logger)
{
    static const struct loop_part_calls part_calls = {.timer = check_compaction};
    uint64_t interval_ms;
    int error;

    if (options->mode == AUTO_COMPACTION_OFF)
        return 0;
    *compactor = (struct auto_compactor){.backend = backend, .logger = logger};
    error = auto_compaction_init(&compactor->compaction, options, clock_ms(),
                                 kv_revision(backend->ops->kv(backend)));
    if (error != 0)
        return error;
    interval_ms = auto_compaction_interval_ms(&compactor->compaction);
    loop_part_start(&compactor->part, loop, &part_calls, compactor);
    loop_part_set_timer(&compactor->part, interval_ms, interval_ms);
    compactor->is_open = true;
    return 0;
}

void auto_compactor_close(struct auto_compactor *compactor, void (*closed)(void *context),
                          void *context)
{
    if (!compactor->is_open)
        return;
    compactor->is_open = false;
    auto_compaction_release(&compactor->compaction);
    loop_part_close(&compactor->part, closed, context);
}
