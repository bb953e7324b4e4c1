/* SPDX-License-Identifier: MIT */
/* snapshot_service.h -- writes the snapshots that clients have asked for, in slices.
 *
 * All snapshots together share the time budget of one turn (tasks.h). A snapshot whose client does
 * not read waits, and costs no work. While clients write, a snapshot takes a third of the loop's time at
 * most. Another thread computes its sum meanwhile (snapshot_sum.h).
 *
 * While a snapshot is under way, compaction frees no memory: overwritten records stay, and count for
 * the quota. So a snapshot ends with an error in these cases:
 *
 * - Its client has read nothing for two minutes.
 * - It takes longer than two minutes, plus two minutes for every 8 MiB of its size.
 * - A compaction waits, and the store's records have grown too much since the first of the running
 *   snapshots began. This ends all snapshots.
 *
 * The allowed growth is the size that the records had at that beginning, and at least 256 MiB. But it
 * is never more than half of what the quota had left. Once half of the allowed growth is used, no new
 * snapshot begins, and the running ones no longer pause, so that they can finish.
 */
#ifndef DECREE_ETCD_SNAPSHOT_SERVICE_H
#define DECREE_ETCD_SNAPSHOT_SERVICE_H

#include "services.h"

struct snapshot_pump {
    struct tasks *tasks;
    /* Three tasks serve the streams of all snapshots. `work` is queued while any stream has
     * work, `poll` while any waits for other members, and `check` while any exists. */
    struct task work, poll, check;
    const struct etcd_ports *ports;
    struct backend *backend;
    /* These list the snapshots that have work, and those that wait for their client or their sum. */
    struct list_link working, waiting;
    struct list_link pausing; /* streams that wait for other members, for some seconds at most */
    uint32_t count;
    uint64_t timeout_ms;
    /* The size of the store's records when the first of the present snapshots began. */
    uint64_t pinned_bytes;
    uint64_t growth_max;
};

/* Initializes the writing of snapshots. A timeout_ms of 0 selects the default of two minutes. The
 * services are borrowed. */
void snapshot_pump_init(struct snapshot_pump *pump, const struct services *services,
                        uint32_t timeout_ms);

#endif
