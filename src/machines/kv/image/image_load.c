/* SPDX-License-Identifier: MIT */
/* image_load.c -- the loader of images. It takes the bytes in pieces of any size, assembles them
 * into chunks, and adds each chunk to the new store.
 *
 * Records are copied once, from the caller's bytes to their slab. All other contents are gathered
 * in a buffer first. The loader parses no contents before it has verified their checksum.
 */
#include <assert.h>

#include <stdlib.h>

#include "array.h"
#include "byte_buffer.h"
#include "image.h"
#include "image_format.h"
#include "image_load_damage.h"
#include "key_merge.h"
#include "kv_extension.h"
#include "kv_inside.h"
#include "prng.h"
#include "store_files.h"

/* Functions that return a string return NULL on success, or else what is wrong with the image. */

struct image_leased { /* a slab's records that belong to a lease */
    uint32_t *offsets;
    uint32_t count, capacity;
};

struct image_records {
    struct image_damage damage;
    struct kv *kv;
    uint8_t *bytes; /* the slab that is being filled, or NULL */
    uint32_t size, filled;
    uint32_t read, count; /* bytes and records that were checked */
    int64_t first_revision;
    struct revision last;
    struct image_leased *leased; /* an array with one element for each slab */
    uint32_t leased_capacity;
    uint64_t leased_count;
    /* These sums verify that the index refers to exactly the loaded records. record_sum adds up
     * a hash of each record, and index_sum a hash of each revision in the index. The hash has a
     * seed, so nobody can forge equal sums. */
    uint64_t record_sum, index_sum;
    bool no_memory;
};

struct image_index {
    struct kv *kv;
    struct image_records *records;
    bool has_begun;
    uint64_t revisions_left; /* the number of records that no key of the index refers to yet */
    /* The leaf whose keys still wait for their lists of revisions from the image, or NULL. */
    struct leaf *leaf;
    unsigned at; /* the index in `leaf` of the next key that waits for its revisions */
    uint64_t key_count;
};

/* The slab files that a checkpoint lists. */
struct image_files {
    struct kv *kv;
    struct slab_file **all;
    size_t count, capacity;
    struct revision last;
    /* Loading failed, but not because of damage. Either memory ran out, or slab_folder_claim()
     * had another error. */
    bool no_memory;
};

/* Returns true if a slab is being filled, and has room for `size` more bytes. */
static inline bool image_records_lack(const struct image_records *records, size_t size)
{
    return records->bytes != NULL && size <= records->size - records->filled;
}

static inline uint64_t image_records_hash(const struct kv *kv, uint64_t mark)
{
    struct prng prng = {mark ^ kv->leases.table.seed};

    return prng_next(&prng);
}

/* Returns true if the last leaf is complete. */
static inline bool image_index_is_complete(const struct image_index *index)
{
    return index->leaf == NULL;
}

/* ---- records ----
 *
 * Loads the records of an image into slabs, unchanged, and checks each
 * record separately.
 *
 * It notes the offsets of the records that belong to leases. So the loader can later find the
 * keys of leases without reading all records again.
 */

/* Limits the size of a slab in an image. Only two kinds exceed the usual size: a slab with one
 * large record, and one with the tombstones of many long keys. */
#define SLAB_SIZE_MAX (STORE_GAP_SLAB_BYTES_MAX + STORE_SLAB_BYTES_MAX)

static void image_records_release(struct image_records *records)
{
    for (uint32_t i = 0; i < records->leased_capacity; i++)
        free(records->leased[i].offsets);
    image_damage_release(&records->damage);
    free(records->leased);
    records->leased = NULL;
    records->leased_capacity = 0;
}

