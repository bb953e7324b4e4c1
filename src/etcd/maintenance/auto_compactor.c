/* SPDX-License-Identifier: MIT */
/* auto_compactor.c -- see auto_compactor.h. */
#include "auto_compactor.h"

#include <assert.h>
#include <inttypes.h>

#include "kv_propose.h"
#include "rights.h"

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
    uint64_t now_ms = tasks_now_ms(compactor->tasks);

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
    compactor->started_ms = tasks_now_ms(compactor->tasks);
    error = kv_offer(compactor->backend, &command, on_compacted, compactor);
    if (error != 0)
        log_compaction_failed(compactor, decree_error_text(error));
}

static void check_compaction(struct task *task)
{
    struct auto_compactor *compactor = list_owner(task, struct auto_compactor, check);
    struct backend *backend = compactor->backend;
    int64_t revision = auto_compaction_tick(&compactor->compaction, tasks_now_ms(compactor->tasks),
                                            kv_revision(backend->ops->kv(backend)),
                                            leads(compactor) && compactor->revision == 0);

    tasks_add_in(compactor->tasks, task, auto_compaction_interval_ms(&compactor->compaction));
    if (revision > 0)
        compactor_propose(compactor, revision);
}

int auto_compactor_open(struct auto_compactor *compactor, struct tasks *tasks,
                        struct backend *backend, const struct auto_compaction_options *options,
                        const struct logger *logger)
{
    int error;

    if (options->mode == AUTO_COMPACTION_OFF)
        return 0;
    *compactor = (struct auto_compactor){.tasks = tasks, .backend = backend, .logger = logger};
    error = auto_compaction_init(&compactor->compaction, options, tasks_now_ms(compactor->tasks),
                                 kv_revision(backend->ops->kv(backend)));
    if (error != 0)
        return error;
    task_init(&compactor->check, check_compaction, NULL);
    tasks_add_in(tasks, &compactor->check, auto_compaction_interval_ms(&compactor->compaction));
    compactor->is_open = true;
    return 0;
}

void auto_compactor_close(struct auto_compactor *compactor)
{
    if (!compactor->is_open)
        return;
    compactor->is_open = false;
    auto_compaction_release(&compactor->compaction);
    task_cancel(&compactor->check);
}
