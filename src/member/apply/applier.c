/* SPDX-License-Identifier: MIT */
/* applier.c -- queues the work for a machine on disk, and runs it as jobs; see applier.h. */
#include "applier.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "array.h"
#include "quick_checksum.h"

#define QUEUE_MAX_DEFAULT 16384u
/* At most this many bytes of commands wait for the machine. The member's own proposals stop at half
 * of that. */
#define QUEUE_BYTES_MAX (UINT64_C(32) << 20)
#define BATCH_MAX_DEFAULT 1024u             /* decree/disk.h promises this default. */
#define BATCH_BYTES_MAX (UINT64_C(4) << 20) /* A batch exceeds this size by at most one command. */
#define ITEMS_FIRST 16u
#define HISTORY_FACTOR UINT64_C(0x9e3779b97f4a7c15)
#define WARN_NS UINT64_C(10000000000)
#define NO_SLOT UINT64_MAX

/* ---- errors of the machine ---- */

static void applier_note(struct applier *applier, enum machine_trouble_kind kind, int error,
                         const char *text)
{
    struct machine_trouble *trouble = &applier->trouble;

    *trouble = (struct machine_trouble){
        .kind = kind, .error = error, .slot = applier->machine_slot, .log = applier->last.slot};
    (void)snprintf(trouble->text, sizeof(trouble->text), "%s", text);
}

static void applier_fail(struct applier *applier, enum machine_trouble_kind kind, int error,
                         const char *text)
{
    if (applier->has_failed)
        return;
    applier->has_failed = true;
    applier_note(applier, kind, error, text);
    if (applier->view->is_started)
        effects_end(applier->out, kind == MACHINE_FAILS ? ENGINE_FATE_FAILED : ENGINE_FATE_FOREIGN,
                    0);
}

static void applier_refuse_program(struct applier *applier, struct machine_trouble trouble)
{
    if (applier->has_failed)
        return;
    applier->has_failed = true;
    applier->trouble = trouble;
    if (applier->view->is_started)
        effects_end(applier->out, ENGINE_FATE_UNFIT, 0);
}

static void applier_refuse_version(struct applier *applier, uint32_t version)
{
    applier_refuse_program(applier, versions_unfit(applier->view, version));
}

static void applier_warn(struct applier *applier, enum machine_trouble_kind kind, const char *text)
{
    if (applier->view->now_ns < applier->warn_ns || applier->has_failed)
        return;
    applier->warn_ns = applier->view->now_ns + WARN_NS;
    applier_note(applier, kind, 0, text);
    effects_report(applier->out, ENGINE_EVENT_MACHINE, 0, applier->machine_slot);
}

/* ---- the queue ---- */

static struct apply_item *applier_item(const struct applier *applier, uint32_t index)
{
    assert(index < applier->count);
    assert(applier->count <= applier->capacity);
    return &applier->items[(applier->first + index) & (applier->capacity - 1)];
}

static bool applier_grow(struct applier *applier)
{
    uint32_t capacity = applier->capacity == 0 ? ITEMS_FIRST : 2 * applier->capacity;
    struct apply_item *items = calloc(capacity, sizeof(*items));

    if (items == NULL)
        return false;
    for (uint32_t i = 0; i < applier->count; i++)
        items[i] = *applier_item(applier, i);
    free(applier->items);
    applier->items = items;
    applier->capacity = capacity;
    applier->first = 0;
    return true;
}

bool applier_push(struct applier *applier, struct apply_item item)
{
    if (applier->count == applier->capacity && !applier_grow(applier))
        applier_fail(applier, MACHINE_FAILS, DECREE_NOMEM, "its queue: out of memory");
    if (applier->has_failed)
        return false;
    *applier_item(applier, applier->count++) = item;
    if (item.kind == JOB_APPLY) {
        applier->commands++;
        applier->bytes += decree_value_ref(item.command.value)->size;
    }
    return true;
}

static struct apply_item applier_pop(struct applier *applier)
{
    struct apply_item item = *applier_item(applier, 0);