static const char *image_records_begin_slab(struct image_records *records, const uint8_t *data,
                                            size_t size)
{
    if (records->bytes != NULL)
        return "a slab begins before the last one is complete";
    if (records->damage.is_allowed ? size % IMAGE_SUM_BYTES != sizeof(uint32_t)
                                   : size != sizeof(uint32_t))
        return "the size of a slab makes no sense";
    records->size = image_get_u32(data);
    if (records->size == 0 || records->size > SLAB_SIZE_MAX)
        return "the size of a slab makes no sense";
    records->damage.sums.size = 0;
    if (size > sizeof(uint32_t))
        byte_buffer_append(&records->damage.sums, data + sizeof(uint32_t), size - sizeof(uint32_t));
    records->bytes = store_load_begin(&records->kv->store, records->size);
    records->filled = records->read = records->count = 0;
    return NULL;
}

/* ---- leased records ---- */

static struct image_leased *leased_of(struct image_records *records, uint32_t slab)
{
    uint32_t capacity = 2 * slab + 16;
    struct image_leased *leased;

    if (slab < records->leased_capacity)
        return &records->leased[slab];
    leased = realloc(records->leased, capacity * sizeof(*leased));
    if (leased == NULL)
        return NULL;
    for (uint32_t i = records->leased_capacity; i < capacity; i++)
        leased[i] = (struct image_leased){0};
    records->leased = leased;
    records->leased_capacity = capacity;
    return &records->leased[slab];
}

static bool note_leased(struct image_records *records, uint32_t offset)
{
    struct image_leased *leased = leased_of(records, records->kv->store.slab_count - 1);

    if (leased == NULL || !ARRAY_RESERVE(leased->offsets, leased->capacity, leased->count + 1, 16))
        return false;
    leased->offsets[leased->count++] = offset;
    records->leased_count++;
    return true;
}

/* Returns true if a record that belongs to a lease begins at this position. */
static bool image_records_is_leased(const struct image_records *records, uint64_t position)
{
    const struct image_leased *leased;
    uint32_t low = 0, high;

    if (position >> 32 >= records->leased_capacity)
        return false;
    leased = &records->leased[position >> 32];
    high = leased->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (leased->offsets[middle] < (uint32_t)position)
            low = middle + 1;
        else
            high = middle;
    }
    return low < leased->count && leased->offsets[low] == (uint32_t)position;
}

/* ---- records ---- */

static const char *take_record(struct image_records *records, const struct record *record)
{
    uint64_t position = (uint64_t)(records->kv->store.slab_count - 1) << 32 | records->read;

    if (record->revision.main <= 1 || record->revision.main > records->kv->revision ||
        revision_compare(records->last, record->revision) >= 0)
        return "a record is not in order";
    if (records->count++ == 0)
        records->first_revision = record->revision.main;
    records->last = record->revision;
    records->record_sum += image_records_hash(
        records->kv, position << KEY_INDEX_SHIFT | (record->tombstone ? KEY_INDEX_DELETED : 0u));
    records->no_memory = record->lease != 0 && !note_leased(records, records->read);
    return records->no_memory ? "out of memory" : NULL;
}

static const char *end_slab(struct image_records *records)
{
    struct image_damage *damage = &records->damage;

    if (records->read < records->size)
        return "a record makes no sense";
    if (records->count > STORE_SLAB_RECORDS_MAX)
        return "a slab has too many records";
    records->no_memory = !image_damage_check(damage, records->bytes, records->size);
    if (records->no_memory)
        return "out of memory";
    store_load_end(&records->kv->store, records->size, records->count, records->first_revision);
    if (damage->lost_count > 0 &&
        !store_file_lost_values(&records->kv->store, damage->lost, damage->lost_count))
        return "it has damaged values, and the slab file for them cannot be written";
    kv_move_slab(records->kv);
    records->bytes = NULL;
    return NULL;
}

/* Parses `size` more bytes of the slab that is being filled. The caller has verified their
 * checksum.
 *
 * If the bytes end in the middle of a record, the next call parses that record again. */
static const char *image_records_add(struct image_records *records, size_t size)
{
    const uint8_t *end = records->bytes + records->filled + size, *next;
    const char *reason = NULL;
    struct record record;

    assert(size <= records->size - records->filled);
    records->filled += (uint32_t)size;
    while (reason == NULL &&
           (next = kv_record_check(records->bytes + records->read, end, &record)) != NULL) {
        reason = take_record(records, &record);
        records->read = (uint32_t)(next - records->bytes);
    }
    return reason == NULL && records->filled == records->size ? end_slab(records) : reason;
}

