/* SPDX-License-Identifier: MIT */
/* sim_journal.c -- a queue, a write, a wait, a sync. */
#include "sim_journal.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "members_file.h"
#include "random_range.h"

#define JOURNAL_RETRY_NS (20 * SIM_MILLISECOND)
#define JOURNAL_STALL_CHECK_NS (3 * SIM_MILLISECOND)
#define JOURNAL_FETCH_PVALUES 64u
#define JOURNAL_FETCH_WAIT_NS (5 * SIM_MILLISECOND)

static void journal_start(struct sim_journal *journal);

static struct sim_journal *journal_of(struct journal *port)
{
    return (struct sim_journal *)port;
}

static void journal_drop(struct sim_journal *journal, size_t count)
{
    assert(count <= journal->count);
    for (size_t i = 0; i < count; i++)
        decree_value_unref(journal->queue[i].pvalue.command.value);
    journal->count -= count;
    if (count > 0)
        memmove(journal->queue, journal->queue + count, journal->count * sizeof(*journal->queue));
}

static void journal_push(struct sim_journal *journal, const struct decree_record *record)
{
    if (journal->count == journal->capacity) {
        journal->capacity = journal->capacity == 0 ? 64 : 2 * journal->capacity;
        journal->queue = realloc(journal->queue, journal->capacity * sizeof(*journal->queue));
        assert(journal->queue != NULL);
    }
    decree_value_ref(record->pvalue.command.value);
    journal->queue[journal->count] = *record;
    journal->queue[journal->count++].lsn = ++journal->appended_lsn;
    if (journal->owner.appended != NULL)
        journal->owner.appended(journal->owner.context, &journal->queue[journal->count - 1]);
}

static void journal_report(struct sim_journal *journal, decree_lsn lsn)
{
    if (journal->frozen) {
        journal->owed_lsn = lsn;
        return;
    }
    journal->owner.synced(journal->owner.context);
    journal->sink->persisted(journal->sink->context, lsn);
    journal->owner.notify(journal->owner.context);
}

static void journal_trouble(struct sim_journal *journal, int system_errno, const char *what)
{
    bool trouble = system_errno != 0;

    if (trouble == journal->troubled)
        return;
    journal->troubled = trouble;
    journal->sink->trouble(journal->sink->context, system_errno, what);
}

static void journal_on_sync(void *context, uint64_t life, void *memory)
{
    struct sim_journal *journal = context;
    struct store_error error = {0};

    (void)memory;
    if (life != journal->life)
        return;
    if (journal->stalled_until_ns > journal->world->now_ns) {
        world_at(journal->world, sim_journal_stall_check_ns(journal), journal_on_sync, journal,
                 life, NULL);
        return;
    }
    if (disk_journal_sync(journal->journal, &error) != 0) {
        journal->owner.fatal(journal->owner.context, error.text);
        return;
    }
    journal->busy = false;
    journal_report(journal, disk_journal_synced_lsn(journal->journal));
    journal_start(journal);
    if (!journal->busy && prng_below(&journal->prng, 4) == 0)
        disk_journal_seal(journal->journal);
}

static void journal_on_start(void *context, uint64_t life, void *memory)
{
    struct sim_journal *journal = context;

    (void)memory;
    if (life != journal->life || journal->world->now_ns != journal->start_at_ns)
        return;
    journal->start_at_ns = UINT64_MAX;
    journal_start(journal);
}

/* While writes fail the disk is left alone until the next try. */
static void journal_ask_start(struct sim_journal *journal, uint64_t at_ns)
{
    if (at_ns >= journal->start_at_ns)
        return;
    journal->start_at_ns = at_ns;
    world_at(journal->world, at_ns, journal_on_start, journal, journal->life, NULL);
}

/* Writes the next batch unless one is under way. */
static void journal_start(struct sim_journal *journal)
{
    struct store_error error = {0};
    uint32_t written = 0;
    uint64_t mean_ns = journal->options->sync_time, sync_ns;

    if (journal->busy || journal->count == 0)
        return;
    if (disk_journal_write(journal->journal, journal->queue, (uint32_t)journal->count, &written,
                           &error) != 0) {
        if (error.fatal) {
            journal->owner.fatal(journal->owner.context, error.text);
            return;
        }
        journal_trouble(journal, error.system_errno, error.text);
        journal_ask_start(journal, journal->world->now_ns + JOURNAL_RETRY_NS);
        return;
    }
    journal_trouble(journal, 0, "");
    journal_drop(journal, written);
    journal->busy = true;
    sync_ns = random_between(&journal->prng, mean_ns / 2, mean_ns * 3 / 2);
    world_at(journal->world, journal->world->now_ns + sync_ns, journal_on_sync, journal,
             journal->life, NULL);
}

