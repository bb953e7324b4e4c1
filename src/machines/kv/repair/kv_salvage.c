/* SPDX-License-Identifier: MIT */
/* kv_salvage.c -- see kv_salvage.h. */
#include "kv_salvage.h"

#include <stdlib.h>

#include "arithmetic.h"
#include "array.h"
#include "byte_buffer.h"
#include "image.h"
#include "image_format.h"
#include "kv_build.h"
#include "kv_extension.h"
#include "kv_inside.h"
#include "kv_record.h"
#include "slab_file.h"
#include "store.h"
#include "store_files.h"

enum salvaged_state {
    SALVAGED_WHOLE = 1,
    /* The record's head is intact, but its value is damaged or was punched out of the file. */
    SALVAGED_WITHOUT_VALUE,
    SALVAGED_UNSURE /* it parses, but no checksum confirms its bytes */
};

struct salvaged_record { /* the bytes are borrowed from the file or the image */
    const uint8_t *head, *value;
    struct revision revision;
    enum salvaged_state state;
};

struct salvaged_records { /* all zero: none */
    struct salvaged_record *all;
    size_t count, capacity;
    /* Records with unknown keys may be lost between these main revisions. last_lost is 0 if none
     * are. */
    int64_t first_lost, last_lost;
    bool failed; /* out of memory */
};

static inline void salvaged_records_add(struct salvaged_records *records, const uint8_t *head,
                                        const struct record *record, enum salvaged_state state)
{
    records->failed |= !ARRAY_RESERVE(records->all, records->capacity, records->count + 1, 64);
    if (!records->failed)
        records->all[records->count++] = (struct salvaged_record){head, record->value.data,
                                                                  record->revision, state};
}

static inline void salvaged_records_note_loss(struct salvaged_records *records, int64_t first,
                                              int64_t last)
{
    if (records->last_lost == 0 || first < records->first_lost)
        records->first_lost = first;
    if (last > records->last_lost)
        records->last_lost = last;
}

struct salvaged_image { /* the contents of an image's chunks, whole or not */
    struct byte_buffer rest, records;
    /* This range of `records` has no valid checksum. damage_end is 0 if nothing is damaged. */
    size_t damage_begin, damage_end;
    bool has_slabs; /* the image has the slabs, and not just a list of files */
    bool lacks_end; /* more records may have followed */
};

/* ---- slab files ----
 *
 * Reads a slab file (slab_file.h) without the list that says where its parts
 * are.
 *
 * A table describes itself. Its entries end where its first item begins, which gives the number
 * of records. Its last item gives the end of the table.
 *
 * There are two ways to find a table's values. One counts back from the end of the file, where
 * the last table's values end. The other counts forward from the end of the tables. If the file
 * is truncated or a table is damaged, only one way may work. A record's sum shows which one
 * does.
 */

#define ITEM_APART_BYTES 12u
#define BLOCK_BYTES_MAX (UINT64_C(1) << 24)

struct found_table {
    /* A table that was found. table.values points to the beginning of the file until the place of
     * the values is known. */
    struct slab_table table;
    uint64_t value_bytes;
};

struct file_scan {
    struct kv_bytes file;
    struct found_table *tables;
    size_t count, capacity;
    uint64_t tables_end, value_bytes;
    struct salvaged_records *records;
};

/* ---- tables ---- */

/* Returns true if a table begins at this offset. To count as a table, it must have an intact
 * first or last item. */
static bool table_at(struct kv_bytes file, size_t at, struct slab_table *ret_table)
{
    size_t left = (size_t)min_u64(file.size - at, UINT32_MAX);
    struct slab_table table = {file.data + at, file.data, (uint32_t)left,
                               UINT32_MAX,     0,         UINT32_MAX};
    uint32_t entry_bytes = left >= SLAB_ENTRY_BYTES ? image_get_u32(table.bytes + 4) : 0;
    struct slab_item item;
    uint64_t size;

    table.count = entry_bytes / SLAB_ENTRY_BYTES;
    if (entry_bytes % SLAB_ENTRY_BYTES != 0 || entry_bytes >= left || table.count == 0 ||
        table.count > STORE_SLAB_RECORDS_MAX)
        return false;
    if (slab_table_peek(&table, table.count - 1, &item.record)) {
        size = (uint64_t)(item.record.value.data - table.bytes) +
               (slab_item_is_apart(&item) ? ITEM_APART_BYTES : item.record.value.size);
        table.size = (uint32_t)min_u64(size, left);
        *ret_table = table;
        if (slab_table_read(&table, table.count - 1, &item))
            return true;
    }
    table.size = (uint32_t)min_u64(image_get_u32(table.bytes + entry_bytes - 4), left);
    *ret_table = table;
    return slab_table_read(&table, 0, &item);
}