/* Notes that the index refers to the record that `mark` (key_index.h) points to. Returns false if
 * no record can be at that position. */
static bool image_records_claim(struct image_records *records, uint64_t mark)
{
    const struct store *store = &records->kv->store;
    uint64_t position = mark >> KEY_INDEX_SHIFT;

    if ((mark & (KEY_INDEX_LIST | KEY_INDEX_DOOMED)) != 0 || position >> 32 >= store->slab_count ||
        (uint32_t)position >= store->slabs[position >> 32].used)
        return false;
    records->index_sum += image_records_hash(records->kv, mark);
    return true;
}

/* ---- the index ----
 *
 * Builds the index from an image, leaf by leaf. This needs no search for
 * any key. It reads only those records that belong to leases. */

static const char BAD_LEAF[] = "a leaf of the index makes no sense";

/* ---- keys of leases ---- */

static const char *attach_key(struct kv *kv, uint64_t position)
{
    struct record record;
    struct lease *lease;

    store_read_head(&kv->store, position, &record);
    lease = leases_find(&kv->leases, record.lease);
    if (lease == NULL)
        return "a key belongs to a lease that is missing";
    return lease_keys_append(&lease->keys, &kv->allocator, record.key)
               ? NULL
               : "the keys of a lease are not in order";
}

/* Attaches the leaf's keys to their leases. Call this when the keys have all their revisions. A
 * key belongs to the lease of its latest record; a deleted key belongs to none. */
static const char *complete_leaf(struct image_index *index)
{
    const struct key_index *key_indexes = leaf_key_indexes(index->leaf);
    const char *reason = NULL;

    for (unsigned i = 0; index->records->leased_count > 0 && i < index->leaf->count; i++) {
        uint64_t position = key_index_last(key_indexes[i]);

        if (reason == NULL && image_records_is_leased(index->records, position))
            reason = attach_key(index->kv, position);
    }
    index->leaf = NULL;
    return reason;
}

/* Advances to the leaf's next key that still waits for its list of revisions. If no such key is
 * left, it completes the leaf. */
static const char *find_lacking_key(struct image_index *index)
{
    const struct key_index *key_indexes = leaf_key_indexes(index->leaf);

    while (index->at < index->leaf->count && (key_indexes[index->at].word & KEY_INDEX_LIST) == 0)
        index->at++;
    return index->at == index->leaf->count ? complete_leaf(index) : NULL;
}

/* ---- leaves ---- */

/* Checks a key_index as the image has it, which is one word. If the key has one record, this
 * notes that the index refers to that record. If it has several, this only checks their number. */
static bool claim_word(struct image_index *index, uint64_t word)
{
    uint64_t count = (word & KEY_INDEX_LIST) != 0 ? word >> 2 : 1;

    if (count > index->revisions_left || count >= UINT32_MAX / 2)
        return false;
    index->revisions_left -= count;
    return (word & KEY_INDEX_LIST) != 0 ? count >= 2 : image_records_claim(index->records, word);
}

static bool is_next_separator(const struct image_index *index, struct kv_bytes separator)
{
    struct index_cursor cursor;
    struct kv_bytes before;

    if (index->key_count == 0)
        return separator.size == 0;
    index_end(&index->kv->index, &cursor);
    before = index_separator(&index->kv->index, &cursor);
    return separator.size > 0 && key_compare(before, separator) < 0;
}

static bool check_keys(struct image_index *index, const uint8_t *hints, const uint8_t *words,
                       unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        if (!claim_word(index, image_get_u64(words + i * sizeof(uint64_t))) ||
            (i > 0 && image_get_u32(hints + (i - 1) * sizeof(uint32_t)) >
                          image_get_u32(hints + i * sizeof(uint32_t))))
            return false;
    return true;
}

static struct key_index make_key_index(struct image_index *index, uint64_t word)
{
    return (word & KEY_INDEX_LIST) == 0
               ? (struct key_index){word}
               : key_index_reserve(&index->kv->allocator, (uint32_t)(word >> 2),
                                   (word & KEY_INDEX_DELETED) != 0);
}