    applier->first++;
    applier->count--;
    if (item.kind == JOB_APPLY) {
        assert(applier->commands > 0);
        assert(applier->bytes >= item.command.value->size);
        applier->commands--;
        applier->bytes -= item.command.value->size;
    }
    assert(applier->commands <= applier->count);
    assert(applier->commands > 0 || applier->bytes == 0);
    return item;
}

/* The member's own commands get only half of the queue, so they cannot crowd out the peers'
 * commands. */
bool applier_has_room(const struct applier *applier, bool is_own)
{
    return !applier->lacks_state &&
           applier->commands <= (applier->config.queue_max - 1) >> is_own &&
           applier->bytes < QUEUE_BYTES_MAX >> is_own;
}

bool applier_is_whole(const struct applier *applier)
{
    return !applier->lacks_state && applier->stream.state != STREAM_TAKEN && !applier->has_failed;
}

/* ---- commands wait until their votes are durable ---- */

bool applier_on_records(struct applier *applier, const struct decree_record *records,
                        uint32_t count, decree_lsn lsn)
{
    struct pending_votes *votes = applier->votes;
    decree_slot first = NO_SLOT;
    uint32_t durable = 0;

    for (uint32_t i = 0; i < count; i++)
        if (records[i].type == DECREE_RECORD_ACCEPT)
            first = min_u64(first, records[i].pvalue.slot);
    if (first == NO_SLOT)
        return false;
    while (durable < applier->vote_count && votes[durable].lsn <= applier->view->persisted)
        durable++;
    applier->vote_count -= durable;
    memmove(votes, votes + durable, applier->vote_count * sizeof(*votes));
    if (applier->vote_count == APPLIER_VOTES_MAX)
        first = min_u64(first, votes[--applier->vote_count].first);
    assert(applier->vote_count < APPLIER_VOTES_MAX);
    assert(applier->vote_count == 0 || votes[applier->vote_count - 1].lsn < lsn);
    votes[applier->vote_count++] = (struct pending_votes){lsn, first};
    return true;
}

/* Returns the lowest slot with a record that is not durable yet. */
static decree_slot applier_first_pending(const struct applier *applier)
{
    decree_slot first = NO_SLOT;

    for (uint32_t i = 0; i < applier->vote_count; i++)
        if (applier->votes[i].lsn > applier->view->persisted)
            first = min_u64(first, applier->votes[i].first);
    return first;
}

/* ---- the end of a job ---- */

static void applier_complete_answer(struct applier *applier, struct apply_item item, void *result)
{
    struct decree_pvalue decision = {.slot = item.slot, .command = item.command};
    int error = replay_check_serve(applier->replay) != 0 ? DECREE_LOST : item.error;

    log_core_complete(applier->log, &decision, error, error == 0 ? result : NULL);
}

/* Completes an item that needs no job. */
static void applier_complete_read(struct applier *applier, struct apply_item read)
{
    if (read.command.origin != 0)
        applier_complete_answer(applier, read, &read.number);
    else
        log_core_complete_read(applier->log, read.number, replay_check_serve(applier->replay),
                               max_u64(read.slot, applier->machine_slot));
}

static void applier_move_to(struct applier *applier, decree_slot slot)
{
    applier->machine_slot = slot;
    replay_check_on_change(applier->replay, slot);
}

static void applier_end_apply(struct applier *applier)
{
    const struct decree_entry *entry = applier->job.entries;

    assert(applier->job.count > 0);
    assert(applier->job.count <= applier->job_items);
    replay_check_before_commands(applier->replay, entry->position.slot, applier->job.count);
    applier_move_to(applier, entry[applier->job.count - 1].position.slot);
    for (uint32_t i = 0; i < applier->job_items; i++) {
        struct apply_item item = applier_pop(applier);
        struct decree_pvalue decision = {.slot = item.slot, .command = item.command};

        if (item.kind != JOB_APPLY) {
            applier_complete_read(applier, item);
            continue;
        }
        /* Skip the lookup if no proposal is open, because the table of proposals may then be
         * NULL. */
        if (applier->log->proposals_open > 0)
            log_core_complete(applier->log, &decision,
                              entry->is_awaited ? replay_check_serve(applier->replay) : 0,
                              entry->result);
        entry++;
        decree_value_unref(item.command.value);
    }
    assert(entry == applier->job.entries + applier->job.count);
}