static uint64_t table_value_bytes(const struct slab_table *table)
{
    struct slab_item item;

    for (uint32_t at = table->count; at-- > 0;)
        if (slab_table_read(table, at, &item) && slab_item_is_apart(&item))
            return (uint64_t)(item.record.value.data - table->values) + item.record.value.size;
    return 0;
}

/* Returns true if only zeros lie between the tables that were found and their values. */
static bool has_all_tables(const struct file_scan *scan)
{
    if (scan->count == 0 || scan->value_bytes > scan->file.size - scan->tables_end)
        return false;
    for (uint64_t at = scan->tables_end; at < scan->file.size - scan->value_bytes; at++)
        if (scan->file.data[at] != 0)
            return false;
    return true;
}

static void find_tables(struct file_scan *scan)
{
    struct found_table found;

    for (size_t at = SLAB_FILE_HEADER_BYTES; at < scan->file.size; at++) {
        if (!table_at(scan->file, at, &found.table))
            continue;
        if (at != scan->tables_end)
            salvaged_records_note_loss(scan->records, 1, INT64_MAX);
        scan->records->failed |= !ARRAY_RESERVE(scan->tables, scan->capacity, scan->count + 1, 16);
        if (scan->records->failed)
            return;
        found.value_bytes = table_value_bytes(&found.table);
        scan->tables[scan->count++] = found;
        scan->value_bytes += found.value_bytes;
        scan->tables_end = at + found.table.size;
        if (has_all_tables(scan))
            return;
        at = (size_t)scan->tables_end - 1;
    }
    salvaged_records_note_loss(scan->records, 1, INT64_MAX);
}

/* ---- records ---- */

/* Tries values_at as the offset of the table's values. If the item's value is intact there, it
 * points the item to it and returns true. */
static bool place_value(struct kv_bytes file, uint64_t values_at, struct slab_item *item)
{
    uint64_t at = values_at + (uint64_t)(item->record.value.data - file.data);
    struct slab_item placed = *item;

    if (values_at > file.size || at > file.size || item->record.value.size > file.size - at)
        return false;
    placed.record.value.data = file.data + at;
    if (!slab_item_is_whole(&placed))
        return false;
    *item = placed;
    return true;
}

/* Finds the item's value in the file, and returns true if it is intact. bytes_before is the size
 * of the values of all earlier tables. *values_at is the offset of this table's values. It is 0
 * at first, and is set when the first intact value is found. */
static bool find_value(const struct file_scan *scan, uint64_t bytes_before, uint64_t *values_at,
                       struct slab_item *item)
{
    uint64_t guess = scan->file.size - (scan->value_bytes - bytes_before), tried = guess;

    if (*values_at != 0)
        return place_value(scan->file, *values_at, item);
    for (uint64_t block = 1; !place_value(scan->file, guess, item); tried = guess) {
        for (; guess == tried && block <= BLOCK_BYTES_MAX; block *= 2)
            guess = (scan->tables_end + block - 1) / block * block + bytes_before;
        if (guess == tried)
            return false;
    }
    *values_at = guess;
    return true;
}

static void read_table(const struct file_scan *scan, const struct slab_table *table,
                       uint64_t bytes_before)
{
    uint64_t values_at = 0;
    struct slab_item item;
    int64_t last = 1;
    bool has_gap = false;

    for (uint32_t at = 0; at < table->count; at++) {
        bool has_value;

        if (!slab_table_read(table, at, &item)) {
            has_gap = true;
            continue;
        }
        if (has_gap)
            salvaged_records_note_loss(scan->records, last, item.record.revision.main);
        has_gap = false;
        last = item.record.revision.main;
        has_value = !slab_item_is_apart(&item) || find_value(scan, bytes_before, &values_at, &item);
        salvaged_records_add(scan->records, item.head.data, &item.record,
                             has_value ? SALVAGED_WHOLE : SALVAGED_WITHOUT_VALUE);
    }
    if (has_gap)
        salvaged_records_note_loss(scan->records, last, INT64_MAX);
}