static const char *add_leaf(struct image_index *index, unsigned count, struct reader *reader)
{
    struct kv_bytes separator = {.size = read_u32(reader)};
    uint32_t prefix = read_u32(reader);
    const uint8_t *tail = read_bytes(reader, LEAF_TAIL_BYTES), *hints, *words;

    separator.data = read_bytes(reader, separator.size);
    hints = read_bytes(reader, count * sizeof(uint32_t));
    words = read_bytes(reader, count * sizeof(uint64_t));
    if (reader->failed || count > LEAF_KEYS_MAX || !image_index_is_complete(index) ||
        !is_next_separator(index, separator) || !check_keys(index, hints, words, count))
        return BAD_LEAF;
    index->leaf = leaf_load(&index->kv->allocator, count, prefix, tail);
    for (unsigned i = 0; i < count; i++) {
        index->leaf->hints[i] = image_get_u32(hints + i * sizeof(uint32_t));
        leaf_key_indexes(index->leaf)[i] = make_key_index(
            index, image_get_u64(words + i * sizeof(uint64_t)));
    }
    index_append_leaf(&index->kv->index, index->leaf, separator);
    index->key_count += count;
    index->at = 0;
    return find_lacking_key(index);
}

/* ---- revisions ---- */

static const char *add_revision(struct image_index *index, uint64_t mark)
{
    bool complete;

    if (image_index_is_complete(index) || !image_records_claim(index->records, mark) ||
        !key_index_load(leaf_key_indexes(index->leaf)[index->at], mark, &complete))
        return "a revision in the index makes no sense";
    if (!complete)
        return NULL;
    index->at++;
    return find_lacking_key(index);
}

static const char *load_revisions(struct image_index *index, struct reader *reader)
{
    uint32_t count = read_u32(reader);
    const uint8_t *marks = read_bytes(reader, count * sizeof(uint64_t));
    const char *reason = reader->failed || count == 0 ? BAD_LEAF : NULL;

    for (uint32_t i = 0; reason == NULL && i < count; i++)
        reason = add_revision(index, image_get_u64(marks + i * sizeof(uint64_t)));
    return reason;
}

static const char *image_index_add(struct image_index *index, const uint8_t *data, size_t size)
{
    const char *reason = NULL;
    struct reader reader;

    if (!index->has_begun)
        index->revisions_left = index->kv->store.record_count;
    index->has_begun = true;
    reader_init(&reader, data, size);
    while (reason == NULL && reader_left(&reader) > 0) {
        unsigned count = read_u8(&reader);

        reason = count == 0 ? load_revisions(index, &reader) : add_leaf(index, count, &reader);
    }
    return reason;
}

/* ---- lists ----
 *
 * Loads an image that is a list of slab files (image.h). It maps these files,
 * and adds their slabs to the store. No value is read. */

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

static const char *image_files_add(struct image_files *files, const uint8_t *data, size_t size)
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

/* Checks the table of each slab, and builds the index as far as the first slab whose table is
 * damaged. Call this after the whole list is loaded. */
static void image_files_finish(struct image_files *files)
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

/* ---- the loader ---- */

/* The limit for the contents of a chunk. It includes the size of a command, because a leaf's
 * separator may be as large as the largest key. */
#define CONTENTS_MAX (COMMAND_BYTES_MAX + IMAGE_RECORDS_BYTES)
#define ROOM_MIN (64u << 10)

struct image_loader {
    struct snapshot_loader *rest;
    /* The new store. It is NULL until all chunks of kind IMAGE_REST have come, and after the
     * end. */
    struct kv *kv;
    struct image_records records;
    struct image_index index;
    struct image_files files;
    bool is_list;
    enum snapshot_error error;
    const char *reason;

