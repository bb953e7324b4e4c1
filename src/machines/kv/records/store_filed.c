/* SPDX-License-Identifier: MIT */
/* store_filed.c -- reads the slabs that are in files, and tracks their discarded records and their damage; see
 * store_files.h.
 *
 * Every read checks the bytes that it returns, because a page that was whole once may be dropped and read again.
 */
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "store_files.h"

/* Values below this size are not prefetched one by one. The kernel's read-ahead around a small
 * value covers so many other values that some of them will be needed soon anyway. */
#define EXPECTED_VALUE_BYTES_MIN 1024u
/* A prefetch may cover this many bytes, because a disk reads them nearly as fast as one page. */
#define EXPECTED_BYTES 32768u
#define REPORTED_VALUES_MAX 16u /* At most this many damaged values of one slab are reported. */

static size_t filed_size(uint32_t count)
{
    return sizeof(struct filed_slab) + slab_bits_size(count);
}

/* ---- slabs ---- */

struct filed_slab *store_attach(struct store *store, uint32_t number, struct slab_file *file,
                                const struct slab_layout *layout)
{
    struct filed_slab *filed = allocator_new(store->allocator, filed_size(layout->count));
    struct slab *slab = &store->slabs[number];

    assert(slab->bytes == NULL && slab->filed == NULL && layout->count > 0);
    memset(filed, 0, filed_size(layout->count));
    filed->table = (struct slab_table){.bytes = file->mapped + layout->table_at,
                                       .values = file->mapped + layout->values_at,
                                       .size = layout->table_bytes,
                                       .value_bytes = layout->value_bytes,
                                       .count = layout->count,
                                       .end = layout->end};
    filed->file = file;
    filed->number = number;
    filed->first = layout->first;
    filed->last = layout->last;
    filed->live_bytes = (uint64_t)layout->table_bytes + layout->value_bytes;
    list_init(&filed->link);
    list_append(&file->slabs, &filed->link);
    if (file->store == NULL)
        store->mapped_bytes += file->size;
    file->store = store;
    file->live_bytes += filed->live_bytes;
    store->file_bytes += filed->live_bytes;
    store->has_changed_files = true;
    *slab = (struct slab){.filed = filed,
                          .size = layout->end,
                          .used = layout->end,
                          .record_count = layout->count,
                          .first_revision = slab->first_revision};
    return filed;
}

void store_detach(struct store *store, struct slab *slab)
{
    struct filed_slab *filed = slab->filed;
    struct slab_file *file = filed->file;

    store_note_damage(store, slab, SLAB_UNDAMAGED);
    file->live_bytes -= filed->live_bytes;
    store->file_bytes -= filed->live_bytes;
    list_remove(&filed->link);
    if (list_alone(&file->slabs)) {
        file->store = NULL;
        store->mapped_bytes -= file->size;
        store->folder->has_work = true;
        store->folder->wants_list |= file->is_flawed;
    }
    allocator_free(store->allocator, filed, filed_size(filed->table.count));
    slab->filed = NULL;
}

/* Finds the next live record from *at on whose value or table item is damaged. */
static bool next_damaged(const struct filed_slab *filed, uint32_t *at, struct kv_bytes *ret_key)
{
    struct slab_item item;

    for (; *at < filed->table.count; ++*at) {
        if (slab_bit(filed->dead, *at))
            continue;
        if (!slab_table_read(&filed->table, *at, &item))
            item.record.key = (struct kv_bytes){NULL, 0};
        else if (slab_item_is_whole(&item))
            continue;
        *ret_key = item.record.key;
        return true;
    }
    return false;
}

/* Call this when the record `dead` has been discarded. If that record had the slab's last damaged
 * value, this clears the slab's damage. Without this step, the slab would still be reported as
 * damaged, and its file would be kept. */
static void forget_dead_damage(const struct store *store, const struct slab *slab,
                               const struct slab_item *dead)
{
    struct kv_bytes key;

    if (slab->filed->damage == SLAB_BAD_VALUE && !slab_item_is_whole(dead) &&
        !next_damaged(slab->filed, &(uint32_t){0}, &key))
        store_note_damage(store, slab, SLAB_UNDAMAGED);
}

void store_kill(struct store *store, struct slab *slab, uint32_t at, const struct slab_item *item)
{
    struct filed_slab *filed = slab->filed;
    uint32_t bytes = slab_item_file_bytes(item);

    assert(filed->dead != NULL && !slab_bit(filed->dead, at));
    slab_set_bit(filed->dead, at);
    slab->wasted_summed = ++slab->wasted_count;
    slab->waste += item->size;
    slab->sum -= item->sum;
    filed->live_bytes -= bytes;
    filed->file->live_bytes -= bytes;
    store->file_bytes -= bytes;
    if (slab_item_is_apart(item) && item->record.value.size >= store->folder->limits.block / 4)
        filed->file->unpunched_bytes += item->record.value.size;
    store->has_changed_files = true;
    forget_dead_damage(store, slab, item);
}