/* Adds the records that can be found in a slab file. The file is untrusted. Dead records are found
 * too, because only the list of slab files shows which are dead. */
static void salvage_slab_file(struct kv_bytes file, struct salvaged_records *records)
{
    struct file_scan scan = {
        .file = file, .tables_end = SLAB_FILE_HEADER_BYTES, .records = records};
    uint64_t bytes_before = 0;

    find_tables(&scan);
    for (size_t i = 0; i < scan.count; i++) {
        read_table(&scan, &scan.tables[i].table, bytes_before);
        bytes_before += scan.tables[i].value_bytes;
    }
    free(scan.tables);
}

/* ---- images ----
 *
 * Reads what is left of an image (image.h).
 *
 * The seed of a chunk's checksum is stored in the previous chunk. So a chunk can be checked even
 * if earlier ones are damaged. A chunk has up to 64 KiB of records, and a single wrong bit makes
 * its check fail. So the records of a damaged chunk are still returned, but are marked as
 * unsure.
 */

/* ---- chunks ---- */

/* Returns the end of the chunk whose head is at this offset, or 0 if the bytes there are not a
 * valid head. */
static size_t chunk_end(struct kv_bytes bytes, size_t at)
{
    uint32_t size, kind;

    if (bytes.size - at <= IMAGE_CHUNK_HEAD_BYTES)
        return 0;
    size = image_get_u32(bytes.data + at);
    kind = image_get_u32(bytes.data + at + 4);
    if (kind < IMAGE_REST || kind > IMAGE_LIST || size == 0 ||
        size > bytes.size - at - IMAGE_CHUNK_HEAD_BYTES)
        return 0;
    return at + IMAGE_CHUNK_HEAD_BYTES + size;
}

static uint64_t stored_sum(struct kv_bytes bytes, size_t at)
{
    return image_get_u64(bytes.data + at + IMAGE_CHUNK_SUMMED);
}

static bool chunk_is_whole(struct kv_bytes bytes, size_t at, uint64_t seed)
{
    size_t end = chunk_end(bytes, at), contents = at + IMAGE_CHUNK_HEAD_BYTES;

    return end != 0 && image_chunk_checksum(bytes.data + at, bytes.data + contents, end - contents,
                                            seed) == stored_sum(bytes, at);
}

/* Returns the end of a damaged chunk. Its stored size may be wrong, so this searches for the
 * head of the next chunk. A candidate is accepted if it is intact itself, or if the chunk after
 * it is. */
static size_t end_of_damaged(struct kv_bytes bytes, size_t damaged)
{
    for (size_t at = damaged + IMAGE_CHUNK_HEAD_BYTES; at < bytes.size; at++) {
        size_t end = chunk_end(bytes, at);

        if (end != 0 && (chunk_is_whole(bytes, at, stored_sum(bytes, damaged)) ||
                         chunk_is_whole(bytes, end, stored_sum(bytes, at))))
            return at;
    }
    return bytes.size;
}

static void add_damaged_records(struct salvaged_image *image, struct kv_bytes contents)
{
    if (image->damage_end == 0)
        image->damage_begin = image->records.size;
    byte_buffer_append(&image->records, contents.data, contents.size);
    image->damage_end = image->records.size + 1;
}

/* Collects the contents of an image's chunks. The bytes are untrusted. The caller zeroes *ret_image
 * first, and releases its buffers afterwards.
 *
 * The stored kind of a damaged chunk may be wrong, so the kind of the last intact chunk is used
 * to guess it. Damaged chunks of IMAGE_REST are collected like intact ones, because their
 * contents have checksums of their own. */
