/* SPDX-License-Identifier: MIT */
/* folder_remains.c -- reads what is left in a damaged data folder; see folder_remains.h.
 * checkpoint.h, loader.h, paxos/save.h and machines.h define the bytes of a checkpoint. */
#include "folder_remains.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "arithmetic.h"
#include "array.h"
#include "ballot.h"
#include "base_image.h"
#include "checkpoint.h"
#include "directory.h"
#include "end_marker.h"
#include "format.h"
#include "fs_trial.h"
#include "fs_util.h"
#include "identity.h"
#include "image_format.h"
#include "salvage.h"
#include "segment.h"
#include "snapshot_file.h"

/* This is the size of the checkpoint's part "DSUM". */
#define SUM_BYTES 24u
/* This is the size of the checkpoint's part "DLOC". */
#define MARKER_BYTES 16u
#define CORE_HEAD_BYTES 24u
#define CORE_SUM_BYTES 8u
/* The checkpoint's part for the state machines begins with these bytes if the store is the first
 * machine. */
#define MACHINES_HEAD "DMCH\1K"
#define PORTION_HEAD_BYTES 4u
#define PORTION_BYTES_MAX (256u << 10)
#define LOG_COMMAND_BYTE 0x4cu

/* ---- the journal ---- */

static int find_journal(struct folder_remains *remains, const struct folder_layout *layout,
                        struct fs **ret_fs, struct store_error *error)
{
    struct fs *fs = fs_system();
    uint8_t *line;
    size_t size;
    int result;

    if (folder_layout_is_split(layout)) {
        result = directory_read(&(struct directory){fs, layout->home, error}, JOURNAL_DIR_NAME,
                                FS_PATH_MAX - FS_NAME_MAX, &line, &size);
        if (result != 0)
            return result;
        (void)snprintf(remains->journal_dir, sizeof(remains->journal_dir), "%.*s",
                       (int)size - (size > 0 && line[size - 1] == '\n'), (const char *)line);
        free(line);
        if (access(remains->journal_dir, R_OK) != 0)
            return store_error_set(
                error, DECREE_IO, 0,
                "cannot list the journal's folder %.300s: %s. If it has moved, correct %.300s/" JOURNAL_DIR_NAME
                "; if it is lost, make an empty folder there",
                remains->journal_dir, strerror(errno), layout->home);
        fs = fs_split_init(&remains->split, fs, layout->home, remains->journal_dir);
    }
    *ret_fs = fs;
    return 0;
}

/* Makes up an identity for a folder whose file "identity" is missing or damaged. The identity's
 * incarnation must be right, because the journal's checksums depend on it. So it is taken from
 * the header of the first segment. If there is no segment, any number will do. */
static int make_up_identity(const struct directory *directory, struct identity *ret_identity)
{
    struct segment_header header = {.incarnation = 0};
    char name[FS_NAME_MAX];
    uint64_t number;
    uint8_t *data;
    size_t size;
    int error = directory_first_segment(directory, &number);

    if (error == 0 && number != 0) {
        segment_name(name, number);
        error = directory_read(directory, name, SEGMENT_SEAL_AT, &data, &size);
    }
    if (error != 0)
        return error;
    if (number != 0 && (size < SEGMENT_SEAL_AT || !segment_header_decode(data, &header)))
        header.incarnation = 0;
    if (number != 0)
        free(data);
    if (header.incarnation == 0 && folder_has_saved_state(directory->path)) {
        header.incarnation = 1;
        /* The journal would refuse these checkpoints as those of another folder. Removing them
         * changes no real file, because this is a trial file system (fs_trial.h). */
        fs_remove_numbered(directory->fs, directory->path, CHECKPOINT_ENDING, UINT64_MAX);
    }
    if (header.incarnation == 0)
        return store_error_set(
            directory->error, DECREE_INVALID, 0,
            "%s is not the data directory of a member: it has neither an identity nor a journal",
            directory->path);
    error = identity_init(ret_identity, "decree", "unknown", 1, directory->error);
    ret_identity->incarnation = header.incarnation;
    return error != 0
               ? error
               : identity_write(directory->fs, directory->path, ret_identity, directory->error);
}

