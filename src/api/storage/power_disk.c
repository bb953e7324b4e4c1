/* SPDX-License-Identifier: MIT */
/* power_disk.c -- a storage in memory that simulates power cuts; see power_disk.h. Its error texts
 * cite the rules of decree/storage.h by number. */
#include "power_disk.h"

#include <errno.h>
#include <stdio.h>

#include "byte_buffer.h"
#include "sentence.h"
#include "storage_fs.h"

#define SECTOR_BYTES ((size_t)FS_SECTOR_BYTES)
#define FILE_BYTES_MAX ((size_t)1 << 30)

struct disk_write { /* The written bytes follow this struct. */
    size_t offset, size;
};

struct disk_file {
    uint32_t users; /* how many tables of file names (struct disk_names) refer to this file */
    struct byte_buffer now, durable;
    struct byte_buffer writes; /* the writes since the last sync */
};

struct disk_entry {
    char name[STORAGE_NAME_BYTES];
    struct disk_file *file;
};

struct disk_names {
    struct disk_names *next;
    uint32_t count;
    struct disk_entry entries[];
};

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* ---- bytes ---- */

/* Writes data at this offset of the buffer, and fills a gap with zeros. After a failure the buffer
 * is marked as failed. */
static void bytes_put(struct byte_buffer *bytes, size_t offset, const void *data, size_t size)
{
    size_t more = offset + size > bytes->size ? offset + size - bytes->size : 0;
    uint8_t *dest = byte_buffer_reserve(bytes, more);

    if (dest == NULL)
        return;
    memset(dest, 0, more);
    byte_buffer_grew(bytes, more);
    if (size > 0)
        memcpy(bytes->data + offset, data, size);
}

/* Returns the bytes of the unsynced write at offset *at of file->writes, and advances *at. Returns
 * NULL after the last write. */
static const uint8_t *next_write(const struct disk_file *file, size_t *at,
                                 struct disk_write *ret_write)
{
    if (*at == file->writes.size)
        return NULL;
    memcpy(ret_write, file->writes.data + *at, sizeof(*ret_write));
    *at += sizeof(*ret_write) + ret_write->size;
    return file->writes.data + *at - ret_write->size;
}

static int file_result(struct power_disk *disk, const struct disk_file *file)
{
    if (!file->now.failed && !file->durable.failed && !file->writes.failed)
        return 0;
    disk->lacks_memory = true;
    return -ENOMEM;
}

/* ---- names ---- */

static struct disk_file *names_find(const struct disk_names *names, const char *name)
{
    for (uint32_t i = 0; names != NULL && i < names->count; i++)
        if (strcmp(names->entries[i].name, name) == 0)
            return names->entries[i].file;
    return NULL;
}

static void names_add(struct disk_names *names, const char *name, struct disk_file *file)
{
    struct disk_entry *entry = &names->entries[names->count++];

    (void)snprintf(entry->name, sizeof(entry->name), "%s", name);
    entry->file = file;
    file->users++;
}

/* Frees the tables of file names from `names` up to, but not including, `end`. */
static void names_free(struct disk_names *names, const struct disk_names *end)
{
    while (names != end) {
        struct disk_names *next = names->next;

        for (uint32_t i = 0; i < names->count; i++) {
            struct disk_file *file = names->entries[i].file;

            if (--file->users > 0)
                continue;
            byte_buffer_release(&file->now);
            byte_buffer_release(&file->durable);
            byte_buffer_release(&file->writes);
            free(file);
        }
        free(names);
        names = next;
    }
}

/* Records a create, rename or remove. It appends a copy of the present table of names, in which
 * the name `from` is removed and the name `to` refers to `file`. Either name may be NULL. */
static int names_change(struct power_disk *disk, const char *from, const char *to,
                        struct disk_file *file)
{
    struct disk_names *names = NULL;