static void salvage_image_chunks(struct kv_bytes bytes, struct salvaged_image *ret_image)
{
    unsigned last_kind = IMAGE_REST; /* the kind of the last intact chunk */
    uint64_t seed = bytes.size > IMAGE_HEADER_BYTES
                        ? image_get_u64(bytes.data + IMAGE_HEADER_SUMMED)
                        : 0;

    for (size_t at = IMAGE_HEADER_BYTES, end; at + IMAGE_CHUNK_HEAD_BYTES < bytes.size; at = end) {
        bool is_whole = chunk_is_whole(bytes, at, seed);
        unsigned kind = bytes.data[at + 4];
        struct kv_bytes contents = {bytes.data + at + IMAGE_CHUNK_HEAD_BYTES, 0};

        end = is_whole ? chunk_end(bytes, at) : end_of_damaged(bytes, at);
        contents.size = end - at - IMAGE_CHUNK_HEAD_BYTES;
        seed = stored_sum(bytes, at);
        last_kind = is_whole ? kind : last_kind;
        ret_image->has_slabs |= last_kind >= IMAGE_SLAB && last_kind <= IMAGE_LEAVES;
        if (last_kind == IMAGE_REST)
            byte_buffer_append(&ret_image->rest, contents.data, contents.size);
        if (is_whole && kind == IMAGE_RECORDS)
            byte_buffer_append(&ret_image->records, contents.data, contents.size);
        else if (!is_whole && contents.size > sizeof(uint32_t) &&
                 (kind == IMAGE_RECORDS || last_kind == IMAGE_SLAB ||
                  (last_kind == IMAGE_RECORDS && kind != IMAGE_LEAVES)))
            add_damaged_records(ret_image, contents);
    }
    ret_image->lacks_end = last_kind != IMAGE_LEAVES && last_kind != IMAGE_END &&
                           last_kind != IMAGE_LIST;
}

/* ---- records ---- */

/* Returns the end of the record at this offset, or 0 if the bytes there are not a record. */
static size_t record_end(const struct byte_buffer *bytes, size_t at, int64_t highest,
                         struct record *ret_record)
{
    const uint8_t *next = kv_record_check(bytes->data + at, bytes->data + bytes->size, ret_record);

    if (next == NULL || ret_record->revision.main <= 1 || ret_record->revision.main > highest ||
        (!ret_record->tombstone && ret_record->create_revision <= 1))
        return 0;
    return (size_t)(next - bytes->data);
}

/* Finds the next offset that probably begins a record. Random bytes often parse as a record. So
 * a candidate counts only if a record with a later revision follows it, or if it ends with the
 * buffer. */
static size_t next_likely_record(const struct byte_buffer *bytes, size_t at, int64_t highest)
{
    struct record one, next;

    for (; at < bytes->size; at++) {
        size_t end = record_end(bytes, at, highest, &one);

        if (end == bytes->size || (end != 0 && record_end(bytes, end, highest, &next) != 0 &&
                                   revision_compare(one.revision, next.revision) < 0))
            break;
    }
    return at;
}

/* Adds the records that can be found in the image. Those above the revision `highest` count as
 * damaged.
 *
 * Records in the damaged range are marked as unsure. So is the first record after damage,
 * because a wrong size before it may have made the parser begin at a wrong offset. */
static void salvage_image_records(const struct salvaged_image *image, int64_t highest,
                                  struct salvaged_records *records)
{
    const struct byte_buffer *bytes = &image->records;
    bool has_gap = false, follows_damage = false;
    struct record record;
    int64_t last = 1; /* the revision of the last whole record */

    for (size_t at = 0; at < bytes->size;) {
        size_t end = record_end(bytes, at, highest, &record);
        bool is_damaged = end == 0 || (at < image->damage_end && end > image->damage_begin);
        bool is_whole = !is_damaged && !follows_damage;

        if (end != 0)
            salvaged_records_add(records, bytes->data + at, &record,
                                 is_whole ? SALVAGED_WHOLE : SALVAGED_UNSURE);
        if (is_whole && has_gap)
            salvaged_records_note_loss(records, last, record.revision.main);
        last = is_whole ? record.revision.main : last;
        has_gap = !is_whole;
        follows_damage = is_damaged;
        at = end != 0 ? end : next_likely_record(bytes, at + 1, highest);
    }
    if (has_gap || (image->has_slabs && image->lacks_end))
        salvaged_records_note_loss(records, last, INT64_MAX);
}

/* ---- the new store ---- */

/* No store reaches this revision, so a record with a higher one is damaged. */
#define REVISION_MAX (INT64_C(1) << 60)

