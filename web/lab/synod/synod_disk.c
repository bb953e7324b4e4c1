/* SPDX-License-Identifier: MIT */
/* synod_disk.c -- the stable storage of a synod. One sync runs at a time, and covers the records that were written before it began. */
#include "ballot.h"
#include "synod_cluster.h"

static void disk_begin_sync(struct synod_node *node);

/* Completes a sync. The checker gets each synced record, not only the last one. A synod confirms
 * its vote to the proposer even if a later record has replaced that vote, so the vote must be
 * counted. */
static void disk_on_synced(void *context, uint64_t sync_number, void *)
{
    struct synod_node *node = context;
    struct synod_disk *disk = &node->disk;
    struct lab *lab = node->cluster->lab;

    if (sync_number != disk->sync_number)
        return;
    assert(disk->syncing_bytes > 0 && disk->syncing_bytes <= disk->unsynced.size);
    lab_report_note(lab, &(struct lab_note){.node = node->id, .step = "synced"});
    for (size_t at = 0; at < disk->syncing_bytes; at += sizeof(disk->durable)) {
        memcpy(&disk->durable, disk->unsynced.data + at, sizeof(disk->durable));
        if (!ballot_is_bottom(disk->durable.vote.ballot.exact))
            lab_check_vote(lab, node->id, &disk->durable.vote, &node->cluster->members);
    }
    disk->unsynced.size -= disk->syncing_bytes;
    memmove(disk->unsynced.data, disk->unsynced.data + disk->syncing_bytes, disk->unsynced.size);
    disk->syncing_bytes = 0;
    disk->is_wiped = false;
    disk_begin_sync(node);
    synod_node_synced(node);
}

static void disk_begin_sync(struct synod_node *node)
{
    struct synod_disk *disk = &node->disk;
    struct world *world = &node->cluster->world;

    if (disk->is_stalled || disk->syncing_bytes > 0 || disk->unsynced.size == 0)
        return;
    disk->syncing_bytes = disk->unsynced.size;
    world_at(world, world->now_ns + LAB_SYNC_NS + prng_below(&disk->prng, LAB_SYNC_SPREAD_NS),
             disk_on_synced, node, ++disk->sync_number, NULL);
}

static void disk_cancel_sync(struct synod_disk *disk)
{
    disk->sync_number++;
    disk->syncing_bytes = 0;
}

void synod_disk_write(struct synod_node *node, const struct decree_synod_record *record)
{
    struct synod_stored *latest = &node->disk.latest;

    latest->version = record->version;
    latest->promised = record->promised;
    if (record->decided) {
        synod_value_text(record->value, latest->decision);
    } else {
        latest->vote = (struct lab_vote){.slot = SYNOD_SLOT, .ballot.exact = record->voted};
        synod_value_text(record->value, latest->vote.value);
    }
    byte_buffer_append(&node->disk.unsynced, latest, sizeof(*latest));
    assert(!node->disk.unsynced.failed);
    disk_begin_sync(node);
}

struct decree_synod_record synod_disk_read(const struct synod_node *node)
{
    const struct synod_stored *stored = &node->disk.durable;
    bool decided = stored->decision[0] != '\0';

    return (struct decree_synod_record){
        .version = stored->version,
        .promised = stored->promised,
        .voted = stored->vote.ballot.exact,
        .value = synod_value_new(decided ? stored->decision : stored->vote.value),
        .decided = decided};
}

void synod_disk_crash(struct synod_node *node)
{
    disk_cancel_sync(&node->disk);
    byte_buffer_release(&node->disk.unsynced);
    node->disk.latest = node->disk.durable;
}

void synod_disk_wipe(struct synod_node *node)
{
    assert(node->process == LAB_DOWN);
    node->disk.latest = node->disk.durable = (struct synod_stored){0};
    node->disk.is_wiped = true;
    node->disk.is_stalled = false;
}

bool synod_disk_set_stalled(struct synod_node *node, bool is_stalled)
{
    if (node->disk.is_stalled == is_stalled)
        return false;
    node->disk.is_stalled = is_stalled;
    disk_cancel_sync(&node->disk);
    disk_begin_sync(node);
    return true;
}
