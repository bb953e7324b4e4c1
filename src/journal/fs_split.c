/* SPDX-License-Identifier: MIT */
/* fs_split.c -- keeps the journal's segments in a directory of their own; see fs_split.h. */
#include "fs_split.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "segment.h"

static struct fs_split *split_of(struct fs *fs)
{
    return (struct fs_split *)fs;
}

/* Returns true for the name of a segment, also of one that is being prepared or was set aside. */
static bool is_segment_name(const char *name)
{
    return strstr(name, SEGMENT_ENDING) != NULL || strcmp(name, SEGMENT_NEW_NAME) == 0;
}

/* If `path` names a segment in the data directory, this returns the matching path in the segments'
 * directory, which it writes to `scratch`. Any other path is returned unchanged. */
static const char *moved(const struct fs_split *split, const char *path, char scratch[FS_PATH_MAX])
{
    size_t size = strlen(split->directory);

    if (strncmp(path, split->directory, size) != 0 || path[size] != '/' ||
        !is_segment_name(path + size + 1))
        return path;
    fs_path(scratch, split->segments, path + size + 1);
    return scratch;
}

static const char *located(const struct fs_split *split, const char *path,
                           char scratch[FS_PATH_MAX])
{
    const char *other = moved(split, path, scratch);
    int file, result;

    if (other == path || strcmp(strrchr(path, '/') + 1, SEGMENT_NEW_NAME) == 0)
        return other;
    result = split->inner->ops->open(split->inner, path, FS_OPEN_READ, &file);
    if (result == 0)
        split->inner->ops->close(split->inner, file);
    return result == -ENOENT ? other : path;
}

static int split_open(struct fs *fs, const char *path, enum fs_open_mode mode, int *ret_file)
{
    const struct fs_split *split = split_of(fs);
    char scratch[FS_PATH_MAX];

    return split->inner->ops->open(split->inner, located(split, path, scratch), mode, ret_file);
}

/* Tries to delete the file from each directory in turn. It does not use located(), which opens the
 * file, and so gives a wrong answer when no descriptor is free. */
static int split_unlink(struct fs *fs, const char *path)
{
    const struct fs_split *split = split_of(fs);
    char scratch[FS_PATH_MAX];
    const char *other = moved(split, path, scratch);
    int result = other != path ? split->inner->ops->unlink(split->inner, path) : -ENOENT;

    return result == -ENOENT ? split->inner->ops->unlink(split->inner, other) : result;
}

static int split_stamp(struct fs *fs, const char *path, struct fs_stamp *ret_stamp)
{
    const struct fs_split *split = split_of(fs);
    char scratch[FS_PATH_MAX];
    const char *other = moved(split, path, scratch);
    int result = split->inner->ops->stamp(split->inner, path, ret_stamp);

    if (result == -ENOENT && other != path &&
        (result = split->inner->ops->stamp(split->inner, other, ret_stamp)) == 0)
        ret_stamp->directory = split->segments;
    return result;
}

/* Renames a file within the directory where it lies. After a rename in the segments' directory,
 * any file with the new name in the data directory is removed. Lookups would otherwise find that
 * file instead of the renamed one. */
static int split_rename(struct fs *fs, const char *from, const char *to)
{
    const struct fs_split *split = split_of(fs);
    char from_scratch[FS_PATH_MAX], to_scratch[FS_PATH_MAX];
    const char *source = located(split, from, from_scratch);
    int result;

    if (source == from && strcmp(strrchr(to, '/') + 1, SEGMENT_NEW_NAME) == 0)
        return -EXDEV; /* A new segment must not be made in the data directory. */
    if (source == from)
        return split->inner->ops->rename(split->inner, from, to);
    result = split->inner->ops->rename(split->inner, source, moved(split, to, to_scratch));
    if (result == 0 && located(split, to, to_scratch) == to)
        result = split->inner->ops->unlink(split->inner, to);
    return result;
}

static int split_sync_directory(struct fs *fs, const char *path)
{
    const struct fs_split *split = split_of(fs);
    int result = strcmp(path, split->directory) == 0
                     ? split->inner->ops->sync_directory(split->inner, split->segments)
                     : 0;

    return result != 0 ? result : split->inner->ops->sync_directory(split->inner, path);
}

