/* SPDX-License-Identifier: MIT */
/* backup_revisions.c -- see backup_revisions.h. */
#include "backup_revisions.h"

#include <inttypes.h>

#include <decree/error.h>

struct revision_walk {
    struct kv_bytes prefix;
    backup_revision_take *take;
    void *context;
    bool has_taken, is_stopped;
    uint64_t last_sum;           /* the last checksum of the previous file */
    struct backup_revision open; /* the revision whose changes are being counted */
};

static void walk_finish_revision(struct revision_walk *walk)
{
    if (walk->open.puts + walk->open.deletions > 0 && !walk->is_stopped) {
        walk->has_taken = true;
        walk->is_stopped = !walk->take(walk->context, &walk->open);
    }
    walk->open.puts = walk->open.deletions = 0;
}

static void walk_add_frame(struct revision_walk *walk, const struct backup_frame *frame)
{
    struct backup_revision *open = &walk->open;
    struct feed_entry entry;
    struct reader reader;

    if ((frame->flags & BACKUP_FIRST) != 0)
        open->puts = open->deletions = 0;
    reader_init(&reader, frame->body.data, frame->body.size);
    while (reader_left(&reader) > 0 && feed_entry_read(&reader, &entry)) {
        const struct kv_pair *pair = &entry.change.pair;

        if (entry.kind != FEED_KEY)
            continue;
        if (entry.change.sub == 0) {
            walk_finish_revision(walk);
            open->revision = pair->mod_revision;
            open->time_ms = frame->time_ms;
            open->is_late = (frame->flags & BACKUP_LATE) != 0;
        }
        if (pair->key.size < walk->prefix.size ||
            memcmp(pair->key.data, walk->prefix.data, walk->prefix.size) != 0)
            continue;
        if (open->puts + open->deletions == 0) {
            byte_buffer_reset(&open->first_key, SIZE_MAX);
            byte_buffer_append(&open->first_key, pair->key.data, pair->key.size);
        }
        open->puts += !entry.change.deleted;
        open->deletions += entry.change.deleted;
    }
    if ((frame->flags & BACKUP_WHOLE) != 0)
        walk_finish_revision(walk);
}

/* Handles a file that --keep has deleted during the walk. The file is skipped if no revision has
 * been reported yet. Otherwise the walk fails, because its list of revisions would have a hole. */
static int walk_skip_expired(struct revision_walk *walk, struct backup_folder *folder,
                             uint64_t number)
{
    if (walk->has_taken)
        return sentence_fail(folder->error_text, DECREE_IO,
                             "'%.500s' has expired while the backup was read; try again",
                             backup_path(folder->path, number, BACKUP_CHANGES).text);
    walk->open.history = 0;
    return 0;
}

static void walk_add_header(struct revision_walk *walk, struct backup_folder *folder,
                            const struct backup_header *header)
{
    if (header->previous != 0 && header->previous == walk->last_sum)
        return;
    if (header->previous != 0 && walk->open.history != 0) {
        fprintf(stderr, "warning: the changes before '%s' are missing or incomplete\n",
                backup_path(folder->path, walk->open.file, BACKUP_CHANGES).text);
        folder->torn_file = walk->open.file;
    }
    walk->open.history = walk->open.file;
}

static int walk_read_file(struct revision_walk *walk, struct backup_folder *folder, uint64_t number)
{
    enum backup_read result = BACKUP_END;
    struct backup_reader reader;
    struct backup_header header;
    struct backup_frame frame;
    int error = backup_folder_open_file(folder, number, &reader);

    if (error != 0 && backup_folder_has_expired(folder, number))
        return walk_skip_expired(walk, folder, number);
    walk->open.file = number;
    if (error == 0)
        result = backup_read_header(&reader, &header);
    if (result == BACKUP_READ)
        walk_add_header(walk, folder, &header);
    while (result == BACKUP_READ && (result = backup_read_frame(&reader, &frame)) == BACKUP_READ)
        if ((frame.flags & BACKUP_NO_CHANGES) == 0)
            walk_add_frame(walk, &frame);
    walk->last_sum = reader.sum;
    if (result != BACKUP_END) {
        fprintf(stderr, "warning: '%s' cannot be read after byte %" PRIu64 "\n",
                backup_path(folder->path, number, BACKUP_CHANGES).text, reader.end);
        folder->damaged_file = number;
    }
    return backup_folder_close_file(folder, number, &reader, error);
}

int backup_revisions_visit(struct backup_folder *folder, const char *prefix,
                           backup_revision_take *take, void *context)
{
    struct revision_walk walk = {
        .prefix = {(const uint8_t *)prefix, strlen(prefix)}, .take = take, .context = context};
    int error = backup_folder_list(folder);

    if (error == 0 && folder->count == 0)
        error = sentence_fail(folder->error_text, DECREE_INVALID, "'%.500s' has no backup",
                              folder->path);
    for (size_t i = 0; error == 0 && i < folder->count && !walk.is_stopped; i++)
        error = walk_read_file(&walk, folder, folder->numbers[i]);
    byte_buffer_release(&walk.open.first_key);
    return error;
}