/* ---- damage ---- */

/* Reports the keys of a slab's damaged values. An operator without an intact copy needs them, to
 * put or delete these keys. */
static void report_values(const struct slab_folder *folder, const struct filed_slab *filed)
{
    struct slab_event event = {.kind = SLAB_VALUE_DAMAGED,
                               .file = filed->file->number,
                               .error = filed->read_error,
                               .first = filed->first.main,
                               .last = filed->last.main,
                               .file_bytes = filed->file->size};
    uint32_t count = 0;

    for (uint32_t at = 0; count < REPORTED_VALUES_MAX && next_damaged(filed, &at, &event.key);
         at++) {
        folder->disk.report(folder->disk.context, &event);
        count++;
    }
    if (count == 0) /* the disk has read the slab correctly this time */
        folder->disk.report(folder->disk.context, &event);
}

static void set_read_error(struct slab_folder *folder, struct filed_slab *filed, int read_error)
{
    folder->unread_slabs -= filed->read_error != 0;
    filed->read_error = read_error;
    folder->unread_slabs += filed->read_error != 0;
}

/* A new fault does not replace a worse kind of damage. A damaged slab may also get a read error,
 * and its earlier damage must still be on record when the disk can read the slab again. */
void store_note_fault(const struct store *store, const struct slab *slab, enum slab_damage damage,
                      int read_error)
{
    struct store *changed = (struct store *)(uintptr_t)store;
    struct filed_slab *filed = slab->filed;
    bool was_damaged = filed->damage != SLAB_UNDAMAGED, is_damaged = damage != SLAB_UNDAMAGED;
    bool is_news = damage > filed->damage ||
                   (damage == filed->damage && read_error != 0 && filed->read_error == 0);

    if (is_news || !is_damaged) {
        filed->damage = damage;
        set_read_error(store->folder, filed, read_error);
    }
    if (is_news && damage == SLAB_BAD_TABLE)
        slab_folder_report(store->folder, SLAB_TABLE_DAMAGED, filed);
    else if (is_news)
        report_values(store->folder, filed);
    if (was_damaged == is_damaged)
        return;
    filed->file->damaged_slabs += is_damaged ? 1 : UINT32_MAX;
    changed->damaged_slabs += is_damaged ? 1 : UINT32_MAX;
    filed->file->is_flawed = true;
    changed->has_changed_files = true;
}

void store_note_damage(const struct store *store, const struct slab *slab, enum slab_damage damage)
{
    store_note_fault(store, slab, damage, 0);
}

/* Handles a failed check of a slab's table. The first time, it reads the table again, and
 * returns so that the caller repeats the check. If that read fails, or the check has failed a
 * second time, it ends the process. */
static void store_reread_or_halt(const struct store *store, const struct slab *slab,
                                 bool *has_reread)
{
    struct filed_slab *filed = slab->filed;
    int error = slab_reread_table(slab_folder_origin(store->folder, filed), &filed->table);

    if (error == 0 && !*has_reread) {
        *has_reread = true;
        return;
    }
    set_read_error(store->folder, filed, error);
    slab_folder_report(store->folder, SLAB_TABLE_NEEDED, filed);
    abort();
}

/* If the slab has had a read error before, a failed check does not read the value again, because
 * a disk may take seconds to fail a read. Only a background job retries; see
 * store_check_unread(). */
bool store_check_value(const struct store *store, const struct slab *slab,
                       const struct slab_item *item)
{
    struct slab_folder *folder = store->folder;
    int result = slab->filed->read_error;

    if (slab_item_is_whole(item))
        return true;
    if (result == 0)
        result = slab_check_value(slab_folder_origin(folder, slab->filed), item);
    if (result == 0)
        return true;
    store_note_fault(store, slab, SLAB_BAD_VALUE, slab_errno(result));
    folder->failed_checks++;
    folder->last_damaged = (struct damaged_read){
        item->record.key, slab->filed, slab_errno(result),
        __atomic_add_fetch(&folder->damaged_reads, 1, __ATOMIC_SEQ_CST)};
    return false;
}

/* ---- records ---- */