    if (to != NULL && strlen(to) >= STORAGE_NAME_BYTES)
        return -ENAMETOOLONG;
    if (disk->names == NULL)
        disk->durable = disk->names = calloc(1, sizeof(*names));
    if (disk->names != NULL)
        names = calloc(1, sizeof(*names) + (disk->names->count + 1) * sizeof(names->entries[0]));
    if (names == NULL) {
        disk->lacks_memory = true;
        return -ENOMEM;
    }
    for (uint32_t i = 0; i < disk->names->count; i++) {
        const struct disk_entry *entry = &disk->names->entries[i];

        if ((from == NULL || strcmp(entry->name, from) != 0) &&
            (to == NULL || strcmp(entry->name, to) != 0))
            names_add(names, entry->name, entry->file);
    }
    if (to != NULL)
        names_add(names, to, file);
    disk->names->next = names;
    disk->names = names;
    return 0;
}

/* ---- the storage ---- */

/* Counts a call that changes the simulated disk. Returns false if the power is off, or if the power
 * fails during this call. */
static bool disk_takes_change(struct power_disk *disk)
{
    disk->changes++;
    if (disk->fuse > 0 && --disk->fuse == 0)
        disk->is_off = true;
    return !disk->is_off;
}

static int disk_create(void *context, const char *name)
{
    struct power_disk *disk = context;
    struct disk_file *file;
    int result;

    if (!disk_takes_change(disk))
        return -EIO;
    if (names_find(disk->names, name) != NULL)
        return -EEXIST;
    file = calloc(1, sizeof(*file));
    disk->lacks_memory |= file == NULL;
    result = file == NULL ? -ENOMEM : names_change(disk, NULL, name, file);
    if (result != 0)
        free(file);
    return result;
}

static int disk_size(void *context, const char *name, uint64_t *ret_bytes)
{
    const struct power_disk *disk = context;
    const struct disk_file *file = names_find(disk->names, name);

    if (disk->is_off || file == NULL)
        return disk->is_off ? -EIO : -ENOENT;
    *ret_bytes = file->now.size;
    return 0;
}

static int disk_read(void *context, const char *name, uint64_t offset, void *data, size_t size)
{
    const struct power_disk *disk = context;
    const struct disk_file *file = names_find(disk->names, name);

    if (disk->is_off || file == NULL)
        return disk->is_off ? -EIO : -ENOENT;
    if (offset > file->now.size || size > file->now.size - offset)
        return -EINVAL;
    if (size > 0)
        memcpy(data, file->now.data + offset, size);
    return 0;
}

static int disk_write(void *context, const char *name, uint64_t offset, const void *data,
                      size_t size)
{
    struct power_disk *disk = context;
    struct disk_file *file = names_find(disk->names, name);
    struct disk_write write = {(size_t)offset, size};
    size_t before;

    if (!disk_takes_change(disk) || file == NULL)
        return disk->is_off ? -EIO : -ENOENT;
    if (offset > FILE_BYTES_MAX || size > FILE_BYTES_MAX - offset)
        return -EFBIG;
    if (size == 0)
        return 0;
    before = file->writes.size;
    byte_buffer_append(&file->writes, &write, sizeof(write));
    byte_buffer_append(&file->writes, data, size);
    if (file->writes.failed)
        file->writes.size = before;
    bytes_put(&file->now, write.offset, data, size);
    return file_result(disk, file);
}

static int disk_sync(void *context, const char *name)
{
    struct power_disk *disk = context;
    struct disk_write write;
    struct disk_file *file;
    const uint8_t *data;

    if (!disk_takes_change(disk))
        return -EIO;
    if (name == NULL) {
        names_free(disk->durable, disk->names);
        disk->durable = disk->names;
        return 0;
    }
    if ((file = names_find(disk->names, name)) == NULL)
        return -ENOENT;
    for (size_t at = 0; (data = next_write(file, &at, &write)) != NULL;)
        bytes_put(&file->durable, write.offset, data, write.size);
    file->writes.size = 0;
    return file_result(disk, file);
}

static int disk_rename(void *context, const char *from, const char *to)
{
    struct power_disk *disk = context;
    struct disk_file *file = names_find(disk->names, from);

    if (!disk_takes_change(disk) || file == NULL)
        return disk->is_off ? -EIO : -ENOENT;
    return names_change(disk, from, to, file);
}

static int disk_remove(void *context, const char *name)
{
    return disk_rename(context, name, NULL);
}