struct rebuilding {
    struct kv_salvage *salvage;
    struct slab_folder *folder;
    struct kv *kv;
    struct snapshot_header header; /* its revision is 0 if the header is lost */
    uint64_t auth_count;           /* the entries of users and roles that were read */
    struct salvaged_image image;
    struct salvaged_records records;
    struct kv_bytes *files; /* the mapped slab files */
    size_t file_count, file_capacity;
};

/* ---- a whole state ---- */

static bool slab_is_sound(const struct slab *slab)
{
    const struct filed_slab *filed = slab->filed;
    struct slab_item item;

    for (uint32_t at = 0; filed != NULL && at < filed->table.count; at++)
        if (!slab_bit(filed->dead, at) &&
            (!slab_table_read(&filed->table, at, &item) || !slab_item_is_whole(&item)))
            return false;
    return true;
}

static struct kv *load_saved(struct kv_salvage *salvage, const struct kv_options *options)
{
    struct snapshot_loader *snapshot = salvage->is_snapshot ? snapshot_loader_new(options) : NULL;
    struct image_loader *image = salvage->is_snapshot ? NULL : image_loader_new(options);
    struct kv *kv = NULL;
    uint64_t offset;

    if (snapshot != NULL &&
        snapshot_loader_add(snapshot, salvage->saved.data, salvage->saved.size) == SNAPSHOT_OK)
        (void)snapshot_loader_finish(snapshot, &kv);
    if (image != NULL &&
        image_loader_add(image, salvage->saved.data, salvage->saved.size) == SNAPSHOT_OK)
        (void)image_loader_finish(image, &kv);
    salvage->needs_extension = image != NULL &&
                               image_loader_reason(image, &offset) == kv_extension_left_out;
    snapshot_loader_free(snapshot);
    image_loader_free(image);
    return kv;
}

/* Drops the index, because only an incomplete store can give up records. kv_give_up_damage() builds
 * it again. */
static void make_incomplete(struct kv *kv)
{
    struct lease *lease;

    index_release(&kv->index);
    for (size_t at = 0; (lease = leases_next(&kv->leases, &at)) != NULL;)
        lease_keys_release(&lease->keys, &kv->allocator);
    kv->is_incomplete = true;
}

/* Loads the store from its checkpoint, and drops the damaged records of its slab files. The
 * checkpoint's list of files says which records are alive, so nothing else is lost. Returns NULL
 * if the checkpoint itself is damaged, or if the disk cannot read a slab. */
static struct kv *load_by_list(struct rebuilding *rebuilding, const struct kv_options *options)
{
    struct kv_salvage *salvage = rebuilding->salvage;
    struct kv *kv = load_saved(salvage, options);
    struct kv_damage damage;
    uint64_t lost;

    salvage->lacks_list = kv == NULL;
    if (kv == NULL)
        return NULL;
    for (uint32_t i = 0; i < kv->store.slab_count; i++) {
        if (slab_is_sound(&kv->store.slabs[i]))
            continue;
        store_note_damage(&kv->store, &kv->store.slabs[i], SLAB_BAD_TABLE);
        if (kv_is_complete(kv))
            make_incomplete(kv);
    }
    lost = kv_give_up_damage(kv, salvage->report_loss, salvage->context);
    salvage->is_exact = kv_is_complete(kv) && lost == 0;
    if (kv_is_complete(kv))
        return kv;
    for (uint32_t from = 0; kv_damage_next(kv, from, &damage); from = damage.slab + 1)
        salvaged_records_note_loss(&rebuilding->records, damage.range.first.main,
                                   damage.range.last.main);
    kv_free(kv);
    return NULL;
}

/* ---- everything but records, as far as it is intact ---- */

static const char *take_header(void *context, const struct snapshot_header *header)
{
    struct rebuilding *rebuilding = context;

    rebuilding->header = *header;
    rebuilding->kv->lease_stamp = header->lease_stamp;
    rebuilding->kv->leases_begun = header->leases_begun;
    return NULL;
}

static const char *take_auth(void *context, const struct command_auth *change, uint64_t since)
{
    struct rebuilding *rebuilding = context;

    rebuilding->auth_count += kv_build_auth(rebuilding->kv, change, since) == KV_OK;
    return NULL;
}

