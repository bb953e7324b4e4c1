/* SPDX-License-Identifier: MIT */
/* folder_damage.h -- damages the data folder of a stopped node, so that it loses records. */
#ifndef DECREE_SIM_FOLDER_DAMAGE_H
#define DECREE_SIM_FOLDER_DAMAGE_H

#include "disk.h"

enum folder_damage {
    FOLDER_SEGMENT_ROTS = 1,
    /* Some bits flip in the checkpoint, or in a journal file if there is no checkpoint. */
    FOLDER_CHECKPOINT_ROTS,
    /* The newest journal file in use is deleted, and perhaps the one that was made in advance. */
    FOLDER_SEGMENT_DELETED,
    FOLDER_END_OVERWRITTEN /* The journal's end is overwritten with zeros or with noise. */
};

void folder_damage(struct disk *disk, enum folder_damage damage, struct prng *prng);

/* Flips a bit wherever a journal file has these eight bytes. Returns the number of such places. */
unsigned folder_damage_value(struct disk *disk, const uint8_t bytes[8]);

/* Flips a few bits in one slab file, or deletes that file. Returns the file's number, or 0 if there
 * is no slab file. */
uint64_t folder_damage_slabs(struct disk *disk, struct prng *prng);

/* Deletes one slab file. Returns its number, or 0 if there is none. */
uint64_t folder_delete_slabs(struct disk *disk);

/* Flips one bit, often of the header, in a file whose name has this ending, if there is any. */
void folder_damage_file(struct disk *disk, const char *ending, struct prng *prng);

#endif
