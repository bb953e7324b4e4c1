/* SPDX-License-Identifier: MIT */
/* fetch.c -- reading decided slots back from the journal.
 *
 * Slots that follow each other are mostly adjacent in the file, so a window of the file is kept in
 * memory. Every record is checked again, starting from the checksum before it.
 */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "disk_journal_inside.h"
#include "record.h"

#define FETCH_BYTES_MAX (UINT64_C(1) << 20)
#define WINDOW_BYTES ((size_t)64 << 10)
#define CHAIN_BYTES RECORD_CHECKSUM_BYTES

static void fetch_window_close(struct fetch_window *window, struct fs *fs)
{
    if (window->segment != 0)
        fs->ops->close(fs, window->file);
    window->segment = 0;
    window->size = 0;
}

void fetch_window_release(struct fetch_window *window, struct fs *fs)
{
    fetch_window_close(window, fs);
    free(window->data);
    *window = (struct fetch_window){.segment = 0};
}

/* Notes that a segment is damaged, so that the next checkpoint replaces it. */
static void give_up_segment(struct disk_journal *journal, uint64_t segment)
{
    if (segment > journal->damaged_segment)
        journal->damaged_segment = segment;
}

static int fetch_unread(struct disk_journal *journal, ssize_t got, size_t size, uint64_t offset,
                        struct store_error *error)
{
    struct fetch_window *window = &journal->window;
    char path[FS_PATH_MAX];
    int result;

    disk_journal_path(journal, window->segment, path);
    result = fs_fail_read(error, got, journal->fs, window->file, path, window->data, size, offset);
    if (result == DECREE_CORRUPT)
        give_up_segment(journal, window->segment);
    return result;
}

static int fetch_corrupt(struct disk_journal *journal, uint64_t position, struct store_error *error)
{
    char path[FS_PATH_MAX];

    give_up_segment(journal, position_segment(position));
    disk_journal_path(journal, position_segment(position), path);
    return store_error_set(error, DECREE_CORRUPT, 0,
                           "%s is damaged at byte %" PRIu64 ": the checksum of the record is wrong",
                           path, position_offset(position));
}

static int window_open(struct disk_journal *journal, uint64_t segment, struct store_error *error)
{
    struct fetch_window *window = &journal->window;
    struct fs *fs = journal->fs;
    char path[FS_PATH_MAX];
    int result;

    if (window->segment == segment)
        return 0;
    fetch_window_close(window, fs);
    disk_journal_path(journal, segment, path);
    if ((result = fs->ops->open(fs, path, FS_OPEN_READ, &window->file)) != 0)
        return fs_fail(error, result, "open", path);
    window->segment = segment;
    return 0;
}

/* Makes sure that the window has the `size` bytes at `offset`. If it has to read them, it reads
 * ahead up to WINDOW_BYTES. The window gets fewer bytes if the file ends earlier. */
static int window_ensure(struct disk_journal *journal, uint64_t offset, size_t size,
                         struct store_error *error)
{
    struct fetch_window *window = &journal->window;
    size_t wanted = size > WINDOW_BYTES ? size : WINDOW_BYTES;
    ssize_t got;

    if (offset >= window->offset && offset + size <= window->offset + window->size)
        return 0;
    window->size = 0;
    if (wanted > window->capacity) {
        free(window->data);
        window->capacity = 0;
        window->data = malloc(wanted);
        if (window->data == NULL)
            return store_error_set(error, DECREE_NOMEM, 0,
                                   "out of memory for reading records back");
        window->capacity = wanted;
    }
    got = fs_read_all(journal->fs, window->file, window->data, wanted, offset);
    if (got == -EIO && wanted > size) /* The error may be in the bytes that are only read ahead. */
        got = fs_read_all(journal->fs, window->file, window->data, size, offset);
    if (got < 0)
        return fetch_unread(journal, got, size, offset, error);
    window->offset = offset;
    window->size = (size_t)got;
    return 0;
}

/* Returns a reader for the window's bytes from this file offset on. */
static struct reader window_reader(const struct fetch_window *window, uint64_t offset)
{
    struct reader reader;
    uint64_t skip = offset - window->offset;