static void applier_end_digest(struct applier *applier, struct apply_item item)
{
    const struct machine_job *job = &applier->job;
    struct replay_check *replay = applier->replay;

    if (replay_check_is_on(replay) && job->checks.digest == replay->checks.digest &&
        job->checks.kind == replay->checks.kind)
        replay_check_on_digest(replay, job->taken);
    if (replay->has_failed)
        applier_refuse_program(applier, replay_check_trouble(replay));
    if (replay->has_failed || item.kind != JOB_DIGEST || item.number != applier->digest_version)
        return;
    applier->digest = job->taken.digest;
    applier->digest_slot = applier->machine_slot;
    if (applier->digest == 0) /* Without a digest, let the next comparison ask again. */
        applier->digest_slot = applier->digest_asked = NO_SLOT;
    compare_on_digest(applier->compare, item.slot, applier->digest);
    applier->has_failed |= applier->compare->is_outvoted;
}

static void applier_end_save(struct applier *applier)
{
    const struct machine_job *job = &applier->job;
    struct applier_stream *stream = &applier->stream;

    assert(stream->state == (job->kind == JOB_SAVE_BEGIN ? STREAM_GIVE_WAITS : STREAM_GIVES));
    assert(stream->at == stream->size);
    stream->error = job->error;
    stream->is_lent = false;
    stream->state = job->error != 0 || (job->kind == JOB_SAVE_NEXT && job->number == 0)
                        ? STREAM_GIVEN
                        : STREAM_GIVES;
    stream->at = 0;
    stream->size = job->kind == JOB_SAVE_NEXT ? job->size : 0;
    if (job->kind == JOB_SAVE_BEGIN)
        stream->bytes = job->number;
    if (job->error != 0)
        applier_warn(applier, MACHINE_CANNOT_SAVE, job->text);
}

void applier_end_stream(struct applier *applier)
{
    free(applier->stream.buffer);
    applier->stream = (struct applier_stream){.state = STREAM_NONE};
}

/* Finishes the job that converts the machine to a new version. If the state is being sent to a
 * peer, that transfer fails, and the peer must ask again. */
static void applier_end_convert(struct applier *applier)
{
    struct applier_stream *stream = &applier->stream;

    applier_move_to(applier, applier->job.position.slot);
    if (stream->state != STREAM_GIVES)
        return;
    stream->state = STREAM_GIVEN;
    stream->error = DECREE_CONFLICT;
}

static void applier_end_job(struct applier *applier)
{
    const struct machine_job *job = &applier->job;
    struct apply_item item = {.kind = 0};

    assert(applier->job_items <= applier->count);
    applier->is_running = false;
    applier->moved_ns = applier->view->now_ns;
    if (job->error != 0 && job->kind != JOB_SAVE_BEGIN && job->kind != JOB_SAVE_NEXT) {
        applier_fail(applier, MACHINE_FAILS, job->error, job->text);
        return;
    }
    applier->wake_ms = job->wake_ms;
    if (job->kind != JOB_APPLY && applier->job_items > 0)
        item = applier_pop(applier);
    switch (job->kind) {
    case JOB_OPEN:
    case JOB_LOAD_BEGIN:
        break;
    case JOB_ENTER:
        assert(applier->enters > 0);
        applier->enters--;
        break;
    case JOB_CONVERT:
        applier_end_convert(applier);
        break;
    case JOB_APPLY:
        applier_end_apply(applier);
        break;
    case JOB_RECALL:
        item.error = job->number == 1 ? 0 : DECREE_EXPIRED;
        applier_complete_answer(applier, item, job->result);
        break;
    case JOB_SYNC:
        assert(applier->syncs > 0);
        applier->syncs--;
        break;
    case JOB_DIGEST:
        applier_end_digest(applier, item);
        break;
    case JOB_SAVE_BEGIN:
    case JOB_SAVE_NEXT:
        applier_end_save(applier);
        break;
    case JOB_LOAD_NEXT:
        assert(applier->stream.is_lent);
        applier->stream.is_lent = false;
        applier->stream.size = 0;
        break;
    case JOB_LOAD_END:
        assert(applier->stream.state == STREAM_TAKEN);
        assert(!applier->stream.is_lent);
        applier_move_to(applier, job->position.slot);
        applier_end_stream(applier);
        break;
    case JOB_SAVE_END:
    case JOB_LOAD_DROP:
        applier_end_stream(applier);
        break;
    }
}

