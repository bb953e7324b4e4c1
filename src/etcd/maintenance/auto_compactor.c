/* SPDX-License-Identifier: MIT */
/* auto_compactor.c -- compacts the store automatically. auto_compaction.h has the rule, and
 * auto_compactor.h the interface. */
#include "auto_compactor.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include <decree/error.h>

#include "kv_propose.h"
#include "rights.h"

/* ---- the rule ---- */

#define HOUR_MS (UINT64_C(3600) * 1000)
#define REVISION_INTERVAL_MS (UINT64_C(5) * 60 * 1000)
/* Periodic compaction records the store's revision this many times per period. If the period is
 * longer than an hour, it does so this many times per hour. */
#define NOTES_PER_PERIOD 10u

static uint64_t an_hour_at_most(uint64_t ms)
{
    return ms < HOUR_MS ? ms : HOUR_MS;
}

uint64_t auto_compaction_interval_ms(const struct auto_compaction *compaction)
{
    uint64_t ms = an_hour_at_most(compaction->options.period_ms) / NOTES_PER_PERIOD;

    if (compaction->options.mode == AUTO_COMPACTION_REVISION)
        return REVISION_INTERVAL_MS;
    return ms > 0 ? ms : 1;
}

/* Records the current revision in a ring buffer. This happens once per interval. The ring has
 * enough entries that, once it is full, its oldest entry is at least one period old. */
static void take_note(struct auto_compaction *compaction, int64_t revision)
{
    size_t at = compaction->note_first + compaction->note_count;

    if (compaction->options.mode != AUTO_COMPACTION_PERIODIC)
        return;
    assert(compaction->note_count <= compaction->notes_max);
    compaction->notes[at % compaction->notes_max] = revision;
    if (compaction->note_count < compaction->notes_max)
        compaction->note_count++;
    else
        compaction->note_first = (compaction->note_first + 1) % compaction->notes_max;
}

int auto_compaction_init(struct auto_compaction *compaction,
                         const struct auto_compaction_options *options, uint64_t now_ms,
                         int64_t revision)
{
    assert(options->mode != AUTO_COMPACTION_OFF);
    *compaction = (struct auto_compaction){
        .options = *options, .done_ms = now_ms, .wait_ms = options->period_ms};
    if (options->mode == AUTO_COMPACTION_REVISION) {
        assert(options->revisions > 0);
        return 0;
    }
    assert(options->period_ms > 0 && options->period_ms <= AUTO_COMPACTION_PERIOD_MS_MAX);
    compaction->notes_max = (size_t)(options->period_ms / auto_compaction_interval_ms(compaction)) +
                            1;
    compaction->notes = calloc(compaction->notes_max, sizeof(*compaction->notes));
    if (compaction->notes == NULL)
        return DECREE_NOMEM;
    take_note(compaction, revision);
    return 0;
}

static int64_t is_due(const struct auto_compaction *compaction, uint64_t now_ms, int64_t revision)
{
    int64_t at;

    if (compaction->options.mode == AUTO_COMPACTION_REVISION)
        at = revision - compaction->options.revisions;
    else if (now_ms - compaction->done_ms >= compaction->wait_ms)
        at = compaction->notes[compaction->note_first];
    else
        at = 0;
    return at > 0 && at != compaction->done ? at : 0;
}

int64_t auto_compaction_tick(struct auto_compaction *compaction, uint64_t now_ms, int64_t revision,
                             bool leads)
{
    int64_t at = leads ? is_due(compaction, now_ms, revision) : 0;

    assert(now_ms >= compaction->done_ms);
    if (at > 0)
        compaction->wait_ms = an_hour_at_most(compaction->options.period_ms);
    take_note(compaction, revision);
    return at;
}

void auto_compaction_done(struct auto_compaction *compaction, uint64_t now_ms, int64_t revision)
{
    assert(revision > 0);
    compaction->done = revision;
    compaction->done_ms = now_ms;
}

void auto_compaction_release(struct auto_compaction *compaction)
{
    free(compaction->notes);
    compaction->notes = NULL;
}

/* ---- the task ---- */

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

static void on_compacted(void *argument, int error, decree_slot, void *result)
{
    struct auto_compactor *compactor = argument;
    const struct kv_result *outcome = result;
    uint64_t now_ms = tasks_now_ms(compactor->tasks);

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
    int64_t revision = auto_compaction_tick(
        &compactor->compaction, tasks_now_ms(compactor->tasks),
        kv_revision(backend->ops->kv(backend)),
        leads(compactor) && compactor->revision == 0 &&
            !kv_custody(backend->ops->kv(backend))->has_other_master);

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
