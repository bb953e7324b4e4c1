/* SPDX-License-Identifier: MIT */
/* image_leaves.c -- writes the leaves of the index without reading the records of their keys.
 *
 * Commands change the index between two calls: keys are added, leaves are split, and keys get
 * more revisions. The new keys and revisions are left out of the image; the positions of their
 * records show that they are newer. A leaf's prefix, hints and separator are still right for the
 * keys that remain.
 *
 * A leaf in the image has a bounded number of revisions. A key with very many revisions gets a
 * leaf of its own, and its revisions are written in several calls.
 */
#include "image_leaves.h"

#include <assert.h>

#define KEY_NS 30u      /* the estimated time to write a key */
#define REVISION_NS 60u /* The estimated time to write one revision of a key that has several. */
/* The limit for the revisions in one leaf of the image. Keys with a single revision do not
 * count. A leaf ends before a key that would exceed the limit. */
#define LEAF_REVISIONS 2048u
#define SURVEY_NS 300u /* the estimated time to check a key that has several revisions */
/* One call of image_leaves_survey() checks at most this many keys and revisions. */
#define SURVEY_KEYS 512u
#define SURVEY_REVISIONS 2048u

/* The marks (key_index.h) of those revisions of a key that go into the image. */
struct image_marks {
    const uint64_t *first;
    uint32_t count;
};

void image_leaves_init(struct image_leaves *leaves, const struct kv *kv, struct image_slabs *slabs)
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

/* ---- the survey ---- */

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

bool image_leaves_survey(struct image_leaves *leaves, struct image_out *out)
{
    uint32_t keys = 0, revisions = 0;
    const struct key_index *key_index;
    struct index_cursor cursor;

    if (leaves->is_trimmed || leaves->survey.is_over)
        return false;
    walk_begin(leaves, &leaves->survey, &cursor);
    while (keys < SURVEY_KEYS && revisions < SURVEY_REVISIONS && !out->failed &&
           (key_index = index_at(&leaves->kv->index, &cursor)) != NULL) {
        revisions += leave_out_obsolete(leaves, key_index, SURVEY_REVISIONS - revisions, out);
        if (leaves->done > 0)
            break;
        index_next(&cursor);
        keys++;
    }
    walk_pause(leaves, &leaves->survey, &cursor);
    out->work_ns += keys * SURVEY_NS + revisions * REVISION_NS;
    return !leaves->survey.is_over;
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
    out->work_ns += (leaf.count + 1) * KEY_NS + (leaves->is_trimmed ? 0 : leaf.count * SURVEY_NS);
    leaves->is_amid_leaf = cursor->at < cursor->leaf->count;
}

bool image_leaves_write(struct image_leaves *leaves, struct image_out *out)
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