/* ---- the next job ---- */

/* Fills the job with the next commands of the queue. Returns false without memory. A read
 * between two commands does not end the batch: it is answered after the whole batch, because a
 * later state is valid for it too. */
static bool applier_fill_batch(struct applier *applier)
{
    struct machine_job *job = &applier->job;
    uint32_t most = (uint32_t)min_u64(applier->commands, applier->config.batch_max), items = 0;
    decree_slot pending = applier_first_pending(applier);
    uint64_t bytes = 0;

    assert(applier_item(applier, 0)->kind == JOB_APPLY);
    assert(applier_item(applier, 0)->slot < pending);
    if (!ARRAY_RESERVE(job->entries, applier->entries_capacity, most, ITEMS_FIRST))
        return false;
    for (job->count = 0; job->count < most && bytes < BATCH_BYTES_MAX; items++) {
        const struct apply_item *item = applier_item(applier, items);

        if (job->count > 0 &&
            job->entries[job->count - 1].position.slot == applier->replay->awaited.slot)
            break;
        if (item->kind == 0)
            continue;
        if (item->kind != JOB_APPLY || item->slot >= pending)
            break;
        job->entries[job->count++] = (struct decree_entry){
            .position = {item->slot, item->number, applier->view->folder},
            .data = item->command.value->data,
            .size = item->command.value->size,
            .place = item->place,
            .now_ms = item->now_ms,
            .is_wake_up = item->is_wake_up,
            .is_awaited = !item->is_wake_up && view_has_proposed(applier->view, &item->command)};
        bytes += item->command.value->size;
    }
    assert(job->count > 0);
    applier->job_items = items;
    return true;
}

static bool applier_head_is_due(const struct applier *applier)
{
    const struct apply_item *head = applier->count > 0 ? applier_item(applier, 0) : NULL;

    if (applier->replay->is_closing)
        return false;
    return head != NULL && ((head->kind != JOB_APPLY && head->kind != JOB_CONVERT) ||
                            head->slot < applier_first_pending(applier));
}

/* Returns the next job of a save that has begun, or 0 if none is due. These jobs bypass the
 * queue. */
static enum job_kind applier_save_job(const struct applier *applier)
{
    const struct applier_stream *stream = &applier->stream;

    if (stream->state != STREAM_GIVES && stream->state != STREAM_GIVEN)
        return 0;
    if (stream->is_ended)
        return JOB_SAVE_END;
    return stream->state == STREAM_GIVES && stream->at == stream->size ? JOB_SAVE_NEXT : 0;
}

/* Returns true if the machine's files have a state of the log, and no load has begun. */
static bool applier_has_digest(const struct applier *applier)
{
    return applier_is_whole(applier) && applier->found.slot == 0 &&
           applier->stream.state != STREAM_TAKES;
}

/* Returns true if replay_check.h needs a digest. That job bypasses the queue, once the machine knows
 * its version. */
static bool applier_digest_is_due(const struct applier *applier)
{
    return replay_check_wants_digest(applier->replay) && applier_has_digest(applier) &&
           applier->enters == 0;
}

/* Chooses the next job, alternately from the queue and from a running save. Returns false if
 * nothing is due. */
