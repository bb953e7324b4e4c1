/* SPDX-License-Identifier: MIT */
/* image_list.c -- see image_list.h. */
#include "image_list.h"

#define SLAB_NS 200u /* the estimated time to write an entry */
#define EMPTY_NS 4u
/* The entries for one file and one slab in a checkpoint's list take at most this many bytes,
 * without the bitmap of compacted records. */
#define ENTRY_BYTES_MAX (2u + 2u * 8u + 14u * VARINT_BYTES_MAX)

void image_list_init(struct image_list *list, struct kv *kv)
{
    struct store *store = &kv->store;

    assert(kv->pins > 0);
    store_seal(store);
    store->needed_end = store->slab_count;
    store->folder->has_work = true;
    *list = (struct image_list){.store = store,
                                .number = slab_folder_begin_list(store->folder),
                                .end = store->slab_count,
                                .trimmed = kv->trimmed};
}

bool image_list_await(struct image_list *list, struct image_out *out)
{
    const struct store *store = list->store;
    bool waits = store->next_to_write < list->end ||
                 (store->flush != NULL && store->flush->sources[0].number < list->end);

    if (waits)
        out->work_ns += IMAGE_WORK_NS;
    out->failed |= store->needed_end < list->end || store->rot != NULL;
    return waits;
}

static void write_file(struct image_list *list, struct slab_file *file, struct writer *entry)
{
    file->listed = list->number;
    file->list_index = list->file_count++;
    write_u8(entry, IMAGE_ENTRY_FILE);
    write_u64(entry, file->number);
    write_varint(entry, file->size);
    write_varint(entry, file->values_at);
}

static void write_slab(const struct slab *slab, struct writer *entry)
{
    const struct filed_slab *filed = slab->filed;
    const struct slab_table *table = &filed->table;
    const uint64_t numbers[] = {filed->file->list_index,
                                (uint64_t)(table->bytes - filed->file->mapped),
                                table->size,
                                (uint64_t)(table->values - filed->file->mapped),
                                table->value_bytes,
                                table->count,
                                table->end,
                                (uint64_t)filed->first.main,
                                (uint64_t)filed->first.sub,
                                (uint64_t)(filed->last.main - filed->first.main),
                                (uint64_t)filed->last.sub,
                                slab->wasted_count};

    write_u8(entry, IMAGE_ENTRY_SLAB);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        write_varint(entry, numbers[i]);
    write_u64(entry, slab->sum);
}

static void write_entries(struct image_list *list, const struct slab *slab, struct image_out *out)
{
    size_t bit_bytes = slab->wasted_count > 0 ? (slab->record_count + 7u) / 8 : 0, size;
    uint8_t bytes[ENTRY_BYTES_MAX], *room;
    struct writer entry;

    writer_init(&entry, bytes, sizeof(bytes));
    if (slab->filed->file->listed != list->number)
        write_file(list, slab->filed->file, &entry);
    write_slab(slab, &entry);
    assert(!entry.failed);
    size = (size_t)(entry.at - bytes);
    room = image_out_add(out, size + bit_bytes);
    if (room == NULL)
        return;
    memcpy(room, bytes, size);
    for (size_t i = 0; i < bit_bytes; i++)
        room[size + i] = (uint8_t)(slab->filed->dead[i / 8] >> i % 8 * 8);
    list->record_count += slab->record_count - slab->wasted_count;
}

bool image_list_write(struct image_list *list, struct image_out *out)
{
    for (; list->next < list->end && image_out_contents(out) < IMAGE_LEAVES_BYTES &&
           out->work_ns < IMAGE_WORK_NS && !out->failed;
         list->next++) {
        const struct slab *slab = &list->store->slabs[list->next];

        assert(slab->bytes == NULL);
        out->work_ns += slab->filed != NULL ? SLAB_NS : EMPTY_NS;
        if (slab->filed != NULL)
            write_entries(list, slab, out);
    }
    image_out_complete(out, IMAGE_LIST);
    return list->next < list->end;
}

bool image_list_end(struct image_list *list, struct image_out *out)
{
    struct slab_folder *folder = list->store->folder;

    out->work_ns += IMAGE_WORK_NS / 2;
    if (slab_folder_plan_some(folder, list->store))
        return true;
    folder->has_whole_list = true;
    return false;
}
