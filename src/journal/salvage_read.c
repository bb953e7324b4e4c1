/* SPDX-License-Identifier: MIT */
/* salvage_read.c -- reads the files that were set aside, and hands out their whole records. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "aside.h"
#include "disk_journal_inside.h"
#include "salvage.h"
#include "salvage_scan.h"

struct salvage {
    struct directory directory;
    uint64_t incarnation;
    struct aside_list list;
    struct salvage_scan scan;
    disk_journal_restore *restore;
    void *context;
    struct salvage_summary summary;
};

static void salvage_note_slot(struct salvage *salvage, decree_slot slot)
{
    if (slot > salvage->summary.last_slot)
        salvage->summary.last_slot = slot;
}

static bool is_placeholder(const struct decree_record *record)
{
    return record->type == DECREE_RECORD_BOOT && record_size(record) == RECORD_BYTES_MIN;
}

static int salvage_found(void *context, const struct record_image *image)
{
    struct salvage *salvage = context;
    struct decree_record record = image->record;
    int result;

    if (is_placeholder(&record))
        return 0;
    if (image->has_value) {
        record.pvalue.command.value = decree_value_copy(image->value, image->value_size);
        if (record.pvalue.command.value == NULL)
            return DECREE_NOMEM;
    }
    if (record.type == DECREE_RECORD_ACCEPT)
        salvage_note_slot(salvage, record.pvalue.slot);
    salvage->summary.records++;
    result = salvage->restore(salvage->context, &record);
    decree_value_unref(record.pvalue.command.value);
    return result;
}

/* Reads the mark of an end mark's file, or of a segment's first frame; zeros if there is none. */
static int salvage_read_mark(const struct salvage *salvage, const struct aside *aside,
                             struct end_mark *ret_mark)
{
    const size_t wanted = SEGMENT_FRAMES_AT + FRAME_HEADER_BYTES;
    uint64_t position = position_make(segment_number(aside->original), SEGMENT_FRAMES_AT), sum;
    struct frame_header header = {.synced = 0};
    char name[FS_NAME_MAX];
    uint8_t *data;
    size_t size;
    int result;

    aside_name(aside, name);
    if (strcmp(aside->original, END_MARK_NAME) == 0)
        return end_mark_read(&salvage->directory, name, salvage->incarnation, ret_mark);
    if ((result = directory_read(&salvage->directory, name, wanted, &data, &size)) != 0)
        return result;
    if (size == wanted)
        (void)frame_header_decode(data + SEGMENT_FRAMES_AT, salvage->incarnation, position, &header,
                                  &sum);
    free(data);
    *ret_mark = (struct end_mark){.synced = header.synced};
    return 0;
}

/* The next mark of the same journal says where the last frame of a segment ends. */
static int salvage_find_end(const struct salvage *salvage, size_t index, uint64_t *ret_position)
{
    const struct aside *files = salvage->list.files;
    struct end_mark mark = {.synced = 0};
    int result;

    for (size_t i = index + 1; i < salvage->list.count && mark.synced == 0; i++) {
        uint64_t before = segment_number(files[i - 1].original);
        uint64_t number = segment_number(files[i].original);

        if (before == 0 || (number != 0 && number <= before))
            break;
        if ((result = salvage_read_mark(salvage, &files[i], &mark)) != 0)
            return result;
    }
    *ret_position = mark.synced;
    return 0;
}

static int salvage_read_segment(struct salvage *salvage, size_t index)
{
    const struct aside *aside = &salvage->list.files[index];
    struct segment_scan segment = {.incarnation = salvage->incarnation,
                                   .number = segment_number(aside->original)};
    char name[FS_NAME_MAX];
    uint64_t end = 0;
    uint8_t *data;
    size_t size;
    int result;

    aside_name(aside, name);
    if ((result = salvage_find_end(salvage, index, &end)) != 0 ||
        (result = directory_read(&salvage->directory, name, SEGMENT_BYTES_MAX, &data, &size)) != 0)
        return result;
    segment.data = data;
    segment.bytes = size;
    result = salvage_scan_segment(&salvage->scan, &segment, end);
    free(data);
    if (result != 0)
        return store_error_set(salvage->directory.error, result, 0, "a record of %s/%s: %s",
                               salvage->directory.path, name, decree_error_text(result));
    return 0;
}

static int salvage_read_file(struct salvage *salvage, size_t index)
{
    const struct aside *aside = &salvage->list.files[index];
    struct end_mark mark = {.synced = 0};
    int result = 0;

    if (segment_number(aside->original) != 0)
        return salvage_read_segment(salvage, index);
    if (strcmp(aside->original, END_MARK_NAME) == 0)
        result = salvage_read_mark(salvage, aside, &mark);
    salvage_note_slot(salvage, mark.last_slot);
    return result;
}

int salvage_read(struct disk_journal *journal, disk_journal_restore *restore, void *context,
                 struct salvage_summary *ret_summary, struct store_error *ret_error)
{
    struct salvage salvage = {.directory = disk_journal_directory(journal, ret_error),
                              .incarnation = journal->identity.incarnation,
                              .scan = {.found = salvage_found, .context = &salvage},
                              .restore = restore,
                              .context = context};
    int result = aside_find(&salvage.directory, &salvage.list);

    assert(restore != NULL);
    for (size_t i = 0; result == 0 && i < salvage.list.count; i++)
        result = salvage_read_file(&salvage, i);
    free(salvage.list.files);
    if (result == 0)
        *ret_summary = salvage.summary;
    return result;
}