    /* ---- the header or chunk that is coming ---- */
    uint64_t offset; /* its offset in the image */
    uint8_t head[IMAGE_HEADER_BYTES];
    size_t head_size;    /* the bytes of the head that have come */
    size_t size, filled; /* the size of the contents, and how much has come */
    uint8_t *contents;   /* the buffer for the contents; records go straight to their slab */
    size_t capacity;
    enum image_kind kind; /* the kind of this chunk, or of the previous one */
    uint64_t checksum;    /* the checksum of the previous chunk */
    bool has_header, at_end;
};

struct image_loader *image_loader_new(const struct kv_options *options)
{
    struct image_loader *loader = calloc(1, sizeof(*loader));

    if (loader == NULL)
        return NULL;
    loader->reason = "nothing is wrong";
    loader->rest = snapshot_loader_new(options);
    if (loader->rest != NULL)
        return loader;
    image_loader_free(loader);
    return NULL;
}

void image_loader_free(struct image_loader *loader)
{
    if (loader == NULL)
        return;
    image_records_release(&loader->records);
    snapshot_loader_free(loader->rest);
    kv_free(loader->kv);
    free(loader->contents);
    free(loader->files.all);
    free(loader);
}

void image_loader_replace(struct image_loader *loader, struct kv *const *present,
                          struct spare_values *spares)
{
    loader->records.damage.present = present;
    loader->records.damage.spares = spares;
}

struct kv *image_loader_abandon(struct image_loader *loader)
{
    struct kv *kv = loader->kv;

    loader->kv = NULL;
    image_loader_free(loader);
    return kv;
}

static enum snapshot_error fail(struct image_loader *loader, enum snapshot_error error,
                                const char *reason)
{
    if (loader->error == SNAPSHOT_OK) {
        loader->error = error;
        loader->reason = reason;
    }
    return loader->error;
}

/* ---- contents ---- */

static enum snapshot_error add_rest(struct image_loader *loader)
{
    enum snapshot_error error = snapshot_loader_add(loader->rest, loader->contents, loader->size);
    uint64_t offset;

    return error == SNAPSHOT_OK
               ? SNAPSHOT_OK
               : fail(loader, error, snapshot_loader_reason(loader->rest, &offset));
}

/* Makes the new store from the chunks of kind IMAGE_REST, which hold everything but the records. */
static enum snapshot_error end_rest(struct image_loader *loader)
{
    enum snapshot_error error = snapshot_loader_finish(loader->rest, &loader->kv);
    uint64_t offset;

    if (error != SNAPSHOT_OK)
        return fail(loader, SNAPSHOT_DAMAGED, snapshot_loader_reason(loader->rest, &offset));
    if (loader->kv->store.record_count > 0)
        return fail(loader, SNAPSHOT_DAMAGED, "there are records where none belong");
    if (loader->is_list &&
        (loader->kv->store.folder == NULL || loader->kv->store.folder->is_started))
        return fail(loader, SNAPSHOT_FOREIGN, "it only names the files of another data directory");
    loader->records.kv = loader->index.kv = loader->files.kv = loader->kv;
    loader->index.records = &loader->records;
    return SNAPSHOT_OK;
}

static const char *check_list_end(const struct image_loader *loader)
{
    struct kv *kv = loader->kv;
    int64_t trimmed;

    if (loader->size != IMAGE_END_BYTES ||
        image_get_u64(loader->contents) != kv->store.record_count)
        return "the list has more or less than its end says";
    trimmed = (int64_t)image_get_u64(loader->contents + 8);
    if (trimmed < kv->trimmed)
        kv->trimmed = trimmed;
    return NULL;
}

static const char *check_end(const struct image_loader *loader)
{
    const struct image_records *records = &loader->records;

    if (loader->size != IMAGE_END_BYTES || records->bytes != NULL ||
        !image_index_is_complete(&loader->index) ||
        image_get_u64(loader->contents) != loader->kv->store.record_count ||
        image_get_u64(loader->contents + 8) != loader->index.key_count)
        return "the image has more or less than its end says";
    return records->record_sum == records->index_sum ? NULL
                                                     : "the index does not match the records";
}

static enum snapshot_error take_contents(struct image_loader *loader)
{
    const char *reason = NULL;

