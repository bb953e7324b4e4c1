/* SPDX-License-Identifier: MIT */
/* power_disk.h -- a storage in memory that tracks which changes are not synced, and so knows all
 * possible outcomes of a power cut.
 *
 * decree_storage_check() uses two such disks. The storage under test keeps its data on the
 * first, which loses a random part of the unsynced changes at a power cut. The second is the
 * model: it gets the same calls as the storage under test, and judges whether the outcome is
 * allowed.
 */
#ifndef DECREE_API_POWER_DISK_H
#define DECREE_API_POWER_DISK_H

#include <decree/storage.h>

#include "prng.h"

struct disk_names;

struct power_disk { /* An empty disk is all zero. */
    /* Each create, rename or remove appends a table of all file names to a list. These point to the
     * last synced table and to the present one. */
    struct disk_names *durable, *names;
    /* A countdown to a power failure; 0 turns it off. Each call that changes the disk decrements
     * it, and the call that reaches 0 fails. */
    uint32_t fuse;
    bool is_off;       /* all calls fail until power_disk_cut() */
    bool lacks_memory; /* A call has failed for lack of memory, so the contents are wrong. */
    uint64_t changes;  /* counts the calls that change something */
};

void power_disk_release(struct power_disk *disk);

/* Returns the disk as a storage. If a call breaks the rules of storage.h, the function returns
 * an errno. */
struct decree_storage power_disk_storage(struct power_disk *disk);

/* Loses a random part of what is not synced, and switches the power on. */
void power_disk_cut(struct power_disk *disk, struct prng *prng);

/*
 * Returns true if a power cut of `disk` may leave the files that `found` has now. Otherwise it
 * writes the reason to `text`, which needs SENTENCE_BYTES.
 */
bool power_disk_allows(const struct power_disk *disk, const struct power_disk *found, char *text);

#endif
