/* SPDX-License-Identifier: MIT */
/* image_load_list.c -- loads an image that is a list of slab files (image.h). It maps these files,
 * and adds their slabs to the store. No value is read. */
#include "array.h"
#include "image_load_inside.h"
#include "key_merge.h"
#include "store_files.h"

#define FILE_BYTES_MAX (UINT64_C(1) << 40)
/* The loader prefetches this far ahead in a table, because the processor does not prefetch across
 * pages by itself. */
#define BYTES_AHEAD 2048u

static const char NO_SENSE[] = "an entry of the list makes no sense";

static const char *add_file(struct image_files *files, struct reader *reader)
{
    uint64_t number = read_u64(reader), size = read_varint(reader), values_at = read_varint(reader);
    struct slab_file *file = NULL;

    if (reader->failed || number == 0 || values_at < SLAB_FILE_HEADER_BYTES || values_at > size ||
        size > FILE_BYTES_MAX)
        return NO_SENSE;
    if (ARRAY_RESERVE(files->all, files->capacity, files->count + 1, 64))
        file = slab_folder_claim(files->kv->store.folder, number, size, values_at);
    files->no_memory = file == NULL;
    if (file == NULL)
        return "the system has refused to open or to map a slab file";
    files->all[files->count++] = file;
    return NULL;
}

static uint64_t read_up_to(struct reader *reader, uint64_t most)
{
    uint64_t number = read_varint(reader);

    reader->failed |= number > most;
    return reader->failed ? 0 : number;
}

static struct slab_layout read_layout(const struct image_files *files, const struct slab_file *file,
                                      struct reader *reader)
{
    uint64_t revision = (uint64_t)files->kv->revision;
    struct slab_layout layout;

    layout.table_at = read_up_to(reader, file->values_at);
    layout.table_bytes = (uint32_t)read_up_to(reader, UINT32_MAX);
    layout.values_at = read_up_to(reader, file->size);
    layout.value_bytes = (uint32_t)read_up_to(reader, UINT32_MAX);
    layout.count = (uint32_t)read_up_to(reader, layout.table_bytes / SLAB_ENTRY_BYTES);
    layout.end = (uint32_t)read_up_to(reader, UINT32_MAX - 1);
    layout.first.main = (int64_t)read_up_to(reader, revision);
    layout.first.sub = (int64_t)read_up_to(reader, INT64_MAX);
    layout.last.main = layout.first.main +
                       (int64_t)read_up_to(reader, revision - (uint64_t)layout.first.main);
    layout.last.sub = (int64_t)read_up_to(reader, INT64_MAX);
    reader->failed |= layout.count == 0 || layout.count > STORE_SLAB_RECORDS_MAX ||
                      layout.table_bytes > file->values_at - layout.table_at ||
                      layout.value_bytes > file->size - layout.values_at ||
                      revision_compare(files->last, layout.first) > 0 ||
                      revision_compare(layout.first, layout.last) > 0;
    return layout;
}

static const char *add_slab(struct image_files *files, struct reader *reader)
{
    struct store *store = &files->kv->store;
    uint64_t index = read_varint(reader), dead_count, sum;
    struct slab_layout layout;
    const uint8_t *bits;
    struct slab *slab;

    if (index >= files->count)
        return NO_SENSE;
    layout = read_layout(files, files->all[index], reader);
    dead_count = read_varint(reader);
    sum = read_u64(reader);
    bits = read_bytes(reader, dead_count > 0 ? (layout.count + 7u) / 8 : 0);
    if (reader->failed || dead_count >= layout.count)
        return NO_SENSE;
    files->last = layout.last;
    slab = store_push_slab(store, &(struct slab){.first_revision = layout.first.main});
    (void)store_attach(store, store->slab_count - 1, files->all[index], &layout);
    for (uint32_t at = 0; dead_count > 0 && at < layout.count; at++) {
        if ((bits[at / 8] >> at % 8 & 1) == 0)
            continue;
        slab_set_bit(slab->filed->dead, at);
        slab->wasted_summed = ++slab->wasted_count;
    }
    slab->sum = sum;
    /* Count the whole slab as waste for now. check_table() subtracts the live records. */
    slab->waste = slab->used;
    store->record_count += layout.count - slab->wasted_count;
    return slab->wasted_count == dead_count ? NULL : NO_SENSE;
}

