/* SPDX-License-Identifier: MIT */
/* cores_snapshot.c -- takes snapshots of the test's cores, and cuts their journals; see cores.h.
 *
 * The records that a cut discards stay in memory, but both a restart and the fixture's checks
 * ignore them.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "cores.h"

static void snapshot_set(struct cores_snapshot *snapshot, const uint8_t *data, size_t size,
                         decree_slot slot)
{
    uint8_t *copy = malloc(size);

    assert(copy != NULL);
    memcpy(copy, data, size);
    free(snapshot->data);
    *snapshot = (struct cores_snapshot){copy, size, slot};
}

void cores_release_snapshots(struct cores_node *node)
{
    free(node->saved.data);
    free(node->snapshot.data);
}

int cores_save(struct cores *cores, decree_node_id id)
{
    struct cores_node *node = cores_node(cores, id);
    struct decree_event event = {.type = DECREE_EVENT_REWRITE};
    int error = cores_offer(cores, id, &event);

    if (error == 0) {
        size_t size = decree_paxos_save_size(node->core);
        uint8_t *data = malloc(size);

        assert(data != NULL);
        decree_paxos_save(node->core, data);
        snapshot_set(&node->saved, data, size, node->delivered);
        node->saved_lsn = node->journal.count + 1;
        free(data);
    }
    cores_take(cores, id);
    return error;
}

void cores_cut(struct cores *cores, decree_node_id id)
{
    struct cores_node *node = cores_node(cores, id);

    assert(node->saved.data != NULL);
    assert(node->journal.synced >= node->saved_lsn);
    snapshot_set(&node->snapshot, node->saved.data, node->saved.size, node->saved.slot);
    node->cut = node->saved_lsn - 1;
}

static int load(struct cores *cores, struct cores_node *node, const struct cores_snapshot *snapshot)
{
    struct decree_event event = {.type = DECREE_EVENT_LOAD};
    int error;

    event.u.load.data = snapshot->data;
    event.u.load.size = snapshot->size;
    error = cores_offer(cores, node->id, &event);
    if (error == 0)
        node->delivered = snapshot->slot;
    return error;
}

int cores_load_own(struct cores *cores, decree_node_id id)
{
    struct cores_node *node = cores_node(cores, id);

    return node->snapshot.data == NULL ? 0 : load(cores, node, &node->snapshot);
}

int cores_load(struct cores *cores, decree_node_id id, decree_node_id from)
{
    const struct cores_snapshot *snapshot = &cores_node(cores, from)->snapshot;
    struct cores_node *node = cores_node(cores, id);
    int error;

    assert(snapshot->data != NULL);
    error = load(cores, node, snapshot);
    if (error == 0)
        snapshot_set(&node->snapshot, snapshot->data, snapshot->size, snapshot->slot);
    cores_take(cores, id);
    return error;
}