/* Keep the lease's stamp. The journal's commands will be applied again, and whether one of them
 * ends the lease depends on that stamp. */
static const char *take_lease(void *context, const struct snapshot_lease *lease)
{
    struct lease *added = leases_add(&((struct rebuilding *)context)->kv->leases, lease->id,
                                     lease->granted);

    added->remaining = lease->remaining;
    added->stamp = lease->stamp;
    return NULL;
}

static const char *take_change(void *context, const struct kv_change *change)
{
    struct byte_buffer *records = &((struct rebuilding *)context)->image.records;
    const struct kv_pair *pair = &change->pair;
    const struct record record = {{pair->mod_revision, change->sub},
                                  pair->key,
                                  pair->value,
                                  pair->create_revision,
                                  pair->version,
                                  pair->lease,
                                  change->deleted};
    uint8_t *dest = byte_buffer_reserve(records,
                                        RECORD_HEAD_BYTES_MAX + pair->key.size + pair->value.size);

    if (dest != NULL)
        byte_buffer_grew(records, (size_t)(kv_record_write(dest, &record) - dest));
    return NULL;
}

static void read_saved(struct rebuilding *rebuilding)
{
    const struct snapshot_visitor visitor = {.context = rebuilding,
                                             .header = take_header,
                                             .lease = take_lease,
                                             .change = take_change,
                                             .auth = take_auth};
    struct snapshot_reader *reader = snapshot_reader_new(&visitor);
    struct kv_salvage *salvage = rebuilding->salvage;
    struct salvaged_image *image = &rebuilding->image;
    struct kv_bytes rest = salvage->saved;

    if (salvage->is_snapshot) {
        image->has_slabs = image->lacks_end = true;
    } else {
        salvage_image_chunks(salvage->saved, image);
        rest = (struct kv_bytes){image->rest.data, image->rest.size};
    }
    if (reader != NULL && rest.size > 0)
        (void)snapshot_reader_add(reader, rest.data, rest.size);
    snapshot_reader_free(reader);
    rebuilding->records.failed |= reader == NULL || image->rest.failed || image->records.failed;
    salvage->lacks_users = rebuilding->header.revision == 0 ||
                           rebuilding->auth_count < rebuilding->header.auth_count;
    salvage->lacks_alarms = rebuilding->header.revision == 0 || rebuilding->header.alarm_count > 0;
    salvage->lacks_list = salvage->is_outdated || (salvage->lacks_list && !image->has_slabs);
    salvage_image_records(
        image, rebuilding->header.revision != 0 ? rebuilding->header.revision : REVISION_MAX,
        &rebuilding->records);
}

/* ---- slab files ---- */

static int map_file(const struct slab_disk *disk, uint64_t number, struct kv_bytes *ret_bytes)
{
    uint64_t size = 0, disk_bytes;
    int file, error = disk->open(disk->context, number, false, &file);

    if (error != 0)
        return error;
    error = disk->measure(disk->context, file, &size, &disk_bytes);
    *ret_bytes = (struct kv_bytes){NULL, (size_t)size};
    if (error == 0 && size > 0)
        error = disk->map(disk->context, file, size, &ret_bytes->data);
    disk->close(disk->context, file);
    return error;
}

static void read_file(void *context, uint64_t number)
{
    struct rebuilding *rebuilding = context;
    int *error = &rebuilding->salvage->error;
    struct kv_bytes file;

    if (*error == 0 && !ARRAY_RESERVE(rebuilding->files, rebuilding->file_capacity,
                                      rebuilding->file_count + 1, 16))
        *error = SLAB_NO_MEMORY;
    if (*error != 0 || (*error = map_file(&rebuilding->folder->disk, number, &file)) != 0)
        return;
    if (file.size > 0)
        rebuilding->files[rebuilding->file_count++] = file;
    salvage_slab_file(file, &rebuilding->records);
}

/* ---- choosing the records ---- */

/* Orders records by revision. Among the copies of one record, the least damaged comes first. */
static int compare_revisions(const void *a, const void *b)
{
    const struct salvaged_record *one = a, *other = b;
    int order = revision_compare(one->revision, other->revision);

    return order != 0 ? order : (one->state > other->state) - (one->state < other->state);
}

