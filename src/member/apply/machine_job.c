/* SPDX-License-Identifier: MIT */
/* machine_job.c -- runs one call of a machine on disk; see machine_job.h. */
#include "machine_job.h"

#include <assert.h>
#include <stdio.h>

#define SAVE_ROOM_MIN (128u << 10) /* decree/disk.h promises save_next this much room. */

/* Calls save_next until the buffer is nearly full. A machine may write only a few bytes in each
 * call, and a job for each would be slow. */
static int job_save_next(struct machine_job *job)
{
    int more = 1;

    assert(job->has_save);
    job->size = 0;
    for (size_t size = 1; more == 1 && size > 0 && JOB_BUFFER_BYTES - job->size >= SAVE_ROOM_MIN;) {
        size = 0;
        more = job->machine.save_next(job->context, job->buffer + job->size,
                                      JOB_BUFFER_BYTES - job->size, &size);
        if (more >= 0 && size > JOB_BUFFER_BYTES - job->size)
            return DECREE_MISUSE;
        job->size += more >= 0 ? size : 0;
    }
    job->number = more == 1;
    return more == 1 ? 0 : more;
}

static int job_sync(const struct machine_job *job)
{
    return job->machine.sync == NULL ? 0 : job->machine.sync(job->context);
}

static void job_enter(struct machine_job *job)
{
    job->entered = job->version;
    if (job->versions.enter != NULL)
        job->versions.enter(job->context, job->version);
}

static void job_end_save(struct machine_job *job)
{
    if (job->has_save)
        job->machine.save_end(job->context);
    job->has_save = false;
}

static int job_convert(struct machine_job *job)
{
    int error;

    job_end_save(job);
    error = job->versions.convert(job->context, job->from, job->version, &job->position);
    if (error == 0)
        job_enter(job);
    return error;
}

/* Ends the load, and syncs the machine at once. Without the sync, a crash could bring back the
 * replaced state, which may have been wrong. */
static int job_load_end(struct machine_job *job)
{
    int error;

    assert(job->has_load);
    job->has_load = false;
    error = job->machine.load_end(job->context, &job->position);
    if (error == 0)
        job_enter(job);
    if (error == 0 && (error = job_sync(job)) != 0)
        job->kind = JOB_SYNC;
    return error;
}

static int job_recall(struct machine_job *job)
{
    int error;

    job->result = NULL;
    error = job->machine.recall == NULL
                ? DECREE_NOT_FOUND
                : job->machine.recall(job->context, job->place, &job->result);
    job->number = error == 0;
    return error == DECREE_NOT_FOUND ? 0 : error;
}

static int job_call(struct machine_job *job)
{
    const struct decree_disk_machine *machine = &job->machine;
    int error = 0;

    assert(job->has_open == (job->kind != JOB_OPEN));
    switch (job->kind) {
    case JOB_OPEN:
        error = machine->open(job->context, &job->position);
        job->has_open = error == 0;
        break;
    case JOB_APPLY:
        return machine->apply(job->context, job->entries, job->count);
    case JOB_SYNC:
        return job_sync(job);
    case JOB_DIGEST:
        job->taken = job->checks.digest == NULL ? (struct timed_digest){0, 0}
                                                : timed_digest_take(&job->checks);
        break;
    case JOB_SAVE_BEGIN:
        assert(!job->has_save && !job->has_load);
        error = machine->save_begin(job->context, &job->number);
        job->has_save = error == 0;
        break;
    case JOB_SAVE_NEXT:
        return job_save_next(job);
    case JOB_SAVE_END:
        job_end_save(job);
        break;
    case JOB_ENTER:
        job_enter(job);
        break;
    case JOB_CONVERT:
        return job_convert(job);
    case JOB_RECALL:
        return job_recall(job);
    case JOB_LOAD_BEGIN:
        assert(!job->has_save && !job->has_load);
        if (job->versions.loading != NULL)
            job->versions.loading(job->context, job->version);
        error = machine->load_begin(job->context);
        job->has_load = error == 0;
        break;
    case JOB_LOAD_NEXT:
        assert(job->has_load);
        assert(job->size > 0 && job->size <= JOB_BUFFER_BYTES);
        return machine->load_next(job->context, job->buffer, job->size);
    case JOB_LOAD_END:
        return job_load_end(job);
    case JOB_LOAD_DROP:
        assert(job->has_load);
        job->has_load = false;
        return machine->load_end(job->context, NULL);
    }
    return error;
}

static void job_explain(struct machine_job *job)
{
    static const char *const calls[] = {
        [JOB_OPEN] = "open",           [JOB_APPLY] = "apply",
        [JOB_SYNC] = "sync",           [JOB_SAVE_BEGIN] = "save_begin",
        [JOB_SAVE_NEXT] = "save_next", [JOB_LOAD_BEGIN] = "load_begin",
        [JOB_LOAD_NEXT] = "load_next", [JOB_LOAD_END] = "load_end",
        [JOB_LOAD_DROP] = "load_end",  [JOB_CONVERT] = "convert",
        [JOB_RECALL] = "recall"};
    const struct decree_disk_machine *machine = &job->machine;
    const char *reason = machine->explain == NULL ? NULL : machine->explain(job->context);

    if (job->error > 0) {
        reason = "it has returned a positive number instead of 0 or an error";
        job->error = DECREE_MISUSE;
    } else if (reason == NULL || reason[0] == '\0') {
        reason = decree_error_text(job->error);
    }
    (void)snprintf(job->text, sizeof(job->text), "%s: %s", calls[job->kind], reason);
    for (char *at = job->text; *at != '\0'; at++) /* the text becomes a field of a log line */
        if ((unsigned char)*at < ' ' || *at == 0x7f || *at == '"')
            *at = *at == '"' ? '\'' : ' ';
}

/* A machine with versions can read its files only once it has been told their version. */
static bool job_changes_wake(const struct machine_job *job)
{
    if (job->wake_at == nullptr ||
        (job->versions.enter != nullptr &&
         (job->entered == 0 || job->entered < job->versions.first_with_time)))
        return false;
    return job->kind == JOB_OPEN || job->kind == JOB_ENTER || job->kind == JOB_APPLY ||
           job->kind == JOB_CONVERT || job->kind == JOB_LOAD_END;
}

void machine_job_run(struct machine_job *job)
{
    job->number = 0;
    job->has_run = true;
    job->error = job_call(job);
    if (job->error != 0)
        job_explain(job);
    else if (job_changes_wake(job))
        job->wake_ms = job->wake_at(job->context);
}

static void job_run_base(struct runner_job *base)
{
    machine_job_run((struct machine_job *)base);
}

void machine_job_init(struct machine_job *job, const struct decree_disk_machine *machine,
                      void *context, const struct decree_machine_versions *versions)
{
    *job = (struct machine_job){
        .base.run = job_run_base, .machine = *machine, .context = context, .versions = *versions};
}

void machine_job_close(struct machine_job *job)
{
    const struct decree_disk_machine *machine = &job->machine;

    job_end_save(job);
    if (job->has_load)
        (void)machine->load_end(job->context, NULL);
    /* The journal keeps its commands, so an error loses nothing. */
    if (job->has_open && job->syncs_at_close && job->error == 0 && machine->sync != NULL)
        (void)machine->sync(job->context);
    if (job->has_open && machine->close != NULL)
        machine->close(job->context);
    job->has_open = job->has_save = job->has_load = false;
}