struct listing {
    int (*entry)(void *context, const char *name);
    void *context;
};

static int list_segment(void *context, const char *name)
{
    const struct listing *listing = context;

    return is_segment_name(name) ? listing->entry(listing->context, name) : 0;
}

static int split_list(struct fs *fs, const char *path,
                      int (*entry)(void *context, const char *name), void *context)
{
    const struct fs_split *split = split_of(fs);
    struct listing listing = {entry, context};
    int result = split->inner->ops->list(split->inner, path, entry, context);

    if (result != 0 || strcmp(path, split->directory) != 0)
        return result;
    return split->inner->ops->list(split->inner, split->segments, list_segment, &listing);
}

/* ---- direct writes ---- */

struct split_appender {
    const struct fs_split *split;
    const struct fs_direct_ops *ops;
    struct fs_appender *inner;
};

static struct split_appender *appender_of(struct fs_appender *appender)
{
    return (struct split_appender *)(void *)appender;
}

static bool split_is_durable(struct fs *fs, const char *, char *ret_kind)
{
    const struct fs_split *split = split_of(fs);

    return split->inner->ops->direct->is_durable(split->inner, split->segments, ret_kind);
}

static struct fs_appender *split_create(struct fs *fs)
{
    const struct fs_split *split = split_of(fs);
    struct split_appender *appender = malloc(sizeof(*appender));

    if (appender == NULL)
        return NULL;
    *appender = (struct split_appender){split, split->inner->ops->direct,
                                        split->inner->ops->direct->create(split->inner)};
    if (appender->inner != NULL)
        return (struct fs_appender *)(void *)appender;
    free(appender);
    return NULL;
}

static void split_destroy(struct fs_appender *appender)
{
    appender_of(appender)->ops->destroy(appender_of(appender)->inner);
    free(appender);
}

/* An old segment may still lie in the data directory, which may be on another disk. Direct
 * writes to such a segment are refused unless they are durable on that disk too. */
static int split_attach(struct fs_appender *appender, const char *path, uint64_t offset,
                        uint64_t end)
{
    const struct split_appender *outer = appender_of(appender);
    char scratch[FS_PATH_MAX], kind[FS_KIND_BYTES];
    const char *found = located(outer->split, path, scratch);

    if (found == path &&
        !outer->ops->is_durable(outer->split->inner, outer->split->directory, kind))
        return -EINVAL;
    return outer->ops->attach(outer->inner, found, offset, end);
}

static int split_write(struct fs_appender *appender, const struct iovec *pieces, size_t count,
                       uint64_t offset)
{
    return appender_of(appender)->ops->write(appender_of(appender)->inner, pieces, count, offset);
}

static int split_begin(struct fs_appender *appender, const struct iovec *pieces, size_t count,
                       uint64_t offset, int event)
{
    return appender_of(appender)->ops->begin(appender_of(appender)->inner, pieces, count, offset,
                                             event);
}

static int split_end(struct fs_appender *appender, bool wait)
{
    return appender_of(appender)->ops->end(appender_of(appender)->inner, wait);
}

struct fs *fs_split_init(struct fs_split *split, struct fs *inner, const char *directory,
                         const char *segments)
{
    *split = (struct fs_split){.fs = {&split->ops},
                               .ops = *inner->ops,
                               .inner = inner,
                               .directory = directory,
                               .segments = segments};
    split->ops.open = split_open;
    split->ops.unlink = split_unlink;
    split->ops.rename = split_rename;
    split->ops.sync_directory = split_sync_directory;
    split->ops.list = split_list;
    split->ops.stamp = inner->ops->stamp != NULL ? split_stamp : NULL;
    if (inner->ops->direct == NULL)
        return &split->fs;
    split->direct = (struct fs_direct_ops){
        split_is_durable, split_create, split_destroy, split_attach,
        split_write,      split_begin,  split_end,     inner->ops->direct->fill};
    split->ops.direct = &split->direct;
    return &split->fs;
}