static int disk_list(void *context, void (*each)(void *argument, const char *name), void *argument)
{
    const struct power_disk *disk = context;
    const struct disk_names *names = disk->names;

    if (disk->is_off)
        return -EIO;
    for (uint32_t i = 0; names != NULL && i < names->count; i++)
        each(argument, names->entries[i].name);
    return 0;
}

struct decree_storage power_disk_storage(struct power_disk *disk)
{
    return (struct decree_storage){.context = disk,
                                   .create = disk_create,
                                   .size = disk_size,
                                   .read = disk_read,
                                   .write = disk_write,
                                   .sync = disk_sync,
                                   .rename = disk_rename,
                                   .remove = disk_remove,
                                   .list = disk_list};
}

void power_disk_release(struct power_disk *disk)
{
    names_free(disk->durable, NULL);
    *disk = (struct power_disk){.fuse = 0};
}

/* ---- a power cut ---- */

static void file_forget_writes(struct disk_file *file)
{
    file->now.size = 0;
    bytes_put(&file->now, 0, file->durable.data, file->durable.size);
}

/* Simulates a power cut for one file. It goes through the writes since the last sync, and keeps
 * a random subset of the sectors of each. For one of the writes, it may also keep only the
 * beginning of a sector. */
static void file_cut(struct disk_file *file, struct prng *prng)
{
    uint64_t kept_of_four = prng_below(prng, 5), torn = prng_below(prng, 4), number = 0;
    struct disk_write write;
    const uint8_t *data;

    if (file->writes.size == 0)
        return;
    file_forget_writes(file);
    for (size_t at = 0; (data = next_write(file, &at, &write)) != NULL; number++) {
        bytes_put(&file->now, write.offset, data, write.size);
        for (size_t sector = write.offset / SECTOR_BYTES * SECTOR_BYTES;
             sector < write.offset + write.size && !file->now.failed; sector += SECTOR_BYTES) {
            size_t size = smaller(SECTOR_BYTES, file->now.size - sector);

            if (number == torn)
                size = smaller(size, (size_t)prng_below(prng, 2 * SECTOR_BYTES));
            if (prng_below(prng, 4) < kept_of_four)
                bytes_put(&file->durable, sector, file->now.data + sector, size);
        }
    }
    file->writes.size = 0;
    file_forget_writes(file);
}

void power_disk_cut(struct power_disk *disk, struct prng *prng)
{
    struct disk_names *kept = disk->durable;
    uint64_t seen = 0;

    disk->is_off = false;
    disk->fuse = 0;
    if (kept == NULL)
        return;
    for (struct disk_names *names = disk->durable; names != NULL; names = names->next)
        if (prng_below(prng, ++seen) == 0)
            kept = names;
    names_free(kept->next, NULL);
    names_free(disk->durable, kept);
    kept->next = NULL;
    disk->durable = disk->names = kept;
    for (uint32_t i = 0; i < kept->count; i++) {
        file_cut(kept->entries[i].file, prng);
        (void)file_result(disk, kept->entries[i].file);
    }
}

/* ---- judging an outcome ---- */

/* Returns true if a power cut could leave the bytes `found` in this sector. They must equal a
 * version that the sector has had since the last sync. Or they may be torn: the beginning of one
 * such version, followed by the end of an earlier one. */
static bool file_allows_sector(const struct disk_file *file, size_t sector, const uint8_t *found,
                               size_t size)
{
    struct disk_write write = {0, file->durable.size};
    const uint8_t *data = file->durable.data;
    uint8_t version[SECTOR_BYTES] = {0};
    size_t at = 0, longest_end = 0;

    do {
        size_t from = write.offset > sector ? write.offset : sector;
        size_t to = smaller(write.offset + write.size, sector + size), beginning = 0, end = 0;

        if (from < to)
            memcpy(version + (from - sector), data + (from - write.offset), to - from);
        if (memcmp(version, found, size) == 0)
            return true;
        while (version[beginning] == found[beginning])
            beginning++;
        while (version[size - 1 - end] == found[size - 1 - end])
            end++;
        if (beginning + longest_end >= size)
            return true;
        longest_end = end > longest_end ? end : longest_end;
    } while ((data = next_write(file, &at, &write)) != NULL);
    return false;
}

