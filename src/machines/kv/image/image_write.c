/* SPDX-License-Identifier: MIT */
/* image_write.c -- writes the parts of an image in their order, one piece in each call. */
#include <assert.h>

#include <stdlib.h>

#include "image.h"
#include "image_out.h"
#include "image_slabs.h"
#include "kv_extension.h"
#include "kv_inside.h"
#include "snapshot_format.h"

/* ---- the index ----
 *
 * Writes the index into an image, leaf by leaf in the order of keys, as it was
 * when the image began.
 *
 * Commands change the index between two calls: keys are added, leaves are split, and keys get
 * more revisions. The new keys and revisions are left out of the image; the positions of their
 * records show that they are newer. A leaf's prefix, hints and separator are still right for the
 * keys that remain.
 *
 * A leaf in the image has a bounded number of revisions. A key with very many revisions gets a
 * leaf of its own, and its revisions are written in several calls.
 */

/* The place at which a walk over the index continues in the next call. The next key is
 * remembered by its oldest record. That record always leads back to the key, because nothing is
 * removed from the index while the store is pinned. */
struct image_walk {
    uint64_t next; /* the position of the next key's oldest record */
    bool has_begun, is_over;
};

struct image_leaves {
    const struct kv *kv;
    struct image_slabs *slabs;
    int64_t compacted; /* the compacted revision when the image began */
    /* When the image began, the index had no compacted records. */
    bool is_trimmed;
    struct image_walk scan, walk;
    uint32_t done; /* If is_long is set, this many revisions of the key at walk.next are written. */
    bool is_long;  /* The key at walk.next has so many revisions that it gets its own leaf. */
    bool is_amid_leaf;  /* Some keys of the current leaf of the index are already written. */
    uint64_t key_count; /* the number of keys written */
};

#define KEY_NS 30u      /* the estimated time to write a key */
#define REVISION_NS 60u /* The estimated time to write one revision of a key that has several. */
/* The limit for the revisions in one leaf of the image. Keys with a single revision do not
 * count. A leaf ends before a key that would exceed the limit. */
#define LEAF_REVISIONS 2048u
#define SCAN_NS 300u /* the estimated time to check a key that has several revisions */
/* One call of image_leaves_scan() checks at most this many keys and revisions. */
#define SCAN_KEYS 512u
#define SCAN_REVISIONS 2048u

/* The marks (key_index.h) of those revisions of a key that go into the image. */
struct image_marks {
    const uint64_t *first;
    uint32_t count;
};

static void image_leaves_init(struct image_leaves *leaves, const struct kv *kv,
                              struct image_slabs *slabs)
{
    *leaves = (struct image_leaves){.kv = kv,
                                    .slabs = slabs,
                                    .compacted = kv->forgotten,
                                    .is_trimmed = kv->forgotten < 0 || kv->trimmed > kv->forgotten};
}

/* ---- walks ---- */

static void walk_begin(const struct image_leaves *leaves, const struct image_walk *walk,
                       struct index_cursor *ret_cursor)
{
    static const uint8_t lowest[] = {0};
    struct kv_bytes key = {lowest, 1};

    if (walk->has_begun)
        key = store_key(&leaves->kv->store, walk->next);
    (void)index_seek(&leaves->kv->index, key, ret_cursor);
}

/* Saves the cursor's place, so that the walk can continue there in the next call. */
static void walk_pause(const struct image_leaves *leaves, struct image_walk *walk,
                       struct index_cursor *cursor)
{
    const struct key_index *key_index = index_at(&leaves->kv->index, cursor);

    walk->has_begun = true;
    walk->is_over = key_index == NULL;
    if (key_index != NULL)
        walk->next = key_index_at(*key_index, 0);
}

/* ---- which revisions the image has ---- */

