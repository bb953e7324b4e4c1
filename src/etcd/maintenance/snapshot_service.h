/* SPDX-License-Identifier: MIT */
/* snapshot_service.h -- writes the snapshots that clients have asked for, in slices.
 *
 * All snapshots share the budget of a turn of the tasks. A snapshot whose client does not read
 * waits, and costs no work. While clients write, the snapshots rest: hashing and sending them would
 * fill a core, and their client half of another.
 *
 * While a snapshot is under way compaction frees no memory: overwritten records stay, and count for
 * the quota. So a snapshot ends with an error
 *
 *     when its client has read nothing for two minutes,
 *     when it takes longer than two minutes, and two more for every 8 MiB of it.
 *
 * All snapshots end with an error when a compaction waits and the records have grown too much since
 * the first of them began. The limit is the size that they had then, 256 MiB at least, but never
 * more than half of what the quota had left. From half of that limit on no new snapshot begins and none
 * rests, so that those under way can finish.
 */
#ifndef DECREE_ETCD_SNAPSHOT_SERVICE_H
#define DECREE_ETCD_SNAPSHOT_SERVICE_H

#include "services.h"

struct snapshot_pump {
    struct tasks *tasks;
    /* Each snapshot is one stream. `work` is queued while any stream has work, `poll` while one
     * waits for other members, and `check` while any exists. */
    struct task work, poll, check;
    const struct etcd_crypto *crypto;
    struct backend *backend;
    /* These list the snapshots that have work, and those whose client does not read. */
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