/* Orders records by key, and the latest record of each key first. */
static int compare_keys(const void *a, const void *b)
{
    const struct salvaged_record *one = a, *other = b;
    int order = key_compare(kv_record_read_key(one->head), kv_record_read_key(other->head));

    if (order == 0)
        order = revision_compare(other->revision, one->revision);
    return order != 0 ? order : compare_revisions(a, b);
}

static void sort_records(struct salvaged_records *records,
                         int (*compare)(const void *a, const void *b))
{
    if (records->count > 1)
        qsort(records->all, records->count, sizeof(records->all[0]), compare);
}

/* Determines the revision of the rebuilt store, drops the records after it, and returns it. The
 * slab files may have newer records than the checkpoint. These can be dropped, because the
 * journal has their commands. */
static int64_t drop_later_records(struct rebuilding *rebuilding)
{
    struct salvaged_records *records = &rebuilding->records;
    int64_t revision = rebuilding->salvage->is_outdated ? 0 : rebuilding->header.revision;
    bool is_known = revision != 0;

    sort_records(records, compare_revisions);
    for (size_t i = records->count; revision == 0 && i-- > 0;)
        if (records->all[i].state != SALVAGED_UNSURE || i == 0 ||
            records->all[i].revision.main - records->all[i - 1].revision.main <= 1)
            revision = records->all[i].revision.main;
    for (; records->count > 0 && records->all[records->count - 1].revision.main > revision;
         records->count--)
        if (!is_known)
            salvaged_records_note_loss(records, revision, revision);
    return revision != 0 ? revision : 1;
}

/* Notes the revisions that have no record as lost. Each revision above the compacted one must have
 * a record. */
static void note_missing_revisions(struct salvaged_records *records, int64_t compacted,
                                   int64_t revision)
{
    int64_t next = compacted < 2 ? 2 : compacted + 1;

    for (size_t i = 0; i < records->count; i++) {
        int64_t main = records->all[i].revision.main;

        if (main > next)
            salvaged_records_note_loss(records, next, main - 1);
        next = main >= next ? main + 1 : next;
    }
    if (next <= revision)
        salvaged_records_note_loss(records, next, revision);
}

static void keep_latest_records(struct salvaged_records *records)
{
    size_t kept = 0;

    sort_records(records, compare_keys);
    for (size_t i = 0; i < records->count; i++)
        if (kept == 0 || key_compare(kv_record_read_key(records->all[kept - 1].head),
                                     kv_record_read_key(records->all[i].head)) != 0)
            records->all[kept++] = records->all[i];
    records->count = kept;
    sort_records(records, compare_revisions);
}

/* ---- building ---- */

/* Adds a salvaged record to the new store, or reports it as lost. `last` is the revision of the
 * previously added record. Damage can give two records the same revision. */
static void add_record(struct rebuilding *rebuilding, const struct salvaged_record *found,
                       int64_t last_in_doubt, struct revision *last)
{
    const struct kv_salvage *salvage = rebuilding->salvage;
    int64_t main = found->revision.main;
    struct record record;

    (void)kv_record_read(found->head, &record);
    record.value.data = found->value;
    if (!record.tombstone &&
        (found->state == SALVAGED_WITHOUT_VALUE || revision_compare(*last, found->revision) == 0)) {
        salvage->report_loss(salvage->context, &(struct kv_loss){0, 1, main, main, record.key});
        return;
    }
    if (found->state == SALVAGED_UNSURE ||
        main <= (record.tombstone ? rebuilding->records.last_lost : last_in_doubt))
        salvage->report_doubt(salvage->context, record.key);
    if (record.tombstone)
        return;
    *last = found->revision;
    (void)kv_build_change(rebuilding->kv,
                          &(struct kv_change){{record.key, record.value, record.create_revision,
                                               main, record.version, record.lease},
                                              found->revision.sub,
                                              false});
}

