/* SPDX-License-Identifier: MIT */
/* folder_damage.c -- damages the data folder of a stopped node; see folder_damage.h. */
#include "folder_damage.h"

#include <assert.h>
#include <string.h>

#include "disk_file.h"
#include "disk_names.h"
#include "format.h"
#include "fs_util.h"
#include "random_range.h"

static bool damage_has_suffix(const struct disk_name *name, const char *suffix)
{
    const char *dot = strrchr(name->path, '.');

    return dot != NULL && strcmp(dot, suffix) == 0;
}

/* Returns the size of the file without the zeros at its end. */
static uint64_t damage_used_bytes(const struct disk_file *file)
{
    uint64_t end = file->size;

    while (end > 1 && file->cache[end - 1] == 0)
        end--;
    return end;
}

/* Picks one of the files that have this suffix and more than used_bytes in use. It picks at
 * random, or the newest file if prng is NULL. Returns NULL if there is no such file. */
static const struct disk_name *damage_pick(const struct disk_names *names, const char *suffix,
                                           uint64_t used_bytes, struct prng *prng)
{
    const struct disk_name *picked = NULL;
    uint64_t count = 0;

    for (unsigned i = 0; i < names->count; i++) {
        const struct disk_name *name = &names->names[i];

        if (!damage_has_suffix(name, suffix) || damage_used_bytes(name->file) <= used_bytes)
            continue;
        count++;
        if (picked == NULL ||
            (prng != NULL ? prng_below(prng, count) == 0 : strcmp(name->path, picked->path) > 0))
            picked = name;
    }
    return picked;
}

static void damage_put(struct disk_file *file, uint64_t offset, uint64_t byte)
{
    disk_file_put(file, &(uint8_t){(uint8_t)byte}, 1, offset);
}

/* Flips a few bits, at or after the offset `first` if the file has contents there. */
static void damage_rot(struct disk_file *file, uint64_t first, struct prng *prng)
{
    uint64_t end = damage_used_bytes(file);

    for (uint64_t count = random_between(prng, 1, 4); count > 0; count--) {
        uint64_t offset = random_between(prng, first < end ? first : 0, end - 1);

        damage_put(file, offset, file->cache[offset] ^ 1u << prng_below(prng, 8));
    }
}

static void damage_overwrite_end(struct disk_file *file, struct prng *prng)
{
    uint64_t end = damage_used_bytes(file);
    bool zeros = prng_below(prng, 2) == 0;

    for (uint64_t offset = end - random_magnitude(prng, 1, end); offset < end; offset++)
        damage_put(file, offset, zeros ? 0 : prng_next(prng));
}

/* Deletes two files, which may be the same. */
static void damage_delete(struct fs *fs, const struct disk_name *one, const struct disk_name *other)
{
    /* The names are copied, because an unlink moves the originals. */
    struct disk_name names[] = {*one, *other};

    (void)fs->ops->unlink(fs, names[0].path);
    (void)fs->ops->unlink(fs, names[1].path);
}

void folder_damage(struct disk *disk, enum folder_damage damage, struct prng *prng)
{
    const struct disk_names *names = disk_flush(disk);
    const struct disk_name *checkpoint = damage_pick(names, ".checkpoint", 0, NULL);
    /* `last` may be an unused journal file that was made in advance. */
    const struct disk_name *last = damage_pick(names, ".journal", 0, NULL);
    const struct disk_name *used = damage_pick(names, ".journal", SEGMENT_FRAMES_AT, NULL);
    const struct disk_name *newest = used != NULL ? used : last;
    const struct disk_name *any = damage_pick(names, ".journal", 0, prng);

    assert(newest != NULL && any != NULL);
    if (damage == FOLDER_SEGMENT_DELETED)
        damage_delete(disk_fs(disk), newest, prng_below(prng, 2) == 0 ? last : newest);
    else if (damage == FOLDER_END_OVERWRITTEN)
        damage_overwrite_end(newest->file, prng);
    else if (damage == FOLDER_CHECKPOINT_ROTS && checkpoint != NULL)
        damage_rot(checkpoint->file, 0, prng);
    else
        damage_rot(any->file, SEGMENT_FRAMES_AT, prng);
    (void)disk_flush(disk);
}

uint64_t folder_damage_slabs(struct disk *disk, struct prng *prng)
{
    const struct disk_name *any = damage_pick(disk_flush(disk), ".slabs", 1, prng);
    uint64_t number = any != NULL ? fs_slabs_number(strrchr(any->path, '/') + 1) : 0;

    if (any != NULL && prng_below(prng, 8) == 0)
        damage_delete(disk_fs(disk), any, any);
    else if (any != NULL)
        damage_rot(any->file, 0, prng);
    (void)disk_flush(disk);
    return number;
}

uint64_t folder_delete_slabs(struct disk *disk)
{
    const struct disk_name *last = damage_pick(disk_flush(disk), ".slabs", 0, NULL);
    uint64_t number = last != NULL ? fs_slabs_number(strrchr(last->path, '/') + 1) : 0;

    if (last != NULL)
        damage_delete(disk_fs(disk), last, last);
    (void)disk_flush(disk);
    return number;
}

void folder_damage_file(struct disk *disk, const char *ending, struct prng *prng)
{
    const struct disk_name *any = damage_pick(disk_flush(disk), ending, 1, prng);
    uint64_t last, offset;

    if (any == NULL)
        return;
    last = damage_used_bytes(any->file) - 1;
    offset = prng_below(prng, 3) == 0 ? random_magnitude(prng, 0, last)
                                      : random_between(prng, 0, last);
    damage_put(any->file, offset, any->file->cache[offset] ^ 1u << prng_below(prng, 8));
    (void)disk_flush(disk);
}

unsigned folder_damage_value(struct disk *disk, const uint8_t bytes[8])
{
    const struct disk_names *names = disk_flush(disk);
    unsigned count = 0;

    for (unsigned i = 0; i < names->count; i++) {
        struct disk_file *file = names->names[i].file;

        if (!damage_has_suffix(&names->names[i], ".journal"))
            continue;
        for (uint64_t offset = SEGMENT_FRAMES_AT; offset + 8 <= file->size; offset++) {
            if (memcmp(file->cache + offset, bytes, 8) != 0)
                continue;
            damage_put(file, offset, bytes[0] ^ 0x80u);
            count++;
        }
        disk_file_sync(file);
    }
    return count;
}