static uint32_t count_old(const struct image_slabs *slabs, const uint64_t *marks, uint32_t count)
{
    uint32_t low = 0, high = count;

    if (image_slabs_has(slabs, marks[count - 1]))
        return count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (image_slabs_has(slabs, marks[middle]))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns how many of the key's records are compacted but still in the index. Only a key with
 * several revisions or a tombstone can have any. */
static uint32_t count_obsolete(const struct image_leaves *leaves, struct key_index key_index)
{
    if (leaves->is_trimmed || (key_index.word & (KEY_INDEX_LIST | KEY_INDEX_DELETED)) == 0)
        return 0;
    return kv_obsolete_count(leaves->kv, key_index, leaves->compacted);
}

static struct image_marks find_marks(const struct image_leaves *leaves,
                                     const struct key_index *key_index)
{
    struct image_marks marks;
    uint32_t obsolete;

    marks.first = key_index_marks(key_index, &marks.count);
    marks.count = count_old(leaves->slabs, marks.first, marks.count);
    if (marks.count == 0)
        return marks;
    obsolete = count_obsolete(leaves, *key_index);
    assert(obsolete <= marks.count);
    marks.first += obsolete;
    marks.count -= obsolete;
    return marks;
}

/* ---- the scan ---- */

/* Excludes the key's compacted revisions from the image, at most `budget` of them. Returns how many
 * it has excluded. If more are left, the next call continues with the same key. */
static uint32_t leave_out_obsolete(struct image_leaves *leaves, const struct key_index *key_index,
                                   uint32_t budget, struct image_out *out)
{
    uint32_t obsolete = count_obsolete(leaves, *key_index), left_out = 0, count;
    const uint64_t *marks = key_index_marks(key_index, &count);

    for (; leaves->done < obsolete && left_out < budget && !out->failed; left_out++)
        out->failed = !image_slabs_leave_out(leaves->slabs,
                                             marks[leaves->done++] >> KEY_INDEX_SHIFT);
    if (leaves->done >= obsolete)
        leaves->done = 0;
    return left_out;
}

/* Does a slice of the search for records that are compacted but not yet removed, so that the image
 * leaves them out. Returns true if there is more to do. */
static bool image_leaves_scan(struct image_leaves *leaves, struct image_out *out)
{
    uint32_t keys = 0, revisions = 0;
    const struct key_index *key_index;
    struct index_cursor cursor;

    if (leaves->is_trimmed || leaves->scan.is_over)
        return false;
    walk_begin(leaves, &leaves->scan, &cursor);
    while (keys < SCAN_KEYS && revisions < SCAN_REVISIONS && !out->failed &&
           (key_index = index_at(&leaves->kv->index, &cursor)) != NULL) {
        revisions += leave_out_obsolete(leaves, key_index, SCAN_REVISIONS - revisions, out);
        if (leaves->done > 0)
            break;
        index_next(&cursor);
        keys++;
    }
    walk_pause(leaves, &leaves->scan, &cursor);
    out->work_ns += keys * SCAN_NS + revisions * REVISION_NS;
    return !leaves->scan.is_over;
}

/* ---- entries ---- */

/* the keys of a leaf of the index, or of a part of it, that go into the image */
struct image_leaf {
    unsigned count;
    uint32_t revisions; /* the total number of revisions of the keys that have several */
    uint32_t hints[LEAF_KEYS_MAX];
    struct image_marks marks[LEAF_KEYS_MAX];
};

/* Collects the keys for one leaf of the image, and moves the cursor past them. */
static void take_keys(const struct image_leaves *leaves, struct index_cursor *cursor,
                      struct image_leaf *ret_leaf)
{
    ret_leaf->count = 0;
    ret_leaf->revisions = 0;
    for (; cursor->at < cursor->leaf->count && ret_leaf->revisions <= LEAF_REVISIONS;
         cursor->at++) {
        struct image_marks marks = find_marks(leaves, &leaf_key_indexes(cursor->leaf)[cursor->at]);
        uint32_t revisions = marks.count > 1 ? marks.count : 0;

        if (marks.count == 0)
            continue;
        if (ret_leaf->count > 0 && ret_leaf->revisions + (uint64_t)revisions > LEAF_REVISIONS)
            return;
        ret_leaf->hints[ret_leaf->count] = cursor->leaf->hints[cursor->at];
        ret_leaf->marks[ret_leaf->count++] = marks;
        ret_leaf->revisions += revisions;
    }
}

static uint64_t word_of(const struct image_leaves *leaves, struct image_marks marks)
{
    if (marks.count == 1)
        return image_slabs_mark(leaves->slabs, marks.first[0]);
    return (uint64_t)marks.count << 2 | KEY_INDEX_LIST |
           (marks.first[marks.count - 1] & KEY_INDEX_DELETED);
}

static void write_leaf(const struct image_leaves *leaves, const struct leaf *source,
                       struct kv_bytes separator, const struct image_leaf *leaf,
                       struct image_out *out)
{
    uint8_t *at = image_out_add(out, IMAGE_LEAF_HEAD_BYTES + separator.size +
                                         leaf->count * (sizeof(uint32_t) + sizeof(uint64_t)));

    if (at == NULL)
        return;
    at[0] = (uint8_t)leaf->count;
    image_put_u32(at + 1, (uint32_t)separator.size);
    image_put_u32(at + 5, source->prefix);
    memcpy(at + 9, source->tail, LEAF_TAIL_BYTES);
    at += IMAGE_LEAF_HEAD_BYTES;
    if (separator.size > 0)
        memcpy(at, separator.data, separator.size);
    at += separator.size;
    for (unsigned i = 0; i < leaf->count; i++, at += 4)
        image_put_u32(at, leaf->hints[i]);
    for (unsigned i = 0; i < leaf->count; i++, at += 8)
        image_put_u64(at, word_of(leaves, leaf->marks[i]));
}

static uint8_t *add_revisions(struct image_out *out, uint32_t count)
{
    uint8_t *at = image_out_add(out, IMAGE_REVISIONS_HEAD_BYTES + count * sizeof(uint64_t));

    out->work_ns += count * REVISION_NS;
    if (at == NULL)
        return NULL;
    at[0] = 0;
    image_put_u32(at + 1, count);
    return at + IMAGE_REVISIONS_HEAD_BYTES;
}

static void write_revisions(const struct image_leaves *leaves, const struct image_leaf *leaf,
                            struct image_out *out)
{
    uint8_t *at = add_revisions(out, leaf->revisions);

    for (unsigned i = 0; at != NULL && i < leaf->count; i++)
        for (uint32_t mark = 0; leaf->marks[i].count > 1 && mark < leaf->marks[i].count; mark++) {
            image_put_u64(at, image_slabs_mark(leaves->slabs, leaf->marks[i].first[mark]));
            at += 8;
        }
}

/* Writes some revisions of the key at the cursor, which is alone in its leaf. */
static void write_long(struct image_leaves *leaves, struct index_cursor *cursor,
                       struct image_out *out)
{
    struct image_marks marks = find_marks(leaves, index_at(&leaves->kv->index, cursor));
    uint32_t left = marks.count - leaves->done;
    uint32_t count = left < LEAF_REVISIONS ? left : LEAF_REVISIONS;
    uint8_t *at = add_revisions(out, count);

    for (uint32_t i = 0; at != NULL && i < count; i++)
        image_put_u64(at + i * sizeof(uint64_t),
                      image_slabs_mark(leaves->slabs, marks.first[leaves->done + i]));
    leaves->done += count;
    leaves->is_long = leaves->done < marks.count;
    if (leaves->is_long)
        return;
    leaves->done = 0;
    index_next(cursor);
    leaves->is_amid_leaf = cursor->at < cursor->leaf->count;
}

/* Returns the separator for the next leaf of the image, which must be above all keys written so
 * far. Usually that is the separator of the index's leaf. But if some keys of that leaf were
 * already written, the new leaf's first key is used instead. */
static struct kv_bytes find_separator(const struct image_leaves *leaves,
                                      const struct index_cursor *cursor,
                                      const struct image_leaf *leaf)
{
    if (leaves->key_count == 0)
        return (struct kv_bytes){NULL, 0};
    if (leaves->is_amid_leaf)
        return store_key(&leaves->kv->store, leaf->marks[0].first[0] >> KEY_INDEX_SHIFT);
    return index_separator(&leaves->kv->index, cursor);
}

static void write_next(struct image_leaves *leaves, struct index_cursor *cursor,
                       struct image_out *out)
{
    struct image_leaf leaf;

    take_keys(leaves, cursor, &leaf);
    if (leaf.count > 0) {
        write_leaf(leaves, cursor->leaf, find_separator(leaves, cursor, &leaf), &leaf, out);
        leaves->key_count += leaf.count;
        leaves->is_long = leaf.revisions > LEAF_REVISIONS;
        if (leaves->is_long)
            cursor->at--;
        else if (leaf.revisions > 0)
            write_revisions(leaves, &leaf, out);
    }
    out->work_ns += (leaf.count + 1) * KEY_NS + (leaves->is_trimmed ? 0 : leaf.count * SCAN_NS);
    leaves->is_amid_leaf = cursor->at < cursor->leaf->count;
}

/* Writes a chunk, after all slabs are written. Returns true if there is more to do. */
static bool image_leaves_write(struct image_leaves *leaves, struct image_out *out)
{
    struct index_cursor cursor;

    if (leaves->walk.is_over)
        return false;
    walk_begin(leaves, &leaves->walk, &cursor);
    while (image_out_contents(out) < IMAGE_LEAVES_BYTES && out->work_ns < IMAGE_WORK_NS &&
           !out->failed && index_at(&leaves->kv->index, &cursor) != NULL) {
        if (leaves->is_long)
            write_long(leaves, &cursor, out);
        else
            write_next(leaves, &cursor, out);
    }
    walk_pause(leaves, &leaves->walk, &cursor);
    image_out_complete(out, IMAGE_LEAVES);
    return true;
}

/* ---- lists ----
 *
 * Writes the entries of a list (image.h), which name the store's slabs and their
 * files.
 *
 * The store is pinned, so compaction discards no record meanwhile. A slab may still move to
 * another file, before or after its entry is written. That is harmless: both files have the
 * slab's records, and the file that the list names is kept for as long as the list needs it
 * (slab_folder.h).
 */

struct image_list {
    struct store *store;
    uint64_t number;    /* the list's sequence number, from slab_folder_begin_list() */
    uint32_t next, end; /* the slabs that remain to be listed */
    uint32_t file_count;
    uint64_t record_count;
    int64_t trimmed;
};

#define SLAB_NS 200u /* the estimated time to write an entry */
#define EMPTY_NS 4u
/* The entries for one file and one slab in a checkpoint's list take at most this many bytes,
 * without the bitmap of compacted records. */
#define ENTRY_BYTES_MAX (2u + 2u * 8u + 14u * VARINT_BYTES_MAX)

/* Begins a checkpoint's list of the slabs that the store has now. The store must be pinned
 * (kv_pin()), and must have a folder for slab files. */
static void image_list_init(struct image_list *list, struct kv *kv)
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

/* Call the next three functions in this order, each until it returns false. Each call does a slice
 * of work. */
static bool image_list_await(struct image_list *list, struct image_out *out)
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
    uint8_t bytes[ENTRY_BYTES_MAX], *dest;
    struct writer entry;

    writer_init(&entry, bytes, sizeof(bytes));
    if (slab->filed->file->listed != list->number)
        write_file(list, slab->filed->file, &entry);
    write_slab(slab, &entry);
    assert(!entry.failed);
    size = (size_t)(entry.at - bytes);
    dest = image_out_add(out, size + bit_bytes);
    if (dest == NULL)
        return;
    memcpy(dest, bytes, size);
    for (size_t i = 0; i < bit_bytes; i++)
        dest[size + i] = (uint8_t)(slab->filed->dead[i / 8] >> i % 8 * 8);
    list->record_count += slab->record_count - slab->wasted_count;
}