static void build_store(struct rebuilding *rebuilding)
{
    struct kv_salvage *salvage = rebuilding->salvage;
    struct salvaged_records *records = &rebuilding->records;
    const struct snapshot_header *header = &rebuilding->header;
    int64_t revision = drop_later_records(rebuilding), last_in_doubt = 0;
    struct revision last = {0, 0};

    if (rebuilding->file_count > 0)
        last_in_doubt = header->revision != 0 && !salvage->is_outdated ? header->compacted
                                                                       : revision;
    if (header->revision != 0 || salvage->lacks_list)
        note_missing_revisions(records, header->compacted, revision);
    /* If the list of files is lost and no record was found, report all revisions as lost. That
     * includes the old records that had survived a compaction. */
    if (header->revision != 1 && salvage->lacks_list && records->count == 0)
        salvaged_records_note_loss(records, 1, INT64_MAX);
    if (records->last_lost != 0)
        salvage->report_loss(
            salvage->context,
            &(struct kv_loss){.first = records->first_lost,
                              .last = header->revision != 0 && records->last_lost > revision
                                          ? revision
                                          : records->last_lost});
    last_in_doubt = records->last_lost > last_in_doubt ? records->last_lost : last_in_doubt;
    keep_latest_records(records);
    kv_build_begin(rebuilding->kv, revision, revision > 1 ? revision : -1);
    if (header->revision != 0)
        kv_build_set_revisions(rebuilding->kv, revision, header->auth_revision);
    for (size_t i = 0; i < records->count; i++)
        add_record(rebuilding, &records->all[i], last_in_doubt, &last);
    salvage->lost_leases = kv_build_attach_leases(rebuilding->kv, KV_SALVAGE_LEASE_SECONDS);
}

static int rebuild(struct rebuilding *rebuilding)
{
    const struct slab_disk *disk = &rebuilding->folder->disk;
    uint64_t zeroed_pages = slab_folder_zeroed_pages(rebuilding->folder);
    int error;

    read_saved(rebuilding);
    error = disk->list(disk->context, read_file, rebuilding);
    if (error != 0 || rebuilding->salvage->error != 0)
        return error != 0 ? error : rebuilding->salvage->error;
    if (rebuilding->records.failed)
        return SLAB_NO_MEMORY;
    if (slab_folder_zeroed_pages(rebuilding->folder) == zeroed_pages)
        build_store(rebuilding);
    return slab_folder_zeroed_pages(rebuilding->folder) == zeroed_pages ? 0 : SLAB_BAD_SOURCE;
}

static void release_files(struct rebuilding *rebuilding)
{
    const struct slab_disk *disk = &rebuilding->folder->disk;

    for (size_t i = 0; i < rebuilding->file_count; i++)
        disk->unmap(disk->context, rebuilding->files[i].data, rebuilding->files[i].size);
    free(rebuilding->files);
    free(rebuilding->records.all);
}

int64_t kv_salvage_last_revision(struct kv_salvage *salvage, struct slab_folder *folder)
{
    struct rebuilding rebuilding = {.salvage = salvage, .folder = folder};
    const struct salvaged_records *records = &rebuilding.records;
    uint64_t zeroed_pages = slab_folder_zeroed_pages(folder);
    int error = folder->disk.list(folder->disk.context, read_file, &rebuilding);
    int64_t last = 0;

    if (error == 0 && slab_folder_zeroed_pages(folder) != zeroed_pages)
        error = SLAB_BAD_SOURCE;
    if (salvage->error == 0)
        salvage->error = error == 0 && records->failed ? SLAB_NO_MEMORY : error;
    for (size_t i = 0; i < records->count; i++)
        if (records->all[i].state != SALVAGED_UNSURE && records->all[i].revision.main > last)
            last = records->all[i].revision.main;
    release_files(&rebuilding);
    return last;
}

struct kv *kv_salvage(struct kv_salvage *salvage, const struct kv_options *options)
{
    struct rebuilding rebuilding = {.salvage = salvage, .folder = options->folder};

    salvage->is_exact = false;
    rebuilding.kv = salvage->is_outdated ? NULL : load_by_list(&rebuilding, options);
    if (rebuilding.kv != NULL || salvage->needs_extension)
        return rebuilding.kv;
    rebuilding.kv = kv_new(options);
    salvage->error = rebuilding.kv != NULL ? rebuild(&rebuilding) : SLAB_NO_MEMORY;
    release_files(&rebuilding);
    byte_buffer_release(&rebuilding.image.rest);
    byte_buffer_release(&rebuilding.image.records);
    if (salvage->error == 0)
        return rebuilding.kv;
    kv_free(rebuilding.kv);
    return NULL;
}