static void journal_append(struct journal *port, const struct decree_record *records,
                           uint32_t count, decree_lsn sync_lsn)
{
    struct sim_journal *journal = journal_of(port);
    uint64_t wait_ns = journal->troubled ? JOURNAL_RETRY_NS
                       : sync_lsn != 0   ? 0
                                         : journal->options->idle_time;

    for (uint32_t i = 0; i < count; i++)
        journal_push(journal, &records[i]);
    journal_ask_start(journal, journal->world->now_ns + wait_ns);
}

struct fetch_order {
    struct decree_fetch fetch;
    decree_lsn
        after; /* what was queued before the order has to be written first: slots may be in there */
};

static void journal_on_fetch(void *context, uint64_t life, void *memory);

static void journal_order(struct sim_journal *journal, const struct fetch_order *order,
                          uint64_t wait_ns)
{
    struct fetch_order *copy = malloc(sizeof(*copy));

    assert(copy != NULL);
    *copy = *order;
    world_at(journal->world, journal->world->now_ns + wait_ns, journal_on_fetch, journal,
             journal->life, copy);
}

static void journal_on_fetch(void *context, uint64_t life, void *memory)
{
    struct sim_journal *journal = context;
    const struct fetch_order *order = memory;
    struct decree_pvalue pvalues[JOURNAL_FETCH_PVALUES];
    struct store_error error = {0};
    uint32_t count = 0;
    int result;

    if (life != journal->life || journal->frozen)
        return;
    if (disk_journal_written_lsn(journal->journal) < order->after) {
        journal_order(journal, order, JOURNAL_FETCH_WAIT_NS);
        return;
    }
    result = disk_journal_fetch(journal->journal, order->fetch.first, order->fetch.last, pvalues,
                                JOURNAL_FETCH_PVALUES, &count, &error);
    if (result != 0 && result != DECREE_CORRUPT) /* damaged slots count as gone */
        return;
    if (count == 0 && !disk_journal_has_checkpoint(journal->journal))
        return;
    journal->sink->fetched(journal->sink->context, order->fetch.to, pvalues, count);
    for (uint32_t i = 0; i < count; i++)
        decree_value_unref(pvalues[i].command.value);
    journal->owner.notify(journal->owner.context);
}

static void journal_fetch(struct journal *port, const struct decree_fetch *fetch)
{
    struct sim_journal *journal = journal_of(port);
    struct fetch_order order = {.fetch = *fetch, .after = journal->appended_lsn};

    if (prng_below(&journal->prng, 20) == 0) /* it is forgotten, as the port allows */
        return;
    if (journal->count > 0 && !journal->troubled) /* as in journal/journal_writer.c */
        journal_ask_start(journal, journal->world->now_ns);
    journal_order(journal, &order, random_between(&journal->prng, 0, SIM_MILLISECOND));
}

static int journal_write_members(struct sim_journal *journal, const struct journal_members *members,
                                 struct store_error *ret_error)
{
    int error = members_file_write(journal->journal, members, ret_error);

    if (error == 0)
        journal->owner.kept(journal->owner.context, members->contents);
    return error;
}

static void journal_drop_members(struct sim_journal *journal)
{
    decree_value_unref(journal->members.contents);
    journal->members = (struct journal_members){.contents = NULL};
}

void sim_journal_note_error(struct sim_journal *journal, const struct store_error *error)
{
    if (!error->fatal)
        return;
    disk_journal_abandon(journal->journal, error);
    journal->owner.fatal(journal->owner.context, error->text);
}

/* Returns false if the file must wait for earlier records, or for the disk. */
static bool journal_try_members(struct sim_journal *journal, struct store_error *error)
{
    return disk_journal_synced_lsn(journal->journal) >= journal->members_lsn &&
           journal_write_members(journal, &journal->members, error) == 0;
}

static void journal_on_members(void *context, uint64_t life, void *memory)
{
    struct sim_journal *journal = context;
    struct store_error error = {0};

    (void)memory;
    if (life != journal->life)
        return;
    if (journal->stalled_until_ns <= journal->world->now_ns && journal_try_members(journal, &error))
        journal_drop_members(journal);
    else
        world_at(journal->world, journal->world->now_ns + JOURNAL_RETRY_NS, journal_on_members,
                 journal, life, NULL);
    sim_journal_note_error(journal, &error);
}