const uint8_t *store_filed_head(const struct store *store, const struct slab *slab, uint32_t name)
{
    const uint8_t *head;
    bool has_reread = false;

    while ((head = slab_table_head(&slab->filed->table, name)) == NULL)
        store_reread_or_halt(store, slab, &has_reread);
    return head;
}

uint32_t store_filed_item(const struct store *store, const struct slab *slab, uint32_t name,
                          struct slab_item *ret_item)
{
    const struct slab_table *table = &slab->filed->table;
    bool has_reread = false;
    uint32_t at;

    while ((at = slab_table_search(table, name)) == table->count ||
           !slab_table_read(table, at, ret_item) || ret_item->name != name)
        store_reread_or_halt(store, slab, &has_reread);
    return at;
}

/* Without this prefetch, reading the value would cause a page fault. The kernel would then read
 * up to megabytes around the value, while the event loop waits. */
void store_filed_expect(const struct store *store, const struct slab *slab, uint32_t name)
{
    const struct slab_disk *disk = &store->folder->disk;
    const struct slab_file *file = slab->filed->file;
    struct slab_item item;
    uint64_t begin, end;

    if (disk->is_cold == NULL || !disk->is_cold(disk->context))
        return;
    (void)store_filed_item(store, slab, name, &item);
    if (item.record.value.size < EXPECTED_VALUE_BYTES_MIN)
        return;
    begin = (uint64_t)(item.record.value.data - file->mapped);
    end = begin + item.record.value.size;
    begin -= begin % EXPECTED_BYTES;
    end = min_u64(max_u64(end, begin + EXPECTED_BYTES), file->size);
    disk->prefetch(disk->context, file->mapped + begin, (size_t)(end - begin));
}

/* Finds the first live record at or after the offset `name`. Returns false if it meets damage.
 *
 * A damaged offset in the table could make the search skip a record. So unless the result is
 * exactly at `name`, the live record before the result is checked too.
 */
static bool filed_find_next(const struct filed_slab *filed, uint32_t name,
                            struct slab_item *ret_item, bool *ret_is_found)
{
    uint32_t at = slab_table_search(&filed->table, name), before = at;
    struct slab_item item;

    while (at < filed->table.count && slab_bit(filed->dead, at))
        at++;
    *ret_is_found = at < filed->table.count;
    if (*ret_is_found) {
        if (!slab_table_read(&filed->table, at, ret_item) || ret_item->name < name)
            return false;
        if (ret_item->name == name)
            return true;
    }
    while (before > 0 && slab_bit(filed->dead, before - 1))
        before--;
    return before == 0 || (slab_table_read(&filed->table, before - 1, &item) && item.name < name);
}

bool store_filed_next(const struct store *store, const struct slab *slab, uint32_t name,
                      struct slab_item *ret_item)
{
    bool has_reread = false, is_found;

    while (!filed_find_next(slab->filed, name, ret_item, &is_found))
        store_reread_or_halt(store, slab, &has_reread);
    return is_found;
}

/* Copies the slab's bytes from *offset on to `out`, and advances *offset. The source is `bytes`, a
 * piece of the slab that begins at the offset `begin`. The copy stops at the end of that piece, or
 * when `out` is full. */
static void copy_part(struct kv_bytes bytes, uint32_t begin, uint32_t *offset, struct writer *out)
{
    size_t skipped = *offset - begin, part;

    if (*offset < begin || skipped >= bytes.size)
        return;
    part = (size_t)min_u64(bytes.size - skipped, (size_t)(out->end - out->at));
    write_bytes(out, bytes.data + skipped, part);
    *offset += (uint32_t)part;
}

bool store_filed_copy(const struct store *store, const struct slab *slab, uint32_t offset,
                      uint8_t *data, uint32_t size, bool checks_values)
{
    const struct slab_table *table = &slab->filed->table;
    struct slab_item item;
    struct writer out;

    writer_init(&out, data, size);
    for (uint32_t at = slab_table_search(table, offset + 1) - 1; out.at < out.end; at++) {
        bool has_reread = false, is_begun;

        while (at >= table->count || !slab_table_read(table, at, &item) || item.name > offset ||
               offset - item.name >= item.size) {
            store_reread_or_halt(store, slab, &has_reread);
            at = slab_table_search(table, offset + 1) - 1;
        }
        is_begun = offset > item.name;
        if (checks_values && !is_begun && !store_check_value(store, slab, &item))
            return false;
        copy_part(item.head, item.name, &offset, &out);
        if (slab_item_is_apart(&item))
            copy_part(item.record.value, item.name + (uint32_t)item.head.size, &offset, &out);
        if (checks_values && is_begun && offset == item.name + item.size &&
            !store_check_value(store, slab, &item))
            return false;
    }
    return true;
}
