/* SPDX-License-Identifier: MIT */
/* fuzz_journal.c -- fuzzes a data folder in memory: its recovery, its salvage, and a start on
 * it.
 *
 * A part either names a file, or writes bytes to the file that was named last. Bytes that no
 * part writes are zeros.
 *
 * If the folder is damaged, it must open after the damaged files are set aside. A folder that
 * opens must accept one more record. When it is opened again, it must return all its earlier
 * records and the new one.
 */
#include <stdio.h>

#include "checkpoint.h"
#include "fake_disk.h"
#include "format.h"
#include "fs_util.h"
#include "fuzz.h"
#include "identity.h"
#include "member_metadata.h"
#include "members_file.h"
#include "salvage.h"
#include "sample_node.h"
#include "segment.h"

/* A part NAME names a file. A part BYTES has an offset as a varint, and then the bytes to write
 * there. */
enum part { BYTES, NAME, PARTS };

#define FOLDER "d"
#define SEGMENT_BYTES 12288u
#define FILE_BYTES_MAX 65536u
#define FILES_MAX 16u
#define NAME_BYTES_MAX 40
/* A seed leaves out runs of at least this many zeros. */
#define ZEROS_MIN 24u

struct bed {
    struct fake_disk *disk;
    int file; /* the file that is being filled, or -1 */
    unsigned file_count;
    struct identity identity;
    struct disk_journal *journal;
    struct store_error error;
};

/* ---- from parts to files ---- */

static bool take_part(void *context, unsigned kind, const uint8_t *data, size_t size)
{
    struct bed *bed = context;
    struct fs *fs = &bed->disk->fs;
    char path[FAKE_NAME_MAX];
    struct reader reader;
    uint64_t offset;

    if (kind % PARTS == NAME) {
        if (size == 0 || size > NAME_BYTES_MAX || data[0] == '\0' ||
            memchr(data, '/', size) != NULL || ++bed->file_count > FILES_MAX)
            return false;
        if (bed->file >= 0)
            fs->ops->close(fs, bed->file);
        snprintf(path, sizeof(path), FOLDER "/%.*s", (int)size, (const char *)data);
        return fs->ops->open(fs, path, FS_OPEN_CREATE, &bed->file) == 0;
    }
    reader_init(&reader, data, size);
    offset = read_varint(&reader);
    return bed->file >= 0 && reader_left(&reader) > 0 && offset < FILE_BYTES_MAX &&
           fs->ops->write(fs, bed->file,
                          &(struct iovec){(void *)(uintptr_t)reader.at, reader_left(&reader)}, 1,
                          offset) > 0;
}

/* ---- reading ---- */

static int keep_record(void *list, const struct decree_record *record)
{
    record_list_add(list, record);
    return 0;
}

static int keep_contents(void *contents, const uint8_t *data, size_t size, uint64_t bytes)
{
    byte_buffer_append(contents, data, size);
    assert(((struct byte_buffer *)contents)->size <= bytes);
    return 0;
}

static int open_journal(struct bed *bed)
{
    struct disk_journal_options options = {.fs = &bed->disk->fs,
                                           .directory = FOLDER,
                                           .cluster_token = bed->identity.cluster_token,
                                           .member_name = bed->identity.member_name,
                                           .member_id = bed->identity.member_id,
                                           .segment_bytes = SEGMENT_BYTES,
                                           .value_bytes_max = 1024};

    disk_journal_close(bed->journal);
    bed->journal = NULL;
    return disk_journal_open(&bed->journal, &options, &bed->error);
}

static int read_folder(struct bed *bed, struct node_folder *folder)
{
    struct salvage_summary summary = {0};
    uint64_t bytes;
    int error = open_journal(bed);

    record_list_clear(&folder->salvaged);
    record_list_clear(&folder->journal);
    folder->checkpoint.size = 0;
    if (error == 0)
        error = salvage_read(bed->journal, keep_record, &folder->salvaged, &summary, &bed->error);
    if (error == 0)
        error = disk_journal_load_checkpoint(bed->journal, keep_contents, &folder->checkpoint,
                                             &bytes, &bed->error);
    if (error == 0)
        error = disk_journal_recover(bed->journal, keep_record, &folder->journal, &bed->error);
    assert(error == 0 || bed->error.text[0] != '\0');
    folder->salvaged_slot = summary.last_slot;
    folder->last_lsn = error == 0 ? disk_journal_written_lsn(bed->journal) : 0;
    return error;
}