    assert(offset >= window->offset);
    assert(skip <= window->size);
    reader_init(&reader, window->data + skip, window->size - (size_t)skip);
    return reader;
}

/* Checks that a large value fits into the rest of its file. No checksum has confirmed the size yet,
 * and a damaged one must not cost more memory than the file has bytes. */
static int fetch_check_size(struct disk_journal *journal, uint64_t position, uint64_t value_size,
                            struct store_error *error)
{
    char path[FS_PATH_MAX];
    uint64_t bytes;
    int result;

    if (value_size <= journal->window.capacity)
        return 0;
    if ((result = journal->fs->ops->size(journal->fs, journal->window.file, &bytes)) != 0) {
        disk_journal_path(journal, position_segment(position), path);
        return fs_fail(error, result, "stat", path);
    }
    return position_offset(position) + value_size <= bytes
               ? 0
               : fetch_corrupt(journal, position, error);
}

/* Reads and checks the record at this position. The bytes of its value stay in the window. */
static int fetch_record(struct disk_journal *journal, uint64_t position,
                        struct record_image *ret_image, struct store_error *error)
{
    uint64_t start = position_offset(position) - CHAIN_BYTES, chain;
    struct record_image image;
    struct reader reader;
    size_t size;
    int result;

    assert(position_offset(position) >= SEGMENT_FRAMES_AT + DISK_FRAME_HEADER_BYTES);
    assert(position < disk_journal_position(journal));
    if ((result = window_open(journal, position_segment(position), error)) != 0)
        return result;
    if ((result = window_ensure(journal, start, CHAIN_BYTES + RECORD_BYTES_MAX, error)) != 0)
        return result;
    reader = window_reader(&journal->window, start);
    read_u64(&reader);
    if (!record_read_header(&reader, &image))
        return fetch_corrupt(journal, position, error);
    if ((result = fetch_check_size(journal, position, image.value_size, error)) != 0)
        return result;
    size = CHAIN_BYTES + RECORD_BYTES_MAX + image.value_size;
    if ((result = window_ensure(journal, start, size, error)) != 0)
        return result;
    reader = window_reader(&journal->window, start);
    chain = read_u64(&reader) ^ disk_journal_salt(journal, position_segment(position));
    if (!record_read(&reader, &chain, ret_image))
        return fetch_corrupt(journal, position, error);
    return 0;
}

static int fetch_slot(struct disk_journal *journal, decree_slot slot, uint64_t position,
                      struct decree_pvalue *ret_pvalue, struct store_error *error)
{
    struct decree_value *value = NULL;
    struct record_image image;
    int result = fetch_record(journal, position, &image, error);

    if (result != 0)
        return result;
    if (image.record.type != DECREE_RECORD_ACCEPT || image.record.pvalue.slot != slot)
        return fetch_corrupt(journal, position, error);
    if (image.has_value) {
        value = decree_value_copy(image.value, image.value_size);
        if (value == NULL)
            return store_error_set(error, DECREE_NOMEM, 0,
                                   "out of memory for reading records back");
    }
    *ret_pvalue = image.record.pvalue;
    ret_pvalue->command.value = value;
    return 0;
}

int disk_journal_fetch(struct disk_journal *journal, decree_slot first, decree_slot last,
                       struct decree_pvalue *pvalues, uint32_t pvalues_max, uint32_t *ret_count,
                       struct store_error *ret_error)
{
    uint64_t bytes = 0;
    uint32_t count = 0;
    int result = 0;

    assert(journal->recovered);
    assert(pvalues_max > 0);
    /* Empty the buffer, because the segment may have grown since it was read. */
    journal->window.size = 0;
    for (decree_slot slot = first; slot <= last && count < pvalues_max && bytes < FETCH_BYTES_MAX;
         slot++) {
        uint64_t position = slot_index_get(&journal->index, slot);

        if (position == 0 ||
            (result = fetch_slot(journal, slot, position, &pvalues[count], ret_error)) != 0)
            break;
        if (pvalues[count].command.value != NULL)
            bytes += pvalues[count].command.value->size;
        count++;
    }
    if (result != 0) {
        while (count > 0)
            decree_value_unref(pvalues[--count].command.value);
        return result;
    }
    *ret_count = count;
    return 0;
}
