/* SPDX-License-Identifier: MIT */
/* disks.c -- see disks.h. */
#include "disks.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "ballot.h"
#include "events.h"

#define DISKS_MAX 1024u

struct written {
    struct decree_record record; /* its value is not used */
    bool restored;
};

struct member_disk {
    decree_node_id id;
    struct written *written; /* the records that are not known to be durable, oldest first */
    size_t count;
    decree_slot snapshot; /* the slot of the snapshot that the restart has loaded */
    struct decree_ballot snapshot_ballot;
};

static struct member_disk disks[DISKS_MAX];

static struct member_disk *disks_of(const struct decree_paxos *paxos)
{
    struct member_disk *disk = disks;

    while (disk->id != 0 && disk->id != paxos->config.self)
        disk++;
    assert(disk + 1 < disks + DISKS_MAX);
    disk->id = paxos->config.self;
    return disk;
}

void disks_on_open(const struct decree_paxos *paxos)
{
    struct member_disk *disk = disks_of(paxos);

    disk->snapshot = 0;
    for (size_t i = 0; i < disk->count; i++)
        disk->written[i].restored = false;
}

void disks_on_take(const struct decree_paxos *paxos, const struct decree_effects *effects)
{
    struct member_disk *disk = disks_of(paxos);
    struct written *written;

    if (effects->record_count == 0)
        return;
    written = realloc(disk->written, (disk->count + effects->record_count) * sizeof(*written));
    assert(written != NULL);
    disk->written = written;
    for (uint32_t i = 0; i < effects->record_count; i++)
        written[disk->count++] = (struct written){.record = effects->records[i]};
}

static void disks_put_sync(const struct member_disk *disk, const struct decree_record *record)
{
    const struct decree_pvalue *pvalue = &record->pvalue;

    if (record->type == DECREE_RECORD_PROMISE)
        events_put("sync_promise", "nb", disk->id, pvalue->ballot);
    if (record->type == DECREE_RECORD_ACCEPT)
        events_put("sync_vote", "nb#", disk->id, pvalue->ballot, pvalue->slot);
    if (record->type == DECREE_RECORD_DECIDE)
        events_put("sync_decided", "n#", disk->id, pvalue->slot);
}

static void disks_on_persisted(struct member_disk *disk, decree_lsn lsn)
{
    size_t count = 0;

    while (count < disk->count && disk->written[count].record.lsn <= lsn)
        disks_put_sync(disk, &disk->written[count++].record);
    disk->count -= count;
    if (count > 0)
        memmove(disk->written, disk->written + count, disk->count * sizeof(*disk->written));
}

static void disks_on_restore(struct member_disk *disk, const struct decree_record *record)
{
    for (size_t i = 0; i < disk->count; i++) {
        const struct decree_record *own = &disk->written[i].record;

        if (own->type == record->type && own->pvalue.slot == record->pvalue.slot &&
            ballot_equal(own->pvalue.ballot, record->pvalue.ballot))
            disk->written[i].restored = true;
    }
}

void disks_put_vote(const struct decree_paxos *paxos, decree_slot slot)
{
    static const struct decree_pvalue none = {.slot = 0};
    const struct decree_pvalue *vote = log_has(&paxos->log, slot) ? log_at(&paxos->log, slot)
                                                                  : &none;

    events_put("has_vote", "nb#c", paxos->config.self, vote->ballot, slot, &vote->command);
}

/* Reports a restart. The model handles a crash and a restart as one step. So before the restart,
 * this function reports all records that have reached the disk as synced. */
static void disks_on_start(struct member_disk *disk, const struct decree_paxos *paxos)
{
    if (disk->snapshot != 0)
        events_put("load", "nb#", disk->id, disk->snapshot_ballot, disk->snapshot);
    for (size_t i = 0; i < disk->count; i++)
        if (disk->written[i].restored)
            disks_put_sync(disk, &disk->written[i].record);
    disk->count = 0;
    events_put("restart", "n#", disk->id, paxos->log.last);
    for (decree_slot slot = paxos->log.decided + 1; slot <= paxos->log.last; slot++)
        disks_put_vote(paxos, slot);
}

void disks_before_step(const struct decree_paxos *paxos, const struct decree_event *event)
{
    if (event->type == DECREE_EVENT_PERSISTED)
        disks_on_persisted(disks_of(paxos), event->u.persisted);
    if (event->type == DECREE_EVENT_RESTORE)
        disks_on_restore(disks_of(paxos), &event->u.restore);
    if (event->type == DECREE_EVENT_START)
        disks_on_start(disks_of(paxos), paxos);
}

void disks_after_step(const struct decree_paxos *paxos, const struct decree_event *event)
{
    struct member_disk *disk;

    if (event->type != DECREE_EVENT_LOAD)
        return;
    disk = disks_of(paxos);
    disk->snapshot = paxos->log.loaded;
    disk->snapshot_ballot = paxos->configured_ballot;
    if (paxos->started)
        events_put("load", "nb#", disk->id, disk->snapshot_ballot, disk->snapshot);
}