static bool pvalues_are_equal(const struct decree_pvalue *a, const struct decree_pvalue *b)
{
    const struct decree_value *one = a->command.value, *other = b->command.value;

    return a->slot == b->slot && decree_ballot_compare(a->ballot, b->ballot) == 0 &&
           a->command.origin == b->command.origin && a->command.sequence == b->command.sequence &&
           a->command.incarnation == b->command.incarnation &&
           (one == NULL || other == NULL
                ? one == other
                : fuzz_equal(one->data, one->size, other->data, other->size));
}

static void assert_last_vote_is_fetched(struct bed *bed, const struct record_list *list)
{
    for (size_t i = list->count; i-- > 0;) {
        const struct decree_pvalue *vote = &list->records[i].pvalue;
        struct decree_pvalue fetched;
        uint32_t count;

        if (list->records[i].type != DECREE_RECORD_ACCEPT || vote->slot == 0)
            continue;
        assert(disk_journal_fetch(bed->journal, vote->slot, vote->slot, &fetched, 1, &count,
                                  &bed->error) == 0);
        assert(count == 0 || pvalues_are_equal(&fetched, vote));
        decree_value_unref(count > 0 ? fetched.command.value : NULL);
        return;
    }
}

static void assert_journal_goes_on(struct bed *bed, const struct node_folder *folder)
{
    struct decree_record next = {folder->last_lsn + 1, DECREE_RECORD_PROMISE,
                                 .pvalue.ballot = {9, 1}};
    struct sample_node again;

    node_init(&again, NULL);
    assert(disk_journal_append(bed->journal, &next, 1, &bed->error) == 0);
    assert(read_folder(bed, &again.folder) == 0);
    assert(again.folder.journal.count == folder->journal.count + 1);
    for (size_t i = 0; i < again.folder.journal.count; i++) {
        const struct decree_record *before = i < folder->journal.count ? &folder->journal.records[i]
                                                                       : &next;
        const struct decree_record *after = &again.folder.journal.records[i];

        assert(after->lsn == before->lsn && after->type == before->type);
        assert(pvalues_are_equal(&after->pvalue, &before->pvalue));
    }
    node_release(&again);
}

/* Sets the damaged files aside, and marks the member as one that has lost data, as a real start
 * does. */
static int set_aside(struct bed *bed, struct node_folder *folder)
{
    struct member_metadata metadata;
    int error;

    if (folder->metadata == NULL || metadata_decode(folder->metadata, &metadata) != 0)
        return DECREE_CORRUPT;
    metadata_require_repair(&metadata);
    decree_value_unref(folder->metadata);
    folder->metadata = metadata_encode(&metadata);
    error = salvage_set_aside(bed->journal, &bed->error);
    if (error != 0)
        return error;
    error = read_folder(bed, folder);
    assert(error != DECREE_CORRUPT);
    return error;
}

static bool start_on_folder(struct bed *bed, struct sample_node *node)
{
    struct node_folder *folder = &node->folder;
    int error;

    if (identity_read(&bed->disk->fs, FOLDER, &bed->identity, &bed->error) != 0 ||
        members_file_read(&bed->disk->fs, FOLDER, &folder->metadata, &bed->error) != 0)
        return false;
    error = read_folder(bed, folder);
    if (error == DECREE_CORRUPT && bed->journal != NULL)
        error = set_aside(bed, folder);
    if (error != 0)
        return false;
    assert_last_vote_is_fetched(bed, &folder->journal);
    assert_journal_goes_on(bed, folder);
    return node_start(node) && node_step(node, STEP_TICK, &(uint8_t){200}, 1);
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    struct bed bed = {.disk = fake_disk_new(1), .file = -1};
    struct fs *fs = &bed.disk->fs;
    struct sample_node node;
    bool is_accepted = fuzz_each_part(data, size, take_part, &bed);

    if (bed.file >= 0)
        fs->ops->close(fs, bed.file);
    fs->ops->sync_directory(fs, FOLDER);
    node_init(&node, NULL);
    is_accepted &= start_on_folder(&bed, &node);
    node_release(&node);
    disk_journal_close(bed.journal);
    fake_disk_free(bed.disk);
    return is_accepted;
}

/* ---- seeds ---- */

static void add_file(struct byte_buffer *input, const char *name, const struct fake_file *file)
{
    fuzz_add_part(input, NAME, name, strlen(name));
    for (size_t at = 0, end; at < file->seen_size; at = end) {
        struct byte_buffer part = {0};

        while (at + 1 < file->seen_size && file->seen[at] == 0)
            at++;
        end = at + 1;
        for (size_t i = end; i < file->seen_size && i < end + ZEROS_MIN; i++)
            end = file->seen[i] != 0 ? i + 1 : end;
        fuzz_add_varint(&part, at);
        byte_buffer_append(&part, file->seen + at, end - at);
        fuzz_add_part(input, BYTES, part.data, part.size);
        byte_buffer_release(&part);
    }
}