static bool image_list_write(struct image_list *list, struct image_out *out)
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

static bool image_list_end(struct image_list *list, struct image_out *out)
{
    struct slab_folder *folder = list->store->folder;

    out->work_ns += IMAGE_WORK_NS / 2;
    if (slab_folder_plan_some(folder, list->store))
        return true;
    folder->has_whole_list = true;
    return false;
}

/* ---- the writer ---- */

#define CHECK_WORK (UINT64_C(1) << 20)

enum image_phase {
    PHASE_MEASURE = 1, /* measures a snapshot of all of the store except its records */
    PHASE_REST,
    PHASE_EXTENSION,
    PHASE_SCAN,
    PHASE_SLABS,
    PHASE_LEAVES,
    PHASE_END,
    PHASE_DONE
};

struct image_writer {
    const struct kv *kv;
    enum image_phase phase;
    struct snapshot_writer *rest;
    uint8_t *section; /* the state of the extension (kv_extension.h), or NULL */
    size_t section_bytes;
    struct image_slabs slabs;
    struct slabs_check check;
    struct image_leaves leaves;
    struct image_list list; /* `list.store` is NULL unless the image is a list of slab files. */
    struct image_out out;
};

/* Copies the extension's section, if the image needs one. Returns false when out of memory. */
static bool copy_section(struct image_writer *writer)
{
    if (writer->kv->custody.era == 0)
        return true;
    writer->section = kv_extension_section(writer->kv, &writer->section_bytes);
    return writer->section != NULL;
}