static int open_journal(struct folder_remains *remains, const struct directory *trial)
{
    struct identity identity;
    int error = identity_read(trial->fs, trial->path, &identity, trial->error);

    if (error == DECREE_NOT_FOUND || error == DECREE_CORRUPT)
        error = make_up_identity(trial, &identity);
    if (error != 0)
        return error;
    return disk_journal_open(&remains->journal,
                             &(struct disk_journal_options){.fs = trial->fs,
                                                            .directory = trial->path,
                                                            .cluster_token = identity.cluster_token,
                                                            .member_name = identity.member_name,
                                                            .member_id = identity.member_id},
                             trial->error);
}

static int add_vote(void *context, const struct decree_record *record)
{
    struct folder_remains *remains = context;

    if (record->type == DECREE_RECORD_DECIDE)
        remains->last_slot = max_u64(remains->last_slot, record->pvalue.slot);
    if (record->type != DECREE_RECORD_ACCEPT)
        return 0;
    if (!ARRAY_RESERVE(remains->votes, remains->vote_capacity, remains->vote_count + 1, 64))
        return DECREE_NOMEM;
    decree_value_ref(record->pvalue.command.value);
    remains->votes[remains->vote_count++] = record->pvalue;
    return 0;
}

static int add_damaged(void *context, const struct decree_record *record)
{
    struct folder_remains *remains = context;

    if (!ARRAY_RESERVE(remains->damaged, remains->damaged_capacity, remains->damaged_count + 1, 8))
        return DECREE_NOMEM;
    decree_value_ref(record->pvalue.command.value);
    remains->damaged[remains->damaged_count++] = record->pvalue;
    return 0;
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* Sorts by slot, and within a slot the highest ballot first. */
static int compare_slots(const void *left, const void *right)
{
    const struct decree_pvalue *a = left, *b = right;

    return a->slot != b->slot ? compare_numbers(a->slot, b->slot)
                              : ballot_compare(b->ballot, a->ballot);
}

static int compare_commands(const void *left, const void *right)
{
    const struct decree_command *a = &((const struct decree_pvalue *)left)->command;
    const struct decree_command *b = &((const struct decree_pvalue *)right)->command;

    if (a->origin != b->origin)
        return compare_numbers(a->origin, b->origin);
    if (a->incarnation != b->incarnation)
        return compare_numbers(b->incarnation, a->incarnation);
    return a->sequence != b->sequence ? compare_numbers(a->sequence, b->sequence)
                                      : compare_slots(left, right);
}

/* Removes the value from each vote whose command the Paxos core would skip (paxos/requests.h).
 * The core skips a command that it has already applied. It also skips one if it has applied a
 * command from a later incarnation of the same origin. */
static void drop_skipped_commands(struct decree_pvalue *votes, size_t count)
{
    decree_slot first_of_later = UINT64_MAX, first = UINT64_MAX;

    qsort(votes, count, sizeof(*votes), compare_commands);
    for (size_t i = 0; i < count; i++) {
        struct decree_command *command = &votes[i].command;
        bool has_same_origin = i > 0 && votes[i - 1].command.origin == command->origin;
        bool has_same_start = has_same_origin &&
                              votes[i - 1].command.incarnation == command->incarnation;
        bool configures = (command->incarnation & DECREE_CONFIGURES) != 0;

        first = has_same_origin ? first : UINT64_MAX;
        first_of_later = has_same_start ? first_of_later : first;
        first = configures ? first : min_u64(first, votes[i].slot);
        if (configures || votes[i].slot > first_of_later ||
            (has_same_start && votes[i - 1].command.sequence == command->sequence)) {
            decree_value_unref(command->value);
            command->value = NULL;
        }
    }
    qsort(votes, count, sizeof(*votes), compare_slots);
}

static int read_votes(struct folder_remains *remains, struct store_error *error)
{
    struct salvage_summary summary;
    size_t kept = 0;
    int result = salvage_set_all_aside(remains->journal, error);

    if (result == 0)
        result = salvage_read_with_damaged(remains->journal, add_vote, add_damaged, remains,
                                           &summary, error);
    if (result != 0)
        return result;
    remains->last_slot = max_u64(remains->last_slot, summary.last_slot);
    if (remains->damaged_count > 1)
        qsort(remains->damaged, remains->damaged_count, sizeof(*remains->damaged), compare_slots);
    if (remains->vote_count == 0)
        return 0;
    qsort(remains->votes, remains->vote_count, sizeof(*remains->votes), compare_slots);
    for (size_t i = 0; i < remains->vote_count; i++) {
        if (kept > 0 && remains->votes[kept - 1].slot == remains->votes[i].slot)
            decree_value_unref(remains->votes[i].command.value);
        else
            remains->votes[kept++] = remains->votes[i];
    }
    remains->vote_count = kept;
    drop_skipped_commands(remains->votes, kept);
    return 0;
}

static int read_journal(struct folder_remains *remains, struct fs *fs, const char *data_dir,
                        struct store_error *failure)
{
    const struct directory trial = {remains->trial = fs_trial_new(fs), data_dir, failure};
    struct end_marker marker = {.synced = 0};
    int error;

    if (trial.fs == NULL)
        return store_error_set(failure, DECREE_NOMEM, 0, "out of memory");
    error = open_journal(remains, &trial);
    if (error == 0)
        error = end_marker_read(&trial, END_MARKER_NAME, disk_journal_folder_id(remains->journal),
                                &marker);
    remains->knows_end = marker.synced != 0;
    return error != 0 ? error : read_votes(remains, failure);
}

/* ---- the checkpoint ---- */

/* Removes the head and the checksums of a checkpoint file in place, and returns the size of the
 * remaining contents. */
static size_t join_pieces(uint8_t *file, size_t file_size)
{
    size_t size = 0;

    for (size_t at = CHECKPOINT_PIECES_AT; at + CHECKPOINT_SUM_BYTES < file_size;
         at += CHECKPOINT_PIECE_BYTES + CHECKPOINT_SUM_BYTES) {
        size_t part = (size_t)min_u64(file_size - at - CHECKPOINT_SUM_BYTES,
                                      CHECKPOINT_PIECE_BYTES);

        memmove(file + size, file + at, part);
        size += part;
    }
    return size;
}

/* Finds the slot of a checkpoint that may be damaged. The slot is stored in the Paxos core's
 * part, and also in the part "DLOC" before it, if there is one. It is accepted if both copies
 * agree, or if the checksum of the core's part is right. The parts before the core's are
 * optional, and their names may be damaged, so each possible offset is tried. */
static void find_slot(struct folder_remains *remains, const uint8_t *contents, size_t size)
{
    static const size_t places[] = {SUM_BYTES + MARKER_BYTES, MARKER_BYTES, SUM_BYTES, 0};

    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]) && remains->slot == 0; i++) {
        size_t at = places[i], core_bytes;
        bool has_marker, is_whole;
        decree_slot slot;

        if (size < at + CORE_HEAD_BYTES)
            continue;
        core_bytes = image_get_u32(contents + at + 4);
        slot = image_get_u64(contents + at + 8);
        has_marker = at >= MARKER_BYTES && memcmp(contents + at - MARKER_BYTES, "DLOC", 4) == 0;
        is_whole = core_bytes > CORE_HEAD_BYTES && core_bytes <= size - at &&
                   checksum(contents + at, core_bytes - CORE_SUM_BYTES, 0) ==
                       image_get_u64(contents + at + core_bytes - CORE_SUM_BYTES);
        remains->knows_slot = has_marker ? image_get_u64(contents + at - 8) == slot : is_whole;
        remains->slot = remains->knows_slot || is_whole ? slot : 0;
    }
}