static bool applier_prepare_job(struct applier *applier)
{
    struct machine_job *job = &applier->job;
    enum job_kind save = applier_save_job(applier);
    bool has_head = applier_head_is_due(applier);
    const struct apply_item *head = has_head ? applier_item(applier, 0) : NULL;

    assert(!applier->is_running); /* a running job belongs to the runner's thread */
    assert(!applier->has_failed);
    job->buffer = applier->stream.buffer;
    job->checks = applier->checks;
    job->has_run = false;
    if (applier_digest_is_due(applier)) {
        job->kind = JOB_DIGEST;
        applier->job_items = 0;
        return true;
    }
    if (save != 0 && (!has_head || applier->job_items > 0 || job->kind == JOB_DIGEST)) {
        job->kind = save;
        applier->job_items = 0;
        applier->stream.is_lent = true;
        return true;
    }
    if (!has_head)
        return false;
    job->kind = head->kind;
    job->size = applier->stream.size;
    job->position = (struct decree_position){head->slot, head->number, applier->view->folder};
    job->place = head->place;
    job->from = head->from;
    job->version = head->version;
    if (!replay_check_affords(applier->replay, UINT64_MAX))
        job->checks.digest = NULL;
    applier->job_items = 1;
    if (head->kind == JOB_APPLY && !applier_fill_batch(applier))
        applier_fail(applier, MACHINE_FAILS, DECREE_NOMEM, "its queue: out of memory");
    return !applier->has_failed;
}

static void applier_answer_reads(struct applier *applier)
{
    assert(!applier->is_running);
    if (replay_check_is_due(applier->replay) && applier_digest_is_due(applier))
        return;
    while (!applier->has_failed && applier->count > 0 && applier_item(applier, 0)->kind == 0)
        applier_complete_read(applier, applier_pop(applier));
}

static void applier_run_here(struct applier *applier)
{
    machine_job_run(&applier->job);
    applier_end_job(applier);
    applier_answer_reads(applier);
}

bool applier_is_due(const struct applier *applier)
{
    const struct machine_runner *runner = &applier->config.runner;

    if (applier->has_failed)
        return false;
    if (applier->is_running)
        return runner->is_done(runner->context);
    return applier_head_is_due(applier) || applier_save_job(applier) != 0 ||
           applier_digest_is_due(applier);
}

void applier_turn(struct applier *applier)
{
    const struct machine_runner *runner = &applier->config.runner;

    if (applier->lacks_state)
        applier_warn(applier, MACHINE_LACKS_STATE, "");
    if (!applier_is_due(applier))
        return;
    if (applier->is_running)
        applier_end_job(applier);
    applier_answer_reads(applier);
    if (applier->has_failed || !applier_prepare_job(applier))
        return;
    applier->is_running = runner->start != NULL;
    if (applier->is_running)
        runner->start(runner->context, &applier->job.base);
    else
        applier_run_here(applier);
}

void applier_drain(struct applier *applier)
{
    assert(!applier->view->is_started);
    while (!applier->has_failed && applier_prepare_job(applier))
        applier_run_here(applier);
}

void applier_drain_to_note(struct applier *applier)
{
    const struct replay_check *replay = applier->replay;

    assert(!applier->view->is_started);
    while (!applier->has_failed &&
           (replay->changed < replay->awaited.slot || replay_check_is_due(replay)) &&
           applier_prepare_job(applier))
        applier_run_here(applier);
}

/* Bounds the queue during a replay. A note is behind its slot in the journal by as much as the queue
 * held at that time. So a replay that is checked keeps that many commands back. */
static void applier_drain_some(struct applier *applier)
{
    if (!replay_check_is_on(applier->replay) &&
        (applier->commands >= applier->config.batch_max || applier->bytes >= BATCH_BYTES_MAX))
        applier_drain(applier);
    while ((applier->commands > 2 * QUEUE_MAX_DEFAULT || applier->bytes > 2 * QUEUE_BYTES_MAX) &&
           !applier->has_failed && applier_prepare_job(applier))
        applier_run_here(applier);
}