static struct image_writer *writer_new(const struct kv *kv, uint32_t version)
{
    bool is_possible = !kv->is_incomplete || (kv->skips_index && version == IMAGE_VERSION_LIST);
    struct image_writer *writer = is_possible ? calloc(1, sizeof(*writer)) : NULL;

    if (writer == NULL)
        return NULL;
    kv_pin(kv);
    writer->kv = kv;
    writer->phase = PHASE_MEASURE;
    writer->rest = snapshot_writer_new_bare(kv);
    image_out_init(&writer->out, version);
    if (writer->rest != NULL && !writer->out.failed && copy_section(writer))
        return writer;
    image_writer_free(writer);
    return NULL;
}

static struct image_writer *writer_new_whole(const struct kv *kv, uint32_t version)
{
    struct image_writer *writer = writer_new(kv, version);

    if (writer == NULL || !image_slabs_init(&writer->slabs, &kv->store)) {
        image_writer_free(writer);
        return NULL;
    }
    writer->slabs.passes_damage = version == IMAGE_VERSION_WITH_DAMAGE;
    image_leaves_init(&writer->leaves, kv, &writer->slabs);
    return writer;
}

struct image_writer *image_writer_new(const struct kv *kv)
{
    return writer_new_whole(kv,
                            kv->custody.era != 0 ? IMAGE_VERSION_WITH_EXTENSION : IMAGE_VERSION);
}