static void seed_disk(const struct fake_disk *disk)
{
    struct byte_buffer input = {0};

    for (size_t i = 0; i < FAKE_FILES_MAX; i++)
        if (disk->seen[i].name[0] != '\0')
            add_file(&input, disk->seen[i].name + sizeof(FOLDER), &disk->files[disk->seen[i].file]);
    fuzz_seed(&input);
    byte_buffer_release(&input);
}

/* Makes the next segment from a file that has old bytes. */
static void reuse_a_file(struct bed *bed)
{
    struct segment_maker maker = {.is_open = false};
    struct fs *fs = &bed->disk->fs;
    uint8_t old[2 * FS_SECTOR_BYTES];
    int file;

    memset(old, 'o', sizeof(old));
    assert(disk_journal_order_segment(bed->journal, &maker.order));
    assert(fs->ops->open(fs, FOLDER "/" SEGMENT_NEW_NAME, FS_OPEN_CREATE, &file) == 0);
    assert(fs_write_all(fs, file, old, sizeof(old), maker.order.bytes - sizeof(old)) == 0);
    fs->ops->close(fs, file);
    maker.order.reuses = true;
    while (!maker.is_complete)
        assert(segment_step(&maker, SEGMENT_STEP_BYTES, false, &bed->error) == 0);
    disk_journal_order_done(bed->journal, true);
}

/* Writes the records to the journal, three in each frame. If is_padded is set, records that
 * nobody reads fill the first segment, and the second segment is a reused file. */
static void write_records(struct bed *bed, const struct record_list *list, bool is_padded)
{
    static const uint8_t zeros[1000];
    struct decree_value *padding = decree_value_copy(zeros, sizeof(zeros));
    struct decree_record batch[3];
    uint32_t count = 0;

    for (size_t i = 0; is_padded && i < 5; i++) {
        batch[0] = (struct decree_record){disk_journal_written_lsn(bed->journal) + 1,
                                          DECREE_RECORD_FOREIGN, .pvalue.command.value = padding};
        assert(disk_journal_append(bed->journal, batch, 1, &bed->error) == 0);
        if (i == 0)
            reuse_a_file(bed);
    }
    for (size_t i = 0; i < list->count; i++) {
        batch[count] = list->records[i];
        batch[count].lsn = disk_journal_written_lsn(bed->journal) + 1 + count;
        if (++count < FUZZ_COUNT(batch) && i + 1 < list->count)
            continue;
        assert(disk_journal_append(bed->journal, batch, count, &bed->error) == 0);
        count = 0;
    }
    decree_value_unref(padding);
}

static void write_checkpoint(struct bed *bed, const struct byte_buffer *contents, decree_lsn first)
{
    struct checkpoint_writer writer = {0};
    struct checkpoint_header header;
    struct checkpoint_place place;

    assert(disk_journal_permit_checkpoints(bed->journal, &bed->error) == 0);
    disk_journal_checkpoint_place(bed->journal, &place);
    assert(checkpoint_writer_open(&writer, &place, &bed->error) == 0);
    assert(checkpoint_writer_add(&writer, contents->data, contents->size, &bed->error) == 0);
    assert(checkpoint_writer_finish(&writer, first, &header, &bed->error) == 0);
}

/* Makes a seed of a node's folder, as the real journal writes it. */
static void seed_node(const struct sample_node *node, const struct byte_buffer *)
{
    struct bed bed = {.disk = fake_disk_new(1), .identity = {1, "t", "n", node->self, 0}};
    struct journal_members members = {.contents = node->folder.metadata, .binding = true};
    const struct node_folder *folder = &node->folder;
    struct sample_node empty;

    node_init(&empty, NULL);
    assert(read_folder(&bed, &empty.folder) == 0);
    assert(members_file_write(bed.journal, &members, &bed.error) == 0);
    if (folder->salvaged.count > 0) {
        write_records(&bed, &folder->salvaged, false);
        assert(open_journal(&bed) == 0 && salvage_set_all_aside(bed.journal, &bed.error) == 0);
        assert(read_folder(&bed, &empty.folder) == 0);
    }
    write_records(&bed, &folder->journal, folder->checkpoint.size > 0);
    if (folder->checkpoint.size > 0)
        write_checkpoint(&bed, &folder->checkpoint,
                         disk_journal_written_lsn(bed.journal) + 1 - folder->journal.count);
    disk_journal_close(bed.journal);
    seed_disk(bed.disk);
    fake_disk_free(bed.disk);
    node_release(&empty);
}

void fuzz_make_seeds(void)
{
    play_scenes(seed_node);
}
