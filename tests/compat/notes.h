/* SPDX-License-Identifier: MIT */
/* notes.h -- a state machine for the programs of release 0.3.0 and later ones: a text, to which each command adds a word.
 *
 * A command is a word, and then any number of zeros, which only fill the journal. As a machine on disk, it writes the file
 * "notes" in each sync: the 24 bytes of the position, and the NOTES_BYTES of the text. The releases' data have these bytes. */
#ifndef DECREE_TESTS_NOTES_H
#define DECREE_TESTS_NOTES_H

#include <decree/disk.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NOTES_BYTES 512

struct notes {
    struct decree_position position;
    char text[NOTES_BYTES];   /* each word has a space behind it; the rest is zero */
    char moving[NOTES_BYTES]; /* the text of a save or a load */
    size_t moved;
    const char *folder;
};

static inline void *notes_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct notes *notes = context;
    size_t used = strlen(notes->text), length = strnlen((const char *)data, size);

    (void)slot;
    if (used + length + 1 < NOTES_BYTES) {
        memcpy(notes->text + used, data, length);
        notes->text[used + length] = ' ';
    }
    return notes;
}

/* For the blocking functions: copies the text to an array of NOTES_BYTES. */
static inline void notes_take(void *argument, void *result)
{
    memcpy(argument, ((struct notes *)result)->text, NOTES_BYTES);
}

/* ---- in memory ---- */

static inline int notes_save(void *context, void **ret_data, size_t *ret_size)
{
    void *data = malloc(NOTES_BYTES);

    if (data == NULL)
        return DECREE_NOMEM;
    notes_take(data, context);
    *ret_data = data;
    *ret_size = NOTES_BYTES;
    return 0;
}

static inline int notes_load(void *context, const void *data, size_t size)
{
    if (size != NOTES_BYTES)
        return DECREE_CORRUPT;
    memcpy(((struct notes *)context)->text, data, size);
    return 0;
}

/* ---- on disk ---- */

static inline int notes_open(void *context, struct decree_position *ret_position)
{
    struct notes *notes = context;
    char path[4096];
    bool is_whole;
    int file;

    *notes = (struct notes){.folder = notes->folder};
    (void)snprintf(path, sizeof(path), "%s/notes", notes->folder);
    if ((file = open(path, O_RDONLY)) < 0)
        return errno == ENOENT ? 0 : DECREE_IO;
    is_whole = read(file, &notes->position, sizeof(notes->position)) == sizeof(notes->position) &&
               read(file, notes->text, NOTES_BYTES) == NOTES_BYTES;
    close(file);
    *ret_position = notes->position;
    return is_whole ? 0 : DECREE_CORRUPT;
}

static inline int notes_apply_entries(void *context, struct decree_entry *entries, uint32_t count)
{
    for (struct decree_entry *entry = entries; entry < entries + count; entry++) {
        entry->result = notes_apply(context, entry->position.slot, entry->data, entry->size);
        ((struct notes *)context)->position = entry->position;
    }
    return 0;
}

static inline int notes_sync(void *context)
{
    struct notes *notes = context;
    int folder = open(notes->folder, O_RDONLY);
    int file = folder < 0 ? -1 : openat(folder, "notes.new", O_WRONLY | O_CREAT | O_TRUNC, 0600);
    bool is_done = file >= 0 &&
                   write(file, &notes->position, sizeof(notes->position)) ==
                       sizeof(notes->position) &&
                   write(file, notes->text, NOTES_BYTES) == NOTES_BYTES && fsync(file) == 0 &&
                   renameat(folder, "notes.new", folder, "notes") == 0 && fsync(folder) == 0;

    if (file >= 0)
        close(file);
    if (folder >= 0)
        close(folder);
    return is_done ? 0 : DECREE_IO;
}

static inline int notes_save_begin(void *context, uint64_t *ret_bytes)
{
    notes_take(((struct notes *)context)->moving, context);
    *ret_bytes = NOTES_BYTES;
    return 0;
}

static inline int notes_save_next(void *context, uint8_t *data, size_t size, size_t *ret_size)
{
    (void)size;
    memcpy(data, ((struct notes *)context)->moving, NOTES_BYTES);
    *ret_size = NOTES_BYTES;
    return 0;
}

static inline void notes_save_end(void *context)
{
    (void)context;
}

static inline int notes_load_begin(void *context)
{
    ((struct notes *)context)->moved = 0;
    return 0;
}

static inline int notes_load_next(void *context, const uint8_t *data, size_t size)
{
    struct notes *notes = context;

    if (size > NOTES_BYTES - notes->moved)
        return DECREE_CORRUPT;
    memcpy(notes->moving + notes->moved, data, size);
    notes->moved += size;
    return 0;
}

static inline int notes_load_end(void *context, const struct decree_position *position)
{
    struct notes *notes = context;

    if (position == NULL)
        return 0;
    notes->position = *position;
    return notes_load(notes, notes->moving, notes->moved);
}

static inline struct decree_disk_machine notes_on_disk(void)
{
    return (struct decree_disk_machine){.open = notes_open,
                                        .apply = notes_apply_entries,
                                        .sync = notes_sync,
                                        .save_begin = notes_save_begin,
                                        .save_next = notes_save_next,
                                        .save_end = notes_save_end,
                                        .load_begin = notes_load_begin,
                                        .load_next = notes_load_next,
                                        .load_end = notes_load_end};
}

#endif