    switch (loader->kind) {
    case IMAGE_REST:
        return add_rest(loader);
    case IMAGE_EXTENSION:
        reason = kv_extension_load(loader->kv, loader->contents, loader->size);
        if (reason == kv_extension_left_out)
            return fail(loader, SNAPSHOT_VERSION, reason);
        break;
    case IMAGE_SLAB:
        reason = image_records_begin_slab(&loader->records, loader->contents, loader->size);
        break;
    case IMAGE_RECORDS:
        reason = image_records_add(&loader->records, loader->size);
        break;
    case IMAGE_LEAVES:
        reason = loader->records.bytes == NULL
                     ? image_index_add(&loader->index, loader->contents, loader->size)
                     : "the index begins before the last slab is complete";
        break;
    case IMAGE_LIST:
        reason = image_files_add(&loader->files, loader->contents, loader->size);
        break;
    case IMAGE_END:
        reason = loader->is_list ? check_list_end(loader) : check_end(loader);
        loader->at_end = true;
        break;
    }
    if (reason == NULL)
        return SNAPSHOT_OK;
    return fail(loader,
                loader->records.no_memory || loader->files.no_memory ? SNAPSHOT_NO_MEMORY
                                                                     : SNAPSHOT_DAMAGED,
                reason);
}

/* ---- heads ---- */

static enum snapshot_error read_header(struct image_loader *loader)
{
    uint32_t version = image_get_u32(loader->head + 8);

    if (memcmp(loader->head, IMAGE_MAGIC, sizeof(IMAGE_MAGIC) - 1) != 0)
        return fail(loader, SNAPSHOT_FOREIGN, "this is no image of decree");
    loader->is_list = version == IMAGE_VERSION_LIST;
    loader->records.damage.is_allowed = version == IMAGE_VERSION_WITH_DAMAGE;
    if (version < IMAGE_VERSION || version > IMAGE_VERSION_WITH_DAMAGE)
        return fail(loader, SNAPSHOT_VERSION, "it was written by a later version of decree");
    loader->checksum = checksum(loader->head, IMAGE_HEADER_SUMMED, 0);
    if (image_get_u64(loader->head + IMAGE_HEADER_SUMMED) != loader->checksum)
        return fail(loader, SNAPSHOT_DAMAGED, "the checksum of the header is wrong");
    loader->has_header = true;
    loader->offset = IMAGE_HEADER_BYTES;
    loader->head_size = 0;
    return SNAPSHOT_OK;
}

/* Returns true if a chunk of this kind may come next. Kinds come in their order, except that the
 * next slab follows the records of the previous one. */
static bool can_follow(const struct image_loader *loader, unsigned kind)
{
    if (kind == IMAGE_EXTENSION)
        return loader->kind == IMAGE_REST;
    if (loader->is_list && kind != IMAGE_REST)
        return loader->kind != 0 && (kind == IMAGE_LIST || kind == IMAGE_END);
    if (loader->kind == IMAGE_EXTENSION)
        return kind > IMAGE_REST && kind <= IMAGE_END;
    if (kind < IMAGE_REST || kind > IMAGE_END || (loader->kind == 0 && kind != IMAGE_REST))
        return false;
    return kind >= loader->kind || (kind == IMAGE_SLAB && loader->kind == IMAGE_RECORDS);
}

static enum snapshot_error read_chunk_head(struct image_loader *loader)
{
    unsigned kind = loader->head[4];

    loader->size = image_get_u32(loader->head);
    loader->filled = 0;
    if (!can_follow(loader, kind) || loader->size == 0 || loader->size > CONTENTS_MAX ||
        (kind == IMAGE_RECORDS && !image_records_lack(&loader->records, loader->size)))
        return fail(loader, SNAPSHOT_DAMAGED, "the head of a chunk makes no sense");
    if (kind > IMAGE_REST && loader->kv == NULL && end_rest(loader) != SNAPSHOT_OK)
        return loader->error;
    loader->kind = (enum image_kind)kind;
    return SNAPSHOT_OK;
}