/* As in journal/journal_members.c. */
static void journal_keep_members_later(struct journal *port, const struct journal_members *members)
{
    struct sim_journal *journal = journal_of(port);
    struct journal_members *kept = &journal->members;
    uint64_t wait_ns = journal->options->sync_time * random_between(&journal->prng, 1, 6);

    if (kept->contents == NULL)
        world_at(journal->world, journal->world->now_ns + wait_ns, journal_on_members, journal,
                 journal->life, NULL);
    decree_value_unref(kept->contents);
    kept->contents = decree_value_ref(members->contents);
    kept->binding = kept->binding || members->binding;
    kept->repaired = kept->repaired || members->repaired;
    kept->recovered = kept->recovered || members->recovered;
    journal->members_lsn = journal->appended_lsn;
    journal_append(port, NULL, 0, journal->appended_lsn);
}

/* The engine's owner ends a life with sim_journal_kill(). */
static void journal_close(struct journal *port)
{
    sim_journal_kill(journal_of(port));
}

static const struct journal_ops journal_ops = {.append = journal_append,
                                               .fetch = journal_fetch,
                                               .close = journal_close,
                                               .keep_members = journal_keep_members_later,
                                               .permit_checkpoints = sim_checkpoint_permit,
                                               .wants_checkpoint = sim_checkpoint_wanted,
                                               .write_checkpoint = sim_checkpoint_write,
                                               .finish_checkpoint = sim_checkpoint_finish,
                                               .read_checkpoint = sim_checkpoint_read};

void sim_journal_init(struct sim_journal *journal, struct world *world, struct disk *disk,
                      uint64_t seed, const struct sim_options *options,
                      const struct sim_journal_owner *owner)
{
    assert(world != NULL);
    assert(disk != NULL);
    *journal = (struct sim_journal){
        .port = {&journal_ops}, .world = world, .disk = disk, .owner = *owner, .options = options};
    prng_init(&journal->prng, seed);
}

void sim_journal_release(struct sim_journal *journal)
{
    sim_journal_kill(journal);
    free(journal->queue);
    journal->queue = NULL;
}

void sim_journal_begin(struct sim_journal *journal)
{
    assert(journal->journal == NULL);
    journal->life++;
    journal->start_at_ns = UINT64_MAX;
}

void sim_journal_start(struct sim_journal *journal, const struct journal_sink *sink)
{
    journal->sink = sink;
    journal->appended_lsn = disk_journal_written_lsn(journal->journal);
    if (journal->options->medium_fails != 0)
        disk_journal_write_directly(journal->journal);
}

void sim_journal_kill(struct sim_journal *journal)
{
    if (journal->life % 2 == 0)
        return;
    journal->life++;
    disk_stop(journal->disk);
    sim_checkpoint_kill(&journal->checkpoint);
    disk_journal_close(journal->journal);
    journal->journal = NULL;
    journal_drop(journal, journal->count);
    journal_drop_members(journal);
    journal->busy = journal->frozen = journal->troubled = false;
    journal->owed_lsn = 0;
}

void sim_journal_close(struct sim_journal *journal)
{
    struct disk_faults *faults = disk_faults(journal->disk), before = *faults;
    struct store_error ignored;

    *faults = (struct disk_faults){.full = false};
    if (journal->members.contents != NULL)
        (void)journal_try_members(journal, &ignored);
    sim_checkpoint_kill(&journal->checkpoint);
    disk_journal_close(journal->journal);
    journal->journal = NULL;
    sim_journal_kill(journal);
    *faults = before;
}

void sim_journal_stall(struct sim_journal *journal, uint64_t until_ns)
{
    if (until_ns > journal->stalled_until_ns || until_ns == 0)
        journal->stalled_until_ns = until_ns;
}

uint64_t sim_journal_stall_check_ns(const struct sim_journal *journal)
{
    return journal->stalled_until_ns == UINT64_MAX ? journal->world->now_ns + JOURNAL_STALL_CHECK_NS
                                                   : journal->stalled_until_ns;
}

void sim_journal_freeze(struct sim_journal *journal)
{
    journal->frozen = true;
}

void sim_journal_thaw(struct sim_journal *journal)
{
    decree_lsn lsn = journal->owed_lsn;

    journal->frozen = false;
    journal->owed_lsn = 0;
    if (lsn != 0)
        journal_report(journal, lsn);
}
