/* SPDX-License-Identifier: MIT */
/* kv_salvage.c -- see kv_salvage.h. */
#include "kv_salvage.h"

#include <stdlib.h>

#include "image.h"
#include "kv_build.h"
#include "kv_extension.h"
#include "kv_inside.h"
#include "salvaged_records.h"
#include "store_files.h"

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
    uint8_t *room = byte_buffer_reserve(records,
                                        RECORD_HEAD_BYTES_MAX + pair->key.size + pair->value.size);

    if (room != NULL)
        byte_buffer_grew(records, (size_t)(kv_record_write(room, &record) - room));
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