struct image_writer *image_writer_new_with_damage(const struct kv *kv)
{
    for (uint32_t i = 0; i < kv->store.slab_count; i++)
        if (kv->store.slabs[i].filed != NULL && kv->store.slabs[i].filed->damage == SLAB_BAD_TABLE)
            return NULL;
    return writer_new_whole(kv, IMAGE_VERSION_WITH_DAMAGE);
}

struct image_writer *image_writer_new_list(struct kv *kv)
{
    struct image_writer *writer = writer_new(kv, IMAGE_VERSION_LIST);

    if (writer != NULL)
        image_list_init(&writer->list, kv);
    return writer;
}

bool image_should_be_list(const struct kv *kv)
{
    const struct store *store = &kv->store;

    return store->folder != NULL &&
           (store->mapped_bytes > 0 || store->record_bytes > store->folder->limits.small);
}

void image_writer_free(struct image_writer *writer)
{
    if (writer == NULL)
        return;
    kv_unpin(writer->kv);
    snapshot_writer_free(writer->rest);
    image_slabs_release(&writer->slabs);
    image_out_release(&writer->out);
    free(writer->section);
    free(writer);
}

/* ---- phases: each writes a chunk at most, and returns true if there is more of it ---- */

static bool measure_rest(struct image_writer *writer)
{
    writer->out.work_ns += IMAGE_WORK_NS;
    return snapshot_writer_measure(writer->rest);
}