void applier_leave_runner(struct applier *applier)
{
    struct machine_runner *runner = &applier->config.runner;

    runner->start = NULL;
    if (!applier->is_running)
        return;
    runner->wait(runner->context);
    if (!applier->job.has_run)
        machine_job_run(&applier->job);
}

/* ---- commands and reads ---- */

/* Tells the machine the version of the state in its files. Fails if the program cannot run that
 * version. */
static void applier_enter(struct applier *applier, uint32_t version)
{
    if (!version_range_has(applier->view->versions, version))
        applier_refuse_version(applier, version);
    else if (applier->job.versions.enter != NULL)
        applier->enters += applier_push(applier,
                                        (struct apply_item){.kind = JOB_ENTER, .version = version});
}

/* Returns true if the command or version switch at applier->last must be skipped, because the
 * machine's files contained it already when they were opened.
 *
 * When the log reaches the position of those files, this checks that both have the same history.
 * It then tells the machine that its state has the version `version`.
 */
static bool applier_skips(struct applier *applier, uint32_t version)
{
    if (applier->found.slot == 0)
        return false;
    if (applier->last.slot < applier->found.slot)
        return true;
    if (applier->last.slot != applier->found.slot ||
        applier->last.history != applier->found.history)
        applier_fail(applier, MACHINE_FORKED, DECREE_IDENTITY, "");
    applier->found = (struct decree_position){.slot = 0};
    applier_enter(applier, version);
    return true;
}

/* A command that this node has proposed since its start cannot be in the files that the machine had
 * at the start. If the files' last slot is still ahead of the log at such a command, they come from
 * a different sequence of commands, which is fatal. */
void applier_on_command(struct applier *applier, const struct decree_pvalue *decision,
                        const struct unwrapped *unwrapped, uint64_t now_ms)
{
    const struct decree_value *value = decision->command.value;
    struct decree_position *last = &applier->last;

    assert(decision->command.origin != 0);
    assert((decision->command.incarnation & DECREE_CONFIGURES) == 0);
    last->history = (last->history + decision->slot) * HISTORY_FACTOR +
                    quick_checksum(value->data, value->size);
    last->slot = decision->slot;
    if (applier->found.slot != 0 && view_has_proposed(applier->view, &decision->command))
        applier_fail(applier, MACHINE_FORKED, DECREE_IDENTITY, "");
    if (applier->lacks_state || applier_skips(applier, applier->view->version))
        return;
    if (versions_are_awaited(applier->view))
        applier_refuse_version(applier, applier->view->version);
    (void)applier_push(applier,
                       (struct apply_item){.kind = JOB_APPLY,
                                           .slot = decision->slot,
                                           .number = last->history,
                                           .command = decision->command,
                                           .now_ms = now_ms,
                                           .is_wake_up = unwrapped_is_wake_up(unwrapped),
                                           .place = unwrapped != NULL ? unwrapped->cell.place : 0});
    if (!applier->view->is_started)
        applier_drain_some(applier);
}

void applier_on_answer(struct applier *applier, const struct decree_pvalue *decision,
                       const struct unwrapped *unwrapped)
{
    struct apply_item item = {.kind = unwrapped->cell.is_repeated ? JOB_RECALL : 0,
                              .slot = decision->slot,
                              .number = unwrapped->wrapper.request.session,
                              .command = decision->command,
                              .place = unwrapped->cell.place,
                              .error = unwrapped->error};

    assert(decision->command.value == NULL);
    if (applier->found.slot != 0)
        applier_fail(applier, MACHINE_FORKED, DECREE_IDENTITY, "");
    if (applier->lacks_state)
        log_core_complete(applier->log, decision, DECREE_LOST, NULL);
    else
        (void)applier_push(applier, item);
}

void applier_on_switch(struct applier *applier, decree_slot slot, uint32_t version)
{
    struct decree_position *last = &applier->last;

    assert(slot == applier->view->applied + 1);
    assert(version > applier->view->version);
    last->history = (last->history + slot) * HISTORY_FACTOR + version;
    last->slot = slot;
    if (applier->lacks_state || applier_skips(applier, version))
        return;
    if (!version_range_has(applier->view->versions, version))
        applier_refuse_version(applier, version);
    (void)applier_push(applier, (struct apply_item){.kind = JOB_CONVERT,
                                                    .slot = slot,
                                                    .number = last->history,
                                                    .from = versions_of_state(applier->view),
                                                    .version = version});
}