/* Appends the store's bytes from a checkpoint to `saved`. In the checkpoint they are split into
 * portions, each preceded by its size (machines.h); this function removes the sizes.
 *
 * If a size is damaged, the later sizes cannot be found, so the rest is copied as it is. That
 * spoils only those chunks of the store that have a size in their middle.
 */
static void join_portions(struct byte_buffer *saved, const uint8_t *at, const uint8_t *end)
{
    while ((size_t)(end - at) > PORTION_HEAD_BYTES) {
        size_t size = image_get_u32(at), left = (size_t)(end - at) - PORTION_HEAD_BYTES;

        at += PORTION_HEAD_BYTES;
        if (size == 0 && *at == LOG_COMMAND_BYTE)
            return;
        if (size == 0 || size > left || size > PORTION_BYTES_MAX)
            size = left;
        byte_buffer_append(saved, at, size);
        at += size;
    }
}

static void find_store(struct byte_buffer *saved, const uint8_t *contents, size_t size)
{
    size_t searched = (size_t)min_u64(size, CHECKPOINT_PIECE_BYTES);
    const uint8_t *head = memmem(contents, searched, MACHINES_HEAD, strlen(MACHINES_HEAD));
    const uint8_t *image = memmem(contents, searched, IMAGE_MAGIC, strlen(IMAGE_MAGIC));

    if (head != NULL && (image == NULL || head < image))
        join_portions(saved, head + strlen(MACHINES_HEAD), contents + size);
    else if (image != NULL && image >= contents + PORTION_HEAD_BYTES)
        join_portions(saved, image - PORTION_HEAD_BYTES, contents + size);
}