/* Collects the bytes of the header or of a chunk's head, and parses it once it is complete. Returns
 * the number of bytes taken. */
static size_t add_to_head(struct image_loader *loader, const uint8_t *data, size_t size)
{
    size_t wanted = loader->has_header ? IMAGE_CHUNK_HEAD_BYTES : IMAGE_HEADER_BYTES;
    size_t part = wanted - loader->head_size < size ? wanted - loader->head_size : size;

    memcpy(loader->head + loader->head_size, data, part);
    loader->head_size += part;
    if (loader->head_size == wanted)
        (void)(loader->has_header ? read_chunk_head(loader) : read_header(loader));
    return part;
}

/* ---- pieces ---- */

/* Returns where the next bytes of the contents belong. Room is made only for the bytes that have
 * come, not for all that the chunk claims to have. Returns NULL when out of memory. */
static uint8_t *contents_reserve(struct image_loader *loader, size_t coming)
{
    struct image_records *records = &loader->records;
    size_t needed = loader->filled + coming;

    if (loader->kind == IMAGE_RECORDS) {
        records->bytes = store_load_room(&records->kv->store, records->filled + (uint32_t)needed,
                                         records->size);
        return records->bytes + records->filled + loader->filled;
    }
    if (!ARRAY_RESERVE(loader->contents, loader->capacity, needed, ROOM_MIN))
        return NULL;
    return loader->contents + loader->filled;
}

static void finish_chunk(struct image_loader *loader)
{
    const uint8_t *contents = loader->kind == IMAGE_RECORDS
                                  ? loader->records.bytes + loader->records.filled
                                  : loader->contents;

    loader->checksum = image_chunk_checksum(loader->head, contents, loader->size, loader->checksum);
    if (image_get_u64(loader->head + IMAGE_CHUNK_SUMMED) != loader->checksum) {
        (void)fail(loader, SNAPSHOT_DAMAGED, "a checksum is wrong");
        return;
    }
    if (take_contents(loader) != SNAPSHOT_OK)
        return;
    loader->offset += IMAGE_CHUNK_HEAD_BYTES + loader->size;
    loader->head_size = 0;
}

static size_t add_to_contents(struct image_loader *loader, const uint8_t *data, size_t size)
{
    size_t left = loader->size - loader->filled;
    size_t part = left < size ? left : size;
    uint8_t *dest = contents_reserve(loader, part);

    if (dest == NULL) {
        (void)fail(loader, SNAPSHOT_NO_MEMORY, "out of memory");
        return 0;
    }
    memcpy(dest, data, part);
    loader->filled += part;
    if (loader->filled == loader->size)
        finish_chunk(loader);
    return part;
}

enum snapshot_error image_loader_add(struct image_loader *loader, const uint8_t *data, size_t size)
{
    while (size > 0 && loader->error == SNAPSHOT_OK) {
        bool has_head = loader->has_header && loader->head_size == IMAGE_CHUNK_HEAD_BYTES;
        size_t part;

        if (loader->at_end)
            return fail(loader, SNAPSHOT_DAMAGED, "there is more behind its end");
        part = has_head ? add_to_contents(loader, data, size) : add_to_head(loader, data, size);
        data += part;
        size -= part;
    }
    return loader->error;
}

enum snapshot_error image_loader_finish(struct image_loader *loader, struct kv **ret_kv)
{
    if (loader->error != SNAPSHOT_OK)
        return loader->error;
    if (!loader->has_header)
        return fail(loader, SNAPSHOT_FOREIGN, "it is too short for an image");
    if (!loader->at_end)
        return fail(loader, SNAPSHOT_CUT_OFF, "it ends here, and should go on");
    assert(loader->kv != NULL);
    if (loader->is_list)
        image_files_finish(&loader->files);
    else
        loader->kv->swept = loader->kv->store.slab_count;
    *ret_kv = loader->kv;
    loader->kv = NULL;
    return SNAPSHOT_OK;
}

const char *image_loader_reason(const struct image_loader *loader, uint64_t *ret_offset)
{
    *ret_offset = loader->offset;
    return loader->reason;
}