/* When a read gets here, the log has every slot that was decided before the read began. So if
 * the machine's files are still ahead of the log, they contain commands that this cluster has
 * never decided. That is fatal. */
void applier_on_read(struct applier *applier, uint64_t name)
{
    assert(!applier->lacks_state);
    if (applier->found.slot != 0)
        applier_fail(applier, MACHINE_FORKED, DECREE_IDENTITY, "");
    (void)applier_push(applier,
                       (struct apply_item){.slot = applier->view->applied, .number = name});
}

void applier_on_checkpoint(struct applier *applier, struct decree_position position)
{
    applier->last = position;
    if (applier->machine_slot < position.slot) {
        applier->lacks_state = true;
        applier->found = (struct decree_position){.slot = 0};
        applier->trouble.slot = applier->machine_slot;
    }
    (void)applier_skips(applier, applier->versions->loading);
}

/* ---- digests ---- */

/* Returns the machine's digest if it is known for the last command. Otherwise queues a job that
 * computes the digest, and the comparison gets the result later. */
static uint64_t applier_digest(void *context)
{
    struct applier *applier = context;

    if (!applier_has_digest(applier))
        return 0;
    if (applier->replay->digested == applier->last.slot && applier->replay->digest != 0)
        return applier->replay->digest;
    if (applier->digest_slot == applier->last.slot)
        return applier->digest;
    if ((applier->digest_asked != applier->last.slot ||
         applier->compare->period_ns == UINT64_MAX) &&
        replay_check_affords(applier->replay, applier->compare->period_ns) &&
        applier_push(applier, (struct apply_item){.kind = JOB_DIGEST,
                                                  .slot = applier->view->applied,
                                                  .number = applier->digest_version}))
        applier->digest_asked = applier->last.slot;
    return 0;
}

struct engine_checks applier_wrap_checks(struct applier *applier,
                                         const struct engine_checks *checks)
{
    applier->checks = *checks;
    applier->digest_version++;
    applier->digest_slot = applier->digest_asked = NO_SLOT;
    return (struct engine_checks){.context = applier,
                                  .kind = checks->kind,
                                  .digest = checks->digest != NULL ? applier_digest : NULL};
}

/* ---- open and close ---- */

void applier_open(struct applier *applier, const struct engine_disk *config,
                  const struct decree_machine_versions *versions)
{
    const struct decree_position *position = &applier->job.position;

    applier->config = *config;
    applier->config.machine = &applier->job.machine;
    applier->config.queue_max = config->queue_max != 0 ? config->queue_max : QUEUE_MAX_DEFAULT;
    applier->config.batch_max = config->batch_max != 0 ? config->batch_max : BATCH_MAX_DEFAULT;
    machine_job_init(&applier->job, config->machine, config->context, versions);
    applier->job.wake_at = config->wake_at;
    applier->job.kind = JOB_OPEN;
    applier_run_here(applier);
    if (applier->has_failed)
        return;
    if (position->slot == 0) {
        applier_enter(applier, applier->view->versions.oldest);
        return;
    }
    applier_move_to(applier, position->slot);
    if (position->owner != applier->view->folder)
        applier_fail(applier, MACHINE_FOREIGN, DECREE_IDENTITY, "");
    else if (applier->view->metadata.diverged != 0)
        applier->lacks_state = true;
    else
        applier->found = *position;
}

void applier_close(struct applier *applier)
{
    const struct machine_runner *runner = &applier->config.runner;

    if (runner->wait != NULL)
        runner->wait(runner->context);
    machine_job_close(&applier->job);
    while (applier->count > 0)
        decree_value_unref(applier_pop(applier).command.value);
    applier_end_stream(applier);
    free(applier->items);
    free(applier->job.entries);
}