static int read_checkpoint(struct folder_remains *remains, const struct directory *directory,
                           uint64_t number)
{
    char name[FS_NAME_MAX];
    uint8_t *data;
    size_t size;
    int error;

    checkpoint_name(name, number);
    error = directory_read(directory, name, SIZE_MAX, &data, &size);
    if (error != 0)
        return error;
    size = join_pieces(data, size);
    find_slot(remains, data, size);
    if (size > 0)
        find_store(&remains->saved, data, size);
    free(data);
    return remains->saved.failed
               ? store_error_set(directory->error, DECREE_NOMEM, 0, "out of memory")
               : 0;
}

static int read_base(struct folder_remains *remains, const struct directory *directory)
{
    struct byte_buffer *saved = &remains->saved;
    int error = directory_read(directory, SNAPSHOT_BASE_NAME, SIZE_MAX, &saved->data, &saved->size);

    remains->is_base = remains->knows_slot = error == 0;
    /* base.snapshot holds a snapshot or an image. Check its end too, in case its first bytes are
     * damaged. */
    remains->is_snapshot = error == 0 && base_image_form(directory->path) == BASE_IS_OTHER &&
                           !base_image_has_tail(saved->data, saved->size);
    saved->size -= (size_t)min_u64(saved->size,
                                   remains->is_snapshot ? SHA256_BYTES : BASE_IMAGE_TAIL_BYTES);
    return error;
}

/* Reads the saved store from the latest checkpoint, or else from base.snapshot. If the folder
 * has neither, and the journal begins with slot 1, it notes that the store begins empty. */
static int read_saved(struct folder_remains *remains, const struct directory *directory)
{
    bool has_base = folder_has(directory->path, SNAPSHOT_BASE_NAME);
    bool has_beginning = remains->vote_count > 0 && remains->votes[0].slot == 1;
    uint64_t number;
    int error = checkpoint_find(directory->fs, directory->path, &number, directory->error);

    if (error != 0 || number != 0)
        return error != 0 ? error : read_checkpoint(remains, directory, number);
    if (has_base && !snapshot_base_is_shrunk(directory->path))
        return read_base(remains, directory);
    remains->begins_empty = remains->knows_slot = !has_base && has_beginning;
    return 0;
}

/* ---- the interface ---- */

int folder_remains_read(struct folder_remains *remains, const struct folder_layout *layout,
                        char *error_text)
{
    struct store_error failure = {0};
    struct fs *fs = NULL;
    int error = directory_check_path(&(struct directory){fs_system(), layout->home, &failure});

    if (error == 0)
        error = find_journal(remains, layout, &fs, &failure);
    if (error == 0)
        error = read_journal(remains, fs, layout->home, &failure);
    if (error == 0)
        error = read_saved(remains, &(struct directory){fs_system(), layout->home, &failure});
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure.text);
}

int folder_remains_read_votes(struct folder_remains *remains, struct fs *fs, const char *data_dir,
                              char *error_text)
{
    struct store_error failure = {0};
    int error = read_journal(remains, fs, data_dir, &failure);

    disk_journal_close(remains->journal);
    remains->journal = NULL;
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure.text);
}

void folder_remains_release(struct folder_remains *remains)
{
    for (size_t i = 0; i < remains->damaged_count; i++)
        decree_value_unref(remains->damaged[i].command.value);
    free(remains->damaged);
    for (size_t i = 0; i < remains->vote_count; i++)
        decree_value_unref(remains->votes[i].command.value);
    free(remains->votes);
    byte_buffer_release(&remains->saved);
    disk_journal_close(remains->journal);
    if (remains->trial != NULL)
        fs_trial_free(remains->trial);
}
