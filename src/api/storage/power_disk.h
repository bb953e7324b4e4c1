/* SPDX-License-Identifier: MIT */
/* power_disk.h -- a storage in memory that remembers what is not synced, so it knows all outcomes of a power cut.
 *
 * decree_storage_check() has two uses for it. One disk lies beneath the storage under test, and takes a random outcome.
 * Another gets the same calls as that storage, and judges whether its outcome is allowed.
 */
#ifndef DECREE_NODE_POWER_DISK_H
#define DECREE_NODE_POWER_DISK_H

#include <decree/storage.h>

#include "prng.h"

struct disk_names;

struct power_disk { /* all zero: empty */
    struct disk_names *durable,
        *names;        /* the ends of a list, with a table for each change of names */
    uint32_t fuse;     /* not 0: the power fails at this call that changes something */
    bool is_off;       /* all calls fail until power_disk_cut() */
    bool lacks_memory; /* a call has failed for that, so the contents are wrong */
    uint64_t changes;  /* calls so far */
};

void power_disk_release(struct power_disk *disk);

/* Its functions take wrong calls too, and return their errno. */
struct decree_storage power_disk_storage(struct power_disk *disk);

/* Loses a random part of what is not synced, and switches the power on. */
void power_disk_cut(struct power_disk *disk, struct prng *prng);

/* Returns true if a power cut of disk may leave the present files of found. Else text, of SENTENCE_BYTES, says why not. */
bool power_disk_allows(const struct power_disk *disk, const struct power_disk *found, char *text);

#endif