static bool write_rest(struct image_writer *writer)
{
    uint64_t left = snapshot_writer_left(writer->rest);
    size_t size = left < IMAGE_LEAVES_BYTES ? (size_t)left : IMAGE_LEAVES_BYTES, got;
    uint8_t *data = image_out_add(&writer->out, size);

    if (data == NULL)
        return true;
    for (size_t at = 0; at < size; at += got) {
        if (!snapshot_writer_read(writer->rest, data + at, size - at, &got)) {
            writer->out.failed = true;
            return true;
        }
    }
    writer->out.work_ns += IMAGE_WORK_NS / 2;
    image_out_complete(&writer->out, IMAGE_REST);
    if (size < left)
        return true;
    snapshot_writer_free(writer->rest); /* Free it now, because it pins the slabs in memory. */
    writer->rest = NULL;
    return false;
}

static bool write_section(struct image_writer *writer)
{
    uint8_t *data;

    if (writer->section == NULL)
        return false;
    data = image_out_add(&writer->out, writer->section_bytes);
    if (data != NULL)
        memcpy(data, writer->section, writer->section_bytes);
    image_out_complete(&writer->out, IMAGE_EXTENSION);
    return false;
}

/* Does the next piece of the work on the slabs. After a slab's records are written, it verifies
 * the slab's own checksum. Otherwise the image could give corrupt bytes a new, valid checksum. */
static bool write_slabs(struct image_writer *writer)
{
    bool has_more = writer->check.slab < writer->slabs.first ||
                    image_slabs_write(&writer->slabs, &writer->out);
    uint32_t end = has_more ? writer->slabs.first : writer->slabs.count;

    if (writer->check.slab >= end)
        return has_more;
    if (!kv_check_slabs(writer->kv, &writer->check, end, CHECK_WORK))
        writer->out.failed = true;
    writer->out.work_ns += IMAGE_WORK_NS / 4;
    return true;
}

static bool write_end(struct image_writer *writer)
{
    uint8_t *data = image_out_add(&writer->out, IMAGE_END_BYTES);

    if (data != NULL) {
        bool is_list = writer->list.store != NULL;

        image_put_u64(data, is_list ? writer->list.record_count : writer->slabs.records_written);
        image_put_u64(data + 8,
                      is_list ? (uint64_t)writer->list.trimmed : writer->leaves.key_count);
    }
    image_out_complete(&writer->out, IMAGE_END);
    return false;
}

static bool work_on_phase(struct image_writer *writer)
{
    struct image_list *list = writer->list.store != NULL ? &writer->list : NULL;

    switch (writer->phase) {
    case PHASE_MEASURE:
        return measure_rest(writer);
    case PHASE_REST:
        return write_rest(writer);
    case PHASE_EXTENSION:
        return write_section(writer);
    case PHASE_SCAN:
        return list != NULL ? image_list_await(list, &writer->out)
                            : image_leaves_scan(&writer->leaves, &writer->out);
    case PHASE_SLABS:
        return list != NULL ? image_list_write(list, &writer->out) : write_slabs(writer);
    case PHASE_LEAVES:
        return list != NULL ? image_list_end(list, &writer->out)
                            : image_leaves_write(&writer->leaves, &writer->out);
    case PHASE_END:
        return write_end(writer);
    case PHASE_DONE:
        break;
    }
    return true;
}

bool image_writer_is_done(const struct image_writer *writer)
{
    return writer->phase == PHASE_DONE && writer->out.ready == 0;
}

bool image_writer_read(struct image_writer *writer, uint8_t *data, size_t size, size_t *ret_size)
{
    struct image_out *out = &writer->out;
    size_t done = 0;

    out->work_ns = 0;
    while (!out->failed) {
        done += image_out_send(out, data + done, size - done);
        if (out->ready > 0 || out->work_ns >= IMAGE_WORK_NS || writer->phase == PHASE_DONE)
            break;
        if (!work_on_phase(writer))
            writer->phase++;
    }
    *ret_size = done;
    return !out->failed;
}