const char *image_files_add(struct image_files *files, const uint8_t *data, size_t size)
{
    const char *reason = NULL;
    struct reader reader;

    reader_init(&reader, data, size);
    while (reason == NULL && reader_left(&reader) > 0) {
        unsigned kind = read_u8(&reader);

        reason = kind == IMAGE_ENTRY_FILE   ? add_file(files, &reader)
                 : kind == IMAGE_ENTRY_SLAB ? add_slab(files, &reader)
                                            : NO_SENSE;
    }
    return reason;
}

/* ---- tables ---- */

/* Checks a slab's table. It also passes the records to the merge that builds the index, as long
 * as no table has been found damaged.
 *
 * The image's list has a checksum for the slab. A match proves that the table belongs to this
 * slab, and not to another file. Tombstones may repeat a revision, because all those that a
 * delta adds have the same one (delta.h).
 */
static void check_table(struct store *store, struct slab *slab, struct key_merge *merge)
{
    struct filed_slab *filed = slab->filed;
    struct revision last = {filed->first.main, filed->first.sub - 1};
    uint64_t sum = 0, file_bytes = 0;
    uint32_t bytes = 0, end = 0, at;
    struct slab_origin origin = slab_folder_origin(store->folder, filed);
    int result = slab_check_order(origin, &filed->table);
    struct slab_item item;

    for (at = 0; result == 0 && at < filed->table.count; at++) {
        if (slab_bit(filed->dead, at))
            continue;
        result = slab_read_item(origin, &filed->table, at, &item);
        if (result != 0 || item.name < end ||
            revision_compare(last, item.record.revision) >= (item.record.tombstone ? 1 : 0))
            break;
        __builtin_prefetch((const void *)((uintptr_t)item.head.data + BYTES_AHEAD));
        last = item.record.revision;
        end = item.name + item.size;
        sum += item.sum;
        bytes += item.size;
        file_bytes += slab_item_file_bytes(&item);
        if (store->damaged_slabs == 0)
            key_merge_add(merge, &item.record, (uint64_t)filed->number << 32 | item.name);
    }
    if (at < filed->table.count || sum != slab->sum || revision_compare(last, filed->last) > 0) {
        store_note_fault(store, slab, SLAB_BAD_TABLE, slab_errno(result));
        return;
    }
    slab->waste -= bytes;
    store->record_bytes += bytes;
    store->file_bytes += file_bytes - filed->live_bytes;
    filed->file->live_bytes += file_bytes - filed->live_bytes;
    filed->live_bytes = file_bytes;
}

/* Checks the file's header, and notes how much dead space in the file still occupies the disk.
 * Such space remains if the process crashed before it had punched holes there. */
static void check_file(struct slab_folder *folder, struct slab_file *file)
{
    int error = slab_check_header((struct slab_origin){&folder->disk, file->number}, file->mapped);

    if (error != 0)
        slab_folder_note_flaw(folder, file, slab_errno(error));
    if (file->disk_bytes > file->values_at + file->live_bytes + file->live_bytes / 2)
        file->unpunched_bytes = file->disk_bytes - file->values_at - file->live_bytes;
}

void image_files_finish(struct image_files *files)
{
    struct kv *kv = files->kv;
    struct store *store = &kv->store;
    struct key_merge *merge = kv_reindex_begin(kv, store->slab_count);

    store_seal(store);
    store->next_to_write = store->slab_count;
    store->folder->has_lists = true;
    for (uint32_t i = 0; i < store->slab_count; i++)
        check_table(store, &store->slabs[i], merge);
    if (store->damaged_slabs == 0)
        key_merge_close_batch(merge);
    else
        kv_reindex_release(kv);
    for (size_t i = 0; i < files->count; i++)
        check_file(store->folder, files->all[i]);
    kv->is_incomplete = true;
    while (kv->is_incomplete && kv_reindex_some(kv)) {}
}