/* Returns true if a power cut of `file` may leave the contents of `found`. Otherwise the reason
 * goes to `text`, unless that is NULL. */
static bool file_allows(const struct disk_file *file, const struct disk_entry *found, char *text)
{
    const struct byte_buffer *bytes = &found->file->now;

    if (bytes->size < file->durable.size || bytes->size > file->now.size) {
        if (text != NULL)
            (void)sentence_fail(
                text, 0, "%s has %zu bytes, but %zu were synced and %zu written (rules 1 to 3)",
                found->name, bytes->size, file->durable.size, file->now.size);
        return false;
    }
    for (size_t at = 0; at < bytes->size; at += SECTOR_BYTES) {
        if (file_allows_sector(file, at, bytes->data + at, smaller(SECTOR_BYTES, bytes->size - at)))
            continue;
        if (text != NULL)
            (void)sentence_fail(
                text, 0,
                "the sector at byte %zu of %s is neither as it was synced, nor as a later write "
                "may leave it (rules 1 and 4)",
                at, found->name);
        return false;
    }
    return true;
}

/* Returns true if a power cut may leave the contents of `found` under its name. It tries each file
 * that has had this name since the last sync, other than `except`. */
static bool name_allows(const struct power_disk *disk, const struct disk_entry *found,
                        const struct disk_file *except, char *text)
{
    for (const struct disk_names *names = disk->durable; names != NULL; names = names->next) {
        const struct disk_file *file = names_find(names, found->name);

        if (file != NULL && file != except && file_allows(file, found, text))
            return true;
    }
    return false;
}

/* Returns true if `name` has referred to `file` at some time since the names were last synced.
 * If in_all is set, it must have done so the whole time. A NULL name matches any name, and a
 * NULL file any file. */
static bool disk_had(const struct power_disk *disk, const char *name, const struct disk_file *file,
                     bool in_all)
{
    for (const struct disk_names *names = disk->durable; names != NULL; names = names->next) {
        bool has = false;

        for (uint32_t i = 0; i < names->count; i++)
            has |= (name == NULL || strcmp(names->entries[i].name, name) == 0) &&
                   (file == NULL || names->entries[i].file == file);
        if (has != in_all)
            return has;
    }
    return in_all;
}

/* Checks that a file whose name was durable has exactly one name after the power cut, unless it was
 * removed since. */
static bool entry_survives(const struct power_disk *disk, const struct disk_entry *entry,
                           const struct disk_names *found, char *text)
{
    uint32_t maybe = 0, surely = 0;

    if (disk_had(disk, entry->name, NULL, true) && names_find(found, entry->name) == NULL) {
        (void)sentence_fail(
            text, 0, "%s is missing, but its name was synced and never given up (rules 2 and 3)",
            entry->name);
        return false;
    }
    for (uint32_t i = 0; found != NULL && i < found->count; i++) {
        if (!disk_had(disk, found->entries[i].name, entry->file, false) ||
            !file_allows(entry->file, &found->entries[i], NULL))
            continue;
        maybe++;
        surely += !name_allows(disk, &found->entries[i], entry->file, NULL);
    }
    if (surely < 2 && (maybe > 0 || !disk_had(disk, NULL, entry->file, true)))
        return true;
    (void)sentence_fail(text, 0, "the file that was renamed from %s has %s (rule 3)", entry->name,
                        maybe == 0 ? "neither name" : "two names");
    return false;
}

bool power_disk_allows(const struct power_disk *disk, const struct power_disk *found, char *text)
{
    for (uint32_t i = 0; found->names != NULL && i < found->names->count; i++) {
        const struct disk_entry *entry = &found->names->entries[i];

        (void)sentence_fail(
            text, 0,
            "%s exists, but no file had this name at or after the last sync(NULL) (rule 2)",
            entry->name);
        if (!name_allows(disk, entry, NULL, text))
            return false;
    }
    for (uint32_t i = 0; disk->durable != NULL && i < disk->durable->count; i++)
        if (!entry_survives(disk, &disk->durable->entries[i], found->names, text))
            return false;
    return true;
}
